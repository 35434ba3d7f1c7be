//! The problems of virtual addresses. Each site has its own holder of an address, unless its machines hear another one.

pub(super) mod ends;

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, Survey, narrower, resolver};
use hosts::shell::{Shell, Task};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// How long a state lasts before it counts: a move, and the start of keepalived, are over by then.
const SETTLED_SECONDS: u64 = 10;

/// How long only the holder must get answers from upstream. When the Internet returns, the other machines notice that at
/// their next query, within 20 s.
const UPSTREAM_SECONDS: u64 = 25;

/// The lowest rank of a machine that claims an address, because the address did not answer.
pub const CLAIMED_RANK: u8 = 240;

/// The rank of a machine without a fault.
pub const FULL_RANK: u8 = 220;

/// The cause that a machine reports if the findings of its service are old.
pub const VIP_HANGS: &str = "the service router-hosts-vip hangs, or cannot write to /var/run";

/// The cause that a machine reports if only its service is stopped.
pub const VIP_STOPPED: &str = "the service router-hosts-vip does not run";

/// The beginnings of the causes that end with a MAC, a route, and a rule of the firewall.
pub const VIP_SHARED: &str = "another device has that address, too, with the MAC";
/// See [`VIP_SHARED`].
pub const VIP_MISROUTED: &str = "some devices get no answers from it, because of its route";
/// See [`VIP_SHARED`].
pub const VIP_FILTERED: &str =
    "it is not confirmed that devices would get answers, because the firewall has the rule";

/// The beginning of the cause of a standby that lacks the result of one of its tests.
pub const VIP_UNTESTED: &str = "it is not proven, because it";

/// A node with its report on one address.
type Machine<'a> = (&'a str, &'a VirtualAddress);

pub(super) fn problems(survey: &Survey) -> Vec<Problem<'_>> {
    let nodes = &*survey.nodes;
    let mut groups: BTreeMap<_, Vec<Machine<'_>>> = BTreeMap::new();
    let mut all = Vec::new();
    for node in nodes {
        for vip in &node.vips {
            let heard = heard_holder(node, &vip.address, nodes);
            if let Some(holder) = heard.filter(|_| vip.seconds >= SETTLED_SECONDS) {
                all.push(different_sites(survey, &vip.address, holder, node));
            }
            if vip.state() == State::Unspecified && vip.seconds >= SETTLED_SECONDS {
                let sentence = format!("{}: {}", node.name, vip.cause);
                all.push(Cause::VipUnfit.remarks(sentence, restart(node)));
            }
            let is_filtered = vip.cause.starts_with(VIP_FILTERED);
            if is_filtered || vip.cause.starts_with(VIP_UNTESTED) {
                let (name, address) = (&node.name, &vip.address);
                let fact = format!("{name} stands by for {address}, but {}", vip.cause);
                let and = if vip.ipv6.is_empty() { "" } else { " and " };
                let remedy = match is_filtered {
                    true => format!(
                        "on {name}, permit port 53 for the destination {address}{and}{} before that rule",
                        vip.ipv6
                    ),
                    false => format!("correct that on {name}"),
                };
                all.push(
                    Cause::VipUnfit
                        .remarks(fact, Remedy::ByHand(remedy))
                        .advised(": "),
                );
            }
            groups
                .entry((&*vip.address, &*heard.unwrap_or(node).site))
                .or_default()
                .push((&node.name, vip));
        }
    }
    // A node that does not answer may hold the address.
    let all_answer = nodes.iter().all(|node| node.reachable);
    for ((address, site), machines) in groups {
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
        if let Some(problem) = other_options(address, &machines, nodes) {
            all.push(problem);
        } else if holders.len() > 1 || (holders.is_empty() && is_known) {
            all.push(wrong_holders(address, &holders, &machines));
        } else if let Some(problem) = unanswered(address, &machines, nodes)
            .or_else(|| loss(address, &machines))
            .or_else(|| no_tcp(address, &machines))
            .or_else(|| silent_holder(survey, address, &machines))
        {
            all.push(problem);
        } else if let ([(node, vip)], true) = (&*machines, is_known) {
            // Without another resolver at the site, no command can end this; `doctor` names the risk.
            let is_fit =
                |it: &&NodeStatus| it.name != *node && it.site == site && it.resolver.is_some();
            all.extend(nodes.iter().find(is_fit).map(|other| {
                let problem = Cause::VipAlone
                    .remarks(format!("only {node} can take {address}"), add(vip, other));
                problem.adding(format!(": run `{}` on another machine", add_command(vip)))
            }));
        }
        all.extend(settled().filter_map(|one| fewer_devices(one, &machines)));
        let unable = machines.iter().copied().filter(|(_, it)| {
            matches!(it.state(), State::Unfit | State::Stopped)
                && it.seconds.max(it.unfit_seconds) >= SETTLED_SECONDS
        });
        all.extend(
            unable.filter_map(|(node, vip)| {
                Some(unfit(nodes.iter().find(|it| it.name == node)?, vip))
            }),
        );
    }
    let forwarding = |node| {
        let problem = forwarding_loop(node, nodes);
        let silent = resolver::silent(node);
        problem.or_else(|| Some(upstream(node, nodes)?.following(AlarmKind::ResolverWrong, silent)))
    };
    all.extend(nodes.iter().filter_map(forwarding));
    all
}

