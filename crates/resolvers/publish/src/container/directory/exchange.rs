//! Replaces a file that its owner may replace at the same moment, without a common lock.
//!
//! The new file is complete and flushed before it gets the name, so a crash, a power cut or a full disk leaves the old
//! text or the new one. The two files exchange their names, which shows afterwards what was replaced.

use std::io::{self, ErrorKind, Read as _};

use rustix::fs::{RenameFlags, fstatvfs, renameat, renameat_with};
use rustix::io::Errno;

use super::Directory;

impl Directory {
    /// Gives a file the text `new` if it still has the text `old`, and returns whether it did. Owner and mode stay.
    ///
    /// # Errors
    /// The file cannot be written, or its disk is nearly full.
    pub fn edit_if(&self, name: &str, old: &str, new: &str) -> io::Result<bool> {
        let disk = fstatvfs(&self.0)?;
        let needed = SPARE_BYTES + COPIES * new.len() as u64;
        if disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < needed {
            return Err(io::Error::new(
                ErrorKind::StorageFull,
                "its disk is nearly full",
            ));
        }

        let temporary = format!(".{name}.next");
        let (_, like) = self.file(name)?;
        let is_edited = self
            .create(
                &temporary,
                &|out| out.write_all(new.as_bytes()),
                Some(&like),
            )
            .and_then(|()| Ok(self.has(name, old)? && self.exchange(&temporary, name, old)?));
        self.remove(&temporary)?;
        self.flush()?;
        is_edited
    }

    fn exchange(&self, temporary: &str, name: &str, old: &str) -> io::Result<bool> {
        let exchange = || renameat_with(&self.0, temporary, &self.0, name, RenameFlags::EXCHANGE);
        match exchange() {
            // As on NFS. Only the comparison before protects the owner's write there.
            Err(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
                renameat(&self.0, temporary, &self.0, name)?;
                return Ok(true);
            }
            exchanged => exchanged?,
        }
        let was_unchanged = self.has(temporary, old);
        if !matches!(was_unchanged, Ok(true)) {
            exchange()?;
        }
        was_unchanged
    }

    fn has(&self, name: &str, text: &str) -> io::Result<bool> {
        let mut present = Vec::new();
        let (file, _) = self.file(name)?;
        file.take(text.len() as u64 + 1).read_to_end(&mut present)?;
        Ok(present == text.as_bytes())
    }
}

/// Pi-hole answers an edit with a new file, a backup and a hosts file. On a full disk, it installs a truncated file.
const COPIES: u64 = 4;

/// Room for what other programs write until Pi-hole has done that.
const SPARE_BYTES: u64 = 1 << 20;

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_write_of_the_owner_survives_before_and_after_the_comparison() {
        let dir = tempfile::tempdir().unwrap();
        let directory = Directory::open(dir.path()).unwrap();
        fs::write(dir.path().join("file"), "theirs").unwrap();
        assert!(!directory.edit_if("file", "old", "ours").unwrap());

        fs::write(dir.path().join("next"), "ours").unwrap();
        assert!(!directory.exchange("next", "file", "old").unwrap());
        assert_eq!(directory.read("file").unwrap(), "theirs");
    }

    #[test]
    fn no_byte_of_the_old_file_changes_and_the_rest_of_a_killed_write_goes() {
        let dir = tempfile::tempdir().unwrap();
        let directory = Directory::open(dir.path()).unwrap();
        fs::write(dir.path().join("file"), "old").unwrap();
        fs::write(dir.path().join(".file.next"), "ne").unwrap();
        let (old, _) = directory.file("file").unwrap();

        assert!(directory.edit_if("file", "old", "new").unwrap());
        assert_eq!(io::read_to_string(old).unwrap(), "old");
        assert_eq!(directory.read("file").unwrap(), "new");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
