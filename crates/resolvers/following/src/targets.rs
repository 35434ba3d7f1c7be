//! Where CNAMEs lead: to a name of an entry, or to one that the other resolvers can answer with an address.

use std::collections::BTreeSet;

use hosts::{HostFields, HostId, Hostname, Projection, RecordName, RecordSet};

use crate::claims::rows_of;
use crate::entries::Entries;

/// False for a CNAME whose chain leaves the local names. Only its own resolver asks upstream for the address. The `own`
/// rows do not count, because the entries replace them.
pub(crate) fn has_local_target(
    entry: &HostFields,
    entries: &Entries,
    hosts: &Projection,
    own: &BTreeSet<HostId>,
) -> bool {
    let mut row = entry;
    for _ in 0..CHAIN_MAX {
        let Some(target) = row.cname_target() else {
            return true;
        };
        if may_be_lease(&target, entries) {
            return true;
        }
        match row_for(&target, entries, hosts, own) {
            Some(next) => row = next,
            None => return false,
        }
    }
    false
}

/// Whether `row` is a CNAME to a name of the host `entry`. A CNAME in the files is an alias of that host by then.
pub(crate) fn is_cname_of(row: &HostFields, entry: &HostFields) -> bool {
    let is_of_entry = |target| entry.names().any(|name| *name == target);
    !entry.is_record() && row.cname_target().is_some_and(is_of_entry)
}

fn may_be_lease(name: &Hostname, entries: &Entries) -> bool {
    match name.as_str().split_once('.') {
        Some((_, domain)) => entries.lease_domains.contains(domain),
        None => true,
    }
}

/// An entry, or a row of another writer, that gives `name` an address or a CNAME, also as a wildcard.
fn row_for<'a>(
    name: &Hostname,
    entries: &'a Entries,
    hosts: &'a Projection,
    own: &BTreeSet<HostId>,
) -> Option<&'a HostFields> {
    let parent = |name: &Hostname| Hostname::parse(name.as_str().split_once('.')?.1).ok();
    let domains = std::iter::successors(parent(name), parent);
    let wildcards = domains.map(|hostname| RecordName {
        hostname,
        wildcard: true,
    });
    let mut names = std::iter::once(RecordName::from(name.clone())).chain(wildcards);
    names.find_map(|name| {
        let set = RecordSet { name, kind: None };
        let mut stored = rows_of(hosts, &set).into_iter();
        if let Some(row) = stored.find(|row| !own.contains(&row.id)) {
            return Some(&row.fields);
        }
        let mut rows = entries.rows.iter().map(|entry| &entry.fields);
        rows.find(|row| row.record_sets().any(|other| other == set))
    })
}

/// The most CNAMEs in a chain.
const CHAIN_MAX: usize = 8;
