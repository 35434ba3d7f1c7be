//! Replies: what a change returns to its caller.

use hosts::{EditCounts, ImportCounts, LeftOut, Reply};

use super::dns::RecordCountsShape;
use super::failover::RejoinShape;
use super::snapshot::RolledBackShape;
use super::stored::{Stored, load};
use super::trust::TrustReplyShape;
use super::wire::FieldError;

oneof! {
    ReplyShape { kind: ReplyKind } for Reply {
        1 Added(_) as "added": bytes,
        2 Updated(_) as "updated": bytes,
        3 Deleted(_) as "deleted": bytes,
        4 Imported(_): message(CountsShape),
        16 SnapshotCreated(_) as "snapshot_created": bytes,
        17 SnapshotDeleted(_) as "snapshot_deleted": bytes,
        18 RolledBack(_) as "rolled_back": message(RolledBackShape),
        19 Edited(_): message(EditedShape),
        20 Withdrawn,
        21 Trust(_) as "trust": message(TrustReplyShape),
        22 Judged(_): uint32,
        23 Rejoined(_) as "rejoined": message(RejoinShape),
        95 Undone(_): message(EditedShape),
        96 Expired(_): uint32,
        110 Recovered(_) as "recovered": uint32,
    }
}

message! {
    /// Numbers of hosts that an edit session changed.
    EditedShape for EditCounts {
        1 created: uint32,
        2 updated: uint32,
        3 deleted: uint32,
        4 left_out: uint32,
        60 records: optional message(RecordCountsShape),
    }
}

message! {
    /// Results of an import, in rows.
    CountsShape {
        1 processed: uint32,
        2 created: uint32,
        3 updated: uint32,
        4 skipped: uint32,
        // The first skipped rows, counted from 1.
        5 left_out: repeated uint32,
        // The number of all skipped rows.
        6 left_out_total: uint32,
        // Versions before format 7 drop it.
        7 deleted: uint32,
        60 records: optional message(RecordCountsShape),
    }
}

impl Stored<CountsShape> for ImportCounts {
    fn store(&self) -> CountsShape {
        let Self {
            processed,
            created,
            updated,
            skipped,
            left_out: LeftOut { rows, total },
            deleted,
            records,
        } = self;
        CountsShape {
            processed: *processed,
            created: *created,
            updated: *updated,
            skipped: *skipped,
            left_out: rows.to_vec(),
            left_out_total: *total,
            deleted: *deleted,
            records: records.store(),
        }
    }

    fn load(field: &'static str, wire: CountsShape) -> Result<Self, FieldError> {
        let CountsShape {
            processed,
            created,
            updated,
            skipped,
            left_out,
            left_out_total: total,
            deleted,
            records,
        } = wire;
        let rows = left_out.into();
        Ok(Self {
            processed,
            created,
            updated,
            skipped,
            left_out: LeftOut { rows, total },
            deleted,
            records: load(field, records)?,
        })
    }
}
