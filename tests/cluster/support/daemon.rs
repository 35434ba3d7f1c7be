//! A server of another project, which runs in the foreground.

use std::io::{Write as _, stderr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use super::resolver::{REQUIRED, program};

/// Dropping it ends the process.
pub(crate) struct Daemon {
    child: Child,
    log: PathBuf,
}

impl Daemon {
    /// Whether the program is installed. If not, prints `not run`, or fails if [`REQUIRED`] is set.
    #[track_caller]
    pub(crate) fn can_run(name: &str) -> bool {
        if program(name).is_file() {
            return true;
        }
        assert!(
            env::var_os(REQUIRED).is_none_or(|required| required != "1"),
            "{REQUIRED} is set, and {name} is missing"
        );
        // `eprintln` would be captured by the test harness if the test passes.
        let mut console = stderr();
        writeln!(console, "not run: needs {name}").unwrap();
        false
    }

    /// Starts it, with its output in a file in `dir`.
    #[track_caller]
    pub(crate) fn start(name: &str, args: &[&str], dir: &Path) -> Self {
        let log = dir.join(format!("{name}.log"));
        let file = fs::File::create(&log).unwrap();
        let mut command = Command::new(program(name));
        command.args(args).stdin(Stdio::null());
        command.stdout(file.try_clone().unwrap()).stderr(file);
        let child = command.spawn().unwrap();
        Self { child, log }
    }

    /// Its output so far. It must still run.
    #[track_caller]
    pub(crate) fn log(&mut self) -> String {
        let log = fs::read_to_string(&self.log).unwrap();
        assert_eq!(self.child.try_wait().unwrap(), None, "{log}");
        log
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}
