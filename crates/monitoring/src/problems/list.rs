//! The list of problems that users read: which problem follows from which, and which are one entry.

use super::{AlarmKind, Cause, Effect, Problem, Remedy};
use identity::uri_name::ClusterId;
use proto::cluster::{ListedProblem, Verdict};
use std::collections::BTreeMap;

/// The verdict about a cluster with this many nodes, and its explanation.
pub(crate) fn verdict(problems: &[Problem<'_>], nodes: usize) -> (Verdict, String) {
    let entries = entries(problems);
    let verdict = match entries.first().map(|it| it.first.effect) {
        Some(Effect::Stops) => Verdict::NoQuorum,
        Some(Effect::Degrades) => Verdict::Degraded,
        Some(Effect::Remark) | None => Verdict::Healthy,
    };
    let first = (verdict == Verdict::Healthy).then(|| all_answer(nodes));
    let sentences = entries
        .iter()
        .filter_map(|it| it.count().or_else(|| it.first.sentence()));
    let sentences: Vec<String> = first.into_iter().chain(sentences).collect();
    (verdict, sentences.join("; "))
}

/// The problems in the explanation, one by one.
pub(crate) fn listed(problems: &[Problem<'_>], cluster: ClusterId) -> Vec<ListedProblem> {
    let (entries, origins) = (entries(problems), Origins::new(problems));
    let places = entries.iter().zip(0..);
    let places = places.flat_map(|(entry, n)| entry.all.iter().map(move |it| (it.key(), n)));
    let places: BTreeMap<_, u32> = places.collect();
    let single = |one: &Problem<'_>| ListedProblem {
        text: one.sentence().unwrap_or_default(),
        fact: one.fact.clone().unwrap_or_default(),
        remedy: Some(one.remedy.to_wire()),
        degrades: one.effect != Effect::Remark,
        alarm: (one.alarm.as_ref()).map_or_else(String::new, |it| it.id(cluster)),
        ..ListedProblem::default()
    };
    let listed = entries.iter().map(|entry| {
        let origin = |one| places.get(&origins.of(one)?.key()).copied();
        let follows = origin(entry.first);
        let follows = follows.filter(|_| entry.all.iter().all(|it| origin(it) == follows));
        match entry.count() {
            None => ListedProblem {
                follows,
                ..single(entry.first)
            },
            Some(fact) => ListedProblem {
                text: fact.clone(),
                fact,
                remedy: Some(Remedy::by_hand("see `router-hosts failover show`").to_wire()),
                follows,
                members: Vec::from_iter(entry.all.iter().take(MEMBERS_MAX).map(|it| single(it))),
                ..ListedProblem::default()
            },
        }
    });
    listed.collect()
}

/// Finds the problems from which others follow. Each has an alarm, which stands for those of the others.
pub(crate) struct Origins<'a>(BTreeMap<(AlarmKind, &'a str), &'a Problem<'a>>);

impl<'a> Origins<'a> {
    pub(crate) fn new(problems: &'a [Problem<'a>]) -> Self {
        Self(BTreeMap::from_iter(
            problems.iter().filter_map(|it| Some((it.key()?, it))),
        ))
    }

    /// The first problem of the chain that leads to `problem`; `None` if it follows from none.
    pub(crate) fn of(&self, problem: &Problem<'_>) -> Option<&'a Problem<'a>> {
        let (kind, subject) = problem.follows.as_ref()?;
        let cause = *self.0.get(&(*kind, &**subject))?;
        self.of(cause).or(Some(cause))
    }
}

/// One problem, or a group.
struct Entry<'a> {
    first: &'a Problem<'a>,
    all: Vec<&'a Problem<'a>>,
}

impl Entry<'_> {
    /// The sentence of a group.
    fn count(&self) -> Option<String> {
        let (count, words) = (self.all.len(), self.first.plural()?);
        (count > 1).then(|| format!("{count} {words}"))
    }
}

/// What the status shows, the worst first. Without a majority, only the problems of the majority, of the virtual
/// addresses, of the routers and of the own verdicts.
fn entries<'a>(problems: &'a [Problem<'a>]) -> Vec<Entry<'a>> {
    let has_majority = problems.iter().all(|one| one.effect != Effect::Stops);
    let is_shown = |one: &&Problem<'_>| {
        has_majority || one.is_own || one.cause.concerns_majority() || one.cause.concerns_address()
    };
    let shown = problems.iter().filter(|it| it.fact.is_some());
    let mut shown = Vec::from_iter(shown.filter(is_shown));
    hosts::sort::by_key(&mut shown, |one| one.effect);
    let runs = shown.chunk_by(|a, b| a.plural().is_some() && a.plural() == b.plural());
    let groups =
        runs.flat_map(|run| run.chunks(if run.len() > SINGLE_MAX { run.len() } else { 1 }));
    let entries = groups.filter_map(|all| {
        let (first, all) = (*all.first()?, all.to_vec());
        Some(Entry { first, all })
    });
    entries.collect()
}

/// The explanation for a healthy cluster with this many nodes.
pub(super) fn all_answer(nodes: usize) -> String {
    match nodes {
        1 => "the only node answers".to_owned(),
        2 => "both nodes answer".to_owned(),
        _ => format!("all {nodes} nodes answer"),
    }
}

impl Problem<'_> {
    /// The words after the number of a group, if such problems form one.
    fn plural(&self) -> Option<&'static str> {
        match self.cause {
            Cause::NameDown => Some("names have no healthy address"),
            Cause::NameMoved => Some("names have moved"),
            Cause::AddressDown if self.remedy == Remedy::Wait => {
                Some("addresses are up again, and wait for their return")
            }
            Cause::AddressDown => Some("addresses are down"),
            Cause::NameMixed => Some("hosts outside the lists weaken failover names"),
            _ => None,
        }
    }
}

/// How many problems of a kind the status names one by one: a dead switch can take a hundred targets with it.
const SINGLE_MAX: usize = 3;

/// How many problems of a group the status has.
const MEMBERS_MAX: usize = 100;
