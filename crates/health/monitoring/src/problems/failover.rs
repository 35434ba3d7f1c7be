//! Finds the failover names that are not on their first choice, and the addresses that are down.

pub(super) mod cuts;

use super::ends::Case;
use crate::alarms::SUMMARY;
use crate::cluster_status::failover::{is_contradicted, is_unheard, passes, recovery_wait};
use crate::limits::FAILING_MAX;
use findings::faults::failover::{DeadAddress, FailedCheck, FailoverFault, Name, Source};
use findings::{AlarmKind, Code, Finding, Subject, SubjectKind};
use hosts::failover::{
    Candidate, Mode, Outsider, Selection, Site, Target, TargetState, Why, outsiders,
};
use hosts::{Hostname, Projection};
use proto::cluster::NodeStatus;
use proto::convert::timestamp_from_wire;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// What the verdicts of a projection do to its names and addresses.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outages {
    down: Vec<Name>,
    moved: Vec<Name>,
    /// The names without a problem.
    others: Vec<Name>,
    /// The names in sites without a node.
    unobserved: Vec<Name>,
    /// The names for which these verdicts do not tell the state: another node decides alone and answers otherwise, or this
    /// node is cut off from a primary that runs.
    overruled: Vec<Name>,
    addresses: Vec<Outage>,
    /// The addresses that have a check.
    checked: BTreeSet<hosts::Address>,
    outsiders: Vec<Outsider>,
    /// The elected names with more than one primary.
    rivalries: Vec<Finding>,
}

/// An address with at least one target that is down.
#[derive(Clone, Debug)]
struct Outage {
    address: String,
    /// The names of the hosts of these targets that are enabled and not drained.
    hostnames: BTreeSet<String>,
    dead: DeadAddress,
}

/// The targets of one address that are down by the verdicts of one source.
#[derive(Default)]
struct Failing {
    /// The checks that fail, each with its reason, and the sites of their targets.
    checks: BTreeMap<String, BTreeSet<Option<Site>>>,
    /// Whether one of these checks gets a reply.
    has_reply: bool,
    /// The sites of the targets that pass their checks again.
    waiting_sites: BTreeSet<Option<Site>>,
    hostnames: BTreeSet<String>,
    /// For each of these targets: its site if it only has a site verdict.
    cut_sites: BTreeSet<Option<Site>>,
    /// The seconds until the last verdict on a check that passes again.
    wait: u64,
}

