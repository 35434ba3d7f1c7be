//! The steps with which dnsmasq gets wildcards and other records from the node's DNS port.
//!
//! dnsmasq asks the port only for the names in the node's servers file, so hosts resolve while the node is stopped.

use super::Planner;
use super::port::{Port, PortTable, covers};
use crate::resolver::additions::SERVERS_FILE;
use crate::resolver::facts::Installation;
use crate::resolver::step::Step;
use dns::Zone;
use dns::derived_lines::{
    EXEMPTIONS_MAX, exemption, missing_exemptions, missing_public_anchors, missing_trust_anchors,
    trust_anchor,
};
use dnsmasq::PathOption;
use hosts::Host;
use node_config::config::DNS_ZONES_MAX;
use reports::failure::Failure;
use std::net::SocketAddr;
use std::path::Path;

/// An earlier dnsmasq ignores `*.` in a rule.
pub(super) const WILDCARDS_SINCE: (u32, u32) = (2, 86);

/// An earlier dnsmasq does not validate the answers of the node, and does not start with a trust anchor without a key.
const VALIDATES_SINCE: (u32, u32) = (2, 92);

impl Installation {
    /// Whether its dnsmasq is known to need trust anchors for the answers of the node, and to start with them.
    pub(in crate::resolver) fn validates_records(&self) -> bool {
        self.version >= Some(VALIDATES_SINCE)
    }
}

impl<'a> Planner<'a> {
    /// Adds the steps, and returns the address at which dnsmasq reaches the port.
    pub(super) fn record_steps(&mut self) -> Result<Option<SocketAddr>, Failure> {
        let facts = self.facts;
        let kind = facts.resolver.kind;
        let table = self.port_table(&[])?;
        let Some(mut port) = self.open_port(table, false)? else {
            return Ok(None);
        };

        // Without a servers file, dnsmasq forwards whole zones.
        let mut forwarded = None;
        if let Some(other) = facts.foreign_servers_file() {
            self.note(format!(
                "Wildcards and other records reach {kind} only in the zones that it forwards, because another program has its one \
                 servers-file, {}. While the node is stopped, queries in these zones can time out.",
                other.display()
            ));
            let records = self.records();
            let wanted = self.zones_to_forward(&port.table.zones, records);
            let zones = self.forward(&port, &wanted);
            if zones.is_empty()
                && records.is_empty()
                && !self.is_port_wanted()
                && facts.node.config.dns.is_none()
            {
                return Ok(Some(port.server));
            }
            forwarded = Some(zones);
        } else {
            self.servers_file(&mut port.table);
        }

        let version = facts.installation.version;
        if version.is_some_and(|version| version < WILDCARDS_SINCE) {
            self.note(format!(
                "Wildcards do not resolve, because they need dnsmasq 2.86 or later: upgrade {kind}."
            ));
        }
        self.rebind_domains(&port.table.zones);
        if facts.installation.validates_records() {
            self.trust_anchors(&port.table.zones);
        }

        self.fallback_lines(forwarded.is_none() && facts.installation.knows_wildcards());

        let served = self.finish_port(&port);
        if !forwarded.as_ref().is_some_and(Vec::is_empty) {
            self.sample_in(forwarded.unwrap_or(served), self.port_remedy(&port));
        }
        Ok(Some(port.server))
    }

    fn port_remedy(&self, port: &Port) -> String {
        if self.facts.for_containers().is_none() {
            return "follow the notes of `router-hosts dns connect`, and restart the resolver"
                .to_owned();
        }
        format!(
            "let the firewall of this machine pass UDP and TCP from containers to port {}",
            port.server.port()
        )
    }

    /// The file in which the node lists the names that have records.
    fn servers_file(&mut self, table: &mut PortTable) {
        let facts = self.facts;
        let path = table
            .servers_file
            .get_or_insert_with(|| facts.usual_files().servers.into())
            .as_path();
        if path == Path::new(SERVERS_FILE) && !facts.additions.has_servers_file() {
            self.step(Step::ServersFile);
        }

        let is_read = self
            .settings
            .paths_of(PathOption::ServersFile)
            .any(|read| read == path);
        self.file_line(
            "servers-file",
            path,
            is_read,
            "so wildcards and other records resolve",
        );

        // Without `*.`, the rule for a host would hide all names below it.
        if !facts.additions.has_key("dns", "local_hosts")
            && facts.installation.version >= Some(WILDCARDS_SINCE)
        {
            table.local_hosts = true;
        }
        self.keeps_hosts_local = table.local_hosts;
    }

