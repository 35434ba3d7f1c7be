//! Seeded histories of three read-only followers, with delays, crashes, cut files, lost quorum, blank machines and edits by a user.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Data, Host, HostEdit, Owner, Projection, RecordName, Revision};
use test_support::SeededRng;

use super::{Cluster, DHCP, entries, host, plan_for};
use crate::targets::is_cname_of;
use crate::{Effect, Memory, Occasion, Plan, keys, release};

#[test]
fn the_writes_end_and_each_entry_is_followed_or_reported() {
    let first = test_support::seed();
    let mut commits = 0;
    for seed in (0..test_support::size(150, 20_000)).map(|run| first.wrapping_add(run as u64)) {
        let mut home = Home::new(seed);
        for _ in 0..200 {
            home.step();
        }
        home.come_to_rest();
        commits += home.commits;
    }
    assert!(commits > 800, "only {commits} commits");
}

struct Home {
    seed: u64,
    rng: SeededRng,
    cluster: Cluster,
    has_quorum: bool,
    nodes: Vec<Node>,
    commits: usize,
}

struct Node {
    owner: Owner,
    lines: Vec<String>,
    /// The state that it has applied.
    known: Projection,
    occasion: Occasion,
    memory: Memory,
    /// A plan on its way to the leader, with the revision for which it was made.
    sent: Option<(Plan, Revision)>,
}

impl Home {
    fn new(seed: u64) -> Self {
        let node = |name| Node {
            owner: Owner::of_resolver(name),
            lines: Vec::new(),
            known: Projection::new(),
            occasion: Occasion::Restore,
            memory: Memory::default(),
            sent: None,
        };
        let mut home = Self {
            seed,
            rng: SeededRng::new(seed, "following"),
            cluster: Cluster::default(),
            has_quorum: true,
            nodes: ["a", "b", "c"].map(node).into(),
            commits: 0,
        };
        let lines: Vec<_> = (0..4).map(|_| any_line(&mut home.rng)).collect();
        for index in 0..3 {
            if home.rng.percent(60) {
                home.nodes[index].lines = lines.clone();
            }
            home.send(index, None);
            home.deliver(index, false);
        }
        home
    }

    fn step(&mut self) {
        let index = self.rng.below(3);
        match self.rng.below(16) {
            0 | 1 => {
                let line = any_line(&mut self.rng);
                self.nodes[index].lines.push(line);
            }
            2 if !self.nodes[index].lines.is_empty() => {
                let line = self.rng.below(self.nodes[index].lines.len());
                self.nodes[index].lines.remove(line);
            }
            3 => self.nodes[index].lines = self.nodes[self.rng.below(3)].lines.clone(),
            4 => self.has_quorum = !self.has_quorum || self.rng.percent(50),
            5 if self.has_quorum => self.edit_by_user(),
            6 => {
                let bytes = self.rng.below(120);
                self.send(index, Some(bytes));
            }
            7..=9 => self.send(index, None),
            10 if self.rng.percent(20) => self.replace(index),
            10 => self.nodes[index].sent = None,
            11 => self.deliver(index, true),
            12 | 13 => self.deliver(index, false),
            _ if self.has_quorum => self.nodes[index].known = self.cluster.hosts.clone(),
            _ => {}
        }
    }

    /// A later step may give it the files of another node.
    fn replace(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        node.lines.clear();
        node.sent = None;
        node.occasion = Occasion::Restore;
    }

    fn edit_by_user(&mut self) {
        let name = any_name(&mut self.rng);
        let rows = self.cluster.hosts.stored_at(&name.parse().unwrap());
        let rows: Vec<Host> = rows.into_iter().map(|row| (**row).clone()).collect();
        match self.rng.below(3) {
            0 => {
                let row = host(&name, &any_address(&mut self.rng));
                // The leader rejects it for a followed name.
                _ = self.cluster.by_user(vec![HostEdit::Add(row)]);
            }
            1 => self.cluster.by_user(release(&rows)).unwrap(),
            _ => self.cluster.delete(&name),
        }
    }

    /// Plans on the state that the node has. A cut file is read once, so only a plan that adds is sent.
    fn send(&mut self, index: usize, cut_at: Option<usize>) {
        let node = &mut self.nodes[index];
        let mut options = node.lines.join(" ");
        options.truncate(cut_at.unwrap_or(usize::MAX));
        if node.occasion != Occasion::Reading {
            node.known = self.cluster.hosts.clone();
        }
        let options = format!("{DHCP} {options}");
        let planned = plan_for(
            &node.owner,
            &options,
            &node.known,
            node.occasion,
            &node.memory,
        );
        if cut_at.is_none() || planned.effect == Effect::Adds {
            node.sent = Some((planned, node.known.revision()));
        }
    }

