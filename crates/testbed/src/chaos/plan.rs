//! The schedule of a `chaos run`, drawn from a seed and a length.
//!
//! It has one fault at a time, and time to recover after each, so that a correct cluster of three nodes passes. Nodes
//! are selected by role, so the schedule does not depend on the cluster. Users keep seeds, so the order of the random
//! draws must not change.

use crate::dev::control::{Direction, LinkFault, LinkFaultKind, Request};
use crate::dev::links::{Delay, Loss};
use crate::dev::node_selector::NodeAction;
use crate::seeded_rng::SeededRng;
use std::time::Duration;

/// One fault of a schedule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    /// Time from the start of the run.
    pub(crate) at: Duration,
    /// Time until the fault is healed; zero for a restart.
    pub(crate) lasts: Duration,
    pub(crate) fault: Fault,
    /// `leader` or `follower`, resolved when the fault begins.
    pub(crate) on: &'static str,
    /// For the random numbers of the fault itself.
    seed: u64,
}

/// A fault with its parameters.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Fault {
    Kill,
    Restart,
    Pause,
    Partition(Direction),
    Delay { by_ms: u64, jitter_ms: u64 },
    Drop { thousandths: u16 },
    DiskFull,
    HookFail,
}

/// The faults of a run of this length. A longer run begins with the same faults.
pub(crate) fn draw(seed: u64, length: Duration) -> Vec<Step> {
    let mut rng = SeededRng::new(seed);
    let mut steps = Vec::new();
    let mut bag = Vec::new();
    let mut at = duration_in(&mut rng, START);
    loop {
        let kind = next_kind(&mut bag, &mut rng);
        let on = match rng.below(2) {
            0 => "leader",
            _ => "follower",
        };
        let fault = fault_of_kind(kind, &mut rng);
        let lasts = duration_in(&mut rng, LASTS);
        let rest = duration_in(&mut rng, REST);
        let seed = rng.next();
        let lasts = match fault {
            Fault::Restart => Duration::ZERO,
            _ => lasts,
        };
        if at + lasts + LAST_REST > length {
            return steps;
        }
        steps.push(Step {
            at,
            lasts,
            fault,
            on,
            seed,
        });
        at += lasts + rest;
    }
}

/// Draws a kind of fault. Every kind occurs once before any repeats.
fn next_kind(bag: &mut Vec<u8>, rng: &mut SeededRng) -> u8 {
    if bag.is_empty() {
        bag.extend(0..KINDS);
    }
    let place = usize::try_from(rng.below(bag.len() as u64)).unwrap_or(0);
    bag.swap_remove(place)
}

fn fault_of_kind(kind: u8, rng: &mut SeededRng) -> Fault {
    match kind {
        0 => Fault::Kill,
        1 => Fault::Restart,
        2 => Fault::Pause,
        3 => Fault::Partition(Direction::Both),
        4 => Fault::Partition(match rng.below(2) {
            0 => Direction::Out,
            _ => Direction::In,
        }),
        5 => {
            let by_ms = 5 + rng.below(21);
            let jitter_ms = rng.below(by_ms / 2 + 1);
            Fault::Delay { by_ms, jitter_ms }
        }
        6 => Fault::Drop {
            thousandths: u16::try_from(50 + rng.below(151)).unwrap_or(50),
        },
        7 => Fault::DiskFull,
        _ => Fault::HookFail,
    }
}

fn duration_in(rng: &mut SeededRng, (least, most): (u64, u64)) -> Duration {
    Duration::from_millis(least + rng.below(most - least + 1))
}

impl Fault {
    /// The name of the command, such as `disk-full`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Restart => "restart",
            Self::Pause => "pause",
            Self::Partition(_) => "partition",
            Self::Delay { .. } => "delay",
            Self::Drop { .. } => "drop",
            Self::DiskFull => "disk-full",
            Self::HookFail => "hook-fail",
        }
    }

    /// The strength or the direction of the fault.
    pub(crate) fn detail(self) -> Option<String> {
        match self {
            Self::Partition(Direction::Out) => Some("one way: out".to_owned()),
            Self::Partition(Direction::In) => Some("one way: in".to_owned()),
            Self::Delay { by_ms, jitter_ms } => {
                let (by, jitter) = (
                    Duration::from_millis(by_ms),
                    Duration::from_millis(jitter_ms),
                );
                Some(Delay { by, jitter }.to_string())
            }
            Self::Drop { thousandths } => Some(Loss(thousandths).to_string()),
            _ => None,
        }
    }
}

