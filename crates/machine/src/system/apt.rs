//! Installs packages on Debian and its relatives.

use super::run;
use crate::User;
use reports::failure::Failure;
use std::path::Path;

/// Whether apt manages the packages of this machine.
pub(crate) fn is_usable() -> bool {
    !node_config::image::is_image()
        && ["/usr/bin/apt-get", "/var/lib/dpkg/status"]
            .iter()
            .all(|path| Path::new(path).exists())
}

/// Installs packages without a question. It removes no package, and keeps changed settings.
pub(crate) fn install(packages: &[&str], user: &impl User) -> Result<(), Failure> {
    let _spinner = user.spinner("installing packages");
    let install = [INSTALL, packages].concat();
    let Err(failure) = run(&install) else {
        return Ok(());
    };

    // The package lists of a new machine are often missing or old.
    tracing::info!(error = failure.message, "updating the package lists");
    run(&["apt-get", "update", "-qq"])
        .and_then(|()| run(&install))
        .map_err(|failure| failure.hint("correct that, and run the command again"))
}

/// After its first boot, a machine may be installing upgrades, and have the lock of dpkg.
const INSTALL: &[&str] = &[
    "env",
    "DEBIAN_FRONTEND=noninteractive",
    "apt-get",
    "install",
    "-qqy",
    "--no-remove",
    "-oDPkg::Lock::Timeout=120",
    "-oDPkg::Options::=--force-confold",
];
