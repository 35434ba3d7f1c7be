//! Raft between the two nodes: elections and replication. The file is a third voter, for which its holder answers.

use crate::rules::{Mistake, NO_NUMBER, Next, Rules, give_up};
use crate::state::{Id, NO_NODE, Node, Role, World, other};
use std::fmt::Arguments;

/// Crashes, terms and votes.
pub(crate) fn elections(rules: &Rules, world: &World, id: Id, next: &mut Next<'_>) {
    let (own, peer) = (usize::from(id), other(id));
    let (node, opponent) = (world.nodes[own], world.nodes[usize::from(peer)]);
    let mut crashed = *world;
    crashed.nodes[own].end_role();
    crashed.nodes[own].holds = 0;
    crashed.nodes[own].truncate(node.flushed);
    give_up(&mut crashed, id);
    next(format_args!("{id} crashes, and starts again"), crashed);

    if node.role != Role::Leader && node.term < rules.terms {
        let mut after = *world;
        let candidate = &mut after.nodes[own];
        candidate.begin_term(node.term + 1);
        candidate.voted_for = id;
        candidate.role = Role::Candidate;
        next(
            format_args!("{id} is a candidate in term {}", node.term + 1),
            after,
        );
    }
    if opponent.term > node.term {
        let mut after = *world;
        after.nodes[own].begin_term(opponent.term);
        next(format_args!("{id} learns of term {}", opponent.term), after);
    }
    if node.role != Role::Candidate {
        return;
    }
    let mut elected = *world;
    elected.nodes[own].has_vote = true;
    if !node.has_vote {
        let may_vote = opponent.term < node.term
            || (opponent.term == node.term && [NO_NODE, id].contains(&opponent.voted_for));
        if may_vote && node.last() >= opponent.last() {
            let mut after = elected;
            let voter = &mut after.nodes[usize::from(peer)];
            if voter.term < node.term {
                voter.begin_term(node.term);
            }
            voter.voted_for = id;
            next(format_args!("{peer} votes for {id}"), after);
        }
        // `Hold::vote`: the file votes only for its holder.
        if node.holds > 0 {
            next(format_args!("the file votes for {id}"), elected);
        }
        if rules.has(Mistake::WithoutAFile) && world.file.holder != id {
            let mut after = elected;
            after.nodes[own].holds = NO_NUMBER;
            next(
                format_args!("{id} finds no file, and counts its vote"),
                after,
            );
        }
    }
    if node.has_vote && node.len < rules.entries {
        let mut after = *world;
        let leader = &mut after.nodes[own];
        leader.end_role();
        leader.role = Role::Leader;
        leader.append();
        next(format_args!("{id} leads term {}", node.term), after);
    }
}

/// Changes, appends and their answers.
pub(crate) fn replication(rules: &Rules, world: &World, id: Id, next: &mut Next<'_>) {
    let (own, peer) = (usize::from(id), other(id));
    let (leader, follower) = (world.nodes[own], world.nodes[usize::from(peer)]);
    if leader.role != Role::Leader {
        return;
    }
    let mut change = |what: Arguments<'_>, change: &dyn Fn(&mut Node)| {
        let mut after = *world;
        change(&mut after.nodes[own]);
        next(what, after);
    };
    if leader.len < rules.entries {
        change(format_args!("{id} accepts a change"), &Node::append);
    }
    if leader.flushed < leader.len {
        change(
            format_args!("{id} flushes {} entries", leader.len),
            &|node| {
                node.flushed = node.len;
            },
        );
    }
    if leader.acknowledged < leader.sent {
        change(format_args!("{id} counts the answer of {peer}"), &|node| {
            node.acknowledged = node.sent;
        });
    }
    // `Hold::finish`, after the flush between it and `Hold::begin`.
    let ready = match rules.has(Mistake::BeforeTheFlush) {
        true => leader.len,
        false => leader.flushed,
    };
    if leader.holds > 0 && leader.file_sent < ready {
        change(
            format_args!("the file answers for {ready} entries"),
            &|node| {
                node.file_sent = ready;
            },
        );
    }
    if leader.file_acknowledged < leader.file_sent {
        change(
            format_args!("{id} counts the answer of the file"),
            &|node| {
                node.file_acknowledged = node.file_sent;
            },
        );
    }
    if follower.term > leader.term {
        return;
    }
    for len in 1..=leader.len {
        let mut after = *world;
        let entries = &leader.log[..usize::from(len)];
        let node = &mut after.nodes[usize::from(peer)];
        if node.term < leader.term {
            node.begin_term(leader.term);
        }
        (node.voted_for, node.role) = (id, Role::Follower);
        (node.has_vote, node.follows) = (false, true);
        if !node.begins_with(entries) {
            node.truncate(0);
            node.log[..entries.len()].copy_from_slice(entries);
            node.len = len;
        }
        node.flushed = node.len;
        let leader = &mut after.nodes[own];
        leader.sent = leader.sent.max(len);
        next(format_args!("{peer} flushes {len} entries of {id}"), after);
    }
}
