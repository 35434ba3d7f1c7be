//! The Raft log: votes and entries in one ordered stream of segment files.
//!
//! An append is acknowledged after its flush, never before: the leader counts it towards the
//! majority. Queued calls are written and flushed as one group and acknowledged in order. After the
//! first failure the log rejects every later call with the same error, and does not flush again.
//!
//! ```text
//! call ──► append_rules ──► state in memory, queue ──► writer ──► segment files
//!                               ▲      (queue)           │   (writer, format)
//!                   read ◄──────┘ (index, fetch)         └──► callbacks, in order
//! open ──► scan ──► replay ──► state in memory
//! ```

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{fmt, io, thread};

use bytes::Bytes;
use futures::channel::oneshot;
use parking_lot::Mutex;

use crate::disk::{Disk, Work};
use crate::histogram::Histogram;
use crate::log_id::{LogId, Vote};

mod append_rules;
mod disk_wait;
mod failure;
mod fetch;
mod format;
mod index;
mod open;
mod queue;
mod replay;
mod scan;
mod vote_backup;
mod writer;

pub use append_rules::InvalidAppend;
pub use failure::{Indexes, LogFailure};
pub(crate) use open::remove;
pub use open::{Damage, OpenLogError};

use disk_wait::DiskWait;
use format::Record;
use index::Place;
use queue::{Callback, Operation, Shared, State};

/// The owner of a log: the cluster's id, then the node's. Every segment header has it.
pub type Identity = (u128, u64);

/// A log entry: its id and its encoded payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Term and index.
    pub id: LogId,
    /// The payload, opaque to the log; at most 4 MiB.
    pub payload: Bytes,
}

/// Size limits of a log.
#[derive(Clone, Copy, Debug)]
pub struct LogOptions {
    /// Size at which a new segment begins, in bytes: 4 MiB by default, clamped to 4 KiB to 32 MiB.
    /// A purge frees disk space in whole segments.
    pub segment_bytes: u64,
    /// Bytes of entries cached in memory: 2 MiB by default. Unflushed entries are kept in
    /// addition.
    pub cache_bytes: usize,
    /// Bytes read from a segment in one call: 1 MiB by default.
    pub read_bytes_max: usize,
    /// How long after the last write the committed log id is flushed alone: 4 s by default. Such a
    /// flush wears flash as much as a change. A node that starts alone after a power cut knows only
    /// from this id which entries it may apply.
    pub commit_delay: Duration,
    /// Whether a missing log is an error, because this node had one before: false by default.
    pub must_exist: bool,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            segment_bytes: 4 << 20,
            cache_bytes: 2 << 20,
            read_bytes_max: 1 << 20,
            commit_delay: Duration::from_secs(4),
            must_exist: false,
        }
    }
}

/// The state of the log, including writes that are queued and not yet flushed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogState {
    /// The newest vote.
    pub vote: Option<Vote>,
    /// The newest log id saved as committed.
    pub committed: Option<LogId>,
    /// The last entry that was purged.
    pub purged: Option<LogId>,
    /// The last entry, or the last purged one if no entry follows it.
    pub last: Option<LogId>,
    /// The total size of the segment files in bytes.
    pub bytes: u64,
    /// The number of segment files.
    pub segments: usize,
}

/// A handle of the log; clones share it. Dropping the last one writes the queue and ends the writer
/// thread; with [`Work::Inline`], queued records without a waiting call, and delayed ones, are not
/// written.
#[derive(Clone)]
pub struct Log {
    inner: Arc<Inner>,
}

struct Inner {
    shared: Arc<Shared>,
    options: LogOptions,
    disk_wait: DiskWait,
    thread: Mutex<Option<thread::JoinHandle<()>>>,
}

