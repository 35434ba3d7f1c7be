//! Frozen bytes of log entries: proposals with their events and replies, and other payloads.

use std::sync::Arc;

use bytes::Bytes;
use hosts::{Change, DropReason, Event, Reply, Revision};
use raft_store::raft::{EncodedProposal, RaftMembership, RaftPayload};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::{
    a_host, change, counts, counts_with_left_out, edit_counts, id, label, rollback_counts,
    snapshot, tags,
};
use crate::history::membership;

#[test]
fn proposals_and_payloads_keep_their_bytes() {
    let proposals = [
        (
            "proposal_change",
            Proposal::Change {
                term: 3,
                change: change(),
            },
        ),
        (
            "proposal_part",
            Proposal::Part {
                term: 3,
                format: 1,
                id: 0xABCD,
                number: 2,
                bytes: Bytes::from_static(b"a piece"),
            },
        ),
        (
            "proposal_commit",
            Proposal::Commit {
                term: 3,
                format: 1,
                id: 0xABCD,
                parts: 3,
                digest: [5; 32],
            },
        ),
    ];
    for (name, proposal) in &proposals {
        frozen(
            name,
            proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
    // A later field: entries without it are decoded with their old meaning.
    let mut since = change();
    since.stamp.since = Some(Revision::new(39));
    let since = Proposal::Change {
        term: 3,
        change: since,
    };
    frozen(
        "proposal_since",
        &since,
        record::encode_proposal,
        record::decode_proposal,
    );
    // A tag that an older version rejects is written in a format that it does not read.
    let tagged = Event::TagsModified {
        id: id(2),
        old: tags(&[]),
        new: tags(&["source:ingress"]),
    };
    let tagged = Proposal::Change {
        term: 3,
        change: Change {
            events: vec![tagged],
            ..change()
        },
    };
    frozen(
        "proposal_tag_with_a_colon",
        &tagged,
        record::encode_proposal,
        record::decode_proposal,
    );
    let replies = [
        ("reply_added", Reply::Added(id(1))),
        ("reply_deleted", Reply::Deleted(id(1))),
        ("reply_imported", Reply::Imported(counts())),
        (
            "reply_imported_left_out",
            Reply::Imported(counts_with_left_out()),
        ),
    ];
    for (name, reply) in replies {
        let change = Change {
            reply,
            events: Vec::new(),
            ..change()
        };
        let proposal = Proposal::Change { term: 1, change };
        frozen(
            name,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
    // Format 2 adds named snapshots.
    let named = Proposal::Change {
        term: 3,
        change: Change {
            events: snapshot_events(),
            ..change()
        },
    };
    frozen(
        "proposal_snapshots",
        &named,
        record::encode_proposal,
        record::decode_proposal,
    );
    for (name, reply) in [
        (
            "reply_snapshot_created",
            Reply::SnapshotCreated(snapshot(1)),
        ),
        (
            "reply_snapshot_deleted",
            Reply::SnapshotDeleted(snapshot(1)),
        ),
        ("reply_rolled_back", Reply::RolledBack(rollback_counts())),
        // Format 3 adds edit sessions.
        ("reply_edited", Reply::Edited(edit_counts())),
        // Format 5 adds withdrawn requests.
        ("reply_withdrawn", Reply::Withdrawn),
    ] {
        let change = Change {
            reply,
            events: Vec::new(),
            ..change()
        };
        let proposal = Proposal::Change { term: 1, change };
        frozen(
            name,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
    // Format 4 adds the history of changes.
    let kept = Event::HistoryKept {
        after: Revision::new(40),
    };
    let kept = Proposal::Change {
        term: 3,
        change: Change {
            events: vec![kept, Event::HostEnabled { id: id(3) }],
            ..change()
        },
    };
    frozen(
        "proposal_history",
        &kept,
        record::encode_proposal,
        record::decode_proposal,
    );
    // Format 7 adds the level.
    let raised = Proposal::Change {
        term: 3,
        change: Change {
            events: vec![Event::FormatRaised { format: 7 }],
            ..change()
        },
    };
    frozen(
        "proposal_level",
        &raised,
        record::encode_proposal,
        record::decode_proposal,
    );
    let mut from = change();
    from.stamp.from = Some("2001:db8::9".parse().unwrap());
    let from = Proposal::Change {
        term: 3,
        change: from,
    };
    frozen(
        "proposal_from",
        &from,
        record::encode_proposal,
        record::decode_proposal,
    );
    let [_, (_, part), _] = &proposals;
    let joint = RaftMembership::new(
        vec![[1].into(), [1, 2].into()],
        std::collections::BTreeMap::from([
            (1, membership().get_node(&1).unwrap().clone()),
            (2, Default::default()),
            (3, Default::default()),
        ]),
    )
    .unwrap();
    for (name, payload) in [
        ("payload_blank", RaftPayload::Blank),
        ("payload_membership", RaftPayload::Membership(joint)),
        (
            "payload_proposal",
            RaftPayload::Normal(EncodedProposal::new(part)),
        ),
    ] {
        frozen(
            name,
            &payload,
            record::encode_payload,
            record::decode_payload,
        );
    }
}

fn snapshot_events() -> Vec<Event> {
    vec![
        Event::SnapshotDeleted {
            id: snapshot(1),
            reason: DropReason::Requested,
        },
        Event::SnapshotDeleted {
            id: snapshot(2),
            reason: DropReason::Retired,
        },
        Event::SnapshotCreated {
            id: snapshot(3),
            name: Some(label("before the move")),
            trigger: label("manual"),
        },
        Event::SnapshotCreated {
            id: snapshot(4),
            name: None,
            trigger: label("pre-rollback"),
        },
        Event::RolledBack {
            to: snapshot(5),
            base: Revision::new(40),
        },
        Event::HostRestored {
            host: Arc::new(a_host()),
        },
    ]
}
