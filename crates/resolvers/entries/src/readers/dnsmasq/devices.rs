//! The settings `dhcp-host` of dnsmasq, and which of several counts for a MAC.
//!
//! dnsmasq takes the last one that has no address, or an address in the subnet of the device.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use hosts::Mac;
use hosts::limits::IMPORT_ROWS_MAX;

use super::{Setting, Word, ethernet_address};
use crate::readers::records::reservations::{Reservation, SERVER_OFF};

/// The content of a `dhcp-host`.
#[derive(Default)]
pub(super) struct Device<'a> {
    pub(super) entry: Reservation<'a>,
    pub(super) is_ignored: bool,
    /// The names before the last one, which have no effect.
    pub(super) other_names: Vec<&'a str>,
}

impl<'a> Device<'a> {
    pub(super) fn parse(setting: &'a Setting<'_>) -> Self {
        let mut device = Self::default();
        let entry = &mut device.entry;
        (entry.line, entry.text) = (setting.line, &setting.text);
        entry.inactive = setting.is_off.then_some(SERVER_OFF);
        for (word, meaning) in Word::split(&setting.value) {
            let bracketed = word
                .strip_prefix('[')
                .and_then(|word| word.strip_suffix(']'));
            match bracketed {
                Some(suffix) if suffix.starts_with("::") || suffix.contains('/') => {
                    entry.has_suffix = true;
                }
                Some(address) => entry.addresses.push(address),
                None => match meaning {
                    Word::Name => device.other_names.extend(entry.name.replace(word)),
                    Word::Condition => entry.inactive = Some("it depends on a tag"),
                    Word::Option => entry.has_options = true,
                    Word::WithColons => entry.macs.push(ethernet_address(word)),
                    Word::Address => entry.addresses.push(word),
                    Word::Ignore => device.is_ignored = true,
                },
            }
        }
        device
    }

    fn ipv4(&self) -> Option<Ipv4Addr> {
        self.entry.addresses.iter().find_map(|it| it.parse().ok())
    }

    /// The MACs for which DHCP of IPv4 always considers it.
    fn macs(&self) -> impl Iterator<Item = Mac> {
        let entry = &self.entry;
        let has_no_address = entry.addresses.is_empty() && !entry.has_suffix;
        let counts = entry.inactive.is_none() && (has_no_address || self.ipv4().is_some());
        let macs = entry.macs.iter().filter(move |_| counts);
        macs.filter_map(|it| Mac::parse(it).ok())
    }
}

/// Whether a word of `dhcp-host` is a name.
pub(super) fn is_name(word: &str) -> bool {
    !word.is_empty() && Word::of(word) == Word::Name
}

/// The last `dhcp-host` of each MAC.
pub(super) struct LastEntries {
    by_mac: BTreeMap<Mac, Last>,
    /// The number of calls of [`Self::displacing`].
    read: usize,
    /// The MACs that have one name with addresses in several networks.
    roaming: BTreeSet<Mac>,
}

struct Last {
    /// Its position among the entries, from 1. Several may be in one line, or in different files.
    number: usize,
    line: u32,
    address: Option<Ipv4Addr>,
    name: Option<Box<str>>,
    is_ignored: bool,
}

impl Last {
    /// Whether both have one name, and addresses that may be in two networks. The masks are not known here.
    fn is_in_other_network(&self, other: &Self) -> bool {
        let has_name = self
            .name
            .as_deref()
            .zip(other.name.as_deref())
            .is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
        let network = |entry: &Self| entry.address.map(|ip| ip.to_bits() >> 8);
        has_name
            && network(self)
                .zip(network(other))
                .is_some_and(|(a, b)| a != b)
    }
}

/// Where a later entry displaces another.
pub(super) enum Later {
    /// The earlier one gives no name and no address beside the one in this line.
    Everywhere(u32),
    /// The earlier one may be for another subnet, so it still gives a host.
    InItsSubnet,
}

impl LastEntries {
    pub(super) fn of<'a>(settings: impl Iterator<Item = Setting<'a>>) -> Self {
        let (mut by_mac, mut roaming) = (BTreeMap::new(), BTreeSet::new());
        for (number, setting) in (1..).zip(settings) {
            let device = Device::parse(&setting);
            for mac in device.macs() {
                let last = Last {
                    number,
                    line: setting.line,
                    address: device.ipv4(),
                    // A longer one is invalid, and a line may have thousands of MACs.
                    name: device.entry.name.filter(|it| it.len() < 256).map(Box::from),
                    is_ignored: device.is_ignored,
                };
                if by_mac
                    .get(&mac)
                    .is_some_and(|earlier| last.is_in_other_network(earlier))
                {
                    roaming.insert(mac);
                }
                by_mac.insert(mac, last);
            }
            if by_mac.len() > IMPORT_ROWS_MAX {
                break;
            }
        }
        Self {
            by_mac,
            read: 0,
            roaming,
        }
    }

    /// Whether dnsmasq chooses between this entry and another one of the same name by the network of the device.
    pub(super) fn has_several_networks(&self, device: &Device<'_>) -> bool {
        device.macs().any(|mac| self.roaming.contains(&mac))
    }

    /// How a later entry displaces this one for its first MAC. A repetition does not. Call it once for each entry,
    /// in their order.
    pub(super) fn displacing(&mut self, device: &Device<'_>) -> Option<Later> {
        let entry = &device.entry;
        self.read += 1;
        let last = self.by_mac.get(&device.macs().next()?)?;
        let has_name = (last.name.as_deref().zip(entry.name))
            .is_some_and(|(last, own)| last.eq_ignore_ascii_case(own));
        let has_address = last.address == device.ipv4();
        let repeats = has_address && (has_name || entry.name.is_none()) && !last.is_ignored;
        if last.number <= self.read || repeats {
            return None;
        }
        // A name belongs to one lease at a time.
        let is_complete = last.address.is_none() || has_address || has_name;
        Some(match is_complete && entry.macs.len() == 1 {
            true => Later::Everywhere(last.line),
            false => Later::InItsSubnet,
        })
    }
}
