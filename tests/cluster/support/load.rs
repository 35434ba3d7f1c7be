//! `bench` as a load generator: faster than single commands, with a file of acknowledged writes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

#[cfg(feature = "failpoints")]
use rustix::process::Signal;
use test_support::Process;

use super::cluster::Cluster;
use super::process::binary;
use super::wait_for;

/// A process of `bench` that adds hosts until this is dropped.
pub(crate) struct Load {
    #[cfg_attr(
        not(feature = "failpoints"),
        expect(dead_code, reason = "only dropped")
    )]
    process: Process,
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
            process: Process::spawn(&mut command),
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
        self.process.signal(Signal::STOP);
    }

    pub(crate) fn resume(&self) {
        self.process.signal(Signal::CONT);
    }
}
