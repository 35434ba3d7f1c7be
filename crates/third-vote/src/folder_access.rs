//! Access to a shared folder: that of the operating system, and one in memory for tests.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{Access, AtFlags, CWD, StatxFlags, accessat, major, statfs, statx};
use rustix::io::Errno;

mod memory;

pub use memory::MemoryFolder;

/// The operations on a shared folder. Each blocks, perhaps for ever.
pub trait FolderAccess: fmt::Debug + Send + Sync + 'static {
    /// The names in the folder, as the server has them now: not from a cache.
    fn list(&self, folder: &Path) -> io::Result<Vec<String>>;
    /// Renames within the folder. [`io::ErrorKind::NotFound`]: there is no such name.
    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()>;
    /// Creates a file with this text; an existing one is an error.
    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, folder: &Path, name: &str) -> io::Result<()>;
    /// Whether the folder is on a disk of this machine.
    fn is_local(&self, folder: &Path) -> io::Result<bool>;
    /// Fails if the folder is known to refuse renames. It writes nothing, so success proves nothing.
    fn check_writable(&self, _folder: &Path) -> io::Result<()> {
        Ok(())
    }
}

/// Folders of the operating system.
#[derive(Debug, Default, Clone, Copy)]
pub struct SharedFolder;

impl FolderAccess for SharedFolder {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        // NFS keeps a directory for up to a minute. Asking the server for its attributes makes the next read a new one.
        match statx(
            CWD,
            folder,
            AtFlags::STATX_FORCE_SYNC,
            StatxFlags::BASIC_STATS,
        ) {
            // Linux before 4.11, and some containers.
            Ok(_) | Err(Errno::NOSYS) => {}
            Err(error) => return Err(error.into()),
        }
        let names = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().into_string().ok()));
        // Names that are not UTF-8 are none of ours.
        names.filter_map(Result::transpose).collect()
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        // Without `RENAME_NOREPLACE`, which NFS does not have. Names never come twice, so no file is replaced.
        fs::rename(folder.join(from), folder.join(to))
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        let mut file = File::create_new(folder.join(name))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        fs::remove_file(folder.join(name))
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        let kind = u32::try_from(statfs(folder)?.f_type).unwrap_or(0);
        Ok(!is_network(kind, major(fs::metadata(folder)?.dev())))
    }

    fn check_writable(&self, folder: &Path) -> io::Result<()> {
        match accessat(CWD, folder, Access::WRITE_OK, AtFlags::EACCESS) {
            Err(error @ (Errno::ROFS | Errno::ACCESS)) => Err(error.into()),
            // Old kernels and filters of system calls have other errors, which say nothing about the folder.
            Ok(()) | Err(_) => Ok(()),
        }
    }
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
        assert!(SharedFolder.is_local(Path::new("/proc")).unwrap());
        assert!(SharedFolder.is_local(Path::new("/no such folder")).is_err());
    }
}
