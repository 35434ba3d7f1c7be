//! The faults of the leader and the members: who answers, who follows, and who votes.

use super::files::is_complete;
use super::machine::LowSpace;
use super::pair::confirmation;
use crate::{AlarmKind, Code, Description, Machine, Remedy, Reporter, Severity};
use hosts::Timestamp;
use hosts::shell::Task;
use std::fmt;

/// A fault of the node that is the subject, unless the variant says otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum MemberFault {
    /// The cluster has no leader that accepts changes, as the node `seen_by` finds.
    NoMajority {
        stop: Stop,
        seen_by: String,
        /// The members that do not answer.
        silent: Vec<String>,
        third_vote: ThirdVote,
        /// Whether they may only have new addresses.
        may_have_moved: bool,
        /// Those of them whose last report had little free disk space.
        with_full_disk: Vec<String>,
    },
    /// The cluster accepts no changes, because of the link of `node`. The leader runs, so no election or recovery helps.
    LinkStopsChanges { node: String, link: Link },
    /// The cluster accepts no changes while `machine` has the IP address `new` in place of its node's address.
    MoveStopsChanges { new: String, machine: Machine },
    /// The node does not answer.
    Silent {
        /// Unknown during the first seconds.
        since: Option<Timestamp>,
        /// Whether the cluster has a majority, which an invitation needs.
        can_be_replaced: bool,
        makes_backups: bool,
        /// Whether it may only have a new address.
        may_have_moved: bool,
        /// The lack of disk space in its last report.
        low_space: Option<LowSpace>,
    },
    /// The machine has the IP address `new` in place of the node's address.
    AddressLost { new: String, machine: Machine },
    /// The node forwards changes to another node than the leader, or to none.
    NotFollowing { leader: String },
    /// The leader cannot reach the node.
    CutOff { leader: String },
    /// Heartbeats pass between the node and the leader, and other messages do not.
    Link(Link),
    /// The round trip from the leader of the cluster to a majority is too long for the leader's lease.
    SlowLinks { leader: String, round_trip_ms: u32 },
    /// The node will get a vote: after some seconds, unless it has a blocker.
    Learner(Option<VoteBlocker>),
    /// The node runs a version before 0.10.0.
    TooOld { version: String },
}

/// What must end before a learner gets its vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoteBlocker {
    /// The leader continues without this node of its pair.
    Absent(String),
    /// The entries of this leader do not reach the learner.
    LinkFrom(String),
    /// The learner reports a fault of its own.
    OwnFault,
}

/// A link between a node and the leader on which changes do not pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Link {
    /// The node takes no entries from the leader.
    Stalled { leader: String },
    /// The node hears the leader, but cannot call it.
    Uncalled { leader: String, address: String },
    /// The node does not reach the leader, and other nodes do.
    Cut { leader: String },
}

/// What a node without a majority knows of the third vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThirdVote {
    /// The cluster has none.
    Absent,
    /// The other node holds it, and may accept changes.
    HeldElsewhere,
    /// It is free, unusable, or with this node.
    Other,
}

/// Why no leader accepts changes. `down` are the nodes that take no part. The display has the advice, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// Too few voters take the entries of the leader.
    Blocked { leader: String },
    /// The cluster waits for its first members.
    NotFormed { down: Vec<String> },
    /// Fewer than a majority of the voters answer.
    TooFew {
        answering: usize,
        voters: usize,
        down: Vec<String>,
    },
    /// One node of a pair is left, and no admin has let it continue alone.
    OneOfPair { absent: String },
    /// A node calls itself the leader, but no majority confirms that.
    Unconfirmed { leader: String },
    /// A majority answers, and no node leads.
    Election { down: Vec<String> },
    /// The silent one of two nodes has the third vote.
    VoteHeld { holder: String, since: Timestamp },
    /// One of two nodes is about to lead alone, with the third vote or after a confirmation.
    VoteElection { down: Vec<String> },
    /// One of two nodes cannot take the third vote.
    VoteUnusable { why: String, down: Vec<String> },
}

