//! A cluster of real nodes with real files, on an in-memory network.

mod clients;

pub(crate) use clients::{CallerIdentity, EDITOR, forward_outcome, issue_node};

use super::network::MemoryNetwork;
use super::time_limit;
use clients::issue_node_at;
use hosts::Timestamp;
use identity::clock::{Clock, SystemClock};
use identity::issue::{self, Authority};
use identity::uri_name::ClusterId;
use membership::members::Membership;
use node::NodeError;
use node_config::Environment;
use node_config::config::{Config, vote_folder};
use proto::v1;
use raft_store::Applied;
use raft_store::disk::Work;
use raft_store::raft::Member;
use raft_store::state::MemoryStates;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tempfile::TempDir;
use third_vote::{MemoryFolder, State, VoteFile};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Timeout for each wait of a test. Some events take 20 s by themselves, and more on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Cluster {
    pub(crate) id: ClusterId,
    pub(crate) authority: Authority,
    /// When the CA was created. All certificates begin with it, so they are valid before a clock is set.
    pub(crate) created: Timestamp,
    /// The clock of the nodes in a test that can pause the time.
    runtime_clock: RuntimeClock,
    pub(crate) network: Arc<MemoryNetwork>,
    /// The shared folder for the third vote of two nodes.
    pub(crate) folder: MemoryFolder,
    /// The same folder, as each node reaches it.
    folders: BTreeMap<u64, MemoryFolder>,
    /// The stored states of all nodes. The tests of `raft-store` and those with processes use sled, which shares its
    /// threads among all databases of a process: dozens in a test program, one in a node.
    states: MemoryStates,
    directory: TempDir,
    size: u64,
    /// Nodes that were added after the cluster was formed.
    joined: BTreeSet<u64>,
    /// Nodes with another address than [`address`]. The configurations of the other nodes lack it.
    moved: BTreeMap<u64, String>,
    /// Text that is appended to each node's configuration.
    more: String,
    /// Text that is appended to the table `raft` there.
    raft: &'static str,
    /// Whether the nodes have a port for health checks and metrics, at [`health_address`].
    pub(crate) has_health: bool,
    /// Which part of the hosts file the nodes write: `whole` or `block`.
    pub(crate) mode: &'static str,
    /// The node that writes no hosts file.
    pub(crate) witness: Option<u64>,
    /// The node with a wrong clock.
    ahead: Option<(u64, ClockAhead)>,
    /// The memory limits of nodes, in bytes.
    memory: BTreeMap<u64, u64>,
    /// The sites of nodes.
    sites: BTreeMap<u64, String>,
    /// Changes of the configurations of single nodes.
    adjusted: BTreeMap<u64, fn(&mut Config)>,
    running: BTreeMap<u64, Running>,
}

type Internals = (Arc<Membership>, watch::Receiver<Arc<Applied>>);

struct Running {
    stop: oneshot::Sender<()>,
    ended: JoinSet<Result<(), NodeError>>,
    /// Set when the node accepts calls.
    internals: Arc<OnceLock<Internals>>,
}

/// A clock that is ahead by this duration.
#[derive(Clone, Copy, Debug)]
struct ClockAhead(Duration);

impl Clock for ClockAhead {
    fn now(&self) -> Timestamp {
        let by = u64::try_from(self.0.as_millis()).unwrap();
        Timestamp::from_millis(SystemClock.now().as_millis() + by)
    }

    fn seed(&self) -> u128 {
        SystemClock.seed()
    }
}

/// A clock that follows the time of tokio, so that a skipped wait is no jump.
#[derive(Clone, Copy, Debug)]
struct RuntimeClock {
    begun: Instant,
    begun_at: Timestamp,
}

impl Clock for RuntimeClock {
    fn now(&self) -> Timestamp {
        let elapsed = u64::try_from(self.begun.elapsed().as_millis()).unwrap();
        Timestamp::from_millis(self.begun_at.as_millis() + elapsed)
    }

    fn seed(&self) -> u128 {
        SystemClock.seed()
    }
}

