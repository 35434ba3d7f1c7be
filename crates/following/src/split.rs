//! Divides rows, so that a follower can adopt only some of their names. No name gets another address by that.

use std::collections::BTreeSet;

use hosts::{Host, HostEdit, HostFields, Hostname, Owner, Projection};

use crate::edits::try_edits;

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
fn as_cname(alias: &Hostname, row: &Host) -> Option<HostFields> {
    if !alias.as_str().contains('.') {
        return None;
    }
    let cname = HostFields::parse_record(alias.as_str(), "CNAME", row.hostname.as_str()).ok()?;
    Some(HostFields {
        tags: row.tags.clone(),
        ..cname
    })
}
