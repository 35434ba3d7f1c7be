//! Tests of the whole crate, on tables that exchange lists as nodes do.

mod agreement;
mod containers;
mod devices;
mod files;
mod lines;
mod lists;
mod reservations;
mod rules;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use hosts::{Command, Decision, HostFields, Mac, Projection, Revision, Stamp, Timestamp};

use crate::{
    ANSWER_BYTES_MAX, Containers, Counts, End, Entry, FILE_BYTES_MAX, FileLease, InvalidAnswer,
    InvalidFile, LeaseFile, List, Names, Now, Row, Settings, Source, Table, Version,
    default_network, is_kea, parse, parse_containers, parse_kea,
};

/// When the samples were taken, in seconds since 1970.
const START: u64 = 1_798_274_084;
const HOUR: u64 = 3600;

const ATTIC: usize = 0;
const CELLAR: usize = 1;
const SHED: usize = 2;

/// Three nodes. Each call takes up to `delay_millis` in each direction.
struct House {
    nodes: [Node; 3],
    records: Projection,
    millis: u64,
    delay_millis: u64,
}

struct Node {
    settings: Settings,
    table: Table,
    started_millis: u64,
    /// The wall clock at the start of the test.
    wall_millis: u64,
    is_connected: bool,
    must_call: bool,
    lists_received: usize,
}

impl House {
    fn new() -> Self {
        Self::with(|_, _| {})
    }

    fn with(change: impl Fn(usize, &mut Settings)) -> Self {
        let nodes = [(ATTIC, "attic"), (CELLAR, "cellar"), (SHED, "shed")].map(|(at, name)| {
            let mut settings = Settings {
                node: name.into(),
                site: None,
                domain: "lan".parse().unwrap(),
                networks: vec!["10.0.0.0/16".parse().unwrap()],
                share: true,
                on_openwrt: false,
            };
            change(at, &mut settings);
            Node {
                table: Table::new(settings.clone()),
                settings,
                started_millis: 0,
                wall_millis: START * 1000,
                is_connected: true,
                must_call: false,
                lists_received: 0,
            }
        });
        let mut house = Self {
            nodes,
            records: Projection::new(),
            millis: 0,
            delay_millis: 0,
        };
        (0..3).for_each(|at| house.start(at, ""));
        house.settle();
        house
    }

    fn members(&self) -> BTreeMap<u64, String> {
        let names = self.nodes.iter().map(|node| node.settings.node.clone());
        (1..).zip(names).collect()
    }

    fn now(&self, at: usize) -> Now {
        let node = &self.nodes[at];
        Now {
            monotonic: Duration::from_millis(self.millis - node.started_millis),
            wall: Timestamp::from_millis(node.wall_millis + self.millis),
        }
    }

    /// Starts a node again, with this lease file and nothing in memory.
    fn start(&mut self, at: usize, file: &str) {
        let members = self.members();
        let node = &mut self.nodes[at];
        node.table = Table::new(node.settings.clone());
        node.table.set_members(members);
        (node.started_millis, node.is_connected) = (self.millis, true);
        self.read(at, file);
    }

    fn read(&mut self, at: usize, file: &str) {
        let now = self.now(at);
        self.nodes[at]
            .table
            .set_file(0, parse(file.as_bytes()).unwrap(), now);
        self.tick(at);
    }

    fn write(&mut self, at: usize, file: &str) {
        self.read(at, file);
        self.settle();
    }

    /// A line of dnsmasq for the device with this MAC, at 10.0.0.0 + `host`, from now on the node's clock.
    fn line(&self, at: usize, mac: u16, host: u16, name: &str, seconds: u64) -> String {
        let ends = self.now(at).wall.as_millis() / 1000 + seconds;
        let [high, low] = mac.to_be_bytes();
        format!(
            "{ends} {} {} {name} *\n",
            Mac::observed([2, 0, 0, 0, high, low]),
            ip(host)
        )
    }

