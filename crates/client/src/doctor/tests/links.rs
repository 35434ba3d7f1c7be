//! What doctor says about the votes of two sites.

use super::*;
use reports::status::Votes;

fn with_three_votes(spare: u32, nodes: [pb::NodeStatus; 3]) -> Status {
    let votes = Votes {
        present: 3,
        all: 3,
        needed: 2,
    };
    Status {
        votes: Some(votes),
        ..status(spare, nodes.into(), None)
    }
}

#[test]
fn during_a_cut_only_the_witness_is_critical() {
    let mut berlin = node("a", "berlin", None);
    let paris = node("b", "paris", None);
    berlin.cut_from = vec![paris.id];
    let doctor = examine(&with_three_votes(0, [berlin, paris, plain("w")]), Some(&[]));
    let ending = doctor
        .failures
        .iter()
        .filter(|cost| cost.changes == Outcome::Ends);
    assert_eq!(Vec::from_iter(ending.map(|cost| &*cost.name)), ["w"]);
}

#[test]
fn a_site_with_the_quorum_gets_the_advice_of_a_witness() {
    for (third_site, is_advised) in [("berlin", true), ("", false)] {
        let nodes = [
            node("a", "berlin", None),
            node("b", "paris", None),
            node("c", third_site, None),
        ];
        let doctor = examine(&with_three_votes(1, nodes), Some(&[]));
        let mut texts = doctor.todo.iter().map(|advice| &advice.text);
        assert_eq!(
            texts.any(|text| text.starts_with("Changes end if the site berlin fails")),
            is_advised
        );
    }
}

#[test]
fn one_site_with_a_witness_is_advised_no_second_one() {
    let mut witness = plain("w");
    (witness.resolver, witness.published) = (None, Some(Default::default()));
    let nodes = [node("a", "home", None), node("b", "home", None), witness];
    let advised = commands(&examine(&with_three_votes(1, nodes), Some(&[])));
    assert!(!advised.concat().contains("--witness"), "{advised:?}");
}
