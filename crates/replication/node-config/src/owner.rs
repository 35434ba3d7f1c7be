//! Lets root work in the directory of a node with the rights of that node.
//!
//! A node can put links into its directory. With its rights, they lead to nothing that it could not reach by itself.

use std::fs;
use std::io::{self, ErrorKind};
use std::marker::PhantomData;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::process::{Gid, Uid, getegid, geteuid, getgroups};

/// Until it is dropped, this thread has the rights of another user. Threads that it starts meanwhile keep them.
#[must_use]
#[derive(Debug)]
pub struct AsOwner {
    /// The group and the further groups of root; `None` if the rights are unchanged.
    of_root: Option<(Gid, Vec<Gid>)>,
    /// Rights belong to one thread, so the value must stay there.
    _thread: PhantomData<*const ()>,
}

impl AsOwner {
    /// Takes the rights of the owner of `directory`. Nothing changes if it is missing or root's, or if this is not root.
    ///
    /// # Errors
    /// The directory cannot be examined, or root lacks the capabilities to change its user.
    pub fn of(directory: &Path) -> io::Result<Self> {
        match fs::metadata(directory) {
            Ok(found) => Self::user(found.uid(), found.gid()),
            Err(cause)
                if matches!(cause.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                Self::user(0, 0)
            }
            Err(cause) => Err(cause),
        }
    }

    /// As [`Self::of`], for this user and group.
    ///
    /// # Errors
    /// Root lacks the capabilities to change its user, or its user namespace lacks that user.
    pub fn user(uid: u32, gid: u32) -> io::Result<Self> {
        let mut guard = Self {
            of_root: None,
            _thread: PhantomData,
        };
        if uid == 0 || !geteuid().is_root() {
            return Ok(guard);
        }

        let of_root = (getegid(), getgroups()?);
        thread::set_groups(Gid::from_raw(gid), &[])?;
        guard.of_root = Some(of_root);
        thread::set_user(Uid::from_raw(uid))?;
        Ok(guard)
    }
}

impl Drop for AsOwner {
    fn drop(&mut self) {
        if let Some((group, groups)) = &self.of_root {
            thread::set_user(Uid::ROOT)
                .and_then(|()| thread::set_groups(*group, groups))
                .expect("only the effective ids of root were changed");
        }
    }
}

#[cfg(target_os = "linux")]
mod thread {
    use rustix::process::{Gid, Uid};
    use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};
    use std::io;

    pub(super) fn set_user(user: Uid) -> io::Result<()> {
        Ok(set_thread_res_uid(None, user, None)?)
    }

    pub(super) fn set_groups(group: Gid, further: &[Gid]) -> io::Result<()> {
        set_thread_groups(further)?;
        Ok(set_thread_res_gid(None, group, None)?)
    }
}

/// Only Linux gives each thread its own user. Elsewhere, the owner runs the command.
#[cfg(not(target_os = "linux"))]
mod thread {
    use rustix::process::{Gid, Uid};
    use std::io;

    pub(super) fn set_user(_: Uid) -> io::Result<()> {
        Err(io::Error::other("run the command as its owner"))
    }

    pub(super) fn set_groups(_: Gid, _: &[Gid]) -> io::Result<()> {
        set_user(Uid::ROOT)
    }
}
