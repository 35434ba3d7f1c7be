//! Targets for the files that people and other programs write.

pub mod block;
pub mod client_config;
pub mod containers;
pub mod csv;
pub mod edited_text;
mod entries;
pub mod exports;
pub mod hosts_file;
pub mod json;
pub mod keepalived_conf;
pub mod lease_files;
pub mod migrate;
pub mod node_config;
pub mod own_files;
mod pihole_lists;
pub mod tokens;
pub mod vip_file;
