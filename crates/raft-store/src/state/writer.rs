//! Writes the state store in the background, long after changes are acknowledged.
//!
//! The queue has a set of changed keys and the newest state, where the writer looks their values
//! up. It is written with each snapshot, when a caller waits for it, when it is full, and when that
//! saves the next start much work. Many changes of one host thus become one write, and memory is
//! bounded by the number of keys; `apply` waits only if that limit is reached. The first failure is
//! final: the node stops, and the next start applies the missing changes again.
//!
//! A start reads a row from the log as fast as from the state store. So a write saves only the work
//! for each entry, and for rows that have changed more than once. An import of new hosts has little
//! of both, and stays in the queue, also at a stop.
//!
//! Under a lasting load, these writes would take a quarter of a follower's CPU time. So a queue that
//! spans [`DEFERRED_FROM_ENTRIES`] entries is deferred: it is not written with a snapshot, and only
//! at [`PENDING_ROWS_MAX`] keys. The node requests it through [`super::StoredState`].
//!
//! A stop leaves out long writes: it removes an unfinished generation, and drops a queue of
//! [`STORED_AFTER_ROWS`] keys or more. The stored state then ends at an earlier entry, as after a
//! kill. Nothing is lost: the log is only purged up to a durable snapshot, so the next start finds
//! every entry after the stored state, or after a newer snapshot.
//!
//! A large change, such as an import, may replace most rows. While its parts arrive, no write
//! begins without a caller that waits, and a new generation is ended early once. So the change does
//! not share the processor with a write that it makes obsolete, and later changes need not wait for
//! that write.
//!
//! openraft applies an entry once a majority has flushed it, perhaps without this node. The state
//! is never written ahead of this node's log: the next start would conclude that the log has lost
//! entries.

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use futures::channel::oneshot;
use hosts::RowKey;
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::sync::watch;

use super::generations::panic_text;
use super::keys::StateKey;
use super::worker::{Job, Worker};
use super::{Generations, StateError, StateStore};
use crate::applied::Applied;
use crate::disk::Work;
use crate::limits::{DEFERRED_FROM_ENTRIES, ENTRY_COST_ROWS, PENDING_ROWS_MAX, STORED_AFTER_ROWS};
use crate::log::Log;

/// The state can no longer be stored, so the node must stop.
#[derive(Debug, Clone, thiserror::Error)]
#[error("the state can no longer be stored; the node stops, and rebuilds it at the next start")]
pub struct StateFault {
    #[source]
    cause: Arc<dyn Error + Send + Sync>,
}

impl From<StateFault> for io::Error {
    fn from(fault: StateFault) -> Self {
        Self::other(fault)
    }
}

/// The writer of the state store.
#[derive(Debug)]
pub(crate) struct StateWriter {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
    has_store: bool,
}

#[derive(Debug)]
struct Shared {
    queue: Mutex<Queue>,
    /// The queue is written once that saves the next start so many rows.
    rows_max: usize,
    /// Signals the thread: the queue is due.
    wake: Condvar,
    /// The number of times the queue was taken.
    taken: watch::Sender<u64>,
    fault: watch::Sender<Option<StateFault>>,
    /// The worker, if there is no thread: each caller then does the work.
    inline: Option<Mutex<Worker>>,
}

#[derive(Debug, Default)]
struct Queue {
    job: Job,
    /// How often the rows of the job have changed, without those that each entry has.
    row_changes: usize,
    /// Callers that wait until all earlier writes are durable.
    waiting: Vec<oneshot::Sender<()>>,
    /// Whether the parts of a large change are arriving.
    is_postponed: bool,
    /// Whether the worker has ended a job early because of that.
    has_rest: bool,
    stop: bool,
    /// The index of the last entry in the durable state; 0 if there is none.
    stored_index: u64,
}

