//! Conversions between gRPC messages and types of `hosts`, for `node::api` and the clients.
//!
//! Messages are destructured, so that a new field does not compile until it is handled here. Input is parsed into a
//! `hosts` type or rejected with an [`InvalidMessage`] that names the field; output conversions cannot fail. A
//! message whose fields are converted one by one is a table (`convert!`); `values` has the rule for each type.

mod access;
mod change;
mod edits;
mod failover;
mod field;
mod host;
mod import;
mod machine;
mod policy;
mod read;
mod record;
mod router;
mod session;
mod sink;
mod snapshot;
mod table;
mod time;
mod undo;
mod values;

use thiserror::Error;

pub use access::{InvalidLogin, login_command, login_to_wire};
pub use change::{FindRevision, ListChanges, ReceivedChange, WatchChanges, change_to_wire};
pub use edits::{
    InvalidEdits, PlanEdits, edits_from_wire, plan_to_wire, planned_row_from_wire,
    planned_rows_to_wire,
};
pub use failover::{FailoverFilter, hostname, names_to_wire, optional_hostname};
pub use field::InvalidField;
pub use import::{
    ImportOptions, ImportScope, change_messages, conflict_mode_name, file_format, import_line,
};
pub use machine::{machine_from_wire, machine_to_wire, reported_machine};
pub use read::{Consistency, Get, List, Search};
pub use record::{ListRecords, records_from_wire};
pub use router::{is_router_user, router_address, router_address_to_wire, router_to_wire};
pub use session::{SessionUse, edit_token, has_token};
pub use sink::SinkState;
pub use snapshot::{
    CreateSnapshot, DiffSnapshot, ListSnapshots, RollBack, RollBackIfUnchanged, ShowSnapshot,
    difference_from_wire,
};
pub use time::{timestamp_from_wire, timestamp_to_wire};
pub use undo::{Undo, UndoResult};

