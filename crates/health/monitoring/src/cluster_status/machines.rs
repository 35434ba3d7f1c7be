//! The rows of machines and the sites of hosts in the status.

use super::{StatusCollector, silent_status};
use crate::problems::{SITES_MAX, missing_site};
use findings::connection::ConnectObstacle;
use hosts::failover::Site;
use hosts::{Projection, sort};
use proto::cluster::DnsPort;
use proto::cluster::{Machine, NodeStatus};
use proto::convert::machine_to_wire;
use std::collections::BTreeMap;
use std::future::pending;

impl StatusCollector {
    /// The states of all members at the last poll. It causes no call.
    pub fn polled(&self) -> Vec<NodeStatus> {
        let (own, members) = (self.own_status(), self.handles.members.nodes());
        let view = self.board.view.borrow();
        let nodes = members.iter().map(|(id, member)| {
            let seen = view.others.get(id).filter(|it| it.is_up);
            let status = seen.and_then(|it| it.status.as_ref());
            let status = status.or(Some(&own).filter(|own| own.id == *id));
            status.map_or_else(|| silent_status(*id, member, String::new()), Clone::clone)
        });
        nodes.collect()
    }

    /// Returns when a member has more or fewer virtual IPs in [`Self::polled`] than now.
    pub async fn until_other_vips(&self) {
        let mut view = self.board.view.clone();
        let mut own = self.board.vips.clone();
        let mut before = None;
        loop {
            let mut counts = vec![own.borrow_and_update().as_ref().map(Vec::len)];
            for other in view.borrow_and_update().others.values() {
                counts.push(other.status.as_ref().map(|status| status.vips.len()));
            }
            if *before.get_or_insert_with(|| counts.clone()) != counts {
                return;
            }
            tokio::select! {
                biased;
                Ok(()) = own.changed() => {}
                Ok(()) = view.changed() => {}
                else => pending().await,
            }
        }
    }

    /// The nodes whose resolver gets only the names in zones, each with its zones. It causes no call, and copies no status.
    pub fn limited_to_zones(&self) -> Vec<(String, Vec<String>)> {
        let limited = |name: &str, port: Option<&DnsPort>| {
            let port = port.filter(|port| port.is_only_way)?;
            Some((name.to_owned(), port.zones.clone()))
        };
        let own = limited(
            &self.handles.members.own.name,
            self.board.dns_port.borrow().as_ref(),
        );
        let view = self.board.view.borrow();
        let others = view.others.values().filter_map(|seen| seen.status.as_ref());
        let others = others.filter_map(|node| limited(&node.name, node.dns.as_ref()));
        own.into_iter().chain(others).collect()
    }

    /// Whether a member shares the rewrites of AdGuard Home. It causes no call, and copies no status.
    pub fn shares_rewrites(&self) -> bool {
        if !self.board.shared_rewrites.borrow().is_empty() {
            return true;
        }
        let view = self.board.view.borrow();
        let mut others = view.others.values().filter_map(|seen| seen.status.as_ref());
        others.any(|node| !node.shared_rewrites.is_empty())
    }

    /// Whether the resolver of a member is in a network such as macvlan. It causes no call, and copies no status.
    pub fn has_resolver_in_separate_network(&self) -> bool {
        let view = self.board.view.borrow();
        let others = view
            .others
            .values()
            .filter_map(|seen| seen.status.as_ref()?.shell.as_ref());
        others
            .chain([&self.facts.shell])
            .any(|shell| shell.connect_obstacle == ConnectObstacle::SeparateNetwork.as_str())
    }

    /// The warnings about the first of `sites` that no member has. `sites` are a part of [`hosts_by_site`].
    pub fn site_warnings(
        &self,
        hosts: &Projection,
        sites: &BTreeMap<String, usize>,
    ) -> Vec<String> {
        if sites.is_empty() {
            return Vec::new();
        }
        let nodes = self.polled();
        let rows = to_wire(hosts, &nodes);
        let missing = sites
            .iter()
            .filter_map(|(site, count)| missing_site(site, *count, &nodes, &rows));
        missing
            .take(SITES_MAX)
            .map(|finding| finding.describe().sentence())
            .collect()
    }
}

/// The number of enabled hosts of each site.
pub fn hosts_by_site(hosts: &Projection) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    let enabled = hosts.policy_hosts().filter(|host| host.enabled);
    for site in enabled
        .flat_map(|host| host.priorities())
        .filter_map(|it| it.site)
    {
        *counts.entry(site.to_string()).or_default() += 1;
    }
    counts
}

/// The hostnames that only the nodes of sites answer, each with the number of these sites. `vacant` ones do not count.
pub(crate) fn site_only_names(hosts: &Projection, vacant: &[Site]) -> Vec<(String, usize)> {
    let names = hosts.policy_names().into_iter().filter_map(|name| {
        let is_answered = |site: Option<&Site>| hosts.select(name, site).answer().next().is_some();
        let sites = hosts.sites_of(name).into_iter().flatten();
        let sites = sites.filter(|it| !vacant.contains(it) && is_answered(Some(it)));
        let count = sites.count();
        (count > 0 && !is_answered(None)).then(|| (name.to_string(), count))
    });
    names.collect()
}

/// The sites of hosts that none of the `members` is known to have.
pub fn vacant_sites(hosts: &Projection, members: &[NodeStatus]) -> Vec<Site> {
    let priorities = hosts.policy_hosts().flat_map(|host| host.priorities());
    let sites = sort::set(priorities.filter_map(|it| it.site));
    let rows = to_wire(hosts, members);
    let is_vacant = |site: &Site| missing_site(site.as_str(), 0, members, &rows).is_some();
    sites.into_iter().filter(is_vacant).collect()
}

/// All rows. Those of other nodes than `members` are vacant.
pub(super) fn to_wire(hosts: &Projection, members: &[NodeStatus]) -> Vec<Machine> {
    let rows = hosts.machines().into_iter().map(|row| {
        let mut replacing = hosts
            .invitations()
            .filter(|it| it.replaces == Some(row.node));
        Machine {
            vacant: members.iter().all(|it| it.id != row.node),
            replaced_by: replacing.find_map(|it| it.node()).unwrap_or(0),
            ..machine_to_wire(row)
        }
    });
    rows.collect()
}
