//! What the settings of a dnsmasq say about reservations: its networks, and its own entries (dnsmasq(8), `--dhcp-host`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use dnsmasq::{
    HostEntry, Key, Line, MacPattern, PathOption, Range, Value, Word, may_defeat_reservations,
};
use hosts::{Host, Mac};
use ipnet::Ipv4Net;

use crate::lines::label;
use crate::pair::report::is_compared;
use crate::route::direct_prefix;

/// The settings of one DHCP server. The default has no network and no entry.
#[derive(Clone, Default, Debug)]
pub struct DhcpSettings<'a> {
    networks: BTreeSet<Ipv4Net>,
    ranges: Vec<Range>,
    lease_file: Option<&'a str>,
    entries: Vec<&'a str>,
    /// The first entry with each pattern, and with each address.
    by_mac: BTreeMap<MacPattern, &'a str>,
    by_address: BTreeMap<Ipv4Addr, &'a str>,
    /// The first entry with each name, among those without a MAC that decide an address.
    by_name: BTreeMap<String, &'a str>,
    /// The first options that may defeat a reservation. They are only named.
    uninterpreted: Vec<&'a str>,
    /// The options by which two servers of one network are compared.
    compared: Vec<&'a str>,
    is_openwrt: bool,
    odhcpd_serves_dhcpv6: bool,
    /// With `port=0`, dnsmasq reads no hosts file.
    lacks_dns: bool,
    /// The places of the wildcards in the patterns, the fewest first.
    wildcards: BTreeSet<(usize, [bool; 6])>,
}

impl<'a> DhcpSettings<'a> {
    /// `text` has [`dnsmasq::Settings::dhcp_lines`] and then the lines of files with reservations, or it is [`Self::text`].
    /// `routes` is `/proc/net/route`, for the mask of a range.
    pub fn parse(text: &'a str, routes: &str) -> Self {
        let mut all = Self::default();
        for line in text.lines().map(str::trim) {
            let Some(Line { name, value, .. }) = Line::parse(line) else {
                continue;
            };
            let named = match line.strip_prefix(NAMED) {
                Some(option) => Some(option),
                None => may_defeat_reservations(&name, &value).then_some(line),
            };
            let is_new =
                |it: &&str| all.uninterpreted.len() < NAMED_MAX && !all.uninterpreted.contains(it);
            all.uninterpreted.extend(named.filter(is_new));
            if is_compared(&name, &value) {
                all.compared.push(line);
            }
            let key = Key::of(&name);
            match Value::parse(key, &value) {
                Value::Range(range) => {
                    all.networks.extend(network(range, routes));
                    all.ranges.push(range);
                }
                Value::Path {
                    option: PathOption::LeaseFile,
                    ..
                } => all.lease_file = line.split_once('=').map(|(_, path)| path),
                Value::Port(port) => all.lacks_dns = port == 0,
                _ if line == ODHCPD => all.odhcpd_serves_dhcpv6 = true,
                _ if key == Key::DhcpHost => all.add(line),
                // A line of a file with reservations.
                _ if value.is_empty() && name.contains([',', ' ', '\t']) => {
                    all.add(line.split('#').next().unwrap_or_default().trim_end());
                }
                _ => {}
            }
        }
        all
    }

    /// On OpenWrt, the reservations repeat no option that they could not replace, because dnsmasq logs an error for
    /// each repetition at each reload.
    #[must_use]
    pub const fn on_openwrt(mut self, is_openwrt: bool) -> Self {
        self.is_openwrt = is_openwrt;
        self
    }

    /// Beside the DHCPv6 of odhcpd, no reservation replaces an option: odhcpd reads that static lease, too.
    #[must_use]
    pub const fn beside_odhcpd(mut self, serves_dhcpv6: bool) -> Self {
        self.odhcpd_serves_dhcpv6 = serves_dhcpv6;
        self
    }

