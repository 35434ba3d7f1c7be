//! The problems on the way from the nodes to their resolvers.

use super::{AlarmKind, Cause, Problem, Reporter};
use crate::resolver::{Path, closed_port};
use cluster::members::is_suspended;
use proto::cluster::{NodeStatus, ResolverCheck, resolver_check};
use std::collections::{BTreeMap, BTreeSet};

/// The failing paths of each node, and then the differing names by their causes.
pub(super) fn problems(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let (mut all, mut by_cause) = (Vec::new(), BTreeMap::<_, [BTreeSet<_>; 2]>::new());
    for status in nodes {
        let (node, closed) = (&*status.name, status.dns.as_ref().and_then(closed_port));
        all.extend(closed.map(|cause| port_closed(node, cause)));
        let Some(check) = &status.resolver else {
            continue;
        };
        let is_explained = closed.is_some() && check.path == Path::Port.to_string();
        if check.state() == resolver_check::State::Wrong && !is_explained {
            all.push(wrong(status, check));
        }
        let cause = Some(&*check.settings_problem).filter(|cause| !cause.is_empty());
        all.extend(
            cause.map(|cause| Cause::SettingsUnreadable.remarks(format!("{node}: {cause}"))),
        );
        for one in &check.differences {
            let [nodes, names] = by_cause.entry(&*one.problem).or_default();
            nodes.insert(node);
            names.insert(&*one.name);
        }
    }
    for (cause, lists) in by_cause {
        let [nodes, names] = lists.map(|all| Vec::from_iter(all).join(", "));
        let sentence = format!("the answer for {names} differs on {nodes}: {cause}");
        all.push(Cause::NamesDiffer.remarks(sentence));
    }
    all
}

/// The nodes that write a hosts file and check no resolver, although another node does. A witness has no path, and a
/// silent or suspended node reports no check. Only a remark: a hook that the user has written may reload the resolver.
pub(super) fn unchecked(nodes: &[NodeStatus]) -> Option<Problem<'_>> {
    let has_file = |node: &&NodeStatus| node.published.iter().any(|file| !file.path.is_empty());
    let unchecked = nodes.iter().filter(has_file);
    let unchecked = unchecked.filter(|node| node.resolver.is_none() && !is_suspended(node));
    let names: Vec<_> = unchecked.map(|node| node.name.as_str()).collect();
    let is_used = nodes.iter().any(|node| node.resolver.is_some());
    (is_used && !names.is_empty()).then(|| {
        Cause::ResolverUnchecked.remarks(format!(
            "no resolver is checked on {}: run `router-hosts dns connect --apply` there",
            names.join(", ")
        ))
    })
}

/// A secondary on another machine does not have the zones of a node.
pub(super) fn wrong_secondary(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = &status.name;
    let problem = status.dns.as_ref()?.secondary_problems.first()?;
    Some(Cause::SecondaryWrong.remarks(format!("a secondary of {node}: {problem}")))
}

fn port_closed<'a>(node: &'a str, cause: &str) -> Problem<'a> {
    let sentence = format!("{node} answers no DNS records (path: port): {cause}");
    let alarm = (AlarmKind::ResolverWrong, node, Reporter::Node);
    let ends = format!("The DNS port of {node} is open again.");
    let problem = Cause::PortClosed.degrades(sentence);
    problem.announces(alarm, ends).about("port")
}

/// A path from `node` to its resolver has failed for 5 s or longer.
fn wrong<'a>(status: &'a NodeStatus, check: &ResolverCheck) -> Problem<'a> {
    let node = &*status.name;
    let next = stopped(status).unwrap_or_else(|| remedy(&check.path).to_owned());
    let wrong = format!("resolver of {node}, {}, {}", check.address, check.problem);
    let path = match &*check.path {
        "" => String::new(),
        path => format!("path: {path}, "),
    };
    let place = format!("({path}revision {})", check.wrong_revision);
    let sentence = format!("the {wrong} {place}");
    Cause::ResolverWrong.degrades(sentence).raises(
        (AlarmKind::ResolverWrong, node, Reporter::Node),
        format!("The {wrong} {place}: {next}."),
        format!("The resolver of {node} answers like the cluster again."),
    )
}

/// The cause of several alarms of a node, if the port of its resolver is closed.
pub(super) fn stopped(node: &NodeStatus) -> Option<String> {
    let refused = std::io::ErrorKind::ConnectionRefused.to_string();
    let is_secondary = |it: &ResolverCheck| it.path == Path::Secondary.to_string();
    let check = node
        .resolver
        .as_ref()
        .filter(|it| it.problem.contains(&refused) && !is_secondary(it))?;
    let (name, address) = (&node.name, &check.address);
    Some(format!(
        "the resolver of {name} is stopped, or does not listen at {address}: start it"
    ))
}

/// The next step for a failing path.
fn remedy(path: &str) -> &'static str {
    match path == Path::Port.to_string() {
        true => {
            "run `router-hosts dns connect --apply` there; AdGuard Home needs the rule that this prints, and another \
             domain for DHCP"
        }
        false => "check that it runs, and run `router-hosts dns connect --apply` there",
    }
}
