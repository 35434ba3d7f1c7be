//! Whether a cluster can make a change of its voters, and accepts changes of hosts after it.
//!
//! The voters before the change must confirm the leader, and those after it must commit the change. Only the voters that
//! answer now count: others may never return.
//!
//! The third vote of two nodes is a voter, too, and a file. It answers if a node holds it, or could take it.

use super::MembershipError;
use std::collections::BTreeMap;
use std::fmt;

/// The voters of a membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voters(BTreeMap<u64, Voter>);

/// A node that votes, or the third vote of two nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    pub name: String,
    /// Whether it answers now, and takes part in Raft.
    pub answers: bool,
    /// False for the third vote.
    pub is_node: bool,
}

impl Voters {
    /// The number of nodes that vote.
    pub fn nodes(&self) -> usize {
        self.0.values().filter(|voter| voter.is_node).count()
    }

    /// Whether this voter answers now.
    pub(super) fn answers(&self, id: u64) -> bool {
        self.0.get(&id).is_some_and(|voter| voter.answers)
    }

    /// How many of the answering voters may fail before changes do; `None` if changes fail already.
    fn spare(&self) -> Option<usize> {
        self.answering().checked_sub(self.majority())
    }

    fn majority(&self) -> usize {
        self.0.len() / 2 + 1
    }

    fn answering(&self) -> usize {
        self.0.values().filter(|voter| voter.answers).count()
    }

    /// Checks the removal of voter `id`, and returns the voters after it. Only `without_spare` may it leave so few that
    /// no further one may fail.
    ///
    /// # Errors
    /// [`MembershipError::OnlyVoter`], [`MembershipError::TooFewVoters`] or [`MembershipError::NoSpareVoter`].
    pub(super) fn without(&self, id: u64, without_spare: bool) -> Result<Self, MembershipError> {
        let mut after = self.clone();
        let Some(Voter { name, is_node, .. }) = after.0.remove(&id) else {
            // A learner does not count.
            return Ok(after);
        };
        if is_node {
            // The third vote belongs to two nodes, and leaves with either.
            after.0.retain(|_, voter| voter.is_node);
        }
        if after.0.is_empty() {
            return Err(MembershipError::OnlyVoter { name });
        }
        for voters in [self, &after] {
            if voters.spare().is_none() {
                let voters = voters.clone();
                return Err(MembershipError::TooFewVoters { name, voters });
            }
        }
        if after.spare() == Some(0) && !without_spare {
            let voters = after;
            return Err(MembershipError::NoSpareVoter { name, voters });
        }
        Ok(after)
    }
}

impl FromIterator<(u64, Voter)> for Voters {
    fn from_iter<T: IntoIterator<Item = (u64, Voter)>>(voters: T) -> Self {
        Self(voters.into_iter().collect())
    }
}

/// How many voters changes need, and how many there are: `changes need 2 of 3 voters, and n2 does not answer`.
impl fmt::Display for Voters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.majority(), self.0.len()) {
            (1, 1) => f.write_str("changes need the only node left")?,
            (2, 2) => f.write_str("changes need both nodes")?,
            (majority, all) => write!(f, "changes need {majority} of {all} voters")?,
        }
        let silent = self.0.values().filter(|voter| !voter.answers);
        let silent: Vec<&str> = silent.map(|voter| &*voter.name).collect();
        match &silent[..] {
            [] => Ok(()),
            [one] => write!(f, ", and {one} does not answer"),
            more => write!(f, ", and {} do not answer", more.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes 1 to `count` vote, and all but those in `silent` answer.
    fn voters(count: u64, silent: &[u64]) -> Voters {
        let voter = |id| Voter {
            name: format!("n{id}"),
            answers: !silent.contains(&id),
            is_node: true,
        };
        (1..=count).map(|id| (id, voter(id))).collect()
    }

    /// Two nodes and their third vote, which has the id 9. All but those in `silent` answer.
    fn with_third_vote(silent: &[u64]) -> Voters {
        let file = Voter {
            name: "the tiebreaker".into(),
            answers: !silent.contains(&9),
            is_node: false,
        };
        let mut all = voters(2, silent);
        all.0.insert(9, file);
        all
    }

    /// The reason why node `id` cannot be removed, or the number of voters after that.
    fn removed(before: &Voters, id: u64, without_spare: bool) -> Result<usize, String> {
        let after = before.without(id, without_spare);
        after
            .map(|after| after.nodes())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_node_is_removed_if_the_others_can_work_without_it() {
        for (count, silent, id, left) in [
            (5, &[][..], 1, 4),
            (5, &[5], 5, 4),
            (4, &[], 4, 3),
            // Node 9 does not vote.
            (3, &[3], 9, 3),
        ] {
            assert_eq!(
                removed(&voters(count, silent), id, false),
                Ok(left),
                "{count} {silent:?}"
            );
        }
    }

    #[test]
    fn a_removal_that_leaves_no_spare_voter_must_be_confirmed() {
        for (count, silent, id, reason) in [
            (3, &[][..], 3, "without n3, changes need both nodes"),
            (3, &[3], 3, "without n3, changes need both nodes"),
            (2, &[], 1, "without n1, changes need the only node left"),
            (
                5,
                &[4, 5],
                4,
                "without n4, changes need 3 of 4 voters, and n5 does not answer",
            ),
        ] {
            let before = voters(count, silent);
            assert_eq!(removed(&before, id, false), Err(reason.to_owned()));
            let left = before.nodes() - 1;
            assert_eq!(removed(&before, id, true), Ok(left), "{reason}");
        }
    }

    #[test]
    fn a_change_that_the_answering_voters_cannot_make_or_survive_is_refused() {
        for (count, silent, id, reason) in [
            (
                1,
                &[][..],
                1,
                "n1 is the only voter, so it cannot be removed: `router-hosts cluster leave` on it deletes the cluster",
            ),
            (
                3,
                &[3],
                2,
                "n2 cannot be removed now: changes need both nodes, and n3 does not answer",
            ),
            (
                2,
                &[2],
                2,
                "n2 cannot be removed now: changes need both nodes, and n2 does not answer",
            ),
            (
                5,
                &[3, 4, 5],
                5,
                "n5 cannot be removed now: changes need 3 of 5 voters, and n3, n4, n5 do not answer",
            ),
        ] {
            let refused = removed(&voters(count, silent), id, true);
            assert_eq!(refused, Err(reason.to_owned()));
        }
    }

    #[test]
    fn one_of_two_nodes_is_removed_if_the_other_has_the_third_vote() {
        for silent in [&[][..], &[2]] {
            let before = with_third_vote(silent);
            let reason = "without n2, changes need the only node left";
            assert_eq!(removed(&before, 2, false), Err(reason.to_owned()));
            assert_eq!(removed(&before, 2, true), Ok(1), "{silent:?}");
        }
        for (silent, id, reason) in [
            (
                &[2, 9][..],
                2,
                "n2 cannot be removed now: changes need 2 of 3 voters, and n2, the tiebreaker do not answer",
            ),
            (
                &[2],
                1,
                "n1 cannot be removed now: changes need the only node left, and n2 does not answer",
            ),
            (
                &[2],
                9,
                "the tiebreaker cannot be removed now: changes need both nodes, and n2 does not answer",
            ),
        ] {
            let refused = removed(&with_third_vote(silent), id, true);
            assert_eq!(refused, Err(reason.to_owned()));
        }
        assert_eq!(removed(&with_third_vote(&[]), 9, true), Ok(2));
    }
}
