//! The interfaces of a node to its machine.

use crate::config::Config;
use crate::memory_limit::memory_limit;
use crate::root_folders::RootFolders;
use cluster::clock_skew::SETTLING_TIME;
use cluster::network::{Network, Tcp};
use identity::clock::{Clock, SystemClock};
use publish::hooks::{RealShell, Shell};
use publish::root::{Client, RootFiles, RootShell};
use publish::{Files, RealFiles};
use raft_store::{MemoryLimit, record};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{FolderAccess, SharedFolder};
use tokio::sync::Notify;

/// Everything outside the node that it uses; a simulation replaces it.
#[derive(Clone, Debug)]
pub struct Environment {
    /// Resolves names, listens and connects.
    pub network: Arc<dyn Network>,
    /// Time and randomness.
    pub clock: Arc<dyn Clock>,
    /// How long the clock must run without a jump until things are deleted by age. Tests shorten it.
    pub settling_time: Duration,
    /// The hosts file.
    pub files: Arc<dyn Files>,
    /// Runs the commands of hooks.
    pub shell: Arc<dyn Shell>,
    /// Notified when the operator wants the certificates to be read again.
    pub reload: Arc<Notify>,
    /// Folders for a third vote.
    pub vote_folders: Arc<dyn FolderAccess>,
    /// Log, snapshots and state.
    pub store: raft_store::Environment,
    /// The directory with the kernel's `proc` and `sys`, which tell the memory limit of the process, and with the
    /// settings of dnsmasq in `etc` and `var`. `None`: only the configuration limits the memory, and no settings are read.
    pub kernel_files: Option<PathBuf>,
    /// The newest record format that this node reads. In a test, a lower one makes it a node of an earlier version.
    pub newest_format: u32,
}

impl Environment {
    /// The network, clock, disks and shell of this machine.
    pub fn real() -> Self {
        Self {
            network: Arc::new(Tcp::new()),
            clock: Arc::new(SystemClock),
            settling_time: SETTLING_TIME,
            files: Arc::new(RealFiles::of_node()),
            shell: Arc::new(RealShell),
            reload: Arc::default(),
            vote_folders: Arc::new(SharedFolder),
            store: raft_store::Environment::real(),
            kernel_files: Some("/".into()),
            newest_format: record::FORMAT,
        }
    }

    /// The same, for a node whose root `service` writes its files, runs its hooks and works in its shared folders.
    #[must_use]
    pub fn through(self, service: &Client) -> Self {
        Self {
            files: Arc::new(RootFiles(service.clone())),
            shell: Arc::new(RootShell(service.clone())),
            vote_folders: Arc::new(RootFolders(service.clone())),
            ..self
        }
    }

    /// Prepares the allocator for a node with this configuration. Call it before threads start.
    pub fn configure_allocator(&self, config: &Config) {
        MemoryLimit::new(self.memory(config)).configure_allocator();
    }

    /// The memory that a node with this configuration may use.
    pub fn memory(&self, config: &Config) -> Option<u64> {
        memory_limit(config.max_memory, self.kernel_files.as_deref())
    }
}
