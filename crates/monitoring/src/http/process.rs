//! Memory and files of this process, from the files of the Linux kernel. On other systems they are unknown.

use std::fs;

/// The memory of the process that is not swapped out, in bytes.
pub(super) fn resident_bytes() -> Option<u64> {
    resident(&fs::read_to_string("/proc/self/status").ok()?)
}

/// The number of open files and connections.
pub(super) fn open_files() -> Option<usize> {
    // The directory itself is open while it is read.
    let files = fs::read_dir("/proc/self/fd").ok()?;
    Some(files.count().saturating_sub(1))
}

/// Reads a line such as `VmRSS:      5316 kB`.
fn resident(status: &str) -> Option<u64> {
    let value = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = value.trim().strip_suffix(" kB")?.parse().ok()?;
    kib.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_resident_memory_is_read_in_bytes() {
        let status = "VmHWM:\t    9000 kB\nVmRSS:\t    5316 kB\nThreads:\t4\n";
        assert_eq!(resident(status), Some(5316 * 1024));
        assert_eq!(resident("Threads:\t4\n"), None);
    }
}
