//! The file with our lines for Pi-hole 6, which one constant line of `misc.dnsmasq_lines` includes (ADR 82).
//!
//! Pi-hole neither watches nor checks the file. A fault in it would end DNS at the next restart, which each sync causes.

use super::lines::PiHoleLines;
use crate::resolver::line_store::LineEdit;
use crate::system::files::unusable;
use crate::system::run;
use dnsmasq::Settings;
use publish::container::{Container, Directory};
use publish::hooks::reload::PIHOLE;
use reports::failure::{Failure, reasons};
use std::io::ErrorKind;
use std::path::PathBuf;

/// The constant line. With any form that names our file or directory, a Pi-hole without them would not start.
pub(crate) const INCLUDE: &str = "conf-dir=/etc/pihole,*.router-hosts";

pub(crate) const NAME: &str = "lines.router-hosts";

/// The upstream servers that a locked Pi-hole keeps without a node. [`INCLUDE`] matches this file, too.
pub(crate) const UPSTREAM_NAME: &str = "upstream-servers.router-hosts";

/// The file of one Pi-hole. The user of Pi-hole owns its directory, so no link there is followed.
#[derive(Clone)]
pub(crate) struct PiHoleFile {
    /// `None` for the Pi-hole on this machine.
    pub(crate) container: Option<Container>,
}

impl PiHoleFile {
    pub(crate) fn lines(&self) -> Result<Vec<String>, Failure> {
        self.lines_of(NAME)
    }

    /// Adds lines to [`UPSTREAM_NAME`], and returns all that it has.
    pub(crate) fn keep_upstream(&self, added: Vec<String>) -> Result<Vec<String>, Failure> {
        let edit = LineEdit {
            added,
            ..LineEdit::default()
        };
        let old = self.lines_of(UPSTREAM_NAME)?;
        let Some(new) = edit.applied_to(&old) else {
            return Ok(old);
        };
        self.write(UPSTREAM_NAME, &new)?;
        Ok(new)
    }

    fn lines_of(&self, name: &str) -> Result<Vec<String>, Failure> {
        let text = self.read(name)?.unwrap_or_default();
        Ok(text.lines().map(str::to_owned).collect())
    }

    /// The lines of `misc.dnsmasq_lines` beside the file; `None` if Pi-hole was removed.
    pub(crate) fn setting(&self) -> Result<Option<Vec<String>>, Failure> {
        let Some(text) = self.read("pihole.toml")? else {
            return Ok(None);
        };
        let setting =
            PiHoleLines::parse(&text).map_err(|cause| unusable(&self.directory(), cause))?;
        Ok(Some(setting.lines))
    }

    /// Performs the edit, and returns whether Pi-hole needs a restart for it. After a failure, the caller reverses the edit.
    pub(crate) fn apply(&self, edit: &LineEdit) -> Result<bool, Failure> {
        let Some(new) = edit.applied_to(&self.lines()?) else {
            return Ok(false);
        };
        let Some(setting) = self.setting()? else {
            return self.write(NAME, &[]).map(|()| false);
        };
        // A fault in Pi-hole's other settings must not prevent a removal.
        if edit.added.is_empty() {
            return self.write(NAME, &new).map(|()| is_included(&setting));
        }

        refuse_second_servers_file(&setting, &new)?;
        self.write(NAME, &new)?;
        if is_included(&setting) {
            self.check_all_files()?;
        } else if self.container.is_some() {
            // Outside of a container, `pihole-FTL --config` tests the file when it adds the constant line.
            self.check(&["dnsmasq-test-file", &format!("/etc/pihole/{NAME}")])?;
        }
        Ok(is_included(&setting))
    }

    /// Has Pi-hole test its generated options, and the files that they include.
    pub(crate) fn check_all_files(&self) -> Result<(), Failure> {
        self.check(&["dnsmasq-test"])
    }

    /// Runs a test of `pihole-FTL`, unless it is in a container that this command cannot enter.
    fn check(&self, test: &[&str]) -> Result<(), Failure> {
        let Some(container) = &self.container else {
            return run(&[&[PIHOLE.program], test].concat());
        };
        let mut processes = container.processes().into_iter().flatten();
        let Some((engine, id)) = processes.find_map(|process| process.container()) else {
            return Ok(());
        };
        // The node's image has no engine, and root's engine does not know a rootless container.
        if let Err(failure) = run(&[engine, "exec", &id, "true"]) {
            tracing::debug!(error = failure.message, "Pi-hole cannot test its settings");
            return Ok(());
        }
        run(&[&[engine, "exec", &id, PIHOLE.program], test].concat())
    }

    fn read(&self, name: &str) -> Result<Option<String>, Failure> {
        let path = self.directory();
        match Directory::open(&path).and_then(|directory| directory.read(name)) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(None),
            text => text
                .map(Some)
                .map_err(|cause| unusable(&path.join(name), cause)),
        }
    }

    fn write(&self, name: &str, lines: &[String]) -> Result<(), Failure> {
        let path = self.directory();
        let written = match Directory::open(&path) {
            Err(cause) if cause.kind() == ErrorKind::NotFound && lines.is_empty() => Ok(()),
            Err(cause) => Err(cause),
            Ok(directory) if lines.is_empty() => directory.remove(name),
            Ok(directory) => directory.publish(name, (lines.join("\n") + "\n").as_bytes()),
        };
        written.map_err(|cause| unusable(&path.join(name), cause))
    }

    fn directory(&self) -> PathBuf {
        match &self.container {
            Some(container) => container.own_directory(),
            None => "/etc/pihole".into(),
        }
    }
}

/// Whether a Pi-hole with this `misc.dnsmasq_lines` reads the file.
pub(crate) fn is_included(setting: &[String]) -> bool {
    setting.iter().any(|line| line == INCLUDE)
}

/// Fails if dnsmasq would get a `servers-file` from both places, and so not start. This check needs no `pihole-FTL`.
pub(crate) fn refuse_second_servers_file(
    setting: &[String],
    file: &[String],
) -> Result<(), Failure> {
    let is_servers_file = |line: &&String| Settings::of_file(line).servers_files().next().is_some();
    if is_included(setting)
        && let Some(other) = setting.iter().find(is_servers_file)
        && let Some(ours) = file.iter().find(is_servers_file)
    {
        let message = format!(
            "Pi-hole accepts only one servers-file, and {NAME} needs `{ours}`: remove `{other}` from misc.dnsmasq_lines, \
             and run the command again"
        );
        return Err(Failure::of(reasons::RESOLVER_SETUP, message));
    }
    Ok(())
}
