//! What Linux tells about the file system of a shared folder.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

use rustix::fs::{AtFlags, CWD, StatxFlags, major, statfs, statx};
use rustix::io::Errno;

/// Asks the server for the attributes of the folder, which makes the next read a new one. NFS otherwise keeps a directory
/// for up to a minute.
pub(super) fn refresh(folder: &Path) -> io::Result<()> {
    let flags = AtFlags::STATX_FORCE_SYNC;
    match statx(CWD, folder, flags, StatxFlags::BASIC_STATS) {
        // Linux before 4.11, and some containers.
        Ok(_) | Err(Errno::NOSYS) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

pub(super) fn is_local(folder: &Path) -> io::Result<bool> {
    let kind = u32::try_from(statfs(folder)?.f_type).unwrap_or(0);
    Ok(!is_network(kind, major(fs::metadata(folder)?.dev())))
}

/// Whether a file system of this type (statfs(2)) is on another machine. FUSE can be both: sshfs has no device, ntfs-3g
/// has that of the disk.
fn is_network(kind: u32, device_major: u32) -> bool {
    NETWORK.contains(&kind) || (kind == FUSE && device_major == 0)
}

/// NFS, CIFS, SMB 2, 9P, Ceph, AFS.
const NETWORK: [u32; 6] = [
    0x6969,
    0xff53_4d42,
    0xfe53_4d42,
    0x0102_1997,
    0x00c3_6400,
    0x5346_414f,
];
const FUSE: u32 = 0x6573_5546;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_systems_of_other_machines_are_known() {
        const EXT4: u32 = 0xef53;
        for (kind, device_major, expected) in [
            (0x6969, 0, true),
            (0xfe53_4d42, 0, true),
            (FUSE, 0, true),
            (FUSE, 8, false),
            (EXT4, 8, false),
        ] {
            assert_eq!(
                is_network(kind, device_major),
                expected,
                "{kind:x} {device_major}"
            );
        }
        assert!(is_local(Path::new("/proc")).unwrap());
        assert!(is_local(Path::new("/no such folder")).is_err());
    }
}
