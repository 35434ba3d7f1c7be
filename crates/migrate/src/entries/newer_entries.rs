//! Lets the entries that a resolver has got since its migration win over the migrated ones that return.
//!
//! They win in all files and syntaxes. An old entry returns with its other names and addresses.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use dnsmasq::Line;
use hosts::{RecordType, sort};

use super::definition::{Definition, Meaning, canonical, definitions};
use super::item::{EntryKind, Form, Item, Items, identity};
use super::{Edit, Remark, SettingsFile, Syntax, Unreadable, restored, shown};
use super::{commenting, pihole_lists, uci_sections};

/// What the user has defined since one migration.
#[derive(Clone, Default)]
pub struct NewerEntries {
    /// The files that could not be searched.
    pub skipped: Vec<Unreadable>,
    meanings: BTreeMap<String, Vec<Meaning>>,
    /// The domain that completes the short names of static leases.
    domain: Option<String>,
    /// Whether it also completes those in hosts files.
    expands_hosts: bool,
    /// The local zones of Unbound, and whether each is a newer `redirect` zone.
    zones: BTreeMap<String, bool>,
}

/// A file after its entries have returned.
#[derive(Default)]
pub struct Returned {
    pub text: String,
    /// The entries that do not return as they were.
    pub superseded: Vec<Remark>,
    /// Identifies the parts of them that do return, for [`super::without_remainders`].
    pub remainders: Vec<String>,
}

/// An old entry that does not return as it was.
pub(super) struct Superseded<'a> {
    pub(super) item: &'a Item<'a>,
    /// The entries with the parts of it that return.
    pub(super) remainders: Vec<String>,
}

impl NewerEntries {
    /// Finds them in the present `files`. `edits` and `unedited_entries` are those of the migration's [`super::Plan`].
    ///
    /// # Errors
    /// The original text of an edit is invalid.
    pub fn find(
        files: &[SettingsFile],
        edits: &[Edit],
        unedited_entries: &[String],
    ) -> Result<Self, Unreadable> {
        let mut earlier = sort::set(unedited_entries.iter().cloned());
        for edit in edits {
            earlier.extend(identities(edit, &edit.before)?);
        }

        let mut newer = Self::default();
        let mut readable = Cow::Borrowed(files);
        let items = loop {
            let cause = match Items::of(&readable) {
                Ok(items) => break items,
                Err(cause) => cause,
            };
            readable.to_mut().retain(|file| file.path != cause.path);
            newer.skipped.push(cause);
        };

        // The entries in a view of Unbound are only for some clients.
        let mut is_in_view = false;
        let mut added = Vec::new();
        for (_, item) in items.numbered() {
            if !is_in_view && let Some(zone) = local_zone(item) {
                newer.zones.insert(zone, false);
            }
            if item.kind.is_some() {
                if !is_in_view && !earlier.contains(&item.identity()) {
                    added.push(item);
                }
            } else if item.form == Form::Unbound && item.text.ends_with(':') {
                is_in_view = item.text == "view:";
            } else if item.text == "expand-hosts" {
                newer.expands_hosts = true;
            } else if let Some(value) = item.text.strip_prefix("domain=")
                && (newer.domain.is_none() || !value.contains(','))
            {
                newer.domain = value.split(',').next().map(canonical);
            }
        }

        for item in added {
            newer.add(item);
        }
        Ok(newer)
    }

    fn add(&mut self, item: &Item<'_>) {
        // Only a `redirect` zone counts as an entry.
        if let Some(zone) = local_zone(item) {
            self.zones.insert(zone, true);
        }
        for Definition { name, meaning } in definitions(item) {
            for name in self.full_name(item, &name).into_iter().chain([name]) {
                self.meanings.entry(name).or_default().push(meaning);
            }
        }
    }

