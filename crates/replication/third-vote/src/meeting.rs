//! What a node of a pair that continues alone does when the other one answers again (ADR 88).

use std::cmp::Reverse;

/// One node of a pair, as it reports itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Side {
    pub id: u64,
    /// The term of its vote.
    pub term: u64,
    /// The term of its last log entry.
    pub last_term: u64,
    /// Its changes of names since an admin has let it continue alone; `None` if it has no such mark.
    pub changes_alone: Option<u64>,
    /// Whether it commits without the other node.
    pub has_quorum: bool,
}

/// The next step of the node that continues alone.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Meeting {
    /// It keeps answering for the other node.
    StandIn,
    /// It asks the other node for a real vote, and sends it all changes.
    CatchUp,
    /// It saves its changes, and takes the state of the other node's leader.
    TakeState,
    /// It lets the other node win an election, and then takes its state.
    Yield,
}

/// Decides the next step of `own`, which continues alone.
pub fn meet(own: Side, other: Side) -> Meeting {
    if other.changes_alone.is_some() {
        // Before its first commit, a node that has restarted counts too few changes.
        let are_counted = own.has_quorum && other.has_quorum;
        let rank = |side: Side| (side.changes_alone, Reverse(side.id));
        if are_counted && rank(own) < rank(other) {
            return Meeting::TakeState;
        }
        return Meeting::StandIn;
    }

    // The other node has got a third voter, of which `own` knows nothing.
    if other.has_quorum {
        return Meeting::TakeState;
    }
    // Each leader of a pair has the vote of both. So `own` has forgotten one: its data are an older copy.
    if other.last_term > own.term {
        return Meeting::Yield;
    }
    Meeting::CatchUp
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alone(id: u64, changes: u64) -> Side {
        Side {
            id,
            term: 5,
            last_term: 5,
            changes_alone: Some(changes),
            has_quorum: true,
        }
    }

    fn returned(last_term: u64) -> Side {
        Side {
            id: 2,
            term: 9,
            last_term,
            changes_alone: None,
            has_quorum: false,
        }
    }

    #[test]
    fn more_changes_win_and_then_the_lower_id() {
        for (winner, loser) in [(alone(2, 4), alone(1, 3)), (alone(1, 3), alone(2, 3))] {
            assert_eq!(meet(winner, loser), Meeting::StandIn);
            assert_eq!(meet(loser, winner), Meeting::TakeState);
        }
    }

    #[test]
    fn no_node_loses_before_both_have_committed() {
        let starting = |side| Side {
            has_quorum: false,
            ..side
        };
        assert_eq!(meet(starting(alone(1, 0)), alone(2, 4)), Meeting::StandIn);
        assert_eq!(meet(alone(1, 0), starting(alone(2, 4))), Meeting::StandIn);
    }

    #[test]
    fn a_node_without_a_mark_catches_up_unless_it_has_an_entry_of_an_unknown_term() {
        assert_eq!(meet(alone(1, 3), returned(5)), Meeting::CatchUp);
        assert_eq!(meet(alone(1, 3), returned(6)), Meeting::Yield);
    }

    #[test]
    fn a_real_quorum_wins_against_any_number_of_changes() {
        let with_third_voter = Side {
            has_quorum: true,
            ..returned(4)
        };
        assert_eq!(meet(alone(1, 300), with_third_voter), Meeting::TakeState);
    }
}
