//! Logs who has changed what: one line for each new entry of the history.
//!
//! The task reads the published state, so no write waits for it. It pauses after each batch of lines, which bounds its
//! wake-ups and its lines to about 100 per second. One line stands for the changes beyond that.

mod summary;

use cluster::Handles;
use hosts::{Actor, HistoryEntry, Labels, Outcome, Projection, RequestRow, Revision, counted};
use raft_store::Applied;
use raft_store::log::Log;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::field::display;

/// The task that logs changes.
#[derive(Debug)]
pub struct ChangeLog {
    node_id: u64,
    applied: watch::Receiver<Arc<Applied>>,
    /// Only later changes are logged.
    after: Revision,
    /// Whether an applied membership has had this node.
    has_joined: bool,
}

impl ChangeLog {
    /// Call this before the node receives entries. The entries in `log` count as logged: a restart applies them again.
    pub fn new(handles: &Handles, log: &Log) -> Self {
        let state = Arc::clone(&handles.applied.borrow());
        let stored = log.state().last.map_or(0, |last| last.index);
        Self {
            node_id: handles.id,
            applied: handles.applied.clone(),
            after: Revision::new(stored).max(state.projection.revision()),
            has_joined: has_member(&state, handles.id),
        }
    }

    /// Logs changes until `stop`, and then those of the last pause.
    pub async fn run(mut self, stop: CancellationToken) {
        stop.run_until_cancelled(self.follow()).await;
        stop.cancelled().await;
        self.log_new_changes();
    }

    /// Returns when the store is closed.
    async fn follow(&mut self) {
        while self.applied.changed().await.is_ok() {
            let lines = self.log_new_changes();
            sleep(PAUSE_PER_LINE * lines.max(1)).await;
        }
    }

    /// Returns the number of changes that got a line.
    fn log_new_changes(&mut self) -> u32 {
        let state = Arc::clone(&self.applied.borrow_and_update());
        // A new member receives the whole history. So does a node with its data in memory, at each boot.
        if !self.has_joined {
            if !has_member(&state, self.node_id) {
                return 0;
            }
            let joined = state.membership.log_id().as_ref().map_or(0, |id| id.index);
            self.after = self.after.max(Revision::new(joined));
            self.has_joined = true;
        }

        let hosts = &state.projection;
        let members = state.membership.nodes();
        let members = members.map(|(id, member)| (*id, member.name.clone()));
        let labels = Labels::new(hosts, members.collect());
        let batch = Batch::after(self.after, hosts);
        for (change, request) in &batch.changes {
            log_change(change, request, &labels);
        }
        if let Some(omitted) = batch.omitted() {
            let code = display("CHANGES_OMITTED");
            let revision = hosts.revision().get();
            tracing::info!(code, after = self.after.get(), revision, "{omitted}");
        }

        self.after = self.after.max(hosts.revision());
        u32::try_from(batch.changes.len()).expect("a batch has at most `LINES_MAX` changes")
    }
}

fn has_member(state: &Applied, node_id: u64) -> bool {
    state.membership.nodes().any(|(id, _)| *id == node_id)
}

fn log_change(change: &HistoryEntry, request: &RequestRow, labels: &Labels<'_>) {
    tracing::info!(
        code = %"CHANGE_APPLIED",
        revision = change.revision.get(),
        by = %request.by,
        from = request.from.map(display),
        request = request.request.as_str(),
        changed_at = %change.time,
        "{}",
        summary::of_change(change, request, labels)
    );
}

/// The changes that are logged together.
struct Batch<'a> {
    /// The changes that get a line, the oldest first.
    changes: Vec<(&'a HistoryEntry, &'a RequestRow)>,
    /// The number of changes beyond the limits.
    skipped: usize,
    /// Whether the history has already dropped some of the new changes.
    has_gap: bool,
}

impl<'a> Batch<'a> {
    fn after(revision: Revision, hosts: &'a Projection) -> Self {
        let mut batch = Self {
            changes: Vec::new(),
            skipped: 0,
            has_gap: revision < hosts.history_begins(),
        };
        let mut lines_by_caller: BTreeMap<&Actor, usize> = BTreeMap::new();
        let newest_first = hosts.history().rev();
        for change in newest_first.take_while(|change| change.revision > revision) {
            let Some(request) = hosts.request_at(change.revision) else {
                batch.has_gap = true;
                break;
            };
            // `events` logs what health checks cause, with a limit for flapping. A withdrawal changes nothing.
            if matches!(
                request.answer.outcome,
                Outcome::Judged(_) | Outcome::Withdrawn
            ) {
                continue;
            }
            let lines = lines_by_caller.entry(&request.by).or_default();
            if *lines < LINES_PER_CALLER_MAX && batch.changes.len() < LINES_MAX {
                *lines += 1;
                batch.changes.push((change.as_ref(), request.as_ref()));
            } else {
                batch.skipped += 1;
            }
        }
        batch.changes.reverse();
        batch
    }

    /// The sentence about the changes without a line, if there are any.
    fn omitted(&self) -> Option<String> {
        if self.has_gap {
            return Some(
                "this log omits changes, and the history no longer has all of them".into(),
            );
        }
        if self.skipped == 0 {
            return None;
        }
        let changes = counted(self.skipped, "change");
        Some(format!("this log omits {changes}; see `router-hosts log`"))
    }
}

/// The lines of one batch, which must fit into the queue of the log.
const LINES_MAX: usize = 100;

/// A busy program must leave room for the change of a person.
const LINES_PER_CALLER_MAX: usize = LINES_MAX / 2;

/// By default, journald drops the lines of a service beyond 10,000 in 30 s, including its errors.
const PAUSE_PER_LINE: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests;
