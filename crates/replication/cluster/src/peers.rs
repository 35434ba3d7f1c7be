//! The other nodes, with channels to them that stay open.
//!
//! A channel connects at its first call and again after a connection loss. The certificate at the other end must be
//! that of the expected node. Heartbeats and bulk data have separate channels, so neither delays the other.

mod appends;
mod calls;
mod commit_notice;
mod forwarding;
mod instances;
mod last_heard;
mod lineage;
mod member_memory;
mod network;
mod partial_links;
mod pre_vote;
mod record_formats;
mod relay;
mod removal;
mod round_trips;
#[cfg(test)]
pub(crate) mod test_peers;

pub use calls::{ANSWER_GRACE, CallError};
use commit_notice::LastForwarded;
use instances::Instances;
pub use last_heard::OpenStream;
pub use lineage::{lineage_bytes, lineage_from};
use member_memory::ReportedMemory;
pub use network::{Connection, Transport};
use partial_links::Failures;
use pre_vote::{Part, PreVotes};

use crate::alone::StandIn;
use crate::connect::{self, Addresses, Dialer, Pings, Timing};
use crate::limits;
use bytes::Bytes;
use dashmap::DashMap;
use identity::uri_name::{ClusterId, Peer as PeerIdentity};
use last_heard::LastHeard;
use parking_lot::Mutex;
use proto::peer::Route;
use proto::peer::peer_service_client::PeerServiceClient;
use raft_store::raft::Member;
use record_formats::ReportedFormat;
pub use relay::RELAY_TIME;
pub use removal::Exclusion;
use removal::Removal;
use round_trips::RoundTrips;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::sync::watch;
use tonic::transport::Channel;

/// One entry of `[cluster] initial`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct InitialMember {
    /// The id, 1 or more. It is never reused within a cluster.
    pub id: u64,
    /// The name, unique in the cluster.
    pub name: String,
    /// The address, `host:port`.
    pub address: String,
}

/// The other nodes of the cluster. A third vote is a member, but no node: it is never among them.
#[derive(Debug)]
pub struct Peers {
    own: PeerIdentity,
    own_name: String,
    /// A random number for this process.
    instance: u64,
    /// The memory limit of this node in bytes, if it has one.
    memory: Option<u64>,
    dialer: Dialer,
    known: DashMap<u64, Arc<Peer>>,
    own_address: Mutex<OwnAddress>,
    pre_votes: PreVotes,
    closed_streams: watch::Sender<()>,
    removal: Arc<Removal>,
    lineage: Mutex<Option<ClusterId>>,
    stand_in: StandIn,
}

/// The address of this node.
#[derive(Debug, Default)]
struct OwnAddress {
    address: String,
    /// Whether the log of this node has another one.
    has_moved: bool,
}

/// The channels to one other node.
#[derive(Debug)]
pub struct Peer {
    name: String,
    addresses: Arc<Addresses>,
    /// The address that the peer's log had for this node at its last answer; empty if that is unknown.
    calls_us_at: Mutex<String>,
    /// Whether the last call was answered.
    answers: AtomicBool,
    format: ReportedFormat,
    memory: ReportedMemory,
    round_trips: RoundTrips,
    /// The round trips of the last heartbeats that this node has sent as the leader.
    heartbeat_times: RoundTrips,
    heard: LastHeard,
    last_forwarded: LastForwarded,
    /// Messages with entries or a snapshot that got no answer.
    lost_entries: Failures,
    /// Calls that failed while the peer's own messages arrived.
    lost_calls: Failures,
    instances: Instances,
    /// That of this node, which the peer may refuse.
    removal: Arc<Removal>,
    calls: PeerServiceClient<Channel>,
    /// Streams of that channel.
    forward_streams: forwarding::IdleStreams,
    heartbeats: PeerServiceClient<Channel>,
    bulk: PeerServiceClient<Channel>,
    waits: PeerServiceClient<Channel>,
    /// For short client calls that are forwarded unchanged.
    forwarded_calls: Channel,
    /// For forwarded client calls with long requests or responses.
    forwarded_streams: Channel,
}

/// The purpose of a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Log entries and forwarded commands.
    Calls,
    /// Heartbeats, votes, read indexes and status requests. They must not wait for anything else.
    Heartbeats,
    /// Snapshots and imports.
    Bulk,
    /// Waiting calls: a client can open many that last for minutes.
    Waits,
}

