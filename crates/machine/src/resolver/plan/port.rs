//! The steps for the node's DNS port: the `[dns]` table.
//!
//! An adapter takes [`Planner::port_table`], opens it, adds its own way to the port, and ends with [`Planner::finish_port`].

use super::{Planner, Sample};
use crate::resolver::facts::cluster::reachable;
use crate::resolver::step::Step;
use crate::toml_text::quoted;
use dns::check::port_sample;
use dns::ways::zone_for;
use dns::{Zone, Zones, local_domain};
use hosts::{RecordName, RecordType};
use node_config::config::{DNS_ZONES_MAX, DnsConfig};
use reports::failure::Failure;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

/// The default address of the node's DNS port.
pub const DNS_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 5300);

/// The keys of `[dns]` that the command sets.
#[derive(Default)]
pub(crate) struct PortTable {
    pub(crate) zones: Vec<Zone>,
    listen: Vec<SocketAddr>,
    containers: Option<SocketAddr>,
    pub(crate) transfer: Vec<SocketAddr>,
    pub(super) servers_file: Option<PathBuf>,
    pub(super) local_hosts: bool,
}

/// A port that the node can open.
pub(crate) struct Port {
    pub(crate) table: PortTable,
    /// Its address, as the resolver reaches it.
    pub(crate) server: SocketAddr,
    loopback: SocketAddr,
    /// The place of the table among the steps: before those that use the port.
    step_index: usize,
}

impl Port {
    /// The zones that a forwarding rule can name.
    pub(crate) fn domains(&self) -> Vec<&str> {
        self.table
            .zones
            .iter()
            .filter(|zone| !zone.is_root())
            .map(Zone::as_str)
            .collect()
    }
}

