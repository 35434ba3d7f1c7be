//! Reads the settings of dnsmasq (dnsmasq(8)), for the importer, the resolver check, the reservations and `dns connect`.
//!
//! | Module | Reads |
//! |---|---|
//! | `line` | one line, as an option with its value |
//! | `settings` | all options of a dnsmasq, from its files or its arguments |
//! | `dhcp` | the values of the options for DHCP |
//!
//! The parsers accept any text, and keep what they recognise. They read no file.

mod dhcp;
mod line;
mod settings;

pub use dhcp::{Range, Word, is_address, is_lease_time, may_defeat_reservations};
pub use line::Line;
pub use settings::{
    OPENWRT_HOSTS, Rule, SYSTEM_HOSTS, Settings, is_included, resolv_conf, version,
};
