//! The faults of the daily backup, and of the destinations of alarms.

use crate::remedy::command;
use crate::{AlarmKind, Code, Description, Machine, Remedy, Reporter};
use hosts::shell::Task;
use hosts::{Actor, Timestamp};

/// A fault of a setting.
#[derive(Clone, Debug, PartialEq)]
pub enum SettingFault {
    /// The schedule of backups of the cluster has ended.
    BackupMissing {
        end: BackupEnd,
        /// The machine that can repair the schedule. Only its user knows where a client runs.
        machine: Option<Machine>,
        /// The node that makes the backups, if it does not answer.
        silent: Option<String>,
    },
    /// The node that is the subject lacks the directory for its backups. A backup that fails is a fault of its own.
    BackupDirectoryMissing { path: String },
    /// The last attempt of every node to send to the destination that is the subject has failed.
    DestinationFails { error: String },
}

/// A schedule of backups that counts as ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupEnd {
    /// The caller that runs the schedule.
    pub by: Actor,
    /// The directory of the backups.
    pub directory: String,
    /// Why the schedule counts as ended.
    pub why: BackupFailure,
}

/// Why a schedule of backups counts as ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupFailure {
    /// The node with this name was removed.
    NodeRemoved(String),
    /// The caller has lost its access.
    Revoked,
    /// The last run has failed with this error.
    Failed(String),
    /// No backup has the changes since this time.
    Late(Timestamp),
}

impl SettingFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        match self {
            Self::BackupMissing {
                end,
                machine,
                silent,
            } => {
                let (goal, note) = if matches!(end.why, BackupFailure::NodeRemoved(_)) {
                    (
                        "schedule a new daily backup",
                        "this starts a new daily backup, which any machine can make; first mount or create the directory there",
                    )
                } else {
                    (
                        "repair the daily backup",
                        "first check that the directory exists and is writable",
                    )
                };
                let remedy = match machine {
                    Some(machine) => machine
                        .run(
                            Task::RunAsRoot(&["backup", "schedule", &end.directory]),
                            goal,
                        )
                        .noting(note),
                    None => Remedy::ByHand(end.advice()),
                };
                let ends = "The daily backup works again, or was turned off.".to_owned();
                Code::BackupMissing
                    .degrades(end.fact(), remedy)
                    .adding(format!(": {}", end.advice()))
                    .announces((AlarmKind::BackupMissing, "", Reporter::Leader), ends)
                    .capitalized()
                    .following(AlarmKind::NodeSilent, silent.as_deref())
            }
            Self::BackupDirectoryMissing { path } => {
                let fact = format!("{subject} lacks {path}, the directory for its backups");
                Code::BackupDirectoryMissing
                    .remarks(fact, Remedy::by_hand("mount or create it"))
                    .advised(": ")
            }
            Self::DestinationFails { error } => {
                let remedy =
                    Remedy::anywhere(&["alarm", "test", subject]).noting("correct that first");
                Code::DestinationFails
                    .degrades(format!("no node can send to {subject} ({error})"), remedy)
                    .advised(": correct that, then ")
            }
        }
    }
}

impl BackupEnd {
    /// Why the schedule counts as ended, and the command that repairs it.
    pub fn sentence(&self) -> String {
        format!("{}: {}", self.fact(), self.advice())
    }

    /// Whether the caller that runs the schedule has lost its access.
    pub const fn is_revoked(&self) -> bool {
        matches!(
            self.why,
            BackupFailure::NodeRemoved(_) | BackupFailure::Revoked
        )
    }

    fn fact(&self) -> String {
        let place = match self.by.root_of() {
            Some(node) => format!("on {node}"),
            None => format!("of {}", self.by),
        };
        let failure = match &self.why {
            BackupFailure::NodeRemoved(node) => format!("has ended, because {node} was removed"),
            BackupFailure::Revoked => {
                "has ended, because its certificate or token was revoked".to_owned()
            }
            BackupFailure::Failed(error) => format!("has failed ({error})"),
            BackupFailure::Late(since) => {
                format!("has not saved the changes since {}", since.short())
            }
        };
        format!("the daily backup {place} {failure}")
    }

    fn advice(&self) -> String {
        let place = if self.is_revoked() {
            "on a machine"
        } else {
            "there or on another machine"
        };
        format!(
            "run `{}` {place}",
            command(&["backup", "schedule", &self.directory])
        )
    }
}
