//! Replaces a file atomically, keeping its metadata.
//!
//! The old file is never deleted first: a temporary file in the same directory gets its owner, group, mode and labels,
//! is flushed and renamed over it, and the directory is flushed. Only where a rename cannot work, because the file
//! itself is a mount point, is it overwritten in place, and the result says so. A node does the same on a full disk.

use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use raft_store::failpoint;

use super::file_system::{Content, collect};
use super::target_path::{TargetPath, Temporary, absent_is_none};
use super::{FileMark, Files, Overwrite, ReadSeek, ReplaceError, Replaced, readable};

/// The file system of this machine.
#[derive(Debug)]
pub struct RealFiles {
    /// `fs::rename`; tests replace it by one that fails, or that another process follows.
    rename: fn(&Path, &Path) -> io::Result<()>,
    overwrites_on_full_disk: bool,
}

impl RealFiles {
    /// The file system of this machine.
    pub fn new() -> Self {
        Self {
            rename: |from, to| fs::rename(from, to),
            overwrites_on_full_disk: false,
        }
    }

    /// The same for the files that a node keeps current. On a full disk, [`Files::replace`] overwrites the old file if
    /// its blocks have room for the new content: otherwise devices would keep the address of a server that has failed.
    pub fn of_node() -> Self {
        Self {
            overwrites_on_full_disk: true,
            ..Self::new()
        }
    }

    /// Checks whether a hosts file can be written at `path`, without writing: its directory must exist, and `path` must
    /// not be a directory or another special file.
    ///
    /// # Errors
    /// The error that a write would return.
    pub fn can_be(&self, path: &Path) -> Result<(), ReplaceError> {
        let resolved = resolve(path)?;
        resolved.old()?;
        match fs::read_dir(&resolved.directory) {
            // The user who runs the check need not be the user of the node.
            Err(cause) if cause.kind() != ErrorKind::PermissionDenied => {
                let directory = resolved.directory;
                Err(ReplaceError::Create { directory, cause })
            }
            _ => Ok(()),
        }
    }

    /// The path at which [`Files::keep_copy`] stores its copy.
    ///
    /// # Errors
    /// `path` cannot be followed to its target.
    pub fn copy_path(&self, path: &Path) -> io::Result<PathBuf> {
        Ok(TargetPath::of(path)?.copy())
    }

    fn replace_content(
        &self,
        path: &Path,
        content: Content<'_>,
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        let resolved = resolve(path)?;
        let old = resolved.old()?;
        let temporary = match Temporary::create(&resolved) {
            Ok(temporary) => temporary,
            Err(cause) => {
                // If a writable file is in a read-only directory, the file itself is a mount point.
                if cause.kind() == ErrorKind::ReadOnlyFilesystem
                    && old.is_some()
                    && let Ok(file) = resolved.open_old()
                {
                    return write_in_place(
                        &resolved,
                        &file,
                        &[&collect(path, content)?],
                        overwrite,
                        cause,
                    );
                }
                let directory = resolved.directory;
                return Err(ReplaceError::Create { directory, cause });
            }
        };
        let mut temporary = resolved.write_temporary(temporary, old.as_ref(), content)?;
        let written = temporary.file.metadata();
        let written = written.map_err(|cause| resolved.write_error(cause))?;
        check_unchanged(&resolved, overwrite)?;
        let passed = failpoint::PUBLISH_RENAME.pass();
        match passed.and_then(|()| (self.rename)(&temporary.path, &resolved.target)) {
            Ok(()) => {
                temporary.renamed = true;
                // Before the flush, which may take long: later changes of other processes must not count as ours.
                let metadata = temporary.file.metadata();
                // Readers have the new file by now, so a failed flush is a warning and not an error.
                let passed = failpoint::PUBLISH_RENAMED.pass();
                let not_flushed = passed.and_then(|()| resolved.sync_directory()).err();
                let metadata = metadata.map_err(|cause| resolved.write_error(cause))?;
                // The rename changes only the last of the times. Another process may have written to the file since.
                let mark = FileMark {
                    changed: mark_of(&metadata).changed,
                    ..mark_of(&written)
                };
                Ok(Replaced {
                    mark,
                    in_place: None,
                    not_flushed,
                })
            }
            Err(cause) if is_mount_point(&cause) && old.is_some() => {
                drop(temporary);
                match resolved.open_old() {
                    Ok(file) => write_in_place(
                        &resolved,
                        &file,
                        &[&collect(path, content)?],
                        overwrite,
                        cause,
                    ),
                    Err(cause) => Err(ReplaceError::Rename {
                        path: resolved.target,
                        cause,
                    }),
                }
            }
            Err(cause) => Err(ReplaceError::Rename {
                path: resolved.target,
                cause,
            }),
        }
    }
}

