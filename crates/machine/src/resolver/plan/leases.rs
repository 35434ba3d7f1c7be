//! The steps for the names of DHCP devices: the table `[leases]`, and the second file, which dnsmasq reads.

use super::Plan;
use crate::resolver::additions::{Additions, DROP_IN, LEASES as FILE, Step, usual_files};
use crate::resolver::leases::{Key, groups, keys_for, no_file_on_disk, table};
use crate::resolver::{Kind, settings};
use crate::system::{Service, own_node::OwnNode, service::may_write_hosts};
use client::client_files::unusable;
use reports::failure::Failure;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// The directory of [`FILE`].
const DIRECTORY: &str = "/run/router-hosts-leases";

/// In the directory that the dnsmasq of OpenWrt reads.
const OPENWRT_FILE: &str = "/tmp/hosts/router-hosts-leases";

impl Plan {
    /// Adds the steps. Only a dnsmasq reads the second file; other resolvers get these names from the DNS port.
    pub(super) fn leases(&mut self, node: &OwnNode, is_dnsmasq: bool) -> Result<(), Failure> {
        let config = node.config.leases.as_ref();
        let present = config.and_then(|leases| leases.path.as_deref());
        let usual = match self.resolver.kind {
            Kind::OpenWrt => OPENWRT_FILE,
            _ => usual_files().leases,
        };
        let mut keys = keys_for(&self.resolver.settings, self.resolver.kind == Kind::OpenWrt);
        match (is_dnsmasq, present) {
            (true, None) => keys.push(("path", format!("\"{usual}\""))),
            (false, _) if config.is_none() => keys.extend(no_file_on_disk(&node.config.hosts_path)),
            _ => {}
        }
        self.lease_keys(node, keys)?;
        let is_systemd = node.service == Some(Service::Systemd);
        if is_systemd {
            self.steps.extend(groups(&node.config));
        }
        if !is_dnsmasq {
            return Ok(());
        }
        self.lease_domain(config.map_or("lan", |leases| leases.domain.as_str()));
        let path = present.unwrap_or(Path::new(usual));
        if is_systemd && path == Path::new(FILE) {
            self.permit_writing(node, DIRECTORY)?;
        }
        match self.resolver.kind {
            _ if self.resolver.settings.reads(path) => {}
            Kind::OpenWrt => self.notes.push(format!(
                "dnsmasq does not read {}: write {OPENWRT_FILE} as `path` into [leases].",
                path.display()
            )),
            _ => self.line(
                self.file_line("addn-hosts", path),
                "so it reads the names of DHCP devices",
            ),
        }
        Ok(())
    }

    /// The second file lacks the leases of this dnsmasq, which gives them full names only with `domain`.
    fn lease_domain(&mut self, domain: &str) {
        let settings = &self.resolver.settings;
        if settings.has_dhcp() && !settings.has("domain") {
            let why =
                "so it answers its own DHCP devices in this domain, and tells them the domain";
            self.line(format!("domain={domain}"), why);
        }
    }

    /// The table, or the keys that it lacks. A table that the user has written gets a note for a missing `path` instead.
    fn lease_keys(&mut self, node: &OwnNode, keys: Vec<Key>) -> Result<(), Failure> {
        if node.config.leases.is_none() {
            self.steps.push(Step::Table {
                text: table(&keys),
                what: "[leases], so all nodes have the names of DHCP devices".to_owned(),
            });
            return Ok(());
        }
        let own = Additions::read(&node.path)?.table("leases");
        for (key, value) in keys {
            // An empty `path` means no file, and is replaced.
            let is_path = key == "path";
            match &own {
                Some(own) if is_path || !own.contains_key(key) => {
                    let table = "leases";
                    self.steps.push(Step::Key { table, key, value });
                }
                None if is_path => self.notes.push(format!(
                    "Write `{key} = {value}` into your table [leases] in {}, and restart the node.",
                    node.path.display()
                )),
                _ => {}
            }
        }
        Ok(())
    }

    /// Creates the directory at each start, for the user of the node, who owns its configuration.
    pub(super) fn permit_writing(
        &mut self,
        node: &OwnNode,
        directory: &str,
    ) -> Result<(), Failure> {
        if settings::text(Path::new(DROP_IN)).contains(directory) {
            return Ok(());
        }
        let owner = fs::metadata(&node.path).map_err(|cause| unusable(&node.path, &cause))?;
        let lines = may_write_hosts(Path::new(directory));
        let mut lines: Vec<_> = lines.lines().map(str::to_owned).collect();
        if owner.uid() != 0 {
            lines.push(format!(
                "ExecStartPre=-+/bin/chown {} {directory}",
                owner.uid()
            ));
        }
        let what = format!("lets the service write in {directory}");
        self.steps.push(Step::Unit { lines, what });
        Ok(())
    }
}
