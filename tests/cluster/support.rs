//! Shared helpers: clusters, the command line, writers that record each outcome, and waits with a timeout.

mod cli;
mod cluster;
mod cluster_limit;
mod knot;
mod load;
pub(crate) mod namespaces;
mod pending_reads;
mod process;
mod resolver;
mod service;
mod status;
mod switch;
mod writers;

pub(crate) use cli::{Cli, CommandOutput};
pub(crate) use cluster::{Cluster, replace_in};
pub(crate) use cluster_limit::ClusterPermit;
pub(crate) use knot::Knot;
pub(crate) use load::Load;
pub(crate) use pending_reads::Connection;
pub(crate) use process::{binary, chosen_program, process_of};
pub(crate) use resolver::Dnsmasq;
pub(crate) use service::Service;
pub(crate) use switch::Switch;
pub(crate) use test_support::namespaces::in_mount_namespace;
pub(crate) use test_support::process::output_within;
pub(crate) use test_support::{Daemon, LIMIT, Machine, SeededRng, free_ports, wait_for, wire};
pub(crate) use writers::{WriteOutcomes, Writers};
