//! Opens the log, the snapshots and the state of a node, and checks them against each other.
//!
//! The order is: data directory, log, snapshot, state. If the log ends before an entry that
//! snapshot or state contain, it was damaged or replaced by an older copy. The node must then not
//! vote: it refuses to start, and the error says what to do. A state that is missing, damaged or
//! older than the snapshot is rebuilt from the snapshot. openraft then applies the log from there:
//! the state is rarely written, so there may be many entries.
//!
//! A node with little memory has no state store, and always starts from snapshot and log.

mod consistency;
mod stats;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use tokio::sync::watch;

pub use self::consistency::Inconsistency;
pub use self::stats::{StoreSizes, StoreStats};
use crate::applied::Applied;
use crate::data_dir::{DataDirLock, Identity, IdentityError};
use crate::disk::{Disk, RealDisk, Work};
use crate::limits::STORED_AFTER_ROWS;
use crate::log::{Log, LogOptions, OpenLogError};
use crate::log_store::LogStore;
use crate::memory_limit::MemoryLimit;
use crate::replacement;
use crate::snapshot::{OpenSnapshotsError, SnapshotError, Snapshots, load};
use crate::state::{
    Generations, OpenStateError, SledStates, StateError, StateFault, StateStore, StateStores,
    StateWriter, StoredState,
};
use crate::state_machine::StateMachine;

/// The open storage of a node.
#[derive(Debug)]
pub struct Store {
    /// openraft's log storage: votes and entries.
    pub log: LogStore,
    /// openraft's state machine.
    pub machine: StateMachine,
    /// The newest applied state.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The snapshots; also receives those of peers.
    pub snapshots: Snapshots,
    /// Sizes for the node's status.
    pub stats: StoreStats,
    /// The state store.
    pub state: StoredState,
    /// Closes the store.
    pub closer: StoreCloser,
}

/// The platform of a store: the real machine, or a simulation.
#[derive(Debug, Clone)]
pub struct Environment {
    /// Access to all files except those of the state.
    pub disk: Arc<dyn Disk>,
    /// The databases of the state.
    pub states: Arc<dyn StateStores>,
    /// Where blocking work runs.
    pub work: Work,
}

impl Environment {
    /// The real machine: its disk, sled, and threads.
    pub fn real() -> Self {
        Self {
            disk: Arc::new(RealDisk),
            states: Arc::new(SledStates),
            work: Work::Threads,
        }
    }
}

/// The options of a store.
#[derive(Debug, Clone)]
pub struct StoreOptions {
    /// The options of the log. `must_exist` is ignored: the store determines it.
    pub log: LogOptions,
    /// The state is written once that saves the next start so many rows: [`STORED_AFTER_ROWS`] by
    /// default, which is also the maximum. 0 writes it after each change. A lasting load defers the write.
    pub stored_after_rows: usize,
    /// The memory that the node may use. A state that exceeds it is not opened, and a change that
    /// exceeds it is not applied. Both are errors, after which the limit reports the excess.
    pub memory: MemoryLimit,
}

impl Default for StoreOptions {
    fn default() -> Self {
        Self {
            log: LogOptions::default(),
            stored_after_rows: STORED_AFTER_ROWS,
            memory: MemoryLimit::default(),
        }
    }
}

impl Store {
    /// Opens the storage of the node `identity` in `dir`, or creates it. Reads the whole log and
    /// state, which blocks for up to some seconds.
    pub fn open(
        environment: Environment,
        dir: &Path,
        identity: Identity,
        options: StoreOptions,
    ) -> Result<Self, OpenError> {
        let Environment { disk, states, work } = environment;
        let StoreOptions {
            log,
            stored_after_rows,
            memory,
        } = options;
        let mut lock = DataDirLock::take(Arc::clone(&disk), dir, identity)?;
        let raft_dir = lock.raft_dir().to_owned();
        replacement::finish(&disk, &raft_dir, identity)?;
        let log = Log::open(
            Arc::clone(&disk),
            &raft_dir.join("wal"),
            (identity.cluster, identity.node),
            LogOptions {
                must_exist: lock.was_used(),
                cache_bytes: memory.log_cache_bytes(log.cache_bytes),
                ..log
            },
            work,
        )
        .map_err(|cause| OpenError::Log(Box::new(cause)))?;
        lock.write_identity()?;
        let snapshots = Snapshots::open(
            Arc::clone(&disk),
            &raft_dir.join("snapshots"),
            identity.cluster,
            memory.clone(),
        )
        .map_err(|cause| OpenError::Snapshots(Box::new(cause)))?;
        let state_dir = raft_dir.join("state");
        let snapshot = snapshots.current().clone();
        // If the snapshot is lost, the store of an earlier start may still have the state.
        let is_complete = || consistency::check(&log, snapshot.as_ref(), None, false).is_ok();
        let (writer, state) = if memory.is_small() && is_complete() {
            let state = load_snapshot(&snapshots)?;
            Generations::remove_all(disk.as_ref(), states.as_ref(), &state_dir)
                .map_err(|cause| OpenError::State(Box::new(OpenStateError::Database(cause))))?;
            (StateWriter::without_store(), state)
        } else {
            let (generations, opened) = Generations::open(disk, states, &state_dir, &memory)
                .map_err(|cause| OpenError::State(Box::new(cause)))?;
            let (generations, store, state) =
                recover(&log, &snapshots, generations, opened, &raft_dir)?;
            let log = log.clone();
            let writer =
                StateWriter::start(generations, store, &state, log, work, stored_after_rows);
            (writer.map_err(OpenError::Thread)?, state)
        };
        let writer = Arc::new(writer);
        let machine = StateMachine::new(
            state,
            log.clone(),
            Arc::clone(&writer),
            snapshots.clone(),
            work,
        );
        let applied = machine.applied();
        tracing::info!(
            dir = %raft_dir.display(),
            applied = applied.borrow().index(),
            hosts = applied.borrow().projection.len(),
            "store opened"
        );
        Ok(Self {
            log: LogStore::new(log.clone(), work),
            machine,
            stats: StoreStats::new(log.clone(), snapshots.clone(), applied.clone()),
            applied,
            snapshots,
            state: StoredState(Arc::clone(&writer)),
            closer: StoreCloser {
                log,
                writer,
                _lock: lock,
            },
        })
    }
}

