//! Calls while the state writer fails, stops or defers a write.

use std::path::Path;
use std::pin::Pin;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use futures::executor::block_on;
use futures::future::join_all;
use futures::poll;
use hosts::{Projection, Revision};

use super::*;
use crate::disk::memory::MemoryDisk;
use crate::log::LogOptions;
use crate::memory_limit::MemoryLimit;
use crate::raft::RaftLogId;
use crate::state::load::load;
use crate::state::test_hosts::hosts;
use crate::state::{MemoryStates, RowIter, StateStores, Write};

/// Maximum time for each step.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// Databases whose next write can be blocked.
#[derive(Debug, Clone, Default)]
struct BlockingStates {
    states: MemoryStates,
    gate: Arc<Mutex<Option<Gate>>>,
}

/// Reports the start of a write, and blocks it until it is released.
#[derive(Debug)]
struct Gate {
    started: mpsc::Sender<()>,
    released: mpsc::Receiver<()>,
}

#[derive(Debug)]
struct BlockingState {
    state: Box<dyn StateStore>,
    gate: Arc<Mutex<Option<Gate>>>,
}

impl BlockingStates {
    /// Blocks the next write. Returns the signal that it has begun, and the one that releases it.
    fn block(&self) -> (mpsc::Receiver<()>, mpsc::Sender<()>) {
        let (started, until_started) = mpsc::channel();
        let (release, released) = mpsc::channel();
        *self.gate.lock() = Some(Gate { started, released });
        (until_started, release)
    }

    /// The last entry in the only generation.
    fn stored(&self) -> Option<u64> {
        let dir = Path::new("/state");
        let names = self.names(dir).unwrap();
        let [only] = names.as_slice() else {
            panic!("{names:?}");
        };
        let store = self.open(&dir.join(only)).unwrap();
        let state = load(store.as_ref(), &MemoryLimit::default()).unwrap();
        state.and_then(|state| state.index())
    }
}

impl StateStores for BlockingStates {
    fn names(&self, dir: &Path) -> Result<Vec<String>, StateError> {
        self.states.names(dir)
    }
    fn open(&self, path: &Path) -> Result<Box<dyn StateStore>, StateError> {
        Ok(Box::new(BlockingState {
            state: self.states.open(path)?,
            gate: Arc::clone(&self.gate),
        }))
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), StateError> {
        self.states.rename(from, to)
    }
    fn remove(&self, path: &Path) -> Result<(), StateError> {
        self.states.remove(path)
    }
}

impl StateStore for BlockingState {
    fn rows(&self) -> RowIter<'_> {
        self.state.rows()
    }
    fn write(&mut self, batch: Vec<Write>) -> Result<(), StateError> {
        if let Some(Gate { started, released }) = self.gate.lock().take() {
            started.send(()).unwrap();
            released.recv().unwrap();
        }
        self.state.write(batch)
    }
    fn sync(&mut self) -> Result<(), StateError> {
        self.state.sync()
    }
}

fn writer(stores: &BlockingStates) -> Arc<StateWriter> {
    writer_with(stores, Work::Threads)
}

fn writer_with(stores: &BlockingStates, work: Work) -> Arc<StateWriter> {
    let disk: Arc<dyn crate::disk::Disk> = Arc::new(MemoryDisk::new());
    let log = Log::open(
        Arc::clone(&disk),
        Path::new("/wal"),
        (1, 1),
        LogOptions::default(),
        Work::Inline,
    );
    let stores = Arc::new(stores.clone());
    let (mut generations, _) =
        Generations::open(disk, stores, Path::new("/state"), &MemoryLimit::default()).unwrap();
    let empty = Applied::default();
    let store = generations.rebuild(&empty).unwrap();
    let writer = StateWriter::start(generations, store, &empty, log.unwrap(), work, 0);
    Arc::new(writer.unwrap())
}

type Waiting = Pin<Box<dyn Future<Output = Result<(), StateFault>> + Send>>;

#[test]
fn queued_calls_fail_when_the_current_write_fails() {
    let stores = BlockingStates::default();
    let writer = writer(&stores);
    let (until_started, release) = stores.block();
    let state = Arc::new(Applied::default());
    writer.store(Arc::clone(&state), BTreeSet::new()).unwrap();
    until_started.recv_timeout(STEP_TIMEOUT).unwrap();

    // These calls are queued during the write, so the thread has not taken them.
    let (one, other, replacing) = (writer.clone(), writer.clone(), writer.clone());
    let mut waiting: Vec<Waiting> = vec![
        Box::pin(async move { one.sync().await }),
        Box::pin(async move { replacing.replace(state).await }),
        Box::pin(async move { other.sync().await }),
    ];
    for waiting in &mut waiting {
        let polled = block_on(async { poll!(waiting) });
        assert!(polled.is_pending(), "{polled:?}");
    }
    stores.states.fail("the disk is gone");
    release.send(()).unwrap();

    let (done, outcomes) = mpsc::channel();
    thread::spawn(move || done.send(block_on(join_all(waiting))).unwrap());
    let outcomes = outcomes
        .recv_timeout(STEP_TIMEOUT)
        .expect("a call was not woken");
    let mut refused = outcomes.into_iter().map(Result::unwrap_err);
    assert!(refused.all(|fault| cause(&fault).contains("the disk is gone")));

    // The writer rejects later calls.
    let later = writer.store(Arc::default(), BTreeSet::new()).unwrap_err();
    assert!(cause(&later).contains("the disk is gone"), "{later:?}");
    block_on(writer.wait_for_capacity()).unwrap_err();
    block_on(writer.sync()).unwrap_err();
    writer.stop().unwrap_err();
}

