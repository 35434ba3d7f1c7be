//! The conditions of all problems: a pure function of what one node knows at one moment.

use super::{Outages, Problem, certificates, failover, leader, resolver, third_vote, vip};
use crate::cluster_status::hooks;
use crate::peer_monitor::diverging;
use ::third_vote::is_third_vote;
use cluster::clock_skew::TOLERANCE_MS;
use cluster::members::{is_due, is_suspended};
use hosts::Timestamp;
use proto::cluster::{Destination, NodeStatus, Role, ThirdVote};
use std::collections::BTreeMap;
use std::time::Duration;

/// What one node knows of the cluster at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    /// The id of this node.
    pub(crate) own: u64,
    /// All members in the order of their ids, also those that have not answered.
    pub(crate) nodes: Vec<NodeStatus>,
    /// The ids of all voters, with that of the third vote. Empty if this node has no log yet.
    pub(crate) voters: Vec<u64>,
    /// The ids of the leaders that have a majority.
    pub(crate) confirmed: Vec<u64>,
    /// The leader to which this node forwards changes.
    pub(crate) followed: Option<u64>,
    /// The third vote, if it is a voter.
    pub(crate) third_vote: Option<ThirdVote>,
    /// Since when nodes have not answered the peer monitor, by id.
    pub(crate) silent_since: BTreeMap<u64, Timestamp>,
    /// Since when hosts files lack changes that every file should have, by id.
    pub(crate) stale_since: BTreeMap<u64, Timestamp>,
    /// This node's wall clock.
    pub(crate) now: Timestamp,
    /// The stamp of the last change that this node has applied.
    pub(crate) last_stamp: Timestamp,
    /// The time that certificates are checked against.
    pub(crate) tls_time: Timestamp,
    /// How far the clocks of other nodes were ahead of it at the last poll, in milliseconds, by id.
    pub(crate) clock_ahead_ms: BTreeMap<u64, i64>,
    /// Whether this node's clock was not set, and no other node has the time.
    pub(crate) has_no_clock: bool,
    /// The effects of the verdicts that this node has applied.
    pub(crate) outages: Outages,
    /// Why the schedule of backups counts as ended; empty if it does not.
    pub(crate) backup_problem: String,
    /// The destinations of alarms.
    pub(crate) destinations: Vec<Destination>,
}

/// How long a hosts file may be outdated before the status reports it: a large import takes time to reach every node.
const STALE_TOLERATED_MS: u64 = 30_000;

/// From this duration on, a user notices the wait for a flush.
const SLOW_FLUSH_MS: u32 = 100;

