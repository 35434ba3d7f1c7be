//! The names that outlast the deletion of an entry, because they live elsewhere.

use std::collections::BTreeSet;

use hosts::{FollowedFrom, Host, Owner, Projection};

use crate::keys::{keys, name_in};
use crate::reading::LastReading;

/// A name whose entry a user has deleted in vain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeptName {
    key: String,
}

impl KeptName {
    /// The entries that `stored` has and `next` lacks, while another resolver has their data.
    pub(crate) fn all(
        stored: &LastReading,
        next: &LastReading,
        hosts: &Projection,
        owner: &Owner,
    ) -> Vec<Self> {
        let gone = stored.entries.difference(&next.entries);
        let deleted = gone.filter(|key| !stored.outdated.contains(*key));
        let mut kept = Vec::from_iter(deleted.map(|key| Self { key: key.clone() }));
        kept.retain(|name| {
            name.row_in(hosts)
                .is_some_and(|row| !row.is_owned_by(owner))
        });

        // A short name is not counted beside its full name.
        let full_names = kept.iter().filter_map(|name| name.name().split_once('.'));
        let labels = BTreeSet::from_iter(full_names.map(|(label, _)| label.to_owned()));
        kept.retain(|name| !labels.contains(name.name()));
        kept
    }

    /// The resolver that still has the data of the entry.
    pub fn home_in<'a>(&self, hosts: &'a Projection) -> Option<FollowedFrom<'a>> {
        self.row_in(hosts)?.followed_from()
    }

    fn row_in<'a>(&self, hosts: &'a Projection) -> Option<&'a Host> {
        let rows = hosts.stored_at(&name_in(&self.key)?).into_iter();
        let mut followed = rows.filter(|row| row.followed_from().is_some());
        followed
            .find(|row| keys(row).any(|key| key == self.key))
            .map(|row| &**row)
    }

    /// Whether the resolver has the entry again.
    pub fn is_in(&self, reading: &LastReading) -> bool {
        reading.entries.contains(&self.key)
    }

    /// The name.
    pub fn name(&self) -> &str {
        self.key.split(' ').next().unwrap_or_default()
    }
}
