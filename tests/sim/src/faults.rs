//! Injects faults: kinds, times and durations come from the seed.
//!
//! Faults overlap. Each ends after a random time, and all of them when the run heals.

mod kind;

use crate::files::FileFault;
use crate::machine::{Crash, Machine};
use crate::net::{Link, Net, Site};
use crate::trace::{note, set_source};
use kind::{KINDS, Kind};
use raft_store::disk::memory::{InjectedError, Operation};
use raft_store::log_id::Vote;
use std::collections::BTreeMap;
use std::io;
use test_support::SeededRng;

/// Injects faults and ends them.
pub(crate) struct Faults {
    rng: SeededRng,
    net: Net,
    nodes: Site,
    clients: Vec<Site>,
    /// When the next fault starts, in milliseconds.
    next: u64,
    /// Longest time between two faults, in milliseconds.
    pause_max: u64,
    /// The node whose links to all others stay cut until the end of the faults.
    lost: Option<Site>,
    /// Pending ends of faults and starts of nodes, with their times in milliseconds.
    undo: Vec<(u64, Undo)>,
    /// If set, the next node whose vote changes loses its power immediately. Holds the votes so far.
    at_vote: Option<BTreeMap<Site, Option<Vote>>>,
    /// If set, the next node with a newer snapshot loses its power immediately. Holds the last index of each snapshot
    /// so far.
    at_snapshot: Option<BTreeMap<Site, Option<u64>>>,
    /// Number of injected faults of each kind.
    pub(crate) counts: BTreeMap<&'static str, u64>,
}

enum Undo {
    /// Restores these links.
    Links(Vec<(Site, Site)>),
    Start(Site),
    /// Cuts the power, unless it was already cut during a write.
    Cut(Site),
    Resume(Site),
    Wake(Site),
    Crash(Site, Crash),
    Clock(Site),
    Files(Site),
}

impl Faults {
    pub(crate) fn new(seed: u64, net: Net, nodes: Site, clients: Vec<Site>) -> Self {
        Self {
            rng: SeededRng::new(seed, "faults"),
            net,
            nodes,
            clients,
            next: 2500,
            pause_max: 5000,
            lost: None,
            undo: Vec::new(),
            at_vote: None,
            at_snapshot: None,
            counts: BTreeMap::new(),
        }
    }

    /// Sets the longest time between two faults, in milliseconds.
    pub(crate) fn with_pauses(mut self, pause_max: u64) -> Self {
        self.pause_max = pause_max;
        self
    }

    /// Starts no fault before `until`.
    pub(crate) fn rest(&mut self, until: u64) {
        self.next = self.next.max(until);
    }

    /// Cuts all links between `node` and the other nodes until the end of the faults. Clients still reach it.
    pub(crate) fn lose(&mut self, node: Site) {
        for (from, to) in both_ways(&self.links_of(node, false)) {
            self.net.set_link(from, to, CUT);
        }
        self.lost = Some(node);
    }

    /// Lets some clusters start on machines without clock batteries: all clocks show 1970, and are set one by one.
    pub(crate) fn reset_clocks(&mut self, seed: u64, machines: &[Machine]) {
        let mut rng = SeededRng::new(seed, "unset clocks");
        if !rng.percent(20) {
            return;
        }
        set_source("faults");
        note!("no clock is set");
        *self.counts.entry("unset_clocks").or_default() += 1;
        for machine in machines {
            machine.clock.reset();
            let set_at = rng.within(0, 20_000);
            self.undo.push((set_at, Undo::Clock(machine.id)));
        }
    }

