//! The numbers of the entries that a migration moves, by kind.

use std::collections::BTreeSet;
use std::fmt;

use hosts::{counted, sort};

use super::item::{EntryKind, Items};
use super::reading::Reading;

/// Displayed as `23 hosts, 4 CNAMEs and 1 wildcard`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Counts {
    pub hosts: usize,
    pub cnames: usize,
    pub wildcards: usize,
    /// Records of other types.
    pub records: usize,
    /// PTR entries that need no record, because a host gives their answer.
    pub reverse_names: usize,
    pub leases: usize,
}

impl Counts {
    /// The number of all entries.
    pub const fn total(&self) -> usize {
        self.hosts + self.cnames + self.wildcards + self.records + self.reverse_names + self.leases
    }

    pub(super) fn of(items: &Items<'_>, reading: &Reading, left_out: &BTreeSet<u32>) -> Self {
        let with_host = sort::set(reading.hosts.iter().map(|row| row.place.line));
        let with_record = sort::set(reading.records.iter().map(|(number, _)| *number));
        let mut counts = Self::default();
        for number in reading.whole.difference(left_out) {
            let Some(kind) = items.get(*number).and_then(|item| item.kind) else {
                continue;
            };
            match kind {
                EntryKind::Host => counts.hosts += 1,
                EntryKind::Cname => counts.cnames += 1,
                EntryKind::Wildcard => {
                    counts.wildcards += 1;
                    // `address=` also answers for the domain itself.
                    counts.hosts += usize::from(with_host.contains(number));
                }
                EntryKind::Record if with_record.contains(number) => counts.records += 1,
                EntryKind::Record => counts.reverse_names += 1,
                EntryKind::Lease => counts.leases += 1,
            }
        }
        counts
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = [
            (self.hosts, "host"),
            (self.cnames, "CNAME"),
            (self.wildcards, "wildcard"),
            (self.records, "record"),
            (self.reverse_names, "reverse name"),
            (self.leases, "static lease"),
        ];
        let present = kinds.into_iter().filter(|(count, _)| *count > 0);
        let parts: Vec<_> = present.map(|(count, noun)| counted(count, noun)).collect();
        match parts.as_slice() {
            [] => out.write_str("no entries"),
            [only] => out.write_str(only),
            [first @ .., last] => write!(out, "{} and {last}", first.join(", ")),
        }
    }
}
