//! The view that each secondary has got last, from which its next transfer is the difference (IXFR).
//!
//! A serial alone does not identify a view: nodes of other sites have the same serial for other answers.

use dns::{View, Zone};
use raft_store::blocking::drop_on_thread;
use raft_store::disk::Work;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

/// The views, by secondary and zone. They share nearly all their memory with the newest one.
#[derive(Default)]
pub(super) struct Transferred(BTreeMap<(Recipient, Zone), Arc<View>>);

/// Who gets a transfer. Other programs can have the address of Unbound, and get other rows under its serial.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Recipient {
    OwnUnbound,
    Other(IpAddr),
}

/// The most views. Further secondaries get whole zones.
const VIEWS_MAX: usize = 64;

/// The most changed rows in a difference.
const CHANGES_MAX: usize = 1000;

/// The oldest rows that show whether two views share their memory. After an installed snapshot, they do not.
const SAMPLE_ROWS: usize = 64;

impl Transferred {
    /// The last view of a secondary, unless it is too far from the `newest` one.
    pub(super) fn last(
        &self,
        secondary: Recipient,
        zone: &Zone,
        newest: &View,
    ) -> Option<Arc<View>> {
        let view = self.0.get(&(secondary, zone.clone()))?;
        is_near(view, newest).then(|| Arc::clone(view))
    }

    pub(super) fn note(&mut self, secondary: Recipient, zone: &Zone, view: &Arc<View>) {
        let key = (secondary, zone.clone());
        if self.0.len() < VIEWS_MAX || self.0.contains_key(&key) {
            self.0.insert(key, Arc::clone(view));
        }
    }

    /// Frees the views that are too far from the `newest` one, such as that of a stopped secondary.
    pub(super) fn forget_distant(&mut self, newest: &View) {
        let mut distant = Vec::new();
        self.0.retain(|_, view| {
            let is_kept = is_near(view, newest);
            if !is_kept {
                distant.push(Arc::clone(view));
            }
            is_kept
        });
        if !distant.is_empty() {
            drop_on_thread(Work::Threads, distant);
        }
    }
}

fn is_near(old: &View, new: &View) -> bool {
    let old = old.visible().by_id();
    let new = new.visible().by_id();
    let mut sample = old.values().take(SAMPLE_ROWS);
    let shares_memory =
        sample.any(|row| new.get(&row.id).is_some_and(|kept| Arc::ptr_eq(kept, row)));
    shares_memory && old.diff(new).nth(CHANGES_MAX).is_none()
}