impl StateWriter {
    /// Starts a writer on `store`, the current generation with the state `stored`, for entries that
    /// `log` has flushed. It writes once that saves `rows_max` rows, at most [`STORED_AFTER_ROWS`].
    pub(crate) fn start(
        generations: Generations,
        store: Box<dyn StateStore>,
        stored: &Applied,
        log: Log,
        work: Work,
        rows_max: usize,
    ) -> io::Result<Self> {
        let mut worker = Worker::new(generations, store, log);
        worker.close().map_err(io::Error::other)?;
        let (inline, threaded) = match work {
            Work::Inline => (Some(Mutex::new(worker)), None),
            Work::Threads => (None, Some(worker)),
        };
        let shared = Shared::new(inline, rows_max);
        shared.queue().stored_index = stored.index().unwrap_or(0);
        let thread = threaded
            .map(|worker| {
                let shared = Arc::clone(&shared);
                thread::Builder::new()
                    .name("state".to_owned())
                    .spawn(move || shared.serve(worker))
            })
            .transpose()?;
        Ok(Self {
            shared,
            thread: Mutex::new(thread),
            has_store: true,
        })
    }

    /// The writer of a node without a state store: it writes nothing.
    pub(crate) fn without_store() -> Self {
        Self {
            shared: Shared::new(None, STORED_AFTER_ROWS),
            thread: Mutex::new(None),
            has_store: false,
        }
    }

    /// Set when the state can no longer be stored.
    pub(crate) fn fault(&self) -> watch::Receiver<Option<StateFault>> {
        self.shared.fault.subscribe()
    }

    /// The index of the last entry in the durable state; 0 if there is none.
    pub(super) fn stored_index(&self) -> u64 {
        self.shared.queue().stored_index
    }

    /// Whether a write saves the next start much work, and no large change is arriving.
    pub(super) fn saves_much(&self) -> bool {
        let queue = self.shared.queue();
        !queue.is_postponed && queue.saves(self.shared.rows_max)
    }

    /// Whether the queue spans so many entries that a snapshot does not write it.
    pub(crate) fn is_deferred(&self) -> bool {
        self.shared.queue().is_deferred()
    }

    /// Queues the values of `rows` in `to`, and its position.
    pub(crate) fn store(&self, to: Arc<Applied>, rows: BTreeSet<RowKey>) -> Result<(), StateFault> {
        self.add(to, rows, false)
    }

    /// Does the same before the first part of a large change. The next call follows its last one.
    pub(crate) fn store_before_parts(
        &self,
        to: Arc<Applied>,
        rows: BTreeSet<RowKey>,
    ) -> Result<(), StateFault> {
        self.add(to, rows, true)
    }

    fn add(
        &self,
        to: Arc<Applied>,
        rows: BTreeSet<RowKey>,
        parts_follow: bool,
    ) -> Result<(), StateFault> {
        if !self.has_store {
            return Ok(());
        }
        // A large change has many keys, which must not be added while the queue is locked.
        let keys: BTreeSet<_> = rows.into_iter().map(StateKey::of).collect();
        let is_of_entries = |key: &&StateKey| matches!(key, StateKey::Changes(_));
        let row_changes = keys.len() - keys.iter().filter(is_of_entries).count();
        self.queue(|queue| {
            queue.job.to = Some(to);
            queue.job.add(keys);
            queue.row_changes += row_changes;
            queue.is_postponed = parts_follow;
        })
    }

    /// Waits until the queue is below [`PENDING_ROWS_MAX`]. While parts arrive, it does not grow.
    pub(crate) async fn wait_for_capacity(&self) -> Result<(), StateFault> {
        let mut taken = self.shared.taken.subscribe();
        loop {
            self.shared.check()?;
            let has_capacity = {
                let queue = self.shared.queue();
                queue.is_postponed || queue.job.keys.len() < PENDING_ROWS_MAX
            };
            if has_capacity || taken.changed().await.is_err() {
                return Ok(());
            }
        }
    }

