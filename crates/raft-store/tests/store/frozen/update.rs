//! Dynamic updates and DNS keys.

use std::sync::Arc;

use hosts::dynamic_update::{
    NameSet, NameUpdate, Operation, Prerequisite, UpdateFault, UpdateRejection,
};
use hosts::trust::{KeyName, PinnedKey, TrustCommand, TrustOutcome, TrustRejection, TrustReply};
use hosts::{
    ActorName, Answer, Change, Command, HostFields, Outcome, Rejection, Reply, Revision, Sha256,
    Ttl,
};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

#[test]
fn updates_and_their_rejections_keep_their_bytes() {
    let host = HostFields::parse_record("nas.lan", "A", "10.0.0.7").unwrap();
    let text = HostFields::parse_record("*.apps.lan", "TXT", "owner").unwrap();
    let set = NameSet::of(&text.hostname, &text.data);
    let all = NameSet {
        name: host.name(),
        kind: None,
    };
    let update = Command::UpdateNames(NameUpdate {
        prerequisites: vec![
            Prerequisite::Exists(set.clone()),
            Prerequisite::Absent(all.clone()),
            Prerequisite::Has(text.hostname.clone(), text.data.clone()),
        ],
        operations: vec![
            Operation::DeleteSet(all),
            Operation::Delete(text.hostname, text.data),
            Operation::Add(host.hostname, host.data, Ttl::new(300).unwrap()),
        ],
    });
    let (encode, decode) = (record::encode_command, record::decode_command);
    frozen("command_update_names", &update, encode, decode);
    assert_eq!(record::command_format(&update), 11);
    for (name, fault) in [
        ("name_in_use", UpdateFault::NameInUse),
        ("name_not_in_use", UpdateFault::NameNotInUse),
        ("set_exists", UpdateFault::SetExists),
        ("set_differs", UpdateFault::SetDiffers),
        ("outside_domain", UpdateFault::OutsideDomain),
        ("not_owned", UpdateFault::NotOwned),
    ] {
        let file = format!("rejection_update_{name}");
        let name = set.name.clone();
        let rejection = Rejection::Update(UpdateRejection { name, fault });
        frozen(
            &file,
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }

    let followed = Rejection::Followed(hosts::FollowedRejection {
        name: set.name.clone(),
        machine: "gw".to_owned(),
        is_router: true,
        advice: Box::default(),
    });
    let (encode, decode) = (record::encode_rejection, record::decode_rejection);
    frozen("rejection_followed", &followed, encode, decode);
}

#[test]
fn a_move_and_its_question_keep_their_bytes_and_need_no_format() {
    let host = HostFields::parse_record("nas.lan", "A", "10.0.0.7").unwrap();
    let name = host.name();
    let import = Arc::new(Command::Edits(vec![hosts::HostEdit::Add(host)]));
    let since = Revision::new(7);
    let edit = Command::IfUnchanged { since, import };
    let moving = Command::Moving(Arc::new(edit.clone()));
    frozen(
        "command_moving",
        &moving,
        record::encode_command,
        record::decode_command,
    );
    assert_eq!(
        record::command_format(&moving),
        record::command_format(&edit)
    );
    let no_edit = record::encode_command(&Command::Moving(Arc::new(Command::Expire)));
    assert!(record::decode_command(&no_edit).is_err());

    let asked = Rejection::Followed(hosts::FollowedRejection {
        name,
        machine: "attic".to_owned(),
        is_router: false,
        advice: Box::new(hosts::MoveAdvice::Ask("Move it?".to_owned())),
    });
    frozen(
        "rejection_movable",
        &asked,
        record::encode_rejection,
        record::decode_rejection,
    );
}

#[test]
fn the_records_of_a_new_key_keep_their_bytes() {
    let (name, salt): (KeyName, _) = ("k8s.lan".parse().unwrap(), Sha256::from_bytes([7; 32]));
    let identity = name.identity();
    let issue = Command::Trust(TrustCommand::IssueKey { name, salt });
    frozen(
        "command_trust_issue_key",
        &issue,
        record::encode_command,
        record::decode_command,
    );
    assert_eq!(record::command_format(&issue), 11);

    let change = Change {
        reply: Reply::Trust(TrustReply::KeyIssued(identity.clone())),
        events: Vec::new(),
        ..change()
    };
    assert_eq!(record::change_format(&change), 11);
    let proposal = Proposal::Change { term: 3, change };
    frozen(
        "reply_trust_key_issued",
        &proposal,
        record::encode_proposal,
        record::decode_proposal,
    );

    let pinned_key = PinnedKey {
        identity,
        key: Some(salt),
        ends: None,
    };
    let answer = Answer {
        revision: Revision::new(42),
        outcome: Outcome::Trust(TrustOutcome::KeyIssued(Arc::new(pinned_key))),
    };
    frozen(
        "answer_trust_key_issued",
        &answer,
        record::encode_answer,
        record::decode_answer,
    );

    let name = ActorName::parse("tsig.k8s.lan").unwrap();
    let reserved = Rejection::Trust(TrustRejection::ReservedName { name });
    frozen(
        "rejection_trust_reserved_name",
        &reserved,
        record::encode_rejection,
        record::decode_rejection,
    );
}
