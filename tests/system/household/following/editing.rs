//! The files of the resolvers as the owner knows them, and what the owner enters in each step.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::acts::{ADDRESSES, Act, CNAME, HOSTS, LEASE, NAMES, Source, WILDCARD};
use super::oracle::{Change, Entries, Time};
use crate::household::model::Model;
use crate::household::steps::{self, Fault, Mishap, Mode, Name, Shape, Step};

/// What is outside of the cluster.
#[derive(Clone)]
pub(crate) struct Following {
    /// False for a program without `dns follow`.
    pub(crate) is_possible: bool,
    /// False for a program that cannot disable entries.
    pub(crate) can_disable: bool,
    pub(crate) has_begun: bool,
    pub(super) now: Time,
    pub(super) files: BTreeMap<Source, File>,
    /// What the owner does to the real files in the last step.
    pub(super) saves: Vec<Save>,
}

#[derive(Clone, Default)]
pub(super) struct File {
    pub(super) is_followed: bool,
    /// Whether the owner chooses `--entries follow` in each command that begins to follow it.
    pub(super) allows_edits: bool,
    /// The entries that are not disabled.
    pub(super) entries: Entries,
    /// What the owner has last put into the file, as a copy in Git would have it.
    pub(super) entered: Entries,
    /// The same before the last edit, and before the loss of the machine.
    pub(super) before_edit: Option<Entries>,
    pub(super) before_loss: Option<Entries>,
    /// For each name, the data that the file had before the present ones.
    pub(super) former: Entries,
    /// The disabled lines, the oldest first.
    pub(super) disabled: Vec<(Name, String)>,
    /// The names of which it has ever had an outdated entry.
    pub(super) outdated: BTreeSet<Name>,
    /// The edits that have not reached the cluster.
    pub(super) waiting: BTreeMap<Name, Time>,
    pub(super) last_read: Time,
    /// Whether it had neither entries nor disabled lines at that time.
    pub(super) was_blank: bool,
}

#[derive(Clone)]
pub(super) enum Save {
    /// Adds, changes or deletes one entry. Comments stay.
    Edit(Source, Name, Option<String>),
    /// Removes the `#` before an entry, and deletes any other entry of its name.
    Enable(Source, Name, String),
    /// Overwrites the file.
    Replace(Source, Entries),
    /// Gives the nodes time to read.
    Pause,
}

impl Following {
    pub(crate) fn new(shape: Shape) -> Self {
        let files = Source::all(shape).map(|source| (source, File::default()));
        Self {
            is_possible: true,
            can_disable: true,
            has_begun: false,
            now: 0,
            files: files.collect(),
            saves: Vec::new(),
        }
    }

    /// Whether an edit of this name has not reached the cluster.
    pub(crate) fn waits(&self, name: Name) -> bool {
        let mut files = self.files.values();
        files.any(|file| file.waiting.contains_key(name))
    }
}

impl File {
    /// The data of the last disabled line of a name.
    pub(super) fn last_disabled(&self, name: Name) -> Option<&String> {
        let line = self.disabled.iter().rfind(|line| line.0 == name);
        line.map(|(_, data)| data)
    }

    fn set(&mut self, name: Name, data: Option<String>) {
        self.entered.remove(name);
        self.entered.extend(data.clone().map(|data| (name, data)));
        let old = self.entries.remove(name);
        if old != data {
            self.former.extend(old.map(|old| (name, old)));
        }
        self.entries.extend(data.map(|data| (name, data)));
    }

    /// A CNAME and its target are disabled together, so that neither is left with half of its meaning.
    fn group(&self, name: Name) -> Vec<Name> {
        let target = self.entries.get(CNAME).map(String::as_str);
        let is_linked = |other: Name| other == CNAME || Some(other) == target;
        let names = self.entries.keys().copied();
        let is_member = |&other: &Name| other == name || is_linked(name) && is_linked(other);
        names.filter(is_member).collect()
    }
}

