//! Records that are rejected: of a newer format, too long, or with an invalid field.

use std::fs;

use bytes::Bytes;
use raft_store::raft::{AppendEntriesRequest, EncodedProposal, RaftEntry, RaftPayload, RaftVote};
use raft_store::record::{self, DecodeError, Proposal};

use super::path;
use super::samples::{a_host, at};

/// In the log, the entry would stop the node at every start.
#[test]
fn an_entry_of_a_newer_format_is_rejected_before_it_reaches_the_log() {
    let part = Proposal::Part {
        term: 3,
        format: 1,
        id: 0xABCD,
        number: 2,
        bytes: Bytes::from_static(b"a piece"),
    };
    let proposal = EncodedProposal::new(&part);
    let request = AppendEntriesRequest {
        vote: RaftVote::new_committed(3, 1),
        prev_log_id: None,
        leader_commit: None,
        entries: vec![RaftEntry {
            log_id: at(3, 1),
            payload: RaftPayload::Normal(proposal.clone()),
        }],
    };
    let mut bytes = record::encode_append_entries_request(&request).to_vec();
    record::decode_append_entries_request(&bytes.clone().into()).unwrap();
    let payload = proposal.bytes();
    let mut places = bytes.windows(payload.len());
    let start = places.position(|part| part == &payload[..]).unwrap();
    // The kind of the payload, the tag of the format and the format.
    assert_eq!(bytes[start..start + 3], [1, 0x08, 1]);
    bytes[start + 2] = u8::try_from(record::FORMAT + 1).unwrap();
    let error = record::decode_append_entries_request(&bytes.into()).unwrap_err();
    let text = hosts::error_chain::Chain(&error).to_string();
    assert!(text.contains("upgrade this node"), "{text}");
}

#[test]
fn a_newer_format_is_rejected_and_named() {
    // Field 1, the format, as a varint.
    let newer = u8::try_from(record::FORMAT + 1).unwrap();
    for (name, decode) in [
        (
            "proposal_change",
            (|bytes| record::decode_proposal(bytes).map(drop)) as fn(&Bytes) -> Result<(), _>,
        ),
        ("payload_membership", |bytes| {
            record::decode_payload(bytes).map(drop)
        }),
        ("command_add", |bytes| {
            record::decode_command(bytes).map(drop)
        }),
        ("answer_added", |bytes| {
            record::decode_answer(bytes).map(drop)
        }),
        ("rejection_not_found", |bytes| {
            record::decode_rejection(bytes).map(drop)
        }),
        ("row_position", |bytes| {
            record::decode_position_row(bytes).map(drop)
        }),
        ("snapshot_head", |bytes| {
            record::decode_snapshot_head(bytes).map(drop)
        }),
    ] {
        let mut bytes = fs::read(path(name)).unwrap();
        let format = bytes.iter().position(|byte| *byte == 0x08).unwrap() + 1;
        assert_eq!(bytes[format], 1, "{name}");
        bytes[format] = newer;
        let error = decode(&bytes.into()).unwrap_err();
        assert!(
            matches!(error, DecodeError::Newer { found, .. } if found == u32::from(newer)),
            "{name}: {error:?}"
        );
        assert!(error.to_string().contains("upgrade this node"), "{error}");
    }
}

#[test]
fn an_oversized_record_is_rejected_before_it_is_decoded() {
    use raft_store::limits;
    let over = |max: usize| Bytes::from(vec![0; max + 1]);
    let refused = |result: Result<(), DecodeError>| {
        assert!(
            matches!(result, Err(DecodeError::TooLong { .. })),
            "{result:?}"
        );
    };
    refused(record::decode_payload(&over(limits::ENTRY_BYTES_MAX)).map(drop));
    refused(record::decode_proposal(&over(limits::ENTRY_BYTES_MAX)).map(drop));
    refused(record::decode_vote_request(&over(limits::PEER_MESSAGE_BYTES_MAX)).map(drop));
    refused(record::decode_host_row(&over(limits::ROW_BYTES_MAX)).map(drop));
    refused(record::decode_command(&over(limits::COMMAND_BYTES_MAX)).map(drop));
}

#[test]
fn an_error_names_record_and_field() {
    let mut row = record::encode_host_row(&a_host()).to_vec();
    let at = row.windows(7).position(|part| part == b"nas.lan").unwrap();
    row[at] = b'*';
    let error = record::decode_host_row(&row.into()).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the row of a host: invalid field hostname"
    );
    let cause = std::error::Error::source(&error).unwrap();
    assert!(cause.to_string().contains("*as.lan"), "{cause}");
}
