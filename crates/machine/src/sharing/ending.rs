//! Ends the sharing of a list, and leaves its rows to the user. That needs neither a quorum nor a running resolver.

use super::adguard::{front, login, parse_url, table_of};
use super::{Table, release, stop};
use crate::User;
use crate::resolver::sync_note::SyncNote;
use crate::resolver::{self, Connection, ONLY_ROOT};
use crate::system::{own_node::OwnNode, require_root};
use node_config::config::{Config, SharedRewrites};
use reports::failure::Failure;

/// Ends the sharing of the lists on this machine. Returns whether one was shared.
pub(crate) async fn end_here(user: &impl User) -> Result<bool, Failure> {
    let config = OwnNode::find()?.config;
    let mut was_shared = end(&Table::PiHole, &config, user).await?;
    for table in &config.shared_rewrites {
        if table.is_resolver || front::is_on_this_machine(table) {
            was_shared |= end_rewrites(table, &config, user).await?;
        }
    }
    Ok(was_shared)
}

/// Ends the sharing of the AdGuard Home at `url`. Returns whether it was shared.
pub(crate) async fn end_url(url: &str, user: &impl User) -> Result<bool, Failure> {
    let config = OwnNode::find()?.config;
    if let Some(table) = table_of(&config, parse_url(url)?.url()) {
        return end_rewrites(table, &config, user).await;
    }
    if config.shared_rewrites.is_empty() {
        return Ok(false);
    }
    let urls = config
        .shared_rewrites
        .iter()
        .map(|table| table.url.as_str());
    Err(Failure::usage(format!(
        "--url must name a list that this node shares: {}",
        Vec::from_iter(urls).join(", ")
    )))
}

/// Runs `dns connect --undo`: ends the sharing of the resolver's list, and then its connection.
pub async fn undo_connection(user: &impl User) -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    let config = OwnNode::find()?.config;
    let _sync_note = SyncNote::watch(user);
    end(&Table::PiHole, &config, user).await?;
    if let Some(table) = config.resolver_rewrites() {
        end_rewrites(table, &config, user).await?;
    }
    resolver::undo(user).await
}

async fn end_rewrites(
    table: &SharedRewrites,
    config: &Config,
    user: &impl User,
) -> Result<bool, Failure> {
    let was_shared = end(&Table::Rewrites(table.clone()), config, user).await?;
    login::delete(table)?;
    Ok(was_shared)
}

/// `config` is the configuration with the table.
async fn end(table: &Table, config: &Config, user: &impl User) -> Result<bool, Failure> {
    let had_table = stop(table).await?;
    let had_marker = release(table, config, user).await;
    Ok(had_table || had_marker)
}
