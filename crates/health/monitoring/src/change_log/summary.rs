//! The sentence about a change in the log. It is one line, and its length does not grow with the change.

use std::collections::BTreeMap;

use hosts::{
    Difference, HistoryEntry, HostFields, Labels, Outcome, RequestRow, counted, shorten_to,
};

/// The action, the caller and what has changed: `delete by editor:alice: deleted nas.lan 10.0.0.7`.
pub(super) fn of_change(
    change: &HistoryEntry,
    request: &RequestRow,
    labels: &Labels<'_>,
) -> String {
    let outcome = &request.answer.outcome;
    let mut parts = Vec::from_iter(labels.object(outcome));
    if let Outcome::Rejoined(rejoin) = outcome {
        parts.push(rejoin.to_string());
    }
    match change.differences.as_deref() {
        Some(differences) => parts.extend(first_rows(differences)),
        None => parts.push(counted(change.hosts, "name")),
    }

    let mut line = format!("{} by {}", outcome.action(), labels.caller(&request.by));
    for (position, part) in parts.iter().enumerate() {
        line.push_str(if position == 0 { ": " } else { "; " });
        line.push_str(&shorten_to(part, PART_CHARS_MAX));
    }
    line
}

/// Describes some rows, and counts the others. Deletions and updates come first, because they can cause an outage.
fn first_rows(differences: &[Difference]) -> Vec<String> {
    let mut deleted = BTreeMap::new();
    let mut updated = Vec::new();
    let mut created = Vec::new();
    for Difference { before, after } in differences {
        match (before, after) {
            (Some(old), Some(new)) => updated.push((old, new)),
            (Some(old), None) => {
                deleted.insert((&old.hostname, &old.data), old);
            }
            (None, new) => created.extend(new),
        }
    }

    // `apply` gives a host a new id to change a reverse name. Its name still resolves.
    let mut added = Vec::new();
    let mut recreated = Vec::new();
    for new in created {
        match deleted.remove(&(&new.hostname, &new.data)) {
            Some(old) if old.fields == new.fields => recreated.push(new),
            Some(old) => updated.push((old, new)),
            None => added.push(new),
        }
    }

    let total = deleted.len() + updated.len() + added.len() + recreated.len();
    let mut parts: Vec<String> = deleted
        .values()
        .map(|row| format!("deleted {}", name_and_data(row)))
        .chain(updated.iter().map(|(old, new)| update(old, new)))
        .chain(
            added
                .iter()
                .map(|row| format!("added {}", name_and_data(row))),
        )
        .chain(
            recreated
                .iter()
                .map(|row| format!("recreated {}", name_and_data(row))),
        )
        .take(ROWS_MAX)
        .collect();
    if total > parts.len() {
        parts.push(format!("{} more", total - parts.len()));
    }
    parts
}

/// Describes an update. Of the fields other than name and data, it gives no values.
fn update(before: &HostFields, after: &HostFields) -> String {
    let verb = if before.enabled != after.enabled {
        if after.enabled { "enabled" } else { "disabled" }
    } else if before.is_drained() != after.is_drained() {
        if after.is_drained() {
            "drained"
        } else {
            "resumed"
        }
    } else {
        "changed"
    };
    let mut text = format!("{verb} {}", name_and_data(before));
    if before.name() != after.name() {
        text.push_str(&format!(" to {}", name_and_data(after)));
    } else if before.data != after.data {
        text.push_str(&format!(" to {}", after.data));
    }

    let policy = |row: &HostFields| row.without_failover_state().policy;
    let fields = [
        ("aliases", before.aliases != after.aliases),
        ("tags", before.tags != after.tags),
        ("comment", before.comment != after.comment),
        ("site or failover", policy(before) != policy(after)),
        ("TTL", before.ttl != after.ttl),
        ("expiry time", before.expires != after.expires),
        ("MAC", before.mac != after.mac),
    ];
    let changed = fields.iter().filter(|(_, differs)| *differs);
    let changed: Vec<&str> = changed.map(|(field, _)| *field).collect();
    if !changed.is_empty() {
        text.push_str(&format!(" ({})", changed.join(", ")));
    }
    text
}

fn name_and_data(row: &HostFields) -> String {
    match row.data.record() {
        Some(record) => format!("{} {} {record}", row.name(), record.kind()),
        None => format!("{} {}", row.hostname, row.data),
    }
}

/// The hosts and records that one line names.
const ROWS_MAX: usize = 5;

/// The characters for one of them.
const PART_CHARS_MAX: usize = 140;
