//! The configuration of a node: the file and its validated form.
//!
//! `File` (`file.rs`) is the TOML file; an unknown key is an error that suggests the nearest known one. [`Config`] is
//! the result of all checks (`validate.rs`), with all defaults filled in: no other module reads the file. Relative paths
//! are relative to the directory of the file. A node that has joined its cluster with an invitation has its place there
//! in the data directory ([`MemberFile`]), and not in the configuration.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use hosts::Retention;
use hosts_formats::plain_text;
use raft_store::raft::RaftTimings;
use rustix::fs::OFlags;
use serde::Deserialize;

use crate::data_dir::ticket_directory;
pub use cluster::peers::InitialMember;
use identity::TlsFiles;
use identity::uri_name::ClusterId;
use publish::Mode;
use publish::hooks::Hook;

mod checks;
mod container;
mod dns;
mod env_vars;
mod escape;
mod file;
mod hooks;
mod joined_members;
mod leases;
mod member_file;
mod mounts;
mod outputs;
mod resolver;
mod shared_list;
mod validate;
pub mod vote_folder;
mod web;

pub use checks::AllowedNetworks;
pub use dns::{DNS_LISTEN, DNS_ZONES_MAX, DnsConfig, includes};
pub use hooks::AlarmHook;
pub use joined_members::FormedCluster;
pub use leases::{ContainersConfig, LeasesConfig, usual_lease_files};
pub use member_file::{MemberFile, MemberFileError, Stage, member_tls, more_cas};
pub use mounts::{is_in_memory, path_is_in_memory};
pub use resolver::{Follow, resolver_address};
pub use shared_list::{SharedList, SharedRewrites};
use validate::Check;
pub use validate::{is_loopback, is_peer_address};
pub use web::WebConfig;

/// A validated configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// This node's id in the cluster, from its entry in `[cluster] initial`.
    pub id: u64,
    /// This node's name, unique in the cluster.
    pub name: String,
    /// The directory of the log, the snapshots and the state.
    pub data_dir: PathBuf,
    /// The address to listen on, `host:port`.
    pub listen: String,
    /// The address at which peers and clients reach this node, `host:port`.
    pub advertise: String,
    /// The configured limit of this node's memory, in bytes.
    pub max_memory: Option<u64>,
    /// Whether the node writes no hosts file. Only a node with a [`MemberFile`] can do without `[hosts]`.
    pub is_witness: bool,
    /// The hosts file to write.
    pub hosts_path: PathBuf,
    /// Whether the node owns the whole file or a block in it.
    pub hosts_mode: Mode,
    /// The site of the node: it publishes the hosts of this site, and those without one.
    pub site: Option<hosts::failover::Site>,
    /// Whether the hosts file shows comments.
    pub comments: bool,
    /// The commands that run after a publication, in the order of the file.
    pub hooks: Vec<Hook>,
    /// The commands that run when an alarm begins or ends.
    pub alarm_hooks: Vec<AlarmHook>,
    /// The resolver whose answers the node checks; `None`: there is no check.
    pub resolver: Option<SocketAddr>,
    /// Whether that resolver reads no hosts file, and gets only the names in the zones.
    pub resolver_gets_only_zones: bool,
    /// The kind of the resolver, and what limits its connection.
    pub connection: findings::connection::Connection,
    /// The resolvers whose own entries the node copies into the cluster.
    pub follow: Follow,
    /// Where the node gives Unbound its local data; `None`: it does not.
    pub unbound: Option<publish::unbound::Places>,
    /// The DNS port; `None`: there is none.
    pub dns: Option<DnsConfig>,
    /// The names of DHCP devices; `None`: the node takes no part in them.
    pub leases: Option<LeasesConfig>,
    /// The directory from which dnsmasq reads reservations; `None`: the node writes none.
    pub reservations: Option<PathBuf>,
    /// The resolver's own list of names; `None`: the node does not share it.
    pub shared_list: Option<SharedList>,
    /// The instances of AdGuard Home whose DNS rewrites the node shares.
    pub shared_rewrites: Vec<SharedRewrites>,
    /// The cluster this node belongs to.
    pub cluster: ClusterId,
    /// The initial members, in the order of the file. The first one initializes the cluster. For a node with a
    /// [`MemberFile`], the last known members.
    pub initial: Vec<InitialMember>,
    /// Whether the node takes part in forming the cluster; false if it has joined an existing one.
    pub forms: bool,
    /// How far the node has come, from its [`MemberFile`]; `None` if its place in the cluster is in the configuration.
    pub stage: Option<Stage>,
    /// Where the node writes its [`FormedCluster`], if its configuration names no other node.
    pub record: Option<PathBuf>,
    /// The file of this configuration.
    pub path: PathBuf,
    /// The same, if the node has a [`MemberFile`].
    pub set_up_at: Option<PathBuf>,
    /// Where `cluster init` or `cluster join` has put the certificate of the administrator of this machine.
    pub administrator_certificate: Option<PathBuf>,
    /// The folder in which the node finds the third vote of two nodes, from the file `VOTE_FOLDER` ([`vote_folder`]).
    pub vote_folder: Option<PathBuf>,
    /// How often the node reads that folder while it does not need it: every 10 minutes by default.
    pub vote_check_interval: Duration,
    /// Whether the node keeps its data in memory on purpose, and joins again after a reboot (`membership::setup::ticket`).
    pub has_ticket: bool,
    /// Certificate, key and CA.
    pub tls: TlsFiles,
    /// Heartbeats, elections and snapshots.
    pub raft: RaftTimings,
    /// How many named snapshots and changes this node keeps as the leader, and for how long.
    pub retention: Retention,
    /// The interval of scheduled snapshots while this node leads; `None`: it creates none.
    pub snapshot_every: Option<Duration>,
    /// How long an edit session may be unused before it expires: 15 minutes by default.
    pub session_idle: Duration,
    /// The networks in which this node probes the targets of failover names.
    pub checks: AllowedNetworks,
    /// Whether `dev` has started the node. The file has no key for this.
    pub is_dev: bool,
    /// The address for health checks and metrics, `host:port`; `None`: there is none.
    pub health: Option<String>,
    /// The page and the JSON API; `None`: the node serves none.
    pub web: Option<WebConfig>,
    /// Level and format of the log.
    pub log: LogConfig,
}

