//! Runs a plan through the leader's rules on a copy of the rows, so that a viewer's dry run finds what an apply would reject.

use std::sync::Arc;

use hosts::{
    Actor, ActorName, Command, Fingerprint, FollowedRejection, Host, Position, Projection,
    Rejection, RequestId, RestoreError, Role, Row, Stamp, WarningCode, consequences, decide,
    preview,
};

use crate::plan::Plan;

/// The result of a plan that the rules accept from an admin.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rehearsal {
    /// Whether the change is small enough for the history to keep its rows, which `undo` needs.
    pub can_be_undone: bool,
    /// Why an editor cannot apply the plan.
    pub denied_to_editor: Option<Rejection>,
    /// Whether an editor can apply the plan, but cannot reverse it, because that would add a health check.
    pub undo_needs_admin: bool,
    /// A sentence for each list of a failover name that loses its last address.
    pub emptied_lists: Vec<String>,
}

/// Why a rehearsal has failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RehearsalError {
    /// The rows are not those of one revision.
    #[error(transparent)]
    Rows(#[from] RestoreError),
    /// The result breaks a rule: for example, two hosts have one MAC address.
    #[error(transparent)]
    Rejected(#[from] Rejection),
}

/// Tries `plan` on the `rows` that it was made from.
pub fn rehearse(plan: &Plan, rows: Vec<Host>) -> Result<Rehearsal, RehearsalError> {
    if plan.steps.is_empty() {
        return Ok(Rehearsal {
            can_be_undone: true,
            ..Rehearsal::default()
        });
    }
    let before = projection_of(rows)?;
    let command = plan.command(before.revision());
    let (decision, denied_to_editor) = match decide(&before, &command, editor_stamp(&before)) {
        Err(rejection) if is_denied(&rejection) => {
            (decide(&before, &command, stamp(&before))?, Some(rejection))
        }
        decided => (decided?, None),
    };
    let result = preview(&before, &decision)?;

    let found = consequences(&&before, &result.hosts, &result.differences, &|_| false);
    let mut emptied_lists = Vec::new();
    for (reason, message) in found.of_failover {
        if reason == WarningCode::NoAddress {
            emptied_lists.push(message);
        }
    }

    let revision = result.hosts.revision();
    let change = result.hosts.change_at(revision);
    let undo = Command::Undo {
        revision,
        partial: false,
    };
    Ok(Rehearsal {
        can_be_undone: change.is_some_and(|change| change.differences.is_some()),
        undo_needs_admin: denied_to_editor.is_none() && needs_admin(&result.hosts, &undo),
        denied_to_editor,
        emptied_lists,
    })
}

/// The rejection that `command` would get on these `rows` because it edits followed names. `None` if it has no such
/// edit, or fails for another reason, which the leader then reports.
pub fn needed_move(rows: Vec<Host>, command: &Command) -> Option<FollowedRejection> {
    let hosts = projection_of(rows).ok()?;
    match decide(&hosts, command, stamp(&hosts)) {
        Err(Rejection::Followed(rejection)) => Some(rejection),
        _ => None,
    }
}

/// A state with these rows, and without a history.
pub(crate) fn projection_of(rows: Vec<Host>) -> Result<Projection, RestoreError> {
    let position = Position {
        revision: rows.iter().map(|row| row.version).max().unwrap_or_default(),
        last_stamp: rows.iter().map(|row| row.updated).max().unwrap_or_default(),
        ..Position::default()
    };
    let rows = rows.into_iter().map(|row| Row::Host(Arc::new(row)));
    Projection::restore(position, rows)
}

fn needs_admin(hosts: &Projection, command: &Command) -> bool {
    decide(hosts, command, editor_stamp(hosts)).is_err_and(|rejection| is_denied(&rejection))
}

fn is_denied(rejection: &Rejection) -> bool {
    rejection.reason() == "PERMISSION_DENIED"
}

fn editor_stamp(hosts: &Projection) -> Stamp {
    let mut stamp = stamp(hosts);
    stamp.by.role = Role::Editor;
    stamp
}

/// The stamp of an admin's next change of `hosts`.
pub(crate) fn stamp(hosts: &Projection) -> Stamp {
    Stamp {
        at: hosts.last_stamp(),
        clock: None,
        by: Actor {
            role: Role::Admin,
            name: ActorName::parse("rehearsal").expect("letters are a name"),
        },
        from: None,
        request: RequestId::parse(&hosts.revision().to_string()).expect("digits are an id"),
        since: None,
        fingerprint: Fingerprint::from_bytes([0; 16]),
        seed: 0,
    }
}
