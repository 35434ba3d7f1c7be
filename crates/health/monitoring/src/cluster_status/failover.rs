//! The parts of a node's status in which its probes differ from the verdicts of the cluster.

use super::StatusCollector;
use crate::limits::FAILING_MAX;
use crate::problems::failing_answer;
use hosts::failover::{Opinion, Selection, Site, Target};
use hosts::{Hostname, Projection};
use proto::cluster::{Alone, NodeStatus, OwnMove};
use proto::convert::timestamp_to_wire;
use proto::failover::Answer;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The opinions of this node, each with the time since which its probes pass or fail.
#[derive(Clone, Debug, Default)]
pub struct Opinions(BTreeMap<Target, (Opinion, Instant)>);

/// How long probes must have failed before the status trusts them more than a verdict: longer than an election takes.
const SETTLING_TIME: Duration = Duration::from_secs(5);

impl Opinions {
    /// Takes the `present` opinions.
    pub fn update(&mut self, present: &BTreeMap<Target, Opinion>) {
        let before = std::mem::take(&mut self.0);
        for (target, opinion) in present {
            let kept = before
                .get(target)
                .filter(|(old, _)| old.as_str() == opinion.as_str());
            let since = kept.map_or_else(Instant::now, |(_, since)| *since);
            self.0.insert(target.clone(), (*opinion, since));
        }
    }

    /// The hashes of the targets that pass, and of those that have failed for [`SETTLING_TIME`].
    pub(super) fn to_wire(&self) -> (Vec<u64>, Vec<u64>) {
        let mut passing = Vec::new();
        let mut failing = Vec::new();
        for (target, (opinion, since)) in &self.0 {
            match opinion {
                Opinion::Up => passing.push(hash_of(target)),
                Opinion::Down(_) if since.elapsed() >= SETTLING_TIME => {
                    failing.push(hash_of(target))
                }
                // A node that has never reached a target may have no route to it.
                Opinion::Down(_) | Opinion::NeverUp(_) | Opinion::NotAllowed => {}
            }
        }
        (passing, failing)
    }

    fn failing(&self) -> Vec<Target> {
        let failing = self
            .0
            .iter()
            .filter(|(_, (opinion, _))| opinion.fault().is_some());
        failing.map(|(target, _)| target.clone()).collect()
    }
}

/// What stands for `target` in a status.
pub(crate) fn hash_of(target: &Target) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = *target.key().as_bytes();
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// Whether the probes of one of `nodes` pass.
pub(crate) fn passes(nodes: &[NodeStatus], target: &Target) -> bool {
    let hash = hash_of(target);
    nodes
        .iter()
        .any(|node| node.passing_targets.contains(&hash))
}

/// Whether the answer for `name` counts as up, but is down for all of `nodes` that have an opinion, and none has left it.
pub(crate) fn is_contradicted(
    nodes: &[NodeStatus],
    name: &Hostname,
    selection: &Selection,
) -> bool {
    let fails = |target: Target| {
        let hash = hash_of(&target);
        nodes
            .iter()
            .any(|node| node.failing_targets.contains(&hash))
            && !passes(nodes, &target)
    };
    let mut moves = nodes
        .iter()
        .flat_map(|node| &node.alone)
        .flat_map(|alone| &alone.moves);
    selection.own.is_none()
        && selection.is_healthy()
        && selection
            .answer()
            .all(|candidate| candidate.target().is_some_and(fails))
        && !moves.any(|moved| moved.name == name.as_str())
}

/// The seconds until `target`, which works again, gets the verdict "up". `None`: no node of `nodes` waits for that.
pub fn recovery_wait(nodes: &[NodeStatus], target: &Target) -> Option<u64> {
    let key = target.to_string();
    nodes
        .iter()
        .filter_map(|it| it.recovery_seconds.get(&key))
        .min()
        .copied()
}

/// Whether no node of `site` answers, and a silent member may have that site. The verdicts on its lists are then old.
pub(crate) fn is_unheard(nodes: &[NodeStatus], site: &Site) -> bool {
    nodes.iter().any(|it| !it.reachable) && nodes.iter().all(|it| it.site != site.as_str())
}

impl StatusCollector {
    /// The state from which this node answers while `shared` is the applied one.
    pub fn served(&self, shared: &Arc<Projection>) -> Arc<Projection> {
        let own = self.board.own_verdicts.borrow().clone();
        shared.served(&own)
    }

    pub(super) fn alone(&self, shared: &Arc<Projection>) -> Option<Alone> {
        let (served, site) = (self.served(shared), self.facts.site.as_ref());
        let since = Some(timestamp_to_wire(served.own_verdicts()?.since));
        let moves = served.moved_names(shared, site).into_iter().map(|name| {
            let answer = Answer::from(&served.select(name, site));
            OwnMove {
                name: name.to_string(),
                addresses: answer.addresses,
                why: answer.why,
                explanation: answer.explanation,
            }
        });
        let moves = moves.collect();
        Some(Alone { since, moves })
    }

    /// Empty unless this node makes verdicts.
    pub(super) fn recovery_seconds(&self, leads: bool) -> HashMap<String, u64> {
        if !leads && self.board.own_verdicts.borrow().is_none() {
            return HashMap::new();
        }
        let left = |due: &Instant| due.saturating_duration_since(Instant::now()).as_secs() + 1;
        let recoveries = self.board.recoveries.borrow();
        recoveries
            .iter()
            .map(|(target, due)| (target.to_string(), left(due)))
            .collect()
    }

    /// The addresses that this node answers, although its probes find them down.
    pub(super) fn failing_answers(&self, shared: &Arc<Projection>) -> Vec<String> {
        let failing = self.board.opinions.borrow().failing();
        let Some(site) = self.facts.site.as_ref().filter(|_| !failing.is_empty()) else {
            return Vec::new();
        };
        let mut found = Vec::new();
        let served = self.served(shared);
        for name in served.policy_names() {
            let selection = served.select(name, Some(site));
            let trusted = selection
                .answer()
                .filter(|it| it.is_up() && it.priority.site.is_none());
            let targets = trusted.filter_map(|it| it.target().filter(|it| failing.contains(it)));
            found.extend(
                targets.map(|it| {
                    failing_answer(&it.address.to_string(), name.as_str(), site.as_str())
                }),
            );
        }
        found.truncate(FAILING_MAX);
        found
    }
}
