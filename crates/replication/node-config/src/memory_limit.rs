//! The memory that this process may use.
//!
//! It is the configured limit. Without one, it is the smallest of the limits of the control groups that the process
//! belongs to, which service managers and containers set, and the memory of the machine, swap included: many routers
//! compress unused pages (zram).

use hosts::memory::LIMIT_MIN;
use std::fs;
use std::path::{Path, PathBuf};

/// Memory of the machine that is left to the kernel and to other programs, at least; a small router uses so much. It is
/// an eighth of a larger memory.
const RESERVE_MIN: u64 = 16 << 20;

/// Returns the limit in bytes. `root` has the directories `proc` and `sys` of the kernel; without it, only the
/// configuration limits the memory. A limit too small for any node counts as [`LIMIT_MIN`].
///
/// The configured limit counts even if it is above the others: the operator may know better.
pub fn memory_limit(configured: Option<u64>, root: Option<&Path>) -> Option<u64> {
    let detected = || {
        let root = root?;
        let total = machine_total(root);
        let machine = total.map(|total| total.saturating_sub(RESERVE_MIN.max(total / 8)));
        machine.into_iter().chain(control_group_limits(root)).min()
    };
    let limit = configured.or_else(detected);
    limit.map(|limit| limit.max(LIMIT_MIN))
}

/// The memory and swap of the machine, from lines such as `MemTotal:  59412 kB`.
fn machine_total(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let bytes = |name| {
        let value = text.lines().find_map(|line| line.strip_prefix(name))?;
        let kib: u64 = value.trim().strip_suffix(" kB")?.parse().ok()?;
        kib.checked_mul(1024)
    };
    Some(bytes("MemTotal:")?.saturating_add(bytes("SwapTotal:").unwrap_or(0)))
}

/// The limits of the control groups of this process and of their parents. Each line of `/proc/self/cgroup` has a group:
/// `0::/path` (version 2) or `4:memory:/path` (version 1). A container may not see the upper part of the path; then the
/// top directory is its own group.
fn control_group_limits(root: &Path) -> Vec<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    let files = groups.lines().flat_map(|line| {
        let mut fields = line.splitn(3, ':').skip(1);
        let (controllers, path) = (fields.next(), fields.next().unwrap_or_default());
        let place = match controllers {
            Some("") => Some(("sys/fs/cgroup", "memory.max")),
            Some(names) if names.split(',').any(|name| name == "memory") => {
                Some(("sys/fs/cgroup/memory", "memory.limit_in_bytes"))
            }
            _ => None,
        };
        place.map_or_else(Vec::new, |(top, file)| {
            let path = Path::new(path.trim_start_matches('/'));
            let directories = path.ancestors().map(|group| root.join(top).join(group));
            directories.map(|group| group.join(file)).collect()
        })
    });
    // A group without a limit has the text `max`, or a number above any memory.
    files
        .filter_map(|file: PathBuf| read_number(&file))
        .collect()
}

fn read_number(file: &Path) -> Option<u64> {
    fs::read_to_string(file).ok()?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// Creates files below a new directory.
    fn machine(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        root
    }

    const ROUTER: (&str, &str) = (
        "proc/meminfo",
        "MemTotal:          65536 kB\nMemFree:           20000 kB\n",
    );

    #[test]
    fn the_smallest_limit_counts() {
        let service = "0::/system.slice/router-hosts.service\n";
        let own = "sys/fs/cgroup/system.slice/router-hosts.service/memory.max";
        let parent = "sys/fs/cgroup/system.slice/memory.max";
        for (files, expected) in [
            (vec![ROUTER], 48),
            (
                vec![ROUTER, ("proc/self/cgroup", service), (own, "max\n")],
                48,
            ),
            (
                vec![ROUTER, ("proc/self/cgroup", service), (own, "33554432\n")],
                32,
            ),
            (
                vec![
                    ROUTER,
                    ("proc/self/cgroup", service),
                    (own, "max\n"),
                    (parent, "41943040\n"),
                ],
                40,
            ),
        ] {
            let root = machine(&files);
            let limit = memory_limit(None, Some(root.path()));
            assert_eq!(limit, Some(expected * MIB), "{files:?}");
        }
    }

    #[test]
    fn control_groups_of_version_1_count_also_in_a_container() {
        let groups = "7:cpu,cpuacct:/docker/a1\n4:memory:/docker/a1\n0::/docker/a1\n";
        let unlimited = "9223372036854771712\n";
        for (path, text, expected) in [
            ("sys/fs/cgroup/memory/docker/a1", "33554432\n", 32),
            ("sys/fs/cgroup/memory", "33554432\n", 32),
            ("sys/fs/cgroup/memory", unlimited, 48),
            ("sys/fs/cgroup/cpu,cpuacct/docker/a1", "1\n", 48),
        ] {
            let file = format!("{path}/memory.limit_in_bytes");
            let root = machine(&[ROUTER, ("proc/self/cgroup", groups), (file.as_str(), text)]);
            let limit = memory_limit(None, Some(root.path()));
            assert_eq!(limit, Some(expected * MIB), "{path}: {text}");
        }
    }

    #[test]
    fn a_configured_limit_replaces_the_detected_one() {
        let root = machine(&[ROUTER]);
        for configured in [20, 60, 100] {
            let limit = memory_limit(Some(configured * MIB), Some(root.path()));
            assert_eq!(limit, Some(configured * MIB));
        }
    }

    #[test]
    fn swap_counts_as_memory() {
        let text = "MemTotal:   65536 kB\nSwapCached:   100 kB\nSwapTotal:   32768 kB\n";
        let root = machine(&[("proc/meminfo", text)]);
        assert_eq!(memory_limit(None, Some(root.path())), Some(80 * MIB));
    }

    #[test]
    fn without_the_files_of_the_kernel_only_the_configuration_counts() {
        let empty = machine(&[]);
        for root in [None, Some(empty.path())] {
            assert_eq!(memory_limit(None, root), None);
            assert_eq!(memory_limit(Some(32 * MIB), root), Some(32 * MIB));
        }
        assert_eq!(memory_limit(Some(1), None), Some(LIMIT_MIN));
    }
}
