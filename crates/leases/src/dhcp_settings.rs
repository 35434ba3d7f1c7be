//! What the settings of a dnsmasq say about reservations: its networks, and its own entries (dnsmasq(8), `--dhcp-host`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use dnsmasq::{Line, Range, Word, may_defeat_reservations};
use hosts::Host;

use crate::file::Mac;
use crate::route::direct_prefix;

/// The settings of one DHCP server. The default has no network and no entry.
#[derive(Clone, Default, Debug)]
pub struct DhcpSettings<'a> {
    /// The first address and the mask of each.
    networks: BTreeSet<(u32, u32)>,
    lease_file: Option<&'a str>,
    entries: Vec<&'a str>,
    /// The first entry with each pattern, and with each address.
    by_mac: BTreeMap<Pattern, &'a str>,
    by_address: BTreeMap<Ipv4Addr, &'a str>,
    /// The first entry with each name, among those without a MAC that decide an address.
    by_name: BTreeMap<String, &'a str>,
    /// The first options that may defeat a reservation. They are only named.
    uninterpreted: Vec<&'a str>,
    /// With `port=0`, dnsmasq reads no hosts file.
    lacks_dns: bool,
    /// The places of the wildcards in the patterns, the fewest first.
    wildcards: BTreeSet<(usize, [bool; 6])>,
}

/// A MAC, in which `None` is a wildcard.
type Pattern = [Option<u8>; 6];

impl<'a> DhcpSettings<'a> {
    /// `text` has [`dnsmasq::Settings::dhcp_lines`] and then the lines of files with reservations, or it is [`Self::text`].
    /// `routes` is `/proc/net/route`, for the mask of a range.
    pub fn parse(text: &'a str, routes: &str) -> Self {
        let mut all = Self::default();
        for line in text.lines().map(str::trim) {
            let Some(Line { name, value }) = Line::parse(line) else {
                continue;
            };
            let named = match line.strip_prefix(NAMED) {
                Some(option) => Some(option),
                None => may_defeat_reservations(&name, &value).then_some(line),
            };
            let is_new =
                |it: &&str| all.uninterpreted.len() < NAMED_MAX && !all.uninterpreted.contains(it);
            all.uninterpreted.extend(named.filter(is_new));
            match &*name {
                "dhcp-range" => all
                    .networks
                    .extend(Range::parse(&value).map(|range| network(range, routes))),
                "dhcp-leasefile" => all.lease_file = line.split_once('=').map(|(_, path)| path),
                "port" => all.lacks_dns = value == "0",
                "dhcp-host" => all.add(line),
                // A line of a file with reservations.
                _ if value.is_empty() && name.contains([',', ' ', '\t']) => {
                    all.add(line.split('#').next().unwrap_or_default().trim_end());
                }
                _ => {}
            }
        }
        all
    }

    fn add(&mut self, entry: &'a str) {
        self.entries.push(entry);
        for pattern in fields(entry).filter_map(pattern) {
            self.by_mac.entry(pattern).or_insert(entry);
            let places = pattern.map(|it| it.is_none());
            let count = places.iter().filter(|it| **it).count();
            self.wildcards.insert((count, places));
        }
        if let Some(address) = fields(entry).find_map(|it| it.parse().ok()) {
            self.by_address.entry(address).or_insert(entry);
        }
        if fields(entry).any(decides) && !fields(entry).any(|it| pattern(it).is_some()) {
            for name in fields(entry).filter(|it| Word::of(it) == Word::Name) {
                self.by_name
                    .entry(label(name).to_ascii_lowercase())
                    .or_insert(entry);
            }
        }
    }

    /// The text for another node, which needs no routes to parse it. It ends before `TEXT_BYTES_MAX`.
    pub fn text(&self) -> String {
        let ranges = self.networks.iter().map(|&(first, mask)| {
            let [first, mask] = [first, mask].map(Ipv4Addr::from_bits);
            format!("dhcp-range={first},static,{mask}\n")
        });
        let named = self
            .uninterpreted
            .iter()
            .map(|option| format!("{NAMED}{option}\n"));
        let file = self.lease_file.map(|it| format!("dhcp-leasefile={it}\n"));
        let port = self.lacks_dns.then(|| "port=0\n".to_owned());
        let entries = self.entries.iter().map(|it| format!("{it}\n"));
        let mut bytes = 0;
        let fits = |line: &String| {
            bytes += line.len();
            bytes <= TEXT_BYTES_MAX
        };
        ranges
            .chain(named)
            .chain(file)
            .chain(port)
            .chain(entries)
            .take_while(fits)
            .collect()
    }

    /// Whether it gives IPv4 addresses.
    pub fn serves(&self) -> bool {
        !self.networks.is_empty()
    }

    /// Whether `address` is a loopback address, or the first or last one of a network.
    pub fn is_of_no_device(&self, address: Ipv4Addr) -> bool {
        let is_edge = |&(first, mask): &(u32, u32)| {
            !mask > 1 && [first, first | !mask].contains(&address.to_bits())
        };
        address.is_loopback() || self.networks.iter().any(is_edge)
    }

    /// Whether it serves DHCP, and no network with `address`.
    pub fn is_outside(&self, address: Ipv4Addr) -> bool {
        self.serves() && self.network_of(address).is_none()
    }

    pub(crate) fn network_of(&self, address: Ipv4Addr) -> Option<(u32, u32)> {
        self.networks
            .iter()
            .copied()
            .find(|(first, mask)| address.to_bits() & mask == *first)
    }

    /// The first options whose effect on reservations is not known, each in quotes; empty without any.
    pub fn uninterpreted(&self) -> String {
        Vec::from_iter(self.uninterpreted.iter().map(|option| quoted(option))).join(", ")
    }

