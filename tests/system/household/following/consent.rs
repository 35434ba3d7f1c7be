//! What a resolver with consent does to its file: it disables each entry whose data have ended, with its group.

use super::acts::{CNAME, NAMES, Source};
use super::last_edits::{Editor, Entries};
use crate::household::model::Model;
use crate::household::steps::Name;

impl Model {
    pub(crate) fn has_consent(&self, source: Source) -> bool {
        let file = self.file(source);
        file.is_followed && file.allows_edits
    }

    /// Whether the last edit of a name counts against the entries of this resolver, and its new entry takes the name.
    pub(super) fn has_consent_for(&self, source: Source, name: Name) -> bool {
        let is_near = |home| self.share_site(source, home);
        self.has_consent(source) && self.home(name).is_none_or(is_near)
    }

    /// Each site may have its own data for a name.
    pub(super) fn share_site(&self, one: Source, other: Source) -> bool {
        self.shape.lan(one.place()) == self.shape.lan(other.place())
    }

    /// Whether an edit elsewhere has replaced or deleted these data. A resolver may bring back what it has ended itself,
    /// unless the name now lives elsewhere.
    pub(super) fn is_old_copy(&self, source: Source, name: Name, data: &str) -> bool {
        let last = &self.data.last_edits;
        let present = last.entries.get(name);
        match last.ended_by(name, data) {
            _ if present.is_some_and(|present| present == data) => false,
            None => false,
            Some(editor) if editor == self.editor(source) => {
                present.is_some() && self.home(name) != Some(source)
            }
            Some(editor @ Editor::File(other, _)) if editor == self.editor(other) => {
                self.share_site(source, other)
            }
            Some(_) => true,
        }
    }

    pub(super) fn disable_outdated(&mut self, source: Source) {
        let before = self.file(source).entries.clone();
        for (&name, data) in &before {
            if !self.has_consent_for(source, name) || !self.is_old_copy(source, name, data) {
                continue;
            }
            // The group leaves the other files, too, if it has lived in this one.
            self.note_move(name, Some(source));
            for member in group(&before, name) {
                self.disable(source, member);
            }
            self.file_mut(source).before_edit = Some(before.clone());
        }
    }

    /// The name of a disabled entry stays in the cluster.
    pub(super) fn disable(&mut self, source: Source, name: Name) {
        let file = self.file_mut(source);
        if let Some(data) = file.entries.remove(name) {
            file.former.insert(name, data.clone());
            *file.times_disabled.entry((name, data.clone())).or_default() += 1;
            file.disabled.insert(name, data);
            self.data.last_edits.moved.insert(name);
        }
    }

    /// Whether an entry has returned so often that the machine may leave it to the owner, who is told so.
    pub(super) fn keeps_returning(&self, source: Source) -> bool {
        let mut counts = self.file(source).times_disabled.values();
        counts.any(|&count| count > DISABLINGS_AT_ONCE)
    }

    /// Lets each resolver but the `editor` disable its entries for a name and its group, even if they are still right.
    /// Whether it does depends on which resolver is first.
    pub(super) fn note_move(&mut self, name: Name, editor: Option<Source>) {
        let files = self.following.files.values();
        let names = Vec::from_iter(files.flat_map(|file| group(&file.entries, name)));
        for source in Source::all(self.shape) {
            if !self.has_consent(source) {
                continue;
            }
            let is_kept = |other| Some(source) == editor && other == name;
            let movable = names.iter().filter(|&&other| !is_kept(other));
            self.file_mut(source).may_be_disabled.extend(movable);
        }
    }

    /// The disabled entries that are no edit if they return: old copies, and those that the cluster still has.
    pub(super) fn returning_entries(&self, source: Source) -> Entries {
        let file = self.file(source);
        let mut entries = file.disabled.clone();
        entries.retain(|name, data| {
            let is_equal = self.data.last_edits.entries.get(name) == Some(data);
            let is_old_copy =
                self.has_consent_for(source, name) && self.is_old_copy(source, name, data);
            !file.entries.contains_key(name) && (is_equal || is_old_copy)
        });
        entries
    }

    /// Whether the step since `before` has put a disabled entry back into this file.
    pub(super) fn gets_disabled_entry_back(&self, source: Source, before: &Self) -> bool {
        let old = before.file(source);
        old.disabled.iter().any(|(name, data)| {
            self.file(source).entries.get(name) == Some(data) && !old.entries.contains_key(name)
        })
    }

    /// The first half of the step `redeploy`.
    pub(super) fn deploy_returning_entries(&mut self, source: Source) {
        let entries = self.returning_entries(source);
        self.file_mut(source).entries.extend(entries);
    }
}

/// The entries of a file that move with this one: a CNAME and its target.
pub(super) fn group(entries: &Entries, name: Name) -> Vec<Name> {
    let target = entries.get(CNAME).map(String::as_str);
    let is_linked = |other: Name| other == CNAME || Some(other) == target;
    let is_member = |&other: &Name| other == name || is_linked(name) && is_linked(other);
    let mut members = Vec::from_iter(NAMES.into_iter().filter(is_member));
    members.retain(|member| entries.contains_key(member));
    members
}

/// After these, a machine disables the same entry only once in 10 minutes.
const DISABLINGS_AT_ONCE: u8 = 5;
