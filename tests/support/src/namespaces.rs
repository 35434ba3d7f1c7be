//! Runs a test again in Linux namespaces of its own. Its mounts end with them, however the test ends.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, thread};

use crate::needs;
use crate::process::succeeds;

/// Runs the calling test again in its own mount namespace, and there `body` with a directory for
/// [machines](crate::Machine). Needs root and loop devices.
pub fn in_mount_namespace(body: impl FnOnce(&Path)) {
    if let Some(dir) = inside() {
        dies_with_parent();
        return body(&dir);
    }
    needs::namespaces(&["--mount"]);
    needs::programs(&["losetup", "mkfs.ext4"]);
    needs::met(succeeds(&["losetup", "--find"]), "a loop device");
    let dir = tempfile::tempdir().unwrap();
    let mut unshare = Command::new("unshare");
    unshare.args(["--mount", "--propagation", "private"]);
    run_again(unshare, dir.path()).unwrap();
}

/// Runs the calling test again as the last arguments of `unshare`. There, [`inside`] returns `dir`.
///
/// # Errors
/// The test has failed, or the calling thread is not that of a test.
pub fn run_again(mut unshare: Command, dir: &Path) -> Result<(), String> {
    // The harness names the thread after the test.
    let thread = thread::current();
    let test = thread.name().unwrap_or_default();
    let status = unshare
        .arg(env::current_exe().unwrap())
        .args(["--exact", test, "--nocapture"])
        .env(DIR, dir)
        // The second test harness reports on stdout; the output of the test is on stderr.
        .stdout(Stdio::null())
        .status()
        .unwrap();
    match status.success() {
        true if dir.join(STARTED).exists() => Ok(()),
        true => Err(format!("there is no test {test}")),
        false => Err(format!("{test}: {status}")),
    }
}

/// The directory for the files of the test, if this process is its second run.
pub fn inside() -> Option<PathBuf> {
    let dir = PathBuf::from(env::var_os(DIR)?);
    fs::write(dir.join(STARTED), "").unwrap();
    Some(dir)
}

/// Kills this process when its parent ends, so that a killed test leaves no process.
pub fn dies_with_parent() {
    let signal = rustix::process::Signal::KILL;
    rustix::process::set_parent_process_death_signal(Some(signal)).unwrap();
}

/// The variable with the directory; set only in the namespaces.
const DIR: &str = "ROUTER_HOSTS_TEST_ROOM";
/// A file that shows that the second run has found its test.
const STARTED: &str = "started";
