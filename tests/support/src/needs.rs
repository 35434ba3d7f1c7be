//! What a test needs of its machine. A test that lacks something fails, and names what to install.

use std::env;
use std::path::PathBuf;

use crate::process::succeeds;

/// Fails unless these programs are installed.
#[track_caller]
pub fn programs(names: &[&str]) {
    for name in names {
        path_of(name);
    }
}

/// The path of a program, which must be installed. Servers are in directories that only root has in `PATH`.
#[track_caller]
pub fn path_of(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    let mut paths = places.map(|place| place.join(name));
    let found = paths.find(|path| path.is_file());
    met(found.is_some(), &with_package(name));
    found.unwrap()
}

/// Fails unless this user is root, and `unshare` works with these options.
#[track_caller]
pub fn namespaces(options: &[&str]) {
    met(rustix::process::geteuid().is_root(), "root");
    programs(&["unshare", "ip"]);
    let command = [&["unshare"], options, &["true"]].concat();
    met(succeeds(&command), "permission to create namespaces");
}

/// Fails unless this Python can import `modules`, which are separated by commas.
#[track_caller]
pub fn python(program: &str, modules: &str) {
    programs(&[program]);
    for module in modules.split(", ") {
        let is_there = succeeds(&[program, "-c", &format!("import {module}")]);
        met(
            is_there,
            &format!("{program} with {}", with_package(module)),
        );
    }
}

/// Fails unless `is_met`, and says that the test needs `what`.
#[track_caller]
pub fn met(is_met: bool, what: &str) {
    assert!(is_met, "the test needs {what}");
}

/// A program or a module of Python, and where to get it.
pub fn with_package(name: &str) -> String {
    let package = match name.rsplit('/').next().unwrap_or(name) {
        "dnsmasq-newest" => {
            return format!("{name} in PATH: `tests/setup/newest-dnsmasq.sh DIRECTORY` builds it");
        }
        "dockerd" => {
            return format!(
                "{name} in PATH: `tests/setup/container-engine.sh DIRECTORY` unpacks it"
            );
        }
        "grpc" | "grpc_tools" => return format!("{name}: `pip install grpcio-tools`"),
        "pytest" | "dns.resolver" => {
            return format!("{name}: `pip install -r examples/pytest/requirements.txt`");
        }
        "go" | "java" | "javac" | "node" => {
            return format!("{name}: CONTRIBUTING.md names the version");
        }
        "busybox" => "busybox-static",
        "cc" => "gcc",
        "dbclient" | "dropbear" | "dropbearkey" => "dropbear-bin",
        "dhcpd" => "isc-dhcp-server",
        "dig" | "nsupdate" => "bind9-dnsutils",
        "dnsmasq" => "dnsmasq-base",
        "groff" => "groff-base",
        "http.server" => "python3",
        "ip" => "iproute2",
        "kea-dhcp4" | "kea-lfc" => "kea-dhcp4-server",
        "knotd" => "knot",
        "losetup" => "mount",
        "mkfs.ext4" => "e2fsprogs",
        "musl-gcc" => "musl-tools",
        "nft" => "nftables",
        "nginx" => "nginx-light",
        "pgrep" => "procps",
        "promtool" => "prometheus",
        "ssh" => "openssh-client",
        "systemd-nspawn" => "systemd-container",
        "unshare" => "util-linux",
        same => same,
    };
    format!("{name}: on Debian, `apt install {package}`")
}