impl Planner<'_> {
    /// The present table with the arguments, and a zone for each private domain that is not `avoided`.
    ///
    /// # Errors
    /// An address of `--listen` cannot be used.
    pub(crate) fn port_table(&self, avoided: &[String]) -> Result<PortTable, Failure> {
        let facts = self.facts;
        let mut table = self.present_table();
        table.listen_at(&self.wanted.listen, &facts.system.bind_errors)?;
        for domain in local_domain::private_domains(&facts.resolver.settings, facts.names.iter()) {
            let is_avoided = avoided.iter().any(|other| other == domain.as_str());
            if !is_avoided
                && table.zones.len() < DNS_ZONES_MAX
                && !covers(&table.zones, domain.as_str())
            {
                table.zones.push(domain.into());
            }
        }
        for zone in self.wanted.zone.iter().cloned().map(Zone::from) {
            if !table.zones.contains(&zone) {
                table.zones.push(zone);
            }
        }
        Ok(table)
    }

    /// Adds a zone for each private wildcard and CNAME record that has none, unless it would overlap an `avoided` domain.
    pub(crate) fn add_record_zones(&mut self, table: &mut PortTable, avoided: &[String]) {
        let domains = self
            .records()
            .iter()
            .filter(|row| row.enabled)
            .filter_map(|row| {
                if row.data.is_wildcard() {
                    Some(row.hostname.clone())
                } else if row.data.kind() == RecordType::CNAME {
                    local_domain::domain_of(&row.hostname)
                } else {
                    None
                }
            });
        let mut zones = Vec::from_iter(domains.map(Zone::from));
        zones.retain(|zone| {
            local_domain::is_private(zone.as_str()) && self.upstream_with_names(zone).is_none()
        });
        hosts::sort::by_key(&mut zones, |zone| zone.as_str().len());

        for zone in zones {
            let overlaps = |other: &String| {
                zone.contains(other) || zone.as_str().ends_with(&format!(".{other}"))
            };
            if table.zones.len() < DNS_ZONES_MAX
                && !covers(&table.zones, zone.as_str())
                && !avoided.iter().any(overlaps)
            {
                self.note_hidden_apex(&zone);
                table.zones.push(zone);
            }
        }
    }

    /// The present table with a private zone for each of the `names`, unless that could hide names of an upstream server,
    /// or of a domain that the resolver has or forwards `itself`.
    ///
    /// # Errors
    /// As for [`Self::port_table`].
    pub(crate) fn table_with_zones_for(
        &self,
        names: &[RecordName],
        itself: &[String],
    ) -> Result<PortTable, Failure> {
        let mut table = self.present_table();
        table.listen_at(&[], &self.facts.system.bind_errors)?;
        for name in names {
            let Some(zone) = zone_for(name).map(Zone::from) else {
                continue;
            };
            // A wildcard hides the other names in its domain anyway.
            let competes = |domain: &String| {
                let is_below = zone.as_str().ends_with(&format!(".{domain}"));
                zone.contains(domain) || (is_below && !name.wildcard)
            };
            if local_domain::is_private(zone.as_str())
                && table.zones.len() < DNS_ZONES_MAX
                && !covers(&table.zones, zone.as_str())
                && !itself.iter().any(competes)
                && self.upstream_with_names(&zone).is_none()
            {
                table.zones.push(zone);
            }
        }
        Ok(table)
    }

    /// Says so if `zone` is in a domain of an upstream server, which may have a device with the name of the zone.
    fn note_hidden_apex(&mut self, zone: &Zone) {
        let facts = self.facts;
        let has_host = facts
            .names
            .iter()
            .any(|name| name.as_str() == zone.as_str());
        let mut all = facts.remote.served.iter();
        let above = all.find(|served| zone.as_str().ends_with(&format!(".{}", served.domain)));
        if !has_host && let Some(served) = above {
            self.note(format!(
                "The name {zone} no longer goes to the upstream server {}. If that server has it, add it as a host.",
                served.server.ip()
            ));
        }
    }

    /// The upstream server that seems to have names which `zone` would hide.
    fn upstream_with_names(&self, zone: &Zone) -> Option<IpAddr> {
        let mut all = self.facts.remote.served.iter();
        let hidden = all.find(|served| zone.contains(served.domain.as_str()))?;
        Some(hidden.server.ip())
    }

    /// The `[dns]` table of the node; the default one if it has none.
    fn present_table(&self) -> PortTable {
        let configured = self.facts.node.config.dns.as_ref();
        configured.map(PortTable::of).unwrap_or_default()
    }

    /// Removes each new zone that would hide names of an upstream server. Such a zone stays, with a note, if the user
    /// has named it or the resolver gets `only_zones`.
    pub(crate) fn spare_upstream_names(&mut self, table: &mut PortTable, only_zones: bool) {
        let present = self.present_table();
        for zone in table.zones.clone() {
            let is_typed = self
                .wanted
                .zone
                .iter()
                .any(|typed| typed.as_str() == zone.as_str());
            if present.zones.contains(&zone) {
                continue;
            }
            let Some(server) = self.upstream_with_names(&zone) else {
                continue;
            };
            if is_typed || only_zones {
                self.note(format!(
                    "The zone {zone} hides the names that the upstream server {server} has in it: import those that you need."
                ));
                continue;
            }
            table.zones.retain(|other| *other != zone);
            self.plan.details.push(format!(
                "Unknown names in {zone} still go to the upstream server {server}, which seems to have names in it. If this \
                 machine has all names in {zone}, run `router-hosts dns connect --apply --zone {zone}`."
            ));
        }
    }

    /// Whether the arguments ask for the port.
    pub(super) const fn is_port_wanted(&self) -> bool {
        !self.wanted.zone.is_empty() || !self.wanted.listen.is_empty()
    }

    /// The port with this table; `None` and a note if it has no address on loopback.
    ///
    /// # Errors
    /// There are too many zones, or the port `is_required` and has no address.
    pub(crate) fn open_port(
        &mut self,
        mut table: PortTable,
        is_required: bool,
    ) -> Result<Option<Port>, Failure> {
        if table.zones.len() > DNS_ZONES_MAX {
            return Err(Failure::usage(format!(
                "a node has at most {DNS_ZONES_MAX} zones: name a domain above several with --zone"
            )));
        }
        let Some(loopback) = table.loopback() else {
            let why = format!(
                "Wildcards and other records do not reach {}, because the node cannot open {DNS_PORT} for them: name a free \
                 port with `--listen 127.0.0.1:PORT`",
                self.facts.resolver.kind
            );
            if is_required || self.is_port_wanted() {
                return Err(Failure::usage(why));
            }
            self.note(format!("{why}."));
            return Ok(None);
        };

        if let Some(ip) = self.facts.for_containers() {
            table.containers = Some(SocketAddr::new(ip, loopback.port()));
        }
        let server = table.containers.unwrap_or(loopback);
        Ok(Some(Port {
            table,
            server,
            loopback,
            step_index: self.plan.steps.len(),
        }))
    }

    /// Adds the steps for the table, or notes if the user has written it. Returns the zones that the node then has.
    pub(crate) fn finish_port(&mut self, port: &Port) -> Vec<Zone> {
        let facts = self.facts;
        let mut zones = port.table.zones.clone();
        let later_steps = self.plan.steps.split_off(port.step_index);
        if let Some(old) = facts.node.config.dns.as_ref().map(PortTable::of) {
            let changed = port
                .table
                .keys()
                .filter(|key| !old.keys().any(|old| old == *key));
            if facts.additions.table("dns").is_some() {
                changed.for_each(|(key, value)| self.set_key("dns", key, value));
            } else {
                changed.for_each(|(key, value)| self.ask_for_key("dns", key, &value));
                zones.clone_from(&old.zones);
            }
        } else {
            self.step(port.table.step());
        }
        self.plan.steps.extend(later_steps);

        let mut primaries = Vec::from_iter(reachable(
            port.table.listen.iter().copied(),
            facts.node.config.peer_address(),
        ));
        if !primaries.is_empty() {
            primaries.extend(&facts.remote.other_ports);
            self.note(format!(
                "Resolvers on other machines can forward to {}. A secondary can transfer from there once its address is in \
                 `transfer` of [dns].",
                listed(&primaries)
            ));
        }
        zones
    }

    /// Finishes the port for a rule that the user adds. With a `remedy`, the command tests that rule.
    pub(crate) fn finish_forwarding(
        &mut self,
        port: &Port,
        only_zones: bool,
        remedy: Option<&str>,
    ) {
        let domains = port.domains();
        self.note(format!(
            "That rule hides the names that the upstream server has in {}, such as those of the router's DHCP devices. Import \
             the ones that you need before you add the rule.",
            listed(&domains)
        ));
        if only_zones {
            if !domains.iter().any(|zone| zone.ends_with(".in-addr.arpa")) {
                self.note(format!(
                    "Reverse names do not resolve there. For them, add a zone such as `--zone 168.192.in-addr.arpa`, and forward it \
                     to {}, too: AdGuard Home calls that a private reverse DNS server.",
                    port.server
                ));
            }
            self.limit_to_zones(port);
            // The resolver has no host until the user adds the rule.
            self.plan.address = port.loopback;
        }

        let zones = self.finish_port(port);
        if let Some(remedy) = remedy {
            self.sample_in(zones, remedy.to_owned());
        }
    }

    /// For a resolver that gets only the names in the zones.
    pub(crate) fn limit_to_zones(&mut self, port: &Port) {
        let zones = &port.table.zones;
        self.plan.zones = Some(zones.clone());
        let mut outside = self
            .facts
            .names
            .iter()
            .filter(|name| !covers(zones, name.as_str()));
        if let Some(name) = outside.next() {
            self.note(format!(
                "Names outside the zones are not served ({}, such as {}): add their domain with --zone.",
                1 + outside.count(),
                name.as_str()
            ));
        }
    }

    pub(super) fn sample_in(&mut self, zones: Vec<Zone>, remedy: String) {
        let name = port_sample(&Zones::new(zones, false));
        self.plan.sample = Some(Sample {
            name,
            address: self.facts.access.address,
            remedy,
        });
    }
}

