//! The operating system: which one it is, its files, ports, service manager and programs, and the node among them.

pub(crate) mod apt;
pub(crate) mod files;
pub mod flash_copy;
pub(crate) mod hand_over;
pub mod image_backups;
pub(crate) mod node_change;
pub mod node_client;
pub(crate) mod node_user;
pub mod own_cluster;
pub(crate) mod own_node;
pub(crate) mod ports;
pub mod procd;
pub(crate) mod readers;
pub mod resolver_lock;
pub(crate) mod service;
pub mod supervisor;
pub(crate) mod vote_folders;

pub use own_node::load;
pub(crate) use own_node::load_without_data;
pub use service::Service;
pub use service::last_error::{node_error, with_node_error};

use reports::failure::{Failure, reasons};
use std::path::Path;
use std::process::Command;
use std::{fs, io};

/// Whether this machine has the paths, packages and `uci` of OpenWrt.
pub(crate) fn is_openwrt() -> bool {
    Path::new("/etc/openwrt_release").exists()
}

/// Whether procd is installed. [`is_openwrt`] does not imply it: a container may have only a part of OpenWrt.
pub(crate) fn has_procd() -> bool {
    Path::new("/sbin/procd").exists()
}

/// Fails on other systems than Linux. `what` is the subject of the message.
pub fn require_linux(what: &str) -> Result<(), Failure> {
    let usable = cfg!(target_os = "linux").then_some(());
    usable.ok_or_else(|| Failure::usage(format!("{what} needs Linux")))
}

/// Fails with `refusal` unless the user is root. In the image, the user of the container owns all files of the node.
pub(crate) fn require_root(refusal: &str) -> Result<(), Failure> {
    let is_root = rustix::process::geteuid().is_root() || node_config::image::is_image();
    is_root.then_some(()).ok_or_else(|| Failure::usage(refusal))
}

/// The path of a program in /usr/sbin, or else its name. Without a login shell, root has no `sbin` in its `PATH`.
pub(crate) fn in_sbin(path: &'static str) -> &'static str {
    match Path::new(path).exists() {
        true => path,
        false => path.trim_start_matches("/usr/sbin/"),
    }
}

/// Removes a file, and returns whether it existed.
pub(crate) fn remove_file(path: impl AsRef<Path>) -> io::Result<bool> {
    match fs::remove_file(path) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(false),
        removed => removed.map(|()| true),
    }
}

/// Runs a program with its arguments. A failure has the output of the program.
pub(crate) fn run(words: &[&str]) -> Result<(), Failure> {
    let Some((program, arguments)) = words.split_first() else {
        return Ok(());
    };
    let ended = Command::new(program).args(arguments).output();
    let why = match ended {
        Ok(ended) if ended.status.success() => return Ok(()),
        Ok(ended) => {
            // Pi-hole prints its reason on standard output.
            let printed = [ended.stderr, ended.stdout].concat();
            let printed = String::from_utf8_lossy(&printed).trim().to_owned();
            match printed.is_empty() {
                true => ended.status.to_string(),
                false => printed,
            }
        }
        Err(cause) => cause.to_string(),
    };
    let command = words.join(" ");
    Err(Failure::of(
        reasons::SERVICE,
        format!("`{command}` failed: {why}"),
    ))
}