/// Gives the machine of `node` the address of `vip`. The machine keeps its `--prefer`.
pub(super) fn add(vip: &VirtualAddress, node: &NodeStatus) -> Remedy {
    let prefers = node
        .vips
        .iter()
        .any(|it| it.address == vip.address && it.prefer);
    with_words(vip, |words| {
        let words = [words, prefers.then_some("--prefer").as_slice()].concat();
        let command = Shell::default().spell(Task::Run(&words));
        let achieve = format!("run `{command} --dir DIR --no-service`");
        Remedy::on_system(node, Task::RunAsRoot(&words), &achieve)
    })
}

/// The same for any machine.
pub(super) fn add_command(vip: &VirtualAddress) -> String {
    with_words(vip, |words| Shell::default().spell(Task::Run(words)))
}

/// The arguments for a further machine lack `--prefer`, which is a property of one machine.
fn with_words<T>(vip: &VirtualAddress, spell: impl Fn(&[&str]) -> T) -> T {
    let (mut words, id) = (vec!["vip", "add", &vip.address], vip.router_id.to_string());
    if !vip.ipv6.is_empty() {
        words.extend(["--ipv6", &vip.ipv6]);
    }
    // A node of version 0.3 reports no id.
    if vip.router_id != 0 && !vip.address.ends_with(&format!(".{id}")) {
        words.extend(["--router-id", &id]);
    }
    words.extend(vip.no_upstream_check.then_some("--no-upstream-check"));
    spell(&words)
}

fn restart(node: &NodeStatus) -> Remedy {
    Remedy::on_system(
        node,
        Task::Restart("router-hosts-vip"),
        "restart `router-hosts vip run`",
    )
}

/// Whether the members reach `node` in the network of its virtual address. Two such nodes are in one LAN, because two
/// LANs with the same numbers have no route to each other.
pub fn talks_in_lan(node: &NodeStatus, vip: &VirtualAddress) -> bool {
    let address = node.address.parse::<SocketAddr>();
    address.is_ok_and(|it| vip.own_addresses.contains(&it.ip().to_string()))
}

/// The holder of `address` at another site in the LAN of `node`. Besides [`talks_in_lan`], a machine that waits at a
/// site without a holder shows that: it hears a holder, because it would take the address otherwise.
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
    let is_in_lan = |node: &NodeStatus| {
        let mut at_site = nodes.iter().filter(|it| it.site == node.site);
        at_site.any(|it| {
            it.vips
                .iter()
                .any(|vip| vip.address == address && talks_in_lan(it, vip))
        })
    };
    if is_in_lan(node)
        && let Some(holder) = nodes.iter().find(|it| holds(it) && is_in_lan(it))
    {
        return (holder.site != node.site).then_some(holder);
    }
    // A silent machine of the site may be the holder.
    let is_known = nodes.iter().all(|it| it.reachable);
    (waits && is_known && !at_site().any(holds)).then_some(())?;
    nodes.iter().find(|it| holds(it))
}

