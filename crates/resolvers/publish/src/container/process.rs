//! Finds the processes of a resolver in /proc. It uses only files that each user may read, and no container engine.

use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process};

use crate::mounts::Mounts;

/// A process, which may have ended since it was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process(Pid);

impl Process {
    /// This process.
    pub fn own() -> Self {
        Self(rustix::process::getpid())
    }

    /// All processes, by their ids.
    ///
    /// # Errors
    /// /proc cannot be read.
    pub fn all() -> io::Result<impl Iterator<Item = Self>> {
        let entries = fs::read_dir("/proc")?.flatten();
        Ok(entries
            .filter_map(|entry| Pid::from_raw(entry.file_name().to_str()?.parse().ok()?).map(Self)))
    }

    /// The processes of `program` that have, at the path `theirs`, the directory which this process has at `own`.
    pub(super) fn with_mount(program: &str, theirs: &Path, own: &Path) -> io::Result<Vec<Self>> {
        let own_mounts = fs::read("/proc/self/mountinfo")?;
        let own_mounts = String::from_utf8_lossy(&own_mounts);
        let source = Mounts::parse(&own_mounts).source(own);
        let has_it = |process: &Self| Mounts::parse(&process.mountinfo()).source(theirs) == source;
        Ok(Self::all()?
            .filter(|it| source.is_some() && it.runs(program) && has_it(it))
            .collect())
    }

    /// The path of one of its entries in /proc.
    pub fn path(self, entry: &str) -> PathBuf {
        format!("/proc/{}/{entry}", self.0.as_raw_nonzero()).into()
    }

    /// The text of such an entry; empty if the process has ended.
    pub fn text(self, entry: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.path(entry)).unwrap_or_default()).into_owned()
    }

    /// Its mounts, at the paths of its container. The kernel shows a process in a chroot only the mounts within that.
    pub fn mountinfo(self) -> String {
        let mountinfo = self.text("mountinfo");
        let Some(chroot) = self.chroot() else {
            return mountinfo;
        };
        let prefix = chroot.to_string_lossy().replace(' ', "\\040");
        let mut moved = String::new();
        for line in mountinfo.lines() {
            let mut fields = Vec::from_iter(line.split(' ').map(str::to_owned));
            if let Some(place) = fields.get_mut(4) {
                *place = format!("{prefix}{}", place.trim_end_matches('/'));
            }
            moved += &(fields.join(" ") + "\n");
        }
        moved
    }

    /// The root directory of its container. Only root may read there.
    pub fn container_root(self) -> PathBuf {
        let mut root = self.path("root");
        root.extend(
            self.chroot()
                .unwrap_or_default()
                .iter()
                .skip(1)
                .map(|_| ".."),
        );
        root
    }

    /// The directory to which it has confined itself, as Unbound does. Only root can tell.
    fn chroot(self) -> Option<PathBuf> {
        let root = self.path("root").read_link().ok()?;
        // A chroot with its own /proc is the container itself.
        (root.parent().is_some() && !self.path("root/proc/1").exists()).then_some(root)
    }

    /// Whether it has this name.
    pub fn runs(self, program: &str) -> bool {
        self.text("comm").trim_end() == program
    }

    /// Whether it is in a pid namespace below that of this process.
    pub fn is_contained(self) -> bool {
        let depth = |process: Self| process.status("NSpid:").split_whitespace().count();
        depth(self) > depth(Self::own())
    }

    /// The engine of its container, `docker` or `podman`, and the id of that container. Both engines mount files from a
    /// directory whose name is the id.
    pub fn container(self) -> Option<(&'static str, String)> {
        if self.chroot().is_some() {
            return self.container_by_control_group();
        }
        let mountinfo = self.text("mountinfo");
        let mounts = Mounts::parse(&mountinfo).0;
        let mount = mounts
            .iter()
            .find(|mount| mount.place.as_os_str() == "/etc/hostname")?;
        let names = Vec::from_iter(mount.root.components().map(Component::as_os_str));
        let (engine, id) = names.windows(2).rev().find_map(|pair| match *pair {
            [above, id] if above == "containers" => Some(("docker", id)),
            // The name begins with the storage driver, such as `overlay` or `vfs`.
            [above, id] if above.to_string_lossy().ends_with("-containers") => Some(("podman", id)),
            _ => None,
        })?;
        let id = id.to_str()?;
        if !is_container_id(id) {
            return None;
        }

        // With the network of another container, it has the /etc/hostname of that one.
        let groups = self.text("cgroup");
        let id = separate_id(&groups, &Self::own().text("cgroup")).unwrap_or(id);
        Some((engine, id.to_owned()))
    }

    fn container_by_control_group(self) -> Option<(&'static str, String)> {
        let groups = self.text("cgroup");
        let id = id_in(&groups)?;
        let engine = if groups.contains("libpod") {
            "podman"
        } else {
            "docker"
        };
        Some((engine, id.to_owned()))
    }

    fn status(self, key: &str) -> String {
        let status = self.text("status");
        let value = status.lines().find_map(|line| line.strip_prefix(key));
        value.unwrap_or_default().trim().to_owned()
    }

    /// Sends SIGHUP if the process handles it. The signal would end a Pi-hole that is starting, which has yet to read its
    /// files. The children of dnsmasq ignore it.
    pub(super) fn hang_up(&self) -> io::Result<()> {
        let handled = u128::from_str_radix(&self.status("SigCgt:"), 16);
        if handled.is_ok_and(|signals| signals & 1 == 1) {
            match kill_process(self.0, Signal::HUP) {
                Err(Errno::SRCH) => {}
                sent => sent?,
            }
        }
        Ok(())
    }
}

/// The id of the container in these control groups, unless the node is in that container, too: an engine inside a
/// container may create no groups.
fn separate_id<'a>(groups: &'a str, own_groups: &str) -> Option<&'a str> {
    id_in(groups).filter(|id| id_in(own_groups) != Some(*id))
}

/// The id of the innermost container in these control groups.
fn id_in(groups: &str) -> Option<&str> {
    groups.lines().find_map(|group| {
        group
            .rsplit(['/', '-', '.'])
            .find(|word| is_container_id(word))
    })
}

fn is_container_id(word: &str) -> bool {
    word.len() == 64 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::{Command, Stdio};

    #[test]
    fn a_control_group_names_a_container_unless_the_node_has_the_same() {
        let [outer, inner] = ["a", "b"].map(|digit| digit.repeat(64));
        let own = format!("0::/docker/{outer}");
        let nested = format!("{own}/system.slice/docker-{inner}.scope");
        assert_eq!(separate_id(&nested, &own), Some(inner.as_str()));
        assert_eq!(separate_id(&own, &own), None);
        assert_eq!(separate_id("0::/", &own), None);
    }

    #[test]
    fn a_process_without_a_handler_gets_no_signal() {
        let mut starting = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        Process(Pid::from_child(&starting)).hang_up().unwrap();
        // This closes its input first.
        assert_eq!(starting.wait().unwrap().signal(), None);
    }
}
