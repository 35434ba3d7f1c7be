//! Gives the files of the node to a dnsmasq or Pi-hole in a container (ADR 82).
//!
//! The node writes its files where it always does. After each change, it copies them into the directory with the
//! resolver's settings, which the container has mounted, and sends the resolver SIGHUP. All calls block.

mod directory;
pub mod process;

pub use directory::Directory;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use hosts_formats::block;
use serde::Deserialize;

use crate::mounts::moved;
use crate::reservation_file;
use process::Process;

/// The table `[container]` of a node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Container {
    /// The name of the resolver's process.
    pub program: String,
    /// The directory with the settings, as the container sees it.
    pub directory: PathBuf,
    /// For each mounted path with settings, the path at which the node has it.
    pub mounts: BTreeMap<PathBuf, PathBuf>,
    /// The options of dnsmasq that are in no mounted file: its arguments, and the lines in its image.
    pub options: Vec<String>,
}

/// The files that a node writes for its resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Originals {
    /// The hosts file. Only the lines of the node are copied.
    pub hosts: Option<PathBuf>,
    /// The second hosts file.
    pub leases: Option<PathBuf>,
    /// The servers file.
    pub servers: Option<PathBuf>,
    /// The directory with the reservations.
    pub reservations: Option<PathBuf>,
}

/// A container, and the files that it gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The container.
    pub container: Container,
    /// The files.
    pub originals: Originals,
}

/// Why the resolver may lack the present files.
#[derive(Debug, thiserror::Error)]
pub enum DeliveryError {
    /// A copy cannot be made.
    #[error("cannot copy the files of the node into {directory}: {cause}")]
    Copy {
        /// The directory of the copies.
        directory: PathBuf,
        /// The error of the system.
        cause: io::Error,
    },
    /// No container runs the program with the directory.
    #[error("{0}{stopped}", stopped = crate::hooks::IS_STOPPED)]
    Stopped(String),
    /// A container runs the program, but has mounted another directory than the node has.
    #[error("{program} runs with another directory than the node has at {directory}")]
    OtherDirectory {
        /// The name of the process.
        program: String,
        /// The directory with the settings, as the node sees it.
        directory: PathBuf,
    },
    /// The process cannot be looked for, or gets no signal.
    #[error("cannot send {program} a signal: {cause}")]
    Signal {
        /// The name of the process.
        program: String,
        /// The error of the system.
        cause: io::Error,
    },
}

/// The name of the directory with the copies, inside that with the settings. `conf-dir` skips directories.
pub const COPIES: &str = "router-hosts";

/// The name of the hook that delivers the copies.
pub const HOOK: &str = "reload-container";

/// Why the entries at a path without an [own path](Container::own_path) are not read, and what to do.
pub const UNMOUNTED: &str = "the node cannot read the entries at this path of the container; mount it there, and in the node's \
                             container if it has one, then run `router-hosts dns connect --apply`";

const HOSTS: &str = "hosts";

impl Container {
    /// The path at which the node has a path of the container; `None` if that is not mounted.
    pub fn own_path(&self, theirs: &Path) -> Option<PathBuf> {
        // A path is sorted after those above it.
        let mut mounts = self.mounts.iter().rev();
        mounts.find_map(|(place, own)| moved(theirs, place, own))
    }

    /// The directory with the settings, as the node sees it. A valid configuration has a mount for it.
    pub fn own_directory(&self) -> PathBuf {
        self.own_path(&self.directory).unwrap_or_default()
    }

    /// The processes of the resolver. They are looked for each time, because each new container has new ones.
    ///
    /// # Errors
    /// /proc cannot be read.
    pub fn processes(&self) -> io::Result<Vec<Process>> {
        Process::with_mount(&self.program, &self.directory, &self.own_directory())
    }

    fn runs_anywhere(&self) -> bool {
        Process::all()
            .is_ok_and(|mut all| all.any(|it| it.runs(&self.program) && it.is_contained()))
    }

    /// Makes the resolver read its files again.
    ///
    /// # Errors
    /// It does not run, or gets no signal.
    pub fn reload(&self) -> Result<(), DeliveryError> {
        let program = self.program.clone();
        let sent = self.processes().and_then(|all| {
            all.iter().try_for_each(Process::hang_up)?;
            Ok(all.len())
        });
        match sent {
            Ok(0) if self.runs_anywhere() => Err(DeliveryError::OtherDirectory {
                program,
                directory: self.own_directory(),
            }),
            Ok(0) => Err(DeliveryError::Stopped(program)),
            Ok(_) => Ok(()),
            Err(cause) => Err(DeliveryError::Signal { program, cause }),
        }
    }
}

