//! Judges DNS: who serves each address that devices ask, who stands by, and on what evidence.
//!
//! [`judge`] is the only rule. The first line of the status, the problems, the alarms, `doctor`, the page and the guards of
//! `vip remove` and `cluster leave` read its result. Only [`Evidence::Seen`] supports "works", "proven" or "stays": a report
//! that is missing or old leaves the evidence unknown.
//!
//! `machines` finds the machines that share a LAN, `evidence` judges one machine, and `service` one address. `upstream`
//! finds the failures that end Internet names, `outages` those that devices notice now, and `dhcp` what depends on DHCP.
//! `networks` finds the site of an address.

mod announced;
mod completed;
mod dhcp;
mod evidence;
mod machines;
mod networks;
mod outages;
mod service;
mod settings;
mod short_names;
mod unshared;
mod upstream;

pub use announced::ANNOUNCED_SERVERS_MAX;
pub use dhcp::{Bypass, foreign_servers};
pub use evidence::{Evidence, is_on_loopback, is_wrong};
pub use machines::Machine;
pub use networks::{Lans, SiteMap};
pub use outages::Outage;
pub use service::{Kind, Member, Service, router_now};
pub use settings::{forwarding_loop, narrowness};
pub use short_names::{Completion, IncompleteName};
pub use unshared::{OwnNames, UNMIGRATED_NAMES_MAX, Unshared};
pub use upstream::UpstreamLoss;

use findings::{Code, Doubt};
use proto::cluster::{self as pb, NodeStatus, Router, StatusResponse};

/// What the nodes have reported at one moment.
#[derive(Clone, Debug, Default)]
pub struct Reports<'a> {
    /// All members, also those that have not answered.
    pub nodes: &'a [NodeStatus],
    /// What the cluster remembers of its machines. A silent member without a row has no site, resolver or address.
    pub rows: &'a [pb::Machine],
    /// The routers, each with the report of its node.
    pub routers: &'a [Router],
    /// The ids of the nodes whose hosts files lack changes for longer than a write takes.
    pub outdated: Vec<u64>,
}

/// The result of [`judge`].
#[derive(Debug)]
pub struct Judgement<'a> {
    /// All members.
    pub machines: Vec<Machine<'a>>,
    /// The virtual addresses, then the resolvers of each site without one, then the routers.
    pub services: Vec<Service<'a>>,
}

/// Judges each way on which devices get answers.
pub fn judge<'a>(reports: &Reports<'a>) -> Judgement<'a> {
    let machines = Machine::all(reports);
    let mut services = Vec::new();
    for address in machines::addresses(reports, &machines) {
        let lans = machines::lans(address, &machines);
        for lan in &lans {
            services.push(Service::of_address(
                address,
                lan,
                lans.len() > 1,
                &machines,
                reports.nodes,
            ));
        }
    }
    let with_resolver = machines.iter().filter(|it| it.has_resolver);
    for (site, resolvers) in machines::by_site(with_resolver) {
        if !services.iter().any(|service| service.is_at(site)) {
            services.push(Service::of_resolvers(site, &resolvers, reports.nodes));
        }
    }
    for router in reports.routers {
        services.push(Service::of_router(router, &machines, reports.nodes));
    }
    Judgement { machines, services }
}

impl<'a> Reports<'a> {
    /// The reports in a status.
    pub fn of(status: &'a StatusResponse) -> Self {
        let outdated = status.nodes.iter().filter(|node| is_outdated(status, node));
        Self {
            nodes: &status.nodes,
            rows: &status.machines,
            routers: &status.routers,
            outdated: outdated.map(|node| node.id).collect(),
        }
    }
}

fn is_outdated(status: &StatusResponse, node: &NodeStatus) -> bool {
    if node.published.iter().any(|file| !file.error.is_empty()) {
        return true;
    }
    let Some(overview) = &status.overview else {
        return false;
    };
    let is_cut_off = |leader: &NodeStatus| {
        leader.stalled.contains(&node.id) || leader.unreached.contains(&node.id)
    };
    let is_behind = overview
        .changes_behind
        .get(&node.id)
        .is_some_and(|changes| *changes > 0);
    let is_stale = |problem: &pb::ListedProblem| {
        problem.code == Code::FileStale.as_str()
            && problem.subject.iter().any(|it| it.name == node.name)
    };
    (is_behind && status.nodes.iter().any(is_cut_off)) || overview.problems.iter().any(is_stale)
}

impl<'a> Judgement<'a> {
    /// The service and the member of the node `id` at a virtual address.
    pub fn member(&self, address: &str, id: u64) -> Option<(&Service<'a>, &Member<'a>)> {
        self.at(address).find_map(|service| {
            let member = service.members.iter().find(|it| it.machine.node.id == id)?;
            Some((service, member))
        })
    }

    /// Whether devices get answers at a virtual address after the node `id` has given it up. The machine of another node, or
    /// of none, may be in any LAN with that address.
    pub fn after_leaving(&self, address: &str, id: Option<u64>) -> Evidence {
        let lost = |machine: &Machine<'_>| Some(machine.node.id) == id;
        if let Some((service, _)) = id.and_then(|id| self.member(address, id)) {
            return service.without(&lost);
        }
        let in_each_lan = self.at(address).map(|service| service.without(&lost));
        in_each_lan
            .reduce(Evidence::and)
            .unwrap_or(Evidence::Failed(Doubt::NoMachine))
    }

    /// Whether devices get no answers on a way that they need, without the machines that are `lost`. They do not need the own
    /// addresses of machines while a router of that site answers.
    pub fn ends_without(&self, lost: &dyn Fn(&Machine<'_>) -> bool) -> bool {
        let has_router = |site| {
            let mut routers = self
                .services
                .iter()
                .filter(|it| matches!(it.kind, Kind::Router(_)));
            routers.any(|router| router.site == site && router.without(lost).is_seen())
        };
        let mut ended = self
            .services
            .iter()
            .filter(|service| service.without(lost).has_ended());
        ended.any(|service| !matches!(service.kind, Kind::Resolvers) || !has_router(service.site))
    }

    /// The services at a virtual address: one for each LAN that has it.
    pub fn at(&self, address: &str) -> impl Iterator<Item = &Service<'a>> {
        let all = self.services.iter();
        all.filter(move |service| service.virtual_address() == Some(address))
    }
}
