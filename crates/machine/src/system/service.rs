//! Installs and starts the service of a node, with systemd, procd of OpenWrt, or the supervisor of the image.

pub(crate) mod boot;
pub(crate) mod edits;
mod hosts_file;
pub(crate) mod last_error;
pub(crate) mod read_access;
mod removal;

use super::{has_procd, require_root, run, supervisor};
use hosts::sort;
use node_config::config::Config;
use node_config::image::is_image;
use reports::failure::{Failure, reasons};
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::{env, io};

/// The service manager of this machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// systemd, as on Debian.
    Systemd,
    /// procd of OpenWrt.
    Procd,
    /// The supervisor of the container image. Its only service is the node.
    Image,
}

/// The name of the node's service.
pub(crate) const NODE: &str = "router-hosts";

/// The path of the program in the files of `deploy`.
const PROGRAM: &str = "/usr/bin/router-hosts";

const UNIT: &str = include_str!("../../../../deploy/systemd/router-hosts.service");
const INIT_SCRIPT: &str = include_str!("../../../../deploy/openwrt/router-hosts.init");
const SYSUPGRADE_SCRIPT: &str = include_str!("../../../../deploy/openwrt/sysupgrade.sh");

/// The first line of a unit that no package has installed. dist/own-unit.sh recognizes it.
const OWN_UNIT: &str = "\
# router-hosts wrote this unit. A package replaces it; to keep your own, delete this line.
";

/// For a node that keeps its data in memory, and writes its ticket beside its configuration.
const IN_MEMORY: &str = "\
[Service]
RuntimeDirectory=router-hosts
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=yes
ReadWritePaths=/etc/router-hosts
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

    /// Checks that the service can write the hosts file of this configuration.
    ///
    /// # Errors
    /// It cannot. The message names the next step.
    pub(crate) fn check(self, config: &Config) -> Result<(), Failure> {
        // procd starts a node with all permissions of root.
        match self == Self::Systemd && !config.is_witness {
            true => hosts_file::check(&config.hosts_path),
            false => Ok(()),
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

    /// Installs the service, and starts it again with this configuration. It also starts with the machine.
    ///
    /// # Errors
    /// A file cannot be written, or the service does not start. The node is set up then, all the same.
    pub(crate) fn start(self, config: &Config) -> Result<(), Failure> {
        match self {
            Self::Systemd => install_unit(config)?,
            Self::Procd => install_scripts()?,
            Self::Image => return self.restart(),
        }
        self.enable(NODE)
    }

    /// Restarts the service `name` with its present files, and lets it start with the machine.
    pub(crate) fn enable(self, name: &str) -> Result<(), Failure> {
        self.reload()?;
        self.tell("enable", name)?;
        self.tell("restart", name)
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
                    && name != NODE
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

/// Installs the unit, unless there is one, and the permission to write the hosts file and the folder of the third vote.
fn install_unit(config: &Config) -> Result<(), Failure> {
    let [own, ..] = UNITS;
    if !Service::Systemd.is_installed() {
        let text = format!("{OWN_UNIT}{}", with_this_program(UNIT));
        install(&unit(own), &text, 0o644)?;
    }
    let hosts = config.hosts_path.parent();
    let hosts = hosts.filter(|_| !config.is_witness);
    let hosts = hosts.map_or_else(String::new, may_write_hosts);
    // Only the owner of a file such as /etc/hosts can replace it. The mode must match /etc/router-hosts, or
    // systemd reports the difference at each start.
    let more =
        format!("[Service]\nUser=root\nGroup=root\nConfigurationDirectoryMode=0700\n{hosts}");
    let directory = unit(own).with_extension("service.d");
    fs::create_dir_all(&directory).map_err(|cause| unwritten(&directory, &cause))?;
    install(&directory.join("hosts-file.conf"), &more, 0o644)?;
    if config.has_ticket {
        install(&directory.join("in-memory.conf"), IN_MEMORY, 0o644)?;
    }
    if !config.is_witness {
        boot::install()?;
    }
    edits::fit_to(config)?;
    let folder = config.vote_folder.as_deref();
    folder.map_or(Ok(()), |folder| permit_vote_folders(&[folder]))
}

/// Whether the sandbox of the running systemd service has this very folder, and has it writable. False if that is unknown.
pub(crate) fn can_write_in(folder: &Path) -> bool {
    let pid = last_error::output("systemctl", &["show", "--value", "-p", "MainPID", NODE]);
    let (Some(pid), Ok(folder)) = (pid, folder.canonicalize()) else {
        return false;
    };
    let in_sandbox = format!("/proc/{pid}/root{}", folder.display());
    let (Ok(inside), Ok(outside)) = (fs::metadata(&in_sandbox), fs::metadata(&folder)) else {
        return false;
    };
    inside.dev() == outside.dev()
        && inside.ino() == outside.ino()
        && rustix::fs::access(in_sandbox.as_str(), rustix::fs::Access::WRITE_OK).is_ok()
}

/// Permits the service to write in these folders of the third vote, from its next start on.
pub(crate) fn permit_vote_folders(folders: &[&Path]) -> Result<(), Failure> {
    let (path, text) = vote_folder_drop_in(folders);
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory).map_err(|cause| unwritten(directory, &cause))?;
    }
    install(&path, &text, 0o644)
}

/// The file that gives this permission, and its text.
pub(crate) fn vote_folder_drop_in(folders: &[&Path]) -> (PathBuf, String) {
    let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
    let lines = folders.iter().map(|it| may_write(above_mount(it, &mounts)));
    let lines = String::from_iter(sort::set(lines));
    let directory = unit(UNITS[0]).with_extension("service.d");
    (
        directory.join("vote-folder.conf"),
        format!("[Service]\n{lines}"),
    )
}

/// The lines of a unit that permit the service to write in the directory of the hosts file. After a boot, a directory
/// below /tmp or /run is missing. systemd creates it first: a directory that appears later is often read-only for the
/// service.
pub(crate) fn may_write_hosts(directory: &Path) -> String {
    let allowed = may_write(directory);
    // `$` begins a variable in a command.
    let path = escaped(directory).replace('$', "$$");
    format!("ExecStartPre=-+/bin/mkdir -p -m 755 \"{path}\"\n{allowed}")
}

/// The line of a unit that permits the service to write in this directory. The `-` makes systemd ignore a directory
/// that is missing at the start. Without it, the node would not start.
pub(crate) fn may_write(directory: &Path) -> String {
    format!("ReadWritePaths=\"-{}\"\n", escaped(directory))
}

/// A path for a unit, to be put in quotes: systemd.syntax(7) explains these, and systemd.unit(5) specifiers such as `%h`.
pub(crate) fn escaped(path: &Path) -> String {
    let path = path.to_string_lossy();
    let path = path.replace('\\', r"\\").replace('"', "\\\"");
    path.replace('%', "%%")
}

/// The directory above the mount point of this folder. systemd opens the paths in a unit when the service starts, and
/// would wait for a NAS that is off; what is mounted below them is writable, too. `mounts` has the format of
/// /proc/mounts.
fn above_mount<'a>(folder: &'a Path, mounts: &str) -> &'a Path {
    let is_mount_point = |path: &Path| {
        let mut points = mounts.lines().filter_map(|line| line.split(' ').nth(1));
        points.any(|point| Path::new(&point.replace("\\040", " ")) == path)
    };
    // Not the whole system.
    let is_below_root = |path: &&Path| *path != Path::new("/");
    let mount_point = folder.ancestors().find(|path| is_mount_point(path));
    let mount_point = mount_point.filter(is_below_root).unwrap_or(folder);
    mount_point
        .parent()
        .filter(is_below_root)
        .unwrap_or(mount_point)
}

