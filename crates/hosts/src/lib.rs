//! Host records and the rules for changing them.
//!
//! Pure functions on values: nothing here reads a clock, a file, a socket or random numbers, and nothing iterates in an
//! order that could differ between two nodes. Time, ids and the caller's name arrive in a [`Stamp`], read once by the
//! leader. Equal changes therefore give equal projections, and equal projections render equal bytes.
//!
//! ```text
//! Command ── decide ──► Change ── apply ──► Projection ── render ──► bytes of the hosts file
//! ```
#![forbid(unsafe_code)]

mod actor;
mod address;
pub mod backup;
mod batch;
mod byte_reader;
mod command;
mod composed;
mod counted;
mod decide;
mod digest;
pub mod dynamic_update;
pub mod editor_text;
pub mod error_chain;
mod event;
mod expiry;
pub mod failover;
pub mod format;
mod format_level;
mod history;
mod host;
mod host_lookup;
mod id_seeds;
mod idna2008;
mod import;
pub mod limits;
pub mod memory;
mod name;
mod network;
mod plan;
mod preview;
mod projection;
mod query;
mod record;
mod records_touched;
mod recovery;
mod rejection;
mod requests;
mod restore;
mod retention;
mod reverse_name;
mod rollback;
mod row;
mod second_address;
mod session;
mod snapshot;
mod snapshot_label;
mod snapshot_limit;
mod snapshot_schedule;
pub mod sort;
mod stamp;
mod tags;
mod time;
pub mod trust;
mod ulid;
mod undo;

pub use actor::{Actor, ActorName, InvalidActor, InvalidRole, Role};
pub use address::{Address, InvalidAddress};
pub use batch::HostEdit;
pub use byte_reader::ByteReader;
pub use command::{
    Answer, Command, ConflictMode, Decision, EditCounts, HostPatch, ImportCounts, ImportRow,
    LeftOut, Outcome, PolicyParts, RollbackCounts, SnapshotMade,
};
pub use counted::counted;
pub use decide::{decide, decide_within};
pub use digest::{Digest, Fingerprint, Sha256, hex, sha256};
pub use event::{Change, DeleteReason, DropReason, Event, Expected, Reply};
pub use expiry::{ExpiryRejection, InvalidLifetime, Lifetime};
pub use format::RenderOptions;
pub use format_level::FormatLevel;
pub use history::{HistoryEntry, HistoryUnavailable};
pub use host::{Host, HostFields, HostId, InvalidHostId};
pub use host_lookup::{HostLookupError, HostRef, Target};
pub use id_seeds::IdSeeds;
pub use name::{Aliases, Hostname, HostnameFault, InvalidHostname};
pub use network::{InvalidNetwork, Network};
pub use preview::{Preview, preview};
pub use projection::{AppliedChange, Lookup, Names, Position, Projection};
pub use query::{InvalidQuery, Query};
pub use record::{
    Data, InvalidRecord, InvalidTtl, Record, RecordAnswer, RecordCommand, RecordCounts,
    RecordImport, RecordName, RecordRejection, RecordType, RecordWarning, Ttl,
};
pub use recovery::{LastRecovery, Recovery, RecoveryKind};
pub use rejection::{Holder, ImportConflict, Rejection};
pub use requests::{RequestRow, shrink_request_tables};
pub use restore::RestoreError;
pub use retention::Retention;
pub use reverse_name::{ReverseName, ReverseNames};
pub use row::{OldRow, PastRow, Row, RowKey};
pub use second_address::{SecondAddress, SecondAddresses};
pub use session::{
    ConflictReason, EditToken, InvalidEditToken, InvalidSessionId, Session, SessionConflict,
    SessionError, SessionId, SessionState, Sessions, finish,
};
pub use snapshot::{Difference, InvalidSnapshotId, Point, Snapshot, SnapshotId};
pub use snapshot_label::Label;
pub use stamp::{InvalidRequestId, InvalidRevision, RequestId, Revision, Stamp};
pub use tags::{Comment, InvalidText, Tag, Tags, TextFault, TooMany};
pub use time::{Timestamp, unix_seconds};
pub use undo::UndoRejection;
