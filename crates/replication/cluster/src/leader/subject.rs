//! What the leader decides on: a command, or the changes of an edit session.

use super::{ProposeError, WriteOperation};
use crate::clock_skew::Standing;
use crate::limits;
use hosts::trust::{self, MemberNames};
use hosts::{
    Command, Decision, EditToken, ExpiryRejection, Fingerprint, Projection, Retention, Session,
    SessionError, Stamp, Timestamp, decide_expiry, decide_within, finish,
};
use std::sync::Arc;

/// The input of a decision, apart from the hosts.
pub(super) enum Subject {
    Command(Arc<Command>),
    /// A missing session is reported only after the lookup in the request table: the first attempt may have finished
    /// it.
    Session {
        token: EditToken,
        session: Result<Box<Session>, SessionError>,
        rebase: bool,
    },
}

impl Subject {
    pub(super) fn fingerprint(&self) -> Fingerprint {
        match self {
            Self::Command(command) => command.fingerprint(),
            Self::Session { token, .. } => token.fingerprint(),
        }
    }

    /// Whether the decision takes so long that it would block other tasks.
    pub(super) fn is_long(&self) -> bool {
        match self {
            Self::Command(command) => is_long(command),
            Self::Session { session, .. } => session
                .as_ref()
                .is_ok_and(|session| session.touched() > limits::ROWS_DECIDED_INLINE),
        }
    }

    /// The leader's clock has this `standing`, and shows `now`.
    pub(super) fn decide(
        &self,
        hosts: &Projection,
        members: &MemberNames,
        stamp: Stamp,
        retention: &Retention,
        standing: Standing,
        now: Timestamp,
    ) -> Result<Decision, ProposeError> {
        match self {
            Self::Command(command) => {
                let decided = match &**command {
                    Command::Trust(command) => {
                        trust::decide(hosts, command, members, stamp, retention)
                    }
                    Command::Expire => {
                        decide_expiry(hosts, standing.due_ends(now), stamp, retention)
                    }
                    command => decide_within(hosts, command, stamp, retention),
                };
                let sets_end = command.sets_end();
                let decided = match decided {
                    // A retry still gets its first answer.
                    Ok(Decision::Commit(_)) if sets_end && standing == Standing::Unset => {
                        Err(ExpiryRejection::NoClock.into())
                    }
                    decided => decided,
                };
                decided.map_err(ProposeError::Rejected)
            }
            Self::Session {
                session, rebase, ..
            } => {
                let session = session.as_deref().map_err(Clone::clone);
                finish(hosts, session, *rebase, stamp, retention).map_err(ProposeError::from)
            }
        }
    }
}

/// Whether the decision relies on rows that do not exist, which `apply` cannot check: an exact import deletes all hosts
/// that are not in its file, a conditional one needs all unchanged, and a dynamic update or a failover command has
/// conditions on whole names.
/// Edits count, too, because they lock none of their hosts, and so does a move, which takes all rows of a name.
pub(super) fn relies_on_all_rows(order: &WriteOperation) -> bool {
    match order {
        WriteOperation::Command(command) => {
            matches!(**command, Command::ImportHosts { mode, .. } if mode.is_exact())
                || matches!(
                    **command,
                    Command::UpdateNames(_)
                        | Command::IfUnchanged { .. }
                        | Command::FailoverIf { .. }
                        | Command::Edits(_)
                        | Command::Moving(_)
                )
        }
        WriteOperation::FinishEdit { .. } => false,
    }
}

/// Whether the decision on `command` takes so long that it would block other tasks.
pub fn is_long(command: &Command) -> bool {
    match command {
        Command::ImportHosts {
            rows,
            mode,
            records,
            ..
        } => {
            let records = records.as_ref().map_or(0, |records| records.rows.len());
            mode.is_exact() || rows.len() + records > limits::ROWS_DECIDED_INLINE
        }
        Command::UpdateNames(update) => update.parts() > limits::ROWS_DECIDED_INLINE,
        Command::IfUnchanged { import, .. } | Command::Moving(import) => is_long(import),
        Command::Edits(edits) => edits.len() > limits::ROWS_DECIDED_INLINE,
        Command::RollBack { .. } | Command::Undo { .. } => true,
        Command::AddHost(_)
        | Command::AddExpiring { .. }
        | Command::Expire
        | Command::UpdateHost { .. }
        | Command::DeleteHost { .. }
        | Command::CreateSnapshot { .. }
        | Command::DeleteSnapshot { .. }
        | Command::Withdraw
        | Command::Trust(_)
        | Command::Failover(_)
        | Command::FailoverWithout { .. }
        | Command::FailoverIf { .. }
        | Command::Record(_)
        | Command::Rejoin(_)
        | Command::Judge(_) => false,
    }
}
