//! What the settings of a dnsmasq say about reservations: its networks, and its own entries (dnsmasq(8), `--dhcp-host`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use hosts::Host;

use crate::file::Mac;
use crate::route::direct_prefix;

/// The settings of one DHCP server. The default has no network and no entry.
#[derive(Clone, Default, Debug)]
pub struct DhcpSettings<'a> {
    /// The first address and the mask of each, with the option that may keep a device from being served there.
    networks: BTreeMap<(u32, u32), Option<&'a str>>,
    lease_file: Option<&'a str>,
    entries: Vec<&'a str>,
    /// The first entry with each pattern, and with each address.
    by_mac: BTreeMap<Pattern, &'a str>,
    by_address: BTreeMap<Ipv4Addr, &'a str>,
    /// Among the entries without a MAC that decide an address: the first with each name, and the first with a client id.
    by_name: BTreeMap<String, &'a str>,
    of_client_id: Option<&'a str>,
    /// The first `dhcp-ignore` that can apply to a device with a reservation, `dhcp-lease-max` or `leasefile-ro`.
    ignoring: Option<&'a str>,
    /// With `port=0`, dnsmasq reads no hosts file.
    lacks_dns: bool,
    /// The places of the wildcards in the patterns, the fewest first.
    wildcards: BTreeSet<(usize, [bool; 6])>,
}

/// A MAC, in which `None` is a wildcard.
type Pattern = [Option<u8>; 6];

impl<'a> DhcpSettings<'a> {
    /// `text` has the options `dhcp-range`, `dhcp-leasefile`, `dhcp-ignore`, `dhcp-lease-max`, `leasefile-ro`, `port`,
    /// `dhcp-host` and [`INTERFACE_OPTIONS`], and then the lines of other files with reservations.
    /// `routes` is `/proc/net/route`, for the interface and the mask of a range.
    pub fn parse(text: &'a str, routes: &str) -> Self {
        let mut all = Self::default();
        let lines = text.lines().filter_map(|it| it.split('#').next());
        let lines = lines.map(str::trim).filter(|it| !it.is_empty());
        let is_of_interfaces = |line: &&str| INTERFACE_OPTIONS.contains(&key(line));
        let (of_interfaces, lines): (Vec<_>, Vec<_>) = lines.partition(is_of_interfaces);
        let mut last = None;
        for line in lines {
            match line.split_once('=') {
                Some(("dhcp-range", range)) => {
                    last = network(range, routes);
                    if let Some(network) = last {
                        let condition = condition(line, network.0, routes, &of_interfaces);
                        let first = all.networks.entry(network).or_insert(condition);
                        *first = condition.and(*first);
                    }
                }
                Some((CONDITION, option)) => all.networks.extend(last.map(|it| (it, Some(option)))),
                Some(("dhcp-leasefile", path)) => all.lease_file = Some(path),
                _ => all.add(line),
            }
        }
        all
    }

    fn add(&mut self, entry: &'a str) {
        self.entries.push(entry);
        self.lacks_dns |= entry == "port=0";
        if let Some(tags) = entry.strip_prefix("dhcp-ignore=") {
            // All its tags must match, and a device with a reservation has the tag `known`.
            let spares = |it: &str| matches!(it.trim_start_matches("tag:"), "!known" | "#known");
            self.ignoring = self
                .ignoring
                .or((!fields(tags).any(spares)).then_some(entry));
        }
        // The limit may be reached. Without a lease file, another device may have the address.
        if entry.starts_with("dhcp-lease-max=") || entry == "leasefile-ro" {
            self.ignoring.get_or_insert(entry);
        }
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
            let is_time = |it: &str| {
                let number = it.strip_suffix(['s', 'm', 'h', 'd', 'w']).unwrap_or(it);
                it == "infinite" || number.parse::<u32>().is_ok()
            };
            for field in fields(entry).filter(|it| !decides(it) && !is_time(it)) {
                if field.starts_with("id:") && field != "id:*" {
                    self.of_client_id.get_or_insert(entry);
                }
                self.by_name
                    .entry(label(field).to_ascii_lowercase())
                    .or_insert(entry);
            }
        }
    }

    /// The text for another node, which needs no routes to parse it. It ends before `TEXT_BYTES_MAX`.
    pub fn text(&self) -> String {
        let ranges = self.networks.iter().map(|(&(first, mask), condition)| {
            let [first, mask] = [first, mask].map(Ipv4Addr::from_bits);
            let condition = condition.map(|it| format!("{CONDITION}={it}\n"));
            format!("dhcp-range={first},static,{mask}\n") + &condition.unwrap_or_default()
        });
        let file = self.lease_file.map(|it| format!("dhcp-leasefile={it}\n"));
        let entries = self.entries.iter().map(|it| format!("{it}\n"));
        let mut bytes = 0;
        let fits = |line: &String| {
            bytes += line.len();
            bytes <= TEXT_BYTES_MAX
        };
        ranges.chain(file).chain(entries).take_while(fits).collect()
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
        address.is_loopback() || self.networks.keys().any(is_edge)
    }

    pub(crate) fn is_outside(&self, address: Ipv4Addr) -> bool {
        self.serves() && self.conditions(address).next().is_none()
    }

    /// One for each network that has `address`.
    fn conditions(&self, address: Ipv4Addr) -> impl Iterator<Item = Option<&'a str>> {
        let networks = self.networks.iter();
        let networks =
            networks.filter(move |((first, mask), _)| address.to_bits() & mask == *first);
        networks.map(|(_, condition)| *condition)
    }

    /// The option that can keep `address` from `mac`, depending on a tag, an interface, a client id or other leases.
    pub(crate) fn doubt(&self, mac: Mac, address: Ipv4Addr) -> Option<&'a str> {
        let own = self.same_entry(mac, address);
        let tagged = own.filter(|it| fields(it).any(|it| it.starts_with("tag:")));
        let of_network = self.conditions(address).min().flatten();
        of_network
            .or(tagged)
            .or(self.of_client_id)
            .or(self.ignoring)
    }

    pub(crate) const fn lease_file(&self) -> Option<&'a str> {
        self.lease_file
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

