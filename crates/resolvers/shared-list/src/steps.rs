//! The order of a write for a resolver that takes one row at a time.

use crate::{Entry, List, Marker};

/// One call to the resolver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    AddMarker(Marker),
    Add(Entry),
    Delete(Entry),
    DeleteMarker(Marker),
}

/// The calls that turn `now` into `next`. The caller stops at an error.
///
/// Between the first call and the last, the list never has exactly one marker. So a half-written list is a copy, and so is
/// each copy of it. Rows are added first, so that a name keeps an answer while its address changes.
pub fn steps(now: &List, next: &List) -> Vec<Step> {
    let added = (&next.entries - &now.entries).into_iter().map(Step::Add);
    let deleted = (&now.entries - &next.entries).into_iter().map(Step::Delete);
    let rows = added.chain(deleted);
    let new = (&next.markers - &now.markers)
        .into_iter()
        .map(Step::AddMarker);
    let mut old = (&now.markers - &next.markers)
        .into_iter()
        .map(Step::DeleteMarker);
    match old.next() {
        // Further markers go early, or each failed write would leave one more.
        Some(last) => new.chain(old).chain(rows).chain([last]).collect(),
        None => rows.chain(new).collect(),
    }
}
