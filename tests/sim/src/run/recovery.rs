//! A run in which the cluster replaces its authority, loses its majority, and continues with survivors.

use super::rotation::{FOLLOW_MAX, Operator};
use super::{CLIENTS, CONVERGENCE_MAX, RECOVERY_MAX, Run};
use crate::client::Client;
use crate::entropy;
use crate::faults::{CUT, HEALTHY, machine_of};
use crate::invariants::replayed;
use crate::machine::{Crash, Machine, newest_state};
use crate::net::{Link, Site};
use crate::trace::{note, set_source};
use hosts::Projection;
use membership::join::open_certificates;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use test_support::SeededRng;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// Longest time between two faults, in milliseconds.
pub(super) const PAUSE_MAX: u64 = 3000;

/// Duration of the first faults, in milliseconds.
const FAULT_TIME: u64 = 8000;

/// Time limit for a task of a client without faults, in milliseconds.
const TASK_MAX: u64 = 40_000;

/// Time in which a recovered node calls each former one, in milliseconds.
const CALL_INTERVAL: u64 = 11_000;

/// Time limit for former nodes to stop, in milliseconds. A call may have begun just before their return.
const FENCING_MAX: u64 = 20_000;

type Task = JoinHandle<Result<(), String>>;

impl Run {
    pub(super) fn run_recovery(&mut self) -> Result<(), String> {
        let rng = &mut SeededRng::new(self.seed, "recovery");
        self.faults.reset_clocks(self.seed, &self.machines);
        let all: Vec<Site> = self.machines.iter().map(|machine| machine.id).collect();
        self.start_all(&all)?;
        // The others keep an empty trust table, like clusters with certificates made by hand.
        let issues = rng.percent(85);
        if issues {
            let invited = self.spawn(self.administrator(1, &all)?.invite());
            self.finish("the first invitation", invited)?;
            self.until("nodes and administrators have passes", TASK_MAX, |run| {
                newest_state(&run.machines)
                    .is_some_and(|state| state.projection.pinned_keys().count() == 2 * all.len())
            })?;
        }
        // With one more below, three at most: the clients keep their first `ca.pem`.
        let rotations = if issues { rng.pick(&[0, 1, 1, 2]) } else { 0 };
        self.rotate_during_faults(rng, &all, rotations)?;

        let mut former = all.clone();
        former.rotate_left(rng.pick(&[0, 1, 2]));
        let survivors = former.split_off(all.len() - rng.pick(&[1, 1, 1, 2]));
        let rotates_during_loss = issues && rng.percent(35);
        let mut tasks = Vec::new();
        for &id in &all {
            let rng = SeededRng::new(self.seed, &format!("writer {id}"));
            tasks.push(self.spawn(write(self.writer(id, 1)?, id, rng)));
        }
        (0..rng.within(300, 3000)).try_for_each(|_| self.step_with_faults())?;
        if rotates_during_loss {
            let operator = self.administrator(survivors[0], &all)?;
            tasks.push(self.begin_rotation(rng, operator)?);
        }
        self.lose_majority(rng, &survivors, &former)?;

        for &id in &survivors {
            // Also gives the lineages different revisions.
            self.pass(rng.within(500, 1500))?;
            let has_clock = id != survivors[0] || rng.percent(75);
            self.recover(rng, id, has_clock)?;
        }
        self.write_through(&survivors, 2)?;
        if issues && !rotates_during_loss && rng.percent(40) {
            let rotation = self.spawn(
                self.administrator(survivors[0], &survivors[..1])?
                    .rotate(1, 1),
            );
            self.finish("a new authority after the recovery", rotation)?;
            self.count("rotation_after_recovery", 1);
        }
        if rng.percent(30) {
            self.faults
                .crash(self.now, &mut self.machines, &survivors, Crash::PowerCut);
        }
        self.let_return(rng, &survivors, &former)?;
        tasks.into_iter().try_for_each(|task| self.abandon(task))?;
        self.write_through(&survivors, 3)?;
        // Only a majority gets a new key before the change, so a survivor may have the change without the key.
        let mut signers = survivors.clone();
        signers.retain(|id| !rotates_during_loss || !self.lacks_key(*id));
        self.count(
            "survivor_without_key",
            (survivors.len() - signers.len()) as u64,
        );
        self.until_authority_is_followed(&signers)?;
        self.check_hosts_are_kept(&survivors)
    }

    /// Lets clients work and the authority be replaced so many `times` during faults, then makes the checks of a usual run.
    fn rotate_during_faults(
        &mut self,
        rng: &mut SeededRng,
        all: &[Site],
        times: u64,
    ) -> Result<(), String> {
        // Client 0 makes large imports.
        let clients =
            [self.client(1)?, self.client(2)?].map(|client| self.spawn(client.slow().run()));
        let operator = self.administrator(1, all)?;
        let rotation = self.rotate_until(rng, operator, times)?;
        self.heal()?;
        self.shared.stopping.set(true);
        self.finish("the authority is replaced", rotation)?;
        self.count("rotation", times);
        self.until("the clients finish", TASK_MAX, |_| {
            clients.iter().all(JoinHandle::is_finished)
        })?;
        let check = self.spawn(self.client(CLIENTS)?.check_recovery(RECOVERY_MAX));
        self.finish("writes and reads through every node", check)?;
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.until_authority_is_followed(all)?;
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        self.check_history()?;
        // That check has used the real clock.
        entropy::begin(rng.draw());
        Ok(())
    }

