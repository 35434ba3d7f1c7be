//! Records with the reading of the leader's clock. All need format 13.

use hosts::{PastRow, Reading, Revision, Timestamp};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

/// 200 days before the stamp of the sample.
const TIME: Timestamp = Timestamp::from_millis(1_777_917_600_456);

#[test]
fn a_change_with_a_reading_keeps_its_bytes() {
    for (name, settled) in [("settled", true), ("new", false)] {
        let mut change = change();
        change.stamp.clock = Some(Reading {
            time: TIME,
            settled,
        });
        assert_eq!(record::change_format(&change), 13, "{name}");
        let proposal = Proposal::Change { term: 3, change };
        assert_eq!(
            record::encode_proposal(&proposal)[..3],
            [1, 8, 13],
            "{name}"
        );
        frozen(
            &format!("proposal_clock_{name}"),
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
}

#[test]
fn a_row_of_the_history_with_a_time_keeps_its_bytes() {
    let at = change().stamp.at;
    let row = PastRow {
        revision: Revision::new(42),
        piece: 0,
        previous: Revision::new(40),
        previous_at: at,
        at,
        time: Some(TIME),
        hosts: 0,
        differences: Vec::new(),
        verdicts: Vec::new(),
        moves: Vec::new(),
    };
    frozen(
        "row_past_time",
        &row,
        record::encode_past_row,
        record::decode_past_row,
    );
}
