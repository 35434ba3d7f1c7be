//! A recovery begins a lineage. No node has a log entry or a state of another one, and revisions and zone serials rise
//! across the recovery. The other invariants hold within each lineage.
//!
//! The run says which node was recovered: the check does not read the lineage that a node has saved.

use super::{Invariant, Step, all};
use crate::net::Site;
use crate::observe::{NodeView, Observer};
use oracle::CommittedLog;
use raft_store::log::Entry;
use raft_store::log_id::LogId;
use std::collections::BTreeMap;
use std::slice;

/// The revision of the recovery with which a lineage begins; `None` for the first one.
type Lineage = Option<u64>;

#[derive(Default)]
pub(crate) struct LineagesStayApart {
    /// Each recovered node, with the revision of its recovery and the invariants of its lineage.
    recovered: BTreeMap<Site, (u64, Vec<Box<dyn Invariant>>)>,
    /// Every entry of any log, with the first node that had it and its lineage then.
    origins: BTreeMap<(LogId, Vec<u8>), (Site, Lineage)>,
    /// The last revision and serial of each node process.
    positions: BTreeMap<(Site, u64), (u64, u32)>,
    /// The highest ones in the first lineage.
    highest: (u64, u32),
    /// The last entry and the applied index that each node had on its disk in the first lineage.
    durable: BTreeMap<Site, (Option<LogId>, u64)>,
}

impl LineagesStayApart {
    /// Records that the stopped `node` was recovered at `revision`.
    pub(crate) fn begin(&mut self, node: Site, revision: u64) {
        let (mut invariants, committed) = all(false);
        invariants.push(Box::new(committed));
        self.recovered.insert(node, (revision, invariants));
    }

    pub(crate) fn of(&self, node: Site) -> Lineage {
        self.recovered.get(&node).map(|(revision, _)| *revision)
    }

    /// Whether a recovery has left `node` behind.
    pub(crate) fn is_former(&self, node: Site) -> bool {
        !self.recovered.is_empty() && self.of(node).is_none()
    }

    /// The index up to which `node` had the `committed` log of the first lineage, with or without a commit mark.
    pub(crate) fn reach(&self, node: Site, committed: &CommittedLog) -> u64 {
        let (last, applied) = self.durable.get(&node).copied().unwrap_or_default();
        let last = last.filter(|last| committed.term(last.index) == Some(last.term));
        last.map_or(applied, |last| last.index.max(applied))
    }

    /// Checks the nodes that have changed in a step.
    ///
    /// # Errors
    /// The name of the invariant, and a description of the violation.
    pub(crate) fn check_step(&mut self, nodes: &[(NodeView, &Observer)]) -> Result<(), String> {
        for changed in nodes {
            let (view, observer) = changed;
            let (node, lineage) = (view.node, self.of(view.node));
            let state = &view.applied.projection;
            // At its start, a recovered node may still have its earlier log.
            let own_from = lineage.filter(|_| view.first).unwrap_or(0);
            let entries = observer.entries(view.changed_from.max(own_from)..u64::MAX);
            let recovery = state.position().recovery.map(|last| last.revision.get());
            self.check_origins(node, entries, recovery)
                .map_err(|why| format!("lineages stay apart: {why}"))?;
            self.check_position(
                node,
                view.incarnation,
                (state.revision().get(), state.serial()),
            )
            .map_err(|why| format!("revisions and serials rise: {why}"))?;
            if lineage.is_none() && view.disk_healthy {
                let applied = view.applied.index().unwrap_or(0);
                self.durable.insert(node, (view.last, applied));
            }
            let Some((_, invariants)) = self.recovered.get_mut(&node) else {
                continue;
            };
            let step = Step {
                nodes: slice::from_ref(changed),
                files: &[],
                holders: &[],
            };
            for invariant in invariants {
                let checked = invariant.check_step(&step);
                checked.map_err(|why| format!("{}: {why}", invariant.name()))?;
            }
        }
        Ok(())
    }

    /// Checks the new `entries` of a node, and the last `recovery` in its state, which a snapshot may have brought.
    fn check_origins<'a>(
        &mut self,
        node: Site,
        entries: impl IntoIterator<Item = &'a Entry>,
        recovery: Lineage,
    ) -> Result<(), String> {
        let own = self.of(node);
        if recovery != own {
            return Err(format!(
                "n{node} has the state of the recovery {recovery:?} instead of {own:?}"
            ));
        }
        for Entry { id, payload } in entries {
            let origin = self.origins.entry((*id, payload.to_vec()));
            let (first, lineage) = *origin.or_insert((node, own));
            if lineage != own {
                return Err(format!(
                    "n{node} has the entry {id} of n{first}, from another lineage"
                ));
            }
        }
        Ok(())
    }

    /// After a restart, a node may apply its log again, but a recovered one stays above all nodes of the first lineage.
    fn check_position(
        &mut self,
        node: Site,
        incarnation: u64,
        new: (u64, u32),
    ) -> Result<(), String> {
        let old = self
            .positions
            .insert((node, incarnation), new)
            .unwrap_or(new);
        if new.0 < old.0 || new.1 < old.1 {
            return Err(format!("n{node} had {old:?}, then {new:?}"));
        }
        let highest = self.highest;
        match self.of(node) {
            None => self.highest = (highest.0.max(new.0), highest.1.max(new.1)),
            Some(_) if new.0 > highest.0 && new.1 > highest.1 => {}
            Some(_) => {
                return Err(format!(
                    "n{node} has {new:?}, but a former node had {highest:?}"
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(index: u64) -> Entry {
        Entry {
            id: LogId { term: 1, index },
            payload: b"change".to_vec().into(),
        }
    }

    /// Nodes 1 and 2 are recovered apart. Nodes 3 and 4 continue the first lineage.
    fn split() -> LineagesStayApart {
        let mut all = LineagesStayApart::default();
        for node in 1..=4 {
            all.check_origins(node, [&entry(1)], None).unwrap();
        }
        for (node, revision) in [(1, 100), (2, 200)] {
            all.begin(node, revision);
            all.check_origins(node, [&entry(revision + 1)], Some(revision))
                .unwrap();
        }
        for node in [3, 4] {
            all.check_origins(node, [&entry(2)], None).unwrap();
        }
        all
    }

    #[test]
    fn an_entry_or_a_state_of_another_lineage_is_a_violation() {
        for (node, index) in [(1, 2), (3, 101), (2, 101)] {
            let mut all = split();
            let own = all.of(node);
            let why = all.check_origins(node, [&entry(index)], own).unwrap_err();
            assert!(why.ends_with("from another lineage"), "{why}");
        }
        for (node, recovery) in [(3, Some(100)), (1, None), (1, Some(200))] {
            let why = split().check_origins(node, [], recovery).unwrap_err();
            assert!(why.contains("has the state of"), "{why}");
        }
    }

    #[test]
    fn a_revision_or_a_serial_that_goes_back_is_a_violation() {
        for (node, position, is_right) in [
            (3, (8, 50), true),
            (3, (6, 50), false),
            (3, (8, 49), false),
            (1, (100, 51), true),
            (1, (100, 50), false),
            (1, (7, 51), false),
        ] {
            let mut all = split();
            all.check_position(3, 1, (7, 50)).unwrap();
            let checked = all.check_position(node, 1, position);
            assert_eq!(checked.is_ok(), is_right, "n{node} {position:?}");
        }
    }
}
