//! Every verdict that a leader proposes has a majority of the observers that it must count.
//!
//! These are the observers in the verdict, and those that it leaves out although they answer the leader and have reached
//! the target. Answers are taken from the metrics of openraft, which the judge does not use.
//!
//! An elected name must follow its service instead: to the only server that passes where it is reached, and away from a
//! primary that a node has seen replaced.

use super::Step;
use crate::clock;
use crate::machine::Machine;
use crate::net::Site;
use crate::services::Services;
use hosts::Event;
use hosts::failover::{Fault, Judgement, Mode, Opinion};
use hosts::trust::node_identity;
use openraft::TokioInstant;
use openraft::async_runtime::WatchReceiver as _;
use raft_store::log::Entry;
use raft_store::raft::RaftPayload;
use raft_store::record::{self, Proposal};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

#[derive(Default)]
pub(crate) struct VerdictsHaveAMajority {
    /// By leader and member.
    answers: BTreeMap<Site, BTreeMap<Site, Answers>>,
    /// The number of checked verdicts.
    pub(crate) count: u64,
}

#[derive(Default)]
struct Answers {
    /// The last value in the metrics.
    newest: Option<TokioInstant>,
    /// When it has changed, in milliseconds.
    times: BTreeSet<u64>,
}

/// The age in milliseconds of an answer that the judge surely counts. A verdict is decided a moment before it is seen.
const COUNTED_AGE: RangeInclusive<u64> = 400..=800;

/// The time in which the opinion of a member reaches the leader, in milliseconds.
const REPORT_TIME: u64 = 5000;

impl VerdictsHaveAMajority {
    pub(crate) const NAME: &str = "verdicts have a majority";

    /// Records the answers to all leaders. Call it after every step.
    pub(crate) fn note_answers(&mut self, machines: &[Machine]) {
        for machine in machines {
            let known = self.answers.entry(machine.id).or_default();
            let metrics = machine.internals().map(|node| node.raft.metrics());
            let answers = metrics.and_then(|metrics| metrics.borrow_watched().heartbeat.clone());
            let answers = answers.unwrap_or_default();
            known.retain(|member, _| answers.contains_key(member));
            for (member, newest) in answers {
                let (known, newest) = (known.entry(member).or_default(), newest.map(|at| *at));
                if std::mem::replace(&mut known.newest, newest) != newest {
                    known.times.insert(clock::now());
                }
            }
        }
    }

    /// Checks the verdicts that leaders have appended in this step.
    ///
    /// # Errors
    /// A description of the violation.
    pub(crate) fn check_step(
        &mut self,
        step: &Step<'_>,
        machines: &[Machine],
        services: &Services,
    ) -> Result<(), String> {
        for (view, observer) in step.nodes.iter().filter(|(view, _)| !view.first) {
            let appended = observer.entries(view.changed_from..u64::MAX);
            let judgements = Vec::from_iter(appended.flat_map(|entry| judged_by(view.node, entry)));
            for judgement in &judgements {
                self.count += 1;
                if follows_its_service(judgement, &judgements, machines) {
                    continue;
                }
                let left_out = machines.iter().filter(|member| {
                    self.must_count(view.node, member, judgement, services)
                        && !judgement
                            .observations
                            .iter()
                            .any(|one| one.observer == format!("n{}", member.id))
                });
                let left_out: Vec<_> = left_out.map(|member| member.id).collect();
                if !has_majority(judgement, left_out.len()) {
                    let leader = view.node;
                    return Err(format!(
                        "n{leader} proposes {judgement:?}, without {left_out:?}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn must_count(
        &self,
        leader: Site,
        member: &Machine,
        Judgement { target, .. }: &Judgement,
        services: &Services,
    ) -> bool {
        let now = clock::now();
        let (from, to) = (COUNTED_AGE.end(), COUNTED_AGE.start());
        let counted = now.saturating_sub(*from)..=now.saturating_sub(*to);
        let answers = self
            .answers
            .get(&leader)
            .and_then(|all| all.get(&member.id));
        let reached = services.reached(member.id, target.address.ip());
        answers.is_some_and(|answers| answers.times.range(counted).next().is_some())
            && (target.site.is_none() || target.site.as_ref() == member.site())
            && reached.is_some_and(|at| at + REPORT_TIME <= now)
    }
}

/// The verdicts in `entry`, if `leader` has decided them.
fn judged_by(leader: Site, entry: &Entry) -> Vec<Judgement> {
    // An entry that cannot be decoded fails the replay of the log.
    let Ok(RaftPayload::Normal(proposal)) = record::decode_payload(&entry.payload) else {
        return Vec::new();
    };
    match proposal.decode() {
        Ok(Proposal::Change { change, .. }) if change.stamp.by == node_identity(leader) => {
            let verdicts = change.events.into_iter().filter_map(|event| match event {
                Event::Judged { judgement, .. } => Some(*judgement),
                _ => None,
            });
            verdicts.collect()
        }
        _ => Vec::new(),
    }
}

/// Whether `judgement` is on an elected name, and finds its primary, or gives the name to another one of `all`.
fn follows_its_service(judgement: &Judgement, all: &[Judgement], machines: &[Machine]) -> bool {
    let is_elected = |judgement: &Judgement| {
        machines.iter().filter_map(Machine::internals).any(|node| {
            let targets = node.applied.borrow().projection.targets();
            let mut hosts = targets
                .get(&judgement.target)
                .into_iter()
                .flat_map(|state| &state.hosts);
            hosts.any(|host| host.mode() == Some(Mode::Elected))
        })
    };
    let count = |wanted: Opinion| {
        judgement
            .observations
            .iter()
            .filter(|seen| seen.opinion == wanted)
            .count()
    };
    let is_right = if judgement.is_up() {
        count(Opinion::Up) > count(Opinion::Down(Fault::Refused))
    } else {
        count(Opinion::Up) == 0 && all.iter().any(|other| other.is_up() && is_elected(other))
    };
    is_right && is_elected(judgement)
}

fn has_majority(judgement: &Judgement, left_out: usize) -> bool {
    let count = |is: fn(&Opinion) -> bool| {
        let observations = judgement.observations.iter();
        observations.filter(|one| is(&one.opinion)).count()
    };
    let up = count(|opinion| matches!(opinion, Opinion::Up));
    let down = count(|opinion| matches!(opinion, Opinion::Down(_)));
    let never_up = count(|opinion| matches!(opinion, Opinion::NeverUp(_)));
    let counted = up + down + left_out;
    match judgement.is_up() {
        true => 2 * up > counted || judgement.is_unobserved() && left_out == 0,
        false => 2 * down > counted || counted == 0 && never_up > 0,
    }
}
