//! The rows about the leader, the members and the third vote.

use super::*;

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::NoMajority,
        cause: |s| {
            silence(s, 2);
            silence(s, 3);
            s.confirmed.clear();
        },
        verdict: "no quorum",
        explanation: "only 1 of 3 voting nodes answers (not n2, n3): hosts cannot be changed, and the last hosts files \
                      stay in use; if quorum is lost for good, run `router-hosts cluster recover` on a machine \
                      that is left",
        alarms: &[
            "NO_QUORUM by Everyone",
            "NODE_SILENT n2 by Leader",
            "NODE_SILENT n3 by Leader",
        ],
    },
    Row {
        code: Code::NodeSilent,
        cause: |s| {
            silence(s, 3);
            s.silent_since.insert(3, NOW);
        },
        verdict: "degraded",
        explanation: "n3 has been unreachable since 2026-11-20 18:00 UTC",
        alarms: &["NODE_SILENT n3 by Leader"],
    },
    Row {
        code: Code::CutOff,
        cause: |s| node(s, 1).unreached = vec![3],
        verdict: "degraded",
        explanation: "n3 receives no changes: n1 cannot reach it",
        alarms: &[],
    },
    Row {
        code: Code::Stalled,
        cause: |s| (node(s, 1).stalled, s.stale_since) = (vec![3], [(3, after(-60))].into()),
        verdict: "degraded",
        explanation: "n3 takes no changes from n1, although heartbeats pass: check whether the link from n1 to n3 \
                      loses large packets, and give both machines an MTU that it carries",
        alarms: &["FILE_LATE n3 by Leader"],
    },
    Row {
        code: Code::LeaderUncalled,
        cause: |s| (node(s, 3).uncalled_leader, node(s, 1).address) = (1, "10.0.0.1:50051".into()),
        verdict: "degraded",
        explanation: "n3 hears n1, but cannot call it at 10.0.0.1:50051: n1 may have got another address: run \
                      `router-hosts status` there as root, which then prints the command; otherwise permit that port in the firewall of n1",
        alarms: &[],
    },
    Row {
        code: Code::NotFollowing,
        cause: |s| (s.own, s.followed) = (2, None),
        verdict: "degraded",
        explanation: "n2 gets no changes from n1 yet",
        alarms: &[],
    },
    Row {
        code: Code::SlowLinks,
        cause: |s| node(s, 1).slow_majority_ms = 400,
        verdict: "degraded",
        explanation: "changes may fail: the round trip from leader n1 to a majority takes 400 ms; repair the network, or \
                      raise `election_timeout` in `[raft]` on all nodes",
        alarms: &["SLOW_LINKS by Leader"],
    },
    Row {
        code: Code::Learner,
        cause: |s| {
            s.voters.pop();
            node(s, 3).role = Role::Learner.into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; n3 is still joining: it is a full member after it has kept up for some seconds",
        alarms: &[],
    },
    Row {
        code: Code::NodeTooOld,
        cause: |s| node(s, 3).version = "0.9.0".into(),
        verdict: "degraded",
        explanation: "n3 runs version 0.9.0, which is too old for this cluster: install version 0.10.0 there first, and then \
                      upgrade it (docs/operate/upgrade.md)",
        alarms: &[],
    },
    Row {
        code: Code::NodeAlone,
        cause: |s| {
            pair(s);
            hold(s, 1);
            silence(s, 2);
        },
        verdict: "degraded",
        explanation: "n2 cannot be reached; n1 continues with the tiebreaker since 2026-11-20 18:00 UTC",
        alarms: &["NODE_SILENT n2 by Leader"],
    },
    Row {
        code: Code::ThirdVoteHeld,
        cause: |s| {
            pair(s);
            hold(s, 1);
        },
        verdict: "degraded",
        explanation: "n1 holds the tiebreaker until the other node has all changes: if n1 fails now, changes stop",
        alarms: &[],
    },
    Row {
        code: Code::ThirdVoteUnusable,
        cause: |s| {
            pair(s);
            folder(s, 2).problem = "it is not mounted".into();
        },
        verdict: "degraded",
        explanation: "if a node fails now, changes stop: n2 cannot use the tiebreaker (it is not mounted)",
        alarms: &["THIRD_VOTE by Leader"],
    },
    Row {
        code: Code::ThirdVoteMissing,
        cause: |s| {
            pair(s);
            s.voters.pop();
            folder(s, 1).not_created = "n2 cannot use /mnt/nas".into();
        },
        verdict: "degraded",
        explanation: "the tiebreaker was not created, so changes need both nodes: n2 cannot use /mnt/nas; correct that, \
                      then run `router-hosts cluster vote add`",
        alarms: &["THIRD_VOTE by Leader"],
    },
    Row {
        code: Code::ThirdVoteWaiting,
        cause: |s| {
            pair(s);
            folder(s, 2).is_waiting = true;
        },
        verdict: "healthy",
        explanation: "both nodes answer; the tiebreaker folder has not answered n2 yet: ask again in 10 s",
        alarms: &[],
    },
];
