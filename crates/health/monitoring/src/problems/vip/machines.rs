//! The problems of one machine at its virtual addresses.

use super::{Reporting, SETTLED_SECONDS};
use crate::problems::resolver;
use diagnosis::dns::{forwarding_loop, narrowness};
use diagnosis::wire;
use findings::faults::vip_machine::{Blocked, Standing, VipMachineFault};
use findings::{Finding, Obstacle, Subject};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, Router, VirtualAddress, router_report};

/// How long only the holder must get answers from upstream. When the Internet returns, the other machines notice that at
/// their next query, within 20 s.
const UPSTREAM_SECONDS: u64 = 25;

/// The obstacle that a machine reports, once it has lasted.
pub(super) fn blocked(node: &NodeStatus, report: &VirtualAddress) -> Option<Finding> {
    let obstacle = wire::obstacle(report)?;
    // These two are reported only after they have lasted.
    let is_old = matches!(
        obstacle,
        Obstacle::ServiceHangs | Obstacle::AddressSilent { .. }
    );
    let has_lasted = is_old || report.seconds.max(report.unfit_seconds) >= SETTLED_SECONDS;
    let standing = match (report.state(), &obstacle) {
        (State::Holds, Obstacle::Deaf) => Standing::Holds,
        (State::Holds | State::Standby, _) if obstacle.is_only_untested() => Standing::Unproven,
        (State::Holds | State::Standby, _) => return None,
        _ if !has_lasted => return None,
        (State::Unspecified, _) => Standing::Unknown,
        _ if !report.is_here => Standing::Unable,
        (State::Stopped, _) | (_, Obstacle::Shared { .. } | Obstacle::AddressSilent { .. }) => {
            Standing::Holds
        }
        (State::Unfit, _) => Standing::HoldsAsBest,
    };
    Some(
        Subject::node(&node.name).has(VipMachineFault::Blocked(Box::new(Blocked {
            machine: wire::machine(node),
            address: report.address.clone(),
            ipv6: report.ipv6.clone(),
            obstacle,
            standing,
            is_resolver_silent: report.state() == State::Unfit && resolver::is_silent(node),
        }))),
    )
}

/// A machine answers fewer devices than another one of its `lan`. A machine that is unfit has a problem of its own.
pub(super) fn narrower((node, report): Reporting<'_>, lan: &[Reporting<'_>]) -> Option<Finding> {
    if !report.takes_part {
        return None;
    }
    let (other, why) = lan
        .iter()
        .find_map(|(other, theirs)| Some((other, narrowness(report, theirs)?)))?;
    Some(Subject::node(&node.name).has(VipMachineFault::Narrower {
        address: report.address.clone(),
        holds: report.is_here,
        other: other.name.clone(),
        why,
    }))
}

/// The resolvers that fail for public names. An outage of the Internet is one finding for a holder and the standbys of its site.
pub(super) fn public_names(nodes: &[NodeStatus], routers: &[Router]) -> Vec<Finding> {
    let (holders, others): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| holds_any(node));
    let mut faults: Vec<(&NodeStatus, VipMachineFault)> = Vec::new();
    for node in holders.into_iter().chain(others) {
        let Some(fault) = upstream_fault(node, nodes, routers) else {
            continue;
        };
        let outage = faults
            .iter_mut()
            .find(|(first, fault)| first.site == node.site && may_be_internet_outage(fault));
        if may_be_internet_outage(&fault)
            && !holds_any(node)
            && let Some((_, VipMachineFault::NoPublicAnswers { standbys, .. })) = outage
        {
            standbys.push(node.name.clone());
        } else {
            faults.push((node, fault));
        }
    }
    faults
        .into_iter()
        .map(|(node, fault)| Subject::node(&node.name).has(fault))
        .collect()
}

fn holds_any(node: &NodeStatus) -> bool {
    node.vips.iter().any(|report| report.is_here)
}

const fn may_be_internet_outage(fault: &VipMachineFault) -> bool {
    matches!(
        fault,
        VipMachineFault::NoPublicAnswers {
            is_own_fault: false,
            is_resolver_silent: false,
            ..
        }
    )
}

/// The resolver of `node` forwards in a loop, or gets no answers from upstream.
fn upstream_fault(
    node: &NodeStatus,
    nodes: &[NodeStatus],
    routers: &[Router],
) -> Option<VipMachineFault> {
    if let Some(target) = forwarding_loop(node, nodes) {
        let machine = wire::machine(node);
        return Some(VipMachineFault::Loop { target, machine });
    }
    let failing = node
        .vips
        .iter()
        .find(|report| report.upstream_answers == Some(false))?;
    // The report of a standby is no evidence that the Internet works.
    let shows_internet = |report: &VirtualAddress| {
        report.is_here
            && report.upstream_answers == Some(true)
            && report.seconds >= UPSTREAM_SECONDS
    };
    let silent_router = routers.iter().find(|router| {
        let state = router.report.as_ref().map(|report| report.state());
        state == Some(router_report::State::Silent)
            && router.site == node.site
            && failing.upstream_servers.contains(&router.address)
    });
    let at_site = nodes.iter().filter(|other| other.site == node.site);
    Some(VipMachineFault::NoPublicAnswers {
        holds: holds_any(node),
        is_own_fault: failing.fails_upstream_alone
            || at_site.flat_map(|it| &it.vips).any(shows_internet),
        is_resolver_silent: resolver::is_silent(node),
        standbys: Vec::new(),
        silent_router: silent_router.map(|router| router.name.clone()),
    })
}
