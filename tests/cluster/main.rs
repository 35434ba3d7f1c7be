//! Tests with real processes and real faults, on clusters that `router-hosts dev` runs.
//!
//! The tests see only what a user does: the output of the command line, the answers to clients, and the hosts files.
//! They wait for a state, with a timeout, and never for a fixed time. A failed test prints its seed and the end of each
//! node's log; `ROUTER_HOSTS_SEED` sets its random choices.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::print_stderr,
    reason = "tests"
)]

mod answers;
mod assertion;
mod backup;
mod certificates;
mod chaos;
mod comparison;
mod copies;
mod damage;
mod degraded;
mod dev;
mod dev_dns;
mod disk;
mod dns_connect;
mod dns_port;
mod dns_updates;
mod doctor;
mod edit;
mod examples;
mod failover;
#[cfg(feature = "failpoints")]
mod failpoints;
mod formats;
mod history;
mod hooks;
mod import;
mod joining;
mod kill;
mod large;
mod lease_commands;
mod leases;
mod membership;
mod monitoring;
mod overload;
mod paths;
mod pause;
mod power_cut;
mod python;
mod quorum;
mod records;
mod recovery_manual;
mod remedies;
mod resolver;
mod restored_folder;
mod routes;
mod session;
mod small_node;
mod snapshot;
mod start;
mod stop;
mod support;
mod system_dns;
mod take_over;
mod two_boxes;
mod undo;
mod unit_filters;
mod updates;
mod vip;
mod web;
mod write;
