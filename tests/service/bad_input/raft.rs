//! Raft messages that can be decoded but are inconsistent: terms and indexes at the end of their range, and entries
//! that do not fit the log. Peers are trusted to follow the protocol; one that does not must not stop the node.

use super::TestNode;
use super::calls::drained;
use super::peers::route;
use crate::support::{add, until};
use bytes::Bytes;
use proto::peer::Envelope;
use raft_store::raft::{
    AppendEntriesRequest, RaftEntry, RaftLogId, RaftPayload, RaftVote, VoteRequest,
};
use raft_store::record::{
    decode_vote_response, encode_append_entries_request, encode_vote_request,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_active_leader_grants_no_vote_for_extreme_terms() {
    let test_node = TestNode::new().await;
    let mut peer = test_node.cluster.peer(1, 2);
    for (term, index) in [
        (u64::MAX, u64::MAX),
        (u64::MAX, 0),
        (u64::MAX - 1, 7),
        (0, u64::MAX),
    ] {
        let request = encode_vote_request(&VoteRequest {
            vote: RaftVote::new(term, 2),
            last_log_id: Some(RaftLogId::new_term_index(term, index)),
            leadership_transfer_from: None,
        });
        let answer = peer.pre_vote(envelope(&test_node, request.clone())).await;
        let answer = decode_vote_response(&answer.unwrap().into_inner().body).unwrap();
        assert!(!answer.vote_granted, "before a vote in term {term}");
        let answer = peer.vote(envelope(&test_node, request)).await;
        let answer = decode_vote_response(&answer.unwrap().into_inner().body).unwrap();
        assert!(!answer.vote_granted, "in term {term}");
    }
    test_node.end().await;
}

/// The node accepts another leader and steps down. As the only voter it is elected again after a timeout.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_continues_after_appends_that_do_not_fit_its_log() {
    let test_node = TestNode::new().await;
    let mut peer = test_node.cluster.peer(1, 2);
    let at = |term, index| RaftLogId::new_term_index(term, index);
    let entry = |term, index| RaftEntry {
        log_id: at(term, index),
        payload: RaftPayload::Blank,
    };
    for (n, (previous, entries)) in [
        (Some(at(1, u64::MAX)), vec![]),
        (Some(at(u64::MAX, u64::MAX - 1)), vec![]),
        (Some(at(1, u64::MAX - 1)), vec![entry(1, u64::MAX)]),
        (Some(at(9, 1)), vec![entry(9, 2)]),
    ]
    .into_iter()
    .enumerate()
    {
        let term = 100 * (n as u64 + 1);
        let request = encode_append_entries_request(&AppendEntriesRequest {
            vote: RaftVote::new_committed(term, 2),
            prev_log_id: previous,
            entries,
            leader_commit: None,
        });
        // The answer may be a conflict or an error.
        let messages = futures::stream::iter([envelope(&test_node, request)]);
        let _answer = drained(peer.append(messages).await).await;
        let client = &mut test_node.cluster.editor(1);
        let name = format!("after-{n}.lan");
        until(async || client.add_host(add("10.0.0.30", &name)).await.is_ok()).await;
    }
    test_node.cluster.end().await;
}

fn envelope(test_node: &TestNode, body: Bytes) -> Envelope {
    Envelope {
        route: Some(route(test_node)),
        body,
    }
}
