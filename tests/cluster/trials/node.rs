//! One node: a process of `router-hosts serve` in its own network namespace and on its own disk.

use std::env;
use std::ffi::OsString;
use std::fs::{self};
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use rustix::process::{Pid, Signal};
use test_support::Machine;
use test_support::Process;

use crate::namespaces::LIBFAKETIME;
use crate::net::space_file;

/// A node with its data and hosts file on `machine`. Its configuration and log are elsewhere, so that disk faults do
/// not affect them.
pub(crate) struct Node {
    /// The number of its machine, from 1. The first node of a machine has the same id.
    pub(crate) number: usize,
    /// Dropped before the machine, on which it has open files.
    process: Option<Process>,
    pub(crate) machine: Machine,
    dir: PathBuf,
    /// Whether the process has a clock that the test can set.
    clock: bool,
}

impl Node {
    /// A node that does not run yet. `dir` contains its `node.toml`.
    pub(crate) fn new(number: usize, dir: PathBuf, machine: Machine) -> Self {
        Self {
            number,
            machine,
            dir,
            process: None,
            clock: false,
        }
    }

    pub(crate) fn name(&self) -> String {
        format!("n{}", self.number)
    }

    /// Starts a process, and does not wait until it serves.
    #[track_caller]
    pub(crate) fn start(&mut self) {
        assert!(!self.runs(), "{} runs already", self.name());

        let mut command = self.command();
        command.args(["serve", "--config"]);
        command.arg(self.dir.join("node.toml"));
        if self.clock {
            self.set_clock("+0");
            command
                .env("LD_PRELOAD", LIBFAKETIME)
                .env("FAKETIME_TIMESTAMP_FILE", self.clock_path())
                .env("FAKETIME_NO_CACHE", "1")
                .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
                .env("NO_FAKE_STAT", "1");
        }
        self.process = Some(Process::logged(&mut command, self.log_path()));
    }

    /// The program under test, in the network of this node.
    pub(crate) fn command(&self) -> Command {
        // `nsenter` is replaced by the program, so the process id is that of the node. `ip netns exec` would create a
        // mount namespace, which would keep the file systems of all nodes mounted.
        let mut command = Command::new("nsenter");
        command.arg(format!("--net={}", space_file(self.number)));
        let other = env::var_os("ROUTER_HOSTS_THIRD_BINARY").filter(|_| self.number == 3);
        command.arg(other.unwrap_or_else(binary));
        command
            .env_clear()
            .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
            .env("PATH", env::var_os("PATH").unwrap());
        command
    }

    /// Gives the node a clock that the test can set, from the next start on.
    pub(crate) fn give_clock(&mut self) {
        self.clock = true;
    }

    /// Whether the test can set the node's clock.
    pub(crate) fn has_clock(&self) -> bool {
        self.clock
    }

    /// Sets the offset of the node's clock in seconds, for example `+0` or `-86400`.
    pub(crate) fn set_clock(&self, by: &str) {
        // Replaced atomically, as the process may read it at any time.
        let new = self.dir.join("clock.new");
        fs::write(&new, format!("{by}\n")).unwrap();
        fs::rename(new, self.clock_path()).unwrap();
    }

    fn clock_path(&self) -> PathBuf {
        self.dir.join("clock")
    }

    /// Whether the process exists and has not ended.
    pub(crate) fn runs(&mut self) -> bool {
        self.process.as_mut().is_some_and(Process::runs)
    }

    /// The id of the process, which may have ended.
    pub(crate) fn pid(&self) -> Pid {
        self.process.as_ref().expect("it was started").pid()
    }

    /// Sends a signal to the process.
    pub(crate) fn signal(&self, signal: Signal) {
        self.process
            .as_ref()
            .expect("it was started")
            .signal(signal);
    }

    /// Sends SIGKILL and waits for the end. Does nothing if there is no process.
    pub(crate) fn kill(&mut self) {
        self.process = None;
    }

    /// The exit status if the process ends within `limit`.
    pub(crate) fn end_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        let process = self.process.as_mut().expect("it was started");
        process.end_within(limit).inspect(|_| self.process = None)
    }

    /// Its data directory.
    pub(crate) fn data(&self) -> PathBuf {
        self.machine.path("data")
    }

    /// Its hosts file.
    pub(crate) fn hosts(&self) -> PathBuf {
        self.machine.path("hosts")
    }

    /// The log of all processes of the node, from byte `from`.
    pub(crate) fn log(&self, from: usize) -> String {
        let bytes = fs::read(self.log_path()).unwrap_or_default();
        String::from_utf8_lossy(bytes.get(from..).unwrap_or_default()).into_owned()
    }

    /// The length of the log in bytes.
    pub(crate) fn log_length(&self) -> usize {
        fs::read(self.log_path()).map_or(0, |bytes| bytes.len())
    }

    fn log_path(&self) -> PathBuf {
        self.dir.join("log")
    }
}

/// The program under test: that of this build, or the one in `ROUTER_HOSTS_BINARY`, for example with a planted bug.
pub(crate) fn binary() -> OsString {
    env::var_os("ROUTER_HOSTS_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_router-hosts").into())
}
