//! Whether voters keep their quorum while links between them are cut.

use proto::cluster::NodeStatus;

/// Whether one of `voters` has links in both directions to so many of them that they have the `needed` votes.
pub fn can_elect(voters: &[&NodeStatus], needed: usize) -> bool {
    voters.iter().any(|leader| {
        let is_linked = |other: &&&NodeStatus| {
            !leader.cut_from.contains(&other.id) && !other.cut_from.contains(&leader.id)
        };
        voters.iter().filter(is_linked).count() >= needed
    })
}

/// How many of `voters` may fail, whichever they are, so that the others [`can_elect`].
pub fn spare(voters: &[&NodeStatus], needed: usize) -> usize {
    let after_failure = |failed: &&NodeStatus| {
        let mut left = voters.to_vec();
        left.retain(|voter| voter.id != failed.id);
        if can_elect(&left, needed) {
            1 + spare(&left, needed)
        } else {
            0
        }
    };
    voters.iter().map(after_failure).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_voter_may_fail_while_only_a_witness_joins_two_sites() {
        let spare_with = |cuts: [&[u64]; 5]| {
            let node = |(cut_from, id): (&[u64], u64)| NodeStatus {
                id,
                cut_from: cut_from.to_vec(),
                ..NodeStatus::default()
            };
            let nodes = Vec::from_iter(cuts.into_iter().zip(1..).map(node));
            spare(&Vec::from_iter(&nodes), 3)
        };
        assert_eq!(spare_with([&[]; 5]), 2);
        assert_eq!(spare_with([&[3], &[], &[], &[], &[]]), 2);
        assert_eq!(spare_with([&[3, 4], &[3, 4], &[], &[], &[]]), 0);
    }
}