impl Cluster {
    /// Creates certificates and configurations for `size` nodes, without starting them.
    pub(crate) fn planned(size: u64) -> Self {
        time_limit::begin();
        if std::env::var_os("RUST_LOG").is_some() {
            let streams = node_config::logging::Streams::StandardError;
            node_config::logging::start(&node_config::config::LogConfig::default(), streams)
                .unwrap();
        }
        let now = SystemClock.now();
        let id = ClusterId::new(now, SystemClock.seed());
        let folder = MemoryFolder::new();
        let cluster = Self {
            id,
            authority: Authority::new(id, now).unwrap(),
            created: now,
            runtime_clock: RuntimeClock {
                begun: Instant::now(),
                begun_at: now,
            },
            network: MemoryNetwork::new(),
            folders: (1..=size).map(|id| (id, folder.connection())).collect(),
            folder,
            states: MemoryStates::new(),
            directory: tempfile::tempdir().unwrap(),
            size,
            joined: BTreeSet::new(),
            moved: BTreeMap::new(),
            more: String::new(),
            raft: "",
            has_health: false,
            mode: "whole",
            witness: None,
            ahead: None,
            memory: BTreeMap::new(),
            sites: BTreeMap::new(),
            adjusted: BTreeMap::new(),
            running: BTreeMap::new(),
        };
        for id in 1..=size {
            cluster.certify(id, &cluster.authority, id);
        }
        cluster
    }

    /// Starts `size` nodes and waits until all are ready.
    pub(crate) async fn of(size: u64) -> Self {
        Self::planned(size).started().await
    }

    /// As [`Cluster::of`], for a test that fails if another node becomes the leader meanwhile.
    pub(crate) async fn with_lasting_leader(size: u64) -> Self {
        Self::planned(size).keeping_leader().started().await
    }

    /// Lets the nodes keep a leader that is silent for some seconds. With the default times, a busy machine can cause
    /// an election at any moment, and a leader accepts changes for less than half a second after its last contact with
    /// the others. The first election takes two seconds longer.
    pub(crate) fn keeping_leader(self) -> Self {
        Self {
            raft: "election_timeout = \"2s\"\n",
            ..self
        }
    }

    /// Starts `size` nodes that node 1 leads. The timeouts of the others outlast every test, so only a transfer or the end
    /// of node 1 causes an election.
    pub(crate) async fn without_timeouts(size: u64) -> Self {
        let mut cluster = Self::planned(size).keeping_leader();
        for id in 2..=size {
            cluster.remove_timeouts(id);
        }
        let cluster = cluster.started().await;
        cluster.lead(1).await;
        cluster
    }

    /// Gives node `id` an election timeout of ten minutes, from its next start on.
    pub(crate) fn remove_timeouts(&mut self, id: u64) {
        self.adjust(id, |config| {
            config.raft.election_min = 10 * TIMEOUT;
            config.raft.election_max = 15 * TIMEOUT;
        });
    }

    /// Transfers leadership to node `to`.
    pub(crate) async fn lead(&self, to: u64) {
        let request = proto::cluster::TransferLeaderRequest { to, from: 0 };
        until(async || self.admin(to).transfer_leader(request).await.is_ok()).await;
    }

    /// Sets whether a firewall rejects the connections between node `id` and each of `others`. To those nodes, the process of
    /// node `id` seems to have ended.
    pub(crate) fn reject(&self, id: u64, others: &[u64], rejects: bool) {
        let own = self.address(id);
        for other in others.iter().map(|other| self.address(*other)) {
            self.network.reject(&other, &own, rejects);
            self.network.reject(&own, &other, rejects);
        }
    }

    /// Starts two nodes that use the shared folder, and makes a file there their third vote.
    pub(crate) async fn with_third_vote() -> Self {
        Self::planned(2).started_with_third_vote().await
    }

    /// As [`Cluster::with_third_vote`], for two planned nodes.
    pub(crate) async fn started_with_third_vote(self) -> Self {
        self.use_folder(1);
        self.use_folder(2);
        let cluster = self.started().await;
        cluster.add_third_vote().await;
        cluster
    }

    /// Makes a file in the shared folder the third vote of two nodes that use it.
    pub(crate) async fn add_third_vote(&self) {
        // Without a request, the leader waits for some seconds before it does the same.
        until(async || {
            let leader = self.membership(self.leader().await);
            let deadline = Instant::now() + TIMEOUT;
            let added = leader.add_third_vote(BTreeMap::new(), deadline).await;
            added.is_ok()
        })
        .await;
        self.until_third_vote_is_free().await;
    }

