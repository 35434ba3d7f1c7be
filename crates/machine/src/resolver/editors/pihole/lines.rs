//! The setting `misc.dnsmasq_lines` of Pi-hole 6, which has our constant line beside those of the user.

use crate::resolver::line_store::LineEdit;
use crate::resolver::settings::PIHOLE_TOML;
use crate::system::files::{read, unusable};
use crate::system::run;
use pihole::{ComposeVariable, DNSMASQ_LINES, Document, Lock, Variables};
use publish::hooks::reload::PIHOLE;
use reports::failure::Failure;
use reports::json_line;
use std::fmt::Display;
use std::io;
use std::path::Path;

/// The setting, as pihole.toml has it.
#[derive(Default)]
pub(crate) struct PiHoleLines {
    pub(crate) lines: Vec<String>,
    lock: Option<Lock>,
}

impl PiHoleLines {
    /// The setting of the Pi-hole on this machine; `None` without its file. `pihole-FTL` prints the list without quotes.
    pub(crate) fn read() -> Result<Option<Self>, Failure> {
        let path = Path::new(PIHOLE_TOML);
        let parsed = read(path)?.map(|text| Self::parse(&text));
        parsed.transpose().map_err(|cause| unusable(path, cause))
    }

    pub(crate) fn parse(text: &str) -> io::Result<Self> {
        Self::with_variables(text, &Variables::default())
    }

    /// Also counts a variable that pihole.toml does not show.
    pub(crate) fn with_variables(text: &str, variables: &Variables) -> io::Result<Self> {
        let document = Document::parse(text).map_err(invalid)?;
        document.check_list(DNSMASQ_LINES).map_err(invalid)?;
        let lines = document.list(DNSMASQ_LINES).into_iter().map(str::to_owned);
        Ok(Self {
            lines: lines.collect(),
            lock: document.lock(DNSMASQ_LINES, variables),
        })
    }

    pub(crate) const fn is_locked(&self) -> bool {
        self.lock.is_some()
    }

    /// What the user must do for this edit in a container; `None` if the command may write it, or nothing changes.
    pub(crate) fn by_hand(&self, edit: &LineEdit) -> Option<String> {
        let why = match self.lock? {
            Lock::Variable => "A variable of Pi-hole's container fixes its lines for dnsmasq",
            Lock::ReadOnly => "The settings of Pi-hole are read-only",
        };
        let new = edit.applied_to(&self.lines)?;
        let variable = ComposeVariable::new(
            DNSMASQ_LINES,
            &Vec::from_iter(new.iter().map(String::as_str)),
        );
        Some(format!(
            "{why}. Write this line under `environment:` in its compose file, and run `docker compose up -d`:\n  {}\n\
             If `environment:` is a list, write this line instead:\n  {}",
            variable.in_mapping(),
            variable.in_list()
        ))
    }
}

/// The text of pihole.toml with these lines.
pub(crate) fn with_lines(text: &str, lines: &[String]) -> io::Result<String> {
    let document = Document::parse(text).map_err(invalid)?;
    let lines = lines.iter().map(String::as_str).collect();
    document
        .with_lists(&[(DNSMASQ_LINES, lines)])
        .map_err(invalid)
}

fn invalid(cause: impl Display) -> io::Error {
    io::Error::other(format!("pihole.toml: {cause}"))
}

/// Gives the Pi-hole on this machine these lines. It validates them first.
pub(crate) fn write(lines: &[String]) -> Result<(), Failure> {
    let value = json_line(&lines);
    run(&[PIHOLE.program, "--config", DNSMASQ_LINES, value.trim_end()])
}
