//! A state that is missing, outdated, incomplete or damaged is rebuilt from snapshot and log.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

use raft_store::Environment;
use raft_store::state::{MemoryStates, StateError, StateStore, StateStores};

use crate::driver::{Machine, Node, open};
use crate::history::History;

/// The last entry of the snapshot of [`closed`].
const SNAPSHOT: u64 = 23;

/// Creates a closed node with a snapshot in the middle of its log, and named snapshots before and
/// after it.
fn closed() -> (Machine, History) {
    let machine = Machine::default();
    let history = run_and_close(machine.open().unwrap());
    (machine, history)
}

fn run_and_close(mut node: Node) -> History {
    let mut history = History::new();
    for number in 0..13 {
        history.add(number);
    }
    history.snapshots(1000);
    let first = history.entries.len();
    node.vote(1).unwrap();
    node.run(&history.entries).unwrap();
    let snapshot = node.snapshot().unwrap();
    node.purge(snapshot.meta.last_log_id.unwrap()).unwrap();
    for number in 20..30 {
        history.add(number);
    }
    history.snapshots(2000);
    node.run(&history.entries[first..]).unwrap();
    node.close();
    history
}

fn assert_complete(mut node: Node, history: &History) {
    node.apply_committed().unwrap();
    assert_eq!(node.applied().digest(), history.model.digest());
    assert_eq!(node.applied().applied, Some(history.last()));
}

/// The names of replaced databases.
fn replaced(machine: &Machine) -> Vec<String> {
    let mut names = machine.states.names(&Machine::raft_path("state")).unwrap();
    names.retain(|name| name.contains("bad"));
    names
}

/// Databases on a disk that can be full, where opening a database needs space.
#[derive(Debug, Clone)]
struct FullDisk {
    states: MemoryStates,
    is_full: Arc<AtomicBool>,
}

impl StateStores for FullDisk {
    fn names(&self, dir: &Path) -> Result<Vec<String>, StateError> {
        self.states.names(dir)
    }
    fn open(&self, path: &Path) -> Result<Box<dyn StateStore>, StateError> {
        match self.is_full.load(Ordering::Relaxed) {
            true => Err(StateError {
                action: "open",
                path: path.to_owned(),
                cause: io::Error::from(io::ErrorKind::StorageFull).into(),
            }),
            false => self.states.open(path),
        }
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), StateError> {
        self.states.rename(from, to)
    }
    fn remove(&self, path: &Path) -> Result<(), StateError> {
        self.states.remove(path)
    }
}

#[test]
fn a_state_on_a_full_disk_is_used_once_there_is_space() {
    let (machine, history) = closed();
    let full = FullDisk {
        states: machine.states.clone(),
        is_full: Arc::new(true.into()),
    };
    let environment = || Environment {
        states: Arc::new(full.clone()),
        ..machine.environment()
    };
    for _ in 0..2 {
        let Err(error) = open(environment(), Machine::dir()) else {
            panic!("the store opened")
        };
        assert!(error.is_transient());
    }
    full.is_full.store(false, Ordering::Relaxed);
    let node = open(environment(), Machine::dir()).unwrap();
    assert_eq!(replaced(&machine), [""; 0]);
    assert_eq!(node.applied().applied, Some(history.last()));
}

#[test]
fn a_valid_state_is_used_unchanged() {
    let (machine, history) = closed();
    let node = machine.open().unwrap();
    assert_eq!(node.applied().applied, Some(history.last()));
    assert_complete(node, &history);
    assert!(replaced(&machine).is_empty());
}

#[test]
fn a_state_with_a_damaged_missing_or_misplaced_row_is_rebuilt() {
    let (pristine, history) = closed();
    let mut keys = Vec::new();
    pristine.states.edit(&pristine.state_path(), |rows| {
        keys = rows.keys().cloned().collect()
    });
    assert_eq!(keys.len(), 1 + history.state_keys());
    for key in &keys {
        for damage in 0..3 {
            let machine = Machine {
                disk: pristine.disk.fork(),
                states: pristine.states.fork(),
            };
            assert!(
                machine
                    .states
                    .edit(&machine.state_path(), |rows| match damage {
                        0 => drop(rows.remove(key)),
                        1 => {
                            let mut value = rows[key].to_vec();
                            let middle = value.len() / 2;
                            value[middle] ^= 0x10;
                            rows.insert(key.clone(), value.into());
                        }
                        _ => {
                            // A valid row under another key.
                            let value = rows.remove(key).unwrap();
                            let mut other = key.clone();
                            *other.last_mut().unwrap() ^= 0x40;
                            rows.insert(other, value);
                        }
                    })
            );
            let node = machine.open().unwrap();
            let row = format!("key {}, damage {damage}", key.escape_ascii());
            assert_eq!(replaced(&machine).len(), 1, "{row}");
            assert_eq!(node.applied().index(), Some(SNAPSHOT), "{row}");
            assert_complete(node, &history);
        }
    }
}

