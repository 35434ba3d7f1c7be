//! Reports of the commands that work on this machine or on members. Those about hosts are in [`reports`].

mod access;
mod backup;
mod cert;
mod cluster;
mod config;
#[cfg(feature = "node")]
mod connection;
mod dns_key;
mod edit;
mod follower;
mod health;
#[cfg(feature = "node")]
mod left;
#[cfg(feature = "node")]
mod parked;
#[cfg(feature = "node")]
mod recovered;
mod updated_fields;
#[cfg(feature = "node")]
mod vip;
mod vote;

pub(crate) use access::{AccessList, InvitationCancelled};
pub(crate) use backup::{BackupFile, BackupKey, BackupVerified};
#[cfg(feature = "node")]
pub(crate) use backup::{BackupScheduled, BackupUnscheduled};
pub(crate) use cert::{CertificateView, Certificates, RevokedIdentities};
pub(crate) use cluster::{Invited, Joined, LeaderView, NodeRemoved, Rotated};
#[cfg(feature = "node")]
pub(crate) use cluster::{Restored, nodes_usual};
pub(crate) use config::{Checked, Shown};
#[cfg(feature = "node")]
pub(crate) use connection::{Connection, ConnectionState, ConnectionStep};
pub(crate) use dns_key::{DnsKey, DnsKeyLine, DnsKeyRevoked, DnsKeys};
pub(crate) use edit::{Edited, difference};
pub(crate) use follower::Follower;
pub(crate) use health::{Check, Checks};
#[cfg(feature = "node")]
pub(crate) use left::Left;
#[cfg(feature = "node")]
pub(crate) use parked::Parked;
#[cfg(feature = "node")]
pub(crate) use recovered::Recovered;
pub(crate) use updated_fields::UpdatedFields;
#[cfg(feature = "node")]
pub(crate) use vip::{VipAdded, VipRemoved};
pub(crate) use vote::{VoteAdded, VoteChecked, VoteRemoved};
