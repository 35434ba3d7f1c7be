//! Installs and starts the two services of a node, with systemd, procd of OpenWrt, or the supervisor of the image.
//!
//! The node has its own user. The root service does all its work on the machine.

pub(crate) mod last_error;
mod removal;
mod upgrade;

use super::node_user::{self, NodeUser};
use super::own_node::config_path;
use super::{flash_copy, has_procd, require_root, run, supervisor};
use node_config::image::is_image;
use reports::failure::{Failure, reasons};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::{env, io};

/// The service manager of this machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// systemd, as on Debian.
    Systemd,
    /// procd of OpenWrt.
    Procd,
    /// The supervisor of the container image. It starts the root service with the node.
    Image,
}

/// The name of the node's service.
pub(crate) const NODE: &str = "router-hosts";

/// The name of the root service.
pub(crate) const ROOT: &str = "router-hosts-root";

/// The path of the program in the files of `deploy`.
const PROGRAM: &str = "/usr/bin/router-hosts";

const UNIT: &str = include_str!("../../../../deploy/systemd/router-hosts.service");
const ROOT_UNIT: &str = include_str!("../../../../deploy/systemd/router-hosts-root.service");
const INIT_SCRIPT: &str = include_str!("../../../../deploy/openwrt/router-hosts.init");
const ROOT_SCRIPT: &str = include_str!("../../../../deploy/openwrt/router-hosts-root.init");
const SYSUPGRADE_SCRIPT: &str = include_str!("../../../../deploy/openwrt/sysupgrade.sh");

/// The first line of a unit that no package has installed. dist/own-unit.sh recognizes it.
const OWN_UNIT: &str = "\
# router-hosts wrote this unit. A package replaces it; to keep your own, delete this line.
";

