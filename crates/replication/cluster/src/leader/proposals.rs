//! The changes that were proposed and not answered yet.
//!
//! The leader decides on the applied state, which lacks them. A dynamic update has conditions that `apply` cannot check, so
//! it waits for every proposal that may change their result.

use super::{Submission, WriteOperation, is_long};
use hosts::dynamic_update::Footprint;
use hosts::{Command, Projection};
use std::sync::{Arc, Weak};

/// The proposals in flight.
#[derive(Debug, Default)]
pub(super) struct Proposals {
    /// Shared with each of them.
    all: Arc<()>,
    /// The dynamic updates among them.
    updates: Vec<Weak<Footprint>>,
}

/// Counts a proposal as in flight until it is dropped.
pub(super) struct InFlight {
    _counted: Arc<()>,
    _footprint: Option<Arc<Footprint>>,
}

impl Proposals {
    pub(super) fn add(&mut self, submission: &Submission) -> InFlight {
        let footprint = footprint(submission).map(Arc::new);
        self.updates.retain(|update| update.strong_count() > 0);
        self.updates.extend(footprint.iter().map(Arc::downgrade));
        InFlight {
            _counted: Arc::clone(&self.all),
            _footprint: footprint,
        }
    }

    /// Whether a proposal may change the decision on `submission` with `hosts`. Only dynamic updates are known not to affect
    /// each other.
    pub(super) fn may_affect(&self, submission: &Submission, hosts: &Projection) -> bool {
        let unrelated = footprint(submission).map_or(0, |own| {
            let updates = self.updates.iter().filter_map(Weak::upgrade);
            updates
                .filter(|other| !own.depends_on(other, hosts))
                .count()
        });
        Arc::strong_count(&self.all) - 1 > unrelated
    }
}

/// The footprint of a dynamic update, unless the update is long.
fn footprint(Submission { order, by, .. }: &Submission) -> Option<Footprint> {
    let WriteOperation::Command(command) = order else {
        return None;
    };
    match &**command {
        Command::UpdateNames(update) if !is_long(command) => Some(update.footprint(by)),
        _ => None,
    }
}
