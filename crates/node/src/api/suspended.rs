//! The services of a node that is suspended, because its hosts do not fit into its memory.
//!
//! It answers status and health, and forwards the other calls of clients to the leader. The calls of nodes are refused,
//! except for their status requests: the node neither votes nor acknowledges entries.

mod forwarded;

pub(crate) use forwarded::Forwarded;

use super::auth::{self, Permission, caller};
use super::health::{HOSTS_SERVICE, response};
use super::peer::{check_route, is_newcomer};
use super::{grpc_status, metadata};
use crate::limits;
use cluster::peers::Peers;
use futures::future::{join_all, ready};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::failover::Site;
use hosts::memory::OverMemory;
use identity::clock::Clock;
use identity::tls::Tls;
use identity::uri_name::Peer;
use monitoring::cluster_status::{CONFIRMATION_TIME, peer_status, usable_format};
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::cluster_service_server::ClusterService;
use proto::cluster::{
    BackupRequest, BackupResponse, ChangeThirdVoteRequest, ChangeThirdVoteResponse,
    CreateSignInLinkRequest, CreateSignInLinkResponse, GetRecoveryKeyRequest,
    GetRecoveryKeyResponse, InviteRequest, InviteResponse, NodeMemory, NodeStatus, PublishOutcome,
    RemoveNodeRequest, RemoveNodeResponse, Role, RotateAuthorityRequest, RotateAuthorityResponse,
    StatusRequest, StatusResponse, TransferLeaderRequest, TransferLeaderResponse, Verdict,
    WaitPublishedRequest, WaitPublishedResponse,
};
use proto::convert::timestamp_to_wire;
use proto::metadata::{CALLER, KEY};
use proto::peer::peer_service_server::PeerService;
use proto::peer::{
    AuthorityKey, CheckReport, Envelope, FetchAuthorityRequest, FetchSnapshotRequest,
    ForwardRequest, KeepAuthorityResponse, PeerStatus, ReadIndexReply, Reply, ShareLeasesRequest,
    ShareLeasesResponse, StatusPeer, UseVoteFolderRequest, UseVoteFolderResponse,
    WaitPublishedPeer, WatchChecksRequest,
};
use raft_store::raft::Member;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::metadata::AsciiMetadataValue;
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

/// The services of one suspended node; clones share its state.
#[derive(Clone, Debug)]
pub struct SuspendedApi(pub Arc<SuspendedNode>);

/// What a suspended node reports and uses.
#[derive(Debug)]
pub struct SuspendedNode {
    /// The id of the node and its cluster.
    pub own: Peer,
    /// Its name and address.
    pub member: Member,
    /// Why it is suspended.
    pub over: OverMemory,
    /// The reason, the next step and the state of the hosts file, for people.
    pub problem: String,
    /// Its certificates.
    pub tls: watch::Receiver<Arc<Tls>>,
    /// The term of its newest vote.
    pub term: u64,
    /// The index of its last log entry.
    pub last_index: u64,
    /// The newest record format that it reads.
    pub newest_format: u32,
    /// Its site.
    pub site: Option<Site>,
    /// Its clock.
    pub clock: Arc<dyn Clock>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The id of the leader that the others report; 0: unknown.
    pub leader: AtomicU64,
    /// Cancelled when the port closes; ends all streams.
    pub closing: CancellationToken,
}

impl SuspendedNode {
    /// Records the leader that the other nodes report; 0: unknown.
    pub fn note_leader(&self, leader: u64) {
        self.leader.store(leader, Ordering::Relaxed);
    }

    fn status(&self) -> NodeStatus {
        let Member { name, address } = self.member.clone();
        NodeStatus {
            id: self.own.node,
            name,
            address,
            reachable: true,
            problem: self.problem.clone(),
            term: self.term,
            last_log_index: self.last_index,
            certificate_expires_at: Some(timestamp_to_wire(self.tls.borrow().not_after())),
            version: env!("CARGO_PKG_VERSION").into(),
            memory: Some(NodeMemory {
                limit_bytes: self.over.limit,
                needed_bytes: self.over.needed,
                suspended: true,
            }),
            site: Site::text_of(self.site.as_ref()),
            newest_format: self.newest_format,
            ..Default::default()
        }
    }

    fn refusal(&self) -> Status {
        self.refused(Code::Unavailable)
    }

