//! File-system interface of the publisher, and its errors for operators.
//!
//! A node uses [`super::RealFiles`]; tests and simulations use [`super::memory::MemoryFiles`]. All calls block: run
//! them on a thread, not in an async function.

use std::fmt;
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::container::Directory;
use crate::root::io_error;

/// The file operations of the publisher. Unless a call says otherwise, it follows symbolic links.
pub trait Files: fmt::Debug + Send + Sync + 'static {
    /// Removes the temporary files that a killed process left beside `path`, and returns their number.
    fn clean(&self, path: &Path) -> io::Result<usize>;
    /// Returns the metadata of the file at `path`; `None` if there is none. Does not read the content.
    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>>;
    /// Opens the file at `path` for reading; `None` if there is none. Anything but a regular file is an error.
    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>>;
    /// Replaces or creates the file at `path`, which then consists of these parts. A reader sees the old file or the
    /// new one, except after [`Replaced::in_place`]. Durable on return, except after [`Replaced::not_flushed`].
    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError>;
    /// As [`Files::replace`], for a `file` in which only the block with the `rendering` is the caller's.
    fn replace_block(
        &self,
        path: &Path,
        file: &[&[u8]],
        _rendering: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        self.replace(path, file, overwrite)
    }

    /// Opens a file in a directory that a container can change, too. It follows no link.
    fn open_contained(&self, path: &Path) -> io::Result<Box<dyn ReadSeek>> {
        let (directory, name) = Directory::of_file(path)?;
        Ok(Box::new(directory.published(&name)?))
    }

    /// Replaces such a file.
    fn replace_contained(&self, path: &Path, content: Content<'_>) -> io::Result<()> {
        let (directory, name) = Directory::of_file(path)?;
        directory.replace(&name, content, None)
    }

    /// As [`Files::replace`] for any present file, with a content that need not fit into memory.
    fn replace_with(&self, path: &Path, content: Content<'_>) -> Result<(), ReplaceError> {
        self.replace(path, &[&collect(path, content)?], Overwrite::Anything)
            .map(drop)
    }
    /// Overwrites the file at `path` in place, or creates it. Durable on return.
    fn rewrite(&self, path: &Path, bytes: &[u8]) -> Result<(), ReplaceError> {
        self.replace(path, &[bytes], Overwrite::Anything).map(drop)
    }
    /// Returns the path of the copy that [`Files::keep_copy`] made, if it still exists.
    fn copy_of(&self, path: &Path) -> io::Result<Option<PathBuf>>;
    /// Stores `bytes`, the present content of the file at `path`, as a copy beside it, and returns the copy's path.
    /// Replaces an earlier copy. Durable on return.
    fn keep_copy(&self, path: &Path, bytes: &[u8]) -> Result<PathBuf, ReplaceError>;
    /// Removes the copy, if there is one.
    fn remove_copy(&self, path: &Path) -> io::Result<()>;
}

/// Writes the content of a file. It may be called more than once.
pub type Content<'a> = &'a dyn Fn(&mut dyn Write) -> io::Result<()>;

/// The bytes of the content for the file at `path`.
pub(crate) fn collect(path: &Path, content: Content<'_>) -> Result<Vec<u8>, ReplaceError> {
    let mut bytes = Vec::new();
    content(&mut bytes).map_err(|cause| ReplaceError::Write {
        path: path.to_owned(),
        cause,
    })?;
    Ok(bytes)
}

/// Writes the content to a new file, and flushes that.
pub(crate) fn write_durably(file: &std::fs::File, content: Content<'_>) -> io::Result<()> {
    let mut out = io::BufWriter::new(file);
    content(&mut out)?;
    out.flush()?;
    file.sync_all()
}

/// An open file.
pub trait ReadSeek: Read + Seek + Send {}

impl<T: Read + Seek + Send> ReadSeek for T {}

/// Which present file a replacement may overwrite.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Overwrite {
    /// Any file.
    Anything,
    /// Only the file with this metadata, or none if it is `None`: changes of other processes are not overwritten.
    Only(Option<FileMark>),
}

/// Metadata that change with the file: its place, size and times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileMark {
    pub device: u64,
    /// The inode on that device.
    pub inode: u64,
    /// The length in bytes.
    pub size: u64,
    /// The time of the last change of the content, in nanoseconds since the Unix epoch.
    pub modified: i128,
    /// The time of any last change, mode and owner included.
    pub changed: i128,
}

/// The result of a replacement.
#[derive(Debug, Serialize, Deserialize)]
pub struct Replaced {
    /// The new file's metadata when the call returned.
    pub mark: FileMark,
    /// Why the file was overwritten in place instead of replaced by a rename, if so: a reader may have seen a part of
    /// it.
    #[serde(with = "io_error::optional")]
    pub in_place: Option<io::Error>,
    /// Why the directory could not be flushed, if so: readers have the new file, but a power cut could restore the old
    /// one.
    #[serde(with = "io_error::optional")]
    pub not_flushed: Option<io::Error>,
}

