//! Finds the IPv6 addresses of a router, and the DNS servers that it announces for IPv6, by dnsmasq or by OpenWrt's odhcpd.

use dnsmasq::Settings;
use proto::cluster::DhcpOptions;
use std::collections::{BTreeMap, BTreeSet};

use std::net::Ipv6Addr;
use std::path::Path;

/// What the receiver reports about IPv6, beside the settings of dnsmasq.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Ipv6Facts {
    /// Whether the machine forwards IPv6; `None` if that cannot be read.
    is_routed: Option<bool>,
    has_radvd: bool,
    /// One item for each line of `/proc/net/if_inet6`.
    addresses: Vec<Ipv6Addr>,
    /// The sections of `/etc/config/dhcp`; `None` without odhcpd.
    odhcpd: Option<BTreeMap<String, OdhcpdSection>>,
}

#[derive(Clone, Default, PartialEq, Eq, Debug)]
struct OdhcpdSection {
    announces: bool,
    serves_dhcpv6: bool,
    /// Whether it may pass on the announcements of another router.
    relays: bool,
    servers: Vec<Ipv6Addr>,
    omits_itself: bool,
}

impl Ipv6Facts {
    /// The same facts, without the addresses, for the machine whose files are below `root`. Blocks.
    pub(crate) fn of_machine(root: &Path) -> Self {
        let read = |path| publish::readable::text(&root.join(path)).ok();
        let forwarding = read("proc/sys/net/ipv6/conf/all/forwarding");
        let mut facts = Self::default();
        if root.join("etc/init.d/odhcpd").exists()
            && let Some(text) = read("etc/config/dhcp")
        {
            facts = Self::of_odhcpd(&text);
        }
        Self {
            is_routed: forwarding.map(|value| value.trim() != "0"),
            has_radvd: root.join("etc/radvd.conf").exists(),
            ..facts
        }
    }

    /// The facts in the text of /etc/config/dhcp.
    pub fn of_odhcpd(text: &str) -> Self {
        Self {
            odhcpd: Some(odhcpd_sections(text)),
            ..Self::default()
        }
    }

    /// Whether odhcpd is the DHCPv6 server of any network.
    pub fn odhcpd_serves_dhcpv6(&self) -> bool {
        let mut sections = self.odhcpd.iter().flat_map(BTreeMap::values);
        sections.any(|section| section.serves_dhcpv6)
    }

    /// The DNS servers of both families that devices get; `None` if dnsmasq serves no DHCP, or they are unknown.
    pub(crate) fn dhcp_options(&self, settings: &Settings) -> Option<DhcpOptions> {
        let servers = settings.dhcp_dns_servers()?;
        Some(DhcpOptions {
            dns_servers: servers.iter().map(ToString::to_string).collect(),
            ..self.options(settings)
        })
    }

    /// Adds the rest of a reply's line with the tag `ipv6`.
    pub(super) fn add(&mut self, line: &str) {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("forwarding", value) => self.is_routed = Some(value != "0"),
            ("radvd", _) => self.has_radvd = true,
            ("address", fields) => {
                let digits = fields.split(' ').next().unwrap_or_default();
                if let Ok(bits) = u128::from_str_radix(digits, 16) {
                    self.addresses.push(Ipv6Addr::from_bits(bits));
                }
            }
            ("odhcpd", setting) => {
                let sections = self.odhcpd.get_or_insert_default();
                if let Some((path, value)) = setting.split_once('=')
                    && let Some((name, option)) = path.rsplit_once('.')
                {
                    sections
                        .entry(name.to_owned())
                        .or_default()
                        .set(option, value);
                }
            }
            _ => {}
        }
    }

    /// All addresses of the router; empty if they are unknown or too many.
    pub(super) fn addresses(&self) -> Vec<String> {
        if self.addresses.len() > ADDRESSES_MAX {
            return Vec::new();
        }
        let distinct = BTreeSet::from_iter(&self.addresses);
        distinct.into_iter().map(ToString::to_string).collect()
    }

    /// The fields for IPv6 of a router whose dnsmasq has `settings`.
    fn options(&self, settings: &Settings) -> DhcpOptions {
        let sections = || self.odhcpd.iter().flat_map(BTreeMap::values);
        let mut servers = BTreeSet::from_iter(settings.ipv6_dns_servers());
        servers.extend(sections().flat_map(OdhcpdSection::announced));

        // Some program announces a router that forwards IPv6.
        let sees_announcer = self.odhcpd.is_some() || settings.has_ipv6_range();
        let is_explained = self
            .is_routed
            .is_some_and(|is_routed| sees_announcer || !is_routed);
        DhcpOptions {
            dns_servers: Vec::new(),
            ipv6_dns_servers: servers
                .iter()
                .take(SERVERS_MAX)
                .map(ToString::to_string)
                .collect(),
            is_ipv6_known: is_explained
                && servers.len() <= SERVERS_MAX
                && !self.has_radvd
                && !sections().any(|section| section.relays),
            uses_odhcpd: sections().any(|section| section.announces),
        }
    }
}

