//! The router-hosts server.
//!
//! A write passes through [`api`] → [`cluster::forward`] → [`cluster::leader`] → Raft and its store → [`publish`]; a
//! read through [`api`] → [`cluster::reads`]. Network, clock, disk and hosts file are accessed through [`Seams`], which
//! tests replace.
#![forbid(unsafe_code)]

pub mod api;
pub mod backup;
mod certificates;
pub mod chaos;
pub mod config;
pub mod data_dir;
mod dns;
pub mod formation;
mod former_nodes;
pub mod join;
pub mod leases;
pub mod limits;
pub mod logging;
pub mod membership;
pub mod memory_limit;
mod own_changes;
pub mod probes;
pub mod recover;
pub mod resolver;
mod seams;
mod server;
pub mod setup;
pub mod sole_member;

/// Named places where test builds can inject failures.
pub use raft_store::failpoint;

pub use seams::Seams;
pub use server::{NodeError, NodeInternals, Serving, serve};
