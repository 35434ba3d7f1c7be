use super::*;
use hosts::Projection;
use proto::cluster::NodeStatus;
use raft_store::log_id::LogId;
use raft_store::raft::{Member, RaftMembership};
use std::collections::BTreeSet;
use third_vote::{Pair, VoteFileId};

const FILE: u64 = VoteFileId::new(7).voter_id();

/// The log of n1 ends with entry 10 of term 3.
fn logged(voters: &[&[u64]], learners: &[u64]) -> Logged {
    let sets: Vec<BTreeSet<u64>> = voters
        .iter()
        .map(|set| set.iter().copied().collect())
        .collect();
    let member = |id: &u64| {
        let (name, address) = (format!("n{id}"), String::new());
        (*id, Member { name, address })
    };
    let members: BTreeMap<_, _> = sets.iter().flatten().chain(learners).map(member).collect();
    Logged {
        projection: Projection::new(),
        membership: RaftMembership::new(sets, members.clone()).unwrap(),
        members,
        last: Some(LogId { term: 3, index: 10 }),
        committed: 10,
    }
}

/// Each answer has the id of its node, and the term and the index of its last entry.
fn survey(answers: &[(u64, Option<u64>, u64)]) -> Survey {
    let answers = answers.iter().map(|&(id, last_log_term, last_log_index)| {
        let node = NodeStatus {
            last_log_index,
            ..NodeStatus::default()
        };
        let status = PeerStatus {
            node: Some(node),
            last_log_term,
            ..PeerStatus::default()
        };
        (id, status)
    });
    Survey {
        own: 1,
        name: "n1".into(),
        answers: answers.collect(),
        is_excluded: false,
        lacks_key: false,
        vote_file: None,
    }
}

fn text(survey: Survey, logged: &Logged) -> String {
    match survey.judge(logged) {
        Ok(loss) => loss.to_string(),
        Err(refusal) => refusal.to_string(),
    }
}

#[test]
fn one_of_three_loses_the_later_changes_and_one_of_two_none() {
    assert_eq!(
        text(survey(&[]), &logged(&[&[1, 2, 3]], &[])),
        "n2 and n3 do not answer. If they are only off or cut off, start them instead.\n\
         n1 has 0 hosts. Later changes that n2 and n3 accepted are lost.\n\
         n2 and n3 are removed: if they return, they stop. History, snapshots and clients stay."
    );
    let loss = survey(&[]).judge(&logged(&[&[1, 2]], &[])).unwrap();
    assert!(loss.is_complete);
    assert!(loss.to_string().contains("No acknowledged change is lost"));
    // The others may have dropped the change of the voters, and continued as two of three.
    let loss = survey(&[]).judge(&logged(&[&[1, 2, 3], &[1, 2]], &[]));
    assert!(!loss.unwrap().is_complete);
}

#[test]
fn a_majority_and_a_newer_voter_are_refusals() {
    let five = logged(&[&[1, 2, 3, 4, 5]], &[6]);
    for (answers, expected) in [
        (
            &[(2, Some(3), 9), (3, Some(3), 9)][..],
            "quorum with n2 and n3",
        ),
        (
            &[(2, Some(3), 10), (6, Some(3), 10)],
            "n3, n4 and n5 do not answer",
        ),
        (&[(2, Some(3), 11)], "run this on n2"),
        (&[(2, Some(4), 9)], "run this on n2"),
        (&[(2, None, 11)], "run this on n2"),
        // A deposed leader has more entries, of an earlier term.
        (&[(2, Some(2), 20)], "are removed"),
        (&[(6, Some(3), 11)], "n6 has a newer log, but no vote"),
    ] {
        let text = text(survey(answers), &five);
        assert!(text.contains(expected), "{answers:?}: {text}");
    }
    assert!(text(survey(&[]), &logged(&[&[1]], &[2])).ends_with("as the only voter"));
    assert!(text(survey(&[]), &logged(&[&[2, 3]], &[1])).starts_with("n1 has no vote"));
    // Both sets of voters need a majority.
    let joint = logged(&[&[1, 2, 3], &[1, 4, 5]], &[]);
    assert!(survey(&[(2, Some(3), 10)]).judge(&joint).is_ok());
}

#[test]
fn the_vote_file_tells_whether_the_other_node_has_continued() {
    let file = |state| {
        Ok(VoteFile {
            file_id: VoteFileId::new(7),
            pair: Pair::new(1, 2),
            number: 1,
            state,
        })
    };
    let held = |by| {
        file(State::Held {
            by,
            since: 1_797_861_720,
        })
    };
    for (found, expected) in [
        (file(State::Free), "quorum with the tiebreaker"),
        (held(1), "quorum with the tiebreaker"),
        (held(2), "n2 has continued alone since 2026-12-21"),
        (
            Err("it is gone".into()),
            "n2 may have continued alone (it is gone)",
        ),
    ] {
        let survey = Survey {
            vote_file: Some(found),
            ..survey(&[])
        };
        let text = text(survey, &logged(&[&[1, 2, FILE]], &[]));
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_voter_without_the_key_of_the_authority_is_refused() {
    let survey = Survey {
        lacks_key: true,
        ..survey(&[])
    };
    assert!(text(survey, &logged(&[&[1, 2, 3]], &[])).contains("n1 lacks the cluster's CA key"));
}