    /// Starts all planned nodes and waits until they are ready.
    pub(crate) async fn started(mut self) -> Self {
        for id in 1..=self.size {
            self.start(id);
        }
        for id in 1..=self.size {
            self.until_ready(id).await;
        }
        self
    }

    /// Lets node `id` use the shared folder, from its next start on.
    pub(crate) fn use_folder(&self, id: u64) {
        let data = self.data(id);
        fs::create_dir_all(&data).unwrap();
        vote_folder::write(&data, Some(Path::new("/nas"))).unwrap();
    }

    /// The third vote, if the shared folder has its file and no other one.
    pub(crate) fn vote_file(&self) -> Option<VoteFile> {
        match &self.folder.names()[..] {
            [name] => VoteFile::parse(name),
            _ => None,
        }
    }

    /// Waits until all running nodes have a third vote, and none of them holds it.
    pub(crate) async fn until_third_vote_is_free(&self) {
        until(async || {
            let free = self.vote_file().filter(|file| file.state == State::Free);
            free.is_some_and(|file| {
                let voter = file.file_id.voter_id();
                let mut nodes = self.running.keys();
                nodes.all(|id| self.membership(*id).member(voter).is_some())
            })
        })
        .await;
    }

    pub(crate) fn home(&self, id: u64) -> PathBuf {
        self.directory.path().join(name(id))
    }

    pub(crate) fn data(&self, id: u64) -> PathBuf {
        self.home(id).join("data")
    }

    /// The lineage of node `id`, as messages name it; before the node is formed, the id of the cluster.
    pub(crate) fn lineage(&self, id: u64) -> Vec<u8> {
        let marker = fs::read_to_string(self.data(id).join("FORMED")).unwrap_or_default();
        let lineage: ClusterId = marker.trim().parse().unwrap_or(self.id);
        lineage.as_u128().to_be_bytes().to_vec()
    }

    pub(crate) fn hosts_file(&self, id: u64) -> PathBuf {
        self.home(id).join("out").join("hosts")
    }

    /// Issues a certificate for node `claimed_id` and stores it at node `id`.
    pub(crate) fn certify(&self, id: u64, authority: &Authority, claimed_id: u64) {
        let home = self.home(id);
        fs::create_dir_all(home.join("out")).unwrap();
        let issued = issue_node_at(authority, claimed_id, self.created);
        for (file, content) in [
            ("cert.pem", issued.cert_pem.as_str()),
            ("key.pem", &issued.key_pem),
            ("ca.pem", authority.ca_pem()),
        ] {
            let path = home.join(file);
            if path.exists() {
                fs::remove_file(&path).unwrap();
            }
            issue::write_private(&path, content).unwrap();
        }
    }

    pub(crate) fn config(&self, id: u64) -> Config {
        let joined = self.joined.contains(&id);
        let initial: Vec<_> = (1..=self.size)
            .chain(joined.then_some(id))
            .map(|member| {
                let address = match member == id {
                    true => self.address(id),
                    false => address(member),
                };
                let name = name(member);
                format!("{{ id = {member}, name = \"{name}\", address = \"{address}\" }}")
            })
            .collect();
        let text = format!(
            "[node]\nname = \"{}\"\ndata_dir = \"data\"\nlisten = \"{}\"\nsite = \"{}\"\n\
             [hosts]\npath = \"out/hosts\"\nmode = \"{}\"\n\
             [cluster]\nid = \"{}\"\ninitial = [{}]\n\
             [raft]\nsnapshot_after = 100\nsnapshot_after_bytes = 8388608\nkeep_log = \"50ms\"\n{}\
             [tls]\ncert = \"cert.pem\"\nkey = \"key.pem\"\nca = \"ca.pem\"\n{}",
            name(id),
            self.address(id),
            self.sites.get(&id).map_or("", String::as_str),
            self.mode,
            self.id,
            initial.join(", "),
            self.raft,
            self.more,
        );
        let mut config =
            Config::parse(&text, &self.home(id).join("config.toml"), |_| None).unwrap();
        config.max_memory = self.memory.get(&id).copied();
        config.vote_folder = vote_folder::read(&config.data_dir).unwrap();
        config.forms = !joined;
        config.is_witness = self.witness == Some(id);
        config.health = self.has_health.then(|| health_address(id));
        if let Some(adjust) = self.adjusted.get(&id) {
            adjust(&mut config);
        }
        config
    }

