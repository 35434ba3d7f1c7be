//! Records of recoveries. All have format 12.

use hosts::{
    Answer, Change, Digest, Event, FormatLevel, LastRecovery, Outcome, Position, RecoveryKind,
    Reply, Revision, Timestamp,
};
use raft_store::raft::StoredMembership;
use raft_store::record::{self, PositionRow, Proposal};

use super::frozen;
use super::samples::change;

const LAST: LastRecovery = LastRecovery {
    revision: Revision::new(1_795_197_600_456),
    certain: Revision::new(41),
    serial: 1_796_197_600,
};

#[test]
fn the_changes_and_their_answers_keep_their_bytes() {
    let LastRecovery {
        revision,
        certain,
        serial,
    } = LAST;
    for (name, kind) in [
        ("recovered", RecoveryKind::Recover),
        ("restored", RecoveryKind::Restore),
    ] {
        let change = Change {
            events: vec![Event::Recovered { certain, serial }],
            reply: Reply::Recovered(kind),
            ..change()
        };
        assert_eq!(record::change_format(&change), 12, "{name}");
        frozen(
            &format!("proposal_cluster_{name}"),
            &Proposal::Change { term: 3, change },
            record::encode_proposal,
            record::decode_proposal,
        );
        let outcome = Outcome::Recovered { kind, certain };
        let answer = Answer { revision, outcome };
        let file = format!("answer_cluster_{name}");
        assert_eq!(record::encode_answer(&answer)[..2], [8, 12], "{name}");
        frozen(&file, &answer, record::encode_answer, record::decode_answer);
    }
}

#[test]
fn the_position_keeps_its_bytes() {
    let time = Timestamp::from_millis(LAST.revision.get());
    let row = PositionRow {
        applied: None,
        membership: StoredMembership::default(),
        position: Position {
            revision: LAST.revision,
            rendered: LAST.revision,
            rendered_with_comments: LAST.revision,
            last_stamp: time,
            serial_raise: 0,
            level: Some(FormatLevel {
                format: FormatLevel::RECOVERY,
                since: time,
            }),
            recovery: Some(LAST),
        },
        digest: Digest::from_bytes([9; 32]),
        hosts: 1,
        snapshots: 0,
        changes: 1,
    };
    assert_eq!(record::encode_position_row(&row)[..2], [8, 12]);
    frozen(
        "position_recovered",
        &row,
        record::encode_position_row,
        record::decode_position_row,
    );
}
