//! One run: a cluster, clients and faults until 48 s have passed, then recovery without faults, which must succeed.

mod alarms;
mod checks;
mod clocks;
mod failover;
mod leases;
mod members;
mod mistakes;
mod pair;
mod recovery;
mod report;
mod rotation;
mod stale_leader;
mod updates;

use crate::client::{self, Client, Follower, Shared, Watcher};
use crate::faults::Faults;
use crate::invariants::{self, Invariant, LineagesStayApart, VerdictsHaveAMajority};
use crate::machine::{Exit, Machine};
use crate::nas::{Nas, pair_with_file};
use crate::net::{Net, Site};
use crate::observe::Observer;
use crate::pki::Pki;
use crate::trace::{self, note, set_source};
use crate::{clock, entropy, panics};
use failover::database::Layout;
use hosts::RenderOptions;
use hosts_formats::render::render;
use members::Members;
use node::{NodeError, NodeInternals};
use node_config::data_dir::FormationError;
use report::{Report, count_responses};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::error::Error;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use test_support::SeededRng;
use tokio::runtime::{Builder, Runtime};
use tokio::task::{JoinHandle, LocalSet};
use tokio::time;
use updates::Updates;

/// Time limit for a new cluster of two nodes to get its third vote, in milliseconds.
const THIRD_VOTE_MAX: u64 = 25_000;
/// When the faults end, in milliseconds.
const FAULTS_END: u64 = 48_000;
/// Minimum length of a run, in milliseconds.
const RUN_MIN: u64 = 60_000;
/// Time limit for a write through every node after the end of the faults. It covers elections, the detection of dead
/// connections and the start of a node.
const RECOVERY_MAX: Duration = Duration::from_secs(20);
/// Time limit for equal states and files after that, in milliseconds.
const CONVERGENCE_MAX: u64 = 5000;
/// Time limit for the promotion of learners, in milliseconds. Each must keep up for 10 s.
const PROMOTION_MAX: u64 = 40_000;
/// Time limit for a node that holds the third vote to give it back, in milliseconds.
const RETURN_MAX: u64 = 20_000;
/// Number of clients that make changes, numbered from 0. The client with the next number checks the recovery.
const CLIENTS: u32 = 4;
const WATCHER: u32 = CLIENTS + 1;
const FOLLOWER: u32 = CLIENTS + 2;

/// What happens to the cluster besides the faults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Clients,
    /// It has failover names instead of clients.
    Failover,
    /// It replaces its authority, and loses its majority.
    Recovery,
    /// All its clocks jump and return.
    Clocks,
    /// Its faults last, and it sends alarms.
    Alarms,
    /// It has no random faults, and a leader that does not know of its successor.
    StaleLeader,
    /// It has no random faults, and two sites whose link is cut. The seed chooses the [`Layout`].
    TwoSites,
    /// It has two nodes without a third vote, which continue alone after confirmations.
    Pair,
}

/// Runs `seed` with its certificates in `directory`. With `two_boxes`, the cluster has two nodes and a third vote.
///
/// # Errors
/// The cluster cannot be set up.
pub(crate) fn run(
    seed: u64,
    two_boxes: bool,
    mode: Mode,
    directory: TempDir,
) -> Result<Report, Box<dyn Error>> {
    let mut run = Run::new(seed, two_boxes, mode, directory)?;
    let outcome = match mode {
        Mode::Clients => run.run(),
        Mode::Failover => run.run_failover(),
        Mode::Recovery => run.run_recovery(),
        Mode::Clocks => run.run_clocks(),
        Mode::Alarms => run.run_alarms(),
        Mode::StaleLeader => run.run_stale_leader(),
        Mode::TwoSites => match Layout::of(seed) {
            Some(layout) => run.run_database(layout),
            None => run.run_two_sites(),
        },
        Mode::Pair => run.run_pair(),
    };
    let mut report = Report {
        nodes: run.machines.len() as u64,
        millis: run.now,
        faults: std::mem::take(&mut run.faults.counts),
        operations: count_responses(&run.shared.history.borrow()),
        committed: run.committed.log.last().unwrap_or(0),
        recovered: run.recovered,
        violation: outcome.err(),
    };
    let verdicts = run.verdicts.map(|checked| ("verdicts", checked.count));
    report.operations.extend(verdicts);
    let updates = (mode == Mode::Clients).then(|| ("updates", run.updates.acknowledged()));
    report.operations.extend(updates);
    report.operations.extend(run.net.receiver.counts());
    if let Some(violation) = &mut report.violation {
        set_source("run");
        note!("VIOLATION {violation}");
        violation.insert_str(0, &format!("at {} ms: ", run.now));
    }
    Ok(report)
}

