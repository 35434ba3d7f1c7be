//! Stable sorting that is compiled once, and sorted collections that need no sort.
//!
//! The sort of the standard library adds several KiB to the program for each type and comparison. These functions sort
//! indexes through one `dyn` comparison. That is slower, so sorts of all hosts keep the standard library.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// Collects a set by insertion. `collect` would compile a sort and a second way to build the tree.
pub fn set<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeSet<T> {
    let mut set = BTreeSet::new();
    set.extend(items);
    set
}

/// Collects a map by insertion, like [`set`]. Of entries with equal keys, the last value stays.
pub fn map<K: Ord, V>(entries: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, V> {
    let mut map = BTreeMap::new();
    map.extend(entries);
    map
}

/// Sorts in ascending order.
pub fn ascending<T: Ord>(items: &mut [T]) {
    by(items, T::cmp);
}

/// Sorts by a key. Items with equal keys keep their order.
pub fn by_key<T, K: Ord>(items: &mut [T], key: impl Fn(&T) -> K) {
    by(items, |a, b| key(a).cmp(&key(b)));
}

/// Sorts by a comparison. Equal items keep their order.
#[expect(clippy::indexing_slicing, reason = "all indexes are below the length")]
pub fn by<T>(items: &mut [T], compare: impl Fn(&T, &T) -> Ordering) {
    let swaps = swaps(items.len(), &|a, b| compare(&items[a], &items[b]));
    for (place, other) in swaps.into_iter().enumerate() {
        items.swap(place, other);
    }
}

/// For each place in turn, the place to swap it with.
#[inline(never)]
#[expect(clippy::indexing_slicing, reason = "all indexes are below the length")]
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|&a, &b| compare(a, b));
    for place in 0..len {
        // An earlier swap has moved the item of an earlier place to the place that it names.
        while order[place] < place {
            order[place] = order[order[place]];
        }
    }
    order
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_short_list_is_sorted_as_by_the_standard_library() {
        for len in 0..=6 {
            for number in 0..4_u32.pow(len) {
                let digits = (0..len).map(|place| (number >> (2 * place) & 3, place));
                let mut ours: Vec<_> = digits.collect();
                let mut expected = ours.clone();
                super::by_key(&mut ours, |item| item.0);
                expected.sort_by_key(|item| item.0);
                assert_eq!(ours, expected);
            }
        }
    }
}
