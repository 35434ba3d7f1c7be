//! The services of a node that is suspended, because its hosts do not fit into its memory.
//!
//! It answers status and health, and forwards the other calls of clients to the leader. The calls of nodes are refused,
//! except for their status requests: the node neither votes nor acknowledges entries.

mod routes;

use super::auth::{self, Permission};
use super::call::{Call, CallResult, StreamResult};
use super::cluster::leader_calls::in_the_name_of;
use super::health::{HOSTS_SERVICE, response};
use super::peer::{check_route, is_newcomer};
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use cluster::peers::{self, Peers};
use diagnosis::wire::set_node_faults;
use findings::NodeFault;
use futures::future::ready;
use futures::stream::{self, StreamExt as _};
use hosts::failover::Site;
use hosts::memory::OverMemory;
use identity::clock::Clock;
use identity::tls::Tls;
use identity::uri_name::{Caller, Peer};
use monitoring::cluster_status::{CONFIRMATION_TIME, peer_status, usable_format};
use node_config::limits;
use proto::Reason;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{
    NodeMemory, NodeStatus, Role, StatusRequest, StatusResponse, Verdict, WaitPublishedRequest,
    WaitPublishedResponse,
};
use proto::concurrent::join_all;
use proto::convert::timestamp_to_wire;
use proto::peer::{PeerStatus, StatusPeer};
use raft_store::raft::Member;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::codegen::http::HeaderMap;
use tonic::{Code, Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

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
    pub fault: NodeFault,
    /// Its certificates.
    pub tls: watch::Receiver<Arc<Tls>>,
    /// The term of its newest vote.
    pub term: u64,
    /// The index of its last log entry.
    pub last_index: u64,
    /// The newest record format that it reads.
    pub newest_format: u32,
    pub site: Option<Site>,
    /// Its clock.
    pub clock: Arc<dyn Clock>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The id of the leader that the others report; 0: unknown.
    pub leader: AtomicU64,
    /// The paths of the methods that this version has.
    pub methods: BTreeSet<String>,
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
        let mut status = NodeStatus {
            id: self.own.node,
            name,
            address,
            reachable: true,
            has_codes: true,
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
        };
        set_node_faults(&mut status, std::slice::from_ref(&self.fault));
        status
    }

    /// The answer to a call of a client, which then tries another node.
    fn refusal(&self) -> Status {
        self.refused(Code::Unavailable)
    }

    fn refused(&self, code: Code) -> Status {
        let message = format!("{}: {}", self.member.name, self.fault.sentence());
        grpc_status::refused(code, Reason::NodeSuspended, message)
    }

    /// `ClusterService.Status`: the state of all nodes, as far as this node can tell.
    async fn cluster_status(
        self: Arc<Self>,
        request: Request<StatusRequest>,
    ) -> CallResult<StatusResponse> {
        let (
            _,
            StatusRequest {
                without_file_hash,
                reads_codes: _,
            },
        ) = Call::open(request, Permission::Read)?;
        let members = self.peers.members();
        let others = members
            .iter()
            .map(|(id, member)| peer_status(&self.peers, *id, member, !without_file_hash, None));
        let mut nodes: Vec<_> = join_all(others)
            .await
            .into_iter()
            .map(|(node, _)| node)
            .collect();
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
        let status = StatusResponse {
            overview: None,
            destinations: Vec::new(),
            backup: None,
            machines: Vec::new(),
            announced_dns: Vec::new(),
            moves_if_alone: Vec::new(),
            routers: Vec::new(),
            access_points: Vec::new(),
            usable_format: usable_format(&nodes),
            cluster_id: self.own.cluster.to_string(),
            verdict: verdict.into(),
            explanation: problems.collect::<Vec<_>>().join("; "),
            nodes,
            answered_by: self.own.node,
            third_vote: None,
            alarms: Vec::new(),
        };
        Ok(Response::new(status))
    }

    /// `ClusterService.WaitPublished`: the leader waits for all nodes, and reports this one as unreachable.
    async fn wait_published(
        self: Arc<Self>,
        request: Request<WaitPublishedRequest>,
    ) -> CallResult<WaitPublishedResponse> {
        let (call, message) = Call::open(request, Permission::Read)?;
        let leader = self.leader_for(&call.connection.caller, call.metadata.as_ref())?;
        let deadline = metadata::deadline(&call.metadata, limits::CALL_TIME_MAX);
        let forwarded = in_the_name_of(&call.by, call.connection.key, message, deadline);
        ClusterServiceClient::new(leader.forwarded_streams())
            .wait_published(forwarded)
            .await
    }

    /// `PeerService.Status`.
    async fn peer_status(self: Arc<Self>, request: Request<StatusPeer>) -> CallResult<PeerStatus> {
        let from = auth::peer(&request)?;
        let route = request.get_ref().route.as_ref();
        let lineage = self.peers.lineage();
        let lineage = lineage.filter(|_| !is_newcomer(self.own, route));
        check_route(self.own, lineage, from, route)?;
        Ok(Response::new(PeerStatus {
            caller_address: String::new(),
            node: Some(self.status()),
            // Only a member of a cluster has hosts.
            formed: true,
            initialized: true,
            leader: 0,
            clock_ms: self.clock.now().as_millis(),
            clock_steady_seconds: 0,
            newest_format: self.newest_format,
            round_trips: Vec::new(),
            passes: Vec::new(),
            notes: String::new(),
            open_authorities: Vec::new(),
            accepts_lineage: true,
            last_log_term: None,
            instance: self.peers.instance(),
        }))
    }

    /// The leader, which answers the calls of clients. A call that was forwarded once is not forwarded again.
    fn leader_for(&self, caller: &Caller, headers: &HeaderMap) -> Result<Arc<peers::Peer>, Status> {
        let was_forwarded = auth::forwarded_caller(caller, headers)?.is_some();
        let leader = self.peers.get(self.leader.load(Ordering::Relaxed));
        leader
            .filter(|_| !was_forwarded)
            .ok_or_else(|| self.refusal())
    }
}

#[tonic::async_trait]
impl Health for SuspendedNode {
    type WatchStream = AnswerStream<HealthCheckResponse>;

    async fn check(&self, request: Request<HealthCheckRequest>) -> CallResult<HealthCheckResponse> {
        match serving(&request.into_inner().service) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
            status => Ok(Response::new(response(status))),
        }
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> StreamResult<HealthCheckResponse> {
        let status = serving(&request.into_inner().service);
        let statuses = stream::once(ready(Ok(response(status)))).chain(stream::pending());
        let closing = self.closing.clone().cancelled_owned();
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
