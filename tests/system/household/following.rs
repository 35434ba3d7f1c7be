//! Names that the owner edits in the files of the resolvers, as docs/start/follow.md describes.
//!
//! The oracle is a map from each name to its last edit. With consent, a resolver disables the entries that differ from it.
//! Without, it may differ only while the status names the entry, and the owner then does what the status says.

mod acts;
mod consent;
mod expected;
mod files;
mod invariants;
mod last_edits;
mod oracle;
mod owner;
mod permitted;

pub(crate) use acts::{Act, LEASE, Source, is_typed, kind_of, steps};
pub(crate) use invariants::is_about_following;
pub(crate) use last_edits::LastEdits;
pub(crate) use oracle::Following;
