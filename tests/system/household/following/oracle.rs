//! The files of the resolvers, and what each step does to them and to the last edits.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::acts::{Act, CNAME, HOSTS, LEASE, NAMES, Source, WILDCARD};
use super::consent::group;
use super::last_edits::{Editor, Entries};
use crate::household::model::Model;
use crate::household::steps::{self, Consent, Fault, Mishap, Name, Shape, Step};

/// What is outside of the cluster.
#[derive(Clone)]
pub(crate) struct Following {
    /// False for a program without `dns follow`.
    pub(crate) is_possible: bool,
    /// False for a program that cannot disable entries.
    pub(crate) knows_consent: bool,
    pub(crate) has_begun: bool,
    pub(super) files: BTreeMap<Source, File>,
    /// The data that the last step has typed over, if the cluster may keep them with a warning.
    pub(super) displaced: BTreeMap<Name, Option<String>>,
}

#[derive(Clone, Default)]
pub(super) struct File {
    pub(super) is_followed: bool,
    /// Whether the owner allows edits in each command that begins to follow it.
    pub(super) allows_edits: bool,
    pub(super) entries: Entries,
    /// The names whose last edit here has not reached the cluster.
    pub(super) waiting: BTreeSet<Name>,
    /// The last data of each name that it has had.
    pub(super) former: Entries,
    pub(super) before_edit: Option<Entries>,
    pub(super) before_loss: Option<Entries>,
    /// The entries that the machine has disabled since the last `dns follow`.
    pub(super) disabled: Entries,
    /// The entries that the owner has last deleted here while their names lived elsewhere.
    given_up: Entries,
    /// How often the machine has disabled each entry.
    pub(super) times_disabled: BTreeMap<(Name, String), u8>,
    /// The names whose entries the machine may disable in this step, or when it is back.
    pub(super) may_be_disabled: BTreeSet<Name>,
}

/// The entries that a resolver has when it begins to be followed take no name from another one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    First,
    Later,
}

impl Following {
    pub(crate) fn new(shape: Shape) -> Self {
        let files = Source::all(shape).map(|source| (source, File::default()));
        Self {
            is_possible: true,
            knows_consent: true,
            has_begun: false,
            files: files.collect(),
            displaced: BTreeMap::new(),
        }
    }
}

impl Model {
    /// Lets the setup follow each resolver. The first one has an entry of each kind.
    pub(crate) fn begin_with_following(&mut self, consent: Consent) {
        self.following.has_begun = true;
        let first = Source::all(self.shape).next().unwrap();
        for (&source, file) in &mut self.following.files {
            file.is_followed = true;
            file.allows_edits =
                consent == Consent::All || consent == Consent::First && source == first;
        }

        let lease = (self.shape == Shape::Routers).then_some(LEASE);
        for name in [HOSTS[0], WILDCARD, CNAME].into_iter().chain(lease) {
            self.apply(Step::On(first, Act::Type(name)));
        }
        self.share_edits();
    }

    pub(super) fn file(&self, source: Source) -> &File {
        &self.following.files[&source]
    }

    pub(super) fn file_mut(&mut self, source: Source) -> &mut File {
        self.following.files.get_mut(&source).unwrap()
    }

    pub(crate) fn is_followed(&self, source: Source) -> bool {
        self.file(source).is_followed
    }

    /// The resolver in which a name lives.
    pub(super) fn home(&self, name: Name) -> Option<Source> {
        let source = *self.data.last_edits.homes.get(name)?;
        let is_there = self.is_followed(source) && self.boxes[source.place()].is_member;
        (is_there && self.concerns(source, name)).then_some(source)
    }

