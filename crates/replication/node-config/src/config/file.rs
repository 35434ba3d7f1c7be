//! The TOML file of the configuration, one struct for each table. Unknown keys are errors.

use std::path::PathBuf;
use std::time::Duration;

use hosts::Retention;
use hosts::limits::SESSION_IDLE;
use raft_store::raft::RaftTimings;
use serde::Deserialize;

use super::checks::ChecksTable;
use super::dns::DnsTable;
use super::hooks::HooksTable;
use super::leases::{LeasesTable, ReservationsTable};
use super::resolver::{Follow, ResolverTable, UnboundTable};
use super::web::WebTable;
use super::{InitialMember, LogConfig, SharedList, SharedRewrites};
use publish::Mode;
use publish::container::Container;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    pub(super) node: NodeTable,
    pub(super) hosts: Option<HostsTable>,
    pub(super) cluster: Option<ClusterTable>,
    pub(super) tls: Option<TlsTable>,
    #[serde(default)]
    pub(super) hooks: HooksTable,
    pub(super) resolver: Option<ResolverTable>,
    #[serde(default)]
    pub(super) follow: Follow,
    pub(super) unbound: Option<UnboundTable>,
    pub(super) container: Option<Container>,
    pub(super) dns: Option<DnsTable>,
    pub(super) leases: Option<LeasesTable>,
    pub(super) reservations: Option<ReservationsTable>,
    pub(super) shared_list: Option<SharedList>,
    #[serde(default)]
    pub(super) shared_rewrites: Vec<SharedRewrites>,
    #[serde(default)]
    pub(super) sessions: SessionsTable,
    #[serde(default)]
    pub(super) snapshots: SnapshotsTable,
    #[serde(default)]
    pub(super) history: HistoryTable,
    #[serde(default)]
    pub(super) raft: RaftTable,
    #[serde(default)]
    pub(super) third_vote: ThirdVoteTable,
    #[serde(default)]
    pub(super) checks: ChecksTable,
    #[serde(default)]
    pub(super) health: HealthTable,
    pub(super) web: Option<WebTable>,
    #[serde(default)]
    pub(super) log: LogConfig,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NodeTable {
    pub(super) name: Option<String>,
    pub(super) data_dir: PathBuf,
    pub(super) listen: Option<String>,
    pub(super) advertise: Option<String>,
    /// Empty: none.
    #[serde(default)]
    pub(super) site: String,
    /// 0: not configured.
    #[serde(default)]
    pub(super) max_memory_bytes: u64,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct HostsTable {
    pub(super) path: PathBuf,
    #[serde(default)]
    pub(super) mode: Mode,
    #[serde(default)]
    pub(super) comments: bool,
    pub(super) instead: Option<InsteadTable>,
}

/// `[hosts.instead]` replaces the path, so `dns connect` edits no line outside of its block.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct InsteadTable {
    pub(super) path: PathBuf,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ClusterTable {
    pub(super) id: String,
    pub(super) initial: Vec<InitialMember>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TlsTable {
    pub(super) cert: PathBuf,
    pub(super) key: PathBuf,
    pub(super) ca: PathBuf,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct HealthTable {
    pub(super) listen: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SessionsTable {
    #[serde(with = "humantime_serde")]
    pub(super) idle_timeout: Duration,
}

impl Default for SessionsTable {
    fn default() -> Self {
        Self {
            idle_timeout: SESSION_IDLE,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ThirdVoteTable {
    #[serde(with = "humantime_serde")]
    pub(super) check_interval: Duration,
}

impl Default for ThirdVoteTable {
    /// With the two minutes of an alarm hook, a lost folder is reported within 15 minutes.
    fn default() -> Self {
        Self {
            check_interval: Duration::from_secs(10 * 60),
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SnapshotsTable {
    pub(super) max_count: usize,
    pub(super) max_bytes: usize,
    #[serde(with = "humantime_serde")]
    pub(super) max_age: Duration,
    #[serde(with = "humantime_serde")]
    pub(super) every: Option<Duration>,
}

impl Default for SnapshotsTable {
    fn default() -> Self {
        let Retention {
            snapshots_max,
            snapshots_bytes_max,
            snapshot_age_max,
            ..
        } = Retention::default();
        Self {
            max_count: snapshots_max,
            max_bytes: snapshots_bytes_max,
            max_age: snapshot_age_max,
            every: None,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct HistoryTable {
    pub(super) max_changes: usize,
    pub(super) max_bytes: usize,
    #[serde(with = "humantime_serde")]
    pub(super) max_age: Duration,
}

impl Default for HistoryTable {
    fn default() -> Self {
        let Retention {
            changes_max,
            changes_bytes_max,
            change_age_max,
            ..
        } = Retention::default();
        Self {
            max_changes: changes_max,
            max_bytes: changes_bytes_max,
            max_age: change_age_max,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RaftTable {
    #[serde(with = "humantime_serde")]
    pub(super) heartbeat: Duration,
    #[serde(with = "humantime_serde")]
    pub(super) election_timeout: Duration,
    pub(super) snapshot_after: u64,
    pub(super) snapshot_after_bytes: u64,
    #[serde(with = "humantime_serde")]
    pub(super) keep_log: Duration,
}

impl Default for RaftTable {
    fn default() -> Self {
        let RaftTimings {
            heartbeat,
            election_min,
            snapshot_entries,
            log_bytes,
            keep_log,
            ..
        } = RaftTimings::for_cluster(0);
        Self {
            heartbeat,
            election_timeout: election_min,
            snapshot_after: snapshot_entries,
            snapshot_after_bytes: log_bytes,
            keep_log,
        }
    }
}
