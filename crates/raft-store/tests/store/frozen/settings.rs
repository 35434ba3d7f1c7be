//! Frozen bytes of the destinations of alarms, the schedule of backups, and the rows of machines and routers.

use std::sync::Arc;
use std::time::Duration;

use hosts::trust::{
    BackupSchedule, Destination, Machine, MachineAddress, Router, RouterKey, RouterKind,
    RouterLogin, SecretUrl, Setting, SettingChange, SettingRejection, TrustCommand, TrustEvent,
    TrustOutcome, TrustReply, TrustRow,
};
use hosts::{
    Answer, Change, Command, Event, Outcome, Rejection, Reply, Revision, Sha256, Timestamp,
};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::change;

fn settings() -> [Setting; 2] {
    [destination(false), schedule(None)]
}

fn destination(summary: bool) -> Setting {
    Setting::Destination(Arc::new(Destination {
        name: "phone".into(),
        url: SecretUrl("https://push.example/secret".into()),
        origin: "https://push.example".into(),
        after: Duration::from_secs(120),
        is_heartbeat: true,
        summary,
        added: Timestamp::from_millis(1_795_197_600_000),
    }))
}

fn schedule(keep: Option<u32>) -> Setting {
    Setting::Schedule(Arc::new(BackupSchedule {
        by: "admin:root@attic.1".parse().unwrap(),
        directory: "/mnt/nas".into(),
        within: Duration::from_hours(48),
        keep,
    }))
}

#[test]
fn newer_settings_keep_their_bytes_and_need_format_14() {
    let machine = Machine {
        node: 7,
        name: "attic".into(),
        site: hosts::failover::Site::parse("berlin").ok(),
        checks_resolver: true,
        addresses: vec![MachineAddress {
            address: [192, 168, 1, 53].into(),
            router_id: 54.try_into().unwrap(),
            prefer: true,
            ipv6: "fd00::53".parse().ok(),
            no_upstream_check: true,
        }],
        upstream: Vec::new(),
    };
    let mut changes = vec![machine.removal()];
    for (name, setting) in [
        ("row_trust_schedule_with_keep", schedule(Some(90))),
        ("row_trust_destination_with_summary", destination(true)),
        ("row_trust_machine", Setting::Machine(machine.into())),
    ] {
        let (encode, decode) = (record::encode_trust_row, record::decode_trust_row);
        frozen(name, &TrustRow::Setting(setting.clone()), encode, decode);
        changes.push(SettingChange::Put(setting));
    }
    for one in changes {
        let command = Command::Trust(TrustCommand::Configure(one.clone()));
        assert_eq!(record::command_format(&command), 14);
        let change = Change {
            events: vec![Event::Trust(TrustEvent::Configured(one))],
            ..change()
        };
        assert_eq!(record::change_format(&change), 14);
    }
}

#[test]
fn upstream_servers_keep_their_bytes_and_need_format_16() {
    let setting = Setting::Machine(Arc::new(Machine {
        node: 7,
        name: "attic".into(),
        site: None,
        checks_resolver: true,
        addresses: Vec::new(),
        upstream: vec![[192, 168, 1, 1].into(), "fd00::1".parse().unwrap()],
    }));
    let (encode, decode) = (record::encode_trust_row, record::decode_trust_row);
    frozen(
        "row_trust_machine_with_upstream",
        &TrustRow::Setting(setting.clone()),
        encode,
        decode,
    );
    let events = vec![Event::Trust(TrustEvent::Configured(SettingChange::Put(
        setting,
    )))];
    assert_eq!(record::change_format(&Change { events, ..change() }), 16);
}

#[test]
fn settings_keep_their_bytes_and_need_format_13() {
    for (n, setting) in settings().into_iter().enumerate() {
        let (encode, decode) = (record::encode_trust_row, record::decode_trust_row);
        frozen(
            &format!("row_trust_setting_{n}"),
            &TrustRow::Setting(setting),
            encode,
            decode,
        );
    }
    let changes = settings().map(SettingChange::Put).into_iter();
    for (n, one) in changes
        .chain(["phone", ""].map(|name| SettingChange::Remove(name.into())))
        .enumerate()
    {
        let command = Command::Trust(TrustCommand::Configure(one.clone()));
        assert_eq!(record::command_format(&command), 13);
        frozen(
            &format!("command_setting_{n}"),
            &command,
            record::encode_command,
            record::decode_command,
        );
        let outcome = Outcome::Trust(TrustOutcome::Configured(one.changed()));
        let answer = Answer {
            revision: Revision::new(42),
            outcome,
        };
        frozen(
            &format!("answer_setting_{n}"),
            &answer,
            record::encode_answer,
            record::decode_answer,
        );
        let change = Change {
            reply: Reply::Trust(TrustReply::Configured(one.changed())),
            events: vec![Event::Trust(TrustEvent::Configured(one))],
            ..change()
        };
        assert_eq!(record::change_format(&change), 13);
        let proposal = Proposal::Change { term: 3, change };
        frozen(
            &format!("proposal_setting_{n}"),
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
}

#[test]
fn rejections_of_settings_and_a_new_pinned_key_keep_their_bytes() {
    let all = [
        SettingRejection::Taken("a".into()),
        SettingRejection::Unknown("b".into()),
        SettingRejection::TooMany,
    ];
    for (n, rejection) in all.into_iter().enumerate() {
        let rejection = Rejection::Trust(rejection.into());
        frozen(
            &format!("rejection_setting_{n}"),
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
    let identity = "admin:root@attic.1".parse().unwrap();
    let command = Command::Trust(TrustCommand::IssuePinnedKey {
        identity,
        key: Sha256::of("k"),
    });
    frozen(
        "command_issue_pass",
        &command,
        record::encode_command,
        record::decode_command,
    );
}

#[test]
fn routers_keep_their_bytes_and_need_format_15_or_as_access_points_18() {
    for kind in RouterKind::ALL {
        let router = Router {
            name: "gate".into(),
            address: "192.168.1.1:53".parse().unwrap(),
            kind,
            site: hosts::failover::Site::parse("berlin").ok(),
            domains: Vec::from_iter((!kind.has_receiver()).then(|| "lan".into())),
            login: kind.has_receiver().then(|| RouterLogin {
                port: 2222,
                user: "pi".into(),
                host_key: "ssh-ed25519 AAAA".into(),
                key: RouterKey([7; 64]),
                former_keys: Vec::new(),
            }),
        };
        let (removal, setting) = (router.removal(), Setting::Router(router.into()));
        let (encode, decode) = (record::encode_trust_row, record::decode_trust_row);
        let row = TrustRow::Setting(setting.clone());
        frozen(&format!("row_trust_router_{kind}"), &row, encode, decode);
        // `frozen` compares the debug output, which hides the key.
        assert_eq!(decode(&encode(&row)).unwrap(), row);
        let first = if kind == RouterKind::AccessPoint {
            18
        } else {
            15
        };
        for (one, format) in [(SettingChange::Put(setting), first), (removal, 15)] {
            let command = Command::Trust(TrustCommand::Configure(one.clone()));
            assert_eq!(record::command_format(&command), format);
            let events = vec![Event::Trust(TrustEvent::Configured(one))];
            assert_eq!(
                record::change_format(&Change { events, ..change() }),
                format
            );
        }
    }
    for (name, rejection) in [
        (
            "rejection_router_taken",
            SettingRejection::RouterTaken("gate".into()),
        ),
        (
            "rejection_too_many_routers",
            SettingRejection::TooManyRouters,
        ),
    ] {
        let rejection = Rejection::Trust(rejection.into());
        frozen(
            name,
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
}
