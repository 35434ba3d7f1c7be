//! A node as a process: start, signals, and exit.
//!
//! The process has its own process group, so that Ctrl-C on the terminal reaches only `dev`. Its standard error goes to
//! its log. Only this module waits for it, so its process id cannot be reused while it is known here. The process is
//! killed when this is dropped, and also when `dev` is killed.

use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use std::{env, io};

use futures::future::pending;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;

use super::faults::flags::{FaultFlags, Flag};
use super::layout::{Layout, Member, was_removed};
use super::log_tail;

/// Environment variable with the directory of fault flags, for a node that `dev --chaos` starts.
pub const FAULT_FLAGS: &str = "ROUTER_HOSTS_DEV_OBSTACLES";

/// Environment variable with the process id of `dev`, for a node that it starts.
pub const DEV_PROCESS: &str = "ROUTER_HOSTS_DEV_PROCESS";

/// Environment variable with the networks of `dev --allow-checks`, separated by spaces.
pub const ALLOWED_CHECKS: &str = "ROUTER_HOSTS_DEV_ALLOWED_CHECKS";

/// A node, up or down.
#[derive(Debug)]
pub(crate) struct Node {
    member: Member,
    dir: PathBuf,
    /// The length of the log at the start of the process, in bytes.
    log_from: u64,
    process_state: ProcessState,
    /// The last process that was killed: its id and exit status.
    killed: Option<(u32, ExitStatus)>,
    flags: Option<FaultFlags>,
    /// The value of [`ALLOWED_CHECKS`].
    pub(super) allowed_checks: String,
}

#[derive(Debug)]
enum ProcessState {
    Up(Box<Process>),
    Down(Down),
}

/// A process that was started and has not been seen to exit.
#[derive(Debug)]
struct Process {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
    /// The node has reported that it serves.
    serves: bool,
    paused: bool,
}

/// Why a node does not run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Down {
    /// Not started yet.
    New,
    /// Stopped by `dev` with SIGTERM.
    Stopped,
    /// Killed by `chaos kill`.
    Killed,
    /// Exited by itself.
    Ended(ExitStatus),
}

/// The state of a node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Running,
    Paused,
    Down(Down),
}

impl State {
    /// The name in reports; scripts rely on it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Down(Down::New) => "new",
            Self::Down(Down::Stopped) => "stopped",
            Self::Down(Down::Killed) => "killed",
            Self::Down(Down::Ended(_)) => "ended",
        }
    }

    /// The predicate of a sentence about the node.
    pub(crate) fn description(self) -> &'static str {
        match self {
            Self::Running => "runs",
            Self::Paused => "is paused",
            Self::Down(Down::New) => "was not started yet",
            Self::Down(Down::Stopped) => "was stopped",
            Self::Down(Down::Killed) => "was killed",
            Self::Down(Down::Ended(_)) => "exited by itself",
        }
    }
}

/// A node could not be started, signalled or stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    #[error("cannot start {name}")]
    Start {
        name: String,
        #[source]
        cause: io::Error,
    },
    /// The node exited before it served.
    #[error("{name} exited before it served ({status}); last lines of {log}:\n{tail}")]
    Early {
        name: String,
        status: ExitStatus,
        log: PathBuf,
        tail: String,
    },
    #[error("{name} did not serve within {} s; last lines of {log}:\n{tail}", SERVE_LIMIT.as_secs())]
    Silent {
        name: String,
        log: PathBuf,
        tail: String,
    },
    #[error("cannot send {signal} to {name}")]
    Signal {
        name: String,
        signal: &'static str,
        #[source]
        cause: io::Error,
    },
    #[error("cannot wait for the exit of {name}")]
    Wait {
        name: String,
        #[source]
        cause: io::Error,
    },
    /// The node did not exit cleanly after SIGTERM.
    #[error("{name} did not stop cleanly ({how}); last lines of {log}:\n{tail}")]
    Unclean {
        name: String,
        how: UncleanEnd,
        log: PathBuf,
        tail: String,
    },
}

/// How a node has ended that did not stop cleanly.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UncleanEnd {
    /// With an exit code other than 0, or by a signal.
    #[error("{0}")]
    Ended(ExitStatus),
    /// It did not end in time.
    #[error("killed after {} s", STOP_LIMIT.as_secs())]
    Killed,
}

impl UncleanEnd {
    /// Whether the node has exited by itself, and not by a signal.
    pub(crate) fn has_exit_code(&self) -> bool {
        matches!(self, Self::Ended(status) if status.code().is_some())
    }
}

impl Node {
    /// The node `member` of `layout`, not started yet.
    pub(crate) fn new(layout: &Layout, member: &Member) -> Self {
        Self {
            member: member.clone(),
            dir: layout.node(member),
            log_from: 0,
            process_state: ProcessState::Down(Down::New),
            killed: None,
            flags: None,
            allowed_checks: String::new(),
        }
    }

    /// Adds the directory with fault flags, for all processes of the node.
    pub(crate) fn with_flags(self, flags: FaultFlags) -> Self {
        Self {
            flags: Some(flags),
            ..self
        }
    }

