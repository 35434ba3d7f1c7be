//! `router_hosts.peer.v1.PeerService`: calls from other nodes.
//!
//! Each message must come from the node in the certificate, and must be addressed to this node and cluster. Raft
//! messages are accepted only by a member of a formed cluster: a node that lost its data must not vote under its old
//! id.

mod command;
mod sender;
mod snapshots;

use super::call::CallResult;
use super::cluster::compare::compare_here;
use super::cluster::routers::RouterAccess;
use super::cluster::settings;
use super::hosts::HostsApi;
use super::{auth, grpc_status, metadata};
use bytes::Bytes;
use cluster::alone::RaftMessage;
use cluster::divergence::{Diverged, Divergence};
use cluster::forward::Forwarder;
use cluster::raft::{ReadIndexError, known_leader, read_index};
use cluster::{Handles, leader_gone, leadership_transfer};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::error_chain::chain;
use identity::issue::Authority;
use membership::certificates::{
    AuthorityKeys, authorities_after_rotation, open_certificates, pinned_keys_to_wire,
};
use membership::formation::Formation;
use membership::members::Membership;
use monitoring::alarms::Alarms;
use monitoring::cluster_status::StatusCollector;
use node_config::limits;
use openraft::errors::RaftError;
use probes::Observers;
use proto::Reason;
use proto::cluster::{
    Comparison, NodeStatus, PublishOutcome, RemoveRouterResponse, TestDestinationsResponse,
};
use proto::metadata::ACCEPTS_REPEATS;
use proto::peer::peer_service_server::PeerService;
use proto::peer::{
    AuthorityKey, CheckReport, ComparePeer, Envelope, FetchAuthorityRequest, FetchSnapshotRequest,
    ForwardRequest, KeepAuthorityResponse, PeerStatus, ReadIndexReply, RelayRequest, RelayResponse,
    Reply, RoundTrip, ShareLeasesRequest, ShareLeasesResponse, StatusPeer, TestDestinationsPeer,
    UninstallRouterPeer, UseVoteFolderRequest, UseVoteFolderResponse, WaitPublishedPeer,
    WatchChecksRequest,
};
use raft_store::blocking::run_blocking;
use raft_store::log::Log;
use raft_store::raft::AppendEntriesRequest;
use raft_store::record;
use raft_store::snapshot::Snapshots;
use resolving::leases::{Leases, ShareError};
use resolving::resolver::compare::Comparer;
use rustls_pki_types::CertificateDer;
pub(super) use sender::{check_route, is_newcomer};
use sender::{instance_of, is_marked};
use std::error::Error;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Response, Status, Streaming};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct PeerApi {
    /// The id of this node and its cluster.
    pub own: identity::uri_name::Peer,
    /// Raft, the members and the peers.
    pub handles: Handles,
    /// Executes forwarded commands.
    pub forwarder: Arc<Forwarder>,
    /// Has the memory and the permits for imports.
    pub hosts: HostsApi,
    /// Provides the status of this node.
    pub cluster: Arc<StatusCollector>,
    /// Asks the resolver of this node.
    pub comparer: Arc<Comparer>,
    /// Sends to the destinations of alarms.
    pub alarms: Arc<Alarms>,
    /// Reaches the routers.
    pub routers: RouterAccess,
    /// Knows which nodes were removed.
    pub membership: Arc<Membership>,
    /// Whether this node belongs to a formed cluster.
    pub formation: Arc<Formation>,
    /// The Raft log.
    pub log: Log,
    /// Compares the leader's messages with what this node has applied.
    pub divergence: Arc<Divergence>,
    /// Stores received snapshots.
    pub snapshots: Snapshots,
    /// Number of snapshots that could not be stored since the last success.
    pub refused_snapshots: Arc<AtomicU32>,
    /// The newest record format that this node reads.
    pub newest_format: u32,
    /// This node's keys of authorities.
    pub keys: AuthorityKeys,
    /// Has the opinions of this node on the targets of checks.
    pub observers: Observers,
    /// The names of DHCP devices; `None` without `[leases]`.
    pub leases: Option<Arc<Leases>>,
    /// Cancelled when the node stops; ends all streams.
    pub closing: CancellationToken,
}

impl PeerService for PeerApi {
    type AppendStream = BoxStream<'static, Result<Reply, Status>>;

