//! Rows by name, and hosts by address. Names are compared from their end, so the names of a zone are one range.
//!
//! An entry copies no key: it points to its row, and has the number of one of the row's names. The inner nodes of an index
//! keep copies of entries, and so some rows that were replaced.

use std::cmp::Ordering;
use std::sync::Arc;

use equivalent::{Comparable, Equivalent};
use imbl::OrdSet;

use crate::host::Host;
use crate::record::Data;
use crate::value::{Address, Hostname};

/// A name that sorts directly before the names below it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FromEnd<S>(pub(super) S);

impl<S: AsRef<str> + Eq> Ord for FromEnd<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        let (mut own, mut other) = (self.0.as_ref().as_bytes(), other.0.as_ref().as_bytes());
        // Most names end in the same domain, which is skipped in words.
        while let (Some((a, end)), Some((b, other_end))) =
            (own.split_last_chunk::<8>(), other.split_last_chunk())
            && end == other_end
        {
            (own, other) = (a, b);
        }
        let mut pairs = own.iter().rev().zip(other.iter().rev());
        match pairs.find(|(a, b)| a != b) {
            // The dot sorts before all other bytes.
            Some((a, b)) => (*a != b'.', a).cmp(&(*b != b'.', b)),
            None => own.len().cmp(&other.len()),
        }
    }
}

impl<S: AsRef<str> + Eq> PartialOrd for FromEnd<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Whether `name` is `zone` or below it. The empty zone is the root.
pub(super) fn is_within(name: &str, zone: &str) -> bool {
    let above = name.strip_suffix(zone);
    above.is_some_and(|above| above.is_empty() || above.ends_with('.') || zone.is_empty())
}

/// Defines an entry of an index, which is ordered by a key that borrows from its row.
macro_rules! entry_type {
    ($(#[$doc:meta])* $entry:ident, $key:ident) => {
        $(#[$doc])*
        #[derive(Clone, Debug)]
        pub(super) struct $entry {
            pub(super) row: Arc<Host>,
            /// 0 for the hostname, then the aliases.
            number: u8,
        }

        impl $entry {
            /// An entry for each name of `row`.
            pub(super) fn all(row: &Arc<Host>) -> impl Iterator<Item = Self> {
                let numbers = (0..=u8::MAX).take(1 + row.aliases.len());
                numbers.map(|number| Self { row: Arc::clone(row), number })
            }

            pub(super) fn name(&self) -> &Hostname {
                let alias = self.number.checked_sub(1);
                let alias = alias.and_then(|it| self.row.aliases.as_slice().get(usize::from(it)));
                alias.unwrap_or(&self.row.hostname)
            }

            fn key(&self) -> $key<'_> {
                $key::of(&self.row, self.name())
            }
        }

        impl Ord for $entry {
            fn cmp(&self, other: &Self) -> Ordering {
                self.key().cmp(&other.key())
            }
        }

        impl PartialOrd for $entry {
            fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
                Some(self.cmp(other))
            }
        }

        impl PartialEq for $entry {
            fn eq(&self, other: &Self) -> bool {
                self.key() == other.key()
            }
        }

        impl Eq for $entry {}

        impl Equivalent<$entry> for $key<'_> {
            fn equivalent(&self, entry: &$entry) -> bool {
                *self == entry.key()
            }
        }

        impl Comparable<$entry> for $key<'_> {
            fn compare(&self, entry: &$entry) -> Ordering {
                $key::cmp(self, &entry.key())
            }
        }
    };
}

entry_type! {
    /// A name of a host, in the order of lists.
    ByAddress, AddressKey
}

/// The address and a name of a host.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AddressKey<'a>(pub(super) Option<Address>, pub(super) &'a str);

impl<'a> AddressKey<'a> {
    pub(super) fn of(row: &Host, name: &'a Hostname) -> Self {
        Self(row.address(), name.as_str())
    }
}

entry_type! {
    /// A name of a row, in the order of zones.
    ByName, NameKey
}

/// A name of a row, its data, and whether it is enabled: the difference of two indexes shows a change of each.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NameKey<'a>(FromEnd<&'a str>, Option<&'a Data>, bool);

impl<'a> NameKey<'a> {
    fn of(row: &'a Host, name: &'a Hostname) -> Self {
        Self(FromEnd(name.as_str()), Some(&row.data), row.enabled)
    }
}

