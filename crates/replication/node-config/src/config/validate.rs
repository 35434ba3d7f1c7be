//! Validates a parsed configuration file. Each error names its key.

use crate::data_dir;
use std::collections::BTreeSet;
use std::fs;
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hosts::Retention;
use hosts::limits::{
    HISTORY_BYTES_MAX, HISTORY_CHANGES_MAX, SESSION_IDLE_MAX, SESSION_IDLE_MIN, SNAPSHOT_BYTES_MAX,
    SNAPSHOTS_MAX,
};
use hosts::memory::LIMIT_MIN;
use raft_store::raft::{RaftTimings, openraft_config};

use super::file::{
    ClusterTable, File, HealthTable, HistoryTable, HostsTable, RaftTable, SessionsTable,
    SnapshotsTable, ThirdVoteTable, TlsTable,
};
use super::member_file::{MemberFile, MemberFileError, Stage, member_tls, more_cas};
use super::{Config, ConfigError, InitialMember, LogConfig, env_vars, escape};
use crate::limits::MEMBERS_MAX;
use crate::logging;
use identity::TlsFiles;
use identity::uri_name::ClusterId;

/// Validates the file at `path`.
pub(super) struct Check<'a> {
    pub(super) path: &'a Path,
    /// Finds the place of the node in its cluster, from its data directory and its configured name.
    pub(super) member: &'a FindMember<'a>,
}

/// See [`Check::member`].
type FindMember<'a> =
    dyn Fn(&Path, Option<&str>) -> Result<Option<MemberFile>, MemberFileError> + 'a;

/// The place of the node in its cluster.
struct Place {
    cluster: ClusterId,
    own: InitialMember,
    members: Vec<InitialMember>,
    tls: TlsFiles,
    forms: bool,
    stage: Option<Stage>,
}