type Recovered = (Generations, Box<dyn StateStore>, Applied);

/// Checks log, snapshot and state against each other, and selects the newer one of state and
/// snapshot.
fn recover(
    log: &Log,
    snapshots: &Snapshots,
    mut generations: Generations,
    opened: Option<(Box<dyn StateStore>, Applied)>,
    raft_dir: &Path,
) -> Result<Recovered, OpenError> {
    let snapshot = snapshots.current().clone();
    let stored = opened.as_ref().and_then(|(_, state)| state.applied);
    consistency::check(log, snapshot.as_ref(), stored, opened.is_some()).map_err(|cause| {
        OpenError::Inconsistency {
            dir: raft_dir.to_owned(),
            cause,
        }
    })?;
    let reached = snapshot
        .as_ref()
        .and_then(|current| current.meta.last_log_id);
    if let Some((store, state)) = opened
        && state.applied >= reached
    {
        return Ok((generations, store, state));
    }
    let state = load_snapshot(snapshots)?;
    tracing::info!(
        from = state.index(),
        "the state is rebuilt from snapshot and log"
    );
    let store = generations.rebuild(&state).map_err(OpenError::Store)?;
    Ok((generations, store, state))
}

/// The state in the current snapshot; an empty one if there is none.
fn load_snapshot(snapshots: &Snapshots) -> Result<Applied, OpenError> {
    let Some(current) = snapshots.current().clone() else {
        return Ok(Applied::default());
    };
    let (file, cluster, memory) = (&current.file, snapshots.cluster(), snapshots.memory());
    load(file.path(), file.disk_file(), cluster, memory)
        .map_err(|cause| OpenError::Rebuild(Box::new(cause)))
}

/// Closes a store.
///
/// Shut openraft down first: it uses the log and the state machine.
pub struct StoreCloser {
    log: Log,
    writer: Arc<StateWriter>,
    /// Released last.
    _lock: DataDirLock,
}

impl StoreCloser {
    /// Writes and flushes the queues, ends the threads and unlocks the directory. Blocks. Long
    /// writes of the state are left out, and after an error no acknowledged data is lost either: the
    /// next start applies the changes again.
    pub fn close(self) -> Result<(), StateFault> {
        let Self { log, writer, _lock } = self;
        // The state writer flushes the log before it writes the last rows.
        let stored = writer.stop();
        log.close();
        stored
    }
}

impl fmt::Debug for StoreCloser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreCloser")
            .field("log", &self.log)
            .finish_non_exhaustive()
    }
}

/// Why a store cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// This node cannot use the data directory.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The log cannot be opened.
    #[error("the log cannot be opened")]
    Log(#[source] Box<OpenLogError>),
    /// The snapshots cannot be opened.
    #[error("the snapshots cannot be opened")]
    Snapshots(#[source] Box<OpenSnapshotsError>),
    /// The state can neither be opened nor replaced.
    #[error("the state cannot be opened")]
    State(#[source] Box<OpenStateError>),
    /// Log, snapshot and state contradict each other.
    #[error("the log, snapshot and state in {} contradict each other", dir.display())]
    Inconsistency {
        /// The directory of Raft's files.
        dir: PathBuf,
        #[source]
        cause: Inconsistency,
    },
    /// The state must be rebuilt from a snapshot that cannot be used.
    #[error("the state must be rebuilt, but its snapshot cannot be used")]
    Rebuild(#[source] Box<SnapshotError>),
    /// The rebuilt state cannot be stored.
    #[error("the rebuilt state cannot be stored")]
    Store(#[source] StateError),
    /// The data cannot be replaced by a snapshot of the leader.
    #[error("the log and the state cannot be replaced by those of the leader")]
    Replacement(#[source] io::Error),
    /// The operating system cannot start a thread.
    #[error("cannot start the thread that stores the state")]
    Thread(#[source] io::Error),
}

impl OpenError {
    /// Whether the next start may succeed: the error came from the disk or the operating system, or
    /// another process uses the directory. Damaged data, another node's directory and a newer
    /// format need an operator.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::State(cause) if matches!(**cause, OpenStateError::Newer(_)) => false,
            Self::Identity(IdentityError::Locked { .. })
            | Self::State(_)
            | Self::Store(_)
            | Self::Replacement(_)
            | Self::Thread(_) => true,
            Self::Identity(_)
            | Self::Log(_)
            | Self::Snapshots(_)
            | Self::Inconsistency { .. }
            | Self::Rebuild(_) => caused_by_the_system(self),
        }
    }
}

/// Whether the operating system reported one of the causes.
fn caused_by_the_system(error: &OpenError) -> bool {
    hosts::error_chain::causes::<io::Error>(error)
        .next()
        .is_some()
}
