//! Finds the static leases without which DHCP would give their device another host name. No DNS query shows that.
//!
//! A reservation of the cluster has no name. dnsmasq then gives the first name of the address, if that is short or in the
//! domain of the device.

use std::collections::BTreeMap;

use dnsmasq::Word;
use hosts::{Address, HostFields};
use hosts_formats::Row;

use super::item::{EntryKind, Item, Items};
use crate::readers::dnsmasq::{Setting, domains::Domains};

/// The numbers of those among the `reserved` entries, beside the `imported` hosts.
pub(super) fn renamed(
    items: &Items<'_>,
    reserved: &[(u32, Address)],
    imported: &[Row],
) -> Vec<u32> {
    let options = items
        .numbered()
        .filter(|(_, item)| item.kind.is_none())
        .filter_map(|(number, item)| Setting::parse(number, &item.text));
    let domains = Domains::new(options.filter(|setting| setting.name == "domain"));

    let first_in_files = first_names(imported.iter().map(|row| &row.host));

    let mut numbers = Vec::new();
    for (number, address) in reserved {
        let Some(short) = items.get(*number).and_then(device_name) else {
            continue;
        };
        let domain = domains.of(&address.to_string()).unwrap_or(DEFAULT_DOMAIN);
        let full = format!("{short}.{domain}");
        if let Some(name) = first_in_files.get(address)
            && !name.eq_ignore_ascii_case(short)
            && !name.eq_ignore_ascii_case(&full)
        {
            numbers.push(*number);
        }
    }
    numbers
}

fn first_names<'a>(hosts: impl Iterator<Item = &'a HostFields>) -> BTreeMap<Address, &'a str> {
    let mut names = BTreeMap::new();
    for host in hosts {
        if let Some(address) = host.address() {
            names.entry(address).or_insert(host.hostname.as_str());
        }
    }
    names
}

/// The host name that a static lease gives, without its domain.
fn device_name<'a>(item: &'a Item<'_>) -> Option<&'a str> {
    if item.kind != Some(EntryKind::Lease) {
        return None;
    }
    let words = item.words().skip(1);
    let name = words.filter(|word| Word::of(word) == Word::Name).last()?;
    name.split('.').next()
}

/// The domain that `dns connect` gives a DHCP server without one.
const DEFAULT_DOMAIN: &str = "lan";
