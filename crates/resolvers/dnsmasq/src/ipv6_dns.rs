//! The DNS servers that dnsmasq announces in router advertisements and by DHCPv6.

use crate::{Key, Settings};
use std::net::Ipv6Addr;

impl Settings {
    /// Whether a `dhcp-range` is for IPv6.
    pub fn has_ipv6_range(&self) -> bool {
        let is_for_ipv6 = |range: &str| {
            range
                .split(',')
                .any(|word| word.trim().parse::<Ipv6Addr>().is_ok())
        };
        self.values(Key::DhcpRange).any(is_for_ipv6)
    }

    /// The IPv6 DNS servers that any device gets; `::` stands for dnsmasq itself. Empty without a `dhcp-range` for IPv6.
    pub fn ipv6_dns_servers(&self) -> Vec<Ipv6Addr> {
        if !self.has_ipv6_range() {
            return Vec::new();
        }

        let options = self.values(Key::DhcpOption);
        let lists: Vec<_> = options.filter_map(listed_servers).collect();
        if lists.is_empty() {
            return vec![Ipv6Addr::UNSPECIFIED];
        }
        lists.concat()
    }
}

/// The addresses in the value of a `dhcp-option`; `None` for another option.
fn listed_servers(value: &str) -> Option<Vec<Ipv6Addr>> {
    let mut words = value.split(',').map(str::trim);
    words.find(|word| matches!(*word, "option6:dns-server" | "option6:23"))?;
    let servers = words.filter_map(|word| match word.trim_matches(['[', ']']) {
        // dnsmasq replaces these with its own unique local or link-local address.
        "fd00::" | "fe80::" => Some(Ipv6Addr::UNSPECIFIED),
        address => address.parse().ok(),
    });
    Some(servers.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dnsmasq_announces_itself_for_ipv6_unless_an_option_replaces_it() {
        for (option, expected) in [
            ("6,10.0.0.53", "[::]"),
            ("option6:dns-server", "[]"),
            ("tag:lan,option6:23,[fd00::53],[fe80::]", "[fd00::53, ::]"),
        ] {
            let file = format!("dhcp-range=::,constructor:eth0,ra-names\ndhcp-option={option}");
            let servers = Settings::of_file(&file).ipv6_dns_servers();
            assert_eq!(format!("{servers:?}"), expected);
        }
        let only_ipv4 = Settings::of_file("dhcp-range=10.0.0.9,10.0.0.99");
        assert!(only_ipv4.ipv6_dns_servers().is_empty());
    }
}
