//! Nodes with an outdated hosts file.
//!
//! A node that cannot store a snapshot, or whose disk does not respond, reports no problem of its own: only its peers
//! can detect it.

use super::UnreachablePeers;
use hosts::{Timestamp, sort};
use proto::cluster::NodeStatus;
use std::collections::BTreeMap;

/// Nodes whose hosts files lack changes that every file should have, each with the time of the first poll that found
/// this, by this node's clock. Nodes that report a write error themselves are left out.
#[derive(Clone, Debug, Default)]
pub(crate) struct StaleFiles {
    since: UnreachablePeers,
    /// The revision that every file should have reached by the last poll.
    goal: u64,
}

impl StaleFiles {
    /// Records a poll at `now` that these nodes answered.
    pub(super) fn note<'a>(
        &mut self,
        nodes: impl Iterator<Item = &'a NodeStatus> + Clone,
        now: Timestamp,
    ) {
        let lacks = |node: &&'a NodeStatus| {
            let file = node.published.as_ref();
            file.is_some_and(|file| file.error.is_empty() && file.revision < self.goal)
        };
        let stale = nodes.clone().filter(lacks).map(|node| node.id);
        let stale = sort::set(stale);
        if stale.is_empty() {
            // All files should have the newest revision by the next poll.
            let newest = nodes.map(|node| node.revision).max();
            self.goal = newest.unwrap_or(self.goal);
        }
        self.since.note(&stale, now);
    }

    /// Returns since when the files were outdated at the last poll, for however short a time, by id.
    pub(crate) fn since(&self) -> BTreeMap<u64, Timestamp> {
        self.since.since()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::Published;

    fn node(id: u64, revision: u64, published: u64) -> NodeStatus {
        NodeStatus {
            id,
            name: format!("n{id}"),
            revision,
            published: Some(Published {
                revision: published,
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    #[test]
    fn only_a_file_that_stays_outdated_is_reported() {
        let mut stale = StaleFiles::default();
        let at = |seconds: u64| Timestamp::from_millis(1000 * seconds);
        for second in 0..100 {
            // Each poll finds new changes in progress; those of the last poll have arrived.
            let revision = 10 * second;
            let nodes = [
                node(1, revision, revision),
                node(2, revision, revision.saturating_sub(10)),
            ];
            stale.note(nodes.iter(), at(second));
            assert_eq!(stale.since(), BTreeMap::new());
        }
        let stuck = [node(1, 2000, 2000), node(2, 2000, 1000)];
        for second in 100..140 {
            stale.note(stuck.iter(), at(second));
        }
        assert_eq!(stale.since(), BTreeMap::from([(2, at(101))]));
        let whole = [node(1, 2000, 2000), node(2, 2000, 2000)];
        stale.note(whole.iter(), at(141));
        assert_eq!(stale.since(), BTreeMap::new());
    }
}
