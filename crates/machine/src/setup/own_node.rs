//! The node on this machine, as the commands of its client see it.

use client::command::settings;
use client::flags::Global;
use client::output::Output;
use client::settings::{SYSTEM_DIRECTORY, Settings, usual_directory};
use node::config::Config;
use node::setup::LeavingNode;
use reports::failure::{Exit, Failure};
use reports::harmless;
use reports::status::Status;
use rustix::process::geteuid;
use std::io::ErrorKind;
use std::net::{SocketAddr, UdpSocket};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The configuration of this user's node: beside that of the client, else that of the system, unless the user has named
/// another client.
pub(in crate::commands) fn config_path(settings: &Settings) -> Option<PathBuf> {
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
pub(in crate::commands) fn foreign_address(config: &Config, path: &Path) -> Option<String> {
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
fn has_moved(settings: &Settings) -> Option<String> {
    let path = config_path(settings)?;
    // `config check` reports a configuration that is not valid.
    foreign_address(&Config::load(&path).ok()?, &path)
}

/// Warns if a node does not answer, and the one on this machine has lost its address.
pub(in crate::commands) fn explain_status(status: &Status, global: &Global, output: &Output) {
    if status.nodes.iter().any(|node| !node.reachable)
        && let Some(warning) = settings(global).ok().as_ref().and_then(has_moved)
    {
        output.note(&harmless(&format!("warning: {warning}")));
    }
}

/// Says so if the node on this machine was removed, or if no node answers and this one has lost its address.
pub(in crate::commands) fn explain(mut failure: Failure, settings: &Settings) -> Failure {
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