    /// Starts and ends the faults that are due at `now`.
    ///
    /// # Errors
    /// A node cannot be started.
    pub(crate) fn advance(&mut self, now: u64, machines: &mut [Machine]) -> io::Result<()> {
        set_source("faults");
        for machine in machines.iter_mut() {
            if !machine.has_healthy_disk() && machine.is_up() && machine.has_no_power() {
                self.cut_power(now, machine);
            }
        }
        if let Some(votes) = &self.at_vote {
            let voted = machines.iter_mut().find(|machine| {
                let now = machine.vote();
                now.is_some() && votes.get(&machine.id).is_some_and(|before| *before != now)
            });
            if let Some(machine) = voted {
                self.at_vote = None;
                self.cut_power(now, machine);
            }
        }
        if let Some(snapshots) = &self.at_snapshot {
            let reached = machines.iter_mut().find(|machine| {
                let now = machine.snapshot();
                let before = snapshots.get(&machine.id);
                machine.is_up() && before.is_some_and(|before| *before < now)
            });
            if let Some(machine) = reached {
                self.at_snapshot = None;
                self.cut_power(now, machine);
            }
        }
        let (due, later) = std::mem::take(&mut self.undo)
            .into_iter()
            .partition(|(when, _)| *when <= now);
        self.undo = later;
        let due: Vec<(u64, Undo)> = due;
        for (_, undo) in due {
            self.undo(now, undo, machines)?;
        }
        if now >= self.next {
            self.next = now + self.rng.within(300, self.pause_max);
            self.inject(now, machines);
        }
        Ok(())
    }

    /// Ends all faults and starts all nodes that are down.
    ///
    /// # Errors
    /// A node cannot be started.
    pub(crate) fn heal(&mut self, now: u64, machines: &mut [Machine]) -> io::Result<()> {
        set_source("faults");
        note!("heal");
        (self.at_vote, self.at_snapshot, self.lost) = (None, None, None);
        for (_, undo) in std::mem::take(&mut self.undo) {
            if !matches!(undo, Undo::Crash(..)) {
                self.undo(now, undo, machines)?;
            }
        }
        // The first loop may have cut the power of more nodes.
        for (_, undo) in std::mem::take(&mut self.undo) {
            self.undo(now, undo, machines)?;
        }
        let sites: Vec<Site> = (1..=self.nodes).chain(self.clients.clone()).collect();
        for from in &sites {
            for to in sites.iter().filter(|to| *to != from) {
                if self.net.link(*from, *to) != Link::default() {
                    self.net.set_link(*from, *to, Link::default());
                }
            }
        }
        Ok(())
    }

    /// Includes a new node, whose id follows those of the others.
    pub(crate) fn add_node(&mut self) {
        self.nodes += 1;
        if let Some(lost) = self.lost {
            self.lose(lost);
        }
    }

    /// Sets the state of a link, unless one of its ends is [lost](Self::lose).
    pub(crate) fn set_link(&self, from: Site, to: Site, link: Link) {
        let is_between_nodes = from <= self.nodes && to <= self.nodes;
        let is_lost = self.lost.is_some_and(|lost| lost == from || lost == to);
        if !(is_between_nodes && is_lost) {
            self.net.set_link(from, to, link);
        }
    }

    /// Schedules the restart of a node that exited, as a service manager does.
    pub(crate) fn schedule_restart(&mut self, now: u64, node: Site) {
        let when = now + self.rng.within(200, 2500);
        self.undo.push((when, Undo::Start(node)));
    }

    /// Starts the nodes whose restart is due.
    ///
    /// # Errors
    /// A node cannot be started.
    pub(crate) fn start_due_nodes(&mut self, now: u64, machines: &mut [Machine]) -> io::Result<()> {
        let (due, later) = std::mem::take(&mut self.undo)
            .into_iter()
            .partition(|(when, undo)| *when <= now && matches!(undo, Undo::Start(_)));
        self.undo = later;
        let due: Vec<(u64, Undo)> = due;
        for (_, undo) in due {
            self.undo(now, undo, machines)?;
        }
        Ok(())
    }