impl PortTable {
    fn of(config: &DnsConfig) -> Self {
        Self {
            zones: config.zones.iter().cloned().collect(),
            listen: config.listen.clone(),
            containers: config.containers,
            transfer: config.transfer.clone(),
            servers_file: config.servers_file.as_ref().map(|(path, _)| path.clone()),
            local_hosts: config.local_hosts,
        }
    }

    /// Adds the typed addresses, and the default one if it is free and none of them serves loopback.
    fn listen_at(
        &mut self,
        typed: &[SocketAddr],
        bind_errors: &BTreeMap<SocketAddr, String>,
    ) -> Result<(), Failure> {
        let open = Vec::from_iter(self.listen.iter().copied().chain(self.containers));
        for &address in typed {
            let overlaps = |other: &SocketAddr| {
                other.port() == address.port()
                    && (other.ip().is_unspecified()
                        || address.ip().is_unspecified()
                        || *other == address)
            };
            if !open.iter().any(overlaps)
                && let Some(cause) = bind_errors.get(&address)
            {
                return Err(Failure::usage(format!(
                    "the node cannot listen at {address}: {cause}"
                )));
            }
            // An unspecified address includes the others.
            if address.ip().is_unspecified() {
                self.listen
                    .retain(|other| !overlaps(other) || other.is_ipv4() != address.is_ipv4());
            }
            if !self.listen.iter().any(overlaps) {
                self.listen.push(address);
            }
        }
        if self.loopback().is_none() && !bind_errors.contains_key(&DNS_PORT) {
            self.listen.insert(0, DNS_PORT);
        }
        Ok(())
    }

