//! The last edit of each name, the files of the resolvers, and what each step does to both.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::acts::{Act, CNAME, HOSTS, LEASE, NAMES, Source, WILDCARD};
use crate::household::model::Model;
use crate::household::steps::{self, Fault, Mishap, Name, Shape, Step};

/// For each name, its address; for the CNAME, its target.
pub(super) type Entries = BTreeMap<Name, String>;

/// What has reached the cluster. A restore or a recovery sets it back, as all data.
#[derive(Clone, Default)]
pub(crate) struct LastEdits {
    pub(super) entries: Entries,
    /// Who has changed or deleted former data.
    pub(super) ended: BTreeSet<(Name, String, Editor)>,
    /// The names that a person has moved to the cluster. Only these may need a further `dns follow`.
    pub(super) moved: BTreeSet<Name>,
    pub(super) at_snapshot: Entries,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Editor {
    File(Source),
    Command,
}

/// What is outside of the cluster.
#[derive(Clone)]
pub(crate) struct Following {
    /// False for a program without `dns follow`.
    pub(crate) is_possible: bool,
    pub(crate) has_begun: bool,
    pub(super) files: BTreeMap<Source, File>,
    /// The data that the last step has typed over, if the cluster may keep them with a warning.
    pub(super) displaced: BTreeMap<Name, Option<String>>,
}

#[derive(Clone, Default)]
pub(super) struct File {
    pub(super) is_followed: bool,
    pub(super) entries: Entries,
    /// The names whose last edit here has not reached the cluster.
    pub(super) waiting: BTreeSet<Name>,
    /// The last data of each name that it has had.
    pub(super) former: Entries,
    pub(super) before_edit: Option<Entries>,
    pub(super) before_loss: Option<Entries>,
    /// The entries that the last migration has disabled; none once another file has replaced this one.
    pub(super) migrated: Entries,
    /// Whether the machine has the journal of a migration.
    pub(super) has_journal: bool,
}

impl Following {
    pub(crate) fn new(shape: Shape) -> Self {
        let files = Source::all(shape).map(|source| (source, File::default()));
        Self {
            is_possible: true,
            has_begun: false,
            files: files.collect(),
            displaced: BTreeMap::new(),
        }
    }
}

impl LastEdits {
    fn set(&mut self, name: Name, data: Option<String>, editor: Editor) {
        if let Some(old) = self.entries.remove(name) {
            self.ended.insert((name, old, editor));
        }
        let Some(data) = data else {
            self.moved.remove(name);
            return;
        };
        self.entries.insert(name, data);
    }

    pub(super) fn was_ended_by(&self, name: Name, data: &str, editor: Editor) -> bool {
        self.ended.contains(&(name, data.to_owned(), editor))
    }
}

impl Model {
    /// Lets the setup follow each resolver. The first one has an entry of each kind.
    pub(crate) fn begin_with_following(&mut self) {
        self.following.has_begun = true;
        for file in self.following.files.values_mut() {
            file.is_followed = true;
        }

        let first = Source::all(self.shape).next().unwrap();
        let lease = (self.shape == Shape::Routers).then_some(LEASE);
        for name in [HOSTS[0], WILDCARD, CNAME].into_iter().chain(lease) {
            self.apply(Step::On(first, Act::Type(name)));
        }
        self.share_edits();
    }

    pub(super) fn file(&self, source: Source) -> &File {
        &self.following.files[&source]
    }

    fn file_mut(&mut self, source: Source) -> &mut File {
        self.following.files.get_mut(&source).unwrap()
    }

    pub(crate) fn is_followed(&self, source: Source) -> bool {
        self.file(source).is_followed
    }

    /// The other resolvers with an entry for this name.
    pub(super) fn others_with(&self, name: Name, source: Source) -> Vec<Source> {
        let others = Source::all(self.shape).filter(|&other| other != source);
        let has_entry = |&other: &Source| self.file(other).entries.contains_key(name);
        others.filter(has_entry).collect()
    }

