//! The port: all gRPC services of a node, and the connections of machines that join.

use super::channels::Channels;
use super::core::Core;
use super::failover::Checks;
use crate::api::access::AccessApi;
use crate::api::auth;
use crate::api::certificates::CertificateApi;
use crate::api::cluster::ClusterApi;
use crate::api::cluster::routers::RouterAccess;
use crate::api::failover::FailoverApi;
use crate::api::grpc_status::with_bound;
use crate::api::health::HealthProbes;
use crate::api::history::HistoryApi;
use crate::api::hosts::{HostsApi, HostsParts};
use crate::api::join::JoinApi;
use crate::api::leader_proxy::LeaderProxy;
use crate::api::leases::LeaseApi;
use crate::api::peer::PeerApi;
use crate::api::records::RecordApi;
use crate::api::sessions::SessionApi;
use cluster::accept::{self, JoinEndpoint};
use cluster::connect::Timing;
use cluster::network::Listener;
use cluster::tasks::{PartResult, Tasks};
use identity::tls::Tls;
use membership::join::{Enrolment, has_invitation, time_of_day};
use monitoring::alarms::Alarms;
use monitoring::http::{Calls, CountCalls, Sources};
use node_config::config::Config;
use node_config::{Environment, limits};
use proto::access::access_service_server::AccessServiceServer;
use proto::certificates::certificate_service_server::CertificateServiceServer;
use proto::cluster::cluster_service_server::ClusterServiceServer;
use proto::failover::failover_service_server::FailoverServiceServer;
use proto::history::history_service_server::HistoryServiceServer;
use proto::join::join_service_server::JoinServiceServer;
use proto::leases::lease_service_server::LeaseServiceServer;
use proto::peer::peer_service_server::PeerServiceServer;
use proto::records::record_service_server::RecordServiceServer;
use proto::session::session_service_server::SessionServiceServer;
use proto::v1::hosts_service_server::HostsServiceServer;
use resolving::copy::Copier;
use resolving::leases::Leases;
use resolving::resolver::compare::Comparer;
use std::sync::Arc;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic::service::interceptor::{InterceptedService, InterceptorLayer};
use tonic::transport::Server;
use tonic::{Request, Status};
use tonic_health::pb::health_server::HealthServer;
use tower::util::MapResponseLayer;

/// The gRPC services of the port.
pub(super) struct Apis {
    pub(super) hosts: HostsApi,
    certificates: CertificateApi,
    pub(super) cluster: ClusterApi,
    failover: FailoverApi,
    peer: PeerApi,
    join: JoinApi,
    /// Counts the calls of clients.
    pub(super) calls: Arc<Calls>,
    /// Closes the port, before the other parts stop.
    pub(super) closing: CancellationToken,
}

