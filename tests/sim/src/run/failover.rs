//! A run with failover names instead of clients: services fail during the usual faults, and an operator drains them.

pub(super) mod database;
mod deletions;
pub(super) mod two_sites;

use super::{CONVERGENCE_MAX, FAULTS_END, Run, THIRD_VOTE_MAX};
use crate::client::channels;
use crate::invariants::addresses;
use crate::machine::{Crash, Machine};
use crate::nas::pair_with_file;
use crate::net::{Net, Site};
use crate::services::Failure;
use crate::trace::{note, set_source};
use hosts::failover::{Check, Mode, Probe, SetFailover, Timing};
use hosts::{Address, Role};
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::failover::{
    DrainAddressRequest, ResumeAddressRequest, ReturnFailoverRequest, SetFailoverRequest,
};
use std::cell::Cell;
use std::error::Error;
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;
use std::time::Duration;
use test_support::SeededRng;
use tokio::time::{sleep, timeout};
use tonic::Status;
use tonic::transport::Channel;

/// A failover name, or its part for one site. Addresses are given by their last byte.
struct Name {
    name: &'static str,
    site: Option<&'static str>,
    pools: &'static [&'static [u8]],
    interval_ms: u64,
    mode: Mode,
}

const fn name(name: &'static str, pools: &'static [&'static [u8]], interval_ms: u64) -> Name {
    Name {
        name,
        site: None,
        pools,
        interval_ms,
        mode: Mode::Failback,
    }
}

/// The names whose services fail at random.
const NAMES: [Name; 6] = [
    name("db.lan", &[&[1], &[2]], 200),
    name("web.lan", &[&[3, 4], &[5]], 1000),
    Name {
        mode: Mode::STAY,
        ..name("stay.lan", &[&[6], &[7]], 500)
    },
    Name {
        mode: Mode::Elected,
        ..name("elected.lan", &[&[8], &[9], &[10]], 500)
    },
    name("files.lan", &[&[11]], 500),
    Name {
        site: Some("berlin"),
        ..name("files.lan", &[&[12]], 500)
    },
];

const fn autonomous(
    hostname: &'static str,
    site: Option<&'static str>,
    pools: &'static [&'static [u8]],
) -> Name {
    Name {
        site,
        mode: Mode::Autonomous,
        ..name(hostname, pools, 500)
    }
}

/// The names that nodes move alone. The first shares its targets with a name that stays.
const AUTONOMOUS: [Name; 4] = [
    autonomous("auto.lan", None, &[&[6], &[7]]),
    autonomous("app.lan", None, &[&[13], &[14]]),
    autonomous("app.lan", Some("berlin"), &[&[13], &[14]]),
    autonomous("app.lan", Some("paris"), &[&[14], &[13]]),
];

/// The last byte of the highest address in these lists.
const ADDRESSES: u8 = 14;

/// Time limit for a node to begin or end deciding alone, in milliseconds.
const ALONE_MAX: u64 = 8000;

/// A name whose primary fails only at the beginning, so that it recovers after the shortest wait.
const LATE: Name = name("late.lan", &[&[21], &[22]], 1000);
const LATE_PRIMARY: u8 = 21;

/// A name that leaves its primary at the beginning, and is never returned. The operator deletes and restores its hosts, which share their targets with other names.
const KEPT: Name = Name {
    mode: Mode::STAY,
    ..name("kept.lan", &[&[LATE_PRIMARY], &[6], &[22]], 1000)
};

/// A name whose primary only one node reaches while all nodes restart.
const FAR: Name = name("far.lan", &[&[23], &[24]], 1000);
const FAR_PRIMARY: u8 = 23;

/// Time after which the first recovery of a target would be a verdict, in milliseconds.
const RECOVERY_WAIT: u64 = 34_000;

/// The number of the operator among the clients.
const OPERATOR: u32 = 0;

/// Time limit for the moves of all names without faults, in milliseconds: three intervals, the file, and an election.
const MOVE_MAX: u64 = 8000;

/// Time limit for the recovery of [`LATE`], in milliseconds. A new leader begins the 30 s again.
const HOLD_DOWN_MAX: u64 = 100_000;

/// Time in which all nodes find services up, and write files again, in milliseconds.
const HEALING_TIME: u64 = 6000;

/// Gives a machine its site. In some clusters, the third node is a witness without a route to the services.
pub(super) fn placed(machine: Machine, seed: u64, net: &Net) -> Machine {
    let has_witness = SeededRng::new(seed, "witness").percent(40);
    let mut rng = SeededRng::new(seed, &format!("site {}", machine.id));
    let site = rng.pick(&[None, Some("berlin"), Some("berlin"), Some("paris")]);
    let is_witness = has_witness && machine.id == 3;
    if is_witness {
        net.services.move_away(machine.id);
    }
    machine.placed(site.and_then(|site| site.parse().ok()), is_witness)
}

