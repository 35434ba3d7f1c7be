//! Says how a node returns that has neither its data nor its keys, as after the restore of a backup of OpenWrt (ADR 59).

use super::advice::node_flags;
use crate::system::flash_copy;
use client::output::shell_word;
use membership::setup::LeavingNode;
use node_config::config::vote_folder;
use reports::failure::{Failure, reasons};
use std::path::Path;

/// Fails with the way back if the node with the configuration at `path` is such a node.
pub fn refuse_lost_keys(path: &Path) -> Result<(), Failure> {
    // The caller reports a configuration that cannot be used.
    let Some(node) = LeavingNode::find(path)
        .ok()
        .filter(LeavingNode::has_lost_keys)
    else {
        return Ok(());
    };
    let flags = node_flags(path);
    let members = node
        .member
        .as_ref()
        .map_or(0, |member| member.members.len());
    let hint = if members > 1 {
        let name = node.own().map_or("NAME", |own| &own.name);
        let invite = format!("`router-hosts invite --replaces {}`", shell_word(name));
        // Without quorum, the other node of a pair can invite nobody.
        let has_tiebreaker = matches!(vote_folder::read(&node.config.data_dir), Ok(Some(_)));
        let there = if members == 2 && !has_tiebreaker {
            format!("on the other node, run `router-hosts cluster continue` and {invite}")
        } else {
            format!("on another node, run {invite}")
        };
        format!("{there}; then run `router-hosts join INVITATION{flags}` here")
    } else {
        let command = flash_copy::restore_command(&node.config);
        let command = command.unwrap_or_else(|| format!("router-hosts init --restore FILE{flags}"));
        format!("create a cluster from a backup: `{command}`")
    };
    let message =
        "this node has lost its data and its keys, as after the restore of a backup of its machine";
    Err(Failure::of(reasons::SETUP, message).hint(hint))
}
