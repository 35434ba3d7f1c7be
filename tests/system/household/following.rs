//! Names that the owner edits in the files of the resolvers, as docs/start/follow.md describes.
//!
//! The oracle is a map from each name to its last edit. A resolver may differ from it only while the status names the entry,
//! and the owner then does what the status says.

mod acts;
mod expected;
mod files;
mod invariants;
mod oracle;
mod owner;
mod permitted;

pub(crate) use acts::{Act, LEASE, Source, is_typed, kind_of, steps};
pub(crate) use invariants::is_about_following;
pub(crate) use oracle::{Following, LastEdits};
