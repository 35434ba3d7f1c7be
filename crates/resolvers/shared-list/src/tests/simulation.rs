//! Two or three lists with seeded edits, delays, slow reloads, crashes, copies, restores and lost quorum. Each is
//! written as a file, or row by row.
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
    /// An edit that nobody has typed or restored, or an offer that has revived a name.
    Stale(Verb),
    EditIgnored,
    RestoreIgnored,
    NameLost,
    /// A write that only renews the marker, while a person edits.
    NeedlessWrite,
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
    /// A write that the resolver has read. It installs it later, over the edits since then.
    reloading: Option<List>,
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
    /// Whether a person has edited the list in the last minute.
    is_edited: bool,
    /// The markers of its node, the oldest first.
    written: Vec<BTreeSet<Marker>>,
    /// The index of the newest of them that the node has read.
    newest_read: usize,
    /// Whether the list is a copy that the node has not read.
    is_replaced: bool,
    /// Whether the node has read a copy since its last write. That write is then a copy, too, if it is loaded late.
    has_read_copy: bool,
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
            30..34 if resolver.reloading.is_none() => resolver.reloading.clone_from(&resolver.file),
            34..36 => resolver.is_edited = false,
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
                    resolver.is_replaced = true;
                    resolver.file = None;
                    resolver.reloading = None;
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
            if resolver.is_edited && resolver.merge.is_only_renewal(&wanted) {
                return;
            }
            let is_own = resolver.own_write() == Some(resolver.newest_read);
            let is_right = is_own && resolver.untouched.as_ref() == Some(&wanted);
            let Some(next) = resolver.merge.next(wanted, self.marker()) else {
                return;
            };
            self.expect(!(is_right && resolver.is_edited), Fault::NeedlessWrite);
            self.writes += 1;
            resolver.has_read_copy = false;
            if resolver.written.last() != Some(&next.markers) {
                resolver.written.push(next.markers.clone());
            }
            if last == Stage::Write {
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
        resolver.has_read_copy |= resolver.merge.origin(&resolver.loaded).is_none();
        let own_write = resolver.own_write();
        let is_restore = std::mem::take(&mut resolver.is_replaced)
            && own_write.is_some_and(|index| index < resolver.newest_read);
        resolver.newest_read = resolver.newest_read.max(own_write.unwrap_or(0));

        let hosts = &self.log[resolver.applied];
        let known = listed(hosts).collect();
        let merge = &mut resolver.merge;
        let mut edits = merge.read(&reading, "cluster", &known, || restorable(hosts));
        edits.retain(|edit| edit.verb != Verb::Offer);

        for Edit { verb, entry, .. } in edits.clone() {
            // A restore deletes no name.
            let is_restored = is_restore
                && now.contains(&entry) == (verb == Verb::Add)
                && now.iter().any(|other| other.name == entry.name);
            let is_typed = resolver.typed.contains(&(verb, entry));
            self.expect(is_typed || is_restored, Fault::Stale(verb));
        }
        if is_restore {
            self.expect_restored(resolver, &known);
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

    /// Each name of the list is about to get its addresses, if the cluster once had them.
    fn expect_restored(&mut self, resolver: &Resolver, known: &Entries) {
        let once_listed = Entries::from_iter(self.log[..=resolver.applied].iter().flat_map(listed));
        let mut taken = resolver.merge.clone();
        let offers = taken.queue().iter().filter(|edit| edit.verb == Verb::Offer);
        let offers = merge::entries_of(offers);
        taken.discard(&offers);
        let wanted = taken.wanted(known);

        let backup = &resolver.loaded.entries;
        for Entry { name, .. } in backup {
            let of_name = |all: &Entries| {
                Entries::from_iter(all.iter().filter(|entry| entry.name == *name).cloned())
            };
            if of_name(backup).is_subset(&once_listed) {
                self.expect(of_name(&wanted) == of_name(backup), Fault::RestoreIgnored);
            }
        }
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
                resolver.is_edited = false;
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
        // The file stays if the node has written it again during the reload.
        if let Some(list) = self.reloading.take().or_else(|| self.file.clone()) {
            self.file.take_if(|file| *file == list);
            let is_last_write = self.written.last() == Some(&list.markers);
            let is_known = is_last_write && !self.has_read_copy;
            self.untouched = is_known.then(|| list.entries.clone());
            self.is_replaced = false;
            self.loaded = list;
        }
    }

    /// The index of the list's markers among the written ones.
    fn own_write(&self) -> Option<usize> {
        let mut written = self.written.iter();
        written.position(|markers| *markers == self.loaded.markers)
    }

    /// A user deletes the entry, or adds it if it is missing.
    fn toggle(&mut self, entry: Entry) {
        self.file = None;
        self.is_edited = true;
        if self.loaded.entries.remove(&entry) {
            self.typed.insert((Verb::Delete, entry));
        } else {
            self.loaded.entries.insert(entry.clone());
            self.typed.insert((Verb::Add, entry));
        }
    }
}