#[test]
fn an_incomplete_state_is_rebuilt() {
    let (machine, history) = closed();
    machine.states.edit(&machine.state_path(), |rows| {
        let index = 30u64.to_be_bytes();
        let mut value = crc32c::crc32c(&index).to_le_bytes().to_vec();
        value.extend_from_slice(&index);
        rows.insert(b"b".to_vec(), value.into());
    });
    let node = machine.open().unwrap();
    assert_eq!(node.applied().index(), Some(SNAPSHOT));
    assert_complete(node, &history);
    assert_eq!(replaced(&machine).len(), 1);
}

#[test]
fn a_state_is_rebuilt_if_the_last_attempt_to_open_it_crashed() {
    let (machine, history) = closed();
    let marker = Machine::raft_path("state").join("sm.opening");
    use raft_store::disk::Disk as _;
    machine.disk.create(&marker).unwrap().sync().unwrap();
    machine.disk.sync_dir(&Machine::raft_path("state")).unwrap();
    let node = machine.open().unwrap();
    assert_eq!(node.applied().index(), Some(SNAPSHOT));
    assert_complete(node, &history);
    // The new database is trusted at the next start.
    let node = machine.open().unwrap();
    assert_eq!(node.applied().applied, Some(history.last()));
}

#[test]
fn a_state_older_than_the_snapshot_is_rebuilt() {
    let machine = Machine::default();
    let mut history = History::new();
    for number in 0..10 {
        history.add(number);
    }
    let mut node = machine.open().unwrap();
    node.vote(1).unwrap();
    node.run(&history.entries[..5]).unwrap();
    let early = machine.states.names(&Machine::raft_path("state")).unwrap();
    let mut rows = Default::default();
    machine
        .states
        .edit(&machine.state_path(), |all| rows = all.clone());
    node.run(&history.entries[5..]).unwrap();
    let snapshot = node.snapshot().unwrap();
    node.purge(snapshot.meta.last_log_id.unwrap()).unwrap();
    node.close();
    machine
        .states
        .edit(&machine.state_path(), |all| *all = rows);

    let node = machine.open().unwrap();
    assert_ne!(
        machine.states.names(&Machine::raft_path("state")).unwrap(),
        early
    );
    assert_complete(node, &history);
}

#[test]
fn a_write_error_of_the_state_is_reported_and_stops_the_node() {
    let machine = Machine::default();
    let mut history = History::new();
    history.add(1);
    let mut node = machine.open().unwrap();
    node.run(&history.entries).unwrap();
    assert!(node.store.state.fault().borrow().is_none());
    machine.states.fail("no space left");
    history.add(2);
    node.run(&history.entries[2..]).unwrap_err();
    let fault = node.store.state.fault().borrow().clone().unwrap();
    let cause = std::error::Error::source(&fault).unwrap();
    assert!(cause.to_string().contains("state"), "{cause}");
    history.add(3);
    node.run(&history.entries[3..]).unwrap_err();
}

/// Damages sled's file in several ways; every start restores the correct state.
#[test]
fn a_damaged_sled_database_is_rebuilt() {
    let pristine = tempfile::tempdir().unwrap();
    let history = run_and_close(open(Environment::real(), pristine.path()).unwrap());
    let database = |dir: &Path| {
        let state = dir.join("raft/state");
        let current = fs::read_to_string(state.join("CURRENT")).unwrap();
        state.join(format!("sm.{}", current.trim())).join("db")
    };
    let bytes = fs::read(database(pristine.path())).unwrap();
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap();
    let mut rebuilt = 0;
    for step in 0..12 {
        let dir = tempfile::tempdir().unwrap();
        copy(pristine.path(), dir.path());
        let mut damaged = bytes.clone();
        match step {
            0 => damaged.truncate(used / 2),
            1 => damaged.clear(),
            2 => damaged[..used].fill(0xA5),
            _ => damaged[used * step / 12] ^= 0xFF,
        }
        fs::write(database(dir.path()), damaged).unwrap();
        let mut node =
            open(Environment::real(), dir.path()).unwrap_or_else(|e| panic!("{step}: {e:?}"));
        if node.applied().applied != Some(history.last()) {
            rebuilt += 1;
        }
        node.apply_committed().unwrap();
        assert_eq!(
            node.applied().digest(),
            history.model.digest(),
            "step {step}"
        );
        node.close();
    }
    assert!(
        rebuilt >= 3,
        "only {rebuilt} of 12 damaged databases were rebuilt"
    );
}

pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}