    fn undo(&mut self, now: u64, undo: Undo, machines: &mut [Machine]) -> io::Result<()> {
        match undo {
            Undo::Links(links) => {
                set_source("faults");
                note!("links {links:?} restored");
                for (from, to) in links {
                    self.set_link(from, to, Link::default());
                }
            }
            Undo::Start(node) => {
                let machine = machine_of(machines, node);
                if !machine.is_up() {
                    machine.start()?;
                }
            }
            Undo::Cut(node) => {
                let machine = machine_of(machines, node);
                if machine.is_up() && !machine.has_healthy_disk() {
                    self.cut_power(now, machine);
                }
            }
            Undo::Resume(node) => {
                note!("n{node} resumed");
                machine_of(machines, node).pause(false);
            }
            Undo::Wake(node) => {
                note!("n{node} woken");
                machine_of(machines, node).suspend(false);
            }
            Undo::Crash(node, how) => self.crash(now, machines, &[node], how),
            Undo::Clock(node) => machine_of(machines, node).clock.set_offset(0),
            Undo::Files(node) => machine_of(machines, node).files.heal(),
        }
        Ok(())
    }

    fn cut_power(&mut self, now: u64, machine: &mut Machine) {
        machine.crash(Crash::PowerCut);
        self.schedule_restart(now, machine.id);
    }

    fn undo_later(&mut self, now: u64, undo: Undo) {
        let is_short = self.rng.percent(50);
        let millis_max = if is_short { 1500 } else { 9000 };
        let until = now + self.rng.within(50, millis_max);
        self.undo.push((until, undo));
    }

