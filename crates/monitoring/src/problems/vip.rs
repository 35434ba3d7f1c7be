//! The problems of virtual addresses. Each site has its own holder of an address.

use super::{AlarmKind, Cause, Problem, Reporter};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};
use std::collections::BTreeMap;

/// How long a state lasts before it counts: a move, and the start of keepalived, are over by then.
const SETTLED_SECONDS: u64 = 10;

pub(super) fn problems(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let mut groups: BTreeMap<_, Vec<(&str, &VirtualAddress)>> = BTreeMap::new();
    for node in nodes {
        for vip in &node.vips {
            groups
                .entry((&*vip.address, &*node.site))
                .or_default()
                .push((&node.name, vip));
        }
    }
    // A node that does not answer may hold the address.
    let all_answer = nodes.iter().all(|node| node.reachable);
    let mut all = Vec::new();
    for ((address, _), machines) in groups {
        let settled = || {
            machines
                .iter()
                .copied()
                .filter(|(_, it)| it.seconds >= SETTLED_SECONDS)
        };
        let holders: Vec<_> = settled()
            .filter(|(_, it)| it.is_here)
            .map(|(node, _)| node)
            .collect();
        let is_known = all_answer && !address.is_empty() && settled().count() == machines.len();
        if holders.len() > 1 || (holders.is_empty() && is_known) {
            all.push(wrong_holders(address, &holders));
        } else if let ([(node, _)], true) = (&*machines, is_known) {
            all.push(Cause::VipAlone.remarks(format!(
                "only {node} can take {address}: run `router-hosts vip add {address}` on another node"
            )));
        }
        let unable =
            settled().filter(|(_, it)| matches!(it.state(), State::Unfit | State::Stopped));
        all.extend(unable.map(|(node, vip)| unfit(node, vip)));
    }
    all
}

/// No node holds `address`, or several do.
fn wrong_holders<'a>(address: &'a str, holders: &[&str]) -> Problem<'a> {
    let sentence = match holders {
        [] => format!(
            "{address} is held by no node, so devices get no answers: see `router-hosts vip list`"
        ),
        _ => format!(
            "{address} is held by {}: permit VRRP, IP protocol 112, in the firewall",
            holders.join(" and ")
        ),
    };
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    let ends = format!("{address} has one holder again.");
    let problem = Cause::VipHolders.degrades(sentence);
    problem.announces(alarm, ends).about(address)
}

fn unfit<'a>(node: &'a str, vip: &'a VirtualAddress) -> Problem<'a> {
    let address = if vip.address.is_empty() {
        "its virtual addresses"
    } else {
        &vip.address
    };
    let sentence = format!("{node} cannot take {address}: {}", vip.cause);
    let alarm = (AlarmKind::Vip, node, Reporter::Node);
    let ends = format!("{node} can take {address} again.");
    let problem = Cause::VipUnfit.degrades(sentence);
    problem.announces(alarm, ends).about(&vip.address)
}