    async fn append(
        &self,
        request: Request<Streaming<Envelope>>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        let from = auth::peer(&request)?;
        let (reject, mut rejection) = oneshot::channel();
        let open = self.handles.peers.open_stream(from);
        let requests = stream::unfold(
            (self.clone(), request.into_inner(), reject, None, open),
            move |(api, mut messages, reject, heartbeat, open)| async move {
                match api.append_request(from, &mut messages, heartbeat).await {
                    Ok(request) => {
                        let (instance, request) = request?;
                        let is_heartbeat = request.entries.is_empty();
                        let heartbeat = is_heartbeat.then(|| (instance, request.clone()));
                        Some((request, (api, messages, reject, heartbeat, open)))
                    }
                    Err(status) => {
                        // If the receiver is gone, the stream has already ended.
                        let _ended = reject.send(status);
                        None
                    }
                }
            },
        );
        // The stream has no end of its own and would block the shutdown of this node.
        let requests = requests.take_until(self.closing.clone().cancelled_owned());
        let answers = self.handles.raft.stream_append(requests).map(|answer| {
            let result = answer.map_err(|fatal| grpc_status::internal(chain(&fatal)))?;
            let body = record::encode_append_entries_response(&result.into());
            Ok(Reply { body })
        });
        let end = stream::poll_fn(move |_| Poll::Ready(rejection.try_recv().ok().map(Err)));
        let mut response = Response::new(answers.chain(end).boxed());
        let metadata = response.metadata_mut();
        metadata.insert(ACCEPTS_REPEATS, MetadataValue::from_static("1"));
        Ok(response)
    }

    async fn vote(&self, request: Request<Envelope>) -> CallResult<Reply> {
        let body = self.raft_message(request, RaftMessage::OfCandidate).await?;
        let request = readable(record::decode_vote_request(&body))?;
        let response = answered(leadership_transfer::vote(&self.handles.raft, request)).await?;
        reply(record::encode_vote_response(&response))
    }

    async fn pre_vote(&self, request: Request<Envelope>) -> CallResult<Reply> {
        let body = self.raft_message(request, RaftMessage::OfCandidate).await?;
        let request = readable(record::decode_vote_request(&body))?;
        let (candidate, log) = (request.vote.leader_id.voted_for, request.last_log_id);
        let mut response = answered(self.handles.raft.pre_vote(request.clone())).await?;
        response.vote_granted |= leader_gone::overrides(&self.handles.peers, &request, &response);
        if response.vote_granted && log == response.last_log_id {
            let round = Duration::from_millis(self.handles.raft.config().election_timeout_max);
            response.vote_granted = self.handles.peers.grants_pre_vote(candidate, round);
        }
        if response.vote_granted && request.leadership_transfer_from.is_some() {
            let term = request.vote.leader_id.term;
            response.vote_granted = self.handles.peers.supports_successor(candidate, term);
        }
        reply(record::encode_vote_response(&response))
    }

    async fn transfer_leader(&self, request: Request<Envelope>) -> CallResult<Reply> {
        let body = self.raft_message(request, RaftMessage::OfLeader).await?;
        let request = readable(record::decode_transfer_leader_request(&body))?;
        let response = self.handles.raft.handle_transfer_leader(request).await;
        let response = response.map_err(|fatal| grpc_status::internal(chain(&fatal)))?;
        reply(record::encode_transfer_leader_response(&response))
    }

    async fn snapshot(&self, request: Request<Streaming<Envelope>>) -> CallResult<Reply> {
        self.receive_snapshot(request).await
    }

    type ForwardStream = BoxStream<'static, Result<Reply, Status>>;

    async fn forward(
        &self,
        request: Request<Streaming<ForwardRequest>>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        self.execute_commands(request).await
    }

    async fn read_index(&self, request: Request<Envelope>) -> CallResult<ReadIndexReply> {
        let from = auth::peer(&request)?;
        self.check(from, request.get_ref().route.as_ref())?;
        self.handles.peers.note_forwarded_call(from);
        match read_index(&self.handles.raft).await {
            Ok(index) => Ok(Response::new(ReadIndexReply { index })),
            Err(error @ ReadIndexError::NotLeader) => Err(grpc_status::refused(
                Code::FailedPrecondition,
                Reason::NoLeader,
                error,
            )),
            Err(error) => Err(grpc_status::refused(
                Code::Unavailable,
                Reason::NoQuorum,
                error,
            )),
        }
    }

