//! Active faults and their effects.
//!
//! Active faults are derived from the actual state of processes, links and files, not from past requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::flags::Flag;
use crate::dev::links::{FaultCounts, Link, LinkFaults, Links};
use crate::dev::node_selector::NodeAction;
use crate::dev::nodes::Nodes;
use crate::dev::process::{Down, Node, State};
use crate::output::FaultReport;

/// A fault and the node or link that it affects, by index.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Fault {
    Kill(usize),
    Pause(usize),
    /// The node exited by itself, without a full disk as the reason.
    Ended(usize),
    Partition(Link),
    Delay(Link),
    Drop(Link),
    Flag(Flag, usize),
}

impl Fault {
    /// Whether this action begins such a fault.
    pub(crate) fn is_begun_by(self, verb: NodeAction) -> bool {
        match self {
            Self::Kill(_) => verb == NodeAction::Kill,
            Self::Pause(_) => verb == NodeAction::Pause,
            Self::Ended(_) => false,
            Self::Partition(_) => verb == NodeAction::Partition,
            Self::Delay(_) => verb == NodeAction::Delay,
            Self::Drop(_) => verb == NodeAction::Drop,
            Self::Flag(Flag::DiskFull, _) => verb == NodeAction::DiskFull,
            Self::Flag(Flag::HookFail, _) => verb == NodeAction::HookFail,
        }
    }

    /// Whether the fault is at one of these nodes, or on a link of one.
    pub(crate) fn affects(self, indexes: &[usize]) -> bool {
        match self {
            Self::Kill(index) | Self::Pause(index) | Self::Ended(index) | Self::Flag(_, index) => {
                indexes.contains(&index)
            }
            Self::Partition(link) | Self::Delay(link) | Self::Drop(link) => {
                indexes.contains(&link.from) || indexes.contains(&link.to)
            }
        }
    }
}

/// All active faults.
pub(crate) fn list(nodes: &Nodes, links: Option<&Links>) -> BTreeSet<Fault> {
    let mut found = BTreeSet::new();
    for (index, node) in nodes.iter().enumerate() {
        match node.state() {
            State::Down(Down::Killed) => _ = found.insert(Fault::Kill(index)),
            State::Paused => _ = found.insert(Fault::Pause(index)),
            State::Down(Down::Ended(_)) if !node.hit_full_disk() && !node.was_removed() => {
                found.insert(Fault::Ended(index));
            }
            State::Running | State::Down(_) => {}
        }
        for flag in Flag::ALL {
            if effects(node, flag).is_some() {
                found.insert(Fault::Flag(flag, index));
            }
        }
    }
    for link in links.into_iter().flat_map(Links::all) {
        let LinkFaults {
            cut, delay, loss, ..
        } = links.map_or_else(LinkFaults::default, |links| links.faults(link));
        if cut {
            found.insert(Fault::Partition(link));
        }
        if delay.is_some() {
            found.insert(Fault::Delay(link));
        }
        if loss.is_some() {
            found.insert(Fault::Drop(link));
        }
    }
    found
}

fn effects(node: &Node, flag: Flag) -> Option<u64> {
    node.flags()?.effects(flag)
}

/// When each active fault began.
#[derive(Debug, Default)]
pub(crate) struct StartTimes(BTreeMap<Fault, Instant>);

impl StartTimes {
    /// Adds new faults and removes those that are over.
    pub(crate) fn update(&mut self, active: &BTreeSet<Fault>) {
        self.0.retain(|fault, _| active.contains(fault));
        for fault in active {
            self.0.entry(*fault).or_insert_with(Instant::now);
        }
    }

    fn age(&self, fault: Fault) -> Duration {
        self.0.get(&fault).map_or(Duration::ZERO, Instant::elapsed)
    }

