//! The calls that nodes make to each other, apart from Raft's messages.
//!
//! Each has a deadline, and its error tells whether it may have had an effect.

use super::{Peers, Purpose};
use crate::{connect, limits};
use bytes::Bytes;
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use identity::issue::Authority;
use proto::cluster;
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{
    AuthorityKey, CheckReport, ComparePeer, Envelope, FetchAuthorityRequest, FetchSnapshotRequest,
    LeaseHoldings, LeaseList, PeerStatus, Reply, ShareLeasesRequest, ShareLeasesResponse,
    StatusPeer, UseVoteFolderRequest, UseVoteFolderResponse, WaitPublishedPeer, WatchChecksRequest,
    use_vote_folder_request,
};
use rustls_pki_types::CertificateDer;
use std::future::Future;
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Code, Status, Streaming};

/// A call to a peer failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The call was not sent, or the peer refused it before any effect.
    #[error("{0}")]
    NotSent(String),
    /// The peer cannot read the message, so the call had no effect: the versions differ.
    #[error("{0}")]
    Unreadable(String),
    /// The call was sent but not answered, so its outcome is unknown.
    #[error("no answer: {0}")]
    Unanswered(String),
}

impl Peers {
    /// Requests the read index of `leader`.
    ///
    /// # Errors
    /// The node is not the leader, or does not answer.
    pub async fn read_index(&self, leader: u64, deadline: Instant) -> Result<u64, CallError> {
        let envelope = Envelope {
            route: Some(self.route(leader)),
            body: Bytes::new(),
        };
        self.call(
            leader,
            Purpose::Heartbeats,
            deadline,
            |mut client, timeout| async move {
                client.read_index(with_timeout(envelope, timeout)).await
            },
        )
        .await
        .map(|reply| reply.index)
    }

