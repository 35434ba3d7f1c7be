//! `dev --system-dns`: makes the DNS proxy the resolver of unchanged programs.
//!
//! Before any thread or node starts, `dev` moves into namespaces of its own ([`namespaces`]), and checks that a lookup
//! arrives at the address of the proxy ([`check`]). The nodes and the command inherit the namespaces.

#[cfg(target_os = "linux")]
mod caller;
#[cfg(target_os = "linux")]
mod check;
#[cfg(target_os = "linux")]
mod loopback;
#[cfg(target_os = "linux")]
mod mounts;
#[cfg(target_os = "linux")]
mod namespaces;

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use std::{env, fs};

#[cfg(not(target_os = "linux"))]
use client::output::Output;
use tokio::process::Command;
use tokio::time::sleep;

#[cfg(target_os = "linux")]
pub(crate) use namespaces::enter;
use reports::failure::{Failure, reasons};

/// This process is in namespaces in which [`RESOLV_CONF`] names `address`.
#[derive(Debug)]
pub(crate) struct SystemDns {
    /// Where the proxy has to listen.
    pub(crate) address: SocketAddr,
    /// Whether the command has only a loopback of its own.
    pub(super) is_isolated: bool,
    /// Under `sudo`, the variables that describe the calling user.
    variables: Vec<(&'static str, String)>,
}

/// Fails: only Linux has namespaces.
#[cfg(not(target_os = "linux"))]
pub(crate) fn enter(_: Option<IpAddr>, _: &Output) -> Result<SystemDns, Failure> {
    Err(Failure::of(reasons::SYSTEM_DNS, "--system-dns needs Linux"))
}

impl SystemDns {
    /// Gives the command the environment of its user.
    pub(super) fn prepare(&self, command: &mut Command) {
        command.envs(self.variables.iter().cloned());
    }

    /// Fails if lookups no longer go to the proxy. Linux removes a mount when another namespace replaces the file below.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if fs::read(RESOLV_CONF).is_ok_and(|text| text == resolv_conf(self.address.ip()).as_bytes())
        {
            return Ok(());
        }
        let message = format!(
            "{RESOLV_CONF} was replaced during the run, and no longer names the test cluster"
        );
        let hint =
            format!("run the test again; to prevent this, make {RESOLV_CONF} a symbolic link");
        Err(Failure::of(reasons::SYSTEM_DNS, message).hint(hint))
    }

    /// Waits until [`Self::check`] fails.
    pub(super) async fn lost(&self) -> Failure {
        loop {
            sleep(INTERVAL).await;
            if let Err(failure) = self.check() {
                return failure;
            }
        }
    }
}

/// Without options: the program must meet the timeouts that it has in production.
fn resolv_conf(server: IpAddr) -> String {
    format!("nameserver {server}\n")
}

/// A warning if `dns` can be the resolver of the system, and the environment names an HTTP proxy. The value can contain a
/// password, and is left out.
pub(super) fn proxy_warning(dns: SocketAddr) -> Option<String> {
    let names = ["http_proxy", "https_proxy", "all_proxy"].into_iter();
    let names = names.flat_map(|name| [name.to_owned(), name.to_uppercase()]);
    let is_set = |name: &String| env::var_os(name).is_some_and(|value| !value.is_empty());
    let names = names.filter(is_set).collect::<Vec<_>>().join(" ");
    (dns.port() == PORT && !names.is_empty()).then(|| {
        format!("dev: warning: a program that uses an HTTP proxy leaves its lookups to the proxy, and meets no fault: unset {names}")
    })
}

/// The inherited variables with which glibc repeats a query more often, if `dns` can be the resolver of the system. With
/// them, a fault can end within one lookup, and a program without a retry passes.
pub(super) fn resolver_variables(dns: Option<SocketAddr>) -> impl Iterator<Item = &'static str> {
    let is_resolver = dns.is_some_and(|dns| dns.port() == PORT);
    let names = ["RES_OPTIONS", "LOCALDOMAIN"].into_iter();
    names.filter(move |name| is_resolver && env::var_os(name).is_some())
}

const RESOLV_CONF: &str = "/etc/resolv.conf";

/// The only port that the resolver of a C library asks.
const PORT: u16 = 53;

/// Between two looks at [`RESOLV_CONF`].
const INTERVAL: Duration = Duration::from_millis(100);
