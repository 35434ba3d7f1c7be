//! Parks the servers file of a node whose DNS port is about to close, or has closed, and runs the hooks. dnsmasq would
//! otherwise wait for answers that never come. At a stop, a root service keeps the port open for the next node, and parks
//! the names that need a node only if none comes.

use hosts::error_chain::chain;
use node_config::Environment;
use node_config::config::Config;
use publish::hooks::{Hook, by_hand};
use publish::servers_file::{self, ParkedLines};
use publish::{Published, root};
use raft_store::Identity;
use raft_store::blocking::run_blocking;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// What parking needs of a node with a servers file.
#[derive(Debug)]
pub struct Parking {
    /// The servers file.
    pub path: PathBuf,
    server: SocketAddr,
    hooks: Vec<Hook>,
    node: String,
    hosts_path: PathBuf,
    data_dir: PathBuf,
    environment: Environment,
}

/// Why dnsmasq may still forward to the port.
#[derive(Debug, thiserror::Error)]
pub enum ParkError {
    /// A process of the node runs, and parks the file when it stops.
    #[error("the node runs, and parks its servers file when it stops")]
    NodeRuns,
    /// The file cannot be read or written.
    #[error("the servers file is not parked: {0}")]
    File(String),
    /// A hook has failed.
    #[error("the servers file is parked, but {0}")]
    Hook(String),
}

impl Parking {
    /// `None` for a node without a servers file.
    pub fn of(config: &Config, environment: &Environment) -> Option<Self> {
        let (path, server) = config.dns.as_ref()?.servers_file.clone()?;
        Some(Self {
            path,
            server,
            hooks: config.hooks.clone(),
            node: config.name.clone(),
            hosts_path: config.hosts_path.clone(),
            data_dir: config.data_dir.clone(),
            environment: environment.clone(),
        })
    }

    /// Parks the file, and returns whether it has changed. The hooks run only then. `own` is the state of the hosts file
    /// if this process has the data directory; otherwise no process may have it.
    ///
    /// # Errors
    /// [`ParkError`].
    pub async fn park(&self, own: Option<Published>) -> Result<bool, ParkError> {
        let (files, disk) = (
            Arc::clone(&self.environment.files),
            Arc::clone(&self.environment.store.disk),
        );
        let (path, server) = (self.path.clone(), self.server);
        let data_dir = own.is_none().then(|| self.data_dir.clone());
        let lines = if own.is_some() && root::service().is_some() {
            ParkedLines::Marked
        } else {
            ParkedLines::All
        };
        // A data directory that cannot be locked has no node either.
        let job = move || match data_dir.map(|it| Identity::is_in_use(&*disk, &it)) {
            Some(Ok(true)) => Err(ParkError::NodeRuns),
            _ => servers_file::park(&*files, &path, server, lines).map_err(ParkError::File),
        };
        let ended = timeout(WRITE_TIME, run_blocking(self.environment.store.work, job)).await;
        let late = |_| ParkError::File(format!("the disk did not respond within {WRITE_TIME:?}"));
        let panicked = |cause| ParkError::File(chain(&cause));
        let is_changed = ended.map_err(late)?.map_err(panicked)??;
        if is_changed {
            let file = own.unwrap_or_else(|| Published::nothing(self.hosts_path.clone()));
            let ran =
                by_hand::after_parking(&*self.environment.shell, &self.hooks, &self.node, &file);
            ran.await.map_err(ParkError::Hook)?;
        }
        Ok(is_changed)
    }
}

/// Parks the file of a node that has one, and logs the result: the node ends or is suspended in any case. Returns whether
/// the hooks have run.
pub async fn park(parking: Option<Parking>, own: Option<Published>) -> bool {
    let Some(parking) = parking else {
        return false;
    };
    let parked = Box::pin(parking.park(own)).await;
    match &parked {
        Ok(true) => tracing::info!("the servers file is parked"),
        Ok(false) | Err(ParkError::NodeRuns) => {}
        Err(error) => tracing::warn!(%error, "queries for DNS records may time out"),
    }
    matches!(parked, Ok(true) | Err(ParkError::Hook(_)))
}

/// How long the write may take: a disk that hangs must not keep the node from ending.
const WRITE_TIME: Duration = Duration::from_secs(3);