    pub(crate) fn flags(&self) -> Option<&FaultFlags> {
        self.flags.as_ref()
    }

    /// Whether `chaos disk-full` made a write fail. The node exits soon, or has exited.
    pub(crate) fn hit_full_disk(&self) -> bool {
        let effects = self.flags().and_then(|flags| flags.effects(Flag::DiskFull));
        effects.is_some_and(|refused| refused > 0)
    }

    /// Whether the cluster has removed the node. It exits soon, or has exited.
    pub(crate) fn was_removed(&self) -> bool {
        was_removed(&self.dir)
    }

    /// The exit status, if the node exited by itself.
    pub(crate) fn ended_by_itself(&self) -> Option<ExitStatus> {
        match self.state() {
            State::Down(Down::Ended(status)) => Some(status),
            _ => None,
        }
    }

    /// The last process that was killed: its id and exit status.
    pub(crate) fn killed(&self) -> Option<(u32, ExitStatus)> {
        self.killed
    }

    /// Whether the system reports the process as stopped. SIGSTOP takes effect shortly after it was sent.
    pub(crate) fn is_stopped(&self) -> bool {
        let id = self.process().and_then(|id| i32::try_from(id).ok());
        let Some(id) = id.and_then(Pid::from_raw) else {
            return false;
        };
        // With `NOWAIT` the status remains for the owner of the child.
        let options = WaitIdOptions::STOPPED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        matches!(waitid(WaitId::Pid(id), options), Ok(Some(status)) if status.stopped())
    }

    pub(crate) fn member(&self) -> &Member {
        &self.member
    }

    /// The log of all processes of this node.
    pub(crate) fn log(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// The last log lines of the last process.
    pub(crate) fn log_end(&self) -> String {
        log_tail::tail(&self.log(), self.log_from)
    }

    pub(crate) fn state(&self) -> State {
        match &self.process_state {
            ProcessState::Up(process) if process.paused => State::Paused,
            ProcessState::Up(_) => State::Running,
            ProcessState::Down(down) => State::Down(*down),
        }
    }

    /// The process id, while the node is up.
    pub(crate) fn process(&self) -> Option<u32> {
        match &self.process_state {
            ProcessState::Up(process) => process.child.id(),
            ProcessState::Down(_) => None,
        }
    }

    /// Starts the process unless the node is up.
    pub(crate) fn start(&mut self, program: &Path) -> Result<(), NodeError> {
        if let ProcessState::Up(_) = self.process_state {
            return Ok(());
        }
        let process = self.spawn(program).map_err(|cause| NodeError::Start {
            name: self.member.name.clone(),
            cause,
        })?;
        self.process_state = ProcessState::Up(Box::new(process));
        Ok(())
    }

    fn spawn(&mut self, program: &Path) -> io::Result<Process> {
        let log = File::options()
            .append(true)
            .create(true)
            .mode(0o600)
            .open(self.log())?;
        self.log_from = log_tail::length(&log)?;
        let mut command = Command::new(program);
        match &self.flags {
            Some(flags) => command.env(FAULT_FLAGS, flags.dir()),
            // This `dev` may itself run below another `dev --chaos`.
            None => command.env_remove(FAULT_FLAGS),
        };
        // The same settings as in the systemd unit.
        for (name, value) in MALLOC_SETTINGS {
            if env::var_os(name).is_none() {
                command.env(name, value);
            }
        }
        let mut child = command
            .env(DEV_PROCESS, std::process::id().to_string())
            .env(ALLOWED_CHECKS, &self.allowed_checks)
            .arg("serve")
            .arg("--config")
            .arg(self.dir.join("config.toml"))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log)
            .process_group(0)
            .kill_on_drop(true)
            .spawn()?;
        // For debuggers and scripts.
        let id = child.id().unwrap_or_default();
        fs::write(self.dir.join("pid"), format!("{id}\n"))?;
        let stdout = child.stdout.take().expect("standard output is a pipe");
        Ok(Process {
            child,
            lines: BufReader::new(stdout).lines(),
            serves: false,
            paused: false,
        })
    }

    /// Waits for the line in which the node reports that it serves.
    pub(crate) async fn wait_until_serving(&mut self) -> Result<(), NodeError> {
        match timeout(SERVE_LIMIT, self.serves()).await {
            Ok(outcome) => outcome,
            Err(_) => Err(NodeError::Silent {
                name: self.member.name.clone(),
                log: self.log(),
                tail: self.log_end(),
            }),
        }
    }

    async fn serves(&mut self) -> Result<(), NodeError> {
        if let ProcessState::Up(process) = &mut self.process_state
            // At the end of the output, or after a read error, the process is about to exit.
            && let Ok(Some(_)) = process.lines.next_line().await
        {
            process.serves = true;
            return Ok(());
        }
        let status = self.ended().await;
        Err(NodeError::Early {
            name: self.member.name.clone(),
            status,
            log: self.log(),
            tail: self.log_end(),
        })
    }