struct Run {
    now: u64,
    /// The length of a step, in milliseconds.
    tick: u64,
    seed: u64,
    net: Net,
    pki: Pki,
    machines: Vec<Machine>,
    observers: Vec<Observer>,
    /// Number of log entries between two snapshots of a node.
    snapshot_after: u64,
    faults: Faults,
    /// The server with the third vote, if the cluster began with two nodes.
    nas: Option<Nas>,
    members: Members,
    updates: Updates,
    shared: Shared,
    /// The runtime of all clients.
    client_runtime: ClientRuntime,
    invariants: Vec<Box<dyn Invariant>>,
    committed: invariants::CommittedStays,
    /// Only in a run with failover names.
    verdicts: Option<VerdictsHaveAMajority>,
    /// Only in a run with a recovery.
    lineages: Option<LineagesStayApart>,
    /// The nodes that have stopped because another one was recovered.
    fenced: BTreeSet<Site>,
    recovered: u64,
    /// Two nodes have continued alone, so the invariants no longer hold.
    is_split: bool,
}

struct ClientRuntime {
    runtime: Runtime,
    set: LocalSet,
}

impl Run {
    fn new(
        seed: u64,
        two_boxes: bool,
        mode: Mode,
        directory: TempDir,
    ) -> Result<Self, Box<dyn Error>> {
        let (failover, recovery) = (mode == Mode::Failover, mode == Mode::Recovery);
        let mut rng = SeededRng::new(seed, "run");
        let nodes = if rng.percent(20) && !matches!(mode, Mode::Alarms | Mode::TwoSites) {
            5
        } else {
            3
        };
        let nodes = if two_boxes || mode == Mode::Pair {
            2
        } else if mode == Mode::TwoSites && Layout::of(seed) == Some(Layout::FiveVoters) {
            5
        } else {
            nodes
        };
        let mut nas = two_boxes.then(|| Nas::new(seed));
        let snapshot_after = rng.pick(&[10, 30, 100, 400]);
        let net = Net::new(seed);
        let pki = Pki::new(seed, nodes, recovery, directory)?;
        set_source("run");
        note!("seed {seed}: {nodes} nodes, a snapshot every {snapshot_after} entries");
        let machines = (1..=nodes).map(|id| {
            let machine = Machine::new(seed, id, nodes, &pki, net.clone(), snapshot_after)?;
            let machine = match failover {
                true => failover::placed(machine, seed, &net).with_leases(leases::config()?),
                false if mode == Mode::Clocks => machine.with_default_retention(),
                false if mode == Mode::TwoSites => match Layout::of(seed) {
                    Some(_) => failover::database::placed(machine),
                    None => failover::two_sites::placed(machine),
                },
                false => machine,
            };
            Ok::<_, Box<dyn Error>>(with_folder(machine, nas.as_ref()))
        });
        let machines = machines.collect::<Result<Vec<_>, _>>()?;
        let clients = (0..CLIENTS).chain([WATCHER, FOLLOWER]);
        let clients = clients.map(client::site).collect();
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()?;
        let has_clients = matches!(
            mode,
            Mode::Clients | Mode::Recovery | Mode::StaleLeader | Mode::Pair
        );
        let (invariants, committed) = invariants::all(!has_clients);
        let mut faults = Faults::new(seed, net.clone(), nodes, clients);
        if let Some(nas) = &mut nas {
            faults = faults.with_pauses(nas.pause_of_others());
        }
        if recovery {
            faults = faults.with_pauses(recovery::PAUSE_MAX);
        }
        Ok(Self {
            now: 0,
            tick: 1,
            seed,
            faults,
            nas,
            members: Members::new(seed, nodes),
            updates: Updates::new(seed),
            snapshot_after,
            net,
            pki,
            observers: machines.iter().map(|_| Observer::default()).collect(),
            machines,
            shared: Shared::default(),
            client_runtime: ClientRuntime {
                runtime,
                set: LocalSet::new(),
            },
            invariants,
            committed,
            verdicts: (failover || mode == Mode::TwoSites).then(Default::default),
            lineages: recovery.then(Default::default),
            fenced: BTreeSet::new(),
            recovered: 0,
            is_split: false,
        })
    }

