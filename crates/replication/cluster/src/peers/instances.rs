//! Tells a node from a copy of it that runs at the same time, such as a cloned SD card (ADR 30).
//!
//! Each process has a random number, its instance, and names it in every message. A new instance is a restart or a copy.
//! So the receiver calls the node at the addresses that it knows: if another instance answers, two processes run under one
//! id, and the sender is refused. If none answers, the node has restarted or moved.

use super::{Peer, Peers, Purpose};
use crate::connect::{self, Addresses, Pings};
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use identity::uri_name::Peer as PeerIdentity;
use parking_lot::{Mutex, MutexGuard};
use proto::peer::StatusPeer;
use proto::peer::peer_service_client::PeerServiceClient;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

/// The processes of one other node.
#[derive(Debug, Default)]
pub(super) struct Instances(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The instance whose messages are accepted without a call.
    accepted: Option<u64>,
    /// A new instance, and the call that checks it. The call outlives the message that caused it: a vote is given up sooner
    /// than a silent address.
    checked: Option<(u64, Check)>,
}

/// The instance that answers a call, if one does.
type Check = Shared<BoxFuture<'static, Option<u64>>>;

/// How long a node may take to name its instance. The first messages of a node that has moved wait for this time.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// The same for a new connection to a node that makes such a call itself before it answers.
const SEARCH_TIME: Duration = Duration::from_secs(3);

impl Instances {
    /// Records the instance that has answered a call.
    pub(super) fn note(&self, instance: u64) {
        self.known().accepted = Some(instance);
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock()
    }
}

impl Peers {
    /// Sets the instance of this process.
    #[must_use]
    pub const fn with_instance(mut self, instance: u64) -> Self {
        self.instance = instance;
        self
    }

    /// The instance of this process.
    pub const fn instance(&self) -> u64 {
        self.instance
    }

    /// Whether a message of node `id` is from a copy: another process than `instance` answers at the node's addresses.
    /// Waits only if the instance is new.
    pub async fn is_copy(&self, id: u64, instance: u64) -> bool {
        let Some(peer) = self.get(id) else {
            return false;
        };
        let check = {
            let mut known = peer.instances.known();
            if known.accepted == Some(instance) {
                return false;
            }
            // Only a call that began after a message of this instance shows that both run at once.
            let begun = known.checked.take().filter(|(of, _)| *of == instance);
            let begun = begun.unwrap_or_else(|| (instance, self.check(id, &peer)));
            known.checked.insert(begun).1.clone()
        };
        let answered = check.await.unwrap_or(instance);
        let mut known = peer.instances.known();
        known.checked.take_if(|(of, _)| *of == instance);
        known.accepted = Some(answered);
        answered != instance
    }

    /// Calls node `id` for its instance. The request has no address, so that node answers without a call of its own.
    fn check(&self, id: u64, peer: &Peer) -> Check {
        let (mut client, request) = (peer.client(Purpose::Heartbeats), self.instance_request(id));
        let answer = timeout(ANSWER_TIME, async move { client.status(request).await });
        let instance = answer.map(|answer| Some(answer.ok()?.ok()?.into_inner().instance));
        instance.boxed().shared()
    }

    /// Looks for another process of this node: asks node `other`, and calls the address that the log has for this node. If
    /// there is one, this node is excluded, and the result is true.
    pub(crate) async fn find_original(&self, other: Option<u64>, own_address: &str) -> bool {
        let at_own_address = async {
            let (own, addresses) = (self.own.node, Arc::new(Addresses::configured(own_address)));
            let answer = self.call_anew(own, &addresses, self.instance_request(own));
            if matches!(answer.await, Ok(instance) if instance != self.instance) {
                self.removal.note_copy();
            }
        };
        let at_other_node = async {
            let Some((id, peer)) = other.and_then(|id| Some((id, self.get(id)?))) else {
                return;
            };
            let request = StatusPeer {
                checks_instance: true,
                ..self.instance_request(id)
            };
            if let Err(status) = self.call_anew(id, &peer.addresses, request).await {
                self.removal.note(&status);
            }
        };
        tokio::join!(at_own_address, at_other_node);
        self.removal.is_copy()
    }

    /// Whether the known process of node `id` has ended: its last address refuses connections, or another instance answers
    /// there. `None` after any other failure.
    pub(super) async fn has_ended(&self, id: u64, peer: &Peer) -> Option<bool> {
        let known = peer.instances.known().accepted;
        let address = Arc::new(Addresses::configured(&peer.addresses.current()));
        match self
            .call_anew(id, &address, self.instance_request(id))
            .await
        {
            Ok(instance) => Some(known.is_some_and(|known| known != instance)),
            Err(status) => connect::is_refused(&status).then_some(true),
        }
    }

    /// Requests the instance of `node` over a new connection, where the call waits for no other one.
    async fn call_anew(
        &self,
        node: u64,
        addresses: &Arc<Addresses>,
        request: StatusPeer,
    ) -> Result<u64, Status> {
        let identity = PeerIdentity { node, ..self.own };
        let channel = connect::channel(&self.dialer, addresses, identity, Pings::WhileUsed);
        let mut client = PeerServiceClient::new(channel);
        let answer = timeout(SEARCH_TIME, client.status(request)).await;
        let answer = answer.map_err(|late| Status::deadline_exceeded(late.to_string()))?;
        Ok(answer?.into_inner().instance)
    }

    fn instance_request(&self, to: u64) -> StatusPeer {
        StatusPeer {
            route: Some(self.route(to)),
            without_file_hash: true,
            ..StatusPeer::default()
        }
    }
}
