//! Measures fsync latency, the lower bound of a commit.

use super::histogram::Histogram;
use super::latency_row;
use crate::output::DiskReport;
use reports::failure::{Failure, reasons};
use std::fs::{File, OpenOptions};
use std::io::{self, Seek as _, Write as _};
use std::path::Path;
use std::time::{Duration, Instant};

/// The file is truncated beyond this size, so that a long run does not fill the disk.
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Appends `bytes` and calls `fdatasync` repeatedly, as the log does. The file is unlinked as soon as it is open, so
/// that nothing remains in `directory`.
pub(crate) fn run(directory: &Path, bytes: usize, time: Duration) -> Result<DiskReport, Failure> {
    let refused = |cause: io::Error| {
        Failure::of(
            reasons::DISK,
            format!("cannot measure {}: {cause}", directory.display()),
        )
    };
    let mut file = unlinked_file(directory).map_err(refused)?;
    let block = vec![b'x'; bytes];
    let mut took = Histogram::new();
    let start = Instant::now();
    let mut length = 0;
    while start.elapsed() < time {
        if length > FILE_BYTES_MAX {
            file.set_len(0)
                .and_then(|()| file.rewind())
                .map_err(refused)?;
            length = 0;
        }
        let since = Instant::now();
        file.write_all(&block)
            .and_then(|()| file.sync_data())
            .map_err(refused)?;
        took.note(since.elapsed());
        length += u64::try_from(bytes).unwrap_or(u64::MAX);
    }
    Ok(DiskReport {
        directory: directory.display().to_string(),
        bytes,
        latency: vec![latency_row("append", &took, took.total(), start.elapsed())],
    })
}

fn unlinked_file(directory: &Path) -> io::Result<File> {
    let path = directory.join(format!(".router-hosts-bench.{}.tmp", std::process::id()));
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .open(&path)?;
    std::fs::remove_file(&path)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_file_remains_in_the_directory() {
        let directory = tempfile::tempdir().unwrap();
        let report = run(directory.path(), 200, Duration::from_millis(20)).unwrap();
        assert!(report.latency[0].count > 0);
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
        let absent = directory.path().join("absent");
        assert!(run(&absent, 200, Duration::from_millis(20)).is_err());
    }
}
