//! Names and addresses that the DHCP servers of a firewall give: static mappings of ISC DHCP and Kea, and reservations of
//! Dnsmasq.

use hosts::sort;
use std::collections::BTreeMap;
use std::net::IpAddr;

use roxmltree::Node;

use super::elements::{child, is_set, items, joined, text};
use super::{Reader, Service};
use entries::readers::known::Known;
use entries::readers::records::WhyLeftOut;
use entries::readers::records::reservations::{Reservation, SERVER_OFF};

impl Reader<'_> {
    /// Adds the static mappings of the DHCP servers, if a DNS server answers for their names. `service` is the one that is
    /// set to do so, and `running` any that runs.
    pub(super) fn mappings(&mut self, service: Option<Service>, running: Option<Service>) {
        let system = child(self.config, "system").map_or("", |system| text(system, "domain"));
        let has_kea = text(self.config, "dhcpbackend") != "isc";
        let ports = child(self.config, "interfaces");
        let ports = ports.iter().flat_map(Node::children);
        let disabled = ports.filter(|port| !is_set(*port, "enable"));
        let disabled = sort::set(disabled.map(|port| port.tag_name().name()));
        for (server, address, kea) in [("dhcpd", "ipaddr", "kea"), ("dhcpdv6", "ipaddrv6", "kea6")]
        {
            let kea = child(self.config, kea);
            let is_on = |name| kea.is_some_and(|kea| is_set(kea, name));
            let (at_start, with_lease) = (is_on("earlydnsreg"), is_on("dnsreg"));
            let interfaces = child(self.config, server);
            for interface in interfaces.iter().flat_map(Node::children) {
                let domain = [text(interface, "domain"), system];
                let is_enabled = is_set(interface, "enable");
                let is_on = is_enabled && !disabled.contains(interface.tag_name().name());
                let at_start = policy(interface, "earlydnsregpolicy").unwrap_or(at_start);
                let with_lease = policy(interface, "dnsregpolicy").unwrap_or(with_lease);
                for mapping in interface
                    .children()
                    .filter(|node| node.has_tag_name("staticmap"))
                {
                    let at_start = policy(mapping, "earlydnsregpolicy").unwrap_or(at_start);
                    let by_kea = has_kea && (at_start || with_lease && is_enabled);
                    let service = service.filter(|_| is_enabled);
                    let service = service.or(running.filter(|_| by_kea));
                    self.mapping(mapping, address, domain, service, is_on);
                }
            }
        }
        let kea = child(self.config, "OPNsense").and_then(|node| child(node, "Kea"));
        for server in ["dhcp4", "dhcp6"] {
            let Some(server) = kea.and_then(|kea| child(kea, server)) else {
                continue;
            };
            let is_enabled =
                child(server, "general").is_some_and(|general| is_set(general, "enabled"));
            let subnets = child(server, "subnets");
            let subnets = subnets
                .iter()
                .flat_map(Node::children)
                .filter_map(|subnet| {
                    let options = child(subnet, "option_data")?;
                    Some((subnet.attribute("uuid")?, text(options, "domain_name")))
                });
            let domains = sort::map(subnets);
            for mapping in child(server, "reservations")
                .iter()
                .flat_map(Node::children)
            {
                let subnet = domains.get(text(mapping, "subnet")).copied();
                let domain = [subnet.unwrap_or_default(), system];
                self.mapping(
                    mapping,
                    "ip_address",
                    domain,
                    service.filter(|_| is_enabled),
                    is_enabled,
                );
            }
        }
    }

    fn mapping(
        &mut self,
        node: Node<'_, '_>,
        address: &str,
        domains: [&str; 2],
        service: Option<Service>,
        is_on: bool,
    ) {
        let (address, name) = (text(node, address), text(node, "hostname"));
        if address.is_empty() || self.records.is_rejected() {
            return;
        }
        let domains = [text(node, "domain")].into_iter().chain(domains);
        let domain = domains.into_iter().find(|domain| !domain.is_empty());
        let mut names = vec![joined(name, domain.unwrap_or_default())];
        // An override may have a name for the address.
        if is_on || service.is_some() {
            let full = names.first().filter(|_| !name.is_empty());
            self.reserve(node, address, full.map(String::as_str), is_on);
        }
        match service {
            _ if name.is_empty() => {}
            None => self.leave_out(node, WhyLeftOut::Unregistered),
            Some(service) => {
                names.extend(service.has_short_names.then(|| name.to_owned()));
                self.add(node, address, &names);
            }
        }
    }

    /// Adds the reservation of an element; false if it names no device. `is_on`: whether its DHCP server runs.
    pub(super) fn reserve(
        &mut self,
        node: Node<'_, '_>,
        addresses: &str,
        name: Option<&str>,
        is_on: bool,
    ) -> bool {
        let macs = ["mac", "hw_address", "hwaddr"].map(|key| text(node, key));
        let ids = ["cid", "client_id", "duid"].map(|key| text(node, key));
        if macs.iter().chain(&ids).all(|value| value.is_empty()) {
            return false;
        }
        let has_value =
            |it: Node<'_, '_>| !matches!(it.text().map(str::trim), None | Some("" | "0"));
        let is_option = |it: Node<'_, '_>| {
            it.is_element()
                && !NO_OPTIONS.has(it.tag_name().name())
                && it.descendants().any(has_value)
        };
        let words = macs.into_iter().chain([addresses]).chain(name);
        let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
        self.records.reservation(&Reservation {
            line: self.line(node),
            text: &words.join(" "),
            addresses: items(addresses).collect(),
            name,
            macs: macs
                .into_iter()
                .flat_map(items)
                .map(str::to_owned)
                .collect(),
            has_suffix: false,
            has_options: node.children().any(is_option),
            inactive: match text(node, "ignore") {
                "1" => Some("the DHCP server ignores the device"),
                _ => (!is_on).then_some(SERVER_OFF),
            },
        });
        true
    }
}

