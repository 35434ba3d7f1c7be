//! The files of a node, and the checks of their state at a start.
//!
//! | In the data directory | Content | Writer |
//! |---|---|---|
//! | `FORMED` | the node belongs to a formed cluster; the lineage of its log | `formation` |
//! | `FORMER` | the index of the last recovery or restore, and the members before it | `renew` |
//! | `REMOVED` | the cluster has removed the node, so it does not start; not empty: another node has superseded it | this module |
//! | `REVOKED` | the node has ended because members refuse its certificate; only `vip run` reads it | this module, `server::vip` |
//! | `RESTORING/` | a restore is incomplete; it has the future `MEMBER` | `setup::restore` |
//! | `STARTING` | a start is in its first minute | `server::start_mark` |
//! | `MEMBER` | the place in the cluster, after `cluster init` or `cluster join` | `config::member_file` |
//! | `VOTE_FOLDER` | the folder with the third vote | `config::vote_folder` |
//! | `WEB_KEY` | signs the cookies of the page; the sessions that were signed out | `server::web` |
//! | `pki/` | certificate, key, authorities; on voters also their keys, and the certificate of the page | `setup`, `certificates`, `join::own_files`, `server::web` |
//! | `saved-hosts-*` | hosts and records that the cluster lacks; `saved-hosts-on-*`: a former node has such a file | `saved_hosts`, `recovery::former_nodes` |
//! | `saved-base-*`, `saved-summary-*` | beside such a file of a node that has continued alone: its hosts before, and what has changed | `saved_hosts` |
//! | `TOLD` | hashes of the file that the hooks last ran for, and of the hooks | `publish::hooks` |
//! | `ALARMS` | the alarms that hooks have reported as begun | `alarms::hook_task` |
//! | `OBSERVED` | the gossip: delivered alarms, the last backup and domain rules, as all nodes know them | `alarms` |
//! | `CLIENTS` | the client certificates that are in use near their end | `monitoring::client_certificates` |
//! | `REPLACED/` | the data of a former node while it joins again | `setup::leaving` |
//! | `ALONE` | the own verdicts, while the node decides alone | `probes::alone` |
//! | `SITE` | the site whose answers the secondaries of the DNS port have | `probes::alone` |
//! | `REACHED` | the targets of checks that the node has once found up | `probes::reached` |
//! | `ADDRESS` | the node's IP address, once the machine has had it; whether the node has moved | `server::own_address` |
//! | `SHARED_LIST` | the resolver's list as last read and written, and its edits that wait | `resolving::sharing` |
//! | `replaced-rows.hosts` | the rows of that list that the cluster has replaced | `resolving::sharing` |
//! | `SHARED_REWRITES/`, `replaced-rewrites-*.txt` | the same two files for each AdGuard Home | `resolving::sharing` |
//! | `STATIC_LEASES/` | nothing that a node reads; versions up to 0.10 wrote it | |
//! | `FOLLOWING/` | for each followed resolver: its state, and an open request of `dns follow` | `resolving::following` |
//! | `ssh/` | the key and the host key for each router that the node looks after | `resolving::copy` |
//! | `raft/` | identity, log, snapshots and state store | `raft_store` |
//!
//! | Beside `node.toml` | Content | Writer |
//! |---|---|---|
//! | `node.members` | the nodes that have joined, if the configuration names no other one; a service has it in `node.own/` | `config::joined_members` |
//! | `vip.toml` | the virtual addresses of the machine | `vip add` |
//! | `node.ticket/` | the credentials with which a node joins again that has its data in memory | `setup::ticket` |

mod error;

pub use error::FormationError;

use crate::config::{Config, InitialMember};
use crate::owner::AsOwner;
use cluster::peers::Exclusion;
use identity::uri_name::ClusterId;
use raft_store::disk::{Disk, RealDisk, read_to_end, replace};
use raft_store::{Identity, IdentityError};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// Name of the marker of a node that belongs to a formed cluster, in the data directory.
pub const FORMED: &str = "FORMED";

