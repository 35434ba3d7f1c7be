//! A start after a kill or a power cut applies the changes again that the stored state lacks.

use futures::executor::block_on;
use hosts::{Command, Comment, ConflictMode, HostFields};
use raft_store::disk::Disk as _;
use raft_store::limits::{DEFERRED_FROM_ENTRIES, ENTRY_COST_ROWS};
use raft_store::{Store, StoreOptions};

use crate::driver::{IDENTITY, Machine, Node};
use crate::history::{History, host, import};

/// Opens the store of `machine`, which writes its state once that saves a start so many rows.
fn open(machine: &Machine, stored_after_rows: usize) -> Node {
    let options = StoreOptions {
        stored_after_rows,
        ..StoreOptions::default()
    };
    let store = Store::open(machine.environment(), Machine::dir(), IDENTITY, options).unwrap();
    Node { store }
}

/// The same machine after its process was killed. The old process may still write, but not here.
fn killed(machine: &Machine) -> Machine {
    let killed = Machine {
        disk: machine.disk.fork(),
        states: machine.states.fork(),
    };
    killed.disk.kill();
    killed
}

fn history(changes: u32) -> History {
    let mut history = History::new();
    for number in 0..changes {
        history.add(number);
    }
    history
}

fn assert_complete(mut node: Node, history: &History) {
    node.apply_committed().unwrap();
    assert_eq!(node.applied().applied, Some(history.last()));
    assert_eq!(node.applied().projection.as_ref(), &history.model);
}

#[test]
fn thousands_of_changes_are_applied_again_after_a_power_cut() {
    let machine = Machine::default();
    let history = history(4000);
    let mut node = open(&machine, usize::MAX);
    node.vote(1).unwrap();
    for entries in history.entries.chunks(40) {
        node.run(entries).unwrap();
    }
    node.vote(2).unwrap(); // also flushes the committed id
    for seed in 0..4 {
        let cut = killed(&machine);
        cut.crash(seed);
        let node = open(&cut, usize::MAX);
        assert_eq!(node.applied().index(), None, "the state was never written");
        assert_complete(node, &history);
    }

    // The changes after a snapshot are applied to a state that has all before it.
    let built = node.snapshot().unwrap();
    node.purge(built.meta.last_log_id.unwrap()).unwrap();
    let mut history = history;
    for number in 5000..6000 {
        history.add(number);
    }
    let last = built.meta.last_log_id.unwrap();
    node.run(history.after(Some(last.index))).unwrap();
    node.vote(3).unwrap();
    let cut = killed(&machine);
    cut.crash(5);
    let after_cut = open(&cut, usize::MAX);
    assert_eq!(after_cut.applied().applied, Some(last));
    assert_complete(after_cut, &history);

    // After a normal stop, nothing is left to apply.
    node.close();
    let node = open(&machine, usize::MAX);
    assert_eq!(node.applied().applied, Some(history.last()));
}

#[test]
fn the_state_is_written_before_many_changed_rows_are_missing() {
    const ROWS: usize = 100;
    let machine = Machine::default();
    let history = history(1000);
    let mut node = open(&machine, ROWS);
    node.vote(1).unwrap();
    for (entry, number) in history.entries.iter().zip(0..) {
        node.run(std::slice::from_ref(entry)).unwrap();
        if number % 19 == 0 {
            let stored = open(&killed(&machine), ROWS).applied().index();
            // Each change has a host of its own.
            let missing = number - stored.unwrap_or(0);
            assert!(missing <= ROWS as u64, "{missing} changes are not stored");
        }
    }
}

#[test]
fn an_import_is_not_stored_until_its_hosts_have_changed_again() {
    const ROWS: usize = 100;
    let machine = Machine::default();
    let stored = || open(&killed(&machine), ROWS).applied().applied;
    let mut history = History::new();
    history.change(import(&history.model, 0, 300));
    let imported = history.last();
    let mut node = open(&machine, ROWS);
    node.vote(1).unwrap();
    node.run(&history.entries).unwrap();
    block_on(node.store.state.catch_up()).unwrap();
    assert_eq!(stored(), None);
    node.close();
    assert_eq!(stored(), None, "after a stop");
    assert_complete(open(&killed(&machine), ROWS), &history);

    let mut node = open(&machine, ROWS);
    node.apply_committed().unwrap();
    let commented = (0..300).map(|number| HostFields {
        comment: Some(Comment::parse("again").unwrap()),
        ..host(number)
    });
    let command = Command::import(commented.collect(), ConflictMode::Replace);
    history.command(&command, 1);
    node.run(history.after(Some(imported.index))).unwrap();
    assert_eq!(stored(), Some(history.last()));
}

/// A node that has deferred a write that it would otherwise have begun.
fn after_load(machine: &Machine) -> (Node, History) {
    let mut history = History::new();
    while history.next() < DEFERRED_FROM_ENTRIES {
        history.blank();
    }
    for number in 0..200 {
        history.add(number);
    }
    let before_deferral = usize::try_from(DEFERRED_FROM_ENTRIES * ENTRY_COST_ROWS).unwrap();
    let mut node = open(machine, before_deferral + 100);
    node.vote(1).unwrap();
    for entries in history.entries.chunks(1000) {
        node.run(entries).unwrap();
    }
    node.vote(2).unwrap(); // also flushes the committed id
    (node, history)
}

/// Kills the node of `machine`, deletes its snapshot, and starts it again.
fn without_snapshot(machine: &Machine) -> Node {
    let killed = killed(machine);
    let dir = Machine::raft_path("snapshots");
    for name in killed.disk.list(&dir).unwrap() {
        killed.disk.remove(&dir.join(name)).unwrap();
    }
    open(&killed, usize::MAX)
}

#[test]
fn a_start_with_a_deferred_state_applies_nothing_that_the_snapshot_has() {
    let machine = Machine::default();
    let (mut node, history) = after_load(&machine);
    node.snapshot().unwrap();

    let started = open(&killed(&machine), usize::MAX);
    assert_eq!(started.applied().applied, Some(history.last()));
    assert_complete(started, &history);
}

#[test]
fn a_deferred_state_replaces_a_lost_snapshot_before_and_after_a_purge() {
    let machine = Machine::default();
    let (mut node, mut history) = after_load(&machine);
    node.snapshot().unwrap();
    let covered = history.last();
    let started = without_snapshot(&machine);
    assert_eq!(started.applied().index(), None, "the write is deferred");
    assert_complete(started, &history);

    block_on(node.store.state.include(covered.index)).unwrap();
    node.purge(covered).unwrap();
    assert_complete(without_snapshot(&machine), &history);

    // A state that includes the entry is not written again.
    history.add(200);
    node.run(history.after(Some(covered.index))).unwrap();
    block_on(node.store.state.include(covered.index)).unwrap();
    assert_eq!(without_snapshot(&machine).applied().applied, Some(covered));
}

#[test]
fn the_state_catches_up_after_a_load_but_not_after_a_single_change() {
    let machine = Machine::default();
    let stored = || open(&killed(&machine), usize::MAX).applied().applied;
    let (mut node, mut history) = after_load(&machine);
    assert_eq!(stored(), None);
    let end_of_load = history.last();
    block_on(node.store.state.catch_up()).unwrap();
    assert_eq!(stored(), Some(end_of_load));

    history.add(200);
    node.run(history.after(Some(end_of_load.index))).unwrap();
    block_on(node.store.state.catch_up()).unwrap();
    assert_eq!(stored(), Some(end_of_load));
}
