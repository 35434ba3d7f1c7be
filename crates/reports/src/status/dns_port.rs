//! The DNS port of a node.

use super::{NodeStatus, some};
use proto::cluster as pb;
use serde::Serialize;
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// The settings and the state of a node's built-in DNS server.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct DnsPort {
    /// The zones, in order; the root is `.`.
    pub zones: Vec<String>,
    /// The configured addresses, `IP:PORT`.
    pub addresses: Vec<String>,
    /// The addresses that are open.
    pub listening: Vec<String>,
    /// Why an address is not open.
    pub problem: Option<String>,
    /// Whether the node writes a servers file, with which records outside the zones reach dnsmasq, too.
    pub has_servers_file: bool,
    /// Whether the resolver of the node passes private addresses only for `permitted_domains`.
    pub has_rebind_protection: bool,
    /// The domains that the rebind protection lets pass.
    pub permitted_domains: Vec<String>,
}

impl DnsPort {
    /// The ports that are open at every address of the machine, and so at a virtual IP.
    pub fn ports_at_all_addresses(&self) -> impl Iterator<Item = u16> {
        self.listening.iter().filter_map(|text| {
            let address = text.parse::<SocketAddr>().ok()?;
            address.ip().is_unspecified().then_some(address.port())
        })
    }
}

impl From<pb::DnsPort> for DnsPort {
    fn from(message: pb::DnsPort) -> Self {
        Self {
            zones: message.zones,
            addresses: message.addresses,
            listening: message.listening,
            problem: some(message.problem),
            has_servers_file: message.has_servers_file,
            has_rebind_protection: message.has_rebind_protection,
            permitted_domains: message.permitted_domains,
        }
    }
}

/// The warning for nodes whose ports have different zones: a client that tries the next node would be refused. The
/// zones do not matter for a port whose only client also gets the names outside them, by a servers file or as local data.
pub(super) fn different_zones(nodes: &[NodeStatus]) -> Option<String> {
    let mut by_zones = BTreeMap::<_, Vec<_>>::new();
    for node in nodes.iter().filter(|node| node.reachable) {
        let is_loopback = |text: &String| {
            text.parse()
                .is_ok_and(|it: SocketAddr| it.ip().is_loopback())
        };
        let has_local_data = node.resolver.iter().any(|check| check.is_unbound);
        if let Some(port) = &node.dns
            && !((port.has_servers_file || has_local_data)
                && port.addresses.iter().all(is_loopback))
        {
            by_zones.entry(&port.zones).or_default().push(&*node.name);
        }
    }
    let groups = by_zones
        .iter()
        .map(|(zones, names)| match zones.is_empty() {
            true => format!("none on {}", names.join(", ")),
            false => format!("{} on {}", zones.join(" "), names.join(", ")),
        });
    let groups: Vec<_> = groups.collect();
    (groups.len() > 1).then(|| {
        format!(
            "the DNS zones differ ({}): run `router-hosts dns connect --apply` on these nodes, with `--zone` for \
             each zone that they still lack",
            groups.join("; ")
        )
    })
}

/// The warnings for nodes that do not listen at a virtual IP although another of its machines does, as after a replacement.
pub(super) fn closed_at_vip(nodes: &[NodeStatus]) -> impl Iterator<Item = String> {
    let mut open = BTreeMap::new();
    for node in nodes {
        if let Some(dns) = node.dns.as_ref().filter(|dns| !dns.zones.is_empty())
            && let Some(port) = dns.ports_at_all_addresses().min()
        {
            let known = node.vips.iter().filter(|vip| !vip.address.is_empty());
            open.extend(known.map(|vip| (&vip.address, (port, &dns.zones))));
        }
    }

    nodes.iter().filter_map(move |node| {
        let (ip, (port, zones)) = node
            .vips
            .iter()
            .find_map(|vip| open.get_key_value(&vip.address))?;
        // A port that cannot be opened is a problem of its own.
        if let Some(dns) = &node.dns
            && (dns.problem.is_some() || dns.ports_at_all_addresses().any(|open| open == *port))
        {
            return None;
        }
        Some(format!(
            "dynamic updates to {ip}:{port} fail while {} holds that address. If a program sends any, run \
             `router-hosts dns connect --apply --zone {} --listen 0.0.0.0:{port}` there",
            node.name,
            zones.join(" --zone ")
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_gets_a_warning_if_only_others_listen_at_its_virtual_ip() {
        let node = |address: &str| {
            let vip = pb::VirtualAddress {
                address: "10.0.0.53".into(),
                ..pb::VirtualAddress::default()
            };
            NodeStatus {
                dns: Some(DnsPort {
                    zones: vec!["lan".into()],
                    listening: vec![address.into()],
                    ..DnsPort::default()
                }),
                vips: vec![vip.into()],
                ..NodeStatus::default()
            }
        };
        for (addresses, warnings) in [
            (["0.0.0.0:5300", "0.0.0.0:5300"], 0),
            (["10.0.0.1:5300", "127.0.0.1:5300"], 0),
            (["0.0.0.0:5300", "127.0.0.1:5300"], 1),
        ] {
            assert_eq!(closed_at_vip(&addresses.map(node)).count(), warnings);
        }
    }

    #[test]
    fn the_zones_matter_to_a_resolver_that_gets_only_them_or_to_other_machines() {
        for (has_servers_file, is_unbound, address, warns) in [
            (true, false, "127.0.0.1:5300", false),
            (true, false, "0.0.0.0:5300", true),
            (false, true, "127.0.0.1:5300", false),
            (false, true, "0.0.0.0:5300", true),
            (false, false, "127.0.0.1:5300", true),
        ] {
            let check = || pb::ResolverCheck {
                is_unbound,
                ..pb::ResolverCheck::default()
            };
            let node = |zone: &str| NodeStatus {
                reachable: true,
                resolver: Some(check().into()),
                dns: Some(DnsPort {
                    zones: vec![zone.into()],
                    addresses: vec![address.into()],
                    has_servers_file,
                    ..DnsPort::default()
                }),
                ..NodeStatus::default()
            };
            let warning = different_zones(&["lan", "home"].map(node));
            assert_eq!(warning.is_some(), warns, "{address}");
        }
    }
}