    /// Requests the status of node `id`, without the hash of its hosts file.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn status(&self, id: u64, deadline: Instant) -> Result<PeerStatus, CallError> {
        let wanted = StatusPeer {
            without_file_hash: true,
            ..StatusPeer::default()
        };
        self.request_status(id, deadline, wanted).await
    }

    /// Requests the status of node `id`, with its gossip entries unless they have this hash.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn status_with_gossip(
        &self,
        id: u64,
        hash: u64,
        deadline: Instant,
    ) -> Result<PeerStatus, CallError> {
        let wanted = StatusPeer {
            without_file_hash: true,
            notes_hash: Some(hash),
            ..StatusPeer::default()
        };
        self.request_status(id, deadline, wanted).await
    }

    /// Requests the status of node `id` with the pinned keys of the cluster.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn status_with_pinned_keys(
        &self,
        id: u64,
        deadline: Instant,
    ) -> Result<PeerStatus, CallError> {
        let wanted = StatusPeer {
            without_file_hash: true,
            with_passes: true,
            ..StatusPeer::default()
        };
        self.request_status(id, deadline, wanted).await
    }

    /// Requests the status of node `id` for a user: the node reads the folder of its third vote first.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn checked_status(
        &self,
        id: u64,
        with_hash: bool,
        notes_hash: Option<u64>,
        deadline: Instant,
    ) -> Result<PeerStatus, CallError> {
        let wanted = StatusPeer {
            without_file_hash: !with_hash,
            checks_vote_folder: true,
            notes_hash,
            ..StatusPeer::default()
        };
        self.request_status(id, deadline, wanted).await
    }

    async fn request_status(
        &self,
        id: u64,
        deadline: Instant,
        wanted: StatusPeer,
    ) -> Result<PeerStatus, CallError> {
        // Otherwise the time may include the calculation, or the wait for the folder.
        let is_timed = wanted.without_file_hash && !wanted.checks_vote_folder;
        let request = StatusPeer {
            route: Some(self.route(id)),
            address: self.announced_to(id),
            joins: self.removal.joins(),
            reads_codes: true,
            ..wanted
        };
        let sent = Instant::now();
        let status = self
            .call(
                id,
                Purpose::Heartbeats,
                deadline,
                |mut client, timeout| async move {
                    client.status(with_timeout(request, timeout)).await
                },
            )
            .await?;
        if let Some(peer) = self.get(id) {
            peer.instances.note(status.instance);
            peer.calls_us_at.lock().clone_from(&status.caller_address);
            peer.format.note(&status);
            peer.memory.note(&status);
            if is_timed {
                peer.round_trips.note(sent.elapsed());
            }
        }
        Ok(status)
    }

    /// Requests that the empty node `id` writes its marker: it belongs to this cluster, and its log to the lineage of this
    /// node.
    ///
    /// # Errors
    /// The node refuses, or does not answer.
    pub async fn prepare(&self, id: u64, deadline: Instant) -> Result<PeerStatus, CallError> {
        let envelope = Envelope {
            route: Some(self.route(id)),
            body: Bytes::new(),
        };
        self.call(id, Purpose::Calls, deadline, |mut client, timeout| async move {
            client.prepare(with_timeout(envelope, timeout)).await
        })
        .await
    }

    /// Waits until node `id` has published `revision`, and with `answering` until its resolver answers it.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn wait_published(
        &self,
        id: u64,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> Result<cluster::PublishOutcome, CallError> {
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            let left = deadline.saturating_duration_since(Instant::now());
            let request = WaitPublishedPeer {
                route: Some(self.route(id)),
                revision,
                timeout_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
                answering,
            };
            client.wait_published(with_timeout(request, timeout)).await
        };
        // The peer answers at the deadline; allow time for its answer to arrive.
        self.repeatable_call(id, deadline + ANSWER_GRACE, call)
            .await
    }

    /// Has node `id` compare the answers of its resolver.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn compare(
        &self,
        id: u64,
        request: cluster::CompareRequest,
        deadline: Instant,
    ) -> Result<cluster::Comparison, CallError> {
        let request = ComparePeer {
            route: Some(self.route(id)),
            request: Some(request),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client.compare(with_timeout(request, timeout)).await
        };
        self.repeatable_call(id, deadline, call).await
    }

    /// Has node `id` send a test to destinations of alarms.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn test_destinations(
        &self,
        id: u64,
        request: cluster::TestDestinationsRequest,
        deadline: Instant,
    ) -> Result<cluster::TestDestinationsResponse, CallError> {
        let request = proto::peer::TestDestinationsPeer {
            route: Some(self.route(id)),
            request: Some(request),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client
                .test_destinations(with_timeout(request, timeout))
                .await
        };
        self.repeatable_call(id, deadline, call).await
    }

    /// Has node `id` delete the receiver on the router `name`.
    ///
    /// # Errors
    /// The node does not answer.
    pub async fn uninstall_router(
        &self,
        id: u64,
        name: String,
        deadline: Instant,
    ) -> Result<cluster::RemoveRouterResponse, CallError> {
        let route = Some(self.route(id));
        let request = proto::peer::UninstallRouterPeer { route, name };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client
                .uninstall_router(with_timeout(request, timeout))
                .await
        };
        self.repeatable_call(id, deadline, call).await
    }

    /// Requests a snapshot of node `id` that includes the log entry at `index`. The first reply is its header, the others
    /// are parts of the file.
    ///
    /// # Errors
    /// The node does not have that entry, or does not answer.
    pub async fn fetch_snapshot(
        &self,
        id: u64,
        index: u64,
        deadline: Instant,
    ) -> Result<Streaming<Reply>, CallError> {
        let request = FetchSnapshotRequest {
            route: Some(self.route(id)),
            index,
        };
        self.call(
            id,
            Purpose::Bulk,
            deadline,
            |mut client, timeout| async move {
                client.fetch_snapshot(with_timeout(request, timeout)).await
            },
        )
        .await
    }

    /// Stores the key of an authority on node `id`.
    ///
    /// # Errors
    /// The node did not confirm it.
    pub async fn keep_authority(
        &self,
        id: u64,
        authority: &Authority,
        deadline: Instant,
    ) -> Result<(), CallError> {
        let key = AuthorityKey {
            route: Some(self.route(id)),
            certificate: authority.certificate().to_vec().into(),
            key: authority.key_pem(),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client.keep_authority(with_timeout(key, timeout)).await
        };
        self.call(id, Purpose::Calls, deadline, call)
            .await
            .map(drop)
    }

    /// Requests the key of the authority with this certificate from node `id`.
    ///
    /// # Errors
    /// The node lacks the key, or does not answer.
    pub async fn fetch_authority(
        &self,
        id: u64,
        certificate: &CertificateDer<'_>,
        deadline: Instant,
    ) -> Result<String, CallError> {
        let request = FetchAuthorityRequest {
            route: Some(self.route(id)),
            certificate: certificate.to_vec().into(),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client.fetch_authority(with_timeout(request, timeout)).await
        };
        let fetched = self.call(id, Purpose::Calls, deadline, call).await?;
        Ok(fetched.key)
    }

    /// Lets node `id` do something with its folder for the third vote.
    ///
    /// # Errors
    /// The node refuses, or does not answer. Problems with the folder are in the response.
    pub async fn use_vote_folder(
        &self,
        id: u64,
        action: use_vote_folder_request::Action,
        deadline: Instant,
    ) -> Result<UseVoteFolderResponse, CallError> {
        let request = UseVoteFolderRequest {
            route: Some(self.route(id)),
            action: Some(action),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client.use_vote_folder(with_timeout(request, timeout)).await
        };
        self.call(id, Purpose::Calls, deadline, call).await
    }

    /// Opens the stream of the opinions of node `id` by `deadline`. It has no end of its own.
    ///
    /// # Errors
    /// The node refuses, or does not answer.
    pub async fn watch_checks(
        &self,
        id: u64,
        deadline: Instant,
    ) -> Result<impl Stream<Item = Result<CheckReport, CallError>> + use<>, CallError> {
        let request = WatchChecksRequest {
            route: Some(self.route(id)),
        };
        let call = |mut client: PeerServiceClient<Channel>, _| async move {
            client.watch_checks(request).await
        };
        // This channel is open anyway, and clients cannot occupy it with waiting calls.
        let reports = self.call(id, Purpose::Calls, deadline, call).await?;
        Ok(reports.map_err(|status| CallError::Unanswered(describe(&status))))
    }

    /// Sends node `id` the `list` of this node's leases, and returns its whole answer; `None` if it shares no leases.
    ///
    /// # Errors
    /// The node refuses, or does not answer.
    pub async fn share_leases(
        &self,
        id: u64,
        list: Option<LeaseList>,
        holdings: LeaseHoldings,
        deadline: Instant,
    ) -> Result<Option<Vec<ShareLeasesResponse>>, CallError> {
        let request = ShareLeasesRequest {
            route: Some(self.route(id)),
            list,
            holdings: Some(holdings),
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            let answer = match client.share_leases(with_timeout(request, timeout)).await {
                Err(status) if status.code() == Code::Unimplemented => None,
                answer => {
                    let messages = answer?.into_inner().take(limits::LEASE_LISTS_MAX + 1);
                    Some(messages.try_collect::<Vec<_>>().await?)
                }
            };
            Ok(tonic::Response::new(answer))
        };
        self.call(id, Purpose::Calls, deadline, call).await
    }

    /// Makes a call that may wait, and repeats it once if it is unanswered before the deadline.
    ///
    /// Its channel sends no pings while it is idle, so only a call finds that a power cut of the peer has ended the connection.
    async fn repeatable_call<T, F>(
        &self,
        id: u64,
        deadline: Instant,
        call: impl FnOnce(PeerServiceClient<Channel>, Duration) -> F + Clone,
    ) -> Result<T, CallError>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        match self.call(id, Purpose::Waits, deadline, call.clone()).await {
            Err(CallError::Unanswered(_)) if Instant::now() + SILENCE_MIN < deadline => {
                self.call(id, Purpose::Waits, deadline, call).await
            }
            result => result,
        }
    }

    /// Makes one call with a deadline, and records whether the peer answers.
    pub(super) async fn call<T, F>(
        &self,
        id: u64,
        purpose: Purpose,
        deadline: Instant,
        call: impl FnOnce(PeerServiceClient<Channel>, Duration) -> F,
    ) -> Result<T, CallError>
    where
        F: Future<Output = Result<tonic::Response<T>, Status>>,
    {
        let Some(peer) = self.get(id) else {
            return Err(CallError::NotSent(format!("node {id} is not a member")));
        };
        let timeout = deadline.saturating_duration_since(Instant::now());
        let called = tokio::time::timeout_at(deadline, call(peer.client(purpose), timeout)).await;
        match &called {
            Ok(Ok(_)) => peer.record_answer(true),
            Ok(Err(status)) => {
                self.removal.note(status);
                peer.record_answer(is_from_peer(status));
            }
            // A very short deadline does not show that the peer is unreachable.
            Err(_) if timeout < SILENCE_MIN => {}
            Err(_) => peer.record_answer(false),
        }
        match called {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) if status.code() == Code::InvalidArgument => {
                Err(CallError::Unreadable(describe(&status)))
            }
            Ok(Err(status)) if had_no_effect(&status) => Err(CallError::NotSent(describe(&status))),
            Ok(Err(status)) => Err(CallError::Unanswered(describe(&status))),
            Err(_) => Err(CallError::Unanswered("the deadline passed".into())),
        }
    }
}

/// After this time without an answer, a peer counts as unreachable.
const SILENCE_MIN: Duration = Duration::from_millis(500);

/// How much later than its deadline an answer may arrive, for the way back.
pub const ANSWER_GRACE: Duration = Duration::from_millis(500);

pub(super) fn with_timeout<T>(message: T, timeout: Duration) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(timeout);
    request
}

/// Whether a call certainly had no effect: there was no connection, or the peer refused it with a status that precedes
/// any effect.
fn had_no_effect(status: &Status) -> bool {
    let refused = matches!(
        status.code(),
        Code::FailedPrecondition | Code::PermissionDenied | Code::Unimplemented
    );
    refused || connect::never_connected(status)
}

/// Whether the status came from the peer, not from the local transport. A peer that refuses a call is reachable.
pub(super) fn is_from_peer(status: &Status) -> bool {
    std::error::Error::source(status).is_none()
}

pub(super) fn describe(status: &Status) -> String {
    match hosts::error_chain::causes::<connect::ConnectError>(status).next() {
        Some(error) => error.without_ids(),
        None => hosts::error_chain::with_causes(status.message().to_owned(), status),
    }
}