/// The maximum size of this marker in bytes. A lineage has 26.
const FORMED_BYTES_MAX: usize = 64;

/// Name of the file with the members before a recovery or restore.
pub const FORMER: &str = "FORMER";

/// The most nodes in that file.
const FORMER_NODES_MAX: usize = 64;

/// Its maximum size in bytes.
const FORMER_BYTES_MAX: usize = 64 << 10;

/// Name of the marker of a node that its cluster has removed, in the data directory.
pub const REMOVED: &str = "REMOVED";

/// Name of the marker of a node whose certificate is revoked. A node that was off at its removal learns only that.
pub const REVOKED: &str = "REVOKED";

/// Name of the directory that marks an incomplete restore.
pub const RESTORING: &str = "RESTORING";

/// Name of the marker of a start that is in its first minute.
pub const STARTING: &str = "STARTING";

/// Name of the file with the place of the node in its cluster.
pub const MEMBER: &str = "MEMBER";

/// Name of the file that names the folder of the third vote.
pub const VOTE_FOLDER: &str = "VOTE_FOLDER";

/// Name of the file with the key that signs the cookies of the page.
pub const WEB_KEY: &str = "WEB_KEY";

/// Name of the file with the verdicts of a node that decides alone.
pub const ALONE: &str = "ALONE";

/// Name of the file with the site for which the serial was last raised.
pub const SITE: &str = "SITE";

/// Name of the file with the targets that the node has reached.
pub const REACHED: &str = "REACHED";

/// Name of the file with the address that the machine has had.
pub const ADDRESS: &str = "ADDRESS";

/// Name of the file with the client certificates that are in use near their end.
pub const CLIENTS: &str = "CLIENTS";

/// Name of the file with the gossip.
pub const GOSSIP: &str = "OBSERVED";

/// Name of the file with the alarms that hooks have reported as begun.
pub const ALARMS: &str = "ALARMS";

/// Name of the directory with the data of a former node that joins again.
pub const REPLACED: &str = "REPLACED";

/// Name of the directory with certificates and keys.
pub const PKI: &str = "pki";

/// How the names of the files with saved hosts begin.
pub const SAVED_HOSTS: &str = "saved-hosts-";

/// Prefix and extension of the hosts from before the changes in such a file.
pub const SAVED_BASE: [&str; 2] = ["saved-base-", "json"];

/// Prefix and extension of the summary of these changes.
pub const SAVED_SUMMARY: [&str; 2] = ["saved-summary-", "toml"];

/// The prefix of a marker file, which says that a former node has saved its hosts. The name of that node follows.
pub const SAVED_ON: &str = "saved-hosts-on-";

/// Name of the file with the state of the shared list.
pub const SHARED_LIST: &str = "SHARED_LIST";

/// Name of the directory with such a file for each AdGuard Home.
pub const SHARED_REWRITES: &str = "SHARED_REWRITES";

/// Name of the file with the rows of the shared list that the cluster has replaced. Only the user deletes it.
pub const REPLACED_ROWS: &str = "replaced-rows.hosts";

/// Name of the directory with the state of each followed resolver.
pub const FOLLOWING: &str = "FOLLOWING";

/// Name of the directory with the files of the SSH client.
pub const SSH: &str = "ssh";

/// What a node deletes when it leaves its cluster. Saved hosts stay, and the directory may have files of others, too.
pub const ENTRIES: [&str; 25] = [
    REPLACED,
    MEMBER,
    "raft",
    PKI,
    VOTE_FOLDER,
    WEB_KEY,
    "TOLD",
    ALARMS,
    GOSSIP,
    CLIENTS,
    ALONE,
    SITE,
    REACHED,
    ADDRESS,
    SHARED_LIST,
    SHARED_REWRITES,
    "STATIC_LEASES",
    FOLLOWING,
    SSH,
    STARTING,
    FORMER,
    FORMED,
    RESTORING,
    REVOKED,
    REMOVED,
];

