//! The write queue: groups waiting calls, flushes once per group, and acknowledges in order.
//!
//! The state in memory changes when a call enters the queue; the call is acknowledged when its
//! group is flushed.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use std::{io, mem};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::Entry;
use super::failure::LogFailure;
use super::format::LogMeta;
use super::index::Index;
use super::writer::{Segment, Writer};
use crate::disk::Disk;
use crate::histogram::Histogram;
use crate::log_id::{LogId, Vote};

/// Called once with the result, after the flush.
pub(super) type Callback = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A queued call.
pub(super) struct Job {
    pub(super) operation: Operation,
    pub(super) done: Option<Callback>,
}

pub(super) enum Operation {
    Append { ticket: u64, entries: Vec<Entry> },
    Vote(Vote),
    Truncate(Option<LogId>),
    Purge(LogId),
    Committed(Option<LogId>),
    Flush,
}

/// State shared by the handles and the writer.
pub(super) struct Shared {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    state: Mutex<State>,
    /// Signals the writer thread: the queue has work, or the log closes.
    work: Condvar,
    /// Signals waiting callers: more appends are durable, or the log has failed.
    durable: Condvar,
    /// How long records without a waiting call wait for another write: see
    /// [`LogOptions::commit_delay`](super::LogOptions::commit_delay).
    commit_delay: Duration,
    /// How long the flushes since the log was opened took, and the bytes written since then.
    pub(super) flushes: Histogram,
    pub(super) written_bytes: AtomicU64,
    /// The writer, if it has no thread of its own.
    inline: Option<Mutex<Writer>>,
}

/// The state of the log, as callers see it.
pub(super) struct State {
    pub(super) meta: LogMeta,
    pub(super) index: Index,
    /// The segments that contain readable entries.
    pub(super) segments: BTreeMap<u64, Segment>,
    pub(super) flush_times: FlushTimes,
    /// The first failure; all later calls get it.
    failure: Option<LogFailure>,
    queue: Vec<Job>,
    /// Whether a call waits for the queue to be flushed.
    has_waiters: bool,
    /// Whether a writer without a thread leaves the queue alone.
    is_delayed: bool,
    closing: bool,
    /// The number of the newest append.
    ticket: u64,
    /// The number of the newest durable append.
    durable: u64,
}

impl State {
    pub(super) fn new(
        meta: LogMeta,
        index: Index,
        segments: BTreeMap<u64, Segment>,
    ) -> Mutex<Self> {
        Mutex::new(Self {
            meta,
            index,
            segments,
            flush_times: FlushTimes::default(),
            failure: None,
            queue: Vec::new(),
            has_waiters: false,
            is_delayed: false,
            closing: false,
            ticket: 0,
            durable: 0,
        })
    }

    /// Numbers the next append.
    pub(super) fn ticket(&mut self) -> u64 {
        self.ticket += 1;
        self.ticket
    }
}

impl Shared {
    pub(super) fn new(
        disk: Arc<dyn Disk>,
        dir: PathBuf,
        state: Mutex<State>,
        commit_delay: Duration,
    ) -> Self {
        Self {
            disk,
            dir,
            state,
            work: Condvar::new(),
            durable: Condvar::new(),
            commit_delay,
            flushes: Histogram::default(),
            written_bytes: AtomicU64::new(0),
            inline: None,
        }
    }

    /// Makes calls write on their own thread, with `writer`.
    pub(super) fn inline(self, writer: Writer) -> Self {
        Self {
            inline: Some(Mutex::new(writer)),
            ..self
        }
    }

    /// Locks the state. It is consistent after a panic, too: every change happens under one lock
    /// after its checks.
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Rejects a call after a failure or after `close`.
    pub(super) fn check(&self, state: &State) -> Result<(), LogFailure> {
        match &state.failure {
            Some(failure) => Err(failure.clone()),
            None if state.closing => Err(LogFailure::Closed {
                dir: self.dir.clone(),
            }),
            None => Ok(()),
        }
    }

    /// Records a failure and returns the first one. Wakes callers that wait for durable appends.
    pub(super) fn fail(&self, state: &mut State, failure: LogFailure) -> LogFailure {
        self.durable.notify_all();
        state.failure.get_or_insert(failure).clone()
    }