    /// Injects the first faults, while the operator rotates so many `times`. Often a node is killed meanwhile.
    fn rotate_until(
        &mut self,
        rng: &mut SeededRng,
        operator: Operator,
        times: u64,
    ) -> Result<Task, String> {
        let has_begun = Rc::clone(&operator.has_begun);
        let rotation = self.spawn(operator.rotate(times, FAULT_TIME / times.max(1)));
        let (end, mut kill) = (self.now + FAULT_TIME, None);
        while self.now < end {
            self.step_with_faults()?;
            if has_begun.take() && rng.percent(70) {
                let within = rng.pick(&[1, 30, 500]);
                kill = Some((self.now + rng.within(0, within), rng.percent(50)));
            }
            if let Some((_, leads)) = kill.take_if(|(at, _)| *at <= self.now) {
                let victim = self
                    .machines
                    .iter()
                    .find(|machine| machine.is_up() && machine.leads() == leads);
                let victim = victim.map(|machine| machine.id);
                self.faults.crash(
                    self.now,
                    &mut self.machines,
                    victim.as_slice(),
                    Crash::PowerCut,
                );
                self.count("kill_during_rotation", victim.is_some().into());
            }
        }
        Ok(rotation)
    }

    /// Injects faults until shortly after the operator has requested a new authority. The operator goes on after that.
    fn begin_rotation(&mut self, rng: &mut SeededRng, operator: Operator) -> Result<Task, String> {
        let has_begun = Rc::clone(&operator.has_begun);
        let rotation = self.spawn(operator.rotate(1, 1));
        let mut end = self.now + FAULT_TIME;
        while self.now < end {
            self.step_with_faults()?;
            if has_begun.take() {
                let within = rng.pick(&[20, 100, 1000]);
                end = self.now + rng.within(0, within);
                self.count("rotation_during_loss", 1);
            }
        }
        Ok(rotation)
    }

    /// Cuts each survivor off from all nodes, and ends the other faults. The former nodes may lose their power.
    fn lose_majority(
        &mut self,
        rng: &mut SeededRng,
        survivors: &[Site],
        former: &[Site],
    ) -> Result<(), String> {
        self.heal()?;
        set_source("recovery");
        note!("{survivors:?} lose {former:?}");
        self.link_survivors(survivors, CUT);
        if rng.percent(50) {
            for &id in former {
                machine_of(&mut self.machines, id).crash(Crash::PowerCut);
            }
        }
        Ok(())
    }

    /// Stops node `id`, recovers it, and starts it.
    fn recover(&mut self, rng: &mut SeededRng, id: Site, has_clock: bool) -> Result<(), String> {
        let crashes = [Crash::Killed, Crash::PowerCut];
        let machine = machine_of(&mut self.machines, id);
        machine.crash(rng.pick(&crashes));
        if !has_clock {
            machine.clock.reset();
        }
        let mut cuts = 0;
        let revision = loop {
            if rng.percent(45) {
                machine.cut_after(rng.within(0, 30));
            }
            let recovered = machine.recover();
            set_source("recovery");
            note!("n{id}: {recovered:?}");
            match recovered {
                Ok(revision) => break revision,
                Err(_) if machine.has_no_power() => machine.crash(Crash::PowerCut),
                Err(error) => return Err(format!("n{id} cannot be recovered: {error:?}")),
            }
            cuts += 1;
        };
        let how = if machine.has_no_power() {
            Crash::PowerCut
        } else {
            rng.pick(&crashes)
        };
        machine.crash(how);
        if let Some(lineages) = &mut self.lineages {
            lineages.begin(id, revision);
        }
        self.count("recovery", 1);
        self.count("power_cut_during_recovery", cuts);
        self.start_all(&[id])
    }

    /// Lets the former nodes return, sometimes after a time among themselves. All of them must stop, and no survivor.
    fn let_return(
        &mut self,
        rng: &mut SeededRng,
        survivors: &[Site],
        former: &[Site],
    ) -> Result<(), String> {
        self.start_all(former)?;
        if 2 * former.len() > self.machines.len() && rng.percent(60) {
            self.write_through(&former[..1], 2)?;
            self.count("former_majority", 1);
        }
        set_source("recovery");
        note!("{former:?} return");
        self.link_survivors(survivors, HEALTHY);
        let returned_at = self.now;
        self.until("the former nodes stop", FENCING_MAX, |run| {
            former.iter().all(|id| run.fenced.contains(id))
        })?;
        self.recovered = self.now - returned_at;
        match survivors.len() {
            1 => Ok(()),
            _ => self.pass(CALL_INTERVAL.saturating_sub(self.recovered)),
        }
    }