    fn run(&mut self) -> Result<(), String> {
        self.faults.reset_clocks(self.seed, &self.machines);
        for machine in &mut self.machines {
            machine.start().map_err(|error| error.to_string())?;
        }
        let mut clients = Vec::new();
        for number in 0..CLIENTS {
            clients.push(self.spawn(self.client(number)?.run()));
        }
        let shown_set = Rc::default();
        let watcher = self.spawn(self.watcher(&shown_set)?.run());
        let followed_to = Rc::default();
        let follower = self.spawn(self.follower(&followed_to)?.run());
        if self.nas.is_some() {
            self.until("the third vote is added", THIRD_VOTE_MAX, |run| {
                pair_with_file(&run.machines).is_some()
            })?;
        }
        self.members.begin(self.now);
        while self.now < FAULTS_END {
            self.step_with_faults()?;
            self.send_updates();
        }
        self.heal()?;
        let mut healed_at = self.now;
        self.shared.stopping.set(true);
        self.until("the clients finish", 40_000, |run| {
            clients.iter().all(JoinHandle::is_finished) && run.updates.are_answered()
        })?;
        self.send_updates();
        let finished_at = self.now;
        self.settle_members()?;
        healed_at += self.now - finished_at;
        let check = self.client(CLIENTS)?.check_recovery(RECOVERY_MAX);
        let check = self.spawn(check);
        self.until("writes and reads through every node", 40_000, |_| {
            check.is_finished()
        })?;
        let outcome = self.client_runtime.runtime.block_on(check);
        outcome.map_err(|error| error.to_string())??;
        self.recovered = self.now - healed_at;
        self.until(
            "equal states and files on all nodes",
            CONVERGENCE_MAX,
            Self::are_equal,
        )?;
        self.until(
            "the watcher has the newest host set",
            CONVERGENCE_MAX,
            |run| {
                run.enabled_digest()
                    .is_some_and(|name| name == *shown_set.borrow())
            },
        )?;
        watcher.abort();
        self.until(
            "the change stream has every change",
            CONVERGENCE_MAX,
            |run| {
                followed_to
                    .get()
                    .is_some_and(|followed_to| followed_to >= run.revision())
            },
        )?;
        follower.abort();
        self.until(
            "reliable learners get a vote",
            PROMOTION_MAX,
            Self::has_promoted_learners,
        )?;
        // The node that does not hold it could not continue alone.
        self.until("no node holds the third vote", RETURN_MAX, |run| {
            !run.machines.iter().any(Machine::holds_third_vote)
        })?;
        self.run_copy()?;
        while self.now < RUN_MIN {
            self.step()?;
        }
        // A learner that gets its vote now adds an entry without a request, which not all nodes may have applied yet.
        self.until(
            "nodes without requests stay equal",
            CONVERGENCE_MAX,
            Self::are_equal,
        )?;
        self.restore_folder()?;
        self.check_history()
    }