impl Apis {
    pub(super) fn new(
        core: &Core,
        config: &Config,
        environment: &Environment,
        (channels, comparer, alarms, copier): (
            &Channels,
            &Arc<Comparer>,
            &Arc<Alarms>,
            &Arc<Copier>,
        ),
        sources: &Sources,
        enrolment: &Arc<Enrolment>,
        checks: &Checks,
    ) -> Self {
        let closing = CancellationToken::new();
        let (cluster, membership, keys) = (
            &sources.cluster,
            &enrolment.membership,
            &enrolment.authorities.keys,
        );
        let hosts = HostsApi::new(HostsParts {
            name: &config.name,
            site: config.site.clone(),
            forwarder: Arc::clone(&core.forwarder),
            reads: core.reads.clone(),
            edits: core.edits.clone(),
            clock: Arc::clone(&environment.clock),
            published: channels.file.published.subscribe(),
            hooks: channels.hooks.reports.subscribe(),
            work: core.handles.work,
            closing: closing.clone(),
            status: Arc::clone(cluster),
            memory: core.memory.bytes(),
            settings: channels.resolver.settings.subscribe(),
        });
        let routers = RouterAccess {
            allowed: config.checks.clone(),
            network: Arc::clone(&environment.network),
            copier: Arc::clone(copier),
        };
        Self {
            hosts: hosts.clone(),
            certificates: CertificateApi {
                hosts: hosts.clone(),
                cluster: Arc::clone(cluster),
                keys: keys.clone(),
                enrolment: Arc::clone(enrolment),
                seen: Arc::clone(&enrolment.seen),
                was_set_up: config.stage.is_some(),
                handles: core.handles.clone(),
            },
            failover: FailoverApi {
                hosts: hosts.clone(),
                cluster: Arc::clone(cluster),
                handles: core.handles.clone(),
                observers: checks.observers(),
            },
            cluster: ClusterApi {
                handles: core.handles.clone(),
                cluster: Arc::clone(cluster),
                hosts: hosts.clone(),
                membership: Arc::clone(membership),
                enrolment: Arc::clone(enrolment),
                comparer: Arc::clone(comparer),
                alarms: Arc::clone(alarms),
                observers: checks.observers(),
                routers: routers.clone(),
                links: Arc::default(),
                backups: Arc::new(Semaphore::new(limits::BACKUPS_AT_ONCE)),
            },
            join: JoinApi(Arc::clone(enrolment)),
            calls: Arc::clone(&sources.calls),
            peer: PeerApi {
                own: core.own,
                hosts,
                handles: core.handles.clone(),
                forwarder: Arc::clone(&core.forwarder),
                cluster: Arc::clone(cluster),
                membership: Arc::clone(membership),
                comparer: Arc::clone(comparer),
                alarms: Arc::clone(alarms),
                routers,
                formation: Arc::clone(&core.formation),
                log: core.log.clone(),
                divergence: Arc::clone(&core.divergence),
                snapshots: core.snapshots.clone(),
                refused_snapshots: Arc::default(),
                newest_format: environment.newest_format,
                keys: keys.clone(),
                observers: checks.observers(),
                leases: None,
                closing: closing.clone(),
            },
            closing,
        }
    }

    /// Lets the services answer with `leases`.
    pub(super) fn with_leases(mut self, leases: Option<Arc<Leases>>) -> Self {
        self.hosts.leases = leases.as_deref().map(Leases::shown);
        self.failover.hosts = self.hosts.clone();
        self.peer.leases = leases;
        self
    }

    /// The services for clients, which the port and the JSON API both call.
    pub(super) fn client_routes(&self) -> Routes {
        let history = HistoryServiceServer::new(HistoryApi(self.hosts.clone()))
            .max_decoding_message_size(limits::CLIENT_MESSAGE_BYTES_MAX);
        let sessions = SessionServiceServer::new(SessionApi(self.hosts.clone()))
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let sessions = LeaderProxy::new(sessions, &self.hosts);
        let hosts = HostsServiceServer::new(self.hosts.clone())
            .max_decoding_message_size(limits::CLIENT_MESSAGE_BYTES_MAX);
        let hosts = LeaderProxy::new(hosts, &self.hosts);
        let failover = FailoverServiceServer::new(self.failover.clone())
            .max_decoding_message_size(limits::CLIENT_MESSAGE_BYTES_MAX);
        let cluster = ClusterServiceServer::new(self.cluster.clone())
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let certificates = CertificateServiceServer::new(self.certificates.clone())
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let records = RecordServiceServer::new(RecordApi(self.hosts.clone()))
            .max_decoding_message_size(limits::CLIENT_MESSAGE_BYTES_MAX);
        let records = LeaderProxy::new(records, &self.hosts);
        let access = AccessServiceServer::new(AccessApi {
            trust: self.certificates.clone(),
            ca: self.cluster.enrolment.ca.clone(),
        })
        .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let leases = LeaseApi(self.hosts.clone());
        let leases = LeaseServiceServer::new(leases)
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        Routes::new(hosts)
            .add_service(leases)
            .add_service(access)
            .add_service(history)
            .add_service(sessions)
            .add_service(cluster)
            .add_service(certificates)
            .add_service(failover)
            .add_service(records)
    }

    /// Spawns the port. Returns the token that closes it, and whether it is closed.
    pub(super) fn spawn(
        self,
        tasks: &mut Tasks,
        core: &Core,
        listener: Box<dyn Listener>,
    ) -> (CancellationToken, watch::Receiver<bool>) {
        let (closing, tls) = (self.closing.clone(), core.handles.tls.clone());
        let (closed, is_closed) = watch::channel(false);
        tasks.spawn("port", |stop| async move {
            tokio::select! {
                served = self.serve(listener, tls) => {
                    closed.send_replace(true);
                    served?;
                    // The port was closed by its own token; a part ends only with the others.
                    stop.cancelled().await;
                }
                // Open calls had their time and are aborted.
                () = stop.cancelled() => {}
            }
            Ok(())
        });
        (closing, is_closed)
    }