impl Run {
    pub(super) fn run_failover(&mut self) -> Result<(), String> {
        let mut rng = SeededRng::new(self.seed, "services");
        self.faults.reset_clocks(self.seed, &self.machines);
        for machine in &mut self.machines {
            machine.start().map_err(|error| error.to_string())?;
        }
        let operator = self
            .operator(self.names())
            .map_err(|error| error.to_string())?;
        let has_set = Rc::clone(&operator.has_set);
        let operator = self.spawn(operator.run(Rc::clone(&self.shared.stopping)));
        let services = self.net.services.clone();
        services.fail(ip(LATE_PRIMARY), Failure::Refuses, u64::MAX);
        self.until("the names are set", THIRD_VOTE_MAX, |run| {
            has_set.get() && (run.nas.is_none() || pair_with_file(&run.machines).is_some())
        })?;
        self.until("a dead primary is left", MOVE_MAX, |run| {
            run.all_answer(LATE.name, LATE_PRIMARY + 1)
        })?;
        services.heal();
        self.members.begin(self.now);
        let mut next = self.now;
        let mut devices = SeededRng::new(self.seed, "devices");
        while self.now < FAULTS_END {
            self.step_with_faults()?;
            if self.now >= next {
                next = self.now + rng.within(100, 3000);
                self.fail_service(&mut rng);
                self.lease_to_any_device(&mut devices);
            }
        }
        self.heal()?;
        services.heal();
        self.shared.stopping.set(true);
        self.settle_members()?;
        self.until("the operator finishes", 60_000, |_| operator.is_finished())?;
        self.hold("time passes", HEALING_TIME, |_| true)?;
        self.until("no node decides alone", ALONE_MAX + HEALING_TIME, |run| {
            run.alone().is_empty()
        })?;
        self.restart_in_turn(&mut rng)?;
        self.lose_the_leader()?;
        self.cut_one_node_off(&mut rng)?;
        self.leave_one_address(&mut rng)?;
        self.until(
            "a primary that works gets its name back",
            HOLD_DOWN_MAX,
            |run| run.all_answer(LATE.name, LATE_PRIMARY),
        )?;
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.agree_on_leases()?;
        self.check_history()
    }

    /// Lets the primary of [`FAR`] fall, gives one node its route back, and restarts all nodes in turn. The others had reached
    /// the address, so the verdict must stay.
    fn restart_in_turn(&mut self, rng: &mut SeededRng) -> Result<(), String> {
        let services = self.net.services.clone();
        let members: Vec<_> = self.member_machines().iter().map(|it| it.id).collect();
        let mut near = members.clone();
        near.retain(|id| services.is_near(*id));
        if near.len() < 2 {
            return Ok(());
        }
        let has_left = |run: &Self| run.all_answer(FAR.name, FAR_PRIMARY + 1);
        services.fail(ip(FAR_PRIMARY), Failure::Silent, u64::MAX);
        self.until("an address without a route is left", MOVE_MAX, has_left)?;
        services.fail(ip(FAR_PRIMARY), Failure::OnlyFor(rng.pick(&near)), u64::MAX);
        let stays = "a restart changes no verdict";
        for index in 0..self.machines.len() {
            let machine = &mut self.machines[index];
            if !members.contains(&machine.id) {
                continue;
            }
            let how = rng.pick(&[Crash::Killed, Crash::PowerCut]);
            machine.crash(if machine.holds_third_vote() {
                Crash::Killed
            } else {
                how
            });
            self.hold("time passes", rng.within(1, 2500), |_| true)?;
            let started = self.machines[index].start();
            started.map_err(|error| error.to_string())?;
            self.until("a node returns", super::RETURN_MAX, Self::are_equal)?;
            self.hold(stays, 1000, has_left)?;
        }
        self.hold(stays, RECOVERY_WAIT, has_left)?;
        services.heal();
        Ok(())
    }

    /// Kills the leader for longer than a node waits before it decides alone. The others elect another one, or take the
    /// third vote.
    fn lose_the_leader(&mut self) -> Result<(), String> {
        let leader = self.machines.iter().position(Machine::leads);
        let voters = self.first().map_or(0, |node| {
            node.applied.borrow().membership.voter_ids().count()
        });
        let Some(leader) = leader.filter(|_| voters >= 3) else {
            return Ok(());
        };
        self.machines[leader].crash(Crash::Killed);
        self.hold("no node decides alone during an election", 7000, |run| {
            run.alone().is_empty()
        })?;
        self.machines[leader]
            .start()
            .map_err(|error| error.to_string())?;
        self.hold("time passes", HEALING_TIME, |_| true)
    }

