//! Frozen bytes of the rows of the state, and of the head and tail of a snapshot.

use std::sync::Arc;

use hosts::{
    Answer, Difference, Digest, Fingerprint, FormatLevel, OldRow, Outcome, PastRow, Position,
    RequestId, RequestRow, Revision, Snapshot, Timestamp,
};
use raft_store::record::{self, PositionRow, SnapshotHead};

use super::frozen;
use super::samples::{a_host, at, id, label, snapshot, stored_membership};

#[test]
fn rows_keep_their_bytes() {
    frozen(
        "row_host",
        &a_host(),
        record::encode_host_row,
        record::decode_host_row,
    );
    let row = RequestRow {
        by: "editor:bob".parse().unwrap(),
        from: None,
        request: RequestId::parse("r-1").unwrap(),
        fingerprint: Fingerprint::from_bytes([3; 16]),
        answer: Answer {
            revision: Revision::new(41),
            outcome: Outcome::Deleted(id(2)),
        },
    };
    frozen(
        "row_request",
        &row,
        record::encode_request_row,
        record::decode_request_row,
    );
    // A later field.
    let from = Some("10.0.0.9".parse().unwrap());
    frozen(
        "row_request_from",
        &RequestRow { from, ..row },
        record::encode_request_row,
        record::decode_request_row,
    );
    frozen(
        "row_position",
        &position(),
        record::encode_position_row,
        record::decode_position_row,
    );
    let head = SnapshotHead {
        cluster: 0xC0FFEE,
        position: position(),
    };
    frozen(
        "snapshot_head",
        &head,
        record::encode_snapshot_head,
        record::decode_snapshot_head,
    );
    // Format 2.
    let named = PositionRow {
        snapshots: 2,
        ..position()
    };
    frozen(
        "row_position_snapshots",
        &named,
        record::encode_position_row,
        record::decode_position_row,
    );
    let a_snapshot = Snapshot {
        id: snapshot(7),
        name: Some(label("before the move")),
        trigger: label("manual"),
        created: Timestamp::from_millis(1_795_197_600_000),
        by: "editor:bob".parse().unwrap(),
        revision: Revision::new(42),
        hosts: 10,
    };
    frozen(
        "row_snapshot",
        &a_snapshot,
        record::encode_snapshot_row,
        record::decode_snapshot_row,
    );
    let host = a_host();
    for (name, old) in [("row_old", Some(host.clone())), ("row_old_absent", None)] {
        let row = OldRow {
            snapshot: Revision::new(42),
            id: host.id,
            host: old.map(Arc::new),
        };
        frozen(name, &row, record::encode_old_row, record::decode_old_row);
    }
    // Format 4.
    let with_history = PositionRow {
        changes: 3,
        ..position()
    };
    frozen(
        "row_position_history",
        &with_history,
        record::encode_position_row,
        record::decode_position_row,
    );
    // Format 7.
    let mut with_level = with_history;
    with_level.position.level = Some(FormatLevel {
        format: 7,
        since: Timestamp::from_millis(1_795_197_600_400),
    });
    frozen(
        "row_position_level",
        &with_level,
        record::encode_position_row,
        record::decode_position_row,
    );
    let host = Some(Arc::new(host));
    let sides = [(&host, &None), (&None, &host), (&None, &None)];
    let row = PastRow {
        revision: Revision::new(42),
        piece: 1,
        previous: Revision::new(40),
        previous_at: Timestamp::from_millis(1_795_197_500_000),
        at: Timestamp::from_millis(1_795_197_600_000),
        time: None,
        hosts: 5,
        differences: sides
            .map(|(before, after)| Difference {
                before: before.clone(),
                after: after.clone(),
            })
            .into(),
        verdicts: Vec::new(),
        moves: Vec::new(),
    };
    frozen(
        "row_past",
        &row,
        record::encode_past_row,
        record::decode_past_row,
    );
    let tail = record::SnapshotTail { rows: 2, crc: 77 };
    frozen(
        "snapshot_tail",
        &tail,
        |tail| record::encode_snapshot_tail(*tail),
        record::decode_snapshot_tail,
    );
}

fn position() -> PositionRow {
    PositionRow {
        applied: Some(at(3, 42)),
        membership: stored_membership(),
        position: Position {
            revision: Revision::new(41),
            rendered: Revision::new(39),
            rendered_with_comments: Revision::new(40),
            last_stamp: Timestamp::from_millis(1_795_197_600_456),
            level: None,
            recovery: None,
            serial_raise: 0,
        },
        digest: Digest::from_bytes([9; 32]),
        hosts: 1,
        snapshots: 0,
        changes: 0,
    }
}