    fn inject(&mut self, now: u64, machines: &mut [Machine]) {
        let Some(node) = self.victim(machines) else {
            self.next = now + 100; // all nodes are down
            return;
        };
        let kind = KINDS[usize::try_from(self.rng.within(0, KINDS.len() as u64)).unwrap_or(0)];
        set_source("faults");
        note!("{kind:?} n{node}");
        *self.counts.entry(kind.name()).or_default() += 1;
        match kind {
            Kind::Kill => self.crash(now, machines, &[node], Crash::Killed),
            Kind::PowerCut => self.crash(now, machines, &[node], Crash::PowerCut),
            Kind::PowerCutOfSeveral => {
                let some_nodes = self.some_nodes();
                self.crash(now, machines, &some_nodes, Crash::PowerCut);
            }
            Kind::PowerCutOfAll => {
                let all: Vec<Site> = (1..=self.nodes).collect();
                self.crash(now, machines, &all, Crash::PowerCut);
            }
            Kind::PowerCutDuringWrite => {
                let changes = self.rng.within(0, 25);
                machine_of(machines, node).cut_after(changes);
                self.undo.push((now + 3000, Undo::Cut(node)));
            }
            Kind::PowerCutAtVote => {
                // Without a leader, an election follows soon.
                self.crash(now, machines, &[node], Crash::Killed);
                let others = machines.iter().filter(|machine| machine.is_up());
                let votes = others.map(|machine| (machine.id, machine.vote()));
                self.at_vote = Some(votes.collect());
            }
            Kind::PowerCutAtSnapshot => {
                // The killed node may need a snapshot after its restart.
                self.crash(now, machines, &[node], Crash::Killed);
                let all = machines.iter();
                let snapshots = all.map(|machine| (machine.id, machine.snapshot()));
                self.at_snapshot = Some(snapshots.collect());
            }
            Kind::DiskFails => {
                let operation = self.rng.pick(&[
                    Operation::Append,
                    Operation::Append,
                    Operation::Sync,
                    Operation::Sync,
                    Operation::Create,
                    Operation::Rename,
                    Operation::SyncDir,
                    Operation::Remove,
                ]);
                let error = self.rng.pick(&[
                    InjectedError::Io,
                    InjectedError::NoSpace,
                    InjectedError::Short,
                ]);
                let nth = self.rng.within(0, 20);
                note!("{operation:?} +{nth} {error:?}");
                machine_of(machines, node).fail_disk(operation, nth, error);
            }
            Kind::FileFails => {
                for _ in 0..self.rng.within(1, 4) {
                    let fault = self.rng.pick(&[
                        FileFault::Write,
                        FileFault::Rename,
                        FileFault::NotFlushed,
                    ]);
                    machine_of(machines, node).files.fail(fault);
                }
                self.undo_later(now, Undo::Files(node));
            }
            Kind::Stop => {
                machine_of(machines, node).stop();
            }
            Kind::Pause => {
                machine_of(machines, node).pause(true);
                self.undo_later(now, Undo::Resume(node));
            }
            Kind::PauseOfSeveral => {
                for node in self.some_nodes() {
                    machine_of(machines, node).pause(true);
                    self.undo_later(now, Undo::Resume(node));
                }
            }
            Kind::Suspend => {
                machine_of(machines, node).suspend(true);
                self.undo_later(now, Undo::Wake(node));
            }
            Kind::Migration => {
                // Clients reach the node as soon as it wakes, its peers only later: it may still consider itself the
                // leader.
                let node = leader(machines).unwrap_or(node);
                machine_of(machines, node).suspend(true);
                let awake = now + self.rng.within(900, 4000);
                self.undo.push((awake, Undo::Wake(node)));
                let links = both_ways(&self.links_of(node, false));
                let reconnected = awake + self.rng.within(50, 3000);
                self.cut_until(reconnected, links);
            }
            Kind::LeaderIsolated => {
                // The cut is long enough for the election of another leader. The old one may crash before or after it
                // reaches its peers again.
                let node = leader(machines).unwrap_or(node);
                let links = both_ways(&self.links_of(node, false));
                let reconnected = now + self.rng.within(900, 5000);
                self.cut_until(reconnected, links);
                if self.rng.percent(60) {
                    let how = self.rng.pick(&[Crash::Killed, Crash::PowerCut]);
                    let when = self.rng.within(now + 200, reconnected + 1500);
                    self.undo.push((when, Undo::Crash(node, how)));
                }
            }
            Kind::Clock => {
                let offset =
                    self.rng
                        .pick(&[1_000, 30_000, 600_000, 86_400_000, 315_360_000_000_i64]);
                let offset = if self.rng.percent(50) {
                    offset
                } else {
                    -offset
                };
                note!("{offset} ms");
                machine_of(machines, node).clock.set_offset(offset);
                self.undo_later(now, Undo::Clock(node));
            }
            Kind::Isolated => {
                let links = self.links_of(node, true);
                self.set(now, both_ways(&links), CUT);
            }
            Kind::CannotSend => {
                let links = self.links_of(node, false);
                self.set(now, links, CUT);
            }
            Kind::CannotReceive => {
                let links = reversed(&self.links_of(node, false));
                self.set(now, links, CUT);
            }
            Kind::PairCut => {
                let other = self.other(node);
                self.set(now, vec![(node, other), (other, node)], CUT);
            }
            Kind::Split => {
                let some_nodes = self.some_nodes();
                let rest = (1..=self.nodes).filter(|node| !some_nodes.contains(node));
                let links: Vec<_> = rest
                    .flat_map(|one| some_nodes.iter().map(move |other| (one, *other)))
                    .collect();
                self.set(now, both_ways(&links), CUT);
            }
            Kind::Slow => {
                let links = both_ways(&self.links_of(node, true));
                let delay = self.rng.pick(&[(5, 20), (20, 120), (200, 900)]);
                self.set(now, links, Link { delay, ..HEALTHY });
            }
            Kind::Lossy => {
                let links = both_ways(&self.links_of(node, true));
                let loss_percent = self.rng.pick(&[2, 10, 40]);
                self.set(
                    now,
                    links,
                    Link {
                        loss_percent,
                        ..HEALTHY
                    },
                );
            }
            Kind::Held => {
                let links = both_ways(&self.links_of(node, false));
                self.set(
                    now,
                    links,
                    Link {
                        held: true,
                        ..HEALTHY
                    },
                );
            }
            Kind::Rejected => {
                // The leader lives, and looks to one follower or to all as if its process had ended.
                let node = leader(machines).unwrap_or(node);
                let mut links = self.links_of(node, false);
                if self.rng.percent(50) {
                    let other = self.other(node);
                    links.retain(|(_, to)| *to == other);
                }
                self.set(
                    now,
                    both_ways(&links),
                    Link {
                        rejects: true,
                        ..HEALTHY
                    },
                );
            }
            Kind::ClientCut => {
                let client = self.rng.pick(&self.clients.clone());
                self.set(now, vec![(client, node), (node, client)], CUT);
            }
        }
    }