    /// Changes the configuration of node `id`, from its next start on. It replaces an earlier change.
    pub(crate) fn adjust(&mut self, id: u64, change: fn(&mut Config)) {
        self.adjusted.insert(id, change);
    }

    /// Limits the memory of node `id`, from its next start on.
    pub(crate) fn limit_memory(&mut self, id: u64, bytes: Option<u64>) {
        match bytes {
            Some(bytes) => self.memory.insert(id, bytes),
            None => self.memory.remove(&id),
        };
    }

    /// Sets the site of node `id`, from its next start on.
    pub(crate) fn set_site(&mut self, id: u64, site: &str) {
        self.sites.insert(id, site.to_owned());
    }

    /// Gives node `id` another address, from its next start on.
    pub(crate) fn move_node(&mut self, id: u64, address: &str) {
        self.moved.insert(id, address.to_owned());
    }

    fn address(&self, id: u64) -> String {
        let moved = self.moved.get(&id).cloned();
        moved.unwrap_or_else(|| address(id))
    }

    /// Removes the stored states of all nodes, which are stopped: each applies its log again. States in memory do not move
    /// with the data directory.
    pub(crate) fn remove_states(&mut self) {
        self.states = MemoryStates::new();
    }

    /// Adds text to the configuration of all nodes that are started later.
    pub(crate) fn configure(&mut self, tables: &str) {
        self.more.push_str(tables);
    }

    /// Sets the clock of node `id` ahead, from its next start on.
    pub(crate) fn set_ahead(&mut self, id: u64, by: Duration) {
        self.ahead = Some((id, ClockAhead(by)));
    }

    pub(crate) fn environment(&self, id: u64) -> Environment {
        let real = Environment::real();
        let can_pause = Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread;
        Environment {
            network: Arc::new(self.network.connect_node(Some(self.address(id)))),
            clock: match self.ahead {
                Some((wrong, ahead)) if wrong == id => Arc::new(ahead),
                _ if can_pause => Arc::new(self.runtime_clock),
                // Without the earliest time of a release, these tests run on any day.
                _ => Arc::new(ClockAhead(Duration::ZERO)),
            },
            vote_folders: Arc::new(self.folder_of(id)),
            // A temporary directory may be in memory, and then an added node would never vote.
            kernel_files: None,
            store: raft_store::Environment {
                states: Arc::new(self.states.clone()),
                // Paused time would skip ahead while another thread writes.
                work: if can_pause {
                    Work::Inline
                } else {
                    Work::Threads
                },
                ..real.store
            },
            ..real
        }
    }

    /// The shared folder, as node `id` reaches it.
    pub(crate) fn folder_of(&self, id: u64) -> MemoryFolder {
        let own = self.folders.get(&id).cloned();
        own.unwrap_or_else(|| self.folder.connection())
    }

    /// Adds node `id` to the members, starts it and waits until it is ready.
    pub(crate) async fn add_node(&mut self, id: u64) {
        self.admit(id).await;
        self.join(id);
        self.until_ready(id).await;
    }

    /// Adds node `id` to the members.
    pub(crate) async fn admit(&self, id: u64) {
        let member = Member {
            name: name(id),
            address: address(id),
        };
        until(async || {
            let leader = self.membership(self.leader().await);
            let deadline = Instant::now() + TIMEOUT;
            leader.admit(id, member.clone(), deadline).await.is_ok()
        })
        .await;
    }

    /// Starts node `id`, which was added to the members.
    pub(crate) fn join(&mut self, id: u64) {
        self.plan_joined(id);
        self.start(id);
    }

    /// Creates the certificate of node `id`, which was added to the members, without starting the node.
    pub(crate) fn plan_joined(&mut self, id: u64) {
        self.certify(id, &self.authority, id);
        self.joined.insert(id);
    }

    /// The members, as node `id` changes them while it leads.
    pub(crate) fn membership(&self, id: u64) -> Arc<Membership> {
        Arc::clone(&self.running[&id].internals.get().unwrap().0)
    }

    /// The applied state of node `id`.
    pub(crate) fn state(&self, id: u64) -> Arc<Applied> {
        Arc::clone(&self.running[&id].internals.get().unwrap().1.borrow())
    }

