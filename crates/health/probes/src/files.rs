//! The small files of the probes in the data directory. A disk that fails or hangs must not keep a name on a dead address,
//! so a failed write is only a warning.

use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work, read_to_end, replace};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// The writer of such files.
pub struct Files {
    /// The disk with the data directory.
    pub disk: Arc<dyn Disk>,
    /// The data directory.
    pub directory: PathBuf,
    /// Where blocking work runs.
    pub work: Work,
    /// Held by the write in progress, which may outlast its caller.
    pub writing: Arc<Mutex<()>>,
}

impl Files {
    /// Replaces or deletes a file.
    pub(super) async fn store(&self, name: &str, bytes: Option<Vec<u8>>) {
        let (disk, path) = (Arc::clone(&self.disk), self.directory.join(name));
        let stored = async {
            let writing = Arc::clone(&self.writing).lock_owned().await;
            let write = move || {
                let _writing = writing;
                match bytes {
                    Some(bytes) => replace(&*disk, &path, &bytes).map(drop),
                    None => disk.len(&path)?.map_or(Ok(()), |_| disk.remove(&path)),
                }
            };
            run_blocking(self.work, write).await?
        };
        if let Err(cause) = timeout(DISK_TIME, stored)
            .await
            .unwrap_or_else(|late| Err(late.into()))
        {
            tracing::warn!(file = name, %cause, "cannot write a file in the data directory: a restart would find its old content");
        }
    }
}

/// The content of a file, if it exists.
pub(super) fn read(disk: &dyn Disk, path: &Path) -> io::Result<Option<Vec<u8>>> {
    let bytes = disk
        .len(path)?
        .map(|_| read_to_end(disk, path, FILE_BYTES_MAX));
    bytes.transpose()
}

/// How long a move waits for the disk.
pub(super) const DISK_TIME: Duration = Duration::from_secs(1);

/// The verdicts of 100 targets with the longest texts need less.
const FILE_BYTES_MAX: usize = 256 << 10;