impl MemberFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        match self {
            Self::NoMajority {
                stop,
                seen_by,
                silent,
                third_vote,
                may_have_moved,
                with_full_disk,
            } => no_majority(
                stop,
                seen_by,
                silent,
                *third_vote,
                *may_have_moved,
                with_full_disk,
            ),
            Self::LinkStopsChanges { node, link } => {
                let Description { fact, remedy, .. } = link.describe(node);
                stopped_changes(&fact, remedy)
            }
            Self::MoveStopsChanges { new, machine } => {
                let cause = format!("the address of {} has changed", machine.name);
                stopped_changes(&cause, set_address(machine, new))
            }
            Self::Silent {
                since,
                can_be_replaced,
                makes_backups,
                may_have_moved,
                low_space,
            } => {
                let remedy = if *may_have_moved {
                    moved_remedy(node)
                } else {
                    silent_remedy(node, low_space.as_ref(), *can_be_replaced, *makes_backups)
                };
                silent(node, *since, &remedy)
            }
            Self::AddressLost { new, machine } => {
                let fact =
                    format!("{node} has the new address {new}, and its node still has the old one");
                let remedy = set_address(machine, new);
                Code::AddressLost.degrades(fact, remedy).advised(": ")
            }
            Self::NotFollowing { leader } => {
                let fact = format!("{node} gets no changes from {leader} yet");
                Code::NotFollowing.degrades(fact, Remedy::Wait)
            }
            Self::CutOff { leader } => {
                let fact = format!("{node} receives no changes: {leader} cannot reach it");
                Code::CutOff.degrades(fact, repair_link(leader, node))
            }
            Self::Link(link) => link.describe(node),
            Self::SlowLinks {
                leader,
                round_trip_ms,
            } => {
                let fact = format!(
                    "changes may fail: the round trip from leader {leader} to a majority takes {round_trip_ms} ms"
                );
                let remedy =
                    "repair the network, or raise `election_timeout` in `[raft]` on all nodes";
                let ends = "The links of the leader are fast enough again.".to_owned();
                Code::SlowLinks
                    .degrades(fact, Remedy::by_hand(remedy))
                    .advised("; ")
                    .announces((AlarmKind::SlowLinks, "", Reporter::Leader), ends)
                    .capitalized()
            }
            Self::Learner(blocker) => learner(node, blocker.as_ref()),
            Self::TooOld { version } => {
                let fact =
                    format!("{node} runs version {version}, which is too old for this cluster");
                let remedy = "install version 0.10.0 there first, and then upgrade it (docs/operate/upgrade.md)";
                Code::NodeTooOld
                    .degrades(fact, Remedy::by_hand(remedy))
                    .advised(": ")
            }
        }
    }
}

fn learner(node: &str, blocker: Option<&VoteBlocker>) -> Description {
    let waits = |condition: &str, remedy| {
        let fact = format!("{node} is still joining: it is a full member after {condition}");
        Code::Learner.remarks(fact, remedy)
    };
    match blocker {
        None => waits("it has kept up for some seconds", Remedy::Wait),
        Some(VoteBlocker::Absent(absent)) => {
            // The status shows only the remedy of the cause, so the fact has the command, too.
            let remove = Remedy::anywhere(&["cluster", "remove", absent]);
            let condition = format!("{absent} is back, or after you {remove}");
            let remedy = format!("bring {absent} back; if the machine is lost, {remove}");
            waits(&condition, Remedy::ByHand(remedy)).following(AlarmKind::NodeSilent, Some(absent))
        }
        Some(VoteBlocker::LinkFrom(leader)) => waits(
            &format!("the changes of {leader} reach it"),
            repair_link(leader, node),
        ),
        Some(VoteBlocker::OwnFault) => waits(
            "its own fault has ended",
            Remedy::ByHand(format!("correct the other problems of {node}")),
        ),
    }
}

/// The remedy for two running nodes of which one does not reach the other.
pub(super) fn repair_link(one: &str, other: &str) -> Remedy {
    Remedy::ByHand(format!(
        "repair the network, or the firewall, between {one} and {other}"
    ))
}

fn stopped_changes(cause: &str, remedy: Remedy) -> Description {
    let fact = format!("hosts cannot be changed here: {cause}");
    Code::NoMajority
        .described(Severity::Stops, fact, remedy)
        .advised(": ")
        .announces(NO_QUORUM, CHANGES_ARE_BACK.to_owned())
        .capitalized()
}

