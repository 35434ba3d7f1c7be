//! Finishes an edit session: its differences become one change of the live hosts.
//!
//! Others may have changed hosts meanwhile. If they changed what the session relied on, nothing takes effect, and every
//! conflict is reported; with `rebase`, the changes without conflict take effect.

use crate::sort;
use std::fmt;
use std::sync::Arc;

use crate::change::decide::{Draft, Drafted, Reach, decide_moving, difference_events};
use crate::change::{Decision, EditCounts, Event, Expected, Outcome, Reply};
use crate::failover::Policy;
use crate::host::{Host, HostFields, HostId};
use crate::limits::LISTED_MAX;
use crate::projection::Projection;
use crate::record::Data;
use crate::retention::Retention;
use crate::session::{Session, SessionError};
use crate::snapshot::Difference;
use crate::value::{Hostname, Stamp};

/// A change in a session that conflicts with changes of others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SessionConflict {
    /// The host of the session.
    pub host: HostId,
    /// Its address, or the data of a record.
    pub address: Data,
    pub hostname: Hostname,
    /// The cause of the conflict.
    pub reason: ConflictReason,
}

/// The cause of a conflict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConflictReason {
    /// The host was changed.
    Changed,
    /// The host was deleted.
    Deleted,
    /// Another host has this name at the address.
    Taken { name: Hostname, by: HostId },
}

/// Decides the change that finishes `session` on the live `hosts`; none if there is no difference. With `rebase`,
/// conflicting changes are left out. `session` may be the error of its lookup: a request that was answered before gets
/// the same answer, whatever happened to the session.
///
/// # Errors
/// That error, [`SessionError::Conflicts`], or the [`Rejection`](crate::Rejection) of the change.
pub fn finish(
    hosts: &Projection,
    session: Result<&Session, SessionError>,
    rebase: bool,
    stamp: Stamp,
    retention: &Retention,
) -> Result<Decision, SessionError> {
    let fingerprint = stamp.fingerprint;
    let reach = Reach {
        may_move: session.as_ref().is_ok_and(|session| session.may_move()),
        // They have followed as each command was staged.
        takes_wildcards: false,
    };
    let decided = decide_moving(hosts, stamp, retention, reach, |_| {
        draft(hosts, session?, rebase)
    });
    match decided {
        Err(SessionError::Finished { answer, .. }) => Ok(Decision::Answered(answer)),
        // Another request may have finished it, and its answer was lost with the leader.
        Err(SessionError::Lost { id }) => {
            let mut requests = hosts.requests();
            let finished = requests.find(|row| {
                row.fingerprint == fingerprint && matches!(row.answer.outcome, Outcome::Edited(_))
            });
            let finished = finished.ok_or(SessionError::Lost { id })?;
            Ok(Decision::Answered(finished.answer.clone()))
        }
        decided => decided,
    }
}

fn draft(live: &Projection, session: &Session, rebase: bool) -> Result<Drafted, SessionError> {
    let all = session.differences();
    if all.is_empty() {
        return Ok(Drafted::Nothing(Outcome::Edited(EditCounts::default())));
    }
    let conflicts = conflicts(live, session, &all);
    let mut edit = Edit::default();
    if conflicts.is_empty() {
        for difference in all {
            edit.take(difference);
        }
        edit.expected = session.relied_on().map(|host| expected(host)).collect();
    } else if rebase {
        edit.rebase(live, all);
    }
    let Edit {
        events,
        expected,
        counts,
    } = edit;
    if events.is_empty() {
        // Others may have made the same changes.
        if rebase && counts.left_out == 0 {
            return Ok(Drafted::Nothing(Outcome::Edited(counts)));
        }
        let total = conflicts.len();
        let shown = conflicts.into_iter().take(LISTED_MAX).collect();
        return Err(SessionError::Conflicts { shown, total });
    }
    Ok(Drafted::Change(Draft {
        events,
        reply: Reply::Edited(counts),
        expected,
    }))
}

fn conflicts(live: &Projection, session: &Session, all: &[Difference]) -> Vec<SessionConflict> {
    let moved = session.relied_on().filter_map(|old| {
        let reason = match live.host(old.id) {
            None => ConflictReason::Deleted,
            Some(host) if host.version != old.version => ConflictReason::Changed,
            Some(_) => return None,
        };
        Some(conflict(old, reason))
    });
    let taken = all.iter().filter_map(|difference| {
        let host = difference.after.as_ref()?;
        let taken = |name: &Hostname| {
            let by = live.owner_of(&host.data, name)?;
            let name = name.clone();
            (!session.touches(by)).then_some(ConflictReason::Taken { name, by })
        };
        Some(conflict(host, host.names().find_map(taken)?))
    });
    moved.chain(taken).collect()
}

fn conflict(host: &Host, reason: ConflictReason) -> SessionConflict {
    SessionConflict {
        host: host.id,
        address: host.data.clone(),
        hostname: host.hostname.clone(),
        reason,
    }
}

const fn expected(host: &Host) -> Expected {
    Expected {
        id: host.id,
        version: host.version,
    }
}

/// A change under construction.
#[derive(Default)]
struct Edit {
    events: Vec<Event>,
    expected: Vec<Expected>,
    counts: EditCounts,
}