impl Outages {
    /// Leaves out what is normal with [`Mode::Elected`]: replicas fail their check, and any address may have the name. Also
    /// leaves out the lists of the `vacant` sites, which no node publishes. `nodes` report the recoveries.
    pub(crate) fn without(hosts: &Projection, vacant: &[Site], nodes: &[NodeStatus]) -> Self {
        let is_vacant = |site: &Option<Site>| site.as_ref().is_some_and(|it| vacant.contains(it));
        let mut targets = hosts.targets();
        targets.retain(|target, _| !is_vacant(&target.site));
        let mut outages = Self {
            checked: targets.keys().map(|it| it.address).collect(),
            addresses: dead_addresses(hosts, &targets, nodes),
            ..Self::default()
        };
        for hostname in hosts.policy_names() {
            let found = outsiders(hosts, hostname).into_iter();
            outages.outsiders.extend(found.filter(|it| !it.is_usual));
            let sites = hosts.answering_sites(hostname);
            for site in &sites {
                let selection = hosts.select(hostname, site.as_ref());
                outages.rivalries.extend(two_primaries(
                    &label(hostname, site.as_ref()),
                    &selection,
                    nodes,
                ));
                let is_contradicted = is_contradicted(nodes, hostname, &selection);
                let list = match selection.why {
                    _ if is_vacant(site) => &mut outages.unobserved,
                    _ if selection.own.is_none()
                        && is_overruled(nodes, hostname, site.as_ref()) =>
                    {
                        &mut outages.overruled
                    }
                    _ if cuts::has_primary_behind_cut(&selection, nodes) => &mut outages.overruled,
                    _ if selection.is_down() || is_contradicted => &mut outages.down,
                    why if why.is_moved() && !selection.is_elected() => &mut outages.moved,
                    _ => &mut outages.others,
                };
                let down = selection.candidates.iter().filter(|it| !it.is_up());
                let best = down.clone().min_by_key(|it| it.priority.number);
                // A check of another name may keep the address down, while that of this name passes.
                let left = best.and_then(Candidate::target).and_then(|target| {
                    let address = target.address.to_string();
                    let waits = |it: &Outage| it.address == address && it.dead.wait.is_some();
                    let fails = recovery_wait(nodes, &target).is_none();
                    (fails || outages.addresses.iter().any(waits)).then_some(address)
                });
                let is_recovering = down.filter_map(Candidate::target).any(|target| {
                    recovery_wait(nodes, &target).is_some() && {
                        let then = hosts.select_assuming_up(hostname, site.as_ref(), &target);
                        then.why != Why::Failover && !then.is_down()
                    }
                });
                let is_unchecked = selection.answer().any(|it| it.host.check().is_none());
                let answer = selection.addresses();
                let answer: Vec<_> = answer.iter().map(ToString::to_string).collect();
                // A drain and `--stay` do not depend on the present health of an address.
                let judging = (site.as_ref())
                    .filter(|_| !matches!(selection.why, Why::Stayed | Why::NoAddress));
                list.push(Name {
                    source: if is_contradicted {
                        Source::Opinions
                    } else {
                        source_of(selection.own.is_some(), judging, nodes)
                    },
                    label: label(hostname, site.as_ref()),
                    hostname: hostname.to_string(),
                    answer: answer.join(", "),
                    why: selection.why,
                    is_unchecked,
                    left: left.filter(|_| selection.why == Why::Failover),
                    lost_family: selection.lost_family,
                    possible_cut: cuts::possible_cut(hosts, &selection, site.as_ref(), nodes),
                    is_recovering: is_recovering && !is_contradicted,
                    unpublished_on: unable_to_publish(nodes, site.as_ref(), &sites),
                });
            }
        }
        hosts::sort::by(&mut outages.down, |a, b| a.source.cmp(&b.source));
        // The status groups only neighbours with the same words.
        hosts::sort::by_key(&mut outages.moved, |name| {
            (name.unpublished_on.is_empty(), name.source.clone())
        });
        outages
    }

    /// The names that some node publishes, with or without a problem.
    pub(crate) fn names(&self) -> impl Iterator<Item = &Name> {
        self.down.iter().chain(&self.moved).chain(&self.others)
    }

    /// Whether this address is down, and one of its names has moved or is down.
    pub(crate) fn affects_names(&self, address: &str) -> bool {
        let dead = self.addresses.iter().find(|it| it.address == address);
        let mut names = self.down.iter().chain(&self.moved);
        dead.is_some_and(|dead| names.any(|it| dead.hostnames.contains(&it.hostname)))
    }

    /// The findings, the most urgent ones first.
    pub(super) fn findings(&self) -> impl Iterator<Item = Finding> {
        let of_name = |name: &Name, fault: fn(Name) -> FailoverFault| {
            SubjectKind::Name
                .named(&name.label)
                .has(fault(name.clone()))
        };
        let down = self
            .down
            .iter()
            .map(move |name| of_name(name, FailoverFault::NameDown));
        let moved = self
            .moved
            .iter()
            .map(move |name| of_name(name, FailoverFault::NameMoved));
        let addresses = self.addresses.iter().map(|outage| {
            Subject::address(&outage.address).has(FailoverFault::AddressDown(outage.dead.clone()))
        });
        let mixed = self.outsiders.iter().map(|outsider| {
            let (fact, remedy) = (outsider.fact.clone(), outsider.remedy.clone());
            Subject::cluster().has(FailoverFault::NameMixed { fact, remedy })
        });
        let rivalries = self.rivalries.iter().cloned();
        down.chain(rivalries)
            .chain(moved)
            .chain(addresses)
            .chain(mixed)
    }
}

