//! Decides whether a rejection was correct in a state.

use hosts::{HostFields, HostId, HostRef, Projection, Revision, SnapshotId};

use crate::edit_sessions;
use crate::history::{CallKind, ReadTarget, Reason};
use crate::import::imported;
use crate::replay::Replay;

/// Whether a call must be rejected for `reason` in `state`. Names are resolved in the state `named`. False for reasons
/// that cannot be decided.
pub(crate) fn holds(
    replay: &Replay,
    state: &Projection,
    named: &Projection,
    call_kind: &CallKind,
    reason: &Reason,
) -> bool {
    match reason {
        // These do not depend on the hosts: the log has withdrawn requests.
        Reason::Withdrawn | Reason::Other(_) => false,
        Reason::NotFound => match (call_kind, ids(named, call_kind).as_slice()) {
            (_, [id]) => state.host(*id).is_none(),
            (CallKind::Update { .. } | CallKind::Delete { .. }, all) => all.is_empty(),
            (CallKind::Read { what, .. }, all) => {
                matches!(what, ReadTarget::One(_)) && all.is_empty()
            }
            _ => false,
        },
        Reason::NoSnapshot => {
            snapshot(call_kind).is_some_and(|snapshot| state.snapshot(snapshot).is_none())
        }
        Reason::EditConflicts => match call_kind {
            CallKind::FinishEdit { edit, .. } => {
                edit_sessions::is_overtaken(edit, replay.at(edit.base), state)
            }
            _ => false,
        },
        Reason::Compacted => match call_kind {
            CallKind::Read {
                what: ReadTarget::Past(revision),
                ..
            } => state.as_of(Revision::new(*revision)).is_err(),
            _ => false,
        },
        // A session may end at any time. If the request was accepted, its retries get that answer instead.
        Reason::NoSession(_) => matches!(call_kind, CallKind::FinishEdit { .. }),
        Reason::Ambiguous => ids(named, call_kind).len() > 1,
        Reason::VersionMismatch => match (expected(call_kind), ids(named, call_kind).as_slice()) {
            (Some(expected), [id]) => state
                .host(*id)
                .is_some_and(|host| host.version.get() != expected),
            _ => false,
        },
        Reason::Duplicate => match call_kind {
            CallKind::Add { host, .. } => taken(state, host, None),
            CallKind::Update { patch, .. } => match ids(named, call_kind).as_slice() {
                [id] => state
                    .host(*id)
                    .is_some_and(|host| taken(state, &patch.applied_to(host), Some(*id))),
                _ => false,
            },
            _ => false,
        },
        Reason::ImportConflicts => match call_kind {
            CallKind::Import { rows, mode, .. } => imported(state, rows, *mode).is_none(),
            _ => false,
        },
    }
}

/// The hosts that a call may refer to in this state.
pub(crate) fn ids(state: &Projection, call_kind: &CallKind) -> Vec<HostId> {
    let (CallKind::Update { host, .. }
    | CallKind::Delete { host, .. }
    | CallKind::Read {
        what: ReadTarget::One(host),
        ..
    }) = call_kind
    else {
        return Vec::new();
    };
    match host {
        HostRef::Id(id) => state.host(*id).map(|host| host.id).into_iter().collect(),
        HostRef::Name(name) => state.named(name).into_iter().map(|host| host.id).collect(),
    }
}

const fn expected(call_kind: &CallKind) -> Option<u64> {
    match call_kind {
        CallKind::Update { expected, .. } | CallKind::Delete { expected, .. } => *expected,
        _ => None,
    }
}

/// The snapshot that a call refers to.
const fn snapshot(call_kind: &CallKind) -> Option<SnapshotId> {
    match call_kind {
        CallKind::DeleteSnapshot { id, .. }
        | CallKind::RollBack { to: id, .. }
        | CallKind::Read {
            what: ReadTarget::Snapshot(id),
            ..
        } => Some(*id),
        _ => None,
    }
}

/// Whether a host other than `own` has the address and one of the names.
fn taken(state: &Projection, facts: &HostFields, own: Option<HostId>) -> bool {
    facts
        .names()
        .filter_map(|name| state.owner_of(&facts.data, name))
        .any(|owner| Some(owner) != own)
}
