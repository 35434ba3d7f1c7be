//! What still works after the failure of a node, a site or the vote file.

use super::machines::{DnsGroup, Machine};
use super::{Cost, DnsOutcome, Outcome, Part};
use crate::failover::Name;
use crate::status::{RouterState, Status};
use hosts::trust::RouterKind;
use std::collections::BTreeSet;

/// Whether a failure takes a machine with it.
type Lost<'a> = &'a dyn Fn(&Machine<'_>) -> bool;

pub(super) fn all(
    status: &Status,
    names: Option<&[Name]>,
    machines: &[Machine<'_>],
    groups: &[DnsGroup<'_>],
) -> Vec<Cost> {
    let cost = |part, name: &str, lost: Lost<'_>| {
        let changes = changes(status, machines, lost);
        let answering = || machines.iter().filter(|it| it.node.reachable);
        let left: Vec<_> = answering().filter(|it| !lost(it)).collect();
        let dns = groups.iter().map(|group| DnsOutcome {
            address: group.address.map(str::to_owned),
            site: group.site.map(str::to_owned),
            outcome: group.without(lost),
        });
        let routers = status.routers.iter().map(|router| DnsOutcome {
            address: Some(router.address.clone()),
            site: router.site.clone(),
            outcome: match part == Part::Router && name == router.name {
                true => Outcome::Ends,
                false => at_router(router, machines, lost),
            },
        });
        Cost {
            part,
            name: name.to_owned(),
            is_down: match part {
                Part::VoteFile => status.third_vote.iter().any(|it| it.problem.is_some()),
                Part::Router => {
                    (status.routers.iter()).any(|it| it.name == name && it.state == "silent")
                }
                Part::Node | Part::Site => !answering().any(lost),
            },
            changes,
            dns: dns.chain(routers).collect(),
            failover: names.map_or(Some(Outcome::Unknown), |it| failover(it, changes, &left)),
            backups: backups(status, part, &left),
        }
    };
    let node = |one: &Machine<'_>| cost(Part::Node, one.name(), &|it| it.node.id == one.node.id);
    let mut all: Vec<_> = machines.iter().map(node).collect();
    let sites: BTreeSet<_> = machines.iter().map(|it| it.site).collect();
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

/// A copy and a secondary keep their names without any node. No answer shows to which resolver of its site a router
/// forwards, or whether it uses the virtual address: so only the loss of all of them, or of none, has a known result.
fn at_router(router: &RouterState, machines: &[Machine<'_>], lost: Lost<'_>) -> Outcome {
    let keeps_names = |kind: RouterKind| kind.is_copy() || kind.is_secondary();
    let may_be_asked = |it: &&Machine<'_>| it.has_resolver && it.site == router.site.as_deref();
    let mut resolvers = machines.iter().filter(may_be_asked).peekable();
    match RouterKind::parse(&router.kind).filter(|_| router.state == "right") {
        Some(kind) if keeps_names(kind) => Outcome::Continues,
        Some(_) if resolvers.peek().is_none() => Outcome::Unknown,
        Some(_) if resolvers.clone().all(lost) => Outcome::Ends,
        Some(_) if !resolvers.any(lost) => Outcome::Continues,
        _ => Outcome::Unknown,
    }
}

/// The spare voters of the status exclude those that have failed already, so only the others count here. Two nodes need
/// no vote file, and a node that holds the file needs it only at its next start.
fn changes(status: &Status, machines: &[Machine<'_>], lost: Lost<'_>) -> Outcome {
    let votes = |it: &&Machine<'_>| {
        matches!(it.node.role, "leader" | "voter")
            && it.node.problem.is_none()
            && !it.node.is_cut_off
            && !it.node.memory.iter().any(|memory| memory.suspended)
    };
    let mut voters = machines.iter().filter(votes).filter(|it| lost(it));
    let holder = status
        .third_vote
        .as_ref()
        .and_then(|it| it.held_by.as_ref());
    let continues = match (status.verdict, holder, status.spare_voters) {
        ("no quorum", ..) => false,
        ("unknown", ..) | (_, None, None) => return Outcome::Unknown,
        (_, Some(holder), _) => voters.all(|it| it.name() != holder),
        (_, None, Some(spare)) => voters.count() <= spare as usize,
    };
    match continues {
        true => Outcome::Continues,
        false => Outcome::Ends,
    }
}

/// Without a majority, only autonomous names move. The list of a site matters only while the site has a node.
fn failover(names: &[Name], changes: Outcome, left: &[&Machine<'_>]) -> Option<Outcome> {
    let is_checked = |name: &&Name| name.candidates.iter().any(|it| it.check.is_some());
    let mut checked = names.iter().filter(is_checked).peekable();
    checked.peek()?;
    let has_site = |site: &String| left.iter().any(|it| it.site == Some(site));
    let (autonomous, shared): (Vec<&Name>, Vec<_>) = checked
        .filter(|name| name.site.as_ref().is_none_or(has_site))
        .partition(|name| name.autonomous);
    Some(match changes {
        _ if left.is_empty() || (autonomous.is_empty() && shared.is_empty()) => Outcome::Ends,
        _ if shared.is_empty() => Outcome::Continues,
        Outcome::Ends if !autonomous.is_empty() => Outcome::Partly,
        changes => changes,
    })
}

fn backups(status: &Status, part: Part, left: &[&Machine<'_>]) -> Option<Outcome> {
    let backups = status.backup.as_ref()?;
    Some(match &backups.schedule.as_ref()?.node {
        _ if backups.problem.is_some() => Outcome::Ends,
        Some(node) if left.iter().all(|it| it.name() != node) => Outcome::Ends,
        _ if left.iter().any(|it| it.node.may_miss_backups) => Outcome::Unknown,
        // The directory may be on the machine of the vote file, and a client may run anywhere.
        Some(_) if part != Part::VoteFile => Outcome::Continues,
        _ => Outcome::Unknown,
    })
}
