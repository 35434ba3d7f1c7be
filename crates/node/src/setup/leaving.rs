//! Deletes the files of a node that leaves its cluster.
//!
//! Only the configuration is needed, so a deletion that was interrupted can be repeated.

use super::SetupError;
use crate::config::{self, Config, InitialMember, MemberFile};
use crate::data_dir::{ENTRIES, REMOVED, has_marker, ticket_directory};
use raft_store::Identity;
use raft_store::disk::RealDisk;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// A node that `cluster init` or `cluster join` has set up, completely or in part. All functions block on the disk.
#[derive(Debug)]
pub struct LeavingNode {
    path: PathBuf,
    /// Its configuration. Name, id, cluster and members in it are not valid.
    pub config: Config,
    /// Its last known place in a cluster.
    pub member: Option<MemberFile>,
    /// Whether it knows that the cluster has removed it.
    pub is_removed: bool,
}

impl LeavingNode {
    /// The node with the configuration at `path`.
    ///
    /// # Errors
    /// There is none, it was set up by hand, or its files cannot be read.
    pub fn find(path: &Path) -> Result<Self, SetupError> {
        let path = path.to_owned();
        if matches!(fs::exists(&path), Ok(false)) {
            return Err(SetupError::NoNode { config: path });
        }
        let text = config::text(&path)?;
        if Config::parse(&text, &path, |name| env::var(name).ok()).is_ok() {
            return Err(SetupError::LeavesByHand { config: path });
        }
        let config = Config::parse_new(&text, &path, "node", "127.0.0.1:1")?;
        let member = match MemberFile::read(&config.data_dir)? {
            None => MemberFile::read(&ticket_directory(&path))?,
            member => member,
        };
        Ok(Self {
            is_removed: has_marker(&RealDisk, &config.data_dir, REMOVED)?,
            path,
            config,
            member,
        })
    }

    /// This node among the last known members.
    pub fn own(&self) -> Option<&InitialMember> {
        let member = self.member.as_ref()?;
        member.members.iter().find(|own| own.id == member.id)
    }

    /// Whether a process of this node runs.
    ///
    /// # Errors
    /// The data directory cannot be read.
    pub fn is_running(&self) -> Result<bool, SetupError> {
        Ok(Identity::is_in_use(&RealDisk, &self.config.data_dir)?)
    }

    /// Deletes the data, the keys and the ticket of the node, which must not run.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete_data(&self) -> Result<(), SetupError> {
        let data_dir = &self.config.data_dir;
        let entries = ENTRIES.iter().map(|name| data_dir.join(name));
        for path in [ticket_directory(&self.path)].into_iter().chain(entries) {
            let removed = match path.is_dir() {
                true => fs::remove_dir_all(&path),
                false => fs::remove_file(&path),
            };
            match removed {
                Err(cause) if cause.kind() != ErrorKind::NotFound => {
                    return Err(SetupError::Disk { path, cause });
                }
                _ => {}
            }
        }
        // It stays if it has other files, or is a mount point.
        if let Err(cause) = fs::remove_dir(data_dir) {
            tracing::debug!(%cause, "the data directory stays");
        }
        Ok(())
    }
}