    /// The answer to a call of another node. The code tells it that the call has had no effect.
    fn peer_refusal(&self) -> Status {
        self.refused(Code::FailedPrecondition)
    }

    fn refused(&self, code: Code) -> Status {
        let message = format!("{}: {}", self.member.name, self.problem);
        grpc_status::refused(code, "NODE_SUSPENDED", message)
    }

    /// The state of all nodes, as far as this node can tell; the hashes of their hosts files only if `with_hashes`.
    async fn cluster_status(&self, with_hashes: bool) -> StatusResponse {
        let members = self.peers.members();
        let others = members
            .iter()
            .map(|(id, member)| peer_status(&self.peers, *id, member, with_hashes));
        let mut nodes = join_all(others).await;
        nodes.push(self.status());
        hosts::sort::by_key(&mut nodes, |node| node.id);
        let leaders = nodes.iter().filter(|node| node.role() == Role::Leader);
        let verdict = match leaders.max_by_key(|node| node.term) {
            Some(leader) => {
                let deadline = Instant::now() + CONFIRMATION_TIME;
                match self.peers.read_index(leader.id, deadline).await {
                    Ok(_) => Verdict::Degraded,
                    Err(_) => Verdict::NoQuorum,
                }
            }
            None => Verdict::NoQuorum,
        };
        let troubled = nodes.iter().filter(|node| !node.problem.is_empty());
        let problems = troubled.map(|node| format!("{}: {}", node.name, node.problem));
        StatusResponse {
            overview: None,
            usable_format: usable_format(&nodes),
            cluster_id: self.own.cluster.to_string(),
            verdict: verdict.into(),
            explanation: problems.collect::<Vec<_>>().join("; "),
            nodes,
            answered_by: self.own.node,
            third_vote: None,
            alarms: Vec::new(),
        }
    }
}

#[tonic::async_trait]
impl ClusterService for SuspendedApi {
    type BackupStream = BoxStream<'static, Result<BackupResponse, Status>>;

    async fn backup(
        &self,
        _: Request<BackupRequest>,
    ) -> Result<Response<BoxStream<'static, Result<BackupResponse, Status>>>, Status> {
        Err(self.0.refusal())
    }

    async fn get_recovery_key(
        &self,
        _: Request<GetRecoveryKeyRequest>,
    ) -> Result<Response<GetRecoveryKeyResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        caller(&request, Permission::Read)?;
        let StatusRequest { without_file_hash } = request.into_inner();
        let status = self.0.cluster_status(!without_file_hash).await;
        Ok(Response::new(status))
    }

    /// The leader waits for all nodes, and reports this one as unreachable.
    async fn wait_published(
        &self,
        request: Request<WaitPublishedRequest>,
    ) -> Result<Response<WaitPublishedResponse>, Status> {
        let by = caller(&request, Permission::Read)?;
        let connection = auth::connection(&request)?;
        let key = connection.key.map(|key| (KEY, key.to_string()));
        let leader = self
            .0
            .leader_for(&connection.caller, request.metadata().as_ref())?;
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME_MAX);
        let mut forwarded = Request::new(request.into_inner());
        forwarded.set_timeout(deadline.saturating_duration_since(Instant::now()));
        for (field, text) in key.into_iter().chain([(CALLER, by.to_string())]) {
            let value = AsciiMetadataValue::try_from(text).map_err(grpc_status::internal)?;
            forwarded.metadata_mut().insert(field, value);
        }
        ClusterServiceClient::new(leader.forwarded_streams())
            .wait_published(forwarded)
            .await
    }

    async fn transfer_leader(
        &self,
        _: Request<TransferLeaderRequest>,
    ) -> Result<Response<TransferLeaderResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn invite(&self, _: Request<InviteRequest>) -> Result<Response<InviteResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn create_sign_in_link(
        &self,
        _: Request<CreateSignInLinkRequest>,
    ) -> Result<Response<CreateSignInLinkResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn remove_node(
        &self,
        _: Request<RemoveNodeRequest>,
    ) -> Result<Response<RemoveNodeResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn rotate_authority(
        &self,
        _: Request<RotateAuthorityRequest>,
    ) -> Result<Response<RotateAuthorityResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn change_third_vote(
        &self,
        _: Request<ChangeThirdVoteRequest>,
    ) -> Result<Response<ChangeThirdVoteResponse>, Status> {
        Err(self.0.refusal())
    }
}

