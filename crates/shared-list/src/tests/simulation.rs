//! Two or three lists with seeded edits, delays, crashes, copies and lost quorum. Each is written as a file, or row by row.
//!
//! It leaves out one known limit: a copy that has a marker which the node still stores counts as an edit.

use std::collections::VecDeque;

use test_support::SeededRng;

use super::*;

#[test]
fn the_lists_converge_lose_no_typed_entry_and_take_no_stale_edit() {
    for seed in seeds(test_support::size(200, 5000)) {
        assert_eq!(World::run(seed, Markers::Fresh), [].into(), "seed {seed}");
    }
}

#[test]
fn without_the_marker_stale_copies_delete_and_revive_names() {
    let faults = BTreeSet::from_iter(seeds(10).flat_map(|seed| World::run(seed, Markers::Absent)));
    let expected = [
        Fault::Stale(Verb::Add),
        Fault::Stale(Verb::Delete),
        Fault::NameLost,
    ];
    assert!(faults.is_superset(&expected.into()), "{faults:?}");
}

#[test]
fn with_one_marker_during_a_write_row_by_row_a_crash_makes_edits() {
    let mut faults = seeds(200).flat_map(|seed| World::run(seed, Markers::ReplacedLast));
    assert!(faults.any(|fault| matches!(fault, Fault::Stale(_))));
}

fn seeds(count: u64) -> impl Iterator<Item = u64> {
    let first = test_support::seed();
    (0..count).map(move |run| first.wrapping_add(run))
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    /// An edit that nobody has typed, or an offer that has revived a name.
    Stale(Verb),
    EditIgnored,
    NameLost,
    EndlessWrites,
    Diverged,
}

#[derive(Clone, Copy, PartialEq)]
enum Markers {
    Fresh,
    /// All lists look alike, so each difference from the last one is an edit.
    Absent,
    /// A write row by row changes the entries first.
    ReplacedLast,
}

/// The last step of a round before a crash.
#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Read,
    StoreRequest,
    Commit,
    StoreList,
    Write,
}

#[derive(Default)]
struct Resolver {
    loaded: List,
    /// A write that the resolver has not loaded. Each edit overwrites it.
    file: Option<List>,
    is_row_by_row: bool,
    /// The remaining calls of such a write. Edits fall between them, and a crash drops them.
    calls: VecDeque<Step>,
    /// The entries after these calls.
    intended: Entries,
    merge: Merge,
    /// The index in the log that its node has applied.
    applied: usize,
    is_down: bool,
    /// The edits since the last read.
    typed: BTreeSet<(Verb, Entry)>,
    /// The entries before these edits; `None` from a copy until the next loaded write.
    untouched: Option<Entries>,
}

struct World {
    rng: SeededRng,
    markers: Markers,
    log: Vec<Projection>,
    has_quorum: bool,
    answered: BTreeSet<String>,
    backups: Vec<List>,
    /// Typed entries that a node has read, and that nobody deletes.
    promised: Entries,
    writes: usize,
    faults: BTreeSet<Fault>,
}

impl World {
    fn run(seed: u64, markers: Markers) -> BTreeSet<Fault> {
        let mut world = Self {
            rng: SeededRng::new(seed, "lists"),
            markers,
            log: vec![Projection::new()],
            has_quorum: true,
            answered: BTreeSet::new(),
            backups: vec![List::default()],
            promised: Entries::new(),
            writes: 0,
            faults: BTreeSet::new(),
        };
        let mut resolvers = Vec::from_iter((0..2 + seed % 2).map(|_| Resolver {
            is_row_by_row: markers != Markers::Absent && world.rng.percent(50),
            ..Resolver::default()
        }));
        world.rest(&mut resolvers);
        for _ in 0..200 {
            let other = resolvers[world.rng.below(resolvers.len())].loaded.clone();
            let index = world.rng.below(resolvers.len());
            world.event(&mut resolvers[index], other);
        }

        world.has_quorum = true;
        world.rest(&mut resolvers);
        let settled = (world.writes, world.log.len());
        world.rest(&mut resolvers);
        world.expect(
            settled == (world.writes, world.log.len()),
            Fault::EndlessWrites,
        );
        let entries = Entries::from_iter(listed(&world.newest()));
        world.expect(world.promised.is_subset(&entries), Fault::NameLost);
        for resolver in resolvers {
            world.expect(resolver.loaded.entries == entries, Fault::Diverged);
        }
        world.faults
    }

