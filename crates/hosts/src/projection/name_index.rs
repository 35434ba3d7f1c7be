//! Rows by name. Names are compared from their end, so the names of a zone are one range.

use std::cmp::Ordering;
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;

use crate::host::Host;
use crate::record::Data;
use crate::value::{Address, Hostname};

/// A name that sorts directly before the names below it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FromEnd(pub(super) Hostname);

impl Ord for FromEnd {
    fn cmp(&self, other: &Self) -> Ordering {
        let (own, other) = (self.0.as_str().as_bytes(), other.0.as_str().as_bytes());
        let mut pairs = own.iter().rev().zip(other.iter().rev());
        match pairs.find(|(a, b)| a != b) {
            // The dot sorts before all other bytes.
            Some((a, b)) => (*a != b'.', a).cmp(&(*b != b'.', b)),
            None => own.len().cmp(&other.len()),
        }
    }
}

impl PartialOrd for FromEnd {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// An entry for each name of each row. A clone costs one pointer.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct NameIndex(pub(super) OrdMap<(FromEnd, Data), Arc<Host>>);

impl NameIndex {
    /// Returns the row that had this name and data.
    pub(super) fn insert(&mut self, name: &Hostname, row: &Arc<Host>) -> Option<Arc<Host>> {
        self.0.insert(key(name, &row.data), Arc::clone(row))
    }

    pub(super) fn remove(&mut self, name: &Hostname, data: &Data) {
        self.0.remove(&key(name, data));
    }

    pub(super) fn get(&self, name: &Hostname, data: &Data) -> Option<&Arc<Host>> {
        self.0.get(&key(name, data))
    }

    /// The rows with this name, by their data.
    pub(super) fn at<'a>(
        &'a self,
        name: &Hostname,
    ) -> impl Iterator<Item = &'a Arc<Host>> + use<'a> {
        let name = name.clone();
        let entries = self.within(&name);
        entries.map_while(move |(other, row)| (*other == name).then_some(row))
    }

    /// The entries with this name, then those below it. The empty name is the root.
    pub(super) fn within<'a>(
        &'a self,
        zone: &Hostname,
    ) -> impl Iterator<Item = (&'a Hostname, &'a Arc<Host>)> + use<'a> {
        let from = key(zone, &Address::before_all().into());
        let zone = zone.clone();
        let entries = self.0.range((Bound::Included(from), Bound::Unbounded));
        entries.map_while(move |((FromEnd(name), _), row)| {
            let above = name.as_str().strip_suffix(zone.as_str())?;
            (above.is_empty() || above.ends_with('.') || zone.as_str().is_empty())
                .then_some((name, row))
        })
    }
}

fn key(name: &Hostname, data: &Data) -> (FromEnd, Data) {
    (FromEnd(name.clone()), data.clone())
}