/// The state of `hosts` after the entry at `index`.
fn state_at(index: u64, hosts: &Arc<Projection>) -> Arc<Applied> {
    Arc::new(Applied {
        projection: Arc::clone(hosts),
        applied: Some(RaftLogId::new_term_index(1, index)),
        ..Applied::default()
    })
}

/// Keys of rows that do not exist any more.
fn keys(count: usize) -> BTreeSet<RowKey> {
    let keys = (1..).map(|piece| RowKey::Past(Revision::new(1), piece));
    keys.take(count).collect()
}

fn wait_until(reached: impl Fn() -> bool) {
    let deadline = Instant::now() + STEP_TIMEOUT;
    while !reached() {
        assert!(Instant::now() < deadline, "it is not reached");
        thread::yield_now();
    }
}

#[test]
fn a_stop_writes_a_short_queue_and_leaves_out_a_long_one() {
    for (rows, stored) in [(STORED_AFTER_ROWS - 1, 2), (STORED_AFTER_ROWS, 1)] {
        let stores = BlockingStates::default();
        let writer = writer(&stores);
        let (until_started, release) = stores.block();
        let empty = Arc::default();
        writer.store(state_at(1, &empty), keys(0)).unwrap();
        until_started.recv_timeout(STEP_TIMEOUT).unwrap();
        writer.store(state_at(2, &empty), keys(rows)).unwrap();
        let mut waiting = Box::pin(writer.sync());
        assert!(block_on(async { poll!(&mut waiting) }).is_pending());

        thread::scope(|scope| {
            let stopped = scope.spawn(|| writer.stop());
            wait_until(|| writer.shared.queue().stop);
            release.send(()).unwrap();
            stopped.join().unwrap().unwrap();
        });
        assert_eq!(stores.stored(), Some(stored), "{rows} rows");
        // A snapshot that waits for the state must not let the log be purged.
        assert_eq!(block_on(waiting).is_ok(), stored == 2, "{rows} rows");
    }
}

#[test]
fn a_large_change_ends_the_write_of_a_new_generation_once() {
    let stores = BlockingStates::default();
    let writer = writer(&stores);
    let hosts = Arc::new(hosts(200)); // several batches
    let (until_started, release) = stores.block();
    writer.store(state_at(1, &hosts), keys(1000)).unwrap();
    until_started.recv_timeout(STEP_TIMEOUT).unwrap();
    let before_parts = state_at(2, &hosts);
    writer.store_before_parts(before_parts, keys(0)).unwrap();
    release.send(()).unwrap();
    wait_until(|| writer.shared.queue().has_rest);
    assert_eq!(stores.stored(), None, "nothing is written yet");

    // After the change, the rest is written, even if another one follows.
    let (until_started, release) = stores.block();
    writer.store(state_at(3, &hosts), keys(0)).unwrap();
    until_started.recv_timeout(STEP_TIMEOUT).unwrap();
    let before_parts = state_at(4, &hosts);
    writer.store_before_parts(before_parts, keys(0)).unwrap();
    release.send(()).unwrap();
    wait_until(|| stores.names(Path::new("/state")).unwrap() == ["sm.2"]);
    assert_eq!(stores.stored(), Some(3));

    // A caller that waits does not wait for the change.
    block_on(writer.sync()).unwrap();
    assert_eq!(stores.stored(), Some(4));
    writer.stop().unwrap();
}

#[test]
fn a_write_is_deferred_after_many_entries_until_the_queue_is_full() {
    const MANY: u64 = DEFERRED_FROM_ENTRIES;
    let stores = BlockingStates::default();
    let writer = writer_with(&stores, Work::Inline);
    let empty = Arc::default();
    for (index, rows, stored) in [
        (MANY - 1, 1, MANY - 1),
        (2 * MANY - 1, PENDING_ROWS_MAX - 1, MANY - 1),
        (2 * MANY, PENDING_ROWS_MAX, 2 * MANY),
        (2 * MANY + 1, 1, 2 * MANY + 1),
    ] {
        writer.store(state_at(index, &empty), keys(rows)).unwrap();
        assert_eq!(stores.stored(), Some(stored), "at entry {index}");
    }
}

#[test]
fn changes_wait_while_a_full_queue_follows_an_unfinished_write() {
    let stores = BlockingStates::default();
    let writer = writer(&stores);
    let (until_started, release) = stores.block();
    let empty = Arc::default();
    writer.store(state_at(1, &empty), keys(0)).unwrap();
    until_started.recv_timeout(STEP_TIMEOUT).unwrap();

    let later = state_at(2 * DEFERRED_FROM_ENTRIES, &empty);
    writer.store(later, keys(PENDING_ROWS_MAX)).unwrap();
    let mut capacity = Box::pin(writer.wait_for_capacity());
    assert!(block_on(async { poll!(&mut capacity) }).is_pending());

    release.send(()).unwrap();
    wait_until(|| writer.stored_index() == 2 * DEFERRED_FROM_ENTRIES);
    block_on(capacity).unwrap();
}

fn cause(fault: &StateFault) -> String {
    hosts::error_chain::Chain(fault).to_string()
}
