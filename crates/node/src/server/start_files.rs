//! Reports when files that the next start needs are deleted or replaced.
//!
//! The node continues: it may have the last copy of the hosts, and a backup can still save them.

use super::core::Core;
use cluster::tasks::Tasks;
use findings::NodeFault;
use node_config::config::Config;
use node_config::data_dir::MEMBER;
use publish::tick;
use raft_store::StoreStats;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};
use tokio::sync::watch;

const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// Spawns the task, unless the node is simulated. `certificates` returns why their files cannot be used.
pub(super) fn spawn(
    tasks: &mut Tasks,
    core: &Core,
    config: &Config,
    mut certificates: impl FnMut() -> Option<String> + Send + 'static,
    fault: watch::Sender<Option<NodeFault>>,
) {
    let (work, stats, directory) = (core.handles.work, core.stats.clone(), &config.data_dir);
    if work == Work::Inline {
        return;
    }
    let files = ["raft/IDENTITY", MEMBER].map(|name| directory.join(name));
    let mut data = DataFiles {
        files: files.into_iter().filter(|path| path.exists()).collect(),
        raft: directory.join("raft"),
        newest: None,
    };
    // The first look records the log.
    data.lost(&stats);
    let mut check = move || match data.lost(&stats) {
        Some(path) => Some(NodeFault::FilesLost {
            path: path.display().to_string(),
        }),
        None => certificates().map(|why| NodeFault::CertificateFilesLost { why }),
    };
    tasks.try_until_stop("start-files", async move {
        let mut before = None;
        loop {
            tick(work, CHECK_INTERVAL).await;
            let found;
            (found, check) = run_blocking(work, move || (check(), check)).await?;
            // One look may fall between two steps of a renewal or a purge.
            let lasting = found.clone().filter(|_| before.is_some());
            if fault.send_replace(lasting.clone()) != lasting
                && let Some(new) = lasting
            {
                tracing::error!(
                    problem = new.sentence(),
                    "this node lacks files for its next start"
                );
            }
            before = found;
        }
    });
}

/// The files in the data directory.
struct DataFiles {
    /// Those that stay as long as the node is a member.
    files: Vec<PathBuf>,
    raft: PathBuf,
    /// The newest segment of the log, with its inode. The log has it open, so no other file can get that inode.
    newest: Option<(PathBuf, u64)>,
}

impl DataFiles {
    /// The first path that lacks what the node has written. An error other than a missing file is no evidence.
    fn lost(&mut self, stats: &StoreStats) -> Option<PathBuf> {
        let is_gone = |path: &&PathBuf| matches!(path.try_exists(), Ok(false));
        if let Some(path) = self.files.iter().find(is_gone) {
            return Some(path.clone());
        }
        let (wal, snapshots) = (self.raft.join("wal"), self.raft.join("snapshots"));
        let (sizes, mut segments) = (stats.sizes(), list(&wal)?);
        segments.retain(|path| path.extension().is_some_and(|it| it == "wal"));
        let newest = segments.iter().max();
        let newest = newest.and_then(|path| Some((path.clone(), fs::metadata(path).ok()?.ino())));
        // A store that is not on the disk of this machine never had a segment here.
        if let Some(known) = &self.newest {
            let continues = (newest.as_ref()).is_some_and(|it| it == known || it.0 > known.0);
            if !continues || segments.len() < sizes.log_segments {
                return Some(wal);
            }
        }
        self.newest = newest;
        let needs_snapshot = self.newest.is_some() && sizes.snapshot_last.is_some();
        (needs_snapshot && list(&snapshots)?.is_empty()).then_some(snapshots)
    }
}

/// The paths in `directory`, which may be missing; `None` if it cannot be read.
fn list(directory: &Path) -> Option<Vec<PathBuf>> {
    match fs::read_dir(directory) {
        Ok(entries) => entries.map(|it| Some(it.ok()?.path())).collect(),
        Err(cause) => (cause.kind() == io::ErrorKind::NotFound).then(Vec::new),
    }
}
