//! Answers of commands, for followers and for the request table.

use bytes::Bytes;
use hosts::trust::TrustOutcome;
use hosts::{Answer, Outcome};

use super::dns::counts_format;
use super::failover::RejoinShape;
use super::host::{HostShape, host_format};
use super::recovery::RecoveryShape;
use super::reply::{CountsShape, EditedShape};
use super::snapshot::{MadeShape, RolledBackShape};
use super::stored::{Stored, load, load_required};
use super::trust::{TrustOutcomeShape, pinned_key_format};
use super::wire::{DecodeError, FieldError, encoded, versioned};
use super::{
    EDITS, FAILOVER, FIRST, LOGINS, RECORDS, RECOVERY, SETTINGS, SITES, SNAPSHOTS, TRUST, WITHDRAWN,
};
use crate::limits::COMMAND_BYTES_MAX;

/// Encodes an answer for a peer.
pub fn encode_answer(answer: &Answer) -> Bytes {
    encoded(&AnswerRecord {
        format: match answer.outcome {
            Outcome::Added(ref host) | Outcome::Updated(ref host) => host_format(host),
            Outcome::Deleted(_) => FIRST,
            Outcome::Imported(ref counts) => counts_format(counts.records),
            Outcome::SnapshotCreated(_) | Outcome::SnapshotDeleted(_) => SNAPSHOTS,
            Outcome::RolledBack(counts) => counts_format(counts.records).max(SNAPSHOTS),
            Outcome::Edited(counts) => counts_format(counts.records).max(EDITS),
            Outcome::Undone(_) | Outcome::Expired(_) => RECORDS,
            Outcome::Withdrawn => WITHDRAWN,
            Outcome::Trust(TrustOutcome::Revoked(ref pinned_key)) => pinned_key_format(pinned_key),
            Outcome::Trust(TrustOutcome::KeyIssued(_)) => RECORDS,
            Outcome::Trust(TrustOutcome::Login(_) | TrustOutcome::WebRootSet) => LOGINS,
            Outcome::Trust(TrustOutcome::AuthorityReplaced { .. }) => RECOVERY,
            Outcome::Trust(TrustOutcome::Configured(_)) => SETTINGS,
            Outcome::Trust(TrustOutcome::RouterKey(_)) => super::ROUTER_KEYS,
            Outcome::Trust(_) => TRUST,
            Outcome::Judged(_) => FAILOVER,
            Outcome::Rejoined(_) => SITES,
            Outcome::Recovered { .. } => RECOVERY,
        },
        answer: Some(answer.store()),
    })
}

/// Decodes an answer from a peer.
pub fn decode_answer(bytes: &Bytes) -> Result<Answer, DecodeError> {
    const WHAT: &str = "an answer";
    let AnswerRecord { format: _, answer } = versioned(WHAT, bytes, COMMAND_BYTES_MAX)?;
    load_required("", "answer", answer).map_err(|error| error.in_record(WHAT))
}

message! {
    AnswerRecord {
        1 format: uint32,
        2 answer: message(AnswerShape),
    }
}

oneof! {
    /// The revision and the outcome of a request.
    AnswerShape { 1 revision: uint64, outcome: OutcomeKind } for Outcome {
        2 Added(_) as "added": message(HostShape),
        3 Updated(_) as "updated": message(HostShape),
        4 Deleted(_) as "deleted": bytes,
        5 Imported(_): message(CountsShape),
        16 SnapshotCreated(_) as "snapshot_created": message(MadeShape),
        17 SnapshotDeleted(_) as "snapshot_deleted": bytes,
        18 RolledBack(_) as "rolled_back": message(RolledBackShape),
        19 Edited(_): message(EditedShape),
        20 Withdrawn,
        21 Trust(_) as "trust": message(TrustOutcomeShape),
        22 Judged(_): uint32,
        23 Rejoined(_) as "rejoined": message(RejoinShape),
        95 Undone(_): message(EditedShape),
        96 Expired(_): uint32,
    }
    by hand {
        110 Recovered: message(RecoveryShape),
    }
    store {
        Self::Recovered { kind, certain } => OutcomeKind::Recovered(RecoveryShape {
            kind: kind.store(),
            certain: certain.store(),
            ..RecoveryShape::default()
        }),
    }
    load {
        OutcomeKind::Recovered(RecoveryShape { kind, certain, .. }) => Self::Recovered {
            kind: load("recovered", kind)?,
            certain: load("recovered.certain", certain)?,
        },
    }
}

impl Stored<AnswerShape> for Answer {
    fn store(&self) -> AnswerShape {
        let Self { revision, outcome } = self;
        AnswerShape {
            revision: revision.store(),
            outcome: Some(outcome.store()),
        }
    }

    fn load(field: &'static str, wire: AnswerShape) -> Result<Self, FieldError> {
        let AnswerShape { revision, outcome } = wire;
        Ok(Self {
            revision: load(field, revision)?,
            outcome: load_required(field, "outcome", outcome)?,
        })
    }
}
