//! Divides rows, so that a follower can adopt or release only some of their names. An alias keeps the address of its host.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Host, HostEdit, HostFields, Hostname, Owner, Projection};

use crate::edits::try_edits;
use crate::keys::EntryName;

/// A row, and those of its names that a follower adopts.
pub(crate) type Part<'a> = (&'a Host, BTreeSet<Hostname>);

/// The edits that separate each part from the rest of its row; none if the leader would reject them.
///
/// An alias that stays behind may stand for a CNAME, so it becomes one if it can: it must still move with its host.
pub(crate) fn split(parts: &[Part<'_>], hosts: &Projection, owner: &Owner) -> Vec<HostEdit> {
    if parts.is_empty() {
        return Vec::new();
    }
    let mut ways = [Rest::Cnames, Rest::Host]
        .into_iter()
        .map(|rest| edits(parts, rest));
    let accepted = ways.find(|edits| try_edits(hosts, owner, edits).is_ok());
    accepted.unwrap_or_default()
}

/// The edits that make CNAMEs of the aliases in `outdated` entries whose host has another writer. The follower had a `moved`
/// row for only these aliases, which would keep the old address of their host.
///
/// If the leader would reject some, these are the edits for one other host. The next plans have the rest.
pub(crate) fn link_aliases(
    moved: &[&Host],
    outdated: &[&EntryName<'_>],
    hosts: &Projection,
    owner: &Owner,
) -> Vec<HostEdit> {
    let mut by_alias = BTreeMap::new();
    for entry in outdated.iter().map(|name| &name.entry.fields) {
        for alias in entry.aliases.iter() {
            by_alias.entry((alias, &entry.data)).or_insert(entry);
        }
    }
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for &row in moved.iter().filter(|row| row.mac.is_none()) {
        let Some(entry) = by_alias.get(&(&row.hostname, &row.data)) else {
            continue;
        };
        let is_alias = |name| entry.aliases.iter().any(|alias| alias == name);
        if row.names().all(is_alias) {
            by_host.entry(&entry.hostname).or_default().push(row);
        }
    }

    let links = Vec::from_iter(by_host.iter().map(|(host, rows)| link_rows(rows, host)));
    let mut ways = [links.concat()].into_iter().chain(links);
    let accepted = ways.find(|edits| !edits.is_empty() && try_edits(hosts, owner, edits).is_ok());
    accepted.unwrap_or_default()
}

/// The edits that make the names of `rows` CNAMEs of `host`.
fn link_rows(rows: &[&Host], host: &Hostname) -> Vec<HostEdit> {
    let mut edits = Vec::new();
    // The rows for IPv4 and for IPv6 have the same names.
    let mut cnames = BTreeMap::new();
    for row in rows {
        let target = HostFields {
            hostname: host.clone(),
            tags: row.tags_without_owner(),
            ..row.fields.clone()
        };
        let linked = row.names().filter_map(|name| as_cname(name, &target));
        let linked = BTreeMap::from_iter(linked.map(|cname| (cname.hostname.clone(), cname)));
        if linked.is_empty() {
            continue;
        }
        edits.push(match row.without_names(&|name| linked.contains_key(name)) {
            Some(fields) => HostEdit::Replace { id: row.id, fields },
            None => HostEdit::Delete {
                id: row.id,
                expected: Some(row.version),
            },
        });
        cnames.extend(linked);
    }
    edits.extend(cnames.into_values().map(HostEdit::Add));
    edits
}

/// What becomes of the aliases of an adopted host.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Rest {
    Cnames,
    Host,
}

/// The first name keeps the id of its row, and so the MAC and the reverse name.
fn edits(parts: &[Part<'_>], rest: Rest) -> Vec<HostEdit> {
    let mut edits = Vec::new();
    let mut added = Vec::new();
    for (row, names) in parts {
        let is_first_adopted = names.contains(&row.hostname);
        let leaves = |name: &Hostname| names.contains(name) != is_first_adopted;
        if let Some(fields) = row.without_names(&leaves) {
            edits.push(HostEdit::Replace { id: row.id, fields });
        }

        let mut converted = BTreeSet::new();
        if rest == Rest::Cnames && is_first_adopted {
            for cname in row
                .names()
                .filter(|name| leaves(name))
                .filter_map(|name| as_cname(name, row))
            {
                converted.insert(cname.hostname.clone());
                // The hosts for IPv4 and for IPv6 have the same alias.
                if added.iter().all(|other: &HostFields| {
                    other.name() != cname.name() || other.data != cname.data
                }) {
                    added.push(cname);
                }
            }
        }
        let others = row.without_names(&|name| !leaves(name) || converted.contains(name));
        added.extend(others.map(|fields| HostFields {
            mac: None,
            ..fields
        }));
    }
    edits.extend(added.into_iter().map(HostEdit::Add));
    edits
}

/// `None` for a name without a dot, whose CNAME not all resolvers answer.
fn as_cname(alias: &Hostname, row: &HostFields) -> Option<HostFields> {
    if !alias.as_str().contains('.') {
        return None;
    }
    let cname = HostFields::parse_record(alias.as_str(), "CNAME", row.hostname.as_str()).ok()?;
    Some(HostFields {
        tags: row.tags.clone(),
        ..cname
    })
}
