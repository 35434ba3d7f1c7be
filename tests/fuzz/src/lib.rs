//! Fuzz targets: functions that take any bytes and check the code that parses external input or decides changes.
//!
//! A target panics if the tested code breaks a guarantee; rejected input is fine. `just fuzz` runs the engine beside
//! this crate, which searches for inputs that cause a panic. `cargo test` runs the corpora and every input that failed
//! before (`tests/replay.rs`).

pub mod announcements;
pub mod apply_file;
pub mod backup;
pub mod body;
pub mod certificate;
pub mod checks;
pub mod command_line;
pub mod decide_apply;
pub mod dns_answer;
pub mod dns_update;
pub mod files;
mod generators;
pub mod headers;
pub mod join_token;
pub mod lease_lists;
pub mod log_segments;
pub mod names;
pub mod peer_messages;
pub mod query;
pub mod record_data;
pub mod records;
pub mod resolver;
pub mod rewrites;
pub mod root_requests;
mod round_trip;
pub mod router_reply;
pub mod routes;
pub mod sessions;
pub mod shell_reply;
pub mod snapshot;
pub mod status_line;
pub mod urls;
pub mod vrrp;
pub mod wire_messages;

use files::migrate::read_as;
use importers::Program;

/// A fuzz target.
#[derive(Copy, Clone, Debug)]
pub struct Target {
    /// The name, also of its directories in `corpus` and `regressions`.
    pub name: &'static str,
    /// Runs one input; panics if a check fails.
    pub run: fn(&[u8]),
}

/// All targets.
pub const TARGETS: &[Target] = &[
    target("announcements", announcements::run),
    target("apply_file", apply_file::run),
    target("backup", backup::run),
    target("block", files::block::run),
    target("blocky", |it| read_as(Program::Blocky, it)),
    target("body", body::run),
    target("certificate", certificate::run),
    target("checks", checks::run),
    target("client_config", files::client_config::run),
    target("command_line", command_line::run),
    target("containers", files::containers::run),
    target("corefile", |it| read_as(Program::CoreDns, it)),
    target("csv", files::csv::run),
    target("decide_apply", decide_apply::run),
    target("dns_answer", dns_answer::run),
    target("dns_update", dns_update::run),
    target("edited_text", files::edited_text::run),
    target("exports", files::exports::run),
    target("headers", headers::run),
    target("hosts_file", files::hosts_file::run),
    target("join_token", join_token::run),
    target("json", files::json::run),
    target("keepalived_conf", files::keepalived_conf::run),
    target("lease_files", files::lease_files::run),
    target("lease_lists", lease_lists::run),
    target("log_segments", log_segments::run),
    target("migrate", files::migrate::run),
    target("names", names::run),
    target("names_first", |it| read_as(Program::NamesFirst, it)),
    target("node_config", files::node_config::run),
    target("own_files", files::own_files::run),
    target("peer_messages", peer_messages::run),
    target("query", query::run),
    target("record_data", record_data::run),
    target("records", records::run),
    target("resolver", resolver::run),
    target("rewrites", rewrites::run),
    target("root_requests", root_requests::run),
    target("router_reply", router_reply::run),
    target("routes", routes::run),
    target("sessions", sessions::run),
    target("shell_reply", shell_reply::run),
    target("snapshot", snapshot::run),
    target("status_line", status_line::run),
    target("tokens", files::tokens::run),
    target("unifi", |it| read_as(Program::UniFi, it)),
    target("urls", urls::run),
    target("vip_file", files::vip_file::run),
    target("vrrp", vrrp::run),
    target("wire_messages", wire_messages::run),
];

const fn target(name: &'static str, run: fn(&[u8])) -> Target {
    Target { name, run }
}
