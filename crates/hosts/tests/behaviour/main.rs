//! Tests of the public API of `hosts`. `world` runs all commands.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "clippy takes the helpers of these tests for code that ships"
)]

mod block;
mod consequences;
mod device_lists;
mod direction;
mod edit;
mod enabled;
mod exact_import;
mod expiry;
mod failover;
mod followed;
mod formats;
mod history;
mod host_lookup;
mod hosts_file;
mod import;
mod import_ids;
mod line_order;
mod local_lines;
mod localhost;
mod machine_hosts;
mod memory;
mod merged_lines;
mod model;
mod moving;
mod query;
mod records;
mod records_touched;
mod recovery;
mod removed;
mod render;
mod rendered_lines;
mod rendering;
mod requests;
mod reservations;
mod resolver_view;
mod restore;
mod reverse_name;
mod rules;
mod saved_files;
mod session_model;
mod sessions;
mod snapshot_model;
mod snapshot_schedule;
mod snapshot_size;
mod snapshots;
mod spreadsheets;
mod trust;
mod tutorial;
mod undo;
mod update;
mod world;
