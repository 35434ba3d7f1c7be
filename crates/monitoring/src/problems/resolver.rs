//! The problems on the way from the nodes to their resolvers.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, files};
use crate::resolver::{ONLY_TCP, Path, closed_port, not_localised};
use cluster::members::is_suspended;
use dns::check::{EMPTY_CACHE, FROM_CACHE};
use hosts::shell::{Task, word};
use proto::cluster::{NodeStatus, ResolverCheck, resolver_check};
use std::collections::{BTreeMap, BTreeSet};

/// The failing paths of each node, and then the differing names by their causes.
pub(super) fn problems(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let (mut all, mut by_cause) = (
        Vec::new(),
        BTreeMap::<_, (BTreeMap<_, _>, BTreeSet<_>)>::new(),
    );
    for status in nodes {
        let (node, closed) = (&*status.name, status.dns.as_ref().and_then(closed_port));
        all.extend(closed.map(|cause| port_closed(node, cause)));
        let Some(check) = &status.resolver else {
            continue;
        };
        let is_explained = closed.is_some() && check.path == Path::Port.to_string();
        if check.state() == resolver_check::State::Wrong && !is_explained {
            all.push(stopped(status, check).unwrap_or_else(|| wrong(status, check)));
        }
        let cause = Some(&*check.settings_problem).filter(|cause| !cause.is_empty());
        all.extend(cause.map(|cause| {
            let remedy = Remedy::ByHand(format!("correct that file on {node}"));
            Cause::SettingsUnreadable.remarks(format!("{node}: {cause}"), remedy)
        }));
        all.extend(check.missing_steps.iter().map(|fault| {
            let fact = format!("the resolver of {node} {fault}");
            until_connected(Cause::StepMissing, fact, status)
        }));
        all.extend(no_upstream(status, check));
        all.extend(
            status
                .vips
                .iter()
                .filter(|it| it.is_here)
                .filter_map(|vip| {
                    let name = check.localised_names.get(vip.own_addresses.first()?)?;
                    let (fact, remedy) = not_localised(name, &vip.address);
                    Some(Cause::NamesDiffer.remarks(fact, Remedy::by_hand(remedy)))
                }),
        );
        // For a name that an old servers file lacks, the comparison can only guess the cause.
        let is_old = status
            .published
            .iter()
            .any(|it| files::servers_failure(&it.warnings).is_some());
        for one in check
            .differences
            .iter()
            .filter(|it| !is_old || it.cause != "OWN_DATA")
        {
            let is_unwritten = status.published.iter().any(|it| !it.error.is_empty());
            let key = match is_unwritten && one.cause == "OWN_DATA" {
                true => (UNWRITTEN, Some(node)),
                // A command is for one machine.
                false => (&*one.problem, one.problem.contains(CONNECT).then_some(node)),
            };
            let (nodes, names) = by_cause.entry(key).or_default();
            nodes.insert(node, status);
            names.insert(&*one.name);
        }
    }
    for ((cause, only), (nodes, names)) in by_cause {
        let listed = Vec::from_iter(nodes.keys().copied()).join(", ");
        let sentence = format!(
            "the answer for {} differs on {listed}: {cause}",
            Vec::from_iter(names).join(", ")
        );
        let look = Remedy::by_hand("see `router-hosts explain NAME`");
        let mut problem = Cause::NamesDiffer.remarks(sentence, look).divided("; ");
        if let Some(((_, rest), node)) = cause.split_once(CONNECT).zip(nodes.into_values().next()) {
            problem.remedy = match rest.strip_prefix(", or ") {
                Some(other) => {
                    Remedy::connect(node).noting(&format!("if the command does not help, {other}"))
                }
                None => Remedy::connect(node),
            };
        }
        all.push(problem.following(AlarmKind::FileLate, only.filter(|_| cause == UNWRITTEN)));
    }
    all
}

/// The cause of old addresses on a node that cannot write its hosts file.
const UNWRITTEN: &str = "its hosts file lacks changes; let the node write that file again";

