//! Replies: what a change returns to its caller.

use bytes::Bytes;
use hosts::{EditCounts, ImportCounts, LeftOut, Reply};

use super::dns::{RecordCountsShape, record_counts_from, record_counts_shape};
use super::host::{host_id_bytes, host_id_from};
use super::recovery::{kind_from, kind_number};
use super::snapshot::{
    RolledBackShape, rolled_back_from, rolled_back_shape, snapshot_id_bytes, snapshot_id_from,
};
use super::trust::{TrustReplyShape, trust_reply_from, trust_reply_shape};
use super::wire::{FieldError, Nothing, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ReplyShape {
    #[prost(
        oneof = "ReplyKind",
        tags = "1, 2, 3, 4, 16, 17, 18, 19, 20, 21, 22, 95, 96, 110"
    )]
    kind: Option<ReplyKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum ReplyKind {
    #[prost(bytes = "bytes", tag = "1")]
    Added(Bytes),
    #[prost(bytes = "bytes", tag = "2")]
    Updated(Bytes),
    #[prost(bytes = "bytes", tag = "3")]
    Deleted(Bytes),
    #[prost(message, tag = "4")]
    Imported(CountsShape),
    #[prost(bytes = "bytes", tag = "16")]
    SnapshotCreated(Bytes),
    #[prost(bytes = "bytes", tag = "17")]
    SnapshotDeleted(Bytes),
    #[prost(message, tag = "18")]
    RolledBack(RolledBackShape),
    #[prost(message, tag = "19")]
    Edited(EditedShape),
    #[prost(message, tag = "20")]
    Withdrawn(Nothing),
    #[prost(message, tag = "21")]
    Trust(TrustReplyShape),
    #[prost(uint32, tag = "22")]
    Judged(u32),
    #[prost(message, tag = "95")]
    Undone(EditedShape),
    #[prost(uint32, tag = "96")]
    Expired(u32),
    #[prost(uint32, tag = "110")]
    Recovered(u32),
}

pub(crate) fn reply_shape(reply: &Reply) -> ReplyShape {
    let kind = match reply {
        Reply::Added(id) => ReplyKind::Added(host_id_bytes(*id)),
        Reply::Updated(id) => ReplyKind::Updated(host_id_bytes(*id)),
        Reply::Deleted(id) => ReplyKind::Deleted(host_id_bytes(*id)),
        Reply::Imported(counts) => ReplyKind::Imported(counts_shape(counts)),
        Reply::SnapshotCreated(id) => ReplyKind::SnapshotCreated(snapshot_id_bytes(*id)),
        Reply::SnapshotDeleted(id) => ReplyKind::SnapshotDeleted(snapshot_id_bytes(*id)),
        Reply::RolledBack(counts) => ReplyKind::RolledBack(rolled_back_shape(counts)),
        Reply::Edited(counts) => ReplyKind::Edited(edited_shape(*counts)),
        Reply::Undone(counts) => ReplyKind::Undone(edited_shape(*counts)),
        Reply::Expired(hosts) => ReplyKind::Expired(*hosts),
        Reply::Withdrawn => ReplyKind::Withdrawn(Nothing {}),
        Reply::Trust(reply) => ReplyKind::Trust(trust_reply_shape(reply)),
        Reply::Judged(verdicts) => ReplyKind::Judged(*verdicts),
        Reply::Recovered(kind) => ReplyKind::Recovered(kind_number(*kind)),
    };
    ReplyShape { kind: Some(kind) }
}

