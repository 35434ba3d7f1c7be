//! Records of undos and expiries. All have format 11.

use hosts::{
    Answer, Change, Command, ExpiryRejection, Lifetime, Outcome, Rejection, Reply, Revision,
    UndoRejection,
};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::{change, edit_counts, facts, name};

const UNDONE: Revision = Revision::new(41);

/// The first field of a record with this format.
const FORMAT_11: [u8; 2] = [8, 11];

#[test]
fn the_commands_keep_their_bytes() {
    let add = Command::AddExpiring {
        host: facts(),
        lifetime: Lifetime::from_seconds(7200).unwrap(),
    };
    let undo = Command::Undo {
        revision: UNDONE,
        partial: true,
    };
    for (name, command) in [
        ("command_add_expiring", add),
        ("command_expire", Command::Expire),
        ("command_undo", undo),
    ] {
        assert_eq!(record::encode_command(&command)[..2], FORMAT_11, "{name}");
        frozen(
            name,
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn the_changes_and_their_answers_keep_their_bytes() {
    let counts = edit_counts();
    for (name, reply, outcome) in [
        ("undone", Reply::Undone(counts), Outcome::Undone(counts)),
        ("expired", Reply::Expired(3), Outcome::Expired(3)),
    ] {
        let change = Change { reply, ..change() };
        assert_eq!(record::change_format(&change), 11, "{name}");
        let (file, proposal) = (
            format!("proposal_{name}"),
            Proposal::Change { term: 3, change },
        );
        frozen(
            &file,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );

        let revision = Revision::new(42);
        let (file, answer) = (format!("answer_{name}"), Answer { revision, outcome });
        assert_eq!(record::encode_answer(&answer)[..2], FORMAT_11, "{name}");
        frozen(&file, &answer, record::encode_answer, record::decode_answer);
    }
}

#[test]
fn the_rejections_keep_their_bytes() {
    let conflict = UndoRejection::Conflict {
        revision: UNDONE,
        shown: vec!["nas.lan".parse().unwrap(), "*.apps.lan".parse().unwrap()],
        total: 12,
    };
    let all: [(_, Rejection); 7] = [
        ("undo_not_found", UndoRejection::NotFound(UNDONE).into()),
        ("undo_no_hosts", UndoRejection::NoHosts(UNDONE).into()),
        ("undo_verdict", UndoRejection::Verdict(UNDONE).into()),
        ("undo_too_large", UndoRejection::TooLarge(UNDONE).into()),
        ("undo_conflict", conflict.into()),
        ("expiry_no_clock", ExpiryRejection::NoClock.into()),
        (
            "expiry_policy",
            ExpiryRejection::Policy(name("db.lan")).into(),
        ),
    ];
    for (name, rejection) in all {
        let file = format!("rejection_{name}");
        assert_eq!(
            record::encode_rejection(&rejection)[..2],
            FORMAT_11,
            "{name}"
        );
        frozen(
            &file,
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
}
