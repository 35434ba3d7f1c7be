//! Peers that do not answer.

use hosts::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// Members that do not answer, each with the time of the first unanswered poll, by this node's clock. Empty before the
/// first poll.
#[derive(Clone, Debug, Default)]
pub struct UnreachablePeers(BTreeMap<u64, Timestamp>);

impl UnreachablePeers {
    /// Records a poll at `now` to which exactly the nodes in `silent` did not answer.
    pub(super) fn note(&mut self, silent: &BTreeSet<u64>, now: Timestamp) {
        self.0.retain(|id, _| silent.contains(id));
        for id in silent {
            self.0.entry(*id).or_insert(now);
        }
    }

    /// Returns since when each of them has not answered, by id.
    pub fn since(&self) -> BTreeMap<u64, Timestamp> {
        self.0.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_the_first_unanswered_poll_stays_until_an_answer() {
        let mut unreachable = UnreachablePeers::default();
        let at = Timestamp::from_millis;
        unreachable.note(&[2, 3].into(), at(10));
        unreachable.note(&[2].into(), at(20));
        assert_eq!(unreachable.since(), [(2, at(10))].into());
        unreachable.note(&[].into(), at(30));
        unreachable.note(&[2, 3].into(), at(40));
        assert_eq!(unreachable.since(), [(2, at(40)), (3, at(40))].into());
    }
}
