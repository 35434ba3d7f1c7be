//! The numbers of the short status: spare voters, and how far each node is behind. Also the list of problems.

use super::{StatusCollector, votes};
use crate::cluster_view::changes_between;
use crate::problems::{Survey, listed};
use cluster::members::is_suspended;
use hosts::Revision;
use proto::cluster::{NodeStatus, Overview, ThirdVote, Verdict};
use proto::convert::timestamp_to_wire;
use std::sync::Arc;

impl StatusCollector {
    pub(super) fn overview(&self, verdict: Verdict, survey: &Survey) -> Overview {
        let Survey {
            nodes,
            voters,
            third_vote,
            silent_since,
            ..
        } = survey;
        let applied = Arc::clone(&self.handles.applied.borrow());
        let (answering, silent): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| node.reachable);
        let newest = answering.iter().map(|node| node.revision).max();
        let newest = Revision::new(newest.unwrap_or(0));
        let behind = |node: &&NodeStatus| {
            let from = Revision::new(node.revision);
            (node.id, changes_between(&applied.projection, from, newest))
        };
        let since = |node: &&NodeStatus| {
            let since = *silent_since.get(&node.id)?;
            Some((node.id, timestamp_to_wire(since)))
        };
        Overview {
            spare_voters: match verdict {
                Verdict::NoQuorum => 0,
                _ => spare_voters(nodes, voters, third_vote.as_ref()),
            },
            votes: Some(votes::votes(survey)),
            spare_without: votes::spare_without(survey).collect(),
            silent_since: silent.iter().filter_map(since).collect(),
            changes_behind: answering.iter().map(behind).collect(),
            problems: listed(&survey.problems(), self.handles.cluster),
            stamp_ahead_seconds: survey.stamp_ahead().unwrap_or_default().as_secs(),
        }
    }
}

/// The voters beyond a majority. One that reports a problem does not count: it may be unable to store or to lead.
/// Neither does one that a leader cannot reach, or that takes no entries. While links are cut, fewer may fail.
pub(crate) fn spare_voters(
    nodes: &[NodeStatus],
    voters: &[u64],
    third_vote: Option<&ThirdVote>,
) -> u32 {
    let works = |node: &&NodeStatus| {
        voters.contains(&node.id)
            && node.reachable
            && node.problem.is_empty()
            && !node.loses_data
            && nodes.iter().all(|other| {
                !other.unreached.contains(&node.id) && !other.stalled.contains(&node.id)
            })
            && !is_suspended(node)
    };
    let is_free = third_vote.is_some_and(|vote| vote.held_by == 0 && vote.problem.is_empty());
    let mut folders = nodes.iter().filter_map(|node| node.vote_folder.as_ref());
    let is_usable = is_free && folders.all(|folder| !folder.is_waiting);
    let working = Vec::from_iter(nodes.iter().filter(works));
    let needed = (voters.len() / 2 + 1).saturating_sub(is_usable.into());
    let spare = if working.iter().any(|node| !node.cut_from.is_empty()) {
        diagnosis::quorum::spare(&working, needed)
    } else {
        working.len().saturating_sub(needed)
    };
    u32::try_from(spare).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_voters_that_work_are_spare() {
        let node = |id| NodeStatus {
            id,
            reachable: true,
            ..NodeStatus::default()
        };
        let voters = [1, 2, 3];
        assert_eq!(spare_voters(&[1, 2, 3, 4].map(node), &voters, None), 1);
        let silent = NodeStatus {
            reachable: false,
            ..node(3)
        };
        let stalled = NodeStatus {
            problem: "its disk has stalled".into(),
            ..node(3)
        };
        let in_memory = NodeStatus {
            loses_data: true,
            ..node(3)
        };
        for third in [silent, stalled, in_memory] {
            assert_eq!(
                spare_voters(&[node(1), node(2), third, node(4)], &voters, None),
                0
            );
        }
        let leader = NodeStatus {
            unreached: vec![3],
            ..node(1)
        };
        assert_eq!(spare_voters(&[leader, node(2), node(3)], &voters, None), 0);
        let held = ThirdVote {
            held_by: 1,
            ..ThirdVote::default()
        };
        let gone = ThirdVote {
            problem: "no such folder".into(),
            ..ThirdVote::default()
        };
        for (vote, spare) in [(ThirdVote::default(), 1), (held, 0), (gone, 0)] {
            assert_eq!(spare_voters(&[1, 2].map(node), &voters, Some(&vote)), spare);
        }
        let mut waiting = [1, 2].map(node);
        waiting[1].vote_folder.get_or_insert_default().is_waiting = true;
        assert_eq!(
            spare_voters(&waiting, &voters, Some(&ThirdVote::default())),
            0
        );
    }
}
