//! The folders in which the root service works for the tiebreaker. Only root writes this list.

use super::files;
use node_config::image::system_directory;
use reports::failure::Failure;
use std::path::{Path, PathBuf};

/// The allowed folders.
pub(crate) fn read() -> Result<Vec<PathBuf>, Failure> {
    let text = files::read(&path())?.unwrap_or_default();
    Ok(text.lines().map(PathBuf::from).collect())
}

/// Allows a further folder, with an absolute path.
pub(crate) fn add(folder: &Path) -> Result<(), Failure> {
    let Some(line) = folder
        .to_str()
        .filter(|text| !text.contains(char::is_control))
    else {
        return Err(Failure::usage(
            "the path of the tiebreaker folder must be UTF-8 without control characters",
        ));
    };
    if read()?.iter().any(|allowed| allowed == folder) {
        return Ok(());
    }
    let earlier = files::read(&path())?.unwrap_or_default();
    let lines = Vec::from_iter(earlier.lines().chain([line]));
    files::write(&path(), Some(&(lines.join("\n") + "\n"))).map(drop)
}

/// Allows no folder any more.
pub(crate) fn clear() -> Result<(), Failure> {
    files::write(&path(), None).map(drop)
}

fn path() -> PathBuf {
    system_directory().join("vote-folders")
}
