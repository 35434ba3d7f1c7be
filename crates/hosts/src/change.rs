//! The way from a command to a change: `decide` turns a [`Command`] into events, and `plan` validates them.
//!
//! The other modules decide single kinds of commands, or compute the preview of a change.

pub(crate) mod batch;
mod command;
pub(crate) mod decide;
mod event;
pub(crate) mod expiry;
pub(crate) mod followed;
pub(crate) mod id_seeds;
pub(crate) mod import;
mod moving;
pub(crate) mod plan;
pub(crate) mod preview;
pub(crate) mod recovery;
mod rejection;
mod twins;
pub(crate) mod undo;

pub use command::{
    Answer, Command, ConflictMode, Decision, EditCounts, HostPatch, ImportCounts, ImportRow,
    LeftOut, Outcome, PolicyParts, RollbackCounts, SnapshotMade,
};
pub use event::{Change, DeleteReason, DropReason, Event, Expected, Reply};
pub use followed::{FollowedRejection, MoveAdvice};
pub use moving::Move;
pub use rejection::{Holder, ImportConflict, Rejection};
