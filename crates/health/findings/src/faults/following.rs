//! Why the cluster does not follow all entries of a resolver (ADR 86). The subject is its node, or the router.

use super::pair::advice_for_edits;
use crate::{Code, Description, Machine, OwnEntry, Remedy};
use hosts::shell::Task;

/// What the follower of one resolver reports. Each is a warning, because the resolver itself answers its entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FollowFault {
    /// A file is missing, unreadable or beyond a limit, so no name is changed or deleted.
    Incomplete { path: String, why: String },
    /// The resolver has not read the present entries of this file.
    NotLoaded { path: String },
    /// The files lack this many rows, which are more than half.
    DeletionHeld { lost: usize },
    /// The resolver is silent, or the cluster takes no change.
    Waiting { why: String },
    /// The first entry that is skipped for one reason, and the number of the others.
    Skipped { entry: SkippedEntry, more: usize },
    /// The first entry that repeats a name of the cluster in a resolver that is not followed, and the number of the others with the same remedy.
    Repeated { entry: RepeatedEntry, more: usize },
    /// The first entry that an edit elsewhere has replaced, why it is not disabled, and the number of the others.
    Outdated {
        name: String,
        place: String,
        more: usize,
        why: String,
        /// Whether it is disabled as soon as that cause has ended.
        is_waiting: bool,
    },
    /// The first entry that was lately ignored as an old copy, and the number of the others.
    OldCopy {
        name: String,
        place: String,
        more: usize,
    },
    /// The first name that has lately outlasted its entry, the resolver in which it lives, and the number of the others.
    NameStays {
        name: String,
        home: String,
        more: usize,
    },
}

/// An entry that an edit elsewhere has replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutdatedEntry {
    pub name: String,
    /// Its file, and its line if that is known.
    pub place: String,
    /// Why it cannot be disabled without the user.
    pub obstacle: Option<String>,
}

/// An entry that equals a name of the cluster, so that its deletion would do nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RepeatedEntry {
    pub name: String,
    /// Its file, and its line if that is known.
    pub place: String,
    /// Whether `dns follow` gives the name to the resolver. It does not if the row has another writer, or further fields.
    pub is_adoptable: bool,
}

/// An entry of a resolver that the cluster does not take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SkippedEntry {
    /// Its name; its text if it has no row.
    pub name: String,
    /// Its file, and its line if that is known.
    pub place: String,
    pub reason: SkipReason,
}

/// Why an entry is not followed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SkipReason {
    /// Another writer has given the name other data.
    Conflict,
    /// Another writer has the host, the MAC or the reserved address of a static lease.
    LeaseConflict,
    /// The other resolvers would answer the CNAME without an address.
    PublicTarget,
    /// The cluster cannot have the entry, for this reason.
    Unsupported(String),
}

/// A fault, and whether its subject is a router.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FollowingFault {
    pub fault: FollowFault,
    pub is_router: bool,
    /// The machine of the node that reports it.
    pub machine: Machine,
    /// The absent node of a pair, if changes wait for it or for a confirmation.
    pub awaited: Option<String>,
}

impl FollowFault {
    /// The one warning for all repeated `entries` of a resolver. Those that a command adopts come first.
    pub fn of_repeated(entries: &[RepeatedEntry]) -> Option<Self> {
        let is_adoptable = entries.iter().any(|entry| entry.is_adoptable);
        let mut alike = entries
            .iter()
            .filter(|entry| entry.is_adoptable == is_adoptable);
        Some(Self::Repeated {
            entry: alike.next()?.clone(),
            more: alike.count(),
        })
    }

    /// The name for which the entry has other data than the cluster.
    fn contradicted_name(&self) -> Option<String> {
        match self {
            Self::Skipped { entry, .. } if entry.reason == SkipReason::Conflict => {
                Some(entry.name.clone())
            }
            Self::Outdated { name, .. } => Some(name.clone()),
            _ => None,
        }
    }