/// Directories of units. A package installs its unit in one of the last two.
const UNITS: [&str; 3] = [
    "/etc/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];

impl Service {
    pub(crate) const DATA_DROP_IN: &str = "/etc/systemd/system/router-hosts.service.d/data.conf";

    /// Finds the service manager; `None`: none runs, and the user has to start the node.
    ///
    /// # Errors
    /// This user may not install a service.
    pub fn find() -> Result<Option<Self>, Failure> {
        require_root(
            "only root can set up this machine: run the command with sudo, or add `--dir DIR --no-service` and run \
             the node yourself",
        )?;
        if is_image() {
            Ok(supervisor::runs().then_some(Self::Image))
        } else if Path::new("/run/systemd/system").is_dir() {
            Ok(Some(Self::Systemd))
        } else if has_procd() {
            Ok(Some(Self::Procd))
        } else {
            Ok(None)
        }
    }

    /// The data directory that the drop-in of docs/operate/data.md names.
    pub(crate) fn moved_data(self) -> Option<PathBuf> {
        let text = fs::read_to_string(Self::DATA_DROP_IN).ok()?;
        let path = text
            .lines()
            .find_map(|it| it.strip_prefix("ReadWritePaths="))?;
        let path = path.trim().trim_matches('"').trim_start_matches('-');
        (self == Self::Systemd).then(|| path.into())
    }

    /// Installs both services, and starts them again. They also start with the machine.
    ///
    /// # Errors
    /// A file cannot be written, or a service does not start. The node is set up then, all the same.
    pub(crate) fn start(self) -> Result<(), Failure> {
        if self == Self::Image {
            return self.restart();
        }
        self.install_files()?;
        self.enable_all(&[ROOT, NODE])
    }

    /// Gives the machine the user of the node, the owners of its files, and the files of both services.
    ///
    /// It stops a node whose files change their owner, as after an upgrade from 0.10, and starts nothing.
    pub(crate) fn install(self) -> Result<(), Failure> {
        self.install_files()?;
        self.reload()
    }

    /// As [`Self::install`], without the reload.
    fn install_files(self) -> Result<(), Failure> {
        if self == Self::Systemd {
            upgrade::prepare_units()?;
        }
        let user = NodeUser::provide(self)?;
        let config = node_user::settings(&config_path())?;
        if let Some(user) = user {
            user.check_files(&config)?;
            if self == Self::Systemd && !user.has_files(&config) && self.is_installed() {
                self.stop()?;
            }
        }
        upgrade::move_settings(&config)?;
        if let Some(user) = user {
            user.take_resolver_files(&config)?;
            user.give_files(&config)?;
        }

        match self {
            Self::Systemd => install_units(),
            Self::Procd => {
                if let Err(Failure { message, .. }) = flash_copy::start(&config.path, &config) {
                    tracing::warn!(
                        "after a boot, dnsmasq may lack the hosts until the node runs: {message}"
                    );
                }
                install_scripts()
            }
            Self::Image => Ok(()),
        }
    }

    /// Restarts the service `name` with its present files, and lets it start with the machine.
    pub(crate) fn enable(self, name: &str) -> Result<(), Failure> {
        self.enable_all(&[name])
    }

    /// As [`Self::enable`], in the order of `names`. systemd reloads once, which takes seconds on a small machine.
    fn enable_all(self, names: &[&str]) -> Result<(), Failure> {
        for name in names {
            match self {
                Self::Systemd => run(&["systemctl", "enable", "--no-reload", name])?,
                Self::Procd | Self::Image => self.tell("enable", name)?,
            }
        }
        self.reload()?;
        names.iter().try_for_each(|name| self.tell("restart", name))
    }

    /// Stops the service `name`, which no longer starts with the machine.
    pub(crate) fn disable(self, name: &str) -> Result<(), Failure> {
        match self {
            Self::Systemd => run(&["systemctl", "disable", "--now", name]),
            Self::Procd => self
                .tell("disable", name)
                .and_then(|()| self.tell("stop", name)),
            Self::Image => self.tell("stop", name),
        }
    }

    /// Whether the service `name` starts with the machine.
    pub(crate) fn is_enabled(self, name: &str) -> bool {
        match self {
            Self::Systemd => self.tell("is-enabled", name).is_ok(),
            Self::Procd => self.tell("enabled", name).is_ok(),
            Self::Image => false,
        }
    }

    /// Whether the service `name` runs.
    pub(crate) fn is_active(self, name: &str) -> bool {
        match self {
            Self::Systemd => self.tell("is-active", name).is_ok(),
            Self::Procd => self.tell("running", name).is_ok(),
            Self::Image => false,
        }
    }

    /// Has systemd read its units again. procd runs the present script at each call.
    pub(crate) fn reload(self) -> Result<(), Failure> {
        match self {
            Self::Systemd => run(&["systemctl", "daemon-reload"]),
            Self::Procd | Self::Image => Ok(()),
        }
    }

    /// Applies a verb that all managers know, such as `restart`, to the service `name`.
    pub(crate) fn tell(self, verb: &str, name: &str) -> Result<(), Failure> {
        match self {
            Self::Systemd => {
                // The job can exceed the start limit of a resolver's unit, which would leave it stopped.
                if verb == "restart"
                    && ![NODE, ROOT].contains(&name)
                    && let Err(failure) = run(&["systemctl", "reset-failed", name])
                {
                    tracing::info!(error = failure.message, "cannot reset the start limit");
                }
                run(&["systemctl", verb, name])
            }
            Self::Procd => run(&[&format!("/etc/init.d/{name}"), verb]),
            Self::Image if name == NODE => supervisor::tell(verb),
            Self::Image => Err(Failure::of(
                reasons::SERVICE,
                format!("the image has no service {name}"),
            )),
        }
    }
}

/// Writes each unit that neither a package nor the user has installed.
fn install_units() -> Result<(), Failure> {
    for (name, text) in [(NODE, UNIT), (ROOT, ROOT_UNIT)] {
        if is_own_unit(name) || find_unit(name).is_none() {
            let text = format!("{OWN_UNIT}{}", with_this_program(text));
            install(&unit(UNITS[0], name), &text, 0o644)?;
        }
    }
    upgrade::remove_drop_ins()
}

/// Whether this program has written the unit `name`.
fn is_own_unit(name: &str) -> bool {
    fs::read_to_string(unit(UNITS[0], name)).is_ok_and(|text| text.starts_with(OWN_UNIT))
}

/// The file from which systemd takes the unit `name`.
fn find_unit(name: &str) -> Option<PathBuf> {
    let mut files = UNITS.iter().map(|directory| unit(directory, name));
    files.find(|file| file.exists())
}

/// A path for a unit, to be put in quotes: systemd.syntax(7) explains these, and systemd.unit(5) specifiers such as `%h`.
pub(crate) fn escaped(path: &Path) -> String {
    let path = path.to_string_lossy();
    let path = path.replace('\\', r"\\").replace('"', "\\\"");
    path.replace('%', "%%")
}

/// Installs the scripts of the services, and the one that keeps the node at an upgrade of the firmware, unless they exist.
fn install_scripts() -> Result<(), Failure> {
    for (path, text, mode) in [
        ("/etc/init.d/router-hosts", INIT_SCRIPT, 0o755),
        ("/etc/init.d/router-hosts-root", ROOT_SCRIPT, 0o755),
        ("/lib/upgrade/router-hosts.sh", SYSUPGRADE_SCRIPT, 0o644),
    ] {
        let path = Path::new(path);
        if !path.exists() || upgrade::is_earlier_script(path) {
            install(path, &with_this_program(text), mode)?;
        }
    }
    Ok(())
}

fn unit(directory: &str, name: &str) -> PathBuf {
    Path::new(directory).join(format!("{name}.service"))
}

/// Writes a file of a service.
pub(crate) fn install(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    write(path, text, mode).map_err(|cause| unwritten(path, &cause))
}

pub(crate) fn write(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    fs::write(path, text).and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode)))
}

fn unwritten(path: &Path, cause: &io::Error) -> Failure {
    let path = path.display();
    Failure::of(reasons::SERVICE, format!("cannot write {path}: {cause}"))
}

/// The text with the path of the running program.
pub(crate) fn with_this_program(text: &str) -> String {
    match env::current_exe() {
        Ok(program) => text.replace(PROGRAM, &program.to_string_lossy()),
        // The usual path is the best guess.
        Err(_) => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_services_run_this_program() {
        let program = env::current_exe().unwrap();
        let program = program.to_str().unwrap();
        for text in [UNIT, INIT_SCRIPT] {
            let text = with_this_program(text);
            assert!(text.contains(&format!(
                "{program} serve --config /etc/router-hosts/node.toml"
            )));
            assert!(!text.contains(PROGRAM), "{text}");
        }
        for text in [ROOT_UNIT, ROOT_SCRIPT] {
            let text = with_this_program(text);
            assert!(text.contains(&format!("{program} root-service")), "{text}");
        }
    }

    #[test]
    fn a_package_recognizes_the_unit_that_it_replaces() {
        let script = include_str!("../../../../dist/own-unit.sh");
        let pattern = script.split("grep -qs '^").nth(1).unwrap();
        let pattern = pattern.split('\'').next().unwrap();
        assert!(!pattern.is_empty() && OWN_UNIT.starts_with(pattern));
        assert!(!UNIT.contains(pattern));
    }
}
