//! What the user can delete in the file of another program after its import.
//!
//! An entry can go only if the cluster has all that it says. Each other line stays.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Address, sort};

use crate::limits::NAMES_MAX;
use crate::{Program, adguard, archive, leases, openwrt, pihole, text};

/// What became of the lines of a file. A line is in a list once for each of its parts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Fates {
    /// Those that define a host, an alias, a reverse name or a reservation.
    named: Vec<u32>,
    /// Those with a part that is no host; one more than [`NAMES_MAX`] at most.
    left_out: Vec<u32>,
    /// Those of them whose part is imported as records.
    pub(crate) recorded: Vec<u32>,
    /// Those that a reservation needs, with its address.
    pub(crate) reserved: Vec<(u32, Address)>,
    /// Those that can answer their wildcards while the node is stopped.
    fallbacks: BTreeSet<u32>,
    /// The other `address=` lines. They would hide changes of their wildcards, so they cannot stay.
    wildcards: BTreeSet<u32>,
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

/// The entries to delete.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cleanup {
    /// Their lines, in order.
    pub lines: Vec<u32>,
    pub means: Means,
    /// The lines that stay for [`Needed::addresses`].
    pub for_nodes: Vec<u32>,
    /// Whether `address=` lines stay, because they answer while the node is stopped.
    pub has_fallbacks: bool,
    /// Whether one of `lines` answers a wildcard, which then needs a fallback line.
    pub deletes_wildcards: bool,
}

/// How the user deletes entries.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Means {
    /// With an editor.
    Lines,
    /// With these shell commands, on the machine of the program.
    Commands(Vec<String>),
    /// In the settings of the program, whose file is a backup or an export. [`Cleanup::lines`] is empty.
    Settings,
    /// Not at all: `dns follow` shares the rewrites of AdGuard Home where they are. [`Cleanup::lines`] is empty.
    Sharing,
}

/// The lines that are imported whole, and those with a part that is not.
pub(crate) struct Lines {
    pub(crate) whole: BTreeSet<u32>,
    pub(crate) partial: BTreeSet<u32>,
}

impl Fates {
    pub(crate) fn name(&mut self, line: u32) {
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

    pub(crate) fn leave_out(&mut self, line: u32) {
        if self.left_out.len() <= NAMES_MAX {
            self.left_out.push(line);
        }
    }

    /// What can go of the `file` of `program`; `None` if no resolver answers from such a file.
    pub(crate) fn cleanup(
        &self,
        program: Program,
        file: &[u8],
        needed: Needed<'_>,
    ) -> Option<Cleanup> {
        let of_nodes = self
            .reserved
            .iter()
            .filter(|(_, address)| needed.addresses.contains(address));
        let for_nodes = sort::set(of_nodes.map(|(line, _)| *line));
        let mut lines = self.lines(needed);
        lines
            .whole
            .retain(|line| !for_nodes.contains(line) && !self.fallbacks.contains(line));
        let text = text::decode(file)
            .ok()
            .filter(|_| !archive::is_archive(file));
        let means = match (program, text.as_deref()) {
            (Program::Zone | Program::Kea | Program::Dhcpd | Program::NamesFirst, _) => {
                return None;
            }
            (Program::Dnsmasq, Some(text)) if leases::recognises(text) => return None,
            (Program::OpenWrt, Some(text)) => Means::Commands(openwrt::removal::commands(
                text,
                &mut lines,
                !needed.records,
            )),
            (Program::PiHole, Some(text)) if pihole::recognises(text) => {
                Means::Commands(pihole::removal(text, &mut lines.whole))
            }
            (Program::Dnsmasq | Program::PiHole, Some(_)) => Means::Lines,
            (Program::Unbound, Some(text)) => {
                let alone = (1..)
                    .zip(text.lines())
                    .filter(|(_, text)| is_one_attribute(text));
                lines.whole = alone
                    .map(|(line, _)| line)
                    .filter(|line| lines.whole.contains(line))
                    .collect();
                Means::Lines
            }
            (Program::AdGuardHome, _) if !adguard::leases::is_file(file) => {
                lines.whole.clear();
                Means::Sharing
            }
            _ => {
                lines.whole.clear();
                Means::Settings
            }
        };
        Some(Cleanup {
            deletes_wildcards: !lines.whole.is_disjoint(&self.wildcards),
            lines: lines.whole.into_iter().collect(),
            means,
            for_nodes: for_nodes.into_iter().collect(),
            has_fallbacks: !self.fallbacks.is_empty(),
        })
    }

    pub(crate) fn lines(&self, needed: Needed<'_>) -> Lines {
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

/// Whether a line of Unbound has one attribute with names, with its values, and nothing else.
fn is_one_attribute(line: &str) -> bool {
    let mut reader = hosts_formats::unbound::Reader::default();
    let read = reader.line(1, line);
    let [statement] = read.statements.as_slice() else {
        return false;
    };
    statement.directive().owner().is_some() && read.stray.is_none() && reader.end().is_none()
}

#[cfg(test)]
mod tests;