    /// The records of the cluster; none and a note if it has not told them.
    pub(super) fn records(&mut self) -> &'a [Host] {
        match &self.facts.remote.records {
            Some(Ok(records)) => records,
            Some(Err(failure)) => {
                let note = format!(
                    "The steps for existing records are missing: {}.",
                    failure.message
                );
                if !self.plan.notes.contains(&note) {
                    self.note(note);
                }
                &[]
            }
            None => &[],
        }
    }

    /// The typed zones, and those among `all` that have records. Other records get a note: a zone for them could hide
    /// public names.
    fn zones_to_forward(&mut self, all: &[Zone], records: &[Host]) -> Vec<Zone> {
        let mut wanted = Vec::from_iter(self.wanted.zone.iter().cloned().map(Zone::from));
        let mut outside = Vec::new();
        for record in records.iter().filter(|record| record.enabled) {
            let name = record.hostname.as_str();
            match all
                .iter()
                .find(|zone| !zone.is_root() && zone.contains(name))
            {
                Some(zone) if !wanted.contains(zone) => wanted.push(zone.clone()),
                None if outside.len() < DNS_ZONES_MAX && !covers(&outside, name) => {
                    outside.push(record.hostname.clone().into())
                }
                _ => {}
            }
        }

        if !outside.is_empty() {
            let flags: String = outside
                .iter()
                .map(|zone| format!(" --zone {zone}"))
                .collect();
            self.note(format!(
                "Records outside the zones do not resolve. This serves them, and hides the public names in their domains: \
                 `router-hosts dns connect --apply{flags}`."
            ));
        }
        wanted
    }

    /// Forwards the wanted zones, and those that have a rule for the node. These get no `local=`, and are returned.
    fn forward(&mut self, port: &Port, wanted: &[Zone]) -> Vec<Zone> {
        let why = "so the node answers for this zone";
        let server = format!("{}#{}", port.server.ip(), port.server.port());
        let mut zones = Vec::new();
        for zone in port.table.zones.iter().filter(|zone| !zone.is_root()) {
            let top = format!("server=/{zone}/{server}");
            let below = format!("server=/*.{zone}/{server}");
            let has_top = self.settings.forwards_to(zone.as_str(), port.server);
            let has_below = self.settings.forwards_to(&format!("*.{zone}"), port.server);
            let is_spared = self
                .spared
                .iter()
                .any(|spared| spared.as_str() == zone.as_str());
            if is_spared || !(wanted.contains(zone) || has_top || has_below) {
                continue;
            }

            // Since dnsmasq 2.92, `local=` wins over a rule for the same domain. The rule with `*.` is longer.
            let is_local = self
                .settings
                .rules()
                .iter()
                .any(|rule| rule.domain == zone.as_str() && rule.server.is_none());
            if !has_top && !is_local && self.keep_local(zone.as_str()) {
                self.rule(top, why);
            }
            if !has_below && self.keep_local(zone.as_str()) {
                self.rule(below, why);
            }
            zones.push(zone.clone());
        }
        zones
    }

    fn trust_anchors(&mut self, zones: &[Zone]) {
        let records = Vec::from_iter(self.records().iter().map(|row| &row.fields));
        for domain in missing_trust_anchors(&self.settings, zones, &records) {
            self.line(
                trust_anchor(&domain),
                "so its records pass the validation of DNSSEC",
            );
        }
        for domain in missing_public_anchors(&self.settings, zones, &records, &self.facts.names) {
            self.line(
                trust_anchor(&domain),
                "so its local names resolve; DNSSEC no longer validates the public names in it",
            );
        }
    }

    fn rebind_domains(&mut self, zones: &[Zone]) {
        let records = Vec::from_iter(self.records().iter().map(|row| &row.fields));
        let missing = missing_exemptions(&self.settings, zones, &records);
        for domain in &missing.items {
            self.line(
                exemption(domain),
                "so its records pass the rebind protection",
            );
        }
        if let Some(domain) = missing.ended_at {
            self.note(format!(
                "At most {EXEMPTIONS_MAX} domains are permitted: name one above {domain} and the others with --zone."
            ));
        }
    }
}
