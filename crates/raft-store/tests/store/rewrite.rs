//! A state database that consists mostly of deleted data is written again.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

use hosts::{Command, Comment, ConflictMode, HostFields};
use raft_store::limits::SPARE_BYTES;
use raft_store::state::{MemoryStates, RowIter, StateError, StateStore, StateStores, Write};
use raft_store::{Environment, OpenError};

use crate::driver::{Machine, Node, open};
use crate::history::{History, decided, host};

/// Databases that report much unused space, on a disk that can be full.
#[derive(Debug, Clone)]
struct Unused {
    states: MemoryStates,
    is_full: Arc<AtomicBool>,
}

#[derive(Debug)]
struct UnusedSpace(Box<dyn StateStore>);

impl StateStores for Unused {
    fn names(&self, dir: &Path) -> Result<Vec<String>, StateError> {
        self.states.names(dir)
    }
    fn open(&self, path: &Path) -> Result<Box<dyn StateStore>, StateError> {
        let exists = self.states.edit(path, |_| {});
        if !exists && self.is_full.load(Ordering::Relaxed) {
            return Err(StateError {
                action: "open",
                path: path.to_owned(),
                cause: io::Error::from(io::ErrorKind::StorageFull).into(),
            });
        }
        Ok(Box::new(UnusedSpace(self.states.open(path)?)))
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), StateError> {
        self.states.rename(from, to)
    }
    fn remove(&self, path: &Path) -> Result<(), StateError> {
        self.states.remove(path)
    }
}

impl StateStore for UnusedSpace {
    fn rows(&self) -> RowIter<'_> {
        self.0.rows()
    }
    fn write(&mut self, batch: Vec<Write>) -> Result<(), StateError> {
        self.0.write(batch)
    }
    fn sync(&mut self) -> Result<(), StateError> {
        self.0.sync()
    }
    fn size(&self) -> Result<u64, StateError> {
        Ok(u64::MAX)
    }
}

/// A closed node with `history`, and its databases, which the next write finds mostly unused.
fn closed(history: &History) -> (Machine, Unused) {
    let machine = Machine::default();
    let mut node = machine.open().unwrap();
    node.vote(1).unwrap();
    node.run(&history.entries).unwrap();
    node.close();
    let unused = Unused {
        states: machine.states.clone(),
        is_full: Arc::default(),
    };
    (machine, unused)
}

fn reopen(machine: &Machine, unused: &Unused) -> Result<Node, OpenError> {
    let environment = Environment {
        states: Arc::new(unused.clone()),
        ..machine.environment()
    };
    open(environment, Machine::dir())
}

fn histories() -> (History, History) {
    let history = |more| {
        let mut history = History::new();
        for number in 0..6 {
            history.add(number);
        }
        history.snapshots(1000);
        if more {
            history.add(2000);
        }
        history
    };
    (history(false), history(true))
}

#[test]
fn a_power_cut_while_the_state_is_written_again_loses_nothing() {
    let (before, after) = histories();
    let new = &after.entries[before.entries.len()..];
    let (machine, unused) = closed(&before);
    let old = machine.state_path();
    let mut node = reopen(&machine, &unused).unwrap();
    let opened = machine.disk.counts().changes();
    node.run(new).unwrap();
    assert_ne!(machine.state_path(), old, "it was not written again");
    let steps = machine.disk.counts().changes() - opened;
    assert!(steps > 5, "only {steps} steps");

    for (cut, seed) in (0..steps).flat_map(|cut| (0..3).map(move |seed| (cut, seed))) {
        let (machine, unused) = closed(&before);
        let mut node = reopen(&machine, &unused).unwrap();
        machine.disk.cut_after(cut);
        let acknowledged = node.append(new).is_ok();
        // The cut may fail any of these calls.
        drop(node.commit(after.last()).and_then(|()| node.apply(new)));
        drop(node);
        machine.crash(cut * 3 + seed);

        let mut node = machine.open().unwrap();
        node.apply_committed().unwrap();
        let applied = node.applied();
        let index = applied.index().unwrap();
        assert!(index >= before.last().index, "cut {cut}: {index}");
        assert_eq!(applied.digest(), after.digests[&index], "cut {cut}");
        let log = node.entries_from(0);
        let last = log.last().map(|entry| entry.log_id);
        assert!(!acknowledged || last == Some(after.last()), "cut {cut}");
    }
}

#[test]
fn the_old_database_remains_if_there_is_no_space_for_a_new_one() {
    let (before, after) = histories();
    let (machine, unused) = closed(&before);
    let old = machine.state_path();
    let mut node = reopen(&machine, &unused).unwrap();
    unused.is_full.store(true, Ordering::Relaxed);
    node.run(&after.entries[before.entries.len()..]).unwrap();
    assert!(node.store.state.fault().borrow().is_none());
    node.close();
    assert_eq!(machine.state_path(), old);
    let node = machine.open().unwrap();
    assert_eq!(node.applied().applied, Some(after.last()));
    assert_eq!(node.applied().digest(), after.model.digest());
}

#[test]
fn the_files_of_the_state_shrink_after_a_mass_deletion() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = open(Environment::real(), dir.path()).unwrap();
    node.vote(1).unwrap();
    let mut history = History::new();
    let comment = Comment::parse(&"x".repeat(1000)).unwrap();
    let hosts = (0..12_000).map(|number| HostFields {
        comment: Some(comment.clone()),
        ..host(number)
    });
    let hosts: Vec<HostFields> = hosts.collect();
    let remaining = vec![hosts[0].clone()];
    let import = Command::import(hosts, ConflictMode::Strict);
    let deletion = Command::import(remaining, ConflictMode::Exact);
    let (mut sizes, mut done) = (Vec::new(), 0);
    for (number, command) in [(1, import), (2, deletion)] {
        let change = decided(&history.model, &command, number);
        history.change_in_parts(number.into(), &change, 200_000);
        node.run(&history.entries[done..]).unwrap();
        done = history.entries.len();
        node.snapshot().unwrap(); // also flushes the state
        sizes.push(size(&dir.path().join("raft/state")));
    }
    assert_eq!(history.model.len(), 1);
    let (full, left) = (sizes[0], sizes[1]);
    assert!(full > SPARE_BYTES && left < full / 2, "{full}, then {left}");
    node.close();
    let node = open(Environment::real(), dir.path()).unwrap();
    assert_eq!(node.applied().applied, Some(history.last()));
    assert_eq!(node.applied().digest(), history.model.digest());
    node.close();
}

/// The size of all files in a directory in bytes.
fn size(dir: &Path) -> u64 {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    let sizes = entries.map(|entry| match entry.file_type().unwrap().is_dir() {
        true => size(&entry.path()),
        false => entry.metadata().unwrap().len(),
    });
    sizes.sum()
}
