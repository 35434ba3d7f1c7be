//! The readers of dnsmasq, OpenWrt, Unbound and zone files, and what they share with those of the crate `importers`.
//!
//! Each program has a module, which adds the records of a file to [`records::Records`]. That resolves aliases and makes
//! hosts of them. Records that a hosts file cannot represent are listed in the result, which also has them as DNS records
//! where that is possible.
//!
//! A reader imports a setting, knows that it has no names (`known`), or lists it. The default is to list it.

mod changed_aliases;
pub mod dnsmasq;
pub mod earlier_server;
mod existing;
pub mod fates;
pub mod known;
pub mod leases;
pub(crate) mod left_out;
pub mod limits;
pub mod lines;
pub mod memory;
pub mod openwrt;
pub mod records;
pub mod text;
pub mod unbound;
pub mod zone_file;

use hosts::limits::PARSER_WORDS_CHARS_MAX;
use hosts_formats::ParseFault;

pub use existing::Existing;
pub use fates::Needed;
pub use left_out::{LeftOut, WhyLeftOut};
pub use records::{Migrated, reservations::ReservationCounts};

/// The part of a file that is imported.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Take {
    /// Its hosts.
    #[default]
    Hosts,
    /// Its DNS records: what a hosts file cannot express.
    Records,
    /// Both.
    All,
}

/// Rejects a file. The reason may quote it, so its length is limited, and it is printed on one line.
pub fn unreadable(line: u32, why: &str) -> (u32, ParseFault) {
    let shown = why.chars().take(PARSER_WORDS_CHARS_MAX);
    let why = shown
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect();
    (line, ParseFault::OtherFormat { why })
}
