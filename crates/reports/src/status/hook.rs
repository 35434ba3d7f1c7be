//! Hooks of a node.

use proto::cluster as pb;
use serde::Serialize;

/// A command that a node runs after it has written its hosts file, or failed to, or for an alarm. The node does not
/// report the command line.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Hook {
    /// The name in the node's configuration.
    pub name: String,
    /// When the hook runs: after a `success` or a `failure`, or for an `alarm`; else `unknown`.
    pub event: &'static str,
    /// The result of the last run.
    pub result: HookState,
    /// Details of the last run. Before the first one since the start: whether it has succeeded before, or empty.
    pub detail: String,
    /// The revision that the last run was for.
    pub revision: u64,
    /// Duration of the last run.
    pub duration_ms: u64,
    /// Number of earlier writes that the last run was also for.
    pub coalesced: u64,
    /// Number of runs since the node started.
    pub runs: u64,
    /// Number of failed runs since the node started.
    pub failures: u64,
}

/// The result of the last run of a hook.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum HookState {
    /// The hook has not run yet.
    NeverRun,
    /// The command succeeded.
    Succeeded,
    /// The command failed.
    Failed,
    /// The command exceeded its time limit and was killed.
    TimedOut,
    /// The command was stopped together with the node.
    Stopped,
    /// A state that this version does not know.
    Unknown,
}

impl HookState {
    /// Whether the user has to check the hook.
    pub(crate) fn is_bad(self) -> bool {
        matches!(self, Self::Failed | Self::TimedOut)
    }

    /// The state in a table.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::NeverRun => "never run",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::TimedOut => "timed out",
            Self::Stopped => "stopped",
            Self::Unknown => "unknown",
        }
    }
}

impl From<pb::Hook> for Hook {
    fn from(message: pb::Hook) -> Self {
        use pb::hook::{Event, Result};
        Self {
            name: message.name,
            event: match Event::try_from(message.event) {
                Ok(Event::Success) => "success",
                Ok(Event::Failure) => "failure",
                Ok(Event::Alarm) => "alarm",
                Ok(Event::Unspecified) | Err(_) => "unknown",
            },
            result: match Result::try_from(message.result) {
                Ok(Result::NeverRun) => HookState::NeverRun,
                Ok(Result::Succeeded) => HookState::Succeeded,
                Ok(Result::Failed) => HookState::Failed,
                Ok(Result::TimedOut) => HookState::TimedOut,
                Ok(Result::Stopped) => HookState::Stopped,
                Ok(Result::Unspecified) | Err(_) => HookState::Unknown,
            },
            detail: message.detail,
            revision: message.revision,
            duration_ms: message.duration_ms,
            coalesced: message.coalesced,
            runs: message.runs,
            failures: message.failures,
        }
    }
}
