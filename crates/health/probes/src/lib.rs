//! Health checks of failover names: every member probes the targets, and the leader turns their opinions into verdicts.
//!
//! ```text
//! probe ──► opinions ──► report ──WatchChecks──► judge ──► rule ──► Command::Judge
//!           (every member)                       (the leader)
//! ```
//!
//! For autonomous names, the leader also applies the rule to the reports of each site (`site_rule`). For those and for
//! elected names (`elected`), a node without a majority applies it to its own report (`alone`). A member that the leader does
//! not reach reports through a voter (`relays`).
//!
//! Only changed verdicts enter the log. Without targets, no part has a timer or a stream. ADR 33 has the reasons.
#![forbid(unsafe_code)]

mod alone;
mod any_certificate;
mod body;
mod doubt;
mod elected;
mod expected_moves;
mod failing;
mod files;
mod http2;
mod judge;
mod observers;
mod opinions;
pub mod own_changes;
mod probe;
mod reached;
mod relays;
mod report;
mod rule;
mod site_rule;
mod targets;
#[cfg(test)]
mod test_support;

pub use alone::{Alone, read_own};
pub use body::{BODY_BYTES_MAX, BodySearch};
pub use doubt::Doubt;
pub use files::Files;
pub use judge::Judge;
pub use observers::Observers;
pub use opinions::Observer;
pub use probe::Prober;
pub use reached::Reached;
pub use report::Report;