impl Default for RealFiles {
    fn default() -> Self {
        Self::new()
    }
}

impl Files for RealFiles {
    fn clean(&self, path: &Path) -> io::Result<usize> {
        let resolved = TargetPath::of(path)?;
        let entries = match fs::read_dir(&resolved.directory) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(0),
            entries => entries?,
        };
        let mut removed = 0;
        for entry in entries {
            let entry = entry?;
            if resolved.is_temporary(&entry.file_name()) && entry.file_type()?.is_file() {
                fs::remove_file(entry.path())?;
                removed += 1;
            }
        }
        Ok(removed)
    }

    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>> {
        Ok(absent_is_none(readable::status(path))?.map(|status| status.mark))
    }

    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>> {
        let Some(status) = absent_is_none(readable::status(path))? else {
            return Ok(None);
        };
        if let Some(kind) = status.kind_if_not_a_file() {
            let text = format!("it is a {kind}, not a file");
            return Err(io::Error::new(ErrorKind::IsADirectory, text));
        }
        readable::open_seekable(path).map(Some)
    }

    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        let content: Content<'_> = &|out| parts.iter().try_for_each(|part| out.write_all(part));
        match self.replace_content(path, content, overwrite) {
            Err(error) if self.overwrites_on_full_disk && error.is_full_disk() => {
                overwrite_if_fits(path, &parts.concat(), overwrite)?.ok_or(error)
            }
            result => result,
        }
    }

    fn replace_with(&self, path: &Path, content: Content<'_>) -> Result<(), ReplaceError> {
        self.replace_content(path, content, Overwrite::Anything)
            .map(drop)
    }

    fn rewrite(&self, path: &Path, bytes: &[u8]) -> Result<(), ReplaceError> {
        let (resolved, overwrite) = (resolve(path)?, Overwrite::Anything);
        if resolved.old()?.is_none() {
            return self.replace(path, &[bytes], overwrite).map(drop);
        }
        let file = resolved
            .open_old()
            .map_err(|cause| resolved.write_error(cause))?;
        let because = io::Error::other("the file must keep its inode");
        write_in_place(&resolved, &file, &[bytes], overwrite, because).map(drop)
    }

    fn copy_of(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        let copy = self.copy_path(path)?;
        Ok(absent_is_none(fs::symlink_metadata(&copy))?.map(|_| copy))
    }

    fn keep_copy(&self, path: &Path, bytes: &[u8]) -> Result<PathBuf, ReplaceError> {
        let resolved = resolve(path)?;
        let old = resolved.old()?;
        let temporary = Temporary::create(&resolved).map_err(|cause| ReplaceError::Create {
            directory: resolved.directory.clone(),
            cause,
        })?;
        let mut temporary =
            resolved.write_temporary(temporary, old.as_ref(), &|out| out.write_all(bytes))?;
        let copy = resolved.copy();
        match fs::rename(&temporary.path, &copy) {
            Ok(()) => temporary.renamed = true,
            Err(cause) => return Err(ReplaceError::Rename { path: copy, cause }),
        }
        match resolved.sync_directory() {
            Ok(()) => Ok(copy),
            Err(cause) => Err(ReplaceError::SyncDirectory {
                directory: resolved.directory,
                cause,
            }),
        }
    }

    fn remove_copy(&self, path: &Path) -> io::Result<()> {
        absent_is_none(fs::remove_file(TargetPath::of(path)?.copy())).map(|_| ())
    }
}