fn two_primaries(label: &str, selection: &Selection, nodes: &[NodeStatus]) -> Option<Finding> {
    let addresses = selection.rival_primaries(&|target| passes(nodes, target));
    if addresses.is_empty() {
        return None;
    }
    Some(
        SubjectKind::Name
            .named(label)
            .has(FailoverFault::TwoPrimaries {
                addresses: addresses.iter().map(ToString::to_string).collect(),
                is_alone: selection.own.is_some(),
            }),
    )
}

/// What problems and alarms call the list of `site`: `db.lan in berlin`.
pub(super) fn label(hostname: &Hostname, site: Option<&Site>) -> String {
    match site {
        Some(site) => format!("{hostname} in {site}"),
        None => hostname.to_string(),
    }
}

/// Whether `label` is that of some site for the name with the label `without_site`.
fn is_in_site(label: &str, without_site: &str) -> bool {
    let rest = label.strip_prefix(without_site);
    rest.is_some_and(|rest| rest.starts_with(' '))
}

/// The end of an alarm about a name or an address, or of a summary. It says what is true now.
pub(super) fn end(case: &Case<'_>) -> Option<String> {
    let (outages, is_summary) = (&case.survey.outages, case.is("", SUMMARY));
    let object = case.object().filter(|_| !is_summary);
    let label = object.map(|object| reported_label(case, object));
    let name = outages.names().find(|name| Some(&*name.label) == label);
    let is_known = if case.leader.is_some() {
        !case.was_alone || case.node().is_none_or(|node| case.reports(node))
    } else {
        // Without a leader, only a node that decides alone knows, and only of its own verdicts.
        let is_own = name.map_or(is_summary && case.was_alone, |name| {
            name.source == Source::Own
        });
        is_own
            && case
                .node()
                .is_some_and(|node| node.alone.is_some() && case.reports(node))
    };
    if !is_known || object.is_some_and(|object| lasts_at_a_site(case, object)) {
        return None;
    }
    let Some(subject) = label else {
        return case.stored_if(true);
    };
    if outages.unobserved.iter().any(|it| it.label == subject) {
        return Some(format!(
            "{subject} is no longer checked: no node has that site."
        ));
    }
    if case.open.kind != AlarmKind::AddressDown.as_str() {
        if let Some(down) = down_after_deciding_alone(case, subject) {
            return Some(present_state(&down.label, down, true));
        }
        // A site that has no answer of its own any more has that of the list without a site.
        let name = name.or_else(|| outages.names().find(|it| is_in_site(subject, &it.label)));
        let Some(name) = name else {
            return Some(format!("{subject} is no longer a failover name."));
        };
        let is_down = outages.down.iter().any(|it| it.label == name.label);
        return Some(present_state(subject, name, is_down));
    }
    if case.code == Some(Code::AnswerFails) {
        let site = site_of_answer(subject);
        let mut nodes = case
            .survey
            .nodes
            .iter()
            .filter(|it| it.site == site)
            .peekable();
        let is_empty = nodes.peek().is_none() && case.all_report();
        let finds_up = nodes.any(|it| {
            let failing = &it.failing_answers;
            case.reports(it)
                && failing.len() < FAILING_MAX
                && failing.iter().all(|it| it != subject)
        });
        return case.stored_if(is_empty || finds_up);
    }
    let is_checked = outages.checked.iter().any(|it| it.to_string() == subject);
    Some(
        match outages.addresses.iter().any(|it| it.address == subject) {
            true => format!("{subject} is still down, but is drained or disabled."),
            false if is_checked => format!("{subject} is up again."),
            false => format!("{subject} is no longer checked."),
        },
    )
}

/// What the beginning of the alarm about `object` has called it. The object of a move lacks the site.
fn reported_label<'a>(case: &Case<'a>, object: &'a str) -> &'a str {
    if case.open.kind != AlarmKind::NameMoved.as_str() {
        return object;
    }
    if let Some(finding) = &case.open.finding {
        return &finding.subject.name;
    }
    // The short form of a stored alarm has no subject.
    let mut names = case.survey.outages.names();
    let name = names.find(|name| name.hostname == object);
    name.map_or(object, |name| &name.label)
}

/// An entry of `failing_answers`. It is the object of an alarm, so its words are a part of the alarm's id for good.
pub(crate) fn failing_answer(address: &str, name: &str, site: &str) -> String {
    format!("{address}, the answer for {name} in {site}")
}