    /// Serves until the port is closed, and then lets open calls end.
    ///
    /// # Errors
    /// The port fails.
    async fn serve(
        self,
        listener: Box<dyn Listener>,
        tls: watch::Receiver<Arc<Tls>>,
    ) -> PartResult {
        let for_clients = self.client_routes();
        let (stop, timing) = (self.closing, self.peer.handles.peers.timing());
        let reflection = described_services()
            .build_v1()?
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let reflection_alpha = described_services()
            .build_v1alpha()?
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let membership = Arc::clone(&self.peer.membership);
        let seen = Arc::clone(&self.certificates.seen);
        let clients = Arc::clone(&self.cluster.cluster.board().client_certificates);
        let own_tls = tls.clone();
        let still_valid = InterceptorLayer::new(move |call: Request<()>| {
            let connection = auth::connection(&call)?;
            auth::refuse_revoked(connection, |node| membership.has_removed(node, 0))?;
            if connection.is_issued
                && let Some(end) = connection.valid_until
            {
                seen.note(connection.caller.actor(), end);
            }
            if connection.caller.peer().is_none() {
                let now = own_tls.borrow().now();
                clients.note_call(connection, is_of_cli(&call), now);
            }
            Ok::<_, Status>(call)
        });
        let peer = PeerServiceServer::new(self.peer)
            .max_decoding_message_size(cluster::limits::PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(cluster::limits::PEER_MESSAGE_BYTES_MAX);
        // Checked before a message is read: messages of nodes may be long.
        let peer = InterceptedService::new(peer, |call: Request<()>| {
            auth::peer(&call)?;
            Ok(call)
        });
        // New members reach only this service, and only at the join endpoint.
        let (invitations, clock) = (self.join.0.reads.follow(), Arc::clone(&self.join.0.clock));
        let (join_endpoint, joining) = JoinEndpoint::new(move || {
            let applied = Arc::clone(&invitations.borrow());
            has_invitation(
                &applied.projection,
                time_of_day(&*clock, &applied.projection),
            )
        });
        let join = JoinServiceServer::new(self.join)
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let forwarded_join = InterceptedService::new(join.clone(), |call: Request<()>| {
            auth::peer(&call)?;
            Ok(call)
        });
        let joining = Server::builder()
            .max_concurrent_streams(limits::CALLS_PER_JOIN_CONNECTION)
            .max_connection_age(limits::JOIN_CONNECTION_TIME)
            .max_connection_age_grace(limits::JOIN_TIME)
            .layer(MapResponseLayer::new(with_bound))
            .add_service(join)
            .serve_with_incoming_shutdown(joining, stop.clone().cancelled_owned());
        let health = HealthServer::new(HealthProbes(self.hosts))
            .max_decoding_message_size(limits::SMALL_REQUEST_BYTES_MAX);
        let members = limited_server(timing)
            .layer(CountCalls(self.calls))
            .layer(still_valid)
            .layer(MapResponseLayer::new(with_bound))
            .add_routes(for_clients)
            .add_service(health)
            .add_service(reflection)
            .add_service(reflection_alpha)
            .add_service(peer)
            .add_service(forwarded_join)
            .serve_with_incoming_shutdown(
                accept::incoming(listener, tls, Some(join_endpoint), stop.clone()),
                stop.cancelled_owned(),
            );
        tokio::try_join!(members, joining)?;
        Ok(())
    }
}

/// Whether our CLI makes the call. The CLI of the earlier server sends only the name of its gRPC library.
fn is_of_cli(call: &Request<()>) -> bool {
    let agent = call.metadata().get("user-agent");
    agent.is_some_and(|agent| agent.as_bytes().starts_with(b"router-hosts/"))
}

/// A server that limits the calls of a connection, and closes connections that no longer answer.
pub(super) fn limited_server(Timing { ping, pong, .. }: Timing) -> Server {
    Server::builder()
        .max_concurrent_streams(cluster::limits::CALLS_PER_CONNECTION)
        .http2_keepalive_interval(Some(ping * 10))
        .http2_keepalive_timeout(Some(pong * 10))
}

/// The descriptors of all services, for either version of gRPC reflection: some clients request only `v1alpha`.
fn described_services() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET)
}