#[tonic::async_trait]
impl Health for SuspendedApi {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        match serving(&request.into_inner().service) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
            status => Ok(Response::new(response(status))),
        }
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<BoxStream<'static, Result<HealthCheckResponse, Status>>>, Status> {
        let status = serving(&request.into_inner().service);
        let statuses = stream::once(ready(Ok(response(status)))).chain(stream::pending());
        let closing = self.0.closing.clone().cancelled_owned();
        Ok(Response::new(statuses.take_until(closing).boxed()))
    }
}

fn serving(service: &str) -> ServingStatus {
    match service {
        "" => ServingStatus::Serving,
        HOSTS_SERVICE => ServingStatus::NotServing,
        _ => ServingStatus::ServiceUnknown,
    }
}

#[tonic::async_trait]
impl PeerService for SuspendedApi {
    type AppendStream = BoxStream<'static, Result<Reply, Status>>;

    async fn append(
        &self,
        _: Request<Streaming<Envelope>>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn vote(&self, _: Request<Envelope>) -> Result<Response<Reply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn pre_vote(&self, _: Request<Envelope>) -> Result<Response<Reply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn transfer_leader(&self, _: Request<Envelope>) -> Result<Response<Reply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn snapshot(&self, _: Request<Streaming<Envelope>>) -> Result<Response<Reply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn forward(
        &self,
        _: Request<Streaming<ForwardRequest>>,
    ) -> Result<Response<Reply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn read_index(&self, _: Request<Envelope>) -> Result<Response<ReadIndexReply>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn status(&self, request: Request<StatusPeer>) -> Result<Response<PeerStatus>, Status> {
        let from = auth::peer(&request)?;
        let route = request.get_ref().route.as_ref();
        let lineage = self.0.peers.lineage();
        let lineage = lineage.filter(|_| !is_newcomer(self.0.own, route));
        check_route(self.0.own, lineage, from, route)?;
        Ok(Response::new(PeerStatus {
            node: Some(self.0.status()),
            // Only a member of a cluster has hosts.
            formed: true,
            initialized: true,
            leader: 0,
            clock_ms: self.0.clock.now().as_millis(),
            newest_format: self.0.newest_format,
            round_trips: Vec::new(),
            passes: Vec::new(),
            open_authorities: Vec::new(),
            accepts_lineage: true,
            last_log_term: None,
            instance: self.0.peers.instance(),
        }))
    }

    async fn prepare(&self, _: Request<Envelope>) -> Result<Response<PeerStatus>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn wait_published(
        &self,
        _: Request<WaitPublishedPeer>,
    ) -> Result<Response<PublishOutcome>, Status> {
        Err(self.0.peer_refusal())
    }

    type FetchSnapshotStream = BoxStream<'static, Result<Reply, Status>>;

    async fn fetch_snapshot(
        &self,
        _: Request<FetchSnapshotRequest>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        Err(self.0.peer_refusal())
    }

    async fn keep_authority(
        &self,
        _: Request<AuthorityKey>,
    ) -> Result<Response<KeepAuthorityResponse>, Status> {
        Err(self.0.refusal())
    }

    async fn fetch_authority(
        &self,
        _: Request<FetchAuthorityRequest>,
    ) -> Result<Response<AuthorityKey>, Status> {
        Err(self.0.refusal())
    }

    async fn use_vote_folder(
        &self,
        _: Request<UseVoteFolderRequest>,
    ) -> Result<Response<UseVoteFolderResponse>, Status> {
        Err(self.0.peer_refusal())
    }

    type WatchChecksStream = BoxStream<'static, Result<CheckReport, Status>>;

    async fn watch_checks(
        &self,
        _: Request<WatchChecksRequest>,
    ) -> Result<Response<BoxStream<'static, Result<CheckReport, Status>>>, Status> {
        Err(self.0.peer_refusal())
    }

    type ShareLeasesStream = BoxStream<'static, Result<ShareLeasesResponse, Status>>;

    async fn share_leases(
        &self,
        _: Request<ShareLeasesRequest>,
    ) -> Result<Response<BoxStream<'static, Result<ShareLeasesResponse, Status>>>, Status> {
        Err(self.0.peer_refusal())
    }
}
