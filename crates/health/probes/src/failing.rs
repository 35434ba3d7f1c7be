//! Probes that fail, but not yet for as long as `--down-after` allows. They are no opinion: only `failover show` has them.

use hosts::failover::{Fault, Target};
use proto::failover::Observation;
use proto::peer::CheckFailure;
use std::time::Duration;
use tokio::time::Instant;

/// The failed probes of one member since its last successful probe of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Failing {
    /// The start of the first.
    pub(super) since: Instant,
    /// The fault of the last, with its status code or 0.
    pub(super) fault: Fault,
    pub(super) status: u32,
    /// The time after `since` from which the target is down.
    pub(super) down_after_ms: u32,
}

impl Failing {
    /// Whether the target does not yet count as down.
    pub(super) fn is_early(&self) -> bool {
        self.millis() < self.down_after_ms
    }

    pub(super) fn observation(&self, observer: &str) -> Observation {
        Observation {
            observer: observer.to_owned(),
            opinion: "failing".to_owned(),
            reason: self.fault.to_string(),
            status: self.status,
            failing_ms: self.millis(),
            down_after_ms: self.down_after_ms,
        }
    }

    pub(super) fn to_wire((target, failing): (&Target, &Self)) -> CheckFailure {
        CheckFailure {
            target: Some(target.into()),
            reason: failing.fault.to_string(),
            status: failing.status,
            failing_ms: failing.millis(),
            down_after_ms: failing.down_after_ms,
        }
    }

    /// `None` for a target that only a later version knows.
    pub(super) fn from_wire(failure: CheckFailure) -> Option<(Target, Self)> {
        let failing = Self {
            since: Instant::now().checked_sub(Duration::from_millis(failure.failing_ms.into()))?,
            fault: Fault::from_name(&failure.reason),
            status: failure.status,
            down_after_ms: failure.down_after_ms,
        };
        Some((failure.target?.try_into().ok()?, failing))
    }

    fn millis(&self) -> u32 {
        u32::try_from(self.since.elapsed().as_millis()).unwrap_or(u32::MAX)
    }
}
