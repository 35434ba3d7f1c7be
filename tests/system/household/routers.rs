//! The shape with one box and two small routers: their faults, and the invariants at a device that asks a router.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::number;

use super::dhcp::{self, POOL, offer};
use super::expected::NO_ADDRESS;
use super::following::{Source, is_about_following};
use super::gate::Hardware;
use super::house::House;
use super::invariants::{SLACK_SECONDS, all, ensure, list, until};
use super::model::Model;
use super::network::{Alarm, ask, open};
use super::steps::{FAILOVER, Fault, Gate, HOSTS, Mishap, Name, Shape, Step, WILDCARDS};
use crate::support::small_router::{SSH_SETTINGS, SmallRouter, TYPING};

/// For each name, the answers that a file may have.
type Answers = BTreeMap<Name, BTreeSet<String>>;

pub(crate) struct Router {
    pub(crate) hardware: Hardware,
    /// The file that its dnsmasq reads.
    memory: Answers,
    /// The file in flash, which is written with a delay: any that it has had since its installation.
    flash: Answers,
    /// What it may offer to the device of each host. Its reservations are in flash at once.
    offers: Answers,
}

impl Router {
    pub(crate) fn system(&self) -> &SmallRouter {
        self.hardware.system()
    }
}

/// A router answers a change within this time.
const CHANGE_TIME: Duration = Duration::from_millis(1500);

fn name(gate: Gate) -> String {
    format!("router{}", gate + 1)
}

pub(crate) fn address(gate: Gate) -> String {
    format!("192.168.1.{}", gate + 2)
}

/// The names that are in a copy.
fn copied() -> Vec<Name> {
    [&HOSTS[..], &FAILOVER, &WILDCARDS].concat()
}

fn merge(into: &mut Answers, more: &Answers) {
    for (name, answers) in more {
        into.entry(name).or_default().extend(answers.clone());
    }
}

impl Model {
    /// Whether the step belongs to this shape, and the routers are in a state for it.
    pub(crate) fn fits_routers(&self, step: Step) -> bool {
        use Step::*;
        let has_routers = self.shape == Shape::Routers;
        match step {
            Reserve(_) => has_routers,
            AccessPoint(upkeep) => has_routers && self.permits_upkeep(upkeep),
            Vlan => has_routers && self.permits_vlan(),
            // The model of the owner's files lacks the names of the VLAN.
            On(..) if self.has_vlan => false,
            Restart(gate) | Begin(Fault::Router(gate, _)) => {
                has_routers && !self.has_mishap(gate, &[Mishap::Power])
            }
            Repair(Fault::Router(gate, Mishap::Reset)) => {
                self.speaks(0) && self.router_replies(gate)
            }
            Add(_) | Change(_) | Delete(_) | Undo | Snapshot | Rollback | Drain(_)
            | DrainName(_) | Resume => true,
            Reboot(_) | Upgrade(_) | Wait | Repair(_) | On(..) | Edit(_) | Withdraw(_) => true,
            Begin(Fault::Power(_) | Fault::Node(_) | Fault::Link(_)) => true,
            _ => !has_routers,
        }
    }

    fn offers(&self) -> Answers {
        HOSTS.map(|it| (it, [self.offer(it)].into())).into()
    }

    pub(crate) fn has_mishap(&self, gate: Gate, mishaps: &[Mishap]) -> bool {
        mishaps.iter().any(|&it| self.has(Fault::Router(gate, it)))
    }

    pub(crate) fn router_replies(&self, gate: Gate) -> bool {
        !self.has_mishap(gate, &[Mishap::Power, Mishap::Link, Mishap::Dnsmasq])
    }

    /// Whether the node can write the file of the router.
    pub(crate) fn feeds(&self, gate: Gate) -> bool {
        self.speaks(0) && !self.has_mishap(gate, &[Mishap::Power, Mishap::Link, Mishap::Reset])
    }

    /// What the status must say of the router.
    fn router_state(&self, gate: Gate) -> &'static str {
        match (
            self.speaks(0) && self.router_replies(gate),
            self.feeds(gate),
        ) {
            (false, _) => "silent",
            (true, false) => "wrong",
            (true, true) => "right",
        }
    }
}

impl House {
    pub(crate) fn add_routers(&mut self) -> Result<(), String> {
        for gate in 0..2 {
            self.routers.push(Router {
                hardware: Hardware::new(name(gate), &address(gate), dhcp::settings(gate)),
                memory: Answers::new(),
                flash: Answers::new(),
                offers: Answers::new(),
            });
            let (address, name) = (address(gate), name(gate));
            self.write_file(Source::Router(gate))?;
            let follow = self.entries_option(Source::Router(gate));
            let add =
                format!("router-hosts router add {address} --kind openwrt --name {name} {follow}");
            self.log_in(&add)?;
        }
        Ok(())
    }

