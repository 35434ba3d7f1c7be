//! Failover names that are not on their first choice, and addresses that are down.
//!
//! They are problems of the services behind the names, so they leave the verdict about the cluster as it is.

use super::ends::Case;
use super::{AlarmKind, Cause, Problem, Remedy, Reporter};
use crate::alarms::{DECIDED_ALONE, SUMMARY};
use crate::cluster_status::failover::{is_unheard, last_known, recovery_wait};
use crate::limits::FAILING_MAX;
use hosts::Projection;
use hosts::failover::{
    Candidate, Fault, Mode, Outsider, Site, Target, TargetState, Why, outsiders,
};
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
    addresses: Vec<DeadAddress>,
    /// The addresses that have a check.
    checked: BTreeSet<hosts::Address>,
    outsiders: Vec<Outsider>,
}

/// A name, as the nodes of one site publish it.
#[derive(Clone, Debug, PartialEq)]
struct Name {
    /// The hostname, and the site if it has one: `db.lan in berlin`.
    label: String,
    hostname: String,
    /// The published addresses.
    answer: String,
    why: Why,
    /// Whether one of them has no check.
    is_unchecked: bool,
    /// The best of its addresses that are down, if it has moved for that reason.
    left: Option<String>,
    lost_family: Option<&'static str>,
    /// Whether the service that it lacks works again, and only waits for its verdict.
    is_recovering: bool,
    /// A node that decides alone reports its own answers.
    reporter: Reporter,
    source: Source,
}

/// The verdicts from which a problem follows, the most recent ones first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// Those of this node, which decides alone.
    Own,
    Shared,
    /// The last ones of a site of which no node answers.
    LastKnown(Site),
}

/// An address with at least one target that is down.
#[derive(Clone, Debug, PartialEq)]
struct DeadAddress {
    address: String,
    /// The checks that fail, each with its reason.
    checks: String,
    /// How many failing checks `checks` leaves out.
    more: usize,
    /// If all its checks pass again: the seconds until the last verdict.
    wait: Option<u64>,
    /// The names of the hosts of these checks that are enabled and not drained.
    hostnames: BTreeSet<String>,
    source: Source,
    /// A site that lists it, and of which no node answers. The address may be behind the same broken link.
    unheard_site: Option<Site>,
    /// The node on the machine with this address, if it does not answer.
    silent_node: Option<String>,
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
            for site in hosts.sites_of(hostname) {
                let selection = hosts.select(hostname, site.as_ref());
                let list = match selection.why {
                    _ if is_vacant(&site) => &mut outages.unobserved,
                    _ if selection.is_down() => &mut outages.down,
                    why if why.is_moved() && !selection.is_elected() => &mut outages.moved,
                    _ => &mut outages.others,
                };
                let down = selection.candidates.iter().filter(|it| !it.is_up());
                let best = down.clone().min_by_key(|it| it.priority.number);
                // A check of another name may keep the address down, while that of this name passes.
                let left = best.and_then(Candidate::target).and_then(|target| {
                    let address = target.address.to_string();
                    let waits = |it: &DeadAddress| it.address == address && it.wait.is_some();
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
                    source: Source::of(selection.own.is_some(), judging, nodes),
                    label: match site {
                        Some(site) => format!("{hostname} in {site}"),
                        None => hostname.to_string(),
                    },
                    hostname: hostname.to_string(),
                    answer: answer.join(", "),
                    why: selection.why,
                    is_unchecked,
                    left: left.filter(|_| selection.why == Why::Failover),
                    lost_family: selection.lost_family,
                    is_recovering,
                    reporter: selection
                        .own
                        .map_or(Reporter::Leader, |_| Reporter::Everyone),
                });
            }
        }
        for names in [&mut outages.down, &mut outages.moved] {
            hosts::sort::by(names, |a, b| a.source.cmp(&b.source));
        }
        outages
    }

    /// Whether this address is down, and one of its names has moved or is down.
    pub(crate) fn affects_names(&self, address: &str) -> bool {
        let dead = self.addresses.iter().find(|it| it.address == address);
        let mut names = self.down.iter().chain(&self.moved);
        dead.is_some_and(|dead| names.any(|it| dead.hostnames.contains(&it.hostname)))
    }

    /// The problems, the most urgent ones first.
    pub(super) fn problems(&self) -> impl Iterator<Item = Problem<'_>> {
        let down = self.down.iter().map(|it| it.source.marks(it.down()));
        let moved = self.moved.iter().map(|it| it.source.marks(it.moved()));
        let addresses = self.addresses.iter().map(|it| it.source.marks(it.down()));
        let mixed = self
            .outsiders
            .iter()
            .map(|it| Cause::NameMixed.remarks(it.fact.clone(), Remedy::ByHand(it.remedy.clone())));
        down.chain(moved).chain(addresses).chain(mixed)
    }
}