    /// Whether odhcpd derives IPv6 addresses and names from the server's own entries, so that they must not be deleted.
    pub const fn is_beside_odhcpd(&self) -> bool {
        self.odhcpd_serves_dhcpv6
    }

    /// Whether `entry` is an option of OpenWrt that no reservation replaces. One replaces only one MAC, one address
    /// and the short `name`.
    pub(crate) fn stays_on_openwrt(&self, entry: &str, name: &str) -> bool {
        let entry = HostEntry(entry);
        let others = entry
            .fields()
            .filter(|field| !label(field).eq_ignore_ascii_case(name));
        let has_more = others.count() > 2 || entry.has_wildcard() || entry.has_client_id();
        entry.is_option() && (self.odhcpd_serves_dhcpv6 || (self.is_openwrt && has_more))
    }

    fn add(&mut self, entry: &'a str) {
        self.entries.push(entry);
        let parsed = HostEntry(entry);
        for pattern in parsed.macs() {
            self.by_mac.entry(pattern).or_insert(entry);
            let places = pattern.map(|it| it.is_none());
            let count = places.iter().filter(|it| **it).count();
            self.wildcards.insert((count, places));
        }
        if let Some(address) = parsed.address() {
            self.by_address.entry(address).or_insert(entry);
        }
        if parsed.decides_address() && parsed.macs().next().is_none() {
            for name in parsed
                .fields()
                .filter(|field| Word::of(field) == Word::Name)
            {
                self.by_name
                    .entry(label(name).to_ascii_lowercase())
                    .or_insert(entry);
            }
        }
    }

    /// The text for another node, which needs no routes to parse it. It ends before `TEXT_BYTES_MAX`.
    pub fn text(&self) -> String {
        let ranges = self.networks.iter().map(|network| {
            format!(
                "dhcp-range={},static,{}\n",
                network.network(),
                network.netmask()
            )
        });
        let named = self
            .uninterpreted
            .iter()
            .map(|option| format!("{NAMED}{option}\n"));
        let file = self.lease_file.map(|it| format!("dhcp-leasefile={it}\n"));
        let port = self.lacks_dns.then(|| "port=0\n".to_owned());
        let odhcpd = self.odhcpd_serves_dhcpv6.then(|| format!("{ODHCPD}\n"));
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
            .chain(odhcpd)
            .chain(entries)
            .take_while(fits)
            .collect()
    }

    /// Its ranges of IPv4 addresses.
    pub fn ranges(&self) -> &[Range] {
        &self.ranges
    }

    pub(crate) fn networks(&self) -> impl Iterator<Item = Ipv4Net> {
        self.networks.iter().copied()
    }

    pub(crate) fn compared_options(&self) -> &[&'a str] {
        &self.compared
    }

    /// The addresses in its entries.
    pub(crate) fn reserved_addresses(&self) -> impl Iterator<Item = Ipv4Addr> {
        self.by_address.keys().copied()
    }

    /// The short names in its entries, each with the address of its entry.
    pub fn reserved_names(&self) -> Vec<(&'a str, Option<Ipv4Addr>)> {
        let mut names = Vec::new();
        for entry in self.entries.iter().copied().map(HostEntry) {
            for name in entry.fields().filter(|field| Word::of(field) == Word::Name) {
                names.push((label(name), entry.address()));
            }
        }
        names
    }

    /// Whether it gives IPv4 addresses.
    pub fn serves(&self) -> bool {
        !self.networks.is_empty()
    }

    /// Whether `address` is a loopback address, or the first or last one of a network.
    pub fn is_of_no_device(&self, address: Ipv4Addr) -> bool {
        let is_edge = |network: &Ipv4Net| {
            network.prefix_len() < 31 && [network.network(), network.broadcast()].contains(&address)
        };
        address.is_loopback() || self.networks.iter().any(is_edge)
    }

