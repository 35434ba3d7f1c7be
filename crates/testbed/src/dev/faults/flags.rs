//! Files that switch disk and hook faults, and the redirects of a node.
//!
//! ```text
//! DIR/n1/chaos/detours     the addresses at which the node reaches its peers (node::chaos)
//! DIR/n1/chaos/disk-full   while it exists, the node's writes fail with ENOSPC
//! DIR/n1/chaos/hook-fail   while it exists, the node's hook `chaos` fails
//! ```
//!
//! `disk-full` and `hook-fail` grow by one byte with every effect. A start of `dev` removes both.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use crate::dev::layout::{PRIVATE, make_directory};

/// The directory `chaos` of one node.
#[derive(Clone, Debug)]
pub(crate) struct FaultFlags {
    dir: PathBuf,
}

/// A file that switches a fault on.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Flag {
    DiskFull,
    HookFail,
}

impl Flag {
    pub(crate) const ALL: [Self; 2] = [Self::DiskFull, Self::HookFail];

    fn file(self) -> &'static str {
        match self {
            Self::DiskFull => "disk-full",
            Self::HookFail => "hook-fail",
        }
    }
}

impl FaultFlags {
    /// Creates the directory in that of the node, without active faults. Each redirect is the address of a peer and the
    /// address to use instead.
    pub(crate) fn create(node: &Path, redirects: &[(String, String)]) -> io::Result<Self> {
        let dir = node.join("chaos");
        make_directory(&dir, PRIVATE)?;
        let made = Self { dir };
        for flag in Flag::ALL {
            made.clear(flag)?;
        }
        let lines = redirects.iter().map(|(to, way)| format!("{to} {way}\n"));
        fs::write(made.dir.join("detours"), lines.collect::<String>())?;
        Ok(made)
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Switches the fault on, and its counter to zero.
    pub(crate) fn set(&self, flag: Flag) -> io::Result<()> {
        File::create(self.path(flag)).map(drop)
    }

    /// Switches the fault off, if it is on.
    pub(crate) fn clear(&self, flag: Flag) -> io::Result<()> {
        match fs::remove_file(self.path(flag)) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => Err(cause),
            _ => Ok(()),
        }
    }

    /// How often the fault took effect; `None` if it is off.
    pub(crate) fn effects(&self, flag: Flag) -> Option<u64> {
        fs::metadata(self.path(flag)).ok().map(|file| file.len())
    }

    fn path(&self, flag: Flag) -> PathBuf {
        self.dir.join(flag.file())
    }
}

/// The hook that fails while `hook-fail` exists, appended to the configuration of a node.
pub(crate) const HOOK: &str = r#"
# Put here by `dev --chaos`, for `chaos hook-fail`; taken away by a `dev` without it.
[[hooks.on_success]]
name = "chaos"
command = 'F="${ROUTER_HOSTS_FILE%/*}/chaos/hook-fail"; [ ! -e "$F" ] || { printf . >> "$F"; echo "chaos: told to fail" >&2; exit 1; }'
"#;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_flag_has_no_effects_and_a_new_start_clears_all() {
        let dir = tempfile::tempdir().unwrap();
        let redirects = [("127.0.0.1:1".to_owned(), "127.0.0.1:2".to_owned())];
        let flags = FaultFlags::create(dir.path(), &redirects).unwrap();
        let list = fs::read_to_string(flags.dir().join("detours")).unwrap();
        assert_eq!(list, "127.0.0.1:1 127.0.0.1:2\n");
        assert_eq!(flags.effects(Flag::DiskFull), None);
        flags.set(Flag::DiskFull).unwrap();
        fs::write(flags.path(Flag::DiskFull), "...").unwrap();
        assert_eq!(flags.effects(Flag::DiskFull), Some(3));
        flags.set(Flag::DiskFull).unwrap();
        assert_eq!(flags.effects(Flag::DiskFull), Some(0));
        flags.set(Flag::HookFail).unwrap();
        let again = FaultFlags::create(dir.path(), &redirects).unwrap();
        for flag in Flag::ALL {
            assert_eq!(
                again.effects(flag),
                None,
                "a new `dev` begins without faults"
            );
        }
    }
}
