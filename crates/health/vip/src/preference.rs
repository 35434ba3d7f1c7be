//! Derives the preferred machine of an address: the one whose resolver the home had before (ADR 49).
//!
//! People edit their names there, and it blocks their ads. Nothing stores the choice, so no replacement can inherit it.

use findings::connection::ResolverKind;
use proto::cluster::{NodeStatus, VirtualAddress};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// What a node has seen of the machines of one address, by their ids.
#[derive(Debug, Default)]
pub(crate) struct Preference(BTreeMap<u64, Seen>);

/// The best recent [`Merit`] of a machine. A report lacks parts while a node or a resolver restarts.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    merit: Merit,
    /// The looks in a row that have found less.
    lower_looks: u8,
}

/// Why a machine should be preferred; a later reason outweighs an earlier one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Merit {
    #[default]
    None,
    HasEntries,
    ServesDhcp,
    /// Of two such resolvers, only the age counts. A replacement soon has DHCP and entries, and may still lack the block lists.
    BlocksAds,
    /// `--prefer`.
    Chosen,
}

impl Preference {
    /// Notes one look at all nodes, each with its report on the address. A silent node keeps what it had.
    pub(crate) fn note<'a>(
        &mut self,
        nodes: impl Iterator<Item = (&'a NodeStatus, Option<&'a VirtualAddress>)>,
    ) {
        let mut all = BTreeMap::new();
        for (node, report) in nodes {
            let mut seen = self.0.get(&node.id).copied().unwrap_or_default();
            if node.reachable {
                seen.note(report.map_or(Merit::None, |report| Merit::of(node, report)));
            }
            all.insert(node.id, seen);
        }
        self.0 = all;
    }

    /// The id of the preferred node. Of equal machines, the one that has joined first has the lowest id.
    pub(crate) fn node(&self) -> Option<u64> {
        let deserving = self.0.iter().filter(|(_, seen)| seen.merit > Merit::None);
        let (id, _) = deserving.max_by_key(|(id, seen)| (seen.merit, Reverse(**id)))?;
        Some(*id)
    }
}

impl Seen {
    fn note(&mut self, merit: Merit) {
        if merit < self.merit && self.lower_looks < MEMORY_LOOKS {
            self.lower_looks += 1;
            return;
        }
        *self = Self {
            merit,
            lower_looks: 0,
        };
    }
}

impl Merit {
    fn of(node: &NodeStatus, report: &VirtualAddress) -> Self {
        if report.prefer {
            return Self::Chosen;
        }
        let Some(check) = &node.resolver else {
            return Self::None;
        };
        let machine = diagnosis::wire::machine(node);
        let kinds = [machine.connection.kind, machine.connection.front];
        if kinds.into_iter().flatten().any(ResolverKind::blocks_ads) {
            return Self::BlocksAds;
        }
        let reservations = node.reservations.as_ref();
        if reservations.is_some_and(|file| file.dhcp_options.is_some()) {
            return Self::ServesDhcp;
        }

        let mut followed = node.following.iter();
        let has_entries = !check.unmigrated_names.is_empty()
            || followed.any(|resolver| resolver.router.is_empty() && resolver.rows > 0);
        // Devices do not ask an OpenWrt that serves no DHCP.
        if has_entries && !machine.shell.has_procd {
            return Self::HasEntries;
        }
        Self::None
    }
}

/// How many looks, of 2 s each, a merit outlasts its last report.
const MEMORY_LOOKS: u8 = 15;

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{DhcpOptions, ReservationFile};

    /// The preferred node after a look at nodes with these words. Their ids begin with 1.
    fn look(preference: &mut Preference, nodes: &[&str]) -> Option<u64> {
        let node = |(id, words): (u64, &&str)| {
            let mut node = NodeStatus {
                id,
                reachable: !words.contains("silent"),
                ..NodeStatus::default()
            };
            let check = node.resolver.get_or_insert_default();
            if words.contains("entries") {
                check.unmigrated_names.push("nas.lan".to_owned());
            }
            if words.contains("dhcp") {
                node.reservations = Some(ReservationFile {
                    dhcp_options: Some(DhcpOptions::default()),
                    ..ReservationFile::default()
                });
            }
            if words.contains("pihole") {
                node.shell.get_or_insert_default().resolver_kind = "pihole".into();
            }
            if !words.contains("elsewhere") {
                node.vips.push(VirtualAddress {
                    prefer: words.contains("chosen"),
                    ..VirtualAddress::default()
                });
            }
            node
        };
        let mut all = Vec::from_iter((1..).zip(nodes));
        all.retain(|(_, words)| **words != "removed");
        let all = Vec::from_iter(all.into_iter().map(node));
        preference.note(all.iter().map(|node| (node, node.vips.first())));
        preference.node()
    }

    #[test]
    fn the_first_of_the_busiest_resolvers_is_preferred() {
        for (nodes, expected) in [
            (["", ""], None),
            (["", "entries"], Some(2)),
            (["entries", "entries"], Some(1)),
            (["entries", "dhcp"], Some(2)),
            (["dhcp entries", "pihole"], Some(2)),
            (["pihole", "chosen"], Some(2)),
            (["entries", "pihole elsewhere"], Some(1)),
        ] {
            let found = look(&mut Preference::default(), &nodes);
            assert_eq!(found, expected, "{nodes:?}");
        }
    }

    #[test]
    fn the_remaining_pi_hole_is_preferred_to_the_replacement_of_the_main_one() {
        let mut preference = Preference::default();
        assert_eq!(look(&mut preference, &["chosen", "pihole"]), Some(1));
        let replaced = ["removed", "pihole", "pihole dhcp entries"];
        assert_eq!(look(&mut preference, &replaced), Some(2));
    }

    #[test]
    fn a_silence_and_a_short_lack_of_evidence_change_nothing() {
        let mut preference = Preference::default();
        look(&mut preference, &["dhcp", "entries"]);
        for _ in 0..100 {
            assert_eq!(look(&mut preference, &["silent", "entries"]), Some(1));
        }
        for _ in 0..MEMORY_LOOKS {
            assert_eq!(look(&mut preference, &["", "entries"]), Some(1));
        }
        assert_eq!(look(&mut preference, &["", "entries"]), Some(2));
    }
}
