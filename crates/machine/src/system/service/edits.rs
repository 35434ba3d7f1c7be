//! Installs and removes the systemd unit of the job that disables outdated entries (ADR 86).
//!
//! On OpenWrt and in the image, the node starts that job itself.

use super::{Service, with_this_program};
use crate::system::files;
use crate::system::own_node::{OwnNode, config_path};
use node_config::config::Config;
use reports::failure::{Failure, reasons};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Starts the job with the present binary, or stops and removes it.
pub(crate) fn switch(node: &OwnNode, is_on: bool) -> Result<(), Failure> {
    if node.service != Some(Service::Systemd) {
        return Ok(());
    }
    if !is_on {
        return remove();
    }
    obstacle(node).map_or_else(install, Err)
}

/// Why the job cannot run for this node. It runs as root, so it must not take paths from the file of another user.
pub(crate) fn obstacle(node: &OwnNode) -> Option<Failure> {
    if node.service != Some(Service::Systemd) || is_of_root(&node.path) {
        return None;
    }
    let path = node.path.display();
    let message = format!("root disables entries as {path} says, but that file is not root's");
    Some(Failure::of(reasons::SERVICE, message).hint(format!(
        "give {path} and its directory to root, and let the node read them"
    )))
}

/// Starts the job if the systemd service of the machine has a `config` that allows edits, and removes it otherwise.
pub(crate) fn fit_to(config: &Config) -> Result<(), Failure> {
    if config.follow.resolver && config.follow.allow_edits && is_of_root(&config_path()) {
        install()
    } else {
        remove()
    }
}

pub(super) fn remove() -> Result<(), Failure> {
    let path = Path::new(PATH);
    // `systemctl mask` makes a link.
    if !path.exists() || path.is_symlink() {
        return Ok(());
    }
    Service::Systemd.disable(NAME)?;
    files::write(path, None)?;
    Service::Systemd.reload()
}

fn install() -> Result<(), Failure> {
    let path = Path::new(PATH);
    if path.is_symlink() {
        return Ok(());
    }
    files::write(path, Some(&with_this_program(UNIT)))?;
    Service::Systemd.enable(NAME)
}

fn is_of_root(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.uid() == 0)
}

const NAME: &str = "router-hosts-edits";
const PATH: &str = "/etc/systemd/system/router-hosts-edits.service";
const UNIT: &str = include_str!("../../../../../deploy/systemd/router-hosts-edits.service");
