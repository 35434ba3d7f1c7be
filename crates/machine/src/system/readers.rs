//! Lets a resolver with a user of its own read the hosts file of a new node.

use client::client_files::unusable;
use client::output::shell_word;
use reports::failure::Failure;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// Creates the directory of `config` for all users to enter, if it is missing and the hosts file is in it. The other files
/// and directories there have their own strict modes.
pub(crate) fn create_directory(config: &Path, hosts: &Path) -> Result<(), Failure> {
    let directory = config
        .parent()
        .filter(|directory| hosts.starts_with(directory));
    let above = directory.into_iter().flat_map(Path::ancestors);
    let missing: Vec<_> = above.take_while(|path| !path.exists()).collect();
    missing.into_iter().rev().try_for_each(|path| {
        // Whatever the umask is.
        fs::create_dir_all(path)
            .and_then(|()| fs::set_permissions(path, Permissions::from_mode(0o755)))
            .map_err(|cause| unusable(path, &cause))
    })
}

/// A warning if other users cannot enter a directory above the hosts file.
pub(crate) fn warning(hosts: &Path) -> Option<String> {
    let is_closed = |path: &&Path| {
        fs::metadata(path).is_ok_and(|found| found.permissions().mode() & 0o001 == 0)
    };
    let word = |path: &Path| shell_word(&path.to_string_lossy());
    let closed: Vec<_> = hosts
        .ancestors()
        .skip(1)
        .filter(is_closed)
        .map(word)
        .collect();
    (!closed.is_empty()).then(|| {
        format!(
            "warning: other users cannot read {}: if the resolver has a user of its own, as dnsmasq has, run `chmod o+x {}`",
            word(hosts),
            closed.join(" ")
        )
    })
}