    /// Its code and its data on the wire.
    pub fn to_values(&self) -> (Code, Vec<String>) {
        match self.clone() {
            Self::Incomplete { path, why } => (Code::FollowIncomplete, vec![path, why]),
            Self::NotLoaded { path } => (Code::FollowNotLoaded, vec![path]),
            Self::DeletionHeld { lost } => (Code::FollowDeletionHeld, vec![lost.to_string()]),
            Self::Waiting { why } => (Code::FollowWaiting, vec![why]),
            Self::Skipped { entry, more } => {
                let mut values = vec![entry.name, entry.place, more.to_string()];
                let code = match entry.reason {
                    SkipReason::Conflict => Code::FollowConflict,
                    SkipReason::LeaseConflict => Code::FollowLeaseConflict,
                    SkipReason::PublicTarget => Code::FollowCnameLocal,
                    SkipReason::Unsupported(why) => {
                        values.push(why);
                        Code::FollowUnsupported
                    }
                };
                (code, values)
            }
            Self::Repeated { entry, more } => {
                let is_adoptable = entry.is_adoptable.to_string();
                let values = vec![entry.name, entry.place, more.to_string(), is_adoptable];
                (Code::FollowRepeated, values)
            }
            Self::Outdated {
                name,
                place,
                more,
                why,
                is_waiting,
            } => (
                Code::FollowOutdated,
                vec![name, place, more.to_string(), why, is_waiting.to_string()],
            ),
            Self::OldCopy { name, place, more } => {
                (Code::FollowOldCopy, vec![name, place, more.to_string()])
            }
            Self::NameStays { name, home, more } => {
                (Code::FollowNameStays, vec![name, home, more.to_string()])
            }
        }
    }

    /// The reverse of [`Self::to_values`]; `None` for another code, or if a value is missing.
    pub fn from_values(code: Code, values: &[String]) -> Option<Self> {
        let value = |index: usize| values.get(index).cloned();
        let skipped = |reason| {
            let entry = SkippedEntry {
                name: value(0)?,
                place: value(1)?,
                reason,
            };
            let more = value(2)?.parse().ok()?;
            Some(Self::Skipped { entry, more })
        };
        match code {
            Code::FollowIncomplete => Some(Self::Incomplete {
                path: value(0)?,
                why: value(1)?,
            }),
            Code::FollowNotLoaded => Some(Self::NotLoaded { path: value(0)? }),
            Code::FollowDeletionHeld => Some(Self::DeletionHeld {
                lost: value(0)?.parse().ok()?,
            }),
            Code::FollowWaiting => Some(Self::Waiting { why: value(0)? }),
            Code::FollowConflict => skipped(SkipReason::Conflict),
            Code::FollowLeaseConflict => skipped(SkipReason::LeaseConflict),
            Code::FollowCnameLocal => skipped(SkipReason::PublicTarget),
            Code::FollowUnsupported => skipped(SkipReason::Unsupported(value(3)?)),
            Code::FollowOutdated => Some(Self::Outdated {
                name: value(0)?,
                place: value(1)?,
                more: value(2)?.parse().ok()?,
                why: value(3)?,
                is_waiting: value(4).is_some_and(|flag| flag == "true"),
            }),
            Code::FollowOldCopy => Some(Self::OldCopy {
                name: value(0)?,
                place: value(1)?,
                more: value(2)?.parse().ok()?,
            }),
            Code::FollowNameStays => Some(Self::NameStays {
                name: value(0)?,
                home: value(1)?,
                more: value(2)?.parse().ok()?,
            }),
            Code::FollowRepeated => Some(Self::Repeated {
                entry: RepeatedEntry {
                    name: value(0)?,
                    place: value(1)?,
                    is_adoptable: value(3)?.parse().ok()?,
                },
                more: value(2)?.parse().ok()?,
            }),
            _ => None,
        }
    }
}

