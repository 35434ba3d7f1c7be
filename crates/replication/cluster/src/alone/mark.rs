//! The durable note that this node may have acknowledged changes that the other one lacks.

use crate::peers::Peers;
use hosts::Projection;
use hosts_formats::Export;
use identity::clock::Clock;
use parking_lot::Mutex;
use raft_store::disk::{Disk, read_to_end, replace, replace_with};
use raft_store::log::Log;
use raft_store::{Applied, MarkFiles};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;

/// The content of the file `raft/ALONE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Mark {
    /// The node without which an admin has let this one continue. `None`: this node has taken the third vote instead.
    pub absent: Option<u64>,
    /// The time of the mark, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// The term of this node at that time.
    pub term: u64,
    /// Its last applied change at that time, which the base has.
    pub revision: u64,
}

impl Mark {
    /// Reads the mark of a node, if it has one. Blocks.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn read(disk: &dyn Disk, files: &MarkFiles) -> io::Result<Option<Self>> {
        if disk.len(&files.mark)?.is_none() {
            return Ok(None);
        }
        let bytes = read_to_end(disk, &files.mark, MARK_BYTES_MAX)?;
        toml::from_str(&String::from_utf8_lossy(&bytes))
            .map(Some)
            .map_err(|cause| io::Error::new(io::ErrorKind::InvalidData, cause))
    }
}

/// Writes and deletes the mark. [`super::StandIn::mark`] shows each change once it is durable. All functions block.
#[derive(Debug)]
pub struct Marker {
    disk: Arc<dyn Disk>,
    /// Locked while the files change.
    files: Mutex<MarkFiles>,
    log: Log,
    /// The last index of the log when this process started.
    index_at_start: u64,
    applied: watch::Receiver<Arc<Applied>>,
    peers: Arc<Peers>,
    clock: Arc<dyn Clock>,
}

/// The maximum size of the file in bytes. It has about 70.
const MARK_BYTES_MAX: usize = 1024;

impl Marker {
    /// Reads the mark of an earlier run. Call this before Raft starts.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn open(
        disk: Arc<dyn Disk>,
        data_dir: &Path,
        log: Log,
        applied: watch::Receiver<Arc<Applied>>,
        peers: Arc<Peers>,
        clock: Arc<dyn Clock>,
    ) -> io::Result<Self> {
        let files = MarkFiles::of(data_dir);
        // The last process may have ended before it flushed the name, or its removal.
        disk.sync_dir(&files.directory)?;
        if let Some(mark) = Mark::read(&*disk, &files)? {
            peers.stand_in().begin(mark, term_of(&log), mark.revision);
        }

        Ok(Self {
            disk,
            files: Mutex::new(files),
            index_at_start: last_index_of(&log),
            log,
            applied,
            peers,
            clock,
        })
    }

    /// Marks this node; see [`Mark::absent`]. A node that is marked already keeps its base.
    ///
    /// # Errors
    /// The mark is not durable, so this node must not continue alone.
    pub fn begin(&self, absent: Option<u64>) -> io::Result<()> {
        let files = self.files.lock();
        let present = self.peers.stand_in().mark();
        let mark = match present {
            Some(earlier) if earlier.absent == absent => return Ok(()),
            Some(earlier) => Mark { absent, ..earlier },
            None => Mark {
                absent,
                since_ms: self.clock.now().as_millis(),
                term: term_of(&self.log),
                revision: self.write_base(&files)?,
            },
        };

        let text = toml::to_string(&mark).map_err(io::Error::other)?;
        if let Err(cause) = replace(&*self.disk, &files.mark, text.as_bytes()) {
            // The file may have its name already. A later start would then continue alone, although this request has failed.
            if self.peers.stand_in().mark().is_none() {
                files.remove(&*self.disk)?;
            }
            return Err(cause);
        }

        let mut counted_after = mark.revision;
        if present.is_none() {
            counted_after = counted_after.max(self.probably_shared(absent));
        }
        let term = term_of(&self.log);
        self.peers.stand_in().begin(mark, term, counted_after);
        Ok(())
    }

    /// The index up to which `absent` has the log, but for entries that were in flight. This node may not have applied these
    /// entries: a follower learns of a commit later, and a restart forgets it. Only the count relies on this, and the base does not.
    fn probably_shared(&self, absent: Option<u64>) -> u64 {
        let has_followed = self
            .log
            .state()
            .vote
            .is_some_and(|vote| vote.node == absent);
        if has_followed {
            return last_index_of(&self.log);
        }
        self.index_at_start
    }

    /// Writes the applied hosts and records, and returns their revision.
    fn write_base(&self, files: &MarkFiles) -> io::Result<u64> {
        let hosts = Projection::clone(&self.applied.borrow().projection);
        let revision = hosts.revision().get();
        let written = replace_with(&*self.disk, &files.base, |file| {
            Export::complete(hosts).try_for_each(|piece| file.append(&piece))
        });
        if let Err(cause) = written {
            // A disk without room for an export must not prevent changes. A merge can also get its base from the history.
            tracing::warn!(%cause, path = %files.base.display(), "cannot save the hosts for a later merge");
            files.remove(&*self.disk)?;
        }
        Ok(revision)
    }

    /// Deletes the mark, if it is the one that [`Self::begin`] writes for `absent`.
    pub(crate) fn end(&self, absent: Option<u64>) -> io::Result<()> {
        let files = self.files.lock();
        let stand_in = self.peers.stand_in();
        if stand_in.mark().is_some_and(|mark| mark.absent == absent) {
            files.remove(&*self.disk)?;
            stand_in.end();
        }
        Ok(())
    }
}

fn term_of(log: &Log) -> u64 {
    log.state().vote.map_or(0, |vote| vote.term)
}

fn last_index_of(log: &Log) -> u64 {
    log.state().last.map_or(0, |last| last.index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::test_peers::peers;
    use identity::clock::SystemClock;
    use raft_store::disk::Work;
    use raft_store::disk::memory::{InjectedError, MemoryDisk, Operation};
    use raft_store::log::LogOptions;

    fn open(disk: &MemoryDisk) -> Marker {
        disk.create_dir_all(Path::new("/raft")).unwrap();
        let log = Log::open(
            Arc::new(MemoryDisk::new()),
            Path::new("/wal"),
            (1, 1),
            LogOptions::default(),
            Work::Inline,
        );
        let marker = Marker::open(
            Arc::new(disk.clone()),
            Path::new("/"),
            log.unwrap(),
            watch::Sender::default().subscribe(),
            Arc::new(peers(1, &[2])),
            Arc::new(SystemClock),
        );
        marker.unwrap()
    }

    #[tokio::test]
    async fn only_a_confirmation_that_has_succeeded_outlasts_a_restart() {
        let disk = MemoryDisk::new();
        let marker = open(&disk);
        // The first flush is that of the base.
        disk.fail(Operation::SyncDir, 1, InjectedError::Io);
        marker.begin(Some(2)).unwrap_err();
        assert_eq!(open(&disk).peers.stand_in().absent(), None);

        marker.begin(Some(2)).unwrap();
        assert_eq!(open(&disk).peers.stand_in().absent(), Some(2));
    }

    #[test]
    fn the_text_of_a_mark_is_frozen() {
        let text = "absent = 2\nsince_ms = 1798957364278\nterm = 5\nrevision = 34\n";
        let mark = Mark {
            absent: Some(2),
            since_ms: 1_798_957_364_278,
            term: 5,
            revision: 34,
        };
        assert_eq!(toml::to_string(&mark).unwrap(), text);
        assert_eq!(toml::from_str(text), Ok(mark));
    }
}