    fn event(&mut self, resolver: &mut Resolver, other: List) {
        let contested = format!("{} n{}", self.rng.below(3), self.rng.below(5));
        match self.rng.below(100) {
            0..30 if !resolver.is_down || self.rng.percent(30) => {
                self.round(resolver, Stage::Write)
            }
            30..48 => resolver.load(1 + self.rng.below(6)),
            48..58 if self.has_quorum => {
                resolver.applied += self.rng.below(self.log.len() - resolver.applied)
            }
            58..74 => resolver.toggle(entry(&contested)),
            74..78 => resolver.toggle(entry(&format!("9 kept{}", self.rng.draw()))),
            78..83 if self.has_quorum => {
                let mut hosts = self.newest();
                commit(
                    &mut hosts,
                    &[format!("{}{contested}", self.rng.pick(&["+", "-"]))],
                );
                self.log.push(hosts);
            }
            83..87 => self.backups.push(resolver.loaded.clone()),
            87..92 => {
                let unmarked = List {
                    entries: resolver.loaded.entries.clone(),
                    markers: BTreeSet::new(),
                };
                let backup = self.rng.pick(&self.backups);
                let copy = self.rng.pick(&[backup, other, unmarked]);
                if self.markers == Markers::Absent || resolver.merge.origin(&copy).is_none() {
                    resolver.loaded = copy;
                    resolver.file = None;
                    resolver.calls.clear();
                    resolver.untouched = None;
                }
            }
            92..97 => {
                let last = self.rng.pick(&[
                    Stage::Read,
                    Stage::StoreRequest,
                    Stage::Commit,
                    Stage::StoreList,
                ]);
                self.round(resolver, last);
            }
            97.. => self.has_quorum = !self.has_quorum,
            _ => {}
        }
    }

    fn round(&mut self, resolver: &mut Resolver, last: Stage) {
        resolver.is_down = last != Stage::Write;
        if resolver.is_down {
            resolver.calls.clear();
        }
        if resolver.file.is_some() || !resolver.calls.is_empty() {
            return;
        }
        self.read(resolver);
        if last != Stage::Read && self.has_quorum && resolver.merge.is_waiting() {
            self.commit(&mut resolver.merge, last);
            resolver.applied = self.log.len() - 1;
        }
        if matches!(last, Stage::StoreList | Stage::Write) {
            let wanted = resolver
                .merge
                .wanted(&listed(&self.log[resolver.applied]).collect());
            let next = resolver.merge.next(wanted, self.marker());
            self.writes += usize::from(next.is_some());
            if last == Stage::Write
                && let Some(next) = next
            {
                self.write(resolver, next);
            }
        }
    }

    fn write(&self, resolver: &mut Resolver, next: List) {
        if !resolver.is_row_by_row {
            resolver.file = Some(next);
            return;
        }
        let mut calls = steps(&resolver.loaded, &next);
        if self.markers == Markers::ReplacedLast {
            calls.sort_by_key(|call| matches!(call, Step::AddMarker(_) | Step::DeleteMarker(_)));
        }
        resolver.calls = calls.into();
        resolver.intended = next.entries;
        resolver.untouched = None;
    }

