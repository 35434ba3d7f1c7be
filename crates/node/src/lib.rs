//! The router-hosts server.
//!
//! A write passes through [`api`] → [`cluster::forward`] → [`cluster::leader`] → Raft and its store → [`publish`]; a
//! read through [`api`] → [`cluster::reads`]. Network, clock, disk and hosts file are accessed through [`Seams`], which
//! tests replace.
#![forbid(unsafe_code)]

pub mod alarms;
pub mod api;
mod certificates;
pub mod chaos;
pub mod config;
pub mod data_dir;
mod dns;
pub mod formation;
pub mod join;
pub mod leases;
pub mod limits;
pub mod logging;
pub mod membership;
pub mod memory_limit;
mod own_changes;
pub mod probes;
mod recovery;
pub mod resolver;
mod seams;
mod server;
pub mod setup;
pub mod vip;

/// Named places where test builds can inject failures.
pub use raft_store::failpoint;

pub use recovery::{backup, recover, sole_member};
pub use seams::Seams;
#[cfg(feature = "web")]
pub use server::parse_tokens;
pub use server::{NodeError, NodeInternals, ParkError, Parking, Serving, Start, serve};