    /// Crashes those of `nodes` that run, and schedules their restart.
    pub(crate) fn crash(&mut self, now: u64, machines: &mut [Machine], nodes: &[Site], how: Crash) {
        for &node in nodes {
            let machine = machine_of(machines, node);
            if machine.is_up() {
                machine.crash(how);
                self.schedule_restart(now, node);
            }
        }
    }

    fn set(&mut self, now: u64, links: Vec<(Site, Site)>, link: Link) {
        set_source("faults");
        note!("{links:?} {link:?}");
        for &(from, to) in &links {
            self.set_link(from, to, link);
        }
        self.undo_later(now, Undo::Links(links));
    }

    /// Cuts the links between `node` and all other nodes, until the faults heal.
    pub(crate) fn isolate(&mut self, node: Site) {
        let links = both_ways(&self.links_of(node, false));
        self.cut_until(u64::MAX, links);
    }

    /// Cuts the link between two nodes, until the faults heal.
    pub(crate) fn separate(&mut self, node: Site, other: Site) {
        self.cut_until(u64::MAX, both_ways(&[(node, other)]));
    }

    fn cut_until(&mut self, until: u64, links: Vec<(Site, Site)>) {
        set_source("faults");
        note!("{links:?} cut until {until}");
        for &(from, to) in &links {
            self.set_link(from, to, CUT);
        }
        self.undo.push((until, Undo::Links(links)));
    }

    /// Picks a running node, the leader with a probability of at least 50 percent.
    fn victim(&mut self, machines: &[Machine]) -> Option<Site> {
        let up = machines.iter().filter(|machine| machine.is_up());
        let up: Vec<Site> = up.map(|machine| machine.id).collect();
        match leader(machines) {
            Some(leader) if self.rng.percent(50) => Some(leader),
            _ if up.is_empty() => None,
            _ => Some(self.rng.pick(&up)),
        }
    }

    fn other(&mut self, node: Site) -> Site {
        (node - 1 + self.rng.within(1, self.nodes)) % self.nodes + 1
    }

    /// Picks at least one node, but not all.
    fn some_nodes(&mut self) -> Vec<Site> {
        let first = self.rng.within(1, self.nodes + 1);
        let many = self.rng.within(1, self.nodes);
        (0..many)
            .map(|next| (first - 1 + next) % self.nodes + 1)
            .collect()
    }

    /// The links from `node` to the other nodes and, if allowed, half of the time also to the clients.
    fn links_of(&mut self, node: Site, may_cut_clients: bool) -> Vec<(Site, Site)> {
        let clients = may_cut_clients && self.rng.percent(50);
        let others = (1..=self.nodes).filter(|other| *other != node);
        let mut links: Vec<_> = others.map(|other| (node, other)).collect();
        if clients {
            links.extend(self.clients.iter().map(|client| (node, *client)));
        }
        links
    }
}

/// A link without faults.
pub(crate) const HEALTHY: Link = Link {
    cut: false,
    held: false,
    rejects: false,
    delay: (0, 0),
    loss_percent: 0,
};

/// A link that delivers nothing.
pub(crate) const CUT: Link = Link {
    cut: true,
    ..HEALTHY
};

fn both_ways(links: &[(Site, Site)]) -> Vec<(Site, Site)> {
    let mut all = links.to_vec();
    all.extend(reversed(links));
    all
}

fn reversed(links: &[(Site, Site)]) -> Vec<(Site, Site)> {
    links.iter().map(|&(from, to)| (to, from)).collect()
}

/// A node that considers itself the leader.
fn leader(machines: &[Machine]) -> Option<Site> {
    let leader = machines.iter().find(|machine| machine.leads());
    leader.map(|machine| machine.id)
}

/// The machine of `node`.
pub(crate) fn machine_of(machines: &mut [Machine], node: Site) -> &mut Machine {
    let index = usize::try_from(node - 1).expect("node ids start at 1");
    &mut machines[index]
}
