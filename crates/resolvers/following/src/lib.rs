//! Keeps the rows of one owner equal to the entries in a resolver's own files (ADR 86), as pure functions.
//!
//! ```text
//! files ── Entries::of ──► entries ── plan (against the cluster) ──► edits, and the entries that are skipped
//! ```
//!
//! The last edit of a name counts, and the files alone tell what an edit is. A plan also lists the entries that must be
//! disabled. Repeated plans end with an empty one. `resolving::following` reads the files and commits the edits.
#![forbid(unsafe_code)]

mod adoption;
mod age;
mod claims;
mod edits;
mod effect;
mod entries;
mod heirs;
mod judge;
mod kept;
mod keys;
mod last_edit;
mod obstacles;
mod outdated;
mod plan;
mod reading;
mod split;
mod targets;
mod typed;

pub use edits::release;
pub use effect::Effect;
pub use entries::{Entries, Entry, EntryList, Location, ROWS_MAX, Transient};
pub use heirs::{departing, release_all, release_among};
pub use kept::KeptName;
pub use keys::keys;
pub use obstacles::Obstacles;
pub use outdated::{FixedNames, OldCopy, Outdated};
pub use plan::{Follower, Memory, Occasion, Plan, plan};
pub use reading::LastReading;

#[cfg(test)]
mod tests;