impl Survey {
    /// Returns all problems, in the order in which the status names those with the same effect.
    pub(crate) fn problems(&self) -> Vec<Problem<'_>> {
        let each = || self.nodes.iter();
        let mut all = Vec::new();
        all.extend(self.no_majority());
        all.extend(each().filter_map(|node| self.silent(node)));
        all.extend(third_vote::problems(self));
        all.extend(self.not_following());
        all.extend(each().flat_map(|leader| self.cut_off(leader)));
        all.extend(self.slow_links());
        all.extend(each().filter_map(|node| self.late_file(node)));
        all.extend(each().flat_map(failed_hooks));
        all.extend(resolver::problems(&self.nodes));
        all.extend(self.unchecked_resolvers());
        all.extend(self.outdated_hooks());
        all.extend(each().filter_map(wrong_secondary));
        all.extend(each().filter_map(|node| self.ending_certificate(node)));
        all.extend(each().filter_map(fault));
        all.extend(each().filter_map(full_memory));
        all.extend(each().filter_map(wrong_clock));
        all.extend(self.different_clocks());
        all.extend(each().filter_map(data_in_memory));
        all.extend(self.different_states());
        all.extend(each().filter_map(saved_hosts));
        all.extend(each().flat_map(former_nodes));
        all.extend(self.no_clock());
        let stamp = self.last_stamp;
        all.extend(
            self.stamp_ahead()
                .map(|by| Problem::StampAhead { stamp, by }),
        );
        all.extend(each().filter_map(held_work));
        all.extend(each().filter_map(slow_disk));
        all.extend(self.learners());
        all.extend(each().filter_map(failover::deciding_alone));
        all.extend(failover::failing_answers(&self.nodes));
        all.extend(vip::problems(&self.nodes));
        let cause = &*self.backup_problem;
        all.extend((!cause.is_empty()).then_some(Problem::BackupMissing { cause }));
        let failing = self.destinations.iter().filter(|it| it.fails_everywhere);
        all.extend(
            failing
                .map(|Destination { name, error, .. }| Problem::DestinationFails { name, error }),
        );
        // Last, because there may be more of them than alarms are kept.
        all.extend(self.outages.problems());
        all
    }

    /// The leader that accepts changes, or the reason why there is none.
    pub(crate) fn leader(&self) -> Result<&NodeStatus, String> {
        let third_vote = self.third_vote.as_ref();
        leader::working_leader(&self.nodes, &self.confirmed, &self.voters, third_vote)
    }

    /// The name of this node.
    pub(crate) fn own_name(&self) -> &str {
        let own = self.nodes.iter().find(|node| node.id == self.own);
        own.map_or("", |own| &own.name)
    }

    /// The names of the members that have not answered.
    pub(crate) fn silent_names(&self) -> Vec<&str> {
        let silent = self.nodes.iter().filter(|node| !node.reachable);
        silent.map(|node| node.name.as_str()).collect()
    }

    fn no_majority(&self) -> Option<Problem<'_>> {
        Some(Problem::NoMajority {
            reason: self.leader().err()?,
            own: self.own_name(),
            silent: self.silent_names(),
        })
    }

    fn silent<'a>(&self, node: &'a NodeStatus) -> Option<Problem<'a>> {
        (!node.reachable).then(|| Problem::NodeSilent {
            node: &node.name,
            since: self.silent_since.get(&node.id).copied(),
        })
    }

    /// If the leader does not reach this node, that is the cause, and a problem of its own.
    fn not_following(&self) -> Option<Problem<'_>> {
        let leader = self.leader().ok()?;
        let is_astray = self.followed != Some(leader.id) && !leader.unreached.contains(&self.own);
        is_astray.then(|| Problem::NotFollowing {
            node: self.own_name(),
            leader: &leader.name,
        })
    }

    fn cut_off<'a>(&'a self, leader: &'a NodeStatus) -> impl Iterator<Item = Problem<'a>> {
        let is_cut_off = |node: &&NodeStatus| node.reachable && leader.unreached.contains(&node.id);
        let cut_off = self.nodes.iter().filter(is_cut_off);
        cut_off.map(|node| Problem::CutOff {
            node: &node.name,
            leader: &leader.name,
        })
    }

    fn slow_links(&self) -> Option<Problem<'_>> {
        let leader = self.leader().ok()?;
        (leader.slow_majority_ms > 0).then(|| Problem::SlowLinks {
            leader: &leader.name,
            round_trip_ms: leader.slow_majority_ms,
        })
    }

    /// The first clock that is far from this node's, unless a node knows that its own is the wrong one.
    fn different_clocks(&self) -> Option<Problem<'_>> {
        if self.nodes.iter().any(|node| wrong_clock(node).is_some()) {
            return None;
        }
        self.nodes.iter().find_map(|other| {
            let ms = self.clock_ahead_ms.get(&other.id)?.unsigned_abs();
            (ms > TOLERANCE_MS.unsigned_abs()).then(|| Problem::ClocksDiffer {
                own: self.own_name(),
                other: &other.name,
                seconds: ms / 1000,
            })
        })
    }

    fn late_file<'a>(&self, node: &'a NodeStatus) -> Option<Problem<'a>> {
        if is_suspended(node) {
            return None;
        }
        let file = node.published.as_ref();
        if let Some(file) = file.filter(|file| !file.error.is_empty()) {
            return Some(Problem::FileUnwritable {
                node: &node.name,
                error: &file.error,
            });
        }
        let since = *self.stale_since.get(&node.id)?;
        Some(Problem::FileStale {
            node: &node.name,
            since,
            is_long: since.as_millis().saturating_add(STALE_TOLERATED_MS) <= self.now.as_millis(),
        })
    }

    /// A witness has no path, and a silent or suspended node reports no check.
    fn unchecked_resolvers(&self) -> Option<Problem<'_>> {
        let has_file = |node: &&NodeStatus| {
            node.published
                .as_ref()
                .is_some_and(|file| !file.path.is_empty())
        };
        let unchecked = self.nodes.iter().filter(has_file);
        let unchecked = unchecked.filter(|node| node.resolver.is_none() && !is_suspended(node));
        let nodes: Vec<_> = unchecked.map(|node| node.name.as_str()).collect();
        let is_used = self.nodes.iter().any(|node| node.resolver.is_some());
        (is_used && !nodes.is_empty()).then_some(Problem::ResolverUnchecked { nodes })
    }

    fn outdated_hooks(&self) -> Option<Problem<'_>> {
        let has_one = |node: &&NodeStatus| node.hooks.iter().any(|hook| hook.is_outdated);
        let nodes = self.nodes.iter().filter(has_one);
        let nodes: Vec<_> = nodes.map(|node| node.name.as_str()).collect();
        (!nodes.is_empty()).then_some(Problem::HookOutdated { nodes })
    }

    fn ending_certificate<'a>(&self, node: &'a NodeStatus) -> Option<Problem<'a>> {
        Some(Problem::CertificateEnds {
            node: &node.name,
            certificate: certificates::expiring(node, self.tls_time)?,
        })
    }

    fn different_states(&self) -> Option<Problem<'_>> {
        let (first, others) = self.nodes.split_first()?;
        let differences = diverging(first, others).join("; ");
        (!differences.is_empty()).then_some(Problem::StatesDiffer { differences })
    }

    fn no_clock(&self) -> Option<Problem<'_>> {
        self.has_no_clock.then(|| Problem::NoClock {
            node: self.own_name(),
            shown: self.now,
        })
    }

    /// How far the last stamp is ahead of all clocks, if a clock is set and that exceeds the tolerance.
    pub(crate) fn stamp_ahead(&self) -> Option<Duration> {
        let others = self.clock_ahead_ms.values().copied().fold(0, i64::max);
        let latest = self.now.as_millis().saturating_add_signed(others);
        let ms = self.last_stamp.as_millis().saturating_sub(latest);
        (!self.has_no_clock && ms > TOLERANCE_MS.unsigned_abs()).then(|| Duration::from_millis(ms))
    }

    /// The learners that answer. A node that has just joined does not know the voters, and names none.
    fn learners(&self) -> Vec<Problem<'_>> {
        let voting = self.voters.iter().filter(|id| !is_third_vote(**id)).count();
        let is_learner = |node: &&NodeStatus| voting > 0 && node.role() == Role::Learner;
        let learners = self.nodes.iter().filter(is_learner);
        let (free, prevented): (Vec<_>, Vec<_>) =
            learners.partition(|node| node.vote_obstacle.is_empty());
        let reason = match is_due(voting, free.len()) {
            true => "it gets a vote after it has kept up for some seconds",
            false => "it is in reserve until a voter is removed or another node is added",
        };
        let free = free.into_iter().map(|node| (node, reason));
        let prevented = prevented.into_iter();
        let all = free.chain(prevented.map(|node| (node, &*node.vote_obstacle)));
        all.map(|(node, reason)| Problem::Learner {
            node: &node.name,
            reason,
        })
        .collect()
    }
}