fn resolve(path: &Path) -> Result<TargetPath, ReplaceError> {
    TargetPath::of(path).map_err(|cause| ReplaceError::Resolve {
        path: path.to_owned(),
        cause,
    })
}

/// Checks that the target is still the expected file. Called as late as possible: writing and flushing the new file may
/// take seconds on slow flash.
fn check_unchanged(resolved: &TargetPath, overwrite: Overwrite) -> Result<(), ReplaceError> {
    match overwrite {
        Overwrite::Only(expected) if resolved.old()?.as_ref().map(mark_of) != expected => {
            Err(ReplaceError::Changed {
                path: resolved.target.clone(),
            })
        }
        _ => Ok(()),
    }
}

/// Overwrites the old file on a full disk; `None` if it cannot be opened, or if `bytes` need a further block.
fn overwrite_if_fits(
    path: &Path,
    bytes: &[u8],
    overwrite: Overwrite,
) -> Result<Option<Replaced>, ReplaceError> {
    let resolved = resolve(path)?;
    let room_bytes = resolved
        .old()?
        .map_or(0, |old| old.blocks() * STAT_BLOCK_BYTES);
    if bytes.len() as u64 > room_bytes {
        return Ok(None);
    }
    let Ok(file) = resolved.open_old() else {
        return Ok(None);
    };
    let because = ErrorKind::StorageFull.into();
    write_in_place(&resolved, &file, &[bytes], overwrite, because).map(Some)
}

/// Overwrites the old file in place: writes the parts, sets the length and flushes. After an error, for example on a
/// full disk, the old bytes are written back, which needs no further space. `because` is the reason for not renaming.
fn write_in_place(
    resolved: &TargetPath,
    mut file: &File,
    parts: &[&[u8]],
    overwrite: Overwrite,
    because: io::Error,
) -> Result<Replaced, ReplaceError> {
    let error = |cause| ReplaceError::InPlace {
        path: resolved.target.clone(),
        cause,
    };
    let write = |parts: &[&[u8]]| -> io::Result<Metadata> {
        let mut end = 0;
        for part in parts {
            file.write_all_at(part, end)?;
            end += part.len() as u64;
        }
        file.set_len(end)?;
        let metadata = file.metadata()?;
        file.sync_all()?;
        Ok(metadata)
    };
    let mut old = Vec::new();
    file.read_to_end(&mut old).map_err(error)?;
    check_unchanged(resolved, overwrite)?;
    let metadata = write(parts).map_err(|cause| match write(&[old.as_slice()]) {
        Ok(_) => error(cause),
        Err(_) => ReplaceError::Torn {
            path: resolved.target.clone(),
            cause,
        },
    })?;
    Ok(Replaced {
        mark: mark_of(&metadata),
        in_place: Some(match metadata.nlink() {
            0 => io::Error::other(
                "the other side of its mount has a new file, which does not get this content",
            ),
            _ => because,
        }),
        not_flushed: None,
    })
}

/// Whether a rename failed because of a mount point: `EBUSY` onto one, `EXDEV` across one.
fn is_mount_point(cause: &io::Error) -> bool {
    matches!(
        cause.kind(),
        ErrorKind::ResourceBusy | ErrorKind::CrossesDevices
    )
}

pub(crate) fn mark_of(metadata: &Metadata) -> FileMark {
    let nanos = |seconds, part| i128::from(seconds) * 1_000_000_000 + i128::from(part);
    FileMark {
        device: metadata.dev(),
        inode: metadata.ino(),
        size: metadata.len(),
        modified: nanos(metadata.mtime(), metadata.mtime_nsec()),
        changed: nanos(metadata.ctime(), metadata.ctime_nsec()),
    }
}