    /// Runs a command that asks for the password of a router.
    pub(crate) fn log_in(&self, command: &str) -> Result<(), String> {
        let script = format!("{SSH_SETTINGS}\n{TYPING} {command}");
        self.on(0).run(&script).map(drop)
    }

    /// Takes a permitted step, and waits for the invariants.
    pub(crate) fn live_with_routers(&mut self, step: Step) -> Result<(), String> {
        let (before, messages) = (self.model.clone(), self.phone.messages().len());
        // A box without its cable, also at a boot, finds both web servers dead.
        if let Step::Repair(fault) = step {
            self.count_falls(fault);
        }
        self.model.apply(step);
        match step {
            Step::Restart(gate) => {
                self.routers[gate].hardware.switch(false);
                self.switch(gate, true);
            }
            Step::Begin(Fault::Router(gate, what)) => self.cause(gate, what, true)?,
            Step::Repair(Fault::Router(gate, what)) => self.cause(gate, what, false)?,
            Step::AccessPoint(upkeep) => self.keep_access_point(upkeep)?,
            Step::Vlan => self.add_vlan()?,
            _ => self.take(step, &before)?,
        }
        if self.model.data.names != before.data.names {
            self.routers_follow_in_time()?;
        }
        self.await_routers()?;
        let is_lasting = |&gate: &Gate| {
            [&before, &self.model]
                .iter()
                .all(|it| it.router_state(gate) != "right")
        };
        let new = self.phone.messages().split_off(messages);
        all((0..2).filter(is_lasting).map(|gate| {
            let ends = new.iter().any(|it| is_about(it, gate) && !it.begins);
            ensure(!ends, || {
                format!("the alarm about {} ends too early", name(gate))
            })
        }))
    }

    fn cause(&mut self, gate: Gate, what: Mishap, begins: bool) -> Result<(), String> {
        match what {
            Mishap::Power => self.switch(gate, !begins),
            Mishap::Reset if begins => {
                let router = &mut self.routers[gate];
                router.hardware.reset();
                router.flash = copied()
                    .into_iter()
                    .map(|it| (it, [NO_ADDRESS.to_owned()].into()))
                    .collect();
                router.memory.clone_from(&router.flash);
                router.offers = HOSTS.map(|it| (it, [POOL.to_owned()].into())).into();
                self.write_blank_file(Source::Router(gate))?;
            }
            Mishap::Reset => {
                let command = until(|| self.printed_command(gate))?;
                // The router has lost the owner's choice, too.
                let entries = self.entries_option(Source::Router(gate));
                let (command, _) = command.split_once(" --entries").unwrap_or((&command, ""));
                self.log_in(&format!("{command} {entries}"))?;
                self.routers[gate].flash.clear();
            }
            Mishap::Link | Mishap::Dnsmasq => {}
        }
        self.wire_router(gate);
        Ok(())
    }

    fn switch(&mut self, gate: Gate, on: bool) {
        let router = &mut self.routers[gate];
        router.hardware.switch(on);
        router.memory.clone_from(&router.flash);
        self.wire_router(gate);
    }

    /// Makes the cable and dnsmasq agree with the model.
    fn wire_router(&mut self, gate: Gate) {
        let lacks = |what| !self.model.has_mishap(gate, &[what]);
        if lacks(Mishap::Power) {
            let (has_link, has_dnsmasq) = (lacks(Mishap::Link), lacks(Mishap::Dnsmasq));
            self.routers[gate].hardware.wire(has_link, has_dnsmasq);
        }
    }

    /// The command in the remedy for a router that was reset.
    fn printed_command(&self, gate: Gate) -> Result<String, String> {
        let status = self.on(0).output("router-hosts status");
        let remedy = problem(&status.json, gate).and_then(|it| it["remedy"]["text"].as_str());
        let mut commands = remedy.unwrap_or_default().split('`').skip(1).step_by(2);
        let command = commands.find(|it| it.starts_with("router-hosts router add"));
        command.map(str::to_owned).ok_or(status.text)
    }

    /// The fault of one router does not delay the other. A failover name may wait for a check.
    fn routers_follow_in_time(&self) -> Result<(), String> {
        let slack = Duration::from_secs(number("ROUTER_HOSTS_SLACK", SLACK_SECONDS));
        let (model, end) = (&self.model, Instant::now() + CHANGE_TIME + slack);
        let right = model.answers(&model.data.names, 1);
        for gate in (0..2).filter(|&it| model.router_state(it) == "right") {
            let has_offers = || offers(&address(gate), &model.offers());
            while let Err(error) = answers(gate, &HOSTS, &right).and_then(|()| has_offers()) {
                ensure(Instant::now() < end, || {
                    format!("the change is late: {error}")
                })?;
                thread::sleep(Duration::from_millis(50));
            }
        }
        Ok(())
    }

