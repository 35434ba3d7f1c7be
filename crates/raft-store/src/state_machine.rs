//! Applies committed entries: decodes, applies, stores and publishes them.
//!
//! `hosts` decides what a change does. This module decides whether an entry is valid: it must have
//! been decided in the term of its entry, and a change in parts must be complete. A rejected or
//! void change modifies nothing, on all nodes alike. An entry that cannot be decoded stops the
//! node, and so does a change that exceeds its memory limit. Entries are published in batches, and
//! proposers are answered only after that: a client that reads after its answer sees its change.

mod applier;
mod batch;
mod last_snapshot;
mod log_tail;

pub use log_tail::LogTail;

use std::io;
use std::sync::Arc;
use std::time::Instant;

use futures::Stream;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use tokio::sync::watch;

use self::applier::Applier;
use self::batch::Batch;
use self::last_snapshot::LastSnapshot;
use crate::applied::{Applied, Release};
use crate::blocking::run_on_thread;
use crate::disk::Work;
use crate::failpoint;
use crate::log::Log;
use crate::raft::{RaftLogId, RaftSnapshot, SnapshotMeta, StoredMembership, TypeConfig};
use crate::snapshot::{SnapshotError, SnapshotFile, Snapshots, load};
use crate::state::StateWriter;

/// The state machine of a node; openraft owns it.
#[derive(Debug)]
pub struct StateMachine {
    /// Never locked by two tasks: openraft applies entries and handles snapshots one after the
    /// other.
    applier: Arc<Mutex<Applier>>,
    applied: watch::Receiver<Arc<Applied>>,
    /// When the last snapshot was begun.
    snapshot_at: Option<Instant>,
    storage: Storage,
}

/// The storage that the state machine and its snapshot builders share.
#[derive(Debug, Clone)]
struct Storage {
    log: Log,
    writer: Arc<StateWriter>,
    snapshots: Snapshots,
    work: Work,
}

impl StateMachine {
    /// Continues from `state`, which `writer` has stored.
    pub(crate) fn new(
        state: Applied,
        log: Log,
        writer: Arc<StateWriter>,
        snapshots: Snapshots,
        work: Work,
    ) -> Self {
        let state = Applied {
            release: Arc::new(Release::new(work)),
            ..state
        };
        let applier = Applier::new(state, Arc::clone(&writer), snapshots.memory().clone());
        Self {
            applied: applier.applied(),
            applier: Arc::new(Mutex::new(applier)),
            snapshot_at: None,
            storage: Storage {
                log,
                writer,
                snapshots,
                work,
            },
        }
    }

    /// The newest applied state.
    pub fn applied(&self) -> watch::Receiver<Arc<Applied>> {
        self.applied.clone()
    }

    fn current(&self) -> Arc<Applied> {
        Arc::clone(&self.applied.borrow())
    }

    /// Applies a batch: on a thread if that takes long, because the threads of the async runtime
    /// also send and answer heartbeats.
    async fn apply_batch(&self, batch: Batch) -> io::Result<()> {
        if !batch.is_long() {
            return self.applier.lock().apply(batch);
        }
        let applier = Arc::clone(&self.applier);
        let apply = move || applier.lock().apply(batch);
        run_on_thread(self.storage.work, "apply", apply).await?
    }

    /// Whether a snapshot of `state` is worth its cost.
    fn is_snapshot_due(&self, state: &Applied) -> bool {
        let Storage { log, snapshots, .. } = &self.storage;
        let Some((meta, bytes)) = snapshots.newest() else {
            return true;
        };
        let last = meta.last_log_id;
        let last_snapshot = LastSnapshot {
            bytes,
            log_bytes: log.bytes_after(last.map(|last| last.index)),
            age: self.snapshot_at.map(|at| at.elapsed()),
            is_newer_required: snapshots.is_required_after(last),
        };
        last < state.applied && last_snapshot.is_next_due()
    }

    fn builder(&self) -> SnapshotBuilder {
        SnapshotBuilder {
            state: self.applier.lock().complete_state(),
            storage: self.storage.clone(),
        }
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<RaftLogId>, StoredMembership)> {
        let state = self.current();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        loop {
            self.storage.writer.wait_for_capacity().await?;
            let current = self.current();
            let (batch, more) = Batch::read(&current.projection, &mut entries).await;
            drop(current);
            self.apply_batch(batch).await?;
            if !more? {
                return Ok(());
            }
        }
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder> {
        let builder = self.builder();
        if !force && !self.is_snapshot_due(&builder.state) {
            return None;
        }
        self.snapshot_at = Some(Instant::now());
        Some(builder)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        self.builder()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotFile,
    ) -> io::Result<()> {
        let Storage {
            log: _,
            writer,
            snapshots,
            work,
        } = self.storage.clone();
        let meta = meta.clone();
        let state = run_on_thread(work, "snapshot-installer", move || {
            failpoint::SNAPSHOT_INSTALL.pass()?;
            Ok::<_, io::Error>(install(&snapshots, meta, snapshot)?)
        })
        .await??;
        failpoint::SNAPSHOT_INSTALLED.pass()?;
        let state = self.applier.lock().replace_with(&state);
        writer.replace(Arc::clone(&state)).await?;
        self.applier.lock().publish(state);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot>> {
        Ok(self.storage.snapshots.latest())
    }
}

/// Installs a snapshot durably and returns its state. The state store is replaced afterwards: after
/// a crash in between, the next start finds it older than the snapshot and rebuilds it.
pub(crate) fn install(
    snapshots: &Snapshots,
    meta: SnapshotMeta,
    file: SnapshotFile,
) -> Result<Arc<Applied>, SnapshotError> {
    let state = match file.loaded() {
        Some(state) => Arc::clone(state),
        None => Arc::new(load(
            file.path(),
            file.disk_file(),
            snapshots.cluster(),
            snapshots.memory(),
        )?),
    };
    if state.applied != meta.last_log_id || state.membership != meta.last_membership {
        return Err(SnapshotError::NotAsAnnounced {
            path: file.path().to_owned(),
            why: "its last entry or its membership differs".to_owned(),
        });
    }
    snapshots.adopt(meta, file)?;
    Ok(state)
}

/// Builds a snapshot of one state.
#[derive(Debug)]
pub struct SnapshotBuilder {
    state: Arc<Applied>,
    storage: Storage,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot> {
        let Storage {
            log,
            writer,
            snapshots,
            work,
        } = self.storage.clone();
        let state = Arc::clone(&self.state);
        let built = run_on_thread(work, "snapshot-builder", move || {
            // openraft applies an entry once a majority has flushed it, perhaps without this node.
            // A snapshot must not include entries that this node's log could lose.
            log.until_appends_are_durable()?;
            failpoint::SNAPSHOT_BUILD.pass()?;
            Ok::<_, io::Error>(snapshots.build(&state)?)
        })
        .await??;
        // A state that reaches as far as the snapshot is not rebuilt at the next start. A deferred
        // one is written before the log is purged.
        failpoint::SNAPSHOT_SYNC.pass()?;
        if !writer.is_deferred() {
            writer.sync().await?;
        }
        Ok(RaftSnapshot {
            meta: built.meta,
            snapshot: built.file,
        })
    }
}
