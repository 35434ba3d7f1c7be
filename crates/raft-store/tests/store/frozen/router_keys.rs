//! Frozen bytes of the replacement of a router's key.

use hosts::trust::{
    Router, RouterKey, RouterKeyChange, RouterKeyChanged, RouterKind, RouterLogin, Setting,
    SettingChange, TrustCommand, TrustEvent, TrustOutcome, TrustReply, TrustRow,
};
use hosts::{Answer, Change, Command, Event, Outcome, Reply, Revision};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

#[test]
fn the_replacement_of_a_key_keeps_its_bytes_and_needs_format_18() {
    let installed = Box::new(RouterKeyChange {
        router: "gate".into(),
        key: RouterKey([8; 64]),
        is_installed: true,
    });
    let changed = RouterKeyChanged {
        router: "gate".into(),
        is_installed: true,
    };

    let command = Command::Trust(TrustCommand::ChangeRouterKey(installed.clone()));
    assert_eq!(record::command_format(&command), 18);
    frozen(
        "command_router_key",
        &command,
        record::encode_command,
        record::decode_command,
    );

    let change = Change {
        events: vec![Event::Trust(TrustEvent::RouterKeyChanged(installed))],
        reply: Reply::Trust(TrustReply::RouterKey(changed.clone())),
        ..change()
    };
    assert_eq!(record::change_format(&change), 18);
    let proposal = Proposal::Change { term: 3, change };
    frozen(
        "proposal_router_key",
        &proposal,
        record::encode_proposal,
        record::decode_proposal,
    );

    let answer = Answer {
        revision: Revision::new(42),
        outcome: Outcome::Trust(TrustOutcome::RouterKey(changed)),
    };
    frozen(
        "answer_router_key",
        &answer,
        record::encode_answer,
        record::decode_answer,
    );
}

#[test]
fn a_router_with_former_keys_keeps_its_bytes_and_needs_format_18() {
    let router = Router {
        name: "gate".into(),
        address: "192.168.1.1:53".parse().unwrap(),
        kind: RouterKind::OpenWrt,
        site: None,
        domains: Vec::new(),
        login: Some(RouterLogin {
            port: 22,
            user: "root".into(),
            host_key: "ssh-ed25519 AAAA".into(),
            key: RouterKey([8; 64]),
            former_keys: vec![RouterKey([6; 64]), RouterKey([7; 64])],
        }),
    };
    let setting = Setting::Router(router.into());
    let row = TrustRow::Setting(setting.clone());
    let encode = record::encode_trust_row;
    let decode = record::decode_trust_row;
    frozen("row_trust_router_former_keys", &row, encode, decode);
    // `frozen` compares the debug output, which hides the keys.
    assert_eq!(decode(&encode(&row)).unwrap(), row);

    let put = Command::Trust(TrustCommand::Configure(SettingChange::Put(setting)));
    assert_eq!(record::command_format(&put), 18);
}
