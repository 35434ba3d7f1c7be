//! Reads the whole settings of a resolver: the rows that its entries stand for, and the edits that disable them.
//!
//! ```text
//! files ──► item (one list for all files) ──► reading (the readers) ──► own_rows, or groups ──► disabling
//! ```
//!
//! An entry is disabled only if the cluster can have all that it says.
#![forbid(unsafe_code)]

mod below_hosts;
mod commenting;
mod definition;
mod device_names;
mod disabling;
mod generated;
mod groups;
mod holding;
mod item;
mod local_rules;
mod loopback;
mod marks;
mod own_rows;
mod pihole_lists;
pub mod readers;
mod reading;
mod uci_leases;
mod uci_return;
mod uci_sections;
mod unread;

use derive_more::Display;
use dnsmasq::files;
use hosts::Address;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::readers::limits::RECORD_CHARS_MAX;
pub use commenting::is_statement;
pub use disabling::{DisabledGroup, Disabling, EntryGroups};
use item::Item;
pub use loopback::loopback_entries;
pub use marks::{Marks, with_marked_lines};
pub use own_rows::{OwnRow, OwnRows, own_rows};
pub use uci_return::{
    UCI_FILE, move_directives_to_uci, move_hosts_to_uci, uci_entries, without_uci_entries,
};
pub use uci_sections::has_dhcp_pool;
pub use unread::unread_sources;

/// The format of a file of a resolver.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Syntax {
    /// Options of dnsmasq.
    Dnsmasq,
    /// A hosts file.
    Hosts,
    /// A file for `dhcp-hostsfile`.
    DhcpHosts,
    /// /etc/ethers.
    Ethers,
    /// pihole.toml.
    PiHole,
    /// /etc/config/dhcp of OpenWrt.
    Uci,
    /// unbound.conf, or a file that it includes.
    Unbound,
}

impl Syntax {
    /// The format of a file of dnsmasq; `None` for a servers file, which has no entries.
    pub const fn of_dnsmasq(content: files::Content) -> Option<Self> {
        match content {
            files::Content::Options => Some(Self::Dnsmasq),
            files::Content::Servers => None,
            files::Content::Hosts => Some(Self::Hosts),
            files::Content::DhcpHosts => Some(Self::DhcpHosts),
            files::Content::Ethers => Some(Self::Ethers),
        }
    }
}

/// A file that a resolver reads, and that no program generates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SettingsFile {
    pub path: String,
    pub syntax: Syntax,
    pub text: String,
    /// If not, only the user can remove its entries.
    pub is_writable: bool,
}

/// The cluster that takes the entries.
#[derive(Copy, Clone, Debug, Default)]
pub struct Cluster<'a> {
    /// The machines of the nodes need their static leases before the cluster runs.
    pub node_addresses: &'a [Address],
    /// Whether static leases stay in the resolver, because it gets none from the cluster.
    pub keeps_leases: bool,
    /// The same for wildcards and other records.
    pub keeps_records: bool,
}

/// The text of a file before and after its entries are disabled.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Edit {
    pub path: String,
    pub syntax: Syntax,
    pub before: String,
    pub after: String,
}

/// An entry that stays, and the reason.
#[derive(Clone, PartialEq, Eq, Debug, Display, Serialize)]
#[display("{path}:{line}: {text}: {why}")]
pub struct Remark {
    pub path: String,
    pub line: u32,
    pub text: String,
    pub why: String,
}

/// Why the entries of a file cannot be read or restored.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{path}: {why}")]
pub struct Unreadable {
    pub path: String,
    pub why: String,
}

/// The `current` text of a file with the entries of `edit` enabled again. Later changes stay, also if Pi-hole or `uci`
/// has rewritten the file. Entries that are enabled already are not repeated.
///
/// # Errors
/// A later change is in conflict with an entry.
pub fn restored(syntax: Syntax, edit: &Edit, current: &str) -> Result<String, Unreadable> {
    if current == edit.after || current == edit.before {
        return Ok(edit.before.clone());
    }
    let text = match syntax {
        Syntax::PiHole => pihole_lists::restored(edit, current),
        Syntax::Uci => uci_sections::restored(edit, current),
        Syntax::Dnsmasq | Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers | Syntax::Unbound => {
            commenting::restored(edit, current)
        }
    };
    text.map_err(|why| Unreadable::new(&edit.path, why))
}

/// The reverse of [`restored`]. An entry that was changed in between stays enabled.
///
/// # Errors
/// The file is invalid as a whole.
pub fn disabled_again(edit: &Edit, current: &str) -> Result<String, Unreadable> {
    match edit.syntax {
        Syntax::PiHole => pihole_lists::disabled_again(edit, current)
            .map_err(|why| Unreadable::new(&edit.path, why)),
        Syntax::Uci => Ok(uci_sections::disabled_again(edit, current)),
        Syntax::Dnsmasq | Syntax::Hosts | Syntax::DhcpHosts | Syntax::Ethers | Syntax::Unbound => {
            Ok(commenting::disabled_again(edit, current))
        }
    }
}

impl Edit {
    /// The edited file with this text.
    fn file_with(&self, text: &str) -> SettingsFile {
        SettingsFile {
            path: self.path.clone(),
            syntax: self.syntax,
            text: text.to_owned(),
            is_writable: true,
        }
    }
}

impl SettingsFile {
    /// The options among `settings` that complete short names, if there are any. They decide what the user's entries
    /// mean even if a program has generated them.
    pub fn of_naming_options(settings: &dnsmasq::Settings) -> Option<Self> {
        let lines = settings.directives().map(|option| format!("{option}\n"));
        let is_naming = |line: &String| line.starts_with("domain=") || line == "expand-hosts\n";
        let text: String = lines.filter(is_naming).collect();
        (!text.is_empty()).then(|| Self {
            path: "the generated settings of dnsmasq".to_owned(),
            syntax: Syntax::Dnsmasq,
            text,
            is_writable: false,
        })
    }

    /// Makes the static leases count in the generated files of an OpenWrt that [has a pool](has_dhcp_pool). Those files lack
    /// the range at a boot, while the interface is down, and beside another DHCP server.
    pub fn of_dhcp_pool() -> Self {
        Self {
            path: UCI_FILE.to_owned(),
            syntax: Syntax::Dnsmasq,
            text: "dhcp-range\n".to_owned(),
            is_writable: false,
        }
    }

    /// Whether router-hosts writes the whole file.
    pub fn is_ours(&self) -> bool {
        // The files of the earlier server often have similar paths.
        if hosts_formats::earlier_server::has_header(self.text.as_bytes()) {
            return false;
        }
        readers::left_out::is_of_node(&self.path)
            || self.path.ends_with("/router-hosts-connect.conf")
            || self.path.ends_with("/lines.router-hosts")
            || self.text.starts_with("# Written by router-hosts")
            || hosts_formats::render::header(self.text.as_bytes()).is_some()
    }
}

impl Unreadable {
    fn new(path: &str, why: String) -> Self {
        Self {
            path: path.to_owned(),
            why,
        }
    }
}

impl Remark {
    fn of(item: &Item<'_>, why: String) -> Self {
        Self {
            path: item.file.path.clone(),
            line: *item.lines.start(),
            text: shown(&item.text),
            why,
        }
    }
}

/// An entry for a terminal: shortened, and without control characters.
fn shown(text: &str) -> String {
    let text = text.trim().replace(char::is_control, " ");
    if text.chars().count() <= RECORD_CHARS_MAX {
        return text;
    }
    text.chars()
        .take(RECORD_CHARS_MAX - 1)
        .chain(['…'])
        .collect()
}
