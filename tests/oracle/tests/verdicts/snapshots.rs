//! Snapshots, rollbacks and rows of bulk calls.

use hosts::{Command, Outcome, SnapshotId};
use oracle::{
    CallKind, Effect, HostView, ReadTarget, Reason, Response, Violation, check_linearizability,
};

use crate::test_history::{TestHistory, acknowledged, host};
use crate::{SEARCH_TIME, add, delete};

impl TestHistory {
    /// Creates a snapshot, and records the call.
    fn keep(&mut self, request: &str) -> SnapshotId {
        let (name, trigger) = (None, None);
        let command = Command::CreateSnapshot { name, trigger };
        let answer = self.commit(request, &command);
        let call_kind = CallKind::CreateSnapshot {
            request: request.to_owned(),
            name: None,
        };
        self.record(call_kind, acknowledged(&answer));
        let Outcome::SnapshotCreated(made) = answer.outcome else {
            panic!("a snapshot");
        };
        made.id
    }

    fn roll_back(&mut self, request: &str, to: SnapshotId) -> usize {
        let answer = self.commit(request, &Command::RollBack { to });
        let request = request.to_owned();
        self.record(CallKind::RollBack { request, to }, acknowledged(&answer))
    }

    fn hosts(&self) -> Vec<HostView> {
        self.state
            .hosts()
            .map(|host| HostView::from(&**host))
            .collect()
    }
}

const fn read(what: ReadTarget) -> CallKind {
    let linearizable = true;
    CallKind::Read { what, linearizable }
}

#[test]
fn correct_snapshots_and_rollbacks_are_accepted_by_both_checks() {
    let mut test = TestHistory::default();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    let then = test.hosts();
    let kept = test.keep("r2");
    let (command, call_kind) = delete("r3", &nas);
    let answer = test.commit("r3", &command);
    test.record(call_kind, acknowledged(&answer));
    test.add("r4", "tv.lan", "10.0.0.2");
    let hosts = then.clone();
    test.record(
        read(ReadTarget::Snapshot(kept)),
        Response::Read { applied: 4, hosts },
    );
    test.roll_back("r5", kept);
    test.read();
    let snapshots = test.state.snapshots().rev();
    let snapshots = snapshots.map(|one| (**one).clone()).collect();
    let applied = 5;
    test.record(
        read(ReadTarget::Snapshots),
        Response::Snapshots { applied, snapshots },
    );
    let again = CallKind::RollBack {
        request: "r6".to_owned(),
        to: kept,
    };
    let nothing = hosts::RollbackCounts {
        backup: None,
        hosts: 1,
        created: 0,
        updated: 0,
        deleted: 0,
        records: hosts::RecordCounts::default(),
    };
    let response = Response::Acknowledged {
        revision: 5,
        effect: Effect::RolledBack(nothing),
    };
    test.record(again, response);
    let request = "r7".to_owned();
    let answer = test.commit("r7", &Command::DeleteSnapshot { id: kept });
    test.record(
        CallKind::DeleteSnapshot { request, id: kept },
        acknowledged(&answer),
    );
    let gone = read(ReadTarget::Snapshot(kept));
    test.record(gone, Response::Rejected(Reason::NoSnapshot));

    let summary = test.check().unwrap();
    assert_eq!((summary.acknowledged, summary.unchanged), (7, 1));
    let report = check_linearizability(&test.history, &test.replay(), SEARCH_TIME);
    assert_eq!((report.names, &report.illegal[..]), (2, &[][..]));
}

#[test]
fn a_false_report_of_discarded_history_is_detected() {
    let mut test = TestHistory::default();
    test.add("r1", "nas.lan", "10.0.0.1");
    test.add("r2", "tv.lan", "10.0.0.2");
    let discarded = Response::Rejected(Reason::Compacted);
    let number = test.record(read(ReadTarget::Past(1)), discarded.clone());
    assert!(matches!(test.violation(), Violation::FalseRejection { .. }));
    test.history.operations.remove(number);
    test.retention.changes_max = 1;
    test.add("r3", "pi.lan", "10.0.0.3");
    test.record(read(ReadTarget::Past(1)), discarded);
    test.check().unwrap();
}

#[test]
fn a_snapshot_with_wrong_hosts_is_detected() {
    let mut test = TestHistory::default();
    test.add("r1", "nas.lan", "10.0.0.1");
    let kept = test.keep("r2");
    test.add("r3", "tv.lan", "10.0.0.2");
    let hosts = test.hosts();
    test.record(
        read(ReadTarget::Snapshot(kept)),
        Response::Read { applied: 3, hosts },
    );
    assert!(matches!(
        test.violation(),
        Violation::WrongAnswer { revision: 3, .. }
    ));
}

#[test]
fn a_rollback_with_a_wrong_target_or_wrong_counts_is_detected() {
    let mut test = TestHistory::default();
    let empty = test.keep("r1");
    test.add("r2", "nas.lan", "10.0.0.1");
    let kept = test.keep("r3");
    test.add("r4", "tv.lan", "10.0.0.2");
    let number = test.roll_back("r5", kept);
    test.check().unwrap();
    let right = test.history.operations[number].clone();
    test.history.operations[number].call_kind = CallKind::RollBack {
        request: "r5".to_owned(),
        to: empty,
    };
    assert!(matches!(test.violation(), Violation::WrongChange { .. }));
    test.history.operations[number] = right;
    let Response::Acknowledged {
        effect: Effect::RolledBack(counts),
        ..
    } = &mut test.history.operations[number].response
    else {
        panic!("a rollback");
    };
    counts.deleted = 0;
    assert!(matches!(test.violation(), Violation::WrongAnswer { .. }));
}

#[test]
fn a_false_report_of_a_missing_snapshot_is_detected() {
    let mut test = TestHistory::default();
    let kept = test.keep("r1");
    let request = "r2".to_owned();
    let call_kind = CallKind::RollBack { request, to: kept };
    test.record(call_kind, Response::Rejected(Reason::NoSnapshot));
    assert!(matches!(test.violation(), Violation::FalseRejection { .. }));
}

#[test]
fn a_wrong_id_for_a_row_of_a_bulk_call_is_detected() {
    let mut test = TestHistory::default();
    let answer = test.commit("r1/1", &Command::AddHost(host("nas.lan", "10.0.0.1")));
    let Outcome::Added(added) = &answer.outcome else {
        panic!("a host");
    };
    let response = Response::Added(added.id.to_string());
    let number = test.record(add("r1/1", "nas.lan", "10.0.0.1"), response);
    test.read();
    assert_eq!(test.check().unwrap().acknowledged, 1);
    let report = check_linearizability(&test.history, &test.replay(), SEARCH_TIME);
    assert_eq!((report.names, &report.illegal[..]), (1, &[][..]));
    test.history.operations[number].response = Response::Added("another".to_owned());
    assert!(matches!(test.violation(), Violation::WrongAnswer { .. }));
    test.record(
        add("r1/2", "tv.lan", "10.0.0.2"),
        Response::Added("lost".to_owned()),
    );
    let found = test.check().unwrap_err();
    assert!(
        found
            .iter()
            .any(|one| matches!(one, Violation::Lost { .. }))
    );
}
