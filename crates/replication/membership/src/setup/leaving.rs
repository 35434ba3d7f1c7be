//! Deletes the files of a node that leaves its cluster, or sets them aside while a former node joins again.
//!
//! Only the configuration is needed, so a deletion that was interrupted can be repeated.

use super::{SetupError, as_owner};
use crate::recovery::former_nodes::last_change;
use crate::saved_hosts::{DRAFT, SavedHosts};
use cluster::alone::Mark;
use hosts::error_chain::chain;
use hosts::{Projection, RequestRow};
use identity::issue::unfinished_private;
use node_config::Environment;
use node_config::config::{self, Config, InitialMember, MemberFile};
use node_config::data_dir::{
    ENTRIES, MEMBER, REMOVED, REPLACED, describe_saved, has_marker, is_in_use, ticket_directory,
};
use raft_store::disk::{RealDisk, UNFINISHED};
use raft_store::sole_member::OfflineStore;
use raft_store::{Identity, MarkFiles, MemoryLimit};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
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

/// The hosts and records of a stopped node, with every entry of its log.
#[derive(Debug)]
pub struct LastState {
    /// The last request that has changed them.
    pub last_change: Arc<RequestRow>,
    hosts: Projection,
    files: SavedHosts,
}

impl LastState {
    /// Saves them durably in the data directory, and returns the file.
    ///
    /// # Errors
    /// The disk fails, or the directory has too many such files.
    pub fn save(self) -> Result<PathBuf, SetupError> {
        let Self { hosts, files, .. } = self;
        let _owner = as_owner(&files.directory)?;
        let saved = files.draft(hosts);
        let saved = saved.and_then(|path| files.keep(&path).map(|()| path));
        saved.map_err(|cause| SetupError::Disk {
            path: files.directory,
            cause,
        })
    }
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

    /// As [`Self::find`], also for a node that was set up by hand.
    ///
    /// # Errors
    /// There is none, or its files cannot be read.
    pub fn find_any(path: &Path) -> Result<Self, SetupError> {
        match Self::find(path) {
            Err(SetupError::LeavesByHand { config: path }) => Ok(Self {
                config: Config::load(&path)?,
                path,
                member: None,
                is_removed: false,
            }),
            found => found,
        }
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
        Ok(is_in_use(&self.config.data_dir)?)
    }

    /// Whether the data directory belongs to a node. After a reboot, a node in memory has only its ticket.
    pub fn has_place(&self) -> bool {
        self.is_removed || self.config.data_dir.join(MEMBER).exists()
    }

    /// Whether it has neither data nor a key, as after the restore of a backup of OpenWrt. It needs an invitation then.
    pub fn has_lost_keys(&self) -> bool {
        let data_dir = &self.config.data_dir;
        let needed = [
            data_dir.join("raft"),
            config::member_tls(data_dir).key,
            config::member_tls(&ticket_directory(&self.path)).key,
        ];
        let is_missing = |path: &PathBuf| matches!(fs::exists(path), Ok(false));
        self.member.is_some() && !self.is_removed && needed.iter().all(is_missing)
    }

    /// Reads the state of the node, which must not run; `None` if it has no log, or no change.
    ///
    /// # Errors
    /// The data is damaged, or does not fit into the memory.
    pub fn last_state(&self) -> Result<Option<LastState>, SetupError> {
        let Some(hosts) = self.stored_hosts()? else {
            return Ok(None);
        };
        let files = SavedHosts {
            disk: Arc::new(RealDisk),
            directory: self.config.data_dir.clone(),
        };
        Ok(last_change(&hosts).cloned().map(|last_change| LastState {
            last_change,
            hosts,
            files,
        }))
    }

    /// The hosts and records of the node, which must not run, with every entry of its log; `None` if it has no log.
    ///
    /// # Errors
    /// The data is damaged, or does not fit into the memory.
    pub fn stored_hosts(&self) -> Result<Option<Projection>, SetupError> {
        let (environment, directory) = (Environment::real(), self.config.data_dir.clone());
        let _owner = as_owner(&directory)?;
        let unreadable = |cause| SetupError::Unreadable {
            directory: directory.join("raft"),
            cause,
        };
        let identity = Identity::read(&RealDisk, &directory);
        let Some(identity) = identity.map_err(|error| unreadable(chain(&error)))? else {
            return Ok(None);
        };
        let memory = MemoryLimit::new(environment.memory(&self.config));
        let store = OfflineStore::open(environment.store, &directory, identity, memory);
        let logged = store.map_err(|error| unreadable(chain(&error)))?.logged();
        let logged = logged.map_err(|error| unreadable(chain(&error)))?;
        Ok(Some(logged.projection))
    }