/// Installs the script of the service, and the one that keeps the node at an upgrade of the firmware, unless they exist.
fn install_scripts() -> Result<(), Failure> {
    for (path, text, mode) in [
        ("/etc/init.d/router-hosts", INIT_SCRIPT, 0o755),
        ("/lib/upgrade/router-hosts.sh", SYSUPGRADE_SCRIPT, 0o644),
    ] {
        let path = Path::new(path);
        if !path.exists() {
            install(path, &with_this_program(text), mode)?;
        }
    }
    Ok(())
}

fn unit(directory: &str) -> PathBuf {
    Path::new(directory).join("router-hosts.service")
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
    fn both_services_run_this_program() {
        let program = env::current_exe().unwrap();
        let program = program.to_str().unwrap();
        for text in [UNIT, INIT_SCRIPT] {
            let text = with_this_program(text);
            assert!(text.contains(&format!(
                "{program} serve --config /etc/router-hosts/node.toml"
            )));
            assert!(!text.contains(PROGRAM), "{text}");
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

    #[test]
    fn the_service_creates_the_directory_of_the_hosts_file_and_may_write_in_it() {
        for (directory, path, in_command) in [
            ("/run/my hosts", "/run/my hosts", "/run/my hosts"),
            (
                r#"/tmp/50%h "a" \b $c"#,
                r#"/tmp/50%%h \"a\" \\b $c"#,
                r#"/tmp/50%%h \"a\" \\b $$c"#,
            ),
        ] {
            let lines = format!(
                "ExecStartPre=-+/bin/mkdir -p -m 755 \"{in_command}\"\nReadWritePaths=\"-{path}\"\n"
            );
            assert_eq!(may_write_hosts(Path::new(directory)), lines);
        }
    }

    #[test]
    fn the_service_may_write_what_is_mounted_for_the_third_vote() {
        let mounts = "\
/dev/sda1 / ext4 rw 0 0
nas:/home /mnt/nas nfs4 rw 0 0
nas:/home /nas nfs4 rw 0 0
//nas/home /mnt/my\\040nas/home cifs rw 0 0
";
        for (folder, above) in [
            ("/mnt/nas/home/votes", "/mnt"),
            ("/mnt/nas", "/mnt"),
            ("/mnt/my nas/home", "/mnt/my nas"),
            ("/nas/votes", "/nas"),
            ("/srv/votes", "/srv"),
        ] {
            assert_eq!(above_mount(Path::new(folder), mounts), Path::new(above));
        }
    }
}
