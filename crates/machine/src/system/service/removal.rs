//! Stops the service of a node: for a recovery, or when the node leaves. Leaving also removes the files of the setup.

use super::{NODE, ROOT, Service, UNITS, find_unit, is_own_unit, unit, upgrade};
use crate::system::{files, run, supervisor};
use reports::failure::Failure;
use std::path::Path;

impl Service {
    /// Whether this service manager knows the service.
    pub(crate) fn is_installed(self) -> bool {
        self.knows(NODE)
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

    /// Stops both services, which no longer start with the machine. The files of a package stay.
    ///
    /// # Errors
    /// One does not stop, or a file cannot be removed.
    pub(crate) fn remove(self) -> Result<(), Failure> {
        let removed = match self {
            Self::Systemd => self.disable_both().and_then(|()| remove_units()),
            Self::Procd => self.disable_both(),
            Self::Image => supervisor::tell(supervisor::REMOVE),
        };
        removed.map_err(|failure| failure.hint("correct that, then run the command again"))
    }

    fn disable_both(self) -> Result<(), Failure> {
        self.disable_without_reload(NODE)?;
        if self.knows(ROOT) {
            self.disable_without_reload(ROOT)?;
        }
        Ok(())
    }

    /// [`remove_units`] has systemd read its units once for both services.
    fn disable_without_reload(self, name: &str) -> Result<(), Failure> {
        if self != Self::Systemd {
            return self.disable(name);
        }
        run(&["systemctl", "disable", "--no-reload", name])?;
        self.tell("stop", name)
    }

    fn knows(self, name: &str) -> bool {
        match self {
            Self::Systemd => find_unit(name).is_some(),
            Self::Procd => Path::new("/etc/init.d").join(name).exists(),
            Self::Image => true,
        }
    }
}

fn remove_units() -> Result<(), Failure> {
    upgrade::remove_units()?;
    upgrade::remove_drop_ins()?;
    // While the node's unit exists, a repeated command returns here.
    for name in [ROOT, NODE] {
        if is_own_unit(name) {
            files::write(&unit(UNITS[0], name), None)?;
        }
    }
    Service::Systemd.reload()
}
