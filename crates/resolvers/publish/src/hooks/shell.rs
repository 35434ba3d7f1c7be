//! Runs hook commands: an interface, and its implementation with `/bin/sh -c`.
//!
//! Each command runs in its own process group. It is over when the shell has ended. The rest of the group is killed
//! then, before the shell is reaped: until that, the group's id cannot be reused. One pipe takes all output; it is read
//! continuously, and only the end is kept. A process that leaves the group survives and is not waited for.

use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::{fmt, io};

use futures::future::BoxFuture;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

use super::delivering::Delivering;
use super::{Action, Facts, Hook};
use crate::container::Delivery;
use crate::limits;

/// Starts commands.
pub trait Shell: fmt::Debug + Send + Sync + 'static {
    /// Starts `command` with `facts` added to its environment, without input, and with captured output. Does not wait
    /// for its end.
    fn start(&self, command: &str, facts: &Facts) -> io::Result<Box<dyn Running>>;

    /// Starts what `hook` does.
    fn start_hook(&self, hook: &Hook, facts: &Facts) -> io::Result<Box<dyn Running>> {
        match &hook.command {
            Action::Line(line) => self.start(line, facts),
            Action::Deliver(delivery) => Ok(Delivering::start(Delivery::clone(delivery))),
        }
    }
}

/// A started command. If dropped, it is killed with its process group.
pub trait Running: fmt::Debug + Send {
    /// Waits until the command ends, and reads its output. If the future is dropped, the next call continues without
    /// losing output.
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>>;
    /// Kills the command and its process group, if it runs.
    fn kill(&mut self);
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ended {
    /// Its exit status or signal.
    pub how: ExitKind,
    /// The end of its output, on one line.
    pub output: String,
    /// The last line of its output that is not blank, at most `limits::HOOK_LINE_CHARS_MAX` characters.
    pub last_line: String,
    /// Whether a process outside its group still holds its output.
    pub left_behind: bool,
}

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExitKind {
    /// It exited with this status.
    Exited(i32),
    /// It was killed by this signal.
    Killed(i32),
}

/// The shell of this machine. Needs a tokio runtime with I/O.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealShell;

/// The path of the shell on POSIX systems and OpenWrt.
const SHELL: &str = "/bin/sh";

impl Shell for RealShell {
    fn start(&self, command: &str, facts: &Facts) -> io::Result<Box<dyn Running>> {
        let (reader, writer) = io::pipe()?;
        let output = Output::new(reader)?;
        // Registered before the child starts, so that no exit is missed.
        let children = signal(SignalKind::child())?;
        let child = Command::new(SHELL)
            .args(["-c", command])
            .envs(facts.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .process_group(0)
            .spawn()?;
        Ok(Box::new(Process {
            group: Pid::from_child(&child),
            child,
            children,
            output,
            reaped: None,
        }))
    }
}

#[derive(Debug)]
struct Process {
    child: Child,
    /// The process group. Its id is that of the child.
    group: Pid,
    /// Notifies that the state of some child of this process has changed.
    children: tokio::signal::unix::Signal,
    output: Output,
    reaped: Option<ExitStatus>,
}

impl Running for Process {
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>> {
        Box::pin(async {
            while !self.is_over()? {
                tokio::select! {
                    Some(()) = self.children.recv() => {}
                    () = self.output.take(), if self.output.is_open() => {}
                    else => return Err(io::Error::other("the system no longer reports ended processes")),
                }
            }
            let status = self.reap()?;
            let rest = timeout(limits::HOOK_OUTPUT_TIME, self.output.take_all()).await;
            Ok(Ended {
                how: how(status)?,
                output: self.output.line(),
                last_line: self.output.last_line(),
                left_behind: rest.is_err(),
            })
        })
    }

    fn kill(&mut self) {
        if self.reaped.is_none() {
            // The child was not reaped, so the group's id is valid. Processes of other users survive.
            kill_process_group(self.group, Signal::KILL).ok();
        }
    }
}

impl Process {
    /// Whether the shell has ended. Does not reap it: the ids of the process and its group stay reserved.
    fn is_over(&self) -> io::Result<bool> {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
        Ok(self.reaped.is_some() || waitid(WaitId::Pid(self.group), options)?.is_some())
    }

    /// Kills the rest of the group and reaps the shell.
    fn reap(&mut self) -> io::Result<ExitStatus> {
        self.kill();
        let status = self.child.wait()?;
        self.reaped = Some(status);
        Ok(status)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        // If it is not dead yet, it stays a zombie until this process ends.
        self.child.try_wait().ok();
    }
}

fn how(status: ExitStatus) -> io::Result<ExitKind> {
    match (status.code(), status.signal()) {
        (Some(code), _) => Ok(ExitKind::Exited(code)),
        (None, Some(signal)) => Ok(ExitKind::Killed(signal)),
        (None, None) => Err(io::Error::other("it neither exited nor was killed")),
    }
}

/// The output of a command. All of it is read, and the end is kept.
#[derive(Debug)]
struct Output {
    pipe: Option<pipe::Receiver>,
    buffer: Box<[u8]>,
    kept: Vec<u8>,
    bytes: u64,
}

/// The default capacity of a pipe in Linux.
const BUFFER_BYTES: usize = 64 * 1024;

impl Output {
    fn new(reader: io::PipeReader) -> io::Result<Self> {
        Ok(Self {
            pipe: Some(pipe::Receiver::from_owned_fd(reader.into())?),
            buffer: vec![0; BUFFER_BYTES].into(),
            kept: Vec::new(),
            bytes: 0,
        })
    }

    fn is_open(&self) -> bool {
        self.pipe.is_some()
    }

    /// Reads available output, or waits for some. Output beyond [`limits::HOOK_OUTPUT_FREE_BYTES`] is read with pauses,
    /// so that a flood does not use up the processor of a router.
    async fn take(&mut self) {
        let Some(pipe) = &mut self.pipe else { return };
        if self.bytes > limits::HOOK_OUTPUT_FREE_BYTES {
            sleep(limits::HOOK_OUTPUT_PAUSE).await;
        }
        match pipe.read(&mut self.buffer).await {
            Ok(0) | Err(_) => self.pipe = None,
            Ok(count) => {
                self.bytes += count as u64;
                self.kept
                    .extend_from_slice(self.buffer.get(..count).unwrap_or_default());
                let past = self
                    .kept
                    .len()
                    .saturating_sub(limits::HOOK_OUTPUT_BYTES_MAX);
                self.kept.drain(..past);
            }
        }
    }

    async fn take_all(&mut self) {
        while self.is_open() {
            self.take().await;
        }
    }

    /// The kept output as one line without control characters, safe for terminals and log readers.
    fn line(&self) -> String {
        let text = printable(&String::from_utf8_lossy(&self.kept));
        match self.bytes > self.kept.len() as u64 {
            true => format!("[{} bytes, the last:] {text}", self.bytes),
            false => text,
        }
    }

    /// The last line that is not blank, without control characters and shortened.
    fn last_line(&self) -> String {
        let text = String::from_utf8_lossy(&self.kept);
        let last = text
            .split(['\n', '\r'])
            .rfind(|line| !line.trim().is_empty());
        let last = printable(last.unwrap_or_default());
        last.chars().take(limits::HOOK_LINE_CHARS_MAX).collect()
    }
}

/// The trimmed text with blanks instead of control characters.
pub fn printable(text: &str) -> String {
    let plain = |c: char| if c.is_control() { ' ' } else { c };
    text.trim().chars().map(plain).collect()
}
