//! Corrects the addresses in the log when nodes move.
//!
//! A node compares its address in the log with the one in its configuration. If they differ, it announces the new one
//! with its status requests, and the leader writes that to the log. The others use it at once, because the leader may
//! be the node that has moved, or may need that node for a majority.
//!
//! The node's own log is not enough: a node that returns to its first address may never have got the entry with the second.
//! So each answer has the address in the log of the member, and the node also announces its address to a member with another one.

use super::{Membership, MembershipError};
use cluster::raft::known_leader;
use node_config::config::is_peer_address;
use openraft::ChangeMembers;
use parking_lot::Mutex;
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

/// Addresses that differ from those in the log.
#[derive(Debug)]
pub(super) struct Announced {
    /// The address of this node.
    own: String,
    /// The address with which it has joined. The others use that while the log of this node lacks the node.
    first: Option<String>,
    /// The addresses of members, by id, for the leader.
    new: Mutex<BTreeMap<u64, String>>,
    changed: Notify,
}

/// Timeout for the correction of an address.
const CORRECTION_TIME: Duration = Duration::from_secs(5);

/// Pause before the leader tries again.
const PAUSE: Duration = Duration::from_millis(250);

impl Announced {
    pub(super) fn new(own: String, first: Option<String>) -> Self {
        Self {
            own,
            first,
            new: Mutex::default(),
            changed: Notify::new(),
        }
    }

    fn add(&self, id: u64, address: &str) {
        let mut new = self.new.lock();
        new.insert(id, address.to_owned());
        self.changed.notify_one();
    }

    fn take(&self) -> BTreeMap<u64, String> {
        mem::take(&mut *self.new.lock())
    }
}

impl Membership {
    /// Announces the address of this node if the log has another one.
    pub(super) fn announce_address(&self, members: &BTreeMap<u64, Member>) {
        let own = &*self.announced.own;
        let logged = members.get(&self.own).map(|member| &member.address);
        let known = logged.or(self.announced.first.as_ref());
        let has_moved = known.is_some_and(|address| address != own);
        self.peers.announce(own, has_moved);
        if has_moved {
            self.note_address(self.own, own);
        }
    }

    /// The address of member `id` in the log of this node.
    pub fn logged_address(&self, id: u64) -> Option<String> {
        self.member(id).map(|member| member.address)
    }

    /// Reads the new address of a member. If this node leads, it writes the address to the log soon.
    pub fn note_address(&self, id: u64, address: &str) {
        if is_peer_address(address) && self.member(id).is_some() {
            self.peers.note_address(id, address);
            if known_leader(&self.raft) == Some(self.own) {
                self.announced.add(id, address);
            }
        }
    }

    /// Writes announced addresses to the log, and tries again for as long as this node leads. Never returns.
    pub(super) async fn correct_addresses(&self) {
        loop {
            self.announced.changed.notified().await;
            for (id, address) in self.announced.take() {
                let mut is_logged = false;
                // A new leader can write only after a majority has answered it.
                while known_leader(&self.raft) == Some(self.own)
                    && let Err(error) = self.set_address(id, &address).await
                {
                    if !mem::replace(&mut is_logged, true) {
                        tracing::info!(node = %self.name(id), id, %address, %error, "the new address of a node is not in the log yet");
                    }
                    sleep(PAUSE).await;
                }
            }
        }
    }

    /// Writes the address of a member to the log, unless it is there.
    async fn set_address(&self, id: u64, address: &str) -> Result<(), MembershipError> {
        let deadline = Instant::now() + CORRECTION_TIME;
        let _turn = self.turn(deadline).await?;
        let basis = self.basis(deadline).await?;
        let logged = basis.nodes().remove(&id);
        let Some(Member { name, .. }) = logged.filter(|member| member.address != address) else {
            return Ok(());
        };
        tracing::info!(node = %name, id, %address, "this node has a new address");
        let address = address.to_owned();
        // The voters stay the same, so this is one entry, too.
        let change = ChangeMembers::SetNodes(BTreeMap::from([(id, Member { name, address })]));
        let written = self
            .raft
            .change_membership_if(change, true, basis.preconditions());
        self.confirmed(&basis, written, deadline).await.map(drop)
    }
}
