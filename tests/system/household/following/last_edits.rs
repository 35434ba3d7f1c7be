//! The last edit of each name that has reached the cluster, and who has ended its former data.

use std::collections::{BTreeMap, BTreeSet};

use super::acts::Source;
use crate::household::steps::Name;

/// For each name, its address; for the CNAME, its target.
pub(super) type Entries = BTreeMap<Name, String>;

/// A restore or a recovery sets these back, as all data.
#[derive(Clone, Default)]
pub(crate) struct LastEdits {
    pub(super) entries: Entries,
    /// The resolver in which a name lives. The other names live in the cluster.
    pub(super) homes: BTreeMap<Name, Source>,
    /// Who has last changed or deleted former data.
    pub(super) ended: BTreeMap<(Name, String), Editor>,
    /// The names that have moved to the cluster. Only these may need a further `dns follow`.
    pub(super) moved: BTreeSet<Name>,
    pub(super) at_snapshot: Entries,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Editor {
    /// A resolver with the generation of its box: a replacement is another editor.
    File(Source, u8),
    Command,
}

impl LastEdits {
    /// Gives a name other data, or deletes it. It then lives with its editor.
    pub(super) fn set(&mut self, name: Name, data: Option<String>, editor: Editor) {
        if let Some(old) = self.entries.remove(name) {
            self.ended.insert((name, old), editor);
        }
        self.homes.remove(name);
        let Some(data) = data else {
            self.moved.remove(name);
            return;
        };

        self.ended.remove(&(name, data.clone()));
        self.entries.insert(name, data);
        if let Editor::File(source, _) = editor {
            self.homes.insert(name, source);
        }
    }

    pub(super) fn ended_by(&self, name: Name, data: &str) -> Option<Editor> {
        self.ended.get(&(name, data.to_owned())).copied()
    }
}
