//! A fixed sequence without random faults: the link between two sites is cut, while a witness reaches both. The cut is
//! repeated with the leader at each of the three places.

use super::{ALONE_MAX, HEALING_TIME, HOLD_DOWN_MAX, Name, autonomous, ip, name};
use crate::invariants::addresses;
use crate::machine::Machine;
use crate::net::Site;
use crate::run::{CONVERGENCE_MAX, Run};
use crate::services::Failure;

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

/// Gives a machine its place.
pub(in crate::run) fn placed(machine: Machine) -> Machine {
    let site = match machine.id {
        BERLIN => "berlin".parse().ok(),
        PARIS => "paris".parse().ok(),
        _ => None,
    };
    let is_witness = machine.id == WITNESS;
    machine.placed(site, is_witness)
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

        for leader in [PARIS, WITNESS, BERLIN] {
            self.make_leader(leader)?;
            self.cut_sites(leader)
                .map_err(|violation| format!("while n{leader} leads: {violation}"))?;
        }
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.check_history()
    }

    fn make_leader(&mut self, node: Site) -> Result<(), String> {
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
    fn cut_sites(&mut self, leader: Site) -> Result<(), String> {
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
        self.hold("the answers and the leader stay", CUT_TIME, |run| {
            has_moved(run) && run.is_leader(leader)
        })?;

        // A node that has decided alone reaches the witness, and returns to the verdicts of the cluster.
        self.begin_transfer(WITNESS);
        self.hold("the answers stay with a new leader", CUT_TIME, has_moved)?;
        self.until("no node decides alone", ALONE_MAX, |run| {
            run.is_leader(WITNESS) && run.alone().is_empty() && has_moved(run)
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

    fn leader(&self) -> Option<&Machine> {
        self.machines.iter().find(|machine| machine.leads())
    }

    fn is_leader(&self, node: Site) -> bool {
        self.leader().is_some_and(|leader| leader.id == node)
    }

    /// Whether the file of `node` has exactly this address for `name`.
    fn answers(&self, node: Site, name: &str, last: u8) -> bool {
        let machine = self.machines.iter().find(|machine| machine.id == node);
        let file = machine.and_then(|machine| machine.files.live());
        addresses(&file.unwrap_or_default(), name) == [ip(last).to_string()]
    }
}
