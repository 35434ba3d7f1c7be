//! Resolves the output path and creates temporaries.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::process;
use std::sync::atomic::{AtomicU64, Ordering};

use super::ReplaceError;
use super::file_system::{Content, write_durably};
use super::readable::Status;

/// An output path after following its symbolic links.
pub(super) struct TargetPath {
    /// The final target. It is no symbolic link, unless that changed since.
    pub(super) target: PathBuf,
    pub(super) directory: PathBuf,
    /// Its name in that directory.
    name: OsString,
}

impl TargetPath {
    /// Follows symbolic links to the target, which need not exist.
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let mut target = path.to_owned();
        for _ in 0..=LINKS_MAX {
            match fs::symlink_metadata(&target) {
                Ok(metadata) if metadata.is_symlink() => {
                    // A relative link starts at its own directory; an absolute one replaces the whole path.
                    let named = fs::read_link(&target)?;
                    target = directory_of(&target).join(named);
                }
                Err(cause) if cause.kind() != ErrorKind::NotFound => return Err(cause),
                _ => {
                    let name = target.file_name().ok_or_else(|| {
                        io::Error::new(ErrorKind::InvalidFilename, "the path names no file")
                    })?;
                    return Ok(Self {
                        directory: directory_of(&target).to_owned(),
                        name: name.to_owned(),
                        target,
                    });
                }
            }
        }
        Err(io::Error::other(format!(
            "more than {LINKS_MAX} symbolic links, or a loop of them"
        )))
    }

    /// Returns the metadata of the present file. Anything but a regular file is an error.
    pub(super) fn old(&self) -> Result<Option<Metadata>, ReplaceError> {
        let old = absent_is_none(fs::symlink_metadata(&self.target)).map_err(|cause| {
            ReplaceError::Resolve {
                path: self.target.clone(),
                cause,
            }
        })?;
        match old
            .as_ref()
            .and_then(|old| Status::of(old).kind_if_not_a_file())
        {
            Some(kind) => Err(ReplaceError::NotAFile {
                path: self.target.clone(),
                kind: kind.to_owned(),
            }),
            None => Ok(old),
        }
    }

    /// Temporary files are named `.<name>.rh-<process>-<n>`. The dot hides them from resolvers, which load every other
    /// file of a watched directory; `rh` distinguishes them from the files of editors and rsync.
    fn temporary_prefix(&self) -> OsString {
        let mut prefix = OsString::from(".");
        prefix.push(&self.name);
        prefix.push(".rh-");
        prefix
    }

    pub(super) fn is_temporary(&self, name: &OsStr) -> bool {
        let digits = |text: &[u8]| !text.is_empty() && text.iter().all(u8::is_ascii_digit);
        name.as_encoded_bytes()
            .strip_prefix(self.temporary_prefix().as_encoded_bytes())
            .and_then(|rest| {
                let dash = rest.iter().position(|byte| *byte == b'-')?;
                let (process, number) = rest.split_at_checked(dash)?;
                Some(digits(process) && digits(number.strip_prefix(b"-")?))
            })
            .unwrap_or(false)
    }

    /// Gives the new file the attributes of the old one, whatever the umask. The owner comes first: changing it may
    /// clear bits of the mode.
    fn keep_attributes(&self, new: &File, old: Option<&Metadata>) -> Result<(), ReplaceError> {
        let error = |what: &str| {
            let what = what.to_owned();
            let path = self.target.clone();
            move |cause| ReplaceError::Keep { path, what, cause }
        };
        let mode = match old {
            None => MODE_WHEN_NEW,
            Some(old) => {
                let write_temporary = new.metadata().map_err(error("owner"))?;
                let owner = (old.uid() != write_temporary.uid()).then(|| old.uid());
                let group = (old.gid() != write_temporary.gid()).then(|| old.gid());
                if owner.is_some() || group.is_some() {
                    fchown(new, owner, group).map_err(error("owner and group"))?;
                }
                old.mode() & MODE_BITS
            }
        };
        new.set_permissions(Permissions::from_mode(mode))
            .map_err(error("mode"))?;
        if old.is_some() {
            keep_labels(&self.target, new);
        }
        Ok(())
    }

    pub(super) fn open_old(&self) -> io::Result<File> {
        OpenOptions::new().read(true).write(true).open(&self.target)
    }

    /// The path of the copy from before the first block. Hidden, for the same reason as temporary files.
    pub(super) fn copy(&self) -> PathBuf {
        let mut name = OsString::from(".");
        name.push(&self.name);
        name.push(COPY_SUFFIX);
        self.directory.join(name)
    }

    /// Writes `parts` to the temporary file and flushes it, with the attributes of the `old` file or those of a new
    /// one.
    pub(super) fn write_temporary(
        &self,
        temporary: Temporary,
        old: Option<&Metadata>,
        content: Content<'_>,
    ) -> Result<Temporary, ReplaceError> {
        self.keep_attributes(&temporary.file, old)?;
        let written = write_durably(&temporary.file, content);
        written.map_err(|cause| self.write_error(cause))?;
        Ok(temporary)
    }

    pub(super) fn sync_directory(&self) -> io::Result<()> {
        match File::open(&self.directory).and_then(|directory| directory.sync_all()) {
            // Some file systems do not support this flush.
            Err(cause) if cause.kind() == ErrorKind::InvalidInput => Ok(()),
            flushed => flushed,
        }
    }

    pub(super) fn write_error(&self, cause: io::Error) -> ReplaceError {
        ReplaceError::Write {
            path: self.target.clone(),
            cause,
        }
    }
}