fn different_sites<'a>(
    survey: &Survey,
    address: &str,
    holder: &NodeStatus,
    other: &NodeStatus,
) -> Problem<'a> {
    // The hosts of a site would be lost with its last node.
    let may_leave = |node: &NodeStatus| {
        let mut others = survey.nodes.iter().filter(|it| it.id != node.id);
        !survey.hosts_by_site.contains_key(&node.site) || others.any(|it| it.site == node.site)
    };
    let mut moves = [(other, &holder.site), (holder, &other.site)].into_iter();
    let remedy = match moves.find(|(node, site)| !site.is_empty() && may_leave(node)) {
        Some((node, site)) => {
            let (set, named) = (Remedy::set_site(node, site), [holder, other].into_iter());
            let mut named = named.filter(|it| it.site == *site && may_leave(it));
            match named.next().filter(|_| node.site.is_empty()) {
                Some(named) => {
                    let task = Task::RunAsRoot(&["config", "unset", "site"]);
                    let unset = Remedy::on_system(named, task, "remove the site");
                    set.noting(&format!("if you need no sites, {unset} instead"))
                }
                None => set,
            }
        }
        None => Remedy::by_hand("give both the same site, or each its own address"),
    };
    let fact = format!(
        "{} and {} share {address} and have different sites, so a move changes the answers",
        holder.name, other.name
    );
    Cause::VipSites.remarks(fact, remedy).advised(": ")
}

/// The address does not answer a standby, or did not, so that the standby has claimed it. Both have the alarm of the
/// address, which so stays open while two machines take turns.
fn unanswered<'a>(
    address: &'a str,
    machines: &[Machine<'a>],
    nodes: &[NodeStatus],
) -> Option<Problem<'a>> {
    let find = |test: &dyn Fn(&VirtualAddress) -> bool| {
        let found = machines.iter().find(|(_, it)| test(it));
        found.map(|(node, _)| *node)
    };
    let second = machines.iter().find(|(_, it)| !it.ipv6.is_empty());
    let also = second.map_or_else(String::new, |(_, it)| format!(", also for {}", it.ipv6));
    // The machine that asks cannot tell where its queries are lost.
    let advice = |holder, asker| {
        format!(
            "check the firewall and the listening addresses of {holder}{also}, and the network between it and {asker}"
        )
    };
    let claims = |it: &VirtualAddress| it.rank >= CLAIMED_RANK.into();
    // Two unfit machines have their own problems.
    let is_holder_unfit = find(&|it| it.is_here && it.state() == State::Unfit).is_some();
    let asks_in_vain = |it: &VirtualAddress| {
        let is_explained = is_holder_unfit && it.state() != State::Standby;
        it.unanswered && it.seconds >= SETTLED_SECONDS && !is_explained
    };
    let problem = if let Some(node) = find(&asks_in_vain) {
        let holder = find(&|it| it.is_here).unwrap_or("its holder");
        let status = nodes.iter().find(|it| it.name == holder);
        let fact = format!("{address} does not answer {node}");
        Cause::VipUnanswered
            .degrades(fact, Remedy::ByHand(advice(holder, node)))
            .advised(": ")
            .following(AlarmKind::ResolverWrong, status.and_then(resolver::silent))
    } else {
        let claimers = machines.iter().filter(|(_, it)| claims(it));
        let &(node, vip) = claimers.max_by_key(|(_, it)| it.is_here)?;
        let others = machines.iter().map(|(name, _)| *name);
        let others = Vec::from_iter(others.filter(|it| *it != node)).join(" or ");
        let known = [&*vip.earlier_holder, &*others];
        let other = known.into_iter().find(|it| !it.is_empty());
        let other = other.unwrap_or("the earlier holder");
        let (fact, advice) = (
            format!("{node} took {address} because it got no answer there from {other}"),
            advice(other, node),
        );
        let remedy =
            restart(nodes.iter().find(|it| it.name == node)?).noting(&format!("first {advice}"));
        Cause::VipClaimed.degrades(fact, remedy).adding(format!(
            ": {advice}, then restart the service router-hosts-vip on {node}"
        ))
    };
    let ends = answers_again(address);
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    Some(problem.announces(alarm, ends).about(address))
}