/// Why a file was not replaced. The old file is unchanged, except after [`ReplaceError::Torn`].
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum ReplaceError {
    /// The root service does not answer, or the file or its content is not permitted.
    #[error("cannot write {path}: {why}")]
    Refused {
        /// The path as configured.
        path: PathBuf,
        /// The cause, with the next step if there is one.
        why: String,
    },
    /// The path cannot be resolved to its final target.
    #[error("cannot follow {path} to the file it names")]
    Resolve {
        /// The path as configured.
        path: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The target is not a regular file.
    #[error("{path} is a {kind} and is not replaced by a hosts file")]
    NotAFile {
        /// The final target.
        path: PathBuf,
        /// Its kind, such as "directory".
        kind: String,
    },
    /// Another process has changed the file since it was read.
    #[error("another process changed {path} at the same time")]
    Changed {
        /// The final target.
        path: PathBuf,
    },
    /// No temporary file can be created.
    #[error("cannot create a temporary file in {directory}")]
    Create {
        /// The directory of the final target.
        directory: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The new file cannot get the owner, group or mode of the old one.
    #[error("cannot give the new {path} the {what} of the old one")]
    Keep {
        /// The final target.
        path: PathBuf,
        what: String,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The new file cannot be written or flushed.
    #[error("cannot write the new {path}")]
    Write {
        /// The final target.
        path: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The new file cannot be renamed over the old one.
    #[error("cannot replace {path} by the new file")]
    Rename {
        /// The final target.
        path: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// A file that can only be overwritten in place could not be written. Its old content was restored.
    #[error("cannot write {path} in place")]
    InPlace {
        /// The final target.
        path: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The same, and the old content could not be restored. The file may be incomplete until the next attempt succeeds.
    #[error("cannot write {path} in place, and it may be incomplete")]
    Torn {
        /// The final target.
        path: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
    /// The copy was written, but could be lost in a power cut.
    #[error("cannot flush the directory {directory}")]
    SyncDirectory {
        /// The directory of the final target.
        directory: PathBuf,
        #[source]
        #[serde(with = "io_error")]
        cause: io::Error,
    },
}

impl ReplaceError {
    /// [`Self::Refused`] for the file at `path`.
    pub fn refused(path: &Path, why: impl fmt::Display) -> Self {
        Self::Refused {
            path: path.to_owned(),
            why: why.to_string(),
        }
    }

    /// Whether the old file is unchanged.
    pub(super) fn keeps_old_file(&self) -> bool {
        !matches!(self, Self::Torn { .. })
    }

    /// Whether the disk has no room for a second file.
    pub(super) fn is_full_disk(&self) -> bool {
        matches!(self, Self::Create { cause, .. } | Self::Write { cause, .. } if cause.kind() == ErrorKind::StorageFull)
    }

    /// Whether a whole file was written and flushed in vain, and every retry will do the same until an operator fixes
    /// the cause: the target is immutable or cannot be written.
    pub(super) fn is_costly(&self) -> bool {
        let lasts = |cause: &io::Error| {
            matches!(
                cause.kind(),
                ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem
            )
        };
        matches!(self, Self::Rename { cause, .. } if lasts(cause))
    }

    /// The failure, its cause and what the operator can do, in one line.
    pub fn report(&self) -> String {
        self.report_for(HOSTS_PATH)
    }

    /// [`Self::report`] for another file than the hosts file. `setting` names its place in the configuration.
    pub(crate) fn report_for(&self, setting: &str) -> String {
        match self.cause() {
            None if matches!(self, Self::Changed { .. }) => {
                format!("{self}; the node retries and keeps the change of the other process")
            }
            None if matches!(self, Self::Refused { .. }) => self.to_string(),
            None => format!("{self}; name a file in {setting}"),
            Some(cause) => format!("{self}: {cause}; {}", advice(cause, setting)),
        }
    }

    fn cause(&self) -> Option<&io::Error> {
        match self {
            Self::Refused { .. } | Self::NotAFile { .. } | Self::Changed { .. } => None,
            Self::Resolve { cause, .. }
            | Self::Create { cause, .. }
            | Self::Keep { cause, .. }
            | Self::Write { cause, .. }
            | Self::Rename { cause, .. }
            | Self::InPlace { cause, .. }
            | Self::Torn { cause, .. }
            | Self::SyncDirectory { cause, .. } => Some(cause),
        }
    }
}

/// The setting with the place of the hosts file.
pub(super) const HOSTS_PATH: &str = "[hosts] path";

/// What an operator can do about `cause`, for the file at the place in `setting`. The node retries in any case.
pub(super) fn advice(cause: &io::Error, setting: &str) -> String {
    match cause.kind() {
        ErrorKind::NotFound => "create the directory".to_owned(),
        ErrorKind::IsADirectory => format!("name a file in {setting}"),
        ErrorKind::NotADirectory => format!("correct {setting}: a part of it is not a directory"),
        ErrorKind::ReadOnlyFilesystem => {
            format!("mount the file system writable, or name another place in {setting}")
        }
        ErrorKind::StorageFull => "free space or inodes on the file system".to_owned(),
        ErrorKind::QuotaExceeded => "raise the quota of the node's user, or free space".to_owned(),
        ErrorKind::PermissionDenied => {
            "let the node's user write to the directory and own the file, and see that neither is \
             immutable (lsattr)"
                .to_owned()
        }
        ErrorKind::FileTooLarge => {
            format!("name another file in {setting}: this one is no hosts file")
        }
        ErrorKind::InvalidFilename => format!("choose a shorter name in {setting}"),
        _ => "the node retries; if this persists, check the disk and the kernel log".to_owned(),
    }
}
