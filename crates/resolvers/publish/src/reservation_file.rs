//! Writes the file with the reservations, in the directory that `dhcp-hostsfile` names (ADR 60). All calls block.

use std::path::{Path, PathBuf};

use super::lease_file::has_bytes;
use super::{Files, Overwrite};

/// The file in this directory.
pub fn path(directory: &Path) -> PathBuf {
    directory.join("router-hosts")
}

/// Gives the file this text, and returns whether that was a write.
///
/// # Errors
/// The cause and the next step, in one line. The old file stays.
pub fn write(files: &dyn Files, directory: &Path, text: &str) -> Result<bool, String> {
    let path = path(directory);
    if has_bytes(files, &path, text.as_bytes()) {
        return Ok(false);
    }
    if let Err(cause) = files.clean(&path) {
        tracing::warn!(path = %path.display(), %cause, "cannot remove temporary files");
    }
    let replaced = files.replace(&path, &[text.as_bytes()], Overwrite::Anything);
    match replaced {
        Ok(_) => Ok(true),
        Err(cause) => Err(cause.report_for("[reservations] directory")),
    }
}

#[cfg(test)]
mod tests {
    use crate::file_system::ReplaceError;

    #[test]
    fn the_advice_names_the_setting_of_the_file_and_keeps_its_path() {
        let path = "/mnt/[hosts] path".into();
        let report = ReplaceError::Resolve {
            path,
            cause: std::io::ErrorKind::ReadOnlyFilesystem.into(),
        }
        .report_for("[reservations] directory");
        assert!(report.contains("/mnt/[hosts] path"), "{report}");
        assert!(report.ends_with("[reservations] directory"), "{report}");
    }
}
