//! A server of another project, which runs in the foreground.

use std::fs;
use std::process::{Command, Stdio};

use tempfile::NamedTempFile;

use crate::needs::path_of;
use crate::process::Process;

/// A running server. Dropping it ends the process.
pub struct Daemon {
    /// The process of the server.
    pub process: Process,
    log: NamedTempFile,
}

impl Daemon {
    /// Starts the program `name`.
    #[track_caller]
    pub fn start(name: &str, args: &[&str]) -> Self {
        let log = NamedTempFile::new().unwrap();
        let output = || log.as_file().try_clone().unwrap();
        let mut command = Command::new(path_of(name));
        command.args(args).stdin(Stdio::null());
        let process = Process::spawn(command.stdout(output()).stderr(output()));
        Self { process, log }
    }

    /// The output so far. The server must still run.
    #[track_caller]
    pub fn log(&mut self) -> String {
        let log = self.output();
        assert!(self.process.runs(), "{log}");
        log
    }

    pub(crate) fn output(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }
}
