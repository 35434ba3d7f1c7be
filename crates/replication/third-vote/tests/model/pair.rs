//! A pair without the file, in which each node may get an admin's confirmation at any time (ADR 88).
//!
//! Steps are atomic, and a lost message is a step that is not taken. A marked node may ask for a real vote at any time,
//! because its last answer from the other node may be old.

use crate::search::WordHasher;
use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasherDefault;
use third_vote::{Meeting, Side, meet};

const TERMS: u8 = 3;
const ENTRIES: usize = 4;
const CONFIRMATIONS: u8 = 2;

/// A rule that is left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    /// `StandIn::admit`: a marked node accepts Raft messages.
    TakesRaftMessages,
    /// `StandIn::stop_after_commit`: the mark ends when the other node answers.
    MarkEndsAtContact,
    /// `SavedHosts::save_changes`: a node takes the other state without saving its own.
    SavesNothing,
}

/// Only the term is in the id of an entry.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
struct Entry {
    term: u8,
    is_of_second_node: bool,
    is_change: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
struct Log([Option<Entry>; ENTRIES]);

/// A set of changes, with a bit for each index, term and author.
type Changes = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
enum Role {
    #[default]
    Follower,
    Leader,
    /// The stand-in has answered in this term.
    ServedLeader,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
struct Node {
    term: u8,
    role: Role,
    log: Log,
    applied: Log,
    /// The base of the mark, if the node has one.
    mark: Option<Changes>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
struct World {
    nodes: [Node; 2],
    acknowledged: Changes,
    /// The changes between a saved base and its file.
    saved: Changes,
    confirmations: u8,
}

/// Checks every state within the bounds, and returns their number, or the fewest steps that break a rule.
fn search(mistake: Option<Mistake>) -> Result<usize, String> {
    let mut reached_by: HashMap<_, _, BuildHasherDefault<WordHasher>> = HashMap::default();
    reached_by.insert(World::default(), None);
    let mut open = VecDeque::from([World::default()]);
    while let Some(mut world) = open.pop_front() {
        // A mistake must endanger changes, and not only a decision.
        let mut checked = world.check();
        if mistake.is_none() {
            checked = checked.and_then(|()| world.check_meetings());
        }
        if let Err(rule) = checked {
            let mut path = String::new();
            while let Some((before, id, what)) = reached_by[&world] {
                path = format!("\n  {id} {what}{path}");
                world = before;
            }
            return Err(format!("{rule}, after these steps:{path}"));
        }

        for id in 0..2 {
            for (what, after) in steps(&world, id, mistake) {
                reached_by.entry(after).or_insert_with(|| {
                    open.push_back(after);
                    Some((world, id, what))
                });
            }
        }
    }
    Ok(reached_by.len())
}

/// The steps that node `id` can take.
fn steps(world: &World, id: usize, mistake: Option<Mistake>) -> Vec<(&'static str, World)> {
    let mut steps = Vec::new();
    let mut step = |what, change: &dyn Fn(&mut World)| {
        let mut after = *world;
        change(&mut after);
        steps.push((what, after));
    };
    let own = world.nodes[id];
    let other = world.nodes[1 - id];
    let leads = own.role != Role::Follower;
    let may_append = own.log.len() < ENTRIES;
    let may_stand = !leads && may_append && own.term < TERMS;

    if leads {
        step("restarts or resigns", &|after| after.follow(id, own.term));
    }
    if leads && may_append {
        step("accepts a change", &|after| after.append(id, true));
    }
    if own.mark.is_none() && world.confirmations < CONFIRMATIONS {
        step("gets a confirmation", &|after| {
            after.nodes[id].mark = Some(own.applied.changes());
            after.confirmations += 1;
        });
    }

    if let Some(base) = own.mark {
        if may_stand {
            step("is elected by the stand-in", &|after| {
                after.lead(id, Role::ServedLeader)
            });
        }
        if leads {
            step("commits with the stand-in", &|after| {
                after.commit(id);
                after.nodes[id].role = Role::ServedLeader;
            });
        }
        match world.meeting(id) {
            Meeting::TakeState => step("takes the other state", &|after| {
                if mistake != Some(Mistake::SavesNothing) {
                    after.saved |= own.log.changes() & !base;
                }
                after.nodes[id] = Node {
                    role: Role::Follower,
                    log: other.applied,
                    mark: None,
                    ..other
                };
            }),
            Meeting::CatchUp if mistake == Some(Mistake::MarkEndsAtContact) => {
                step("deletes its mark", &|after| after.nodes[id].mark = None);
            }
            Meeting::CatchUp | Meeting::StandIn | Meeting::Yield => {}
        }
    }

    // The further steps are Raft messages to the other node.
    if other.mark.is_some() && mistake != Some(Mistake::TakesRaftMessages) {
        return steps;
    }
    if other.term > own.term {
        step("learns the term", &|after| after.follow(id, other.term));
    } else if may_stand && own.log.end() >= other.log.end() {
        step("is elected by the other node", &|after| {
            after.follow(1 - id, own.term + 1);
            after.lead(id, Role::Leader);
        });
    } else if own.role == Role::Leader {
        for count in 1..=own.log.len() {
            step("replicates", &|after| after.replicate(id, count));
        }
    }
    steps
}

impl World {
    fn check(&self) -> Result<(), &'static str> {
        let [first, second] = self.nodes;
        let lacked_by = |node: Node| self.acknowledged & !(node.log.changes() | self.saved);
        if lacked_by(first) & lacked_by(second) != 0 {
            return Err("an acknowledged change is lost silently");
        }
        if self.confirmations < 2 && self.saved != 0 {
            return Err("one confirmation makes a node give up its state");
        }

