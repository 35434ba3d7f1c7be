//! Reports of the commands: what they print as a table, JSON or CSV.

mod access;
mod cert;
mod change;
mod cluster;
mod config;
mod difference_lines;
mod edit;
mod follower;
mod health;
mod history;
mod host;
mod import;
#[cfg(feature = "node")]
mod left;
mod session;
mod snapshot;
mod updated_fields;
mod vote;

pub(crate) use access::{AccessList, InvitationCancelled};
pub(crate) use cert::{CertificateView, Certificates, RevokedIdentities};
pub(crate) use change::{Changed, CommitInfo, Deleted, Outcome};
#[cfg(feature = "node")]
pub(crate) use cluster::nodes_usual;
pub(crate) use cluster::{Invited, Joined, LeaderView, NodeRemoved};
#[cfg(feature = "node")]
pub(crate) use config::AlarmTested;
pub(crate) use config::{Checked, Shown};
pub(crate) use difference_lines::SHOWN_MAX;
pub(crate) use edit::{Edited, difference};
pub(crate) use follower::Follower;
pub(crate) use health::{Check, Checks};
pub(crate) use history::{ChangeView, Changes};
pub(crate) use host::{HostView, Hosts, OneHost};
pub(crate) use import::{
    Changes as ImportChanges, Exported, FileContent, Imported, Imports, Written,
};
#[cfg(feature = "node")]
pub(crate) use left::Left;
pub(crate) use session::{SessionEnded, SessionFinished, SessionStarted, SessionView, Sessions};
pub(crate) use snapshot::{
    Differences, RolledBack, ShownSnapshot, SnapshotCreated, SnapshotDeleted, SnapshotView,
    Snapshots, TriedRollback,
};
pub(crate) use updated_fields::UpdatedFields;
pub(crate) use vote::{VoteAdded, VoteChecked, VoteRemoved};

use client::output::{Page, Report, harmless};

#[cfg(test)]
mod tests;
