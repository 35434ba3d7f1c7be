//! The parts of a node's status in which its probes differ from the verdicts of the cluster.

use super::StatusCollector;
use crate::limits::FAILING_MAX;
use crate::problems::failing_answer;
use hosts::Projection;
use hosts::failover::{Site, Target};
use proto::cluster::{Alone, NodeStatus, OwnMove};
use proto::convert::timestamp_to_wire;
use proto::failover::Answer;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::time::Instant;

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
        let failing = self.board.failing_targets.borrow().clone();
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
