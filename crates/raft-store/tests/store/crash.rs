//! Power cuts at every disk operation of a run with all kinds of entries.

use raft_store::disk::Disk as _;
use raft_store::disk::memory::{InjectedError, Operation};
use raft_store::raft::RaftLogId;

use crate::driver::{Machine, Node};
use crate::history::{History, import};

/// The entries of the run, with parts, a rejected change, named snapshots and two terms.
fn history() -> History {
    let mut history = History::new();
    for number in 0..6 {
        history.add(number);
    }
    let large = import(&history.model, 100, 60);
    history.change_in_parts(7, &large, 900);
    // Decided on the same state as the preceding change, and therefore rejected.
    let late = history.adding(200);
    history.change(late.clone());
    history.change(late);
    history.term = 2;
    history.blank();
    history.snapshots(1000);
    for number in 300..306 {
        history.add(number);
    }
    history
}

/// What was acknowledged before the power cut.
#[derive(Default)]
struct Acknowledged {
    durable: Option<u64>,
    vote: Option<u64>,
    snapshot: Option<RaftLogId>,
}

/// Runs the history until the first error.
fn run_history(
    node: &mut Node,
    history: &History,
    acknowledged: &mut Acknowledged,
) -> std::io::Result<()> {
    for entry in &history.entries {
        let RaftLogId { leader_id, index } = entry.log_id;
        if acknowledged.vote != Some(leader_id.term) {
            node.vote(leader_id.term)?;
            acknowledged.vote = Some(leader_id.term);
        }
        node.append(std::slice::from_ref(entry))?;
        acknowledged.durable = Some(index);
        node.commit(entry.log_id)?;
        if index % 3 == 0 {
            node.apply_committed()?;
        }
        if index % 8 == 5 {
            let snapshot = node.snapshot()?;
            let last = snapshot.meta.last_log_id.expect("something is applied");
            acknowledged.snapshot = Some(last);
            if last.index > 2 {
                let upto = history.after(Some(last.index - 3))[0].log_id;
                node.purge(upto)?;
            }
        }
    }
    node.apply_committed()
}

#[test]
fn a_power_cut_at_any_operation_loses_nothing_acknowledged() {
    let history = history();
    let whole = Machine::default();
    let mut acknowledged = Acknowledged::default();
    run_history(&mut whole.open().unwrap(), &history, &mut acknowledged).unwrap();
    let steps = whole.disk.counts().changes();
    assert!(steps > 80, "the run has only {steps} steps");

    let seeds = test_support::size(1, 3);
    for (cut, seed) in (0..steps).flat_map(|cut| (0..seeds).map(move |seed| (cut, seed))) {
        let machine = Machine::default();
        machine.disk.cut_after(cut);
        let mut acknowledged = Acknowledged::default();
        if let Ok(mut node) = machine.open() {
            // The last operation writes a flush marker, and no call waits for it.
            let noticed = run_history(&mut node, &history, &mut acknowledged).is_err()
                || machine.disk.list(Machine::dir()).is_err();
            assert!(noticed, "the cut {cut} was not noticed");
        }
        machine.crash(cut * 3 + seed);

        let mut node = machine
            .open()
            .unwrap_or_else(|error| panic!("cut {cut}: {error:?}"));
        assert_eq!(
            node.saved_vote()
                .map(|vote| vote.leader_id.term)
                .max(acknowledged.vote),
            node.saved_vote().map(|vote| vote.leader_id.term),
            "cut {cut}: a vote is lost"
        );
        node.apply_committed().unwrap();
        let applied = node.applied();
        if let Some(index) = applied.index() {
            assert_eq!(applied.digest(), history.digests[&index], "cut {cut}");
        }
        let newest = node
            .store
            .snapshots
            .newest()
            .and_then(|(meta, _)| meta.last_log_id);
        assert!(
            newest >= acknowledged.snapshot,
            "cut {cut}: a snapshot is lost"
        );

        // The remaining log can be applied and leads to the same state.
        let log = node.entries_from(0);
        let last = log
            .last()
            .map(|entry| entry.log_id.index)
            .max(applied.index());
        assert!(
            last >= acknowledged.durable,
            "cut {cut}: the log ends at {last:?}, but {:?} was acknowledged",
            acknowledged.durable
        );
        let rest = history.after(last);
        let in_log = history.after(applied.index());
        node.apply(&in_log[..in_log.len() - rest.len()]).unwrap();
        if !rest.is_empty() {
            node.run(rest).unwrap();
        }
        assert_eq!(node.applied().digest(), history.model.digest(), "cut {cut}");
        assert_eq!(node.applied().applied, Some(history.last()), "cut {cut}");
    }
}

