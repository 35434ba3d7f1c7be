//! The changes that come before a follower can give a typed name its data: releasing the rows of the former resolver, and
//! writing the names that stay in the cluster.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Aliases, Host, HostEdit, HostFields, Owner, Projection, RecordSet};

use crate::claims::rows_of;
use crate::edits::try_edits;
use crate::heirs;
use crate::keys::{EntryName, mac_in, says_all_of};
use crate::last_edit::{LastEdits, Typed};

/// The edits that prepare the next plan; none once the follower can take all typed names as rows of its own. Also returns
/// the names whose data they write.
pub(crate) fn preparation<'a>(
    last: &LastEdits<'a>,
    names: &[EntryName<'_>],
    hosts: &Projection,
    owner: &Owner,
) -> (Vec<HostEdit>, Vec<&'a EntryName<'a>>) {
    // The leader rejects any other edit of a followed row. Without the tag, its resolver would take it back at once.
    let mut touched = BTreeSet::new();
    let rows = last.typed.iter().flat_map(|typed| &typed.rows).copied();
    let followed = rows.filter(|row| row.followed_from().is_some() && touched.insert(row.id));
    let releases = Vec::from_iter(followed.map(|row| heirs::reserve(row, owner)));
    if !releases.is_empty() {
        return (releases, Vec::new());
    }

    let mut edits = Vec::new();
    let mut written = BTreeMap::new();
    for typed in last.typed.iter().filter(|typed| typed.stays_in_cluster) {
        // A second edit of a set or a row waits for the next plan.
        let is_touched = typed.rows.iter().any(|row| touched.contains(&row.id));
        if is_touched || written.contains_key(&typed.name.set) {
            continue;
        }
        let Some(wanted) = wanted_row(typed.name, last, hosts) else {
            continue;
        };
        let known = edits.len();
        edits.extend(write(typed, wanted, names));
        if try_edits(hosts, owner, &edits).is_ok() {
            touched.extend(typed.rows.iter().map(|row| row.id));
            written.insert(&typed.name.set, typed.name);
        } else {
            edits.truncate(known);
        }
    }
    (edits, written.into_values().collect())
}

/// The row for one `name`. A further name of an outdated host becomes a CNAME, and so gets the present address.
fn wanted_row(
    name: &EntryName<'_>,
    last: &LastEdits<'_>,
    hosts: &Projection,
) -> Option<HostFields> {
    let entry = &name.entry.fields;
    let first = entry.record_sets().next()?;
    let is_typed = |set: &RecordSet| last.typed.iter().any(|typed| typed.name.set == *set);
    let host_rows = rows_of(hosts, &first);
    if is_typed(&first) || host_rows.iter().any(|row| row.data == entry.data) {
        return Some(alone(name));
    }
    let alias = name.set.name.hostname.as_str();
    if host_rows.is_empty() || !alias.contains('.') {
        return None;
    }
    HostFields::parse_record(alias, "CNAME", entry.hostname.as_str()).ok()
}

/// The entry with only this name.
pub(crate) fn alone(name: &EntryName<'_>) -> HostFields {
    HostFields {
        hostname: name.set.name.hostname.clone(),
        aliases: Aliases::default(),
        mac: mac_in(&name.set, &name.entry.fields),
        ..name.entry.fields.clone()
    }
}

/// Gives the set the data of `wanted`, in place of the data of that type which no entry has. A changed row keeps its other fields.
fn write(typed: &Typed<'_>, wanted: HostFields, names: &[EntryName<'_>]) -> Vec<HostEdit> {
    let set = &typed.name.set;
    let is_replaced = |row: &&Host| {
        let mut entries = names.iter().filter(|name| name.set == *set);
        row.data.kind() == wanted.data.kind()
            && !entries.any(|name| says_all_of(row, &name.entry.fields, set))
    };
    let replaced = Vec::from_iter(typed.rows.iter().copied().filter(is_replaced));
    let heir = replaced.iter().find(|row| row.hostname == wanted.hostname);

    let mut edits = Vec::new();
    for row in &replaced {
        if heir.is_some_and(|heir| heir.id == row.id) {
            continue;
        }
        edits.push(match row.without_names(&|name| *name == wanted.hostname) {
            Some(fields) => HostEdit::Replace { id: row.id, fields },
            None => HostEdit::Delete {
                id: row.id,
                expected: Some(row.version),
            },
        });
    }
    edits.push(match heir {
        Some(row) => HostEdit::Replace {
            id: row.id,
            fields: HostFields {
                data: wanted.data,
                mac: wanted.mac.or(row.mac),
                enabled: true,
                ..row.fields.clone()
            },
        },
        None => HostEdit::Add(wanted),
    });
    edits
}
