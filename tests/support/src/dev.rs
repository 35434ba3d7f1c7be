//! A cluster that `router-hosts dev` runs.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, ExitStatus, Stdio};

use crate::process::Process;
use crate::wait::LIMIT;

/// A `dev` and its nodes. `dev` runs `cat` on a pipe that this process holds. When the pipe closes, because the test or
/// this process has ended, `dev` stops its nodes and ends.
pub struct Dev {
    /// The process of `dev` itself.
    pub process: Process,
}

impl Dev {
    /// Starts `command`, which is a `dev` without `--run`, and waits until its cluster has a leader. `None` if `dev` ends
    /// before.
    #[track_caller]
    pub fn start(command: &mut Command) -> Option<Self> {
        command.args(["--run", "sh", "-c", "echo ready; exec cat >/dev/null"]);
        let process = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()));
        let mut dev = Self { process };
        // The pipe stays open, so that later writes of `dev` do not fail.
        let mut lines = BufReader::new(dev.process.stdout.as_mut().unwrap()).lines();
        lines.any(|line| line.unwrap() == "ready").then_some(dev)
    }

    /// Lets `dev` stop its nodes, and waits until it ends. `None` if it still runs after [`LIMIT`].
    pub fn stop(&mut self) -> Option<ExitStatus> {
        drop(self.process.stdin.take());
        self.process.end_within(LIMIT)
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        self.stop();
    }
}
