//! Decides commands about records, and the records of an import.

use crate::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{RecordCommand, RecordCounts, RecordImport, RecordRejection, RecordType};
use crate::change::decide::{
    Drafted, NewIds, delete, difference_events, unconditional, update, update_events,
};
use crate::change::{ConflictMode, EditCounts, Event, Expected, Rejection, Reply};
use crate::host::{Host, HostFields, HostId};
use crate::limits::RECORDS_MAX;
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::snapshot::Difference;
use crate::value::Stamp;

pub(crate) fn draft(
    hosts: &Projection,
    command: &RecordCommand,
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    let find = |id: HostId| {
        let record = hosts.host(id).filter(|row| row.is_record());
        record.ok_or(RecordRejection::UnknownId { id })
    };
    match command {
        RecordCommand::Update {
            id,
            patch,
            expected,
        } => update(find(*id)?, patch, *expected, stamp),
        RecordCommand::Delete { id, expected } => delete(find(*id)?, *expected),
        RecordCommand::DeleteSet { name, kind, data } => {
            let mut set = hosts.stored_at(name);
            set.retain(|row| {
                let record = row.record().filter(|record| record.kind() == *kind);
                record.is_some_and(|record| data.as_ref().is_none_or(|data| data == record))
            });
            if set.is_empty() {
                let (name, kind) = (name.clone(), *kind);
                return Err(RecordRejection::NotFound { name, kind }.into());
            }
            let mut deletion = RecordEdit::default();
            deletion.delete(set);
            let counts = EditCounts {
                records: deletion.counts,
                ..EditCounts::default()
            };
            Ok(unconditional(deletion.events, Reply::Edited(counts)))
        }
    }
}

/// The part of a change that is about records.
#[derive(Default)]
pub(crate) struct RecordEdit {
    pub(crate) events: Vec<Event>,
    pub(crate) expected: Vec<Expected>,
    pub(crate) counts: RecordCounts,
}

impl RecordEdit {
    fn delete<'a>(&mut self, records: impl IntoIterator<Item = &'a Arc<Host>>) {
        for record in records {
            let (before, after) = (Some(Arc::clone(record)), None);
            let restored = |host| Event::HostRestored { host };
            let events = difference_events(Difference { before, after }, restored);
            self.events.extend(events);
            self.counts.deleted += 1;
        }
    }
}

/// Decides the records of an import. Rows with the same name, type and data are one record: the first counts in the mode
/// `Skip`, otherwise the last. An existing record is skipped, rejected or replaced, as a host would be.
/// A row with new data can belong to an existing record, too: see [`moved`].
pub(crate) fn import(
    hosts: &Projection,
    RecordImport { rows, only }: &RecordImport,
    mode: ConflictMode,
    delete_all: bool,
    ids: &mut NewIds<'_>,
) -> Result<RecordEdit, Rejection> {
    if rows.len() > RECORDS_MAX {
        return Err(RecordRejection::TooMany.into());
    }
    let mut distinct = BTreeMap::new();
    for row in rows {
        row.record().ok_or(RecordRejection::HostField)?;
        let kept = distinct.entry((&row.hostname, &row.data)).or_insert(row);
        if !mode.skips() {
            *kept = row;
        }
    }
    let owner = |row: &HostFields| hosts.host(hosts.owner_of(&row.data, &row.hostname)?);
    let listed = sort::set(rows.iter().filter_map(owner).map(|old| old.id));
    let (mut moves, mut seen) = (BTreeMap::new(), BTreeSet::new());
    for row in rows.iter().filter(|row| owner(row).is_none()) {
        if seen.insert((row.name(), row.data.kind())) {
            let old = moved(hosts, row, mode, &listed);
            moves.extend(old.map(|old| ((&row.hostname, &row.data), old)));
        }
    }
    let mut edit = RecordEdit::default();
    for (key, row) in distinct {
        let Some(old) = owner(row).or_else(|| moves.get(&key).copied()) else {
            let (id, fields) = (ids.next_id(), row.clone());
            edit.events.push(Event::HostCreated { id, fields });
            edit.counts.created += 1;
            continue;
        };
        let (id, version) = (old.id, old.version);
        edit.expected.push(Expected { id, version });
        let mut fields = HostFields {
            data: row.data.clone(),
            ..old.fields.clone()
        };
        let events = match mode {
            ConflictMode::Skip | ConflictMode::Move => update_events(old, &fields),
            ConflictMode::Strict => return Err(super::plan::duplicate(old, id).into()),
            ConflictMode::Replace | ConflictMode::Exact => update_events(old, row),
            // A line of another program has no tags, and its comment is no field.
            ConflictMode::ReplaceLine | ConflictMode::ExactLine => {
                fields.ttl = row.ttl.or(fields.ttl);
                fields.enabled |= mode.is_exact() && row.enabled;
                update_events(old, &fields)
            }
        };
        edit.counts.updated += u32::from(!events.is_empty());
        edit.events.extend(events);
    }
    if mode.is_exact() {
        let could_be_listed = |row: &Host| mode == ConflictMode::Exact || row.enabled;
        let records = hosts.records();
        edit.delete(records.filter(|row| could_be_listed(row) && !listed.contains(&row.id)));
    }
    let deleted = edit.counts.deleted as usize;
    if *only && rows.is_empty() && deleted > 0 && !delete_all {
        return Err(Rejection::DeletesAll { hosts: deleted });
    }
    Ok(edit)
}

/// The record that gets the new data of `row`: the only one of its name and type that is not `listed` in the file.
///
/// `Move` moves the address of a wildcard, as that of a host. A name has only one CNAME, so `Replace` finds that, too.
fn moved<'a>(
    hosts: &'a Projection,
    row: &HostFields,
    mode: ConflictMode,
    listed: &BTreeSet<HostId>,
) -> Option<&'a Arc<Host>> {
    let kind = row.data.kind();
    let is_cname = kind == RecordType::CNAME;
    let may_move = match mode {
        ConflictMode::Move => row.enabled && kind.gives_address(),
        ConflictMode::Replace | ConflictMode::ReplaceLine => {
            let level = hosts.position().level;
            is_cname && level.is_none_or(|level| level.format >= FormatLevel::UPDATES)
        }
        _ => false,
    };
    let mut others = hosts.records_at(&row.name()).filter(|old| {
        old.data.kind() == kind && (old.enabled || is_cname) && !listed.contains(&old.id)
    });
    others
        .next()
        .filter(|_| may_move && others.next().is_none())
}
