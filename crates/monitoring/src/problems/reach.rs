//! Compares the machines of a virtual address. They test each other only from their own addresses, so only their settings
//! show that one of them would leave some devices without answers.

use super::FULL_RANK;
use proto::cluster::{NodeStatus, VirtualAddress};
use std::collections::BTreeSet;

/// Why `own` answers fewer devices than `other`, and the remedy.
pub fn narrower(own: &VirtualAddress, other: &VirtualAddress) -> Option<(String, String)> {
    let (mine, theirs) = own.reach.zip(other.reach)?;
    let serves_routed = theirs.has_default_route && theirs.is_local_only != Some(true);
    let interface = &own.interface;
    Some(if mine.prefix_length > theirs.prefix_length {
        let (long, short) = (mine.prefix_length, theirs.prefix_length);
        let cause = format!("its own address has the prefix length /{long} instead of /{short}");
        (cause, "give both the prefix length of the LAN".into())
    } else if own.ipv6 == other.ipv6 && own.own_addresses.len() < other.own_addresses.len() {
        let cause = format!("it has no own address in the network of {}", own.ipv6);
        (cause, format!("give its {interface} one"))
    } else if serves_routed && !mine.has_default_route {
        let cause = "without a default route, its answers reach no other network";
        (cause.into(), "give it a default route".into())
    } else if serves_routed
        && (mine.is_local_only, theirs.is_local_only) == (Some(true), Some(false))
    {
        let cause = "with `local-service`, its dnsmasq ignores other networks";
        let remedy = format!(
            "add `interface={interface}` to that dnsmasq and restart it (Pi-hole: the listening mode SINGLE), or limit both"
        );
        (cause.into(), remedy)
    } else {
        return None;
    })
}

/// A machine without a fault that shares an address with `own`, and lacks some of its wrong names and has no others. The
/// wrong names do not depend on who holds the address, and the order has no circle, so the address does not move back.
pub(crate) fn with_better_names<'a>(own: &NodeStatus, nodes: &'a [NodeStatus]) -> Option<&'a str> {
    let wrong = |node: &NodeStatus| {
        let all = node.resolver.as_ref()?.differences.iter();
        let names = all
            .filter(|it| LOSING_CAUSES.contains(&&*it.cause))
            .map(|it| it.name.clone());
        Some(BTreeSet::from_iter(names))
    };
    let mine = wrong(own)?;
    let can_take = |vip: &VirtualAddress| {
        vip.proven
            && vip.rank >= FULL_RANK.into()
            && own.vips.iter().any(|it| it.address == vip.address)
    };
    let is_better = |node: &&NodeStatus| {
        node.site == own.site
            && node.vips.iter().any(can_take)
            && wrong(node).is_some_and(|it| it.len() < mine.len() && it.is_subset(&mine))
    };
    nodes.iter().find(is_better).map(|it| &*it.name)
}

/// The lasting causes for which one resolver loses a name. The others pass, come from the records of the cluster, or only
/// add answers: a loopback line for the own name of each machine would leave no machine better than another.
const LOSING_CAUSES: [&str; 7] = [
    "OWN_DATA",
    "OWN_RULE",
    "REBIND_PROTECTION",
    "VALIDATION",
    "BLOCK_LIST",
    "NO_PORT",
    "NO_ZONE",
];

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{ComparedName, Reach};

    #[test]
    fn only_a_setting_that_costs_devices_is_a_difference() {
        let machine = |(prefix_length, has_default_route, is_local_only)| VirtualAddress {
            reach: Some(Reach {
                prefix_length,
                has_default_route,
                is_local_only,
                lacks_ipv6: false,
            }),
            ..Default::default()
        };
        let (debian, open) = ((24, true, Some(true)), (24, true, Some(false)));
        for (own, other, words) in [
            (debian, debian, ""),
            (open, debian, ""),
            (debian, (24, true, None), ""),
            ((24, false, Some(true)), debian, ""),
            ((25, true, Some(true)), debian, "/25 instead of /24"),
            (debian, open, "local-service"),
            ((24, false, Some(false)), open, "default route"),
        ] {
            let (cause, _) = narrower(&machine(own), &machine(other)).unwrap_or_default();
            assert!(
                cause.contains(words) && cause.is_empty() == words.is_empty(),
                "{own:?} {other:?}"
            );
        }
    }

    #[test]
    fn of_two_machines_at_most_one_has_better_names() {
        let node = |names: &str| {
            let mut node = NodeStatus::default();
            node.vips.push(VirtualAddress {
                proven: true,
                rank: 220,
                ..Default::default()
            });
            let wrong = |name: char| ComparedName {
                name: name.into(),
                cause: match name {
                    'r' => "REBIND_PROTECTION",
                    'l' => "LOOPBACK_LINE",
                    _ => "OWN_DATA",
                }
                .into(),
                ..Default::default()
            };
            node.resolver.get_or_insert_default().differences = names.chars().map(wrong).collect();
            node
        };
        for (own, other, loses) in [
            ("a", "", true),
            ("ab", "a", true),
            ("r", "l", true),
            ("l", "", false),
            ("a", "a", false),
            ("ab", "c", false),
        ] {
            assert_eq!(
                with_better_names(&node(own), &[node(other)]).is_some(),
                loses
            );
            assert_eq!(with_better_names(&node(other), &[node(own)]), None);
        }
    }
}