    pub(super) fn editor(&self, source: Source) -> Editor {
        Editor::File(source, self.boxes[source.place()].generation)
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
            Step::Edit(name) => self.edit_by_command(name, Some(self.new_address())),
            Step::Withdraw(name) => self.edit_by_command(name, None),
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
                file.disabled.clear();
                let entries = mem::take(&mut file.entries);
                self.put_back(Source::Node(place), entries, Reading::First);
            }
            _ => {}
        }
    }

    fn edit_by_command(&mut self, name: Name, data: Option<String>) {
        self.note_move(name, None);
        let last = &mut self.data.last_edits;
        for file in self.following.files.values() {
            last.moved.extend(group(&file.entries, name));
        }
        // An edit also ends the wait of an orphan for its entry.
        last.moved.extend(group(&last.entries, name));
        last.set(name, data, Editor::Command);
    }

    fn act(&mut self, source: Source, act: Act) {
        let file = self.file(source).clone();
        match act {
            Act::Type(name) | Act::Change(name) => self.type_new_data(source, name),
            Act::Delete(name) => self.edit(source, name, None),
            Act::Retype(name) => self.edit(source, name, Some(file.former[name].clone())),
            Act::Deploy(changed) => self.deploy(source, changed),
            Act::Revert => self.put_back(source, file.before_edit.unwrap(), Reading::Later),
            Act::Restore => self.put_back(source, file.before_loss.unwrap(), Reading::Later),
            Act::LoadBackup => {
                self.lose_file(source);
                self.file_mut(source).entries = file.before_edit.unwrap();
            }
            Act::Redeploy => {
                self.deploy_returning_entries(source);
                self.disable_outdated(source);
                let entries = &mut self.file_mut(source).entries;
                entries.retain(|name, _| file.entries.contains_key(name));
            }
            Act::Follow | Act::Allow => {
                self.following.has_begun = true;
                let file = self.file_mut(source);
                file.is_followed = true;
                file.allows_edits |= act == Act::Allow;
                file.disabled.clear();
                return;
            }
            Act::Unfollow => {
                self.release_entries(source);
                self.file_mut(source).is_followed = false;
                return;
            }
        }
        if self.file(source).entries != file.entries {
            self.file_mut(source).before_edit = Some(file.entries);
        }
    }

    fn release_entries(&mut self, source: Source) {
        for name in self.file(source).entries.clone().into_keys() {
            self.note_move(name, Some(source));
            self.data.last_edits.moved.insert(name);
        }
    }

    fn new_address(&self) -> String {
        format!("10.0.0.{}", self.number)
    }

    fn type_new_data(&mut self, source: Source, name: Name) {
        let data = match name {
            CNAME => self.next_target(source).unwrap().to_owned(),
            _ => self.new_address(),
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

    /// Edits an entry. [`Self::share_edits`] makes that the last edit of its name. With consent, an old copy is no edit.
    fn edit(&mut self, source: Source, name: Name, data: Option<String>) {
        if let Some(new) = &data {
            let is_old_copy = self.is_old_copy(source, name, new);
            let has_consent = self.has_consent_for(source, name);
            if has_consent && is_old_copy {
                return self.write(source, name, data);
            }

            let old = self.data.last_edits.entries.get(name).cloned();
            let is_refused = match old {
                Some(_) => self.home(name) != Some(source),
                None => is_old_copy,
            };
            if !has_consent && is_refused && old != data {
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
        file.former.extend(old.map(|old| (name, old)));
    }

    fn deploy(&mut self, source: Source, changed: Option<Name>) {
        if let Some(name) = changed {
            self.type_new_data(source, name);
        }
        let entries = self.file(source).entries.clone();
        for other in self.deployed_to(source) {
            let before = self.file(other).entries.clone();
            for name in NAMES {
                match entries.get(name) {
                    None if before.contains_key(name) => self.edit(other, name, None),
                    data if data != before.get(name) => self.write(other, name, data.cloned()),
                    _ => {}
                }
            }
            self.file_mut(other).before_edit = Some(before);
        }
        self.following.displaced.clear();
    }

    pub(super) fn deployed_to(&self, source: Source) -> Vec<Source> {
        let others = Source::all(self.shape).filter(|&other| other != source);
        others.filter(|&other| self.is_followed(other)).collect()
    }

    /// Replaces a file by an older one. Putting back data that an edit elsewhere has ended is no edit.
    fn put_back(&mut self, source: Source, entries: Entries, reading: Reading) {
        let was_blank = self.file(source).entries.is_empty();
        for name in NAMES {
            let present = self.file(source).entries.get(name);
            let data = entries.get(name).cloned();
            if present == data.as_ref() {
                continue;
            }

            // Without consent, any other entry could have been cut from another file.
            let is_recognized = self.has_consent(source)
                || was_blank
                || self.file(source).given_up.get(name) == data.as_ref();
            let last = &self.data.last_edits;
            let stays_out = data.iter().any(|data| {
                let is_withdrawn = last.ended_by(name, data) == Some(Editor::Command);
                is_withdrawn || is_recognized && self.is_old_copy(source, name, data)
            });
            let is_free = !last.entries.contains_key(name) && !stays_out;
            let may_take = self.has_consent_for(source, name) && reading == Reading::Later;
            if self.concerns(source, name) || is_free || may_take {
                self.edit(source, name, data);
            } else {
                self.write(source, name, data);
            }
        }
    }

    /// A blank machine deletes nothing.
    fn lose_file(&mut self, source: Source) {
        let file = self.file_mut(source);
        let lost = mem::take(&mut file.entries);
        file.waiting.clear();
        file.disabled.clear();
        file.former.extend(lost.clone());
        if !lost.is_empty() {
            file.before_loss = Some(lost);
        }
    }

    /// Gives the cluster the waiting edits that can reach it now. The resolvers with consent then follow the last edits.
    pub(crate) fn share_edits(&mut self) {
        let read = Vec::from_iter(Source::all(self.shape).filter(|&source| self.is_read(source)));
        for &source in &read {
            for name in self.file(source).waiting.clone() {
                self.share_edit(source, name);
                self.file_mut(source).waiting.remove(name);
            }
        }
        for &source in &read {
            self.disable_outdated(source);
        }

        // A name without a home goes to a resolver with its entry, by itself or by the remedy of the status.
        for name in NAMES {
            let last = self.data.last_edits.entries.get(name);
            let is_equal =
                |source: &Source| last.is_some() && self.file(*source).entries.get(name) == last;
            let home = self.home(name).or(read.iter().copied().find(is_equal));
            let homes = &mut self.data.last_edits.homes;
            homes.remove(name);
            homes.extend(home.map(|home| (name, home)));
        }
    }

    fn share_edit(&mut self, source: Source, name: Name) {
        let data = self.file(source).entries.get(name).cloned();
        if data.as_ref() == self.data.last_edits.entries.get(name) {
            return;
        }
        self.note_move(name, Some(source));

        // Only its home can delete a name, and it stays while a resolver without consent has it.
        let keeps_it = |other| self.is_read(other) && !self.has_consent_for(other, name);
        let is_kept = self.others_with(name, source).into_iter().any(keeps_it);
        if data.is_none() && self.home(name) != Some(source) {
            let has_entry = |home| self.file(home).entries.contains_key(name);
            if self.home(name).is_some_and(has_entry) {
                let file = self.file_mut(source);
                file.given_up.insert(name, file.former[name].clone());
            }
            return;
        }
        if data.is_none() && is_kept {
            return;
        }

        // A typed entry moves a whole group, as a command does. Its home keeps the other entries if it lacks consent.
        if self.has_consent_for(source, name)
            && let Some(home) = self.home(name).filter(|&home| !self.has_consent(home))
        {
            let members = group(&self.file(home).entries, name);
            self.data.last_edits.moved.extend(members);
        }

        let editor = self.editor(source);
        let last = &mut self.data.last_edits;
        match data {
            // This ends no data before the owner has corrected the other entries.
            Some(data) if self.following.displaced.contains_key(name) => {
                last.entries.insert(name, data);
            }
            data => last.set(name, data, editor),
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
    pub(super) fn correct(&mut self, name: Name) {
        let mut wrong = self.contradictions();
        wrong.retain(|&(_, other)| other == name);
        if let Some(old) = self.following.displaced.remove(name) {
            let editor = self.home(name).map(|home| self.editor(home));
            let last = &mut self.data.last_edits;
            let new = last.entries.remove(name);
            last.entries.extend(old.map(|old| (name, old)));
            match editor {
                Some(editor) if !wrong.is_empty() => last.set(name, new, editor),
                _ => wrong = self.contradictions(),
            }
        }

        for (source, _) in wrong.into_iter().filter(|&(_, other)| other == name) {
            let data = self.data.last_edits.entries.get(name).cloned();
            self.note_move(name, None);
            self.write(source, name, data);
        }
    }

    /// Corrects all entries that the status would name, for a run without machines.
    pub(crate) fn correct_all(&mut self) {
        for name in NAMES {
            self.correct(name);
        }
        self.share_edits();
    }
}