fn failed_hooks(node: &NodeStatus) -> impl Iterator<Item = Problem<'_>> {
    hooks::failed(node).map(|hook| Problem::HookFails {
        node: &node.name,
        hook,
    })
}

fn wrong_secondary(node: &NodeStatus) -> Option<Problem<'_>> {
    Some(Problem::SecondaryWrong {
        node: &node.name,
        problem: node.dns.as_ref()?.secondary_problems.first()?,
    })
}

/// What a node that answers reports about itself.
fn fault(status: &NodeStatus) -> Option<Problem<'_>> {
    let (node, fault) = (&*status.name, &*status.problem);
    if is_suspended(status) {
        return Some(Problem::Suspended { node, cause: fault });
    }
    let is_new = !fault.is_empty() && fault != status.clock_problem;
    (status.reachable && is_new).then_some(Problem::NodeFault { node, fault })
}

fn held_work(node: &NodeStatus) -> Option<Problem<'_>> {
    let sentence = &node.held_work;
    (!sentence.is_empty()).then_some(Problem::WorkHeld { sentence })
}

fn wrong_clock(node: &NodeStatus) -> Option<Problem<'_>> {
    (!node.clock_problem.is_empty()).then(|| Problem::ClockWrong {
        node: &node.name,
        cause: &node.clock_problem,
    })
}

fn full_memory(node: &NodeStatus) -> Option<Problem<'_>> {
    let memory = node
        .memory
        .filter(|it| it.limit_bytes > 0 && !it.suspended)?;
    let hosts = hosts::memory::hosts_to_delete(memory.needed_bytes, memory.limit_bytes)?;
    let node = &node.name;
    Some(Problem::MemoryFull { node, hosts })
}

fn data_in_memory(node: &NodeStatus) -> Option<Problem<'_>> {
    node.loses_data
        .then(|| Problem::DataInMemory { node: &node.name })
}

fn saved_hosts(node: &NodeStatus) -> Option<Problem<'_>> {
    (!node.saved_hosts.is_empty()).then(|| Problem::HostsSaved {
        node: &node.name,
        files: &node.saved_hosts,
    })
}

fn former_nodes(node: &NodeStatus) -> impl Iterator<Item = Problem<'_>> {
    node.former_nodes.iter().map(|former| Problem::FormerNode {
        node: &node.name,
        former,
    })
}

fn slow_disk(node: &NodeStatus) -> Option<Problem<'_>> {
    Some(Problem::SlowDisk {
        node: &node.name,
        flush_ms: node.flush_ms.filter(|ms| *ms >= SLOW_FLUSH_MS)?,
    })
}