/// The end of an alarm about a name or an address, or of a summary. It says what is true now.
pub(super) fn end(case: &Case<'_>) -> Option<String> {
    let (outages, stored) = (&case.survey.outages, &case.open.text_at_end);
    let (subject, is_summary) = (case.subject(), case.is("", SUMMARY));
    let mut names = [&outages.down, &outages.moved, &outages.others]
        .into_iter()
        .flatten();
    let name = names.find(|it| Some(&*it.label) == subject);
    let was_alone = stored.ends_with(DECIDED_ALONE);
    let is_known = match case.leader {
        Some(_) => !was_alone || case.node().is_none_or(|it| case.reports(it)),
        None => {
            let is_alone = name.map_or(is_summary && was_alone, |it| {
                it.reporter == Reporter::Everyone
            });
            is_alone
                && case
                    .node()
                    .is_some_and(|it| it.alone.is_some() && case.reports(it))
        }
    };
    is_known.then_some(())?;
    let Some(subject) = subject else {
        return Some(stored.trim_end_matches(DECIDED_ALONE).to_owned());
    };
    if outages.unobserved.iter().any(|it| it.label == subject) {
        return Some(format!(
            "{subject} is no longer checked: no node has that site."
        ));
    }
    if case.open.kind != AlarmKind::AddressDown.as_str() {
        let is_down = outages.down.iter().any(|it| it.label == subject);
        let gone = || format!("{subject} is no longer a failover name.");
        return Some(name.map_or_else(gone, |it| it.present_state(is_down)));
    }
    if let Some((_, site)) = subject.rsplit_once(" in ") {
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

/// A node without a majority follows its own verdicts. This is no alarm: the missing majority and each move are alarms.
pub(super) fn deciding_alone(status: &NodeStatus) -> Option<Problem<'_>> {
    let (node, alone) = (&status.name, status.alone.as_ref()?);
    let since = timestamp_from_wire("since", alone.since).unwrap_or_default();
    Some(Cause::DecidesAlone.degrades(
        format!(
            "{node} decides alone since {since}, and has moved {}",
            hosts::counted(alone.moves.len(), "name")
        ),
        Remedy::by_hand("repair its link to the other nodes"),
    ))
}

/// The failing answers on which the nodes of a site agree. A node that does not answer has no site.
pub(super) fn failing_answers(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let mut answers = BTreeSet::new();
    for node in nodes {
        let site = || nodes.iter().filter(|other| other.site == node.site);
        let own = node.failing_answers.iter();
        answers.extend(own.filter(|it| site().all(|other| other.failing_answers.contains(it))));
    }
    answers.into_iter().map(|it| failing_answer(it)).collect()
}

/// All nodes of a site find an address down that they answer, and the majority finds it up.
fn failing_answer(answer: &str) -> Problem<'_> {
    let sentence = format!("{answer}, is down for all nodes of that site");
    let remedy =
        "repair the link, or give the site its own list with `router-hosts failover set --site`";
    let problem = Cause::AnswerFails
        .remarks(sentence.clone(), Remedy::by_hand(remedy))
        .raises(
            (AlarmKind::AddressDown, "", Reporter::Leader),
            format!("{sentence}: {remedy}."),
            format!("{answer}, is up for that site again, or is no longer answered."),
        );
    problem.about(answer)
}

