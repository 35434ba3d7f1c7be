//! Tries the folder for the third vote before a machine becomes a node: later, only the log would show the error.

use super::SetupError;
use hosts::error_chain::chain;
use identity::clock::{Clock as _, SystemClock};
use node_config::config::{Config, is_loopback};
use std::path::{self, Path, PathBuf};
use std::sync::Arc;
use third_vote::{FolderAccess as _, FolderError, Pair, SharedFolder, VoteFileId, VoteFolder};

/// Creates, renames and removes a file in `folder`, as the node of `config` will do. Returns the absolute path. Blocks,
/// perhaps for ever.
///
/// # Errors
/// [`SetupError::VoteFolder`].
pub fn check(folder: &Path, config: &Config) -> Result<PathBuf, SetupError> {
    let unusable = |why: String| SetupError::VoteFolder {
        folder: folder.to_owned(),
        why,
    };
    let folder = path::absolute(folder).map_err(|cause| unusable(cause.to_string()))?;
    // The nodes of a test share the disks of one machine, which may be in memory.
    if !is_loopback(config.peer_address()) {
        let is_local = SharedFolder.is_local(&folder);
        if is_local.map_err(|cause| unusable(cause.to_string()))? {
            let why = "it is on a disk of this machine, and would fail with it: use a folder of a third machine";
            return Err(unusable(why.to_owned()));
        }
        if config.data_is_in_memory() {
            let why = "the data of this node is in memory, so it would lose its votes at a reboot";
            return Err(unusable(why.to_owned()));
        }
    }
    match try_out(folder.clone()) {
        Ok(()) => Ok(folder),
        Err(error) => Err(unusable(chain(&error))),
    }
}

fn try_out(folder: PathBuf) -> Result<(), FolderError> {
    let (own, other) = (1, 2);
    let file_id = VoteFileId::new(SystemClock.seed());
    let mut file = VoteFolder::new(Arc::new(SharedFolder), folder, file_id, own);
    let tried = file.create(Pair::new(own, other));
    let tried = tried.and_then(|()| file.take(0)).map(drop);
    let removed = file.delete();
    tried.and(removed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// The result for a node at this address.
    fn checked(folder: &Path, address: &str) -> Result<PathBuf, String> {
        let config = Config::parse_new(
            "[node]\ndata_dir = \"/var/lib/router-hosts\"\n",
            Path::new("/etc/router-hosts/node.toml"),
            "attic",
            address,
        );
        check(folder, &config.unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_folder_in_which_files_can_be_renamed_is_accepted_and_left_empty() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path();
        assert_eq!(checked(folder, "127.0.0.1:50051"), Ok(folder.to_owned()));
        assert_eq!(fs::read_dir(folder).unwrap().count(), 0);
        let missing = checked(&folder.join("missing"), "127.0.0.1:50051").unwrap_err();
        assert!(missing.contains("No such file"), "{missing}");
    }

    #[test]
    fn a_folder_on_a_disk_of_the_node_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let refused = checked(dir.path(), "192.168.1.11:50051").unwrap_err();
        assert!(
            refused.contains("use a folder of a third machine"),
            "{refused}"
        );
    }
}