    /// Changes the state and queues the operation that makes the change durable. After a failure,
    /// or if `change` rejects the call, neither happens. `done` is called only if this returns
    /// `Ok`. An operation without `done` replaces a preceding one without, and is written with the
    /// next one that has it, or after the delay on a writer thread.
    pub(super) fn submit(
        &self,
        done: Option<Callback>,
        change: impl FnOnce(&mut State) -> io::Result<Operation>,
    ) -> io::Result<()> {
        let mut state = self.state();
        self.check(&state)?;
        let operation = change(&mut state)?;
        let has_waiters = done.is_some();
        // Only committed ids come without a waiting call, and the newest one is enough.
        if !has_waiters && state.queue.last().is_some_and(|last| last.done.is_none()) {
            state.queue.pop();
        }
        state.queue.push(Job { operation, done });
        if has_waiters {
            state.has_waiters = true;
            drop(state);
            self.wake();
        }
        Ok(())
    }

    /// Waits until all earlier appends are durable. Requests no flush: appends are flushed as soon
    /// as the disk is free.
    pub(super) fn until_durable(&self) -> Result<(), LogFailure> {
        let mut state = self.state();
        let awaited = state.ticket;
        if let Some(writer) = self.inline.as_ref().filter(|_| state.is_delayed) {
            drop(state);
            self.write_queue(writer);
            state = self.state();
        }
        while state.durable < awaited {
            if let Some(failure) = &state.failure {
                return Err(failure.clone());
            }
            self.durable.wait(&mut state);
        }
        Ok(())
    }

    /// Rejects new calls and has the queue written.
    pub(super) fn close(&self) {
        {
            let mut state = self.state();
            (state.closing, state.is_delayed) = (true, false);
        }
        self.wake();
    }

    /// While `delayed`, a writer without a thread writes the queue only for [`Self::until_durable`].
    pub(super) fn delay(&self, delayed: bool) {
        self.state().is_delayed = delayed;
        self.wake();
    }

    /// Has the queue written: by the writer thread, or on this thread unless that is delayed.
    fn wake(&self) {
        match &self.inline {
            None => {
                self.work.notify_one();
            }
            Some(_) if self.state().is_delayed => {}
            Some(writer) => self.write_queue(writer),
        }
    }

    /// Writes the queue on this thread.
    fn write_queue(&self, writer: &Mutex<Writer>) {
        let mut jobs = Vec::new();
        let written = {
            // Locked before the queue is taken, so that two callers write in queue order.
            let mut writer = writer.lock();
            mem::swap(&mut jobs, &mut self.state().queue);
            self.state().has_waiters = false;
            self.write(&mut writer, &jobs)
        };
        answer(&mut jobs, &written);
        while self.remove_obsolete(&mut writer.lock()) {}
        // There is no thread that could do it at the end.
        self.mark(&mut writer.lock());
    }

    /// The loop of the writer thread.
    pub(super) fn run(&self, mut writer: Writer) {
        let _guard = FailPending(self);
        let mut jobs = Vec::new();
        let mut idle = false;
        while self.next(&mut jobs, idle) {
            if !jobs.is_empty() {
                let written = self.write(&mut writer, &jobs);
                answer(&mut jobs, &written);
            }
            // One segment per turn, so that a group waits for one removal at most.
            idle = !self.remove_obsolete(&mut writer);
        }
        self.mark(&mut writer);
    }

    /// Takes the whole queue, and waits for work if `idle`. Returns false when the log is closed
    /// and all work is done.
    fn next(&self, jobs: &mut Vec<Job>, idle: bool) -> bool {
        let mut state = self.state();
        while idle && !state.has_waiters && !state.closing {
            let waited = self.work.wait_for(&mut state, self.commit_delay);
            if waited.timed_out() && !state.queue.is_empty() {
                break;
            }
        }
        mem::swap(jobs, &mut state.queue);
        state.has_waiters = false;
        !(state.closing && idle && jobs.is_empty())
    }

