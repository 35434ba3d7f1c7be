//! The command of `--run`, and the processes that it starts.
//!
//! The command has its own process group, and the rest of the group is killed when the command has ended: a CI job must
//! not leave processes behind. After a signal, the rest has time to end by itself, because `chaos run` heals its faults
//! then. If standard input is a terminal, the command stays in the group of `dev` instead, so that it can read from the
//! terminal and receives Ctrl-C; on Linux, the sweeper ends the processes that are outside of the group.

use std::io::{self, IsTerminal as _};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, kill_process, kill_process_group, test_kill_process_group,
    waitid,
};
use tokio::process::{Child, Command};
use tokio::signal::unix::{self, SignalKind, signal};
use tokio::time::sleep;

use super::signals::StopSignal;

/// The running command. If dropped, it is killed with its process group.
#[derive(Debug)]
pub(crate) struct Script {
    child: Child,
    id: Pid,
    /// The command's own process group, until it has ended.
    group: Option<Pid>,
    /// A signal was forwarded.
    is_signalled: bool,
    /// Notifies that the state of some child of this process has changed.
    children: unix::Signal,
}

impl Script {
    pub(crate) fn start(command: &mut Command) -> io::Result<Self> {
        Self::spawn(command, !io::stdin().is_terminal())
    }

    /// Starts a command without input, which has its own group also at a terminal.
    pub(crate) fn start_in_group(command: &mut Command) -> io::Result<Self> {
        Self::spawn(command.stdin(Stdio::null()), true)
    }

    fn spawn(command: &mut Command, has_group: bool) -> io::Result<Self> {
        if has_group {
            command.process_group(0);
        }
        // Registered before the child starts, so that no exit is missed.
        let children = signal(SignalKind::child())?;
        let child = command.kill_on_drop(true).spawn()?;
        let id = child.id().and_then(|id| i32::try_from(id).ok());
        let id = id.and_then(Pid::from_raw);
        let id = id.ok_or_else(|| io::Error::other("the command has no process id"))?;
        Ok(Self {
            child,
            id,
            group: has_group.then_some(id),
            is_signalled: false,
            children,
        })
    }

    /// Waits until the command and its group have ended. Cancel-safe.
    pub(crate) async fn ended(&mut self) -> io::Result<ExitStatus> {
        // With `NOWAIT` the ids of the process and its group stay reserved.
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT | WaitIdOptions::NOHANG;
        while self.child.id().is_some() && waitid(WaitId::Pid(self.id), options)?.is_none() {
            if self.children.recv().await.is_none() {
                let message = "the system no longer reports ended processes";
                return Err(io::Error::other(message));
            }
        }
        if !self.is_signalled {
            self.kill_group();
        }
        let status = self.child.wait().await?;
        // The id of the group stays reserved while the group has a process.
        while self
            .group
            .is_some_and(|group| test_kill_process_group(group).is_ok())
        {
            sleep(INTERVAL).await;
        }
        self.group = None;
        Ok(status)
    }

    /// Forwards a signal to the command and its group. Returns false for a Ctrl-C that the terminal has sent to the
    /// command as well, which decides whether to end.
    pub(crate) fn pass_on(&mut self, signal: StopSignal) -> bool {
        if signal.is_from_terminal() {
            return false;
        }
        self.is_signalled = true;
        let sent = match self.group {
            Some(group) => kill_process_group(group, signal.signal()),
            None if self.child.id().is_some() => kill_process(self.id, signal.signal()),
            None => Ok(()),
        };
        // The command may have exited, which its owner notices.
        sent.ok();
        true
    }

    fn kill_group(&mut self) {
        if let Some(group) = self.group.take() {
            // Processes of other users survive.
            kill_process_group(group, Signal::KILL).ok();
        }
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        self.kill_group();
    }
}

/// Between two checks whether the group has ended.
const INTERVAL: Duration = Duration::from_millis(50);
