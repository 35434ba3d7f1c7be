//! Stops the service of a node: for a recovery, or when it leaves. Then it also removes what its setup has installed.

use super::{OWN_UNIT, Service, UNITS, run};
use reports::failure::{Failure, reasons};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

const INIT_SCRIPT: &str = "/etc/init.d/router-hosts";

/// The files that a setup adds to the unit. Those of the user stay.
const DROP_INS: [&str; 4] = [
    "hosts-file.conf",
    "in-memory.conf",
    "resolver.conf",
    "vote-folder.conf",
];

impl Service {
    /// Whether this service manager knows the service.
    pub(in crate::commands) fn is_installed(self) -> bool {
        match self {
            Self::Systemd => UNITS.iter().any(|directory| unit(directory).exists()),
            Self::Procd => Path::new(INIT_SCRIPT).exists(),
        }
    }

    /// Stops the service until [`Self::restart`], or the next start of the machine.
    ///
    /// # Errors
    /// It does not stop.
    pub(in crate::commands) fn stop(self) -> Result<(), Failure> {
        let stopped = self.tell("stop");
        stopped.map_err(|failure| failure.hint("correct that, then run the command again"))
    }

    /// Starts the service as it is installed.
    ///
    /// # Errors
    /// It does not start.
    pub(in crate::commands) fn restart(self) -> Result<(), Failure> {
        self.tell("restart")
    }

    fn tell(self, verb: &str) -> Result<(), Failure> {
        match self {
            Self::Systemd => run(&["systemctl", verb, "router-hosts"]),
            Self::Procd => run(&[INIT_SCRIPT, verb]),
        }
    }

    /// Stops the service, which no longer starts with the machine. The files of a package stay.
    ///
    /// # Errors
    /// It does not stop, or a file cannot be removed.
    pub(in crate::commands) fn remove(self) -> Result<(), Failure> {
        let removed = match self {
            Self::Systemd => remove_unit(),
            Self::Procd => {
                run(&[INIT_SCRIPT, "disable"]).and_then(|()| run(&[INIT_SCRIPT, "stop"]))
            }
        };
        removed.map_err(|failure| failure.hint("correct that, then run the command again"))
    }
}

fn remove_unit() -> Result<(), Failure> {
    run(&["systemctl", "disable", "--now", "router-hosts"])?;
    let [own, ..] = UNITS.map(unit);
    let directory = own.with_extension("service.d");
    let is_own = fs::read_to_string(&own).is_ok_and(|text| text.starts_with(OWN_UNIT));
    let drop_ins = DROP_INS.iter().map(|name| directory.join(name));
    for path in drop_ins.chain(is_own.then_some(own)) {
        match fs::remove_file(&path) {
            Err(cause) if cause.kind() != ErrorKind::NotFound => {
                let message = format!("cannot remove {}: {cause}", path.display());
                return Err(Failure::of(reasons::SERVICE, message));
            }
            _ => {}
        }
    }
    if let Err(cause) = fs::remove_dir(&directory) {
        tracing::debug!(%cause, "the directory of drop-ins stays");
    }
    run(&["systemctl", "daemon-reload"])
}

fn unit(directory: &str) -> PathBuf {
    Path::new(directory).join("router-hosts.service")
}
