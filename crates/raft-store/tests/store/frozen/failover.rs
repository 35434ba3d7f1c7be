//! Records with policies and verdicts.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hosts::failover::{
    Check, Failover, FailoverCommand, FailoverLimit, FailoverRejection, Fault, Judgement, Mode,
    Move, Observation, Opinion, OwnVerdicts, Policy, Rejoin, SetFailover, Site, StickyPool, Target,
    Timing, Verdict,
};
use hosts::{
    Answer, Change, Command, ConflictMode, DeleteReason, Event, Host, HostFields, HostPatch,
    ImportRow, Outcome, PastRow, PolicyParts, Rejection, Reply, Revision, Timestamp, hex,
};
use raft_store::record::{self, Proposal};

use super::samples::{a_host, change, facts, id, name, v4, v6};
use super::{frozen, frozen_bytes};
use crate::history::History;

const TIME: Timestamp = Timestamp::from_millis(1_795_197_600_000);

fn berlin() -> Option<Site> {
    Some("berlin".parse().unwrap())
}

fn check(probe: &str) -> Option<Check> {
    Some(Check {
        probe: probe.parse().unwrap(),
        timing: Timing::from_millis(Some(500), Some(200)).unwrap(),
    })
}

fn policy(probe: &str, mode: Mode) -> Option<Arc<Policy>> {
    let failover = Failover {
        priority: 2,
        check: check(probe),
        drained: mode == Mode::Elected,
        mode,
        lists: [].into(),
    };
    Policy::new(berlin(), Some(failover))
}

fn host() -> Arc<Host> {
    let mut host = a_host();
    host.fields.policy = policy("https:8443/health?full", Mode::Stay { since: TIME });
    Arc::new(host)
}

fn target() -> Target {
    host().target().unwrap()
}

fn verdict() -> Verdict {
    Verdict {
        target: target(),
        fault: Some(Fault::Status),
        since: TIME,
        up_since: Timestamp::from_millis(1_795_197_500_000),
        falls: 3,
    }
}

/// A judgement with every opinion and every fault of format 10.
fn judgement() -> Judgement {
    let faults = Fault::ALL.into_iter().filter(|it| *it != Fault::Content);
    let others = [
        Opinion::Up,
        Opinion::NeverUp(Fault::Timeout),
        Opinion::NotAllowed,
    ];
    let opinions = faults.map(Opinion::Down).chain(others);
    let observations = opinions.enumerate().map(|(n, opinion)| Observation {
        observer: format!("n{n}"),
        opinion,
    });
    Judgement {
        target: target(),
        fault: None,
        observations: observations.collect(),
    }
}

/// Checks that a versioned record has format 10: its first field, `start` bytes from its beginning.
#[track_caller]
fn assert_new_format(name: &str, bytes: &Bytes, start: usize) {
    assert_eq!(bytes[start..start + 2], [8, 10], "{name}");
}

#[test]
fn rows_with_policies_and_verdicts_keep_their_bytes() {
    frozen(
        "row_host_policy",
        &*host(),
        record::encode_host_row,
        record::decode_host_row,
    );
    frozen(
        "row_verdict",
        &verdict(),
        record::encode_verdict_row,
        record::decode_verdict_row,
    );
    let row = PastRow {
        revision: Revision::new(42),
        piece: 1,
        previous: Revision::new(40),
        previous_at: TIME,
        time: None,
        at: TIME,
        hosts: 0,
        differences: Vec::new(),
        verdicts: vec![judgement()],
        moves: vec![Move {
            name: name("db.lan"),
            site: berlin(),
            before: vec![v4("10.0.0.7"), v6("fd00::7")],
            after: vec![v4("10.0.0.8")],
        }],
    };
    frozen(
        "row_past_failover",
        &row,
        record::encode_past_row,
        record::decode_past_row,
    );
    // The state store has it in the key of the row.
    assert_eq!(
        hex(target().key().as_bytes()),
        "49468246632bc5cbbf256844ffc07fba"
    );
}