    /// Each survivor must have the hosts of all committed entries that were in its log. No later write deletes a host.
    fn check_hosts_are_kept(&mut self, survivors: &[Site]) -> Result<(), String> {
        let replay = replayed(&self.committed.log)?;
        for &id in survivors {
            let reach = self
                .lineages
                .as_ref()
                .map_or(0, |all| all.reach(id, &self.committed.log));
            let state =
                state_of(machine_of(&mut self.machines, id)).ok_or("a survivor does not run")?;
            let lacking = |index| {
                let mut hosts = replay.at(index).hosts();
                hosts.find(|host| !state.hosts().any(|kept| kept == *host))
            };
            // While a fault waits in its disk, the reach of a node stays, although the node gets later changes of these hosts.
            let mut later = reach..=replay.revision_at(u64::MAX);
            if let Some(host) = lacking(reach)
                && later.all(|index| lacking(index).is_some())
            {
                return Err(format!(
                    "a recovery keeps the log: n{id} had index {reach}, and lacks {host:?}"
                ));
            }
        }
        Ok(())
    }

    fn lacks_key(&self, id: Site) -> bool {
        let machine = self.machines.iter().find(|machine| machine.id == id);
        let signing = machine
            .and_then(state_of)
            .and_then(|state| open_certificates(&state).pop());
        signing.is_some_and(|signing| matches!(self.pki.keys(id).read(&signing), Ok(None)))
    }

    fn until_authority_is_followed(&mut self, nodes: &[Site]) -> Result<(), String> {
        self.until(
            "certificates and keys of the new authority",
            FOLLOW_MAX,
            |run| {
                let mut machines = run
                    .machines
                    .iter()
                    .filter(|machine| nodes.contains(&machine.id));
                // Reading the files at every step would take most of the time.
                run.now.is_multiple_of(200)
                    && machines.all(|machine| run.follows_authority(machine))
            },
        )
    }

    /// Adds a host through each of the `nodes`.
    fn write_through(&mut self, nodes: &[Site], round: u32) -> Result<(), String> {
        for &id in nodes {
            let mut client = self.writer(id, round)?;
            let name = format!("round{round}-{id}.sim.lan");
            let writer = self.spawn(async move { client.add_through(id, &name).await });
            self.finish(&format!("a write through n{id}"), writer)?;
        }
        Ok(())
    }

    /// The administrator of node `id`, whom no lineage of that node revokes. Each `round` has request ids of its own.
    fn writer(&self, id: Site, round: u32) -> Result<Client, String> {
        let id = u32::try_from(id).map_err(|error| error.to_string())?;
        // A multiple of each number of nodes.
        self.client(15 * round + id - 1)
    }

    fn link_survivors(&self, survivors: &[Site], link: Link) {
        for &one in survivors {
            for other in self
                .machines
                .iter()
                .map(|machine| machine.id)
                .filter(|id| *id != one)
            {
                self.net.set_link(one, other, link);
                self.net.set_link(other, one, link);
            }
        }
    }

    /// Starts those of the `nodes` that do not run.
    fn start_all(&mut self, nodes: &[Site]) -> Result<(), String> {
        let stopped = self.machines.iter_mut().filter(|machine| !machine.is_up());
        let started = stopped
            .filter(|machine| nodes.contains(&machine.id))
            .try_for_each(Machine::start);
        started.map_err(|error| error.to_string())
    }

    /// Advances the run until `task` has its result.
    fn finish(&mut self, what: &str, task: Task) -> Result<(), String> {
        self.until(what, TASK_MAX, |_| task.is_finished())?;
        let outcome = self.client_runtime.runtime.block_on(task);
        outcome.map_err(|error| error.to_string())?
    }

    /// Ends a task that may wait for a lost node, and returns its result if it has one.
    fn abandon(&mut self, task: Task) -> Result<(), String> {
        if task.is_finished() {
            return self.finish("a finished task", task);
        }
        task.abort();
        Ok(())
    }

    fn count(&mut self, what: &'static str, times: u64) {
        *self.faults.counts.entry(what).or_default() += times;
    }
}

/// Adds hosts through node `id`, until an answer is unexpected.
async fn write(mut client: Client, id: Site, mut rng: SeededRng) -> Result<(), String> {
    for number in 0..WRITES {
        sleep(Duration::from_millis(rng.within(1, 800))).await;
        client
            .add_through(id, &format!("w{id}-{number}.sim.lan"))
            .await?;
    }
    Ok(())
}

/// The writes through each node around the loss. All of them fit into the request table.
const WRITES: u64 = 20;

fn state_of(machine: &Machine) -> Option<Arc<Projection>> {
    Some(Arc::clone(
        &machine.internals()?.applied.borrow().projection,
    ))
}
