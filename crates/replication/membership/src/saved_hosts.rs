//! The files in the data directory in which a node saves its hosts and records: before it takes the leader's state, or
//! when it stops or joins again as a former node with changes that the cluster lacks.
//!
//! Each is a complete export. The status names it until the operator deletes it, as it does a note about the file of a
//! former node.

mod changes;

use hosts::Projection;
use hosts_formats::Export;
use node_config::data_dir::SAVED_HOSTS;
use proto::cluster::SavedChanges;
use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The saved hosts of one node.
#[derive(Clone, Debug)]
pub struct SavedHosts {
    /// The disk with the data directory.
    pub disk: Arc<dyn Disk>,
    /// The data directory.
    pub directory: PathBuf,
}

/// The file until it is certain that the node gives up its hosts.
pub(crate) const DRAFT: &str = "saved-hosts.tmp";

/// With this many files, the node keeps its state: it neither fills the disk nor deletes one.
const FILES_MAX: usize = 10;

/// How often the node looks whether the files are still there.
const LIST_INTERVAL: Duration = Duration::from_secs(2);

impl SavedHosts {
    /// Writes and flushes `hosts`, and returns the path that they get with [`Self::keep`]. Blocks.
    pub fn draft(&self, hosts: Projection) -> io::Result<PathBuf> {
        if self.list()?.len() >= FILES_MAX {
            let directory = self.directory.display();
            let text = format!("{directory} has {FILES_MAX} files {SAVED_HOSTS}*: delete some");
            return Err(io::Error::other(text));
        }
        // Two histories can reach the same revision.
        let name = format!(
            "{SAVED_HOSTS}{}-{:.8}.json",
            hosts.revision(),
            hosts.digest().to_string()
        );
        self.discard()?;
        let mut file = self.disk.create(&self.directory.join(DRAFT))?;
        Export::complete(hosts).try_for_each(|piece| file.append(&piece))?;
        file.sync()?;
        Ok(self.directory.join(name))
    }

    /// Gives the draft its name, durably. Blocks.
    pub fn keep(&self, path: &Path) -> io::Result<()> {
        self.disk.rename(&self.directory.join(DRAFT), path)?;
        self.disk.sync_dir(&self.directory)
    }

    /// Removes the draft, if there is one. Blocks.
    pub fn discard(&self) -> io::Result<()> {
        let draft = self.directory.join(DRAFT);
        match self.disk.len(&draft)? {
            Some(_) => self.disk.remove(&draft),
            None => Ok(()),
        }
    }

    /// The paths of the files. Blocks.
    pub fn list(&self) -> io::Result<Vec<String>> {
        let names = self.disk.list(&self.directory)?.into_iter();
        let paths = names.filter(|name| name.starts_with(SAVED_HOSTS));
        let paths = paths.map(|name| self.directory.join(name).display().to_string());
        Ok(paths.take(FILES_MAX).collect())
    }

    /// The paths of the files, and those that can be merged. Blocks.
    fn list_with_changes(&self) -> io::Result<(Vec<String>, Vec<SavedChanges>)> {
        let paths = self.list()?;
        let mut mergeable = Vec::new();
        for path in &paths {
            match self.changes_in(Path::new(path)) {
                Ok(changes) => mergeable.extend(changes),
                // The status still names the file.
                Err(cause) => {
                    tracing::debug!(%cause, path, "cannot read the summary of saved hosts")
                }
            }
        }
        Ok((paths, mergeable))
    }

    /// Keeps `paths` and `changes` equal to the files. The writer of a new file changes `paths`, so the disk is left alone while there
    /// is none.
    pub async fn watch(
        self,
        paths: watch::Sender<Vec<String>>,
        changes: watch::Sender<Vec<SavedChanges>>,
        work: Work,
    ) {
        let mut written = paths.subscribe();
        loop {
            let files = self.clone();
            written.mark_unchanged();
            let listed = run_blocking(work, move || files.list_with_changes()).await;
            match listed.map_err(io::Error::from).flatten() {
                Ok(_) if written.has_changed().unwrap_or(false) => continue,
                Ok((found, mergeable)) => {
                    changes.send_replace(mergeable);
                    paths.send_replace(found);
                    if written.wait_for(|paths| !paths.is_empty()).await.is_err() {
                        return;
                    }
                }
                Err(cause) => tracing::warn!(%cause, "cannot look for saved hosts"),
            }
            sleep(LIST_INTERVAL).await;
        }
    }
}
