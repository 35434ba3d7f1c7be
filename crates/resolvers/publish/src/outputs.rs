//! The files that a node gives its resolver, and the checks before each write of one (ADR 89).
//!
//! A file that a resolver includes is a setting of root. So each line is parsed, and is written only if it is in the one
//! spelling in which the product renders such a line. The root service writes through [`CheckedFiles`], and so does a node
//! without that service.

mod lines;
#[cfg(test)]
mod tests;

pub use lines::{check, is_localhost};

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hosts_formats::{block, render};
use identity::uri_name::ClusterId;
use serde::{Deserialize, Serialize};

use crate::limits::{OTHER_OUTPUT_BYTES_MAX, OUTPUT_BYTES_MAX};
use crate::{
    Content, FileMark, Files, Mode, Overwrite, ReadSeek, ReplaceError, Replaced, current_file,
    own_name,
};

/// A kind of file. A node has at most one of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FileKind {
    /// The hosts file, or the block in it.
    Hosts,
    /// The second hosts file.
    Leases,
    /// The servers file of dnsmasq.
    Servers,
    /// The directives from which OpenWrt answers records after a boot.
    Records,
    /// The static leases.
    Reservations,
    /// The local data of Unbound.
    LocalData,
}

impl FileKind {
    /// All kinds.
    pub const ALL: [Self; 6] = [
        Self::Hosts,
        Self::Leases,
        Self::Servers,
        Self::Records,
        Self::Reservations,
        Self::LocalData,
    ];

    /// The size of the largest such file.
    pub const fn bytes_max(self) -> u64 {
        match self {
            Self::Hosts | Self::LocalData => OUTPUT_BYTES_MAX,
            Self::Leases | Self::Servers | Self::Records | Self::Reservations => {
                OTHER_OUTPUT_BYTES_MAX
            }
        }
    }
}

/// The files of one configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outputs {
    pub paths: Vec<(FileKind, PathBuf)>,
    /// Which part of the hosts file is the node's.
    pub mode: Mode,
    /// Whether a container can change the directory of the local data.
    pub is_contained: bool,
}

impl Outputs {
    /// The path of this kind of file.
    ///
    /// # Errors
    /// The configuration has none.
    pub fn path(&self, output: FileKind) -> io::Result<&Path> {
        let found = self.paths.iter().find(|(kind, _)| *kind == output);
        let (_, path) = found.ok_or_else(|| io::Error::other(NOT_CONFIGURED))?;
        Ok(path)
    }

    /// The kind of the file at `path`.
    pub(crate) fn kind(&self, path: &Path) -> io::Result<FileKind> {
        let found = self.paths.iter().find(|(_, own)| own == path);
        let (kind, _) = found.ok_or_else(|| io::Error::other(NOT_CONFIGURED))?;
        Ok(*kind)
    }
}

const NOT_CONFIGURED: &str = "the configuration does not name that file any more: restart the node";

/// Writes only the files of one configuration, and only lines of their kind. All calls block.
#[derive(Debug)]
pub struct CheckedFiles {
    inner: Arc<dyn Files>,
    outputs: Outputs,
}

impl CheckedFiles {
    /// Checks the writes to `inner`.
    pub fn new(inner: Arc<dyn Files>, outputs: Outputs) -> Self {
        Self { inner, outputs }
    }

    /// The files that it writes.
    pub const fn outputs(&self) -> &Outputs {
        &self.outputs
    }

    /// Gives a file the `text` from a node, in the way that its reader needs. Returns `None` for a file that keeps its inode,
    /// and for the local data.
    ///
    /// # Errors
    /// As [`Files::replace`].
    pub fn put(
        &self,
        output: FileKind,
        text: &[u8],
        overwrite: Overwrite,
    ) -> Result<Option<Replaced>, ReplaceError> {
        let path = self.path(output)?;
        let content: Content<'_> = &|out| out.write_all(text);
        match output {
            FileKind::Hosts if self.outputs.mode == Mode::Block => {
                self.put_block(path, text, overwrite).map(Some)
            }
            FileKind::Hosts | FileKind::Leases | FileKind::Records | FileKind::Reservations => {
                self.replace(path, &[text], overwrite).map(Some)
            }
            FileKind::Servers => self.rewrite(path, text).map(|()| None),
            FileKind::LocalData if self.outputs.is_contained => self
                .replace_contained(path, content)
                .map(|()| None)
                .map_err(|cause| ReplaceError::refused(path, cause)),
            FileKind::LocalData => self.replace_with(path, content).map(|()| None),
        }
    }

