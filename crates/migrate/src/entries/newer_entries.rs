//! Lets the entries that a resolver has got since its migration win over the migrated ones that return.
//!
//! They win in all files and syntaxes. An old entry with several names returns with the other names.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use dnsmasq::Line;
use hosts::{RecordType, sort};

use super::definition::{Definition, Meaning, canonical, definitions};
use super::item::{EntryKind, Form, Item, Items};
use super::{Edit, Remark, SettingsFile, Syntax, Unreadable, restored, shown};
use super::{commenting, pihole_lists, uci_sections};

/// What the user has defined since one migration.
#[derive(Default)]
pub struct NewerEntries {
    meanings: BTreeMap<String, Vec<Meaning>>,
    /// The domain that completes the short names of static leases.
    domain: Option<String>,
    /// Whether it also completes those in hosts files.
    expands_hosts: bool,
}

/// An old entry that does not return as it was.
pub(super) struct Superseded<'a> {
    pub(super) item: &'a Item<'a>,
    /// Its text with only the names that return.
    pub(super) remainder: Option<String>,
}

impl NewerEntries {
    /// Finds them in the present `files`. `edits` and `unedited_entries` are those of the migration's [`super::Plan`].
    ///
    /// # Errors
    /// A file is invalid as a whole.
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
        let items = Items::of(files)?;
        // The entries in a view of Unbound are only for some clients.
        let mut is_in_view = false;
        let mut added = Vec::new();
        for (_, item) in items.numbered() {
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
            for Definition { name, meaning } in definitions(item) {
                for name in newer.full_name(item, &name).into_iter().chain([name]) {
                    newer.meanings.entry(name).or_default().push(meaning);
                }
            }
        }
        Ok(newer)
    }

    /// As [`restored`], without what these entries define. Each entry that stays disabled has a remark.
    ///
    /// # Errors
    /// Another later change is in conflict with an entry.
    pub fn restored(
        &self,
        edit: &Edit,
        current: &str,
    ) -> Result<(String, Vec<Remark>), Unreadable> {
        let mut not_missing = identities(edit, current)?;
        not_missing.extend(identities(edit, &edit.after)?);
        let original = [edit.file_with(&edit.before)];
        let items = Items::of(&original)?;
        let superseded = Vec::from_iter(
            items
                .numbered()
                .filter(|(_, item)| !not_missing.contains(&item.identity()))
                .filter_map(|(_, item)| self.superseded(item)),
        );

        // Restore the file as if it had never had those entries.
        let unreadable = |why| Unreadable::new(&edit.path, why);
        let before = if edit.syntax == Syntax::PiHole {
            pihole_lists::with_remainders(&edit.before, &superseded).map_err(unreadable)?
        } else {
            let lines = superseded.iter().flat_map(|entry| entry.item.lines.clone());
            commenting::disabled(&edit.before, &sort::set(lines))
        };
        let reduced = Edit {
            before,
            ..edit.clone()
        };
        let mut text = restored(edit.syntax, &reduced, current)?;

        for Superseded { item, remainder } in &superseded {
            let extended = match (edit.syntax, remainder) {
                (Syntax::PiHole, _) | (_, None) => continue,
                (Syntax::Uci, Some(entry)) => uci_sections::with_entry(&text, entry),
                (_, Some(entry)) => commenting::with_remainder(&text, &item.text, entry),
            };
            text = extended.map_err(unreadable)?;
        }
        Ok((text, superseded.iter().map(Superseded::remark).collect()))
    }

    fn superseded<'a>(&self, item: &'a Item<'a>) -> Option<Superseded<'a>> {
        let all = definitions(item);
        let lost = all.iter().filter(|old| self.wins_over(item, old));
        let lost = sort::set(lost.map(|old| old.name.as_str()));
        if lost.is_empty() {
            return None;
        }
        let remainder = if all.iter().all(|old| lost.contains(old.name.as_str())) {
            None
        } else {
            without_names(item, &lost)
        };
        Some(Superseded { item, remainder })
    }

    fn wins_over(&self, item: &Item<'_>, old: &Definition) -> bool {
        let meanings = |name: &str| self.meanings.get(name).map_or(&[][..], Vec::as_slice);
        let newer = meanings(&old.name);
        if newer.iter().any(|new| replaces(*new, old.meaning)) {
            return true;
        }
        // These forms add something to a newer entry, so they return unless they contradict it.
        match old.meaning {
            Meaning::Address(address) | Meaning::ReverseOf(address) => {
                let full_name = self.full_name(item, &old.name);
                contradicts(newer, address)
                    || full_name.is_some_and(|name| contradicts(meanings(&name), address))
            }
            _ => false,
        }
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
            why: match &self.remainder {
                Some(entry) => format!("returns only as `{}`", shown(entry)),
                None => "stays disabled".to_owned(),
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
        (Lease, Lease) => true,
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

/// The text of an entry without some of its names; `None` if it has no list of names.
fn without_names(item: &Item<'_>, lost: &BTreeSet<&str>) -> Option<String> {
    let stays = |word: &&str| !lost.contains(canonical(word).as_str());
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