/// Each address has the checks of its most recent [`Source`].
fn dead_addresses(
    hosts: &Projection,
    targets: &BTreeMap<Target, TargetState>,
    nodes: &[NodeStatus],
) -> Vec<DeadAddress> {
    let mut dead: BTreeMap<_, (BTreeSet<String>, BTreeSet<String>, u64)> = BTreeMap::new();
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
                    Source::of(own.is_some() && place.mode == Mode::Autonomous, site, nodes);
                let (checks, hostnames, wait) = dead.entry((target.address, source)).or_default();
                match recovery_wait(nodes, target) {
                    Some(seconds) => *wait = seconds.max(*wait),
                    None => checks.extend([format!("{}: {fault}", target.probe)]),
                }
                if host.enabled && !place.drained {
                    hostnames.insert(host.hostname.to_string());
                }
            }
        }
    }
    let dead = dead
        .into_iter()
        .map(|((address, source), (checks, hostnames, wait))| {
            let more = checks.len().saturating_sub(CHECKS_MAX);
            let checks: Vec<_> = checks.into_iter().take(CHECKS_MAX).collect();
            let is_there = |node: &&NodeStatus| {
                let own = node.address.parse::<SocketAddr>();
                !node.reachable && own.is_ok_and(|it| hosts::Address::new(it.ip()) == address)
            };
            DeadAddress {
                silent_node: nodes.iter().find(is_there).map(|it| it.name.clone()),
                address: address.to_string(),
                wait: checks.is_empty().then_some(wait),
                checks: checks.join(", "),
                more,
                hostnames,
                source,
                unheard_site: unheard.get(&address).copied().cloned(),
            }
        });
    let mut dead = Vec::from_iter(dead);
    dead.dedup_by(|older, kept| {
        let is_same = older.address == kept.address;
        if is_same {
            kept.hostnames.append(&mut older.hostnames);
        }
        is_same
    });
    hosts::sort::by_key(&mut dead, |it| (it.wait.is_some(), it.source.clone()));
    dead
}

impl Source {
    fn of(is_own: bool, site: Option<&Site>, nodes: &[NodeStatus]) -> Self {
        match site {
            _ if is_own => Self::Own,
            Some(site) if is_unheard(nodes, site) => Self::LastKnown(site.clone()),
            _ => Self::Shared,
        }
    }

    /// Adapts a problem to its verdicts. After old ones, the service may run again.
    fn marks<'a>(&self, mut problem: Problem<'a>) -> Problem<'a> {
        problem.is_own = *self == Self::Own;
        if let (Self::LastKnown(site), Some(fact)) = (self, &mut problem.fact) {
            *fact = last_known(fact, site.as_str());
            problem.remedy =
                Remedy::ByHand(format!("repair the link to {site}, or start its nodes"));
            if let Some(alarm) = &mut problem.alarm {
                alarm.begins = format!("{fact}: {}.", problem.remedy);
            }
        }
        problem
    }
}

impl Name {
    /// The text for the end of an alarm of this name.
    fn present_state(&self, is_down: bool) -> String {
        let Self { label, answer, .. } = self;
        match self.why {
            _ if is_down => format!("{label} has lost its standby, too: see the alarm NAME_DOWN."),
            Why::Drained => format!("{label} is on {answer}, because its first choice is drained."),
            Why::Failover | Why::Stayed => format!("{label} has a healthy address: {answer}."),
            Why::AllDown | Why::NoAddress | Why::Plain => {
                format!("{label} is no longer a failover name.")
            }
            _ => format!("{label} is back on its first choice, {answer}."),
        }
    }

    /// The text that is stored for the end. It begins with the label.
    fn stored_end(&self, words: &str) -> String {
        let alone = if self.reporter == Reporter::Everyone {
            DECIDED_ALONE
        } else {
            ""
        };
        format!("{} {words}.{alone}", self.label)
    }

