//! The settings `domain` of dnsmasq.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::{Setting, canonical};

/// The domains that complete the names of devices.
#[derive(Default)]
pub(super) struct Domains {
    pub(super) default: Option<String>,
    /// Domains of address ranges, by the first address.
    ranges: BTreeMap<IpAddr, (IpAddr, String)>,
    all: BTreeSet<String>,
}

impl Domains {
    pub(super) fn new<'a>(settings: impl Iterator<Item = Setting<'a>>) -> Self {
        let mut domains = Self::default();
        for setting in settings {
            let mut words = setting.words();
            // `#` stands for the domain of the machine.
            let Some(domain) = words.next().filter(|domain| *domain != "#") else {
                continue;
            };
            domains.all.insert(canonical(domain));
            match (words.next(), words.next()) {
                (None, _) => domains.default = Some(canonical(domain)),
                (Some(from), to) => {
                    if let Some((from, to)) = range(from, to) {
                        domains.ranges.insert(from, (to, canonical(domain)));
                    }
                }
            }
        }
        domains
    }

    /// The domain of an address.
    pub(super) fn of(&self, address: &str) -> Option<&str> {
        let address: IpAddr = address.parse().ok()?;
        let before = self.ranges.range(..=address).next_back();
        let range = before.filter(|(_, (to, _))| address <= *to);
        range
            .map(|(_, (_, domain))| domain)
            .or(self.default.as_ref())
            .map(String::as_str)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.all.contains(&canonical(name))
    }
}

/// Whether a setting limits its domain by something else than addresses.
pub(super) fn is_of_interface(setting: &Setting<'_>) -> bool {
    let mut words = setting.words().skip(1);
    (words.next()).is_some_and(|from| range(from, words.next()).is_none())
}

/// The first and the last address of `10.0.0.0/24`, `10.0.0.1,10.0.0.9` or `10.0.0.1`.
fn range(from: &str, to: Option<&str>) -> Option<(IpAddr, IpAddr)> {
    let Some((network, bits)) = from.split_once('/') else {
        return Some((from.parse().ok()?, to.unwrap_or(from).parse().ok()?));
    };
    let bits: u32 = bits.parse().ok()?;
    match network.parse().ok()? {
        IpAddr::V4(ip) => {
            let host = u32::MAX.checked_shr(bits).unwrap_or(0);
            let ip = ip.to_bits();
            Some((
                Ipv4Addr::from_bits(ip & !host).into(),
                Ipv4Addr::from_bits(ip | host).into(),
            ))
        }
        IpAddr::V6(ip) => {
            let host = u128::MAX.checked_shr(bits).unwrap_or(0);
            let ip = ip.to_bits();
            Some((
                Ipv6Addr::from_bits(ip & !host).into(),
                Ipv6Addr::from_bits(ip | host).into(),
            ))
        }
    }
}
