//! Starts and stops the sharing of a resolver's list: Pi-hole's Local DNS Records, or the DNS rewrites of an AdGuard Home.
//!
//! ```text
//! save_rows ──► start ──► until_at_rest          stop ──► restore_rows, or release
//! ```
//!
//! A list is shared while node.toml has its [`Table`]. That is apart from the additions of `dns connect`, so that no
//! connection or upgrade brings it. Only the node writes a shared list; commands edit it after [`stop`]. Each function can be
//! repeated after a failure (ADR 85).

pub(crate) mod adguard;
mod node;
pub(crate) mod pihole;
mod saved;
mod table;

pub(crate) use node::{InstalledNode, Layout, Node};
pub(crate) use saved::Saved;
pub(crate) use table::{Settings, Table};

use crate::User;
use crate::system::files::unusable;
use crate::system::node_change;
use hosts::Host;
use node_config::config::Config;
use reports::failure::Failure;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// A list as a command reads and edits it. It keeps the rules for its own rows.
pub(crate) trait List {
    /// The table by which the node shares it.
    fn table(&self) -> Table;

    /// Gives the node access to it, and returns what the node needs in its files.
    fn prepare(&self) -> Result<Settings, Failure>;

    /// What [`Self::restore_rows`] needs, before the node shares it. `cluster` has the rows of `revision`.
    async fn save_rows(&self, cluster: &[Host], revision: u64) -> Result<Saved, Failure>;

    /// Completes `saved`, once it has the node's rows.
    async fn save_first_write(&self, _saved: &mut Saved) -> Result<(), Failure> {
        Ok(())
    }

    /// Gives it the `saved` rows with the later edits, and no marker. No node shares it.
    async fn restore_rows(&self, saved: &Saved) -> Result<(), Failure>;

    /// Takes back what [`Self::prepare`] has stored.
    fn revoke_access(&self) -> Result<(), Failure> {
        Ok(())
    }
}

/// Restarts the node with `settings`, which replace earlier ones for that table.
pub(crate) async fn start(
    table: &Table,
    settings: &Settings,
    node: &impl Node,
) -> Result<(), Failure> {
    let layout = node.layout();
    table.require_service(layout)?;
    let config = without(table, node).await? + "\n" + &settings.table;
    let mut texts = Vec::new();
    if let Some(drop_in) = table.drop_in(layout) {
        texts.push((drop_in, settings.drop_in.as_deref()));
    }
    texts.push((&layout.config, Some(&config)));
    node_change::apply(node, &texts).await
}

/// Whether the node has the table, or an interrupted command has left a part of it.
pub(crate) async fn is_set_up(table: &Table, node: &impl Node) -> Result<bool, Failure> {
    let layout = node.layout();
    let config = node.read(&layout.config).await?.unwrap_or_default();
    Ok(table.is_in(&config)
        || node.exists(&table.state_file(layout))
        || table.drop_in(layout).is_some_and(|path| node.exists(path)))
}

/// Restarts the node without the table. The list keeps its marker, and a login stays for the removal of that.
pub(crate) async fn stop(table: &Table, node: &impl Node) -> Result<(), Failure> {
    let layout = node.layout();
    if layout.service.is_none() && !is_set_up(table, node).await? {
        return Ok(());
    }
    table.require_service(layout)?;
    let config = without(table, node).await?;
    let mut texts = vec![(layout.config.as_path(), Some(config.as_str()))];
    texts.extend(table.drop_in(layout).map(|drop_in| (drop_in, None)));
    node_change::apply(node, &texts).await?;

    // This is last, so that a repeated command knows of a missing restart.
    node.delete(&table.state_file(layout))
}

/// The present configuration without the table.
async fn without(table: &Table, node: &impl Node) -> Result<String, Failure> {
    let path = &node.layout().config;
    let rest = table.removed_from(&node.read(path).await?.unwrap_or_default());
    if table.is_in(&rest) {
        let cause = format!("it has no plain line `{}`", table.line());
        return Err(unusable(path, cause).hint("write that line so, then run the command again"));
    }
    Ok(rest)
}

/// Makes a list an ordinary one, once the node has stopped or shares it no longer. Returns whether it had a marker.
/// `config` is the configuration with the table.
pub(crate) async fn remove_marker(table: &Table, config: &Config) -> Result<bool, Failure> {
    match table {
        Table::PiHole => pihole::remove_marker(config).await,
        Table::Rewrites(table) => adguard::remove_marker(table).await,
    }
}

/// As [`remove_marker`], for a command that must go on after a failure, and tells the user.
pub(crate) async fn release(table: &Table, config: &Config, user: &impl User) -> bool {
    match remove_marker(table, config).await {
        Ok(had_marker) => {
            // Pi-hole's list is released on every machine, because a sync may have brought a marker.
            if had_marker || matches!(table, Table::Rewrites(_)) {
                user.note(&table.released_note());
            }
            had_marker
        }
        Err(Failure { message, .. }) => {
            user.warn(&format!("{message}: {}", table.marker_remedy()));
            false
        }
    }
}

/// Releases all lists of a stopped node. Returns whether Pi-hole's was shared.
pub(crate) async fn release_all(config: &Config, user: &impl User) -> bool {
    for table in &config.shared_rewrites {
        release(&Table::Rewrites(table.clone()), config, user).await;
    }
    release(&Table::PiHole, config, user).await
}

/// As [`until_at_rest`], and fails if the node has given up.
pub(crate) async fn until_current(
    table: &Table,
    revision: u64,
    node: &impl Node,
) -> Result<(), Failure> {
    match until_at_rest(table, revision, node).await? {
        None => Ok(()),
        Some(fault) => Err(table.not_current(&fault)),
    }
}

/// Waits until the node has nothing of `revision` left to write into the list. Returns the fault if it has given up.
pub(crate) async fn until_at_rest(
    table: &Table,
    revision: u64,
    node: &impl Node,
) -> Result<Option<String>, Failure> {
    let deadline = Instant::now() + CURRENT_TIME;
    loop {
        let status = node.status().await;
        if let Ok(Some(own)) = &status
            && let Some(list) = table.report_in(own)
        {
            let faults = diagnosis::wire::list_faults(list);
            if let Some(fault) = faults.iter().find(|fault| fault.stops_sharing()) {
                return Ok(Some(format!("the list {fault}")));
            }
            if list.is_current && list.revision >= revision {
                return Ok(None);
            }
        }
        // A node that is starting may fail to answer.
        if Instant::now() >= deadline {
            status?;
            let cause = format!("it has not loaded the node's list within {CURRENT_TIME:?}");
            return Err(table.not_current(&cause));
        }
        sleep(PAUSE).await;
    }
}

const CURRENT_TIME: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(250);