    /// The part of [`Self::apply`] for these names. `was_member` tells which boxes were members before the step.
    pub(crate) fn apply_to_files(&mut self, step: Step, was_member: &[bool]) {
        self.following.displaced.clear();
        let last = &mut self.data.last_edits;
        match step {
            Step::On(source, act) => self.act(source, act),
            Step::Withdraw(name) => last.set(name, None, Editor::Command),
            Step::Snapshot => last.at_snapshot = last.entries.clone(),
            Step::Rollback => last.moved.extend(NAMES),
            Step::Replace(place) => self.lose_file(Source::Node(place)),
            Step::Repair(Fault::Router(gate, Mishap::Reset)) => {
                self.lose_file(Source::Router(gate));
            }
            Step::Restore => Source::all(self.shape).for_each(|source| self.lose_file(source)),
            // For the cluster, the file of a box that joins again is one that is put back.
            Step::Repair(Fault::Power(place) | Fault::Removed(place)) if !was_member[place] => {
                let file = self.file_mut(Source::Node(place));
                file.waiting.clear();
                let entries = mem::take(&mut file.entries);
                self.put_back(Source::Node(place), entries);
            }
            _ => {}
        }
    }

    fn act(&mut self, source: Source, act: Act) {
        let file = self.file(source).clone();
        match act {
            Act::Type(name) | Act::Change(name) => self.type_new_data(source, name),
            Act::Delete(name) => self.edit(source, name, None),
            Act::Retype(name) => self.edit(source, name, Some(file.former[name].clone())),
            Act::Deploy(changed) => self.deploy(source, changed),
            Act::Revert => self.put_back(source, file.before_edit.unwrap()),
            Act::Restore => self.put_back(source, file.before_loss.unwrap()),
            Act::Migrate => {
                self.data.last_edits.moved.extend(file.entries.keys());
                let file = self.file_mut(source);
                file.migrated = mem::take(&mut file.entries);
                file.former.extend(file.migrated.clone());
                file.has_journal = true;
                return;
            }
            Act::Unmigrate => return self.unmigrate(source),
            Act::Follow => {
                self.following.has_begun = true;
                if self.lacks_migrated_entries(source) {
                    self.unmigrate(source);
                }
                self.file_mut(source).is_followed = true;
                return;
            }
            Act::Unfollow => {
                self.data.last_edits.moved.extend(file.entries.keys());
                self.file_mut(source).is_followed = false;
                return;
            }
        }
        if self.file(source).entries != file.entries {
            self.file_mut(source).before_edit = Some(file.entries);
        }
    }

    fn type_new_data(&mut self, source: Source, name: Name) {
        let data = match name {
            CNAME => self.next_target(source).unwrap().to_owned(),
            _ => format!("10.0.0.{}", self.number),
        };
        self.edit(source, name, Some(data));
    }

    /// Another target for the CNAME: a host of the file, or else one of the cluster. That of Unbound must be in its files.
    pub(super) fn next_target(&self, source: Source) -> Option<Name> {
        let entries = &self.file(source).entries;
        let mut targets = Vec::from(HOSTS);
        targets.retain(|host| entries.contains_key(host));
        if self.shape != Shape::Unbound {
            targets.push(steps::HOSTS[0]);
        }
        let is_other = |&target: &Name| entries.get(CNAME).is_none_or(|present| present != target);
        targets.into_iter().find(is_other)
    }

    /// Edits an entry. [`Self::share_edits`] makes that the last edit of its name.
    fn edit(&mut self, source: Source, name: Name, data: Option<String>) {
        if let Some(data) = &data {
            let last = &self.data.last_edits;
            let old = last.entries.get(name).cloned();
            let lives_elsewhere = old.is_some() && !self.file(source).entries.contains_key(name);
            let is_own_deletion = self.file(source).waiting.contains(name);
            let is_refused = lives_elsewhere && !is_own_deletion
                || last.was_ended_by(name, data, Editor::Command);
            if is_refused && old.as_ref() != Some(data) {
                self.following.displaced.insert(name, old);
            }
        }
        self.write(source, name, data);
        self.file_mut(source).waiting.insert(name);
    }

    fn write(&mut self, source: Source, name: Name, data: Option<String>) {
        let file = self.file_mut(source);
        let old = match data {
            Some(data) => file.entries.insert(name, data),
            None => file.entries.remove(name),
        };
        file.former.extend(old.clone().map(|old| (name, old)));
        let ended = old.map(|old| (name, old, Editor::File(source)));
        self.data.last_edits.ended.extend(ended);
    }

