//! The list of problems that users read: which problem follows from which, and which are one entry.

use super::{Maintenance, id_of};
use diagnosis::wire::{remedy_to_wire, subject_to_wire};
use findings::{AlarmKind, Code, Description, Remedy, Severity, Subject, all_answer};
use hosts::sort;
use identity::uri_name::ClusterId;
use proto::cluster::{ListedProblem, Verdict};
use std::collections::{BTreeMap, BTreeSet};

/// The verdict about a cluster with this many nodes, and its explanation.
pub(crate) fn verdict(problems: &[Description], nodes: usize) -> (Verdict, String) {
    let entries = entries(problems);
    let verdict = match entries.first().map(|it| it.first.severity) {
        Some(Severity::Stops) => Verdict::NoQuorum,
        Some(Severity::Degrades) => Verdict::Degraded,
        Some(Severity::Remark | Severity::Hidden) | None => Verdict::Healthy,
    };
    let first = (verdict == Verdict::Healthy).then(|| all_answer(nodes));
    let sentences = entries
        .iter()
        .map(|it| it.count().unwrap_or_else(|| it.first.sentence()));
    let sentences: Vec<String> = first.into_iter().chain(sentences).collect();
    (verdict, sentences.join("; "))
}

/// The problems in the explanation, one by one.
pub(crate) fn listed(problems: &[Description], cluster: ClusterId) -> Vec<ListedProblem> {
    let (entries, origins) = (entries(problems), Origins::new(problems));
    let places = entries.iter().zip(0..);
    let places = places.flat_map(|(entry, n)| entry.all.iter().map(move |it| (it.key(), n)));
    let places = sort::map(places);
    let single = |one: &Description| ListedProblem {
        text: one.sentence(),
        fact: one.fact.clone(),
        remedy: Some(remedy_to_wire(&one.remedy)),
        degrades: one.severity != Severity::Remark,
        alarm: (one.alarm.as_ref()).map_or_else(String::new, |it| id_of(it, cluster)),
        code: one.code.as_str().to_owned(),
        subject: Some(subject_to_wire(&one.subject)),
        effect: one.code.effect().to_owned(),
        names: one.names.clone(),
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
                remedy: Some(remedy_to_wire(&Remedy::by_hand(
                    "see `router-hosts failover show`",
                ))),
                code: entry.first.code.as_str().to_owned(),
                subject: Some(subject_to_wire(&Subject::cluster())),
                effect: entry.first.code.effect().to_owned(),
                follows,
                members: Vec::from_iter(entry.all.iter().take(MEMBERS_MAX).map(|it| single(it))),
                ..ListedProblem::default()
            },
        }
    });
    let mut listed = Vec::from_iter(listed);
    follow_explanations(&mut listed, &entries);
    listed
}

/// The labels of a problem in the metrics.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Exported {
    pub(crate) code: Code,
    pub(crate) subject: String,
    pub(crate) severity: &'static str,
    /// The problem from which it follows.
    pub(crate) cause: Option<Code>,
}

/// The problems that the status shows, one by one.
pub(crate) fn exported(problems: &[Description], maintenance: &Maintenance) -> BTreeSet<Exported> {
    let origins = Origins::new(problems);
    let shown = entries(problems).into_iter().flat_map(|entry| entry.all);
    sort::set(shown.map(|problem| {
        let is_unused_address = problem.code == Code::AddressDown && problem.alarm.is_none();
        let needs_nobody = problem.remedy == Remedy::Wait
            || is_unused_address
            || maintenance.only_prolongs(problem);
        Exported {
            code: problem.code,
            subject: problem.subject.name.clone(),
            severity: match problem.severity {
                Severity::Stops => "critical",
                Severity::Degrades => "error",
                Severity::Remark | Severity::Hidden if needs_nobody => "info",
                Severity::Remark | Severity::Hidden => "warning",
            },
            cause: origins.of(problem).map(|cause| cause.code),
        }
    }))
}

/// Lets each problem without a cause follow the first earlier one that explains it.
fn follow_explanations(listed: &mut [ListedProblem], entries: &[Entry<'_>]) {
    for (entry, index) in entries.iter().zip(0..) {
        let mut earlier = entries.iter().zip(&*listed).zip(0..index);
        let Some(((_, cause), place)) =
            earlier.find(|((other, _), _)| other.first.explains(entry.first))
        else {
            continue;
        };
        let origin = cause.follows.unwrap_or(place);
        if let Some(problem) = listed.get_mut(index as usize) {
            problem.follows.get_or_insert(origin);
        }
    }
}

/// Finds the problems from which others follow. Each has an alarm, which stands for those of the others.
pub(crate) struct Origins<'a>(BTreeMap<(AlarmKind, &'a str), &'a Description>);

impl<'a> Origins<'a> {
    pub(crate) fn new(problems: &'a [Description]) -> Self {
        Self(sort::map(
            problems.iter().filter_map(|it| Some((it.key()?, it))),
        ))
    }

    /// The first problem of the chain that leads to `problem`; `None` if it follows from none.
    pub(crate) fn of(&self, problem: &Description) -> Option<&'a Description> {
        let (kind, subject) = problem.cause.as_ref()?;
        let cause = *self.0.get(&(*kind, &**subject))?;
        self.of(cause).or(Some(cause))
    }
}

/// One problem, or a group.
struct Entry<'a> {
    first: &'a Description,
    all: Vec<&'a Description>,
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
fn entries<'a>(problems: &'a [Description]) -> Vec<Entry<'a>> {
    let has_majority = problems.iter().all(|one| one.severity != Severity::Stops);
    let is_shown = |one: &&Description| has_majority || one.matters_without_majority;
    let shown = problems.iter().filter(|it| it.severity != Severity::Hidden);
    let mut shown = Vec::from_iter(shown.filter(is_shown));
    sort::by_key(&mut shown, |one| one.severity);
    let runs = shown.chunk_by(|a, b| a.plural().is_some() && a.plural() == b.plural());
    let groups =
        runs.flat_map(|run| run.chunks(if run.len() > SINGLE_MAX { run.len() } else { 1 }));
    let entries = groups.filter_map(|all| {
        let (first, all) = (*all.first()?, all.to_vec());
        Some(Entry { first, all })
    });
    entries.collect()
}

/// How many problems of a kind the status names one by one: a dead switch can take a hundred targets with it.
const SINGLE_MAX: usize = 3;

/// How many problems of a group the status has.
const MEMBERS_MAX: usize = 100;