    async fn status(&self, request: Request<StatusPeer>) -> CallResult<PeerStatus> {
        let from = auth::peer(&request)?;
        let StatusPeer {
            route,
            without_file_hash,
            address,
            joins,
            with_passes,
            checks_instance,
            checks_vote_folder,
            notes_hash,
            reads_codes: _,
        } = request.into_inner();
        self.check_newcomer(from, route.as_ref())?;
        if joins && self.membership.surely_lacks(from).await {
            return Err(grpc_status::removed(from));
        }
        if checks_instance || !address.is_empty() {
            self.check_instance(from, instance_of(route.as_ref()))
                .await?;
        }
        if !address.is_empty() {
            self.membership.note_address(from, &address);
        }
        if checks_vote_folder {
            self.handles.third_vote.check().await;
        }
        let node = match without_file_hash {
            true => self.cluster.own_status(),
            false => self.cluster.own_status_with_hash().await,
        };
        let mut status = self.peer_status(node);
        status.caller_address = self.membership.logged_address(from).unwrap_or_default();
        if let Some(hash) = notes_hash {
            status.notes = self.alarms.gossip.lines_for(from, hash);
        }
        if with_passes {
            let applied = Arc::clone(&self.handles.applied.borrow());
            status.passes = pinned_keys_to_wire(&applied.projection);
            let open = authorities_after_rotation(&applied.projection);
            status.open_authorities = open.iter().map(|der| der.to_vec().into()).collect();
        }
        Ok(Response::new(status))
    }

    async fn prepare(&self, request: Request<Envelope>) -> CallResult<PeerStatus> {
        let from = auth::peer(&request)?;
        let Envelope { route, body: _ } = request.into_inner();
        self.check_newcomer(from, route.as_ref())?;
        self.take_lineage(route.as_ref())?;
        Ok(Response::new(self.peer_status(self.cluster.own_status())))
    }

    async fn wait_published(
        &self,
        request: Request<WaitPublishedPeer>,
    ) -> CallResult<PublishOutcome> {
        let from = auth::peer(&request)?;
        let WaitPublishedPeer {
            route,
            revision,
            timeout_ms,
            answering,
        } = request.into_inner();
        self.check(from, route.as_ref())?;
        let time = Duration::from_millis(timeout_ms.into()).min(limits::CALL_TIME_MAX);
        let outcome = self
            .cluster
            .wait_published_here(revision, answering, Instant::now() + time)
            .await;
        Ok(Response::new(outcome))
    }

