//! Tells the view of a followed resolver which entries that resolver has by itself (ADR 79).

use std::collections::BTreeSet;
use std::sync::Arc;

use following::{Entries, keys};
use hosts::{FollowedEntries, HostFields, Owner, RecordSet, ResolverEntries};
use parking_lot::Mutex;
use tokio::sync::watch;

/// The reader gives it the entries, and the writer those of them that are about to be disabled, or to be committed.
pub(super) struct OwnView {
    owner: Owner,
    view: watch::Sender<ResolverEntries>,
    /// The last complete entries.
    entries: Mutex<Option<Arc<Entries>>>,
    outdated: watch::Sender<Arc<BTreeSet<String>>>,
    edited: Mutex<BTreeSet<RecordSet>>,
    departing: Mutex<BTreeSet<String>>,
    pasted: Mutex<BTreeSet<String>>,
}

impl OwnView {
    /// Also tells the `view` that the resolver is followed.
    pub(super) fn new(owner: Owner, view: watch::Sender<ResolverEntries>) -> Self {
        view.send_modify(|entries| {
            entries.followed.get_or_insert_with(|| {
                let owner = owner.clone();
                Arc::new(FollowedEntries {
                    owner,
                    rows: None,
                    edited: BTreeSet::new(),
                })
            });
        });
        Self {
            owner,
            view,
            entries: Mutex::default(),
            outdated: watch::Sender::default(),
            edited: Mutex::default(),
            departing: Mutex::default(),
            pasted: Mutex::default(),
        }
    }

    pub(super) fn outdated(&self) -> watch::Receiver<Arc<BTreeSet<String>>> {
        self.outdated.subscribe()
    }

    pub(super) fn set_entries(&self, entries: Arc<Entries>) {
        let mut known = self.entries.lock();
        let outdated = Arc::clone(&self.outdated.borrow());
        self.show(known.insert(entries), &outdated);
    }

    /// The resolver gets the rows of the cluster for these keys before it loses its entries, so no name is absent in between.
    pub(super) fn set_outdated(&self, outdated: &BTreeSet<String>) {
        let known = self.entries.lock();
        if **self.outdated.borrow() == *outdated {
            return;
        }
        if let Some(entries) = &*known {
            self.show(entries, outdated);
        }
        self.outdated.send_replace(Arc::new(outdated.clone()));
    }

    /// As [`Self::set_outdated`], for the keys of entries that the user is about to delete.
    pub(super) fn set_departing(&self, departing: BTreeSet<String>) {
        self.set(&self.departing, departing);
    }

    /// The same for entries that were just pasted into another resolver. A cut may come with its reload, as in LuCI.
    pub(super) fn set_pasted(&self, pasted: BTreeSet<String>) {
        self.set(&self.pasted, pasted);
    }

    /// The resolver answers only its entries for these names, also without a quorum. It must have loaded them.
    pub(super) fn set_edited(&self, edited: &BTreeSet<RecordSet>) {
        self.set(&self.edited, edited.clone());
    }

    /// Ends [`Self::set_edited`] for the names that are no longer `edited`.
    pub(super) fn retain_edited(&self, edited: &BTreeSet<RecordSet>) {
        let retained = &*self.edited.lock() & edited;
        self.set_edited(&retained);
    }

    fn set<T: PartialEq>(&self, field: &Mutex<T>, value: T) {
        let known = self.entries.lock();
        if *field.lock() == value {
            return;
        }
        *field.lock() = value;
        if let Some(entries) = &*known {
            let outdated = Arc::clone(&self.outdated.borrow());
            self.show(entries, &outdated);
        }
    }

    fn show(&self, entries: &Entries, outdated: &BTreeSet<String>) {
        let mut leaving = outdated | &self.departing.lock();
        leaving.extend(self.pasted.lock().iter().cloned());
        let stays = |row: &&HostFields| !keys(row).all(|key| leaving.contains(&key));
        let rows = entries.rows.iter().map(|entry| &entry.fields);
        let followed = Some(Arc::new(FollowedEntries {
            owner: self.owner.clone(),
            rows: Some(rows.filter(stays).cloned().collect()),
            edited: self.edited.lock().clone(),
        }));
        self.view.send_if_modified(|view| {
            let is_new = view.followed != followed;
            view.followed = followed;
            is_new
        });
    }
}
