//! The problems of virtual addresses. Each site has its own holder of an address, unless its machines hear another one.

use super::ends::Case;
use super::{AlarmKind, Cause, Problem, Reporter, resolver};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};
use std::collections::BTreeMap;

/// How long a state lasts before it counts: a move, and the start of keepalived, are over by then.
const SETTLED_SECONDS: u64 = 10;

/// How long only the holder must get answers from upstream. When the Internet returns, the other machines notice that at
/// their next query, within 20 s.
const UPSTREAM_SECONDS: u64 = 25;

/// After this time without a result for the upstream server, the machine counts as one that does not check it.
const UNCHECKED_SECONDS: u64 = 120;

/// The lowest rank of a machine that claims an address, because the address did not answer.
pub const CLAIMED_RANK: u8 = 240;

/// A node with its report on one address.
type Machine<'a> = (&'a str, &'a VirtualAddress);

pub(super) fn problems(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let mut groups: BTreeMap<_, Vec<Machine<'_>>> = BTreeMap::new();
    let mut all = Vec::new();
    for node in nodes {
        for vip in &node.vips {
            let heard = heard_holder(node, &vip.address, nodes);
            if let Some(holder) = heard.filter(|_| vip.seconds >= SETTLED_SECONDS) {
                all.push(different_sites(&vip.address, holder, node));
            }
            groups
                .entry((&*vip.address, &*heard.unwrap_or(node).site))
                .or_default()
                .push((&node.name, vip));
        }
    }
    // A node that does not answer may hold the address.
    let all_answer = nodes.iter().all(|node| node.reachable);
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
        } else if let Some(problem) = unanswered(address, &machines) {
            all.push(problem);
        } else if let ([(node, vip)], true) = (&*machines, is_known) {
            all.push(Cause::VipAlone.remarks(format!(
                "only {node} can take {address}: run `{}` on another node",
                add_command(vip)
            )));
        }
        let unable =
            settled().filter(|(_, it)| matches!(it.state(), State::Unfit | State::Stopped));
        all.extend(unable.map(|(node, vip)| {
            let status = nodes
                .iter()
                .find(|it| it.name == node && vip.state() == State::Unfit);
            unfit(node, vip).because(status.and_then(resolver::stopped))
        }));
    }
    all.extend(nodes.iter().filter_map(|node| upstream(node, nodes)));
    all
}

/// The command that gives a further machine the address of `vip`. It lacks `--prefer`, which is a property of one machine.
pub(super) fn add_command(vip: &VirtualAddress) -> String {
    let mut command = format!("router-hosts vip add {}", vip.address);
    if !vip.ipv6.is_empty() {
        command += &format!(" --ipv6 {}", vip.ipv6);
    }
    // A node of version 0.3 reports no id.
    if vip.router_id != 0 && !vip.address.ends_with(&format!(".{}", vip.router_id)) {
        command += &format!(" --router-id {}", vip.router_id);
    }
    if vip.no_upstream_check {
        command += " --no-upstream-check";
    }
    command
}

/// The holder of `address` at another site, if the site of `node` has no holder and yet a machine that waits. Such a
/// machine hears a holder, because it would take the address otherwise.
fn heard_holder<'a>(
    node: &NodeStatus,
    address: &str,
    nodes: &'a [NodeStatus],
) -> Option<&'a NodeStatus> {
    let reports = |node: &NodeStatus, test: fn(&VirtualAddress) -> bool| {
        node.vips.iter().any(|it| it.address == address && test(it))
    };
    let at_site = || nodes.iter().filter(|it| it.site == node.site);
    let waits = at_site().any(|it| reports(it, |it| it.state() == State::Standby || it.rank > 0));
    let holds = |it: &NodeStatus| reports(it, |it| it.is_here);
    // A silent machine of the site may be the holder.
    let is_known = nodes.iter().all(|it| it.reachable);
    (waits && is_known && !at_site().any(holds)).then_some(())?;
    nodes.iter().find(|it| holds(it))
}

fn different_sites<'a>(address: &str, holder: &NodeStatus, other: &NodeStatus) -> Problem<'a> {
    let (site, node) = match holder.site.is_empty() {
        true => (&other.site, &holder.name),
        false => (&holder.site, &other.name),
    };
    Cause::VipSites.remarks(format!(
        "{} and {} share {address} and have different sites, so a move changes the answers: run `router-hosts config set \
         site {site}` on {node}",
        holder.name, other.name
    ))
}

