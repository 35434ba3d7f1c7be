//! Lets a removed node join again. Its settings, hooks, timer and saved hosts stay, and its data until the admission.

use super::leave::{confirm, wait_for_end};
use super::{Options, machine::refused, running::STOP_TIME};
use crate::User;
use client::client_files::unusable;
use node::data_dir::return_to_owner;
use node::setup::LeavingNode;
use reports::failure::{Failure, reasons};
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

/// Asks, and moves the data of a removed node out of the way. Its name and address become the defaults of `setup`. Returns
/// the node with the configuration at `path`, if it is no member.
pub(super) async fn set_aside(
    path: &Path,
    setup: &mut Options,
    user: &impl User,
) -> Result<Option<LeavingNode>, Failure> {
    // The setup reports a configuration that cannot be used.
    let node = match LeavingNode::find(path) {
        Ok(node) if node.is_removed => node,
        // An earlier attempt may have been interrupted.
        other => return Ok(other.ok().filter(|node| node.member.is_none())),
    };
    let (name, data) = (
        node.own().map_or("this node", |own| &own.name),
        node.config.data_dir.display(),
    );
    let facts =
        format!("{name} was removed from its cluster, and joining replaces its data in {data}");
    let asks = user.must_confirm(setup.yes).map_err(|_| {
        Failure::of(reasons::NO_TERMINAL, &facts).hint("add --yes; its settings and hooks stay")
    })?;
    if asks {
        let question = format!("{facts}. Its settings, hooks and saved hosts stay. Join again?");
        confirm(&question, user).await?;
    }
    if let Some(own) = node.own() {
        setup.name.get_or_insert_with(|| own.name.clone());
        // The earlier address stays if the machine still has it. Otherwise the node gets one as a new node does.
        let is_here = |address: SocketAddr| UdpSocket::bind((address.ip(), 0)).is_ok();
        if setup.address.is_none() && own.address.parse().is_ok_and(is_here) {
            setup.address = own.address.parse().ok();
        }
    }
    wait_for_end(&node, STOP_TIME).await?;
    node.set_aside().map_err(refused)?;
    Ok(Some(node))
}

/// Deletes the earlier data after an admission, and puts it back after a refusal.
pub(super) fn settle<T>(
    earlier: Option<LeavingNode>,
    joined: Result<T, Failure>,
) -> Result<T, Failure> {
    // The cluster may have admitted the new key, which the next attempt needs.
    let is_open = joined
        .as_ref()
        .is_err_and(|failure| failure.reason == reasons::JOIN_UNANSWERED.reason());
    if let Some(node) = earlier.filter(|node| !is_open && node.config.data_dir.exists()) {
        node.settle().map_err(refused)?;
        let data_dir = &node.config.data_dir;
        return_to_owner(data_dir).map_err(|cause| unusable(data_dir, &cause))?;
    }
    joined
}