/// Level and format of the log.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogConfig {
    /// A level such as `info`, or levels of components such as `info,node=debug`.
    pub level: String,
    /// Text or JSON.
    pub format: LogFormat,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Text for people.
    #[default]
    Text,
    /// One JSON object a line, for log collectors.
    Json,
}

/// A configuration is not usable. Nothing has been bound or written.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the configuration {path}")]
    Read {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// Other users could change what the node runs.
    #[error("every user of this machine can change {path}: run `chmod o-w {path}`")]
    WritableByOthers { path: PathBuf },
    /// The file is not valid TOML, or has unknown or missing keys.
    #[error("{path}: {message}")]
    Malformed { path: PathBuf, message: String },
    /// A key has an invalid value.
    #[error("{path}: {key}: {message}")]
    Invalid {
        path: PathBuf,
        /// The key, as `table.key`.
        key: &'static str,
        message: String,
    },
    /// The place of the node in its cluster cannot be read.
    #[error(transparent)]
    Member(#[from] MemberFileError),
    /// The folder of the third vote is not known.
    #[error("cannot read the tiebreaker folder in {data_dir}")]
    VoteFolder {
        data_dir: PathBuf,
        #[source]
        cause: io::Error,
    },
}

impl Config {
    /// Reads and checks the file at `path`, expands `${VAR}` from the environment, and checks that the data directory
    /// exists or can be created.
    ///
    /// # Errors
    /// [`ConfigError`] names the file, the key and the valid values.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let check = Check {
            path,
            member: &|data_dir, _| MemberFile::read(data_dir),
        };
        let mut config = check.text(&text(path)?, |name| std::env::var(name).ok())?;
        check.data_dir(&config.data_dir)?;
        config.vote_folder =
            vote_folder::read(&config.data_dir).map_err(|cause| ConfigError::VoteFolder {
                data_dir: config.data_dir.clone(),
                cause,
            })?;
        config.has_ticket = ticket_directory(path).exists();
        Ok(config)
    }

    /// Checks `text`, the content of the file at `path`, for a machine that is about to become a node with this name
    /// and address, unless the text has others.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn parse_new(
        text: &str,
        path: &Path,
        name: &str,
        address: &str,
    ) -> Result<Self, ConfigError> {
        let member = |_: &Path, configured: Option<&str>| {
            let own = InitialMember {
                id: 1,
                name: configured.unwrap_or(name).to_owned(),
                address: address.to_owned(),
            };
            Ok::<_, MemberFileError>(Some(MemberFile {
                cluster: ClusterId::from_u128(0),
                id: own.id,
                stage: Stage::Joins,
                members: vec![own],
            }))
        };
        let check = Check {
            path,
            member: &member,
        };
        let config = check.text(text, |name| std::env::var(name).ok())?;
        check.data_dir(&config.data_dir)?;
        Ok(config)
    }

    /// Parses and checks `text` as the content of the file at `path`, for a node without a [`MemberFile`].
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn parse(
        text: &str,
        path: &Path,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, ConfigError> {
        let check = Check {
            path,
            member: &|_, _| Ok(None),
        };
        check.text(text, variable)
    }

    /// The cluster that this node has formed alone, if others have joined it. Blocks on the disk.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn formed_cluster(&self) -> Result<Option<FormedCluster>, MemberFileError> {
        let path = self.record.as_deref();
        path.map_or(Ok(None), |path| FormedCluster::read(path, self.cluster))
    }

    /// The address of this node for the others: that in `initial`. Only clients use `advertise`, which may be a name
    /// that does not exist before the cluster runs. A node with a [`MemberFile`] has no other key for its address, so an
    /// IP address there is for the others, too.
    pub fn peer_address(&self) -> &str {
        let has_moved = self.stage.is_some() && self.advertise.parse::<SocketAddr>().is_ok();
        let own = self.initial.iter().find(|member| member.id == self.id);
        match own.filter(|_| !has_moved) {
            Some(own) => &own.address,
            None => &self.advertise,
        }
    }

    /// Whether data in memory is no mistake: the node joins again after a reboot, or it has formed a cluster on one
    /// machine, as `router-hosts dev` does.
    pub fn expects_data_in_memory(&self) -> bool {
        self.has_ticket || (self.forms && is_loopback(self.peer_address()))
    }

    /// Whether the data directory is in memory (tmpfs), like `/var` on OpenWrt, or on an overlay that keeps its changes
    /// in memory: a reboot deletes them, and the node must join again. So must a node with a ticket.
    pub fn data_is_in_memory(&self) -> bool {
        self.has_ticket || path_is_in_memory(&self.data_dir)
    }
}

