//! The machine's file system, through `std::fs`.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::io::ErrorKind::{QuotaExceeded, StorageFull};
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::{Disk, DiskFile, DiskLock};

/// The machine's file system. Durability requires a file system and device that honour `fdatasync`,
/// such as ext4 and xfs.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

#[derive(Debug)]
struct RealFile {
    file: File,
    /// The offset of the next append.
    end: u64,
    /// The length of the file: `end`, and the zeros after it.
    len: u64,
    /// Whether appends extend the file in advance.
    extends_ahead: bool,
}

/// A file that is extended in advance ends at a multiple of this length, in bytes: enough for some
/// 200 changes in the log.
const AHEAD: u64 = 64 * 1024;

/// The size of a page in bytes. Zeros are written page by page: Linux keeps a longer write as one
/// unit, and counts all of it as written when a part changes.
const PAGE: usize = 4096;

impl RealFile {
    const fn new(file: File, len: u64) -> Self {
        Self {
            file,
            end: len,
            len,
            extends_ahead: false,
        }
    }

    /// Writes zeros after the end, up to a multiple of [`AHEAD`].
    fn extend(&mut self) -> io::Result<()> {
        let zeros = [0; PAGE];
        let until = self.len.next_multiple_of(AHEAD);
        while self.len < until {
            let used = usize::try_from(self.len % PAGE as u64).expect("less than a page");
            let rest = zeros.get(used..).unwrap_or_default();
            self.file.write_all_at(rest, self.len)?;
            self.len += rest.len() as u64;
        }
        Ok(())
    }
}

#[derive(Debug)]
struct RealLock {
    file: File,
}

impl Disk for RealDisk {
    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        fs::create_dir_all(dir)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(dir)? {
            // This crate writes only names in UTF-8.
            names.extend(entry?.file_name().into_string().ok());
        }
        hosts::sort::ascending(&mut names);
        Ok(names)
    }

    fn len(&self, path: &Path) -> io::Result<Option<u64>> {
        match fs::metadata(path) {
            Ok(meta) => Ok(Some(meta.len())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .open(path)?;
        Ok(Box::new(RealFile::new(file, 0)))
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        let len = file.metadata()?.len();
        Ok(Box::new(RealFile::new(file, len)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Box::new(RealLock { file })),
            Err(TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

impl DiskFile for RealFile {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, self.end)?;
        self.end += bytes.len() as u64;
        if self.end <= self.len {
            return Ok(());
        }
        self.len = self.end;
        // Long appends follow each other quickly, and one flush stores many changes.
        if !self.extends_ahead || bytes.len() >= PAGE {
            return Ok(());
        }
        match self.extend() {
            // `bytes` are written; a later append reports that the disk is full.
            Err(error) if matches!(error.kind(), StorageFull | QuotaExceeded) => Ok(()),
            extended => extended,
        }
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn extend_ahead(&mut self) {
        self.extends_ahead = true;
    }

    fn trim(&mut self) -> io::Result<()> {
        // Not `self.len`: on a full disk, some of the zeros of a failed extension are in the file.
        if self.file.metadata()?.len() > self.end {
            self.file.set_len(self.end)?;
        }
        self.len = self.end;
        Ok(())
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut read = 0;
        while let Some(rest) = into.get_mut(read..).filter(|rest| !rest.is_empty()) {
            match self.file.read_at(rest, offset + read as u64) {
                Ok(0) => break,
                Ok(more) => read += more,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(read)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }
}

impl DiskLock for RealLock {}

impl Drop for RealLock {
    /// Closing the file would not always release the lock: a process that another thread is just starting, such as a hook,
    /// has a copy of the open file until it runs its own program.
    fn drop(&mut self) {
        if let Err(cause) = self.file.unlock() {
            tracing::warn!(%cause, "cannot unlock the data directory before its file is closed");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::disk::{read_to_end, replace};

    #[test]
    fn a_lock_is_released_although_a_new_process_has_a_copy_of_its_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lock");
        let file = File::create(&path).unwrap();
        file.try_lock().unwrap();
        let copy = file.try_clone().unwrap();
        drop(RealLock { file });
        drop(RealDisk.lock(&path).unwrap());
        drop(copy);
    }

    #[test]
    fn appended_bytes_are_read_back_up_to_a_limit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let mut file = RealDisk.create(&path).unwrap();
        file.append(b"hello ").unwrap();
        file.append(b"world").unwrap();
        file.sync().unwrap();
        let mut part = [0; 16];
        assert_eq!(file.read_at(&mut part, 6).unwrap(), 5);
        assert_eq!(&part[..5], b"world");
        let mut file = replace(&RealDisk, &path, b"hello").unwrap();
        file.append(b"!").unwrap();
        assert_eq!(read_to_end(&RealDisk, &path, 6).unwrap(), b"hello!");
        let long = read_to_end(&RealDisk, &path, 5).unwrap_err();
        assert_eq!(long.kind(), io::ErrorKind::InvalidData);
        assert_eq!(
            RealDisk.create(&path).unwrap_err().kind(),
            io::ErrorKind::AlreadyExists
        );
        RealDisk.rename(&path, &dir.path().join("b")).unwrap();
        RealDisk.sync_dir(dir.path()).unwrap();
        assert_eq!(RealDisk.list(dir.path()).unwrap(), ["b"]);
        assert_eq!(RealDisk.len(&path).unwrap(), None);
        assert_eq!(RealDisk.len(&dir.path().join("b")).unwrap(), Some(6));
    }

    #[test]
    fn a_file_that_is_extended_ahead_keeps_its_length_during_small_appends() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let len = || RealDisk.len(&path).unwrap().unwrap();
        let mut file = RealDisk.create(&path).unwrap();
        file.append(b"header").unwrap();
        assert_eq!(len(), 6);
        file.extend_ahead();
        let mut expected = b"header".to_vec();
        let mut lengths = BTreeSet::new();
        for number in 0..=u8::MAX {
            file.append(&[number; 300]).unwrap();
            expected.extend_from_slice(&[number; 300]);
            lengths.insert(len());
        }
        assert_eq!(lengths, BTreeSet::from([AHEAD, 2 * AHEAD]));
        let bytes = read_to_end(&RealDisk, &path, usize::MAX).unwrap();
        let (written, zeros) = bytes.split_at(expected.len());
        assert!(written == expected && zeros.iter().all(|byte| *byte == 0));

        // A long append may go beyond the zeros.
        file.append(&[7; 100_000]).unwrap();
        expected.extend_from_slice(&[7; 100_000]);
        assert_eq!(len(), expected.len() as u64);
        file.append(b"end").unwrap();
        expected.extend_from_slice(b"end");
        assert!(len() > expected.len() as u64);
        file.trim().unwrap();
        assert!(read_to_end(&RealDisk, &path, usize::MAX).unwrap() == expected);
        file.append(b"!").unwrap();
        assert!(len() > expected.len() as u64);
        drop(file);

        // Another handle appends after the zeros.
        let zeros = len();
        RealDisk.open(&path).unwrap().append(b"?").unwrap();
        assert_eq!(len(), zeros + 1);
    }

    #[test]
    fn a_lock_is_held_until_it_is_dropped() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("LOCK");
        let held = RealDisk.lock(&path).unwrap();
        assert_eq!(
            RealDisk.lock(&path).unwrap_err().kind(),
            io::ErrorKind::WouldBlock
        );
        drop(held);
        RealDisk.lock(&path).unwrap();
    }
}