impl Edit {
    /// Adds the events for one changed host.
    fn take(&mut self, difference: Difference) {
        let EditCounts {
            created,
            updated,
            deleted,
            left_out: _,
            records,
        } = &mut self.counts;
        difference.count([created, updated, deleted], records);
        let events = difference_events(difference, |new| Event::HostCreated {
            id: new.id,
            fields: new.fields.clone(),
        });
        self.events.extend(events);
    }

    /// Adds the changes that do not conflict with those of others. Fields that the session did not change keep their
    /// current values.
    fn rebase(&mut self, live: &Projection, all: Vec<Difference>) {
        let total = all.len();
        let fits = all.into_iter().filter_map(|one| rebased(live, one));
        let mut fits = sort::map(fits);
        // Remove all old hosts before adding new ones: a name may move between them.
        let mut result = live.clone();
        for now in fits.values().filter_map(|one| one.before.as_ref()) {
            result.remove(now);
        }
        let mut unchanged = Vec::new();
        for (id, Difference { after, .. }) in &fits {
            let Some(new) = after else { continue };
            let taken = |name| result.owner_of(&new.data, name).is_some();
            match new.names().any(taken) {
                true => unchanged.push(*id),
                false => {
                    result.insert(Arc::clone(new));
                }
            }
        }
        // A host that stays unchanged keeps its names, so a host that needs one of them must stay unchanged, too.
        while let Some(id) = unchanged.pop() {
            let Some(now) = fits.remove(&id).and_then(|one| one.before) else {
                continue;
            };
            for name in now.names() {
                let holder = result.owner_of(&now.data, name);
                if let Some(new) = holder.and_then(|id| result.host(id)).cloned() {
                    result.remove(&new);
                    unchanged.push(new.id);
                }
            }
            result.insert(now);
        }
        self.counts.left_out = u32::try_from(total - fits.len()).unwrap_or(u32::MAX);
        for one in fits.into_values() {
            self.expected.extend(one.before.as_deref().map(expected));
            // Others may have made the same change.
            if one.is_change() {
                self.take(one);
            }
        }
    }
}

/// Rebases the difference of one host on its current record, regardless of names; `None` if others changed the same
/// fields.
fn rebased(
    live: &Projection,
    Difference { before, after }: Difference,
) -> Option<(HostId, Difference)> {
    let id = before.as_ref().or(after.as_ref())?.id;
    let now = live.host(id).cloned();
    let after = match (before, after, &now) {
        (None, Some(new), None) => Some(new),
        (Some(old), Some(new), Some(now)) => {
            let fields = merged(&old.fields, &new.fields, &now.fields)?;
            Some(Arc::new(Host { fields, ..*new }))
        }
        (Some(old), None, Some(now)) if old.fields == now.fields => None,
        (Some(_), None, None) => None,
        _ => return None,
    };
    Some((id, Difference { before: now, after }))
}

/// Applies the changes from `old` to `new` to the current fields; `None` if others changed the same field.
fn merged(old: &HostFields, new: &HostFields, now: &HostFields) -> Option<HostFields> {
    fn field<T: PartialEq + Clone>(old: &T, new: &T, now: &T) -> Option<T> {
        match (old == new, old == now || new == now) {
            (true, _) => Some(now.clone()),
            (false, true) => Some(new.clone()),
            (false, false) => None,
        }
    }
    let site = |host: &HostFields| host.site().cloned();
    let failover = |host: &HostFields| host.failover().cloned();
    let merged = HostFields {
        data: field(&old.data, &new.data, &now.data)?,
        hostname: field(&old.hostname, &new.hostname, &now.hostname)?,
        aliases: field(&old.aliases, &new.aliases, &now.aliases)?,
        tags: field(&old.tags, &new.tags, &now.tags)?,
        comment: field(&old.comment, &new.comment, &now.comment)?,
        enabled: field(&old.enabled, &new.enabled, &now.enabled)?,
        ttl: field(&old.ttl, &new.ttl, &now.ttl)?,
        expires: field(&old.expires, &new.expires, &now.expires)?,
        mac: field(&old.mac, &new.mac, &now.mac)?,
        policy: Policy::new(
            field(&site(old), &site(new), &site(now))?,
            field(&failover(old), &failover(new), &failover(now))?,
        ),
    };
    Some(merged.normalised())
}

impl fmt::Display for SessionConflict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            host,
            address,
            hostname,
            reason,
        } = self;
        write!(out, "{address} {hostname} ({host}) ")?;
        match reason {
            ConflictReason::Changed => out.write_str("was changed"),
            ConflictReason::Deleted => out.write_str("was deleted"),
            ConflictReason::Taken { name, by } => {
                write!(out, "needs {name}, which host {by} has now")
            }
        }
    }
}

/// The first conflicts of a list, one per line.
pub(super) struct Lines<'a>(pub(super) &'a [SessionConflict]);

/// As many as fit into 4 KiB with the longest names: errors travel in gRPC headers.
const LINES_MAX: usize = 6;

impl fmt::Display for Lines<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for conflict in self.0.iter().take(LINES_MAX) {
            write!(out, "\n  {conflict}")?;
        }
        Ok(())
    }
}
