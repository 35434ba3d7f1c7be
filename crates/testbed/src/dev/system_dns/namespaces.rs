//! Moves `dev` into its namespaces, in the first way that is permitted.
//!
//! Root needs only a mount namespace, and keeps the network of the machine. Another user needs a user namespace to mount,
//! and a network namespace to open port 53. That user keeps the same id, so no program that `dev` starts gets a capability.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::{fs, io};

use identity::clock::{Clock as _, SystemClock};
use rustix::process::{DumpableBehavior, getegid, geteuid, set_dumpable_behavior};
use rustix::thread::{CapabilitySet, CapabilitySets, UnshareFlags, set_capabilities};

use super::caller::Caller;
use super::{PORT, RESOLV_CONF, SystemDns, check, loopback, mounts};
use crate::dev::failure::io_failure;
use client::output::Output;
use reports::failure::{Failure, reasons};

/// Enters the namespaces, and prints which. The process must have only one thread.
///
/// # Errors
/// Namespaces are forbidden, `upstream` cannot be reached from them, or lookups bypass the proxy.
pub(crate) fn enter(upstream: Option<IpAddr>, output: &Output) -> Result<SystemDns, Failure> {
    if fs::symlink_metadata(RESOLV_CONF).is_err() {
        let message = format!("--system-dns needs a file {RESOLV_CONF} to mount over");
        return Err(Failure::of(reasons::SYSTEM_DNS, message).hint("create an empty one"));
    }
    let caller = Caller::of_sudo()?;
    // Within a user namespace, the id can be another one.
    let is_root = geteuid().is_root();
    let forbidden = |step| move |cause| not_permitted(step, is_root, &cause);
    let may_mount = is_root && unshare(UnshareFlags::NEWNS).is_ok();
    if !may_mount {
        let became = caller.as_ref().map_or(Ok(()), Caller::assume);
        became
            .and_then(|()| enter_user_namespace())
            .map_err(forbidden("create a user namespace"))?;
    }
    let on_machine = may_mount.then(free_address).and_then(Result::ok);
    let address = match on_machine {
        Some(address) => address,
        None => own_network().map_err(forbidden("create a network namespace"))?,
    };
    // The C library also takes a file that it cannot read for an empty one.
    let machine_settings = fs::read(RESOLV_CONF).unwrap_or_default();
    mounts::replace_resolver(address.ip()).map_err(forbidden("mount its own resolver files"))?;
    let became = caller
        .as_ref()
        .filter(|_| may_mount)
        .map_or(Ok(()), Caller::assume);
    became
        .and_then(|()| drop_capabilities())
        .map_err(forbidden("give up the rights of root"))?;

    let remedy = match may_mount {
        true => "stop the server that has port 53 on all addresses",
        false => "run `dev` with sudo",
    };
    if let Some(upstream) = upstream.filter(|ip| on_machine.is_none() && !ip.is_loopback()) {
        let message =
            format!("--dns-upstream {upstream} cannot be reached from a network namespace");
        return Err(Failure::of(reasons::SYSTEM_DNS, message).hint(remedy));
    }
    check::lookup_arrives(address)?;
    output.note(&match on_machine {
        Some(_) => {
            "dev: system DNS in a mount namespace; the command has the network of this machine"
                .to_owned()
        }
        None => format!(
            "dev: system DNS in a network namespace; the command has only a loopback of its own. \
             To reach the services of this machine, {remedy}"
        ),
    });
    for line in String::from_utf8_lossy(&machine_settings).lines() {
        let variable = match line.split([' ', '\t']).next() {
            Some("search" | "domain") => "LOCALDOMAIN",
            Some("options") => "RES_OPTIONS",
            _ => continue,
        };
        output.note_names(&format!(
            "dev: the command runs without `{line}` of {RESOLV_CONF}; to use it with glibc, set {variable} within the command"
        ));
    }
    if let Some(Caller { name, .. }) = &caller {
        output.note(&format!("dev: running as {name}, who called sudo"));
    }
    let variables = caller.map(Caller::variables).unwrap_or_default();
    Ok(SystemDns {
        address,
        is_isolated: on_machine.is_none(),
        variables,
    })
}

/// The failure of a step that needs rights. AppArmor permits the user namespace, and forbids a later step.
fn not_permitted(step: &str, is_root: bool, cause: &io::Error) -> Failure {
    let hint = match is_root {
        true => IN_CONTAINER.to_owned(),
        false => format!(
            "run `dev` with sudo: Ubuntu 24.04 and later forbid user namespaces by default; {IN_CONTAINER}"
        ),
    };
    let what = format!("--system-dns cannot {step}");
    io_failure(reasons::SYSTEM_DNS, &what, cause).hint(hint)
}

#[expect(
    deprecated,
    reason = "the replacement is `unsafe`; its condition holds, because no caller unshares file descriptors"
)]
fn unshare(flags: UnshareFlags) -> io::Result<()> {
    Ok(rustix::thread::unshare(flags)?)
}

fn enter_user_namespace() -> io::Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    // After a change of the user, the files in /proc/self belong to root.
    set_dumpable_behavior(DumpableBehavior::Dumpable)?;
    unshare(UnshareFlags::NEWUSER | UnshareFlags::NEWNS)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))
}

fn own_network() -> io::Result<SocketAddr> {
    unshare(UnshareFlags::NEWNET)?;
    loopback::set_up()?;
    free_address()
}

/// An address in 127.53.0.0/16 whose port 53 is free. It is random, so that two runs do not choose the same one.
fn free_address() -> io::Result<SocketAddr> {
    let attempt = || {
        let [high, low, ..] = SystemClock.seed().to_le_bytes();
        let address = SocketAddr::from((Ipv4Addr::new(127, 53, high, low.clamp(1, 254)), PORT));
        UdpSocket::bind(address)?;
        TcpListener::bind(address).map(|_| address)
    };
    attempt().or_else(|_| attempt()).or_else(|_| attempt())
}

/// Leaves a user other than root only the right to open port 53, which its programs do not inherit.
fn drop_capabilities() -> io::Result<()> {
    if geteuid().is_root() {
        return Ok(());
    }
    let sets = CapabilitySets {
        effective: CapabilitySet::NET_BIND_SERVICE,
        permitted: CapabilitySet::NET_BIND_SERVICE,
        inheritable: CapabilitySet::empty(),
    };
    Ok(set_capabilities(None, sets)?)
}

const IN_CONTAINER: &str = "in a container without CAP_SYS_ADMIN, use --dns 127.0.0.1:53 instead, and write \
                            `nameserver 127.0.0.1` to the container's /etc/resolv.conf";
