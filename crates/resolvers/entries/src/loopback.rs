//! Finds the entries that give a name a loopback address on purpose, as for development. No row replaces them.

use std::net::Ipv4Addr;

use hosts::Hostname;
use hosts_formats::hosts_file;

use super::item::{EntryKind, Form, Item, line_items};
use super::{Remark, SettingsFile};

/// The entries with a loopback address in a `file` of dnsmasq or Unbound, unless it is a block list. The usual lines for
/// `localhost`, and Debian's line for the name of the machine, are left out.
pub fn loopback_entries(file: &SettingsFile) -> Vec<Remark> {
    let mut items = line_items(file);
    items.retain(Item::is_blocking_or_local);
    if file.is_ours() || items.len() > BLOCKING_ENTRIES_MAX {
        return Vec::new();
    }

    items.retain(|item| {
        matches!(item.kind, Some(EntryKind::Host | EntryKind::Wildcard))
            && item.addresses().any(|address| address.is_loopback())
            && !is_usual(item)
    });
    let why = "a loopback address blocks a name, or concerns only one machine";
    let remark = |item: &Item<'_>| Remark::of(item, why.to_owned());
    items.iter().map(remark).collect()
}

/// Whether an operating system writes such an entry. Some add the name of the machine to the line of `localhost`.
fn is_usual(item: &Item<'_>) -> bool {
    let is_localhost = |name: &str| name.split('.').any(|label| label == "localhost");
    item.addresses().any(|address| address == DEBIAN_MACHINE)
        || item.words().any(is_localhost)
        || names(item).is_empty()
}

/// The names of a host or a wildcard. In a hosts file, those that operating systems add do not count.
fn names(item: &Item<'_>) -> Vec<Hostname> {
    let values = item.words().skip(1);
    let parse = |word: &str| Hostname::parse(word.trim_start_matches("*.")).ok();
    match item.form {
        Form::Unbound => values.take(1).filter_map(parse).collect(),
        Form::Option => {
            let names = values.take_while(|word| !dnsmasq::is_address(word));
            names.filter_map(parse).collect()
        }
        Form::HostsLine | Form::GeneratedHostsLine => {
            let parsed = hosts_file::parse(item.text.as_bytes());
            let rows = parsed.iter().flat_map(|parsed| &parsed.rows);
            rows.flat_map(|row| row.host.names().cloned()).collect()
        }
    }
}

/// The address that Debian gives the name of the machine in /etc/hosts.
const DEBIAN_MACHINE: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);

/// A file with more entries that block a name or have a loopback address is a block list.
const BLOCKING_ENTRIES_MAX: usize = 50;
