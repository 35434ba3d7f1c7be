//! Health checks of failover names: every member probes the targets, and the leader turns their opinions into verdicts.
//!
//! ```text
//! probe ──► opinions ──► report ──WatchChecks──► judge ──► rule ──► Command::Judge
//!           (every member)                       (the leader)
//! ```
//!
//! Only changed verdicts enter the log. Without targets, no part has a timer or a stream. ADR 33 has the reasons.

mod any_certificate;
mod judge;
mod observers;
mod opinions;
mod probe;
mod report;
mod rule;
mod targets;
#[cfg(test)]
mod test_support;

pub(crate) use judge::Judge;
pub use observers::Observers;
pub(crate) use opinions::Observer;
pub(crate) use probe::Prober;
pub use probe::{StatusLine, status_line};
pub(crate) use report::Report;
