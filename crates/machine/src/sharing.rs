//! Starts and stops the sharing of a resolver's list: Pi-hole's Local DNS Records, or the DNS rewrites of an AdGuard Home.
//!
//! A list is shared while node.toml has its [`Table`]. That is apart from the additions of `dns connect`, so that no
//! upgrade brings it. The node takes the rows of the list when it first reads it, and only the node writes a shared list.
//! Each function can be repeated after a failure (ADR 81).

pub mod adguard;
mod ending;
mod node;
pub(crate) mod pihole;
mod size;
mod table;

pub use ending::undo_connection;
pub(crate) use ending::{end_here, end_url};
pub use pihole::can_share_pihole;
pub(crate) use table::Table;

use crate::User;
use crate::resolver::Kind;
use crate::system::files::unusable;
use crate::system::node_change;
use crate::system::remove_file;
use node::InstalledNode;
use node_config::config::Config;
use node_config::owner::AsOwner;
use reports::failure::Failure;
use resolver_control::Target as _;
use std::time::Duration;
use table::Settings;
use tokio::time::{Instant, sleep};

/// What the user must know before the list of such a resolver is shared; `None` if it has no list.
pub const fn consequence(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::PiHole => Some(pihole::CONSEQUENCE),
        Kind::AdGuard => Some(adguard::CONSEQUENCE),
        Kind::Dnsmasq | Kind::OpenWrt | Kind::Unbound | Kind::Other => None,
    }
}

/// The names of the lists that the node with this configuration shares.
pub(crate) fn shared_lists(config: &Config) -> Vec<String> {
    let of_pihole = config.shared_list.iter().map(|_| Table::PiHole);
    let rewrites = config.shared_rewrites.iter().cloned().map(Table::Rewrites);
    of_pihole
        .chain(rewrites)
        .map(|table| table.name())
        .collect()
}

/// Restarts the node with `settings`, which replace earlier ones for that table.
async fn start(table: &Table, settings: &Settings) -> Result<(), Failure> {
    let node = InstalledNode::find()?;
    table.require_service(&node)?;
    let config = without(table, &node).await? + "\n" + &settings.table;
    node_change::apply(&node.files, &[(&node.files.config, Some(&config))]).await
}

/// Restarts the node without the table, if it has that, or an interrupted command has left a part of it. Returns whether
/// it had. The list keeps its marker, and a login stays for the removal of that.
async fn stop(table: &Table) -> Result<bool, Failure> {
    let node = InstalledNode::find()?;
    let path = node.files.config.as_path();
    let state_file = table.state_file(&node);
    let is_set_up =
        table.is_in(&node.files.read(path).await?.unwrap_or_default()) || state_file.exists();
    if !is_set_up {
        return Ok(false);
    }

    table.require_service(&node)?;
    let config = without(table, &node).await?;
    node_change::apply(&node.files, &[(path, Some(&config))]).await?;

    // This is last, so that a repeated command knows of a missing restart.
    AsOwner::of(&node.data_dir)
        .and_then(|_owner| remove_file(&state_file))
        .map_err(|cause| unusable(&state_file, cause))?;
    Ok(true)
}

/// The present configuration without the table.
async fn without(table: &Table, node: &InstalledNode) -> Result<String, Failure> {
    let path = &node.files.config;
    let rest = table.removed_from(&node.files.read(path).await?.unwrap_or_default());
    if table.is_in(&rest) {
        let cause = format!("it has no plain line `{}`", table.line());
        return Err(unusable(path, cause).hint("write that line so, then run the command again"));
    }
    Ok(rest)
}

/// Makes a list an ordinary one, once the node has stopped or shares it no longer. Returns whether it had a marker.
/// `config` is the configuration with the table.
async fn remove_marker(table: &Table, config: &Config) -> Result<bool, Failure> {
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
pub(crate) async fn until_current(table: &Table, revision: u64) -> Result<(), Failure> {
    match until_at_rest(table, revision).await? {
        None => Ok(()),
        Some(fault) => Err(table.not_current(&fault)),
    }
}

/// Waits until the node has nothing of `revision` left to write into the list. Returns the fault if it has given up.
async fn until_at_rest(table: &Table, revision: u64) -> Result<Option<String>, Failure> {
    let node = InstalledNode::find()?;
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
