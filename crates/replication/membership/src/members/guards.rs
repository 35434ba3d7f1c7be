//! Whether a cluster can remove a voter, and accepts changes of hosts after it.

use super::MembershipError;
use cluster::voters::Voters;

/// Checks the removal of member `id`, and returns the voters after it. Only `without_spare` may it leave so few that no
/// further one may fail.
///
/// # Errors
/// [`MembershipError::OnlyVoter`], [`MembershipError::TooFewVoters`] or [`MembershipError::NoSpareVoter`].
pub(super) fn check_removal(
    before: &Voters,
    id: u64,
    without_spare: bool,
) -> Result<Voters, MembershipError> {
    let after = before.without(id);
    let Some(name) = before.get(id).map(|voter| voter.name.clone()) else {
        // A learner does not count.
        return Ok(after);
    };
    match before.spare_without(id) {
        None if after.all() == 0 => Err(MembershipError::OnlyVoter { name }),
        None => {
            let voters = match before.spare() {
                None => before.clone(),
                Some(_) => after,
            };
            Err(MembershipError::TooFewVoters { name, voters })
        }
        Some(0) if !without_spare => Err(MembershipError::NoSpareVoter {
            name,
            voters: after,
        }),
        Some(_) => Ok(after),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cluster::voters::Voter;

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
        let pair = voters(2, silent);
        let nodes = [1, 2].map(|id| (id, pair.get(id).unwrap().clone()));
        nodes.into_iter().chain([(9, file)]).collect()
    }

    /// The reason why node `id` cannot be removed, or the number of voters after that.
    fn removed(before: &Voters, id: u64, without_spare: bool) -> Result<usize, String> {
        let after = check_removal(before, id, without_spare);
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
