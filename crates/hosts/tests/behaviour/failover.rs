//! Failover names and sites. This file has the helpers of the tests below it.

mod alone;
mod checks;
mod commands;
mod files;
mod limits;
mod lists;
mod lost_hosts;
mod maintenance;
mod model;
mod options;
mod past;
mod site_verdicts;
mod sticky_pools;
mod verdicts;
mod versions;

use std::collections::BTreeSet;
use std::sync::Arc;

use hosts::failover::{
    Check, FailoverCommand, Fault, Judgement, Mode, Observation, Opinion, Policy, SetFailover,
    Site, Target, Timing, Why,
};
use hosts::{
    Actor, Address, Answer, Command, ConflictMode, Decision, Host, HostFields, HostPatch, Hostname,
    ImportRow, Outcome, Projection, Rejection, RenderOptions, RestoreError, Row, RowKey, Stamp,
    decide,
};
use hosts_formats::render::render;
use hosts_formats::{FileFormat, Invalid, parse};

use crate::world::{World, address, aliases, between, delete, name, reason, row, update};

const A: &str = "10.0.0.7";
const B: &str = "10.0.0.8";
const C: &str = "10.0.0.9";
const DB: &str = "db.lan";

/// `db.lan` at [`A`], with the standby [`B`].
fn pair(mode: Mode) -> World {
    let mut world = World::new();
    world
        .admin(&set(DB, "", &[A, B], "tcp:5432", mode))
        .unwrap();
    world
}

/// An empty cluster in which all members read format 13.
fn upgraded() -> World {
    let mut world = World::new();
    world.cross(&Command::Withdraw);
    world
}

/// Each of `pools` has addresses with commas between them. An empty site or probe is none.
fn set(hostname: &str, in_site: &str, pools: &[&str], probe: &str, mode: Mode) -> Command {
    let check = (!probe.is_empty()).then(|| check(probe, 1000));
    set_with(hostname, in_site, pools, check, mode)
}

fn set_with(
    hostname: &str,
    in_site: &str,
    pools: &[&str],
    check: Option<Check>,
    mode: Mode,
) -> Command {
    let pools = pools.iter().map(|it| it.split(',').map(address).collect());
    let set = SetFailover::new(name(hostname), site(in_site), pools.collect(), check, mode);
    Command::Failover(FailoverCommand::Set(set.unwrap()))
}

fn check(probe: &str, interval_ms: u32) -> Check {
    Check {
        probe: probe.parse().unwrap(),
        timing: Timing::from_millis(Some(interval_ms), None).unwrap(),
    }
}

fn site(text: &str) -> Option<Site> {
    Site::parse_optional(text).unwrap()
}

fn in_site(line: &str, text: &str) -> HostFields {
    HostFields {
        policy: Policy::new(site(text), None),
        ..row(line)
    }
}

fn drain(ip: &str) -> Command {
    let address = address(ip);
    Command::Failover(FailoverCommand::Drain { address })
}

fn resume(ip: &str) -> Command {
    let address = address(ip);
    Command::Failover(FailoverCommand::Resume { address })
}

fn fail_back(hostname: &str) -> Command {
    let name = name(hostname);
    Command::Failover(FailoverCommand::Return { name })
}

fn end(hostname: &str, in_site: &str) -> Command {
    let (name, site) = (name(hostname), site(in_site));
    Command::Failover(FailoverCommand::Delete { name, site })
}

fn import(format: FileFormat, text: &str, mode: ConflictMode) -> Command {
    let rows = parse(format, text.as_bytes(), Invalid::Reject)
        .unwrap()
        .rows;
    Command::ImportHosts {
        rows: rows.into_iter().map(ImportRow::from).collect(),
        mode,
        delete_all: false,
        records: None,
    }
}

/// The warnings about drains, sticky pools and empty lists.
fn warnings(before: &Projection, after: &Projection) -> Vec<String> {
    let found = between(before, after).of_failover.into_iter();
    found.map(|(_, message)| message).collect()
}

