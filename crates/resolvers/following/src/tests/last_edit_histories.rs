//! Seeded edits in resolvers and in the cluster, against a plain map of the last edits.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Host, RecordSet, RecordType};
use test_support::SeededRng;

use super::Cluster;
use super::histories::{any_line, any_name};
use super::resolver::Resolver;
use super::stories::Home;
use crate::release;

/// The file of x is deployed from a source, and that of y is edited by hand. Four addresses recur.
#[test]
fn each_resolver_answers_what_a_person_has_last_entered() {
    let first = test_support::seed();
    for seed in (0..test_support::size(40, 5_000)).map(|run| first.wrapping_add(run as u64)) {
        let rng = &mut SeededRng::new(seed, "last edit");
        let mut home = Home::new("file file");
        let mut source = Names::from([("nas", 8), ("tv", 7)]);
        let mut wanted = source.clone();
        // Where a person has entered the present address.
        let mut homes = BTreeMap::from(["nas", "tv"].map(|name| (name, BTreeSet::from(["x"]))));
        let mut steps = Vec::new();
        for _ in 0..30 {
            let name = NAMES[rng.below(3)];
            let address = [None, Some(7), Some(8), Some(18), Some(28)][rng.below(5)];
            let who = ["cmd", "x", "y", "deploy"][rng.below(4)];
            let before = match who {
                "cmd" => wanted.get(name).copied(),
                "x" => source.get(name).copied(),
                "y" => home.entry(1, name),
                _ => address,
            };
            let places = homes.entry(name).or_default();
            if address.is_none() && who.len() == 1 && *places != BTreeSet::from([who]) {
                places.remove(who);
            } else if address != before {
                places.retain(|place| *place != "cmd" && address == wanted.get(name).copied());
                places.insert(who);
                set(&mut wanted, name, address);
            }

            let word = |name: &str, address: Option<u8>| {
                format!(
                    "{name}={}",
                    address.map(|last| last.to_string()).unwrap_or_default()
                )
            };
            if who == "x" {
                set(&mut source, name, address);
            }
            if who == "x" || who == "deploy" {
                let words = source
                    .iter()
                    .map(|(name, address)| word(name, Some(*address)));
                steps.push(format!("x put {}", Vec::from_iter(words).join(" ")));
                for (name, address) in &source {
                    if homes[name] == BTreeSet::from(["cmd"]) && wanted.get(name) == Some(address) {
                        homes.insert(name, BTreeSet::from(["x"]));
                    }
                }
            } else if address != before {
                steps.push(format!("{who} {}", word(name, address)));
            } else {
                continue;
            }
            home.act(steps.last().unwrap());
            for name in NAMES {
                let is_right = home.answers(name, wanted.get(name).copied());
                assert!(is_right, "seed {seed}: {name} after {}", steps.join("; "));
            }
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

/// The last part of the address of each name.
type Names = BTreeMap<&'static str, u8>;

fn set(names: &mut Names, name: &'static str, address: Option<u8>) {
    names.remove(name);
    names.extend(address.map(|address| (name, address)));
}

const NAMES: [&str; 3] = ["nas", "tv", "pc"];
