//! What `router_hosts.v1.HostsService` and the other services for clients use to read and change hosts.

mod bulk;
mod import;
mod service;
mod watch;

use super::call::Call;
use super::grpc_status;
use super::metadata::ResponseMetadata;
use super::stream_limits::StreamLimits;
use super::streaming::ResponseStreams;
use cluster::forward::Forwarder;
use cluster::leader::EditSessions;
use cluster::reads::Reads;
use dns::ShortNames;
use hosts::Revision;
use hosts::failover::Site;
use hosts::memory::ImportRoom;
use identity::clock::Clock;
use monitoring::cluster_status::StatusCollector;
use monitoring::watchers::Watchers;
use node_config::limits;
use publish::Published;
use publish::hooks::HookReport;
use publish::resolver_settings::{ResolverSettings, short_names};
use raft_store::Applied;
use raft_store::disk::Work;
use resolving::leases::Shown;
use std::sync::Arc;
use tokio::sync::watch::Receiver;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct HostsApi {
    pub(super) forwarder: Arc<Forwarder>,
    pub(super) reads: Reads,
    pub(super) site: Option<Site>,
    pub(super) edits: EditSessions,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) published: Receiver<Published>,
    pub(super) hooks: Receiver<Vec<HookReport>>,
    pub(super) started: Instant,
    pub(super) response_metadata: ResponseMetadata,
    pub(super) name: Arc<str>,
    /// The permits to read and decide an import, by whichever way it arrives.
    pub(crate) imports: Arc<Semaphore>,
    /// The memory limit of the node in bytes.
    pub(super) memory: Option<u64>,
    pub(super) closing: CancellationToken,
    pub(super) sinks: Watchers,
    pub(super) status: Arc<StatusCollector>,
    pub(super) streams: ResponseStreams,
    stream_limits: StreamLimits,
    pub(super) work: Work,
    /// The leases that this node knows, if it has the table `[leases]`.
    pub(crate) leases: Option<Receiver<Shown>>,
    settings: Receiver<Option<Arc<ResolverSettings>>>,
}

/// The parts that the service uses.
#[derive(Debug)]
pub struct HostsParts<'a> {
    /// The node's name.
    pub name: &'a str,
    /// The node's site.
    pub site: Option<Site>,
    /// Sends writes to the leader.
    pub forwarder: Arc<Forwarder>,
    /// Provides views of the hosts.
    pub reads: Reads,
    /// Access to the edit sessions.
    pub edits: EditSessions,
    /// Source of ids and times.
    pub clock: Arc<dyn Clock>,
    /// The state of the hosts file.
    pub published: Receiver<Published>,
    /// Results of the hooks, in the order of the configuration.
    pub hooks: Receiver<Vec<HookReport>>,
    /// Runs blocking work.
    pub work: Work,
    /// Cancelled when the node stops; ends all streams.
    pub closing: CancellationToken,
    /// What this node knows of the cluster, with the clients that watch it.
    pub status: Arc<StatusCollector>,
    /// The memory limit of the node in bytes.
    pub memory: Option<u64>,
    /// The settings of the dnsmasq beside the node.
    pub settings: Receiver<Option<Arc<ResolverSettings>>>,
}

impl HostsApi {
    /// Creates the service.
    pub fn new(
        HostsParts {
            name,
            site,
            forwarder,
            reads,
            edits,
            clock,
            published,
            hooks,
            work,
            closing,
            status,
            memory,
            settings,
        }: HostsParts<'_>,
    ) -> Self {
        let (started, response_metadata) = (Instant::now(), ResponseMetadata::of(name));
        let imports = Arc::new(Semaphore::new(limits::imports_at_once(memory)));
        Self {
            forwarder,
            reads,
            site,
            edits,
            clock,
            published,
            hooks,
            started,
            response_metadata,
            imports,
            name: name.into(),
            memory,
            closing,
            sinks: status.board().sinks.clone(),
            status,
            streams: ResponseStreams::new(work),
            stream_limits: StreamLimits::default(),
            leases: None,
            settings,
            work,
        }
    }

    /// How the resolver beside this node completes short names.
    pub(super) fn short_names(&self) -> ShortNames {
        short_names(self.settings.borrow().as_deref())
    }

    /// The memory that this node has for an import now.
    pub(super) fn import_room(&self) -> ImportRoom {
        ImportRoom::beside(&self.reads.local().projection, self.memory)
    }

    /// Waits for a permit to send a long response; the number is limited per client.
    pub(super) async fn stream_permit(&self, call: &Call) -> Result<OwnedSemaphorePermit, Status> {
        let permit = self
            .stream_limits
            .stream_permit(call.by.clone(), call.deadline());
        permit.await
    }

    /// The site whose selection a call gets: that of the node that the caller has connected to.
    pub(super) fn site_for(&self, metadata: &MetadataMap) -> Result<Option<Site>, Status> {
        match metadata.get(proto::metadata::SITE) {
            None => Ok(self.site.clone()),
            Some(text) => Site::parse_optional(&String::from_utf8_lossy(text.as_bytes()))
                .map_err(|error| grpc_status::invalid(&error)),
        }
    }

    pub(super) fn respond_at<T>(&self, message: T, revision: Revision) -> Response<T> {
        let metadata = self.response_metadata.at(revision, &self.reads.local());
        Response::from_parts(metadata, message, Extensions::new())
    }

    pub(super) fn respond<T>(&self, message: T, view: &Applied) -> Response<T> {
        let metadata = self.response_metadata.at(view.projection.revision(), view);
        Response::from_parts(metadata, message, Extensions::new())
    }
}