impl Log {
    /// Opens the log in `dir` (`…/wal`), or creates it. Reads all of it, about 1 s per GB. The
    /// caller must hold the lock of the data directory: a second writer would destroy the log.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        identity: Identity,
        options: LogOptions,
        work: Work,
    ) -> Result<Self, OpenLogError> {
        let options = LogOptions {
            segment_bytes: options.segment_bytes.clamp(4 << 10, 32 << 20),
            ..options
        };
        let opened = open::open(&disk, dir, identity, &options)?;
        let state = State::new(opened.replay.meta, opened.replay.index, opened.segments);
        let shared = Shared::new(disk, dir.to_path_buf(), state, options.commit_delay);
        let disk_wait = opened.writer.disk_wait();
        let (shared, thread) = match work {
            Work::Inline => (Arc::new(shared.inline(opened.writer)), None),
            Work::Threads => {
                let shared = Arc::new(shared);
                let (owned, writer) = (Arc::clone(&shared), opened.writer);
                let thread = thread::Builder::new()
                    .name("log-writer".to_owned())
                    .spawn(move || owned.run(writer))
                    .map_err(|cause| OpenLogError::Disk {
                        doing: "start the writer thread of",
                        path: dir.to_path_buf(),
                        cause,
                    })?;
                (shared, Some(thread))
            }
        };
        Ok(Self {
            inner: Arc::new(Inner {
                shared,
                options,
                disk_wait,
                thread: Mutex::new(thread),
            }),
        })
    }

    /// The current state of the log.
    pub fn state(&self) -> LogState {
        let state = self.inner.shared.state();
        let format::LogMeta {
            vote,
            committed,
            purged,
            last,
        } = state.meta;
        LogState {
            vote,
            committed,
            purged,
            last,
            bytes: state.segments.values().map(|segment| segment.bytes).sum(),
            segments: state.segments.len(),
        }
    }

    /// The size in bytes of the log from the first entry after the index `last` on; of all entries
    /// for `None`. Entries that are not written yet do not count.
    pub fn bytes_after(&self, last: Option<u64>) -> u64 {
        let state = self.inner.shared.state();
        let next = last.map_or(0, |last| last.saturating_add(1));
        let first = state.index.place(next.max(state.index.range().start));
        let Some(Place::Stored(first)) = first else {
            return 0;
        };
        let segments = state.segments.range(first.segment..);
        let bytes: u64 = segments.map(|(_, segment)| segment.bytes).sum();
        bytes.saturating_sub(first.offset.into())
    }

    /// Appends entries. They can be read when this returns, and are durable when `done` is called
    /// with `Ok`. `done` runs on the writer thread, in the order of the calls, so it must not
    /// block. If this fails, `done` is dropped without a call; after [`InvalidAppend`] nothing has
    /// changed.
    pub fn append(&self, entries: Vec<Entry>, done: Callback) -> io::Result<()> {
        self.inner.shared.submit(Some(done), |state| {
            let mut last = state.meta.last;
            for Entry { id, payload } in &entries {
                append_rules::check_entry(last, *id, payload.len())?;
                last = Some(*id);
            }
            state.meta.last = last;
            let ticket = state.ticket();
            for entry in &entries {
                state.index.push(entry.clone(), Place::Queued(ticket));
            }
            Ok(Operation::Append { ticket, entries })
        })
    }

    /// Fails if the log can no longer be written, as every later call does.
    pub fn check(&self) -> io::Result<()> {
        let shared = &self.inner.shared;
        let state = shared.state();
        Ok(shared.check(&state)?)
    }

    /// Saves a vote, durably, in two files: a log that lost its end must not hide a vote.
    pub async fn save_vote(&self, vote: Vote) -> io::Result<()> {
        self.until_durable(|state| apply(state, &Record::Vote(vote), Operation::Vote(vote)))
            .await
    }

    /// The typical duration of a recent flush; `None` after too few flushes.
    pub fn flush_time(&self) -> Option<Duration> {
        self.inner.shared.state().flush_times.median()
    }

    /// How long the writer has waited for the disk: since it began to write, or to fill a new
    /// segment. Zero if it has nothing to write.
    pub fn disk_wait(&self) -> Duration {
        self.inner.disk_wait.elapsed()
    }

    /// How long the flushes since the log was opened took.
    pub fn flushes(&self) -> &Histogram {
        &self.inner.shared.flushes
    }

    /// The number of bytes written since the log was opened.
    pub fn written_bytes(&self) -> u64 {
        self.inner.shared.written_bytes.load(Relaxed)
    }

    /// Removes the entries after `to`, or all entries; durable when it returns. `to` must be in the
    /// log, or be the last purged entry.
    pub async fn truncate_after(&self, to: Option<LogId>) -> io::Result<()> {
        self.until_durable(|state| {
            let operation = apply(state, &Record::Truncate(to), Operation::Truncate(to))?;
            state.index.truncate(to.map_or(0, |to| to.index + 1));
            Ok(operation)
        })
        .await
    }

    /// Purges the entries up to `to`, which a snapshot covers. `to` may be beyond the end; the next
    /// entry then follows it. The purge is durable when this returns; the segment files are removed
    /// afterwards. Purging an entry again is no error.
    pub async fn purge(&self, to: LogId) -> io::Result<()> {
        self.until_durable(|state| {
            if state
                .meta
                .purged
                .is_some_and(|purged| to.index <= purged.index)
            {
                return Ok(Operation::Flush);
            }
            let operation = apply(state, &Record::Purged(to), Operation::Purge(to))?;
            state.index.purge(to.index);
            Ok(operation)
        })
        .await
    }

    /// Saves the committed log id. It becomes durable with the next flush, or after
    /// [`LogOptions::commit_delay`] without one.
    pub fn save_committed(&self, committed: Option<LogId>) -> io::Result<()> {
        self.inner.shared.submit(None, |state| {
            apply(
                state,
                &Record::Committed(committed),
                Operation::Committed(committed),
            )
        })
    }

    /// Reads the entries in `range` that exist, without a gap, from the start of the range or of
    /// the log. At most `bytes_max` of payload, but at least one entry. Entries that are not
    /// [cached](Self::is_cached) are read from disk, which blocks.
    pub fn read(&self, range: Range<u64>, bytes_max: Option<usize>) -> io::Result<Vec<Entry>> {
        let Inner {
            shared, options, ..
        } = &*self.inner;
        fetch::read(
            shared,
            range,
            bytes_max.unwrap_or(usize::MAX),
            options.read_bytes_max,
        )
    }

    /// Whether [`Log::read`] of `range` reads from memory only.
    pub fn is_cached(&self, range: &Range<u64>) -> bool {
        let state = self.inner.shared.state();
        let first = range.start.max(state.index.range().start);
        first >= state.index.first_cached() || range.end <= first
    }

    /// Waits until all earlier calls are durable.
    pub async fn flush(&self) -> io::Result<()> {
        self.until_durable(|_| Ok(Operation::Flush)).await
    }

    /// Waits until all entries appended before this call are durable. Blocks for at most one flush,
    /// and requests none itself.
    pub fn until_appends_are_durable(&self) -> io::Result<()> {
        Ok(self.inner.shared.until_durable()?)
    }

    /// Delays the flushes of a log with [`Work::Inline`], as a slow disk does: while `delayed`,
    /// calls are queued, and not written before [`Self::until_appends_are_durable`],
    /// [`Self::close`] or the end of the delay. A log with a writer thread ignores this.
    pub fn delay_flushes(&self, delayed: bool) {
        self.inner.shared.delay(delayed);
    }

    /// Writes the queue and ends the writer thread. Blocks. Other handles get
    /// [`LogFailure::Closed`] from now on.
    pub fn close(self) {
        self.inner.shared.close();
        self.inner.join();
    }

    async fn until_durable(
        &self,
        change: impl FnOnce(&mut State) -> io::Result<Operation>,
    ) -> io::Result<()> {
        let (done, answer) = oneshot::channel();
        let done: Callback = Box::new(move |outcome| {
            // A cancelled call has dropped the receiver; the write is durable all the same.
            drop(done.send(outcome));
        });
        self.inner.shared.submit(Some(done), change)?;
        answer
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::BrokenPipe.into()))
    }

    /// The first of `ids`, entries in the log of the leader of `term`, that shows that this log has committed other entries.
    /// `applied` is the last applied entry, read before this call. A deposed leader contradicts nothing: it may lack
    /// committed entries.
    ///
    /// Raft assumes that the two logs are equal, and openraft does not check it. They differ after two
    /// nodes have continued alone.
    pub fn first_contradiction(
        &self,
        term: u64,
        applied: Option<LogId>,
        ids: impl IntoIterator<Item = LogId>,
    ) -> Option<LogId> {
        let state = self.inner.shared.state();
        let committed = [state.meta.committed, applied].into_iter().flatten();
        let committed = committed.max_by_key(|id| id.index)?;
        if term < committed.term || state.meta.vote.is_some_and(|vote| term < vote.term) {
            return None;
        }
        let own = |index| {
            let purged = state.meta.purged.filter(|purged| purged.index == index);
            state.index.id(index).or(purged)
        };
        // While a snapshot is installed, the log still has entries that were never committed.
        let is_prefix = own(committed.index) == Some(committed);
        ids.into_iter().find(|id| {
            let is_before = id.index <= committed.index;
            (is_before && id.term > committed.term)
                || (id.index >= committed.index && id.term < committed.term)
                || (is_before && is_prefix && own(id.index).is_some_and(|own| own != *id))
        })
    }
}