/// Whether this value of `dhcp-range` gives IPv4 addresses: a range for IPv6 or for a proxy does not.
pub fn gives_addresses(range: &str) -> bool {
    network(range, "").is_some()
}

fn key(line: &str) -> &str {
    line.split_once('=').unwrap_or_default().0
}

/// The option that limits the `range` of `network` to some devices, or keeps DHCP from the interfaces of that network.
fn condition<'a>(
    range: &'a str,
    network: u32,
    routes: &str,
    options: &[&'a str],
) -> Option<&'a str> {
    let values = |line: &'a str| fields(line.split_once('=').unwrap_or_default().1);
    let routes = routes
        .lines()
        .filter(|it| direct_prefix(it, network.into()).is_some());
    let interfaces = Vec::from_iter(routes.filter_map(|it| it.split_ascii_whitespace().next()));
    // dnsmasq sets these tags itself.
    let is_set = |tag| tag == "known" || interfaces.contains(&tag);
    if !values(range)
        .filter_map(|it| it.strip_prefix("tag:"))
        .all(is_set)
    {
        return Some(range);
    }
    let exclusion = |interface: &&str| {
        let matches = |it: &str| {
            it.strip_suffix('*')
                .map_or(it == *interface, |it| interface.starts_with(it))
        };
        let has_it = |line: &&'a str| values(line).any(matches);
        let of = |is_list| {
            options
                .iter()
                .copied()
                .filter(move |it| (key(it) == "interface") == is_list)
        };
        let unlisted = of(true).next().filter(|_| !of(true).any(|it| has_it(&it)));
        of(false).find(has_it).or(unlisted)
    };
    interfaces.iter().map(exclusion).min().flatten()
}

/// Without a mask, dnsmasq takes that of the interface, and for a relayed network that of the class.
fn network(range: &str, routes: &str) -> Option<(u32, u32)> {
    let mut addresses = fields(range).filter_map(|it| it.parse::<Ipv4Addr>().ok());
    let start = addresses.next()?;
    let written = addresses.map(Ipv4Addr::to_bits).find(|it| it >> 24 == 255);
    let routed = routes.lines().filter_map(|it| direct_prefix(it, start));
    let of_class = 8 * (start.to_bits().leading_ones().min(2) + 1);
    let mask = written.unwrap_or(u32::MAX << (32 - routed.max().unwrap_or(of_class)));
    (!fields(range).any(|it| it == "proxy")).then_some((start.to_bits() & mask, mask))
}

/// The options that choose the interfaces for DHCP.
pub const INTERFACE_OPTIONS: [&str; 4] = [
    "interface",
    "except-interface",
    "no-dhcp-interface",
    "no-dhcpv4-interface",
];

/// In [`DhcpSettings::text`], the key of the option that limits the range before it.
const CONDITION: &str = "limited-by";

const OPTION: &str = "dhcp-host=";

/// Each poll of a node carries the text.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// The characters of an entry that a warning quotes.
const SHOWN_MAX: usize = 120;