    /// Waits until all queued writes are durable.
    pub(crate) async fn sync(&self) -> Result<(), StateFault> {
        if !self.has_store {
            return Ok(());
        }
        let (done, wait) = oneshot::channel();
        self.queue(|queue| queue.waiting.push(done))?;
        self.finished(wait).await
    }

    /// Replaces the whole state with a new, durable generation.
    pub(crate) async fn replace(&self, with: Arc<Applied>) -> Result<(), StateFault> {
        if !self.has_store {
            return Ok(());
        }
        let (done, wait) = oneshot::channel();
        self.queue(|queue| {
            // The changed keys belong to the replaced state.
            queue.job = Job {
                replace: Some(with),
                ..Job::default()
            };
            queue.row_changes = 0;
            queue.is_postponed = false;
            queue.waiting.push(done);
        })?;
        self.finished(wait).await
    }

    async fn finished(&self, wait: oneshot::Receiver<()>) -> Result<(), StateFault> {
        match wait.await {
            Ok(()) => Ok(()),
            Err(oneshot::Canceled) => {
                self.shared.check()?;
                Err(StateFault::new("its writer has stopped"))
            }
        }
    }

    /// Writes and flushes the queue unless that takes long or saves little, and ends the thread. Blocks.
    pub(crate) fn stop(&self) -> Result<(), StateFault> {
        {
            let mut queue = self.shared.queue();
            let saves_enough = queue.saves(queue.job.keys.len() / 2);
            if !saves_enough && !self.shared.is_due(&queue) {
                queue.job = Job::default();
            }
            queue.stop = true;
        }
        self.shared.wake.notify_one();
        let thread = self.thread.lock().take();
        match thread {
            // The thread catches panics and reports them as the fault.
            Some(thread) => drop(thread.join()),
            None => self.shared.work_inline(),
        }
        self.shared.check()
    }

    fn queue(&self, add: impl FnOnce(&mut Queue)) -> Result<(), StateFault> {
        self.shared.check()?;
        let becomes_due = {
            let mut queue = self.shared.queue();
            if queue.stop {
                return Err(StateFault::new("its writer has stopped"));
            }
            let was_due = self.shared.is_due(&queue);
            add(&mut queue);
            !was_due && self.shared.is_due(&queue)
        };
        if becomes_due {
            self.shared.wake.notify_one();
        }
        self.shared.work_inline();
        self.shared.check()
    }
}

impl Drop for StateWriter {
    fn drop(&mut self) {
        if let Err(fault) = self.stop() {
            tracing::error!(fault = %hosts::error_chain::Chain(&fault), "the state was not stored completely; the next start rebuilds it");
        }
    }
}

impl Shared {
    fn new(inline: Option<Mutex<Worker>>, rows_max: usize) -> Arc<Self> {
        Arc::new(Self {
            queue: Mutex::default(),
            rows_max: rows_max.min(STORED_AFTER_ROWS),
            wake: Condvar::new(),
            taken: watch::Sender::new(0),
            fault: watch::Sender::new(None),
            inline,
        })
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock()
    }

    fn check(&self) -> Result<(), StateFault> {
        match self.fault.borrow().as_ref() {
            Some(fault) => Err(fault.clone()),
            None => Ok(()),
        }
    }

    /// Whether a caller waits, or the queue is long and no large change is arriving.
    fn is_due(&self, queue: &Queue) -> bool {
        let is_full = queue.job.keys.len() >= PENDING_ROWS_MAX;
        let is_long = is_full || (!queue.is_deferred() && queue.saves(self.rows_max));
        queue.stop
            || queue.job.replace.is_some()
            || !queue.waiting.is_empty()
            || (!queue.is_postponed && (is_long || queue.has_rest))
    }

    /// The loop of the writer thread.
    fn serve(&self, mut worker: Worker) {
        loop {
            let queue = {
                let mut queue = self.queue();
                while !self.is_due(&queue) {
                    self.wake.wait(&mut queue);
                }
                queue.take()
            };
            let stop = queue.stop;
            if !self.work(&mut worker, queue) || stop {
                return;
            }
        }
    }

