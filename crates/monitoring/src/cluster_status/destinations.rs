//! The notes of this node, and the state of the destinations of alarms.

use super::StatusCollector;
use crate::notes::Notes;
use futures::future::join_all;
use hosts::Projection;
use hosts::trust::Destination;
use proto::cluster::{self as wire, NodeStatus};
use proto::peer::PeerStatus;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Timeout of a poll.
pub(crate) const POLL_TIME: Duration = Duration::from_secs(1);

/// How the keys of the notes about a destination begin. The id of an alarm follows.
pub fn note_prefix(destination: &Destination) -> String {
    format!("{SENT}{} ", destination.key())
}

const SENT: &str = "sent ";

impl StatusCollector {
    pub(super) fn note(&self, key: &str) -> (u64, String) {
        let notes = self.notes.borrow();
        let (counter, text) = notes.get(key);
        (counter, text.to_owned())
    }

    /// Sets a note, unless its counter is higher.
    pub fn raise_note(&self, key: &str, counter: u64, text: &str) {
        let text = text.replace(|c: char| c.is_control() && c != '\t', " ");
        self.merge_notes(&format!("{counter}\t{key}\t{text}"));
    }

    /// Adds the lines of other notes.
    pub fn merge_notes(&self, lines: &str) {
        if lines.is_empty() {
            return;
        }
        let hosts = &Arc::clone(&self.applied.borrow()).projection;
        let prefixes: Vec<_> = hosts.destinations().map(|it| note_prefix(it)).collect();
        let in_use =
            |key: &str| !key.starts_with(SENT) || prefixes.iter().any(|it| key.starts_with(it));
        self.notes
            .send_if_modified(|notes: &mut Notes| notes.merge(lines, &in_use));
    }

    /// Requests the status of node `id`, and takes its notes.
    pub(crate) async fn poll(&self, id: u64) -> Option<PeerStatus> {
        let (hash, deadline) = (self.notes.borrow().hash(), Instant::now() + POLL_TIME);
        let status = self
            .peers
            .status_with_notes(id, hash, deadline)
            .await
            .ok()?;
        self.merge_notes(&status.notes);
        Some(status)
    }

    /// Takes the notes of all nodes that answer.
    pub async fn fetch_notes(&self) {
        let others = self.members.nodes().into_keys().filter(|id| *id != self.id);
        join_all(others.map(|id| self.poll(id))).await;
    }
}

/// A destination, with the errors that `nodes` report.
pub fn to_wire(destination: &Destination, nodes: &[NodeStatus]) -> wire::Destination {
    let error_of = |node: &NodeStatus| {
        let error = node.delivery_errors.get(&destination.name)?;
        Some(format!("{}: {error}", node.name))
    };
    let error = nodes.iter().find_map(error_of);
    let mut answering = nodes.iter().filter(|node| node.reachable);
    wire::Destination {
        name: destination.name.clone(),
        origin: destination.origin.clone(),
        after_seconds: u32::try_from(destination.after.as_secs()).unwrap_or(u32::MAX),
        heartbeat: destination.is_heartbeat,
        fails_everywhere: error.is_some() && answering.all(|node| error_of(node).is_some()),
        error: error.unwrap_or_default(),
    }
}

pub(super) fn all_to_wire(hosts: &Projection, nodes: &[NodeStatus]) -> Vec<wire::Destination> {
    let mut all: Vec<_> = hosts.destinations().map(|it| to_wire(it, nodes)).collect();
    hosts::sort::by(&mut all, |a, b| a.name.cmp(&b.name));
    all
}
