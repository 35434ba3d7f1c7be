//! What still works after the failure of a node, a site or the vote file.
//!
//! A failure that ends DHCP also takes each machine that gets its own address that way.

use super::dhcp_servers::DhcpServers;
use super::router_loss;
use diagnosis::dns::{Evidence, Judgement, Kind, Machine, Service, UpstreamLoss};
use diagnosis::quorum::can_elect;
use hosts::sort;
use reports::doctor::{Cost, DnsOutcome, Outcome, Part};
use reports::failover::Name;
use reports::status::{NodeStatus, Role, RouterCheck, Status, Verdict};

/// Whether a failure takes a machine with it.
type Lost<'a> = &'a dyn Fn(&Machine<'_>) -> bool;

pub(super) fn all(status: &Status, names: Option<&[Name]>, judgement: &Judgement<'_>) -> Vec<Cost> {
    let machines = &*judgement.machines;
    let dhcp = DhcpServers::of(status);
    let cost = |part, name: &str, failed: Lost<'_>| {
        let lost: Lost<'_> = &|machine| failed(machine) || dhcp.ends_lease(machine, part, name);
        let changes = changes(status, machines, lost);
        let answering = || machines.iter().filter(|it| it.node.reachable);
        let left: Vec<_> = answering().filter(|it| !lost(it)).collect();
        let dns = judgement.services.iter().map(|service| {
            let lost_router = (part == Part::Router).then_some(name);
            let has_failed =
                matches!(service.kind, Kind::Router(router) if Some(&*router.name) == lost_router);
            let upstream_loss = if part == Part::Site && judgement.needs_upstream_at(service, name)
            {
                UpstreamLoss::Certain
            } else {
                judgement.upstream_loss(service, lost, lost_router)
            };
            let is_in_doubt = upstream_loss == UpstreamLoss::Possible
                || router_loss::takes_names(judgement, service, lost_router)
                || super::announced::is_bypassed(status, judgement, service);
            let evidence = service.without(lost);
            DnsOutcome {
                doubt: match &evidence {
                    Evidence::Unknown(doubt) if !has_failed => Some(doubt.to_string()),
                    _ => None,
                },
                address: address(service),
                site: service.site.map(str::to_owned),
                outcome: match outcome(&evidence) {
                    _ if has_failed => Outcome::Ends,
                    Outcome::Continues if upstream_loss == UpstreamLoss::Certain => Outcome::Partly,
                    Outcome::Continues if is_in_doubt => Outcome::Unknown,
                    Outcome::Continues if !judgement.bypasses(service).is_empty() => {
                        Outcome::Unknown
                    }
                    Outcome::Continues if loses_names(service, lost) => Outcome::Unknown,
                    outcome => outcome,
                },
            }
        });
        Cost {
            part,
            name: name.to_owned(),
            is_down: match part {
                Part::VoteFile => status.third_vote.iter().any(|it| it.problem.is_some()),
                Part::Router => (status.routers.iter())
                    .any(|router| router.name == name && router.state == RouterCheck::Silent),
                Part::Node | Part::Site => !answering().any(failed),
            },
            changes,
            changes_after_confirmation: changes == Outcome::Ends && can_continue(status, &left),
            dns: dns.collect(),
            dhcp: dhcp.without(part, name),
            failover: names.map_or(Some(Outcome::Unknown), |it| failover(it, changes, &left)),
            backups: backups(status, part, &left),
        }
    };
    let node = |one: &Machine<'_>| cost(Part::Node, one.name(), &|it| it.node.id == one.node.id);
    let mut all: Vec<_> = machines.iter().map(node).collect();
    let sites = sort::set(machines.iter().map(|it| it.site));
    // The failure of the only site is that of everything.
    for site in sites.iter().flatten().filter(|_| sites.len() > 1) {
        all.push(cost(Part::Site, site, &|it| it.site == Some(site)));
    }
    if status.third_vote.is_some() {
        all.push(cost(Part::VoteFile, "", &|_| false));
    }
    all.extend((status.routers.iter()).map(|it| cost(Part::Router, &it.name, &|_| false)));
    all
}

/// Whether the failure takes a resolver with names that the others may lack.
fn loses_names(service: &Service<'_>, lost: Lost<'_>) -> bool {
    if matches!(service.kind, Kind::Router(_)) {
        return false;
    }
    let machines = service.members.iter().map(|member| member.machine.clone());
    let (gone, left): (Vec<_>, Vec<_>) = machines.partition(|machine| lost(machine));
    let unshared = service.unshared_names();
    unshared.iter().any(|names| lost(names.machine))
        || left
            .iter()
            .any(|machine| machine.incomplete_name(&gone).is_some())
}

fn address(service: &Service<'_>) -> Option<String> {
    match service.kind {
        Kind::Virtual(address) => Some(address.to_owned()),
        Kind::Router(router) => Some(router.address.clone()),
        Kind::Resolvers => None,
    }
}

