//! Reports about hooks for statuses and logs: names and results, and the last line of output, but never commands.

use std::fmt;
use std::time::Duration;

use hosts::Revision;

use super::{Event, ExitKind, Hook};

/// The state of one hook of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HookReport {
    /// As configured.
    pub name: String,
    /// When it runs.
    pub event: Event,
    /// The last run; `None` if it has not run since this process started.
    pub last: Option<HookRun>,
    /// Whether it has succeeded in an earlier process of this node, with its present command.
    pub has_succeeded_before: bool,
    /// The number of runs since this process started.
    pub runs: u64,
    /// The number of failed runs.
    pub failures: u64,
}

/// One run of a hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HookRun {
    /// The revision it ran for.
    pub revision: Revision,
    /// How it ended.
    pub result: HookResult,
    /// Whether a process that it started has left its process group and holds its output, as a daemon does. That
    /// process was not killed.
    pub left_behind: bool,
    /// The last line of its output, without control characters. It leaves the node only if the run failed.
    pub last_line: String,
    /// The duration of the run.
    pub took: Duration,
    /// How many earlier writes this run covers, too.
    pub coalesced: u64,
}

/// How a hook ended. `Display` shows the result without the command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HookResult {
    /// It exited with status 0.
    Succeeded,
    /// It exited with another status.
    Exited(i32),
    /// It was killed by a signal that the node did not send.
    Killed(i32),
    /// It exceeded this timeout and was killed with its process group.
    TimedOut(Duration),
    /// It could not be started or watched, for this reason.
    NotRun(String),
    /// It was running when the node stopped, and was killed with its process group.
    Stopped,
}

impl HookReport {
    /// The report of a hook that has not run since this process started.
    pub fn never_run(hook: &Hook) -> Self {
        Self {
            name: hook.name.clone(),
            event: hook.event,
            last: None,
            has_succeeded_before: false,
            runs: 0,
            failures: 0,
        }
    }

    /// Counts `run`, and keeps it as the last run.
    pub fn record(&mut self, run: HookRun) {
        self.runs += 1;
        self.failures += u64::from(run.has_failed());
        self.last = Some(run);
    }

    /// Returns the last run, if it failed.
    pub fn failed(&self) -> Option<&HookRun> {
        self.last.as_ref().filter(|run| run.has_failed())
    }
}

impl HookRun {
    pub(super) fn has_failed(&self) -> bool {
        !matches!(self.result, HookResult::Succeeded | HookResult::Stopped)
    }

    /// Whether its output says that a hook of `dns connect` has found no process of the resolver.
    pub fn finds_no_resolver(&self) -> bool {
        self.last_line.ends_with(super::IS_STOPPED)
    }
}

impl fmt::Display for HookRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.result.fmt(f)?;
        if self.left_behind {
            f.write_str(", and left a process running outside its group")?;
        }
        Ok(())
    }
}

impl fmt::Display for HookResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Succeeded => f.write_str("succeeded"),
            Self::Exited(NOT_FOUND) => {
                write!(f, "exit status {NOT_FOUND}: a command was not found")
            }
            Self::Exited(NOT_EXECUTABLE) => write!(
                f,
                "exit status {NOT_EXECUTABLE}: a command could not be executed"
            ),
            Self::Exited(status) => write!(f, "exit status {status}"),
            Self::Killed(signal) => write!(f, "killed by signal {signal}"),
            Self::TimedOut(limit) => {
                write!(f, "not done within {limit:?} and killed with its group")
            }
            Self::NotRun(cause) => write!(f, "not run: {cause}"),
            Self::Stopped => f.write_str("killed because the node stopped"),
        }
    }
}

impl From<ExitKind> for HookResult {
    fn from(how: ExitKind) -> Self {
        match how {
            ExitKind::Exited(0) => Self::Succeeded,
            ExitKind::Exited(status) => Self::Exited(status),
            ExitKind::Killed(signal) => Self::Killed(signal),
        }
    }
}

/// Exit status of a shell if the command does not exist (POSIX 2.8.2).
const NOT_FOUND: i32 = 127;
/// Exit status of a shell if the command cannot be executed.
const NOT_EXECUTABLE: i32 = 126;
