//! Pi-hole's list as a migration offers it.

use super::sharing::{Shareable, Terms};
use crate::User;
use crate::sharing::pihole::{PiHoleList, rows::Pairs};
use crate::sharing::{InstalledNode, Node as _, Table};
use crate::system::own_node::OwnNode;
use client::Client;
use hosts::{Address, HostFields, Hostname};
use reports::failure::Failure;

/// Whether this machine has a Pi-hole whose list it could share, and does not.
pub fn can_offer_sharing() -> bool {
    let list = OwnNode::find()
        .ok()
        .and_then(|node| PiHoleList::find(&node.config));
    list.is_some_and(|list| !list.has_table() && require_shareable(&list).is_ok())
}

fn require_shareable(list: &PiHoleList) -> Result<(), Failure> {
    Table::PiHole.require_service(InstalledNode::find()?.layout())?;
    list.require_unlocked()
}

impl Shareable for PiHoleList {
    fn terms(&self) -> &'static Terms {
        &TERMS
    }

    fn is_shared(&self) -> bool {
        self.has_table()
    }

    async fn check(&self, _: &mut Client, _: &impl User) -> Result<Vec<String>, Failure> {
        require_shareable(self)?;
        Ok(Vec::new())
    }

    async fn entry_count(&self) -> Result<usize, Failure> {
        let rows = self.rows()?;
        Ok(Pairs::from_iter(rows.iter().flat_map(|row| pihole::rows::pairs(row))).len())
    }

    async fn rows_copied_from(&self, cluster_id: &str) -> Result<Vec<HostFields>, Failure> {
        let rows = self.rows()?;
        let mut markers = rows.iter().filter_map(|row| pihole::rows::marker(row));
        if !markers.any(|(cluster, _)| cluster == cluster_id) {
            return Ok(Vec::new());
        }
        let pairs = rows.iter().flat_map(|row| pihole::rows::pairs(row));
        let hosts = pairs.filter_map(|(ip, name)| {
            let name = Hostname::parse(&name).ok()?;
            Some(HostFields::new(Address::new(ip), name))
        });
        Ok(hosts.collect())
    }

    async fn advise(&self, _: bool, user: &impl User) -> Result<(), Failure> {
        if self.loads_slowly() {
            user.note(SLOW_LOADS);
        }
        Ok(())
    }
}

const TERMS: Terms = Terms {
    name: "Local DNS Records",
    is_complete: false,
    consequences: CONSEQUENCES,
};

pub(crate) const CONSEQUENCES: &str = "\
Pi-hole's Local DNS Records can list the cluster's hosts. An edit there then reaches all resolvers.
So Pi-hole's users can change the cluster's names; without a Pi-hole password, the whole LAN can.
Teleporter backups keep the hosts, but lack the cluster's static leases and other records.";

const SLOW_LOADS: &str = "with FTLCONF_webserver_api_password, Pi-hole can drop an edit that closely follows another; \
    if a tool edits the list, remove that variable: Pi-hole keeps the password";
