//! What people do with two resolvers, and what they then want.
//!
//! A line of `stories.txt` has a title, the kinds of x and y, the steps, and the wish. At first, x has `nas=8 tv=7`, and y
//! is blank; with `2`, y has these entries, too.

use std::collections::BTreeSet;
use std::sync::Arc;

use hosts::{FollowedEntries, ResolverEntries};

use super::resolver::Resolver;
use super::{Cluster, host};
use crate::{Memory, Obstacles, Occasion, release_all};

#[test]
fn each_story_ends_as_wished() {
    let stories = Vec::from_iter(STORIES.lines().filter(|story| !story.starts_with('!')));
    assert_eq!(stories.len(), 42);
    let wrong = Vec::from_iter(stories.into_iter().filter(|story| !is_right(story)));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The nodes see the same in one of the other stories, whose wish is the opposite. The manual lists these limits.
#[test]
fn no_twin_gets_its_wish_at_the_cost_of_the_usual_story() {
    let twins = Vec::from_iter(STORIES.lines().filter(|story| story.starts_with('!')));
    assert_eq!(twins.len(), 5);
    let right = Vec::from_iter(twins.into_iter().filter(|story| is_right(story)));
    assert!(right.is_empty(), "{right:#?}");
}

fn is_right(story: &str) -> bool {
    let parts = Vec::from_iter(story.split(" | "));
    let mut home = Home::new(parts[1]);
    parts[2].split("; ").for_each(|step| home.act(step));
    data(parts[3]).all(|(name, address)| home.answers(name, address))
}

/// The words `NAME=N`. Without a number, the name is absent.
fn data(words: &str) -> impl Iterator<Item = (&str, Option<u8>)> {
    let pairs = words.split(' ').filter_map(|word| word.split_once('='));
    pairs.map(|(name, number)| (name, number.parse().ok()))
}

pub(super) struct Home {
    cluster: Cluster,
    machines: [Machine; 2],
    has_quorum: bool,
}

struct Machine {
    kind: String,
    resolver: Resolver,
    is_on: bool,
    backup: (Vec<String>, BTreeSet<u64>),
    /// Whether an earlier machine has made the backup.
    is_replaced: bool,
}

impl Home {
    pub(super) fn new(kinds: &str) -> Self {
        let kinds = Vec::from_iter(kinds.split(' '));
        let mut cluster = Cluster::default();
        let both = "host-record=nas.lan,10.0.0.8 host-record=tv.lan,10.0.0.7";
        let files = [both, if kinds.len() == 3 { both } else { "" }];
        let machines = [0, 1].map(|index| {
            let obstacles = match kinds[index] {
                "fixed" => Obstacles::read_only(),
                _ => Obstacles::default(),
            };
            let name = ["x", "y"][index];
            let mut resolver = Resolver::with(obstacles, name, files[index], &mut cluster);
            resolver.keeps_marks = kinds[index] != "pihole";
            Machine {
                kind: kinds[index].to_owned(),
                resolver,
                is_on: true,
                backup: Default::default(),
                is_replaced: false,
            }
        });
        Self {
            cluster,
            machines,
            has_quorum: true,
        }
    }

    pub(super) fn act(&mut self, step: &str) {
        let (who, rest) = step.split_once(' ').unwrap_or((step, ""));
        match who {
            "cmd" => data(rest).for_each(|(name, address)| self.command(name, address)),
            "sync" => {
                let [x, y] = &mut self.machines;
                y.resolver.lines.clone_from(&x.resolver.lines);
                y.resolver.occasion = Occasion::Sync;
            }
            "quorum" => self.has_quorum = !self.has_quorum,
            "forget" => self.cluster.forget_history(),
            _ => {
                for index in who.chars().map(|letter| usize::from(letter == 'y')) {
                    self.machines[index].edit(rest, &mut self.cluster);
                    self.settle(index);
                }
            }
        }
        self.settle(0);
    }

    fn command(&mut self, name: &str, address: Option<u8>) {
        let name = format!("{name}.lan");
        match address.map(|number| format!("10.0.0.{number}")) {
            None => self.cluster.delete(&name),
            Some(address) if self.cluster.rows_named(&name).is_empty() => {
                self.cluster.add(host(&name, &address));
            }
            Some(address) => self.cluster.set_address(&name, &address),
        }
    }

    fn settle(&mut self, first: usize) {
        for _ in 0..6 {
            let revision = self.cluster.hosts.revision();
            for index in [first, 1 - first] {
                let Machine {
                    resolver, is_on, ..
                } = &mut self.machines[index];
                if *is_on && self.has_quorum {
                    resolver.run(&mut self.cluster);
                } else if *is_on {
                    resolver.memory = resolver.plan(&self.cluster).interim;
                }
            }
            if self.cluster.hosts.revision() == revision {
                return;
            }
        }
        panic!("the writes do not end");
    }

    /// The last part of the address in the entry of a machine.
    pub(super) fn entry(&self, machine: usize, name: &str) -> Option<u8> {
        let prefix = format!("host-record={name}.lan,10.0.0.");
        let mut lines = self.machines[machine].resolver.lines.iter();
        lines.find_map(|line| line.strip_prefix(&prefix)?.parse().ok())
    }

    /// Whether each running resolver gives only this address, from its entries and from its node.
    pub(super) fn answers(&self, name: &str, address: Option<u8>) -> bool {
        let wanted = BTreeSet::from_iter(address.map(|number| format!("10.0.0.{number}")));
        let name = format!("{name}.lan").parse().unwrap();
        let mut running = self.machines.iter().filter(|machine| machine.is_on);
        running.all(|Machine { resolver, .. }| {
            let own = Vec::from_iter(
                resolver
                    .entries()
                    .rows
                    .into_iter()
                    .map(|entry| entry.fields),
            );
            let followed = FollowedEntries {
                owner: resolver.owner.clone(),
                rows: Some(own.clone()),
                edited: resolver.plan(&self.cluster).edited,
            };
            let entries = ResolverEntries {
                followed: Some(Arc::new(followed)),
                ..ResolverEntries::default()
            };
            let view = self.cluster.hosts.for_resolver(None, &entries);
            let published = view.stored_at(&name).into_iter().map(|row| &row.fields);
            let rows = published.chain(own.iter().filter(|row| row.name() == name));
            BTreeSet::from_iter(rows.map(|row| row.data.to_string())) == wanted
        })
    }
}

impl Machine {
    fn edit(&mut self, words: &str, cluster: &mut Cluster) {
        let verb = words.split(' ').next().unwrap();
        let resolver = &mut self.resolver;
        if verb == "put" || verb == "reset" || words == "replace" {
            resolver.lines.clear();
            resolver.marks.clear();
        }
        match verb {
            "replace" => {
                let releases = release_all(&cluster.hosts, |name| name == resolver.owner.as_str());
                cluster.by_user(releases).unwrap();
                resolver.memory = Memory::default();
                resolver.known = None;
                resolver.occasion = Occasion::Restore;
                (self.is_on, self.is_replaced) = (true, true);
            }
            "save" => self.backup = (resolver.lines.clone(), resolver.marks.clone()),
            "restore" => (resolver.lines, resolver.marks) = self.backup.clone(),
            "on" => self.is_on = true,
            "off" => {
                self.is_on = false;
                resolver.known = Some(cluster.hosts.clone());
            }
            _ => {}
        }
        match (self.kind.as_str(), verb) {
            ("pihole", "restore") if self.is_replaced => resolver.occasion = Occasion::Sync,
            ("pihole", "restore") | ("uci", "restore" | "reset") => {
                resolver.occasion = Occasion::Restore
            }
            _ => {}
        }

        for (name, address) in data(words) {
            let prefix = format!("host-record={name}.lan,");
            resolver.lines.retain(|line| !line.starts_with(&prefix));
            resolver
                .lines
                .extend(address.map(|number| format!("{prefix}10.0.0.{number}")));
        }
    }
}

const STORIES: &str = include_str!("stories.txt");