/// The sections of /etc/config/dhcp, by their numbers.
fn odhcpd_sections(text: &str) -> BTreeMap<String, OdhcpdSection> {
    let mut sections = BTreeMap::<String, OdhcpdSection>::new();
    let mut number = 0_usize;
    for line in text.replace('"', "'").lines() {
        let words = line
            .split_whitespace()
            .take_while(|word| !word.starts_with('#'));
        match Vec::from_iter(words).as_slice() {
            ["config", ..] => number += 1,
            ["option" | "list", option, values @ ..] => {
                let section = sections.entry(number.to_string()).or_default();
                section.set(option.trim_matches('\''), &values.join(" "));
            }
            _ => {}
        }
    }
    sections
}

impl OdhcpdSection {
    /// `value` is quoted as by `uci show`.
    fn set(&mut self, option: &str, value: &str) {
        let value = value.trim_matches('\'');
        self.serves_dhcpv6 |= matches!((option, value), ("dhcpv6", "server" | "hybrid"));
        match (option, value) {
            ("ra" | "dhcpv6", "server") => self.announces = true,
            ("ra" | "dhcpv6", "relay" | "hybrid") => self.relays = true,
            ("dns_service", "0" | "false") => self.omits_itself = true,
            ("dns", list) => {
                let words = list.split(['\'', ' ']);
                self.servers
                    .extend(words.filter_map(|word| word.parse::<Ipv6Addr>().ok()));
            }
            _ => {}
        }
    }

    fn announced(&self) -> &[Ipv6Addr] {
        if !self.announces {
            return &[];
        }
        if self.servers.is_empty() && !self.omits_itself {
            return &[Ipv6Addr::UNSPECIFIED];
        }
        &self.servers
    }
}

/// The most IPv6 DNS servers in the report of a router.
const SERVERS_MAX: usize = 32;

/// The most addresses in that report. The receiver sends one more, which shows that its list is cut.
const ADDRESSES_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn odhcpd_announces_its_list_or_else_the_router() {
        for (settings, expected) in [
            ("lan.ra='server'", "::"),
            ("lan.ra='disabled';lan.dns='fd00::9'", ""),
            (
                "lan.dhcpv6='server';lan.dns='10.0.0.9' 'fd00::53'",
                "fd00::53",
            ),
            ("lan.ra='server';lan.dns_service='0'", ""),
            ("lan.ra='server';guest.dns_service='0'", "::"),
        ] {
            let mut facts = Ipv6Facts::default();
            facts.add("forwarding 1");
            for setting in settings.split(';') {
                facts.add(&format!("odhcpd dhcp.{setting}"));
            }
            let options = facts.options(&Settings::default());
            assert_eq!(options.ipv6_dns_servers.join(" "), expected, "{settings}");
            assert!(options.is_ipv6_known);
        }
    }

    #[test]
    fn a_node_reads_the_sections_from_the_file() {
        let text = "config dhcp lan\n\toption dhcpv6 'server' # on\n\tlist dns fd00::1\n\tlist dns \"fd00::2\"\n\
            config dhcp wan\n\tlist dns fd00::3\n";
        let facts = Ipv6Facts::of_odhcpd(text);
        assert!(facts.odhcpd_serves_dhcpv6());
        let options = facts.options(&Settings::default());
        assert_eq!(options.ipv6_dns_servers, ["fd00::1", "fd00::2"]);
    }

    #[test]
    fn the_servers_of_an_unseen_announcer_are_unknown() {
        let range = "dhcp-range=::,constructor:eth0";
        for (lines, dnsmasq, is_known) in [
            ("", range, false),
            ("forwarding 0", "", true),
            ("forwarding 1", "", false),
            ("forwarding 1", range, true),
            ("forwarding 1\nradvd", range, false),
            ("forwarding 1\nodhcpd dhcp.lan.ra='relay'", "", false),
        ] {
            let mut facts = Ipv6Facts::default();
            lines.lines().for_each(|line| facts.add(line));
            let options = facts.options(&Settings::of_file(dnsmasq));
            assert_eq!(options.is_ipv6_known, is_known, "{lines}");
        }
    }
}
