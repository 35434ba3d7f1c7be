//! Changes several settings of a running Pi-hole 6 in one write of pihole.toml.
//!
//! Pi-hole watches that file, and restarts itself for most changes. A second write or a signal during that restart can be
//! lost, or end its DNS.

use super::lines::{PAUSE, RESTART_TIME};
use crate::resolver::files;
use migrate::entries::restarts_pihole;
use reports::failure::Failure;
use std::path::Path;
use std::thread;
use std::time::Instant;

/// What a resolver has done by itself after a write.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Reaction {
    #[default]
    Nothing,
    /// It has generated its hosts file again, which is enough for added hosts.
    NewHosts,
    Restart,
}

/// Whether Pi-hole reacts to a write of this file.
pub(crate) fn is_watched(path: &Path) -> bool {
    path.ends_with("pihole.toml")
}

/// Calls `write`, which gives the file at `path` this `content`, and waits for Pi-hole to apply it.
pub(crate) fn apply(
    path: &Path,
    content: &str,
    is_ready: impl Fn() -> bool,
    write: impl FnOnce() -> Result<(), Failure>,
) -> Result<Reaction, Failure> {
    // A Pi-hole that is starting would overwrite the file.
    let is_up = until(|| Ok(is_ready()))?;

    let restarts = restarts_pihole(&files::read(path)?.unwrap_or_default(), content);
    let generated = path.with_file_name(if restarts {
        "dnsmasq.conf"
    } else {
        "hosts/custom.list"
    });
    let earlier = files::read(&generated)?;
    write()?;
    let is_applied = is_up && until(|| Ok(files::read(&generated)? != earlier && is_ready()))?;
    if !is_applied {
        return Ok(Reaction::Nothing);
    }
    Ok(if restarts {
        Reaction::Restart
    } else {
        Reaction::NewHosts
    })
}

/// Whether the condition holds within [`RESTART_TIME`].
fn until(condition: impl Fn() -> Result<bool, Failure>) -> Result<bool, Failure> {
    let deadline = Instant::now() + RESTART_TIME;
    while Instant::now() < deadline {
        if condition()? {
            return Ok(true);
        }
        thread::sleep(PAUSE);
    }
    Ok(false)
}
