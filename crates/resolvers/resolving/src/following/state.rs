//! The files of a follower: its state, and a request of `dns follow` that it has not carried out yet. All calls block.

use std::path::{Path, PathBuf};
use std::{fs, io};

use following::Memory;
use hosts::Owner;
use node_config::data_dir::FOLLOWING;
use raft_store::disk::Disk;
use serde::{Deserialize, Serialize};

/// The state for one resolver.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    /// The lineage of the cluster, and the host key of a router; empty without a file. With another one, the files may be
    /// those of a blank machine.
    pub(super) begun_with: String,
    /// That of the last reading. With another one, the files were replaced, as by a backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) restored_at: Option<String>,
    #[serde(flatten)]
    pub(super) memory: Memory,
}

pub(super) fn path(directory: &Path, owner: &Owner) -> PathBuf {
    directory.join(format!("{owner}.json"))
}

/// The file is empty.
pub(super) fn request_path(directory: &Path, owner: &Owner) -> PathBuf {
    directory.join(format!("{owner}.request"))
}

/// Stores a request from another process than the node.
pub(super) fn add_request(data_dir: &Path, owner: &Owner) -> io::Result<()> {
    let directory = data_dir.join(FOLLOWING);
    if !directory.exists() {
        fs::create_dir(&directory)?;
        // The node may run as another user than the command.
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt, chown};
            let parent = fs::metadata(data_dir)?;
            chown(&directory, Some(parent.uid()), Some(parent.gid()))?;
        }
    }
    fs::write(request_path(&directory, owner), "")
}

/// The files of all followers.
pub(super) fn files(disk: &dyn Disk, directory: &Path) -> io::Result<Vec<PathBuf>> {
    match disk.list(directory) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        listed => Ok(listed?.iter().map(|name| directory.join(name)).collect()),
    }
}

/// Deletes the files that `is_obsolete` selects, and returns them.
pub(super) fn delete(
    disk: &dyn Disk,
    directory: &Path,
    is_obsolete: impl Fn(&PathBuf) -> bool,
) -> io::Result<Vec<PathBuf>> {
    let mut obsolete = files(disk, directory)?;
    obsolete.retain(is_obsolete);
    for file in &obsolete {
        disk.remove(file)?;
        disk.sync_dir(directory)?;
    }
    Ok(obsolete)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_that_version_0_9_has_stored_is_read() {
        let stored = r#"{"begun_with":"01MBFHRQG4BT3ZMXS0HXTFDRH1 ","declined":["tv.home.arpa A 192.168.7.30"],"transient":[]}"#;
        let expected = State {
            begun_with: "01MBFHRQG4BT3ZMXS0HXTFDRH1 ".to_owned(),
            restored_at: None,
            memory: Memory {
                declined: ["tv.home.arpa A 192.168.7.30".to_owned()].into(),
                ..Memory::default()
            },
        };
        assert_eq!(serde_json::from_str::<State>(stored).unwrap(), expected);
    }

    #[test]
    fn the_reading_that_version_0_10_has_stored_is_read_and_written() {
        let stored = r#"{"begun_with":"x ","declined":[],"transient":[],"orphaned_at":[7],"sightings":{
            "since":{"nas.lan A 10.0.0.8":3,"tv.lan A 10.0.0.7":3},"outdated":["tv.lan A 10.0.0.7"],"given_up":{}}}"#;
        let state: State = serde_json::from_str(stored).unwrap();
        let reading = state.memory.reading.as_ref().unwrap();
        assert_eq!(
            Vec::from_iter(reading.entries()),
            ["nas.lan A 10.0.0.8", "tv.lan A 10.0.0.7"]
        );
        assert_eq!(Vec::from_iter(reading.outdated()), ["tv.lan A 10.0.0.7"]);
        let written = serde_json::to_string(&state).unwrap();
        assert_eq!(serde_json::from_str::<State>(&written).unwrap(), state);
    }
}