    /// Makes a step, and starts and ends the faults that are due.
    fn step_with_faults(&mut self) -> Result<(), String> {
        self.step()?;
        let advanced = self.faults.advance(self.now, &mut self.machines);
        advanced.map_err(|error| error.to_string())?;
        if let Some(nas) = &mut self.nas {
            nas.advance(self.now, &mut self.machines, &mut self.faults);
        }
        Ok(())
    }

    /// Ends all faults.
    fn heal(&mut self) -> Result<(), String> {
        let healed = self.faults.heal(self.now, &mut self.machines);
        healed.map_err(|error| error.to_string())?;
        if let Some(nas) = &mut self.nas {
            nas.heal(&mut self.machines, &self.faults);
        }
        Ok(())
    }

    /// Advances everything by one step and runs the checks.
    fn step(&mut self) -> Result<(), String> {
        self.now += self.tick;
        let now = self.now;
        entropy::set_time(now * 1_000_000);
        clock::set_time(now);
        trace::set_time(now);
        self.net.advance(now);
        let tick = Duration::from_millis(self.tick);
        for machine in &mut self.machines {
            let node = machine.id;
            match machine.tick(self.tick) {
                Ok(None) => {}
                Ok(Some(Exit::Failed(NodeError::Formation(FormationError::Removed {
                    ..
                }))))
                    if self.members.leaving.contains(&node)
                        || self.members.uncertain == Some(node) =>
                {
                    self.shared.forget_node(node);
                }
                Ok(Some(Exit::Failed(NodeError::Formation(
                    FormationError::Removed { .. }
                    | FormationError::Revoked { .. }
                    | FormationError::Superseded { .. },
                )))) if self
                    .lineages
                    .as_ref()
                    .is_some_and(|all| all.is_former(node)) =>
                {
                    self.fenced.insert(node);
                    *self.faults.counts.entry("node_fenced").or_default() += 1;
                }
                // An injected disk fault may prevent a start, but must not damage the data directory.
                Ok(Some(Exit::Failed(error @ NodeError::Store { .. })))
                    if machine.must_open() || error.requires_intervention() =>
                {
                    return Err(format!("n{node} cannot open its data directory: {error:?}"));
                }
                Ok(Some(Exit::Failed(error))) if error.requires_intervention() => {
                    return Err(format!("n{node} requires intervention: {error:?}"));
                }
                // With a clock that is years ahead, no certificate is valid if no other node tells the time.
                Ok(Some(Exit::Failed(NodeError::Tls(error)))) if error.is_expiry_or_clock() => {
                    self.faults.schedule_restart(now, node);
                }
                Ok(Some(Exit::Failed(error))) if machine.has_healthy_disk() => {
                    return Err(format!(
                        "n{node} exited although its disk has no fault: {error:?}"
                    ));
                }
                Ok(Some(_)) => self.faults.schedule_restart(now, node),
                Err(why) => return Err(format!("n{node} {why}")),
            }
        }
        // Nodes that exit are also restarted after the faults have ended.
        let started = self.faults.start_due_nodes(now, &mut self.machines);
        started.map_err(|error| error.to_string())?;
        let changed = self.change_members();
        changed.map_err(|error| error.to_string())?;
        set_source("clients");
        let ClientRuntime { runtime, set } = &self.client_runtime;
        set.block_on(runtime, async { time::sleep(tick).await });
        panics::check().map_err(|panic| format!("a client failed: {panic}"))?;
        match self.is_split {
            true => Ok(()),
            false => self.check_step(),
        }
    }

    fn client(&self, number: u32) -> Result<Client, String> {
        let Self { seed, net, pki, .. } = self;
        let nodes = self.machines.len() as u64;
        // A lazy channel must be created on a runtime.
        let _runtime = self.client_runtime.runtime.enter();
        let client = Client::new(*seed, number, nodes, net, pki, self.shared.clone());
        client.map_err(|error| error.to_string())
    }

