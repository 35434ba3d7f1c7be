//! `bench` as a load generator: faster than single commands, with a file of acknowledged writes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

#[cfg(feature = "failpoints")]
use rustix::process::Pid;
#[cfg(feature = "failpoints")]
use rustix::process::Signal;
#[cfg(feature = "failpoints")]
use rustix::process::kill_process;

use super::cluster::Cluster;
use super::process::binary;
use super::wait_for::wait_for;

/// A process of `bench` that adds hosts until this is dropped.
pub(crate) struct Load {
    process: Child,
    acked: PathBuf,
}

impl Load {
    /// Starts eight writers that add hosts with this name prefix. Each acknowledged write appends a line to `acked`.
    #[track_caller]
    pub(crate) fn start(cluster: &Cluster, acked: &Path, prefix: &str) -> Self {
        let further = ["--writers", "8", "--readers", "0"];
        Self::with(cluster, acked, prefix, &further)
    }

    /// The same with these arguments in place of eight writers.
    #[track_caller]
    pub(crate) fn with(cluster: &Cluster, acked: &Path, prefix: &str, args: &[&str]) -> Self {
        let mut command = binary(["--quiet", "--config"]);
        command
            .arg(cluster.dir().join("client.toml"))
            .arg("bench")
            .args(args)
            // Longer than any test; dropping this value kills the process.
            .args(["--for", "30m", "--prefix", prefix, "--acked"])
            .arg(acked)
            .stdin(Stdio::null())
            .stdout(Stdio::null());
        Self {
            process: command.spawn().unwrap(),
            acked: acked.to_owned(),
        }
    }

    /// Waits until `count` more writes are acknowledged.
    #[track_caller]
    pub(crate) fn until_more(&self, count: usize) {
        // The file may not exist yet.
        let acknowledged = || {
            let lines = fs::read_to_string(&self.acked).unwrap_or_default();
            lines.lines().count()
        };
        let goal = acknowledged() + count;
        wait_for(&format!("{goal} writes are acknowledged"), || {
            let found = acknowledged();
            (found >= goal).then_some(()).ok_or(found.to_string())
        });
    }
}

#[cfg(feature = "failpoints")]
impl Load {
    /// Stops the process until [`Load::resume`].
    pub(crate) fn pause(&self) {
        self.signal(Signal::STOP);
    }

    pub(crate) fn resume(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).unwrap();
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        // It may have ended before, if its cluster is gone.
        self.process.kill().ok();
        self.process.wait().ok();
    }
}