    /// Waits until the process exits by itself.
    pub(crate) async fn ended(&mut self) -> ExitStatus {
        let status = match &mut self.process_state {
            ProcessState::Up(process) => process.child.wait().await,
            ProcessState::Down(Down::Ended(status)) => return *status,
            ProcessState::Down(_) => return pending().await,
        };
        match status {
            Ok(status) => {
                self.process_state = ProcessState::Down(Down::Ended(status));
                status
            }
            // Unreachable: waiting fails only if another task has collected the exit status.
            Err(_) => pending().await,
        }
    }

    /// Kills the process (SIGKILL) and waits until it has exited.
    pub(crate) async fn kill(&mut self) -> Result<(), NodeError> {
        let ProcessState::Up(process) = &mut self.process_state else {
            return Ok(());
        };
        let id = process.child.id().unwrap_or_default();
        let ended = async {
            process.child.start_kill()?;
            process.child.wait().await
        };
        let status = ended.await.map_err(|cause| NodeError::Wait {
            name: self.member.name.clone(),
            cause,
        })?;
        self.killed = Some((id, status));
        self.process_state = ProcessState::Down(Down::Killed);
        Ok(())
    }

    /// Stops the process with SIGTERM and waits until it has exited; kills it after [`STOP_LIMIT`].
    pub(crate) async fn stop(&mut self) -> Result<(), NodeError> {
        let ProcessState::Up(process) = &mut self.process_state else {
            return Ok(());
        };
        if let Ok(Some(status)) = process.child.try_wait() {
            self.process_state = ProcessState::Down(Down::Ended(status));
            return Ok(());
        }
        let paused = process.paused;
        self.signal(Signal::TERM, "SIGTERM")?;
        if paused {
            // A stopped process cannot handle SIGTERM.
            self.signal(Signal::CONT, "SIGCONT")?;
        }
        let ProcessState::Up(process) = &mut self.process_state else {
            return Ok(());
        };
        let how = match timeout(STOP_LIMIT, process.child.wait()).await {
            Ok(Ok(status)) if status.success() => None,
            // The node did not handle signals yet, so it had nothing to shut down.
            Ok(Ok(status)) if !process.serves && status.signal() == Some(SIGTERM) => None,
            Ok(Ok(status)) => Some(UncleanEnd::Ended(status)),
            Ok(Err(cause)) => {
                return Err(NodeError::Wait {
                    name: self.member.name.clone(),
                    cause,
                });
            }
            Err(_) => {
                self.kill().await?;
                Some(UncleanEnd::Killed)
            }
        };
        self.process_state = ProcessState::Down(Down::Stopped);
        match how {
            None => Ok(()),
            Some(how) => Err(NodeError::Unclean {
                name: self.member.name.clone(),
                how,
                log: self.log(),
                tail: self.log_end(),
            }),
        }
    }

    /// Stops the process (SIGSTOP) until [`Node::resume`].
    pub(crate) fn pause(&mut self) -> Result<(), NodeError> {
        self.signal(Signal::STOP, "SIGSTOP")?;
        self.set_paused(true);
        Ok(())
    }

    pub(crate) fn resume(&mut self) -> Result<(), NodeError> {
        self.signal(Signal::CONT, "SIGCONT")?;
        self.set_paused(false);
        Ok(())
    }

    fn set_paused(&mut self, paused: bool) {
        if let ProcessState::Up(process) = &mut self.process_state {
            process.paused = paused;
        }
    }

    /// Sends a signal to the process, if the node is up. The process id is valid, because only this type waits for the
    /// process.
    fn signal(&self, signal: Signal, name: &'static str) -> Result<(), NodeError> {
        let id = self.process().and_then(|id| i32::try_from(id).ok());
        let Some(id) = id.and_then(Pid::from_raw) else {
            return Ok(());
        };
        kill_process(id, signal).map_err(|cause| NodeError::Signal {
            name: self.member.name.clone(),
            signal: name,
            cause: cause.into(),
        })
    }
}

/// Settings of mallopt(3) that make glibc return freed memory: few arenas, because few threads allocate much; large
/// blocks are mapped, and unmapped when freed; the free end of an arena is trimmed.
const MALLOC_SETTINGS: [(&str, &str); 3] = [
    ("MALLOC_ARENA_MAX", "2"),
    ("MALLOC_MMAP_THRESHOLD_", "262144"),
    ("MALLOC_TRIM_THRESHOLD_", "1048576"),
];

const SIGTERM: i32 = Signal::TERM.as_raw();

/// Until a node serves: it may have to read a long log first.
const SERVE_LIMIT: Duration = Duration::from_secs(60);

/// Longer than the limits of a node's own shutdown, 45 s in total.
const STOP_LIMIT: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use super::MALLOC_SETTINGS;

    #[test]
    fn malloc_settings_match_the_systemd_unit() {
        let unit = include_str!("../../../../deploy/systemd/router-hosts.service");
        let ours: Vec<String> = MALLOC_SETTINGS
            .map(|(name, value)| format!("{name}={value}"))
            .into();
        assert!(unit.contains(&format!("\nEnvironment={}\n", ours.join(" "))));
    }
}
