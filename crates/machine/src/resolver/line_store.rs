//! The places of the lines for dnsmasq, and edits of those that also have the user's settings.

use super::additions::DNSMASQ_FILE;
use super::container;
use super::editors::pihole::lines::{self as pihole, PiHoleLines};
use super::editors::uci;
use super::find::Resolver;
use super::step::Step;
use publish::container::Container;
use reports::failure::Failure;

/// The place of the lines for dnsmasq.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LineStore {
    /// A file that has only our lines.
    File,
    Uci,
    PiHole,
    Container,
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
}

impl SharedStore {
    /// The part of `edit` that would change the store as it is now. The reverse of that part restores it.
    pub(super) fn effective(&self, mut edit: LineEdit) -> Result<LineEdit, Failure> {
        let present = match self {
            Self::Uci => uci::present_among(edit.added.iter().chain(&edit.removed))?,
            Self::PiHole => PiHoleLines::read()?.unwrap_or_default().lines,
            Self::Container(container) => container::lines::present(container)?,
        };
        edit.added.retain(|line| !present.contains(line));
        edit.removed.retain(|line| present.contains(line));
        Ok(edit)
    }

    /// Returns whether a line has changed.
    pub(super) fn apply(&self, edit: &LineEdit) -> Result<bool, Failure> {
        match self {
            Self::Uci => {
                Ok(uci::set_lines(&edit.removed, false)? | uci::set_lines(&edit.added, true)?)
            }
            Self::PiHole => pihole::apply(edit),
            Self::Container(container) => container::lines::apply(container, edit),
        }
    }
}

/// Lines that are added and removed together.
#[derive(Default)]
pub(crate) struct LineEdit {
    pub(super) added: Vec<String>,
    pub(super) removed: Vec<String>,
}

impl LineEdit {
    pub(super) fn of(steps: &[Step]) -> Self {
        let mut edit = Self::default();
        for step in steps {
            match step {
                Step::Line { line, .. } => edit.added.push(line.clone()),
                Step::RemoveLine { line } => edit.removed.push(line.clone()),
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
