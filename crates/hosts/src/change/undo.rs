//! Undo of one change: the differences in its history entry, reversed, become a new change.
//!
//! A host is restored if the fields that the change has set still have those values. Its version does not matter, so the
//! changes of one host can be undone one after the other, the newest first.

use std::fmt;
use std::sync::Arc;

use thiserror::Error;

use crate::change::decide::{Draft, Drafted, difference_events};
use crate::change::plan::count;
use crate::change::{EditCounts, Event, Expected, Outcome, Reply, followed};
use crate::failover::with_failover;
use crate::history::HistoryEntry;
use crate::host::{Host, HostFields};
use crate::limits::UNDO_NAMES_MAX;
use crate::projection::Projection;
use crate::record::RecordName;
use crate::snapshot::Difference;
use crate::value::{Revision, Timestamp};

/// Why a change cannot be undone.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum UndoRejection {
    /// No change has this revision, or the history no longer has it.
    #[error("the history has no change at revision {0}")]
    NotFound(Revision),
    /// The change touched no host and no record.
    #[error("revision {0} cannot be undone: it has changed no hosts or records")]
    NoHosts(Revision),
    /// The change has only decided which addresses of failover names are answered.
    #[error(
        "revision {0} cannot be undone: it is a verdict of health checks, or a `failover return`"
    )]
    Verdict(Revision),
    /// The history has only the number of its hosts.
    #[error(
        "revision {0} cannot be undone: it has changed too many hosts for the history to keep them"
    )]
    TooLarge(Revision),
    /// Hosts no longer have the fields that the change gave them.
    #[error("{} changed again after revision {revision}", Names(shown, *total))]
    Conflict {
        revision: Revision,
        /// The names of the first 10 hosts.
        shown: Vec<RecordName>,
        /// The number of all such hosts.
        total: u32,
    },
}

impl UndoRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::NotFound(_) => "CHANGE_NOT_FOUND",
            Self::NoHosts(_) | Self::Verdict(_) | Self::TooLarge(_) => "NOT_UNDOABLE",
            Self::Conflict { .. } => "UNDO_CONFLICT",
        }
    }
}

/// Decides the undo of the change at `revision`. With `partial`, hosts that were changed again stay as they are.
pub(crate) fn undo(
    hosts: &Projection,
    revision: Revision,
    partial: bool,
) -> Result<Drafted, UndoRejection> {
    let entry = hosts.kept_history().get(revision);
    let made = differences(entry.ok_or(UndoRejection::NotFound(revision))?)?;
    let made = made.iter().filter(|difference| difference.is_change());
    let request = hosts.request_at(revision);
    let is_expiry = request.is_some_and(|row| matches!(row.answer.outcome, Outcome::Expired(_)));
    let (mut back, mut conflicts) = (Vec::new(), Vec::new());
    for difference @ Difference { before, after } in made {
        let now = difference.id().and_then(|id| hosts.host(id));
        let restored = match difference.reversal(now.map(|host| &host.fields)) {
            Reversal::Conflict => {
                conflicts.extend(now.or(after.as_ref()));
                continue;
            }
            Reversal::Delete => None,
            Reversal::Restore(fields) => before
                .as_deref()
                .map(|host| Arc::new(Host { fields, ..*host })),
        };
        let reversal = Difference {
            before: now.cloned(),
            after: match &restored {
                // With its end, the leader would delete it again at once.
                Some(host) if is_expiry => {
                    let mut host = Host::clone(host);
                    host.fields.expires = None;
                    Some(Arc::new(host))
                }
                Some(host) if now.is_none() => Some(followed::released(host)),
                // The entry is disabled by now, so its resolver would delete the row.
                Some(host)
                    if host.is_movable()
                        && now.is_some_and(|now| now.applied_by() != host.applied_by()) =>
                {
                    Some(followed::released(host))
                }
                _ => restored,
            },
        };
        if reversal.is_change() {
            back.push(reversal);
        }
    }
    let total = count(conflicts.len());
    if total > 0 && !partial {
        let shown = conflicts.iter().take(UNDO_NAMES_MAX);
        return Err(UndoRejection::Conflict {
            revision,
            shown: shown.map(|host| host.name()).collect(),
            total,
        });
    }
    Ok(draft(back, total))
}

impl HistoryEntry {
    /// Whether an undo can reverse this change, unless later changes are in the way.
    pub fn is_undoable(&self) -> bool {
        differences(self).is_ok()
    }
}

