//! The YAML file of `router-hosts apply`, and the plan that makes a cluster equal to it. Pure functions.
//!
//! ```text
//! bytes ── parse ──► Declaration ─┬─ plan ──► Plan ── rehearse ──► would the leader accept it?
//! bytes ◄── export ── rows ───────┘
//! ```
//!
//! [`merge`] makes the same kind of plan for `import --base`.
#![forbid(unsafe_code)]

mod describe;
mod export;
pub mod limits;
mod parse;
mod plan;
mod rehearsal;
mod yaml;

pub use describe::describe;
pub use export::{Export, export};
pub use parse::{Declaration, DeclaredRow, is_apply_file, parse};
pub use plan::merge::{ExportedRow, Merge, MergeCause, MergeConflict, merge};
pub use plan::reverse::{DifferingReverseName, ReverseNames};
pub use plan::{Action, Conflict, ConflictCause, Plan, Step, plan, plan_reordering};
pub use rehearsal::{Rehearsal, RehearsalError, needed_move, rehearse};
pub use yaml::LineError;

/// The JSON Schema of the file, for editors.
pub const SCHEMA: &str = include_str!("../names.schema.json");

#[cfg(test)]
mod tests;