fn set_address(machine: &Machine, new: &str) -> Remedy {
    let task = Task::RunAsRoot(&["config", "set", "address", new]);
    machine.run(task, &format!("set the address {new}"))
}

fn no_majority(
    stop: &Stop,
    seen_by: &str,
    silent: &[String],
    vote: ThirdVote,
    may_have_moved: bool,
    with_full_disk: &[String],
) -> Description {
    if let Stop::OneOfPair { absent } = stop
        && !may_have_moved
    {
        return one_of_pair(stop, seen_by, absent, with_full_disk.contains(absent));
    }

    let mut start = format!(
        "start the nodes that do not answer ({}), or repair the network between them",
        silent.join(", ")
    );
    if !with_full_disk.is_empty() {
        let nodes = crate::listed(with_full_disk);
        start = format!("free space on {nodes}, where the disk was nearly full; then {start}");
    }
    let next_step = match vote {
        _ if silent.is_empty() => None,
        _ if may_have_moved => Some(moved_remedy(&crate::listed(silent))),
        // The other node may accept changes, which a recovery would discard.
        ThirdVote::HeldElsewhere => None,
        ThirdVote::Other => Some(start),
        ThirdVote::Absent => Some(format!("{start}; {WAY_OUT}")),
    };
    let in_alarm = match &next_step {
        Some(step) => format!("; {step}"),
        None if silent.is_empty() => "; see `router-hosts status`".to_owned(),
        None => String::new(),
    };
    let remedy = match (next_step, stop) {
        (Some(step), _) => Remedy::ByHand(step),
        (None, Stop::Election { down } | Stop::VoteElection { down }) if down.is_empty() => {
            Remedy::Wait
        }
        (None, _) => Remedy::by_hand(
            "start the other nodes, repair the network between them, or look at their logs",
        ),
    };
    let fact = stop.fact();
    let begins = format!("{seen_by} sees no leader with quorum: {fact}{in_alarm}.");
    let advice = if may_have_moved {
        in_alarm
    } else {
        stop.advice()
    };
    Code::NoMajority
        .described(Severity::Stops, fact, remedy)
        .adding(advice)
        .raises(NO_QUORUM, begins, CHANGES_ARE_BACK.to_owned())
}

fn one_of_pair(stop: &Stop, seen_by: &str, absent: &str, has_full_disk: bool) -> Description {
    let repair = if has_full_disk {
        format!("free space on {absent}, where the disk was nearly full, and start it")
    } else {
        format!("bring {absent} back")
    };
    let remedy = confirmation().noting(&format!("{repair}, or continue without it"));
    let begins = format!(
        "{seen_by} accepts no changes without {absent}, and the last hosts files stay in use: {repair}, or {remedy}."
    );
    Code::NoMajority
        .described(Severity::Stops, stop.fact(), remedy)
        .adding(stop.advice())
        .raises(NO_QUORUM, begins, CHANGES_ARE_BACK.to_owned())
}

/// The step for `nodes` that may only have new addresses. A replacement or a recovery would cost their newest changes.
fn moved_remedy(nodes: &str) -> String {
    format!(
        "{nodes} may have got another address: run `router-hosts status` there as root, which then prints the command"
    )
}

fn silent_remedy(
    node: &str,
    low_space: Option<&LowSpace>,
    can_be_replaced: bool,
    makes_backups: bool,
) -> String {
    // A disk can fill up between two reports, and a node that has started since knows no report.
    let mut remedy = match low_space {
        Some(space) => format!(
            "free space on its disk, which was nearly full ({space}); if it still does not answer, check its power and its \
             network, and whether router-hosts runs there"
        ),
        None => "check its power and its network, whether router-hosts runs there, and whether its disk is full".to_owned(),
    };
    if can_be_replaced {
        let invite = Remedy::anywhere(&["invite", "--replaces", node]);
        remedy += &format!("; if the machine is lost, {invite}");
        if makes_backups {
            remedy += ", and the new one can take over the daily backup";
        }
    }
    remedy
}

fn silent(node: &str, since: Option<Timestamp>, remedy: &str) -> Description {
    let fact = match since {
        Some(since) => format!("{node} has been unreachable since {}", since.short()),
        None => format!("{node} cannot be reached"),
    };
    Code::NodeSilent
        .degrades(fact, Remedy::by_hand(remedy))
        .raises(
            (AlarmKind::NodeSilent, node, Reporter::Leader),
            format!("{node} does not answer: {remedy}."),
            format!("{node} answers again, or was removed from the cluster."),
        )
}

