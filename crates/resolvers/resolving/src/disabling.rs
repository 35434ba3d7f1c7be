//! Decides which outdated entries of a resolver are disabled now, for the job on a node's machine and for a router.
//!
//! An entry is disabled at once, unless it has an obstacle or keeps returning. Nothing here reads a file or a clock.

mod rate_limit;

pub use rate_limit::{Allowance, RateLimit};

use std::collections::{BTreeMap, BTreeSet};

use entries::{Cluster, DisabledGroup, Disabling, EntryGroups, SettingsFile, Unreadable};
use findings::faults::delay::Delay;
use hosts::HostFields;

/// The entries in the files of one resolver.
pub struct Planner<'a> {
    groups: EntryGroups<'a>,
    /// Why only the user can disable the entries of a key, as the end of a sentence.
    pub obstacles: BTreeMap<String, String>,
}

/// What to do about the outdated entries.
#[derive(Debug, PartialEq, Eq)]
pub enum Decision {
    /// No entry is outdated, apart from those with an obstacle.
    Nothing,
    Disable(Disabling),
    Wait(Delay),
}

impl<'a> Planner<'a> {
    /// The arguments are those of [`EntryGroups::of`].
    ///
    /// # Errors
    /// A file is invalid as a whole.
    pub fn new(
        files: &'a [SettingsFile],
        cluster: Cluster<'_>,
        why_read_only: impl Fn(&SettingsFile) -> String,
    ) -> Result<Self, Unreadable> {
        let keys = |row: &HostFields| Vec::from_iter(following::keys(row));
        let groups = EntryGroups::of(files, cluster, keys, why_read_only)?;
        Ok(Self {
            obstacles: groups.obstacles(),
            groups,
        })
    }

    /// Gives an obstacle to each of the `followed` keys that is in none of the files.
    pub fn note_followed(&mut self, followed: impl IntoIterator<Item = String>) {
        let editable = BTreeSet::from_iter(self.groups.keys());
        for key in followed {
            if !editable.contains(&key) {
                self.obstacles.insert(key, NOT_EDITABLE.to_owned());
            }
        }
    }

    /// The entries and settings, without comments and layout.
    pub fn statements(&self) -> impl Iterator<Item = String> {
        self.groups.statements()
    }

    /// Decides about the `outdated` keys. An entry that keeps returning goes only together with another one.
    ///
    /// # Errors
    /// A file cannot take the edit.
    pub fn decide(
        &self,
        outdated: &BTreeSet<String>,
        limit: &RateLimit,
        unix_millis: u64,
    ) -> Result<Decision, Unreadable> {
        let mut due = outdated.clone();
        due.retain(|key| !self.obstacles.contains_key(key));
        let disabling = self.groups.disable(&due)?;
        if disabling.groups.is_empty() {
            return Ok(Decision::Nothing);
        }

        let keeps_returning = |group: &DisabledGroup| {
            let mut keys = group.keys.iter();
            keys.any(|key| limit.is_reached(key, unix_millis))
        };
        if disabling.groups.iter().all(keeps_returning) {
            return Ok(Decision::Wait(Delay::KeepsReturning));
        }
        Ok(Decision::Disable(disabling))
    }
}

const NOT_EDITABLE: &str = "it comes from a generated file, a file that is too large for an edit, an argument of the \
    resolver, or a static lease without DHCP";

#[cfg(test)]
mod tests {
    use super::*;
    use entries::Syntax;

    const START: u64 = 1_800_000_000_000;

    fn hosts_file() -> [SettingsFile; 1] {
        [SettingsFile {
            path: "/etc/hosts".to_owned(),
            syntax: Syntax::Hosts,
            text: "10.0.0.7 nas.lan\n10.0.0.8 tv.lan\n".to_owned(),
            is_writable: true,
        }]
    }

    /// Disables the entries whose keys contain `part`, if it may. Returns their number.
    fn disable(part: &str, limit: &mut RateLimit, now: u64) -> usize {
        let files = hosts_file();
        let planner = Planner::new(&files, Cluster::default(), |_| String::new()).unwrap();
        let outdated = planner.groups.keys().filter(|key| key.contains(part));
        match planner.decide(&outdated.cloned().collect(), limit, now) {
            Ok(Decision::Disable(disabling)) => {
                limit.count(&disabling, now);
                disabling.groups.len()
            }
            other => {
                assert_eq!(other, Ok(Decision::Wait(Delay::KeepsReturning)));
                0
            }
        }
    }

    #[test]
    fn an_entry_that_always_returns_is_disabled_five_times_and_then_every_ten_minutes() {
        let mut limit = RateLimit::default();
        let mut minutes = Vec::from_iter(0..35);
        minutes.retain(|minute| disable("nas", &mut limit, START + minute * 60_000) > 0);
        assert_eq!(minutes, [0, 1, 2, 3, 4, 10, 20, 30]);

        // The clock was set back.
        assert_eq!(disable("nas", &mut limit, START - 24 * 3_600_000), 1);
    }

    #[test]
    fn another_entry_is_disabled_at_once_and_takes_the_returning_one_along() {
        let mut limit = RateLimit::default();
        while disable("nas", &mut limit, START) > 0 {}
        assert_eq!(disable("tv", &mut limit, START), 1);
        assert_eq!(disable(".lan", &mut limit, START), 2);
    }
}