    fn deploy(&mut self, source: Source, changed: Option<Name>) {
        if let Some(name) = changed {
            self.type_new_data(source, name);
        }
        let entries = self.file(source).entries.clone();
        for other in self.deployed_to(source) {
            let before = self.file(other).entries.clone();
            for name in NAMES {
                if before.get(name) != entries.get(name) {
                    self.edit(other, name, entries.get(name).cloned());
                }
            }
            let file = self.file_mut(other);
            file.migrated.clear();
            file.before_edit = Some(before);
        }
        self.following.displaced.clear();
    }

    pub(super) fn deployed_to(&self, source: Source) -> Vec<Source> {
        let others = Source::all(self.shape).filter(|&other| other != source);
        others.filter(|&other| self.is_followed(other)).collect()
    }

    /// Replaces a file by an older one. Putting back data that an edit elsewhere has ended is no edit.
    fn put_back(&mut self, source: Source, entries: Entries) {
        self.file_mut(source).migrated.clear();
        for name in NAMES {
            let present = self.file(source).entries.get(name);
            let data = entries.get(name).cloned();
            if present == data.as_ref() {
                continue;
            }

            let last = &self.data.last_edits;
            let is_withdrawn = |data: &String| last.was_ended_by(name, data, Editor::Command);
            let is_free = !last.entries.contains_key(name) && !data.iter().any(is_withdrawn);
            let is_own = present.is_some() || self.file(source).waiting.contains(name);
            if is_own || is_free {
                self.edit(source, name, data);
            } else {
                self.write(source, name, data);
            }
        }
    }

    fn unmigrate(&mut self, source: Source) {
        let file = self.file_mut(source);
        file.entries.append(&mut file.migrated);
    }

    /// A blank machine deletes nothing.
    fn lose_file(&mut self, source: Source) {
        let file = self.file_mut(source);
        let mut lost = mem::take(&mut file.entries);
        lost.append(&mut file.migrated);
        file.waiting.clear();
        // The journal of a router is on its node.
        file.has_journal &= matches!(source, Source::Router(_));
        file.former.extend(lost.clone());
        if !lost.is_empty() {
            file.before_loss = Some(lost);
        }
    }

    /// Gives the cluster the waiting edits that can reach it now. A name ends when all files have lost it.
    pub(crate) fn share_edits(&mut self) {
        for source in Source::all(self.shape) {
            if !self.is_read(source) {
                continue;
            }
            for name in mem::take(&mut self.file_mut(source).waiting) {
                let data = self.file(source).entries.get(name).cloned();
                let others = self.others_with(name, source);
                let stays = others.into_iter().any(|other| self.is_read(other));
                if data.is_some() || !stays {
                    self.data.last_edits.set(name, data, Editor::File(source));
                }
            }
        }
    }

    /// The entries of the resolvers that the cluster reads, where they are not the last edit.
    pub(super) fn contradictions(&self) -> Vec<(Source, Name)> {
        let mut found = Vec::new();
        for source in Source::all(self.shape).filter(|&source| self.is_read(source)) {
            for (&name, data) in &self.file(source).entries {
                if self.data.last_edits.entries.get(name) != Some(data) {
                    found.push((source, name));
                }
            }
        }
        found
    }

    /// What the owner does when the status says that the cluster does not take an entry: "correct the entry, or the name in
    /// the cluster". If no file has the other data, the owner gives up the edit. Without a contradiction, nothing happens.
    pub(super) fn correct(&mut self, source: Source, name: Name) {
        let mut wrong = self.contradictions();
        wrong.retain(|&(_, other)| other == name);
        if wrong.is_empty()
            && let Some(old) = self.following.displaced.remove(name)
        {
            self.data.last_edits.set(name, old, Editor::File(source));
            wrong.push((source, name));
        }
        self.following.displaced.remove(name);

        for (source, name) in wrong {
            let data = self.data.last_edits.entries.get(name).cloned();
            self.write(source, name, data);
        }
    }

    /// Corrects all entries that the status would name, for a run without machines.
    pub(crate) fn correct_all(&mut self) {
        for source in Source::all(self.shape) {
            for name in self.file(source).entries.clone().into_keys() {
                self.correct(source, name);
            }
        }
    }
}
