//! The places of the lines for dnsmasq, and edits of those that also have the user's settings.

use super::additions::DNSMASQ_FILE;
use super::control::Control;
use super::editors::pihole::file::{INCLUDE, PiHoleFile, refuse_second_servers_file};
use super::editors::pihole::lines::{self as pihole, PiHoleLines};
use super::editors::uci;
use super::find::Resolver;
use super::step::Step;
use super::{Kind, container};
use crate::system::own_node::OwnNode;
use publish::container::Container;
use reports::failure::Failure;
use serde::{Deserialize, Serialize};

/// The place of the lines for dnsmasq.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum LineStore {
    /// A file that has only our lines.
    File,
    Uci,
    /// `misc.dnsmasq_lines` of the Pi-hole on this machine.
    PiHole,
    /// That setting in a container of Pi-hole 6; a file in other containers.
    Container,
    /// The file that this setting includes, in a container or not.
    PiHoleFile,
}

impl LineStore {
    pub(super) fn of(resolver: &Resolver) -> Self {
        if resolver.container.is_some() {
            return Self::Container;
        }
        resolver
            .kind
            .profile()
            .dnsmasq
            .map_or(Self::File, |dnsmasq| dnsmasq.store)
    }

    /// Its name in reports, and in the comments of `dns withdraw`.
    pub(super) const fn place(self) -> &'static str {
        match self {
            Self::File => DNSMASQ_FILE,
            Self::Uci => "/etc/config/dhcp",
            Self::PiHole => "misc.dnsmasq_lines of Pi-hole",
            Self::Container => "the settings in the container",
            Self::PiHoleFile => "/etc/pihole/lines.router-hosts",
        }
    }

    /// Whether it has a form for this line.
    pub(super) fn takes(self, line: &str) -> bool {
        self != Self::Uci || uci::is_in_uci(line)
    }
}

/// A store that the user and sync tools change, too. So our records do not tell which lines it has.
#[derive(Clone)]
pub(super) enum SharedStore {
    Uci,
    PiHole,
    Container(Container),
    PiHoleFile(PiHoleFile),
}

impl SharedStore {
    /// The part of `edit` that would change the store as it is now. The reverse of that part restores it.
    pub(super) fn effective(&self, mut edit: LineEdit) -> Result<LineEdit, Failure> {
        let present = match self {
            Self::Uci => uci::present_among(edit.added.iter().chain(&edit.removed))?,
            Self::PiHole => PiHoleLines::read()?.unwrap_or_default().lines,
            Self::Container(container) => container::lines::present(container)?,
            Self::PiHoleFile(file) => file.lines()?,
        };
        edit.added.retain(|line| !present.contains(line));
        edit.removed.retain(|line| present.contains(line));
        Ok(edit)
    }

    /// Performs the edit unless only the user can. Returns whether a line that the resolver reads has changed.
    pub(super) fn apply(&self, edit: &LineEdit) -> Result<bool, Failure> {
        match self {
            Self::Uci => {
                Ok(uci::set_lines(&edit.removed, false)? | uci::set_lines(&edit.added, true)?)
            }
            Self::PiHole => {
                // Without the file, Pi-hole was removed.
                let old = PiHoleLines::read()?;
                let Some(new) = old.and_then(|old| edit.applied_to(&old.lines)) else {
                    return Ok(false);
                };
                write_to_pihole(Resolver::native(Kind::PiHole), || pihole::write(&new))?;
                Ok(true)
            }
            Self::PiHoleFile(file) => file.apply(edit),
            Self::Container(table) => {
                let Some(new) = edit.applied_to(&container::lines::present(table)?) else {
                    return Ok(false);
                };
                if container::lines::by_hand(table, edit).is_some() {
                    return Ok(false);
                }
                let write = || container::lines::write(table, &new);
                if container::lines::restarts_itself(table) {
                    // Unlike `pihole-FTL --config`, a write of pihole.toml has no check.
                    let container = Some(table.clone());
                    refuse_second_servers_file(&new, &PiHoleFile { container }.lines()?)?;
                    write_to_pihole(Resolver::with_table(table), write)?;
                } else {
                    write()?;
                }
                Ok(true)
            }
        }
    }
}

/// Restarts Pi-hole within its container, by a comment that enters its lines and leaves them. No signal restarts it.
pub(super) fn restart_by_comment(container: &Container) -> Result<(), Failure> {
    let store = SharedStore::Container(container.clone());
    let comment = LineEdit::between(&[], &[RESTART_COMMENT]);
    let added = store.apply(&comment);
    let removed = store.apply(&comment.reversed());
    added.and(removed).map(drop)
}

pub(super) const RESTART_COMMENT: &str = "# router-hosts restarts Pi-hole";

/// Calls `write`, and waits until a `running` Pi-hole has its new lines.
fn write_to_pihole(
    running: Option<Resolver>,
    write: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    match running {
        Some(resolver) => {
            Control::new(&OwnNode::find_during_removal()?, resolver).write_pihole_lines(write)
        }
        None => write(),
    }
}

/// Lines that are added and removed together.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct LineEdit {
    pub(super) added: Vec<String>,
    pub(super) removed: Vec<String>,
}

impl LineEdit {
    /// The edit of the plan's store.
    pub(super) fn of(steps: &[Step]) -> Self {
        let mut edit = Self::default();
        for step in steps {
            if let Step::Line { line, .. } | Step::MovedLine { line } = step {
                edit.added.push(line.clone());
            }
        }
        edit
    }

    /// The edit by the steps that name this store: its removals, and the constant line of `misc.dnsmasq_lines`.
    pub(super) fn of_setting(steps: &[Step], store: LineStore) -> Self {
        let mut edit = Self::default();
        for step in steps {
            match step {
                Step::PiHoleInclude { setting } if *setting == store => {
                    edit.added.push(INCLUDE.to_owned())
                }
                Step::RemoveLine { setting, line } if *setting == store => {
                    edit.removed.push(line.clone())
                }
                _ => {}
            }
        }
        edit
    }

    pub(super) fn between(old: &[&str], new: &[&str]) -> Self {
        let only_in = |these: &[&str], others: &[&str]| {
            Vec::from_iter(
                these
                    .iter()
                    .filter(|line| !others.contains(line))
                    .map(ToString::to_string),
            )
        };
        Self {
            added: only_in(new, old),
            removed: only_in(old, new),
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }

    pub(super) fn reversed(&self) -> Self {
        Self {
            added: self.removed.clone(),
            removed: self.added.clone(),
        }
    }

    /// The lines after the edit; `None` if they are the same.
    pub(super) fn applied_to(&self, old: &[String]) -> Option<Vec<String>> {
        let kept = old.iter().filter(|line| !self.removed.contains(line));
        let added = self.added.iter().filter(|line| !old.contains(line));
        let new = Vec::from_iter(kept.chain(added).cloned());
        (new != old).then_some(new)
    }
}