/// The site in a [`failing_answer`].
fn site_of_answer(answer: &str) -> &str {
    answer.rsplit_once(" in ").map_or("", |(_, site)| site)
}

/// Whether some site still has, or may have, the problem of the alarm about `object`.
fn lasts_at_a_site(case: &Case<'_>, object: &str) -> bool {
    let outages = &case.survey.outages;
    if case.open.kind == AlarmKind::NameMoved.as_str() {
        // Up to version 0.9, the object of a move had the site.
        let mut names = outages.moved.iter().chain(&outages.overruled);
        return names.any(|name| name.hostname == object || name.label == object);
    }
    outages.overruled.iter().any(|name| name.label == object)
        || down_after_deciding_alone(case, object).is_some()
}

/// The name `label` at a site where it is down, if a node has reported it while it decided alone. That node had the list
/// without a site, and its site may have verdicts of its own now.
fn down_after_deciding_alone<'a>(case: &Case<'a>, label: &str) -> Option<&'a Name> {
    if !case.was_alone {
        return None;
    }
    let mut down = case.survey.outages.down.iter();
    down.find(|name| name.hostname == label)
}

pub(super) fn deciding_alone(node: &NodeStatus) -> Option<Finding> {
    let alone = node.alone.as_ref()?;
    Some(Subject::node(&node.name).has(FailoverFault::DecidesAlone {
        since: timestamp_from_wire("since", alone.since).unwrap_or_default(),
        moved_names: alone.moves.len(),
    }))
}

/// The failing answers on which the nodes of a site agree. A node that does not answer has no site.
pub(super) fn failing_answers(nodes: &[NodeStatus]) -> Vec<Finding> {
    let mut agreed = BTreeSet::new();
    for node in nodes {
        let at_site = || nodes.iter().filter(|other| other.site == node.site);
        let is_agreed =
            |answer: &&String| at_site().all(|other| other.failing_answers.contains(answer));
        agreed.extend(
            node.failing_answers
                .iter()
                .filter(is_agreed)
                .map(|answer| (answer.clone(), &node.site)),
        );
    }
    let all = agreed.into_iter();
    all.map(|(answer, site)| {
        SubjectKind::Site
            .named(site)
            .has(FailoverFault::AnswerFails { answer })
    })
    .collect()
}

/// Each address has the checks of its most recent [`Source`].
fn dead_addresses(
    hosts: &Projection,
    targets: &BTreeMap<Target, TargetState>,
    nodes: &[NodeStatus],
) -> Vec<Outage> {
    let mut dead: BTreeMap<_, Failing> = BTreeMap::new();
    let mut unheard = BTreeMap::new();
    for (target, state) in targets {
        let site = target.site.as_ref();
        unheard.extend(
            site.filter(|it| is_unheard(nodes, it))
                .map(|it| (target.address, it)),
        );
        let Some(fault) = state.verdict.as_ref().and_then(|verdict| verdict.fault) else {
            continue;
        };
        let own = hosts
            .own_verdicts()
            .filter(|own| site.is_none() || own.site == target.site);
        for host in &state.hosts {
            if let Some(place) = host.failover().filter(|it| it.mode != Mode::Elected) {
                let source =
                    source_of(own.is_some() && place.mode == Mode::Autonomous, site, nodes);
                let failing = dead.entry((target.address, source)).or_default();
                if let Some(seconds) = recovery_wait(nodes, target) {
                    failing.wait = seconds.max(failing.wait);
                    failing.waiting_sites.insert(site.cloned());
                } else {
                    failing.has_reply |= !fault.lacks_reply();
                    let check = format!("{}: {fault}", target.probe);
                    failing
                        .checks
                        .entry(check)
                        .or_default()
                        .insert(site.cloned());
                    let cut_site = site.filter(|_| !state.is_listed(target));
                    failing.cut_sites.insert(cut_site.cloned());
                }
                if host.enabled && !place.drained {
                    failing.hostnames.insert(host.hostname.to_string());
                }
            }
        }
    }
    let outages = dead.into_iter().map(|((address, source), failing)| {
        let is_there = |node: &&NodeStatus| {
            let own = node.address.parse::<SocketAddr>();
            !node.reachable && own.is_ok_and(|it| hosts::Address::new(it.ip()) == address)
        };
        let is_waiting = failing.checks.is_empty();
        let sites = if is_waiting {
            failing.waiting_sites
        } else {
            failing.checks.values().flatten().cloned().collect()
        };
        let checks = failing.checks.into_iter().map(|(text, sites)| FailedCheck {
            text,
            sites: single_sites(sites),
        });
        Outage {
            address: address.to_string(),
            dead: DeadAddress {
                is_off: !is_waiting && !failing.has_reply,
                wait: is_waiting.then_some(failing.wait),
                checks: checks.collect(),
                sites: single_sites(sites),
                is_in_use: !failing.hostnames.is_empty(),
                source,
                unheard_site: unheard.get(&address).copied().cloned(),
                // `None` sorts first.
                cut_site: failing.cut_sites.into_iter().next().flatten(),
                silent_node: nodes.iter().find(is_there).map(|node| node.name.clone()),
            },
            hostnames: failing.hostnames,
        }
    });
    let mut outages = Vec::from_iter(outages);
    outages.dedup_by(|older, kept| {
        let is_same = older.address == kept.address;
        if is_same {
            kept.hostnames.append(&mut older.hostnames);
            kept.dead.is_in_use |= older.dead.is_in_use;
        }
        is_same
    });
    // The status groups only neighbours with the same words.
    hosts::sort::by_key(&mut outages, |Outage { dead, .. }| {
        (
            dead.wait.is_some(),
            dead.is_unreached_by_sites(),
            dead.source.clone(),
        )
    });
    outages
}