    async fn compare(&self, request: Request<ComparePeer>) -> CallResult<Comparison> {
        let from = auth::peer(&request)?;
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME_MAX);
        let ComparePeer { route, request } = request.into_inner();
        self.check(from, route.as_ref())?;
        let request = request.unwrap_or_default();
        let (comparer, handles) = (&self.comparer, &self.handles);
        let compared = compare_here(comparer, handles, &self.cluster, &request, deadline);
        compared.await.map(Response::new)
    }

    async fn test_destinations(
        &self,
        request: Request<TestDestinationsPeer>,
    ) -> CallResult<TestDestinationsResponse> {
        let from = auth::peer(&request)?;
        let TestDestinationsPeer { route, request } = request.into_inner();
        self.check(from, route.as_ref())?;
        let tested = settings::select(&self.alarms, &request.unwrap_or_default()).await?;
        let deliveries = self.alarms.test(&tested).await;
        Ok(Response::new(TestDestinationsResponse { deliveries }))
    }

    async fn uninstall_router(
        &self,
        request: Request<UninstallRouterPeer>,
    ) -> CallResult<RemoveRouterResponse> {
        let from = auth::peer(&request)?;
        let UninstallRouterPeer { route, name } = request.into_inner();
        self.check(from, route.as_ref())?;
        let hosts = Arc::clone(&self.handles.applied.borrow().projection);
        let rows = hosts.routers_and_access_points();
        let router = rows.into_iter().find(|row| row.name == name);
        let router =
            router.ok_or_else(|| Status::not_found("the node does not have the router"))?;
        Ok(Response::new(self.routers.uninstall(router).await))
    }

    type FetchSnapshotStream = BoxStream<'static, Result<Reply, Status>>;

    async fn fetch_snapshot(
        &self,
        request: Request<FetchSnapshotRequest>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        self.send_snapshot(request).await
    }

    async fn keep_authority(
        &self,
        request: Request<AuthorityKey>,
    ) -> CallResult<KeepAuthorityResponse> {
        let from = auth::peer(&request)?;
        let AuthorityKey {
            route,
            certificate,
            key,
        } = request.into_inner();
        self.check(from, route.as_ref())?;
        let certificate = CertificateDer::from(certificate.to_vec());
        let authority = Authority::from_der(self.own.cluster, &certificate, &key);
        let authority = authority.map_err(|error| grpc_status::invalid(&error))?;
        let keys = self.keys.clone();
        let written = run_blocking(self.handles.work, move || keys.write(&authority)).await;
        let written = written.map_err(grpc_status::internal)?;
        written.map_err(|error| grpc_status::internal(chain(&error)))?;
        tracing::info!(from = %self.handles.peers.name_of(from), "a CA key is stored");
        Ok(Response::new(KeepAuthorityResponse {}))
    }

    async fn fetch_authority(
        &self,
        request: Request<FetchAuthorityRequest>,
    ) -> CallResult<AuthorityKey> {
        let from = auth::peer(&request)?;
        let connection = auth::connection(&request)?.clone();
        let FetchAuthorityRequest { route, certificate } = request.into_inner();
        self.check(from, route.as_ref())?;
        let applied = Arc::clone(&self.handles.applied.borrow());
        if !applied.membership.voter_ids().any(|voter| voter == from) {
            let message = format!("node {from} does not vote, so it gets no keys");
            let code = Code::PermissionDenied;
            return Err(grpc_status::refused(
                code,
                Reason::PermissionDenied,
                message,
            ));
        }
        auth::check_certificate(&connection, &applied.projection)?;
        let wanted = CertificateDer::from(certificate.to_vec());
        // The key of the next authority is here before the change that excludes a thief of the present one.
        let is_in_table = open_certificates(&applied.projection).contains(&wanted);
        let keys = self.keys.clone();
        let read = run_blocking(self.handles.work, move || keys.read(&wanted)).await;
        let read = read.map_err(grpc_status::internal)?;
        let read = read.map_err(|error| grpc_status::internal(chain(&error)))?;
        let authority = read.filter(|_| is_in_table).ok_or_else(|| {
            let message = "this node lacks the CA key";
            grpc_status::refused(Code::Unavailable, Reason::NoAuthorityKey, message)
        })?;
        Ok(Response::new(AuthorityKey {
            route: None,
            certificate,
            key: authority.key_pem(),
        }))
    }

    async fn use_vote_folder(
        &self,
        request: Request<UseVoteFolderRequest>,
    ) -> CallResult<UseVoteFolderResponse> {
        let from = auth::peer(&request)?;
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME);
        let UseVoteFolderRequest { route, action } = request.into_inner();
        self.check(from, route.as_ref())?;
        if known_leader(&self.handles.raft).is_some_and(|leader| leader != from) {
            let message = format!("node {from} does not lead, so it cannot test this folder");
            let code = Code::FailedPrecondition;
            return Err(grpc_status::refused(code, Reason::NoLeader, message));
        }
        let action = action.ok_or_else(truncated)?;
        self.use_folder(action, deadline).await.map(Response::new)
    }

    type WatchChecksStream = BoxStream<'static, Result<CheckReport, Status>>;

    async fn watch_checks(
        &self,
        request: Request<WatchChecksRequest>,
    ) -> Result<Response<BoxStream<'static, Result<CheckReport, Status>>>, Status> {
        let from = auth::peer(&request)?;
        self.check(from, request.get_ref().route.as_ref())?;
        let reports = self.observers.own_reports();
        let reports = reports.map(|report| Ok(report.to_wire()));
        let closing = self.closing.clone().cancelled_owned();
        Ok(Response::new(reports.take_until(closing).boxed()))
    }

    async fn relay(&self, request: Request<RelayRequest>) -> CallResult<RelayResponse> {
        let from = auth::peer(&request)?;
        let RelayRequest {
            route,
            node,
            wants_checks,
        } = request.into_inner();
        self.check(from, route.as_ref())?;
        Ok(Response::new(
            self.handles.peers.relay(node, wants_checks).await,
        ))
    }

    type ShareLeasesStream = BoxStream<'static, Result<ShareLeasesResponse, Status>>;

    async fn share_leases(
        &self,
        request: Request<ShareLeasesRequest>,
    ) -> Result<Response<BoxStream<'static, Result<ShareLeasesResponse, Status>>>, Status> {
        let from = auth::peer(&request)?;
        self.check(from, request.get_ref().route.as_ref())?;
        let Some(leases) = &self.leases else {
            return Err(Status::unimplemented("this node has no table [leases]"));
        };
        // Without a lineage, the route says nothing about the cluster of the caller.
        if self.handles.peers.lineage().is_none() {
            return Err(Status::failed_precondition("this node has no cluster yet"));
        }
        let answer = leases.answer(from, request.into_inner()).await;
        let answer = answer.map_err(|error| match error {
            ShareError::NotYet(_) => Status::failed_precondition(error.to_string()),
            ShareError::Invalid(list) => grpc_status::invalid(&list),
        })?;
        Ok(Response::new(stream::iter(answer).map(Ok).boxed()))
    }
}

