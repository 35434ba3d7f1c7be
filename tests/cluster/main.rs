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

mod assertion;
mod backup;
mod blocked_log;
mod certificates;
mod chaos;
mod consequences;
mod copies;
mod damage;
mod degraded;
mod dev;
mod dev_dns;
mod dns_port;
mod dns_updates;
mod edit;
mod events;
mod failover;
mod formats;
mod history;
mod hooks;
mod import;
mod joining;
mod kill;
mod large;
mod membership;
mod monitoring;
mod moving;
mod pair;
mod pause;
mod questions;
mod quorum;
mod records;
mod reserved_hosts;
mod restored_folder;
mod session;
mod snapshot;
mod start;
mod stop;
mod support;
mod two_boxes;
mod typed_commands;
mod undo;
mod updates;
mod vip_check;
mod write;
