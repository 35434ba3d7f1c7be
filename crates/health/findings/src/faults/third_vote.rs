//! The faults of two nodes with a third vote. Changes still succeed with each of them.

use crate::{AlarmKind, Code, Description, Remedy, Reporter};
use hosts::Timestamp;

/// A fault of the third vote.
#[derive(Clone, Debug, PartialEq)]
pub enum VoteFault {
    /// The node that is the subject continues alone. This is no alarm, because the silence of the other node is one.
    Alone {
        since: Timestamp,
        /// The number of changes that only this node has, and the revision of the first one.
        changes: u64,
        first_revision: u64,
        /// The other node, if it does not answer.
        silent: Option<String>,
    },
    /// The node that is the subject keeps the vote until the other node has caught up.
    Held,
    /// A node of the cluster could not take the vote.
    Unusable {
        why: String,
        /// Whether one of the two nodes takes no part.
        is_one_away: bool,
        /// Whether a node holds the vote now, and so needs the folder only at its next start.
        is_held: bool,
    },
    /// The folder has not answered the node that is the subject. A disk that was asleep is no fault.
    Waiting,
    /// The cluster should have a third vote, and the nodes have not tested its folder yet.
    Untested,
    /// The cluster should have a third vote, and cannot create it.
    NotCreated {
        why: String,
        /// The folder of one node, if the other node has none.
        folder_of_one: Option<String>,
    },
}

impl VoteFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        match self {
            Self::Alone {
                since,
                changes,
                first_revision: first,
                silent,
            } => {
                let changes = match changes {
                    0 => String::new(),
                    1 => format!(": 1 change, revision {first}, is on {node} only"),
                    _ => {
                        format!(": {changes} changes, from revision {first} on, are on {node} only")
                    }
                };
                let since = since.short();
                let fact = format!("{node} continues with the tiebreaker since {since}{changes}");
                Code::NodeAlone
                    .degrades(fact, Remedy::by_hand("start the other node, or replace it"))
                    .following(AlarmKind::NodeSilent, silent.as_deref())
            }
            Self::Held => {
                let fact = format!(
                    "{node} holds the tiebreaker until the other node has all changes: if {node} fails now, changes stop"
                );
                Code::ThirdVoteHeld.degrades(fact, Remedy::Wait)
            }
            Self::Unusable {
                why,
                is_one_away,
                is_held,
            } => unusable(why, *is_one_away, *is_held),
            Self::Waiting => {
                let fact =
                    format!("the tiebreaker folder has not answered {node} yet: ask again in 10 s");
                Code::ThirdVoteWaiting.remarks(fact, Remedy::Wait)
            }
            Self::Untested => missing("the nodes have not tested its folder yet", Remedy::Wait)
                .announces(ALARM, WORKS.to_owned())
                .capitalized(),
            Self::NotCreated { why, folder_of_one } => {
                let remedy = match folder_of_one {
                    None => Remedy::anywhere(VOTE_ADD).noting("correct that first"),
                    // The command gives the folder to the node that has none.
                    Some(folder) => Remedy::anywhere(&[VOTE_ADD, &[folder]].concat()).noting(
                        "it needs that folder on both machines: mount it where it is missing",
                    ),
                };
                missing(why, remedy)
                    .advised("; correct that, then ")
                    .announces(ALARM, WORKS.to_owned())
                    .capitalized()
            }
        }
    }
}

fn unusable(why: &str, is_one_away: bool, is_held: bool) -> Description {
    let event = if is_one_away && is_held {
        "it restarts"
    } else {
        "a node fails"
    };
    // The command needs both nodes.
    let remedy = if is_one_away {
        Remedy::by_hand("repair the folder, and start the other node")
    } else {
        Remedy::anywhere(VOTE_ADD).noting("repair the folder first")
    };
    let fact = format!("if {event} now, changes stop: {why}");
    let begins = format!("{fact}; repair the folder, then run `router-hosts cluster vote add`.");
    Code::ThirdVoteUnusable
        .degrades(fact, remedy)
        .raises(ALARM, begins, WORKS.to_owned())
        .capitalized()
}

fn missing(why: &str, remedy: Remedy) -> Description {
    let fact = format!("the tiebreaker was not created, so changes need both nodes: {why}");
    Code::ThirdVoteMissing.degrades(fact, remedy)
}

const VOTE_ADD: &[&str] = &["cluster", "vote", "add"];

const ALARM: (AlarmKind, &str, Reporter) = (AlarmKind::ThirdVote, "", Reporter::Leader);

const WORKS: &str = "The tiebreaker works, or is no longer wanted.";