impl FollowingFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        let resolver = if self.is_router {
            format!("the router {subject}")
        } else {
            format!("the resolver on {subject}")
        };
        let (fact, remedy) = match &self.fault {
            FollowFault::Incomplete { path, why } => (
                format!(
                    "changed and deleted entries of {resolver} are not followed, and new ones may be held back ({path}: {why})"
                ),
                Remedy::by_hand("correct that file, or the option that names it"),
            ),
            FollowFault::NotLoaded { path } => (
                format!(
                    "{resolver} has not loaded {path}, so the cluster does not follow its edits"
                ),
                Remedy::by_hand("restart that resolver"),
            ),
            FollowFault::DeletionHeld { lost } => (
                format!(
                    "{resolver} has lost {lost} entries at once, so the cluster keeps them and follows no edit there"
                ),
                Remedy::by_hand(
                    "restore the entries, or run `router-hosts dns follow` again (for a router with --router), which makes them ordinary hosts and records",
                ),
            ),
            FollowFault::Waiting { why } => match &self.awaited {
                Some(absent) => (
                    format!("edits of {resolver} wait for {absent}"),
                    Remedy::ByHand(advice_for_edits(absent)),
                ),
                None => (format!("edits of {resolver} wait ({why})"), Remedy::Wait),
            },
            FollowFault::Skipped { entry, more } => skipped(&resolver, entry, *more),
            FollowFault::Outdated {
                name,
                place,
                more,
                why,
                is_waiting,
            } => {
                let (why, remedy) = super::delay::Delay::split(why);
                let fact = format!(
                    "{resolver} still has an outdated entry for {name} ({place}){}, because {why}",
                    and_more(*more)
                );
                let remedy = match remedy.or(is_waiting.then_some("correct that if it lasts")) {
                    Some(remedy) => format!("{remedy}; the entry is then disabled"),
                    None => "delete the entry, also from any source of that file".to_owned(),
                };
                (fact, Remedy::ByHand(remedy))
            }
            FollowFault::OldCopy { name, place, more } => (
                format!(
                    "the cluster has ignored an earlier entry for {name} ({place}){} in {resolver}, because an edit elsewhere has replaced or deleted its data",
                    and_more(*more)
                ),
                Remedy::by_hand("if you meant that entry, enable it or type it again"),
            ),
            FollowFault::NameStays { name, home, more } => (
                format!(
                    "{resolver} has lost its entry for {name}{}, but the name stays, because it lives in {home}",
                    and_more(*more)
                ),
                Remedy::by_hand("to end the name, delete it there"),
            ),
            FollowFault::Repeated { entry, more } => {
                let RepeatedEntry { name, place, .. } = entry;
                let others = and_more(*more);
                let fact = format!(
                    "{resolver} repeats {name} ({place}){others} from the cluster, so edits of these entries are not followed"
                );
                if entry.is_adoptable {
                    (fact, self.follow(subject))
                } else {
                    (fact, Remedy::by_hand("delete the entry; the name stays"))
                }
            }
        };
        let (code, _) = self.fault.to_values();
        if remedy == Remedy::Wait {
            return code.remarks(fact, remedy);
        }
        Description {
            entry: self.fault.contradicted_name().map(OwnEntry::Unfollowed),
            ..code.remarks(fact, remedy).advised(": ")
        }
    }

    fn follow(&self, subject: &str) -> Remedy {
        let mut words = vec!["dns", "follow"];
        if self.is_router {
            words.extend(["--router", subject]);
        }
        let achieve = "switch the [follow] table off and on again";
        self.machine.run(Task::RunAsRoot(&words), achieve)
    }
}

fn skipped(resolver: &str, entry: &SkippedEntry, more: usize) -> (String, Remedy) {
    let (why, remedy) = match &entry.reason {
        SkipReason::Conflict => (
            "the cluster has other data for that name",
            "correct the entry, or the name in the cluster",
        ),
        SkipReason::LeaseConflict => (
            "another host has the name, the MAC or the address of that static lease",
            "correct the static lease, or that host",
        ),
        SkipReason::PublicTarget => (
            "the target of that CNAME is no local name",
            "enter it on each resolver",
        ),
        SkipReason::Unsupported(why) => (
            why.as_str(),
            "if that is a mistake, correct it; otherwise enter it on each resolver",
        ),
    };
    let others = and_more(more);
    let SkippedEntry { name, place, .. } = entry;
    let fact = format!("only {resolver} has {name} ({place}){others}, because {why}");
    (fact, Remedy::by_hand(remedy))
}

fn and_more(more: usize) -> String {
    if more == 0 {
        return String::new();
    }
    format!(" and {more} more")
}
