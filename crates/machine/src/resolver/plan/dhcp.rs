//! The steps for DHCP: the `[leases]` table with the second hosts file, and the `[reservations]` table with its directory.

use super::Planner;
use crate::resolver::leases::{Key, keys_for, no_file_on_disk, table};
use crate::resolver::line_store::LineStore;
use crate::resolver::step::Step;
use crate::toml_text::quoted;
use dnsmasq::PathOption;
use std::path::Path;

/// In the directory that the dnsmasq of OpenWrt reads.
const OPENWRT_FILE: &str = "/tmp/hosts/router-hosts-leases";

impl<'a> Planner<'a> {
    /// The steps for a resolver with a dnsmasq, which reads the names of DHCP devices from the second file.
    pub(super) fn dhcp_steps(&mut self) {
        let config = self.facts.node.config.leases.as_ref();
        let present = config.and_then(|leases| leases.path.as_deref());
        let usual = if self.has_uci() {
            OPENWRT_FILE
        } else {
            self.facts.usual_files().leases
        };
        self.leases_table(present.is_none().then(|| ("path", quoted(usual))));
        if let Some(file) = &self.facts.system.leftover_leases {
            self.note(format!(
                "{} serves no DHCP, but {} has leases that have not ended. The node publishes their names, which can replace \
                 the reverse names of your entries. If no DHCP server uses that file, delete it.",
                self.facts.resolver.kind,
                file.display()
            ));
        }

        // The second file lacks the leases of this dnsmasq, which gives them full names only with `domain`.
        if self.settings.has_dhcp() && !self.settings.has_domain() {
            let domain = config.map_or("lan", |leases| leases.domain.as_str());
            let why =
                "so it answers its own DHCP devices in this domain, and tells them the domain";
            let earlier_steps = self.plan.steps.len();
            self.line(format!("domain={domain}"), why);
            if self.plan.steps.len() > earlier_steps {
                self.note(format!(
                    "The DHCP server has no domain, so connecting sets `domain={domain}`. A device NAME then also resolves as \
                     NAME.{domain}, which becomes its reverse name."
                ));
            }
        }

        let path = present.unwrap_or(Path::new(usual));
        let is_read = self.settings.reads(path);
        if !is_read && self.has_uci() {
            self.note(format!(
                "dnsmasq does not read {}: write {OPENWRT_FILE} as `path` into [leases].",
                path.display()
            ));
        } else {
            self.file_line(
                "addn-hosts",
                path,
                is_read,
                "so it reads the names of DHCP devices",
            );
        }
        self.reservations();
    }

    /// The steps if no dnsmasq answers names. One with `port=0` gets the reservations.
    pub(crate) fn dhcp_steps_without_names(&mut self) {
        if self.settings.is_only_for_dhcp() {
            self.reload_hook();
            self.pihole_layout();
        }
        let config = &self.facts.node.config;
        let path = match config.leases {
            Some(_) => None,
            None => no_file_on_disk(&config.hosts_path),
        };
        self.leases_table(path);
        self.reservations();
    }

    /// The table, or the keys that it lacks. A table that the user has written gets a note for a new `path` instead.
    fn leases_table(&mut self, path: Option<Key>) {
        let facts = self.facts;
        let mut keys = keys_for(&self.settings, self.has_uci());
        if facts.node.config.leases.is_none() {
            keys.extend(path);
            let what = "[leases], so all nodes have the names of DHCP devices".to_owned();
            self.step(Step::Table {
                text: table(&keys),
                what,
            });
        } else if let Some(own) = facts.additions.table("leases") {
            keys.retain(|(key, _)| !own.contains_key(*key));
            for (key, value) in keys.into_iter().chain(path) {
                self.set_key("leases", key, value);
            }
        } else if let Some((key, value)) = path {
            self.ask_for_key("leases", key, &value);
        }
    }

    /// A dnsmasq without DHCP gets them, too: the line opens no port, and no command follows when the user adds a range.
    fn reservations(&mut self) {
        if self.target.settings.has_dhcp() {
            self.reservation_steps();
        } else if self.target_installation.takes_lines && self.other_uci_hostsfile().is_none() {
            let first = self.plan.steps.len();
            self.reservation_steps();
            self.plan.for_later_dhcp = first..self.plan.steps.len();
        }
    }

    fn reservation_steps(&mut self) {
        if let Some(other) = self.other_uci_hostsfile() {
            return self.note(format!(
                "dnsmasq gets no reservations from the cluster, because its one dhcphostsfile is {}: import those \
                 reservations, delete the option, restart dnsmasq, and run this command again.",
                other.display()
            ));
        }

        let directory = self.reservations_directory();
        if self.facts.node.config.reservations.is_none() {
            self.step(Step::Table {
                text: format!("[reservations]\ndirectory = \"{}\"\n", directory.display()),
                what: "[reservations], so the node writes those of hosts with a MAC".to_owned(),
            });
        }
        self.file_line(
            "dhcp-hostsfile",
            directory,
            self.hostsfiles().any(|named| named == directory),
            "so devices get their reserved addresses",
        );
    }

    fn reservations_directory(&self) -> &'a Path {
        let present = self.facts.node.config.reservations.as_deref();
        present.unwrap_or(Path::new(self.facts.usual_files().reservations))
    }

    fn hostsfiles(&self) -> impl Iterator<Item = &'a Path> + use<'a> {
        self.target.settings.paths_of(PathOption::DhcpHostsFile)
    }

    /// The file of the user in the single option of OpenWrt.
    fn other_uci_hostsfile(&self) -> Option<&'a Path> {
        let directory = self.reservations_directory();
        if !self.has_uci() || self.hostsfiles().any(|named| named == directory) {
            return None;
        }
        self.hostsfiles().next()
    }

    fn has_uci(&self) -> bool {
        self.plan.store == LineStore::Uci
    }
}