    /// The address at which a resolver on this machine reaches the port.
    fn loopback(&self) -> Option<SocketAddr> {
        self.listen.iter().find_map(|address| {
            let ip = match address {
                _ if !address.ip().is_unspecified() => address.ip(),
                SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
                SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
            };
            (ip.is_loopback() && address.port() != 0).then(|| SocketAddr::new(ip, address.port()))
        })
    }

    /// The step for a node without the table.
    fn step(&self) -> Step {
        let mut text = "[dns]\n".to_owned();
        text.extend(self.keys().map(|(key, value)| format!("{key} = {value}\n")));
        let mut what = format!(
            "[dns], so the node serves {} at {}",
            listed(&self.zones),
            listed(&self.listen)
        );
        if let Some(address) = self.containers {
            what += &format!(", and for the containers of this machine at {address}");
        }
        if self.local_hosts {
            what += "; with local_hosts, no query for a host goes upstream";
        }
        Step::Table { text, what }
    }

    /// The keys that have a value, each with its value as TOML.
    fn keys(&self) -> impl Iterator<Item = (&'static str, String)> {
        let path = |path: &PathBuf| quoted(path.display());
        let keys = [
            ("zones", Some(array(&self.zones))),
            ("listen", Some(array(&self.listen))),
            ("containers", self.containers.map(quoted)),
            (
                "transfer",
                (!self.transfer.is_empty()).then(|| array(&self.transfer)),
            ),
            ("servers_file", self.servers_file.as_ref().map(path)),
            ("local_hosts", self.local_hosts.then(|| "true".to_owned())),
        ];
        keys.into_iter()
            .filter_map(|(key, value)| Some((key, value?)))
    }
}

pub(super) fn covers(zones: &[Zone], name: &str) -> bool {
    zones
        .iter()
        .any(|zone| !zone.is_root() && zone.contains(name))
}

fn listed(items: &[impl Display]) -> String {
    items
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(", ")
}

/// Zones and addresses need no escapes.
fn array(items: &[impl Display]) -> String {
    format!(
        "{:?}",
        items.iter().map(ToString::to_string).collect::<Vec<_>>()
    )
}
