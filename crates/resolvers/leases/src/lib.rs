//! Names of DHCP devices and containers. They are not in the log: each node has one list, and sends it to the others
//! (ADR 40).
//!
//! Nothing here reads a clock, a file or a socket. Time arrives as a [`Now`].
//!
//! ```text
//! lease files ─────── parse ─────────────┐
//! list of containers ─ parse_containers ─┼─► Table ── names ──► Names: rows, second file, DNS answers, warnings
//! other nodes ◄─────── List ────────────►┘
//! ```
#![forbid(unsafe_code)]

mod adguard;
mod containers;
mod devices;
mod dhcp_settings;
mod dnsmasq_leases;
mod file;
mod grant;
mod isc;
mod kea;
mod lines;
mod list;
mod names;
mod notes;
mod own;
pub mod pair;
mod reservations;
mod resolver;
mod route;
mod table;
#[cfg(test)]
mod tests;
mod time;
mod warnings;

pub use containers::{ANSWER_BYTES_MAX, Claims, Containers, InvalidAnswer, parse_containers};
pub use devices::Devices;
pub use dhcp_settings::{DhcpSettings, quoted};
pub use dnsmasq_leases::DnsmasqLine;
pub use file::{
    End, FILE_BYTES_MAX, FileLease, InvalidFile, JournalEntry, LeaseFile, Source, parse,
};
pub use grant::{Grant, until};
pub use isc::{is_isc, isc_entries};
pub use kea::{KEA_SUFFIXES, is_kea, kea_entries, parse_kea};
pub use lines::Ipv6Addresses;
pub use list::{Entry, LEASES_MAX, List, Version};
pub use names::{Counts, Names, SECOND_FILE_HEADER, is_forbidden};
pub use notes::{Row, Unused};
pub use reservations::{Lag, Outcome, Reservations, Server};
pub use resolver::LocalResolver;
pub use route::default_network;
pub use table::{Due, ROUTER_IDS, Settings, Table};
pub use time::{Millis, Now};