    fn tick(&mut self, at: usize) {
        let now = self.now(at);
        let node = &mut self.nodes[at];
        node.must_call |= node.table.tick(now).share;
    }

    fn call(&mut self, from: usize, to: usize) {
        if from == to || !self.nodes[from].is_connected || !self.nodes[to].is_connected {
            return;
        }
        let known = self.nodes[to].table.versions(self.now(to));
        let (table, now) = (&self.nodes[from].table, self.now(from));
        let (own, asked) = (table.own_if_newer(&known, now), table.versions(now));
        self.deliver(from, to, own.into_iter().collect(), &asked);
        let (table, now) = (&self.nodes[to].table, self.now(to));
        let (lists, answered) = (table.newer_than(&asked, now), table.versions(now));
        self.deliver(to, from, lists, &answered);
    }

    fn deliver(&mut self, from: usize, to: usize, lists: Vec<List>, versions: &[Version]) {
        self.millis += self.delay_millis;
        let (now, sender) = (self.now(to), self.nodes[from].settings.node.clone());
        let node = &mut self.nodes[to];
        node.lists_received += lists.len();
        for list in lists {
            node.table.receive(list, now);
        }
        node.table.heard(&sender, versions, now);
        self.tick(to);
    }

    /// Makes the calls that are due, until there are none.
    fn settle(&mut self) {
        (0..3).for_each(|at| self.tick(at));
        for _ in 0..40 {
            let Some(from) = self.nodes.iter().position(|node| node.must_call) else {
                return;
            };
            self.nodes[from].must_call = false;
            (0..3).for_each(|to| self.call(from, to));
        }
        panic!("the nodes do not stop sending lists");
    }

    /// Lets time pass, with calls at least once a minute.
    fn wait(&mut self, seconds: u64) {
        for step in (0..seconds).step_by(60) {
            self.millis += (seconds - step).min(60) * 1000;
            self.nodes.iter_mut().for_each(|node| node.must_call = true);
            self.settle();
        }
    }

    fn names(&self, at: usize) -> Names {
        self.nodes[at].table.names(&self.records, self.now(at))
    }

    /// The second file without its header.
    fn file(&self, at: usize) -> String {
        self.names(at).file().split_once('\n').unwrap().1.to_owned()
    }

    fn warnings(&self, at: usize) -> Vec<String> {
        self.names(at).warnings().to_vec()
    }

    fn notes(&self, at: usize) -> Vec<String> {
        let text = |row: &Row| format!("{} {}", row.name, row.note().unwrap_or_default());
        self.names(at)
            .rows()
            .iter()
            .map(|row| text(row).trim().to_owned())
            .collect()
    }

    /// Checks a name on all connected nodes.
    #[track_caller]
    fn assert_resolves(&self, name: &str, host: Option<u16>) {
        for at in (0..3).filter(|at| self.nodes[*at].is_connected) {
            assert_eq!(
                self.names(at).address(name),
                host.map(ip),
                "{name} on node {at}"
            );
        }
    }

    fn add(&mut self, new: HostFields) {
        self.commit(&Command::AddHost(new));
    }

    fn commit(&mut self, command: &Command) {
        let revision = self.records.revision().get() + 1;
        let stamp = Stamp {
            at: Timestamp::from_millis(revision),
            clock: None,
            by: "admin:alice".parse().unwrap(),
            from: None,
            request: format!("r{revision}").parse().unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(revision) << 64,
        };
        let Decision::Commit(change) = hosts::decide(&self.records, command, stamp).unwrap() else {
            panic!("no change");
        };
        self.records
            .apply(Revision::new(revision), &change)
            .unwrap();
    }
}

/// A host or a record from `NAME TYPE DATA`.
fn record(text: &str) -> HostFields {
    let words: Vec<_> = text.split(' ').collect();
    HostFields::parse_record(words[0], words[1], words[2]).unwrap()
}

fn ip(host: u16) -> Ipv4Addr {
    Ipv4Addr::from_bits(0x0a00_0000 + u32::from(host))
}