impl Check<'_> {
    pub(super) fn text(
        &self,
        text: &str,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Config, ConfigError> {
        let file = env_vars::read::<File>(text, variable);
        let file = file.map_err(|message| ConfigError::Malformed {
            path: self.path.into(),
            message: escape::escaped_short(&message),
        })?;
        self.config(file)
    }

    fn config(&self, file: File) -> Result<Config, ConfigError> {
        let File {
            node,
            hosts,
            cluster,
            tls,
            hooks: hook_tables,
            resolver,
            follow,
            unbound,
            container,
            dns,
            leases,
            reservations,
            shared_list,
            shared_rewrites,
            sessions,
            snapshots,
            history,
            raft,
            third_vote,
            checks,
            health,
            web,
            log,
        } = file;
        let data_dir = self.resolve(node.data_dir);
        let Place {
            cluster,
            own,
            members,
            tls,
            forms,
            stage,
        } = match ((self.member)(&data_dir, node.name.as_deref())?, cluster) {
            // A node that has joined again may still have its earlier place in the configuration.
            (Some(member), _) => self.joined_place(node.name, member, &data_dir)?,
            (None, Some(cluster)) => self.configured_place(node.name, cluster, tls, &data_dir)?,
            (None, None) => return Err(self.no_cluster(&data_dir)),
        };
        let is_witness = hosts.is_none();
        let hosts = match hosts {
            Some(hosts) => hosts,
            None if stage.is_some() => HostsTable::default(),
            None => return Err(self.invalid("hosts", "missing field `hosts`".into())),
        };
        let listen = node.listen.unwrap_or_else(|| DEFAULT_LISTEN.into());
        let advertise = node.advertise.unwrap_or(own.address);
        let site = hosts::failover::Site::parse_optional(&node.site);
        let is_alone = stage.is_none() && members.len() == 1;
        let (hooks, alarm_hooks) = self.hooks(hook_tables)?;
        let mut config = Config {
            id: own.id,
            listen: self.listen_address("node.listen", listen)?,
            advertise: self.peer_address("node.advertise", advertise)?,
            max_memory: self.max_memory(node.max_memory_bytes)?,
            name: own.name,
            site: site.map_err(|error| self.invalid("node.site", error.to_string()))?,
            data_dir,
            is_witness,
            hosts_path: match is_witness {
                true => hosts.path,
                false => self.resolve(hosts.instead.map_or(hosts.path, |it| it.path)),
            },
            hosts_mode: hosts.mode,
            comments: hosts.comments,
            hooks,
            alarm_hooks,
            unbound: unbound
                .map(|table| self.unbound(table, resolver.as_ref()))
                .transpose()?,
            resolver_gets_only_zones: resolver.as_ref().is_some_and(|table| table.only_zones),
            follow: follow.beside(resolver.as_ref()),
            connection: self.connection(resolver.as_ref())?,
            resolver: self.resolver(resolver, is_witness)?,
            dns: dns.map(|table| self.dns(table, is_witness)).transpose()?,
            leases: None,
            reservations: (reservations.map(|it| self.reservations(it, is_witness))).transpose()?,
            shared_rewrites: self.shared_rewrites(shared_rewrites)?,
            shared_list: shared_list
                .map(|table| self.shared_list(table, is_witness))
                .transpose()?,
            cluster,
            initial: members,
            forms,
            stage,
            record: is_alone.then(|| data_dir::members_file(self.path)),
            path: self.path.to_owned(),
            set_up_at: stage.map(|_| self.path.to_owned()),
            administrator_certificate: stage
                .map(|_| self.path.with_file_name("client").join("cert.pem")),
            vote_folder: None,
            vote_check_interval: self.vote_check_interval(third_vote)?,
            has_ticket: false,
            tls,
            raft: self.raft(raft, cluster)?,
            snapshot_every: snapshots.every,
            retention: self.retention(snapshots, history)?,
            session_idle: self.session_idle(sessions)?,
            checks: self.checks(checks)?,
            is_dev: false,
            health: self.health(health)?,
            web: web.map(|table| self.web(table)).transpose()?,
            log: self.log(log)?,
        };
        config.leases = leases
            .map(|table| self.leases(table, &config))
            .transpose()?;
        if let Some(table) = container {
            // The hooks of the user may need the names.
            config.hooks.insert(0, self.container(table, &config)?);
            config.connection.is_contained = true;
        }
        if let Some(places) = &config.unbound {
            config.connection.is_contained |= !places.mounts.is_empty();
        }
        if config.connection.kind.is_none() {
            config.connection.kind = config.kind_in_earlier_file();
        }
        Ok(config)
    }

    /// The place of a node whose cluster is in the configuration.
    fn configured_place(
        &self,
        name: Option<String>,
        ClusterTable { id, initial }: ClusterTable,
        tls: Option<TlsTable>,
        data_dir: &Path,
    ) -> Result<Place, ConfigError> {
        let missing = |key, field| self.invalid(key, format!("missing field `{field}`"));
        let name = name.ok_or_else(|| missing("node", "name"))?;
        let TlsTable { cert, key, ca } = tls.ok_or_else(|| missing("tls", "tls"))?;
        let members = self.members(initial)?;
        let Some(own) = members.iter().find(|member| member.name == name).cloned() else {
            let known: Vec<_> = members.iter().map(|m| m.name.as_str()).collect();
            return Err(self.invalid(
                "node.name",
                format!("`{name}` is not in cluster.initial ({})", known.join(", ")),
            ));
        };
        let cluster = id.parse().map_err(|cause| {
            self.invalid(
                "cluster.id",
                format!("{cause}; use the same id on all nodes"),
            )
        })?;
        Ok(Place {
            cluster,
            own,
            members,
            tls: TlsFiles {
                cert: self.resolve(cert),
                key: self.resolve(key),
                ca: self.resolve(ca),
                more_cas: Some(more_cas(data_dir)),
            },
            forms: true,
            stage: None,
        })
    }

    fn no_cluster(&self, data_dir: &Path) -> ConfigError {
        self.invalid(
            "cluster",
            format!(
                "missing field `cluster`, and the node in {} belongs to no cluster: create one with `router-hosts \
                 init`, or join one with `router-hosts join`",
                data_dir.display()
            ),
        )
    }

    /// The place of a node that has joined its cluster with an invitation, or has created it.
    fn joined_place(
        &self,
        name: Option<String>,
        MemberFile {
            cluster,
            id,
            stage,
            members,
        }: MemberFile,
        data_dir: &Path,
    ) -> Result<Place, ConfigError> {
        let own = members.iter().find(|member| member.id == id).cloned();
        let own = own.expect("a file without this node is refused when it is read");
        if let Some(name) = name.filter(|name| *name != own.name) {
            let message = format!(
                "`{name}` is called `{}` in its cluster: use that name, or rename the node with `router-hosts cluster leave` \
                 and `router-hosts join --name`",
                own.name
            );
            return Err(self.invalid("node.name", message));
        }
        Ok(Place {
            cluster,
            own,
            members,
            tls: member_tls(data_dir),
            forms: stage == Stage::Founds,
            stage: Some(stage),
        })
    }

    fn max_memory(&self, bytes: u64) -> Result<Option<u64>, ConfigError> {
        match bytes {
            0 => Ok(None),
            LIMIT_MIN.. => Ok(Some(bytes)),
            _ => {
                let bounds = format!("must be 0 or at least {LIMIT_MIN}");
                Err(self.invalid("node.max_memory_bytes", bounds))
            }
        }
    }

    fn members(&self, initial: Vec<InitialMember>) -> Result<Vec<InitialMember>, ConfigError> {
        const KEY: &str = "cluster.initial";
        if initial.is_empty() || initial.len() > MEMBERS_MAX {
            return Err(self.invalid(KEY, format!("needs 1 to {MEMBERS_MAX} members")));
        }
        let (mut ids, mut names, mut addresses) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for InitialMember { id, name, address } in &initial {
            if *id == 0 {
                return Err(self.invalid(KEY, format!("`{name}`: ids begin at 1")));
            }
            if *id > NODE_ID_MAX {
                let message = format!("`{name}`: ids end at {NODE_ID_MAX}");
                return Err(self.invalid(KEY, message));
            }
            if name.is_empty() || name.len() > 64 || !name.bytes().all(|b| b.is_ascii_graphic()) {
                return Err(self.invalid(
                    KEY,
                    format!("`{name}` is not a valid node name: use 1 to 64 visible ASCII characters without spaces"),
                ));
            }
            self.peer_address(KEY, address.clone())?;
            if !ids.insert(id) || !names.insert(name) || !addresses.insert(address) {
                return Err(self.invalid(
                    KEY,
                    format!("`{name}`: id, name and address must each be unique"),
                ));
            }
        }
        Ok(initial)
    }

    fn raft(&self, raft: RaftTable, cluster: ClusterId) -> Result<RaftTimings, ConfigError> {
        let RaftTable {
            heartbeat,
            election_timeout,
            snapshot_after,
            snapshot_after_bytes,
            keep_log,
        } = raft;
        if !(Duration::from_millis(10)..=Duration::from_secs(10)).contains(&heartbeat) {
            return Err(self.invalid("raft.heartbeat", "must be 10ms to 10s".into()));
        }
        if election_timeout > Duration::from_secs(60) {
            return Err(self.invalid("raft.election_timeout", "must be at most 60s".into()));
        }
        if !(100..=1_000_000).contains(&snapshot_after) {
            return Err(self.invalid("raft.snapshot_after", "must be 100 to 1000000".into()));
        }
        if !(8 << 20..=1 << 30).contains(&snapshot_after_bytes) {
            let range = "must be 8388608 to 1073741824".into();
            return Err(self.invalid("raft.snapshot_after_bytes", range));
        }
        if !(Duration::from_millis(10)..=Duration::from_mins(10)).contains(&keep_log) {
            return Err(self.invalid("raft.keep_log", "must be 10ms to 10min".into()));
        }
        let timings = RaftTimings {
            cluster: cluster.as_u128(),
            heartbeat,
            election_min: election_timeout,
            election_max: RaftTimings::longest(election_timeout),
            snapshot_entries: snapshot_after,
            log_bytes: snapshot_after_bytes,
            snapshot_keep: snapshot_after / 5,
            keep_log,
        };
        match openraft_config(&timings) {
            Ok(_) => Ok(timings),
            Err(cause) => Err(self.invalid("raft.election_timeout", cause.to_string())),
        }
    }

    fn retention(
        &self,
        snapshots: SnapshotsTable,
        history: HistoryTable,
    ) -> Result<Retention, ConfigError> {
        let SnapshotsTable {
            max_count,
            max_bytes: snapshots_bytes_max,
            max_age,
            every,
        } = snapshots;
        if every.is_some_and(|every| !(SNAPSHOT_EVERY_MIN..=RETENTION_AGE_MAX).contains(&every)) {
            return Err(self.invalid("snapshots.every", "must be 1h to 3650days".into()));
        }
        if !(1..=SNAPSHOTS_MAX).contains(&max_count) {
            let bounds = format!("must be 1 to {SNAPSHOTS_MAX}");
            return Err(self.invalid("snapshots.max_count", bounds));
        }
        if !(BYTES_MIN..=SNAPSHOT_BYTES_MAX).contains(&snapshots_bytes_max) {
            let bounds = format!("must be {BYTES_MIN} to {SNAPSHOT_BYTES_MAX}");
            return Err(self.invalid("snapshots.max_bytes", bounds));
        }
        let ages = RETENTION_AGE_MIN..=RETENTION_AGE_MAX;
        if !ages.contains(&max_age) {
            return Err(self.invalid("snapshots.max_age", "must be 1min to 3650days".into()));
        }
        let HistoryTable {
            max_changes,
            max_bytes,
            max_age: change_age_max,
        } = history;
        if !(1..=HISTORY_CHANGES_MAX).contains(&max_changes) {
            let bounds = format!("must be 1 to {HISTORY_CHANGES_MAX}");
            return Err(self.invalid("history.max_changes", bounds));
        }
        if !(BYTES_MIN..=HISTORY_BYTES_MAX).contains(&max_bytes) {
            let bounds = format!("must be {BYTES_MIN} to {HISTORY_BYTES_MAX}");
            return Err(self.invalid("history.max_bytes", bounds));
        }
        if !ages.contains(&change_age_max) {
            return Err(self.invalid("history.max_age", "must be 1min to 3650days".into()));
        }
        Ok(Retention {
            snapshots_max: max_count,
            snapshots_bytes_max,
            snapshot_age_max: max_age,
            changes_max: max_changes,
            changes_bytes_max: max_bytes,
            change_age_max,
        })
    }

    fn session_idle(&self, sessions: SessionsTable) -> Result<Duration, ConfigError> {
        let SessionsTable { idle_timeout } = sessions;
        if !(SESSION_IDLE_MIN..=SESSION_IDLE_MAX).contains(&idle_timeout) {
            return Err(self.invalid("sessions.idle_timeout", "must be 1min to 1h".into()));
        }
        Ok(idle_timeout)
    }

    fn vote_check_interval(&self, table: ThirdVoteTable) -> Result<Duration, ConfigError> {
        let ThirdVoteTable { check_interval } = table;
        if !(Duration::from_mins(1)..=Duration::from_hours(24)).contains(&check_interval) {
            return Err(self.invalid("third_vote.check_interval", "must be 1min to 24h".into()));
        }
        Ok(check_interval)
    }

    fn health(&self, HealthTable { listen }: HealthTable) -> Result<Option<String>, ConfigError> {
        match listen.as_deref() {
            Some("off") => Ok(None),
            Some(address) => self
                .listen_address("health.listen", address.to_owned())
                .map(Some),
            None => Ok(Some(DEFAULT_HEALTH.to_owned())),
        }
    }

    fn log(&self, log: LogConfig) -> Result<LogConfig, ConfigError> {
        match logging::filter(&log.level) {
            Ok(_) => Ok(log),
            Err(cause) => Err(self.invalid("log.level", cause.to_string())),
        }
    }

    /// Checks an address to listen on, `host:port`. Port 0 selects a free port.
    pub(super) fn listen_address(
        &self,
        key: &'static str,
        address: String,
    ) -> Result<String, ConfigError> {
        match port(&address) {
            Some(_) => Ok(address),
            None => Err(self.invalid(key, format!("`{address}` is not `host:port`"))),
        }
    }

    /// Checks an address that other nodes connect to: its port must not be 0.
    fn peer_address(&self, key: &'static str, address: String) -> Result<String, ConfigError> {
        let address = self.listen_address(key, address)?;
        match address.rsplit_once(':') {
            Some((_, "0")) => Err(self.invalid(key, format!("`{address}` has no port"))),
            _ => Ok(address),
        }
    }

    /// Checks that the data directory exists or can be created: no part of its path may be a file.
    pub(super) fn data_dir(&self, data_dir: &Path) -> Result<(), ConfigError> {
        let there = data_dir
            .ancestors()
            .find_map(|path| Some((path, fs::metadata(path).ok()?)));
        match there {
            Some((path, found)) if !found.is_dir() => {
                let path = path.display();
                Err(self.invalid("node.data_dir", format!("{path} is not a directory")))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn resolve(&self, path: PathBuf) -> PathBuf {
        self.path.parent().unwrap_or(Path::new("")).join(path)
    }

    pub(super) fn invalid(&self, key: &'static str, message: String) -> ConfigError {
        ConfigError::Invalid {
            path: self.path.into(),
            key,
            message: escape::escaped_short(&message),
        }
    }
}

/// Whether other nodes can connect to `address`: it is `host:port`, and the port is not 0.
pub fn is_peer_address(address: &str) -> bool {
    address.len() <= ADDRESS_BYTES_MAX && port(address).is_some_and(|port| port > 0)
}

/// Whether `address`, `host:port`, is an IP address that only this machine reaches.
pub fn is_loopback(address: &str) -> bool {
    let address = address.parse::<SocketAddr>();
    address.is_ok_and(|address| address.ip().to_canonical().is_loopback())
}

/// The port of an address `host:port`.
fn port(address: &str) -> Option<u16> {
    let (host, port) = address.rsplit_once(':')?;
    is_host(host).then_some(port)?.parse().ok()
}

/// Whether `host` is a name or an IP address. IPv6 needs brackets; without them the port would be ambiguous.
fn is_host(host: &str) -> bool {
    match host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
    {
        // The zone is an interface of this machine and is not checked.
        Some(address) => {
            let address = address
                .split_once('%')
                .map_or(address, |(address, _)| address);
            address.parse::<Ipv6Addr>().is_ok()
        }
        None => {
            !host.is_empty()
                && host
                    .chars()
                    .all(|c| c.is_ascii_graphic() && !":/[]@".contains(c))
        }
    }
}

/// All interfaces, IPv4 and IPv6, with the port of the earlier server.
pub(super) const DEFAULT_LISTEN: &str = "[::]:50051";

/// Health checks and metrics, for programs on the same machine only: an upgrade opens no port to the network.
pub(super) const DEFAULT_HEALTH: &str = "127.0.0.1:8054";

/// The highest id of a node. A voter with a higher one is a file ([`third_vote::is_third_vote`]).
const NODE_ID_MAX: u64 = (1 << 52) - 1;

/// Maximum length of a node's address: a DNS name and a port.
const ADDRESS_BYTES_MAX: usize = 253 + 6;

/// Minimum size of all snapshots and of the history. Less does not hold a hundred changes, so the value was probably
/// meant in another unit.
const BYTES_MIN: usize = 64 * 1024;

/// Minimum age of snapshots and changes. A shorter one is probably a mistake: they would be deleted before they are
/// needed.
const RETENTION_AGE_MIN: Duration = Duration::from_secs(60);

/// The shortest interval of scheduled snapshots: with a shorter one, the 14 of them would not last through a night.
const SNAPSHOT_EVERY_MIN: Duration = Duration::from_secs(60 * 60);

/// Maximum age of snapshots and changes: ten years.
const RETENTION_AGE_MAX: Duration = Duration::from_secs(3650 * 24 * 60 * 60);
