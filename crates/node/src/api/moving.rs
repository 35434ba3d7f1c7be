//! The node's part in the move of a followed name (ADR 86). The leader decides it; see [`Command::Moving`].

use super::call::Call;
use super::hosts::HostsApi;
use cluster::forward::WriteError;
use diagnosis::following::{add_file, fixed_advice, report_of};
use hosts::{Command, Consequences, Difference, Rejection, WarningCode};
use proto::cluster::NodeStatus;
use proto::metadata::MOVE;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

impl Call {
    /// `command`, with the permission to move followed names if the call has it.
    pub(super) fn with_move(&self, command: Arc<Command>) -> Arc<Command> {
        let may_move = self.metadata.get(MOVE).is_some_and(|value| value == "true");
        if may_move && command.can_move() {
            return Arc::new(Command::Moving(command));
        }
        command
    }
}

impl HostsApi {
    /// Adds to the rejection of a followed name what the leader has not said: the file, or where to edit it and why.
    pub(super) fn with_place(&self, mut error: WriteError) -> WriteError {
        let WriteError::Rejected(Rejection::Followed(rejection)) = &mut error else {
            return error;
        };
        if rejection.question().is_some() {
            add_file(rejection, &self.status.polled());
            return error;
        }

        let local = self.reads.local();
        let mut rows = local.projection.stored_at(&rejection.name);
        rows.retain(|row| row.followed_from() == Some(rejection.home()));
        if let Some(fixed) = rows.iter().find(|row| !row.is_movable()) {
            *rejection.advice =
                fixed_advice(rejection.home(), &fixed.name(), &self.status.polled());
        }
        error
    }
}

/// Adds one warning for each resolver that keeps the entry of a moved name: it cannot disable that, or no node reports it.
/// Most changes do not call `nodes`.
pub(super) fn warn(
    found: &mut Consequences,
    changed: &[Difference],
    nodes: impl FnOnce() -> Vec<NodeStatus>,
) {
    let nodes = LazyCell::new(nodes);
    let mut judged = BTreeSet::new();
    for Difference { before, after } in changed {
        let Some(old) = before else {
            continue;
        };
        if let Some(home) = old.followed_from()
            && after
                .as_ref()
                .is_none_or(|new| new.followed_from().is_none())
            && judged.insert((old.applied_by(), old.is_movable()))
            && (!old.is_movable() || report_of(home, &nodes).is_none())
        {
            let end = if old.is_movable() {
                "its node is back"
            } else {
                "you correct or delete it"
            };
            let message = format_args!(
                "{home} keeps its entry for {} until {end}, and may give the old answer",
                old.name()
            );
            found.add(WarningCode::EntryRemains, old, message);
        }
    }
}
