//! What has become of each line of a file, and so which lines the cluster has completely.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Address, sort};

use crate::readers::limits::NAMES_MAX;

/// What became of the lines of a file. A line is in a list once for each of its parts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Fates {
    /// Those that define a host, an alias, a reverse name or a reservation.
    named: Vec<u32>,
    /// Those with a part that is no host; one more than [`NAMES_MAX`] at most.
    left_out: Vec<u32>,
    /// Those of them whose part is imported as records.
    pub(crate) recorded: Vec<u32>,
    /// Those that a reservation needs, with its address.
    pub reserved: Vec<(u32, Address)>,
    /// Those that can answer their wildcards while the node is stopped.
    pub fallbacks: BTreeSet<u32>,
    /// The other `address=` lines. They would hide changes of their wildcards, so they cannot stay.
    pub wildcards: BTreeSet<u32>,
}

/// What must stay although the file is imported.
#[derive(Copy, Clone, Debug, Default)]
pub struct Needed<'a> {
    /// The reservations of these addresses: the machines of the nodes need theirs before the cluster runs.
    pub addresses: &'a [Address],
    /// All reservations.
    pub reservations: bool,
    /// All wildcards and other records.
    pub records: bool,
}

/// The lines that are imported whole, and those with a part that is not.
pub struct Lines {
    pub whole: BTreeSet<u32>,
    pub(crate) partial: BTreeSet<u32>,
}

impl Fates {
    /// Notes a line that defines a host, an alias, a reverse name or a reservation.
    pub fn name(&mut self, line: u32) {
        if self.named.last() != Some(&line) && self.named.len() < NAMES_MAX {
            self.named.push(line);
        }
    }

    pub(crate) fn fallback(&mut self, line: u32) {
        if self.fallbacks.len() < NAMES_MAX {
            self.fallbacks.insert(line);
        }
    }

    pub(crate) fn wildcard(&mut self, line: u32) {
        if self.wildcards.len() < NAMES_MAX {
            self.wildcards.insert(line);
        }
    }

    /// Notes a line with a part that is no host.
    pub fn leave_out(&mut self, line: u32) {
        if self.left_out.len() <= NAMES_MAX {
            self.left_out.push(line);
        }
    }

    /// Sorts the lines into whole and partial ones, if what is `needed` stays.
    pub fn lines(&self, needed: Needed<'_>) -> Lines {
        let mut parts = BTreeMap::<u32, usize>::new();
        for line in &self.left_out {
            *parts.entry(*line).or_default() += 1;
        }
        for line in self.recorded.iter().filter(|_| !needed.records) {
            parts
                .entry(*line)
                .and_modify(|count| *count = count.saturating_sub(1));
        }
        let mut partial = sort::set(
            parts
                .into_iter()
                .filter(|(_, count)| *count > 0)
                .map(|(line, _)| line),
        );
        partial.extend(
            self.reserved
                .iter()
                .filter(|_| needed.reservations)
                .map(|(line, _)| *line),
        );
        let entries = self.named.iter().chain(&self.recorded).copied();
        // Beyond the limit, any line may have a part that is left out.
        let whole =
            entries.filter(|line| !partial.contains(line) && self.left_out.len() <= NAMES_MAX);
        Lines {
            whole: whole.collect(),
            partial,
        }
    }
}
