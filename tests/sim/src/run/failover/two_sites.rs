//! A fixed sequence without random faults: the link between two sites is cut, while a witness reaches both. The cut is
//! repeated with the leader at each of the three places. Then the link fails in one direction, and then it flaps.
//! Each time, the witness must get the leadership, and keep it.

use super::{ALONE_MAX, HEALING_TIME, HOLD_DOWN_MAX, Name, autonomous, ip, name};
use crate::faults::machine_of;
use crate::invariants::addresses;
use crate::machine::{Crash, Machine};
use crate::net::{Link, Site};
use crate::run::{CONVERGENCE_MAX, Run};
use crate::services::Failure;
use test_support::SeededRng;

/// The nodes.
const BERLIN: Site = 1;
const PARIS: Site = 2;
const WITNESS: Site = 3;

/// The last bytes of the addresses of the servers.
const BERLIN_SERVER: u8 = 13;
const PARIS_SERVER: u8 = 14;
const BERLIN_FIRST: &[&[u8]] = &[&[BERLIN_SERVER], &[PARIS_SERVER]];

/// One list for all sites, which each site judges for itself.
const OF_SITES: Name = autonomous("app.lan", None, BERLIN_FIRST);

/// A name with the same targets, which keeps the verdict of the cluster.
const OF_CLUSTER: Name = name("db.lan", BERLIN_FIRST, 500);

/// Time limit for the first change and for a transfer of the leadership, in milliseconds.
const STEP_MAX: u64 = 20_000;

/// How long each cut lasts after the move, in milliseconds.
const CUT_TIME: u64 = 10_000;

/// Time limit for the transfer after a link has broken, in milliseconds.
const HAND_OVER_MAX: u64 = 25_000;

/// The time after which a node transfers leadership because of a broken link again, in milliseconds.
const HAND_OVER_PAUSE: u64 = 60_000;

/// The time for which a witness keeps the leadership after a broken link, in milliseconds.
const WITNESS_PAUSE: u64 = 300_000;

/// Gives a machine its place.
pub(in crate::run) fn placed(machine: Machine) -> Machine {
    match machine.id {
        BERLIN => machine.placed("berlin".parse().ok(), false),
        PARIS => machine.placed("paris".parse().ok(), false),
        _ => machine.without_hosts_file(),
    }
}

impl Run {
    pub(in crate::run) fn run_two_sites(&mut self) -> Result<(), String> {
        // Over unequal links, a leader hands over to a better place by itself.
        self.net.remove_distances();
        for machine in &mut self.machines {
            machine.start().map_err(|error| error.to_string())?;
        }
        let operator = self.operator([&OF_SITES, &OF_CLUSTER]);
        let mut operator = operator.map_err(|error| error.to_string())?;
        let setting = self.spawn(async move { operator.set_names().await });
        self.until("the names are set", STEP_MAX, |_| setting.is_finished())?;
        self.hold("all nodes reach the servers", HEALING_TIME, |_| true)?;

        self.make_leader(BERLIN)?;
        self.restart_follower(PARIS)?;
        for leader in [PARIS, WITNESS, BERLIN] {
            self.make_leader(leader)?;
            self.cut_sites()
                .map_err(|violation| format!("while n{leader} leads: {violation}"))?;
        }
        // The leader cannot call the other site, and then the other site cannot call the leader.
        self.reject_calls(PARIS, (PARIS, BERLIN))?;
        self.reject_calls(BERLIN, (PARIS, BERLIN))?;
        self.flap()?;
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.check_history()
    }

    pub(super) fn make_leader(&mut self, node: Site) -> Result<(), String> {
        self.until("a node leads", STEP_MAX, |run| run.leader().is_some())?;
        self.begin_transfer(node);
        self.until("the leadership moves", STEP_MAX, |run| run.is_leader(node))?;
        self.hold("the new leader stays", 2000, |run| run.is_leader(node))
    }

    fn begin_transfer(&self, node: Site) {
        if let Some(leader) = self.leader().filter(|leader| leader.id != node)
            && let Some(internals) = leader.internals()
        {
            let raft = internals.raft.clone();
            leader.spawn(async move { raft.trigger().transfer_leader(node).await });
        }
    }

