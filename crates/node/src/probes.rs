//! Health checks of failover names: every member probes the targets, and the leader turns their opinions into verdicts.
//!
//! ```text
//! probe ──► opinions ──► report ──WatchChecks──► judge ──► rule ──► Command::Judge
//!           (every member)                       (the leader)
//! ```
//!
//! A node without a majority applies the rule to its own report, for autonomous names only (`alone`).
//!
//! Only changed verdicts enter the log. Without targets, no part has a timer or a stream. ADR 33 has the reasons.

mod alone;
mod any_certificate;
mod body;
mod failing;
mod files;
mod judge;
mod observers;
mod opinions;
mod probe;
mod reached;
mod report;
mod rule;
mod targets;
#[cfg(test)]
mod test_support;

pub(crate) use alone::{Alone, read_own};
pub use body::{BODY_BYTES_MAX, BodySearch};
pub(crate) use files::Files;
pub(crate) use judge::Judge;
pub use observers::Observers;
pub(crate) use opinions::{Observer, at};
pub(crate) use probe::{Prober, ask};
pub use probe::{StatusLine, status_line};
pub(crate) use reached::Reached;
pub(crate) use report::Report;