    /// What the last message of the node says about its saved hosts: a sentence for each file, after a space.
    pub fn describe_saved(&self) -> String {
        describe_saved(&RealDisk, &self.config.data_dir)
    }

    /// The mark of a node that has continued without the other one of its pair.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn mark(&self) -> Result<Option<Mark>, SetupError> {
        let files = MarkFiles::of(&self.config.data_dir);
        Mark::read(&RealDisk, &files).map_err(|cause| SetupError::Disk {
            path: files.mark,
            cause,
        })
    }

    /// Saves what the node has accepted alone, and returns the file; `None` without such changes. The node must not run.
    ///
    /// # Errors
    /// The data is damaged, or the disk fails.
    pub fn save_changes_alone(&self) -> Result<Option<PathBuf>, SetupError> {
        let Some(mark) = self.mark()? else {
            return Ok(None);
        };
        let Some(LastState { hosts, files, .. }) = self.last_state()? else {
            return Ok(None);
        };
        let _owner = as_owner(&files.directory)?;
        let saved = files.save_changes(hosts, mark, None);
        saved.map_err(|cause| SetupError::Disk {
            path: files.directory,
            cause,
        })
    }

    /// Deletes the data, the keys and the ticket of the node, which must not run.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete_data(&self) -> Result<(), SetupError> {
        let data_dir = &self.config.data_dir;
        // Root may do this itself: each path is directly in a directory that the node cannot replace, and no link is followed.
        let entries = ENTRIES.iter().map(|name| data_dir.join(name));
        for path in [ticket_directory(&self.path)].into_iter().chain(entries) {
            // A node that was killed while it replaced the file has left one of these.
            delete(&path.with_added_extension(UNFINISHED))?;
            if let Some(unfinished) = unfinished_private(&path) {
                delete(&unfinished)?;
            }
            delete(&path)?;
        }
        delete(&data_dir.join(DRAFT))?;
        // It stays if it has other files, or is a mount point.
        if let Err(cause) = fs::remove_dir(data_dir) {
            tracing::debug!(%cause, "the data directory stays");
        }
        Ok(())
    }

    /// Moves the data out of the way. This can be repeated.
    ///
    /// # Errors
    /// The disk fails.
    pub fn set_aside(&self) -> Result<(), SetupError> {
        let (data_dir, aside) = (&self.config.data_dir, self.aside());
        let _owner = as_owner(data_dir)?;
        unless_missing(&aside, fs::create_dir_all(&aside))?;
        for name in moved_entries() {
            let path = data_dir.join(name);
            if path.exists() {
                delete(&aside.join(name))?;
                unless_missing(&path, fs::rename(&path, aside.join(name)))?;
            }
        }
        Ok(())
    }

    /// Ends [`Self::set_aside`]: deletes that data if the machine is a node again, and otherwise puts it back.
    ///
    /// # Errors
    /// The disk fails.
    pub fn settle(&self) -> Result<(), SetupError> {
        let (data_dir, aside) = (&self.config.data_dir, self.aside());
        let _owner = as_owner(data_dir)?;
        if aside.exists() && MemberFile::read(data_dir)?.is_none() {
            for name in moved_entries().rev() {
                let path = data_dir.join(name);
                delete(&path)?;
                unless_missing(&path, fs::rename(aside.join(name), &path))?;
            }
        }
        delete(&aside)
    }

    fn aside(&self) -> PathBuf {
        self.config.data_dir.join(REPLACED)
    }
}

/// What is set aside, in this order. The files that show a former node go last: after an interruption, the next attempt
/// finds them, and moves the rest.
fn moved_entries() -> impl DoubleEndedIterator<Item = &'static str> {
    let last = [MEMBER, REMOVED];
    let first = ENTRIES.into_iter();
    let first = first.filter(move |name| *name != REPLACED && !last.contains(name));
    first.chain(last)
}

fn delete(path: &Path) -> Result<(), SetupError> {
    match path.is_dir() {
        true => unless_missing(path, fs::remove_dir_all(path)),
        false => unless_missing(path, fs::remove_file(path)),
    }
}

fn unless_missing(path: &Path, result: io::Result<()>) -> Result<(), SetupError> {
    match result {
        Err(cause) if cause.kind() != ErrorKind::NotFound => Err(SetupError::Disk {
            path: path.to_owned(),
            cause,
        }),
        _ => Ok(()),
    }
}