    /// Writes a group and records the places of its entries.
    fn write(&self, writer: &mut Writer, jobs: &[Job]) -> Result<(), LogFailure> {
        // After a failure the end of the file is unknown, so nothing is appended.
        if let Some(failure) = &self.state().failure {
            return Err(failure.clone());
        }
        let written = writer.disk_wait().during(|| writer.write(jobs));
        self.written_bytes.store(writer.written_bytes(), Relaxed);
        let mut state = self.state();
        if let Err(failure) = written {
            return Err(self.fail(&mut state, failure));
        }
        self.durable.notify_all();
        if let Some(time) = writer.flush_time() {
            state.flush_times.add(time);
            self.flushes.observe(time);
        }
        for job in jobs {
            if let Operation::Append { ticket, .. } = job.operation {
                state.durable = ticket;
            }
        }
        for placed in writer.placed() {
            state
                .index
                .stored(placed.index, placed.ticket, placed.stored);
        }
        state.index.evict();
        for (sequence, segment) in writer.written() {
            state.segments.insert(sequence, segment);
        }
        Ok(())
    }

    /// Writes the flush marker of the last group, unless another group waits: that group then
    /// carries it.
    fn mark(&self, writer: &mut Writer) {
        {
            let state = self.state();
            if state.failure.is_some() || state.has_waiters {
                return;
            }
        }
        let marked = writer.disk_wait().during(|| writer.mark());
        let mut state = self.state();
        match marked {
            Ok(()) => {
                let (sequence, segment) = writer.current();
                state.segments.insert(sequence, segment);
            }
            Err(failure) => {
                self.fail(&mut state, failure);
            }
        }
    }

    /// Removes the oldest segment if all its entries are purged. Returns false if there is none to
    /// remove.
    fn remove_obsolete(&self, writer: &mut Writer) -> bool {
        let Some(sequence) = writer.next_obsolete() else {
            return false;
        };
        let mut state = self.state();
        if state.failure.is_some() {
            return false;
        }
        state.segments.remove(&sequence);
        drop(state);
        match writer.disk_wait().during(|| writer.remove_obsolete()) {
            Ok(()) => true,
            Err(failure) => {
                self.fail(&mut self.state(), failure);
                false
            }
        }
    }
}

/// Reports the result to the calls of a group, in order.
fn answer(jobs: &mut Vec<Job>, written: &Result<(), LogFailure>) {
    for done in jobs.drain(..).filter_map(|job| job.done) {
        done(written.clone().map_err(io::Error::from));
    }
}

/// Fails all waiting calls when the writer thread ends, also by a panic.
struct FailPending<'a>(&'a Shared);

impl Drop for FailPending<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        let dir = self.0.dir.clone();
        let failure = match state.closing {
            true => LogFailure::Closed { dir },
            false => LogFailure::Gone { dir },
        };
        let failure = self.0.fail(&mut state, failure);
        let mut jobs = mem::take(&mut state.queue);
        drop(state);
        answer(&mut jobs, &Err(failure));
    }
}

/// The durations of the last flushes, oldest first.
#[derive(Debug, Default)]
pub(super) struct FlushTimes(VecDeque<Duration>);

/// The number of flushes that count: few, so that a disk that has become slow is noticed soon.
const FLUSHES_KEPT: usize = 9;

/// The fewest flushes with a typical duration: one of fewer may be a single spike.
const FLUSHES_NEEDED: usize = 3;

impl FlushTimes {
    /// Adds the newest flush.
    fn add(&mut self, time: Duration) {
        if self.0.len() == FLUSHES_KEPT {
            self.0.pop_front();
        }
        self.0.push_back(time);
    }

    /// The median; `None` after too few flushes.
    pub(super) fn median(&self) -> Option<Duration> {
        if self.0.len() < FLUSHES_NEEDED {
            return None;
        }
        let mut times: Vec<Duration> = self.0.iter().copied().collect();
        hosts::sort::ascending(&mut times);
        times.get(times.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn median_of(times: impl IntoIterator<Item = u64>) -> Option<Duration> {
        let mut flushes = FlushTimes::default();
        for time in times {
            flushes.add(Duration::from_millis(time));
        }
        flushes.median()
    }

    #[test]
    fn a_single_slow_flush_does_not_count() {
        assert_eq!(median_of([900, 900]), None);
        assert_eq!(median_of([900, 1, 2]), Some(Duration::from_millis(2)));
        assert_eq!(median_of([1, 2, 900, 3]), Some(Duration::from_millis(3)));
    }

    #[test]
    fn only_recent_flushes_count() {
        let slow_since = |flushes| median_of([1; 100].into_iter().chain(vec![200; flushes]));
        assert_eq!(slow_since(4), Some(Duration::from_millis(1)));
        assert_eq!(slow_since(5), Some(Duration::from_millis(200)));
    }
}