/// The elements of a reservation that are read, or that the device does not get.
static NO_OPTIONS: Known = Known::new(
    "aliases cnames comments ddns* descr description domain earlydnsregpolicy host hostname hw_address hwaddr ignore ip
    ip_address ipaddr ipaddrv6 local mac subnet",
);

/// Whether Kea in `pfSense` registers names; `None` if the setting above this one decides.
fn policy(node: Node<'_, '_>, name: &str) -> Option<bool> {
    match text(node, name) {
        "enable" => Some(true),
        "disable" => Some(false),
        _ => None,
    }
}

/// The domains with which Dnsmasq in `OPNsense` completes the names of its reservations.
#[derive(Default)]
pub(super) struct LeaseDomains<'a> {
    /// Whether it serves DHCP.
    pub(super) has_ranges: bool,
    default: &'a str,
    /// The last address and the domain of each range, by its first address.
    ranges: BTreeMap<IpAddr, (IpAddr, &'a str)>,
}

impl<'a> LeaseDomains<'a> {
    pub(super) fn of(config: Node<'a, 'a>) -> Self {
        let Some(dnsmasq) = child(config, "dnsmasq") else {
            return Self::default();
        };
        let dhcp = child(dnsmasq, "dhcp");
        let setting = |name| dhcp.map_or("", |dhcp| text(dhcp, name));
        let default = match setting("domain") {
            _ if setting("fqdn") == "0" => "",
            "" => child(config, "system").map_or("", |system| text(system, "domain")),
            domain => domain,
        };
        let ranges = dnsmasq
            .children()
            .filter(|node| node.has_tag_name("dhcp_ranges"));
        let has_ranges = ranges.clone().next().is_some();
        let ranges = ranges.filter_map(|range| {
            let address = |name| text(range, name).parse::<IpAddr>().ok();
            let domain = Some(text(range, "domain")).filter(|domain| !domain.is_empty())?;
            Some((address("start_addr")?, (address("end_addr")?, domain)))
        });
        let ranges = ranges.collect();
        Self {
            has_ranges,
            default,
            ranges,
        }
    }

    /// The full name of a host that is a reservation; `None` for other hosts.
    pub(super) fn name(&self, host: Node<'_, '_>) -> Option<String> {
        let is_reserved = ["hwaddr", "client_id"]
            .iter()
            .any(|key| !text(host, key).is_empty());
        let name = text(host, "host");
        if !is_reserved || text(host, "ignore") == "1" || matches!(name, "" | "*") {
            return None;
        }
        let mut addresses = items(text(host, "ip")).filter_map(|ip| ip.parse::<IpAddr>().ok());
        let of_range = addresses.find_map(|address| {
            let (_, (last, domain)) = self.ranges.range(..=address).next_back()?;
            (address <= *last).then_some(*domain)
        });
        Some(joined(name, of_range.unwrap_or(self.default)))
    }
}
