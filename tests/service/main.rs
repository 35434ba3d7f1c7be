//! Tests of the gRPC services for clients, peers and operators: one or three real nodes in this process, with real
//! files and an in-memory network.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests panic on failure"
)]

mod alarms;
mod bad_input;
mod certificates;
mod clocks;
mod disk_errors;
mod disk_space;
mod dns_port;
mod dns_records;
mod exactly_once;
mod failover_api;
mod fault_reports;
mod formed_again;
mod history;
mod import_effects;
mod imports;
mod joining;
mod lagging_follower;
mod leader_gone;
mod leadership;
mod leases;
mod membership;
mod memory;
mod mixed_versions;
mod monitoring;
mod pair;
mod partial_faults;
mod peers;
mod probes;
mod quorum;
mod reads;
mod records;
mod regressions;
mod reserved_spellings;
mod roles;
mod router_check;
mod sessions;
mod shutdown;
mod snapshot_flush;
mod snapshots;
mod stalled_disk;
mod startup_errors;
mod support;
mod suspended;
mod third_vote;
mod trust;
mod undo;
mod updates;
mod verdicts;
mod watchers;
mod wire;
mod writes;