/// The unit of `st_blocks`, see stat(2).
const STAT_BLOCK_BYTES: u64 = 512;

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsString;
    use std::os::unix::fs::symlink;

    /// A `RealFiles` whose renames fail.
    fn on_a_mount_point(kind: fn(&Path, &Path) -> io::Result<()>) -> RealFiles {
        RealFiles {
            rename: kind,
            ..RealFiles::new()
        }
    }

    fn names(directory: &Path) -> Vec<OsString> {
        let mut names: Vec<_> = fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn a_mount_point_is_overwritten_in_place_and_keeps_its_inode() {
        for files in [
            on_a_mount_point(|_, _| Err(ErrorKind::ResourceBusy.into())),
            on_a_mount_point(|_, _| Err(ErrorKind::CrossesDevices.into())),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("hosts");
            fs::write(&path, "a longer old text\n").unwrap();
            let inode = fs::metadata(&path).unwrap().ino();
            let replaced = files
                .replace(&path, &[b"sho", b"rt\n"], Overwrite::Anything)
                .unwrap();
            assert!(replaced.in_place.is_some());
            assert_eq!(fs::read(&path).unwrap(), b"short\n");
            assert_eq!(fs::metadata(&path).unwrap().ino(), inode);
            assert_eq!(files.mark(&path).unwrap(), Some(replaced.mark));
            assert_eq!(names(dir.path()), ["hosts"], "the temporary file is gone");
        }
    }

    /// Regression test: the change counted as a part of the new file, and was never repaired.
    #[test]
    fn regression_a_change_directly_after_the_rename_is_detected() {
        let files = RealFiles {
            rename: |from, to| {
                fs::rename(from, to)?;
                fs::write(to, "of another process\n")
            },
            ..RealFiles::new()
        };
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("hosts");
        let replaced = files.replace(&path, &[b"ours\n"], Overwrite::Anything);
        assert_ne!(files.mark(&path).unwrap(), Some(replaced.unwrap().mark));
    }

    #[test]
    fn a_new_file_is_not_written_in_place() {
        let files = on_a_mount_point(|_, _| Err(ErrorKind::ResourceBusy.into()));
        let dir = tempfile::tempdir().unwrap();
        let error = files
            .replace(&dir.path().join("hosts"), &[b"x\n"], Overwrite::Anything)
            .unwrap_err();
        assert!(matches!(error, ReplaceError::Rename { .. }), "{error:?}");
        assert!(names(dir.path()).is_empty());
    }

    #[test]
    fn a_rename_that_fails_leaves_the_old_file_and_no_temporary_file() {
        let files = on_a_mount_point(|_, _| Err(ErrorKind::ReadOnlyFilesystem.into()));
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("hosts");
        fs::write(&path, "old\n").unwrap();
        let error = files
            .replace(&path, &[b"new\n"], Overwrite::Anything)
            .unwrap_err();
        assert!(
            error.report().contains("mount the file system writable"),
            "{}",
            error.report()
        );
        assert_eq!(fs::read(&path).unwrap(), b"old\n");
        assert_eq!(names(dir.path()), ["hosts"]);
    }

    #[test]
    fn only_temporary_files_of_the_publisher_are_removed_at_the_start() {
        let dir = tempfile::tempdir().unwrap();
        let ours = [".hosts.rh-1-0", ".hosts.rh-4711-23"];
        let others = [
            ".hosts.rh-",
            ".hosts.rh-1",
            ".hosts.rh-x-1",
            ".hosts.swp",
            ".other.rh-1-0",
            "hosts",
        ];
        for name in ours.iter().chain(&others) {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        fs::create_dir(dir.path().join(".hosts.rh-9-9")).unwrap();
        let link = dir.path().join("link");
        symlink("hosts", &link).unwrap();
        assert_eq!(RealFiles::new().clean(&link).unwrap(), 2);
        let mut left: Vec<_> = others.iter().map(OsString::from).collect();
        left.extend([".hosts.rh-9-9".into(), "link".into()]);
        left.sort();
        assert_eq!(names(dir.path()), left);
        assert_eq!(
            RealFiles::new()
                .clean(&dir.path().join("none/hosts"))
                .unwrap(),
            0
        );
    }
}