/// The sites of some targets; empty if one of them has no site, so that the whole cluster judges it.
fn single_sites(sites: BTreeSet<Option<Site>>) -> Vec<Site> {
    let named: Option<Vec<Site>> = sites.into_iter().collect();
    named.unwrap_or_default()
}

/// Whether a node of `site` decides alone, and reports an answer of its own for `hostname`.
fn is_overruled(nodes: &[NodeStatus], hostname: &Hostname, site: Option<&Site>) -> bool {
    let Some(site) = site else {
        return false;
    };
    let of_site = nodes.iter().filter(|node| node.site == site.as_str());
    let mut moves = of_site
        .flat_map(|node| &node.alone)
        .flat_map(|alone| &alone.moves);
    moves.any(|moved| moved.name == hostname.as_str())
}

/// The nodes that give the answer for `site`, and report that they cannot write their hosts files. A node whose site is not
/// among the `answering` ones gives the answer without a site.
fn unable_to_publish(
    nodes: &[NodeStatus],
    site: Option<&Site>,
    answering: &[Option<Site>],
) -> Vec<String> {
    let is_unable = |node: &&NodeStatus| {
        let mut sites = answering.iter().flatten();
        node.published.iter().any(|file| !file.error.is_empty())
            && sites.find(|listed| listed.as_str() == node.site) == site
    };
    let unable = nodes.iter().filter(is_unable);
    unable.map(|node| node.name.clone()).collect()
}

fn source_of(is_own: bool, site: Option<&Site>, nodes: &[NodeStatus]) -> Source {
    match site {
        _ if is_own => Source::Own,
        Some(site) if is_unheard(nodes, site) => Source::LastKnown(site.clone()),
        _ => Source::Shared,
    }
}

/// The text for the end of the alarm about `label`, which now has the answer of `name`.
fn present_state(label: &str, name: &Name, is_down: bool) -> String {
    let answer = &name.answer;
    match name.why {
        _ if is_down => format!("{label} has lost its standby, too: see the alarm NAME_DOWN."),
        Why::Drained => format!("{label} is on {answer}, because its first choice is drained."),
        Why::Failover | Why::Stayed => format!("{label} has a healthy address: {answer}."),
        Why::AllDown | Why::NoAddress | Why::Plain => {
            format!("{label} is no longer a failover name.")
        }
        _ => format!("{label} is back on its first choice, {answer}."),
    }
}

#[cfg(test)]
pub(super) mod tests;
