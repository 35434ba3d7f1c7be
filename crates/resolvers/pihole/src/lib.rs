//! Reads and edits `pihole.toml`, the settings of Pi-hole 6, for all other crates. It reads no file.
//!
//! | Module | Has |
//! |---|---|
//! | `document` | the values, their places in the text, and what fixes them |
//! | `edit` | new items for lists, and whether they restart Pi-hole |
//! | `rate_limit` | the number of queries that a client may send |
//! | `rows` | the items of `dns.hosts`, and the marker of a shared list |
//! | `variables`, `compose_variable` | the environment variables that override the file |
//!
//! Keys are written with dots, as in `dns.hosts`.

mod compose_variable;
mod document;
mod edit;
mod rate_limit;
pub mod rows;
mod variables;

pub use compose_variable::ComposeVariable;
pub use document::{Document, Invalid, KEYS_MAX, Lock, Setting, Shape, TOKENS_MAX, UnusableList};
pub use edit::{rendered, restarts};
pub use rate_limit::RateLimit;
pub use variables::Variables;

/// The lines of the hosts file that Pi-hole generates.
pub const HOSTS: &str = "dns.hosts";

/// The value of a `host-record`. It is one text, and counts as a list with at most one item.
pub const HOST_RECORD: &str = "dns.hostRecord";

/// The values of `cname`.
pub const CNAME_RECORDS: &str = "dns.cnameRecords";

/// The values of `dhcp-host`.
pub const DHCP_HOSTS: &str = "dhcp.hosts";

/// Further lines for dnsmasq.
pub const DNSMASQ_LINES: &str = "misc.dnsmasq_lines";

#[cfg(test)]
mod tests;
