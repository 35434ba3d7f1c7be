//! Stops the service of a node: for a recovery, or when the node leaves. Leaving also removes the files of the setup.

use super::{NODE, OWN_UNIT, Service, UNITS, boot, edits, unit};
use crate::system::remove_file;
use reports::failure::{Failure, reasons};
use std::fs;
use std::path::Path;

const INIT_SCRIPT: &str = "/etc/init.d/router-hosts";

/// The files that a setup adds to the unit. Those of the user stay.
const DROP_INS: [&str; 6] = [
    "following.conf",
    "hosts-file.conf",
    "in-memory.conf",
    "resolver.conf",
    "shared-list.conf",
    "vote-folder.conf",
];

impl Service {
    /// Whether this service manager knows the service.
    pub(crate) fn is_installed(self) -> bool {
        match self {
            Self::Systemd => UNITS.iter().any(|directory| unit(directory).exists()),
            Self::Procd => Path::new(INIT_SCRIPT).exists(),
            Self::Image => true,
        }
    }

    /// Stops the service until [`Self::restart`], or the next start of the machine.
    ///
    /// # Errors
    /// It does not stop.
    pub(crate) fn stop(self) -> Result<(), Failure> {
        let stopped = self.tell("stop", NODE);
        stopped.map_err(|failure| failure.hint("correct that, then run the command again"))
    }

    /// Starts the service as it is installed.
    ///
    /// # Errors
    /// It does not start.
    pub(crate) fn restart(self) -> Result<(), Failure> {
        self.tell("restart", NODE)
    }

    /// Stops the service, which no longer starts with the machine. The files of a package stay.
    ///
    /// # Errors
    /// It does not stop, or a file cannot be removed.
    pub(crate) fn remove(self) -> Result<(), Failure> {
        let removed = self.disable(NODE).and_then(|()| match self {
            Self::Systemd => remove_unit(),
            Self::Procd | Self::Image => Ok(()),
        });
        removed.map_err(|failure| failure.hint("correct that, then run the command again"))
    }
}

fn remove_unit() -> Result<(), Failure> {
    edits::remove()?;
    let [own, ..] = UNITS.map(unit);
    let directory = own.with_extension("service.d");
    let is_own = fs::read_to_string(&own).is_ok_and(|text| text.starts_with(OWN_UNIT));
    let drop_ins = DROP_INS.iter().map(|name| directory.join(name));
    for path in drop_ins.chain(boot::paths()).chain(is_own.then_some(own)) {
        remove_file(&path).map_err(|cause| {
            let message = format!("cannot remove {}: {cause}", path.display());
            Failure::of(reasons::SERVICE, message)
        })?;
    }
    if let Err(cause) = fs::remove_dir(&directory) {
        tracing::debug!(%cause, "the directory of drop-ins stays");
    }
    Service::Systemd.reload()
}
