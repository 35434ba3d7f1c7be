//! Copies the own entries of a resolver into the cluster, and edits none of its files (ADR 86). The crate `following`
//! has the rules.
//!
//! ```text
//! local (polls the files) ─┐                                  ┌─► the view of the resolver, also without a quorum
//!                          ├─► Source ─► readings (converts) ─┤
//! copy (asks a router) ────┘                                  └─► writer (plans, commits, reports)
//! ```

mod dnsmasq_files;
mod local;
pub(crate) mod readings;
mod state;
mod text;
mod unfollowed;
mod writer;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use cluster::Handles;
use cluster::forward::{FirstAttempt, Forwarder, WriteError, WriteRequest};
use cluster::network::Network;
use cluster::reads::Reads;
use hosts::{Command, FOLLOWING_REQUEST_PREFIX, HostEdit, Owner, RequestId, Revision};
use node_config::config::Config;
use node_config::data_dir::FOLLOWING;
use proto::cluster::FollowedResolver;
use raft_store::disk::Disk;
use tokio::sync::watch;
use tokio::time::Instant;

pub use local::LocalResolver;
pub(crate) use writer::Target;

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
    /// Receives the report of each resolver, by the name of its router.
    pub reports: watch::Sender<BTreeMap<String, FollowedResolver>>,
}

/// Makes the next start of the node begin to follow its resolver, or `router`, anew: it deletes no name then.
///
/// # Errors
/// The state cannot be deleted.
pub fn begin_again(config: &Config, router: Option<&str>) -> io::Result<()> {
    let owner = router.map_or_else(|| Owner::of_resolver(&config.name), Owner::of_router);
    let file = state::path(&config.data_dir.join(FOLLOWING), &owner);
    match std::fs::remove_file(file) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

impl Followers {
    /// Commits `edits` in the name of `owner`, unless one of their names has changed after `planned`.
    async fn commit(
        &self,
        owner: &Owner,
        edits: Vec<HostEdit>,
        planned: Revision,
    ) -> Result<Revision, WriteError> {
        let request = format!("{FOLLOWING_REQUEST_PREFIX}{:x}", self.handles.clock.seed());
        let command = Command::IfUnchanged {
            since: planned,
            import: Arc::new(Command::Edits(edits)),
        };
        let write = WriteRequest {
            command: Arc::new(command),
            by: owner.author(),
            from: None,
            key: None,
            request: RequestId::parse(&request).expect("it is short and plain"),
            since: FirstAttempt::New(planned),
            fingerprint: None,
        };
        let answer = self.forwarder.write(write, Instant::now() + CALL_TIME);
        Ok(answer.await?.revision)
    }
}

/// The time for one read or write of the cluster.
const CALL_TIME: std::time::Duration = std::time::Duration::from_secs(3);