/// Applies `record` to the metadata, if the rules allow it next.
fn apply(state: &mut State, record: &Record<'_>, operation: Operation) -> io::Result<Operation> {
    append_rules::check(&state.meta, &state.index, None, record)?;
    state.meta.apply(record);
    Ok(operation)
}

impl Inner {
    /// Waits for the end of the writer thread after `close`.
    fn join(&self) {
        let thread = self.thread.lock().take();
        // A callback may drop the last handle on the writer thread, which cannot join itself.
        let Some(thread) = thread.filter(|thread| thread.thread().id() != thread::current().id())
        else {
            return;
        };
        if thread.join().is_err() {
            tracing::error!(dir = %self.shared.dir.display(), "the writer thread of the log panicked");
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        if self.thread.get_mut().is_some() {
            self.shared.close();
            self.join();
        }
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Log")
            .field("dir", &self.inner.shared.dir)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::memory::MemoryDisk;

    const fn id(term: u64, index: u64) -> LogId {
        LogId { term, index }
    }

    #[test]
    fn only_committed_entries_and_only_a_present_leader_contradict() {
        let (disk, options) = (Arc::new(MemoryDisk::new()), LogOptions::default());
        let log = Log::open(disk, Path::new("/wal"), (1, 1), options, Work::Inline).unwrap();
        let entries = [id(1, 0), id(1, 1), id(3, 2), id(3, 3), id(3, 4)].map(|id| Entry {
            id,
            payload: "x".into(),
        });
        log.append(entries.into(), Box::new(Result::unwrap))
            .unwrap();
        log.save_committed(Some(id(3, 3))).unwrap();
        let contradicts =
            |term, applied, id| log.first_contradiction(term, applied, [id]).is_some();
        for equal_or_later in [id(1, 1), id(3, 3), id(4, 4), id(3, 9)] {
            assert!(!contradicts(4, None, equal_or_later), "{equal_or_later}");
        }
        for other in [id(4, 3), id(4, 2), id(1, 2), id(2, 1), id(1, 9)] {
            assert!(contradicts(4, None, other), "{other}");
            assert!(!contradicts(2, None, other), "{other} of a deposed leader");
        }
        // A snapshot has replaced the entry at index 4, and the log is not purged yet.
        assert!(!contradicts(4, Some(id(4, 8)), id(4, 4)));
        assert!(contradicts(5, Some(id(4, 8)), id(5, 8)));
    }
}