#[test]
fn a_closed_node_restores_its_complete_state() {
    let history = history();
    let machine = Machine::default();
    let mut node = machine.open().unwrap();
    run_history(&mut node, &history, &mut Acknowledged::default()).unwrap();
    let before = node.applied();
    node.close();
    machine.crash(0);

    let node = machine.open().unwrap();
    let after = node.applied();
    assert_eq!(after.applied, before.applied);
    assert_eq!(after.membership, before.membership);
    assert_eq!(after.projection, before.projection);
}

/// Without this, the log was purged up to such a snapshot, and a power cut removed the snapshot as
/// well.
#[test]
fn a_snapshot_found_at_startup_survives_a_power_cut() {
    let history = history();
    for seed in 0..20 {
        let machine = Machine::default();
        let mut node = machine.open().unwrap();
        let (first, rest) = history.entries.split_at(5);
        node.run(first).unwrap();
        node.snapshot().unwrap();
        node.run(rest).unwrap();
        machine
            .disk
            .fail(Operation::SyncDir, 0, InjectedError::NoSpace);
        node.snapshot().unwrap_err();
        drop(node);
        machine.disk.kill();

        let found = |node: &Node| node.store.snapshots.newest().unwrap().0.last_log_id;
        let node = machine.open().unwrap();
        assert_eq!(found(&node), Some(history.last()));
        drop(node);
        machine.crash(seed);
        assert_eq!(
            found(&machine.open().unwrap()),
            Some(history.last()),
            "{seed}"
        );
    }
}

#[test]
fn an_entry_that_is_applied_twice_takes_effect_once() {
    let history = history();
    let machine = Machine::default();
    let mut node = machine.open().unwrap();
    node.run(&history.entries).unwrap();
    node.apply(&history.entries[3..9]).unwrap();
    assert_eq!(node.applied().applied, Some(history.last()));
    assert_eq!(node.applied().digest(), history.model.digest());
}

#[test]
fn a_power_cut_between_the_batches_of_a_large_change_is_detected_and_repaired() {
    let mut marked = 0;
    for seed in 0..20 {
        let mut machine = Machine::default();
        let mut history = History::new();
        let large = import(&history.model, 0, 300);
        history.change_in_parts(7, &large, 2000);
        let mut node = machine.open().unwrap();
        node.vote(1).unwrap();
        machine.states.fail_flushes();
        node.run(&history.entries).unwrap_err();
        node.vote(2).unwrap(); // also flushes the committed id
        machine.crash(seed);
        drop(node);
        machine.states = machine.states.fork();

        let (mut stored, mut mark) = (0, false);
        machine.states.edit(&machine.state_path(), |rows| {
            // Without the mark and the position.
            stored = rows.keys().filter(|key| key.len() > 1).count();
            mark = rows.contains_key(&b"b"[..]);
        });
        let all = history.state_keys();
        assert_eq!(
            mark,
            stored != 0 && stored != all,
            "seed {seed}: {stored} of {all} keys"
        );
        marked += u32::from(mark);

        let mut node = machine.open().unwrap();
        node.apply_committed().unwrap();
        assert_eq!(
            node.applied().digest(),
            history.model.digest(),
            "seed {seed}"
        );
    }
    assert!(marked > 3, "only {marked} of 20 cuts were in between");
}
