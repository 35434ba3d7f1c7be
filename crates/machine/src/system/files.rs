//! Reads and replaces the files that commands change.

use crate::system::remove_file;
use dnsmasq::SYSTEM_HOSTS;
use hosts::HostFields;
use hosts_formats::{block, hosts_file, render};
use publish::resolver_settings::{self, is_generated_hosts};
use publish::{Files as _, Overwrite, RealFiles};
use reports::failure::{Failure, reasons};
use std::fmt::Display;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io::ErrorKind};

/// The hosts file of a node whose resolver must not get its names from /etc/hosts.
pub(crate) const HOSTS_FILE: &str = "/etc/hosts.router-hosts";

pub(crate) fn read(path: &Path) -> Result<Option<String>, Failure> {
    match fs::read_to_string(path) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(|cause| unusable(path, cause)),
    }
}

/// Gives a file this text in one step, with its owner and mode, or removes it. Returns whether it has changed.
pub(crate) fn write(path: &Path, text: Option<&str>) -> Result<bool, Failure> {
    if read(path)?.as_deref() == text {
        return Ok(false);
    }
    let Some(text) = text else {
        return remove_file(path).map_err(|cause| unusable(path, cause));
    };
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory).map_err(|cause| unusable(directory, cause))?;
    }
    let replaced = RealFiles::new().replace(path, &[text.as_bytes()], Overwrite::Anything);
    replaced
        .map(|_| true)
        .map_err(|cause| unusable(path, reports::failure::chain(&cause)))
}

/// The time of the last change of a file, which only the kernel sets; `None` if the file is missing.
pub(crate) fn changed_at(path: &Path) -> Option<SystemTime> {
    let file = path.metadata().ok()?;
    let seconds = u64::try_from(file.ctime()).unwrap_or_default();
    let nanos = u32::try_from(file.ctime_nsec()).unwrap_or_default();
    Some(UNIX_EPOCH + Duration::new(seconds, nanos))
}

pub(crate) fn unusable(path: &Path, cause: impl Display) -> Failure {
    let message = format!("cannot change {}: {cause}", path.display());
    Failure::of(reasons::RESOLVER_SETUP, message)
}

/// Whether /etc/hosts is written by cloud-init at each boot.
pub(crate) fn has_generated_hosts() -> bool {
    is_generated_hosts(&resolver_settings::text(Path::new(SYSTEM_HOSTS)))
}

/// The hosts that the node has written into its file.
pub(crate) fn published(path: &Path) -> Result<Vec<HostFields>, Failure> {
    let unusable = |cause: &dyn Display| {
        let failure = Failure::of(
            reasons::SETUP,
            format!("cannot read {}: {cause}", path.display()),
        );
        failure.hint("correct that, then run the command again")
    };
    let file = match fs::read(path) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.map_err(|cause| unusable(&cause))?,
    };
    let found = block::find(&file).map_err(|cause| unusable(&cause))?;
    let own = found.map_or(file.as_slice(), |block| block.inside);
    if render::header(own).is_none() {
        return Ok(Vec::new());
    }
    let parsed = hosts_file::parse(own).map_err(|cause| unusable(&cause))?;
    Ok(parsed.rows.into_iter().map(|row| row.host).collect())
}