    /// Cuts and repairs the link. Meanwhile, each site must answer its own server for [`OF_SITES`] only.
    fn cut_sites(&mut self) -> Result<(), String> {
        let services = self.net.services.clone();
        self.faults.separate(BERLIN, PARIS);
        services.fail(ip(BERLIN_SERVER), Failure::HiddenFrom(PARIS), u64::MAX);
        services.fail(ip(PARIS_SERVER), Failure::HiddenFrom(BERLIN), u64::MAX);
        let has_moved = |run: &Self| {
            run.answers(BERLIN, OF_SITES.name, BERLIN_SERVER)
                && run.answers(PARIS, OF_SITES.name, PARIS_SERVER)
                && run.all_answer(OF_CLUSTER.name, BERLIN_SERVER)
        };
        self.until("each site has its own server", ALONE_MAX, has_moved)?;
        self.until("the witness leads", HAND_OVER_MAX, |run| {
            run.is_leader(WITNESS) || !has_moved(run)
        })?;
        self.hold("the answers stay with a new leader", CUT_TIME, has_moved)?;
        // A node that has decided alone reaches the witness, and returns to the verdicts of the cluster.
        self.until("no node decides alone", ALONE_MAX, |run| {
            run.alone().is_empty()
        })?;
        self.until("both sites have all changes", STEP_MAX, Self::are_equal)?;
        self.hold("the answers and the leader stay", CUT_TIME, |run| {
            has_moved(run) && run.is_leader(WITNESS)
        })?;

        self.heal()?;
        services.heal();
        self.until("all verdicts are shared again", HOLD_DOWN_MAX, |run| {
            let has_verdicts = run.first().is_none_or(|node| {
                let applied = node.applied.borrow();
                applied.projection.verdicts().next().is_some()
            });
            !has_verdicts && run.alone().is_empty() && run.all_answer(OF_SITES.name, BERLIN_SERVER)
        })
    }

    /// Kills and starts a follower. The others notice each at different times, which must not pass for a broken link.
    fn restart_follower(&mut self, node: Site) -> Result<(), String> {
        let stays = |run: &Self| run.is_leader(BERLIN);
        // The nodes become idle, and poll each other rarely.
        let idle_time = SeededRng::new(self.seed, "restart").within(10_000, 18_000);
        self.hold("the leader stays", idle_time, stays)?;
        machine_of(&mut self.machines, node).crash(Crash::Killed);
        self.hold("the leader stays without a follower", HAND_OVER_MAX, stays)?;
        let started = machine_of(&mut self.machines, node).start();
        started.map_err(|error| error.to_string())?;
        self.hold("the leader stays after a start", HAND_OVER_MAX, stays)
    }

    /// Lets a firewall reject the calls of one site to the other, while `leader` leads.
    fn reject_calls(&mut self, leader: Site, (from, to): (Site, Site)) -> Result<(), String> {
        self.make_leader(leader)?;
        let rejecting = Link {
            rejects: true,
            ..Link::default()
        };
        self.faults.set_link(from, to, rejecting);
        self.until(
            "the witness leads beside a one-way link",
            HAND_OVER_PAUSE,
            |run| run.is_leader(WITNESS),
        )?;
        self.until("both sites have all changes", STEP_MAX, Self::are_equal)?;
        self.hold(
            "the witness keeps the lead beside a one-way link",
            HAND_OVER_MAX,
            |run| run.is_leader(WITNESS),
        )?;
        self.heal()?;
        self.hold("time passes", HEALING_TIME, |_| true)
    }

    /// Lets the link between the sites fail and return for longer than any pause, in both directions or in one. After the
    /// first cut, the witness must lead throughout. When the link has been sound for long, a site must lead again.
    fn flap(&mut self) -> Result<(), String> {
        let mut rng = SeededRng::new(self.seed, "flaps");
        let witness_leads = |run: &Self| run.is_leader(WITNESS);
        self.make_leader(PARIS)?;
        self.faults.separate(BERLIN, PARIS);
        self.until("the witness leads", HAND_OVER_PAUSE, witness_leads)?;

        let rests = "the witness keeps the lead while the link flaps";
        let end = self.now + WITNESS_PAUSE + HAND_OVER_MAX;
        while self.now < end {
            self.heal()?;
            self.hold(rests, rng.within(1000, 40_000), witness_leads)?;
            let (from, to) = rng.pick(&[(BERLIN, PARIS), (PARIS, BERLIN)]);
            let rejects = rng.percent(50);
            let broken = Link {
                rejects,
                cut: !rejects,
                ..Link::default()
            };
            self.faults.set_link(from, to, broken);
            self.hold(rests, rng.within(1000, 40_000), witness_leads)?;
        }

        self.heal()?;
        self.until("a site leads again", WITNESS_PAUSE + HAND_OVER_MAX, |run| {
            run.is_leader(BERLIN) || run.is_leader(PARIS)
        })
    }

    pub(super) fn leader(&self) -> Option<&Machine> {
        self.machines.iter().find(|machine| machine.leads())
    }

    pub(super) fn is_leader(&self, node: Site) -> bool {
        self.leader().is_some_and(|leader| leader.id == node)
    }

    /// Whether the file of `node` has exactly this address for `name`.
    pub(super) fn answers(&self, node: Site, name: &str, last: u8) -> bool {
        let machine = self.machines.iter().find(|machine| machine.id == node);
        let file = machine.and_then(|machine| machine.files.live());
        addresses(&file.unwrap_or_default(), name) == [ip(last).to_string()]
    }
}
