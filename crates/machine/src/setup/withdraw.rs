//! Runs `dns withdraw`: takes the names and settings of a stopped node away from the resolver, and deletes no data.

use super::leave::{wait_for_end, withdraw_names};
use super::machine::refused;
use crate::User;
use crate::resolver::withdraw::reservations_warning;
use crate::resolver::{Connection, ONLY_ROOT, restore_settings, withdraw_settings};
use crate::sharing;
use crate::system::{own_node::config_path, require_root};
use client::settings::SYSTEM_DIRECTORY;
use membership::setup::LeavingNode;
use reports::failure::Failure;
use std::path::Path;
use std::time::Duration;

/// The next start of the node writes the names again.
pub async fn withdraw(user: &impl User) -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    let node = LeavingNode::find_any(&config_path()).map_err(refused)?;
    let ended = wait_for_end(&node, Duration::ZERO).await;
    ended.map_err(|failure| failure.hint("stop the node, then run the command again"))?;
    let name = node.own().map_or(&node.config.name, |own| &own.name);
    sharing::release_all(&node.config, user).await;
    if let Some(warning) = reservations_warning(&node.config) {
        user.warn(&warning);
    }
    // The settings do not depend on a hosts file that cannot be changed.
    let names = withdraw_names(&node, name, user).await;
    let settings = withdraw_settings().await;
    // The removal of a package has stopped that service.
    if !vip::is_running() {
        crate::vip::warn_of_last(Path::new(SYSTEM_DIRECTORY), user).await;
    }
    names.and(settings)
}

/// The reverse of [`withdraw`], before the node starts.
pub async fn undo_withdrawal(_user: &impl User) -> Result<Connection, Failure> {
    restore_settings().await
}
