//! What a follower stores: that it has begun, the entries that stay out, and those that a boot removes. All calls block.

use std::io;
use std::path::{Path, PathBuf};

use following::{Declined, Transient};
use hosts::Owner;
use raft_store::disk::Disk;
use serde::{Deserialize, Serialize};

/// The state for one resolver.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct State {
    /// The lineage of the cluster, and the host key of a router. With another one, following begins again.
    pub(super) begun_with: String,
    pub(super) declined: Declined,
    #[serde(default)]
    pub(super) transient: Transient,
}

pub(super) fn path(directory: &Path, owner: &Owner) -> PathBuf {
    directory.join(format!("{owner}.json"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_that_version_0_9_has_stored_is_read() {
        let stored = r#"{"begun_with":"01MBFHRQG4BT3ZMXS0HXTFDRH1 ","declined":["tv.home.arpa A 192.168.7.30"],"transient":[]}"#;
        let expected = State {
            begun_with: "01MBFHRQG4BT3ZMXS0HXTFDRH1 ".to_owned(),
            declined: ["tv.home.arpa A 192.168.7.30".to_owned()].into(),
            transient: Transient::new(),
        };
        assert_eq!(serde_json::from_str::<State>(stored).unwrap(), expected);
    }
}
