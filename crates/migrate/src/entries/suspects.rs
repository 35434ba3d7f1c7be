//! Finds the entries that may have changed an answer by moving, and those that must stay with them.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::net::IpAddr;

use dnsmasq::Word;

use super::item::{EntryKind, Form, Item, Items};
use super::{SettingsFile, Unreadable};
use crate::records::reverse_address;

/// An answer that a migration has changed.
#[derive(Clone, Debug)]
pub struct ChangedAnswer {
    /// The name of the question, in lower case.
    pub name: String,
    /// The addresses in the earlier and the later answer.
    pub addresses: Vec<IpAddr>,
}

/// The entries of `files` to leave in place because of `changes`, for [`super::Cluster::held`].
///
/// # Errors
/// A file is invalid as a whole.
pub fn suspects(
    files: &[SettingsFile],
    changes: &[ChangedAnswer],
) -> Result<BTreeSet<String>, Unreadable> {
    let items = Items::of(files)?;
    let mut index = EntryIndex::of(&items);
    let mut pending = Vec::from_iter(changes.iter().filter_map(|change| index.cause(change)));

    // The entries of a name give one answer together, and those of an address compete for its reverse name.
    let mut found = BTreeSet::new();
    while let Some(key) = pending.pop() {
        for item in index.by_key.remove(&key).unwrap_or_default() {
            if !found.insert(item.identity()) {
                continue;
            }
            pending.extend(index.own_names(item).into_iter().map(Key::of));
            if item.kind != Some(EntryKind::Wildcard) {
                pending.extend(item.addresses().map(Key::Address));
            }
        }
    }
    Ok(found)
}

/// What leads to an entry.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    /// Its name, or the target of a CNAME.
    Name(String),
    Address(IpAddr),
    /// The domain that its wildcard covers.
    Wildcard(String),
    /// The parent domain of its name.
    Parent(String),
}

impl Key {
    fn of(name: String) -> Self {
        match reverse_address(&name) {
            Some(address) => Self::Address(address.ip()),
            None => Self::Name(name),
        }
    }
}

struct EntryIndex<'a> {
    by_key: BTreeMap<Key, Vec<&'a Item<'a>>>,
    /// The domains that may complete a short name.
    domains: Vec<&'a str>,
}

impl<'a> EntryIndex<'a> {
    fn of(items: &'a Items<'a>) -> Self {
        let domains = items
            .numbered()
            .filter(|(_, item)| item.words().next() == Some("domain"))
            .filter_map(|(_, item)| item.words().nth(1));
        let mut index = Self {
            by_key: BTreeMap::new(),
            domains: domains.take(DOMAINS_MAX).collect(),
        };
        for (_, item) in items.numbered().filter(|(_, item)| item.kind.is_some()) {
            for key in index.keys(item) {
                index.by_key.entry(key).or_default().push(item);
            }
        }
        index
    }

    /// The most specific key that has entries and can explain the change.
    fn cause(&self, change: &ChangedAnswer) -> Option<Key> {
        let ancestors = successors(parent(&change.name), |name| parent(name)).map(str::to_owned);
        let mut keys = vec![Key::of(change.name.clone())];
        keys.extend(ancestors.clone().map(Key::Wildcard));
        keys.extend(change.addresses.iter().copied().map(Key::Address));
        keys.extend(ancestors.map(Key::Name));
        keys.push(Key::Parent(change.name.clone()));
        keys.into_iter().find(|key| self.by_key.contains_key(key))
    }

    fn keys(&self, item: &Item<'_>) -> Vec<Key> {
        let mut keys = Vec::from_iter(item.addresses().map(Key::Address));
        for name in self.own_names(item) {
            keys.extend(parent(&name).map(|parent| Key::Parent(parent.to_owned())));
            if item.kind == Some(EntryKind::Wildcard) || item.text.contains("*.") {
                keys.push(Key::Wildcard(name.clone()));
            }
            keys.push(Key::of(name));
        }
        if item.kind == Some(EntryKind::Cname) {
            keys.extend(names(item).pop().map(Key::of));
        }
        keys
    }

    /// The names that an entry answers.
    fn own_names(&self, item: &Item<'_>) -> Vec<String> {
        let mut own = names(item);
        if item.form == Form::Unbound || item.kind == Some(EntryKind::Record) {
            own.truncate(1);
        } else if item.kind == Some(EntryKind::Cname) {
            own.pop();
        }

        let mut completed = Vec::new();
        for short in own.iter().filter(|name| !name.contains('.')) {
            for domain in &self.domains {
                completed.push(format!("{short}.{domain}").to_ascii_lowercase());
            }
        }
        own.append(&mut completed);
        own
    }
}

/// The words of an entry that can be names, in lower case and without `*.`. The first word is an option or an address.
fn names(item: &Item<'_>) -> Vec<String> {
    item.words()
        .skip(1)
        .filter(|word| Word::of(word) == Word::Name)
        .map(|word| word.trim_start_matches("*.").to_ascii_lowercase())
        .collect()
}

fn parent(name: &str) -> Option<&str> {
    name.split_once('.').map(|(_, parent)| parent)
}

/// The most domains that are appended to a short name.
const DOMAINS_MAX: usize = 16;
