//! Describes the expiries and scheduled snapshots that wait until the leader's clock is settled.

use super::StatusCollector;
use cluster::clock_skew::Standing;
use hosts::{Projection, Timestamp};

impl StatusCollector {
    /// A sentence about the work that waits; empty if none does, or unless this node `leads`.
    pub(super) fn held_work(&self, leads: bool, hosts: &Projection) -> String {
        let now = self.handles.clock.now();
        let standing = self.board.clocks.borrow().standing(now);
        let (state, when, held_until) = match standing {
            Standing::New { until, .. } if leads => {
                let when = format!("at {}", until.short());
                let first_due = standing.due_ends(now).map_or(now, |due| *due.start());
                ("new", when, first_due.as_millis().saturating_sub(1))
            }
            Standing::Disputed if leads => {
                let when = "when the clocks agree".to_owned();
                ("in dispute", when, now.as_millis())
            }
            _ => return String::new(),
        };
        let held = Timestamp::default()..=Timestamp::from_millis(held_until);
        let mut work = match hosts.ending_in(held).count() {
            0 => Vec::new(),
            1 => vec!["1 host is deleted".to_owned()],
            many => vec![format!("{many} hosts are deleted")],
        };
        if (self.facts.snapshot_every).is_some_and(|every| hosts.is_snapshot_due(every, now)) {
            work.push("a scheduled snapshot is created".to_owned());
        }
        if work.is_empty() {
            return String::new();
        }
        let (name, work) = (&self.handles.members.own.name, work.join(" and "));
        format!("the clock of {name} is {state}: {work} {when}")
    }
}
