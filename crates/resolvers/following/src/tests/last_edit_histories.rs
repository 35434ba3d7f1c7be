//! Seeded edits in two resolvers with consent and in the cluster, against a plain map of the last edits.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Host, RecordSet, RecordType};
use test_support::SeededRng;

use super::histories::{any_line, any_name};
use super::last_edit::Resolver;
use super::{Cluster, host};
use crate::release;

#[test]
fn the_cluster_and_all_running_resolvers_have_the_last_edit_of_each_name() {
    let first = test_support::seed();
    for seed in (0..test_support::size(60, 5_000)).map(|run| first.wrapping_add(run as u64)) {
        let mut home = Home::new(seed);
        for number in 1..=40 {
            home.step(&format!("10.0.0.{number}"));
            home.come_to_rest();
        }
    }
}

/// Aliases, CNAMEs, wildcards and static leases, in files that are copied between three resolvers.
#[test]
fn with_entries_of_all_kinds_the_writes_end_and_disabling_loses_no_followed_name() {
    let first = test_support::seed();
    for seed in (0..test_support::size(25, 3_000)).map(|run| first.wrapping_add(run as u64)) {
        let rng = &mut SeededRng::new(seed, "all kinds");
        let mut cluster = Cluster::default();
        let mut resolvers = ["x", "y", "z"].map(|name| Resolver::new(name, "", &mut cluster));
        let mut old_file = Vec::new();
        for _ in 0..40 {
            let here = rng.below(3);
            let lines = &mut resolvers[here].lines;
            let name = any_name(rng);
            match rng.below(8) {
                0..=2 => lines.push(any_line(rng)),
                3 if !lines.is_empty() => drop(lines.remove(rng.below(lines.len()))),
                4 => old_file.clone_from(lines),
                5 => lines.clone_from(&old_file),
                6 => cluster.delete(&name),
                _ => cluster
                    .by_user(release(&cluster.rows_named(&name)))
                    .unwrap(),
            }
            resolvers[here].run(&mut cluster);

            // The others only react, so no name may end, apart from a CNAME whose target has ended.
            let answers = cluster.sets(|row| row.data.kind() != RecordType::CNAME);
            let files = resolvers.each_ref().map(|resolver| &resolver.lines);
            let state = format!("seed {seed}: {files:?} beside {:?}", cluster.rows());
            for resolver in &mut resolvers {
                resolver.run(&mut cluster);
            }
            let now = cluster.sets(|_| true);
            let lost = Vec::from_iter(answers.difference(&now));
            assert!(lost.is_empty(), "{lost:?} is lost; {state}");

            let is_at_rest = (0..4).any(|_| {
                let revision = cluster.hosts.revision();
                for resolver in &mut resolvers {
                    resolver.run(&mut cluster);
                }
                cluster.hosts.revision() == revision
            });
            assert!(is_at_rest, "the writes do not end; {state}");
        }
    }
}

impl Cluster {
    fn sets(&self, counts: fn(&Host) -> bool) -> BTreeSet<RecordSet> {
        let rows = self.hosts.hosts().chain(self.hosts.records());
        let counted = rows.filter(|row| counts(row));
        counted.flat_map(|row| row.record_sets()).collect()
    }
}

/// The address of each name.
type Names = BTreeMap<String, String>;

struct Home {
    seed: u64,
    rng: SeededRng,
    cluster: Cluster,
    machines: [Machine; 2],
    expected: Names,
    /// The machine that has ended an address of a name; `None` for a person.
    ended_by: BTreeMap<(String, String), Option<usize>>,
    steps: Vec<String>,
}

struct Machine {
    resolver: Resolver,
    is_on: bool,
    backups: Vec<Vec<String>>,
}

impl Home {
    fn new(seed: u64) -> Self {
        let mut cluster = Cluster::default();
        let machines = NODES.map(|name| Machine {
            resolver: Resolver::new(name, "", &mut cluster),
            is_on: true,
            backups: Vec::new(),
        });
        Self {
            seed,
            rng: SeededRng::new(seed, "last edit"),
            cluster,
            machines,
            expected: Names::new(),
            ended_by: BTreeMap::new(),
            steps: Vec::new(),
        }
    }

