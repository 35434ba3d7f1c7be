//! Follows the targets in the applied state.

use hosts::failover::{Target, TargetState};
use raft_store::Applied;
use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;
use tokio::sync::watch;

/// The newest applied state and its targets.
pub(super) struct Targets {
    applied: watch::Receiver<Arc<Applied>>,
    pub(super) state: Arc<Applied>,
    pub(super) all: BTreeMap<Target, TargetState>,
}

impl Targets {
    pub(super) fn new(mut applied: watch::Receiver<Arc<Applied>>) -> Self {
        let state = Arc::clone(&applied.borrow_and_update());
        Self {
            applied,
            all: state.projection.targets(),
            state,
        }
    }

    /// Waits until a policy, a verdict or the members change. Dropping the future loses no change.
    pub(super) async fn changed(&mut self) {
        loop {
            if self.applied.changed().await.is_err() {
                // Another part reports the end of Raft.
                return pending().await;
            }
            if self.update() {
                return;
            }
        }
    }

    /// Takes the newest state. Returns whether a policy, a verdict or the members have changed.
    pub(super) fn update(&mut self) -> bool {
        let newest = Arc::clone(&self.applied.borrow_and_update());
        let is_same = newest.projection.same_failover(&self.state.projection);
        let has_same_members = newest.membership.log_id() == self.state.membership.log_id();
        if !is_same {
            self.all = newest.projection.targets();
        }
        self.state = newest;
        !(is_same && has_same_members)
    }
}
