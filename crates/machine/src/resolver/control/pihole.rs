//! Changes the settings of a running Pi-hole 6, and waits for their effect.
//!
//! Pi-hole watches pihole.toml, and restarts itself for most changes. A second write or a signal during that restart can be
//! lost, or end its DNS. A Pi-hole that is starting overwrites the file.

use super::readiness::PAUSE;
use super::{Control, Loaded};
use crate::system::files::{changed_at, unusable};
use crate::system::hand_over::HandOver;
use ::pihole::Document;
use publish::hooks::reload::PIHOLE;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

impl Control {
    /// Waits until a Pi-hole has no restart of its own ahead or in progress, or is known to be down. The job needs this,
    /// because the edit in Pi-hole's page that gives it work also restarts Pi-hole.
    pub(crate) fn until_settled(&self) {
        if !self.resolver.kind.profile().is_pihole {
            return;
        }
        let deadline = Instant::now() + REACTION_TIME;
        while Instant::now() < deadline {
            if self.answers() || self.listens_in_separate_network() {
                if !self.has_recent_change() {
                    return;
                }
                thread::sleep(PAUSE);
            } else if !happens_within(EXEC_TIME, || self.runs()) || self.is_down() {
                return;
            } else {
                // It answers before it watches its settings.
                thread::sleep(SETTLING_TIME);
            }
        }
    }

    /// As [`Self::until_settled`], unless Pi-hole has loaded the written files by itself, and so gets no restart.
    pub(crate) fn settle_before_restart(&self) {
        if self.loaded.get() != Loaded::Present {
            self.until_settled();
        }
    }

    /// Whether Pi-hole has got new settings, or has started, within [`SETTLING_TIME`].
    fn has_recent_change(&self) -> bool {
        let mut paths = self.resolver.kind.adapter().settings_files(&self.resolver);
        if self.resolver.container.is_none() {
            paths.push(PIHOLE.pid_file.into());
        }
        let mut ages = paths
            .iter()
            .filter_map(|path| changed_at(path)?.elapsed().ok());
        ages.any(|age| age < SETTLING_TIME)
    }

    /// Calls `write`, which changes `misc.dnsmasq_lines`, and returns when Pi-hole runs with those lines.
    pub(in crate::resolver) fn write_pihole_lines(
        &self,
        write: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if self.restart_pihole_by(write)? {
            return Ok(());
        }
        if self.resolver.container.is_none() {
            return self.reload();
        }
        let message = format!(
            "Pi-hole has not applied its changed pihole.toml within {REACTION_TIME:?} (see the log of its container; if its \
             compose file has an empty `FTLCONF_misc_dnsmasq_lines`, delete that line, and run `docker compose up -d`)"
        );
        Err(Failure::of(reasons::RESOLVER_SETUP, message))
    }

    /// Calls `write`, which changes a setting for which Pi-hole restarts itself. Returns whether it has done that and is ready.
    fn restart_pihole_by(
        &self,
        write: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<bool, Failure> {
        // This is first, because a socket that closes with the virtual IP would look like the restart.
        let _hand_over = HandOver::begin();
        // The write may be the repair of a Pi-hole whose DNS is down.
        if self.is_down() {
            write()?;
            return Ok(happens(|| !self.sockets().is_empty()) && self.until_ready().is_ok());
        }
        // It keeps its process id, but opens new sockets.
        let earlier = self.sockets();
        write()?;
        if !happens(|| !self.sockets().is_superset(&earlier)) {
            return Ok(false);
        }
        self.until_ready().map(|()| true)
    }

    pub(super) fn write_pihole_settings(&self, path: &Path, new: &str) -> Result<(), Failure> {
        let old = self.read_file(path)?.unwrap_or_default();
        let lacks_other_files = self.loaded.replace(Loaded::Earlier) == Loaded::Earlier;
        // Seconds may pass before this runs, in which a user or the node can write the file.
        let write = || {
            let present = self.read_file(path)?.unwrap_or_default();
            let text = rebased(&old, new, &present).map_err(|cause| unusable(path, cause))?;
            self.write_file(path, Some(&text))
        };
        let is_loaded = if ::pihole::restarts(&old, new) {
            self.restart_pihole_by(write)?
        } else {
            self.add_hosts_by(&path.with_file_name("hosts/custom.list"), write)?
                && !lacks_other_files
        };
        if is_loaded {
            self.loaded.set(Loaded::Present);
        }
        Ok(())
    }

    /// Calls `write`, and waits for Pi-hole's `generated` hosts file. Returns whether that has only got further lines, which
    /// need no restart.
    fn add_hosts_by(
        &self,
        generated: &Path,
        write: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<bool, Failure> {
        let hosts = || {
            // Without this evidence, Pi-hole gets a restart.
            let text = self.read_file(generated).ok().flatten().unwrap_or_default();
            let lines = text.lines().filter(|line| !line.starts_with('#'));
            BTreeSet::from_iter(lines.map(str::to_owned))
        };
        let is_ready = !self.is_down();
        let earlier = hosts();
        write()?;
        Ok(is_ready && happens(|| hosts() != earlier) && hosts().is_superset(&earlier))
    }
}

/// The text `new` with the changes from `old` to `present`.
pub(super) fn rebased(old: &str, new: &str, present: &str) -> Result<String, String> {
    if present == old {
        return Ok(new.to_owned());
    }
    let [old, new, present] =
        [old, new, present].map(|text| Document::parse(text).map_err(|cause| cause.to_string()));
    let text = present?.with_changes(&old?, &new?);
    text.map_err(|cause| cause.to_string())
}

/// Whether the condition holds within [`REACTION_TIME`].
fn happens(condition: impl Fn() -> bool) -> bool {
    happens_within(REACTION_TIME, condition)
}

fn happens_within(limit: Duration, condition: impl Fn() -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while !condition() {
        if Instant::now() >= deadline {
            return false;
        }
        thread::sleep(PAUSE);
    }
    true
}

/// How long Pi-hole may take to notice a write. It looks once a second.
const REACTION_TIME: Duration = Duration::from_secs(30);

/// How long a Pi-hole that restarts itself may lack its process id. After that, it counts as stopped.
const EXEC_TIME: Duration = Duration::from_secs(5);

/// A Pi-hole that still answers after this time does not restart for a write.
const SETTLING_TIME: Duration = Duration::from_secs(2);