    /// Describes a fault with its age and its evidence.
    pub(crate) fn report(&self, fault: Fault, nodes: &Nodes, links: Option<&Links>) -> FaultReport {
        let name = |index: usize| {
            let node = nodes.get(index);
            node.map_or_else(String::new, |node| node.member().name.clone())
        };
        let (node, to) = match fault {
            Fault::Kill(index)
            | Fault::Pause(index)
            | Fault::Ended(index)
            | Fault::Flag(_, index) => (index, None),
            Fault::Partition(link) | Fault::Delay(link) | Fault::Drop(link) => {
                (link.from, Some(link.to))
            }
        };
        let faults = |link| links.map_or_else(LinkFaults::default, |links| links.faults(link));
        let effects_on =
            |link| links.map_or_else(FaultCounts::default, |links| links.effects(link));
        let at = nodes.get(node);
        let (kind, detail, seen) = match fault {
            Fault::Kill(_) => ("kill", None, at.and_then(killed)),
            Fault::Pause(_) => ("pause", None, at.and_then(stopped)),
            Fault::Ended(_) => {
                let status = at.and_then(Node::ended_by_itself);
                ("ended", None, status.map(|status| status.to_string()))
            }
            Fault::Partition(link) => ("partition", None, cut(effects_on(link))),
            Fault::Delay(link) => {
                let seen = counted(effects_on(link).delayed, "piece delayed", "pieces delayed");
                let detail = faults(link).delay.map(|delay| delay.to_string());
                ("delay", detail, seen)
            }
            Fault::Drop(link) => {
                let seen = counted(effects_on(link).lost, "loss", "losses");
                let detail = faults(link).loss.map(|loss| loss.to_string());
                ("drop", detail, seen)
            }
            Fault::Flag(Flag::DiskFull, _) => ("disk-full", None, at.and_then(disk_full)),
            Fault::Flag(Flag::HookFail, _) => {
                let failed = at
                    .and_then(|node| effects(node, Flag::HookFail))
                    .unwrap_or(0);
                let seen = counted(failed, "run failed", "runs failed");
                ("hook-fail", None, seen)
            }
        };
        FaultReport {
            fault: kind.to_owned(),
            node: name(node),
            to: to.map(name),
            detail,
            for_ms: u64::try_from(self.age(fault).as_millis()).unwrap_or(u64::MAX),
            seen,
        }
    }
}

pub(crate) fn counted(count: u64, one: &str, many: &str) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("1 {one}")),
        count => Some(format!("{count} {many}")),
    }
}

fn killed(node: &Node) -> Option<String> {
    let (process, status) = node.killed()?;
    Some(format!("process {process} is gone ({status})"))
}

fn stopped(node: &Node) -> Option<String> {
    let process = node.process().filter(|_| node.is_stopped())?;
    Some(format!("process {process} is stopped"))
}

fn cut(FaultCounts { held, unserved, .. }: FaultCounts) -> Option<String> {
    let held = counted(held, "piece held back", "pieces held back");
    let unserved = counted(unserved, "connection not served", "connections not served");
    match (held, unserved) {
        (Some(held), Some(unserved)) => Some(format!("{held}, {unserved}")),
        (held, unserved) => held.or(unserved),
    }
}

/// The effects of a full disk: rejected writes, and possibly the exit of the node.
fn disk_full(node: &Node) -> Option<String> {
    let refused = effects(node, Flag::DiskFull).unwrap_or(0);
    let refused = counted(refused, "write refused", "writes refused")?;
    Some(match node.state() {
        State::Down(Down::Ended(status)) => format!("{refused}, and the node ended ({status})"),
        _ => refused,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_fault_affects_both_nodes() {
        let link = Link { from: 0, to: 2 };
        assert!(Fault::Partition(link).affects(&[2]));
        assert!(Fault::Delay(link).affects(&[0, 1]));
        assert!(!Fault::Drop(link).affects(&[1]));
        assert!(!Fault::Flag(Flag::DiskFull, 1).affects(&[0, 2]));
    }

    #[test]
    fn a_cut_without_effect_has_no_evidence() {
        assert_eq!(cut(FaultCounts::default()), None);
        let effects = FaultCounts {
            held: 1,
            unserved: 4,
            ..FaultCounts::default()
        };
        let expected = "1 piece held back, 4 connections not served";
        assert_eq!(cut(effects).as_deref(), Some(expected));
    }

    #[test]
    fn the_age_of_a_repeated_fault_restarts() {
        let (fault, mut start_times) = (Fault::Kill(1), StartTimes::default());
        start_times.update(&BTreeSet::from([fault]));
        let first = start_times.0[&fault];
        start_times.update(&BTreeSet::from([fault, Fault::Pause(0)]));
        assert_eq!(start_times.0[&fault], first);
        start_times.update(&BTreeSet::new());
        assert_eq!(start_times.age(fault), Duration::ZERO);
    }
}
