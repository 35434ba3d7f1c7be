//! The oracle: what a person has last entered for each name, and where.

use std::collections::BTreeMap;

use super::acts::Source;
use crate::household::steps::Name;

/// For each name, its address; for the CNAME, its target.
pub(super) type Entries = BTreeMap<Name, String>;

/// The number of a step.
pub(super) type Time = u32;

/// A restore or a recovery sets these back, as all data.
#[derive(Clone, Default)]
pub(crate) struct LastEdits {
    pub(super) entries: Entries,
    /// The resolvers in which each name lives, the earliest first. Without one, it lives in the cluster.
    homes: BTreeMap<Name, Vec<Source>>,
    /// The last change of each name that has ever existed.
    pub(super) changes: BTreeMap<Name, Change>,
    pub(super) at_snapshot: Entries,
}

#[derive(Clone, Copy)]
pub(super) struct Change {
    pub(super) time: Time,
    /// `None` for a command.
    pub(super) resolver: Option<Source>,
}

impl LastEdits {
    /// What a person has last entered counts. A name that is typed in two resolvers lives in both, and ends when it is
    /// deleted in the last of them.
    pub(super) fn enter(&mut self, name: Name, data: Option<String>, change: Change) {
        if let Some(resolver) = change.resolver
            && data.is_none()
            && self.homes(name) != [resolver]
        {
            return self.leave(name, resolver);
        }

        if self.entries.get(name) != data.as_ref() {
            self.changes.insert(name, change);
            self.homes.remove(name);
        }
        let Some(data) = data else {
            self.entries.remove(name);
            return;
        };
        self.entries.insert(name, data);
        match change.resolver {
            Some(resolver) => self.add_home(name, resolver),
            None => drop(self.homes.remove(name)),
        }
    }

    pub(super) fn homes(&self, name: Name) -> &[Source] {
        self.homes.get(name).map_or(&[], Vec::as_slice)
    }

    pub(super) fn add_home(&mut self, name: Name, resolver: Source) {
        if !self.homes(name).contains(&resolver) {
            self.homes.entry(name).or_default().push(resolver);
        }
    }

    /// The name stays, and no longer lives in this resolver.
    pub(super) fn leave(&mut self, name: Name, resolver: Source) {
        if let Some(homes) = self.homes.get_mut(name) {
            homes.retain(|&home| home != resolver);
        }
    }

    pub(super) fn has_changed_after(&self, name: Name, time: Time) -> bool {
        let change = self.changes.get(name);
        change.is_some_and(|change| change.time > time)
    }
}
