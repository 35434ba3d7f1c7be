//! Turns the claimed rows into edits, and leaves out those that the leader would reject.

use std::collections::BTreeSet;

use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::error_chain::chain;
use hosts::{
    Command, Host, HostEdit, HostFields, HostPatch, Owner, Projection, Rejection, RequestId, Stamp,
    Tags, decide,
};

use crate::entries::Entry;
use crate::heirs;
use crate::keys::keys;

/// The edits that make `rows` ordinary rows, by removing the tag of their owner.
pub fn release<'a>(rows: impl IntoIterator<Item = &'a Host>) -> Vec<HostEdit> {
    let edit = |row: &Host| retag(row, row.tags_without_owner());
    rows.into_iter().map(edit).collect()
}

pub(crate) fn retag(row: &Host, tags: Tags) -> HostEdit {
    HostEdit::Update {
        id: row.id,
        patch: HostPatch {
            tags: Some(tags),
            ..HostPatch::default()
        },
        expected: Some(row.version),
    }
}

/// The edits for the rows of one owner.
#[derive(Default)]
pub(crate) struct Changes<'a> {
    deletions: Vec<HostEdit>,
    replacements: Vec<(HostEdit, &'a Entry)>,
    additions: Vec<(HostEdit, &'a Entry)>,
}

/// Makes `own` equal to `wanted`. A changed or renamed host keeps its id, its further tags and its comment.
/// A row that loses its entry is left to the other resolvers in which it was typed.
pub(crate) fn changes<'a>(own: &[&Host], wanted: &'a [Entry], owner: &Owner) -> Changes<'a> {
    let likenesses: [fn(&HostFields, &HostFields) -> bool; 3] = [
        |old, new| old.hostname == new.hostname && old.data == new.data,
        |old, new| old.name() == new.name() && old.data.kind() == new.data.kind(),
        |old, new| !old.is_record() && old.data == new.data,
    ];
    let mut changes = Changes::default();
    let mut old_rows = own.to_vec();
    let mut new_rows = Vec::from_iter(wanted);
    for is_alike in likenesses {
        new_rows.retain(|entry| {
            let new = &entry.fields;
            let Some(index) = old_rows
                .iter()
                .position(|old| is_alike(old, new) && old.is_record() == new.is_record())
            else {
                return true;
            };
            let old = old_rows.remove(index);
            let mut tags = old.tags_without_owner();
            if old.hostname == new.hostname && old.data == new.data {
                tags = heirs::with_heirs(tags, old, owner);
            }
            let fields = HostFields {
                tags: with_owner(&tags, new, owner),
                comment: old.comment.clone(),
                ..new.clone()
            };
            if fields != old.fields {
                let edit = HostEdit::Replace { id: old.id, fields };
                changes.replacements.push((edit, entry));
            }
            false
        });
    }

    let wanted_sets = BTreeSet::from_iter(wanted.iter().flat_map(|new| new.fields.record_sets()));
    for old in old_rows {
        let mut first = old.record_sets().take(1);
        let is_replaced = first.any(|set| wanted_sets.contains(&set));
        let bequest = if is_replaced {
            None
        } else {
            heirs::bequest(old, owner)
        };
        changes.deletions.push(bequest.unwrap_or(HostEdit::Delete {
            id: old.id,
            expected: Some(old.version),
        }));
    }
    for entry in new_rows {
        let fields = HostFields {
            tags: with_owner(&Tags::default(), &entry.fields, owner),
            ..entry.fields.clone()
        };
        changes.additions.push((HostEdit::Add(fields), entry));
    }
    changes
}

/// `releases`, and all `changes` that the leader accepts with them. One rejected entry holds back no other.
pub(crate) fn accepted(
    hosts: &Projection,
    owner: &Owner,
    releases: Vec<HostEdit>,
    changes: Changes<'_>,
    skipped: &mut Vec<SkippedEntry>,
    refused: &mut BTreeSet<String>,
) -> Vec<HostEdit> {
    let mut edits = releases;
    edits.extend(changes.deletions);

    // A group is tried as a whole, so that two hosts can swap their MACs. A rejected one is tried again in halves.
    let mut groups = vec![changes.additions, changes.replacements];
    while let Some(mut group) = groups.pop() {
        if group.is_empty() {
            continue;
        }
        let known = edits.len();
        edits.extend(group.iter().map(|(edit, _)| edit.clone()));
        let Err(rejection) = try_edits(hosts, owner, &edits) else {
            continue;
        };
        edits.truncate(known);
        if let [(_, entry)] = group.as_slice() {
            let reason = SkipReason::Unsupported(chain(&rejection));
            skipped.push(entry.skipped(entry.fields.name().to_string(), reason));
            refused.extend(keys(&entry.fields));
        } else {
            let second_half = group.split_off(group.len() / 2);
            groups.extend([second_half, group]);
        }
    }
    edits
}

/// Decides `edits` as the leader would.
pub(crate) fn try_edits(
    hosts: &Projection,
    owner: &Owner,
    edits: &[HostEdit],
) -> Result<(), Rejection> {
    let command = Command::IfUnchanged {
        since: hosts.revision(),
        import: Command::Edits(edits.to_vec()).into(),
    };
    let stamp = Stamp {
        at: hosts.last_stamp(),
        clock: None,
        by: owner.author(),
        from: None,
        request: RequestId::parse("trial").expect("it is short and plain"),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 0,
    };
    decide(hosts, &command, stamp).map(drop)
}

/// `tags` with those of the `entry` and of its owner. A row with the maximum of tags keeps only the latter.
fn with_owner(tags: &Tags, entry: &HostFields, owner: &Owner) -> Tags {
    let own = Vec::from_iter(entry.tags.iter().cloned().chain([owner.tag()]));
    Tags::new(tags.iter().chain(&own).cloned().collect())
        .or_else(|_| Tags::new(own))
        .expect("two tags are within the limit")
}
