//! A hash table of the names of hosts, with which an answer takes one lookup and no allocation.
//!
//! An entry always has the rows that the ordered maps of the view have for its name. A name without an entry takes the
//! ordered path. So a change only has to remove entries, and the table is filled in steps of any size.

use crate::answer::{Asker, Outcome, answer_with};
use crate::reverse;
use crate::zone::View;
use hosts::{Host, HostId, Hostname, Lookup};
use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

/// A view, and the index of its hosts.
pub struct Index {
    view: Arc<View>,
    /// Its hash function has a random key, because clients choose the names.
    #[expect(clippy::disallowed_types, reason = "it is never iterated")]
    entries: std::collections::HashSet<Entry>,
    /// The names that may lack their entry.
    due: BTreeSet<String>,
    /// Where the rows begin whose names have not been due yet.
    unread: Option<Bound<HostId>>,
}

/// A name with its rows, the first of which is a host. It has three words, and shares texts and rows with the view.
enum Entry {
    One(Hostname, Arc<Host>),
    Several(Box<(Hostname, Box<[Arc<Host>]>)>),
}

/// The most changed rows whose entries are removed one by one, which takes a few milliseconds.
const CHANGES_MAX: usize = 4096;

/// The oldest rows that show whether two states share their memory.
const SAMPLE_ROWS: usize = 64;

impl Index {
    /// An index without entries: see [`Index::fill`].
    #[expect(clippy::disallowed_types, reason = "the type of `entries`")]
    pub fn new(view: Arc<View>) -> Self {
        Self {
            entries: std::collections::HashSet::with_capacity(view.visible().enabled_len()),
            due: BTreeSet::new(),
            unread: Some(Bound::Unbounded),
            view,
        }
    }

    /// The view from which it answers.
    pub const fn view(&self) -> &Arc<View> {
        &self.view
    }

    /// As [`answer`](crate::answer()) with its view.
    pub fn answer<'a>(&'a self, bytes: &'a [u8], asker: Asker, out: &mut Vec<u8>) -> Outcome<'a> {
        answer_with(bytes, &self.view, Some(self), asker, out)
    }

    /// Takes a newer view, at a cost that follows the changed rows and has a limit. After a large change or an installed
    /// snapshot it begins again, and returns the old index if freeing that takes long.
    pub fn follow(&mut self, view: Arc<View>) -> Option<Self> {
        let (before, after) = (self.view.visible(), view.visible());
        let is_kept = |row: &Arc<Host>| after.host(row.id).is_some_and(|it| Arc::ptr_eq(it, row));
        let room = CHANGES_MAX.saturating_sub(self.due.len());
        if view.short_names() != self.view.short_names()
            || !before.by_id().values().take(SAMPLE_ROWS).any(is_kept)
            || before.by_id().diff(after.by_id()).nth(room).is_some()
        {
            let old = std::mem::replace(self, Self::new(view));
            return (old.entries.len() > CHANGES_MAX).then_some(old);
        }
        let changed = after.changed_since(before);
        let rows = changed
            .iter()
            .flat_map(|it| it.before.iter().chain(&it.after));
        for name in rows.flat_map(|row| row.names()).map(Hostname::as_str) {
            let completed = view.short_names().full_names(name);
            for name in completed.chain([name.to_owned()]) {
                self.entries.remove(name.as_str());
                self.due.insert(name);
            }
        }
        self.view = view;
        None
    }

    /// Reads or enters at most `steps` rows and names. Returns whether the index is complete.
    pub fn fill(&mut self, steps: usize) -> bool {
        for _ in 0..steps {
            if let Some(name) = self.due.pop_first() {
                if self.rows(&name).is_none() {
                    self.entries.extend(Entry::of(&self.view, &name));
                }
            } else if let Some(from) = self.unread {
                let rows = self.view.visible().by_id();
                let row = rows.range((from, Bound::Unbounded)).next().map(|it| it.1);
                self.unread = row.map(|row| Bound::Excluded(row.id));
                let names = row
                    .filter(|it| it.enabled && !it.is_record())
                    .into_iter()
                    .flat_map(|it| it.names());
                self.due.extend(names.map(|name| name.as_str().to_owned()));
            } else {
                // The marks of removed entries make a table grow, too.
                self.entries.shrink_to(self.entries.len() * 9 / 8);
                return true;
            }
        }
        false
    }

    /// The rows of a name, if it has an entry.
    pub(crate) fn rows(&self, name: &str) -> Option<&[Arc<Host>]> {
        Some(match self.entries.get(name)? {
            Entry::One(_, row) => std::slice::from_ref(row),
            Entry::Several(entry) => &entry.1,
        })
    }
}

impl Entry {
    /// `None` unless stored rows alone make the answers: a host hides leases and wildcards, but neither a generated PTR
    /// record nor the hosts of a short name.
    fn of(view: &View, name: &str) -> Option<Self> {
        let (label, domain) = name.split_once('.').unwrap_or_default();
        let may_be_completed = view.short_names().domains().any(|it| it == domain)
            && matches!(view.visible().lookup(label), Lookup::Rows(_));
        if may_be_completed || reverse::addresses(name).is_some() {
            return None;
        }
        let Lookup::Rows(rows) = view.visible().lookup(name) else {
            return None;
        };
        let host = rows.first().filter(|row| !row.is_record())?;
        let name = host.names().find(|it| it.as_str() == name)?.clone();
        Some(match rows[..] {
            [row] => Self::One(name, Arc::clone(row)),
            _ => Self::Several(Box::new((name, rows.into_iter().cloned().collect()))),
        })
    }

    fn name(&self) -> &str {
        match self {
            Self::One(name, _) => name.as_str(),
            Self::Several(entry) => entry.0.as_str(),
        }
    }
}

impl Borrow<str> for Entry {
    fn borrow(&self) -> &str {
        self.name()
    }
}

impl Hash for Entry {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.name().hash(hasher);
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl Eq for Entry {}

#[cfg(test)]
mod tests;
