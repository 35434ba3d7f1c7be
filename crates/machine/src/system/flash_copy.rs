//! Installs and calls the script that keeps the hosts and records of a node in the flash of OpenWrt (ADR 59).

use super::own_node::config_path;
use super::service::install;
use super::{is_openwrt, run};
use node_config::config::Config;
use reports::failure::Failure;
use std::fs;
use std::path::Path;

/// The hosts file of a node on OpenWrt. dnsmasq reads all files in its directory.
pub(crate) const HOSTS: &str = "/tmp/hosts/router-hosts";

/// Starts the copy for the node with the configuration at `path`, if that is the node of an OpenWrt system.
///
/// # Errors
/// The script cannot be written, or fails.
pub fn start(path: &Path, config: &Config) -> Result<(), Failure> {
    if !is_openwrt() || path != config_path() {
        return Ok(());
    }
    if config.is_witness || config.hosts_path != Path::new(HOSTS) {
        return remove();
    }

    // An ordinary start writes nothing to the flash.
    if !fs::read_to_string(SCRIPT).is_ok_and(|present| present == TEXT) {
        install(Path::new(SCRIPT), TEXT, 0o755)?;
    }
    if !Path::new(BOOT_LINK).exists() {
        call("enable")?;
    }
    call("start")
}

/// Updates the copy now. A failure is only logged, because the script tries again.
pub(crate) fn save() {
    if let Err(Failure { message, .. }) = call("save") {
        tracing::warn!("the hosts in flash are outdated: {message}");
    }
}

/// Lets the script answer the records after a boot. That opens a port, which an upgrade alone must not do.
pub(crate) fn allow_standby() -> Result<(), Failure> {
    call("allow_standby")
}

/// Deletes the copy and the script.
pub(crate) fn remove() -> Result<(), Failure> {
    call("remove")
}

/// The command that creates a cluster with the names from a restored backup of OpenWrt; `None` without such names.
pub(crate) fn restore_command(config: &Config) -> Option<String> {
    if config.data_dir != Path::new(DATA) {
        return None;
    }
    if Path::new(BACKUP).exists() {
        return Some(format!("router-hosts init --restore {BACKUP}"));
    }
    Path::new(SAVED_HOSTS).exists().then(|| {
        format!("mv {DATA} {DATA}.old && router-hosts init && router-hosts import {SAVED_HOSTS}")
    })
}

fn call(verb: &str) -> Result<(), Failure> {
    if !Path::new(SCRIPT).exists() {
        return Ok(());
    }
    run(&[SCRIPT, verb])
}

const TEXT: &str = include_str!("../../../../deploy/openwrt/router-hosts-names.init");
const SCRIPT: &str = "/etc/init.d/router-hosts-names";
const BOOT_LINK: &str = "/etc/rc.d/S18router-hosts-names";
const DATA: &str = "/etc/router-hosts/data";
const SAVED_HOSTS: &str = "/etc/router-hosts/names/hosts";

/// deploy/openwrt/sysupgrade.sh writes it.
const BACKUP: &str = "/etc/router-hosts/names/cluster.backup";
