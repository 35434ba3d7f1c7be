//! The votes in the status. They are counted as the leader counts them before it removes a node.

use crate::problems::{Survey, takes_part};
use cluster::voters::{Voter, Voters};
use proto::cluster::{ThirdVote, Votes};

/// The votes that are present, and those that a change needs.
pub(super) fn votes(survey: &Survey) -> Votes {
    let voters = voters(survey);
    // A stand-in is no machine, so it is shown as a vote that is not needed.
    let stand_ins = survey.voters.iter().filter(|id| has_stand_in(survey, **id));
    let stand_ins = stand_ins.count();
    let wire = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
    Votes {
        present: wire(voters.answering().saturating_sub(stand_ins)),
        all: wire(voters.all()),
        needed: wire(voters.majority().saturating_sub(stand_ins)),
    }
}

/// For each node with a vote, how many further voters could fail after its removal; -1 if it cannot be removed.
pub(super) fn spare_without(survey: &Survey) -> impl Iterator<Item = (u64, i32)> {
    let voters = voters(survey);
    let ids = survey.nodes.iter().map(|node| node.id);
    ids.filter(|id| survey.voters.contains(id)).map(move |id| {
        let spare = voters.spare_without(id);
        let spare = spare.and_then(|spare| i32::try_from(spare).ok());
        (id, spare.unwrap_or(-1))
    })
}

fn voters(survey: &Survey) -> Voters {
    let voter = |&id: &u64| {
        let is_node = !third_vote::is_third_vote(id);
        let answers = if is_node {
            is_present(survey, id) || has_stand_in(survey, id)
        } else {
            survey.third_vote.iter().any(|vote| is_usable(survey, vote))
        };
        let name = id.to_string();
        (
            id,
            Voter {
                name,
                answers,
                is_node,
            },
        )
    };
    survey.voters.iter().map(voter).collect()
}

fn is_present(survey: &Survey, id: u64) -> bool {
    let mut nodes = survey.nodes.iter();
    nodes.any(|node| node.id == id && takes_part(node))
}

/// Whether node `id` is absent, and the other one of its pair continues alone.
fn has_stand_in(survey: &Survey, id: u64) -> bool {
    let mut marks = survey.nodes.iter().flat_map(|node| &node.continues_alone);
    !is_present(survey, id) && marks.any(|mark| mark.absent == id)
}

/// Whether a node that answers holds the third vote, or could take it.
fn is_usable(survey: &Survey, vote: &ThirdVote) -> bool {
    match vote.held_by {
        0 => vote.problem.is_empty() && vote.seen_at.is_some(),
        holder => is_present(survey, holder),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::NodeStatus;

    const TIEBREAKER: u64 = 1 << 52;

    /// Nodes 1 to `nodes`, of which all but the `silent` ones answer.
    fn survey(nodes: u64, voters: &[u64], silent: &[u64]) -> Survey {
        let node = |id| NodeStatus {
            id,
            reachable: !silent.contains(&id),
            ..NodeStatus::default()
        };
        Survey {
            nodes: (1..=nodes).map(node).collect(),
            voters: voters.to_vec(),
            ..Survey::default()
        }
    }

    /// The present, all and the needed votes, and the spare voters without each node that votes.
    fn counted(survey: &Survey) -> ([u32; 3], Vec<i32>) {
        let Votes {
            present,
            all,
            needed,
        } = votes(survey);
        let spare = spare_without(survey).map(|(_, spare)| spare);
        ([present, all, needed], spare.collect())
    }

    #[test]
    fn a_silent_node_counts_only_if_it_has_a_vote() {
        for (survey, votes, spare) in [
            (survey(1, &[1], &[]), [1, 1, 1], vec![-1]),
            (survey(4, &[1, 2, 3], &[4]), [3, 3, 2], vec![0, 0, 0]),
            (survey(4, &[1, 2, 3], &[3, 4]), [2, 3, 2], vec![-1, -1, 0]),
            (survey(4, &[1, 2, 3, 4], &[]), [4, 4, 3], vec![1; 4]),
            (survey(2, &[1, 2], &[2]), [1, 2, 2], vec![-1, -1]),
        ] {
            assert_eq!(counted(&survey), (votes, spare));
        }
    }

    #[test]
    fn the_tiebreaker_counts_unless_the_silent_node_holds_it() {
        for (held_by, votes, spare) in [(0, 2, 0), (1, 2, 0), (2, 1, -1)] {
            let mut pair = survey(2, &[1, 2, TIEBREAKER], &[2]);
            pair.third_vote = Some(ThirdVote {
                held_by,
                seen_at: Some(Default::default()),
                ..ThirdVote::default()
            });
            assert_eq!(counted(&pair), ([votes, 3, 2], vec![-1, spare]));
        }
    }

    #[test]
    fn a_node_that_continues_alone_needs_only_its_own_vote() {
        let mut pair = survey(2, &[1, 2], &[2]);
        pair.nodes[0].continues_alone.get_or_insert_default().absent = 2;
        assert_eq!(counted(&pair).0, [1, 2, 1]);
    }
}
