//! The gossip of this node, and its exchange with the other nodes.

use super::destinations::gossip_prefix;
use super::gossip::{Gossip, GossipEntry, SENT};
use cluster::Handles;
use parking_lot::Mutex;
use proto::concurrent::join_all;
use proto::peer::PeerStatus;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The gossip of this node. It has several writers, which is safe because the order of merges does not matter.
#[derive(Clone, Debug)]
pub struct SharedGossip {
    handles: Handles,
    gossip: watch::Sender<Gossip>,
    exchanges: Arc<Mutex<BTreeMap<u64, Exchange>>>,
    /// Whether this node has noted a delivery since another node last requested the gossip.
    is_unshared: watch::Sender<bool>,
}

/// The last exchanges with one node, while the gossip is full. Different hashes then do not mean that a gossip entry is
/// new.
#[derive(Debug, Default)]
struct Exchange {
    /// The hash of the gossip entries that the node has sent.
    received: Option<u64>,
    /// The node's hash and this node's hash when this node has sent its gossip, and the time.
    sent: Option<([u64; 2], Instant)>,
}

impl Exchange {
    /// Whether to send the gossip. An answer can be lost, so equal gossip entries are repeated once a minute.
    fn sends(&mut self, hashes: [u64; 2], now: Instant) -> bool {
        let is_repeated = self
            .sent
            .is_some_and(|(sent, at)| sent == hashes && now < at + Duration::from_mins(1));
        if !is_repeated {
            self.sent = Some((hashes, now));
        }
        !is_repeated
    }
}

/// Timeout of a poll.
pub(crate) const POLL_TIME: Duration = Duration::from_secs(1);

impl SharedGossip {
    /// No gossip entries yet.
    pub fn new(handles: Handles) -> Self {
        let (gossip, exchanges, is_unshared) = Default::default();
        Self {
            handles,
            gossip,
            exchanges,
            is_unshared,
        }
    }

    /// The present gossip entries, which are locked until the result is dropped.
    pub fn read(&self) -> watch::Ref<'_, Gossip> {
        self.gossip.borrow()
    }

    /// Follows the changes from now on.
    pub fn subscribe(&self) -> watch::Receiver<Gossip> {
        self.gossip.subscribe()
    }

    /// Sets the gossip entry of `key`, unless the present one is newer.
    pub fn raise(&self, key: &str, entry: &GossipEntry) {
        let is_unsafe = |c: char| c.is_control() && c != '\t';
        self.merge(&entry.line(key).replace(is_unsafe, " "));
        if key.starts_with(SENT) {
            self.is_unshared.send_replace(true);
        }
    }

    /// Returns when another node has requested the gossip entries of all deliveries of this node, or at once if none
    /// answers.
    pub async fn until_shared(&self) {
        let Handles {
            id, members, peers, ..
        } = &self.handles;
        let mut others = members.nodes().into_keys().filter(|other| other != id);
        if others.any(|other| peers.has_reported(other)) {
            // `self` has the sender, so the channel stays open.
            let _open = self
                .is_unshared
                .subscribe()
                .wait_for(|it| !it)
                .await
                .is_ok();
        }
    }

    /// Adds the lines of other gossip entries.
    pub fn merge(&self, lines: &str) {
        if lines.is_empty() {
            return;
        }
        let hosts = &Arc::clone(&self.handles.applied.borrow()).projection;
        let prefixes: Vec<_> = hosts.destinations().map(|it| gossip_prefix(it)).collect();
        let in_use =
            |key: &str| !key.starts_with(SENT) || prefixes.iter().any(|it| key.starts_with(it));
        self.gossip.send_if_modified(|it| it.merge(lines, &in_use));
    }

    /// The lines for node `id`, whose gossip entries have this hash; empty if it needs none.
    pub fn lines_for(&self, id: u64, hash: u64) -> String {
        self.is_unshared.send_replace(false);
        let gossip = self.read();
        let sends = || {
            let mut all = self.exchanges.lock();
            all.entry(id)
                .or_default()
                .sends([hash, gossip.hash()], Instant::now())
        };
        match hash != gossip.hash() && (!gossip.is_full() || sends()) {
            true => gossip.to_string(),
            false => String::new(),
        }
    }

    /// Requests the status of node `id`, and takes its gossip.
    pub(crate) async fn poll(&self, id: u64) -> Option<PeerStatus> {
        let received = self.exchanges.lock().get(&id).and_then(|it| it.received);
        let hash = received.unwrap_or_else(|| self.read().hash());
        let status = self
            .handles
            .peers
            .status_with_gossip(id, hash, Instant::now() + POLL_TIME);
        let status = status.await.ok()?;
        self.merge(&status.notes);
        if !status.notes.is_empty() && self.read().is_full() {
            let mut theirs = Gossip::default();
            theirs.merge(&status.notes, &|_| true);
            self.exchanges.lock().entry(id).or_default().received = Some(theirs.hash());
        }
        Some(status)
    }

    /// Takes the gossip entries of all nodes that answer.
    pub async fn fetch(&self) {
        let members = self.handles.members.nodes().into_keys();
        let others = members.filter(|id| *id != self.handles.id);
        join_all(others.map(|id| self.poll(id))).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_that_differ_for_good_are_sent_once_a_minute_and_new_ones_at_once() {
        let (mut exchange, start) = (Exchange::default(), Instant::now());
        let polls = [(0, 1), (2, 1), (4, 2), (63, 2), (64, 2)];
        let sent = polls
            .map(|(second, own)| exchange.sends([7, own], start + Duration::from_secs(second)));
        assert_eq!(sent, [true, false, true, false, true]);
    }
}
