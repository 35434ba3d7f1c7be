//! The node on this machine, as the commands of its client see it.

use client::settings::{SYSTEM_DIRECTORY, Settings, usual_directory};
use node::config::Config;
use node::setup::LeavingNode;
use reports::failure::{Exit, Failure};
use rustix::process::geteuid;
use std::io::ErrorKind;
use std::net::{SocketAddr, UdpSocket};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The configuration of this user's node: node.toml beside the client's configuration, else in the directory of the
/// system. The second does not count if the user has named another client.
pub fn config_path(settings: &Settings) -> Option<PathBuf> {
    let file = settings.file.as_deref();
    let usual = usual_directory(&|name| env::var(name).ok());
    let is_usual = file.is_none_or(|file| file.parent() == usual.as_deref());
    let beside = file.map(|file| file.with_file_name("node.toml"));
    let system = is_usual.then(|| Path::new(SYSTEM_DIRECTORY).join("node.toml"));
    let user = geteuid();
    beside.into_iter().chain(system).find(|path| {
        fs::metadata(path).is_ok_and(|found| user.is_root() || found.uid() == user.as_raw())
    })
}

/// A warning if the node has an IP address that is not one of this machine. That can be right: behind a forwarded port,
/// as in a container. Only for nodes from `cluster init` and `cluster join`.
pub fn foreign_address(config: &Config, path: &Path) -> Option<String> {
    config.stage?;
    let address: SocketAddr = config.peer_address().parse().ok()?;
    // The service may not list the interfaces.
    let refusal = UdpSocket::bind((address.ip(), 0)).err()?;
    (refusal.kind() == ErrorKind::AddrNotAvailable).then(|| {
        format!(
            "this machine does not have {}, the address of its node: unless that is forwarded to it, write the right one as \
             `advertise = \"ADDRESS:{}\"` into the table [node] of {}, and restart the node",
            address.ip(),
            address.port(),
            path.display()
        )
    })
}

/// As [`foreign_address`], for the node that belongs to these settings.
pub fn has_moved(settings: &Settings) -> Option<String> {
    let path = config_path(settings)?;
    // `config check` reports a configuration that is not valid.
    foreign_address(&Config::load(&path).ok()?, &path)
}

/// Says so if the node on this machine was removed, or if no node answers and this one has lost its address.
pub fn explain(mut failure: Failure, settings: &Settings) -> Failure {
    let is_removed = || {
        LeavingNode::find(&config_path(settings)?)
            .ok()
            .map(|node| node.is_removed)
    };
    if (failure.exit == Exit::Unavailable || failure.reason.starts_with("TLS_"))
        && is_removed() == Some(true)
    {
        failure.message = format!(
            "this node was removed from its cluster: {}",
            failure.message
        );
        return failure.hint(
            "run `router-hosts cluster invite` on a node, and here the `router-hosts cluster join` that it prints",
        );
    }
    let moved = (failure.exit == Exit::Unavailable).then(|| has_moved(settings));
    match moved.flatten() {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}