#[test]
fn every_change_with_a_policy_or_a_verdict_has_the_new_format() {
    let created = Event::HostCreated {
        id: id(7),
        fields: HostFields {
            policy: Policy::new(berlin(), None),
            ..facts()
        },
    };
    let changed = Event::PolicyChanged {
        id: id(7),
        old: policy("tcp:5432", Mode::Failback),
        new: policy("http:8008/primary", Mode::Elected),
    };
    let removed = Event::PolicyChanged {
        id: id(7),
        old: Policy::new(berlin(), None),
        new: None,
    };
    let deleted = Event::HostDeleted {
        id: host().id,
        reason: DeleteReason::Requested,
        old: host(),
    };
    let judged = Event::Judged {
        judgement: Box::new(judgement()),
        old: Some(Arc::new(verdict())),
    };
    for (name, event, reply) in [
        ("policy_created", created, change().reply),
        ("policy_changed", changed, change().reply),
        ("policy_removed", removed, change().reply),
        ("policy_deleted", deleted, change().reply),
        (
            "policy_restored",
            Event::HostRestored { host: host() },
            change().reply,
        ),
        ("judged", judged, Reply::Judged(1)),
    ] {
        let events = vec![event];
        let change = Change {
            events,
            reply,
            ..change()
        };
        assert_eq!(record::change_format(&change), 10, "{name}");
        let proposal = Proposal::Change { term: 3, change };
        let name = format!("proposal_{name}");
        assert_new_format(&name, &record::encode_proposal(&proposal), 1);
        frozen(
            &name,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
}

#[test]
fn every_command_with_a_policy_has_the_new_format() {
    let (name, address) = (name("db.lan"), v4("10.0.0.7"));
    let pools = vec![vec![address, v6("fd00::7")], vec![v4("10.0.0.8")]];
    let set = SetFailover::new(
        name.clone(),
        berlin(),
        pools,
        check("tcp:5432"),
        Mode::Elected,
    );
    let update = |site| Command::UpdateHost {
        id: id(7),
        patch: HostPatch {
            site: Some(site),
            ..HostPatch::default()
        },
        expected: None,
    };
    let import = |row| Command::ImportHosts {
        rows: vec![facts().into(), row],
        mode: ConflictMode::Replace,
        delete_all: false,
        records: None,
    };
    let clearing = ImportRow {
        cleared: PolicyParts {
            site: false,
            failover: true,
            lists: false,
        },
        ..facts().into()
    };
    let delete = FailoverCommand::Delete {
        name: name.clone(),
        site: berlin(),
    };
    for (name, command) in [
        (
            "failover_set",
            Command::Failover(FailoverCommand::Set(set.unwrap())),
        ),
        ("failover_delete", Command::Failover(delete)),
        (
            "failover_drain",
            Command::Failover(FailoverCommand::Drain { address }),
        ),
        (
            "failover_resume",
            Command::Failover(FailoverCommand::Resume { address }),
        ),
        (
            "failover_return",
            Command::Failover(FailoverCommand::Return { name }),
        ),
        ("judge", Command::Judge(vec![judgement()])),
        ("add_policy", Command::AddHost(host().fields.clone())),
        ("update_site", update(berlin())),
        ("update_no_site", update(None)),
        ("import_policy", import(host().fields.clone().into())),
        ("import_cleared", import(clearing)),
    ] {
        let name = format!("command_{name}");
        assert_new_format(&name, &record::encode_command(&command), 0);
        frozen(
            &name,
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn every_answer_with_a_policy_has_the_new_format() {
    for (name, outcome) in [
        ("answer_added_policy", Outcome::Added(host())),
        ("answer_updated_policy", Outcome::Updated(host())),
        ("answer_judged", Outcome::Judged(2)),
    ] {
        let revision = Revision::new(42);
        let answer = Answer { revision, outcome };
        assert_new_format(name, &record::encode_answer(&answer), 0);
        frozen(name, &answer, record::encode_answer, record::decode_answer);
    }
}

#[test]
fn rejections_about_failover_keep_their_bytes() {
    use FailoverRejection as Is;
    let (db, other, address) = (|| name("db.lan"), || name("nas1.lan"), v4("10.0.0.7"));
    for (name, rejection) in [
        ("unknown_name", Is::UnknownName { name: db() }),
        ("unknown_machine", Is::UnknownMachine { name: db() }),
        (
            "address_not_listed",
            Is::NotListed {
                name: db(),
                machine: "10.0.0.7".parse().unwrap(),
            },
        ),
        (
            "machine_not_listed",
            Is::NotListed {
                name: db(),
                machine: "nas1.lan".parse().unwrap(),
            },
        ),
        ("unknown_address", Is::UnknownAddress { address }),
        (
            "other_address",
            Is::OtherAddress {
                name: db(),
                address,
            },
        ),
        (
            "other_site",
            Is::OtherSite {
                name: db(),
                address,
            },
        ),
        (
            "alias",
            Is::Alias {
                name: db(),
                address,
                hostname: other(),
            },
        ),
        (
            "different_aliases",
            Is::DifferentAliases {
                name: db(),
                address,
                alias: other(),
            },
        ),
        (
            "last_address",
            Is::LastAddress {
                name: db(),
                address,
            },
        ),
        ("invalid_target", Is::InvalidTarget { address }),
        ("needs_admin", Is::NeedsAdmin { address }),
        ("needs_node", Is::NeedsNode),
        ("outdated", Is::Outdated { address }),
        ("too_many_addresses", Is::TooManyAddresses { name: db() }),
        ("too_many_hosts", Is::Limit(FailoverLimit::Hosts)),
        ("too_many_targets", Is::Limit(FailoverLimit::Targets)),
        ("too_many_probes", Is::Limit(FailoverLimit::Probes)),
    ] {
        let (name, rejection) = (
            format!("rejection_failover_{name}"),
            Rejection::from(rejection),
        );
        assert_new_format(&name, &record::encode_rejection(&rejection), 0);
        frozen(
            &name,
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
}

#[test]
fn a_state_with_policies_verdicts_and_moves_keeps_its_digest() {
    let mut history = History::new();
    history.failover(1);
    let digest = Bytes::copy_from_slice(history.model.digest().as_bytes());
    frozen_bytes("digest_failover", &digest);
}

#[test]
fn lists_sticky_pools_and_autonomous_names_have_format_13_and_keep_their_bytes() {
    let in_lists = Failover {
        lists: [("paris".parse().unwrap(), 1)].into(),
        ..policy("tcp:443", Mode::Failback)
            .unwrap()
            .failover
            .clone()
            .unwrap()
    };
    let changed = |new| Event::PolicyChanged {
        id: id(7),
        old: None,
        new,
    };
    let rejoin = Rejoin {
        node: "b1".into(),
        moves: 3,
        duration: Duration::from_mins(14),
    };
    for (name, event, reply) in [
        (
            "lists",
            changed(Policy::new(berlin(), Some(in_lists))),
            change().reply,
        ),
        (
            "autonomous",
            changed(policy("tcp:443", Mode::Autonomous)),
            change().reply,
        ),
        (
            "hold_released",
            Event::StickyPoolReleased {
                name: name("db.lan"),
            },
            change().reply,
        ),
        (
            "rejoined",
            Event::SerialRaised { by: 4 },
            Reply::Rejoined(rejoin.clone()),
        ),
    ] {
        let change = Change {
            events: vec![event],
            reply,
            ..change()
        };
        assert_eq!(record::change_format(&change), 13, "{name}");
        let (name, proposal) = (
            format!("proposal_{name}"),
            Proposal::Change { term: 3, change },
        );
        frozen(
            &name,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
    let pool = vec![vec![v4("10.0.0.7"), v6("fd00::7")]];
    let stays = SetFailover::new(name("db.lan"), None, pool, None, Mode::STAY).unwrap();
    for (name, command) in [
        (
            "command_stay_with_pool",
            Command::Failover(FailoverCommand::Set(stays)),
        ),
        ("command_rejoin", Command::Rejoin(rejoin.clone())),
    ] {
        assert_eq!(record::command_format(&command), 13, "{name}");
        frozen(
            name,
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
    let answer = Answer {
        revision: Revision::new(42),
        outcome: Outcome::Rejoined(rejoin),
    };
    frozen(
        "answer_rejoined",
        &answer,
        record::encode_answer,
        record::decode_answer,
    );
    let several = FailoverRejection::SeveralLists {
        name: name("db.lan"),
        address: v4("10.0.0.7"),
    };
    for (name, rejection) in [
        ("rejection_failover_several_lists", several),
        (
            "rejection_failover_too_many_lists",
            FailoverRejection::Limit(FailoverLimit::Lists),
        ),
    ] {
        frozen(
            name,
            &rejection.into(),
            record::encode_rejection,
            record::decode_rejection,
        );
    }
    let sticky_pool = StickyPool {
        name: name("db.lan"),
        site: berlin(),
        hosts: vec![id(7), id(8)],
        lost: Vec::new(),
        lost_at: Timestamp::default(),
    };
    frozen(
        "row_hold",
        &sticky_pool,
        record::encode_sticky_pool_row,
        record::decode_sticky_pool_row,
    );
    frozen_bytes(
        "key_of_hold",
        &Bytes::copy_from_slice(sticky_pool.key().as_bytes()),
    );
    let own = OwnVerdicts {
        node: 3,
        name: "b1".into(),
        site: berlin(),
        since: TIME,
        verdicts: vec![Arc::new(verdict())],
        offset: 2,
        request: hosts::RequestId::parse("rejoin-1").unwrap(),
    };
    frozen(
        "own_verdicts",
        &own,
        record::encode_own_verdicts,
        record::decode_own_verdicts,
    );
    let bytes = record::encode_own_verdicts(&own);
    for end in 0..bytes.len() {
        assert!(
            record::decode_own_verdicts(&bytes.slice(..end)).is_err(),
            "{end}"
        );
    }
}

#[test]
fn lost_hosts_and_sites_without_a_node_have_format_14() {
    let sticky_pool = StickyPool {
        name: name("db.lan"),
        site: None,
        hosts: vec![id(7)],
        lost: vec![id(8), id(9)],
        lost_at: TIME,
    };
    frozen(
        "row_hold_lost",
        &sticky_pool,
        record::encode_sticky_pool_row,
        record::decode_sticky_pool_row,
    );
    let command = Command::FailoverWithout {
        command: FailoverCommand::Drain {
            address: target().address,
        },
        sites: Vec::from_iter(berlin()),
        waiting: Vec::new(),
    };
    assert_eq!(record::encode_command(&command)[..2], [8, 14]);
    frozen(
        "command_failover_without",
        &command,
        record::encode_command,
        record::decode_command,
    );
}

#[test]
fn commands_about_machines_keep_their_bytes() {
    let machines = || Vec::from(["fd00::7", "db1.lan"].map(|it| it.parse().unwrap()));
    for (name, command) in [
        (
            "command_failover_drain_all",
            FailoverCommand::drain(machines()),
        ),
        (
            "command_failover_resume_all",
            FailoverCommand::resume(machines()),
        ),
        (
            "command_failover_drain_name",
            FailoverCommand::drain(machines()).limited_to(Some(name("db.lan"))),
        ),
        (
            "command_failover_resume_name",
            FailoverCommand::resume(machines()).limited_to(Some(name("db.lan"))),
        ),
    ] {
        frozen(
            name,
            &Command::Failover(command),
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn the_options_of_checks_have_format_14_and_keep_their_bytes() {
    let plain = check("https:443/").unwrap();
    let probe = plain
        .probe
        .with_options(["200-299,401", "is up", "app.lan", ""])
        .unwrap();
    let timing = plain
        .timing
        .with_down_after(Duration::from_secs(5))
        .unwrap();
    for (kind, check) in [
        (
            "http_options",
            Check {
                probe,
                ..plain.clone()
            },
        ),
        ("down_after", Check { timing, ..plain }),
    ] {
        let mut host = (*host()).clone();
        let failover = Failover {
            check: Some(check.clone()),
            ..host.failover().unwrap().clone()
        };
        host.fields.policy = Policy::new(None, Some(failover));
        let pools = vec![vec![v4("10.0.0.7")]];
        let set = SetFailover::new(name("db.lan"), None, pools, Some(check), Mode::Autonomous);
        let set = Command::Failover(FailoverCommand::Set(
            set.unwrap().keeping(hosts::Absent(u16::MAX)),
        ));
        let import = Command::ImportHosts {
            rows: vec![host.fields.clone().into()],
            mode: ConflictMode::Replace,
            delete_all: false,
            records: None,
        };
        let change = Change {
            events: vec![Event::HostCreated {
                id: id(7),
                fields: host.fields.clone(),
            }],
            ..change()
        };
        let formats = [&set, &import].map(record::command_format);
        assert_eq!(
            (formats, record::change_format(&change)),
            ([14, 14], 14),
            "{kind}"
        );
        frozen(
            &format!("command_{kind}"),
            &set,
            record::encode_command,
            record::decode_command,
        );
        let verdict = Verdict {
            target: host.target().unwrap(),
            fault: Some(Fault::Content),
            ..verdict()
        };
        frozen(
            &format!("row_verdict_{kind}"),
            &verdict,
            record::encode_verdict_row,
            record::decode_verdict_row,
        );
    }
}

#[test]
fn a_drain_with_waiting_targets_keeps_its_bytes_and_needs_format_16() {
    let command = Command::FailoverWithout {
        command: FailoverCommand::Drain {
            address: target().address,
        },
        sites: Vec::new(),
        waiting: vec![target()],
    };
    assert_eq!(record::command_format(&command), 16);
    frozen(
        "command_drain_with_waiting",
        &command,
        record::encode_command,
        record::decode_command,
    );
}

#[test]
fn the_texts_of_a_tcp_check_have_format_18_and_keep_their_bytes() {
    let mut check = check("tcp:6379").unwrap();
    check.probe = check
        .probe
        .with_options(["", "master", "", r"ROLE\r\n"])
        .unwrap();
    let mut fields = host().fields.clone();
    let failover = Failover {
        check: Some(check.clone()),
        ..fields.failover().unwrap().clone()
    };
    fields.policy = Policy::new(None, Some(failover));
    let pools = vec![vec![v4("10.0.0.7")]];
    let set = SetFailover::new(name("db.lan"), None, pools, Some(check), Mode::Elected);
    let set = Command::Failover(FailoverCommand::Set(set.unwrap()));
    let change = Change {
        events: vec![Event::HostCreated { id: id(7), fields }],
        ..change()
    };
    assert_eq!(
        [record::command_format(&set), record::change_format(&change)],
        [18, 18]
    );
    frozen(
        "command_tcp_texts",
        &set,
        record::encode_command,
        record::decode_command,
    );
}
