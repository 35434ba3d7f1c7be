//! The setting `misc.dnsmasq_lines` of Pi-hole 6, which has our lines beside those of the user.

use super::variables::Variables;
use crate::resolver::Kind;
use crate::resolver::files::{read, unusable};
use crate::resolver::line_store::LineEdit;
use crate::resolver::settings::{PIHOLE_TOML, of_pihole};
use crate::system::run;
use dns_client::{Probe, ask_blocking};
use migrate::ComposeVariable;
use publish::hooks::reload::PIHOLE;
use reports::failure::Failure;
use reports::json_line;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};
use std::{fs, io, thread};
use toml::Spanned;

/// The setting, as pihole.toml has it.
#[derive(Default)]
pub(crate) struct PiHoleLines {
    pub(crate) lines: Vec<String>,
    /// Whether a variable of the container fixes it. Pi-hole says so in a comment after the value.
    is_from_variable: bool,
    is_read_only: bool,
}

impl PiHoleLines {
    /// The setting of the Pi-hole on this machine; `None` without its file. `pihole-FTL` prints the list without quotes.
    pub(crate) fn read() -> Result<Option<Self>, Failure> {
        let path = Path::new(PIHOLE_TOML);
        let parsed = read(path)?.map(|text| Self::parse(&text));
        parsed.transpose().map_err(|cause| unusable(path, cause))
    }

    pub(crate) fn parse(text: &str) -> io::Result<Self> {
        #[derive(serde::Deserialize)]
        struct File {
            misc: Misc,
        }
        #[derive(serde::Deserialize)]
        struct Misc {
            dnsmasq_lines: Option<Spanned<Vec<String>>>,
            #[serde(default, rename = "readOnly")]
            read_only: bool,
        }

        let File { misc } = toml::from_str(text)
            .map_err(|cause| io::Error::other(format!("pihole.toml: {}", cause.message())))?;
        let list = misc.dnsmasq_lines;
        let comment = list
            .as_ref()
            .and_then(|list| text.get(list.span().end..)?.lines().next());
        Ok(Self {
            lines: list.map(Spanned::into_inner).unwrap_or_default(),
            is_from_variable: comment.is_some_and(|text| text.contains("### CHANGED (env)")),
            is_read_only: misc.read_only,
        })
    }

    /// Also counts a variable that pihole.toml does not show.
    pub(crate) fn with_variables(mut self, variables: &Variables) -> Self {
        self.is_from_variable |= variables.fix(SETTING);
        self
    }

    /// What the user must do for this edit in a container; `None` if the command may write it, or nothing changes.
    pub(crate) fn by_hand(&self, edit: &LineEdit) -> Option<String> {
        let why = if self.is_from_variable {
            "A variable of Pi-hole's container fixes its lines for dnsmasq"
        } else if self.is_read_only {
            "The settings of Pi-hole are read-only"
        } else {
            return None;
        };
        let new = edit.applied_to(&self.lines)?;
        let variable =
            ComposeVariable::new(SETTING, &Vec::from_iter(new.iter().map(String::as_str)));
        Some(format!(
            "{why}. Write this line under `environment:` in its compose file, and run `docker compose up -d`:\n  {}\n\
             If `environment:` is a list, write this line instead:\n  {}",
            variable.in_mapping(),
            variable.in_list()
        ))
    }
}

/// Edits the lines of the Pi-hole on this machine, and waits until they are in effect. Returns whether any has changed.
pub(crate) fn apply(edit: &LineEdit) -> Result<bool, Failure> {
    // Without the file, Pi-hole was removed.
    let Some(new) = PiHoleLines::read()?.and_then(|old| edit.applied_to(&old.lines)) else {
        return Ok(false);
    };
    let started = start_time();
    run(&[
        PIHOLE.program,
        "--config",
        SETTING,
        json_line(&new).trim_end(),
    ])?;
    if let Some(started) = started {
        until_restarted(started)?;
    }
    Ok(true)
}

/// Pi-hole restarts itself. It would lose the SIGTERM of another restart, and systemd would wait for a minute.
fn until_restarted(earlier_start: SystemTime) -> Result<(), Failure> {
    let deadline = Instant::now() + RESTART_TIME;
    let address = of_pihole().address();
    // A TCP connection during the restart could keep Pi-hole from opening its port again.
    let replies = |address| ask_blocking(address, Probe::PiHole.query(), REPLY_TIME).is_ok();
    while Instant::now() < deadline {
        if start_time().is_some_and(|start| start != earlier_start) && address.is_none_or(replies) {
            return Ok(());
        }
        thread::sleep(PAUSE);
    }
    run(&["systemctl", "restart", PIHOLE.program])
}

/// When the running Pi-hole wrote its pid file. The time shows a restart; the process id stays the same.
fn start_time() -> Option<SystemTime> {
    let written = fs::metadata(PIHOLE.pid_file).ok()?.modified().ok()?;
    Kind::PiHole.runs().then_some(written)
}

const SETTING: &str = "misc.dnsmasq_lines";

/// How long Pi-hole may take to restart itself; it usually takes 2 s.
pub(super) const RESTART_TIME: Duration = Duration::from_secs(30);

pub(crate) const REPLY_TIME: Duration = Duration::from_secs(1);
pub(super) const PAUSE: Duration = Duration::from_millis(100);