    /// The leader decides the plan of a node, which may crash before it saves its state.
    fn deliver(&mut self, index: usize, crashes: bool) {
        let node = &mut self.nodes[index];
        let (Some((planned, since)), true) = (node.sent.take(), self.has_quorum) else {
            return;
        };
        let before = self.cluster.hosts.clone();
        let result = self.cluster.by_follower(&node.owner, &planned, since);
        let seed = self.seed;
        assert!(
            result.is_ok() || since != before.revision(),
            "seed {seed}: a current plan is rejected: {result:?}"
        );
        if result.is_ok() && !crashes {
            if !planned.is_preparation {
                node.occasion = Occasion::Reading;
            }
            node.memory = planned.memory;
        }

        let after = &self.cluster.hosts;
        self.commits += usize::from(after.revision() != before.revision());
    }

    fn come_to_rest(&mut self) {
        self.has_quorum = true;
        for _ in 0..PASSES_MAX {
            let mut has_work = false;
            for index in 0..3 {
                self.nodes[index].known = self.cluster.hosts.clone();
                self.send(index, None);
                let Node { sent, memory, .. } = &self.nodes[index];
                let (planned, _) = sent.as_ref().unwrap();
                has_work |= !planned.edits.is_empty() || planned.memory != *memory;
                self.deliver(index, false);
            }
            if !has_work {
                return self.check_result();
            }
        }
        panic!("seed {}: the writes do not end", self.seed);
    }

    /// Each followed row is an entry of its resolver, each entry is followed or reported, and each set has one writer.
    fn check_result(&self) {
        let seed = self.seed;
        let hosts = &self.cluster.hosts;
        let stored: BTreeSet<_> = rows(hosts).flat_map(pairs).collect();
        for node in &self.nodes {
            let options = format!("{DHCP} {}", node.lines.join(" "));
            let entries = entries(&options);
            let planned = plan_for(
                &node.owner,
                &options,
                hosts,
                Occasion::Reading,
                &node.memory,
            );
            if planned.held.is_some() {
                continue;
            }
            let mut wanted = BTreeSet::new();
            for entry in &entries.rows {
                let reading = planned.memory.reading.as_ref().unwrap();
                let is_reported = planned.skipped.iter().any(|one| one.place == entry.place)
                    || keys(&entry.fields).all(|key| reading.outdated().contains(&key));
                for set in entry.fields.record_sets() {
                    let pair = (set.name, entry.fields.data.clone());
                    let is_cname = rows(hosts)
                        .any(|row| row.name() == pair.0 && is_cname_of(row, &entry.fields));
                    assert!(
                        is_reported || is_cname || stored.contains(&pair),
                        "seed {seed}: {pair:?} is lost"
                    );
                    wanted.insert(pair);
                }
            }
            let own = rows(hosts).filter(|row| row.is_owned_by(&node.owner));
            for pair in own.flat_map(pairs) {
                assert!(wanted.contains(&pair), "seed {seed}: {pair:?} is stale");
            }
        }

        let mut writers = BTreeMap::new();
        for row in rows(hosts).filter(|row| row.followed_from().is_some()) {
            for set in row.record_sets() {
                let first = *writers.entry(set).or_insert(row.applied_by());
                assert_eq!(
                    first,
                    row.applied_by(),
                    "seed {seed}: {} has two writers",
                    row.name()
                );
            }
        }
    }
}

pub(super) fn any_name(rng: &mut SeededRng) -> String {
    format!("n{}.lan", rng.below(6))
}

pub(super) fn any_address(rng: &mut SeededRng) -> String {
    format!("10.0.0.{}", 11 + rng.below(4))
}

pub(super) fn any_line(rng: &mut SeededRng) -> String {
    let name = any_name(rng);
    let address = any_address(rng);
    match rng.below(8) {
        0 => format!("cname={name},{}", any_name(rng)),
        1 => format!("address=/{name}/{address}"),
        2 => format!("txt-record={name},note"),
        3 => format!(
            "dhcp-host=00:00:5e:00:53:0{},{address},{name}",
            rng.below(3)
        ),
        4 => format!("host-record={name},{},{address}", any_name(rng)),
        _ => format!("host-record={name},{address}"),
    }
}

fn rows(hosts: &Projection) -> impl Iterator<Item = &Host> {
    hosts.hosts().chain(hosts.records()).map(|row| &**row)
}

fn pairs(row: &Host) -> Vec<(RecordName, Data)> {
    let sets = row.record_sets();
    sets.map(|set| (set.name, row.data.clone())).collect()
}

/// A row is released and split, a name passes to its next writer, a CNAME follows its target, tags are set, and the last
/// pass writes nothing.
const PASSES_MAX: usize = 12;
