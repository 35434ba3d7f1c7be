//! Decides whether this node looks after a router: a pure function of the last poll, which needs no majority.
//!
//! The turn is that of the running node with the lowest id that reaches the router. If none does, the lowest one reports
//! the silence. During a hand-over, and while nodes cannot reach each other, two may have the turn: the receiver then
//! lets one of them write. A node that follows the router's own entries comes before all that do not.

use crate::copy::Following;
use hosts::failover::Site;
use hosts::trust::Router;
use monitoring::routers::report_of;
use proto::cluster::NodeStatus;
use std::time::Duration;

/// This node, which has no obstacle.
pub(super) struct Candidate {
    pub(super) id: u64,
    pub(super) looks_after: bool,
    /// Whether it follows the router.
    pub(super) follows: bool,
    /// How long it has reached the router; `None` if it does not.
    pub(super) reached_for: Option<Duration>,
    /// How long it has known the row.
    pub(super) known_for: Duration,
}

/// How long the findings of two nodes can differ by mere delay: the pause between two connections, and that between two
/// polls. Without this wait, each new row and each reboot of a router could cause a second login.
const DELAY: Duration = Duration::from_secs(4);

impl Candidate {
    /// `others` are the nodes that have answered the last poll.
    pub(super) fn has_turn<'a>(
        &self,
        router: &Router,
        mut others: impl Iterator<Item = &'a NodeStatus>,
    ) -> bool {
        let site = Site::text_of(router.site.as_ref());
        !others.any(|other| other.site == site && self.yields_to(other, &router.name))
    }

    fn yields_to(&self, other: &NodeStatus, router: &str) -> bool {
        let is_lower = other.id < self.id;
        let Some(report) = report_of(other, router) else {
            return is_lower && self.known_for < DELAY;
        };
        let is_first = if report.follows() == self.follows {
            is_lower
        } else {
            report.follows()
        };
        match (report.unreached_seconds, self.reached_for) {
            _ if !report.obstacle.is_empty() => false,
            (None, None) => is_first || report.looks_after,
            (Some(seconds), Some(reached)) => {
                let may_be_delay = Duration::from_secs(seconds).min(reached) < DELAY;
                is_first && !self.looks_after && may_be_delay
            }
            _ => is_first,
        }
    }
}

/// Whether a node without `router` in its `[follow]` table follows it for another one. `others` are the last statuses, also
/// of nodes that are off. `None` while one of them lacks the router, as just after a start.
pub(super) fn standing_in<'a>(
    router: &Router,
    others: impl Iterator<Item = &'a NodeStatus>,
) -> Option<Following> {
    let site = Site::text_of(router.site.as_ref());
    let mut following = Some(Following::Off);
    for other in others.filter(|other| other.site == site) {
        match report_of(other, &router.name) {
            Some(report) if report.follows == Some(true) => return Some(Following::StandIn),
            Some(_) => {}
            None => following = None,
        }
    }
    following
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::RouterReport;

    /// Whether node 2, which has reached the router for `reached` seconds, leaves it to node `id`.
    fn yields(reached: Option<u64>, id: u64, unreached: Option<u64>, looks_after: u64) -> bool {
        let own = Candidate {
            id: 2,
            looks_after: looks_after == 2,
            follows: false,
            reached_for: reached.map(Duration::from_secs),
            known_for: Duration::from_secs(60),
        };
        let report = RouterReport {
            name: "hall".into(),
            looks_after: looks_after == id,
            unreached_seconds: unreached,
            ..RouterReport::default()
        };
        let other = NodeStatus {
            id,
            routers: vec![report],
            ..NodeStatus::default()
        };
        own.yields_to(&other, "hall")
    }

    #[test]
    fn a_node_that_follows_the_router_comes_first() {
        for (follows, id, other_follows, yields) in [
            (true, 1, Some(false), false),
            (false, 3, Some(true), true),
            (true, 1, Some(true), true),
        ] {
            let own = Candidate {
                id: 2,
                looks_after: false,
                follows,
                reached_for: Some(Duration::from_secs(60)),
                known_for: Duration::from_secs(60),
            };
            let report = RouterReport {
                name: "hall".into(),
                follows: other_follows,
                ..RouterReport::default()
            };
            let other = NodeStatus {
                id,
                routers: vec![report],
                ..NodeStatus::default()
            };
            assert_eq!(own.yields_to(&other, "hall"), yields);
        }
    }

    #[test]
    fn among_equal_nodes_the_lowest_one_has_the_turn() {
        for (reached, unreached) in [(Some(60), None), (None, Some(60))] {
            assert!(yields(reached, 1, unreached, 2));
            assert!(!yields(reached, 3, unreached, 3));
        }
    }

    #[test]
    fn a_node_takes_over_from_one_that_does_not_reach_the_router_unless_that_is_a_delay() {
        assert!(!yields(Some(60), 1, Some(4), 1));
        assert!(
            yields(Some(60), 1, Some(3), 1),
            "the router may be going down"
        );
        assert!(
            yields(Some(3), 1, Some(60), 1),
            "the router has just booted"
        );
        assert!(!yields(Some(60), 1, Some(0), 2), "node 1 has just started");
    }

    #[test]
    fn a_node_that_does_not_reach_the_router_keeps_it_until_another_one_has_it() {
        assert!(!yields(None, 3, None, 2));
        assert!(yields(None, 3, None, 3));
    }
}
