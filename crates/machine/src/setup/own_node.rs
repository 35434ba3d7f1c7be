//! The node on this machine, as the commands of its client see it.

use client::client_files::ClientFiles;
use client::output::shell_word;
use client::settings::{Settings, usual_directory};
use membership::join::is_administrator;
use membership::setup::LeavingNode;
use node_config::config::Config;
use node_config::image::system_directory;
use node_config::own_address;
use reports::failure::{Exit, Failure, reasons};
use reports::user_command;
use rustix::process::geteuid;
use std::net::SocketAddr;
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
    let system = is_usual.then(|| system_directory().join("node.toml"));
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
    let old = address.ip();
    if !own_address::lacks(old) {
        return None;
    }
    let place = match client::atomic_file::directory(path) {
        dir if dir == system_directory() => String::new(),
        dir => format!(" --dir {}", shell_word(&dir.to_string_lossy())),
    };
    let set_address = user_command::spelled("router-hosts config set address");
    let (new, choice) = match own_address::successor(old) {
        Some(new) => (new.to_string(), ""),
        None => ("IP".to_owned(), " with the right one"),
    };
    Some(format!(
        "this machine does not have {old}, the address of its node: unless that is forwarded to it, run \
         `{set_address} {new}{place}`{choice}"
    ))
}

/// As [`foreign_address`], for the node that belongs to these settings.
pub fn has_moved(settings: &Settings) -> Option<String> {
    let path = config_path(settings)?;
    // `config check` reports a configuration that is not valid.
    foreign_address(&Config::load(&path).ok()?, &path)
}

/// Says so if the node on this machine was removed, or if no node answers and this one has lost its address.
pub fn explain(mut failure: Failure, settings: &Settings) -> Failure {
    let is_unreached = failure.exit == Exit::Unavailable || failure.reason.is_about_tls();
    // A node that was off has not seen its removal. Root on a member would have got a new certificate.
    let is_revoked = |path: &Path| {
        let files = ClientFiles::new(path.parent().unwrap_or(path));
        failure.is_end_of_access()
            && failure.reason == reasons::TLS_OWN_REVOKED.reason()
            && settings.file.as_ref() == Some(&files.config())
            && files.identity().is_some_and(|it| is_administrator(&it))
    };
    let is_former = |path: &PathBuf| {
        LeavingNode::find(path).is_ok_and(|node| node.is_removed || is_revoked(path))
    };
    if is_unreached && let Some(path) = config_path(settings).filter(is_former) {
        failure.message = format!(
            "this node was removed from its cluster: {}",
            failure.message
        );
        // The node has said this when it stopped, but only in its log.
        if let Ok(node) = LeavingNode::find(&path) {
            let saved = node.describe_saved();
            if !saved.is_empty() {
                failure.message += &format!(".{saved}");
            }
        }
        let flags = super::advice::node_flags(&path);
        return failure.hint(format!(
            "run `router-hosts invite` on a machine of the cluster, and `router-hosts join INVITATION{flags}` here"
        ));
    }
    let moved = (failure.exit == Exit::Unavailable).then(|| has_moved(settings));
    match moved.flatten() {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}
