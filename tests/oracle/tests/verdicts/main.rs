//! The oracle detects each kind of violation, and accepts correct histories.

mod change_stream;
mod edit_sessions;
mod imports;
mod log_entries;
mod rejections;
mod snapshots;
mod test_history;
mod watch_stream;

use std::time::Duration;

use hosts::{Command, ConflictMode, HostFields, HostPatch, HostRef};
use oracle::{
    CallKind, Effect, HostView, ReadTarget, Reason, Response, Violation, check_linearizability,
};
use test_history::{TestHistory, acknowledged, host, read_all, seen};

const SEARCH_TIME: Duration = Duration::from_secs(20);

fn add(request: &str, name: &str, address: &str) -> CallKind {
    CallKind::Add {
        request: request.to_owned(),
        host: host(name, address),
    }
}

fn update(request: &str, id: &HostView, address: &str) -> (Command, CallKind) {
    let patch = HostPatch {
        address: Some(address.parse().unwrap()),
        ..HostPatch::default()
    };
    let id = id.id.parse().unwrap();
    let command = Command::UpdateHost {
        id,
        patch: patch.clone(),
        expected: None,
    };
    let call_kind = CallKind::Update {
        request: request.to_owned(),
        host: HostRef::Id(id),
        patch,
        expected: None,
    };
    (command, call_kind)
}

fn delete(request: &str, host: &HostView) -> (Command, CallKind) {
    let id = host.id.parse().unwrap();
    let call_kind = CallKind::Delete {
        request: request.to_owned(),
        host: HostRef::Id(id),
        expected: None,
    };
    (Command::DeleteHost { id, expected: None }, call_kind)
}

fn import(request: &str, rows: Vec<HostFields>, mode: ConflictMode) -> (Command, CallKind) {
    let call_kind = CallKind::Import {
        request: request.to_owned(),
        rows: rows.iter().cloned().map(Into::into).collect(),
        mode,
    };
    (Command::import(rows, mode), call_kind)
}

#[test]
fn a_correct_history_is_accepted_by_both_checks() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    test.add("r2", "tv.lan", "10.0.0.2");
    test.read();
    let (command, call_kind) = update("r3", &nas, "10.0.0.9");
    let answer = test.commit("r3", &command);
    test.record(call_kind.clone(), Response::Unknown);
    // The retry gets the first answer, although another change came between.
    test.add("r4", "pi.lan", "10.0.0.4");
    test.record(call_kind, acknowledged(&answer));
    test.record(
        add("r5", "pi.lan", "10.0.0.4"),
        Response::Rejected(Reason::Duplicate),
    );
    let (command, call_kind) = delete("r6", &nas);
    let answer = test.commit("r6", &command);
    test.record(call_kind, acknowledged(&answer));
    let (_, call_kind) = delete("r7", &nas);
    test.record(call_kind, Response::Rejected(Reason::NotFound));
    test.record(add("r8", "x.lan", "10.0.0.8"), Response::Refused);
    test.record(add("r9", "y.lan", "10.0.0.8"), Response::Unknown);
    test.read();

    let summary = test.check().unwrap();
    assert_eq!(summary.operations, 12);
    assert_eq!((summary.acknowledged, summary.reads), (5, 2));
    assert_eq!((summary.rejected, summary.refused), (2, 1));
    assert_eq!((summary.unknown, summary.unknown_done), (2, 1));

    let report = check_linearizability(&test.history, &test.replay(), SEARCH_TIME);
    assert_eq!((report.names, &report.illegal[..]), (3, &[][..]));
    assert!(report.undecided.is_empty() && report.operations > 9);
}

#[test]
fn an_acknowledged_change_that_is_not_in_the_log_is_lost() {
    let mut test = TestHistory::default();
    test.add("r1", "nas.lan", "10.0.0.1");
    let lost = test.add("r2", "tv.lan", "10.0.0.2");
    test.entries.pop();
    let found = test.check().unwrap_err();
    let request = "r2".to_owned();
    let revision = lost.version;
    assert!(
        found.contains(&Violation::Lost { request, revision }),
        "{found:?}"
    );
}