impl Model {
    /// Lets the setup follow each resolver. The first one has an entry of each kind.
    pub(crate) fn begin_with_following(&mut self, mode: Mode) {
        self.following.has_begun = true;
        let first = Source::all(self.shape).next().unwrap();
        for (&source, file) in &mut self.following.files {
            file.is_followed = true;
            file.allows_edits = mode == Mode::Follow || mode == Mode::Mixed && source == first;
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

    fn file_mut(&mut self, source: Source) -> &mut File {
        self.following.files.get_mut(&source).unwrap()
    }

    pub(crate) fn is_followed(&self, source: Source) -> bool {
        self.file(source).is_followed
    }

    pub(crate) fn allows_edits(&self, source: Source) -> bool {
        self.is_followed(source) && self.file(source).allows_edits
    }

    /// The part of [`Self::apply`] for these names. `was_member` tells which boxes were members before the step.
    pub(crate) fn apply_to_files(&mut self, step: Step, was_member: &[bool]) {
        self.following.now += 1;
        self.following.saves.clear();
        let last = &mut self.data.last_edits;
        match step {
            Step::On(source, act) => self.act(source, act),
            Step::Edit(name) => self.enter(name, Some(self.other_address(name, None)), None),
            Step::Withdraw(name) => self.enter(name, None, None),
            Step::Snapshot => last.at_snapshot = last.entries.clone(),
            Step::Rollback => {
                let mut old = last.at_snapshot.clone();
                for name in NAMES {
                    self.enter(name, old.remove(name), None);
                }
            }
            Step::Replace(place) => self.lose_file(Source::Node(place)),
            Step::Repair(Fault::Router(gate, Mishap::Reset)) => {
                self.lose_file(Source::Router(gate));
            }
            Step::Restore => Source::all(self.shape).for_each(|source| self.lose_file(source)),
            Step::Repair(Fault::Power(place) | Fault::Removed(place)) if !was_member[place] => {
                self.begin_again(Source::Node(place));
            }
            _ => {}
        }
    }

    fn enter(&mut self, name: Name, data: Option<String>, resolver: Option<Source>) {
        let time = self.following.now;
        let change = Change { time, resolver };
        self.data.last_edits.enter(name, data, change);
    }

    fn act(&mut self, source: Source, act: Act) {
        let file = self.file(source).clone();
        let last = self.data.last_edits.clone();
        match act {
            Act::Type(name) | Act::Change(name) => self.type_other_data(source, name),
            Act::ChangeTwice(name) => {
                self.type_other_data(source, name);
                self.type_other_data(source, name);
            }
            Act::Delete(name) => self.edit(source, name, None),
            Act::Retype(name) => self.edit(source, name, file.former.get(name).cloned()),
            Act::Enable(name) => self.enable(source, name),
            Act::Paste(name) => self.edit(source, name, last.entries.get(name).cloned()),
            Act::PasteAndCut(name) => {
                self.edit(source, name, last.entries.get(name).cloned());
                self.pause();
                self.edit(last.homes(name)[0], name, None);
            }
            Act::CutAndPaste(name) => {
                self.edit(last.homes(name)[0], name, None);
                self.pause();
                self.edit(source, name, last.entries.get(name).cloned());
            }
            Act::Deploy(changed) => {
                if let Some(name) = changed {
                    self.type_other_data(source, name);
                    self.share_edits_of(source);
                }
                for other in self.deployed_to(source) {
                    self.deploy(other, &self.file(source).entries.clone());
                }
            }
            Act::Redeploy => self.deploy(source, &file.entered),
            Act::Revert => self.deploy(source, &file.before_edit.unwrap()),
            Act::Restore => self.restore_file(source, &file.before_loss.unwrap()),
            Act::LoadBackup => self.load_backup(source, &file.before_edit.unwrap()),
            Act::Follow | Act::Allow => {
                self.following.has_begun = true;
                self.file_mut(source).is_followed = true;
                self.file_mut(source).allows_edits |= act == Act::Allow;
                if !file.is_followed {
                    self.begin_again(source);
                }
            }
            Act::Unfollow => self.file_mut(source).is_followed = false,
        }
    }

    fn pause(&mut self) {
        self.following.saves.push(Save::Pause);
        self.share_edits();
    }

    fn type_other_data(&mut self, source: Source, name: Name) {
        let data = match name {
            CNAME => self.other_target(source).unwrap().to_owned(),
            _ => self.other_address(name, Some(source)),
        };
        self.edit(source, name, Some(data));
    }

    /// One of the four addresses. It is neither the present one, nor one that `retype` would enter in this resolver.
    fn other_address(&self, name: Name, resolver: Option<Source>) -> String {
        let mut taken = vec![&self.data.last_edits.entries];
        if let Some(file) = resolver.map(|source| self.file(source)) {
            taken.extend([&file.entries, &file.former]);
        }
        let taken = Vec::from_iter(taken.iter().filter_map(|entries| entries.get(name)));
        let addresses = ADDRESSES.into_iter().map(str::to_owned).cycle();
        let mut addresses = addresses.skip(self.number.into());
        addresses.find(|address| !taken.contains(&address)).unwrap()
    }

    /// Another target for the CNAME: a host of the file, or else one of the cluster. That of Unbound must be in its files.
    pub(super) fn other_target(&self, source: Source) -> Option<Name> {
        let entries = &self.file(source).entries;
        let mut targets = Vec::from(HOSTS);
        targets.retain(|host| entries.contains_key(host));
        if self.shape != Shape::Unbound {
            targets.push(steps::HOSTS[0]);
        }
        let is_other = |&target: &Name| entries.get(CNAME).is_none_or(|present| present != target);
        targets.into_iter().find(is_other)
    }

    fn edit(&mut self, source: Source, name: Name, data: Option<String>) {
        let save = Save::Edit(source, name, data.clone());
        self.following.saves.push(save);
        self.note_edit(source, name, data);
    }

    fn enable(&mut self, source: Source, name: Name) {
        let disabled = &mut self.file_mut(source).disabled;
        let position = disabled.iter().rposition(|line| line.0 == name).unwrap();
        let (_, data) = disabled.remove(position);
        let save = Save::Enable(source, name, data.clone());
        self.following.saves.push(save);
        self.note_edit(source, name, Some(data));
    }

    /// [`Self::share_edits`] gives the edit to the oracle.
    fn note_edit(&mut self, source: Source, name: Name, data: Option<String>) {
        let now = self.following.now;
        let file = self.file_mut(source);
        file.before_edit = Some(file.entered.clone());
        file.before_loss = None;
        file.set(name, data);
        file.waiting.insert(name, now);
    }

    pub(super) fn deployed_to(&self, source: Source) -> Vec<Source> {
        let others = Source::all(self.shape).filter(|&other| other != source);
        others.filter(|&other| self.is_followed(other)).collect()
    }

    /// A deployment enters what differs from the deployment or edit before it.
    fn deploy(&mut self, source: Source, new: &Entries) {
        let old = self.file(source).entered.clone();
        self.overwrite(source, new, |name| old.get(name) != new.get(name));
    }

    /// The file of a lost machine changes no name. It adds those that a restored cluster has never had.
    fn restore_file(&mut self, source: Source, old: &Entries) {
        let last = self.data.last_edits.clone();
        self.overwrite(source, old, |name| {
            let is_equal = last.entries.get(name) == old.get(name);
            old.contains_key(name) && (is_equal || !last.changes.contains_key(name))
        });
    }

    /// A backup of a router takes back its own changes and deletions. It undoes no edit from elsewhere, and ends no name.
    fn load_backup(&mut self, source: Source, old: &Entries) {
        let last = self.data.last_edits.clone();
        self.overwrite(source, old, |name| {
            let change = last.changes.get(name);
            let is_own = if last.entries.contains_key(name) {
                last.homes(name).first() == Some(&source)
            } else {
                change.is_none_or(|change| change.resolver == Some(source))
            };
            is_own && old.contains_key(name)
        });
    }

    fn overwrite(&mut self, source: Source, new: &Entries, is_edit: impl Fn(Name) -> bool) {
        let now = self.following.now;
        let file = self.file_mut(source);
        if file.entered != *new {
            file.before_edit = Some(file.entered.clone());
            file.before_loss = None;
        }
        file.disabled.clear();
        for name in NAMES {
            file.set(name, new.get(name).cloned());
            if is_edit(name) {
                file.waiting.insert(name, now);
            }
        }
        let save = Save::Replace(source, new.clone());
        self.following.saves.push(save);
    }

    /// A blank machine deletes nothing.
    fn lose_file(&mut self, source: Source) {
        let file = self.file_mut(source);
        let lost = mem::take(&mut file.entered);
        file.entries.clear();
        file.waiting.clear();
        file.disabled.clear();
        file.was_blank = true;
        file.former.extend(lost.clone());
        if !lost.is_empty() {
            file.before_loss = Some(lost);
        }
    }

    /// A resolver that is followed again adds only the names that the cluster has never had. The owner goes on from the
    /// file as it is.
    fn begin_again(&mut self, source: Source) {
        let now = self.following.now;
        let mut unknown = self.file(source).entries.clone();
        unknown.retain(|name, _| !self.data.last_edits.changes.contains_key(name));
        let file = self.file_mut(source);
        file.entered = file.entries.clone();
        file.waiting = unknown.into_keys().map(|name| (name, now)).collect();
    }

    /// Gives the oracle the edits that can reach the cluster now. Their files then lose the outdated entries.
    pub(crate) fn share_edits(&mut self) {
        let read = Vec::from_iter(Source::all(self.shape).filter(|&source| self.is_read(source)));
        for &source in &read {
            self.share_edits_of(source);
        }
        for &source in &read {
            for name in NAMES {
                self.drop_if_outdated(source, name);
            }
            let file = self.file_mut(source);
            file.was_blank = file.entries.is_empty() && file.disabled.is_empty();
        }
        for name in NAMES {
            self.find_homes(name, &read);
        }
    }

    pub(super) fn share_edits_of(&mut self, source: Source) {
        self.file_mut(source).last_read = self.following.now;
        for (name, time) in mem::take(&mut self.file_mut(source).waiting) {
            let data = self.file(source).entries.get(name).cloned();
            let last = &self.data.last_edits;
            let is_change = data.is_some() && last.entries.get(name) != data.as_ref();
            let is_refused = is_change && self.is_reserved(name, source);
            if !is_refused && !last.has_changed_after(name, time) {
                self.enter(name, data, Some(source));
            }
        }
    }

    /// The owner chooses read-only to keep the names of a file from other resolvers, and sites to keep them apart.
    fn is_reserved(&self, name: Name, editor: Source) -> bool {
        let homes = self.data.last_edits.homes(name);
        let is_read_only =
            !homes.contains(&editor) && homes.first().is_some_and(|&home| !self.allows_edits(home));
        is_read_only && self.allows_edits(editor) || self.lives_at_other_site(name, editor)
    }

    pub(super) fn lives_at_other_site(&self, name: Name, source: Source) -> bool {
        let lan = |source: Source| self.shape.lan(source.place());
        let home = self.data.last_edits.homes(name).first();
        home.is_some_and(|&home| lan(home) != lan(source))
    }

    /// The machine disables an outdated entry. Where it may not, the owner deletes it once the status names it, or
    /// corrects it if a CNAME needs it.
    fn drop_if_outdated(&mut self, source: Source, name: Name) {
        let last = self.data.last_edits.entries.get(name).cloned();
        let is_disabled = self.allows_edits(source) && !self.lives_at_other_site(name, source);
        let file = self.file_mut(source);
        if !file.entries.contains_key(name) || file.entries.get(name) == last.as_ref() {
            return;
        }

        file.outdated.insert(name);
        if is_disabled {
            for member in file.group(name) {
                let data = file.entries.remove(member).unwrap();
                file.former.insert(member, data.clone());
                file.disabled.push((member, data));
            }
        } else if last.is_some() && name != CNAME && file.group(name).contains(&CNAME) {
            file.set(name, last.clone());
            self.enter(name, last, Some(source));
        } else {
            file.set(name, None);
        }
    }

    /// A name lives only in followed files that have it. Without such a home, it takes the only file with an equal entry.
    fn find_homes(&mut self, name: Name, read: &[Source]) {
        for source in Source::all(self.shape) {
            let file = self.file(source);
            let has_name = file.entries.contains_key(name) || file.waiting.contains_key(name);
            if !has_name || !file.is_followed || !self.boxes[source.place()].is_member {
                self.data.last_edits.leave(name, source);
            }
        }

        let has_entry = |&source: &Source| self.file(source).entries.contains_key(name);
        if let [only] = Vec::from_iter(read.iter().copied().filter(has_entry))[..]
            && self.data.last_edits.homes(name).is_empty()
        {
            self.data.last_edits.add_home(name, only);
        }
    }
}