/// An entry for each name of each row. A clone costs one pointer.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct NameIndex(pub(super) OrdSet<ByName>);

impl NameIndex {
    /// Adds a row. It replaces one with the same keys.
    pub(super) fn insert(&mut self, row: &Arc<Host>) {
        self.0.extend(ByName::all(row));
    }

    pub(super) fn remove(&mut self, row: &Host) {
        for name in row.names() {
            self.0.remove(&NameKey::of(row, name));
        }
    }

    pub(super) fn get(&self, name: &Hostname, data: &Data) -> Option<&Arc<Host>> {
        let (other, row) = self.starting_at(name.as_str(), Some(data)).next()?;
        (other == name && row.data == *data).then_some(row)
    }

    /// Each row, once for each of its names.
    pub(super) fn rows(&self) -> impl Iterator<Item = &Arc<Host>> {
        self.0.iter().map(|entry| &entry.row)
    }

    /// The rows with this name, by their data.
    pub(super) fn at<'a>(
        &'a self,
        name: &Hostname,
    ) -> impl Iterator<Item = &'a Arc<Host>> + use<'a> {
        let name = name.clone();
        let entries = self.starting_at(name.as_str(), None);
        entries.map_while(move |(other, row)| (*other == name).then_some(row))
    }

    /// The entries with this name, then those below it. The empty name is the root.
    pub(super) fn within<'a>(
        &'a self,
        zone: &Hostname,
    ) -> impl Iterator<Item = (&'a Hostname, &'a Arc<Host>)> + use<'a> {
        let zone = zone.clone();
        let entries = self.starting_at(zone.as_str(), None);
        entries.take_while(move |(name, _)| is_within(name.as_str(), zone.as_str()))
    }

    /// All entries from this name and data on.
    pub(super) fn starting_at<'a>(
        &'a self,
        name: &str,
        data: Option<&Data>,
    ) -> impl Iterator<Item = (&'a Hostname, &'a Arc<Host>)> + use<'a> {
        let entries = self.0.range(NameKey(FromEnd(name), data, false)..);
        entries.map(|entry| (entry.name(), &entry.row))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::{HostFields, HostId};
    use crate::value::{Revision, Timestamp};

    #[test]
    fn names_are_ordered_by_their_labels_from_the_end() {
        let domains = [
            "lan",
            "home.arpa",
            "home-arpa",
            "site.home.arpa",
            "site.example.arpa",
        ];
        let starts = ["", "a", "a.", "a-", "b.a.", "printer.", "sprinter."];
        let names = starts.map(|start| domains.map(|domain| format!("{start}{domain}")));
        let labels = |name: &str| {
            let labels = name.rsplit('.').map(|label| label.bytes().rev().collect());
            labels.collect::<Vec<Vec<u8>>>()
        };
        for a in names.as_flattened() {
            for b in names.as_flattened() {
                assert_eq!(
                    FromEnd(a).cmp(&FromEnd(b)),
                    labels(a).cmp(&labels(b)),
                    "{a} {b}"
                );
            }
        }
    }

    #[test]
    fn an_index_keeps_few_replaced_rows_and_finds_each_present_one() {
        const HOSTS: u16 = 2000;
        let row = |n: u16, round: u64| {
            let name = Hostname::parse(&format!("n{n}.lan")).unwrap();
            let mut fields = HostFields::new(Address::before_all(), name);
            fields.enabled = round % 4 < 2;
            Arc::new(Host {
                id: HostId::from_u128(n.into()),
                fields,
                version: Revision::new(round),
                created: Timestamp::default(),
                updated: Timestamp::default(),
            })
        };
        let (mut index, mut rows) = (NameIndex::default(), Vec::new());
        for (round, n) in (0..=10).flat_map(|round| (0..HOSTS).map(move |n| (round, n))) {
            let new = row(n, round);
            let old = index.get(&new.hostname, &new.data).cloned();
            assert_eq!(
                old.as_ref().map(|old| old.version.get() + 1),
                (round > 0).then_some(round)
            );
            if let Some(old) = old.filter(|old| old.enabled != new.enabled) {
                index.remove(&old);
            }
            index.insert(&new);
            rows.push(Arc::downgrade(&new));
        }
        let kept = rows.iter().filter(|row| row.strong_count() > 0).count();
        assert!(kept <= usize::from(HOSTS + HOSTS / 4), "{kept}");
    }
}
