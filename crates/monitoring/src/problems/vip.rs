//! The problems of virtual addresses. Each site has its own holder of an address.

use super::{AlarmText, Description, Effect, Problem, Reporter};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};
use publish::hooks::alarms::AlarmKind;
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
            all.push(Problem::VipHolders { address, holders });
        } else if let ([(node, _)], true) = (&*machines, is_known) {
            all.push(Problem::VipAlone { address, node });
        }
        let unable =
            settled().filter(|(_, it)| matches!(it.state(), State::Unfit | State::Stopped));
        all.extend(unable.map(|(node, vip)| Problem::VipUnfit { node, vip }));
    }
    all
}

pub(super) fn describe_holders<'a>(address: &'a str, holders: &[&str]) -> Description<'a> {
    let sentence = match holders {
        [] => format!(
            "{address} is held by no node, so devices get no answers: see `router-hosts vip list`"
        ),
        _ => format!(
            "{address} is held by {}: permit VRRP, IP protocol 112, in the firewall",
            holders.join(" and ")
        ),
    };
    raised(
        sentence,
        "",
        address,
        format!("{address} has one holder again."),
    )
}

pub(super) fn describe_unfit<'a>(node: &'a str, vip: &'a VirtualAddress) -> Description<'a> {
    let address = if vip.address.is_empty() {
        "its virtual addresses"
    } else {
        &vip.address
    };
    let sentence = format!("{node} cannot take {address}: {}", vip.cause);
    raised(
        sentence,
        node,
        &vip.address,
        format!("{node} can take {address} again."),
    )
}

fn raised<'a>(sentence: String, node: &'a str, object: &'a str, ends: String) -> Description<'a> {
    let alarm = AlarmText {
        kind: AlarmKind::Vip,
        node,
        object,
        reporter: if node.is_empty() {
            Reporter::Leader
        } else {
            Reporter::Node
        },
        begins: format!("{sentence}."),
        ends,
    };
    Description {
        alarm: Some(alarm),
        ..Effect::Degrades.says(sentence)
    }
}
