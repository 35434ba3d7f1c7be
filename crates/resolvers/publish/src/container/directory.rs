//! Writes in a directory that a container can change, too.
//!
//! No symbolic link in it is followed: the container could otherwise make the node write any file of the machine.

mod exchange;

use std::fs::{File, Metadata, Permissions};
use std::io::{self, Read as _};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::Path;
use std::thread;
use std::time::Duration;

use rustix::fs::{
    AtFlags, FlockOperation, Mode, OFlags, fchmod, flock, fsync, mkdirat, open, openat, renameat,
    unlinkat,
};
use rustix::io::Errno;

use crate::file_system::{Content, write_durably};

/// An open directory.
#[derive(Debug)]
pub struct Directory(OwnedFd);

const DIRECTORY: OFlags = OFlags::DIRECTORY.union(OFlags::CLOEXEC);

const LOCK_TRIES: u32 = 200;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// A named pipe in the place of a file must not block.
const FILE: OFlags = OFlags::NOFOLLOW
    .union(OFlags::NONBLOCK)
    .union(OFlags::CLOEXEC);

impl Directory {
    /// Opens the directory that the container has mounted.
    ///
    /// # Errors
    /// It is missing.
    pub fn open(path: &Path) -> io::Result<Self> {
        Ok(Self(open(path, DIRECTORY, Mode::empty())?))
    }

    /// Opens the directory of the file at an absolute `path`, and returns it with the name of the file.
    ///
    /// # Errors
    /// As [`Self::below`], for each directory in the path.
    pub fn of_file(path: &Path) -> io::Result<(Self, String)> {
        let mut names = Vec::from_iter(path.iter().skip(1).map(|name| name.to_string_lossy()));
        let file = names.pop().ok_or(io::ErrorKind::InvalidFilename)?;
        let mut directory = Self::open(Path::new("/"))?;
        for name in names {
            directory = directory.below(&name)?;
        }
        Ok((directory, file.into_owned()))
    }

    /// Gives the directory to a user.
    ///
    /// # Errors
    /// This process may not do that.
    pub fn give_to(&self, uid: u32) -> io::Result<()> {
        fchown(&self.0, Some(uid), None)
    }

    /// Opens a directory in this one. A missing one is created, for all users to read.
    ///
    /// # Errors
    /// The name is that of a link or a file.
    pub fn below(&self, name: &str) -> io::Result<Self> {
        let mode = Mode::from_raw_mode(0o755);
        let is_new = match mkdirat(&self.0, name, mode) {
            Err(Errno::EXIST) => false,
            made => made.map(|()| true)?,
        };
        let below = openat(&self.0, name, DIRECTORY | OFlags::NOFOLLOW, Mode::empty())?;
        if is_new {
            // Whatever the umask is.
            fchmod(&below, mode)?;
        }
        Ok(Self(below))
    }

    /// Gives a file these bytes, for all users to read. Pi-hole takes the file at each start and closes it to others, so
    /// the earlier owner and mode are not kept.
    ///
    /// # Errors
    /// The file cannot be written, and stays as it was.
    pub fn publish(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let is_current = self.published(name).and_then(|file| {
            let mut present = Vec::new();
            file.take(bytes.len() as u64 + 1)
                .read_to_end(&mut present)?;
            Ok(present == bytes)
        });
        // If the file cannot be read, the write replaces it or reports the cause.
        match is_current {
            Ok(true) => Ok(()),
            _ => self.replace(name, &|out| out.write_all(bytes), None),
        }
    }

    /// Opens a file, unless the node has closed it to the container.
    pub(crate) fn published(&self, name: &str) -> io::Result<File> {
        let (file, found) = self.file(name)?;
        if found.mode() & 0o004 == 0 && found.uid() == rustix::process::geteuid().as_raw() {
            return Err(io::Error::other("other users cannot read it"));
        }
        Ok(file)
    }

    /// The text of a file.
    ///
    /// # Errors
    /// It is missing, no regular file, or not in UTF-8.
    pub fn read(&self, name: &str) -> io::Result<String> {
        io::read_to_string(self.file(name)?.0)
    }

    /// Gives a file of the resolver this text, and keeps its owner and mode.
    ///
    /// # Errors
    /// The file cannot be written, and stays as it was.
    pub fn edit(&self, name: &str, text: &str) -> io::Result<()> {
        self.replace(
            name,
            &|out| out.write_all(text.as_bytes()),
            Some(&self.file(name)?.1),
        )
    }

    /// Removes a file, if it exists.
    ///
    /// # Errors
    /// The file stays.
    pub fn remove(&self, name: &str) -> io::Result<()> {
        match unlinkat(&self.0, name, AtFlags::empty()) {
            Err(Errno::NOENT) => Ok(()),
            removed => Ok(removed?),
        }
    }

    /// Opens a directory in this one, without creating it.
    ///
    /// # Errors
    /// It is missing, a link or a file.
    pub fn existing(&self, name: &str) -> io::Result<Self> {
        let flags = DIRECTORY | OFlags::NOFOLLOW;
        Ok(Self(openat(&self.0, name, flags, Mode::empty())?))
    }

    /// Opens a file for reading.
    ///
    /// # Errors
    /// It is missing, or no regular file.
    pub fn file(&self, name: &str) -> io::Result<(File, Metadata)> {
        let file = File::from(openat(&self.0, name, FILE, Mode::empty())?);
        let found = file.metadata()?;
        match found.is_file() {
            true => Ok((file, found)),
            false => Err(io::Error::other("it is no regular file")),
        }
    }

    /// Without the metadata of an earlier file, all users can read the new one.
    pub(crate) fn replace(
        &self,
        name: &str,
        content: Content<'_>,
        like: Option<&Metadata>,
    ) -> io::Result<()> {
        // The dot hides it from `conf-dir`. An earlier process may have left it.
        let temporary = format!(".{name}.new");
        let is_locked = self.lock();
        let replaced = self
            .create(&temporary, content, like)
            .and_then(|()| Ok(renameat(&self.0, &temporary, &self.0, name)?));
        if is_locked {
            flock(&self.0, FlockOperation::Unlock)?;
        }
        replaced?;
        self.flush()
    }

    /// The node and a command use the same temporary names. False if the file system has no such lock, or if it is not free
    /// in time: the container can take it, too.
    fn lock(&self) -> bool {
        for _ in 0..LOCK_TRIES {
            match flock(&self.0, FlockOperation::NonBlockingLockExclusive) {
                Err(Errno::WOULDBLOCK) => thread::sleep(LOCK_PAUSE),
                locked => return locked.is_ok(),
            }
        }
        false
    }

    fn create(&self, name: &str, content: Content<'_>, like: Option<&Metadata>) -> io::Result<()> {
        self.remove(name)?;
        let flags = FILE | OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL;
        let file = File::from(openat(&self.0, name, flags, Mode::from_raw_mode(0o600))?);
        file.set_permissions(like.map_or(Permissions::from_mode(0o644), Metadata::permissions))?;
        if let Some(like) = like {
            fchown(&file, Some(like.uid()), Some(like.gid()))?;
        }
        write_durably(&file, content)
    }

    fn flush(&self) -> io::Result<()> {
        match fsync(&self.0) {
            // Some file systems do not support this flush.
            Err(Errno::INVAL) => Ok(()),
            flushed => Ok(flushed?),
        }
    }
}
