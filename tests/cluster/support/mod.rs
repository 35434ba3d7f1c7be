//! Shared helpers: clusters, the command line, writers that record each outcome, and waits with a timeout.
//!
//! The targets `cluster` and `system` both compile this module.

#![allow(dead_code, unused_imports, reason = "each target uses a part")]

pub(crate) mod backup;
mod cli;
mod cluster;
mod cluster_limit;
pub(crate) mod dev;
pub(crate) mod dns_port;
pub(crate) mod dns_updates;
mod editor;
pub(crate) mod failover;
pub(crate) mod installed;
mod load;
mod pending_reads;
mod process;
mod service;
mod status;
mod writers;

pub(crate) use cli::{Cli, CommandOutput};
pub(crate) use cluster::{Cluster, replace_in};
pub(crate) use cluster_limit::ClusterPermit;
pub(crate) use editor::Editor;
pub(crate) use load::Load;
pub(crate) use pending_reads::Connection;
pub(crate) use process::{binary, chosen_program, process_of};
pub(crate) use service::Service;
pub(crate) use test_support::process::output_within;
pub(crate) use test_support::{Daemon, LIMIT, SeededRng, free_ports, wait_for, wire};
pub(crate) use writers::{WriteOutcomes, Writers};
