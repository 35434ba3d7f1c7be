//! Collects the conflicts of an import.

use std::collections::BTreeMap;

use crate::change::{Holder, ImportConflict, Rejection};
use crate::host::HostFields;
use crate::limits::LISTED_MAX;
use crate::value::Hostname;

/// The first conflicts in the order of the file, and the number of all. A row has one at most.
#[derive(Default)]
pub(super) struct Conflicts {
    shown: BTreeMap<usize, ImportConflict>,
    total: usize,
}

impl Conflicts {
    /// Notes a conflict of the row at `index`. The rows of records have none.
    pub(super) fn note(
        &mut self,
        index: usize,
        row: &HostFields,
        name: &Hostname,
        held_by: Holder,
    ) {
        let Some(address) = row.address() else { return };
        let conflict = ImportConflict {
            row: index + 1,
            address,
            name: name.clone(),
            held_by,
        };
        self.total += 1;
        self.shown.insert(conflict.row, conflict);
        if self.shown.len() > LISTED_MAX {
            self.shown.pop_last();
        }
    }

    pub(super) fn refuse(self) -> Result<(), Rejection> {
        let Self { shown, total } = self;
        if total > 0 {
            let shown = shown.into_values().collect();
            return Err(Rejection::ImportConflicts { shown, total });
        }
        Ok(())
    }
}
