//! The notes of this node, and their exchange with the other nodes.

use super::destinations::{SENT, note_prefix};
use super::notes::{Note, Notes};
use crate::Handles;
use futures::future::join_all;
use proto::peer::PeerStatus;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The notes of this node. They have several writers, which is safe because the order of merges does not matter.
#[derive(Clone, Debug)]
pub struct SharedNotes {
    handles: Handles,
    notes: watch::Sender<Notes>,
}

/// Timeout of a poll.
pub(crate) const POLL_TIME: Duration = Duration::from_secs(1);

impl SharedNotes {
    /// No notes yet.
    pub fn new(handles: Handles) -> Self {
        let notes = watch::Sender::default();
        Self { handles, notes }
    }

    /// The present notes, which are locked until the result is dropped.
    pub fn read(&self) -> watch::Ref<'_, Notes> {
        self.notes.borrow()
    }

    /// Follows the changes from now on.
    pub fn subscribe(&self) -> watch::Receiver<Notes> {
        self.notes.subscribe()
    }

    /// Sets the note of `key`, unless the present note is newer.
    pub fn raise(&self, key: &str, note: &Note) {
        let is_unsafe = |c: char| c.is_control() && c != '\t';
        self.merge(&note.line(key).replace(is_unsafe, " "));
    }

    /// Adds the lines of other notes.
    pub fn merge(&self, lines: &str) {
        if lines.is_empty() {
            return;
        }
        let hosts = &Arc::clone(&self.handles.applied.borrow()).projection;
        let prefixes: Vec<_> = hosts.destinations().map(|it| note_prefix(it)).collect();
        let in_use =
            |key: &str| !key.starts_with(SENT) || prefixes.iter().any(|it| key.starts_with(it));
        self.notes.send_if_modified(|it| it.merge(lines, &in_use));
    }

    /// Requests the status of node `id`, and takes its notes.
    pub(crate) async fn poll(&self, id: u64) -> Option<PeerStatus> {
        let (hash, deadline) = (self.read().hash(), Instant::now() + POLL_TIME);
        let status = self.handles.peers.status_with_notes(id, hash, deadline);
        let status = status.await.ok()?;
        self.merge(&status.notes);
        Some(status)
    }

    /// Takes the notes of all nodes that answer.
    pub async fn fetch(&self) {
        let members = self.handles.members.nodes().into_keys();
        let others = members.filter(|id| *id != self.handles.id);
        join_all(others.map(|id| self.poll(id))).await;
    }
}