    fn work_inline(&self) {
        let Some(worker) = &self.inline else { return };
        let queue = {
            let mut queue = self.queue();
            if !self.is_due(&queue) {
                return;
            }
            queue.take()
        };
        let mut worker = worker.lock();
        self.work(&mut worker, queue);
    }

    /// Writes the queue. Returns false if nothing can be written after it: after a failure, or when
    /// the node stops and a long write was left out.
    fn work(&self, worker: &mut Worker, queue: Queue) -> bool {
        if self.fault.borrow().is_some() {
            return false;
        }
        self.taken.send_modify(|taken| *taken += 1);
        let Queue {
            job,
            row_changes: _,
            waiting,
            is_postponed: _,
            has_rest,
            stop,
            stored_index: _,
        } = queue;
        let index = job.index();
        // A job that was ended early once is finished, so that the state is stored at some time.
        let can_wait = waiting.is_empty() && !has_rest;
        let is_unwanted = || {
            let now = self.queue();
            now.stop || (can_wait && now.is_postponed && now.waiting.is_empty())
        };
        // A worker is not used again after a panic.
        let done = catch_unwind(AssertUnwindSafe(|| {
            let is_done = worker.work(job, stop, &is_unwanted)?;
            worker.flush()?;
            worker.close()?;
            Ok::<_, StateError>(is_done)
        }));
        let fault = match done {
            Ok(Ok(true)) => {
                if let Some(index) = index {
                    self.queue().stored_index = index;
                }
                for done in waiting {
                    // A cancelled caller has dropped its receiver.
                    done.send(()).unwrap_or_default();
                }
                return true;
            }
            Ok(Ok(false)) if self.leave_rest() => return true,
            Ok(Ok(false)) => {
                tracing::info!(
                    "a long write of the state was left out: the next start applies the last changes again"
                );
                None
            }
            Ok(Err(cause)) => Some(StateFault {
                cause: Arc::new(cause),
            }),
            Err(panic) => Some(StateFault::new(&panic_text(panic.as_ref()))),
        };
        self.fault.send_replace(fault);
        // Waiting calls, and those queued meanwhile, get an error when their senders are dropped.
        drop(self.queue().take());
        self.taken.send_modify(|taken| *taken += 1);
        false
    }

    /// Notes that the worker has ended a job early. Returns false if the node stops.
    fn leave_rest(&self) -> bool {
        let mut queue = self.queue();
        queue.has_rest = !queue.stop;
        queue.has_rest
    }
}

impl Queue {
    /// Whether a write saves the next start the work for so many `rows`. That start loads the changed
    /// keys, and need not apply the entries.
    fn saves(&self, rows: usize) -> bool {
        let Some(to) = &self.job.to else {
            return false;
        };
        let entries = to.index().unwrap_or(0).saturating_sub(self.stored_index);
        let for_entries = entries.saturating_mul(ENTRY_COST_ROWS);
        let applying = for_entries.saturating_add(self.row_changes as u64);
        applying.saturating_sub(self.job.keys.len() as u64) >= rows as u64
    }

    fn is_deferred(&self) -> bool {
        let first_deferred = self.stored_index + DEFERRED_FROM_ENTRIES;
        self.job.index() >= Some(first_deferred)
    }

    /// Takes the queue; the stored index and the requests to stop and to wait for a large change remain.
    fn take(&mut self) -> Self {
        let next = Self {
            is_postponed: self.is_postponed,
            stop: self.stop,
            stored_index: self.stored_index,
            ..Self::default()
        };
        mem::replace(self, next)
    }
}

impl StateFault {
    fn new(why: &str) -> Self {
        let cause: Box<dyn Error + Send + Sync> = why.into();
        Self {
            cause: cause.into(),
        }
    }
}

#[cfg(test)]
mod tests;
