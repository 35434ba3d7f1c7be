//! The steps of a plan, and their lines in the report.

use super::additions::SERVERS_FILE;
use super::editors::{pihole::file::INCLUDE, unbound::conf as unbound};
use super::line_store::LineStore;
use super::report::ConnectionStep;
use crate::system::own_node::config_path;
use dnsmasq::SYSTEM_HOSTS;
use std::net::IpAddr;

/// One addition. `what` and `why` are for the report.
pub(super) enum Step {
    /// A table for the block.
    Table { text: String, what: String },
    /// A new value in a table of the block.
    Key {
        table: &'static str,
        key: &'static str,
        value: String,
    },
    /// Takes a key out of a table of the block.
    RemoveKey {
        table: &'static str,
        key: &'static str,
    },
    /// Takes the table with this line out of the block.
    RemoveTable { line: String },
    /// An empty [`SERVERS_FILE`], which the node fills.
    ServersFile,
    /// Clauses for Unbound.
    Unbound { text: String, what: String },
    /// The line with which an own unbound.conf includes those clauses.
    UnboundInclude { file: String, line: String },
    /// The constant line in `misc.dnsmasq_lines`, which is the store `setting`.
    PiHoleInclude { setting: LineStore },
    /// A line for dnsmasq.
    Line { line: String, why: &'static str },
    /// Takes a line of an earlier run out of a store.
    RemoveLine { setting: LineStore, line: String },
    /// The line in Pi-hole's file that has the effect of a removed one.
    MovedLine { line: String },
    /// The address for the line of /etc/hosts with the name of the machine.
    OwnAddress { name: String, address: IpAddr },
}

impl Step {
    /// The place and the text of the line that it adds among the user's own settings. `sync_note` prints that of Pi-hole.
    pub(super) fn line_for_user_file(&self, store: LineStore) -> Option<(&str, &str)> {
        match self {
            Self::UnboundInclude { file, line } => Some((file, line)),
            Self::Line { line, .. } if store == LineStore::Uci => Some((store.place(), line)),
            _ => None,
        }
    }

    pub(super) fn shown(&self, store: LineStore) -> ConnectionStep {
        let config = config_path().display().to_string();
        let (place, change) = match self {
            Self::Table { what, .. } => (config, what.clone()),
            Self::RemoveKey { table, key } => (config, format!("no {key} in [{table}]")),
            Self::Key { table, key, value } => (config, format!("{key} = {value} in [{table}]")),
            Self::RemoveTable { line } => (
                config,
                format!("no table with `{line}`, which was for the earlier resolver"),
            ),
            Self::ServersFile => (
                SERVERS_FILE.into(),
                "a file in which the node lists the names that have records".into(),
            ),
            Self::Unbound { what, .. } if store == LineStore::Container => {
                (store.place().into(), what.clone())
            }
            Self::UnboundInclude { .. } if store == LineStore::Container => (
                store.place().into(),
                "a line that includes router-hosts-connect.conf".into(),
            ),
            Self::Unbound { what, .. } => (unbound::FILE.into(), what.clone()),
            Self::UnboundInclude { .. } => (
                unbound::CONFIG.into(),
                format!("a line that includes {}", unbound::FILE),
            ),
            Self::PiHoleInclude { setting } => (
                setting.place().into(),
                format!("{INCLUDE}, the same line in each Pi-hole"),
            ),
            Self::RemoveLine { setting, line } => (setting.place().into(), format!("no {line}")),
            Self::MovedLine { line } => (
                store.place().into(),
                format!("{line}, instead of a line in misc.dnsmasq_lines"),
            ),
            Self::Line { line, why } => (store.place().into(), format!("{line}, {why}")),
            Self::OwnAddress { name, address } => (
                SYSTEM_HOSTS.into(),
                format!("{address} for {name}, so devices get the address of this machine"),
            ),
        };
        ConnectionStep { place, change }
    }
}
