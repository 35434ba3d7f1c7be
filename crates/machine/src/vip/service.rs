//! Installs, starts and stops the service that runs keepalived for the virtual addresses.

use super::{Service, run, with_this_program, write};
use reports::failure::{Failure, reasons};
use std::path::Path;

const UNIT: (&str, &str) = (
    "/etc/systemd/system/router-hosts-vip.service",
    include_str!("../../../../../../deploy/systemd/router-hosts-vip.service"),
);
const INIT_SCRIPT: (&str, &str) = (
    "/etc/init.d/router-hosts-vip",
    include_str!("../../../../../../deploy/openwrt/router-hosts-vip.init"),
);

const NAME: &str = "router-hosts-vip";

impl Service {
    /// Installs and starts the service. It also starts with the machine.
    pub(in crate::commands) fn start_vip(self) -> Result<(), Failure> {
        let ((path, text), mode, commands): (_, _, &[&[&str]]) = match self {
            Self::Systemd => (
                UNIT,
                0o644,
                &[
                    &["systemctl", "daemon-reload"],
                    &["systemctl", "enable", NAME],
                    &["systemctl", "restart", NAME],
                ],
            ),
            Self::Procd => (
                INIT_SCRIPT,
                0o755,
                &[&[INIT_SCRIPT.0, "enable"], &[INIT_SCRIPT.0, "restart"]],
            ),
        };
        write(Path::new(path), &with_this_program(text), mode).map_err(|(_, cause)| {
            Failure::of(reasons::SERVICE, format!("cannot write {path}: {cause}"))
        })?;
        commands.iter().try_for_each(|words| run(words))
    }

    /// Stops the service, if it is installed. It no longer starts with the machine.
    pub(in crate::commands) fn stop_vip(self) -> Result<(), Failure> {
        match self {
            Self::Systemd if Path::new(UNIT.0).exists() => {
                run(&["systemctl", "disable", "--now", NAME])
            }
            Self::Procd if Path::new(INIT_SCRIPT.0).exists() => {
                run(&[INIT_SCRIPT.0, "disable"]).and_then(|()| run(&[INIT_SCRIPT.0, "stop"]))
            }
            _ => Ok(()),
        }
    }
}
