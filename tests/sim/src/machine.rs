//! A simulated machine: a real node on its own runtime, whose time advances only in [`Machine::tick`].
//!
//! The disk, the state store and the hosts file outlive the node. When the node is killed or the power is cut,
//! everything in memory is dropped, and the next node finds what a real disk may have kept.

use crate::clock::SimClock;
use crate::files::SimFiles;
use crate::mount::Mount;
use crate::net::{Net, Site, address};
use crate::panics;
use crate::pki::Pki;
use crate::trace::{note, set_source};
use futures::FutureExt as _;
use hosts::{Revision, failover};
use identity::clock::Clock as _;
use identity::uri_name::ClusterId;
use membership::recovery::sole_member::{RenewalError, recover_directory, time_if_set};
use node::{NodeError, NodeInternals};
use node_config::Environment;
use node_config::config::{Config, InitialMember};
use node_config::data_dir::{SAVED_BASE, SAVED_HOSTS, saved_beside};
use openraft::ServerState;
use openraft::async_runtime::WatchReceiver as _;
use publish::hooks::{Facts, Running, Shell};
use raft_store::disk::memory::{InjectedError, MemoryDisk, Operation};
use raft_store::disk::{Disk as _, Work, read_to_end};
use raft_store::log_id::Vote;
use raft_store::record::FORMAT;
use raft_store::state::MemoryStates;
use raft_store::{Applied, MarkFiles};
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use test_support::SeededRng;
use third_vote::MemoryFolder;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time;

/// A machine, and the node on it if one runs.
pub(crate) struct Machine {
    pub(crate) id: Site,
    pub(crate) disk: MemoryDisk,
    pub(crate) states: MemoryStates,
    pub(crate) files: SimFiles,
    pub(crate) clock: SimClock,
    /// The folder of the third vote.
    pub(crate) mount: Mount,
    config: Config,
    net: Net,
    rng: SeededRng,
    running: Option<Process>,
    /// Number of node processes that have run on this machine.
    pub(crate) incarnations: u64,
    /// Neither a disk fault nor a power cut during a write was injected since the node started.
    disk_healthy: bool,
    /// The disk never failed; power cuts do not count.
    disk_never_failed: bool,
    /// How long the node has continued to run after a disk failure, in milliseconds.
    millis_after_failure: u64,
}

struct Process {
    runtime: Runtime,
    task: JoinHandle<Result<(), NodeError>>,
    stop: Option<oneshot::Sender<()>>,
    /// The node puts its internals here while it accepts calls.
    internals_slot: watch::Receiver<Option<NodeInternals>>,
    internals: Option<NodeInternals>,
    /// The log flushes late.
    flushes_late: bool,
    paused: bool,
    /// How long the process has been paused, in milliseconds.
    paused_millis: u64,
    suspended: bool,
}

/// Idle time after which an edit session expires.
pub(crate) const SESSION_IDLE: Duration = Duration::from_secs(3);

/// Time until a clock is settled, in place of an hour: more than twice as long as a fault leaves a clock wrong.
pub(crate) const SETTLING_MILLIS: u64 = 20_000;

/// How a node process is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Crash {
    /// SIGKILL: the disk keeps all writes, flushed or not.
    Killed,
    /// The machine loses power: writes that were not flushed may be lost.
    PowerCut,
}

impl Machine {
    /// Creates the machine of node `id` in a cluster of `nodes`, without a running node. The node takes a snapshot
    /// every `snapshot_after` log entries.
    ///
    /// # Errors
    /// The configuration is invalid.
    pub(crate) fn new(
        seed: u64,
        id: Site,
        nodes: Site,
        pki: &Pki,
        net: Net,
        snapshot_after: u64,
    ) -> Result<Self, Box<dyn Error>> {
        let text = pki.config(id, nodes);
        let mut config = Config::parse(&text, &pki.path(id, "config.toml"), |_| None)?;
        config.raft.snapshot_entries = snapshot_after;
        config.raft.snapshot_keep = snapshot_after / 5;
        config.raft.keep_log = Duration::from_millis(2 * snapshot_after);
        // Small limits that a run reaches, different on every node.
        config.retention.snapshots_max = usize::try_from(2 + id)?;
        config.retention.changes_max = usize::try_from(20 * (1 + id))?;
        config.session_idle = SESSION_IDLE;
        // The simulation does not use it.
        config.health = None;
        config.administrator_certificate = pki.root(id);
        Ok(Self {
            id,
            disk: MemoryDisk::new(),
            states: MemoryStates::new(),
            files: SimFiles::default(),
            clock: SimClock::new(seed, &format!("clock {id}")),
            mount: Mount::new(&MemoryFolder::new()),
            config,
            net,
            rng: SeededRng::new(seed, &format!("machine {id}")),
            running: None,
            incarnations: 0,
            disk_healthy: true,
            disk_never_failed: true,
            millis_after_failure: 0,
        })
    }

