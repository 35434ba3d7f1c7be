//! The table in node.toml that switches a list on: its text, its further files, and its words for the user.

use super::InstalledNode;
use crate::system::node_change::without_table;
use crate::toml_text::quoted;
use node_config::config::SharedRewrites;
use node_config::data_dir::SHARED_LIST;
use proto::cluster::{NodeStatus, SharedList};
use reports::failure::{Failure, reasons};
use resolving::adguard::rows::MARKER_SUFFIX;
use std::path::{Path, PathBuf};

/// Names one list of a node. The list itself may be gone.
pub(crate) enum Table {
    PiHole,
    Rewrites(SharedRewrites),
}

/// What a node needs in its configuration to share a list.
pub(crate) struct Settings {
    pub(super) table: String,
}

impl Settings {
    /// `directory` has pihole.toml.
    pub(crate) fn of_pihole(directory: &Path) -> Self {
        Self {
            table: format!("{PIHOLE}\npihole = {}\n", quoted(directory.display())),
        }
    }

    pub(crate) fn of_rewrites(table: &SharedRewrites) -> Self {
        let mut text = format!("{REWRITES}\n{}\n", url_line(table));
        if let Some(file) = &table.login_file {
            text += &format!("login_file = {}\n", quoted(file.display()));
        }
        if table.is_resolver {
            text += "is_resolver = true\n";
        }
        let domains = Vec::from_iter(table.short_names.options().iter().map(quoted));
        if !domains.is_empty() {
            text += &format!("short_name_domains = [{}]\n", domains.join(", "));
        }
        Self { table: text }
    }
}

impl Table {
    /// The line by which a command finds it.
    pub(super) fn line(&self) -> String {
        match self {
            Self::PiHole => PIHOLE.to_owned(),
            Self::Rewrites(table) => url_line(table),
        }
    }

    /// Whether `config` has it in any spelling. The check before a restart reports a text that is no TOML.
    pub(super) fn is_in(&self, config: &str) -> bool {
        let document = config.parse::<toml::Table>().unwrap_or_default();
        let Self::Rewrites(own) = self else {
            return document.contains_key("shared_list");
        };
        let tables = document
            .get("shared_rewrites")
            .and_then(toml::Value::as_array);
        let mut urls =
            (tables.into_iter().flatten()).filter_map(|table| table.get("url")?.as_str());
        urls.any(|url| url.trim_end_matches('/') == own.url.trim_end_matches('/'))
    }

    /// `config` without it, and without the empty line that [`super::start`] has put before it.
    pub(super) fn removed_from(&self, config: &str) -> String {
        let mut rest = without_table(config, &self.line());
        // Before another table, it has taken the empty line of that one instead.
        let was_last = rest.len() < config.len() && config.starts_with(&rest);
        if was_last && rest.ends_with("\n\n") {
            rest.pop();
        }
        rest
    }

    /// The file in which the node keeps the state of the merge.
    pub(super) fn state_file(&self, node: &InstalledNode) -> PathBuf {
        match self {
            Self::PiHole => node.data_dir.join(SHARED_LIST),
            Self::Rewrites(table) => table.state_file(&node.data_dir),
        }
    }

    pub(super) fn report_in<'a>(&self, node: &'a NodeStatus) -> Option<&'a SharedList> {
        match self {
            Self::PiHole => node.shared_list.as_ref(),
            Self::Rewrites(table) => {
                let mut lists = node.shared_rewrites.iter();
                lists.find(|list| list.url == table.url)
            }
        }
    }

    /// Fails unless a command can restart the node.
    pub(super) fn require_service(&self, node: &InstalledNode) -> Result<(), Failure> {
        if node.files.service.is_some() {
            return Ok(());
        }
        let (list, header) = match self {
            Self::PiHole => ("Pi-hole's list", PIHOLE),
            Self::Rewrites(_) => ("DNS rewrites", REWRITES),
        };
        let message = format!(
            "cannot switch the sharing of {list}, because no service manager runs the node"
        );
        Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(format!(
            "stop the node, add or delete the {header} table in {} (docs/reference/configuration.md), delete {} if it \
             exists, and start the node",
            node.files.config.display(),
            self.state_file(node).display()
        )))
    }

    /// The list in a sentence.
    pub(super) fn name(&self) -> String {
        match self {
            Self::PiHole => "Pi-hole's Local DNS Records".to_owned(),
            Self::Rewrites(table) => format!("the DNS rewrites of AdGuard Home at {}", table.url),
        }
    }

    /// The failure of a shared list that the node does not keep up to date.
    pub(super) fn not_current(&self, cause: &str) -> Failure {
        let option = match self {
            Self::PiHole => String::new(),
            Self::Rewrites(table) => format!(" --url {}", hosts::shell::word(&table.url)),
        };
        let message = format!(
            "the sharing of {} is switched on, but waits: {cause}",
            self.name()
        );
        Failure::of(reasons::RESOLVER_SETUP, message).hint(format!(
            "correct that, then run the command again; to end the sharing, run `router-hosts dns follow --off{option}`"
        ))
    }

    pub(crate) fn released_note(&self) -> String {
        match self {
            Self::PiHole => "Pi-hole's Local DNS Records are no longer shared. Its rows stay, and do not follow the cluster.".to_owned(),
            Self::Rewrites(table) => format!(
                "The DNS rewrites of AdGuard Home at {} stay, and no longer follow the cluster.",
                table.url
            ),
        }
    }

    /// How the user removes the marker.
    pub(super) fn marker_remedy(&self) -> String {
        match self {
            Self::PiHole => format!(
                "if Pi-hole's Local DNS Records have {}, delete that row",
                pihole::rows::MARKER_NAME
            ),
            Self::Rewrites(_) => {
                format!("delete its DNS rewrite whose name ends with {MARKER_SUFFIX}")
            }
        }
    }
}

fn url_line(table: &SharedRewrites) -> String {
    format!("url = {}", quoted(&table.url))
}

const PIHOLE: &str = "[shared_list]";
const REWRITES: &str = "[[shared_rewrites]]";