/// The hosts that a change has touched, if it can be undone.
fn differences(entry: &HistoryEntry) -> Result<&[Difference], UndoRejection> {
    let revision = entry.revision;
    let kept = entry.differences.as_deref();
    let kept = kept.ok_or(UndoRejection::TooLarge(revision))?;
    let differs = |Difference { before, after }: &Difference| {
        let [before, after] =
            [before, after].map(|row| row.as_ref().map(|row| without_stay_time(row)));
        before != after
    };
    if kept.iter().any(differs) {
        return Ok(kept);
    }
    if entry.verdicts.is_empty() && !kept.iter().any(Difference::is_change) {
        return Err(UndoRejection::NoHosts(revision));
    }
    Err(UndoRejection::Verdict(revision))
}

/// The fields of a host without the only one that `failover return` sets. Restoring that moves no name.
fn without_stay_time(host: &HostFields) -> HostFields {
    let failover = host.failover();
    let failover = failover.map(|failover| failover.healthy_from(Timestamp::default()));
    HostFields {
        policy: with_failover(host.policy.as_deref(), failover),
        ..host.clone()
    }
}

/// What an undo does with one row.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reversal {
    /// The row gets these fields.
    Restore(HostFields),
    /// The row is deleted.
    Delete,
    /// A later change of the row is in the way.
    Conflict,
}

impl Difference {
    /// What the undo of this difference does with its row, which has the fields `now` or is deleted.
    pub fn reversal(&self, now: Option<&HostFields>) -> Reversal {
        match (self.before.as_deref(), self.after.as_deref(), now) {
            (Some(before), Some(after), Some(now)) => {
                reverted(before, after, now).map_or(Reversal::Conflict, Reversal::Restore)
            }
            (Some(before), None, None) => Reversal::Restore(before.fields.clone()),
            (None, Some(after), Some(now))
                if without_stay_time(after) == without_stay_time(now) =>
            {
                Reversal::Delete
            }
            _ => Reversal::Conflict,
        }
    }
}

/// `now` with the earlier value of each field that a change has set; `None` if one of these was set again.
fn reverted(before: &HostFields, after: &HostFields, now: &HostFields) -> Option<HostFields> {
    fn field<T: Clone + PartialEq>(before: &T, after: &T, now: &T) -> Option<T> {
        if before == after {
            return Some(now.clone());
        }
        (now == after).then(|| before.clone())
    }

    // A later `failover return` cannot be undone first, so it must not be in the way.
    let has_only_returned = without_stay_time(now).policy == without_stay_time(after).policy;
    let after_policy = if has_only_returned && before.policy != after.policy {
        &now.policy
    } else {
        &after.policy
    };
    let fields = HostFields {
        data: field(&before.data, &after.data, &now.data)?,
        hostname: field(&before.hostname, &after.hostname, &now.hostname)?,
        aliases: field(&before.aliases, &after.aliases, &now.aliases)?,
        tags: field(&before.tags, &after.tags, &now.tags)?,
        comment: field(&before.comment, &after.comment, &now.comment)?,
        enabled: field(&before.enabled, &after.enabled, &now.enabled)?,
        policy: field(&before.policy, after_policy, &now.policy)?,
        ttl: field(&before.ttl, &after.ttl, &now.ttl)?,
        expires: field(&before.expires, &after.expires, &now.expires)?,
        mac: field(&before.mac, &after.mac, &now.mac)?,
    };
    // The earlier hostname may be an alias by now.
    Some(fields.normalised())
}

fn draft(back: Vec<Difference>, left_out: u32) -> Drafted {
    let mut counts = EditCounts {
        left_out,
        ..EditCounts::default()
    };
    for one in &back {
        let hosts = [
            &mut counts.created,
            &mut counts.updated,
            &mut counts.deleted,
        ];
        one.count(hosts, &mut counts.records);
    }
    if back.is_empty() {
        return Drafted::Nothing(Outcome::Undone(counts));
    }
    // Fields without a difference have no event. Only the version ensures that they are still equal at `apply`.
    let present = back.iter().filter_map(|one| one.before.as_ref());
    let expected = present.map(|host| Expected {
        id: host.id,
        version: host.version,
    });
    let expected = expected.collect();
    let events = |one| difference_events(one, |host| Event::HostRestored { host });
    Drafted::Change(Draft {
        events: back.into_iter().flat_map(events).collect(),
        reply: Reply::Undone(counts),
        expected,
    })
}

/// The first names of so many, as the subject of a sentence with its verb.
struct Names<'a>(&'a [RecordName], u32);

impl fmt::Display for Names<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(shown, total) = *self;
        let names: Vec<_> = shown.iter().map(ToString::to_string).collect();
        out.write_str(&names.join(", "))?;
        match (total, total.saturating_sub(count(shown.len()))) {
            (1, _) => write!(out, " was"),
            (_, 0) => write!(out, " were"),
            (_, more) => write!(out, " and {more} more were"),
        }
    }
}
