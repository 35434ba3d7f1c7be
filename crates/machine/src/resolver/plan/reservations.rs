//! The steps for a dnsmasq that serves DHCP: the table `[reservations]`, and its directory as `dhcp-hostsfile`.

use super::Plan;
use crate::resolver::additions::{RESERVATIONS, Step, usual_files};
use crate::resolver::{Kind, settings};
use crate::system::{Service, own_node::OwnNode};
use reports::failure::Failure;
use std::path::Path;

impl Plan {
    pub(super) fn reservations(&mut self, node: &OwnNode) -> Result<(), Failure> {
        let (found, present) = (&self.resolver.settings, node.config.reservations.as_deref());
        if !found.has_dhcp() {
            return Ok(());
        }
        let directory = present.unwrap_or(Path::new(usual_files().reservations));
        let is_read = settings::reads_reservations(found, directory);
        let taken = found.values("dhcp-hostsfile").next();
        if let Some(other) = taken.filter(|_| !is_read && self.resolver.kind == Kind::OpenWrt) {
            self.notes.push(format!(
                "dnsmasq gets no reservations from the cluster, because its one dhcphostsfile is {other}: import \
                 those reservations, delete the option, restart dnsmasq, and run this command again."
            ));
            return Ok(());
        }
        if present.is_none() {
            self.steps.push(Step::Table {
                text: format!("[reservations]\ndirectory = \"{}\"\n", directory.display()),
                what: "[reservations], so the node writes those of hosts with a MAC".to_owned(),
            });
        }
        if node.service == Some(Service::Systemd) && directory == Path::new(RESERVATIONS) {
            self.permit_writing(node, RESERVATIONS)?;
        }
        if !is_read {
            let why = "so devices get their reserved addresses";
            self.line(self.file_line("dhcp-hostsfile", directory), why);
        }
        Ok(())
    }
}
