//! Many additions, updates and deletions as one change, and changes that depend on their preview.

use std::collections::BTreeSet;

use crate::change::decide::{Draft, Drafted, NewIds, delete, unconditional, update, update_events};
use crate::change::expiry::Lifetime;
use crate::change::{Command, EditCounts, Event, Expected, HostPatch, Outcome, Rejection, Reply};
use crate::digest::{CanonicalEncoder, Fingerprint};
use crate::failover::{Mode, with_failover};
use crate::host::{Host, HostFields, HostId};
use crate::projection::Projection;
use crate::record::RecordRejection;
use crate::value::{Revision, Stamp};

/// One part of [`Command::Edits`]. An id is that of a host or of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HostEdit {
    /// Add a host.
    Add(HostFields),
    /// Add a host that the leader deletes again.
    AddExpiring {
        host: HostFields,
        /// The time until its end.
        lifetime: Lifetime,
    },
    /// Change some fields.
    Update {
        /// The host or record.
        id: HostId,
        patch: HostPatch,
        /// The version the caller has seen; `None` updates any version.
        expected: Option<Revision>,
    },
    /// Set all fields of a host or record. It may be sent only inside [`Command::IfUnchanged`], which a leader before
    /// version 0.7 rejects for edits: that leader would read this edit as an addition.
    Replace { id: HostId, fields: HostFields },
    /// Delete a host or record.
    Delete {
        id: HostId,
        /// The version the caller has seen; `None` deletes any version.
        expected: Option<Revision>,
    },
}

impl HostEdit {
    /// Its approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        self.alone().bytes()
    }

    pub(crate) fn fingerprint(&self) -> Fingerprint {
        let Self::Replace { id, fields } = self else {
            return self.alone().fingerprint();
        };
        let mut encoder = CanonicalEncoder::new(b"replacement");
        encoder.id(*id).fields(fields);
        encoder.fingerprint()
    }

    /// The command with the same content, for its size and its fingerprint.
    pub(crate) fn alone(&self) -> Command {
        match self.clone() {
            Self::Add(host) | Self::Replace { fields: host, .. } => Command::AddHost(host),
            Self::AddExpiring { host, lifetime } => Command::AddExpiring { host, lifetime },
            Self::Update {
                id,
                patch,
                expected,
            } => Command::UpdateHost {
                id,
                patch,
                expected,
            },
            Self::Delete { id, expected } => Command::DeleteHost { id, expected },
        }
    }
}

/// Decides each edit on `hosts`. Only their joint result must satisfy the rules, so two hosts can swap their names.
pub(crate) fn draft(
    hosts: &Projection,
    edits: &[HostEdit],
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    let find = |id: HostId| hosts.host(id).ok_or(Rejection::NotFound { id });
    let (mut events, mut expected, mut counts) = (Vec::new(), Vec::new(), EditCounts::default());
    let mut ids = NewIds::new(hosts, stamp);
    for edit in edits {
        let (drafted, is_record, of_hosts, of_records) = match edit {
            HostEdit::Add(host) | HostEdit::AddExpiring { host, .. } => {
                let id = ids.next_id();
                let mut fields = as_stored(host, stamp);
                if let HostEdit::AddExpiring { lifetime, .. } = edit {
                    fields = lifetime.given_to(&fields, stamp.time());
                }
                let added =
                    unconditional(vec![Event::HostCreated { id, fields }], Reply::Added(id));
                (
                    added,
                    host.is_record(),
                    &mut counts.created,
                    &mut counts.records.created,
                )
            }
            HostEdit::Update {
                id,
                patch,
                expected,
            } => {
                let row = find(*id)?;
                let updated = update(row, patch, *expected, stamp)?;
                (
                    updated,
                    row.is_record(),
                    &mut counts.updated,
                    &mut counts.records.updated,
                )
            }
            HostEdit::Replace { id, fields } => (
                replace(find(*id)?, &as_stored(fields, stamp))?,
                fields.is_record(),
                &mut counts.updated,
                &mut counts.records.updated,
            ),
            HostEdit::Delete { id, expected } => {
                let row = find(*id)?;
                (
                    delete(row, *expected)?,
                    row.is_record(),
                    &mut counts.deleted,
                    &mut counts.records.deleted,
                )
            }
        };
        if let Drafted::Change(draft) = drafted {
            events.extend(draft.events);
            expected.extend(draft.expected);
            *if is_record { of_records } else { of_hosts } += 1;
        }
    }
    Ok(match events.is_empty() {
        true => Drafted::Nothing(Outcome::Edited(counts)),
        false => Drafted::Change(Draft {
            events,
            reply: Reply::Edited(counts),
            expected,
        }),
    })
}