/// A temporary file beside the target; removed when dropped, unless it was renamed.
pub(super) struct Temporary {
    pub(super) path: PathBuf,
    pub(super) file: File,
    /// Whether the file has the target's name now.
    pub(super) renamed: bool,
}

impl Temporary {
    /// Creates the file, readable only by its owner until it gets its final mode.
    pub(super) fn create(resolved: &TargetPath) -> io::Result<Self> {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let mut last = None;
        for _ in 0..NAMES_MAX {
            let number = NUMBER.fetch_add(1, Ordering::Relaxed);
            let mut name = resolved.temporary_prefix();
            name.push(format!("{}-{number}", process::id()));
            let path = resolved.directory.join(name);
            match OpenOptions::new()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&path)
            {
                Ok(file) => {
                    return Ok(Self {
                        path,
                        file,
                        renamed: false,
                    });
                }
                Err(cause) if cause.kind() == ErrorKind::AlreadyExists => last = Some(cause),
                Err(cause) => return Err(cause),
            }
        }
        Err(last.unwrap_or_else(|| ErrorKind::AlreadyExists.into()))
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        if !self.renamed
            && let Err(cause) = fs::remove_file(&self.path)
        {
            let path = self.path.display();
            tracing::debug!(%path, %cause, "cannot remove a temporary file; the next start removes it");
        }
    }
}

/// Copies the extended attributes of the old file: SELinux labels, access lists and those of users. Attributes that the
/// file system or the node's user does not permit are skipped.
fn keep_labels(old: &Path, new: &File) {
    use xattr::FileExt as _;
    let Ok(names) = xattr::list(old) else { return };
    for name in names.filter(|name| !CONTENT_ATTRIBUTES.iter().any(|of| name == of)) {
        let copied = xattr::get(old, &name)
            .and_then(|value| value.map_or(Ok(()), |value| new.set_xattr(&name, &value)));
        if let Err(cause) = copied {
            let path = old.display();
            tracing::debug!(%path, name = %name.display(), %cause, "cannot copy an extended attribute");
        }
    }
}

fn directory_of(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.is_empty() => parent,
        _ => Path::new("."),
    }
}

pub(super) fn absent_is_none<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
        Err(cause) => Err(cause),
    }
}

/// Mode of a new file: a resolver runs as another user and must be able to read it.
const MODE_WHEN_NEW: u32 = 0o644;
/// The suffix of the copy from before the first block.
const COPY_SUFFIX: &str = ".before-router-hosts";
/// The bits `chmod` can set.
const MODE_BITS: u32 = 0o7777;
/// The most symbolic links that are followed, as in Linux.
const LINKS_MAX: u32 = 40;
/// How many names are tried for a temporary file. A name is taken only if another process with the same id, in another
/// container, writes to this directory, too.
const NAMES_MAX: u32 = 16;
/// Attributes that certify the old content and would be wrong for the new one.
const CONTENT_ATTRIBUTES: [&str; 3] = ["security.ima", "security.evm", "security.capability"];
