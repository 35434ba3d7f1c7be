//! Copies the own entries of a resolver into the cluster, (ADR 86). The crate `following`
//! has the rules.
//!
//! ```text
//! local (polls the files) ─┐                                  ┌─► the view of the resolver, also without a quorum
//!                          ├─► Source ─► readings (converts) ─┤
//! copy (asks a router) ────┘                                  └─► writer (plans, commits, reports)
//! ```

mod dnsmasq_files;
mod due;
pub(crate) mod entry_files;
mod git;
pub mod job;
mod local;
mod pastes;
mod pause;
pub(crate) mod readings;
mod report;
mod state;
mod stored_reading;
mod text;
mod unfollowed;
mod view;
mod writer;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use cluster::Handles;
use cluster::forward::{Forwarder, WriteError};
use cluster::network::Network;
use cluster::reads::Reads;
use hosts::{Address, Command, FollowedFrom, Home, HostEdit, Origin, Owner, Revision};
use node_config::config::Config;
use proto::cluster::FollowedResolver;
use raft_store::disk::Disk;
use tokio::sync::watch;

use crate::commit::commit;
use crate::sharing::{MarkerLink, MarkerReader};
use readings::Reading;

pub use git::is_tracked;
pub use local::{LocalResolver, followed_keys};
pub use pause::Pause;
pub use stored_reading::StoredReading;
pub(crate) use writer::{Router, Target};

/// What a node needs to follow resolvers.
#[derive(Clone)]
pub struct Followers {
    /// Has the state of each resolver.
    pub directory: PathBuf,
    pub disk: Arc<dyn Disk>,
    pub network: Arc<dyn Network>,
    pub handles: Handles,
    pub reads: Reads,
    pub forwarder: Arc<Forwarder>,
    /// The names of the routers that this node follows while it looks after them.
    pub routers: Vec<String>,
    /// The lineages before and after the last recovery of this node, which has kept its files and its hosts.
    pub recovery: Option<[String; 2]>,
    /// To the shared list of the Pi-hole beside this node, if it has one.
    pub shared_list: Option<MarkerLink>,
    /// Receives the report of each resolver, by the name of its router.
    pub reports: watch::Sender<BTreeMap<String, FollowedResolver>>,
}

/// Asks the node to take the entries of its resolver, or of `router`, and to delete no name that they lack. Only its
/// next start takes the request, so that it reads the present files.
///
/// # Errors
/// The request cannot be stored.
pub fn begin_again(config: &Config, router: Option<&str>) -> io::Result<()> {
    let owner = router.map_or_else(|| Owner::of_resolver(&config.name), Owner::of_router);
    state::add_request(&config.data_dir, &owner)
}

/// The addresses of the members, apart from those that have a host name instead.
pub(crate) fn node_addresses(handles: &Handles) -> Vec<Address> {
    let nodes = handles.members.nodes().into_values();
    let sockets = nodes.filter_map(|node| node.address.parse::<SocketAddr>().ok());
    sockets.map(|socket| Address::new(socket.ip())).collect()
}

impl Followers {
    /// `None` unless the node follows a Pi-hole with a shared list.
    fn marker_reader(&self, config: &Config) -> Option<MarkerReader> {
        if !config.follow.resolver || config.resolver.is_none() {
            return None;
        }
        let directory = config.shared_list.as_ref()?.pihole.clone();
        Some(MarkerReader::new(self.shared_list.clone()?, directory))
    }

    /// Notes that the cluster and the stored state have all of `reading`, so that the shared list may replace its marker.
    fn note_round(&self, reading: &Reading) {
        if reading.is_confirmed
            && let Some(link) = &self.shared_list
        {
            link.finish(reading.copy_number);
        }
    }

    /// Commits `edits` in the name of `owner`, unless one of their names has changed after `planned`. A name keeps its row
    /// in the shared lists when it gets or loses a static lease.
    async fn commit(
        &self,
        owner: &Owner,
        origin: Origin,
        edits: Vec<HostEdit>,
        planned: Revision,
    ) -> Result<Revision, WriteError> {
        let request = origin.request_id(self.handles.clock.seed());
        let hosts = Arc::clone(&self.reads.local().projection);
        let is_local = matches!(
            owner.tag().home(),
            Some(Home::Resolver(FollowedFrom::Node(_)))
        );
        let edits =
            shared_list::keeping_rows(&hosts, edits, is_local && self.shared_list.is_some());
        let command = Command::IfUnchanged {
            since: planned,
            import: Arc::new(Command::Edits(edits)),
        };
        commit(&self.forwarder, owner.author(), request, command, planned).await
    }
}