    /// Lets the node join the existing cluster, which knows it already.
    pub(crate) fn joining(mut self) -> Self {
        self.config.forms = false;
        self
    }

    /// Gives the node a site, and makes it a witness or not.
    pub(crate) fn placed(mut self, site: Option<failover::Site>, is_witness: bool) -> Self {
        (self.config.site, self.config.is_witness) = (site, is_witness);
        self
    }

    /// Gives the node limits of snapshots and history that a run exceeds only by age.
    pub(crate) fn with_default_retention(mut self) -> Self {
        self.config.retention = hosts::Retention::default();
        self
    }

    /// Gives the node the table `[leases]`.
    pub(crate) fn with_leases(mut self, leases: node_config::config::LeasesConfig) -> Self {
        self.config.leases = Some(leases);
        self
    }

    /// The site in the configuration of the node.
    pub(crate) const fn site(&self) -> Option<&failover::Site> {
        self.config.site.as_ref()
    }

    /// Makes the node a witness as a configuration file does: without the path of a hosts file. Only then does its status
    /// show a witness, and only then does it pass the leadership on.
    pub(crate) fn without_hosts_file(mut self) -> Self {
        self.config.is_witness = true;
        self.config.hosts_path = PathBuf::new();
        self
    }

    /// Whether the node writes no hosts file.
    pub(crate) const fn is_witness(&self) -> bool {
        self.config.is_witness
    }

    /// Gives the node a mount of `folder`, for a third vote.
    pub(crate) fn mounting(mut self, folder: &MemoryFolder) -> Self {
        self.mount = Mount::new(folder);
        self.config.vote_folder = Some("/nas".into());
        self
    }

    /// A machine at `site` with a copy of this one's disk, without a running node. If it `has_moved`, the node tells the
    /// others its address.
    pub(crate) fn copy(
        &self,
        seed: u64,
        site: Site,
        has_moved: bool,
        folder: Option<&MemoryFolder>,
    ) -> Self {
        let mut config = self.config.clone();
        config.listen = address(site);
        let own = config
            .initial
            .iter_mut()
            .find(|member| member.id == self.id);
        if let Some(own) = own.filter(|_| has_moved) {
            own.address = address(site);
        }
        let disk = self.disk.fork();
        disk.kill();
        Self {
            id: site,
            disk,
            states: self.states.fork(),
            files: SimFiles::default(),
            clock: SimClock::new(seed, "clock of the copy"),
            mount: Mount::new(folder.unwrap_or(&MemoryFolder::new())),
            config,
            net: self.net.clone(),
            rng: SeededRng::new(seed, "copy"),
            running: None,
            incarnations: 0,
            ..*self
        }
    }

    /// The files in which the node has saved its hosts.
    pub(crate) fn saved_files(&self) -> Vec<PathBuf> {
        let data = &self.config.data_dir;
        let names = self.disk.list(data).unwrap_or_default();
        let saved = names.iter().filter(|name| name.starts_with(SAVED_HOSTS));
        saved.map(|name| data.join(name)).collect()
    }