/// Reads the text of a file in the data directory; `None` if there is none.
fn read_if_exists(path: &Path) -> io::Result<Option<String>> {
    match read_own(path) {
        Ok(text) => Ok(Some(text)),
        Err(cause) => match cause.kind() {
            // The check of the configuration reports a `data_dir` that is not a directory.
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Ok(None),
            _ => Err(cause),
        },
    }
}

/// Root reads these files, too. So a node must not get it to follow a link, to wait at a pipe, or to fill its memory.
fn read_own(path: &Path) -> io::Result<String> {
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = fs::File::from(rustix::fs::open(path, flags, rustix::fs::Mode::empty())?);
    let found = file.metadata()?;
    if !found.is_file() || found.len() > BYTES_MAX {
        return Err(io::Error::other("it is no regular file, or too large"));
    }
    io::read_to_string(io::Read::take(file, BYTES_MAX))
}

/// Reads the text of the file at `path`.
pub fn text(path: &Path) -> Result<String, ConfigError> {
    let read = |cause| ConfigError::Read {
        path: path.into(),
        cause,
    };
    let metadata = fs::metadata(path).map_err(read)?;
    if writable_by_others(&metadata) {
        return Err(ConfigError::WritableByOthers { path: path.into() });
    }
    let malformed = |message| ConfigError::Malformed {
        path: path.into(),
        message,
    };
    if metadata.len() > BYTES_MAX {
        let message = format!("larger than {BYTES_MAX} bytes, so it is not a configuration");
        return Err(malformed(message));
    }
    plain_text(&fs::read(path).map_err(read)?)
        .map_err(|(line, fault)| malformed(format!("line {line}: {fault}")))
}

/// Maximum size of the file. A configuration has a few KiB.
const BYTES_MAX: u64 = 1024 * 1024;

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            level: "info".into(),
            format: LogFormat::Text,
        }
    }
}

#[cfg(unix)]
fn writable_by_others(metadata: &fs::Metadata) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    metadata.permissions().mode() & 0o002 != 0
}

#[cfg(not(unix))]
fn writable_by_others(_: &fs::Metadata) -> bool {
    false
}

#[cfg(test)]
mod tests;