/// A machine with a fault may still answer some queries, so only the lack of all answers is an end.
const fn outcome(evidence: &Evidence) -> Outcome {
    match evidence {
        Evidence::Seen => Outcome::Continues,
        _ if evidence.has_ended() => Outcome::Ends,
        _ => Outcome::Unknown,
    }
}

/// The spare voters of the status exclude those that have failed already, so only the others count here. Two nodes need
/// no vote file, and a node that holds the file needs it only at its next start.
fn changes(status: &Status, machines: &[Machine<'_>], lost: Lost<'_>) -> Outcome {
    let votes = |node: &&NodeStatus| {
        matches!(node.role, Role::Leader | Role::Voter)
            && node.problem.is_none()
            && !node.is_cut_off
            && !node.memory.iter().any(|memory| memory.suspended)
    };
    let is_lost = |node: &&NodeStatus| machines.iter().any(|it| it.node.id == node.id && lost(it));
    let mut voters = status.nodes.iter().filter(votes).filter(is_lost);
    let holder = status
        .third_vote
        .as_ref()
        .and_then(|vote| vote.held_by.as_ref())
        .or(status.alone.as_ref().map(|alone| &alone.node));
    let continues = match (status.verdict, holder, status.spare_voters) {
        (Verdict::NoQuorum, ..) => false,
        (_, None, _) if let Some(continues) = continues_beside_cuts(status, machines, lost) => {
            continues
        }
        (Verdict::Unknown, ..) | (_, None, None) => return Outcome::Unknown,
        (_, Some(holder), _) => voters.all(|node| node.name != *holder),
        (_, None, Some(spare)) => voters.count() <= spare as usize,
    };
    match continues {
        true => Outcome::Continues,
        false => Outcome::Ends,
    }
}

/// Whether the remaining voters can elect a leader, if links are cut. Which voter fails matters then, and not only how many.
fn continues_beside_cuts(
    status: &Status,
    machines: &[Machine<'_>],
    lost: Lost<'_>,
) -> Option<bool> {
    if machines
        .iter()
        .all(|machine| machine.node.cut_from.is_empty())
    {
        return None;
    }
    let needed = usize::try_from(status.votes?.needed).ok()?;
    let votes = |machine: &&Machine<'_>| {
        let mut nodes = status.nodes.iter();
        nodes.any(|node| {
            node.id == machine.node.id && node.has_vote && node.reachable && node.problem.is_none()
        })
    };
    let left = machines
        .iter()
        .filter(votes)
        .filter(|machine| !lost(machine));
    Some(can_elect(
        &Vec::from_iter(left.map(|machine| machine.node)),
        needed,
    ))
}

/// Whether exactly one node of a pair is `left`, and has all changes.
fn can_continue(status: &Status, left: &[&Machine<'_>]) -> bool {
    let is_survivor = |machine: &&Machine<'_>| {
        let other = machine.node.other_of_pair;
        other != 0 && left.iter().all(|machine| machine.node.id != other)
    };
    status.alone.is_none() && left.iter().any(is_survivor)
}

/// Without a majority, only autonomous and elected names move. The list of a site matters only while the site has a node. A move may
/// not reach the devices that ask a machine with an outdated hosts file.
fn failover(names: &[Name], changes: Outcome, left: &[&Machine<'_>]) -> Option<Outcome> {
    let is_checked = |name: &&Name| name.candidates.iter().any(|it| it.check.is_some());
    let mut checked = names.iter().filter(is_checked).peekable();
    checked.peek()?;
    let has_site = |site: &String| left.iter().any(|it| it.site == Some(site));
    let (alone, shared): (Vec<&Name>, Vec<_>) = checked
        .filter(|name| name.site.as_ref().is_none_or(has_site))
        .partition(|name| name.needs_no_quorum);
    let decided = match changes {
        _ if left.is_empty() || (alone.is_empty() && shared.is_empty()) => Outcome::Ends,
        _ if shared.is_empty() => Outcome::Continues,
        Outcome::Ends if !alone.is_empty() => Outcome::Partly,
        changes => changes,
    };

    let may_miss_move = |name: &&Name| {
        let mut outdated = left.iter().filter(|machine| machine.is_outdated);
        outdated.any(|machine| name.site.is_none() || name.site.as_deref() == machine.site)
    };
    if decided != Outcome::Ends && alone.iter().chain(&shared).any(may_miss_move) {
        return Some(Outcome::Unknown);
    }
    Some(decided)
}

fn backups(status: &Status, part: Part, left: &[&Machine<'_>]) -> Option<Outcome> {
    let backups = status.backup.as_ref()?;
    let may_miss =
        |node: &NodeStatus| node.may_miss_backups && left.iter().any(|it| it.node.id == node.id);
    Some(match &backups.schedule.as_ref()?.node {
        _ if backups.problem.is_some() => Outcome::Ends,
        Some(node) if left.iter().all(|it| it.name() != node) => Outcome::Ends,
        _ if status.nodes.iter().any(may_miss) => Outcome::Unknown,
        // The directory may be on the machine of the vote file, and a client may run anywhere.
        Some(_) if part != Part::VoteFile => Outcome::Continues,
        _ => Outcome::Unknown,
    })
}
