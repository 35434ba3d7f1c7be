//! The names for which the running Unbound may differ from the file. After a start or an import, these are all names.

use super::batch::Update;
use dns::name_set::NameSet;
use std::collections::BTreeMap;

/// The names, by their [`Update`]. For a name in several fields, the first one counts.
#[derive(Debug, Default)]
pub(super) struct Pending {
    pub(super) replaced: NameSet,
    amended: BTreeMap<String, Vec<String>>,
    added: NameSet,
}

/// The most names whose old records are kept.
const AMENDED_MAX: usize = 2000;

impl Pending {
    pub(super) fn get(&self, name: &str) -> Option<Update> {
        if self.replaced.contains(name) {
            return Some(Update::Replace);
        }
        if let Some(old) = self.amended.get(name) {
            return Some(Update::Amend(old.clone()));
        }
        self.added.contains(name).then_some(Update::Add)
    }

    /// Takes an update, or none, for each of the `names`. No update undoes an earlier removal.
    pub(super) fn schedule(
        &mut self,
        names: &NameSet,
        mut update_of: impl FnMut(&str) -> Option<Update>,
    ) {
        let mut replaced = Vec::new();
        let mut added = Vec::new();
        for name in names.iter() {
            match update_of(name) {
                None => {}
                Some(_) if self.removes(name) => replaced.push(name),
                Some(Update::Amend(old)) if self.amended.len() < AMENDED_MAX => {
                    self.amended.insert(name.to_owned(), old);
                }
                Some(update) if update.removes() => replaced.push(name),
                Some(_) => added.push(name),
            }
        }
        self.replaced.extend(replaced);
        self.added.extend(added);
    }

    /// Whether Unbound may have records of `name` that the file lacks.
    pub(super) fn removes(&self, name: &str) -> bool {
        self.get(name).is_some_and(|update| update.removes())
    }

    /// Each name once.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let added = self
            .added
            .iter()
            .filter(|name| !self.amended.contains_key(*name));
        let others = self.amended.keys().map(String::as_str).chain(added);
        self.replaced
            .iter()
            .chain(others.filter(|name| !self.replaced.contains(name)))
    }

    /// The names for which [`Self::removes`] is true.
    pub(super) fn outdated(&self) -> impl Iterator<Item = &str> {
        let amended = self
            .amended
            .iter()
            .filter(|(name, old)| !old.is_empty() && !self.replaced.contains(name));
        self.replaced
            .iter()
            .chain(amended.map(|(name, _)| name.as_str()))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names().next().is_none()
    }
}
