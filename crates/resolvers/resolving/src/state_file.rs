//! The JSON file in which a task that follows a resolver keeps its state.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work, read_to_end, replace};
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tokio::task::JoinError;

/// A file that is read and replaced outside the threads of the runtime.
pub(crate) struct StateFile {
    pub(crate) path: PathBuf,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) work: Work,
}

#[derive(Debug, Error)]
#[error("cannot read or write {0}")]
pub(crate) struct FileError(PathBuf, #[source] io::Error);

/// The outer error is a panic of the thread, which ends the task. After the inner one, the task tries again.
type Accessed<T> = Result<Result<T, FileError>, JoinError>;

impl StateFile {
    /// A missing or damaged file is the default, with which following begins again.
    pub(crate) async fn load<T: DeserializeOwned + Default + Send + 'static>(&self) -> Accessed<T> {
        self.access(|disk, file| {
            if disk.len(file)?.is_none() {
                return Ok(T::default());
            }
            let bytes = read_to_end(disk, file, BYTES_MAX)?;
            Ok(serde_json::from_slice(&bytes).unwrap_or_else(|error| {
                tracing::warn!(%error, file = %file.display(), "the saved state is damaged, so following begins again");
                T::default()
            }))
        })
        .await
    }

    pub(crate) async fn save(&self, state: impl Serialize + Send + 'static) -> Accessed<()> {
        self.access(move |disk, file| {
            if let Some(directory) = file.parent() {
                disk.create_dir_all(directory)?;
            }
            replace(disk, file, &serde_json::to_vec(&state)?).map(drop)
        })
        .await
    }

    async fn access<T: Send + 'static>(
        &self,
        job: impl FnOnce(&dyn Disk, &Path) -> io::Result<T> + Send + 'static,
    ) -> Accessed<T> {
        let disk = Arc::clone(&self.disk);
        let path = self.path.clone();
        let run = move || job(&*disk, &path).map_err(|cause| FileError(path, cause));
        run_blocking(self.work, run).await
    }
}

/// More than 1,000 rows with the maximum of names need, and several times the largest settings of a DHCP server.
const BYTES_MAX: usize = 32 << 20;
