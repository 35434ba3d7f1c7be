//! Observes the state of each node after every step: its log, votes, leadership and applied state.

use crate::machine::Machine;
use crate::net::Site;
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver as _;
use raft_store::Applied;
use raft_store::log::Entry;
use raft_store::log_id::{LogId, Vote};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The state of one node after one step.
#[derive(Clone, Debug)]
pub(crate) struct NodeView {
    pub(crate) node: Site,
    /// Which of the node processes on this machine, counted from 1.
    pub(crate) incarnation: u64,
    /// The first observation of this process: the state that it found on its disk.
    pub(crate) first: bool,
    /// The vote on its disk.
    pub(crate) vote: Option<Vote>,
    pub(crate) leads: bool,
    pub(crate) purged: Option<LogId>,
    pub(crate) last: Option<LogId>,
    /// It found a corrupt snapshot although its disk never failed.
    pub(crate) corrupt_snapshot: bool,
    pub(crate) committed: Option<LogId>,
    pub(crate) applied: Arc<Applied>,
    /// The revision that the node reports for its hosts file.
    pub(crate) published: u64,
    /// The first index whose entry is new or was replaced since the last observation; `u64::MAX` if none.
    pub(crate) changed_from: u64,
    /// The machine has a healthy disk that flushes at once, and Raft runs: everything that the node reports must be on
    /// its disk.
    pub(crate) disk_healthy: bool,
}

impl NodeView {
    /// Whether nothing has changed since `before`.
    fn is_unchanged_since(&self, before: &Self) -> bool {
        let Self {
            node: _,
            incarnation,
            first,
            vote,
            leads,
            purged,
            last,
            corrupt_snapshot,
            committed,
            applied,
            published,
            changed_from,
            disk_healthy,
        } = self;
        !first
            && *changed_from == u64::MAX
            && *incarnation == before.incarnation
            && *vote == before.vote
            && *leads == before.leads
            && *purged == before.purged
            && *last == before.last
            && *corrupt_snapshot == before.corrupt_snapshot
            && *committed == before.committed
            && Arc::ptr_eq(applied, &before.applied)
            && *published == before.published
            && *disk_healthy == before.disk_healthy
    }
}

/// Observes one machine over all its node processes.
#[derive(Default)]
pub(crate) struct Observer {
    incarnation: u64,
    /// The last reported state.
    before: Option<NodeView>,
    /// The last observed log: the present entries, and those purged since the previous observation.
    entries: BTreeMap<u64, Entry>,
    last: Option<LogId>,
    purged: Option<LogId>,
    committed: u64,
    /// Number of renames at the last check for corrupt snapshots, and its result.
    corrupt_snapshot: (Option<u64>, bool),
}

impl Observer {
    /// Returns the state of the node on `machine`, or `None` if no node accepts calls or nothing has changed.
    ///
    /// # Errors
    /// The log cannot be read although the disk has no fault.
    pub(crate) fn observe(&mut self, machine: &Machine) -> Result<Option<NodeView>, String> {
        let Some(internals) = machine.internals() else {
            return Ok(None);
        };
        let first = self.incarnation != machine.incarnations;
        if first {
            *self = Self {
                incarnation: machine.incarnations,
                ..Self::default()
            };
        }
        let (leads, committed, running) = {
            let metrics = internals.raft.metrics();
            let metrics = metrics.borrow_watched();
            let committed = metrics.local_committed.map(|id| LogId {
                term: id.leader_id.term,
                index: id.index,
            });
            let running = metrics.running_state.is_ok();
            (metrics.state == ServerState::Leader, committed, running)
        };
        let log = internals.log.state();
        let disk_healthy = machine.has_healthy_disk() && !machine.flushes_late() && running;
        let mut changed_from = u64::MAX;
        if first || log.last != self.last || log.purged != self.purged {
            let start = log.purged.map_or(0, |purged| purged.index + 1);
            // Entries purged since the last observation were committed, and may not have been checked yet: keep them.
            // After a snapshot replaced the log, the old entries do not belong to it.
            let last_purged = log
                .purged
                .and_then(|purged| self.entries.get(&purged.index));
            let keep_from = match last_purged.map(|entry| entry.id) == log.purged {
                true => self.purged.map_or(0, |purged| purged.index + 1),
                false => start,
            };
            self.entries = self.entries.split_off(&keep_from);
            // Committed entries do not change, so only later ones are read.
            let from = if first {
                start
            } else {
                start.max(self.committed)
            };
            let end = log.last.map_or(start, |last| last.index + 1).max(from);
            match internals.log.read(from..end, None) {
                Ok(entries) => {
                    self.entries.split_off(&end);
                    for entry in entries {
                        let known = self.entries.insert(entry.id.index, entry.clone());
                        if known.as_ref() != Some(&entry) {
                            changed_from = changed_from.min(entry.id.index);
                        }
                    }
                }
                Err(error) if disk_healthy => {
                    return Err(format!(
                        "the log of n{} cannot be read: {error}",
                        machine.id
                    ));
                }
                Err(_) => {}
            }
            (self.last, self.purged) = (log.last, log.purged);
        }
        self.committed = committed.map_or(0, |id| id.index);
        let renames = Some(machine.renames());
        if self.corrupt_snapshot.0 != renames {
            self.corrupt_snapshot = (renames, machine.has_corrupt_snapshot());
        }
        let view = NodeView {
            node: machine.id,
            incarnation: machine.incarnations,
            first,
            vote: log.vote,
            leads,
            purged: log.purged,
            last: log.last,
            corrupt_snapshot: self.corrupt_snapshot.1,
            committed,
            applied: Arc::clone(&internals.applied.borrow()),
            published: internals.published.borrow().revision.get(),
            changed_from,
            disk_healthy,
        };
        let before = self.before.as_ref();
        if before.is_some_and(|before| view.is_unchanged_since(before)) {
            return Ok(None);
        }
        self.before = Some(view.clone());
        Ok(Some(view))
    }

    /// Entries of the last observed log.
    pub(crate) fn entries(&self, range: Range<u64>) -> impl Iterator<Item = &Entry> {
        self.entries.range(range).map(|(_, entry)| entry)
    }
}
