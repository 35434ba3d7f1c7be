//! Commands that a leader of version 0.10.0 rejects, and their rejections.

use std::sync::Arc;

use hosts::failover::{ExpectedList, FailoverCommand, FailoverRejection, ListVersion, Site};
use hosts::trust::{LoginAction, LoginCommand, LoginKind, LoginRejection, TrustCommand};
use hosts::{
    Command, HostEdit, HostFields, Hostname, Lifetime, Rejection, Revision, Role, SnapshotId,
};
use raft_store::record;

use super::frozen;

fn db() -> Hostname {
    Hostname::parse("db.lan").unwrap()
}

#[test]
fn conditional_commands_keep_their_bytes() {
    let site = Site::parse("berlin").ok();
    let delete_if = |expected| Command::FailoverIf {
        command: FailoverCommand::Delete {
            name: db(),
            site: site.clone(),
        },
        sites: Vec::from_iter(site.clone()),
        expected,
    };
    let return_list = FailoverCommand::ReturnList {
        name: db(),
        site: site.clone(),
    };
    let roll_back = Command::IfUnchanged {
        since: Revision::new(41),
        import: Arc::new(Command::RollBack {
            to: SnapshotId::from_u128(7),
        }),
    };
    let replace_role = TrustCommand::Login(LoginCommand {
        name: "bob".parse().unwrap(),
        action: LoginAction::ReplaceRole {
            kind: LoginKind::Token,
            old: Role::Editor,
            new: Role::Viewer,
        },
    });
    let add_expiring = HostEdit::AddExpiring {
        host: HostFields::parse_record("nas.lan", "A", "10.0.0.7").unwrap(),
        lifetime: Lifetime::from_seconds(60).unwrap(),
    };
    for (name, command) in [
        ("failover_if_absent", delete_if(ExpectedList::Absent)),
        (
            "failover_if_version",
            delete_if(ExpectedList::Version(ListVersion(0))),
        ),
        ("failover_return_list", Command::Failover(return_list)),
        ("roll_back_if_unchanged", roll_back),
        ("replace_role", Command::Trust(replace_role)),
        ("edits_add_expiring", Command::Edits(vec![add_expiring])),
    ] {
        frozen(
            &format!("command_{name}"),
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn their_rejections_keep_their_bytes() {
    let role_changed = LoginRejection::RoleChanged("bob".parse().unwrap());
    for (name, rejection) in [
        ("role_changed", Rejection::Trust(role_changed.into())),
        (
            "failover_list_changed",
            FailoverRejection::ListChanged { name: db() }.into(),
        ),
        (
            "failover_list_exists",
            FailoverRejection::ListExists { name: db() }.into(),
        ),
        (
            "failover_other_site_returns",
            FailoverRejection::OtherSiteReturns { name: db() }.into(),
        ),
    ] {
        frozen(
            &format!("rejection_{name}"),
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
}