    /// Waits until the devices, the status and the phone agree with the model.
    pub(crate) fn await_routers(&mut self) -> Result<(), String> {
        until(|| {
            self.model.waiting = self.waiting_servers();
            self.model.settle(self.model.majorities().remove(0));
            let statuses = self.statuses();
            self.mend_entries(&statuses)?;
            let right = self.model.answers(&self.model.data.names, 1);
            for (gate, router) in self.routers.iter_mut().enumerate() {
                // The hosts can be in flash before the first records have arrived.
                let no_records =
                    Answers::from(WILDCARDS.map(|name| (name, [NO_ADDRESS.to_owned()].into())));
                merge(&mut router.flash, &no_records);
                // Without dnsmasq, the test cannot see when the file has arrived.
                if self.model.router_state(gate) == "right" {
                    router.memory.clear();
                    router.offers.clear();
                }
                if self.model.feeds(gate) {
                    merge(&mut router.memory, &right);
                    merge(&mut router.flash, &right);
                    merge(&mut router.offers, &self.model.offers());
                }
            }
            let replying = (0..2).filter(|&it| self.model.router_replies(it));
            let devices = replying.flat_map(|it| {
                let router = &self.routers[it];
                [
                    answers(it, &copied(), &router.memory),
                    offers(&address(it), &router.offers),
                ]
            });
            let model = &self.model;
            let is_reached = model.is_on(0) && !model.has(Fault::Link(0));
            let devices =
                devices.chain(is_reached.then(|| offers(&model.address(0), &model.offers())));
            all(devices.chain([
                self.status_is_true(),
                self.phone_has_routers(),
                self.access_point_has_devices(),
                self.short_names_have_their_domains(),
                self.last_edits_count(&statuses),
            ]))
        })
    }

    /// The status names each router with a fault, and no other one. The health of the node does not depend on them.
    fn status_is_true(&self) -> Result<(), String> {
        let model = &self.model;
        if !model.runs(0) {
            return Ok(());
        }
        let status = self.on(0).output("router-hosts status").json;
        let is_true = |gate: Gate| {
            let state = model.router_state(gate);
            status["routers"][gate]["state"] == state
                && problem(&status, gate).is_some() == (state != "right")
        };
        let verdict = if model.faults.is_empty() {
            "healthy"
        } else {
            "degraded"
        };
        ensure((0..2).all(is_true) && status["verdict"] == verdict, || {
            format!(
                "the status says {}: {}",
                status["explanation"], status["routers"]
            )
        })?;
        self.on(0).run("router-hosts health").map(drop)
    }

    fn phone_has_routers(&self) -> Result<(), String> {
        let open = open(&self.phone.messages());
        all((0..2).filter(|_| self.model.speaks(0)).map(|gate| {
            let (is_open, state) = (
                open.iter().any(|it| is_about(it, gate)),
                self.model.router_state(gate),
            );
            ensure(is_open == (state != "right"), || {
                format!(
                    "{} is {state}, and its alarm is open: {is_open}",
                    name(gate)
                )
            })
        }))
    }
}

/// Whether a device gets one of the `right` answers for each of these names.
fn answers(gate: Gate, names: &[Name], right: &Answers) -> Result<(), String> {
    let got = names.iter().zip(ask(&address(gate), names));
    all(got.map(|(host, got)| {
        let right = &right[host];
        ensure(right.contains(&got), || {
            format!("at {}, {host} is {got} instead of {right:?}", name(gate))
        })
    }))
}

/// Whether the device of each host is offered one of the `right` addresses.
fn offers(server: &str, right: &Answers) -> Result<(), String> {
    all(right.iter().map(|(host, right)| {
        let got = offer(server, host);
        ensure(right.contains(&got), || {
            format!("{server} offers the device of {host} {got} instead of {right:?}")
        })
    }))
}

fn problem(status: &Value, gate: Gate) -> Option<&Value> {
    let words = format!("router {}", name(gate));
    list(&status["problems"])
        .iter()
        // These are warnings, and do not show whether the router works.
        .filter(|problem| problem["code"] != "NAMES_DIFFER" && !is_about_following(problem))
        .find(|problem| problem["fact"].to_string().contains(&words))
}

fn is_about(alarm: &Alarm, gate: Gate) -> bool {
    alarm.kind == "ROUTER" && alarm.text.contains(&name(gate))
}