/// Why a message is invalid: the field and its error.
///
/// `Display` names the field. The error itself is the source, if there is one, and is not repeated.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidMessage {
    /// A required field is missing.
    #[error("{field} is missing")]
    Missing { field: &'static str },
    /// `id` is not a host id.
    #[error("id is not valid")]
    Id(#[source] hosts::InvalidHostId),
    /// `snapshot_id`, `from` or `to` is not the id of a snapshot.
    #[error("{field} is not valid")]
    SnapshotId {
        field: &'static str,
        #[source]
        cause: hosts::InvalidSnapshotId,
    },
    /// `name` or `trigger` of a snapshot is invalid.
    #[error("{field} is not valid")]
    Label {
        field: &'static str,
        #[source]
        cause: hosts::InvalidText,
    },
    /// `created_by`, `changed_by` or `owner` is not an actor.
    #[error("{field} is not valid")]
    Actor {
        field: &'static str,
        #[source]
        cause: hosts::InvalidActor,
    },
    /// A session has only one state of the hosts, not earlier ones.
    #[error("at_revision and edit_token cannot be given together")]
    PastOfSession,
    /// `changed_from` of a change is not an address.
    #[error("changed_from is not valid")]
    ChangedFrom(#[source] std::net::AddrParseError),
    /// `request_id` of a change is invalid.
    #[error("request_id is not valid")]
    RequestId(#[source] hosts::InvalidRequestId),
    /// `name` is not a host name.
    #[error("name is not valid")]
    Name(#[source] hosts::InvalidHostname),
    /// `id` and `name` are both set and could mean two hosts.
    #[error("id and name cannot be given together")]
    IdAndName,
    /// `edit_token` is invalid.
    #[error("edit_token is not valid")]
    EditToken(#[source] hosts::InvalidEditToken),
    /// `id` is not the id of an edit session.
    #[error("id is not valid")]
    SessionId(#[source] hosts::InvalidSessionId),
    /// `ip_address` is not an address.
    #[error("ip_address is not valid")]
    Address(#[source] hosts::InvalidAddress),
    /// An address in a message about failover is not an address.
    #[error("address is not valid")]
    FailoverAddress(#[source] hosts::InvalidAddress),
    /// A machine of a drain or a resume is neither an address nor a host name.
    #[error("address is not valid")]
    Machine(#[source] hosts::failover::InvalidMachine),
    /// A drain or a resume has no machine, or too many.
    #[error(
        "address is not valid: give 1 to {} addresses or host names",
        hosts::limits::POLICY_NAME_HOSTS_MAX
    )]
    Machines,
    /// A policy or a part of it is invalid.
    #[error("{field} is not valid")]
    Policy {
        field: &'static str,
        #[source]
        cause: hosts::failover::InvalidPolicy,
    },
    /// `expires_in_seconds` is outside its range.
    #[error("expires_in_seconds is not valid")]
    Lifetime(#[source] hosts::InvalidLifetime),
    /// `expires_in_seconds` is set where only the fields of a host are expected.
    #[error("expires_in_seconds needs a call of its own for the host")]
    LifetimeInEdits,
    /// `expires_in_seconds` is set together with `expires_at`.
    #[error("expires_in_seconds and expires_at cannot be given together")]
    TwoEnds,
    /// `failover` is set together with `id` or `name`.
    #[error("failover cannot be given together with id or name")]
    FailoverAndHost,
    /// `hostname` is not a host name.
    #[error("hostname is not valid")]
    Hostname(#[source] hosts::InvalidHostname),
    /// One of `aliases` is not a host name.
    #[error("aliases[{index}] is not valid")]
    Alias {
        /// Its index, counted from 0.
        index: usize,
        #[source]
        cause: hosts::InvalidHostname,
    },
    /// There are too many `aliases`.
    #[error("aliases are too many")]
    Aliases(#[source] hosts::TooMany),
    /// One of `tags` is not a tag.
    #[error("tags[{index}] is not valid")]
    Tag {
        /// Its index, counted from 0.
        index: usize,
        #[source]
        cause: hosts::InvalidText,
    },
    /// There are too many `tags`.
    #[error("tags are too many")]
    Tags(#[source] hosts::TooMany),
    /// The name, type or data of a record is invalid.
    #[error("the record is not valid")]
    Record {
        /// `name`, `type` or `data`.
        field: &'static str,
        #[source]
        cause: hosts::InvalidRecord,
    },
    /// An import has records or a file that its scope does not include.
    #[error("records need the scope `records` or `all`, and a file needs `hosts` or `all`")]
    Scope,
    /// `mac` is not the MAC address of a device.
    #[error("mac is not valid")]
    Mac(#[source] hosts::InvalidMac),
    /// `ttl` is out of range.
    #[error("ttl is not valid")]
    Ttl(#[source] hosts::InvalidTtl),
    /// The update or deletion of a record names the address of a host.
    #[error(
        "A and AAAA of a name without a wildcard are a host: use `host delete` or `host update`"
    )]
    HostAsRecord,
    /// `comment` is not a comment.
    #[error("comment is not valid")]
    Comment(#[source] hosts::InvalidText),
    /// `version` of an entry is not a revision.
    #[error("version is not valid")]
    Version(#[source] hosts::InvalidRevision),
    /// A time is before 1970 or has invalid nanoseconds.
    #[error("{field} is not a time since 1970")]
    Time { field: &'static str },
    /// `filter` or `query` is not a valid query.
    #[error("{field} cannot be read as a query")]
    Query {
        field: &'static str,
        #[source]
        cause: hosts::InvalidQuery,
    },
    /// A number is negative.
    #[error("{field} is {value}, and may not be below zero")]
    Negative { field: &'static str, value: i32 },
    /// A name or number is unknown.
    #[error("{field} is none of {known}")]
    Unknown {
        field: &'static str,
        known: &'static str,
    },
}

impl InvalidMessage {
    /// The error of a record with this name and type. The cause does not tell the field: data can contain a name, too.
    fn of_record(name: &str, kind: &str, cause: hosts::InvalidRecord) -> Self {
        let field = if name.parse::<hosts::RecordName>().is_err() {
            "name"
        } else if kind.parse::<hosts::RecordType>().is_err() {
            "type"
        } else {
            "data"
        };
        Self::Record { field, cause }
    }
}

/// Converts a number of hosts, which is at most a million.
fn count_to_wire(hosts: u32) -> i32 {
    i32::try_from(hosts).unwrap_or(i32::MAX)
}
