//! Ranks, by which all nodes choose the same of several leases with one name.
//!
//! Ages cannot decide this: a list is under way for a different time to each node. A rank begins as the wall clock of
//! the renewal. If clocks disagree, the node with the later renewal raises its rank above those of the earlier ones.
//! A delay makes a received lease seem newer, never older, so two nodes do not outbid each other.

use std::collections::BTreeSet;

use hosts::Hostname;

use super::{Own, Tracked};
use crate::file::End;
use crate::list::Entry;
use crate::time::{MINUTE, Millis, WEEK};

impl Own {
    /// Raises the ranks of this node's leases above those of earlier renewals, and returns the names that several
    /// leases claim. `rivals` are the entries of other nodes in the same site and domain, each with its node.
    pub(crate) fn outrank(
        &mut self,
        node: &str,
        mut rivals: Vec<(&Entry, &str)>,
    ) -> BTreeSet<Hostname> {
        rivals.sort_by_key(|&(entry, node)| (entry.claim(), entry.renewed, node));
        let mut own: Vec<_> = self
            .tracked
            .values_mut()
            .filter(|it| !it.entry.outside && !it.entry.is_nameless())
            .collect();
        own.sort_by(|a, b| a.entry.claim().cmp(&b.entry.claim()));
        let mut contested = BTreeSet::new();
        for group in own.chunk_by_mut(|a, b| a.entry.claim() == b.entry.claim()) {
            let Some(claim) = group.first().map(|it| it.entry.claim()) else {
                continue;
            };
            let first = rivals.partition_point(|(entry, _)| entry.claim() < claim);
            let after = rivals.partition_point(|(entry, _)| entry.claim() <= claim);
            let rivals = rivals.get(first..after).unwrap_or_default();
            if group.len() + rivals.len() > 1 {
                contested.insert(claim.1.clone());
                outrank(group, node, rivals);
            }
        }
        contested
    }
}

/// Ranks the leases of one name. `rivals` are in the order of their renewals.
fn outrank(own: &mut [&mut Tracked], node: &str, rivals: &[(&Entry, &str)]) {
    // A lease of unknown age is assumed to be as long as that of a rival.
    if let Some(time) = rivals.iter().rev().find_map(|(entry, _)| lease_time(entry)) {
        for tracked in own.iter_mut() {
            if let (End::At(_), Some(ends)) = (tracked.written.0, tracked.entry.ends)
                && let Some(first_sight) = tracked.guessed_at.take()
            {
                tracked.entry.renewed = (ends - time).min(first_sight);
            }
        }
    }
    own.sort_by_key(|it| (it.entry.renewed, it.entry.ends));
    let (mut rivals, mut highest) = (rivals.iter().peekable(), None);
    for tracked in own {
        let entry = &mut tracked.entry;
        while let Some((earlier, _)) =
            rivals.next_if(|(it, of)| (it.renewed, *of) < (entry.renewed, node))
        {
            highest = highest.max(Some(earlier.rank));
        }
        let above = highest.map_or(0, |rank: u64| rank.saturating_add(1));
        entry.rank = entry.rank.max(above);
        highest = Some(entry.rank);
    }
}

/// The time from the renewal to the end, unless the renewal may be a guess.
pub(super) fn lease_time(entry: &Entry) -> Option<Millis> {
    Some(entry.ends? - entry.renewed).filter(|time| *time < WEEK - MINUTE)
}