    fn step(&mut self, fresh: &str) {
        let name = format!("n{}.lan", self.rng.below(3));
        let here = self.rng.below(2);
        let act = ACTS[self.rng.below(ACTS.len())];
        self.steps.push(format!("{act} {name} {}", NODES[here]));
        let is_on = self.machines[here].is_on;
        let is_home = self.home_of(&name) == Some(here);
        match act {
            "web" => {
                if self.expected.contains_key(&name) {
                    self.cluster.set_address(&name, fresh);
                } else {
                    self.cluster.add(host(&name, fresh));
                }
                self.expect(&name, Some(fresh), None);
            }
            "web-delete" => {
                self.cluster.delete(&name);
                self.expect(&name, None, None);
            }
            "power" => self.machines[here].is_on = !is_on,
            "replace" => {
                self.machines[here].resolver = Resolver::new(NODES[here], "", &mut self.cluster);
                self.machines[here].is_on = true;
            }
            "type" if is_on => {
                self.write(here, &name, Some(fresh));
                self.expect(&name, Some(fresh), Some(here));
            }
            "deploy" if self.machines.iter().all(|machine| machine.is_on) => {
                self.write(here, &name, Some(fresh));
                self.write(1 - here, &name, Some(fresh));
                self.expect(&name, Some(fresh), Some(here));
            }
            "delete" if is_on => {
                self.write(here, &name, None);
                if is_home {
                    self.expect(&name, None, Some(here));
                }
            }
            "retype" if is_on && is_home => {
                self.write(here, &name, None);
                self.write(here, &name, Some(&self.expected[&name].clone()));
            }
            "backup" => {
                let machine = &mut self.machines[here];
                machine.backups.push(machine.resolver.lines.clone());
            }
            "restore" if is_on => self.restore(here),
            _ => {}
        }
    }

    /// A backup brings back only the names that its own resolver has deleted.
    fn restore(&mut self, here: usize) {
        let machine = &mut self.machines[here];
        if machine.backups.is_empty() || !machine.resolver.lines.is_empty() {
            return;
        }
        machine.resolver.lines = machine.backups[self.rng.below(machine.backups.len())].clone();
        for (name, address) in entries_of(&machine.resolver) {
            let is_own = self.ended_by.get(&(name.clone(), address.clone())) == Some(&Some(here));
            if is_own && !self.expected.contains_key(&name) {
                self.expect(&name, Some(&address), Some(here));
            }
        }
    }

    fn write(&mut self, here: usize, name: &str, address: Option<&str>) {
        let resolver = &mut self.machines[here].resolver;
        resolver.lines.retain(|line| !line.contains(name));
        let line = address.map(|address| format!("host-record={name},{address}"));
        resolver.lines.extend(line);
        resolver.run(&mut self.cluster);
    }

    fn expect(&mut self, name: &str, address: Option<&str>, editor: Option<usize>) {
        if let Some(old) = self.expected.remove(name) {
            self.ended_by.insert((name.to_owned(), old), editor);
        }
        let new = address.map(|address| (name.to_owned(), address.to_owned()));
        self.expected.extend(new);
    }

    fn home_of(&self, name: &str) -> Option<usize> {
        let rows = self.cluster.hosts.stored_at(&name.parse().unwrap());
        let owns = |machine: &Machine| {
            rows.iter()
                .any(|row| row.is_owned_by(&machine.resolver.owner))
        };
        self.machines.iter().position(owns)
    }

    fn come_to_rest(&mut self) {
        let first = self.rng.below(2);
        let mut revisions = Vec::new();
        for index in [first, 1 - first, first, 1 - first, first] {
            let machine = &mut self.machines[index];
            if machine.is_on {
                machine.resolver.run(&mut self.cluster);
            }
            revisions.push(self.cluster.hosts.revision());
        }
        let history = format!("seed {}: {}", self.seed, self.steps.join("; "));
        assert_eq!(
            revisions[2], revisions[4],
            "the writes do not end; {history}"
        );

        let rows = self.cluster.hosts.hosts();
        let mut stored =
            Vec::from_iter(rows.map(|row| (row.hostname.to_string(), row.data.to_string())));
        stored.sort();
        assert_eq!(stored, Vec::from_iter(self.expected.clone()), "{history}");
        for machine in self.machines.iter().filter(|machine| machine.is_on) {
            for (name, address) in entries_of(&machine.resolver) {
                assert_eq!(self.expected.get(&name), Some(&address), "{history}");
            }
        }
    }
}

fn entries_of(resolver: &Resolver) -> Names {
    let entry = |line: &String| {
        let (name, address) = line.strip_prefix("host-record=")?.split_once(',')?;
        Some((name.to_owned(), address.to_owned()))
    };
    resolver.lines.iter().filter_map(entry).collect()
}

const NODES: [&str; 2] = ["x", "y"];
const ACTS: [&str; 11] = [
    "web",
    "web-delete",
    "type",
    "type",
    "delete",
    "retype",
    "deploy",
    "power",
    "backup",
    "replace",
    "restore",
];
