//! Whether a change of hosts can succeed now: it needs a leader that a majority confirms.

use super::pair::{self, stands_in_for};
use super::third_vote::why_stopped;
use ::third_vote::is_third_vote;
use cluster::members::is_suspended;
use findings::faults::members::Stop;
use proto::cluster::{NodeStatus, Role, ThirdVote};

/// Returns the leader that accepts changes, or the reason why there is none. `confirmed` are the ids of the leaders that
/// a majority has confirmed, `voters` those of all voters, with that of the third vote.
pub(super) fn working_leader<'a>(
    nodes: &'a [NodeStatus],
    confirmed: &[u64],
    voters: &[u64],
    third_vote: Option<&ThirdVote>,
) -> Result<&'a NodeStatus, Stop> {
    let working = nodes.iter().filter(|node| confirmed.contains(&node.id));
    if let Some(leader) = working.max_by_key(|node| node.term) {
        if is_blocked(leader, voters) {
            let leader = leader.name.clone();
            return Err(Stop::Blocked { leader });
        }
        return Ok(leader);
    }
    let down = nodes.iter().filter(|node| !takes_part(node));
    let down = down.map(|node| node.name.clone()).collect();
    if voters.is_empty() {
        return Err(Stop::NotFormed { down });
    }
    let voting = nodes
        .iter()
        .filter(|node| takes_part(node) && voters.contains(&node.id));
    let (answering, voters) = (voting.count(), voters.len());
    if answering <= voters / 2 {
        return Err(match third_vote {
            Some(third_vote) => why_stopped(third_vote, nodes, down),
            None => pair::why_stopped(nodes).unwrap_or(Stop::TooFew {
                answering,
                voters,
                down,
            }),
        });
    }
    let leaders = nodes
        .iter()
        .filter(|node| node.reachable && node.role() == Role::Leader);
    Err(match leaders.max_by_key(|node| node.term) {
        Some(leader) => Stop::Unconfirmed {
            leader: leader.name.clone(),
        },
        None => Stop::Election { down },
    })
}

/// Whether the voters that take no entries leave `leader` without a majority.
pub(crate) fn is_blocked(leader: &NodeStatus, voters: &[u64]) -> bool {
    let stores = |id: &&u64| match is_third_vote(**id) {
        true => leader.vote_folder.iter().any(|it| it.held_by == leader.id),
        false => {
            stands_in_for(leader, **id)
                || (!leader.stalled.contains(id) && !leader.unreached.contains(id))
        }
    };
    voters.iter().any(|id| leader.stalled.contains(id))
        && voters.iter().filter(stores).count() <= voters.len() / 2
}

/// Whether the node answers and can vote.
pub(crate) fn takes_part(node: &NodeStatus) -> bool {
    node.reachable && !is_suspended(node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use findings::faults::members::{EFFECT, WAY_OUT};
    use proto::cluster::NodeMemory;

    const VOTERS: [u64; 3] = [1, 2, 3];

    fn node(id: u64, role: Role, term: u64) -> NodeStatus {
        NodeStatus {
            id,
            name: format!("n{id}"),
            role: role.into(),
            reachable: true,
            term,
            ..Default::default()
        }
    }

    fn silent(id: u64) -> NodeStatus {
        NodeStatus {
            reachable: false,
            ..node(id, Role::Unspecified, 0)
        }
    }

    fn suspended(id: u64) -> NodeStatus {
        NodeStatus {
            memory: Some(NodeMemory {
                suspended: true,
                ..Default::default()
            }),
            ..node(id, Role::Unspecified, 4)
        }
    }

    #[test]
    fn only_a_leader_that_a_majority_confirms_accepts_changes() {
        let nodes = [
            node(1, Role::Leader, 3),
            node(2, Role::Voter, 4),
            node(3, Role::Leader, 4),
        ];
        let leader = |confirmed: &[u64]| working_leader(&nodes, confirmed, &VOTERS, None).cloned();
        assert_eq!(leader(&[3]), Ok(nodes[2].clone()));
        assert_eq!(leader(&[1, 3]), Ok(nodes[2].clone()));
        let unconfirmed = Stop::Unconfirmed {
            leader: "n3".into(),
        };
        assert_eq!(leader(&[]), Err(unconfirmed));
    }

    #[test]
    fn a_confirmed_leader_counts_although_this_node_reaches_no_majority() {
        let nodes = [node(1, Role::Voter, 4), node(2, Role::Leader, 4), silent(3)];
        let leader = working_leader(&nodes, &[2], &[1, 2, 3, 4, 5], None);
        assert_eq!(leader.map(|leader| leader.id), Ok(2));
    }

    #[test]
    fn the_reason_names_the_nodes_that_do_not_answer() {
        let (one, two) = (node(1, Role::Voter, 4), node(2, Role::Voter, 4));
        let third = node(3, Role::Voter, 4);
        let lost = format!("only 1 of 3 voting nodes answers (not n2, n3): {EFFECT}; {WAY_OUT}");
        let (formed, unformed): (&[u64], &[u64]) = (&VOTERS, &[]);
        for (nodes, voters, expected) in [
            (
                [one.clone(), two.clone(), third],
                formed,
                "an election is under way",
            ),
            (
                [one.clone(), two.clone(), silent(3)],
                formed,
                "an election is under way, or this node cannot reach the leader (no answer from n3)",
            ),
            ([one.clone(), silent(2), silent(3)], formed, lost.as_str()),
            (
                [one.clone(), suspended(2), suspended(3)],
                formed,
                lost.as_str(),
            ),
            (
                [one, two, silent(3)],
                unformed,
                "the cluster is not formed yet: it waits for n3",
            ),
        ] {
            let reason = working_leader(&nodes, &[], voters, None)
                .unwrap_err()
                .to_string();
            assert_eq!(reason, expected);
        }
    }

    #[test]
    fn one_of_two_nodes_is_no_majority_without_the_third_vote() {
        let nodes = [node(1, Role::Voter, 4), silent(2)];
        let voters = [1, 2, 1 << 52];
        let third_vote = ThirdVote {
            problem: "n1 has no folder".into(),
            ..ThirdVote::default()
        };
        let reason = working_leader(&nodes, &[], &voters, Some(&third_vote))
            .unwrap_err()
            .to_string();
        assert_eq!(
            reason,
            format!("no answer from n2, and n1 has no folder: {EFFECT}; {WAY_OUT}")
        );
    }
}
