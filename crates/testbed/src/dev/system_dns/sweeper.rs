//! A process that outlives `dev`, also after SIGKILL, and kills all that is left in the mount namespace.
//!
//! Such a process would keep the mounts, with a resolver that no longer answers. The sweeper is a shell script and not a
//! hidden command, which could be run in the namespace of the machine.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::SystemDns;
use crate::dev::failure::io_failure;
use reports::failure::{Failure, reasons};

/// Sweeps when this is dropped, or when `dev` is killed.
pub(crate) struct Sweeper(Child);

impl SystemDns {
    /// Starts the sweeper. After SIGKILL, it also removes the directory `temporary`.
    pub(crate) fn sweeper(&self, temporary: Option<&Path>) -> Result<Sweeper, Failure> {
        let shell = Command::new("/bin/sh")
            .args(["-c", SCRIPT, "router-hosts-sweeper"])
            .args(temporary)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // Signals for the group of `dev` must not end it.
            .process_group(0)
            .spawn();
        shell
            .map(Sweeper)
            .map_err(|cause| io_failure(reasons::SYSTEM_DNS, "cannot run /bin/sh", &cause))
    }
}

impl Drop for Sweeper {
    fn drop(&mut self) {
        // Both fail only if something has killed the sweeper.
        if let Some(mut input) = self.0.stdin.take() {
            writeln!(input, "{}", std::process::id()).ok();
        }
        self.0.wait().ok();
    }
}

/// Reads the id of a `dev` that ends by itself, or nothing. Repeats, because a process can fork meanwhile. A /proc of
/// another PID namespace would have the wrong ids.
const SCRIPT: &str = r#"
trap '' HUP INT TERM
read -r dev
rounds=0 found=1
while [ "$found" ] && [ $((rounds += 1)) -le 100 ] && [ /proc/self -ef /proc/$$ ]; do
    found=
    for process in /proc/[0-9]*; do
        case ${process#/proc/} in $$ | "$dev") continue ;; esac
        [ "$process/ns/mnt" -ef /proc/$$/ns/mnt ] && kill -9 "${process#/proc/}" && found=1
    done
done
[ "$dev" ] || [ $# = 0 ] || rm -rf -- "$1"
"#;