    /// Whether it serves DHCP, and no network with `address`.
    pub fn is_outside(&self, address: Ipv4Addr) -> bool {
        self.serves() && self.network_of(address).is_none()
    }

    pub(crate) fn network_of(&self, address: Ipv4Addr) -> Option<Ipv4Net> {
        self.networks
            .iter()
            .copied()
            .find(|network| network.contains(&address))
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
        let matches = |pattern: MacPattern| {
            (pattern.iter().zip(mac.octets())).all(|(a, b)| a.is_none_or(|a| a == b))
        };
        self.by_address.get(&address).copied().filter(|entry| {
            let entry = HostEntry(entry);
            entry.macs().any(matches) && !entry.has(Word::Ignore)
        })
    }

    /// The entry that dnsmasq takes for `mac`, unless a line for `host` replaces it without a loss.
    pub(crate) fn of_mac(&self, mac: Mac, host: &Host) -> Option<&'a str> {
        let found = self.wildcards.iter().find_map(|(_, places)| {
            let mut bytes = mac.octets().into_iter();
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
    let entry = HostEntry(entry);
    let name = label(host.hostname.as_str());
    let has_name = entry
        .fields()
        .any(|field| label(field).eq_ignore_ascii_case(name));
    let is_plain = entry.fields().count() == 2 && !entry.has_wildcard() && !entry.has_client_id();
    is_plain && has_name && !entry.decides_address() && (entry.is_option() || entry.is_of_ethers())
}

/// Whether dnsmasq finds the address for `entry` in the hosts file. Except in /etc/ethers, it looks for the first label.
fn takes_address_of(entry: &str, host: &Host) -> bool {
    let entry = HostEntry(entry);
    if entry.decides_address() || entry.has(Word::Condition) {
        return false;
    }
    entry.fields().any(|field| {
        let wanted = if entry.is_of_ethers() {
            field
        } else {
            label(field)
        };
        host.names()
            .any(|name| wanted.eq_ignore_ascii_case(name.as_str()))
    })
}

/// Whether a line with the same MAC and address takes nothing from `entry`. Of two with one address, dnsmasq skips the later
/// one. It reads options before all files, but another file may come after ours.
pub(crate) fn may_be_repeated(entry: &str, label: &str) -> bool {
    let entry = HostEntry(entry);
    let others = entry
        .fields()
        .filter(|field| !field.eq_ignore_ascii_case(label));
    entry.is_option() || (others.count() == 2 && !entry.has_wildcard())
}

/// The beginning of an entry, as printable ASCII.
pub fn quoted(entry: &str) -> String {
    let printable = |c| if matches!(c, ' '..='~') { c } else { '?' };
    let shown = String::from_iter(
        HostEntry(entry)
            .value()
            .chars()
            .take(SHOWN_MAX)
            .map(printable),
    );
    format!("`{shown}`")
}

/// Without a mask, dnsmasq takes that of the interface, and for a relayed network that of the class.
/// `None` for a mask with gaps, which no interface has.
fn network(Range { start, mask, .. }: Range, routes: &str) -> Option<Ipv4Net> {
    let network = match mask {
        Some(mask) => Ipv4Net::with_netmask(start, mask),
        None => {
            let routed = routes.lines().filter_map(|line| direct_prefix(line, start));
            let of_class = match start.octets() {
                [0..128, ..] => 8,
                [128..192, ..] => 16,
                _ => 24,
            };
            Ipv4Net::new(start, routed.max().unwrap_or(of_class))
        }
    };
    Some(network.ok()?.trunc())
}

/// In [`DhcpSettings::text`], the beginning of a line with an option that is only named.
const NAMED: &str = "limited-by=";

/// In [`DhcpSettings::text`], the line for the DHCPv6 of odhcpd.
const ODHCPD: &str = "beside=odhcpd";

const NAMED_MAX: usize = 3;

/// Each poll of a node carries the text.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// The characters of an entry that a warning quotes.
const SHOWN_MAX: usize = 120;
