//! Runs `dns withdraw`: leaves the names of a stopped node in the resolver's own settings, disconnects the two, and
//! deletes no data.

use super::leave::{names, wait_for_end, withdraw_names};
use super::machine::refused;
use crate::User;
use crate::resolver::keep::{Keeper, SavedNames, added};
use crate::resolver::withdraw::reservations_warning;
use crate::resolver::{Connection, ONLY_ROOT, restore_settings, withdraw_settings};
use crate::sharing;
use crate::system::files::unusable;
use crate::system::own_node::{OwnNode, config_path};
use crate::system::require_root;
use client::settings::SYSTEM_DIRECTORY;
use hosts::Projection;
use membership::setup::LeavingNode;
use node_config::image::system_directory;
use node_config::owner::AsOwner;
use reports::failure::Failure;
use resolving::following::StoredReading;
use std::io;
use std::path::Path;
use std::time::Duration;

/// If the resolver does not get the names, a file does.
pub async fn withdraw(user: &impl User) -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    let node = LeavingNode::find_any(&config_path()).map_err(refused)?;
    let ended = wait_for_end(&node, Duration::ZERO).await;
    ended.map_err(|failure| failure.hint("stop the node, then run the command again"))?;
    // The removal of a package has stopped that service.
    if !vip::is_running() {
        crate::vip::warn_of_last(Path::new(SYSTEM_DIRECTORY), user).await;
        // That has reported a file that cannot be read.
        let all = vip::read(&config_path().with_file_name(vip::FILE));
        for vip in all.unwrap_or_default() {
            crate::vip::note_way_back(vip.address, user);
        }
    }

    let hosts = names::stored_hosts(&node, user)?;
    sharing::release_all(&node.config, user).await;
    let Some(keeper) = Keeper::find() else {
        export(hosts, user)?;
        if let Some(warning) = reservations_warning(&node.config) {
            user.warn(&warning);
        }
        return disconnect(&node, user).await;
    };
    let kept = Box::pin(keep_and_disconnect(keeper, &hosts, &node, user)).await;
    if kept.is_err() {
        export(hosts, user)?;
    }
    kept
}

/// The reverse of [`withdraw`], before the node starts.
pub async fn undo_withdrawal(user: &impl User) -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    // Kept lines can equal those of `dns connect`, so they go first. The node needs the latter after a failure, too.
    let taken_back = take_back(user).await;
    let restored = restore_settings().await;
    taken_back.and(restored)
}

/// A resolver that cannot take the names stays connected, and so keeps the last files of the node.
async fn keep_and_disconnect(
    keeper: Keeper,
    hosts: &Projection,
    node: &LeavingNode,
    user: &impl User,
) -> Result<Connection, Failure> {
    // The removal of a package cannot wait.
    if keeper.refuse_pending_edits().await.is_err() {
        user.warn("pending edits in LuCI or `uci` may now change the wrong entries: revert them, and enter them again");
    }
    let saved = names::save_stored(keeper, hosts, node, user).await?;
    added::begin()?;
    move_reading(StoredReading::set_aside)?;
    saved.hand_over().await?;
    SavedNames::warn_of_generated_hosts(user)?;

    let mut withdrawn = disconnect(node, user).await?;
    let files = saved.complete(user).await?.files;
    if !files.is_empty() {
        let files = Vec::from_iter(files.iter().map(|file| file.to_string_lossy()));
        let note = format!("The resolver keeps the names in {}.", files.join(" and "));
        withdrawn.notes.push(note);
    }
    Ok(withdrawn)
}

async fn disconnect(node: &LeavingNode, user: &impl User) -> Result<Connection, Failure> {
    let name = node.own().map_or(&node.config.name, |own| &own.name);
    // The settings do not depend on a hosts file that cannot be changed.
    let names = withdraw_names(node, name, user).await;
    let settings = withdraw_settings().await;
    names.and(settings)
}

fn export(hosts: Projection, user: &impl User) -> Result<(), Failure> {
    if let Some(path) = names::export(hosts, system_directory())? {
        user.note(&names::export_note(&path));
    }
    Ok(())
}

/// With its earlier reading, the node takes what the user has changed in the meantime for edits.
async fn take_back(user: &impl User) -> Result<(), Failure> {
    let files = added::take_back().await?;
    if !files.is_empty() {
        user.note(&format!(
            "The node takes over the names that were kept in {}.",
            files.join(" and ")
        ));
    }
    move_reading(StoredReading::restore)?;
    added::discard()
}

fn move_reading(rename: fn(&StoredReading) -> io::Result<()>) -> Result<(), Failure> {
    let config = OwnNode::find()?.config;
    let reading = StoredReading::of(&config);
    AsOwner::of(&config.data_dir)
        .and_then(|_owner| rename(&reading))
        .map_err(|cause| unusable(&reading.path, cause))
}