impl Peers {
    /// Creates channels to the nodes in `initial`. `dialer` connects as `own`, which may use `memory` bytes.
    pub fn new(
        own: PeerIdentity,
        memory: Option<u64>,
        dialer: Dialer,
        initial: &[InitialMember],
    ) -> Self {
        let own_member = initial.iter().find(|member| member.id == own.node);
        let peers = Self {
            own,
            own_name: own_member.map_or_else(String::new, |member| member.name.clone()),
            instance: 0,
            memory,
            dialer,
            known: DashMap::new(),
            own_address: Mutex::default(),
            pre_votes: PreVotes::default(),
            closed_streams: watch::Sender::default(),
            removal: Arc::default(),
            lineage: Mutex::default(),
            stand_in: StandIn::default(),
        };
        for InitialMember { id, name, address } in initial {
            // An earlier version may have written a third vote into the list.
            if *id != own.node && !is_third_vote(*id) {
                let peer = peers.peer(*id, name, Addresses::configured(address));
                peers.known.insert(*id, Arc::new(peer));
            }
        }
        peers
    }

    /// Adds a member from the log, or records its address there.
    pub fn add_member(&self, id: u64, Member { name, address }: &Member) {
        if id != self.own.node && !is_third_vote(id) {
            let peer = self.known.entry(id);
            let peer = peer.or_insert_with(|| Arc::new(self.peer(id, name, Addresses::default())));
            peer.addresses.set_logged(address);
        }
    }

    /// Replaces the known members by those in the log. A node that is no longer among them counts neither for the memory
    /// that changes may use nor for anything else.
    pub fn set_members(&self, members: &BTreeMap<u64, Member>) {
        for (id, member) in members {
            self.add_member(*id, member);
        }
        self.known.retain(|id, _| members.contains_key(id));
    }

    /// The name of node `id` for the log, or its number if it is no member.
    pub fn name_of(&self, id: u64) -> String {
        if id == self.own.node && !self.own_name.is_empty() {
            return self.own_name.clone();
        }
        self.get(id)
            .map_or_else(|| id.to_string(), |peer| peer.name.clone())
    }

    /// Records that this node requests pre-votes.
    fn note_pre_vote_request(&self) {
        self.pre_votes.request();
    }

    /// Whether to grant a pre-vote to `candidate`, whose log is equal to this node's.
    pub fn grants_pre_vote(&self, candidate: u64, round: Duration) -> bool {
        self.pre_votes.grants(candidate < self.own.node, round)
    }

    /// Whether this node may support `candidate` as the successor, in `term`, of a leader that is gone. If the candidate
    /// has a lower id, this node then starts no election for that term.
    pub fn supports_successor(&self, candidate: u64, term: u64) -> bool {
        candidate > self.own.node || self.pre_votes.choose(term, Part::Yields)
    }

    /// Whether this node may start the election of `term` after a leader is gone. It then yields to no other candidate.
    pub(crate) fn starts_succession(&self, term: u64) -> bool {
        self.pre_votes.choose(term, Part::Starts)
    }

    /// Sets the address of this node. If it `has_moved` from the one in its log, status requests tell all others.
    pub fn announce(&self, address: &str, has_moved: bool) {
        let address = address.to_owned();
        *self.own_address.lock() = OwnAddress { address, has_moved };
    }

    /// The address of this node if node `id` may have another one; otherwise empty.
    fn announced_to(&self, id: u64) -> String {
        let called_at = self
            .get(id)
            .map(|peer| peer.calls_us_at.lock().clone())
            .unwrap_or_default();
        let own = self.own_address.lock();
        if own.has_moved || (!called_at.is_empty() && called_at != own.address) {
            return own.address.clone();
        }
        String::new()
    }

    /// Records the address that node `id` has announced.
    pub fn note_address(&self, id: u64, address: &str) {
        if let Some(peer) = self.get(id) {
            peer.addresses.set_good(address);
        }
    }