    /// The content of each of these files that has a base: first that of the base. A failed disk may have cost the base
    /// (ADR 88), which then counts as empty.
    pub(crate) fn saved_changes(&self) -> Vec<[String; 2]> {
        let read =
            |path: &Path| String::from_utf8(read_to_end(&self.disk, path, usize::MAX).ok()?).ok();
        let lost_base = (!self.disk_never_failed).then(String::new);
        let base_of = |file: &Path| read(&saved_beside(file, SAVED_BASE)).or(lost_base.clone());
        let files = self.saved_files().into_iter();
        files
            .filter_map(|file| Some([base_of(&file)?, read(&file)?]))
            .collect()
    }

    /// Whether the disk has the mark of a node that continues alone.
    pub(crate) fn has_mark(&self) -> io::Result<bool> {
        let mark = MarkFiles::of(&self.config.data_dir).mark;
        Ok(self.disk.len(&mark)?.is_some())
    }

    /// Runs a task in the process of the node, if one runs.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> Option<JoinHandle<T>> {
        Some(self.running.as_ref()?.runtime.spawn(task))
    }

    /// Starts a node on this machine.
    ///
    /// # Errors
    /// The runtime cannot be created.
    pub(crate) fn start(&mut self) -> io::Result<()> {
        set_source(&format!("n{}", self.id));
        note!("start");
        self.incarnations += 1;
        self.disk_healthy = true;
        self.millis_after_failure = 0;
        self.net.power_on(self.id);
        self.net.services.forget(self.id);
        self.net.receiver.forget(self.id);
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()?;
        let environment = Environment {
            network: Arc::new(self.net.interface(self.id)),
            clock: Arc::new(self.clock.clone()),
            settling_time: Duration::from_millis(SETTLING_MILLIS),
            files: Arc::new(self.files.clone()),
            shell: Arc::new(NoShell),
            reload: Arc::default(),
            store: self.store_environment(),
            vote_folders: Arc::new(self.mount.clone()),
            kernel_files: None,
            newest_format: FORMAT,
        };
        let (slot, internals_slot) = watch::channel(None);
        let (stop, stopped) = oneshot::channel::<()>();
        let stopped = stopped.map(drop);
        let serve = node::serve_observed(self.config.clone(), environment, stopped, slot);
        let task = runtime.spawn(serve);
        self.running = Some(Process {
            runtime,
            task,
            stop: Some(stop),
            internals_slot,
            internals: None,
            flushes_late: false,
            paused: false,
            paused_millis: 0,
            suspended: false,
        });
        Ok(())
    }

    fn store_environment(&self) -> raft_store::Environment {
        raft_store::Environment {
            disk: Arc::new(self.disk.clone()),
            states: Arc::new(self.states.clone()),
            work: Work::Inline,
        }
    }

    /// Runs the offline step of `cluster recover` while no node runs, and returns the revision of the recovery.
    ///
    /// # Errors
    /// The disk fails.
    pub(crate) fn recover(&self) -> Result<u64, RenewalError> {
        let own = InitialMember {
            id: self.id,
            name: self.config.name.clone(),
            address: address(self.id),
        };
        let (now, lineage) = (
            time_if_set(&self.clock),
            ClusterId::new(self.clock.now(), self.clock.seed()),
        );
        let (data_dir, cluster) = (&self.config.data_dir, self.config.cluster);
        recover_directory(
            &self.store_environment(),
            data_dir,
            cluster,
            own,
            now,
            lineage,
        )
        .map(Revision::get)
    }

    /// Advances the node by `millis`. Returns how the node exited, if it did.
    ///
    /// # Errors
    /// A task panicked, or the node continues to run after a disk failure.
    pub(crate) fn tick(&mut self, millis: u64) -> Result<Option<Exit>, String> {
        set_source(&format!("n{}", self.id));
        let Some(process) = &mut self.running else {
            return Ok(None);
        };
        if process.suspended {
            return Ok(None);
        }
        if process.paused {
            process.paused_millis += millis;
            return Ok(None);
        }
        let paused = std::mem::take(&mut process.paused_millis);
        let Process { runtime, task, .. } = process;
        let finished = runtime.block_on(async {
            if paused > 0 {
                // The clock advanced while the process was paused.
                time::advance(Duration::from_millis(paused)).await;
            }
            time::sleep(Duration::from_millis(millis)).await;
            task.is_finished().then_some(task)
        });
        panics::check()?;
        let Some(task) = finished else {
            if process.internals_slot.has_changed().unwrap_or(false) {
                // After a repair, the node starts again in the same process.
                self.incarnations += u64::from(process.internals.is_some());
                process
                    .internals
                    .clone_from(&process.internals_slot.borrow_and_update());
            }
            return self.check_stops_after_failure(millis).map(|()| None);
        };
        let exit = match process.runtime.block_on(task) {
            Ok(Ok(())) => Exit::Stopped,
            Ok(Err(error)) => Exit::Failed(error),
            Err(error) => return Err(error.to_string()),
        };
        note!("exit: {exit:?}");
        // The kernel still writes the data of a process that exits by itself.
        self.crash(Crash::Killed);
        Ok(Some(exit))
    }

    /// A node whose log cannot be written or flushed must exit (invariant 6 of ARCHITECTURE.md), within
    /// [`STOPS_WITHIN`]. [`may_fail`] has the exceptions.
    fn check_stops_after_failure(&mut self, millis: u64) -> Result<(), String> {
        let failed = self.disk.failed();
        let own = failed.iter().find(|path| !may_fail(path));
        if let Some(path) = own {
            self.millis_after_failure += millis;
            if self.millis_after_failure > STOPS_WITHIN {
                let path = path.display();
                return Err(format!("continues to run after a disk failure: {path}"));
            }
        }
        Ok(())
    }

    /// Kills the node. After a power cut, the random numbers decide which unflushed writes remain.
    pub(crate) fn crash(&mut self, how: Crash) {
        set_source(&format!("n{}", self.id));
        note!("{how:?}");
        if how == Crash::PowerCut {
            self.net.power_off(self.id);
        }
        // The old node may still write while it is dropped: the next one gets a copy of the disk.
        let (disk, states) = (self.disk.fork(), self.states.fork());
        match how {
            Crash::Killed => {
                disk.kill();
                self.files = self.files.after_crash(None);
            }
            Crash::PowerCut => {
                disk.crash(self.rng.draw());
                states.crash(self.rng.draw());
                self.files = self.files.after_crash(Some(&mut self.rng));
            }
        }
        (self.disk, self.states) = (disk, states);
        if let Some(mut process) = self.running.take() {
            process.internals = None;
        }
    }

    /// Requests a graceful shutdown.
    pub(crate) fn stop(&mut self) {
        if let Some(stop) = self
            .running
            .as_mut()
            .and_then(|process| process.stop.take())
        {
            note!("shutdown of n{} requested", self.id);
            // The node may have exited already.
            let _exited = stop.send(());
        }
    }

    /// Pauses or resumes the process, as SIGSTOP and SIGCONT do: its clocks continue.
    pub(crate) fn pause(&mut self, paused: bool) {
        if let Some(process) = &mut self.running {
            process.paused = paused;
        }
    }

    /// Suspends or resumes the whole machine, like a virtual machine during a migration: its monotonic clock stops, and
    /// only its wall clock continues.
    pub(crate) fn suspend(&mut self, suspended: bool) {
        if let Some(process) = &mut self.running {
            process.suspended = suspended;
        }
    }

    /// Delays all flushes of the log, or ends the delay.
    pub(crate) fn delay_flushes(&mut self, delayed: bool) {
        if let Some(process) = &mut self.running
            && let Some(internals) = &process.internals
        {
            internals.log.delay_flushes(delayed);
            process.flushes_late = delayed;
        }
    }

    /// Whether the log of the node may have entries that are not flushed.
    pub(crate) fn flushes_late(&self) -> bool {
        let process = self.running.as_ref();
        process.is_some_and(|process| process.flushes_late)
    }

    /// Whether no disk fault was injected since the node started.
    pub(crate) const fn has_healthy_disk(&self) -> bool {
        self.disk_healthy
    }

    /// Makes the `nth` next call of `operation` on the disk fail, counted from 0.
    pub(crate) fn fail_disk(&mut self, operation: Operation, nth: u64, error: InjectedError) {
        self.disk_healthy = false;
        self.disk_never_failed = false;
        self.disk.fail(operation, nth, error);
    }

    /// Cuts the power in the middle of a disk write, after `changes` more writes.
    pub(crate) fn cut_after(&mut self, changes: u64) {
        self.disk_healthy = false;
        self.disk.cut_after(changes);
    }

    /// Whether a node must be able to open the data directory. After a repair, an injected power cut may interrupt that.
    pub(crate) const fn must_open(&self) -> bool {
        self.disk_never_failed && self.disk_healthy
    }

    /// The vote that the node has stored.
    pub(crate) fn vote(&self) -> Option<Vote> {
        self.internals()?.log.state().vote
    }

    /// The last log index of the newest snapshot, from its file name.
    pub(crate) fn snapshot(&self) -> Option<u64> {
        let names = self.disk.list(&self.config.data_dir.join(SNAPSHOTS)).ok()?;
        let reached = names.iter().filter_map(|name| {
            let (reach, origin) = name.split_once('.')?;
            let (index, _term) = reach.split_once('-')?;
            let counts = matches!(origin, "built" | "received");
            counts.then(|| index.parse().ok())?
        });
        reached.max()
    }

    /// Number of renames on the disk. A new or a rejected snapshot is renamed, so an unchanged number means unchanged
    /// snapshots.
    pub(crate) fn renames(&self) -> u64 {
        self.disk.times(Operation::Rename)
    }

    /// Whether the node found a corrupt snapshot although the disk never failed.
    pub(crate) fn has_corrupt_snapshot(&self) -> bool {
        let names = self.disk.list(&self.config.data_dir.join(SNAPSHOTS));
        self.disk_never_failed
            && names.is_ok_and(|names| names.iter().any(|name| name.ends_with(".bad")))
    }

    /// Whether the power cut of [`Self::cut_after`] has happened.
    pub(crate) fn has_no_power(&self) -> bool {
        self.disk.list(Path::new("/")).is_err()
    }

    /// Whether a node runs.
    pub(crate) fn is_up(&self) -> bool {
        self.running.is_some()
    }

    /// Whether the node considers itself the leader.
    pub(crate) fn leads(&self) -> bool {
        let internals = self.internals();
        internals.is_some_and(|internals| {
            let metrics = internals.raft.metrics();
            metrics.borrow_watched().state == ServerState::Leader
        })
    }

    /// Whether the node holds the third vote of its cluster.
    pub(crate) fn holds_third_vote(&self) -> bool {
        let internals = self.internals();
        internals.is_some_and(|internals| internals.third_vote.is_held())
    }

    /// The internals of the node, once it accepts calls.
    pub(crate) fn internals(&self) -> Option<&NodeInternals> {
        self.running.as_ref()?.internals.as_ref()
    }
}