    pub(crate) fn start(&mut self, id: u64) {
        let own = self.folder_of(id);
        self.folders.insert(id, own);
        self.start_on(id, self.environment(id));
    }

    /// Starts node `id` with this environment.
    pub(crate) fn start_on(&mut self, id: u64, environment: Environment) {
        let (stop, stopped) = oneshot::channel();
        let config = self.config(id);
        let mut ended = JoinSet::new();
        let internals = Arc::new(OnceLock::new());
        let found = Arc::clone(&internals);
        ended.spawn(async move {
            let stop = async {
                // Dropping the cluster stops the node, too.
                let _dropped = stopped.await;
            };
            node::serve(config, environment, stop, move |serving| {
                if let Some(internals) = &serving.internals {
                    let membership = Arc::clone(&internals.membership);
                    found.set((membership, internals.applied.clone())).unwrap();
                }
            })
            .await
        });
        let running = Running {
            stop,
            ended,
            internals,
        };
        self.running.insert(id, running);
    }

    /// Stops node `id` and returns its result.
    pub(crate) async fn stop(&mut self, id: u64) -> Result<(), NodeError> {
        let Running {
            stop, mut ended, ..
        } = self.running.remove(&id).unwrap();
        // The node may have ended before; the result has the reason.
        let _ended = stop.send(());
        in_time(ended.join_next()).await.unwrap().unwrap()
    }

    /// Aborts the task of node `id`.
    pub(crate) fn abort(&mut self, id: u64) {
        self.running.remove(&id).unwrap().ended.abort_all();
    }

    /// Ends node `id` in such a way that the others notice nothing but its silence: it can neither transfer leadership
    /// nor give the third vote back.
    pub(crate) async fn lose(&mut self, id: u64) {
        let (address, folder) = (self.address(id), self.folder_of(id));
        let network = Arc::clone(&self.network);
        network.isolate(&address);
        folder.disconnect(true);
        // With a closed port, it no longer tries to hand anything over, and would only wait for calls of the others.
        let port_closed = async {
            until(async || !network.is_open(&address)).await;
            network.disconnect(&address);
        };
        let (stopped, ()) = tokio::join!(self.stop(id), port_closed);
        // Its last steps may fail.
        drop(stopped);
        folder.disconnect(false);
        network.reconnect(&address);
    }

    /// Waits until node `id` ends by itself, and returns its result.
    pub(crate) async fn ended(&mut self, id: u64) -> Result<(), NodeError> {
        let Running {
            stop, mut ended, ..
        } = self.running.remove(&id).unwrap();
        let result = in_time(ended.join_next()).await.unwrap().unwrap();
        drop(stop);
        result
    }

    /// Stops all nodes, which must succeed.
    pub(crate) async fn end(mut self) {
        let ids: Vec<u64> = self.running.keys().copied().collect();
        for id in ids {
            self.stop(id).await.unwrap();
        }
    }

    pub(crate) async fn until_ready(&mut self, id: u64) {
        let mut client = self.editor(id);
        let ended = &mut self.running.get_mut(&id).unwrap().ended;
        until(async || {
            if let Some(result) = ended.try_join_next() {
                panic!("node {id} ended: {result:?}");
            }
            let answer = client.readiness(v1::ReadinessRequest {}).await;
            answer.is_ok_and(|answer| answer.into_inner().ready)
        })
        .await;
    }
}

pub(crate) fn name(id: u64) -> String {
    format!("n{id}")
}

pub(crate) fn address(id: u64) -> String {
    format!("n{id}.test:50051")
}

/// The address for health checks and metrics of node `id`.
pub(crate) fn health_address(id: u64) -> String {
    format!("n{id}.test:8054")
}

/// Bounds of the pause between two polls, which is a tenth of the time waited so far. Many polls issue a certificate and
/// open a TLS connection, which takes CPU time from the nodes.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(5);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// Polls until the result is true; panics after the timeout.
pub(crate) async fn until(mut poll: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !in_time(poll()).await {
        let waited = begun.elapsed();
        assert!(waited < TIMEOUT, "not within {TIMEOUT:?}");
        tokio::time::sleep((waited / 10).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX)).await;
    }
}

/// The result of `future`; panics after the timeout.
pub(crate) async fn in_time<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, future).await.unwrap()
}

/// The content of a text file.
pub(crate) fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}
