//! Keeps the rows of one owner equal to the entries in a resolver's own files (ADR 86), as pure functions.
//!
//! ```text
//! files ── Entries::of ──► entries ── plan (against the cluster) ──► edits, and the entries that are skipped
//! ```
//!
//! Without consent, a plan changes no row of another writer. With it, the last edit of a name counts (ADR 90), and the plan
//! also lists the entries that must be disabled. Repeated plans end with an empty one. `resolving::following` reads the files
//! and commits the edits.
#![forbid(unsafe_code)]

mod adoption;
mod claims;
mod consent;
mod edits;
mod effect;
mod entries;
mod keys;
mod last_edit;
mod outdated;
mod past;
mod plan;
mod sightings;
mod split;
mod targets;
mod typed;

pub use consent::{Consent, Obstacles};
pub use edits::release;
pub use effect::Effect;
pub use entries::{Entries, Entry, EntryList, Location, ROWS_MAX, Transient};
pub use keys::keys;
pub use outdated::{FixedNames, OldCopy, Outdated};
pub use plan::{Declined, Follower, Memory, Occasion, Plan, plan};
pub use sightings::Sightings;

#[cfg(test)]
mod tests;
