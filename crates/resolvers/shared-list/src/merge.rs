//! Tells the edits of a user from a copy of an older list, and keeps them until the cluster has them.
//!
//! A resolver can overwrite a write that it has not loaded. So a list descends from the last write or from the list
//! last read, and its marker says from which. An older list of the same node is a restore, which deletes no name. Any other
//! list is a copy, which deletes and changes nothing.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::series::Series;
use crate::{Entries, Entry, List, Marker, Reading};

/// What a node knows of one list. The caller stores it before each commit and each write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Merge {
    /// The list last read.
    seen: List,
    /// Whether `seen` is a copy, so that a difference from it is no edit.
    is_copy: bool,
    /// The list last written, which the resolver may never load.
    sent: List,
    /// At most one edit for each entry.
    queue: Vec<Edit>,
    /// The id of the commit whose outcome is not known yet.
    request: Option<String>,
    /// `None` before the first write, and in the state of version 0.8.
    #[serde(default)]
    series: Option<Series>,
    /// That of the last reading.
    #[serde(default)]
    other_entries: String,
    /// Whether those entries have changed since the last write.
    #[serde(default)]
    needs_marker: bool,
}

/// An edit that the cluster has not taken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    pub verb: Verb,
    pub entry: Entry,
    stage: Stage,
}

/// What happened to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Verb {
    Delete,
    Add,
    /// A copy has it. It is added only if neither the cluster nor its history has the name.
    Offer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Stage {
    Waiting,
    Committing,
    Refused,
}

impl Edit {
    pub(crate) fn new(verb: Verb, entry: &Entry) -> Self {
        Self {
            verb,
            entry: entry.clone(),
            stage: Stage::Waiting,
        }
    }
}

impl Merge {
    /// Queues and returns the new edits in a list that the resolver has loaded. `listed` are the entries of the `cluster`.
    /// Only a restore asks for the [`restorable`](crate::restorable) entries.
    pub fn read(
        &mut self,
        reading: &Reading,
        cluster: &str,
        listed: &Entries,
        restorable: impl FnOnce() -> Entries,
    ) -> Vec<Edit> {
        let now = &reading.list;
        if self.series.is_none() {
            self.series = self.sent.markers.first().map(Series::up_to);
        }
        if let Some(series) = &mut self.series {
            series.note_loaded(now);
        }
        if reading.other_entries != self.other_entries {
            self.other_entries.clone_from(&reading.other_entries);
            self.needs_marker = true;
        }
        if *now == self.seen {
            return Vec::new();
        }
        // A refused edit lasts only while the list shows it.
        self.queue.retain(|edit| {
            let is_shown = now.entries.contains(&edit.entry) != (edit.verb == Verb::Delete);
            is_shown || edit.stage != Stage::Refused
        });

        let mut edits = Vec::new();
        if let Some(origin) = self.origin(now) {
            let deleted = origin.entries.difference(&now.entries);
            edits.extend(deleted.map(|entry| Edit::new(Verb::Delete, entry)));
            let added = now.entries.difference(&origin.entries);
            edits.extend(added.map(|entry| Edit::new(Verb::Add, entry)));
            self.is_copy = false;
        } else if self
            .series
            .iter()
            .any(|series| series.is_older(&now.markers))
        {
            edits = self.restoring(&now.entries, listed, &restorable());
            self.is_copy = false;
            self.sent = List::default();
        } else {
            let queued = entries_of(&self.queue);
            let unknown = reading.maybe_new.difference(listed);
            let unknown = unknown.filter(|entry| !queued.contains(entry));
            edits.extend(unknown.map(|entry| Edit::new(Verb::Offer, entry)));
            // A sync from a current list is a valid origin, so that an edit just after the sync counts.
            let is_current = now.markers.iter().any(|marker| marker.cluster == cluster)
                && now.entries == *listed
                && queued.is_empty();
            self.is_copy = !is_current;
            self.sent = List::default();
        }

        // The stored queue keeps the order of the list, which decides the reverse names.
        edits.sort_by_key(|edit| reading.positions.get(&edit.entry));
        self.seen = now.clone();
        self.discard(&entries_of(&edits));
        self.queue.extend(edits.iter().cloned());
        edits
    }

    /// The edits that give the names of a `backup` its values. A name that differs in a row which is not `restorable` is
    /// only offered, as in a copy.
    fn restoring(&self, backup: &Entries, listed: &Entries, restorable: &Entries) -> Vec<Edit> {
        // The offers of an earlier copy may yet be declined.
        let mut certain = self.clone();
        certain.queue.retain(|edit| edit.verb != Verb::Offer);
        let present = certain.wanted(listed);
        let queued = entries_of(&certain.queue);
        let only_offered = BTreeSet::from_iter(
            backup
                .symmetric_difference(&present)
                .filter(|entry| !restorable.contains(entry) && !queued.contains(entry))
                .map(|entry| &entry.name),
        );

        let mut edits = Vec::new();
        let names = BTreeSet::from_iter(backup.iter().map(|entry| &entry.name));
        for entry in present.difference(backup) {
            if names.contains(&entry.name) && !only_offered.contains(&entry.name) {
                edits.push(Edit::new(Verb::Delete, entry));
            }
        }
        for entry in backup.difference(&present) {
            if !only_offered.contains(&entry.name) {
                edits.push(Edit::new(Verb::Add, entry));
            } else if !queued.contains(entry) {
                edits.push(Edit::new(Verb::Offer, entry));
            }
        }
        edits
    }

