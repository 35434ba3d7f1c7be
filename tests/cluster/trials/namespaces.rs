//! Linux namespaces for a test: its own mounts, networks and processes.
//!
//! The test runs again as process 1 of new namespaces. When it ends, even by a panic or a signal, the kernel kills all
//! its processes and removes its mounts, networks and taps. Only its directory and its control groups are outside of
//! the namespaces, and may be left over. Both have the process id in their names, and the next test removes those whose
//! process has ended.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use parking_lot::Mutex;
use test_support::namespaces::{inside, run_again};
use test_support::process::{run, succeeds};

/// Prefix of directories and control groups outside of the namespaces.
const PREFIX: &str = "router-hosts-trials-";

/// The environment of a test in its namespaces.
pub(crate) struct Namespaces {
    /// A directory on a real file system.
    pub(crate) dir: PathBuf,
}

/// Runs the calling test again in new namespaces, and there calls `body`.
pub(crate) fn in_namespaces(body: impl FnOnce(&Namespaces)) {
    if let Some(dir) = inside() {
        let namespaces = Namespaces { dir };
        // `ip netns` keeps its names here; this mount ends with the namespace.
        fs::create_dir_all(NETWORKS).unwrap();
        run(&["mount", "-t", "tmpfs", "tmpfs", NETWORKS]);
        // libfaketime names its files here by process id, and process ids repeat in the namespace.
        run(&["mount", "-t", "tmpfs", "tmpfs", "/dev/shm"]);
        run(&["ip", "link", "set", "lo", "up"]);
        return body(&namespaces);
    }
    if let Some(missing) = missing() {
        panic!("the test needs {missing}");
    }
    // One test at a time: each needs the whole machine.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock();
    clear_leftovers();
    let dir = tempfile::Builder::new()
        .prefix(&format!("{PREFIX}{}-", std::process::id()))
        .tempdir()
        .unwrap();
    let mut unshare = Command::new("setpriv");
    unshare
        .args(["--pdeathsig", "KILL", "unshare"])
        .args(["--mount", "--propagation", "private", "--net"])
        .args(["--pid", "--fork", "--kill-child", "--mount-proc"]);
    let result = run_again(unshare, dir.path());
    clear_groups(&group_name(dir.path()));
    result.unwrap();
}

impl Namespaces {
    /// Creates a control group (version 1) of this test under `controller`.
    pub(crate) fn group(&self, controller: &str, name: &str) -> PathBuf {
        let group = Path::new(GROUPS)
            .join(controller)
            .join(group_name(&self.dir))
            .join(name);
        fs::create_dir_all(&group).unwrap();
        group
    }
}

const NETWORKS: &str = "/run/netns";
const GROUPS: &str = "/sys/fs/cgroup";
/// Needed for faults of resources.
const CONTROLLER: &str = "memory, cpu and blkio of control groups, version 1";

/// The first missing requirement.
fn missing() -> Option<&'static str> {
    if !rustix::process::geteuid().is_root() {
        return Some("root");
    }
    let unshare = [
        "unshare",
        "--mount",
        "--net",
        "--pid",
        "--fork",
        "--mount-proc",
        "true",
    ];
    let needs: [(&[&str], &str); 13] = [
        (&unshare, "namespaces"),
        (&["test", "-c", "/dev/net/tun"], "/dev/net/tun"),
        (&["losetup", "--find"], "loop devices"),
        (&["mkfs.ext4", "-V"], "mkfs.ext4"),
        (&["ss", "-V"], "ss (iproute2)"),
        (&["nft", "--version"], "nft (nftables)"),
        (&["dnsmasq", "--version"], "dnsmasq"),
        (&["setpriv", "--version"], "setpriv"),
        (&["nsenter", "--version"], "nsenter"),
        (&["test", "-e", LIBFAKETIME], "libfaketime"),
        // Version 2 has other file names.
        (&["test", "-d", "/sys/fs/cgroup/memory"], CONTROLLER),
        (&["test", "-d", "/sys/fs/cgroup/cpu"], CONTROLLER),
        (&["test", "-d", "/sys/fs/cgroup/blkio"], CONTROLLER),
    ];
    let failing = needs.iter().find(|(command, _)| !succeeds(command));
    failing.map(|(_, name)| *name)
}

/// Gives a process a false time of day. The path is that of Debian.
pub(crate) const LIBFAKETIME: &str = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";

fn group_name(dir: &Path) -> String {
    dir.file_name().unwrap().to_string_lossy().into_owned()
}

/// Removes directories and control groups of killed tests.
fn clear_leftovers() {
    for entry in fs::read_dir(env::temp_dir()).unwrap().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let Some(rest) = name.strip_prefix(PREFIX) else {
            continue;
        };
        let process = rest.split('-').next().unwrap_or_default();
        if Path::new("/proc").join(process).exists() {
            continue;
        }
        clear_groups(&name);
        if let Err(error) = fs::remove_dir_all(entry.path()) {
            eprintln!("cannot remove {}: {error}", entry.path().display());
        }
    }
}

/// Removes the control groups with this name; they have no processes.
fn clear_groups(name: &str) {
    let Ok(controllers) = fs::read_dir(GROUPS) else {
        return;
    };
    for controller in controllers.flatten() {
        let group = controller.path().join(name);
        let Ok(inner) = fs::read_dir(&group) else {
            continue;
        };
        let dirs = inner.flatten().filter(|entry| entry.path().is_dir());
        for dir in dirs.map(|entry| entry.path()).chain([group]) {
            if let Err(error) = fs::remove_dir(&dir) {
                eprintln!("cannot remove {}: {error}", dir.display());
            }
        }
    }
}