    /// As [`restored`], without what these entries define.
    ///
    /// # Errors
    /// Another later change is in conflict with an entry.
    pub fn restored(&self, edit: &Edit, current: &str) -> Result<Returned, Unreadable> {
        if self.skipped.iter().any(|file| file.path == edit.path) {
            return Ok(Returned {
                text: restored(edit.syntax, edit, current)?,
                ..Returned::default()
            });
        }
        let present = identities(edit, current)?;
        let unmoved = identities(edit, &edit.after)?;
        let original = [edit.file_with(&edit.before)];
        let items = Items::of(&original)?;

        // A host that is back verbatim wins only in its own file, because an interrupted run can have restored it.
        let mut newer = self.clone();
        let mut missing = Vec::new();
        for (_, item) in items.numbered() {
            let identity = item.identity();
            if unmoved.contains(&identity) {
                continue;
            }
            if !present.contains(&identity) {
                missing.push(item);
            } else if item.kind == Some(EntryKind::Host) {
                newer.add(item);
            }
        }
        let superseded = Vec::from_iter(
            missing
                .into_iter()
                .filter_map(|item| newer.superseded(item)),
        );

        // Restore the file as if it had never had those entries.
        let unreadable = |why| Unreadable::new(&edit.path, why);
        let before = if edit.syntax == Syntax::PiHole {
            pihole_lists::with_remainders(&edit.before, &superseded, current).map_err(unreadable)?
        } else {
            let lines = superseded.iter().flat_map(|entry| entry.item.lines.clone());
            commenting::disabled(&edit.before, &sort::set(lines))
        };
        let reduced = Edit {
            before,
            ..edit.clone()
        };
        let mut text = restored(edit.syntax, &reduced, current)?;

        let mut added = Vec::new();
        for Superseded { item, remainders } in &superseded {
            for entry in remainders {
                added.push(identity(&edit.path, entry));
                let extended = match edit.syntax {
                    Syntax::PiHole => continue,
                    Syntax::Uci => uci_sections::with_entry(&text, entry),
                    _ => commenting::with_remainder(&text, &item.text, entry),
                };
                text = extended.map_err(unreadable)?;
            }
        }
        added.retain(|entry| !present.contains(entry));
        Ok(Returned {
            text,
            superseded: superseded.iter().map(Superseded::remark).collect(),
            remainders: added,
        })
    }

    fn superseded<'a>(&self, item: &'a Item<'a>) -> Option<Superseded<'a>> {
        if local_zone(item).is_some_and(|zone| self.prevents_redirect(&zone)) {
            return Some(Superseded {
                item,
                remainders: Vec::new(),
            });
        }
        let all = definitions(item);
        let lost = Vec::from_iter(all.iter().filter(|old| self.wins_over(item, old)));
        if lost.is_empty() {
            return None;
        }

        // The two addresses of a `host-record` return separately if they lose different names.
        let names_lost_at = |address| {
            let at_address = lost
                .iter()
                .filter(|old| old.meaning == Meaning::Address(address));
            sort::set(at_address.map(|old| old.name.as_str()))
        };
        let parts = match Vec::from_iter(item.addresses())[..] {
            [first, second] if names_lost_at(first) != names_lost_at(second) => vec![
                (names_lost_at(first), Some(second)),
                (names_lost_at(second), Some(first)),
            ],
            _ => vec![(sort::set(lost.iter().map(|old| old.name.as_str())), None)],
        };
        let mut remainders = Vec::new();
        for (names, other_address) in parts {
            if all.iter().any(|old| !names.contains(old.name.as_str())) {
                remainders.extend(without(item, &names, other_address));
            }
        }
        Some(Superseded { item, remainders })
    }

    fn wins_over(&self, item: &Item<'_>, old: &Definition) -> bool {
        let meanings = |name: &str| self.meanings.get(name).map_or(&[][..], Vec::as_slice);
        let newer = meanings(&old.name);
        let full_name = self.full_name(item, &old.name);
        let adds_full_name = newer.contains(&old.meaning)
            && full_name
                .as_ref()
                .is_some_and(|name| !meanings(name).contains(&old.meaning));
        if !adds_full_name && newer.iter().any(|new| replaces(*new, old.meaning)) {
            return true;
        }
        if !matches!(old.meaning, Meaning::ReverseOf(_)) && self.is_redirected(&old.name) {
            return true;
        }

        // These forms add something to a newer entry, so they return unless they contradict it.
        match old.meaning {
            Meaning::Address(address) | Meaning::ReverseOf(address) => {
                contradicts(newer, address)
                    || full_name.is_some_and(|name| contradicts(meanings(&name), address))
            }
            _ => false,
        }
    }

    /// Whether `name` is below the top of a newer `redirect` zone. Unbound does not start with data there.
    fn is_redirected(&self, name: &str) -> bool {
        if self.zones.contains_key(name) {
            return false;
        }
        let mut rest = name;
        while let Some((_, parent)) = rest.split_once('.') {
            if let Some(is_redirect) = self.zones.get(parent) {
                return *is_redirect;
            }
            rest = parent;
        }
        false
    }

