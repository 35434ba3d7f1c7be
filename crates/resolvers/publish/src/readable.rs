//! Reads the files of a resolver, and the secrets that the configuration names. All calls block.
//!
//! A process reads what it may read by itself. For the rest, a node asks its [root service](crate::root), which answers only
//! for the files that it has found itself, with the metadata of the original, and with an empty line for each one that the
//! node does not need.

use std::fs::{self, File, Metadata};
use std::io::{self, Cursor, ErrorKind, Read};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::fs::{FileType, RawMode};
use serde::{Deserialize, Serialize};

use crate::atomic_replace::mark_of;
use crate::root::{self, Client, Request};
use crate::{FileMark, ReadSeek};

/// The metadata of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    pub mark: FileMark,
    /// The type and the permissions, as in stat(2).
    pub mode: u32,
}

impl Status {
    pub(crate) fn of(metadata: &Metadata) -> Self {
        Self {
            mark: mark_of(metadata),
            mode: metadata.mode(),
        }
    }

    /// Whether it is a regular file.
    pub fn is_file(self) -> bool {
        self.kind() == FileType::RegularFile
    }

    /// Whether it is a directory.
    pub fn is_dir(self) -> bool {
        self.kind() == FileType::Directory
    }

    /// The time of the last change of the content.
    pub fn modified(self) -> SystemTime {
        time_of(self.mark.modified)
    }

    /// The time of any last change, which only the kernel sets.
    pub fn changed(self) -> SystemTime {
        time_of(self.mark.changed)
    }

    pub(crate) fn kind_if_not_a_file(self) -> Option<&'static str> {
        match self.kind() {
            FileType::RegularFile => None,
            FileType::Directory => Some("directory"),
            FileType::Fifo => Some("named pipe"),
            FileType::Socket => Some("socket"),
            _ => Some("device"),
        }
    }

    fn kind(self) -> FileType {
        FileType::from_raw_mode(self.mode as RawMode)
    }
}

/// The metadata of the file or directory at `path`, after following links.
///
/// # Errors
/// It is missing, or out of reach.
pub fn status(path: &Path) -> io::Result<Status> {
    let own = fs::metadata(path).map(|metadata| Status::of(&metadata));
    or_from_root(own, |service| service.ask(&Request::Status(path.into())))
}

/// The first paths in a directory, sorted.
///
/// # Errors
/// As [`status`].
pub fn list(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let here = Path::new(".").join(directory);
    let own = fs::read_dir(here).and_then(|entries| {
        let entries = entries.take(ENTRIES_MAX);
        entries
            .map(|entry| Ok(directory.join(entry?.file_name())))
            .collect()
    });
    let ask = |service: &'static Client| service.ask(&Request::List(directory.into()));
    let mut paths: Vec<PathBuf> = or_from_root(own, ask)?;
    paths.sort_unstable();
    Ok(paths)
}

/// Opens a file. That blocks for a named pipe, so the caller looks at the [`status`] first.
///
/// # Errors
/// As [`status`].
pub fn open(path: &Path) -> io::Result<Box<dyn Read + Send>> {
    let own = File::open(path).map(|file| Box::new(file) as Box<dyn Read + Send>);
    or_from_root(own, |service| Ok(Box::new(service.read(path)?)))
}

/// The text of a file.
///
/// # Errors
/// As [`status`], or it is not in UTF-8.
pub fn text(path: &Path) -> io::Result<String> {
    io::read_to_string(open(path)?)
}

/// As [`open`]. A file from the root service is in memory then.
pub(crate) fn open_seekable(path: &Path) -> io::Result<Box<dyn ReadSeek>> {
    let own = File::open(path).map(|file| Box::new(file) as Box<dyn ReadSeek>);
    or_from_root(own, |service| in_memory(service, path))
}

/// The file at `path`, as the root service shows it.
pub(crate) fn in_memory(service: &Client, path: &Path) -> io::Result<Box<dyn ReadSeek>> {
    let mut bytes = Vec::new();
    service.read(path)?.read_to_end(&mut bytes)?;
    Ok(Box::new(Cursor::new(bytes)))
}

/// The `own` result, unless this process lacks the permission and has a root service.
fn or_from_root<T>(
    own: io::Result<T>,
    ask: impl FnOnce(&'static Client) -> io::Result<T>,
) -> io::Result<T> {
    match (own, root::service()) {
        (Err(cause), Some(service)) if cause.kind() == ErrorKind::PermissionDenied => ask(service),
        (own, _) => own,
    }
}

/// A time before 1970 counts as that moment.
fn time_of(nanos: i128) -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(u64::try_from(nanos.max(0)).unwrap_or(u64::MAX))
}

/// Far more than the files that are read in one directory.
const ENTRIES_MAX: usize = 10_000;
