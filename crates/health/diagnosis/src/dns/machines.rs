//! The machines of a cluster, and the one rule for which of them share a LAN.

use super::Reports;
use crate::wire;
use findings::Obstacle;
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress, resolver_check};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// A member: its report, or the row of its machine while it is silent.
#[derive(Clone, Debug)]
pub struct Machine<'a> {
    /// Its report.
    pub node: &'a NodeStatus,
    /// Its site.
    pub site: Option<&'a str>,
    /// Whether its node checks a resolver.
    pub has_resolver: bool,
    /// Whether its hosts file lacks changes.
    pub is_outdated: bool,
    addresses: BTreeSet<&'a str>,
}

impl<'a> Machine<'a> {
    /// Whether its resolver is an AdGuard Home, or its node shares the list of one.
    pub fn has_adguard(&self) -> bool {
        let kind = wire::machine(self.node).connection.kind;
        kind == Some(findings::connection::ResolverKind::AdGuard)
            || !self.node.shared_rewrites.is_empty()
    }

    pub(super) fn all(reports: &Reports<'a>) -> Vec<Self> {
        let machine = |node: &'a NodeStatus| {
            let row = reports
                .rows
                .iter()
                .find(|row| row.node == node.id && !node.reachable);
            let remembered = row.into_iter().flat_map(|row| &row.addresses);
            let addresses = node.vips.iter().chain(remembered).map(|it| &*it.address);
            let site = row.map_or(&*node.site, |row| &row.site);
            Self {
                node,
                site: Some(site).filter(|site| !site.is_empty()),
                has_resolver: row.map_or(node.resolver.is_some(), |row| row.checks_resolver),
                is_outdated: reports.outdated.contains(&node.id),
                addresses: addresses.filter(|address| !address.is_empty()).collect(),
            }
        };
        reports.nodes.iter().map(machine).collect()
    }

    /// The name of its node.
    pub fn name(&self) -> &'a str {
        &self.node.name
    }

    /// Whether its node is asking for all names, or waits for the TTL of an old answer.
    pub fn is_checking_names(&self) -> bool {
        let Some(check) = &self.node.resolver else {
            return false;
        };
        // The pass waits for a silent resolver.
        if check.state() == resolver_check::State::Wrong {
            return false;
        }
        check.is_asking_all || check.differences.iter().any(|name| name.is_pending)
    }

    pub(super) fn report(&self, address: &str) -> Option<&'a VirtualAddress> {
        self.node.vips.iter().find(|it| it.address == address)
    }
}

/// The virtual addresses of the members, and those that only removed machines had.
pub(super) fn addresses<'a>(reports: &Reports<'a>, machines: &[Machine<'a>]) -> BTreeSet<&'a str> {
    let of_members = machines.iter().flat_map(|it| &it.addresses).copied();
    let vacant = reports.rows.iter().filter(|row| row.vacant);
    let of_removed = vacant.flat_map(|row| &row.addresses).map(|it| &*it.address);
    of_members.chain(of_removed).collect()
}

pub(super) fn by_site<'a, 'b>(
    machines: impl Iterator<Item = &'b Machine<'a>>,
) -> BTreeMap<Option<&'a str>, Vec<&'b Machine<'a>>> {
    let mut sites: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for machine in machines {
        sites.entry(machine.site).or_default().push(machine);
    }
    sites
}

/// The machines of `address`, by their LANs. Each site is a LAN with its own holder, unless the reports show that two sites
/// are one. An address without a machine has one empty LAN.
pub(super) fn lans<'a, 'b>(
    address: &str,
    machines: &'b [Machine<'a>],
) -> Vec<Vec<&'b Machine<'a>>> {
    let sharing = machines.iter().filter(|it| it.addresses.contains(address));
    let sites = by_site(sharing).into_values();

    // Two LANs with the same numbers have no route to each other. So the sites whose nodes talk to the cluster in the
    // network of the address are one LAN.
    let (talking, mut lans): (Vec<_>, Vec<_>) = sites.partition(|site| {
        site.iter()
            .any(|machine| talks_in_network(machine, address))
    });
    if !talking.is_empty() || lans.is_empty() {
        lans.insert(0, talking.concat());
    }

    // A site that waits without a holder of its own hears that of another site, or else it would take the address.
    let has_holder = |lan: &[&Machine<'_>]| {
        lan.iter()
            .filter_map(|it| it.report(address))
            .any(|it| it.is_here)
    };
    let hears_another_site = |lan: &Vec<&Machine<'_>>| {
        let is_complete = lan.iter().all(|machine| machine.node.reachable);
        is_complete && !has_holder(lan) && lan.iter().filter_map(|it| it.report(address)).any(waits)
    };
    let (hearing, mut others): (Vec<_>, Vec<_>) =
        lans.iter().cloned().partition(hears_another_site);
    if let Some(heard) = others.iter_mut().find(|lan| has_holder(lan)) {
        heard.extend(hearing.concat());
        lans = others;
    }
    for lan in &mut lans {
        hosts::sort::by_key(lan, |machine| machine.node.id);
    }
    lans
}

fn talks_in_network(machine: &Machine<'_>, address: &str) -> bool {
    let (Ok(own), Some(report)) = (
        machine.node.address.parse::<SocketAddr>(),
        machine.report(address),
    ) else {
        return false;
    };
    report.own_addresses.contains(&own.ip().to_string())
}

/// Whether the keepalived of a machine would take the address if it heard no holder.
fn waits(report: &VirtualAddress) -> bool {
    match (report.state(), wire::obstacle(report)) {
        (State::Standby, _) => true,
        (
            _,
            Some(
                Obstacle::ServiceStarting
                | Obstacle::NoNetwork { .. }
                | Obstacle::NoLink { .. }
                | Obstacle::HearsNoHolder { .. },
            ),
        ) => false,
        (state, _) => state == State::Unfit && report.rank > 0,
    }
}
