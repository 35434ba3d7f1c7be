//! Change streams with errors.

use hosts::{Command, Decision, Difference, Event, Projection, decide_within};
use oracle::{CallKind, ChangeBatch, ChangeStream, Violation};
use proto::convert::ReceivedChange;
use raft_store::record::{Proposal, decode_proposal};

use crate::delete;
use crate::test_history::{TestHistory, acknowledged, host};

/// Three changes, and a stream that reported each of them at once.
fn correct_stream() -> TestHistory {
    let mut test = TestHistory::default();
    let mut batches = Vec::new();
    let mut tell = |test: &TestHistory, before: &Projection| {
        let last = test.history.operations.last().unwrap();
        let change = reported(test, before);
        batches.push(ChangeBatch {
            at: last.returned + 1,
            through: change.revision.get(),
            changes: vec![change],
        });
    };
    let before = test.state.clone();
    let nas = test.add("r1", "nas.lan", "10.0.0.1");
    tell(&test, &before);
    let before = test.state.clone();
    test.add("r2", "tv.lan", "10.0.0.2");
    tell(&test, &before);
    let before = test.state.clone();
    let (command, call_kind) = delete("r3", &nas);
    let answer = test.commit("r3", &command);
    test.record(call_kind, acknowledged(&answer));
    tell(&test, &before);
    let after = Some(0);
    test.history.change_streams.push(ChangeStream {
        after,
        batches,
        discarded_at: None,
    });
    test
}

/// The last change, as a node reports it.
fn reported(test: &TestHistory, before: &Projection) -> ReceivedChange {
    let entry = test.entries.last().unwrap();
    let Proposal::Change { change, .. } = decode_proposal(&entry.payload).unwrap() else {
        panic!("{entry:?} changes no host");
    };
    let ids = change.events.iter().filter_map(Event::host);
    let differences: Vec<_> = ids
        .map(|id| Difference {
            before: before.host(id).cloned(),
            after: test.state.host(id).cloned(),
        })
        .collect();
    let action = match differences.iter().all(|one| one.before.is_none()) {
        true => "add",
        false => "delete",
    };
    ReceivedChange {
        revision: test.state.revision(),
        previous: before.revision(),
        at: test.state.last_stamp(),
        by: change.stamp.by,
        from: change.stamp.from,
        request: change.stamp.request,
        action: action.to_owned(),
        hosts: u32::try_from(differences.len()).unwrap(),
        differences,
        more: false,
        verdicts: Vec::new(),
        moves: Vec::new(),
        rejoined: String::new(),
        object: String::new(),
        by_name: String::new(),
        undoable: true,
        records: 0,
    }
}

#[track_caller]
fn wrong(test: &TestHistory) -> String {
    match test.violation() {
        Violation::ChangeStream { stream: 0, what } => what,
        other => panic!("{other:?}"),
    }
}

#[test]
fn correct_change_streams_are_accepted() {
    let mut test = correct_stream();
    test.check().unwrap();
    let stream = &mut test.history.change_streams[0];
    let third = stream.batches.pop().unwrap();
    let second = stream.batches.last_mut().unwrap();
    second.changes.extend(third.changes);
    (second.at, second.through) = (third.at, third.through);
    test.check().unwrap();
    let stream = &mut test.history.change_streams[0];
    stream.after = Some(1);
    stream.batches.remove(0);
    test.check().unwrap();
}

#[test]
fn the_first_change_with_a_record_format_is_later_than_the_one_before() {
    let mut test = TestHistory::default();
    test.add("r1", "nas.lan", "10.0.0.1");
    let before = test.state.clone();
    let host = host("tv.lan", "10.0.0.2");
    let command = Command::AddHost(host.clone());
    let stamp = test.stamp("r2", command.fingerprint());
    let decision = decide_within(&test.state, &command, stamp, &test.retention).unwrap();
    let Decision::Commit(mut change) = decision else {
        panic!("{decision:?} changes nothing");
    };
    change.events.push(Event::FormatRaised { format: 7 });
    let answer = test.decided(Decision::Commit(change));
    let request = "r2".to_owned();
    test.record(CallKind::Add { request, host }, acknowledged(&answer));
    let change = reported(&test, &before);
    assert!(change.at > before.last_stamp());
    test.history.change_streams.push(ChangeStream {
        after: Some(1),
        batches: vec![ChangeBatch {
            at: test.now() + 10,
            through: 2,
            changes: vec![change],
        }],
        discarded_at: None,
    });
    test.check().unwrap();
    let received = &mut test.history.change_streams[0].batches[0].changes[0];
    received.at = before.last_stamp();
    assert!(wrong(&test).contains("sent a wrong change at revision 2"));
}

#[test]
fn missing_and_duplicate_changes_are_detected() {
    let mut test = correct_stream();
    test.history.change_streams[0].batches.remove(1);
    assert!(wrong(&test).contains("sent revision 3 after 1"));
    let mut test = correct_stream();
    test.history.change_streams[0].batches[1].changes.clear();
    assert!(wrong(&test).contains("left out revision 2"));
    let mut test = correct_stream();
    let again = test.history.change_streams[0].batches[1].clone();
    test.history.change_streams[0].batches.push(again);
    assert!(wrong(&test).contains("sent revision 2 after 3"));
}

#[test]
fn wrong_and_premature_changes_are_detected() {
    let mut test = correct_stream();
    test.history.change_streams[0].batches[0].changes[0].differences[0].after = None;
    assert!(wrong(&test).contains("sent a wrong change at revision 1"));
    let mut test = correct_stream();
    let begun = test.history.operations[2].called;
    test.history.change_streams[0].batches[2].at = begun - 1;
    assert!(wrong(&test).contains("sent revision 3 after 2"));
}

#[test]
fn a_position_that_goes_back_is_detected() {
    let mut test = correct_stream();
    let stream = &mut test.history.change_streams[0];
    let mut bookmark = stream.batches[2].clone();
    bookmark.changes.clear();
    stream.batches.push(bookmark.clone());
    test.check().unwrap();
    bookmark.through = 2;
    test.history.change_streams[0].batches.push(bookmark);
    assert!(wrong(&test).contains("went back to 2 after 3"));
}

#[test]
fn a_false_report_of_discarded_changes_is_detected() {
    let mut test = correct_stream();
    let stream = &mut test.history.change_streams[0];
    stream.batches.truncate(1);
    stream.discarded_at = Some(stream.batches[0].at);
    assert!(wrong(&test).contains("reported kept changes after 1 as discarded"));
    test.history.change_streams[0].discarded_at = Some(test.now() + 10);
    test.retention.changes_max = 1;
    test.add("r4", "pi.lan", "10.0.0.4");
    test.check().unwrap();
}
