//! Names that the owner edits in the files of the resolvers, as docs/start/follow.md describes.
//!
//! The oracle is what the owner wants: a map from each name to what a person has last entered. Each resolver must give
//! these answers. An entry that differs is disabled, or else the status names it, and the owner deletes it.

mod acts;
mod editing;
mod expected;
mod files;
mod invariants;
mod oracle;
mod owner;
mod possible;

pub(crate) use acts::{Act, LEASE, Source, is_typed, kind_of, steps};
pub(crate) use editing::Following;
pub(crate) use invariants::is_about_following;
pub(crate) use oracle::LastEdits;