    /// Cuts a node off, lets the first addresses of the autonomous names die, and cuts the power of the node. Its file must
    /// leave these addresses, and never have them again.
    fn cut_one_node_off(&mut self, rng: &mut SeededRng) -> Result<(), String> {
        // The last node of a cluster is its majority.
        if self.member_machines().len() < 2 {
            return Ok(());
        }
        let members = self
            .member_machines()
            .into_iter()
            .filter(|it| !it.is_witness());
        let node = rng.pick(&members.map(|machine| machine.id).collect::<Vec<_>>());
        self.faults.isolate(node);
        for last in [6, 13] {
            self.net.services.fail(ip(last), Failure::Refuses, u64::MAX);
        }
        let has_left = |run: &Self| run.all_answer("auto.lan", 7) && run.all_answer("app.lan", 14);
        let cut = self.now;
        self.until("a node that is cut off decides alone", ALONE_MAX, |run| {
            !run.alone().is_empty()
        })?;
        self.until(
            "all nodes leave the dead addresses",
            ALONE_MAX - (self.now - cut),
            has_left,
        )?;
        self.hold("the answers stay", 1000, has_left)?;
        if let Some(machine) = self
            .machines
            .iter_mut()
            .find(|it| it.id == node && !it.holds_third_vote())
        {
            machine.crash(Crash::PowerCut);
            machine.start().map_err(|error| error.to_string())?;
        }
        self.hold("the answers stay after a start", 2000, has_left)?;
        self.heal()?;
        // The return waits for the first minute of an observer that has started again.
        self.until("the node rejoins", 60_000 + ALONE_MAX, |run| {
            run.alone().is_empty() || !has_left(run)
        })?;
        self.hold("the return publishes no dead address", 500, has_left)?;
        self.net.services.heal();
        self.hold("time passes", HEALING_TIME, |_| true)
    }

    /// Runs for `millis`, during which the condition must hold.
    fn hold(
        &mut self,
        what: &str,
        millis: u64,
        holds: impl Fn(&Self) -> bool,
    ) -> Result<(), String> {
        let end = self.now + millis;
        self.until(what, millis, |run| run.now >= end || !holds(run))?;
        holds(self)
            .then_some(())
            .ok_or_else(|| format!("not true: {what}"))
    }

    /// The running members that decide alone.
    fn alone(&self) -> Vec<Site> {
        let is_alone = |it: &&Machine| {
            it.internals()
                .is_some_and(|node| node.own.borrow().is_some())
        };
        self.member_machines()
            .into_iter()
            .filter(is_alone)
            .map(|it| it.id)
            .collect()
    }

    /// Lets one service fail, or two with neighbouring addresses, for all nodes or for one.
    fn fail_service(&self, rng: &mut SeededRng) {
        set_source("services");
        let node: Site = rng.within(1, self.machines.len() as u64 + 1);
        let failure = rng.pick(&[Failure::Refuses, Failure::Silent, Failure::HiddenFrom(node)]);
        let until = self.now + rng.pick(&[100, 700, 3000, 10_000, 30_000]);
        let first = random_address(rng);
        for last in first..=first + u8::from(rng.percent(30)) {
            self.net.services.fail(ip(last), failure, until);
        }
    }

    /// Stops all services of each name but one, which every file must then have, also if it is held down.
    fn leave_one_address(&mut self, rng: &mut SeededRng) -> Result<(), String> {
        set_source("services");
        let mut expected = Vec::new();
        for name in &NAMES {
            let all = name.pools.concat();
            let left = name.site.is_none().then(|| rng.pick(&all));
            for last in all.into_iter().filter(|last| Some(*last) != left) {
                let failure = rng.pick(&[Failure::Refuses, Failure::Silent]);
                self.net.services.fail(ip(last), failure, u64::MAX);
            }
            expected.extend(left.map(|left| (name.name, left)));
        }
        self.until("names move to their last address", MOVE_MAX, |run| {
            expected
                .iter()
                .all(|(name, left)| run.all_answer(name, *left))
        })
    }

    /// Whether the files of all members have exactly this address for `name`.
    fn all_answer(&self, name: &str, last: u8) -> bool {
        let mut members = self.member_machines().into_iter();
        members.all(|machine| {
            let file = machine.files.live().unwrap_or_default();
            machine.is_witness() || addresses(&file, name) == [ip(last).to_string()]
        })
    }

