//! A run with destinations instead of clients. Faults last until they are reported, and the receiver has faults, too.
//!
//! Random faults rarely line up as those that have hidden alarms, so each run begins with one of three such sequences.

use super::{CONVERGENCE_MAX, Run};
use crate::client::channels;
use crate::faults::{CUT, HEALTHY, machine_of};
use crate::invariants::alarms_are_true::{AFTER_SECONDS, AlarmsAreTrue};
use crate::machine::Crash;
use crate::net::Site;
use crate::receiver::{Destination, Route};
use crate::services::Failure;
use crate::trace::{note, set_source};
use crate::world::{NODES, Service, World};
use futures::future::join_all;
use hosts::failover::{Check, Mode, Probe, SetFailover, Timing};
use hosts::{Address, Role};
use proto::cluster::change_setting_request::Change;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{ChangeSettingRequest, NewDestination};
use proto::failover::SetFailoverRequest;
use proto::failover::failover_service_client::FailoverServiceClient;
use std::collections::BTreeSet;
use std::error::Error;
use std::time::Duration;
use test_support::SeededRng;
use tokio::time::sleep;
use tonic::Status;
use tonic::transport::Channel;

/// The length of a step, in milliseconds: alarms take minutes.
const TICK: u64 = 10;

/// More names than any list of alarms has held.
const CROWD: usize = 300;

/// Time limit for all ends after the repairs, in milliseconds: an address is held down, and a node may be in a pause.
const ENDS_MAX: u64 = 420_000;

/// Time limit for the calls of the operator, in milliseconds.
const CALLS_MAX: u64 = 60_000;

type Outcome = Result<(), Box<dyn Error>>;

/// A fault, or its repair.
#[derive(Clone, Copy, Debug)]
enum Toggle {
    Power(Site),
    Links(Site),
    File(Site),
    Service(Service),
}

struct Scenario<'a> {
    run: &'a mut Run,
    rng: SeededRng,
    world: World,
    /// How often [`Service::App`] has failed.
    falls: u32,
    checks: AlarmsAreTrue,
    /// The connections of the operator, by node.
    channels: Vec<Channel>,
}

impl Run {
    pub(super) fn run_alarms(&mut self) -> Result<(), String> {
        self.tick = TICK;
        Scenario::play(self).map_err(|error| error.to_string())?;
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)
    }
}

