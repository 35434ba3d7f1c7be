//! Tells from the files alone whether an entry is an edit. Its address never decides that.

use std::collections::BTreeSet;

use hosts::{Projection, RecordName};

use crate::claims::rows_of;
use crate::entries::Entries;
use crate::keys::{EntryName, data_key, name_in};
use crate::plan::{Follower, Occasion};
use crate::reading::{LastReading, Waiting};

/// How one name of an entry relates to the stored reading.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Age {
    /// The stored reading lacks it, so it is an edit.
    Typed,
    /// It is from a first reading, a restore or a sync, and so older than the cluster.
    Old,
    /// The cluster has had it. So any difference is a later edit from elsewhere.
    Seen,
}

/// The present files beside the stored reading.
pub(crate) struct Ages<'a> {
    follower: Follower<'a>,
    unmarked: BTreeSet<&'a str>,
    unmarked_names: BTreeSet<RecordName>,
    /// Whether files without entries have got some, and one of these equals a known name: an old file has returned.
    pub(crate) is_refilled: bool,
}

impl<'a> Ages<'a> {
    pub(crate) fn new(
        entries: &Entries,
        names: &[EntryName<'_>],
        hosts: &Projection,
        follower: Follower<'a>,
    ) -> Self {
        let stored = follower.memory.reading.as_ref();
        let unmarked = stored.map_or_else(BTreeSet::new, |stored| stored.unmarked(entries));
        let is_blank = |stored: &LastReading| {
            stored.entries.is_empty() && stored.disabled.is_empty() && stored.waiting.is_empty()
        };
        let is_known = |name: &EntryName<'_>| {
            !name.is_alias() && rows_of(hosts, &name.set).iter().any(|row| name.equals(row))
        };
        Self {
            follower,
            unmarked_names: unmarked.iter().filter_map(|key| name_in(key)).collect(),
            unmarked,
            is_refilled: stored.is_some_and(is_blank) && names.iter().any(is_known),
        }
    }

    /// `is_known` says whether the cluster has the data of `name`.
    pub(crate) fn of(&self, name: &EntryName<'_>, is_known: bool) -> Age {
        let memory = self.follower.memory;
        let is_declined = || {
            memory
                .declined
                .contains(&data_key(&name.set, &name.entry.fields))
        };
        if !memory.declined.is_empty() && is_declined() {
            return Age::Seen;
        }
        let Some(stored) = self.follower.stored() else {
            return Age::Old;
        };
        if stored.outdated.contains(&name.key) {
            return Age::Seen;
        }
        match stored.waiting.get(&name.key) {
            Some(Waiting::Old) => return Age::Old,
            Some(Waiting::EditOf(_)) => return Age::Typed,
            None => {}
        }

        // The key of a CNAME has the address of its target, and the job disables a group file by file.
        let is_seen = stored.entries.contains(&name.key)
            || self.unmarked.contains(name.key.as_str())
            || (name.is_alias() && self.unmarked_names.contains(&name.set.name))
            || stored.had_as_outdated_alias(&name.entry.fields)
            || stored.had_as_outdated_lease(name);
        // A DHCP server that is switched on shows the static leases that it has had all along.
        let is_uncovered = stored.lacks_dhcp && name.entry.fields.mac.is_some();
        if is_seen {
            Age::Seen
        } else if self.follower.occasion == Occasion::Sync
            || is_uncovered
            || (self.is_refilled && !is_known)
        {
            Age::Old
        } else {
            Age::Typed
        }
    }

    /// Whether the user may wonder why this entry is disabled, because no earlier plan has judged it.
    pub(crate) fn is_new(&self, name: &EntryName<'_>) -> bool {
        self.follower.stored().is_none_or(|stored| {
            let is_judged =
                stored.entries.contains(&name.key) && !stored.waiting.contains_key(&name.key);
            !is_judged
                && !stored.had_as_outdated_alias(&name.entry.fields)
                && !stored.had_as_outdated_lease(name)
        })
    }
}
