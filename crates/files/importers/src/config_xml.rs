//! Backups of the configuration of `OPNsense` and `pfSense` (`config.xml`): host overrides of Unbound and Dnsmasq, static
//! mappings of the DHCP server, and the name of the firewall itself.
//!
//! `OPNsense` began as a copy of `pfSense`. It now keeps the overrides of Unbound in another place, with aliases that
//! refer to their hosts.

mod dhcp;
mod elements;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hosts_formats::ParseFault;
use roxmltree::{Document, Node, ParsingOptions};

use self::dhcp::LeaseDomains;
use self::elements::{child, is_disabled, is_set, items, joined, prose, text};
use entries::readers::known::Known;
use entries::readers::limits::{XML_ATTRIBUTES_MAX, XML_NAMESPACES_MAX, XML_NODES_MAX};
use entries::readers::lines::Lines;
use entries::readers::records::dns::quoted;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::unreadable;

pub(crate) fn is_opnsense(text: &str) -> bool {
    match text.trim_start().strip_prefix(ENCRYPTED) {
        Some(rest) => rest.trim_start().starts_with("Version: OPNsense"),
        None => root_name(text) == Some("opnsense"),
    }
}

pub(crate) fn is_pfsense(text: &str) -> bool {
    text.trim_start().starts_with(ENCRYPTED) && !is_opnsense(text)
        || root_name(text).is_some_and(|name| name == "pfsense" || AREAS.contains(&name))
}

/// The first line of an encrypted backup.
const ENCRYPTED: &str = "---- BEGIN config.xml ----";

/// Parts of a configuration with names, which `pfSense` can also export on their own.
const AREAS: [&str; 4] = ["unbound", "dnsmasq", "dhcpd", "dhcpdv6"];

/// The name of the outermost element.
fn root_name(text: &str) -> Option<&str> {
    let mut rest = text.trim_start();
    while rest.starts_with("<?") || rest.starts_with("<!--") {
        let end = if rest.starts_with("<?") { "?>" } else { "-->" };
        rest = rest.split_once(end)?.1.trim_start();
    }
    let is_end = |c: char| c.is_whitespace() || matches!(c, '>' | '/');
    rest.strip_prefix('<')?.split(is_end).next()
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let xml = text.trim_start();
    if xml.starts_with(ENCRYPTED) {
        let why = "the backup is encrypted: export it again without encryption";
        return Err(unreadable(1, why));
    }
    let lines = Lines::of(text);
    let skipped = text.len() - xml.len();
    let options = ParsingOptions {
        nodes_limit: XML_NODES_MAX,
        attributes_limit: XML_ATTRIBUTES_MAX,
        namespaces_limit: XML_NAMESPACES_MAX,
        ..ParsingOptions::default()
    };
    let document = Document::parse_with_options(xml, options).map_err(|error| {
        let line = lines.at(skipped) - 1 + error.pos().row;
        unreadable(line, &format!("it is not valid XML: {error}"))
    })?;
    let root = document.root_element();
    let is_area = AREAS.contains(&root.tag_name().name());
    let config = if is_area { document.root() } else { root };
    let mut reader = Reader {
        config,
        is_opnsense: root.has_tag_name("opnsense"),
        lease_domains: LeaseDomains::of(config),
        lines,
        skipped,
        records: Records::default(),
    };
    reader.read();
    Ok(reader.records)
}

struct Reader<'a> {
    config: Node<'a, 'a>,
    is_opnsense: bool,
    lease_domains: LeaseDomains<'a>,
    lines: Lines<'a>,
    /// The bytes before the XML.
    skipped: usize,
    records: Records,
}

/// A DNS server of the router.
#[derive(Copy, Clone)]
struct Service {
    /// Whether it runs. If the file enables none, for example because it is a part of a configuration, all count.
    is_enabled: bool,
    /// Whether it runs with port 0: without DNS, and with its reservations.
    is_dhcp_only: bool,
    /// Whether it answers for the names of static mappings.
    has_mappings: bool,
    /// Whether it answers for `nas` as well as for `nas.home.lan`.
    has_short_names: bool,
}

