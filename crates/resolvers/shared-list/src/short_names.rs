//! The rows that complete short names in a [complete](crate::complete) list, such as `tv.lan` for the host `tv` (ADR 82).
//!
//! They follow their hosts, and neither they nor their stale copies become hosts.

use std::cell::LazyCell;

use dns::ShortNames;
use hosts::{Lookup, Projection};

use crate::plan::known_names;
use crate::{Edit, Entries, Entry, Refusal, Verb, is_in_cluster};

/// The entries that `hosts` have only by completion.
pub(crate) fn completed<'a>(
    hosts: &'a Projection,
    short_names: &'a ShortNames,
) -> impl Iterator<Item = Entry> {
    let names = hosts
        .zone_rows("")
        .flat_map(|(name, _)| short_names.full_names(name.as_str()));
    names.flat_map(move |name| entries_at(hosts, short_names, &name))
}

/// A queue, divided by the rules for completed names. It lacks the additions that the completion makes anyway.
#[derive(Default)]
pub(crate) struct Divided {
    /// The edits for the usual rules.
    pub(crate) others: Vec<Edit>,
    pub(crate) refusals: Vec<Refusal>,
    /// The stale rows of a copy.
    pub(crate) declined: Entries,
}

/// The hosts before and after the edits of the short names in a queue.
pub(crate) struct Completion<'a> {
    pub(crate) short_names: &'a ShortNames,
    pub(crate) before: &'a Projection,
    pub(crate) after: &'a Projection,
}

impl Completion<'_> {
    pub(crate) fn divide(&self, queue: Vec<Edit>) -> Divided {
        let known = LazyCell::new(|| known_names(self.before));
        let mut divided = Divided::default();
        for edit in queue {
            let entry = &edit.entry;
            let name = &entry.name;
            let (short, domain) = name.split_once('.').unwrap_or_default();
            if self.short_names.domains().all(|own| own != domain)
                || is_in_cluster(self.before, entry)
            {
                divided.others.push(edit);
                continue;
            }

            let is_completed = self.is_completed(self.after, entry);
            let has_short_name = !self.short_names.completed(self.after, name).is_empty();
            let is_refused = match edit.verb {
                Verb::Delete => is_completed,
                Verb::Add | Verb::Offer if is_completed => continue,
                // A completed row has an address, so this one is the user's own.
                Verb::Offer if entry.is_cname() && !has_short_name => false,
                Verb::Offer if known.contains(&(false, short)) => {
                    divided.declined.insert(edit.entry);
                    continue;
                }
                Verb::Offer => false,
                // As a host, it would give the name a second address instead of another one.
                Verb::Add => has_short_name && !self.is_stored(name),
            };
            if is_refused {
                divided.refusals.push(Refusal {
                    why: format!("{name} follows the row of the short name {short}"),
                    edits: vec![edit],
                    command: String::new(),
                });
            } else {
                divided.others.push(edit);
            }
        }
        divided
    }

    /// The additions for short names that a user has renamed to their completed form. Each shows only as a `repeated` row.
    pub(crate) fn renamed(&self, repeated: &Entries) -> Vec<Edit> {
        let ends = |entry: &&Entry| {
            let before = self.short_names.completed(self.before, &entry.name);
            let after = self.short_names.completed(self.after, &entry.name);
            // After an edit of the address, the name has as many hosts as before.
            after.len() < before.len()
                && self.is_completed(self.before, entry)
                && !self.is_completed(self.after, entry)
        };
        repeated
            .iter()
            .filter(ends)
            .map(|entry| Edit::new(Verb::Add, entry))
            .collect()
    }

    fn is_completed(&self, hosts: &Projection, entry: &Entry) -> bool {
        let rows = self.short_names.completed(hosts, &entry.name);
        rows.iter().any(|host| host.data.to_string() == entry.value)
    }

    fn is_stored(&self, name: &str) -> bool {
        matches!(self.before.lookup(name), Lookup::Rows(rows) if rows.iter().any(|row| row.data.kind().gives_address()))
    }
}

fn entries_at(hosts: &Projection, short_names: &ShortNames, name: &str) -> Vec<Entry> {
    let Lookup::Rows(rows) = short_names.lookup(hosts, name) else {
        return Vec::new();
    };
    let entries = rows
        .iter()
        .filter_map(|row| row.address())
        .map(|address| Entry {
            name: name.to_owned(),
            value: address.to_string(),
        });
    entries
        .filter(|entry| !is_in_cluster(hosts, entry))
        .collect()
}
