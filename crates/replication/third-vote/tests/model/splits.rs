//! Two faults that let two processes hold the file: a copy of a node, and a restored folder (ADR 30).
//!
//! Renames, flushes and messages are single steps here; the other model has their interleavings. In return an entry has an
//! author, because two leaders of one term write different entries with equal ids.

use std::collections::{HashSet, VecDeque};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fault {
    /// Node 1 is copied at any time, and the copy starts later. It reaches a node that knows the original.
    Copy,
    /// The file becomes free while a node holds it.
    Restore,
}

/// A rule that is left out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Mistake {
    /// `ThirdVote::rule_out_copy`: a process takes the file before it has looked for its original.
    CopyTakesTheFile,
    /// `Peers::is_copy`: a node exchanges messages with two processes of the other one.
    CopyIsHeard,
    /// `Log::first_contradiction`: a follower truncates entries that it has applied.
    TruncatesApplied,
    /// `PeerMonitor::compare_with_leader`: entries with equal ids count as equal.
    TrustsEqualIds,
    /// `Repair::run`: a node takes the leader's state without saving its own.
    SavesNothing,
}

/// Term and author. Only the term is in the id of an entry.
type Entry = (u8, usize);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Process {
    term: u8,
    /// The node that it knows as the leader of its term.
    leader: usize,
    leads: bool,
    holds: bool,
    log: Vec<Entry>,
    applied: Vec<Entry>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct World {
    /// The nodes 0 and 1, and then the copy of node 1.
    processes: Vec<Process>,
    /// The node in the name of the file.
    holder: Option<usize>,
    has_fault: bool,
    /// Entries with their indexes, sorted.
    acknowledged: Vec<(usize, Entry)>,
    saved: Vec<(usize, Entry)>,
}

const COPY: usize = 2;
const TERMS: u8 = 2;
const ENTRIES: usize = 3;

struct Rules(Fault, Option<Mistake>);

type Step = (String, Result<World, &'static str>);

impl Rules {
    fn has(&self, mistake: Mistake) -> bool {
        self.1 == Some(mistake)
    }

    /// The steps of process `p`, which is node `id`.
    fn steps(&self, world: &World, p: usize, steps: &mut Vec<Step>) {
        let (id, own) = (p.min(1), &world.processes[p]);
        let mut step = |what: String, change: &dyn Fn(&mut World) -> Result<(), &'static str>| {
            let mut after = world.clone();
            let result = change(&mut after).and_then(|()| self.check(&after));
            steps.push((format!("{p} {what}"), result.map(|()| after)));
        };
        let may_take = p != COPY || self.has(Mistake::CopyTakesTheFile);
        if may_take && !own.holds && world.holder != Some(1 - id) {
            step("takes the file".into(), &|after| {
                (after.holder, after.processes[p].holds) = (Some(id), true);
                Ok(())
            });
        }
        step("starts again".into(), &|after| {
            (after.processes[p].leads, after.processes[p].holds) = (false, false);
            Ok(())
        });
        let may_append = own.log.len() < ENTRIES;
        let may_stand = may_append && !own.leads && own.term < TERMS;
        if may_stand && own.holds {
            step("leads with the file".into(), &|after| after.lead(p));
        }
        if own.leads && may_append {
            step("accepts a change".into(), &|after| after.append(p));
        }
        if own.leads && own.holds {
            step("commits with the file".into(), &|after| after.commit(p));
        }
        let is_heard = |q: &usize| self.has(Mistake::CopyIsHeard) || ![p, *q].contains(&COPY);
        let others = (0..world.processes.len()).filter(|q| (*q).min(1) != id);
        for q in others.filter(is_heard) {
            let other = &world.processes[q];
            let end =
                |process: &Process| (process.log.last().map(|last| last.0), process.log.len());
            if may_stand && other.term <= own.term && end(own) >= end(other) {
                step(format!("leads with the vote of {q}"), &|after| {
                    after.follow(q, own.term + 1, id);
                    after.lead(p)
                });
            }
            if own.leads && other.term <= own.term {
                step(format!("replicates to {q}"), &|after| {
                    self.replicate(after, p, q)
                });
            }
            let is_level =
                own.leads && other.term == own.term && other.leader == id && other.log == own.log;
            if is_level && own.holds && world.holder == Some(id) {
                step("gives the file back".into(), &|after| {
                    (after.holder, after.processes[p].holds) = (None, false);
                    Ok(())
                });
            }
        }
        if !world.has_fault && p == 1 {
            step(format!("meets the fault {:?}", self.0), &|after| {
                after.has_fault = true;
                match self.0 {
                    Fault::Restore => after.holder = None,
                    Fault::Copy => after.processes.push(Process {
                        leads: false,
                        holds: false,
                        ..own.clone()
                    }),
                }
                Ok(())
            });
        }
    }

    /// Leader `p` sends its log to `q`, commits it, and `q` compares their states.
    fn replicate(&self, world: &mut World, p: usize, q: usize) -> Result<(), &'static str> {
        let (leader, follower) = (world.processes[p].clone(), world.processes[q].clone());
        let both = leader.log.iter().zip(&follower.log);
        let equal = both.take_while(|(one, other)| one.0 == other.0).count();
        let contradicts = equal < follower.applied.len() && !self.has(Mistake::TruncatesApplied);
        let is_rival = follower.term == leader.term && follower.leader != p.min(1);
        world.follow(q, leader.term, p.min(1));
        if contradicts || is_rival {
            return self.repair(world, p, q);
        }
        let process = &mut world.processes[q];
        process.log.truncate(equal);
        process.log.extend(&leader.log[equal..]);
        process.applied.clone_from(&process.log);
        world.commit(p)?;
        if world.processes[q].applied == leader.log {
            return Ok(());
        }
        match self.has(Mistake::TrustsEqualIds) {
            true => Err("a follower keeps other hosts than its leader"),
            false => self.repair(world, p, q),
        }
    }

    /// Process `q` saves its hosts, and starts again with a snapshot of `p`.
    fn repair(&self, world: &mut World, p: usize, q: usize) -> Result<(), &'static str> {
        if self.0 == Fault::Copy {
            return Err("a copy makes a node give up its state");
        }
        let snapshot = world.processes[p].applied.clone();
        let process = &mut world.processes[q];
        if !self.has(Mistake::SavesNothing) {
            insert(&mut world.saved, &process.applied);
        }
        (process.log, process.applied, process.holds) = (snapshot.clone(), snapshot, false);
        Ok(())
    }

    fn check(&self, world: &World) -> Result<(), &'static str> {
        let has = |log: &[Entry], (index, entry): &(usize, Entry)| log.get(*index) == Some(entry);
        let nodes = &world.processes[..COPY];
        for change in &world.acknowledged {
            let is_in_a_log = nodes.iter().any(|node| has(&node.log, change));
            if !is_in_a_log && !world.saved.contains(change) {
                return Err("an acknowledged change is lost silently");
            }
        }
        let holders = world
            .processes
            .iter()
            .filter(|process| process.holds)
            .count();
        match self.0 == Fault::Copy && holders > 1 {
            true => Err("two processes hold the file"),
            false => Ok(()),
        }
    }

    /// Checks every reachable state, and returns their number, or a broken rule with the steps to it.
    fn search(&self) -> Result<usize, String> {
        let first = World {
            processes: vec![Process::default(); 2],
            ..World::default()
        };
        let mut seen = HashSet::from([first.clone()]);
        let mut open = VecDeque::from([(first, String::new())]);
        while let Some((world, path)) = open.pop_front() {
            let mut steps = Vec::new();
            for p in 0..world.processes.len() {
                self.steps(&world, p, &mut steps);
            }
            for (step, after) in steps {
                let after =
                    after.map_err(|rule| format!("{rule}, after these steps:\n{path}  {step}"))?;
                if seen.insert(after.clone()) {
                    open.push_back((after, format!("{path}  {step}\n")));
                }
            }
        }
        Ok(seen.len())
    }
}

