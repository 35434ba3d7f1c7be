//! Adapts a node to procd of OpenWrt, which logs each line on standard error as an error, and restarts a service whatever
//! its exit status is.

use node_config::logging::Streams;
use std::env;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// The variable with the name of the service. Its script sets it (deploy/openwrt).
const SERVICE: &str = "ROUTER_HOSTS_PROCD_SERVICE";

/// Where this process writes its log.
pub fn log_streams() -> Streams {
    match env::var_os(SERVICE) {
        Some(_) => Streams::ByLevel,
        None => Streams::StandardError,
    }
}

/// Keeps this process and its children from gaining privileges, if procd has started it. procd applies its own `no_new_privs`
/// only in a jail.
pub fn forbid_new_privileges() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if env::var_os(SERVICE).is_some() {
        rustix::thread::set_no_new_privs(true)?;
    }
    Ok(())
}

/// Replaces this process with one that only waits for the next stop or start of the service. Does nothing if procd has not
/// started this process.
///
/// procd would restart an ended node every 5 s, and lets only root delete a service.
pub fn end_service() -> io::Result<()> {
    if env::var_os(SERVICE).is_none() {
        return Ok(());
    }
    Err(Command::new("sleep").arg(i32::MAX.to_string()).exec())
}