    fn down(&self) -> Problem<'_> {
        let Self {
            label,
            hostname,
            answer,
            ..
        } = self;
        let (lacks, remedy) = match (self.why, self.lost_family) {
            (Why::NoAddress, _) => (
                "address".to_owned(),
                "enable one of its hosts, or resume a drained address",
            ),
            (_, Some(family)) => (format!("healthy {family} address"), "start its service"),
            (_, None) => (
                format!("healthy address, and stays on {answer}"),
                "start its service",
            ),
        };
        let sentence = format!("{label} has no {lacks}");
        let begins = format!(
            "{sentence}: {remedy}; `router-hosts failover show {hostname}` has the reasons."
        );
        let ends = self.stored_end("has a healthy address again, or is no longer checked");
        let remedy = match self.is_recovering {
            true => Remedy::Wait,
            false => Remedy::by_hand(remedy),
        };
        let problem = Cause::NameDown.remarks(sentence, remedy);
        let alarm = (AlarmKind::NameDown, "", self.reporter);
        problem.raises(alarm, begins, ends).about(label)
    }

    fn moved(&self) -> Problem<'_> {
        let Self {
            label,
            hostname,
            answer,
            ..
        } = self;
        let mut sentence = format!("{label} has moved to {answer}");
        if self.is_unchecked && self.why == Why::Failover {
            sentence += " (not checked, so it may be down, too)";
        }
        let begins = match self.why == Why::Stayed {
            true => format!(
                "{sentence}, and stays there: `router-hosts failover return {hostname}` moves it back."
            ),
            false if self.is_recovering => {
                format!("{sentence}; its first choice is up again, and waits for its return.")
            }
            false => format!(
                "{sentence}, because its first choice is down: `router-hosts failover show {hostname}` has the reasons."
            ),
        };
        let ends = self.stored_end("is no longer on a standby because of a failure");
        let remedy = match self.why == Why::Stayed {
            true => Remedy::anywhere(&["failover", "return", hostname]),
            false if self.is_recovering => Remedy::Wait,
            false => Remedy::by_hand("start the service of its first choice"),
        };
        let problem = Cause::NameMoved.remarks(sentence, remedy);
        // No node reports the address while this one decides alone.
        let left = (self.left.as_deref()).filter(|_| self.source != Source::Own);
        let problem = problem.following(AlarmKind::AddressDown, left);
        let alarm = (AlarmKind::NameMoved, "", self.reporter);
        problem.raises(alarm, begins, ends).about(label)
    }
}

impl DeadAddress {
    fn down(&self) -> Problem<'_> {
        let Self {
            address,
            checks,
            wait,
            hostnames,
            ..
        } = self;
        let sentence = match wait {
            Some(seconds) => format!("{address} is up again, and can return in {seconds} s"),
            None if self.more == 0 => format!("{address} is down ({checks})"),
            None => format!("{address} is down ({checks}, and {} more)", self.more),
        };
        // A machine that replies is neither off nor behind a broken link, although a node is silent.
        let silence = [Fault::Timeout, Fault::Unreachable];
        let is_off = silence.iter().any(|it| checks.ends_with(&it.to_string()));
        let remedy = match (wait, &self.unheard_site) {
            (Some(_), _) => Remedy::Wait,
            _ if hostnames.is_empty() => {
                Remedy::by_hand("start its service before you use the address again")
            }
            (_, Some(site)) if is_off => Remedy::ByHand(format!(
                "repair the link to {site} if the address is there, or else start its service"
            )),
            // A drain needs a majority.
            _ if self.source == Source::Own => Remedy::by_hand("start its service"),
            _ => Remedy::ByHand(format!(
                "start its service, or run `router-hosts failover drain {address}` during maintenance"
            )),
        };
        let begins = format!("{sentence}: {remedy}.");
        let ends = format!("{address} is up again, or is no longer in use.");
        let problem = Cause::AddressDown.remarks(sentence, remedy);
        let silent = (self.silent_node.as_deref()).filter(|_| is_off);
        let problem = problem.following(AlarmKind::NodeSilent, silent);
        let alarm = (AlarmKind::AddressDown, "", Reporter::Leader);
        match hostnames.is_empty() {
            true => problem,
            false => problem.raises(alarm, begins, ends).about(address),
        }
    }
}

/// How many failing checks of an address the status names.
const CHECKS_MAX: usize = 3;

#[cfg(test)]
pub(super) mod tests;