impl Reader<'_> {
    fn read(&mut self) {
        let config = self.config;
        let plus = child(config, "OPNsense").and_then(|node| child(node, "unboundplus"));
        let general = plus.and_then(|plus| child(plus, "general"));
        let legacy = child(config, "unbound");
        let forwarder = child(config, "dnsmasq");
        let has = |node: Option<Node<'_, '_>>, name| node.is_some_and(|node| is_set(node, name));
        let mut unbound = Service {
            is_enabled: has(legacy, "enable") || has(general, "enabled"),
            has_mappings: has(legacy, "regdhcpstatic") || has(general, "regdhcpstatic"),
            has_short_names: false,
            is_dhcp_only: false,
        };
        let mut dnsmasq = Service {
            is_enabled: has(forwarder, "enable"),
            has_mappings: has(forwarder, "regdhcpstatic"),
            has_short_names: true,
            is_dhcp_only: false,
        };
        if !unbound.is_enabled && !dnsmasq.is_enabled {
            (unbound.is_enabled, dnsmasq.is_enabled) = (true, true);
        }
        if forwarder.is_some_and(|node| text(node, "port") == "0") {
            dnsmasq.is_dhcp_only = std::mem::take(&mut dnsmasq.is_enabled);
        }
        let hides_own_name = has(general, "noregrecords")
            || has(legacy, "noregrecords")
            || has(legacy, "disable_auto_added_host_entries");
        let by_unbound = unbound.is_enabled && !hides_own_name;
        let by_dnsmasq = dnsmasq.is_enabled && forwarder.is_some() && !has(forwarder, "no_hosts");
        if by_unbound || by_dnsmasq {
            self.own_name(by_dnsmasq || self.is_opnsense);
        }
        for (node, service) in [(legacy, unbound), (forwarder, dnsmasq)] {
            for node in node.iter().flat_map(Node::children) {
                if self.records.is_rejected() {
                    return;
                }
                match node.tag_name().name() {
                    "hosts" => self.host(node, service),
                    "domainoverrides" => self.leave_out(node, WhyLeftOut::Forwarder),
                    "custom_options" if node.text().is_some_and(|text| !text.trim().is_empty()) => {
                        let why = "import the custom options separately, if they define names";
                        let line = self.line(node);
                        self.records
                            .leave_out(line, "custom_options", WhyLeftOut::Syntax(why));
                    }
                    _ => self.setting(node),
                }
            }
        }
        if let Some(plus) = plus {
            self.overrides(plus, unbound);
            for node in plus.children() {
                self.setting(node);
            }
        }
        let packages = ["installedpackages", "OPNsense"].map(|name| child(config, name));
        for node in packages.iter().flatten().flat_map(Node::children) {
            let name = node.tag_name().name();
            if OTHER_SERVERS.has(name) {
                self.records
                    .leave_out(self.line(node), name, WhyLeftOut::OtherSource);
            }
        }
        let has_dns = legacy.or(plus).or(forwarder).is_some();
        let services = [unbound, dnsmasq].into_iter().filter(|one| one.is_enabled);
        let service = services.clone().find(|one| one.has_mappings || !has_dns);
        self.mappings(service, services.clone().next());
    }

    /// Lists an unknown setting of a DNS server. Each version has further switches and numbers, which are no names.
    fn setting(&mut self, node: Node<'_, '_>) {
        let name = node.tag_name().name();
        let is_number = |text: &str| text.trim().bytes().all(|byte| byte.is_ascii_digit());
        let mut texts = node
            .descendants()
            .filter(Node::is_text)
            .filter_map(|it| it.text());
        if node.is_element() && !SETTINGS.has(name) && !texts.all(is_number) {
            self.records.unknown(self.line(node), &format!("<{name}>"));
        }
    }

    /// Adds the name of the firewall, with the addresses of the interface `lan`. It is the reverse name of these.
    fn own_name(&mut self, has_short_name: bool) {
        let Some(system) = child(self.config, "system") else {
            return;
        };
        let (name, domain) = (text(system, "hostname"), text(system, "domain"));
        if name.is_empty() {
            return;
        }
        let full = joined(name, domain);
        let short = has_short_name.then_some(name);
        let names: Vec<_> = [full.as_str()].into_iter().chain(short).collect();
        let lan = child(self.config, "interfaces").and_then(|all| child(all, "lan"));
        // Other values are methods, such as `dhcp` and `track6`.
        let addresses = ["ipaddr", "ipaddrv6"].map(|key| lan.map_or("", |lan| text(lan, key)));
        let is_fixed = |address: &&str| address.parse::<IpAddr>().is_ok();
        if !addresses.iter().any(is_fixed) {
            self.leave_out(system, WhyLeftOut::UnknownAddress);
        }
        for address in addresses.into_iter().filter(is_fixed) {
            self.records.host(self.line(system), address, &names, None);
        }
    }

    /// Adds an override of `pfSense`, or of Dnsmasq in `OPNsense`.
    fn host(&mut self, node: Node<'_, '_>, service: Service) {
        let record_type = text(node, "rr");
        if !service.is_enabled {
            if service.is_dhcp_only {
                self.reserve(node, text(node, "ip"), None, self.lease_domains.has_ranges);
            }
            return self.leave_out(node, WhyLeftOut::Disabled);
        }
        if !matches!(record_type, "" | "A" | "AAAA") {
            for alias in child(node, "aliases").iter().flat_map(Node::children) {
                if !text(alias, "domain").is_empty() {
                    self.leave_out(alias, OTHER_ALIAS);
                }
            }
            return self.other_record(node, &joined(text(node, "host"), text(node, "domain")));
        }
        let mut names = Vec::new();
        let mut add = |host: &str, domain: &str| {
            names.push(joined(host, domain));
            if service.has_short_names && !matches!(host, "" | "*") && !domain.is_empty() {
                names.push(host.to_owned());
            }
        };
        // Since Dnsmasq in `OPNsense` serves DHCP, its entries have ids, and a domain alone is not a name.
        if !text(node, "host").is_empty() || !node.has_attribute("uuid") {
            add(text(node, "host"), text(node, "domain"));
        }
        if let Some(aliases) = child(node, "aliases") {
            for alias in aliases.children().filter(Node::is_element) {
                add(text(alias, "host"), text(alias, "domain"));
            }
        }
        if let Some(leased) = self.lease_domains.name(node) {
            let is_first = text(node, "domain").is_empty();
            names.insert(if is_first { 0 } else { names.len() }, leased);
        }
        // Lists in `OPNsense`.
        for list in [text(node, "aliases"), text(node, "cnames")] {
            names.extend(items(list).map(str::to_owned));
        }
        let is_on = self.lease_domains.has_ranges;
        let name = names.first().map(String::as_str);
        let is_reservation = self.reserve(node, text(node, "ip"), name, is_on);
        if name.is_some() || !is_reservation {
            self.add(node, text(node, "ip"), &names);
        }
    }

    /// Adds the overrides of Unbound in `OPNsense`, with their aliases.
    fn overrides(&mut self, plus: Node<'_, '_>, service: Service) {
        let list = |name, item| {
            let list = child(plus, name);
            let nodes = list
                .into_iter()
                .flat_map(|list| list.children().collect::<Vec<_>>());
            nodes.filter(move |node| node.has_tag_name(item))
        };
        let mut aliases: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for alias in list("aliases", "alias") {
            if is_disabled(alias) {
                self.leave_out(alias, WhyLeftOut::Disabled);
            } else {
                aliases.entry(text(alias, "host")).or_default().push(alias);
            }
        }
        // Those without a PTR record come last, because the first name of an address is its reverse name.
        let has_ptr = |host: &Node<'_, '_>| text(*host, "addptr") != "0";
        let (first, last): (Vec<_>, Vec<_>) = list("hosts", "host").partition(has_ptr);
        let mut named: Option<BTreeSet<_>> = None;
        for host in first.into_iter().chain(last) {
            if self.records.is_rejected() {
                return;
            }
            let aliases = aliases
                .remove(host.attribute("uuid").unwrap_or_default())
                .unwrap_or_default();
            if is_disabled(host) || !service.is_enabled {
                self.leave_out(host, WhyLeftOut::Disabled);
                continue;
            }
            let (name, domain) = (text(host, "hostname"), text(host, "domain"));
            let mut names = vec![joined(name, domain)];
            for &alias in &aliases {
                let or = |name, of_host| {
                    Some(text(alias, name))
                        .filter(|text| !text.is_empty())
                        .unwrap_or(of_host)
                };
                names.push(joined(or("hostname", name), or("domain", domain)));
            }
            let kind = text(host, "rr");
            if !matches!(kind, "" | "A" | "AAAA") {
                for (node, name) in [host].into_iter().chain(aliases).zip(&names) {
                    match node == host || kind == "MX" {
                        true => self.other_record(host, name),
                        false => self.leave_out(node, OTHER_ALIAS),
                    }
                }
                continue;
            }
            if !has_ptr(&host)
                && let Ok(address) = text(host, "server").parse::<IpAddr>()
            {
                let addresses = || self.records.answers().into_iter().map(|it| it.2).collect();
                if named
                    .get_or_insert_with(addresses)
                    .insert(address.to_string())
                {
                    self.leave_out(host, WhyLeftOut::WithoutReverse);
                }
            }
            self.add(host, text(host, "server"), &names);
        }
        for alias in aliases.into_values().flatten() {
            self.leave_out(alias, WhyLeftOut::NoAddress);
        }
        for forwarder in list("domains", "domain").chain(list("dots", "dot")) {
            if !text(forwarder, "domain").is_empty() {
                self.leave_out(forwarder, WhyLeftOut::Forwarder);
            }
        }
    }

    /// Adds a host for each address in a list. `*.apps.lan` stands for `apps.lan` and all names below it.
    fn add(&mut self, node: Node<'_, '_>, addresses: &str, names: &[String]) {
        let comment = ["descr", "description", "comments"]
            .map(|name| prose(node, name))
            .join(" ");
        let line = self.line(node);
        let names = names.iter().filter(|name| !name.is_empty());
        let (zones, names): (Vec<&String>, Vec<&String>) =
            names.partition(|name| name.starts_with("*."));
        for zone in &zones {
            let record = format!("{addresses} {zone}");
            self.records
                .leave_out(line, &record, WhyLeftOut::Subdomains);
            for address in items(addresses) {
                self.records
                    .wildcard_instead(zone.trim_start_matches("*."), address);
            }
        }
        // They come last, because they are not reverse names.
        let zones = zones.iter().filter_map(|zone| zone.strip_prefix("*."));
        let names: Vec<_> = names.into_iter().map(String::as_str).chain(zones).collect();
        if names.is_empty() {
            return self.leave_out(node, WhyLeftOut::NoName);
        }
        if items(addresses).next().is_none() {
            self.leave_out(node, WhyLeftOut::NoAddress);
        }
        for address in items(addresses) {
            if address.starts_with("::") && address != "::1" {
                // The prefix is that of the interface.
                self.leave_out(node, WhyLeftOut::UnknownAddress);
            } else {
                self.records.host(line, address, &names, Some(&comment));
            }
        }
    }

    /// Lists an override that is no address, and adds its DNS record.
    fn other_record(&mut self, node: Node<'_, '_>, name: &str) {
        self.leave_out_as(node, name, WhyLeftOut::OtherRecord);
        let kind = text(node, "rr");
        let data = match kind {
            "MX" => format!("{} {}", text(node, "mxprio"), text(node, "mx")),
            "TXT" => quoted(text(node, "txtdata")),
            _ => return,
        };
        self.records.instead(name, kind, &data);
    }

    /// Lists an element with the values that describe it.
    fn leave_out(&mut self, node: Node<'_, '_>, why: WhyLeftOut) {
        // In an alias of `OPNsense`, `host` is the id of its override.
        let host = child(node, "hostname").map_or("host", |_| "hostname");
        self.leave_out_as(node, &joined(text(node, host), text(node, "domain")), why);
    }

    fn leave_out_as(&mut self, node: Node<'_, '_>, name: &str, why: WhyLeftOut) {
        let values = [
            "rr",
            "mx",
            "ip",
            "server",
            "ipaddr",
            "ipaddrv6",
            "ip_address",
        ]
        .map(|name| text(node, name));
        let values = [name]
            .into_iter()
            .chain(values)
            .filter(|value| !value.is_empty());
        let line = self.line(node);
        self.records
            .leave_out(line, &values.collect::<Vec<_>>().join(" "), why);
    }

    fn line(&self, node: Node<'_, '_>) -> u32 {
        self.lines.at(self.skipped + node.range().start)
    }
}

const OTHER_ALIAS: WhyLeftOut = WhyLeftOut::Doubtful(
    "it is an alias of a record: if the program answers for it, add it with `record add`",
);

/// The elements of Unbound and Dnsmasq that are read, or that have a text and define no names.
static SETTINGS: Known = Known::new(
    "acls active_interface add_mac advanced aliases dhcp dhcp_* dns64* dnsbl dnssec* domains dots edns_buffer_size enable
    enablessl forwarding general hide* hosts interface local_zone_type miscellaneous msgcachesize outgoing_interface
    python_order regdhcp regdhcpdomain regdhcpstatic sslcertref system_domain_local_zone_type unwanted_reply_threshold",
);

/// The packages that are DNS servers with names of their own.
static OTHER_SERVERS: Known = Known::new("adguardhome bind bindzone tinydnsdomains");