/// The content of the file [`FORMER`]. It is written before the recovery takes effect, so it counts only on a node that
/// has applied `index`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Former {
    /// The log index of the recovery.
    pub index: u64,
    /// Its time, in milliseconds since the Unix epoch.
    pub time: u64,
    /// The lineage before it and its own; `None` after a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineages: Option<[String; 2]>,
    /// The other members before it, and before earlier recoveries.
    pub nodes: Vec<InitialMember>,
}

impl Former {
    /// Reads the file in `data_dir`; `None` if there is none.
    ///
    /// # Errors
    /// It cannot be read, or is damaged.
    pub fn read(disk: &dyn Disk, data_dir: &Path) -> io::Result<Option<Self>> {
        let path = data_dir.join(FORMER);
        if disk.len(&path)?.is_none() {
            return Ok(None);
        }
        let bytes = read_to_end(disk, &path, FORMER_BYTES_MAX)?;
        let former = toml::from_str(&String::from_utf8_lossy(&bytes));
        former
            .map(Some)
            .map_err(|cause| io::Error::new(io::ErrorKind::InvalidData, cause))
    }

    /// Writes the file durably. It keeps the nodes that it had, which may still return.
    pub fn add_to_file(mut self, disk: &dyn Disk, data_dir: &Path) -> io::Result<()> {
        let earlier = match Self::read(disk, data_dir) {
            // It must not prevent a recovery.
            Err(cause) if cause.kind() == io::ErrorKind::InvalidData => None,
            earlier => earlier?,
        };
        for node in earlier.into_iter().flat_map(|earlier| earlier.nodes) {
            if self.nodes.iter().all(|known| known.id != node.id) {
                self.nodes.push(node);
            }
        }
        self.nodes.truncate(FORMER_NODES_MAX);
        let text = toml::to_string(&self).map_err(io::Error::other)?;
        replace(disk, &data_dir.join(FORMER), text.as_bytes()).map(drop)
    }
}

/// The path of the [`SAVED_BASE`] or [`SAVED_SUMMARY`] of the file `saved_hosts`.
pub fn saved_beside(saved_hosts: &Path, [prefix, extension]: [&str; 2]) -> PathBuf {
    let name = saved_hosts
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    let companion = saved_hosts.with_file_name(name.replacen(SAVED_HOSTS, prefix, 1));
    companion.with_extension(extension)
}

/// The file `node.members` of the node with the configuration at `config`.
pub fn members_file(config: &Path) -> PathBuf {
    let directory = own_directory(config);
    if directory.is_dir() {
        return directory.join("node.members");
    }
    config.with_extension("members")
}

/// The directory for [`members_file`], if the node may not write beside its configuration.
pub fn own_directory(config: &Path) -> PathBuf {
    config.with_extension("own")
}

/// The ticket of the node with the configuration at `config`. If it exists, the node keeps its data in memory.
pub fn ticket_directory(config: &Path) -> PathBuf {
    config.with_extension("ticket")
}

/// Whether a node runs on `directory`.
///
/// # Errors
/// The directory cannot be read.
pub fn is_in_use(directory: &Path) -> Result<bool, IdentityError> {
    // The look creates a missing lock file.
    let _owner = AsOwner::of(directory).map_err(|cause| IdentityError::Disk {
        action: "use",
        path: directory.to_owned(),
        cause,
    })?;
    Identity::is_in_use(&RealDisk, directory)
}

/// Checks that the cluster has not removed this node.
///
/// # Errors
/// [`FormationError::Removed`], or [`FormationError::Marker`] if the directory cannot be read.
pub fn refuse_removed(disk: &dyn Disk, directory: &Path) -> Result<(), FormationError> {
    let bytes = marker_bytes(disk, directory, REMOVED)?;
    match bytes {
        None => Ok(()),
        Some(0) => Err(FormationError::Removed {
            directory: directory.to_owned(),
            saved: describe_saved(disk, directory),
        }),
        Some(_) => Err(superseded(disk, directory)),
    }
}

