//! The warning about the rows that the cluster has not taken from a list. It ends when the cluster has them.

use findings::ListFault;
use hosts::{Projection, Revision, shorten_to};
use shared_list::{Entries, Undoing, is_in_cluster};

use super::store::Store;

/// What the status says about the file of replaced rows.
#[derive(Default)]
pub(super) struct ReplacedRows {
    fault: Option<ListFault>,
    /// For what that was made. Only a change makes the node read the file and the history again.
    basis: Option<Basis>,
}

#[derive(PartialEq)]
struct Basis {
    file_bytes: Option<u64>,
    revision: Revision,
    is_settled: bool,
}

impl ReplacedRows {
    /// Updates the warning. If `hosts` have all edits of the list, which `is_settled` says, the file loses the rows that
    /// are in the cluster or `listed` again.
    pub(super) fn review(
        &mut self,
        store: &Store,
        hosts: &Projection,
        listed: &Entries,
        is_settled: bool,
    ) {
        if let Err(fault) = self.try_review(store, hosts, listed, is_settled) {
            self.fault = Some(fault);
            self.basis = None;
        }
    }

    pub(super) const fn fault(&self) -> Option<&ListFault> {
        self.fault.as_ref()
    }

    fn try_review(
        &mut self,
        store: &Store,
        hosts: &Projection,
        listed: &Entries,
        is_settled: bool,
    ) -> Result<(), ListFault> {
        let basis = Some(Basis {
            file_bytes: store.replaced_bytes()?,
            revision: hosts.revision(),
            is_settled,
        });
        if basis == self.basis {
            return Ok(());
        }
        self.basis = basis;

        let saved = store.replaced()?.into_iter();
        let (back, missing): (Entries, Entries) =
            saved.partition(|entry| listed.contains(entry) || is_in_cluster(hosts, entry));
        if is_settled {
            store.forget_replaced(&back)?;
        }
        self.fault = (!missing.is_empty()).then(|| {
            let undoing = Undoing::of(hosts, &missing);
            ListFault::RowsReplaced {
                path: store.replaced_file().display().to_string(),
                rows: described(&missing, &undoing),
                command: undoing.command(),
            }
        });
        Ok(())
    }
}

/// The first rows; those that the command brings back come first.
fn described(missing: &Entries, Undoing { revisions }: &Undoing) -> String {
    let undoable = revisions
        .iter()
        .map(|(entry, revision)| format!("{entry} (removed at revision {revision})"));
    let others = missing
        .iter()
        .filter(|entry| !revisions.contains_key(entry))
        .map(|entry| shorten_to(&entry.to_string(), ROW_CHARS_MAX));

    let mut rows = Vec::from_iter(undoable.chain(others).take(ROWS_SHOWN));
    if missing.len() > ROWS_SHOWN {
        rows.push(format!("{} more", missing.len() - ROWS_SHOWN));
    }
    findings::listed(&rows)
}

const ROWS_SHOWN: usize = 10;

/// A user can write any line into the file.
const ROW_CHARS_MAX: usize = 300;
