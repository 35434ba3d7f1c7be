//! Why a command or a change is rejected. A rejected change has no effect, and every node rejects it alike.

use std::fmt;

use thiserror::Error;

use crate::change::expiry::ExpiryRejection;
use crate::change::followed::FollowedRejection;
use crate::change::undo::UndoRejection;
use crate::dynamic_update::UpdateRejection;
use crate::failover::FailoverRejection;
use crate::host::HostId;
use crate::limits::REQUESTS_MAX;
use crate::record::RecordRejection;
use crate::reservation::MacRejection;
use crate::snapshot::SnapshotId;
use crate::trust::TrustRejection;
use crate::value::{Address, Hostname, RequestId, Revision};

/// Why a command or a change is rejected.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum Rejection {
    /// There is no host with this id.
    #[error("there is no host {id}")]
    NotFound { id: HostId },
    /// There already is a host with this id.
    #[error("host {id} already exists")]
    IdTaken { id: HostId },
    /// Another host has the same address and name.
    #[error("{address} {name} belongs to host {existing}")]
    Duplicate {
        address: Address,
        name: Hostname,
        existing: HostId,
    },
    /// The host has changed since the caller saw it.
    #[error("host {id} is at version {actual}, not {expected}")]
    VersionMismatch {
        id: HostId,
        expected: Revision,
        actual: Revision,
    },
    /// The caller has used this request id for another request.
    #[error("request id {request} was used for another request")]
    RequestReused { request: RequestId },
    /// A change for this request was already applied; its answer is in the request table.
    #[error("request {request} was already applied")]
    RequestKnown { request: RequestId },
    /// The request was withdrawn: the answer to its caller was that nothing was changed, so it must never take
    /// effect.
    #[error("request {request} was withdrawn without effect and cannot be retried")]
    RequestWithdrawn { request: RequestId },
    /// The outcome is unknown: the request may have been applied, but the request table no longer reaches back to its
    /// first attempt.
    #[error(
        "the outcome is unknown: request {request} was first sent before the oldest of the {REQUESTS_MAX} remembered \
         changes and may have been applied then; this attempt changed nothing"
    )]
    RequestForgotten { request: RequestId },
    /// Another change was applied after this one was decided, and changed the same host.
    #[error("host {id} has changed since this was decided")]
    Moved { id: HostId },
    /// There is no snapshot with this id.
    #[error("there is no snapshot {id}")]
    SnapshotNotFound { id: SnapshotId },
    /// There already is a snapshot with this id, or of the same change.
    #[error("snapshot {id} already exists")]
    SnapshotTaken { id: SnapshotId },
    /// There would be too many snapshots, or those of users are too large for another one.
    #[error(
        "there is no room for another snapshot: the limits of their number and size permit {limit}"
    )]
    TooManySnapshots { limit: usize },
    /// Another change was applied after a rollback was decided or an import was previewed.
    #[error(
        "the hosts have changed since revision {base}, which this was based on: the current revision is {current}"
    )]
    Overtaken { base: Revision, current: Revision },
    /// Rows of an import conflict.
    #[error("{total} rows conflict{}", First(shown))]
    ImportConflicts {
        /// The first 100, in the order of the file.
        shown: Vec<ImportConflict>,
        total: usize,
    },
    /// An exact import would delete all hosts, and does not permit it.
    #[error("no existing host is in the file: the import would delete all {hosts}")]
    DeletesAll { hosts: usize },
    /// The import has too many rows.
    #[error("the import has {rows} rows; the maximum is {limit}")]
    ImportTooLarge { rows: usize, limit: usize },
    /// There would be too many hosts.
    #[error("there would be more than {limit} hosts")]
    TooManyHosts { limit: usize },
    /// The change has too many events.
    #[error("the change has {events} events; the maximum is {limit}")]
    ChangeTooLarge { events: usize, limit: usize },
    /// The revision of the change is not after the current one.
    #[error("revision {at} is not after {current}")]
    RevisionBehind { at: Revision, current: Revision },
    /// The change cannot be undone.
    #[error(transparent)]
    Undo(#[from] UndoRejection),
    /// The host cannot have an end.
    #[error(transparent)]
    Expiry(#[from] ExpiryRejection),
    /// The rules for reservations do not allow it.
    #[error(transparent)]
    Mac(#[from] MacRejection),
    /// The rules of the trust table do not allow it.
    #[error(transparent)]
    Trust(#[from] TrustRejection),
    /// The rules for policies and verdicts do not allow it.
    #[error(transparent)]
    Failover(#[from] FailoverRejection),
    /// The rules for records do not allow it.
    #[error(transparent)]
    Record(#[from] RecordRejection),
    /// A prerequisite of a dynamic update does not hold, or its key may not change a name.
    #[error(transparent)]
    Update(#[from] UpdateRejection),
    /// The name follows a resolver.
    #[error(transparent)]
    Followed(#[from] FollowedRejection),
}

impl Rejection {
    /// Whether the cause is the request id, not the command: another attempt with this id fails, too.
    pub const fn is_of_request(&self) -> bool {
        matches!(
            self,
            Self::RequestReused { .. }
                | Self::RequestWithdrawn { .. }
                | Self::RequestForgotten { .. }
        )
    }

    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::NotFound { .. } => "NOT_FOUND",
            Self::IdTaken { .. } => "ID_TAKEN",
            Self::Duplicate { .. } => "DUPLICATE",
            Self::VersionMismatch { .. } => "VERSION_MISMATCH",
            Self::RequestReused { .. } => "REQUEST_REUSED",
            Self::RequestKnown { .. } => "REQUEST_KNOWN",
            Self::RequestWithdrawn { .. } => "REQUEST_WITHDRAWN",
            Self::RequestForgotten { .. } => "OUTCOME_UNKNOWN",
            Self::Moved { .. } => "MOVED",
            Self::SnapshotNotFound { .. } => "SNAPSHOT_NOT_FOUND",
            Self::SnapshotTaken { .. } => "SNAPSHOT_TAKEN",
            Self::TooManySnapshots { .. } => "TOO_MANY_SNAPSHOTS",
            Self::Overtaken { .. } => "OVERTAKEN",
            Self::ImportConflicts { .. } => "IMPORT_CONFLICTS",
            Self::DeletesAll { .. } => "DELETES_ALL",
            Self::ImportTooLarge { .. } => "IMPORT_TOO_LARGE",
            Self::TooManyHosts { .. } => "TOO_MANY_HOSTS",
            Self::ChangeTooLarge { .. } => "CHANGE_TOO_LARGE",
            Self::RevisionBehind { .. } => "REVISION_BEHIND",
            Self::Undo(rejection) => rejection.reason(),
            Self::Expiry(rejection) => rejection.reason(),
            Self::Mac(rejection) => rejection.reason(),
            Self::Trust(rejection) => rejection.reason(),
            Self::Failover(rejection) => rejection.reason(),
            Self::Update(rejection) => rejection.reason(),
            Self::Record(rejection) => rejection.reason(),
            Self::Followed(_) => "FOLLOWED_NAME",
        }
    }
}

/// A row of an import with an address and name, or an id, that are in use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportConflict {
    /// The row, counted from 1.
    pub row: usize,
    pub address: Address,
    /// The first of its names that is in use, or its hostname.
    pub name: Hostname,
    /// The host or row that has them.
    pub held_by: Holder,
}

/// What a row of an import conflicts with.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Holder {
    /// A host that existed before the import has the address and name.
    Host(HostId),
    /// An earlier row of the same import, counted from 1, has the address and name.
    Row(usize),
    /// The row has the id of this host, and the import must not change existing hosts.
    HostWithId(HostId),
    /// An earlier row, counted from 1, has the same id and other fields.
    RowWithId(usize),
}

impl fmt::Display for ImportConflict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            row,
            address,
            name,
            held_by,
        } = self;
        write!(out, "row {row}: {address} {name} ")?;
        match held_by {
            Holder::Host(id) => write!(out, "belongs to host {id}"),
            Holder::Row(row) => write!(out, "belongs to row {row}"),
            Holder::HostWithId(id) => write!(out, "has the id of host {id}"),
            Holder::RowWithId(row) => write!(out, "has the id of row {row}"),
        }
    }
}

/// The first conflict of a list, as the end of a sentence.
struct First<'a>(&'a [ImportConflict]);

impl fmt::Display for First<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.first() {
            Some(conflict) => write!(out, ", the first in {conflict}"),
            None => Ok(()),
        }
    }
}
