//! What a follower stores: that it has begun, and the entries that stay out. All calls block.

use std::io;
use std::path::{Path, PathBuf};

use following::Declined;
use hosts::Owner;
use raft_store::disk::{Disk, read_to_end, replace};
use serde::{Deserialize, Serialize};

/// The state for one resolver.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    /// The lineage of the cluster, and the host key of a router. With another one, following begins again.
    pub(super) begun_with: String,
    pub(super) declined: Declined,
}

pub(super) fn path(directory: &Path, owner: &Owner) -> PathBuf {
    directory.join(format!("{owner}.json"))
}

/// A missing or damaged file is the default, with which following begins again.
pub(super) fn load(disk: &dyn Disk, file: &Path) -> io::Result<State> {
    if disk.len(file)?.is_none() {
        return Ok(State::default());
    }
    let bytes = read_to_end(disk, file, BYTES_MAX)?;
    Ok(serde_json::from_slice(&bytes).unwrap_or_else(|error| {
        tracing::warn!(%error, file = %file.display(), "the state of a followed resolver is damaged, so following begins again");
        State::default()
    }))
}

pub(super) fn save(disk: &dyn Disk, file: &Path, state: &State) -> io::Result<()> {
    if let Some(directory) = file.parent() {
        disk.create_dir_all(directory)?;
    }
    replace(disk, file, &serde_json::to_vec(state)?).map(drop)
}

/// Deletes the states of all resolvers but the `followed` ones.
pub(super) fn keep_only(disk: &dyn Disk, directory: &Path, followed: &[Owner]) -> io::Result<()> {
    let names = match disk.list(directory) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(()),
        listed => listed?,
    };
    for file in names.iter().map(|name| directory.join(name)) {
        if followed.iter().all(|owner| path(directory, owner) != file) {
            disk.remove(&file)?;
            disk.sync_dir(directory)?;
        }
    }
    Ok(())
}

/// More than 1,000 rows with the maximum of names need.
const BYTES_MAX: usize = 32 << 20;