impl PeerApi {
    fn peer_status(&self, node: NodeStatus) -> PeerStatus {
        let round_trips = self.handles.peers.round_trips().into_iter();
        PeerStatus {
            node: Some(node),
            formed: self.formation.is_formed(),
            initialized: self.formation.is_initialized(),
            leader: known_leader(&self.handles.raft).unwrap_or(0),
            clock_ms: self.handles.clock.now().as_millis(),
            clock_steady_seconds: self.cluster.board().clocks.borrow().steady_time().as_secs(),
            newest_format: self.newest_format,
            round_trips: round_trips
                .map(|(node, ms)| RoundTrip { node, ms })
                .collect(),
            passes: Vec::new(),
            notes: String::new(),
            caller_address: String::new(),
            open_authorities: Vec::new(),
            accepts_lineage: true,
            instance: self.handles.peers.instance(),
            last_log_term: self.log.state().last.map(|last| last.term),
        }
    }

    /// Reads the next message of a stream of appends, with the instance of its sender. An empty one repeats `heartbeat`, if
    /// that was the last one.
    async fn append_request(
        &self,
        from: u64,
        messages: &mut Streaming<Envelope>,
        heartbeat: Option<(u64, AppendEntriesRequest)>,
    ) -> Result<Option<(u64, AppendEntriesRequest)>, Status> {
        let Some(envelope) = messages.message().await? else {
            return Ok(None);
        };
        if let Some((instance, _)) = &heartbeat
            && envelope == Envelope::default()
        {
            self.check_instance(from, *instance).await?;
            self.admit(RaftMessage::OfLeader)?;
            self.handles.peers.note_raft_message(from);
            return Ok(heartbeat);
        }
        let instance = instance_of(envelope.route.as_ref());
        let is_marked = is_marked(&envelope);
        let body = self
            .raft_body(from, envelope, RaftMessage::OfLeader)
            .await?;
        let request = readable(record::decode_append_entries_request(&body));
        // The leader only knows that this node does not accept the entries.
        let request = request.inspect_err(|status| {
            tracing::warn!(leader = %self.handles.peers.name_of(from), reason = status.message(), "entries refused");
        })?;
        self.divergence.check_append(&request).map_err(diverged)?;
        if is_marked {
            self.divergence
                .check_marked_leader(&request.vote)
                .map_err(diverged)?;
        }
        Ok(Some((instance, request)))
    }

    /// Checks a Raft message, and returns its body.
    async fn raft_message(
        &self,
        request: Request<Envelope>,
        kind: RaftMessage,
    ) -> Result<Bytes, Status> {
        let from = auth::peer(&request)?;
        self.raft_body(from, request.into_inner(), kind).await
    }

    /// Checks a Raft message from node `from`, and returns its body.
    async fn raft_body(
        &self,
        from: u64,
        envelope: Envelope,
        kind: RaftMessage,
    ) -> Result<Bytes, Status> {
        let instance = instance_of(envelope.route.as_ref());
        let body = self.body(from, envelope)?;
        self.must_be_formed()?;
        self.check_instance(from, instance).await?;
        self.admit(kind)?;
        self.handles.peers.note_raft_message(from);
        Ok(body)
    }

    /// Checks a message from node `from`, and returns its body.
    fn body(&self, from: u64, Envelope { route, body }: Envelope) -> Result<Bytes, Status> {
        self.check(from, route.as_ref())?;
        Ok(body)
    }
}

async fn answered<T, E: Error>(
    call: impl Future<Output = Result<T, RaftError<raft_store::raft::TypeConfig, E>>>,
) -> Result<T, Status> {
    call.await
        .map_err(|error| grpc_status::internal(error.to_string()))
}

fn readable<T>(result: Result<T, record::DecodeError>) -> Result<T, Status> {
    result.map_err(|error| grpc_status::invalid(&error))
}

fn reply(body: Bytes) -> CallResult<Reply> {
    Ok(Response::new(Reply { body }))
}

fn diverged(error: Diverged) -> Status {
    grpc_status::refused(Code::FailedPrecondition, Reason::Diverged, error)
}

fn truncated() -> Status {
    grpc_status::refused(
        Code::InvalidArgument,
        Reason::Truncated,
        "the message is incomplete",
    )
}