/// The address does not answer a standby, or did not, so that the standby has claimed it. Both have the alarm of the
/// address, which so stays open while two machines take turns.
fn unanswered<'a>(address: &'a str, machines: &[Machine<'a>]) -> Option<Problem<'a>> {
    let find = |test: &dyn Fn(&VirtualAddress) -> bool| {
        let found = machines.iter().find(|(_, it)| test(it));
        found.map(|(node, _)| *node)
    };
    let advice = |node| format!("check the firewall and the listening addresses of {node}");
    let claims = |it: &VirtualAddress| it.rank >= CLAIMED_RANK.into();
    let asks_in_vain = |it: &VirtualAddress| it.unanswered && it.seconds >= SETTLED_SECONDS;
    let problem = if let Some(node) = find(&asks_in_vain) {
        let holder = find(&|it| it.is_here).unwrap_or("its holder");
        Cause::VipUnanswered.degrades(format!(
            "{address} does not answer {node}: {}",
            advice(holder)
        ))
    } else {
        let node = find(&|it| claims(it) && it.is_here).or_else(|| find(&claims))?;
        let other = match machines {
            [(first, _), (second, _)] => {
                if *first == node {
                    second
                } else {
                    first
                }
            }
            _ => "the earlier holder",
        };
        Cause::VipClaimed.degrades(format!(
            "{node} took {address} because {other} did not answer there: {}, then restart the service router-hosts-vip on {node}",
            advice(other)
        ))
    };
    let ends = answers_again(address);
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    Some(problem.announces(alarm, ends).about(address))
}

fn answers_again(address: &str) -> String {
    format!("{address} has one holder, and no machine misses its answers.")
}

/// The end of the alarm about the holders and the answers of an address. A silent node may be one of its machines.
pub(super) fn holders_end(case: &Case<'_>) -> Option<String> {
    let address = case.leader.and(case.subject())?;
    let mut sites: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for node in &case.survey.nodes {
        for vip in node.vips.iter().filter(|it| it.address == address) {
            let site = &heard_holder(node, address, &case.survey.nodes)
                .unwrap_or(node)
                .site;
            sites.entry(site).or_default().push(vip);
        }
    }
    let mut all = case.survey.nodes.iter().flat_map(|it| &it.vips);
    let is_complete = case.all_report() && all.all(|it| !it.address.is_empty());
    if sites.is_empty() {
        return is_complete
            .then(|| format!("{address} is no longer a virtual address of any node."));
    }
    let was_unanswered = case.open.text_at_end == answers_again(address);
    let is_right = |machines: &Vec<&VirtualAddress>| {
        let is_asked = machines.iter().any(|it| it.state() == State::Standby);
        machines.iter().all(|it| it.seconds >= SETTLED_SECONDS)
            && machines.iter().filter(|it| it.is_here).count() == 1
            && (!was_unanswered || is_asked || (is_complete && machines.len() == 1))
    };
    match (
        sites.values().all(is_right),
        case.survey.silent_names().is_empty(),
    ) {
        (true, false) => Some(format!(
            "{address} has one holder among the nodes that answer."
        )),
        (is_right, _) => case.stored_if(is_right),
    }
}

/// The end of an alarm about one machine: it cannot take an address, or gets no answers from upstream.
pub(super) fn machine_end(case: &Case<'_>, node: &NodeStatus) -> Option<String> {
    let (name, vips) = (&node.name, &node.vips);
    let is_fit_for = |it: &VirtualAddress, seconds| {
        matches!(it.state(), State::Holds | State::Standby) && it.seconds >= seconds
    };
    if vips.is_empty() {
        return Some(format!("{name} has no virtual address any more."));
    }
    if case.is(name, "upstream") {
        let answers = |answer| vips.iter().any(|it| it.upstream_answers == Some(answer));
        let is_unchecked = vips.iter().all(|it| is_fit_for(it, UNCHECKED_SECONDS));
        return match (answers(false), answers(true)) {
            (true, _) => None,
            (_, true) => case.stored_if(true),
            _ => is_unchecked
                .then(|| format!("{name} has no result for its upstream server any more.")),
        };
    }
    match vips.iter().find(|it| case.is(name, &it.address)) {
        Some(vip) => case.stored_if(is_fit_for(vip, SETTLED_SECONDS)),
        None if vips.iter().any(|it| it.address.is_empty()) => None,
        None if case.is(name, "") => Some(format!("{name} can read its virtual addresses again.")),
        None => Some(format!(
            "{name} no longer has the virtual address that it could not take."
        )),
    }
}

/// The resolver of `node` gets no answers from upstream. That is its own fault only if a holder at its site gets some:
/// a standby asks too rarely to be evidence.
fn upstream<'a>(node: &'a NodeStatus, nodes: &[NodeStatus]) -> Option<Problem<'a>> {
    let fails = |it: &VirtualAddress| it.upstream_answers == Some(false);
    node.vips.iter().any(fails).then_some(())?;
    let name = &*node.name;
    let sentence = format!("the resolver of {name} gets no answers from its upstream server");
    let at_site = nodes.iter().filter(|it| it.site == node.site);
    let is_evidence = |it: &VirtualAddress| {
        it.is_here && it.upstream_answers == Some(true) && it.seconds >= UPSTREAM_SECONDS
    };
    if !at_site.flat_map(|it| &it.vips).any(is_evidence) {
        return Some(Cause::VipUpstream.remarks(format!("{sentence}: the Internet may be down")));
    }
    let problem =
        Cause::VipUpstream.degrades(format!("{sentence}: check its settings and its route"));
    let ends = format!("The resolver of {name} gets answers from its upstream server again.");
    let alarm = (AlarmKind::Vip, name, Reporter::Leader);
    Some(
        problem
            .announces(alarm, ends)
            .capitalized()
            .about("upstream"),
    )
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
    let sentence = match vip.is_here && vip.state() == State::Unfit {
        true => format!(
            "{node} holds {address}, but {}, and no machine is better",
            vip.cause
        ),
        false => format!("{node} cannot take {address}: {}", vip.cause),
    };
    let alarm = (AlarmKind::Vip, node, Reporter::Node);
    let ends = format!("{node} can take {address} again.");
    let problem = Cause::VipUnfit.degrades(sentence);
    problem.announces(alarm, ends).about(&vip.address)
}