    /// The names of a run with random faults.
    fn names(&self) -> Vec<&'static Name> {
        // A list for a site without nodes is rejected.
        let sites: Vec<_> = self
            .machines
            .iter()
            .filter(|it| it.is_up())
            .map(|it| it.site().map(|site| site.as_str()))
            .collect();
        let autonomous = AUTONOMOUS
            .iter()
            .filter(|name| name.site.is_none() || sites.contains(&name.site));
        let names = NAMES.iter().chain(autonomous);
        names.chain([&LATE, &KEPT, &FAR]).collect()
    }

    fn operator(
        &self,
        names: impl IntoIterator<Item = &'static Name>,
    ) -> Result<Operator, Box<dyn Error>> {
        let _runtime = self.client_runtime.runtime.enter();
        let count = self.machines.len() as u64;
        let nodes = channels(OPERATOR, Role::Admin, count, &self.net, &self.pki)?;
        let names = names.into_iter().map(Name::request);
        Ok(Operator {
            rng: SeededRng::new(self.seed, "operator"),
            nodes,
            kept: KEPT.request()?,
            names: names.collect::<Result<_, _>>()?,
            has_set: Rc::default(),
        })
    }
}

impl Name {
    fn request(&self) -> Result<SetFailoverRequest, Box<dyn Error>> {
        let check = Check {
            probe: Probe::tcp(80),
            timing: Timing::new(Some(Duration::from_millis(self.interval_ms)), None)?,
        };
        let pool = |pool: &&[u8]| pool.iter().map(|last| Address::new(ip(*last))).collect();
        let pools = self.pools.iter().map(pool).collect();
        let site = self.site.map(str::parse).transpose()?;
        let set = SetFailover::new(self.name.parse()?, site, pools, Some(check), self.mode)?;
        Ok((&set).into())
    }
}

struct Operator {
    rng: SeededRng,
    nodes: Vec<Channel>,
    kept: SetFailoverRequest,
    names: Vec<SetFailoverRequest>,
    has_set: Rc<Cell<bool>>,
}

impl Operator {
    /// Sets the names, then drains and resumes addresses, and deletes and restores hosts, until `stopping`.
    async fn run(mut self, stopping: Rc<Cell<bool>>) {
        self.set_names().await;
        while !stopping.get() {
            let address = ip(random_address(&mut self.rng)).to_string();
            let (drain, name) = (DrainAddressRequest { address }, "stay.lan".to_owned());
            // These may be rejected.
            self.call(async |node| node.drain_address(drain).await)
                .await;
            sleep(Duration::from_millis(self.rng.within(500, 5000))).await;
            self.call(async |node| node.return_failover(ReturnFailoverRequest { name }).await)
                .await;
            self.resume_all().await;
            self.delete_and_restore().await;
        }
        // A drain without an answer may have arrived late.
        sleep(CALL_TIME).await;
        self.resume_all().await;
        // Few rounds are complete during the faults.
        for _ in 0..3 {
            self.delete_and_restore().await;
        }
    }

    async fn set_names(&mut self) {
        for name in std::mem::take(&mut self.names) {
            while !self
                .call(async |node| node.set_failover(name.clone()).await)
                .await
            {}
        }
        self.has_set.set(true);
    }

    async fn resume_all(&mut self) {
        for last in 1..=ADDRESSES {
            let request = || ResumeAddressRequest {
                address: ip(last).to_string(),
            };
            while !self
                .call(async |node| node.resume_address(request()).await)
                .await
            {}
        }
    }

    /// Makes a call about failover names to any node. Returns whether it has succeeded.
    async fn call<T>(
        &mut self,
        call: impl AsyncFnOnce(&mut FailoverServiceClient<Channel>) -> Result<T, Status>,
    ) -> bool {
        let call = async |node| call(&mut FailoverServiceClient::new(node)).await;
        self.ask(call).await.is_some()
    }

    /// Makes a call to any node.
    async fn ask<T>(&mut self, call: impl AsyncFnOnce(Channel) -> Result<T, Status>) -> Option<T> {
        let indexes: Vec<_> = (0..self.nodes.len()).collect();
        let node = self.nodes[self.rng.pick(&indexes)].clone();
        let answer = timeout(CALL_TIME, call(node)).await;
        let failure = match answer {
            Ok(Ok(answer)) => return Some(answer),
            Ok(Err(status)) => status.message().to_owned(),
            Err(elapsed) => elapsed.to_string(),
        };
        note!("operator: {failure}");
        sleep(Duration::from_millis(100)).await;
        None
    }
}

const CALL_TIME: Duration = Duration::from_secs(3);

fn random_address(rng: &mut SeededRng) -> u8 {
    u8::try_from(rng.within(1, u64::from(ADDRESSES) + 1)).unwrap_or(1)
}

fn ip(last: u8) -> IpAddr {
    Ipv4Addr::new(10, 9, 0, last).into()
}