fn judgement(target: Target, up: bool) -> Judgement {
    let fault = (!up).then_some(Fault::Timeout);
    let observation = Observation {
        observer: "attic".to_owned(),
        opinion: fault.map_or(Opinion::Up, Opinion::Down),
    };
    Judgement {
        target,
        fault,
        observations: vec![observation],
    }
}

/// The lines of the hosts file of a node, without the header.
fn file(hosts: &Projection, in_site: &str) -> Vec<String> {
    let visible = hosts.visible(site(in_site).as_ref());
    let text = String::from_utf8(render(&visible, &RenderOptions::default())).unwrap();
    text.lines().skip(1).map(str::to_owned).collect()
}

/// The addresses of a name in that file, with commas between them.
fn resolve(hosts: &Projection, hostname: &str, in_site: &str) -> String {
    let lines = file(hosts, in_site);
    let lines = lines.iter().filter_map(|line| line.split_once(' '));
    let named = lines.filter(|(_, names)| names.split(' ').any(|it| it == hostname));
    named.map(|(ip, _)| ip).collect::<Vec<_>>().join(",")
}

impl World {
    fn stamp_of(&mut self, by: &str, command: &Command) -> Stamp {
        let by = by.parse().unwrap();
        Stamp {
            by,
            ..self.stamp(command)
        }
    }

    fn decide_as(&mut self, by: &str, command: &Command) -> Result<Decision, Rejection> {
        let stamp = self.stamp_of(by, command);
        decide(&self.hosts, command, stamp)
    }

    fn run_as(&mut self, by: &str, command: &Command) -> Result<Answer, Rejection> {
        match self.decide_as(by, command)? {
            Decision::Commit(change) => self.apply(&change).map(|applied| applied.answer),
            Decision::Answered(answer) | Decision::Unchanged(answer) => Ok(answer),
        }
    }

    /// Runs `command` as the change that raises the level to format 13.
    fn cross(&mut self, command: &Command) {
        self.raise(13, command);
    }

    fn raise(&mut self, format: u32, command: &Command) {
        let Ok(Decision::Commit(mut change)) = self.decide_as("admin:root", command) else {
            panic!("not a change");
        };
        change.events.push(hosts::Event::FormatRaised { format });
        self.apply(&change).unwrap();
    }

    fn admin(&mut self, command: &Command) -> Result<Answer, Rejection> {
        self.run_as("admin:root", command)
    }

    /// The verdicts on all targets at these addresses, as one command.
    fn verdicts(&self, verdicts: &[(&str, bool)]) -> Command {
        let targets = self.hosts.targets().into_keys();
        let judgements = targets.filter_map(|target| {
            let (_, up) = verdicts.iter().find(|it| address(it.0) == target.address)?;
            Some(judgement(target, *up))
        });
        Command::Judge(judgements.collect())
    }

    fn judge(&mut self, verdicts: &[(&str, bool)]) -> Answer {
        self.run_as("node:1", &self.verdicts(verdicts)).unwrap()
    }

    fn down(&mut self, ip: &str) -> Answer {
        self.judge(&[(ip, false)])
    }

    fn up(&mut self, ip: &str) -> Answer {
        self.judge(&[(ip, true)])
    }

    /// What a node without a site publishes for `db.lan`, and why.
    fn db(&self) -> (String, Why) {
        let why = self.hosts.select(&name(DB), None).why;
        (resolve(&self.hosts, DB, ""), why)
    }

    #[track_caller]
    fn assert_db(&self, addresses: &str, why: Why) {
        assert_eq!(self.db(), (addresses.to_owned(), why));
    }

    /// The host of `db.lan` at an address.
    fn db_at(&self, ip: &str) -> Arc<Host> {
        let id = self.hosts.owner(address(ip), &name(DB)).unwrap();
        Arc::clone(self.hosts.host(id).unwrap())
    }

    #[track_caller]
    fn assert_restorable(&self) {
        let again = Projection::restore(self.hosts.position(), self.hosts.rows()).unwrap();
        assert_eq!(again, self.hosts);
        assert_eq!(again.digest(), self.hosts.digest());
    }
}
