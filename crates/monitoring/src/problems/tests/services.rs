//! The rows about failover names, virtual addresses, backups and destinations.

use super::*;

pub(super) const ROWS: &[Row] = &[
    Row {
        problem: "DecidesAlone",
        cause: |s| {
            node(s, 3).alone = Some(proto::cluster::Alone {
                since: Some(timestamp_to_wire(Timestamp::from_millis(60_000))),
                moves: vec![proto::cluster::OwnMove::default()],
            });
        },
        verdict: "degraded",
        explanation: "n3 decides alone since 1970-01-01T00:01:00.000Z, and has moved 1 name",
        alarms: &[],
    },
    Row {
        problem: "AnswerFails",
        cause: |s| {
            // The other node of Berlin reaches the address.
            for (id, site) in [(2, "berlin"), (3, "paris")] {
                node(s, id).site = site.into();
                node(s, id).failing_answers =
                    vec![format!("10.0.0.1, the answer for db.lan in {site}")];
            }
            node(s, 1).site = "berlin".into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.1, the answer for db.lan in paris, is down for all nodes of that site",
        alarms: &["ADDRESS_DOWN by Leader"],
    },
    Row {
        problem: "VipHolders",
        cause: |s| vips(s, &[State::Standby, State::Standby]),
        verdict: "degraded",
        explanation: "10.0.0.53 is held by no node, so devices get no answers: see `router-hosts vip list`",
        alarms: &["VIP by Leader"],
    },
    Row {
        problem: "VipHolders",
        cause: |s| vips(s, &[State::Holds, State::Holds]),
        verdict: "degraded",
        explanation: "10.0.0.53 is held by n1 and n2: permit VRRP, IP protocol 112, in the firewall",
        alarms: &["VIP by Leader"],
    },
    Row {
        problem: "VipUnfit",
        cause: |s| vips(s, &[State::Holds, State::Stopped]),
        verdict: "degraded",
        explanation: "n2 cannot take 10.0.0.53: why",
        alarms: &["VIP n2 by Node"],
    },
    Row {
        problem: "VipUnfit",
        cause: |s| {
            vips(s, &[State::Unfit, State::Standby]);
            node(s, 1).vips[0].is_here = true;
        },
        verdict: "degraded",
        explanation: "n1 holds 10.0.0.53, but why, and no machine is better",
        alarms: &["VIP n1 by Node"],
    },
    Row {
        problem: "VipUnanswered",
        cause: |s| {
            vips(s, &[State::Holds, State::Standby]);
            node(s, 2).vips[0].unanswered = true;
        },
        verdict: "degraded",
        explanation: "10.0.0.53 does not answer n2: check the firewall and the listening addresses of n1",
        alarms: &["VIP by Leader"],
    },
    Row {
        problem: "VipClaimed",
        cause: |s| {
            vips(s, &[State::Standby, State::Holds]);
            node(s, 2).vips[0].rank = 240;
        },
        verdict: "degraded",
        explanation: "n2 took 10.0.0.53 because n1 did not answer there: check the firewall and the listening addresses of n1, \
            then restart the service router-hosts-vip on n2",
        alarms: &["VIP by Leader"],
    },
    Row {
        problem: "VipUpstream",
        cause: |s| upstreams(s, 25),
        verdict: "degraded",
        explanation: "the resolver of n2 gets no answers from its upstream server: check its settings and its route",
        alarms: &["VIP n2 by Leader"],
    },
    Row {
        problem: "VipUpstream",
        cause: |s| upstreams(s, 24),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver of n2 gets no answers from its upstream server: the Internet may be down",
        alarms: &[],
    },
    Row {
        problem: "VipAlone",
        cause: |s| vips(s, &[State::Holds]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; only n1 can take 10.0.0.53: run `router-hosts vip add 10.0.0.53` on another node",
        alarms: &[],
    },
    Row {
        problem: "BackupMissing",
        cause: |s| s.backup_problem = "the daily backup on n3 has failed".into(),
        verdict: "degraded",
        explanation: "the daily backup on n3 has failed",
        alarms: &["BACKUP_MISSING by Leader"],
    },
    Row {
        problem: "DestinationFails",
        cause: |s| {
            s.destinations = vec![proto::cluster::Destination {
                name: "phone".into(),
                error: "n1: status 404".into(),
                fails_everywhere: true,
                ..Default::default()
            }];
        },
        verdict: "degraded",
        explanation: "no node can send to phone (n1: status 404): correct that, then run `router-hosts alarm test phone`",
        alarms: &[],
    },
    Row {
        problem: "NameDown",
        cause: |s| s.outages = outages(Mode::Elected, 2, &[1, 2]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan has no healthy address, and stays on 10.0.0.1",
        alarms: &["NAME_DOWN by Leader"],
    },
    Row {
        problem: "NameMoved",
        cause: |s| s.outages = outages(Mode::Failback, 2, &[1]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan has moved to 10.0.0.2; 10.0.0.1 is down (tcp:5432: refused)",
        alarms: &["NAME_MOVED by Leader", "ADDRESS_DOWN by Leader"],
    },
    Row {
        problem: "AddressDown",
        cause: |s| s.outages = outages(Mode::Failback, 2, &[2]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.2 is down (tcp:5432: refused)",
        alarms: &["ADDRESS_DOWN by Leader"],
    },
];
