//! Keeps the rows of one owner equal to the entries in a resolver's own files (ADR 86), as pure functions.
//!
//! ```text
//! files ── Entries::of ──► entries ── plan (against the cluster) ──► edits, and the entries that are skipped
//! ```
//!
//! A plan changes no row of another writer, and repeated plans end with an empty one. `resolving::following` reads the files
//! and commits the edits.
#![forbid(unsafe_code)]

mod adoption;
mod claims;
mod edits;
mod effect;
mod entries;
mod plan;
mod split;
mod targets;

pub use edits::release;
pub use effect::Effect;
pub use entries::{Entries, Entry, EntryList, Location, ROWS_MAX, Transient};
pub use plan::{Declined, Follower, Memory, Occasion, Plan, plan};

#[cfg(test)]
mod tests;