    /// Whether the user has another zone at `domain`, or newer data that a `redirect` zone there cannot have.
    fn prevents_redirect(&self, domain: &str) -> bool {
        let is_below = |name: &str| {
            let mut rest = name;
            while rest != domain
                && !self.zones.contains_key(rest)
                && let Some((_, parent)) = rest.split_once('.')
            {
                rest = parent;
            }
            rest == domain && name != domain
        };
        let is_data = |meaning: &Meaning| !matches!(meaning, Meaning::ReverseOf(_));
        let mut newer = self.meanings.iter();
        self.zones.contains_key(domain)
            || newer.any(|(name, meanings)| is_below(name) && meanings.iter().any(is_data))
    }

    /// The further name that dnsmasq makes of a short `name` in `item`.
    fn full_name(&self, item: &Item<'_>, name: &str) -> Option<String> {
        let is_completed = match item.form {
            Form::HostsLine | Form::GeneratedHostsLine => self.expands_hosts,
            Form::Option | Form::Unbound => item.kind == Some(EntryKind::Lease),
        };
        if !is_completed || name.contains('.') {
            return None;
        }
        Some(format!("{name}.{}", self.domain.as_ref()?))
    }
}

impl Superseded<'_> {
    fn remark(&self) -> Remark {
        Remark {
            path: self.item.file.path.clone(),
            line: *self.item.lines.start(),
            text: shown(&self.item.text),
            why: if self.remainders.is_empty() {
                "does not return".to_owned()
            } else {
                let entries = Vec::from_iter(self.remainders.iter().map(|entry| shown(entry)));
                format!("returns only as `{}`", entries.join("` and `"))
            },
        }
    }
}

/// Whether both meanings of one name answer the same question.
fn replaces(new: Meaning, old: Meaning) -> bool {
    use Meaning::{Address, FallbackAddress, Lease, Record, Wildcard};
    match (new, old) {
        (Address(new), Address(old)) | (Wildcard(new), Wildcard(old)) => {
            new.is_ipv4() == old.is_ipv4()
        }
        (Record(_), Record(_)) if new == old => true,
        (Address(_) | FallbackAddress(_) | Record(_), Address(_) | Record(_)) => {
            new == CNAME || old == CNAME
        }
        (Lease { .. }, Lease { .. }) => new == old,
        _ => false,
    }
}

/// Whether a name with the `newer` meanings leads elsewhere than to `old`.
fn contradicts(newer: &[Meaning], old: IpAddr) -> bool {
    let mut has_other = newer.contains(&CNAME);
    for meaning in newer {
        if let Meaning::Address(new) | Meaning::FallbackAddress(new) = *meaning {
            if new == old {
                return false;
            }
            has_other |= new.is_ipv4() == old.is_ipv4();
        }
    }
    has_other
}

/// The name of the zone that `item` declares in Unbound.
fn local_zone(item: &Item<'_>) -> Option<String> {
    if !item.text.starts_with("local-zone:") {
        return None;
    }
    item.words().nth(1).map(canonical)
}

/// The text of an entry without these `names` and this `address`; `None` if it has no list of names.
fn without(item: &Item<'_>, names: &BTreeSet<&str>, address: Option<IpAddr>) -> Option<String> {
    let stays = |word: &&str| match word.trim().parse::<IpAddr>() {
        Ok(parsed) => Some(parsed) != address,
        Err(_) => !names.contains(canonical(word).as_str()),
    };
    let separator = match (item.form, item.kind?) {
        (Form::HostsLine | Form::GeneratedHostsLine, _) => {
            return Some(Vec::from_iter(item.text.split_whitespace().filter(stays)).join(" "));
        }
        (Form::Option, EntryKind::Host | EntryKind::Cname) => ",",
        (Form::Option, EntryKind::Wildcard) => "/",
        _ => return None,
    };
    let line = Line::parse(&item.text)?;
    let words = Vec::from_iter(line.value.split(separator).filter(stays));
    Some(format!("{}={}", line.name, words.join(separator)))
}

/// The identities of the statements in one `text` of the edited file.
fn identities(edit: &Edit, text: &str) -> Result<BTreeSet<String>, Unreadable> {
    let files = [edit.file_with(text)];
    let items = Items::of(&files)?;
    Ok(sort::set(items.numbered().map(|(_, item)| item.identity())))
}

const CNAME: Meaning = Meaning::Record(Some(RecordType::CNAME));