/// A machine has another second address or id than most others. That explains claims, and several holders.
fn other_options<'a>(
    address: &'a str,
    machines: &[Machine<'a>],
    nodes: &[NodeStatus],
) -> Option<Problem<'a>> {
    // A node of version 0.3 reports no id.
    let known = || machines.iter().filter(|(_, it)| it.router_id != 0);
    let is_same =
        |a: &VirtualAddress, b: &VirtualAddress| a.ipv6 == b.ipv6 && a.router_id == b.router_id;
    // Devices may use a second address, so no remedy removes one.
    let (model, right) = known().max_by_key(|(_, one)| {
        let same = known().filter(|(_, it)| is_same(it, one));
        (!one.ipv6.is_empty(), same.count(), one.is_here)
    })?;
    let (node, wrong) = known().find(|(_, it)| !is_same(it, right))?;
    let option = |it: &VirtualAddress| match &*it.ipv6 {
        _ if wrong.ipv6 == right.ipv6 => format!("--router-id {}", it.router_id),
        "" => "no --ipv6".to_owned(),
        ip => format!("--ipv6 {ip}"),
    };
    let fact = format!(
        "for {address}, {node} has {} and {model} has {}",
        option(wrong),
        option(right)
    );
    let corrected = VirtualAddress {
        no_upstream_check: wrong.no_upstream_check,
        ..(*right).clone()
    };
    let mut remedy = add(&corrected, nodes.iter().find(|it| it.name == *node)?);
    if let Some((name, _)) = known().find(|(it, vip)| it != node && vip.rank >= CLAIMED_RANK.into())
    {
        remedy = remedy.noting(&format!(
            "then restart the service router-hosts-vip on {name}, which ends its claim"
        ));
    }
    let problem = Cause::VipOptions.degrades(fact, remedy).advised(": ");
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    let ends = format!("The machines of {address} have the same options again.");
    Some(problem.announces(alarm, ends).about(address))
}

