//! Whether the service of systemd can replace a hosts file.
//!
//! It runs as root without capabilities. Like any other user, this root writes only where the mode of a directory permits
//! it, and cannot give a file to another user.

use client::output::shell_word;
use reports::failure::Failure;
use std::fs::{self, Metadata};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Checks that the service can replace this file, which need not exist.
///
/// # Errors
/// It cannot. The message names the next step.
pub(super) fn check(file: &Path) -> Result<(), Failure> {
    let directory = file.parent().unwrap_or(file);
    let found = fs::metadata(directory).map_err(|cause| {
        Failure::usage(format!(
            "cannot use the directory {}: {cause}; create it, or name another file with --hosts",
            directory.display()
        ))
    })?;
    let old = match fs::metadata(file) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => None,
        found => Some(found.map_err(|cause| {
            Failure::usage(format!(
                "cannot read {}: {cause}; name another file with --hosts",
                file.display()
            ))
        })?),
    };
    match why_not_writable(file, Access::of(&found), old.as_ref().map(Access::of)) {
        Some(why) => Err(Failure::usage(why)),
        None => Ok(()),
    }
}

/// What decides who may write a file or directory.
#[derive(Clone, Copy)]
struct Access {
    user: u32,
    group: u32,
    mode: u32,
}

impl Access {
    fn of(found: &Metadata) -> Self {
        Self {
            user: found.uid(),
            group: found.gid(),
            mode: found.mode(),
        }
    }

    /// Whether root without capabilities may create files in this directory.
    const fn permits_root(self) -> bool {
        let bits = match (self.user, self.group) {
            (0, _) => self.mode >> 6,
            (_, 0) => self.mode >> 3,
            _ => self.mode,
        };
        bits & WRITE_AND_SEARCH == WRITE_AND_SEARCH
    }

    /// The group of a file that root creates in this directory.
    const fn group_of_new_file(self) -> u32 {
        match self.mode & SET_GROUP_ID {
            0 => 0,
            _ => self.group,
        }
    }
}

/// Why the service cannot replace `file`, and the next step. `old` is the present file.
fn why_not_writable(file: &Path, directory: Access, old: Option<Access>) -> Option<String> {
    let parent = file.parent().unwrap_or(file).display();
    if HIDDEN.iter().any(|hidden| file.starts_with(hidden)) {
        return Some(format!(
            "the service has no access to {parent}: name a file outside of /home, /root and /run/user with --hosts, such as \
             {EXAMPLE}"
        ));
    }
    if !directory.permits_root() {
        return Some(format!(
            "the service cannot write to {parent}, because that directory belongs to another user: name a file in a \
             directory of root with --hosts, such as {EXAMPLE}"
        ));
    }
    let group = directory.group_of_new_file();
    old.filter(|old| (old.user, old.group) != (0, group))
        .map(|_| {
            format!(
                "the service cannot replace {}, because it belongs to another user or group: run `chown 0:{group} {}`, then \
                 this command again",
                file.display(),
                shell_word(&file.to_string_lossy())
            )
        })
}

/// `ProtectHome=` in the unit hides these directories, or makes them read-only.
const HIDDEN: [&str; 3] = ["/home", "/root", "/run/user"];

/// A file that the service can write on every system.
const EXAMPLE: &str = "/etc/lan.hosts";

const WRITE_AND_SEARCH: u32 = 0o3;

const SET_GROUP_ID: u32 = 0o2000;

#[cfg(test)]
mod tests {
    use super::*;

    const fn access(user: u32, group: u32, mode: u32) -> Access {
        Access { user, group, mode }
    }

    #[test]
    fn a_file_that_the_service_cannot_replace_is_refused_with_the_next_step() {
        let (root, own) = (access(0, 0, 0o755), access(0, 0, 0o644));
        for (file, directory, old, words) in [
            ("/etc/hosts", root, None, None),
            ("/etc/hosts", root, Some(own), None),
            ("/tmp/lan.hosts", access(0, 0, 0o1777), None, None),
            ("/srv/lan/hosts", access(1000, 0, 0o775), None, None),
            // As the package creates it for a node that is set up by hand.
            (
                "/tmp/hosts/router-hosts",
                access(990, 990, 0o755),
                None,
                Some("--hosts"),
            ),
            (
                "/srv/lan/hosts",
                access(1000, 0, 0o755),
                None,
                Some("--hosts"),
            ),
            ("/srv/lan/hosts", access(0, 0, 0o555), None, Some("--hosts")),
            ("/root/hosts", root, None, Some("outside of /home")),
            (
                "/etc/hosts",
                root,
                Some(access(1000, 1000, 0o644)),
                Some("`chown 0:0 /etc/hosts`"),
            ),
            // New files get the group of this directory.
            (
                "/var/local/hosts",
                access(0, 50, 0o2775),
                Some(own),
                Some("`chown 0:50 /var/local/hosts`"),
            ),
        ] {
            let why = why_not_writable(Path::new(file), directory, old);
            match (words, &why) {
                (None, None) => {}
                (Some(words), Some(why)) if why.contains(words) => {}
                _ => panic!("{file}: {why:?} instead of {words:?}"),
            }
        }
    }

    #[test]
    fn a_missing_directory_is_to_be_created() {
        let dir = tempfile::tempdir().unwrap();
        let failure = check(&dir.path().join("missing/hosts")).unwrap_err();
        assert!(failure.message.contains("create it"), "{failure:?}");
    }
}
