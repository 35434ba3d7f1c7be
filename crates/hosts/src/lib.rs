//! Host records and the rules for changing them.
//!
//! Pure functions on values: nothing here reads a clock, a file, a socket or random numbers, and nothing iterates in an
//! order that could differ between two nodes. Time, ids and the caller's name arrive in a [`Stamp`], read once by the
//! leader. Equal changes therefore give equal projections, and equal projections render equal bytes.
//!
//! ```text
//! Command ── decide ──► Change ── apply ──► Projection ── render (`hosts-formats`) ──► bytes of the hosts file
//! ```
//!
//! # Tutorial
//! Start with `tests/behaviour/tutorial.rs`, which runs as a test:
//! ```ignore
#![cfg_attr(doc, doc = include_str!("../tests/behaviour/tutorial.rs"))]
//! ```
#![forbid(unsafe_code)]

pub mod backup;
mod byte_reader;
mod change;
mod consequence;
mod counted;
mod digest;
pub mod direction;
pub mod dynamic_update;
mod encoding;
pub mod error_chain;
pub mod failover;
mod history;
mod home;
mod host;
mod host_lines;
mod host_lookup;
mod labels;
pub mod limits;
mod localhost;
mod machine_host;
mod mass_deletion;
pub mod memory;
mod origin;
mod owner;
mod projection;
mod query;
mod record;
mod removed;
mod reservation;
mod resolver_view;
mod retention;
mod row_tag;
mod search;
mod session;
pub mod shell;
mod snapshot;
pub mod sort;
mod text_enum;
mod top_level;
pub mod trust;
mod value;

pub use byte_reader::ByteReader;
pub use change::batch::HostEdit;
pub use change::decide::{decide, decide_within};
pub use change::expiry::{ExpiryRejection, InvalidLifetime, Lifetime, decide_expiry};
pub use change::id_seeds::IdSeeds;
pub use change::import::absent::Absent;
pub use change::preview::{Preview, preview};
pub use change::recovery::{LastRecovery, Recovery, RecoveryKind};
pub use change::undo::{Reversal, UndoRejection};
pub use change::{
    Answer, Change, Command, ConflictMode, Decision, DeleteReason, DropReason, EditCounts, Event,
    Expected, FollowedRejection, Holder, HostPatch, ImportConflict, ImportCounts, ImportRow,
    LeftOut, Move, MoveAdvice, Outcome, PolicyParts, Rejection, Reply, RollbackCounts,
    SnapshotMade,
};
pub use consequence::{
    Consequence, Consequences, ImportedFile, WarningCode, WeakenedList, consequences,
};
pub use counted::counted;
pub use digest::{Digest, Fingerprint, Hasher, Sha256, hex, sha256};
pub use encoding::decode_text;
pub use history::{HistoryEntry, HistoryUnavailable};
pub use home::Home;
pub use host::{Host, HostFields, HostId, InvalidHostId};
pub use host_lines::{RenderOptions, write_host};
pub use host_lookup::{HostLookupError, HostRef, Target};
pub use labels::Labels;
pub use localhost::{is_localhost, is_loopback_name};
pub use mass_deletion::DeletionGuard;
pub use origin::{Origin, ReservedRequestId};
pub use owner::{FollowedFrom, InvalidOwner, Owner, RecordSet};
pub use projection::format_level::FormatLevel;
pub use projection::load::RestoreError;
pub use projection::requests::{RequestRow, shrink_request_tables};
pub use projection::row::{OldRow, PastRow, Row, RowKey};
pub use projection::{AppliedChange, Lookup, Names, Position, Projection, RecordsTouched};
pub use query::{InvalidQuery, Query};
pub use record::{
    Data, InvalidRecord, InvalidTtl, Record, RecordAnswer, RecordCommand, RecordCounts,
    RecordImport, RecordMatch, RecordName, RecordRejection, RecordType, Ttl, zone_words,
};
pub use removed::Removed;
pub use reservation::MacRejection;
pub use resolver_view::{FollowedEntries, ResolverEntries, WaitingEdits};
pub use retention::Retention;
pub use search::ChangeSearch;
pub use session::{
    ConflictReason, EditToken, InvalidEditToken, InvalidSessionId, Session, SessionConflict,
    SessionError, SessionId, SessionState, Sessions, finish,
};
pub use snapshot::{Difference, InvalidSnapshotId, Label, Point, Snapshot, SnapshotId};
pub use top_level::has_public_top_level;
pub use value::{
    Actor, ActorName, Address, Aliases, Comment, Hostname, HostnameFault, InvalidActor,
    InvalidAddress, InvalidHostname, InvalidMac, InvalidNetwork, InvalidRequestId, InvalidRevision,
    InvalidRole, InvalidText, Mac, Network, Reading, RequestId, Revision, Role, Stamp, Tag, Tags,
    TextFault, Timestamp, TooMany, breaks_a_line, composed, is_invisible, shorten, shorten_to,
    unix_seconds,
};
