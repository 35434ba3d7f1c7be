//! The node's own files for a shared list: its state, and the rows that the cluster has replaced. All calls block.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use findings::ListFault;
use raft_store::disk::{Disk, read_to_end, replace};
use serde::{Deserialize, Serialize};
use shared_list::{Entries, Entry, Merge};

/// The content of the state file, as JSON.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) cluster: String,
    /// The revision that the list shows. A node that is behind it would take names out of the list.
    pub(super) revision: Option<u64>,
    pub(super) merge: Merge,
    /// The CNAMEs that the node has written because their targets were missing. They do not count as typed.
    #[serde(default)]
    pub(super) own_cnames: Entries,
}

pub(super) struct Store {
    disk: Arc<dyn Disk>,
    state_file: PathBuf,
    replaced_file: PathBuf,
    /// What the file has; `None` until it is read.
    stored: Option<State>,
}

impl Store {
    pub(super) fn new(disk: Arc<dyn Disk>, state_file: PathBuf, replaced_file: PathBuf) -> Self {
        Self {
            disk,
            state_file,
            replaced_file,
            stored: None,
        }
    }

    /// Replaces `state` with the stored one of the same cluster, at the first call.
    pub(super) fn load(&mut self, state: &mut State) -> Result<(), ListFault> {
        if self.stored.is_some() {
            return Ok(());
        }
        if let Some(directory) = self.state_file.parent() {
            let created = self.disk.create_dir_all(directory);
            created.map_err(|cause| unusable("create", directory, cause))?;
        }
        if let Some(bytes) = self.read(&self.state_file)? {
            match serde_json::from_slice::<State>(&bytes) {
                Ok(stored) if stored.cluster == state.cluster => *state = stored,
                Ok(_) => {}
                Err(error) => {
                    tracing::warn!(%error, "the state of the shared list is damaged, so the list counts as a copy");
                }
            }
        }
        self.stored = Some(state.clone());
        Ok(())
    }

    /// Writes and flushes the state, unless the file has it.
    pub(super) fn save(&mut self, state: &State) -> Result<(), ListFault> {
        if self.stored.as_ref() != Some(state) {
            let bytes = serde_json::to_vec(state).expect("the state has no map");
            self.write(&self.state_file, &bytes)?;
            self.stored = Some(state.clone());
        }
        Ok(())
    }

    /// Adds to the file of replaced rows the entries that it lacks.
    pub(super) fn save_replaced(&self, entries: &Entries) -> Result<(), ListFault> {
        if entries.is_empty() {
            return Ok(());
        }
        self.edit_replaced(|lines| lines.extend(entries.iter().map(|entry| format!("{entry}\n"))))
    }

    /// Takes these entries out of that file, and deletes it with its last row.
    pub(super) fn forget_replaced(&self, entries: &Entries) -> Result<(), ListFault> {
        if entries.is_empty() {
            return Ok(());
        }
        self.edit_replaced(|lines| {
            for entry in entries {
                lines.remove(&format!("{entry}\n"));
            }
        })
    }

    /// `edit` either adds or removes lines.
    fn edit_replaced(&self, edit: impl FnOnce(&mut BTreeSet<String>)) -> Result<(), ListFault> {
        let bytes = self.read(&self.replaced_file)?.unwrap_or_default();
        let saved = String::from_utf8_lossy(&bytes);
        let mut lines = BTreeSet::from_iter(saved.lines().map(|line| format!("{line}\n")));
        let before = lines.len();
        edit(&mut lines);
        if lines.len() == before {
            return Ok(());
        }
        if lines.is_empty() {
            let path = &self.replaced_file;
            let removed = self.disk.remove(path);
            return removed.map_err(|cause| unusable("delete", path, cause));
        }
        self.write(&self.replaced_file, String::from_iter(lines).as_bytes())
    }

    pub(super) fn replaced_file(&self) -> &Path {
        &self.replaced_file
    }

    /// The size of that file; `None` if there is none.
    pub(super) fn replaced_bytes(&self) -> Result<Option<u64>, ListFault> {
        let path = &self.replaced_file;
        let length = self.disk.len(path);
        length.map_err(|cause| unusable("read", path, cause))
    }

    /// The entries in that file.
    pub(super) fn replaced(&self) -> Result<Entries, ListFault> {
        let entry = |line: &str| {
            let (value, name) = line.split_once(' ')?;
            Some(Entry {
                name: name.to_owned(),
                value: value.to_owned(),
            })
        };
        let bytes = self.read(&self.replaced_file)?.unwrap_or_default();
        let saved = String::from_utf8_lossy(&bytes);
        Ok(saved.lines().filter_map(entry).collect())
    }

    fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, ListFault> {
        let failed = |cause: io::Error| unusable("read", path, cause);
        if self.disk.len(path).map_err(failed)?.is_none() {
            return Ok(None);
        }
        read_to_end(&*self.disk, path, BYTES_MAX)
            .map(Some)
            .map_err(failed)
    }

    fn write(&self, path: &Path, bytes: &[u8]) -> Result<(), ListFault> {
        let written = replace(&*self.disk, path, bytes);
        written
            .map(drop)
            .map_err(|cause| unusable("write", path, cause))
    }
}

/// The fault for a file that the node cannot read or write.
pub(super) fn unusable(verb: &str, path: &Path, cause: impl std::fmt::Display) -> ListFault {
    ListFault::Unusable {
        why: format!("cannot {verb} {}: {cause}", path.display()),
    }
}

/// More than the longest lists and the longest queue need, with names of 255 bytes.
const BYTES_MAX: usize = 16 << 20;
