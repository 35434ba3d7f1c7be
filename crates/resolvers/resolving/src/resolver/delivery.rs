//! Tells the resolver check that names are still on their way to Unbound, as after a large import (ADR 82).
//!
//! A missing name is no fault then. A report of it would lower the rank of this machine, and move the virtual IP.

use super::GRACE;
use std::time::Duration;
use tokio::time::Instant;

/// The progress of the writer of local data. For other resolvers, it keeps its default value.
#[derive(Debug, Default)]
pub(super) struct Delivery {
    running_since: Option<Instant>,
    /// When the last long delivery has succeeded.
    long_one_ended: Option<Instant>,
    has_failed: bool,
}

/// The usual grace covers a delivery that is shorter than this.
const LONG: Duration = Duration::from_secs(1);

/// How long deliveries can delay a report. A disk may hang, and large changes may follow each other without end.
pub(super) const DELAY_MAX: Duration = Duration::from_mins(5);

impl Delivery {
    pub(super) fn note_start(&mut self) {
        self.running_since = Some(Instant::now());
    }

    pub(super) fn note_success(&mut self) {
        if self.runs_long() {
            self.long_one_ended = Some(Instant::now());
        }
        self.running_since = None;
        self.has_failed = false;
    }

    /// Notes a failure. Retries excuse nothing until one succeeds, because a hanging Unbound makes each of them long.
    pub(super) const fn note_failure(&mut self) {
        self.running_since = None;
        self.has_failed = true;
    }

    /// Whether a long delivery runs, or has ended so recently that an answer may be older.
    pub(super) fn excuses_wrong_answers(&self) -> bool {
        let has_just_ended = self.long_one_ended.is_some_and(|end| end.elapsed() < GRACE);
        let hangs = self
            .running_since
            .is_some_and(|start| start.elapsed() >= DELAY_MAX);
        !self.has_failed && !hangs && (self.runs_long() || has_just_ended)
    }

    fn runs_long(&self) -> bool {
        self.running_since
            .is_some_and(|start| start.elapsed() >= LONG)
    }
}
