//! Takes a renewal back, also in a later process.

use crate::resolver::additions::{Additions, SavedAdditions};
use crate::resolver::line_store::{LineEdit, LineStore, restart_by_comment};
use crate::system::own_node::config_path;
use reports::failure::Failure;
use serde::{Deserialize, Serialize};

/// What the journal of the job keeps of a [`Renewal`](super::Renewal).
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Reversal {
    pub(super) before: SavedAdditions,
    pub(super) after: SavedAdditions,
    pub(super) store: LineStore,
    /// What the renewal changes in `store`, if that also has settings of the user.
    pub(super) shared_edit: LineEdit,
    /// Whether the resolver is a Pi-hole that only an edit of its settings restarts.
    pub(super) lacks_engine: bool,
    /// Whether the node gets other zones, which it reads only at its start.
    pub(crate) restarts_node: bool,
}

impl Reversal {
    /// Restores as much as the renewal has written. The caller restarts the resolver.
    pub(crate) fn perform(&self) -> Result<(), Failure> {
        let present = Additions::read(&config_path())?;
        let earlier = present.without_change(&self.before, &self.after);
        let store = earlier.shared_store(self.store, &present)?;
        let shared = store.map(|store| (store, self.shared_edit.reversed()));
        earlier.replace_settings(&present, shared.as_slice())?;
        self.restart_without_engine(&earlier)
    }

    /// The restart of the job is only a signal there.
    pub(super) fn restart_without_engine(&self, additions: &Additions) -> Result<(), Failure> {
        match additions.container() {
            Some(container) if self.lacks_engine => restart_by_comment(&container),
            _ => Ok(()),
        }
    }
}