/// Only a remark, because a network may have no upstream server on purpose. A virtual address has a problem of its own.
fn no_upstream<'a>(status: &NodeStatus, check: &ResolverCheck) -> Option<Problem<'a>> {
    let mut shared = status.vips.iter().flat_map(|it| [&it.address, &it.ipv6]);
    (check.lacks_upstream && !shared.any(|ip| check.upstream_servers.contains(ip))).then_some(())?;
    let fact = format!(
        "the resolver of {} has no upstream server, so public names fail (resolv.conf names no other machine)",
        status.name
    );
    let task = Task::RunAsRoot(&["dns", "connect", "--apply", "--pin-upstream"]);
    let remedy = Remedy::on_system(status, task, "give dnsmasq `no-resolv` and `server=IP`");
    let remedy = remedy.noting("if that is intended, give dnsmasq only the line `no-resolv`");
    Some(Cause::VipLoop.remarks(fact, remedy).advised(": "))
}

/// The end of the advice of a comparison whose cause `dns connect` removes. Nodes of all versions report these words.
const CONNECT: &str = "router-hosts dns connect --apply` there";

/// The nodes that write a hosts file and check no resolver, although another node does. A witness has no path, and a
/// silent or suspended node reports no check. Only a remark: a hook that the user has written may reload the resolver.
pub(super) fn unchecked(nodes: &[NodeStatus]) -> impl Iterator<Item = Problem<'_>> {
    let is_used = nodes.iter().any(|node| node.resolver.is_some());
    let unchecked = nodes.iter().filter(move |node| {
        is_used && has_file(node) && node.resolver.is_none() && !is_suspended(node)
    });
    unchecked.map(|node| {
        let fact = format!("no resolver is checked on {}", node.name);
        until_connected(Cause::ResolverUnchecked, fact, node)
    })
}

/// Whether a node answers and is no witness.
pub(super) fn has_file(node: &NodeStatus) -> bool {
    node.published.iter().any(|file| !file.path.is_empty())
}

/// A remark that `dns connect` ends.
pub(super) fn until_connected<'a>(cause: Cause, fact: String, node: &NodeStatus) -> Problem<'a> {
    cause
        .remarks(fact, Remedy::connect(node))
        .adding(format!(": run `{CONNECT}"))
}

/// A secondary on another machine does not have the zones of a node.
pub(super) fn wrong_secondary(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = &status.name;
    let problem = status.dns.as_ref()?.secondary_problems.first()?;
    let remedy = Remedy::by_hand(
        "check that the secondary runs and transfers the zones (docs/dns-port.md, Secondaries)",
    );
    Some(Cause::SecondaryWrong.remarks(format!("a secondary of {node}: {problem}"), remedy))
}

fn port_closed<'a>(node: &'a str, cause: &str) -> Problem<'a> {
    let sentence = format!("{node} answers no DNS records (path: port): {cause}");
    let alarm = (AlarmKind::ResolverWrong, node, Reporter::Node);
    let ends = format!("The DNS port of {node} is open again.");
    let remedy = Remedy::ByHand(format!(
        "free that address on {node}, or change `listen` in its table `[dns]`"
    ));
    let problem = Cause::PortClosed.degrades(sentence, remedy);
    problem.announces(alarm, ends).about("port")
}