impl Link {
    fn describe(&self, node: &str) -> Description {
        match self {
            Self::Stalled { leader } => {
                let fact =
                    format!("{node} takes no changes from {leader}, although heartbeats pass");
                let remedy = format!(
                    "check whether the link from {leader} to {node} loses large packets, and give both machines an MTU that it carries"
                );
                Code::Stalled
                    .degrades(fact, Remedy::ByHand(remedy))
                    .advised(": ")
                    .announces(
                        (AlarmKind::FileLate, node, Reporter::Leader),
                        is_complete(node),
                    )
            }
            Self::Cut { leader } => {
                let fact = format!("{node} does not reach the leader {leader}");
                Code::CutOff.degrades(fact, repair_link(node, leader))
            }
            // No alarm: that node sees no majority, which is an alarm.
            Self::Uncalled { leader, address } => {
                let fact = format!("{node} hears {leader}, but cannot call it at {address}");
                let remedy = format!(
                    "{}; otherwise permit that port in the firewall of {leader}",
                    moved_remedy(leader)
                );
                Code::LeaderUncalled
                    .degrades(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
        }
    }
}

impl Stop {
    fn fact(&self) -> String {
        match self {
            Self::Blocked { leader } => format!("leader {leader} commits no changes: {EFFECT}"),
            Self::NotFormed { down } if down.is_empty() => {
                "the cluster is not formed yet".to_owned()
            }
            Self::NotFormed { down } => {
                format!(
                    "the cluster is not formed yet: it waits for {}",
                    down.join(", ")
                )
            }
            Self::TooFew {
                answering,
                voters,
                down,
            } => {
                let answer = if *answering == 1 { "answers" } else { "answer" };
                let down = down.join(", ");
                format!("only {answering} of {voters} voting nodes {answer} (not {down}): {EFFECT}")
            }
            Self::OneOfPair { absent } => {
                format!("{absent} does not answer: {EFFECT}")
            }
            Self::Unconfirmed { leader } => {
                format!("no majority confirms leader {leader}: {EFFECT}")
            }
            Self::Election { down } | Self::VoteElection { down } if down.is_empty() => {
                "an election is under way".to_owned()
            }
            Self::Election { down } => format!(
                "an election is under way, or this node cannot reach the leader (no answer from {})",
                down.join(", ")
            ),
            Self::VoteElection { down } => {
                format!(
                    "an election is under way (no answer from {})",
                    down.join(", ")
                )
            }
            Self::VoteHeld { holder, since } => format!(
                "{holder} has held the tiebreaker since {} and may have newer hosts: connect this node to {holder}, or start \
                 {holder}; hosts cannot be changed here, and the last hosts files stay in use",
                since.short()
            ),
            Self::VoteUnusable { why, down } if down.is_empty() => format!("{why}: {EFFECT}"),
            Self::VoteUnusable { why, down } => {
                format!("no answer from {}, and {why}: {EFFECT}", down.join(", "))
            }
        }
    }

    /// The way out, if the missing nodes may never come back.
    fn advice(&self) -> String {
        if let Self::OneOfPair { absent } = self {
            return format!(
                "; an admin can continue without {absent}: {}",
                confirmation()
            );
        }
        let may_be_lost = match self {
            Self::TooFew { .. } | Self::VoteHeld { .. } => true,
            Self::VoteUnusable { down, .. } => !down.is_empty(),
            _ => false,
        };
        if may_be_lost {
            return format!("; {WAY_OUT}");
        }
        String::new()
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}{}", self.fact(), self.advice())
    }
}

const NO_QUORUM: (AlarmKind, &str, Reporter) = (AlarmKind::NoQuorum, "", Reporter::Everyone);

const CHANGES_ARE_BACK: &str = "Hosts can be changed again.";

/// What follows from a missing majority.
pub const EFFECT: &str = "hosts cannot be changed, and the last hosts files stay in use";

/// Where to continue if the nodes of a majority never come back.
pub const WAY_OUT: &str =
    "if quorum is lost for good, run `router-hosts cluster recover` on a machine that is left";
