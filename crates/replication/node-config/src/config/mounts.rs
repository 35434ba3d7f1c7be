//! Finds out from the kernel's list of mounts whether a file system is in memory, so that a reboot deletes its files.
//!
//! The list is `/proc/self/mountinfo` (proc_pid_mountinfo(5)). On a system without it, every file system counts as a disk.

use publish::mounts::Mount;
use rustix::fs::{major, minor, stat};
use std::fs;
use std::path::Path;

/// Whether a reboot deletes `path`, which need not exist yet.
pub fn path_is_in_memory(path: &Path) -> bool {
    // The last ancestor of a relative path is empty: join it to `.`.
    let mut ancestors = path.ancestors().map(|it| Path::new(".").join(it));
    let Some(found) = ancestors.find_map(|path| stat(path).ok()) else {
        return false;
    };
    let device = format!("{}:{}", major(found.st_dev), minor(found.st_dev));
    let mountinfo = fs::read("/proc/self/mountinfo").unwrap_or_default();
    is_in_memory(&String::from_utf8_lossy(&mountinfo), &device, Path::is_dir)
}

/// Whether the file system with this device number, `major:minor`, is in memory, or is an overlay whose changes are, as
/// on a Raspberry Pi with the overlay of `raspi-config` and on OpenWrt during the first boot.
///
/// An overlay is taken for a disk unless its upper directory `is_visible` to this process. In a container, that is a
/// path of the host, about which the container's mounts say nothing.
pub fn is_in_memory(mountinfo: &str, device: &str, is_visible: fn(&Path) -> bool) -> bool {
    let mounts: Vec<_> = mountinfo.lines().filter_map(Mount::parse).collect();
    let Some(mount) = mounts.iter().find(|mount| mount.device == device) else {
        return false;
    };
    let storage = match mount.upper_directory() {
        None => Some(mount),
        Some(upper) if !is_visible(&upper) => None,
        // The last one of several at the same place hides the others.
        Some(upper) => mounts
            .iter()
            .filter(|mount| upper.starts_with(&mount.place))
            .max_by_key(|mount| mount.place.components().count()),
    };
    storage.is_some_and(|mount| matches!(mount.kind, "tmpfs" | "ramfs" | "rootfs"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const RASPBERRY_PI: &str = "\
        23 28 0:21 / /proc rw,relatime shared:12 - proc proc rw\n\
        26 28 179:2 / /media/root-ro ro,relatime shared:2 - ext4 /dev/mmcblk0p2 ro\n\
        27 28 0:24 / /media/root-rw rw,relatime shared:3 - tmpfs tmpfs-root rw\n\
        28 1 0:25 / / rw,relatime shared:1 - overlay overlayroot rw,lowerdir=/media/root-ro,\
        upperdir=/media/root-rw/overlay,workdir=/media/root-rw/overlay-workdir/_\n\
        40 28 8:1 / /mnt/usb rw,relatime shared:20 - ext4 /dev/sda1 rw\n";

    /// For a process that sees every directory.
    fn is_in_memory(mountinfo: &str, device: &str) -> bool {
        super::is_in_memory(mountinfo, device, |_| true)
    }

    #[test]
    fn an_overlay_is_in_memory_if_its_changes_are() {
        for (device, expected) in [
            ("0:24", true),
            ("0:25", true),
            ("8:1", false),
            ("179:2", false),
            ("0:99", false),
        ] {
            assert_eq!(is_in_memory(RASPBERRY_PI, device), expected, "{device}");
        }
    }

    #[test]
    fn openwrt_keeps_changes_in_memory_only_during_its_first_boot() {
        let mounts = |upper: &str| {
            format!(
                "15 14 31:5 / /rom ro,relatime - squashfs /dev/root ro\n\
                 17 14 0:14 / /tmp rw,nosuid,nodev,noatime - tmpfs tmpfs rw\n\
                 20 14 31:6 / /overlay rw,noatime - jffs2 /dev/mtdblock6 rw\n\
                 14 1 0:15 / / rw,noatime - overlay overlayfs:/overlay rw,lowerdir=/,upperdir={upper}/upper\n"
            )
        };
        assert!(is_in_memory(&mounts("/tmp/root"), "0:15"));
        assert!(!is_in_memory(&mounts("/overlay"), "0:15"));
    }

    #[test]
    fn an_overlay_in_a_container_or_without_changes_is_not_in_memory() {
        for options in [
            "rw,lowerdir=/l,upperdir=/var/lib/docker/overlay2/a/diff",
            "ro,lowerdir=/l:/m",
        ] {
            let mounts = format!(
                "51 40 0:50 / / rw - overlay overlay {options}\n52 51 0:51 / /var/lib/d rw - tmpfs tmpfs rw\n"
            );
            assert!(!is_in_memory(&mounts, "0:50"), "{options}");
        }
    }

    #[test]
    fn an_upper_directory_of_the_host_is_not_on_a_tmpfs_of_the_container() {
        let mounts = "51 40 0:50 / / rw - overlay overlay rw,lowerdir=/l,upperdir=/tmp/clone/upper\n\
                      52 51 0:51 / /tmp rw - tmpfs tmpfs rw\n";
        let is_visible = |path: &Path| path == Path::new("/tmp");
        assert!(!super::is_in_memory(mounts, "0:50", is_visible));
        assert!(super::is_in_memory(mounts, "0:51", is_visible));
    }

    #[test]
    fn the_last_mount_at_a_place_hides_the_others() {
        let disk = "30 28 8:1 / /a\\040b rw - ext4 /dev/sda1 rw\n";
        let memory = "31 30 0:40 / /a\\040b rw - tmpfs tmpfs rw\n";
        let overlay =
            "32 28 0:41 / /o rw - overlay o rw,lowerdir=/l,upperdir=/a\\040b/up\\054per\n";
        assert!(is_in_memory(&[disk, memory, overlay].concat(), "0:41"));
        assert!(!is_in_memory(&[memory, disk, overlay].concat(), "0:41"));
    }

    #[test]
    fn other_lines_are_ignored() {
        assert!(!is_in_memory("\n- \n1 2 0:1 / /\n1 2 0:1 - tmpfs\n", "0:1"));
    }
}