/// A path from `node` to its resolver has failed for 5 s or longer.
fn wrong<'a>(status: &'a NodeStatus, check: &ResolverCheck) -> Problem<'a> {
    let (node, file) = (&*status.name, &*check.unreadable_file);
    let (next, remedy) = if check.problem.ends_with(FROM_CACHE) {
        (EMPTY_CACHE.to_owned(), Remedy::by_hand(EMPTY_CACHE))
    } else if check.problem.ends_with(ONLY_TCP) {
        let next = "let the firewall pass UDP to the resolver and to the DNS port of the node, also on loopback";
        (next.to_owned(), Remedy::by_hand(next))
    } else if !file.is_empty() {
        let has_sudo = status.shell.as_ref().is_some_and(|it| it.has_sudo);
        let sudo = if has_sudo { "sudo " } else { "" };
        let remedy = Remedy::Run {
            on: node.to_owned(),
            command: format!("{sudo}chmod a+r {}", word(file)),
            note: format!("if the command does not help, run `{CONNECT}"),
        };
        (remedy.to_string(), remedy)
    } else if finds_no_process(status) {
        let remedy = restart(status, "restart the resolver").noting(NO_PID_FILE);
        (remedy.to_string(), remedy)
    } else if check.path == Path::Port.to_string() && program(status).is_none() {
        let next = format!("run `{CONNECT}; {ADGUARD}");
        (next, Remedy::connect(status).noting(ADGUARD))
    } else {
        let next = format!("check that it runs, and run `{CONNECT}");
        (next, Remedy::connect(status))
    };
    let mut wrong = format!("resolver of {node}, {}, {}", check.address, check.problem);
    if !file.is_empty() {
        wrong += &format!(", and the mode of {file} does not let all users read it");
    }
    let path = match &*check.path {
        "" => String::new(),
        path => format!("path: {path}, "),
    };
    let place = format!("({path}revision {})", check.wrong_revision);
    let sentence = format!("the {wrong} {place}");
    Cause::ResolverWrong.degrades(sentence, remedy).raises(
        (AlarmKind::ResolverWrong, node, Reporter::Node),
        format!("The {wrong} {place}: {next}."),
        answers_again(node),
    )
}

/// The port of the resolver is closed. The hooks of `dns connect` tell which program it is, and whether it runs.
fn stopped<'a>(status: &'a NodeStatus, check: &ResolverCheck) -> Option<Problem<'a>> {
    is_refused(check).then_some(())?;
    let node = &*status.name;
    let program = program(status);
    let mut fact = format!("{} is stopped on {node}", program.unwrap_or("the resolver"));
    if !finds_no_process(status) {
        fact += &format!(", or does not listen at {}", check.address);
    }
    let remedy = restart(status, "start it");
    let alarm = (AlarmKind::ResolverWrong, node, Reporter::Node);
    let problem = Cause::ResolverStopped.degrades(fact, remedy).advised(": ");
    let problem = problem.announces(alarm, answers_again(node));
    Some(match program {
        Some(_) => problem,
        None => problem.capitalized(),
    })
}

fn program(status: &NodeStatus) -> Option<&'static str> {
    status.hooks.iter().find_map(|hook| match &*hook.name {
        "reload-dnsmasq" => Some("dnsmasq"),
        "reload-pihole" => Some("pihole-FTL"),
        _ => None,
    })
}

/// Restarts the resolver. A start would do nothing for one that runs without its pid file.
pub(super) fn restart(status: &NodeStatus, by_hand: &str) -> Remedy {
    program(status).map_or_else(
        || Remedy::by_hand(by_hand),
        |it| Remedy::on_system(status, Task::Restart(it), by_hand),
    )
}

fn finds_no_process(status: &NodeStatus) -> bool {
    status
        .hooks
        .iter()
        .any(|it| it.detail.ends_with(IS_STOPPED))
}

const NO_PID_FILE: &str = "the hook finds no process to reload, so the pid file may be lost";

/// How the hooks of `dns connect` end their output if they find no resolver.
pub(super) const IS_STOPPED: &str = " is stopped";

fn is_refused(check: &ResolverCheck) -> bool {
    let refused = std::io::ErrorKind::ConnectionRefused.to_string();
    check.problem.contains(&refused) && check.path != Path::Secondary.to_string()
}

/// The name of `node`, if its resolver is stopped or hangs. That explains other problems of the machine.
pub(super) fn silent(node: &NodeStatus) -> Option<&str> {
    let check = node.resolver.as_ref()?;
    (is_refused(check) || check.path == Path::Resolver.to_string()).then_some(&node.name)
}

fn answers_again(node: &str) -> String {
    format!("The resolver of {node} answers like the cluster again.")
}

const ADGUARD: &str =
    "AdGuard Home needs the rule that the command prints, and another domain for DHCP";