/// The error of a former node, which names its saved hosts.
fn superseded(disk: &dyn Disk, directory: &Path) -> FormationError {
    FormationError::Superseded {
        directory: directory.to_owned(),
        saved: describe_saved(disk, directory),
    }
}

/// A sentence about each file with saved hosts, after a space.
pub fn describe_saved(disk: &dyn Disk, directory: &Path) -> String {
    let names = match disk.list(directory) {
        Ok(names) => names,
        Err(cause) => {
            return format!(
                " Look for files {SAVED_HOSTS}* in its data directory, which cannot be listed: {cause}."
            );
        }
    };
    let describe = |name: &String| {
        let file = directory.join(name);
        let base = saved_beside(&file, SAVED_BASE);
        let file = file.display();
        let advice = if names.iter().any(|name| base.ends_with(name)) {
            let base = base.display();
            format!(
                "after it has joined again, add them with `router-hosts import {file} --base {base}`"
            )
        } else {
            "first copy this file to a present node, compare it with `router-hosts import --dry-run FILE`, and import it".to_owned()
        };
        format!(
            " It had changes that the cluster lacks, and has saved its hosts and records in {file}: {advice}."
        )
    };

    let is_saved = |name: &&String| name.starts_with(SAVED_HOSTS) && !name.starts_with(SAVED_ON);
    names.iter().filter(is_saved).map(describe).collect()
}

/// Returns the error with which an excluded node ends. A removal is recorded durably.
pub fn leave(disk: &dyn Disk, directory: &Path, why: Exclusion) -> FormationError {
    match why {
        Exclusion::Revoked => {
            if let Err(cause) = write_marker(disk, directory, REVOKED) {
                tracing::warn!(%cause, directory = %directory.display(), "cannot save that the certificate is revoked");
            }
            let saved = describe_saved(disk, directory);
            return FormationError::Revoked { saved };
        }
        // Not recorded: it may start when the other process is gone.
        Exclusion::Copy => {
            let directory = directory.to_owned();
            return FormationError::Copy { directory };
        }
        Exclusion::Superseded => {
            if let Err(cause) = write_superseded(disk, directory) {
                // After the next start, the other node says it again.
                tracing::warn!(%cause, directory = %directory.display(), "cannot save that this node was superseded");
            }
            return superseded(disk, directory);
        }
        Exclusion::Removed => {}
    }
    if let Err(cause) = write_marker(disk, directory, REMOVED) {
        // After the next start, the members say it again.
        tracing::warn!(%cause, directory = %directory.display(), "cannot save that this node was removed");
    }
    FormationError::Removed {
        directory: directory.to_owned(),
        saved: describe_saved(disk, directory),
    }
}

/// Whether the marker `file` exists in `directory`.
pub fn has_marker(
    disk: &dyn Disk,
    directory: &Path,
    file: &'static str,
) -> Result<bool, FormationError> {
    Ok(marker_bytes(disk, directory, file)?.is_some())
}

fn marker_bytes(
    disk: &dyn Disk,
    directory: &Path,
    file: &'static str,
) -> Result<Option<u64>, FormationError> {
    let found = disk.len(&directory.join(file));
    found.map_err(|cause| FormationError::Marker {
        file,
        directory: directory.to_owned(),
        cause,
    })
}

/// Writes the marker with a text, atomically: with an empty one, the node would delete the key of the authority.
fn write_superseded(disk: &dyn Disk, directory: &Path) -> io::Result<()> {
    let text = b"superseded by a recovery or a restore\n";
    replace(disk, &directory.join(REMOVED), text).map(drop)
}

fn write_marker(disk: &dyn Disk, directory: &Path, file: &str) -> io::Result<()> {
    let path = directory.join(file);
    if disk.len(&path)?.is_none() {
        disk.create(&path)?.sync()?;
        disk.sync_dir(directory)?;
    }
    Ok(())
}