    fn watcher(&self, shown_set: &Rc<RefCell<String>>) -> Result<Watcher, String> {
        let Self { seed, net, pki, .. } = self;
        let nodes = self.machines.len() as u64;
        let _runtime = self.client_runtime.runtime.enter();
        let (shared, shown_set) = (self.shared.clone(), Rc::clone(shown_set));
        let watcher = Watcher::new(*seed, WATCHER, nodes, net, pki, shared, shown_set);
        watcher.map_err(|error| error.to_string())
    }

    fn follower(&self, followed_to: &Rc<Cell<Option<u64>>>) -> Result<Follower, String> {
        let Self { seed, net, pki, .. } = self;
        let nodes = self.machines.len() as u64;
        let _runtime = self.client_runtime.runtime.enter();
        let (shared, followed_to) = (self.shared.clone(), Rc::clone(followed_to));
        let follower = Follower::new(*seed, FOLLOWER, nodes, net, pki, shared, followed_to);
        follower.map_err(|error| error.to_string())
    }

    /// The internals of the first member.
    fn first(&self) -> Option<&NodeInternals> {
        self.member_machines().into_iter().next()?.internals()
    }

    /// The revision of the first member.
    fn revision(&self) -> u64 {
        let internals = self.first();
        internals.map_or(u64::MAX, |internals| {
            internals.applied.borrow().projection.revision().get()
        })
    }

    /// The digest of the enabled hosts on the first member.
    fn enabled_digest(&self) -> Option<String> {
        let internals = self.first()?;
        let applied = internals.applied.borrow();
        Some(applied.projection.enabled_digest().to_string())
    }

    fn spawn<T: 'static>(&self, task: impl Future<Output = T> + 'static) -> JoinHandle<T> {
        let _runtime = self.client_runtime.runtime.enter();
        self.client_runtime.set.spawn_local(task)
    }

    /// Advances the run until `done`, for at most `millis` milliseconds.
    fn until(
        &mut self,
        what: &str,
        millis: u64,
        done: impl Fn(&Self) -> bool,
    ) -> Result<(), String> {
        let end = self.now + millis;
        while !done(self) {
            if self.now >= end {
                return Err(format!("liveness: no result within {millis} ms: {what}"));
            }
            self.step()?;
        }
        Ok(())
    }

    /// Whether all members run with the same state, and with hosts files that match it.
    fn are_equal(&self) -> bool {
        let first = self.first();
        let Some(first) = first.map(|internals| Arc::clone(&internals.applied.borrow())) else {
            return false;
        };
        let members = self.member_machines();
        let equal_states = members.iter().all(|machine| {
            machine.internals().is_some_and(|internals| {
                let (applied, published) =
                    (internals.applied.borrow(), internals.published.borrow());
                applied.index() == first.index()
                    && applied.digest() == first.digest()
                    && published.revision == applied.projection.revision()
            })
        });
        if !equal_states {
            return false;
        }
        let options = RenderOptions {
            comments: false,
            cluster: Some(self.pki.cluster.as_u128()),
        };
        // Compares the real files, not what the nodes report.
        let mut writers = members.iter().filter(|machine| !machine.is_witness());
        writers.all(|machine| {
            let file = render(&first.projection.visible(machine.site()), &options);
            machine.files.live().is_some_and(|live| *live == *file)
        })
    }
}

/// Gives a machine the folder of the third vote, if the cluster has one.
fn with_folder(machine: Machine, nas: Option<&Nas>) -> Machine {
    match nas {
        Some(nas) => machine.mounting(&nas.folder),
        None => machine,
    }
}

fn violation_of(invariant: &str, why: &str) -> String {
    format!("{invariant}: {why}")
}