/// The newest applied state of any node.
pub(crate) fn newest_state(machines: &[Machine]) -> Option<Arc<Applied>> {
    let internals = machines.iter().filter_map(Machine::internals);
    let applied = internals.map(|internals| Arc::clone(&internals.applied.borrow()));
    applied.max_by_key(|applied| applied.index())
}

/// The directory of the snapshots, in the data directory.
const SNAPSHOTS: &str = "raft/snapshots";

/// Longest time from a disk failure to the exit of the node, in milliseconds; covers the timeouts of calls and of the
/// shutdown.
const STOPS_WITHIN: u64 = 10_000;

/// Whether a node continues after a failure of this file. It tries again to receive a snapshot, to write a mark into `raft`,
/// and to save its hosts. The file of the reached targets causes only a warning.
fn may_fail(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    let prefixes = ["incoming-", "ALONE", "saved-", "REACHED"];
    name.is_some_and(|name| {
        name == "raft" || prefixes.iter().any(|prefix| name.starts_with(prefix))
    })
}

/// How a node exited by itself.
#[derive(Debug)]
pub(crate) enum Exit {
    /// Graceful shutdown.
    Stopped,
    /// It failed.
    Failed(NodeError),
}

/// Hooks are not simulated.
#[derive(Debug)]
struct NoShell;

impl Shell for NoShell {
    fn start(&self, command: &str, _facts: &Facts) -> io::Result<Box<dyn Running>> {
        Err(io::Error::other(format!(
            "the simulation cannot run {command}"
        )))
    }
}
