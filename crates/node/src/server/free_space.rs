//! Reports a file system that has too little free space for the next writes, before one of them fails.

use super::core::Core;
use cluster::tasks::Tasks;
use node_config::Environment;
use node_config::config::Config;
use proto::cluster::LowSpace;
use publish::root;
use publish::tick;
use raft_store::StoreStats;
use raft_store::blocking::run_blocking;
use rustix::fs::{StatVfsMountFlags, statvfs};
use std::fs;
use std::path::Path;
use std::time::Duration;
use tokio::sync::watch;

/// Spawns the task, unless the disks of the node are simulated.
pub(super) fn spawn(
    tasks: &mut Tasks,
    core: &Core,
    config: &Config,
    environment: &Environment,
    report: watch::Sender<Option<LowSpace>>,
) {
    if environment.kernel_files.is_none() {
        return;
    }
    let work = environment.store.work;
    let stats = core.stats.clone();
    let data_dir = config.data_dir.clone();
    let hosts_file = (!config.is_witness).then(|| config.hosts_path.clone());
    let look = move || for_data(&data_dir, &stats).or_else(|| for_hosts(hosts_file.as_ref()?));
    tasks.try_until_stop("free-space", async move {
        loop {
            report.send_replace(run_blocking(work, look.clone()).await?);
            tick(work, INTERVAL).await;
        }
    });
}

/// A new Raft snapshot is written beside the old one, and a start after a crash copies the newest segment of the log.
fn for_data(directory: &Path, stats: &StoreStats) -> Option<LowSpace> {
    let sizes = stats.sizes();
    let next_write = sizes.snapshot_bytes + sizes.log_bytes.min(SEGMENT_BYTES);
    FileSystem::of(directory)?.lack(directory, next_write)
}

/// A new hosts file is written beside the old one.
fn for_hosts(file: &Path) -> Option<LowSpace> {
    let next_write = fs::metadata(file).map_or(0, |metadata| metadata.len());
    let file_system =
        FileSystem::of_hosts(file).or_else(|| FileSystem::of_hosts(file.parent()?))?;
    file_system.lack(file, next_write)
}

/// The space that a process without privileges can use, as `df` shows it.
struct FileSystem {
    total_bytes: u64,
    free_bytes: u64,
    /// `None` if their number is not fixed, as with UBIFS and btrfs.
    free_inodes: Option<u64>,
}

impl FileSystem {
    /// `None` if the space is unknown, as with ramfs, or if more of it would not help. A write that fails reports its cause.
    fn of(path: &Path) -> Option<Self> {
        Self::find(path, StatVfsMountFlags::RDONLY)
    }

    /// The unit of a node shows as read-only what its root service writes.
    fn of_hosts(path: &Path) -> Option<Self> {
        if root::service().is_some() {
            return Self::find(path, StatVfsMountFlags::empty());
        }
        Self::of(path)
    }

    fn find(path: &Path, unwritable: StatVfsMountFlags) -> Option<Self> {
        let found = statvfs(path).ok()?;
        if found.f_blocks == 0 || found.f_flag.intersects(unwritable) {
            return None;
        }
        Some(Self {
            total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
            free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
            free_inodes: (found.f_files > 0).then_some(found.f_favail),
        })
    }

    /// What it lacks for a write of `next_write` bytes at `path`, and for a reserve.
    fn lack(&self, path: &Path, next_write: u64) -> Option<LowSpace> {
        // Other programs fill a large disk faster than the flash of a router.
        let reserve = (self.total_bytes / 50).clamp(RESERVE_BYTES_MIN, RESERVE_BYTES_MAX);
        let has_bytes = self.free_bytes >= next_write + reserve;
        let has_inodes = self.free_inodes.is_none_or(|free| free >= INODES_MIN);
        if has_bytes && has_inodes {
            return None;
        }
        Some(LowSpace {
            path: path.display().to_string(),
            free_bytes: self.free_bytes,
            lacks_inodes: has_bytes,
        })
    }
}

const INTERVAL: Duration = Duration::from_secs(3);

/// The size at which the log begins a new segment.
const SEGMENT_BYTES: u64 = 4 << 20;

/// The log grows in steps of this size, each for some 200 changes.
const RESERVE_BYTES_MIN: u64 = 64 << 10;

/// With more, a large disk that works for years would have a warning.
const RESERVE_BYTES_MAX: u64 = 100 << 20;

/// Enough for a segment, a Raft snapshot, a state store and the files for the resolver.
const INODES_MIN: u64 = 16;

#[cfg(test)]
mod tests {
    use super::*;

    const KIB: u64 = 1 << 10;
    const MIB: u64 = 1 << 20;

    #[test]
    fn the_reserve_grows_with_the_file_system() {
        for (total_bytes, next_write, enough) in [
            (256 * KIB, 4 * KIB, 68 * KIB),
            (5000 * KIB, 200 * KIB, 300 * KIB),
            (500 * MIB, 0, 10 * MIB),
            (1_000_000 * MIB, 14 * MIB, 114 * MIB),
        ] {
            let is_low = |free_bytes| {
                let file_system = FileSystem {
                    total_bytes,
                    free_bytes,
                    free_inodes: None,
                };
                file_system.lack(Path::new("/data"), next_write).is_some()
            };
            assert!(!is_low(enough) && is_low(enough - 1), "{total_bytes}");
        }
    }

    #[test]
    fn a_lack_of_inodes_is_named() {
        let lacks_inodes = |free| {
            let file_system = FileSystem {
                total_bytes: MIB,
                free_bytes: MIB,
                free_inodes: Some(free),
            };
            Some(file_system.lack(Path::new("/data"), 0)?.lacks_inodes)
        };
        assert_eq!([15, 16].map(lacks_inodes), [Some(true), None]);
    }

    #[test]
    fn a_file_system_without_a_size_is_never_full() {
        assert!(for_hosts(Path::new("/proc/version")).is_none());
    }
}
