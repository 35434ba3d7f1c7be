//! Raft messages between nodes.
//!
//! The transport adds an envelope with the cluster and the receiving node. Entries are sent as the
//! log stores them. Unknown fields are skipped and new fields are optional, so nodes of
//! neighbouring versions understand each other.

use bytes::Bytes;
use openraft::raft::TransferLeaderError;

use super::entry::{
    LogIdShape, StoredMembershipShape, VoteShape, decode_payload, encode_payload, log_id_from,
    log_id_shape, stored_membership_from, stored_membership_shape, vote_from, vote_shape,
};
use super::proposal::check_proposal_format;
use super::wire::{DecodeError, FieldError, Nothing, encoded, message, required};
use crate::limits::PEER_MESSAGE_BYTES_MAX;
use crate::raft::{
    AppendEntriesRequest, AppendEntriesResponse, RaftEntry, RaftPayload, RaftVote, SnapshotMeta,
    SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};

/// The announcement of a snapshot, sent before its bytes.
#[derive(Debug, Clone, PartialEq)]
pub struct SnapshotOffer {
    /// The leader's vote.
    pub vote: RaftVote,
    /// The last entry and membership of the snapshot.
    pub meta: SnapshotMeta,
    /// The length of the snapshot in bytes.
    pub len: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AppendEntriesRequestShape {
    #[prost(message, optional, tag = "1")]
    vote: Option<VoteShape>,
    #[prost(message, optional, tag = "2")]
    previous: Option<LogIdShape>,
    #[prost(message, optional, tag = "3")]
    committed: Option<LogIdShape>,
    #[prost(message, repeated, tag = "4")]
    entries: Vec<EntryShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct EntryShape {
    #[prost(message, optional, tag = "1")]
    id: Option<LogIdShape>,
    #[prost(bytes = "bytes", tag = "2")]
    payload: Bytes,
}

/// Encodes an append request.
pub fn encode_append_entries_request(request: &AppendEntriesRequest) -> Bytes {
    let AppendEntriesRequest {
        vote,
        prev_log_id,
        entries,
        leader_commit,
    } = request;
    encoded(&AppendEntriesRequestShape {
        vote: Some(vote_shape(vote)),
        previous: prev_log_id.as_ref().map(log_id_shape),
        committed: leader_commit.as_ref().map(log_id_shape),
        entries: entries
            .iter()
            .map(|RaftEntry { log_id, payload }| EntryShape {
                id: Some(log_id_shape(log_id)),
                payload: encode_payload(payload),
            })
            .collect(),
    })
}

/// Decodes an append request; its long entries share `bytes`.
pub fn decode_append_entries_request(bytes: &Bytes) -> Result<AppendEntriesRequest, DecodeError> {
    const WHAT: &str = "a request to append entries";
    let AppendEntriesRequestShape {
        vote,
        previous,
        committed,
        entries,
    } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let read = || {
        Ok(AppendEntriesRequest {
            vote: vote_from(required("vote", vote)?),
            prev_log_id: previous.map(log_id_from),
            leader_commit: committed.map(log_id_from),
            entries: entries
                .into_iter()
                .enumerate()
                .map(|(at, entry)| entry_from(entry).map_err(|error| error.at("entries", at)))
                .collect::<Result<_, _>>()?,
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

/// An entry for the log. One of a newer format is rejected here: in the log, it would stop this
/// node for good.
fn entry_from(EntryShape { id, payload }: EntryShape) -> Result<RaftEntry, FieldError> {
    // In the cache of the log, a short entry would keep the whole buffer of its connection.
    let payload = match payload.len() {
        ..SHARED_PAYLOAD_BYTES_MIN => Bytes::copy_from_slice(&payload),
        _ => payload,
    };
    let readable = decode_payload(&payload).and_then(|payload| {
        if let RaftPayload::Normal(proposal) = &payload {
            check_proposal_format(proposal.bytes())?;
        }
        Ok(payload)
    });
    Ok(RaftEntry {
        log_id: log_id_from(required("id", id)?),
        payload: readable.map_err(|cause| FieldError::new("payload", cause))?,
    })
}

/// Length from which an entry is most of the buffer that it arrived in.
const SHARED_PAYLOAD_BYTES_MIN: usize = 64 * 1024;

#[derive(Clone, PartialEq, prost::Message)]
struct AppendEntriesResponseShape {
    #[prost(oneof = "AppendOutcome", tags = "1, 2, 3, 4")]
    outcome: Option<AppendOutcome>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum AppendOutcome {
    #[prost(message, tag = "1")]
    Success(Nothing),
    #[prost(message, tag = "2")]
    Partial(MaybeLogId),
    #[prost(message, tag = "3")]
    Conflict(Nothing),
    #[prost(message, tag = "4")]
    HigherVote(VoteShape),
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct MaybeLogId {
    #[prost(message, optional, tag = "1")]
    id: Option<LogIdShape>,
}

/// Encodes the answer to an append request.
pub fn encode_append_entries_response(response: &AppendEntriesResponse) -> Bytes {
    let outcome = match response {
        AppendEntriesResponse::Success => AppendOutcome::Success(Nothing {}),
        AppendEntriesResponse::PartialSuccess(id) => AppendOutcome::Partial(MaybeLogId {
            id: id.as_ref().map(log_id_shape),
        }),
        AppendEntriesResponse::Conflict => AppendOutcome::Conflict(Nothing {}),
        AppendEntriesResponse::HigherVote(vote) => AppendOutcome::HigherVote(vote_shape(vote)),
    };
    encoded(&AppendEntriesResponseShape {
        outcome: Some(outcome),
    })
}

/// Decodes the answer to an append request.
pub fn decode_append_entries_response(bytes: &Bytes) -> Result<AppendEntriesResponse, DecodeError> {
    const WHAT: &str = "an answer to a request to append entries";
    let AppendEntriesResponseShape { outcome } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    match required("outcome", outcome).map_err(|error| error.in_record(WHAT))? {
        AppendOutcome::Success(Nothing {}) => Ok(AppendEntriesResponse::Success),
        AppendOutcome::Partial(MaybeLogId { id }) => {
            Ok(AppendEntriesResponse::PartialSuccess(id.map(log_id_from)))
        }
        AppendOutcome::Conflict(Nothing {}) => Ok(AppendEntriesResponse::Conflict),
        AppendOutcome::HigherVote(vote) => Ok(AppendEntriesResponse::HigherVote(vote_from(vote))),
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct VoteRequestShape {
    #[prost(message, optional, tag = "1")]
    vote: Option<VoteShape>,
    #[prost(message, optional, tag = "2")]
    last: Option<LogIdShape>,
    #[prost(bool, tag = "3")]
    leadership_transfer: bool,
}

/// Encodes a request for a vote or a pre-vote.
pub fn encode_vote_request(request: &VoteRequest) -> Bytes {
    let VoteRequest {
        vote,
        last_log_id,
        leadership_transfer_from,
    } = request;
    encoded(&VoteRequestShape {
        vote: Some(vote_shape(vote)),
        last: last_log_id.as_ref().map(log_id_shape),
        leadership_transfer: leadership_transfer_from.is_some(),
    })
}

/// Decodes a request for a vote or a pre-vote. The message does not name the leader that transfers leadership: the request
/// has the candidate's vote in that place, and the receiver must replace it.
pub fn decode_vote_request(bytes: &Bytes) -> Result<VoteRequest, DecodeError> {
    const WHAT: &str = "a request for a vote";
    let VoteRequestShape {
        vote,
        last,
        leadership_transfer,
    } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let vote = vote_from(required("vote", vote).map_err(|error| error.in_record(WHAT))?);
    Ok(VoteRequest {
        vote,
        last_log_id: last.map(log_id_from),
        leadership_transfer_from: leadership_transfer.then_some(vote),
    })
}

#[derive(Clone, PartialEq, prost::Message)]
struct VoteResponseShape {
    #[prost(message, optional, tag = "1")]
    vote: Option<VoteShape>,
    #[prost(bool, tag = "2")]
    granted: bool,
    #[prost(message, optional, tag = "3")]
    last: Option<LogIdShape>,
}

/// Encodes the answer to a vote request.
pub fn encode_vote_response(response: &VoteResponse) -> Bytes {
    let VoteResponse {
        vote,
        vote_granted,
        last_log_id,
    } = response;
    encoded(&VoteResponseShape {
        vote: Some(vote_shape(vote)),
        granted: *vote_granted,
        last: last_log_id.as_ref().map(log_id_shape),
    })
}

/// Decodes the answer to a vote request.
pub fn decode_vote_response(bytes: &Bytes) -> Result<VoteResponse, DecodeError> {
    const WHAT: &str = "an answer to a request for a vote";
    let VoteResponseShape {
        vote,
        granted,
        last,
    } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let vote = required("vote", vote).map_err(|error| error.in_record(WHAT))?;
    Ok(VoteResponse {
        vote: vote_from(vote),
        vote_granted: granted,
        last_log_id: last.map(log_id_from),
    })
}

#[derive(Clone, PartialEq, prost::Message)]
struct TransferLeaderRequestShape {
    #[prost(message, optional, tag = "1")]
    from: Option<VoteShape>,
    #[prost(uint64, tag = "2")]
    to: u64,
    #[prost(message, optional, tag = "3")]
    last: Option<LogIdShape>,
}

/// Encodes a request to take over the leadership.
pub fn encode_transfer_leader_request(request: &TransferLeaderRequest) -> Bytes {
    encoded(&TransferLeaderRequestShape {
        from: Some(vote_shape(request.from_leader())),
        to: *request.to_node_id(),
        last: request.last_log_id().map(log_id_shape),
    })
}

/// Decodes a request to take over the leadership.
pub fn decode_transfer_leader_request(bytes: &Bytes) -> Result<TransferLeaderRequest, DecodeError> {
    const WHAT: &str = "a request to take over";
    let TransferLeaderRequestShape { from, to, last } =
        message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let from = required("from", from).map_err(|error| error.in_record(WHAT))?;
    Ok(TransferLeaderRequest::new(
        vote_from(from),
        to,
        last.map(log_id_from),
    ))
}

#[derive(Clone, PartialEq, prost::Message)]
struct TransferLeaderResponseShape {
    #[prost(oneof = "TransferOutcome", tags = "1, 2, 3")]
    outcome: Option<TransferOutcome>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum TransferOutcome {
    #[prost(message, tag = "1")]
    Accepted(Nothing),
    #[prost(message, tag = "2")]
    VoteChanged(VotePair),
    #[prost(message, tag = "3")]
    NotFlushed(LogIdPair),
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct VotePair {
    #[prost(message, optional, tag = "1")]
    expected: Option<VoteShape>,
    #[prost(message, optional, tag = "2")]
    actual: Option<VoteShape>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct LogIdPair {
    #[prost(message, optional, tag = "1")]
    expected: Option<LogIdShape>,
    #[prost(message, optional, tag = "2")]
    actual: Option<LogIdShape>,
}

/// Encodes the answer to a request to take over.
pub fn encode_transfer_leader_response(response: &TransferLeaderResponse) -> Bytes {
    let outcome = match response {
        Ok(()) => TransferOutcome::Accepted(Nothing {}),
        Err(TransferLeaderError::VoteChanged { expected, actual }) => {
            TransferOutcome::VoteChanged(VotePair {
                expected: Some(vote_shape(expected)),
                actual: Some(vote_shape(actual)),
            })
        }
        Err(TransferLeaderError::LogNotFlushed { expected, actual }) => {
            TransferOutcome::NotFlushed(LogIdPair {
                expected: expected.as_ref().map(log_id_shape),
                actual: actual.as_ref().map(log_id_shape),
            })
        }
    };
    encoded(&TransferLeaderResponseShape {
        outcome: Some(outcome),
    })
}

/// Decodes the answer to a request to take over.
pub fn decode_transfer_leader_response(
    bytes: &Bytes,
) -> Result<TransferLeaderResponse, DecodeError> {
    const WHAT: &str = "an answer to a request to take over";
    let TransferLeaderResponseShape { outcome } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let read = || {
        Ok(match required("outcome", outcome)? {
            TransferOutcome::Accepted(Nothing {}) => Ok(()),
            TransferOutcome::VoteChanged(VotePair { expected, actual }) => {
                Err(TransferLeaderError::VoteChanged {
                    expected: vote_from(required("expected", expected)?),
                    actual: vote_from(required("actual", actual)?),
                })
            }
            TransferOutcome::NotFlushed(LogIdPair { expected, actual }) => {
                Err(TransferLeaderError::LogNotFlushed {
                    expected: expected.map(log_id_from),
                    actual: actual.map(log_id_from),
                })
            }
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

#[derive(Clone, PartialEq, prost::Message)]
struct SnapshotOfferShape {
    #[prost(message, optional, tag = "1")]
    vote: Option<VoteShape>,
    #[prost(message, optional, tag = "2")]
    last: Option<LogIdShape>,
    #[prost(message, optional, tag = "3")]
    membership: Option<StoredMembershipShape>,
    #[prost(uint64, tag = "4")]
    len: u64,
}

/// Encodes the announcement of a snapshot.
pub fn encode_snapshot_offer(offer: &SnapshotOffer) -> Bytes {
    let SnapshotOffer {
        vote,
        meta: SnapshotMeta {
            last_log_id,
            last_membership,
        },
        len,
    } = offer;
    encoded(&SnapshotOfferShape {
        vote: Some(vote_shape(vote)),
        last: last_log_id.as_ref().map(log_id_shape),
        membership: Some(stored_membership_shape(last_membership)),
        len: *len,
    })
}

/// Decodes the announcement of a snapshot.
pub fn decode_snapshot_offer(bytes: &Bytes) -> Result<SnapshotOffer, DecodeError> {
    const WHAT: &str = "the offer of a snapshot";
    let SnapshotOfferShape {
        vote,
        last,
        membership,
        len,
    } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let read = || {
        Ok(SnapshotOffer {
            vote: vote_from(required("vote", vote)?),
            meta: SnapshotMeta {
                last_log_id: last.map(log_id_from),
                last_membership: required("membership", membership)
                    .and_then(stored_membership_from)
                    .map_err(|error| error.within("membership"))?,
            },
            len,
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

#[derive(Clone, PartialEq, prost::Message)]
struct SnapshotResponseShape {
    #[prost(message, optional, tag = "1")]
    vote: Option<VoteShape>,
}

/// Encodes the answer to a complete snapshot.
pub fn encode_snapshot_response(response: &SnapshotResponse) -> Bytes {
    let SnapshotResponse { vote } = response;
    encoded(&SnapshotResponseShape {
        vote: Some(vote_shape(vote)),
    })
}

/// Decodes the answer to a complete snapshot.
pub fn decode_snapshot_response(bytes: &Bytes) -> Result<SnapshotResponse, DecodeError> {
    const WHAT: &str = "an answer to a snapshot";
    let SnapshotResponseShape { vote } = message(WHAT, bytes, PEER_MESSAGE_BYTES_MAX)?;
    let vote = required("vote", vote).map_err(|error| error.in_record(WHAT))?;
    Ok(SnapshotResponse::new(vote_from(vote)))
}