    /// Creates channels to a node; they connect at their first call.
    fn peer(&self, id: u64, name: &str, addresses: Addresses) -> Peer {
        let identity = PeerIdentity {
            cluster: self.own.cluster,
            node: id,
        };
        let addresses = Arc::new(addresses);
        let channel = |pings| connect::channel(&self.dialer, &addresses, identity, pings);
        let client = |pings| {
            PeerServiceClient::new(channel(pings))
                .max_decoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
                .max_encoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
        };
        Peer {
            name: name.to_owned(),
            calls_us_at: Mutex::default(),
            answers: AtomicBool::new(false),
            format: ReportedFormat::default(),
            memory: ReportedMemory::default(),
            round_trips: RoundTrips::default(),
            heartbeat_times: RoundTrips::default(),
            heard: LastHeard::default(),
            last_forwarded: LastForwarded::default(),
            lost_entries: Failures::default(),
            lost_calls: Failures::default(),
            instances: Instances::default(),
            removal: Arc::clone(&self.removal),
            calls: client(Pings::Always),
            forward_streams: forwarding::IdleStreams::default(),
            // Status requests detect a dead connection before a vote needs it.
            heartbeats: client(Pings::WhileUsed),
            bulk: client(Pings::WhileUsed),
            waits: client(Pings::WhileUsed),
            forwarded_calls: channel(Pings::WhileUsed),
            forwarded_streams: connect::shared_channel(&self.dialer, &addresses, identity),
            addresses,
        }
    }

    /// The timeouts and ping intervals of this node's connections.
    pub const fn timing(&self) -> Timing {
        self.dialer.timing
    }

    /// Answers for the other node of a pair while this one continues alone.
    pub const fn stand_in(&self) -> &StandIn {
        &self.stand_in
    }

    /// All known members.
    pub fn members(&self) -> BTreeMap<u64, Member> {
        let known = self.known.iter();
        known.map(|peer| (*peer.key(), peer.member())).collect()
    }

    /// The peer with this id, if it is known.
    pub fn get(&self, id: u64) -> Option<Arc<Peer>> {
        self.known.get(&id).map(|peer| Arc::clone(&peer))
    }

    /// Whether the peer answered the last call.
    pub fn answers(&self, id: u64) -> bool {
        self.get(id)
            .is_some_and(|peer| peer.answers.load(Ordering::Relaxed))
    }

    /// The address fields of a message from this node to `to`.
    pub fn route(&self, to: u64) -> Route {
        let lineage = self.lineage().unwrap_or(self.own.cluster);
        Route {
            cluster: Bytes::copy_from_slice(&lineage_bytes(lineage)),
            from: self.own.node,
            to,
            member_since: self.removal.member_since(),
            instance: self.instance,
            is_marked: self.stand_in.mark().is_some(),
        }
    }
}

impl Peer {
    /// The peer's name and its current address, as far as this is known.
    pub(crate) fn member(&self) -> Member {
        Member {
            name: self.name.clone(),
            address: self.addresses.current(),
        }
    }

    /// The peer's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// A client on the channel for `purpose`. Clones share the connection.
    pub(crate) fn client(&self, purpose: Purpose) -> PeerServiceClient<Channel> {
        match purpose {
            Purpose::Calls => self.calls.clone(),
            Purpose::Heartbeats => self.heartbeats.clone(),
            Purpose::Bulk => self.bulk.clone(),
            Purpose::Waits => self.waits.clone(),
        }
    }

    /// The channel for short client calls that are forwarded to the peer.
    pub fn forwarded_calls(&self) -> Channel {
        self.forwarded_calls.clone()
    }

    /// The channel for forwarded calls with long responses. An unread response does not delay other calls.
    pub fn forwarded_streams(&self) -> Channel {
        self.forwarded_streams.clone()
    }

    /// Records whether the peer answered.
    fn record_answer(&self, answered: bool) {
        self.answers.store(answered, Ordering::Relaxed);
        self.note_call(answered);
        if !answered {
            // It may come back as an older version.
            self.format.forget();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use third_vote::VoteFileId;

    #[tokio::test]
    async fn the_third_vote_is_no_peer_and_cannot_lead() {
        let file_id = VoteFileId::new(7);
        let file = Member {
            name: "third vote".into(),
            address: file_id.address(),
        };
        let peers = test_peers::peers(1, &[2, file_id.voter_id()]);
        peers.add_member(file_id.voter_id(), &file);
        let node = peers.get(2).unwrap().member();
        peers.set_members(&BTreeMap::from([(2, node), (file_id.voter_id(), file)]));
        assert!(peers.members().into_keys().eq([2]));
        assert!(!peers.may_lead(file_id.voter_id()));
    }
}
