//! Keeps the rows of one owner equal to the entries in a resolver's own files (ADR 86), as pure functions.
//!
//! ```text
//! files ── Entries::of ──► entries ── plan (against the cluster) ──► edits, and the entries that are skipped
//! ```
//!
//! A plan changes no row of another writer, and the plan for its result is empty. `resolving::following` reads the files
//! and commits the edits.
#![forbid(unsafe_code)]

mod claims;
mod edits;
mod entries;
mod plan;

pub use edits::release;
pub use entries::{Entries, Entry, ROWS_MAX, Transient};
pub use plan::{Declined, Follower, LOST_ROWS_FREE, Plan, plan};

#[cfg(test)]
mod tests;