/// Reads the lineage of the node in `directory`; `None` if it belongs to none yet. That of a log without one is the id of
/// the `cluster`.
///
/// # Errors
/// [`FormationError::Marker`] if the marker cannot be read, or is damaged.
pub fn read_lineage(
    disk: &dyn Disk,
    directory: &Path,
    cluster: ClusterId,
    has_log: bool,
) -> Result<Option<ClusterId>, FormationError> {
    let failed = |cause| FormationError::Marker {
        file: FORMED,
        directory: directory.to_owned(),
        cause,
    };
    let path = directory.join(FORMED);
    match disk.len(&path).map_err(failed)? {
        None | Some(0) => Ok(has_log.then_some(cluster)),
        Some(_) => {
            let text = read_to_end(disk, &path, FORMED_BYTES_MAX).map_err(failed)?;
            let lineage = String::from_utf8_lossy(&text).trim().parse::<ClusterId>();
            let damaged = |cause| failed(io::Error::new(io::ErrorKind::InvalidData, cause));
            lineage.map(Some).map_err(damaged)
        }
    }
}

/// Gives a node its earlier lineage back if a recovery has replaced only that, so that the other members accept it again.
/// `last_index` is the end of its log, or of its snapshot if that is later.
pub fn revert_unfinished_recovery(
    disk: &dyn Disk,
    directory: &Path,
    last_index: u64,
) -> Result<(), FormationError> {
    let failed = |file: &'static str| {
        move |cause: io::Error| FormationError::Marker {
            file,
            directory: directory.to_owned(),
            cause,
        }
    };
    let former = match Former::read(disk, directory) {
        // It must prevent neither a start nor a recovery.
        Err(cause) if cause.kind() == io::ErrorKind::InvalidData => None,
        former => former.map_err(failed(FORMER))?,
    };
    let unfinished = former.filter(|former| last_index < former.index);
    let Some([before, new]) = unfinished.and_then(|former| former.lineages) else {
        return Ok(());
    };
    let (Ok(before), Ok(new)) = (before.parse::<ClusterId>(), new.parse::<ClusterId>()) else {
        return Ok(());
    };
    if read_lineage(disk, directory, before, false)? == Some(new) {
        write_lineage(disk, directory, before).map_err(failed(FORMED))?;
    }
    Ok(())
}

/// Replaces the lineage of the node in `directory` durably.
pub fn write_lineage(disk: &dyn Disk, directory: &Path, lineage: ClusterId) -> io::Result<()> {
    let text = format!("{lineage}\n");
    replace(disk, &directory.join(FORMED), text.as_bytes()).map(drop)
}

/// Checks that the log of a node exists that had one before.
///
/// # Errors
/// [`FormationError::Emptied`].
pub fn refuse_missing_log(disk: &dyn Disk, directory: &Path) -> Result<(), FormationError> {
    // If the identity file cannot be read, opening the store reports the reason.
    match Identity::read(disk, directory) {
        Ok(None) => Err(FormationError::Emptied {
            directory: directory.to_owned(),
        }),
        Ok(Some(_)) | Err(_) => Ok(()),
    }
}

/// Checks that an empty node does not form a second cluster: no other node may have joined the one that it has formed
/// before, if its configuration names none to ask. Blocks on the disk.
///
/// # Errors
/// [`FormationError::FormedBefore`], or [`FormationError::Record`] if the file with the members cannot be used.
pub fn refuse_second_cluster(disk: &dyn Disk, config: &Config) -> Result<(), FormationError> {
    // If the identity file cannot be read, opening the store reports the reason.
    if !matches!(Identity::read(disk, &config.data_dir), Ok(None)) {
        return Ok(());
    }
    let (Some(record), Some(formed)) = (&config.record, config.formed_cluster()?) else {
        return Ok(());
    };
    let others = formed.members.iter().filter(|other| other.id != config.id);
    let others: Vec<_> = others.map(|other| other.name.as_str()).collect();
    match others.is_empty() {
        true => Ok(()),
        false => Err(FormationError::FormedBefore {
            directory: config.data_dir.clone(),
            members: others.join(", "),
            record: record.clone(),
        }),
    }
}
