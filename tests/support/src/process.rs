//! Child processes that end with their test, and commands that must succeed.

use std::fmt::Display;
use std::fs::{self, File};
use std::io::Read as _;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

/// A child process, which gets SIGKILL when this is dropped.
pub struct Process(Child);

impl Process {
    /// Starts a command.
    #[track_caller]
    pub fn spawn(command: &mut Command) -> Self {
        match command.spawn() {
            Ok(child) => Self(child),
            Err(error) => panic!("{command:?}: {error}"),
        }
    }

    /// Starts a server, such as a node, and appends its error output to the file `log`.
    #[track_caller]
    pub fn logged(command: &mut Command, log: impl AsRef<Path>) -> Self {
        let log = File::options().append(true).create(true).open(log).unwrap();
        Self::spawn(
            command
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(log),
        )
    }

    /// The id of the process, which may have ended.
    pub fn pid(&self) -> Pid {
        Pid::from_child(self)
    }

    /// Sends a signal.
    #[track_caller]
    pub fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal).unwrap();
    }

    /// Whether the process has not ended.
    pub fn runs(&mut self) -> bool {
        self.try_wait().unwrap().is_none()
    }

    /// The exit status, if the process ends within `limit`.
    pub fn end_within(&mut self, limit: Duration) -> Option<ExitStatus> {
        let end = Instant::now() + limit;
        while self.runs() && Instant::now() <= end {
            thread::sleep(Duration::from_millis(5));
        }
        self.try_wait().unwrap()
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have ended already.
        self.kill().ok();
        self.wait().ok();
    }
}

/// Runs a command, which must end within `limit`, and returns its output.
#[track_caller]
pub fn output_within(command: &mut Command, limit: Duration) -> Output {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = Process::spawn(command.stdin(Stdio::null()));
    let (mut out, mut err) = (child.stdout.take().unwrap(), child.stderr.take().unwrap());
    // Read both pipes in threads: a full pipe would block the child.
    let stdout = thread::spawn(move || {
        let mut bytes = Vec::new();
        out.read_to_end(&mut bytes).map(|_| bytes).unwrap()
    });
    let stderr = thread::spawn(move || {
        let mut bytes = Vec::new();
        err.read_to_end(&mut bytes).map(|_| bytes).unwrap()
    });
    let Some(status) = child.end_within(limit) else {
        panic!("a process did not end within {} s", limit.as_secs())
    };
    Output {
        status,
        stdout: stdout.join().unwrap(),
        stderr: stderr.join().unwrap(),
    }
}

/// Runs a command, which must succeed, and returns its output.
#[track_caller]
pub fn run(words: &[&str]) -> String {
    let output = Command::new(words[0]).args(&words[1..]).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "{words:?}: {}: {stderr}",
        output.status
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Whether a command can be started and succeeds.
pub fn succeeds(command: &[&str]) -> bool {
    let status = Command::new(command[0])
        .args(&command[1..])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    status.is_ok_and(|status| status.success())
}

/// The arguments of a process, separated by spaces; `None` if it has ended, also while its parent has not waited for it.
pub fn command_line(id: impl Display) -> Option<String> {
    let line = if cfg!(target_os = "linux") {
        // Unlike the arguments, the state is also there while a process replaces its program.
        let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        let arguments = fs::read(format!("/proc/{id}/cmdline")).ok()?;
        let state = stat.rsplit(") ").next()?.chars().next()?;
        format!(
            "{state} {}",
            String::from_utf8_lossy(&arguments).replace('\0', " ")
        )
    } else {
        let mut ps = Command::new("ps");
        let listed = ps.args(["-wwo", "state=,command=", "-p", &id.to_string()]);
        String::from_utf8(listed.output().unwrap().stdout).unwrap()
    };
    let (state, arguments) = line.trim_start().split_once(' ')?;
    (!state.starts_with(['Z', 'X'])).then(|| arguments.trim().to_owned())
}

/// The memory of a process in bytes, by its key in `/proc/ID/status`. Other systems than Linux give the resident memory.
#[track_caller]
pub fn memory(id: impl Display, key: &str) -> u64 {
    let text = if cfg!(target_os = "linux") {
        let status = fs::read_to_string(format!("/proc/{id}/status")).unwrap();
        status.split_once(&format!("{key}:")).unwrap().1.to_owned()
    } else {
        run(&["ps", "-o", "rss=", "-p", &id.to_string()])
    };
    let kib: u64 = text.split_whitespace().next().unwrap().parse().unwrap();
    kib << 10
}

/// Copies a directory with all attributes.
#[track_caller]
pub fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.unwrap().success(), "cannot copy {from:?}");
}