        let mut applied = first.applied.entries().zip(second.applied.entries());
        let has_two_marks = first.mark.is_some() && second.mark.is_some();
        if !has_two_marks && applied.any(|(one, other)| one != other) {
            return Err("two histories lack two marks");
        }
        for (own, other) in [(first, second), (second, first)] {
            if other.mark.is_none() && lacked_by(own) != 0 {
                return Err("a node lacks a change, and the other one has no mark");
            }
        }
        Ok(())
    }

    /// Checks that [`meet`] would bring the nodes together.
    fn check_meetings(&self) -> Result<(), &'static str> {
        let both_commit = self.side(0).has_quorum && self.side(1).has_quorum;
        if both_commit && self.meeting(0) == self.meeting(1) {
            return Err("two marked nodes do not agree on the one that stays");
        }
        for id in 0..2 {
            let is_only_mark = self.nodes[id].mark.is_some() && self.nodes[1 - id].mark.is_none();
            if is_only_mark && self.meeting(id) != Meeting::CatchUp {
                return Err("a node without a mark does not catch up");
            }
        }
        Ok(())
    }

    fn meeting(&self, id: usize) -> Meeting {
        meet(self.side(id), self.side(1 - id))
    }

    fn side(&self, id: usize) -> Side {
        let node = self.nodes[id];
        let count_since = |base: Changes| (node.applied.changes() & !base).count_ones().into();
        Side {
            id: id as u64,
            term: node.term.into(),
            last_term: node.log.last_term().into(),
            changes_alone: node.mark.map(count_since),
            has_quorum: node.mark.is_some()
                && node.role == Role::ServedLeader
                && node.applied.last_term() == node.term,
        }
    }

    fn follow(&mut self, id: usize, term: u8) {
        self.nodes[id].term = term;
        self.nodes[id].role = Role::Follower;
    }

    fn lead(&mut self, id: usize, role: Role) {
        self.nodes[id].term += 1;
        self.nodes[id].role = role;
        self.append(id, false);
    }

    fn append(&mut self, id: usize, is_change: bool) {
        let node = &mut self.nodes[id];
        node.log.0[node.log.len()] = Some(Entry {
            term: node.term,
            is_of_second_node: id == 1,
            is_change,
        });
    }

    fn commit(&mut self, id: usize) {
        let node = &mut self.nodes[id];
        node.applied = node.log;
        self.acknowledged |= node.log.changes();
    }

    /// Sends the first `count` entries of leader `id`. If these are all, it commits them and deletes its mark.
    fn replicate(&mut self, id: usize, count: usize) {
        let leader = self.nodes[id];
        self.follow(1 - id, leader.term);
        let follower = &mut self.nodes[1 - id];
        for (index, entry) in leader.log.entries().take(count).enumerate() {
            if follower.log.0[index].is_none_or(|own| own.term != entry.term) {
                follower.log.0[index..].fill(None);
                follower.log.0[index] = Some(entry);
            }
        }

        if count == leader.log.len() {
            follower.applied = follower.log;
            follower.applied.0[count..].fill(None);
            self.commit(id);
            self.nodes[id].mark = None;
        }
    }
}

impl Log {
    fn entries(&self) -> impl Iterator<Item = Entry> {
        self.0.iter().flatten().copied()
    }

    fn len(&self) -> usize {
        self.entries().count()
    }

    fn last_term(&self) -> u8 {
        self.entries().last().map_or(0, |last| last.term)
    }

    /// What an election compares.
    fn end(&self) -> (u8, usize) {
        (self.last_term(), self.len())
    }

    fn changes(&self) -> Changes {
        let mut changes = 0;
        for (index, entry) in (0..).zip(self.entries()) {
            let bit = 2 * (index * TERMS + entry.term - 1) + u8::from(entry.is_of_second_node);
            changes |= Changes::from(entry.is_change) << bit;
        }
        changes
    }
}

#[test]
fn one_confirmation_loses_no_change_and_two_lose_none_silently() {
    match search(None) {
        Ok(states) => eprintln!("{states} states"),
        Err(found) => panic!("{found}"),
    }
}

#[test]
fn each_rule_of_a_pair_is_needed() {
    for (mistake, expected) in [
        (Mistake::TakesRaftMessages, "two marks"),
        (Mistake::MarkEndsAtContact, "has no mark"),
        (Mistake::SavesNothing, "lost silently"),
    ] {
        match search(Some(mistake)) {
            Ok(states) => panic!("{mistake:?} was not found in {states} states"),
            Err(found) => assert!(found.contains(expected), "{mistake:?}: {found}"),
        }
    }
}