    pub(crate) const fn lease_file(&self) -> Option<&'a str> {
        self.lease_file
    }

    /// Whether an entry has `address`.
    pub(crate) fn reserves(&self, address: Ipv4Addr) -> bool {
        self.by_address.contains_key(&address)
    }

    /// The entry that gives `address` to `mac`.
    pub fn same_entry(&self, mac: Mac, address: Ipv4Addr) -> Option<&'a str> {
        let matches = |it: Pattern| (it.iter().zip(mac.0)).all(|(a, b)| a.is_none_or(|a| a == b));
        self.by_address.get(&address).copied().filter(|entry| {
            fields(entry).filter_map(pattern).any(matches)
                && !fields(entry).any(|it| it == "ignore")
        })
    }

    /// The entry that dnsmasq takes for `mac`, unless a line for `host` replaces it without a loss.
    pub(crate) fn of_mac(&self, mac: Mac, host: &Host) -> Option<&'a str> {
        let found = self.wildcards.iter().find_map(|(_, places)| {
            let mut bytes = mac.0.into_iter();
            let pattern = places.map(|is_any| bytes.next().filter(|_| !is_any));
            self.by_mac.get(&pattern)
        });
        found.copied().filter(|it| !only_names(it, host))
    }

    /// The entry that defeats the reservation of `host`: that for `mac`, that with `address`, or that for the host's name.
    pub(crate) fn entry(&self, mac: Mac, address: Ipv4Addr, host: &Host) -> Option<&'a str> {
        let of_mac = self.of_mac(mac, host);
        let of_mac = of_mac.filter(|it| self.lacks_dns || !takes_address_of(it, host));
        let of_name = || self.by_name.get(label(host.hostname.as_str()));
        of_mac.or(self.by_address.get(&address).or_else(of_name).copied())
    }
}

/// Whether `entry` has just a MAC and the name of `host`, and is read before our file, whose line then wins.
fn only_names(entry: &str, host: &Host) -> bool {
    let is_name =
        |it| !decides(it) && label(it).eq_ignore_ascii_case(label(host.hostname.as_str()));
    let is_plain = fields(entry).count() == 2 && !entry.contains('*') && !entry.contains("id:");
    is_plain && fields(entry).any(is_name) && (entry.starts_with(OPTION) || is_of_ethers(entry))
}

/// Whether dnsmasq finds the address for `entry` in the hosts file. Except in /etc/ethers, it looks for the first label.
fn takes_address_of(entry: &str, host: &Host) -> bool {
    let mut names = fields(entry).map(|it| if is_of_ethers(entry) { it } else { label(it) });
    !fields(entry).any(|it| decides(it) || it.starts_with("tag:"))
        && names.any(|it| {
            host.names()
                .any(|name| it.eq_ignore_ascii_case(name.as_str()))
        })
}

fn is_of_ethers(entry: &str) -> bool {
    !entry.contains([',', '='])
}

fn decides(field: &str) -> bool {
    field == "ignore" || field.parse::<Ipv4Addr>().is_ok()
}

fn label(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

/// Whether a line with the same MAC and address takes nothing from `entry`. Of two with one address, dnsmasq skips the later
/// one. It reads options before all files, but another file may come after ours.
pub(crate) fn may_be_repeated(entry: &str, label: &str) -> bool {
    let others = fields(entry).filter(|it| !it.eq_ignore_ascii_case(label));
    entry.starts_with(OPTION) || (others.count() == 2 && !entry.contains('*'))
}

/// The beginning of an entry, as printable ASCII.
pub fn quoted(entry: &str) -> String {
    let printable = |c| if matches!(c, ' '..='~') { c } else { '?' };
    let shown = String::from_iter(value(entry).chars().take(SHOWN_MAX).map(printable));
    format!("`{shown}`")
}

fn value(entry: &str) -> &str {
    entry.strip_prefix(OPTION).unwrap_or(entry)
}

fn fields(entry: &str) -> impl Iterator<Item = &str> {
    let all = value(entry).split([',', ' ', '\t', '"']);
    all.filter(|it| !it.is_empty())
}

/// The usual client id is the MAC after the type of its network, which may also stand before a MAC, as in `01-`.
fn pattern(field: &str) -> Option<Pattern> {
    let of_id = field.strip_prefix("id:01:").or(field.strip_prefix("id:1:"));
    let text = of_id.or(field.rsplit('-').next())?;
    let Mac(bytes) = Mac::parse(&text.replace('*', "0"))?;
    let mut parts = text.split(':');
    Some(bytes.map(|byte| parts.next().filter(|it| *it != "*").map(|_| byte)))
}

/// Without a mask, dnsmasq takes that of the interface, and for a relayed network that of the class.
fn network(Range { start, mask }: Range, routes: &str) -> (u32, u32) {
    let routed = routes.lines().filter_map(|it| direct_prefix(it, start));
    let of_class = 8 * (start.to_bits().leading_ones().min(2) + 1);
    let mask = mask.map_or(
        u32::MAX << (32 - routed.max().unwrap_or(of_class)),
        Ipv4Addr::to_bits,
    );
    (start.to_bits() & mask, mask)
}

/// In [`DhcpSettings::text`], the beginning of a line with an option that is only named. Version 0.5 reads it, too.
const NAMED: &str = "limited-by=";

const NAMED_MAX: usize = 3;

const OPTION: &str = "dhcp-host=";

/// Each poll of a node carries the text.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// The characters of an entry that a warning quotes.
const SHOWN_MAX: usize = 120;