impl Step {
    /// The request that starts the fault.
    pub(crate) fn request(&self) -> Request {
        let links = |verb, way, kind| Request {
            verb,
            nodes: vec![self.on.to_owned()],
            dns: None,
            queries: None,
            links: Some(LinkFault {
                from: Vec::new(),
                way,
                kind,
                seed: self.seed,
            }),
        };
        let nodes = |verb| Request::of(verb, vec![self.on.to_owned()]);
        match self.fault {
            Fault::Kill => nodes(NodeAction::Kill),
            Fault::Restart => nodes(NodeAction::Restart),
            Fault::Pause => nodes(NodeAction::Pause),
            Fault::DiskFull => nodes(NodeAction::DiskFull),
            Fault::HookFail => nodes(NodeAction::HookFail),
            Fault::Partition(way) => links(NodeAction::Partition, way, LinkFaultKind::Cut),
            Fault::Delay { by_ms, jitter_ms } => links(
                NodeAction::Delay,
                Direction::Both,
                LinkFaultKind::Delay { by_ms, jitter_ms },
            ),
            Fault::Drop { thousandths } => links(
                NodeAction::Drop,
                Direction::Both,
                LinkFaultKind::Drop { thousandths },
            ),
        }
    }
}

/// Two-way and one-way partitions are separate kinds.
const KINDS: u8 = 9;

// Ranges of durations in milliseconds, both ends included.

/// Before the first fault, to measure without faults.
const START: (u64, u64) = (1_000, 3_000);

/// Longer than an election, and than nodes keep a connection without answers.
const LASTS: (u64, u64) = (3_000, 6_000);

/// Between two faults, for a node to return and catch up.
const REST: (u64, u64) = (3_000, 5_000);

/// After the last fault.
const LAST_REST: Duration = Duration::from_secs(3);

/// The schedule of a shorter run could be empty.
pub(crate) const LENGTH_MIN: Duration = Duration::from_secs(12);

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    const MINUTE: Duration = Duration::from_secs(60);

    #[test]
    fn a_schedule_depends_on_its_seed() {
        assert_eq!(draw(7, MINUTE), draw(7, MINUTE));
        assert_ne!(draw(7, MINUTE), draw(8, MINUTE));
        // A different order of random draws would break the seeds that users keep.
        let kept: Vec<_> = draw(7, MINUTE)
            .iter()
            .map(|step| {
                let detail = step.fault.detail().unwrap_or_default();
                let (at, lasts) = (step.at.as_millis(), step.lasts.as_millis());
                format!("{at} {lasts} {} {} {detail}", step.fault.name(), step.on)
            })
            .collect();
        assert_eq!(kept.join("\n") + "\n", include_str!("plan.golden.txt"));
    }

    #[test]
    fn faults_do_not_overlap_and_leave_time_to_recover() {
        for seed in 0..500 {
            let plan = draw(seed, MINUTE);
            assert!((5..=10).contains(&plan.len()), "{seed}: {plan:?}");
            for pair in plan.windows(2) {
                let healed = pair[0].at + pair[0].lasts;
                assert!(healed + Duration::from_secs(3) <= pair[1].at, "{pair:?}");
            }
            let last = plan.last().unwrap();
            assert!(last.at + last.lasts + LAST_REST <= MINUTE);
            assert!(!draw(seed, LENGTH_MIN).is_empty(), "{seed}");
        }
    }

    #[test]
    fn every_kind_of_fault_occurs_before_one_repeats() {
        let plan = draw(3, Duration::from_secs(600));
        let kinds = |steps: &[Step]| {
            let names = steps.iter().map(|step| match step.fault {
                Fault::Partition(way) => ("partition", way == Direction::Both),
                fault => (fault.name(), true),
            });
            names.collect::<BTreeSet<_>>().len()
        };
        for nine in plan.chunks_exact(KINDS.into()) {
            assert_eq!(kinds(nine), usize::from(KINDS), "{nine:?}");
        }
        let leaders = plan.iter().filter(|step| step.on == "leader").count();
        assert!(leaders > plan.len() / 4 && leaders < plan.len() * 3 / 4);
    }

    #[test]
    fn a_longer_run_begins_with_the_faults_of_a_shorter_one() {
        let (short, long) = (draw(5, MINUTE), draw(5, MINUTE * 10));
        assert_eq!(long[..short.len()], short[..]);
    }
}
