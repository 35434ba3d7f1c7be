//! Covers the files that select the resolver, in the mount namespace of `dev`. The new files exist only in memory.

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use rustix::fs::{Mode, OFlags, open};
use rustix::mount::{
    MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_bind, mount_change, unmount,
};

use super::{RESOLV_CONF, resolv_conf};

/// Sends the lookups of the C library to `server`, and to no other source but `/etc/hosts`.
pub(super) fn replace_resolver(server: IpAddr) -> io::Result<()> {
    // Otherwise the machine would get the following mounts, too.
    mount_change(
        "/",
        MountPropagationFlags::PRIVATE | MountPropagationFlags::REC,
    )?;
    cover(RESOLV_CONF, &resolv_conf(server))?;
    match fs::read(NSSWITCH_CONF) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => {}
        text => cover(
            NSSWITCH_CONF,
            &with_plain_dns(&String::from_utf8_lossy(&text?)),
        )?,
    }
    match Path::new(NSCD).is_dir() {
        true => mount_empty(NSCD),
        false => Ok(()),
    }
}

/// Mounts a file with this text over `path`. If that is a link, the mount covers the link itself: a mount over the target
/// would end when systemd-resolved replaces the target.
fn cover(path: &str, text: &str) -> io::Result<()> {
    let place = open(
        path,
        OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC,
        Mode::empty(),
    )?;
    mount_empty(SCRATCH)?;
    let source = Path::new(SCRATCH).join("router-hosts");
    let mut file = File::create_new(&source)?;
    file.write_all(text.as_bytes())?;
    file.set_permissions(Permissions::from_mode(0o644))?;
    mount_bind(&source, format!("/proc/self/fd/{}", place.as_raw_fd()))?;
    Ok(unmount(SCRATCH, UnmountFlags::DETACH)?)
}

fn mount_empty(directory: &str) -> io::Result<()> {
    Ok(mount(
        "tmpfs",
        directory,
        "tmpfs",
        MountFlags::empty(),
        c"mode=755",
    )?)
}

/// The text of `nsswitch.conf` without sources such as `resolve` and `mdns`, which do not read `resolv.conf`.
fn with_plain_dns(text: &str) -> String {
    let is_hosts = |line: &str| {
        line.split(':')
            .next()
            .is_some_and(|key| key.trim() == "hosts")
    };
    let others = text.lines().filter(|line| !is_hosts(line));
    others
        .chain(["hosts: files dns\n"])
        .collect::<Vec<_>>()
        .join("\n")
}

const NSSWITCH_CONF: &str = "/etc/nsswitch.conf";

/// The directory of the socket of nscd, which would answer from the resolver of the machine.
const NSCD: &str = "/var/run/nscd";

/// Any directory: it is covered only while a file is created.
const SCRATCH: &str = "/dev";
