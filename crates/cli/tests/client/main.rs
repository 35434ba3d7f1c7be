//! Tests of the client: the real binary and real TLS, against fake servers that fail on demand.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests"
)]

mod bad_input;
mod bench;
mod certificates;
mod commands;
mod edit;
mod failover;
mod fake_server;
mod forms;
mod history;
mod import;
mod joining;
mod members;
mod own_node;
mod pair;
mod pki;
mod run;
mod sessions;
mod settings;
mod snapshots;
mod tls;
mod tutorial;
mod updates;