#[test]
fn a_request_that_was_accepted_twice_is_detected() {
    let mut test = TestHistory::default();
    test.add("r1", "nas.lan", "10.0.0.1");
    // Another caller with the same request id, which the table of requests does not detect.
    let command = Command::AddHost(host("tv.lan", "10.0.0.2"));
    let mut other = TestHistory::default();
    other.commit("r0", &Command::AddHost(host("a.lan", "10.0.0.3")));
    other.commit("r1", &command);
    let mut entry = other.entries.pop().unwrap();
    let decoded = raft_store::record::decode_proposal(&entry.payload).unwrap();
    let raft_store::record::Proposal::Change { term, mut change } = decoded else {
        panic!("a change");
    };
    change.stamp.by = "editor:bob".parse().unwrap();
    entry.payload =
        raft_store::record::encode_proposal(&raft_store::record::Proposal::Change { term, change });
    test.entries.push(entry);
    assert_eq!(
        test.violation(),
        Violation::Twice {
            request: "r1".to_owned(),
            revisions: vec![1, 2]
        }
    );
}

#[test]
fn a_refused_change_in_the_log_is_detected() {
    let mut test = TestHistory::default();
    test.commit("r1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    test.record(add("r1", "nas.lan", "10.0.0.1"), Response::Refused);
    assert_eq!(
        test.violation(),
        Violation::AppliedAfterRefusal {
            request: "r1".to_owned(),
            revision: 1
        }
    );
}

#[test]
fn a_change_without_a_request_is_detected() {
    let mut test = TestHistory::default();
    test.commit("r1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    assert_eq!(
        test.violation(),
        Violation::UnknownRequest {
            request: "r1".to_owned(),
            revision: 1
        }
    );
}

#[test]
fn a_change_that_differs_from_its_request_is_detected() {
    let mut test = TestHistory::default();
    test.commit("r1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    test.record(add("r1", "nas.lan", "10.0.0.2"), Response::Unknown);
    assert!(matches!(
        test.violation(),
        Violation::WrongChange { revision: 1, .. }
    ));
}

#[test]
fn an_answer_with_a_wrong_revision_or_host_is_detected() {
    let mut test = TestHistory::default();
    let answer = test.commit("r1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    test.commit("r2", &Command::AddHost(host("tv.lan", "10.0.0.2")));
    test.record(add("r2", "tv.lan", "10.0.0.2"), Response::Unknown);
    let response = Response::Acknowledged {
        revision: 2,
        effect: Effect::Host(seen(&answer)),
    };
    let number = test.record(add("r1", "nas.lan", "10.0.0.1"), response);
    assert_eq!(
        test.violation(),
        Violation::WrongRevision {
            request: "r1".to_owned(),
            returned: 2,
            found: 1
        }
    );
    let mut other = seen(&answer);
    other.address = "10.0.0.77".to_owned();
    test.history.operations[number].response = Response::Acknowledged {
        revision: 1,
        effect: Effect::Host(other),
    };
    assert!(matches!(
        test.violation(),
        Violation::WrongAnswer { revision: 1, .. }
    ));
}

#[test]
fn a_stale_read_is_detected_by_both_checks() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let (command, call_kind) = delete("r2", &nas);
    let answer = test.commit("r2", &command);
    test.record(call_kind, acknowledged(&answer));
    let stale = Response::Read {
        applied: 1,
        hosts: vec![nas],
    };
    let number = test.record(read_all(), stale);
    assert_eq!(
        test.violation(),
        Violation::OutOfOrder {
            operation: number,
            revision: 1,
            earlier: 1,
            seen: 2
        }
    );
    let report = check_linearizability(&test.history, &test.replay(), SEARCH_TIME);
    assert_eq!(report.illegal, ["nas.lan"]);
    // A local read may be stale.
    let CallKind::Read { linearizable, .. } = &mut test.history.operations[number].call_kind else {
        panic!("a read");
    };
    *linearizable = false;
    test.check().unwrap();
}

#[test]
fn a_read_of_a_state_that_never_existed_is_detected() {
    let mut test = TestHistory::default();
    let mut nas = test.add("r1", "nas.lan", "10.0.0.1");
    nas.address = "10.0.0.66".to_owned();
    let hosts = vec![nas];
    test.record(read_all(), Response::Read { applied: 1, hosts });
    assert!(matches!(test.violation(), Violation::WrongAnswer { .. }));
    let report = check_linearizability(&test.history, &test.replay(), SEARCH_TIME);
    assert_eq!(report.illegal, ["nas.lan"]);
}

#[test]
fn a_write_before_an_earlier_one_in_the_log_is_detected() {
    let mut test = TestHistory::default();
    let first = test.commit("r1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    let second = test.commit("r2", &Command::AddHost(host("tv.lan", "10.0.0.2")));
    test.record_at(
        0,
        10,
        add("r2", "tv.lan", "10.0.0.2"),
        acknowledged(&second),
    );
    test.record_at(
        20,
        30,
        add("r1", "nas.lan", "10.0.0.1"),
        acknowledged(&first),
    );
    assert_eq!(
        test.violation(),
        Violation::OutOfOrder {
            operation: 1,
            revision: 1,
            earlier: 0,
            seen: 2
        }
    );
    // Concurrent writes may have either order.
    test.history.operations[1].called = 9;
    test.check().unwrap();
}

#[test]
fn a_local_read_may_miss_a_new_host() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let mut read = CallKind::Read {
        what: ReadTarget::One(HostRef::Id(nas.id.parse().unwrap())),
        linearizable: true,
    };
    let number = test.record(read.clone(), Response::Rejected(Reason::NotFound));
    assert!(matches!(test.violation(), Violation::FalseRejection { .. }));
    if let CallKind::Read { linearizable, .. } = &mut read {
        *linearizable = false;
    }
    test.history.operations[number].call_kind = read;
    test.check().unwrap();
}

#[test]
fn an_index_beyond_the_log_is_detected() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let hosts = vec![nas];
    let number = test.record(read_all(), Response::Read { applied: 9, hosts });
    assert_eq!(
        test.violation(),
        Violation::IndexBeyondLog {
            operation: number,
            index: 9,
            last: 1
        }
    );
}

#[test]
fn an_update_without_an_effect_needs_no_entry() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let (_, call_kind) = update("r2", &nas, "10.0.0.1");
    let response = Response::Acknowledged {
        revision: 1,
        effect: Effect::Host(nas.clone()),
    };
    test.record(call_kind, response.clone());
    assert_eq!(test.check().unwrap().unchanged, 1);
    let (_, other) = update("r3", &nas, "10.0.0.2");
    let number = test.record(other, response);
    assert!(matches!(test.violation(), Violation::Lost { .. }));
    // An update without an effect, but with an expected version that does not match.
    let (_, mut stale) = update("r3", &nas, "10.0.0.1");
    if let CallKind::Update { expected, .. } = &mut stale {
        *expected = Some(nas.version);
    }
    test.history.operations[number].call_kind = stale.clone();
    test.check().unwrap();
    if let CallKind::Update { expected, .. } = &mut stale {
        *expected = Some(nas.version + 1);
    }
    test.history.operations[number].call_kind = stale;
    assert!(matches!(test.violation(), Violation::Lost { .. }));
}

#[test]
fn an_update_without_an_effect_may_refer_to_a_renamed_host() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let (_, mut by_name) = update("r2", &nas, "10.0.0.1");
    if let CallKind::Update { host, .. } = &mut by_name {
        *host = HostRef::Name("nas.lan".parse().unwrap());
    }
    let (mut command, mut renamed) = update("r3", &nas, "10.0.0.1");
    if let (
        Command::UpdateHost { patch, .. },
        CallKind::Update {
            patch: call_kind, ..
        },
    ) = (&mut command, &mut renamed)
    {
        patch.hostname = Some("box.lan".parse().unwrap());
        call_kind.clone_from(patch);
    }
    let answer = test.commit("r3", &command);
    let number = test.record(renamed, acknowledged(&answer));
    let called = test.history.operations[number].called;
    test.record_at(called, called + 9, by_name, acknowledged(&answer));
    assert_eq!(test.check().unwrap().unchanged, 1);
}
