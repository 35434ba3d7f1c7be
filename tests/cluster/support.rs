//! Shared helpers: clusters, the command line, writers that record each outcome, and waits with a timeout.

mod cli;
mod cluster;
mod cluster_limit;
mod daemon;
mod knot;
mod load;
#[path = "../../crates/raft-store/tests/power_cut/machine.rs"]
mod machine;
pub(crate) mod namespaces;
mod pending_reads;
mod ports;
mod process;
mod resolver;
mod seeded_rng;
mod service;
mod status;
mod switch;
mod wait_for;
pub(crate) mod wire;
mod writers;

pub(crate) use cli::{Cli, CommandOutput};
pub(crate) use cluster::{Cluster, replace_in};
pub(crate) use cluster_limit::ClusterPermit;
pub(crate) use daemon::Daemon;
pub(crate) use knot::Knot;
pub(crate) use load::Load;
pub(crate) use machine::{Machine, in_mount_namespace};
pub(crate) use pending_reads::Connection;
pub(crate) use ports::free_ports;
pub(crate) use process::{binary, output_within, process_of};
pub(crate) use resolver::Dnsmasq;
pub(crate) use seeded_rng::SeededRng;
pub(crate) use service::Service;
pub(crate) use switch::Switch;
pub(crate) use wait_for::{LIMIT, wait_for};
pub(crate) use writers::{WriteOutcomes, Writers};