pub(crate) fn reply_from(ReplyShape { kind }: ReplyShape) -> Result<Reply, FieldError> {
    Ok(match required("kind", kind)? {
        ReplyKind::Added(id) => Reply::Added(host_id_from("added", &id)?),
        ReplyKind::Updated(id) => Reply::Updated(host_id_from("updated", &id)?),
        ReplyKind::Deleted(id) => Reply::Deleted(host_id_from("deleted", &id)?),
        ReplyKind::Imported(counts) => Reply::Imported(counts_from(counts)),
        ReplyKind::SnapshotCreated(id) => {
            Reply::SnapshotCreated(snapshot_id_from("snapshot_created", &id)?)
        }
        ReplyKind::SnapshotDeleted(id) => {
            Reply::SnapshotDeleted(snapshot_id_from("snapshot_deleted", &id)?)
        }
        ReplyKind::RolledBack(counts) => Reply::RolledBack(
            rolled_back_from(&counts).map_err(|error| error.within("rolled_back"))?,
        ),
        ReplyKind::Edited(counts) => Reply::Edited(edited_from(counts)),
        ReplyKind::Undone(counts) => Reply::Undone(edited_from(counts)),
        ReplyKind::Expired(hosts) => Reply::Expired(hosts),
        ReplyKind::Withdrawn(Nothing {}) => Reply::Withdrawn,
        ReplyKind::Judged(verdicts) => Reply::Judged(verdicts),
        ReplyKind::Recovered(kind) => Reply::Recovered(kind_from(kind)?),
        ReplyKind::Trust(shape) => {
            Reply::Trust(trust_reply_from(shape).map_err(|error| error.within("trust"))?)
        }
    })
}

/// Numbers of hosts that an edit session changed.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct EditedShape {
    #[prost(uint32, tag = "1")]
    created: u32,
    #[prost(uint32, tag = "2")]
    updated: u32,
    #[prost(uint32, tag = "3")]
    deleted: u32,
    #[prost(uint32, tag = "4")]
    left_out: u32,
    #[prost(message, optional, tag = "60")]
    records: Option<RecordCountsShape>,
}

pub(crate) fn edited_shape(
    EditCounts {
        created,
        updated,
        deleted,
        left_out,
        records,
    }: EditCounts,
) -> EditedShape {
    EditedShape {
        created,
        updated,
        deleted,
        left_out,
        records: record_counts_shape(records),
    }
}

pub(crate) fn edited_from(
    EditedShape {
        created,
        updated,
        deleted,
        left_out,
        records,
    }: EditedShape,
) -> EditCounts {
    EditCounts {
        records: record_counts_from(records),
        created,
        updated,
        deleted,
        left_out,
    }
}

/// Results of an import, in rows.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct CountsShape {
    #[prost(uint32, tag = "1")]
    processed: u32,
    #[prost(uint32, tag = "2")]
    created: u32,
    #[prost(uint32, tag = "3")]
    updated: u32,
    #[prost(uint32, tag = "4")]
    skipped: u32,
    /// The first skipped rows, counted from 1.
    #[prost(uint32, repeated, tag = "5")]
    left_out: Vec<u32>,
    /// The number of all skipped rows.
    #[prost(uint32, tag = "6")]
    left_out_total: u32,
    /// Versions before format 7 drop it.
    #[prost(uint32, tag = "7")]
    deleted: u32,
    #[prost(message, optional, tag = "60")]
    records: Option<RecordCountsShape>,
}

pub(crate) fn counts_shape(
    ImportCounts {
        processed,
        created,
        updated,
        skipped,
        left_out: LeftOut { rows, total },
        deleted,
        records,
    }: &ImportCounts,
) -> CountsShape {
    CountsShape {
        processed: *processed,
        created: *created,
        updated: *updated,
        skipped: *skipped,
        left_out: rows.to_vec(),
        left_out_total: *total,
        deleted: *deleted,
        records: record_counts_shape(*records),
    }
}

pub(crate) fn counts_from(
    CountsShape {
        processed,
        created,
        updated,
        skipped,
        left_out,
        left_out_total: total,
        deleted,
        records,
    }: CountsShape,
) -> ImportCounts {
    let rows = left_out.into();
    ImportCounts {
        processed,
        created,
        updated,
        skipped,
        left_out: LeftOut { rows, total },
        deleted,
        records: record_counts_from(records),
    }
}