impl Delivery {
    /// Each copy by its name, with its original.
    fn copies(&self) -> [(&'static str, Option<&Path>); 4] {
        let Originals {
            hosts,
            leases,
            servers,
            reservations,
        } = &self.originals;
        [
            (HOSTS, hosts),
            ("leases", leases),
            ("servers", servers),
            ("reservations", reservations),
        ]
        .map(|(name, original)| (name, original.as_deref()))
    }

    /// The path at which the container has the copy of `original`.
    pub fn copy_of(&self, original: &Path) -> Option<PathBuf> {
        let (name, _) = self
            .copies()
            .into_iter()
            .find(|(_, it)| *it == Some(original))?;
        Some(self.container.directory.join(COPIES).join(name))
    }

    /// The path with the content that the container has at `theirs`. A copy stands for its original, unless that is the
    /// hosts file, which may have further lines.
    pub fn own_path(&self, theirs: &Path) -> Option<PathBuf> {
        let name = theirs
            .strip_prefix(self.container.directory.join(COPIES))
            .ok();
        let is_it = |(copy, _): &(&str, _)| *copy != HOSTS && name == Some(Path::new(copy));
        let original = self
            .copies()
            .into_iter()
            .find(is_it)
            .and_then(|(_, original)| original);
        original
            .map(Path::to_owned)
            .or_else(|| self.container.own_path(theirs))
    }

    /// Copies the files, and makes the resolver read them.
    ///
    /// # Errors
    /// [`DeliveryError`].
    pub fn deliver(&self) -> Result<(), DeliveryError> {
        self.copy()?;
        self.container.reload()
    }

    /// Makes each copy equal to its original. Without an original, the copy is empty.
    ///
    /// # Errors
    /// A file cannot be read or written.
    pub fn copy(&self) -> Result<(), DeliveryError> {
        let settings = self.container.own_directory();
        let copied = Directory::open(&settings)
            .and_then(|it| it.below(COPIES))
            .and_then(|copies| {
                let mut all = self.copies().into_iter();
                all.try_for_each(|(name, original)| copies.publish(name, &self.content(original)?))
            });
        copied.map_err(|cause| DeliveryError::Copy {
            directory: settings.join(COPIES),
            cause,
        })
    }

    fn content(&self, original: Option<&Path>) -> io::Result<Vec<u8>> {
        let Some(path) = original else {
            return Ok(Vec::new());
        };
        let read = match original == self.originals.reservations.as_deref() {
            true => fs::read(reservation_file::path(path)),
            false => fs::read(path),
        };
        let bytes = match read {
            Err(cause) if cause.kind() == ErrorKind::NotFound => Vec::new(),
            read => read?,
        };
        match original == self.originals.hosts.as_deref() {
            true => own_lines(&bytes).map(<[u8]>::to_vec),
            false => Ok(bytes),
        }
    }
}

/// The part of a hosts file that the node has written.
fn own_lines(file: &[u8]) -> io::Result<&[u8]> {
    let found = block::find(file).map_err(|cause| io::Error::other(cause.to_string()))?;
    let own = found.map_or(file, |block| block.inside);
    Ok(hosts_formats::render::header(own).map_or(&[], |_| own))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};

    fn delivery(root: &Path) -> Delivery {
        fs::create_dir(root.join("settings")).unwrap();
        let mounts = [("/etc/pihole", "settings"), ("/etc/pihole/lists", "lists")];
        Delivery {
            container: Container {
                program: "pihole-FTL".into(),
                directory: "/etc/pihole".into(),
                mounts: mounts
                    .map(|(theirs, own)| (theirs.into(), root.join(own)))
                    .into(),
                options: Vec::new(),
            },
            originals: Originals {
                hosts: Some(root.join("hosts")),
                servers: Some(root.join("servers")),
                ..Originals::default()
            },
        }
    }

    #[test]
    fn the_node_and_a_command_can_write_one_copy_at_the_same_time() {
        let dir = tempfile::tempdir().unwrap();
        let write = |text: &str| {
            for round in 0..30 {
                let copies = Directory::open(dir.path()).unwrap();
                copies
                    .publish(HOSTS, format!("{text} {round}").as_bytes())
                    .unwrap();
            }
        };
        std::thread::scope(|scope| {
            scope.spawn(|| write("node"));
            write("command");
        });
        let last = fs::read_to_string(dir.path().join(HOSTS)).unwrap();
        assert!(last.ends_with(" 29"), "{last}");
    }

    #[test]
    fn a_path_of_the_container_leads_to_the_same_content() {
        let dir = tempfile::tempdir().unwrap();
        let delivery = delivery(dir.path());
        for (theirs, own) in [
            ("/etc/pihole/dnsmasq.conf", Some("settings/dnsmasq.conf")),
            ("/etc/pihole/lists/a", Some("lists/a")),
            ("/etc/pihole/router-hosts/servers", Some("servers")),
            (
                "/etc/pihole/router-hosts/hosts",
                Some("settings/router-hosts/hosts"),
            ),
            ("/etc/pihole-old/a", None),
        ] {
            assert_eq!(
                delivery.own_path(Path::new(theirs)),
                own.map(|it| dir.path().join(it)),
                "{theirs}"
            );
        }
    }

    #[test]
    fn the_container_gets_no_line_of_the_machine_and_can_read_each_new_copy() {
        let dir = tempfile::tempdir().unwrap();
        let (delivery, copies) = (
            delivery(dir.path()),
            dir.path().join("settings/router-hosts"),
        );
        fs::write(dir.path().join("hosts"), "127.0.1.1 attic\n").unwrap();
        for text in ["one", "two"] {
            fs::write(dir.path().join("servers"), text).unwrap();
            delivery.copy().unwrap();
            let copy = copies.join("servers");
            assert_eq!(fs::read_to_string(&copy).unwrap(), text);
            assert_eq!(copy.metadata().unwrap().mode() & 0o777, 0o644);
            // As Pi-hole does at each start.
            fs::set_permissions(copy, fs::Permissions::from_mode(0o640)).unwrap();
        }
        assert_eq!(fs::read(copies.join("hosts")).unwrap(), b"");
    }

    #[test]
    fn a_link_in_the_directory_of_the_container_is_not_followed() {
        let dir = tempfile::tempdir().unwrap();
        let (delivery, copies) = (
            delivery(dir.path()),
            dir.path().join("settings/router-hosts"),
        );
        let other = dir.path().join("other");
        fs::create_dir(&other).unwrap();
        symlink(&other, &copies).unwrap();
        assert!(matches!(delivery.copy(), Err(DeliveryError::Copy { .. })));

        fs::remove_file(&copies).unwrap();
        fs::create_dir(&copies).unwrap();
        symlink(other.join("file"), copies.join("servers")).unwrap();
        delivery.copy().unwrap();
        assert_eq!(fs::read_dir(other).unwrap().count(), 0);
    }
}
