//! Frozen bytes of the Raft messages between nodes.

use raft_store::raft::{
    AppendEntriesRequest, AppendEntriesResponse, RaftEntry, RaftPayload, RaftVote, SnapshotMeta,
    SnapshotResponse, TransferLeaderError, TransferLeaderRequest, VoteRequest, VoteResponse,
};
use raft_store::record::{self, SnapshotOffer};

use super::frozen;
use super::samples::{at, stored_membership};
use crate::history::membership;

#[test]
fn messages_between_peers_keep_their_bytes() {
    let vote = RaftVote::new(3, 1);
    let granted = RaftVote::new_committed(3, 1);
    let entry = |index, payload| RaftEntry {
        log_id: at(3, index),
        payload,
    };
    let request = AppendEntriesRequest {
        vote: granted,
        prev_log_id: Some(at(2, 8)),
        entries: vec![
            entry(9, RaftPayload::Blank),
            entry(10, RaftPayload::Membership(membership())),
        ],
        leader_commit: Some(at(2, 7)),
    };
    frozen(
        "append_entries_request",
        &request,
        record::encode_append_entries_request,
        record::decode_append_entries_request,
    );
    for (name, response) in [
        ("append_entries_success", AppendEntriesResponse::Success),
        (
            "append_entries_partial",
            AppendEntriesResponse::PartialSuccess(Some(at(3, 9))),
        ),
        ("append_entries_conflict", AppendEntriesResponse::Conflict),
        (
            "append_entries_higher_vote",
            AppendEntriesResponse::HigherVote(vote),
        ),
    ] {
        frozen(
            name,
            &response,
            record::encode_append_entries_response,
            record::decode_append_entries_response,
        );
    }
    let mut request = VoteRequest::new(vote, Some(at(2, 8)));
    request.leadership_transfer_from = Some(request.vote);
    frozen(
        "vote_request",
        &request,
        record::encode_vote_request,
        record::decode_vote_request,
    );
    let response = VoteResponse::new(vote, Some(at(2, 8)), true);
    frozen(
        "vote_response",
        &response,
        record::encode_vote_response,
        record::decode_vote_response,
    );
    let request = TransferLeaderRequest::new(granted, 2, Some(at(3, 10)));
    frozen(
        "transfer_leader_request",
        &request,
        record::encode_transfer_leader_request,
        record::decode_transfer_leader_request,
    );
    for (name, response) in [
        ("transfer_leader_accepted", Ok(())),
        (
            "transfer_leader_vote_changed",
            Err(TransferLeaderError::VoteChanged {
                expected: granted,
                actual: vote,
            }),
        ),
        (
            "transfer_leader_not_flushed",
            Err(TransferLeaderError::LogNotFlushed {
                expected: Some(at(3, 10)),
                actual: None,
            }),
        ),
    ] {
        frozen(
            name,
            &response,
            record::encode_transfer_leader_response,
            record::decode_transfer_leader_response,
        );
    }
    let offer = SnapshotOffer {
        vote: granted,
        meta: SnapshotMeta {
            last_log_id: Some(at(3, 42)),
            last_membership: stored_membership(),
        },
        len: 123_456,
    };
    frozen(
        "snapshot_offer",
        &offer,
        record::encode_snapshot_offer,
        record::decode_snapshot_offer,
    );
    frozen(
        "snapshot_response",
        &SnapshotResponse::new(vote),
        record::encode_snapshot_response,
        record::decode_snapshot_response,
    );
}