    /// The stored list from which `now` descends; `None` for a copy or a restore.
    pub(crate) fn origin(&self, now: &List) -> Option<&List> {
        if now.markers.len() != 1 {
            return None;
        }
        if !self.is_copy && now.markers == self.seen.markers {
            return Some(&self.seen);
        }
        (now.markers == self.sent.markers).then_some(&self.sent)
    }

    /// The markers of this node; `None` until the resolver has loaded one.
    pub fn series(&self) -> Option<&Series> {
        self.series.as_ref().filter(|series| !series.is_new())
    }

    /// The edits that the cluster has not taken, also the refused ones.
    pub fn queue(&self) -> &[Edit] {
        &self.queue
    }

    /// Whether the cluster has yet to take or refuse an edit.
    pub fn is_waiting(&self) -> bool {
        self.request.is_some() || self.queue.iter().any(|edit| edit.stage != Stage::Refused)
    }

    /// Drops the edits of these entries.
    pub fn discard(&mut self, entries: &Entries) {
        self.queue.retain(|edit| !entries.contains(&edit.entry));
    }

    /// Notes that `request` carries all edits except the `refused` ones. No other commit may be open.
    pub fn begin_commit(&mut self, request: String, refused: &Entries) {
        self.request = Some(request);
        for edit in &mut self.queue {
            edit.stage = if refused.contains(&edit.entry) {
                Stage::Refused
            } else {
                Stage::Committing
            };
        }
    }

    /// The request of the open commit.
    pub fn request(&self) -> Option<&str> {
        self.request.as_deref()
    }

    /// Ends the open commit, which this node has applied. Edits that were read meanwhile stay.
    pub fn finish_commit(&mut self) {
        self.request = None;
        self.queue.retain(|edit| edit.stage != Stage::Committing);
    }

    /// Ends the open commit, which can never take effect. Its edits wait for the next one.
    pub fn abort_commit(&mut self) {
        self.request = None;
    }

    /// The entries that the list should show: the `listed` ones of the cluster, with the queued edits.
    pub fn wanted(&self, listed: &Entries) -> Entries {
        let mut wanted = listed.clone();
        for Edit { verb, entry, .. } in &self.queue {
            match verb {
                Verb::Delete => wanted.remove(entry),
                Verb::Add | Verb::Offer => wanted.insert(entry.clone()),
            };
        }
        wanted
    }

    /// The entries of a copy that a write of `wanted` would remove. The caller saves them first.
    pub fn replaced_by(&self, wanted: &Entries) -> Entries {
        if !self.is_copy {
            return Entries::new();
        }
        &self.seen.entries - wanted
    }

    /// Whether a write of `wanted` would only renew the node's own marker after an edit. The caller then waits until nobody
    /// edits, because a resolver can drop an edit while it loads a write.
    pub fn is_only_renewal(&self, wanted: &Entries) -> bool {
        let has_own_marker = self.series.iter().any(|own| own.is_newest(&self.seen));
        let is_edited = self.seen != self.sent || self.needs_marker;
        has_own_marker && !self.is_copy && self.seen.entries == *wanted && is_edited
    }

    /// The list to write; `None` at rest. Each edit leads to a new marker, so that earlier backups no longer look like
    /// edits. `fresh` has a random token without a hyphen.
    pub fn next(&mut self, wanted: Entries, fresh: Marker) -> Option<List> {
        let is_sent = !self.sent.markers.is_empty() && self.sent.entries == wanted;
        if is_sent && self.seen == self.sent && !self.needs_marker {
            return None;
        }
        self.needs_marker = false;
        // A failed write is repeated as it was, so that there is nothing new to store.
        if !is_sent || !self.seen.markers.is_disjoint(&self.sent.markers) {
            let marker = if let Some(series) = &mut self.series {
                series.next(fresh)
            } else {
                self.series = Some(Series::beginning_with(&fresh));
                fresh
            };
            self.sent = List {
                entries: wanted,
                markers: [marker].into(),
            };
        }
        Some(self.sent.clone())
    }
}

pub(crate) fn entries_of<'a>(edits: impl IntoIterator<Item = &'a Edit>) -> Entries {
    edits.into_iter().map(|edit| edit.entry.clone()).collect()
}