    /// Copies the hosts file before its first block, and returns the path of the copy.
    ///
    /// # Errors
    /// As [`Files::keep_copy`].
    pub fn copy_hosts(&self) -> Result<PathBuf, ReplaceError> {
        let path = self.path(FileKind::Hosts)?;
        let (_, file) = self.read(path)?;
        if block::find(&file) != Ok(None) {
            let path = path.to_owned();
            return Err(ReplaceError::Changed { path });
        }
        self.inner.keep_copy(path, &file)
    }

    /// Why the present content of the hosts file permits no write, with the next step.
    pub fn hosts_fault(&self) -> Option<String> {
        let path = self.outputs.path(FileKind::Hosts).ok()?;
        let any_cluster = ClusterId::from_u128(0);
        let inspected = current_file::inspect(self, path, any_cluster, self.outputs.mode, false);
        inspected.err().map(|fault| fault.report())
    }

    /// The lines around the block come from the present file, and never from the node.
    fn put_block(
        &self,
        path: &Path,
        rendering: &[u8],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        let (mark, file) = self.read(path)?;
        if matches!(overwrite, Overwrite::Only(expected) if expected != mark) {
            let path = path.to_owned();
            return Err(ReplaceError::Changed { path });
        }
        let overwrite = Overwrite::Only(mark);
        let found = block::find(&file).map_err(|cause| ReplaceError::refused(path, cause))?;
        if let Some(found) = found {
            return self.replace_block(path, &found.with(&[rendering]), &[rendering], overwrite);
        }

        // A file that the same cluster has written as a whole has no lines of others.
        let cluster = render::header(rendering).and_then(|header| header.cluster);
        let was_whole = cluster
            .is_some_and(|id| current_file::rendering(&file, ClusterId::from_u128(id)).is_some());
        let others = if was_whole { &[] } else { file.as_slice() };
        let new = own_name::with_block(others, rendering);
        self.replace_block(path, &[&new], &[rendering], overwrite)
    }

    /// A missing file is empty, and has no metadata.
    fn read(&self, path: &Path) -> Result<(Option<FileMark>, Vec<u8>), ReplaceError> {
        let read = current_file::read(self, path);
        let read = read.map_err(|cause| ReplaceError::refused(path, cause.report()))?;
        let (mark, file) = read.unzip();
        Ok((mark, file.unwrap_or_default()))
    }

    fn path(&self, output: FileKind) -> Result<&Path, ReplaceError> {
        let path = self.outputs.path(output);
        path.map_err(|cause| ReplaceError::refused(Path::new("a file of the node"), cause))
    }

    fn check(&self, path: &Path, parts: &[&[u8]]) -> Result<(), ReplaceError> {
        let checked = self.outputs.kind(path).and_then(|kind| check(kind, parts));
        checked.map_err(|cause| ReplaceError::refused(path, cause))
    }
}

impl Files for CheckedFiles {
    fn clean(&self, path: &Path) -> io::Result<usize> {
        self.inner.clean(path)
    }

    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>> {
        self.inner.mark(path)
    }

    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>> {
        self.inner.open(path)
    }

    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        self.check(path, parts)?;
        self.inner.replace(path, parts, overwrite)
    }

    fn replace_block(
        &self,
        path: &Path,
        file: &[&[u8]],
        rendering: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        self.check(path, rendering)?;
        self.inner.replace_block(path, file, rendering, overwrite)
    }

    fn replace_contained(&self, path: &Path, content: Content<'_>) -> io::Result<()> {
        let kind = self.outputs.kind(path)?;
        self.inner
            .replace_contained(path, &|out| lines::copy(kind, content, out))
    }

    fn replace_with(&self, path: &Path, content: Content<'_>) -> Result<(), ReplaceError> {
        let kind = self.outputs.kind(path);
        let kind = kind.map_err(|cause| ReplaceError::refused(path, cause))?;
        self.inner
            .replace_with(path, &|out| lines::copy(kind, content, out))
    }

    fn rewrite(&self, path: &Path, bytes: &[u8]) -> Result<(), ReplaceError> {
        self.check(path, &[bytes])?;
        self.inner.rewrite(path, bytes)
    }

    fn copy_of(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        self.inner.copy_of(path)
    }

    fn keep_copy(&self, path: &Path, bytes: &[u8]) -> Result<PathBuf, ReplaceError> {
        self.inner.keep_copy(path, bytes)
    }

    fn remove_copy(&self, path: &Path) -> io::Result<()> {
        self.inner.remove_copy(path)
    }
}