    fn read(&mut self, resolver: &mut Resolver) {
        if self.markers == Markers::Absent {
            resolver.loaded.markers = [self.marker()].into();
        }
        let now = &resolver.loaded.entries;
        let reading = Reading {
            list: resolver.loaded.clone(),
            maybe_new: now.clone(),
            ..Reading::default()
        };
        let known = listed(&self.log[resolver.applied]).collect();
        let mut edits = resolver.merge.read(&reading, "cluster", &known);
        edits.retain(|edit| edit.verb != Verb::Offer);

        for Edit { verb, entry, .. } in edits.clone() {
            self.expect(resolver.typed.contains(&(verb, entry)), Fault::Stale(verb));
        }
        if let Some(before) = &mut resolver.untouched {
            self.expect(
                &*before ^ now == merge::entries_of(&edits),
                Fault::EditIgnored,
            );
            before.clone_from(now);
        }
        let kept = now.iter().filter(|entry| entry.name.starts_with("kept"));
        self.promised.extend(kept.cloned());
        resolver.typed.clear();
    }

    fn commit(&mut self, merge: &mut Merge, last: Stage) {
        match merge.request() {
            Some(request) if self.answered.contains(request) => merge.finish_commit(),
            _ => merge.abort_commit(),
        }
        let before = self.newest();
        let plan = plan(&before, merge.queue(), &BTreeMap::new());
        let request = self.rng.draw().to_string();
        merge.discard(&(&plan.declined | &plan.restored));
        merge.begin_commit(request.clone(), &plan.refused());
        if last == Stage::StoreRequest {
            return;
        }

        let after = tried(&before, plan.edits, Role::Editor).unwrap();
        let added = &Entries::from_iter(listed(&after)) - &Entries::from_iter(listed(&before));
        for Edit { verb, entry, .. } in merge.queue() {
            if *verb == Verb::Offer && added.contains(entry) {
                let is_new = self
                    .log
                    .iter()
                    .flat_map(listed)
                    .all(|old| old.name != entry.name);
                self.expect(is_new, Fault::Stale(Verb::Offer));
            }
        }
        self.log.push(after);
        self.answered.insert(request);
        if last != Stage::Commit {
            merge.finish_commit();
        }
    }

    fn rest(&mut self, resolvers: &mut [Resolver]) {
        for _ in 0..4 {
            for resolver in &mut *resolvers {
                resolver.applied = self.log.len() - 1;
                resolver.load(usize::MAX);
                self.round(resolver, Stage::Write);
            }
        }
    }

    fn marker(&mut self) -> Marker {
        let token = match self.markers {
            Markers::Fresh | Markers::ReplacedLast => self.rng.draw().to_string(),
            Markers::Absent => String::new(),
        };
        let cluster = "cluster".to_owned();
        Marker { cluster, token }
    }

    fn newest(&self) -> Projection {
        self.log.last().unwrap().clone()
    }

    fn expect(&mut self, holds: bool, fault: Fault) {
        if !holds {
            self.faults.insert(fault);
        }
    }
}

impl Resolver {
    /// Takes the file, or the next calls.
    fn load(&mut self, calls_max: usize) {
        for _ in 0..calls_max.min(self.calls.len()) {
            let List { entries, markers } = &mut self.loaded;
            match self.calls.pop_front().unwrap() {
                Step::AddMarker(marker) => markers.insert(marker),
                Step::Add(entry) => entries.insert(entry),
                Step::Delete(entry) => entries.remove(&entry),
                Step::DeleteMarker(marker) => markers.remove(&marker),
            };
            self.untouched = self.calls.is_empty().then(|| self.intended.clone());
        }
        if let Some(list) = self.file.take() {
            self.untouched = Some(list.entries.clone());
            self.loaded = list;
        }
    }

    /// A user deletes the entry, or adds it if it is missing.
    fn toggle(&mut self, entry: Entry) {
        self.file = None;
        if self.loaded.entries.remove(&entry) {
            self.typed.insert((Verb::Delete, entry));
        } else {
            self.loaded.entries.insert(entry.clone());
            self.typed.insert((Verb::Add, entry));
        }
    }
}
