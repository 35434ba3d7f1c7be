//! What the next failure would cost, and what to do about it. A pure function of the status and the failover names.

mod advice;
mod announced;
mod costs;
mod dhcp;
mod dhcp_servers;
mod internet;
mod lost_dhcp;
mod router_loss;
mod site;
mod unshared;
mod without_node;

pub use announced::{ipv6_warning, probe_result, server_list};
pub use internet::try_internet;
pub use lost_dhcp::{find_lost_dhcp, unserved_static_leases};
pub use router_loss::{completing_routers, short_name_warning, short_name_warnings};
pub use unshared::unshared_advice;

use dhcp_servers::DhcpServers;
use diagnosis::dns::{Judgement, Kind, Machine};
use findings::Code;
use reports::doctor::{Doctor, Outcome, Part};
use reports::failover::Name;
use reports::status::{Status, Verdict};

/// Examines a cluster. `names` are its failover names; `None` if they could not be read.
pub fn examine(status: &Status, names: Option<&[Name]>) -> Doctor {
    let judgement = status.judgement();
    let failures = costs::all(status, names, &judgement);
    let changes_need = failures.iter().filter(|cost| {
        cost.part == Part::Node && cost.changes == Outcome::Ends && !cost.changes_after_confirmation
    });
    let changes = Need {
        has_ended: status.verdict == Verdict::NoQuorum,
        nodes: changes_need.map(|cost| &*cost.name).collect(),
    };
    let dhcp_servers = DhcpServers::of(status);
    let is_needed = |machine: &&Machine<'_>| {
        judgement.ends_without(&|other| {
            other.node.id == machine.node.id
                || dhcp_servers.ends_lease(other, Part::Node, machine.name())
        })
    };
    let dns = Need {
        has_ended: judgement.ends_without(&|_| false),
        nodes: judgement
            .machines
            .iter()
            .filter(is_needed)
            .map(Machine::name)
            .collect(),
    };
    let has_ended = changes.has_ended || dns.has_ended;
    let names = judgement.machines.iter().map(Machine::name);
    let upstream = failures
        .iter()
        .filter(|cost| cost.part == Part::Node && cost.ends_internet_names());
    let upstream = Vec::from_iter(upstream.map(|cost| &*cost.name));
    let critical = names.filter(|name| {
        [&changes.nodes, &dns.nodes, &upstream]
            .iter()
            .any(|nodes| nodes.contains(name))
    });
    let starting = starting(status, &judgement);
    let mut clauses = Vec::from_iter(danger(&changes, &dns, has_only_router_left(&judgement)));
    if !has_ended && !upstream.is_empty() {
        clauses.push(format!(
            "Internet names end if {} fails",
            upstream.join(" or ")
        ));
    }
    if !has_ended && !clauses.is_empty() && !starting.is_empty() {
        clauses.push(format!("still starting: {}", starting.join(", ")));
    }
    Doctor {
        critical: critical.map(str::to_owned).collect(),
        has_ended,
        danger: (!clauses.is_empty()).then(|| clauses.join("; ")),
        caveat: dhcp::caveat(status, &judgement, &failures),
        todo: advice::all(status, &judgement, &failures, &starting),
        has_sudo: status
            .nodes
            .iter()
            .all(|node| node.has_sudo || !node.reachable),
        starting,
        failures,
    }
}

/// What changes or DNS depend on.
struct Need<'a> {
    has_ended: bool,
    /// The nodes whose failure would end it.
    nodes: Vec<&'a str>,
}

/// The nodes that wait for their vote, or for the service of a virtual address.
fn starting(status: &Status, judgement: &Judgement<'_>) -> Vec<String> {
    let is_starting = |machine: &&Machine<'_>| {
        let mut members = judgement
            .services
            .iter()
            .flat_map(|service| &service.members);
        // While a node of a pair is absent, time gives no vote.
        let gets_vote =
            status.has_problem(Code::Learner, machine.name()) && status.absent_of_pair().is_none();
        gets_vote
            || members
                .any(|member| member.machine.node.id == machine.node.id && member.is_starting())
    };
    let starting = judgement.machines.iter().filter(is_starting);
    starting.map(|machine| machine.name().to_owned()).collect()
}

/// Whether the cluster has one machine, and a router keeps the names without it.
fn has_only_router_left(judgement: &Judgement<'_>) -> bool {
    let mut routers = judgement
        .services
        .iter()
        .filter(|it| matches!(it.kind, Kind::Router(_)));
    judgement.machines.len() == 1 && routers.any(|router| router.without(&|_| true).is_seen())
}

fn danger(changes: &Need<'_>, dns: &Need<'_>, has_router: bool) -> Option<String> {
    match (changes.has_ended, dns.has_ended) {
        (true, true) => return Some("changes and DNS have ended already".to_owned()),
        (true, false) => return Some("changes have ended already".to_owned()),
        (false, true) => return Some("DNS has ended already".to_owned()),
        (false, false) => {}
    }
    let (changes, dns) = (changes.nodes.join(" or "), dns.nodes.join(" or "));
    Some(match (&*changes, &*dns) {
        ("", "") => return None,
        (_, "") if has_router => {
            format!("if {changes} fails, the router keeps the names, but they cannot be changed")
        }
        (_, "") => format!("changes end if {changes} fails"),
        ("", _) => format!("DNS ends if {dns} fails"),
        _ if changes == dns => format!("changes and DNS end if {dns} fails"),
        _ => format!("changes end if {changes} fails, and DNS ends if {dns} fails"),
    })
}

#[cfg(test)]
mod tests;
