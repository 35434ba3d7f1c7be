//! Keeps root away from each path that the node could lead elsewhere.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Component, Path, PathBuf};

/// Checks that nothing on the way to `path` belongs to the user `node`, also behind links. Returns whether the last
/// part exists.
///
/// The node can change no existing part of that way between this check and the use of the path.
pub(super) fn check(path: &Path, node: Option<u32>) -> io::Result<bool> {
    let Some(node) = node else {
        return path.try_exists();
    };
    let mut reached = PathBuf::new();
    let mut rest = std::path::absolute(path)?;
    let mut links = 0;
    loop {
        let mut parts = rest.components();
        match parts.next() {
            None => return Ok(true),
            Some(Component::ParentDir) => _ = reached.pop(),
            Some(part) => reached.push(part),
        }
        rest = parts.as_path().to_owned();

        let found = match fs::symlink_metadata(&reached) {
            Err(cause) if cause.kind() == ErrorKind::NotFound && rest.is_empty() => {
                return Ok(false);
            }
            found => found?,
        };
        if found.uid() == node {
            let shown = reached.display();
            return Err(io::Error::other(format!(
                "{shown} belongs to the node's user: give it to root, or name a place outside of it"
            )));
        }
        if found.is_symlink() {
            links += 1;
            if links > LINKS_MAX {
                return Err(io::Error::other("it has a loop of symbolic links"));
            }
            let target = fs::read_link(&reached)?;
            rest = target.components().chain(rest.components()).collect();
            reached.pop();
        }
    }
}

/// As [`check`], for a file that root is about to write. In a directory such as /tmp, the node could still put a link in the
/// place of a missing file, so that file is created now.
pub(super) fn check_output(path: &Path, node: Option<u32>) -> io::Result<()> {
    if node.is_none() || check(path, node)? {
        return Ok(());
    }
    if fs::metadata(path.parent().unwrap_or(path))?.mode() & 0o002 != 0 {
        File::create_new(path)?.set_permissions(Permissions::from_mode(0o644))?;
    }
    Ok(())
}

/// As in Linux.
const LINKS_MAX: u32 = 40;
