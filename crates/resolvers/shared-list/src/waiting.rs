//! What a list contributes to the view of its resolver (ADR 79): its rows, and the edits that the cluster cannot take now.

use hosts::{HostFields, Projection, Role, WaitingEdits};

use crate::merge::entries_of;
use crate::plan::{parse, tried};
use crate::{Edit, List, Plan, Verb};

impl List {
    /// Its entries that the cluster can have, each as a row with one name.
    pub fn rows(&self) -> impl Iterator<Item = HostFields> {
        self.entries.iter().filter_map(|entry| parse(entry).ok())
    }
}

impl Plan {
    /// The `hosts` after its change; `None` if that is invalid, which its commit reports.
    pub fn applied_to(self, hosts: &Projection) -> Option<Projection> {
        tried(hosts, self.edits, Role::Admin).ok()
    }

    /// The edits of `queue` that this plan for it accepts. A mass deletion is not among them, so its names keep answering.
    pub fn waiting(&self, queue: &[Edit]) -> WaitingEdits {
        let mut left_out = self.refused();
        left_out.extend(entries_of(
            self.returned.iter().flat_map(|refusal| &refusal.edits),
        ));
        left_out.extend(self.declined.union(&self.restored).cloned());
        left_out.extend(self.of_leases.iter().cloned());

        let mut waiting = WaitingEdits::default();
        for edit in queue.iter().filter(|edit| !left_out.contains(&edit.entry)) {
            // The plan refuses an addition that is no valid row, and the cluster has no such row to delete.
            let Ok(row) = parse(&edit.entry) else {
                continue;
            };
            match edit.verb {
                Verb::Delete => waiting.deleted.push(row),
                Verb::Add | Verb::Offer => waiting.added.push(row),
            }
        }
        waiting
    }
}
