//! Reads the settings of dnsmasq (dnsmasq(8)), for the importer, the resolver check, the reservations and `dns connect`.
//!
//! | Module | Reads |
//! |---|---|
//! | `line` | one line, as an option with its value |
//! | `key` | the name of an option |
//! | `directive` | one option, with its typed value, file and line |
//! | `domain`, `record`, `dhcp`, `host_entry` | the values, each with one parser for all crates |
//! | `settings` | all options of a dnsmasq, from its files or its arguments, and what follows from them |
//! | `fallback` | the `address=` lines that answer wildcards while the node is stopped |
//! | `files` | which file comes next |
//! | `page` | the path of a generated file, as the page of LuCI or Pi-hole that has its entries |
//!
//! The parsers accept any text, and keep what they recognise. They read no file.

mod dhcp;
mod directive;
mod domain;
mod domain_map;
pub mod fallback;
pub mod files;
mod host_entry;
mod ipv6_dns;
mod key;
mod line;
mod page;
mod record;
mod settings;

pub use dhcp::{AddressOption, Range, Word, is_address, is_lease_time, may_defeat_reservations};
pub use directive::{Directive, Place, Value};
pub use domain::{Domain, DomainRule, Scope, Target, plain_server};
pub use domain_map::DomainMap;
pub use host_entry::{HostEntry, MacPattern};
pub use key::{Key, PathOption, RecordOption, Switch};
pub use line::Line;
pub use page::Page;
pub use record::{Cname, HostRecord, Record, RecordData};
pub use settings::{
    OPENWRT_HOSTS, Rule, SYSTEM_HOSTS, Settings, is_block_list, is_included, resolv_conf, version,
};