/// Only a remark: the network may have no such devices. A machine that is unfit has a problem of its own.
fn fewer_devices<'a>((node, vip): Machine<'_>, machines: &[Machine<'_>]) -> Option<Problem<'a>> {
    let mut others = machines.iter().filter(|_| vip.takes_part);
    let (other, (cause, remedy)) =
        others.find_map(|(name, it)| Some((name, narrower(vip, it)?)))?;
    let verb = if vip.is_here {
        "answers"
    } else {
        "would answer"
    };
    let fact = format!(
        "{node} {verb} fewer devices at {} than {other} ({cause})",
        vip.address
    );
    Some(
        Cause::VipUnfit
            .remarks(fact, Remedy::ByHand(remedy))
            .advised(": "),
    )
}

/// Devices repeat a query over TCP if its answer is too long for UDP.
fn no_tcp<'a>(address: &'a str, machines: &[Machine<'a>]) -> Option<Problem<'a>> {
    let (node, _) = machines.iter().find(|(_, it)| it.tcp_unanswered)?;
    let (holder, _) = machines.iter().find(|(_, it)| it.is_here)?;
    let fact = format!("{address} does not answer {node} over TCP, so long answers fail");
    let remedy = Remedy::ByHand(format!("permit TCP port 53 in the firewall of {holder}"));
    let problem = Cause::VipUnanswered.degrades(fact, remedy).advised(": ");
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    Some(
        problem
            .announces(alarm, answers_again(address))
            .about(address),
    )
}

/// A standby misses advertisements of the holder. Neither can tell whose link is bad.
fn loss<'a>(address: &'a str, machines: &[Machine<'a>]) -> Option<Problem<'a>> {
    let misses = |it: &VirtualAddress| !it.is_here && it.loss_percent > 0;
    let (node, vip) = machines.iter().find(|(_, it)| misses(it))?;
    let holder = machines.iter().find(|(_, it)| it.is_here);
    let fact = format!(
        "{} % of the packets from {} to {node} are lost, so devices may miss answers at {address}",
        vip.loss_percent,
        holder.map_or("the holder", |(name, _)| name)
    );
    let remedy = Remedy::by_hand("check the cables and the switch ports of both");
    let problem = Cause::VipLoss.degrades(fact, remedy).advised(": ");
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    let ends = format!("{address} loses no packets between its machines any more.");
    Some(problem.announces(alarm, ends).about(address))
}

/// A standby with the full rank hears a holder whose node is silent. That takes a claim, or a service that hangs.
/// The silent node has its own alarm.
fn silent_holder<'a>(
    survey: &Survey,
    address: &str,
    machines: &[Machine<'_>],
) -> Option<Problem<'a>> {
    let is_outranked = |it: &VirtualAddress| {
        it.takes_part && it.rank >= FULL_RANK.into() && it.seconds >= SETTLED_SECONDS
    };
    let (standby, _) = machines.iter().find(|(_, it)| is_outranked(it))?;
    let is_silent = |id| survey.nodes.iter().any(|it| it.id == id && !it.reachable);
    let rows = survey.machines.iter().filter(|row| is_silent(row.node));
    let rows = rows.filter(|row| row.addresses.iter().any(|it| it.address == address));
    let names = Vec::from_iter(rows.map(|row| &*row.name)).join(" or ");
    let mut reports = survey.nodes.iter().flat_map(|it| &it.vips);
    if names.is_empty() || reports.any(|it| it.address == address && it.is_here) {
        return None;
    }
    let fact = format!("{names} keeps {address} without its node, so devices may get old names");
    let remedy = Remedy::ByHand(format!(
        "check the firewall of {standby}, then restart the service router-hosts-vip on {names}"
    ));
    Some(Cause::VipClaimed.degrades(fact, remedy).advised(": "))
}

fn answers_again(address: &str) -> String {
    format!("{address} has one holder, and no machine misses its answers.")
}

/// The resolver of `node` forwards to its own virtual address, or to a member that forwards back. DHCP causes that when
/// it gives the machines the DNS server of the devices.
fn forwarding_loop<'a>(node: &'a NodeStatus, nodes: &[NodeStatus]) -> Option<Problem<'a>> {
    // `vip run` also sees the command line of dnsmasq.
    let forwards = |from: &NodeStatus, ip: &str| {
        let exact = from.vips.first().map(|it| &it.upstream_servers);
        let servers = exact.or(from.resolver.as_ref().map(|it| &it.upstream_servers));
        servers.into_iter().flatten().any(|it| it == ip)
    };
    let asks = |from: &NodeStatus, to: &NodeStatus| {
        let address = to.address.parse::<SocketAddr>();
        address.is_ok_and(|it| forwards(from, &it.ip().to_string()))
    };
    let mut shared = node.vips.iter().flat_map(|it| [&it.address, &it.ipv6]);
    let is_partner = |it: &&NodeStatus| it.id != node.id && asks(node, it) && asks(it, node);
    let target = match shared.find(|ip| forwards(node, ip)) {
        Some(ip) => format!("its own virtual address {ip}"),
        None => format!(
            "{}, which forwards back",
            nodes.iter().find(is_partner)?.name
        ),
    };
    let name = &*node.name;
    let fact = format!("the resolver of {name} forwards to {target}, so public names can fail");
    let task = Task::RunAsRoot(&["dns", "connect", "--apply", "--pin-upstream"]);
    let remedy = Remedy::on_system(node, task, "give dnsmasq `no-resolv` and `server=IP`");
    let problem = Cause::VipLoop.degrades(fact, remedy).advised(": ");
    let alarm = (AlarmKind::Vip, name, Reporter::Leader);
    let ends = format!("The resolver of {name} forwards in no loop any more.");
    let problem = problem.announces(alarm, ends).capitalized();
    Some(problem.about("loop"))
}

