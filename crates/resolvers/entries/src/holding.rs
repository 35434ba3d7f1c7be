//! Finds the entries that only the resolver can answer as it does, so that they are neither imported nor disabled.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::item::{EntryKind, Form, Item};

/// Removes the entries of one file that block names, also by leading them to a server in the network.
pub(super) fn remove_block_lists(items: &mut Vec<Item<'_>>) {
    let target = |item: &Item<'_>| item.kind.and_then(|_| item.addresses().next());
    let mut counts = BTreeMap::<IpAddr, usize>::new();
    for address in items.iter().filter_map(target) {
        *counts.entry(address).or_default() += 1;
    }
    counts.retain(|_, count| *count > ENTRIES_OF_ADDRESS_MAX);

    items.retain_mut(|item| {
        if target(item).is_some_and(|address| counts.contains_key(&address)) {
            return false;
        }
        if !item.is_blocking_or_local() {
            return true;
        }
        // Such an option may also be for development, so the user learns that it stays.
        item.held = Some("a loopback address blocks a name, or concerns only one machine");
        item.form == Form::Option && item.addresses().any(|address| address.is_loopback())
    });
}

/// Holds the `redirect` zones of Unbound that have other data than addresses, with these data.
pub(super) fn redirect_zones(items: &mut [Item<'_>]) {
    let owner = |item: &Item<'_>| match (item.form, item.kind) {
        (Form::Unbound, Some(_)) => item.words().nth(1).map(str::to_ascii_lowercase),
        _ => None,
    };
    let mut zones = BTreeSet::new();
    let mut with_records = BTreeSet::new();
    for item in items.iter() {
        if item.kind == Some(EntryKind::Wildcard) {
            zones.extend(owner(item));
        } else if item.kind != Some(EntryKind::Host) {
            with_records.extend(owner(item));
        }
    }
    for item in items {
        if owner(item).is_some_and(|name| zones.contains(&name) && with_records.contains(&name)) {
            item.held = Some("its `redirect` zone has other records than addresses");
        }
    }
}

pub(super) const NEEDS_ZONE: &str =
    "its target is no local host, and Unbound gets such a CNAME only with a whole zone";

/// With more entries in one file, an address is the sink of a block list. A reverse proxy has up to a few hundred.
const ENTRIES_OF_ADDRESS_MAX: usize = 1000;