impl World {
    fn follow(&mut self, p: usize, term: u8, leader: usize) {
        let process = &mut self.processes[p];
        (process.term, process.leader, process.leads) = (term, leader, false);
    }

    fn lead(&mut self, p: usize) -> Result<(), &'static str> {
        self.follow(p, self.processes[p].term + 1, p.min(1));
        self.processes[p].leads = true;
        self.append(p)
    }

    fn append(&mut self, p: usize) -> Result<(), &'static str> {
        let process = &mut self.processes[p];
        process.log.push((process.term, p));
        Ok(())
    }

    fn commit(&mut self, p: usize) -> Result<(), &'static str> {
        let process = &mut self.processes[p];
        process.applied.clone_from(&process.log);
        // Entries of other leaders were acknowledged by those, or not at all.
        let own = process
            .log
            .iter()
            .copied()
            .enumerate()
            .filter(|(_, entry)| *entry == (process.term, p));
        self.acknowledged.extend(own);
        self.acknowledged.sort_unstable();
        self.acknowledged.dedup();
        Ok(())
    }
}

fn insert(entries: &mut Vec<(usize, Entry)>, log: &[Entry]) {
    entries.extend(log.iter().copied().enumerate());
    entries.sort_unstable();
    entries.dedup();
}

#[test]
fn a_copy_loses_no_change_and_a_restored_folder_none_silently() {
    for fault in [Fault::Copy, Fault::Restore] {
        match Rules(fault, None).search() {
            Ok(states) => eprintln!("{fault:?}: {states} states"),
            Err(found) => panic!("{fault:?}: {found}"),
        }
    }
}

#[test]
fn each_rule_against_copies_and_restored_folders_is_needed() {
    use Mistake as M;
    for (fault, mistake, expected) in [
        (Fault::Copy, M::CopyTakesTheFile, "hold the file"),
        (Fault::Copy, M::CopyIsHeard, "a copy"),
        (Fault::Restore, M::TruncatesApplied, "lost silently"),
        (Fault::Restore, M::TrustsEqualIds, "keeps other hosts"),
        (Fault::Restore, M::SavesNothing, "lost silently"),
    ] {
        match Rules(fault, Some(mistake)).search() {
            Ok(states) => panic!("{mistake:?} was not found in {states} states"),
            Err(found) => assert!(found.contains(expected), "{mistake:?}: {found}"),
        }
    }
}