/// The resolver of `node` gets no answers from upstream. That is its own fault only if a holder at its site gets some:
/// a standby of version 0.4 asks too rarely to be evidence.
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
        let remedy =
            Remedy::by_hand("check the connection to the Internet, and the upstream server");
        return Some(
            Cause::VipUpstream.remarks(format!("{sentence}: the Internet may be down"), remedy),
        );
    }
    let remedy = Remedy::by_hand("check its settings and its route");
    let problem = Cause::VipUpstream.degrades(sentence, remedy).advised(": ");
    let ends = format!("The resolver of {name} gets answers from its upstream server again.");
    let alarm = (AlarmKind::Vip, name, Reporter::Leader);
    Some(
        problem
            .announces(alarm, ends)
            .capitalized()
            .about("upstream"),
    )
}

/// No node holds `address`, or several do. A standby that takes part hears a holder.
fn wrong_holders<'a>(address: &'a str, holders: &[&str], machines: &[Machine<'_>]) -> Problem<'a> {
    let (fact, remedy) = match holders {
        [] if machines.iter().any(|(_, it)| it.takes_part) => (
            format!("{address} is held by a machine that is no node, so devices may get old names"),
            "run `router-hosts cluster leave` on a removed machine, or `router-hosts vip remove IP` on another one",
        ),
        [] => (
            format!("{address} is held by no node, so devices get no answers"),
            "see `router-hosts vip list`",
        ),
        _ => (
            format!("{address} is held by {}", holders.join(" and ")),
            "permit VRRP, IP protocol 112, in the firewall",
        ),
    };
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    let ends = format!("{address} has one holder again.");
    let problem = Cause::VipHolders
        .degrades(fact, Remedy::by_hand(remedy))
        .advised(": ");
    problem.announces(alarm, ends).about(address)
}

fn unfit<'a>(status: &'a NodeStatus, vip: &'a VirtualAddress) -> Problem<'a> {
    let node = &*status.name;
    let address = if vip.address.is_empty() {
        "its virtual addresses"
    } else {
        &vip.address
    };
    let sentence = match (vip.is_here, vip.state()) {
        (true, State::Unfit) if !vip.cause.starts_with(VIP_SHARED) => format!(
            "{node} holds {address}, but {}, and no machine is better",
            vip.cause
        ),
        (true, _) => format!("{node} holds {address}, but {}", vip.cause),
        (false, _) => format!("{node} cannot take {address}: {}", vip.cause),
    };
    let alarm = (AlarmKind::Vip, node, Reporter::Node);
    let ends = format!("{node} can take {address} again.");
    let silent = resolver::silent(status).filter(|_| vip.state() == State::Unfit);
    let start = silent.map(|node| format!("start the resolver of {node}"));
    let remedy = match (&start, &*vip.cause) {
        (Some(start), _) => Remedy::by_hand(start),
        (None, VIP_STOPPED | VIP_HANGS) => restart(status),
        (None, cause) if cause.starts_with(VIP_SHARED) => Remedy::ByHand(format!(
            "give that device another address, and keep {address} out of the range of the DHCP server"
        )),
        (None, cause) if cause.starts_with(VIP_MISROUTED) => Remedy::ByHand(format!(
            "on {node}, delete that route, or give its VPN or bridge addresses outside of the LAN"
        )),
        (None, _) if vip.reach.is_some_and(|it| it.lacks_ipv6) => Remedy::ByHand(format!(
            "on {node}, set net.ipv6.conf.{}.disable_ipv6 to 0, also in /etc/sysctl.conf and /etc/sysctl.d",
            vip.interface
        )),
        (None, _) => Remedy::ByHand(format!("correct that on {node}")),
    };
    let problem = Cause::VipUnfit.degrades(sentence, remedy);
    problem
        .announces(alarm, ends)
        .about(&vip.address)
        .because(start)
        .following(AlarmKind::ResolverWrong, silent)
}
