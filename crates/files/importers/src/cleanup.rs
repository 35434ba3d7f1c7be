//! What the user can delete in the file of another program after its import.
//!
//! An entry can go only if the cluster has all that it says. Each other line stays.

use hosts::sort;

use crate::{Program, adguard, archive, pihole};
use entries::readers::fates::{Fates, Needed};
use entries::readers::{leases, openwrt, text};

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

/// What can go of the `file` of `program`; `None` if no resolver answers from such a file.
pub(crate) fn cleanup(
    fates: &Fates,
    program: Program,
    file: &[u8],
    needed: Needed<'_>,
) -> Option<Cleanup> {
    let of_nodes = fates
        .reserved
        .iter()
        .filter(|(_, address)| needed.addresses.contains(address));
    let for_nodes = sort::set(of_nodes.map(|(line, _)| *line));
    let mut lines = fates.lines(needed);
    lines
        .whole
        .retain(|line| !for_nodes.contains(line) && !fates.fallbacks.contains(line));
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
        deletes_wildcards: !lines.whole.is_disjoint(&fates.wildcards),
        lines: lines.whole.into_iter().collect(),
        means,
        for_nodes: for_nodes.into_iter().collect(),
        has_fallbacks: !fates.fallbacks.is_empty(),
    })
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