impl Scenario<'_> {
    fn play(run: &mut Run) -> Outcome {
        let sequence = run.seed % 3;
        let proxied = (0..if sequence == 1 { CROWD } else { 5 })
            .map(|n| (format!("w{n}.lan"), Service::Proxy));
        let others = [("db.lan", Service::Database), ("app.lan", Service::App)];
        let names: Vec<_> = proxied
            .chain(others.map(|(name, it)| (name.to_owned(), it)))
            .collect();
        let channels = {
            let _runtime = run.client_runtime.runtime.enter();
            channels(0, Role::Admin, NODES.len() as u64, &run.net, &run.pki)?
        };
        let mut this = Scenario {
            rng: SeededRng::new(run.seed, "alarms"),
            world: World::default(),
            falls: 0,
            checks: AlarmsAreTrue::new(run.net.receiver.clone(), run.pki.cluster, &names),
            channels,
            run,
        };
        this.set_up(&names)?;
        match sequence {
            1 => this.lose_nodes_behind_many_names()?,
            2 => this.restart_while_a_problem_is_hidden()?,
            _ => this.fail_twice_without_a_majority()?,
        }
        for _ in 0..6 {
            this.random_fault()?;
        }
        this.repair()
    }

    /// Starts the nodes, and adds names and destinations. The first leader may lack a route.
    fn set_up(&mut self, names: &[(String, Service)]) -> Outcome {
        for machine in &mut self.run.machines {
            machine.start()?;
        }
        for batch in names.chunks(25) {
            self.set_names(1, batch)?;
        }
        if let Some(leader) = self.leader().filter(|_| self.rng.percent(50)) {
            let route = self
                .rng
                .pick(&[Route::Refuses, Route::Unreachable, Route::Limited]);
            self.set_route(leader, route);
        }
        let summary = self.rng.percent(50);
        self.checks.only_causes = summary;
        let requests = [Destination::Alarms, Destination::Heartbeats].map(|it| NewDestination {
            url: format!("http://{}/", it.address()),
            after_seconds: Some(AFTER_SECONDS),
            heartbeat: it == Destination::Heartbeats,
            summary: summary && it == Destination::Alarms,
            ..NewDestination::default()
        });
        self.call(1, requests.into(), async |channel, new| {
            let request = ChangeSettingRequest {
                change: Some(Change::Add(new)),
            };
            ClusterServiceClient::new(channel)
                .change_setting(request)
                .await
                .map(drop)
        })?;
        self.checks.change(&self.world, self.run.now);
        self.wait(10_000)?;
        self.until_reported()
    }

    fn lose_nodes_behind_many_names(&mut self) -> Outcome {
        let [first, second, _] = self.shuffled_nodes();
        self.report(Toggle::Service(Service::Database))?;
        self.report(Toggle::Service(Service::Proxy))?;
        self.report(Toggle::Power(first))?;
        self.report(Toggle::Power(second))
    }

    fn restart_while_a_problem_is_hidden(&mut self) -> Outcome {
        let [troubled, others @ ..] = self.shuffled_nodes();
        self.report(Toggle::File(troubled))?;
        self.report(Toggle::Power(troubled))?;
        for node in others {
            self.toggle(Toggle::Power(node))?;
            self.toggle(Toggle::Power(node))?;
        }
        self.wait(20_000)?;
        self.report(Toggle::Power(troubled))
    }

    fn fail_twice_without_a_majority(&mut self) -> Outcome {
        let [survivor, others @ ..] = self.shuffled_nodes();
        self.set_route(survivor, Route::Works);
        for node in others {
            let loss = self.rng.pick(&[Toggle::Power, Toggle::Links]);
            self.toggle(loss(node))?;
        }
        self.until_reported()?;
        (0..3).try_for_each(|_| self.report(Toggle::Service(Service::App)))
    }

    /// Begins or ends a fault. The next one may come before this one is reported.
    fn random_fault(&mut self) -> Outcome {
        let node = self.rng.pick(&NODES);
        let lost = self.world.off.iter().map(|it| Toggle::Power(*it));
        let lost: Vec<_> = lost
            .chain(self.world.cut.iter().map(|it| Toggle::Links(*it)))
            .collect();
        let toggle = match lost.len() {
            2.. => self.rng.pick(&lost),
            _ => self.rng.pick(&[
                Toggle::Power(node),
                Toggle::Links(node),
                Toggle::File(node),
                Toggle::Service(Service::App),
            ]),
        };
        if self.rng.percent(40) {
            let routes = [
                Route::Works,
                Route::Slow,
                Route::Refuses,
                Route::Unreachable,
                Route::Limited,
            ];
            let (node, route) = (self.rng.pick(&NODES), self.rng.pick(&routes));
            self.set_route(node, route);
        }
        self.toggle(toggle)?;
        let millis = self.rng.within(100, 8000);
        self.wait(millis)?;
        match self.rng.percent(50) {
            true => self.until_reported(),
            false => Ok(()),
        }
    }

    /// Ends all faults. Each beginning must get its end.
    fn repair(&mut self) -> Outcome {
        let World {
            off,
            cut,
            full,
            dead,
        } = self.world.clone();
        let nodes = off
            .into_iter()
            .map(Toggle::Power)
            .chain(cut.into_iter().map(Toggle::Links));
        let others = full
            .into_iter()
            .map(Toggle::File)
            .chain(dead.into_iter().map(Toggle::Service));
        nodes.chain(others).try_for_each(|it| self.toggle(it))?;
        for node in NODES {
            self.set_route(node, Route::Works);
        }
        let end = self.run.now + ENDS_MAX;
        self.wait(10_000)?;
        while let Some(alarm) = self.checks.unended() {
            if self.run.now > end {
                return Err(
                    format!("after all repairs, each beginning has an end: {alarm}").into(),
                );
            }
            self.advance()?;
        }
        Ok(())
    }

    /// Begins or ends a fault, and waits for the messages about it.
    fn report(&mut self, toggle: Toggle) -> Outcome {
        self.toggle(toggle)?;
        self.until_reported()
    }

    fn toggle(&mut self, toggle: Toggle) -> Outcome {
        set_source("faults");
        note!("{toggle:?} in {:?}", self.world);
        let (world, run) = (&mut self.world, &mut *self.run);
        let fault = match toggle {
            Toggle::Power(node) if flip(&mut world.off, node) => {
                let how = self.rng.pick(&[Crash::Killed, Crash::PowerCut]);
                machine_of(&mut run.machines, node).crash(how);
                Some("node_off")
            }
            Toggle::Power(node) => machine_of(&mut run.machines, node).start().map(|()| None)?,
            Toggle::Links(node) => {
                let is_cut = flip(&mut world.cut, node);
                for other in NODES.into_iter().filter(|it| *it != node) {
                    let link = if is_cut || world.cut.contains(&other) {
                        CUT
                    } else {
                        HEALTHY
                    };
                    run.net.set_link(node, other, link);
                    run.net.set_link(other, node, link);
                }
                is_cut.then_some("isolated")
            }
            Toggle::File(node) if world.full.remove(&node) => {
                machine_of(&mut run.machines, node).files.set_full(false);
                None
            }
            // The problem begins with a change that the node cannot write.
            Toggle::File(node) if world.majority().contains(&node) => {
                machine_of(&mut run.machines, node).files.set_full(true);
                let name = format!("at{}.lan", run.now);
                self.set_name_without_check(node, &name)?;
                self.world.full.insert(node);
                Some("hosts_file_fails")
            }
            Toggle::File(_) => None,
            // Each fall doubles the wait of its recovery.
            Toggle::Service(Service::App)
                if self.falls == 2 && !world.dead.contains(&Service::App) =>
            {
                None
            }
            Toggle::Service(service) => {
                let is_dead = flip(&mut world.dead, service);
                self.falls += u32::from(is_dead && service == Service::App);
                let until = if is_dead { u64::MAX } else { 0 };
                run.net
                    .services
                    .fail(service.address(), Failure::Refuses, until);
                is_dead.then_some("service_fails")
            }
        };
        if let Some(fault) = fault {
            *self.run.faults.counts.entry(fault).or_default() += 1;
        }
        self.checks.change(&self.world, self.run.now);
        Ok(())
    }

    fn set_route(&mut self, node: Site, route: Route) {
        self.run.net.receiver.set_route(node, route);
        self.checks.change(&self.world, self.run.now);
    }

    /// Runs until no message is due. The checks limit that time.
    fn until_reported(&mut self) -> Outcome {
        while self.advance()? {}
        Ok(())
    }

    fn wait(&mut self, millis: u64) -> Outcome {
        let end = self.run.now + millis;
        while self.run.now < end {
            self.advance()?;
        }
        Ok(())
    }

    /// Runs for 200 ms, and returns whether a message is due.
    fn advance(&mut self) -> Result<bool, String> {
        (0..200 / TICK).try_for_each(|_| self.run.step())?;
        self.checks.check(self.leader(), self.run.now)
    }

    fn leader(&self) -> Option<Site> {
        let mut majority = self.world.majority().into_iter();
        majority.find(|node| {
            self.run
                .machines
                .iter()
                .any(|it| it.id == *node && it.leads())
        })
    }

    fn shuffled_nodes(&mut self) -> [Site; 3] {
        let mut nodes = NODES;
        nodes.rotate_left(self.rng.pick(&[0, 1, 2]));
        nodes
    }

    fn set_names(&mut self, node: Site, names: &[(String, Service)]) -> Outcome {
        let check = Check {
            probe: Probe::tcp(80),
            timing: Timing::new(Some(Duration::from_secs(1)), None)?,
        };
        let mut requests = Vec::new();
        for (name, service) in names {
            let first = vec![Address::new(service.address())];
            let (pools, mode) = match service {
                Service::App => (vec![first], Mode::Autonomous),
                _ => (vec![first, vec![standby()]], Mode::Failback),
            };
            let set = SetFailover::new(name.parse()?, None, pools, Some(check.clone()), mode)?;
            requests.push((&set).into());
        }
        self.call(node, requests, set_failover)
    }

    fn set_name_without_check(&mut self, node: Site, name: &str) -> Outcome {
        let set = SetFailover::new(
            name.parse()?,
            None,
            vec![vec![standby()]],
            None,
            Mode::Failback,
        )?;
        self.call(node, vec![(&set).into()], set_failover)
    }

    /// Sends all `requests` to `node` at once, and repeats each until it succeeds.
    fn call<T: Clone + 'static>(
        &mut self,
        node: Site,
        requests: Vec<T>,
        call: impl AsyncFn(Channel, T) -> Result<(), Status> + 'static,
    ) -> Outcome {
        let channel = self.channels[usize::try_from(node - 1)?].clone();
        let task = self.run.spawn(async move {
            let calls = requests.iter().map(async |request| {
                while let Err(status) = call(channel.clone(), request.clone()).await {
                    note!("operator: {}", status.message());
                    sleep(Duration::from_millis(300)).await;
                }
            });
            join_all(calls).await;
        });
        Ok(self
            .run
            .until("the operator's calls", CALLS_MAX, |_| task.is_finished())?)
    }
}

async fn set_failover(channel: Channel, request: SetFailoverRequest) -> Result<(), Status> {
    let mut client = FailoverServiceClient::new(channel);
    client.set_failover(request).await.map(drop)
}

/// The address that never fails.
fn standby() -> Address {
    Address::new([10, 9, 0, 9].into())
}

/// Adds `item` to `set`, or removes it. Returns whether it was added.
fn flip<T: Ord>(set: &mut BTreeSet<T>, item: T) -> bool {
    !set.remove(&item) && set.insert(item)
}