/// The fields to store. The leader sets the time of [`Mode::STAY`].
fn as_stored(fields: &HostFields, stamp: &Stamp) -> HostFields {
    let mut stored = fields.normalised();
    if let Some(failover) = fields.failover()
        && failover.mode == Mode::STAY
    {
        let failover = failover.healthy_from(stamp.at);
        stored.policy = with_failover(fields.policy.as_deref(), Some(failover));
    }
    stored
}

/// A host stays a host, and a record keeps its name and type.
fn replace(row: &Host, fields: &HostFields) -> Result<Drafted, Rejection> {
    let identity = |row: &HostFields| Some((row.record()?.kind(), row.name()));
    if identity(row) != identity(fields) {
        return Err(RecordRejection::HostField.into());
    }
    let events = update_events(row, fields);
    if events.is_empty() {
        return Ok(Drafted::Nothing(Outcome::Edited(EditCounts::default())));
    }
    Ok(Drafted::Change(Draft {
        events,
        reply: Reply::Updated(row.id),
        expected: vec![Expected {
            id: row.id,
            version: row.version,
        }],
    }))
}

/// As [`check_unchanged`], for the rows that `edits` depend on, so that a busy writer of other names cannot starve them.
///
/// Those are the rows with one of their ids, names or owners, and the failover hosts at their addresses, whose drain a
/// new host inherits.
pub(crate) fn check_names_unchanged(
    hosts: &Projection,
    edits: &[HostEdit],
    base: Revision,
) -> Result<(), Rejection> {
    let Err(overtaken) = check_unchanged(hosts, base) else {
        return Ok(());
    };
    if base > hosts.revision() || hosts.check_position(base).is_err() {
        return Err(overtaken);
    }

    let mut ids = BTreeSet::new();
    let mut rows: Vec<&HostFields> = Vec::new();
    for edit in edits {
        if let HostEdit::Add(fields)
        | HostEdit::AddExpiring { host: fields, .. }
        | HostEdit::Replace { fields, .. } = edit
        {
            rows.push(fields);
        }
        if let HostEdit::Replace { id, .. }
        | HostEdit::Update { id, .. }
        | HostEdit::Delete { id, .. } = edit
        {
            ids.insert(*id);
            rows.extend(hosts.host(*id).map(|row| &row.fields));
        }
    }
    let names = crate::sort::set(rows.iter().flat_map(|row| row.names()));
    let owners = crate::sort::set(rows.iter().filter_map(|row| row.applied_by()));
    let with_failover = rows.iter().filter(|row| row.failover().is_some());
    let addresses = crate::sort::set(with_failover.map(|row| &row.data));
    let is_relied_on = |row: &Host| {
        ids.contains(&row.id)
            || row.names().any(|name| names.contains(name))
            || row.applied_by().is_some_and(|owner| owners.contains(owner))
            || (row.failover().is_some() && addresses.contains(&row.data))
    };

    for change in hosts.changes_after(base).map_err(|_| overtaken.clone())? {
        let Some(differences) = &change.differences else {
            return Err(overtaken);
        };
        let mut changed = differences
            .iter()
            .flat_map(|difference| difference.before.iter().chain(&difference.after));
        if changed.any(|row| is_relied_on(row)) {
            return Err(overtaken);
        }
    }
    Ok(())
}

/// Checks that no host or record has changed after `base`, as far as the history can prove it. Verdicts, snapshots and
/// changes of access do not count.
pub(crate) fn check_unchanged(hosts: &Projection, base: Revision) -> Result<(), Rejection> {
    let current = hosts.revision();
    let later = hosts
        .check_position(base)
        .and_then(|()| hosts.changes_after(base));
    match base <= current && later.is_ok_and(|mut later| later.all(|change| change.hosts == 0)) {
        true => Ok(()),
        false => Err(Rejection::Overtaken { base, current }),
    }
}
