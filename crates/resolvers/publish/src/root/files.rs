//! The files of a node whose root service writes them.

use std::io;
use std::path::{Path, PathBuf};

use super::{Client, Request};
use crate::{
    Content, FileMark, Files, Overwrite, ReadSeek, RealFiles, ReplaceError, Replaced, readable,
};

/// Sends each write as a [`Request::Put`]. The path stays in the node: it only selects the kind of file.
#[derive(Debug)]
pub struct RootFiles(pub Client);

impl RootFiles {
    fn put(
        &self,
        path: &Path,
        content: Content<'_>,
        overwrite: Overwrite,
    ) -> io::Result<Result<Option<Replaced>, ReplaceError>> {
        let output = self.0.outputs()?.kind(path)?;
        self.0.ask_with(&Request::Put(output, overwrite), content)
    }
}

impl Files for RootFiles {
    fn clean(&self, path: &Path) -> io::Result<usize> {
        self.0.ask(&Request::Clean(self.0.outputs()?.kind(path)?))
    }

    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>> {
        RealFiles::new().mark(path)
    }

    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>> {
        RealFiles::new().open(path)
    }

    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        let content: Content<'_> = &|out| parts.iter().try_for_each(|part| out.write_all(part));
        let answer = self.put(path, content, overwrite);
        let replaced = answer.map_err(|cause| ReplaceError::refused(path, cause))??;
        replaced.ok_or_else(|| ReplaceError::refused(path, "the answer lacks its metadata"))
    }

    fn replace_block(
        &self,
        path: &Path,
        _file: &[&[u8]],
        rendering: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        self.replace(path, rendering, overwrite)
    }

    fn open_contained(&self, path: &Path) -> io::Result<Box<dyn ReadSeek>> {
        readable::in_memory(&self.0, path)
    }

    fn replace_contained(&self, path: &Path, content: Content<'_>) -> io::Result<()> {
        match self.put(path, content, Overwrite::Anything)? {
            Ok(_) => Ok(()),
            Err(ReplaceError::Refused { why, .. }) => Err(io::Error::other(why)),
            Err(cause) => Err(io::Error::other(cause)),
        }
    }

    fn replace_with(&self, path: &Path, content: Content<'_>) -> Result<(), ReplaceError> {
        let answer = self.put(path, content, Overwrite::Anything);
        answer
            .map_err(|cause| ReplaceError::refused(path, cause))?
            .map(drop)
    }

    fn rewrite(&self, path: &Path, bytes: &[u8]) -> Result<(), ReplaceError> {
        self.replace_with(path, &|out| out.write_all(bytes))
    }

    fn copy_of(&self, _hosts_file: &Path) -> io::Result<Option<PathBuf>> {
        self.0.ask(&Request::FindCopy)
    }

    fn keep_copy(&self, path: &Path, _bytes: &[u8]) -> Result<PathBuf, ReplaceError> {
        let answer = self.0.ask(&Request::KeepCopy);
        answer.map_err(|cause| ReplaceError::refused(path, cause))?
    }

    fn remove_copy(&self, _hosts_file: &Path) -> io::Result<()> {
        self.0.ask(&Request::RemoveCopy)
    }
}
