//! The three-way merge of `import --base`: repeats in a cluster what has changed between two exports (ADR 88).
//!
//! It touches no row that the cluster has changed since the base. A second merge of the same files changes nothing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hosts::failover::{Failover, Mode, Policy};
use hosts::{
    Data, Host, HostFields, HostId, Hostname, Projection, RecordSet, Rejection, RestoreError,
    Revision, Timestamp, decide, preview, sort,
};

use super::{Action, Plan, ReverseNames, Step};
use crate::rehearsal::{projection_of, stamp};

/// A host or record of a complete export, which has neither the ids of records nor the time of [`Mode::Stay`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportedRow {
    pub id: Option<HostId>,
    pub fields: HostFields,
}

/// What becomes of the changes between two exports. Those that the cluster has already are in no list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Merge {
    pub plan: Plan,
    /// By name.
    pub conflicts: Vec<MergeConflict>,
    /// The number of changes of rows that follow a resolver, whose node repeats them.
    pub followed: usize,
}

/// A change that is not repeated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MergeConflict {
    pub change: Step,
    pub cause: MergeCause,
}

/// Why a change is not repeated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MergeCause {
    /// The cluster has changed the row in another way.
    RowChanged,
    /// The cluster has deleted the row, or has given the record other data.
    RowMissing,
    /// The cluster has changed another row of a name that this one gets, or of its failover name.
    NameChanged,
    /// The result would break a rule.
    Rejected(Rejection),
}

/// Plans the changes from `base` to `saved` for a cluster with these `rows`.
///
/// # Errors
/// The rows are not those of one revision.
pub fn merge(
    base: &[ExportedRow],
    saved: &[ExportedRow],
    rows: &[Host],
) -> Result<Merge, RestoreError> {
    let exported = Vec::from_iter(rows.iter().map(ExportedRow::from));
    let all_versions = versions(base, saved, &exported);
    let changed_sets = sets_changed_by_cluster(&all_versions);
    let rows_by_key = sort::map(rows.iter().map(|row| (key(row), row)));

    let mut steps = Vec::new();
    let mut conflicts = Vec::new();
    let mut followed = 0;
    for (position, row) in all_versions.iter().enumerate() {
        if row.saved == row.base || row.saved == row.current {
            continue;
        }
        if row
            .saved
            .or(row.base)
            .is_some_and(|last| last.followed_from().is_some())
        {
            followed += 1;
        } else if let Some(cause) = row.conflict(&changed_sets) {
            let change = step(row.base.map(without_identity), row.saved, position);
            conflicts.push(MergeConflict { change, cause });
        } else {
            let present = row
                .current
                .and_then(|current| rows_by_key.get(&key(current)));
            steps.push(step(present.copied().cloned(), row.saved, position));
        }
    }

    let (mut steps, rejected) = sort_out(steps, projection_of(rows.to_vec())?);
    conflicts.extend(rejected);
    steps.sort_by_key(|step| step.row().name());
    conflicts.sort_by_key(|conflict| conflict.change.row().name());
    Ok(Merge {
        plan: plan_of(steps),
        conflicts,
        followed,
    })
}

impl From<&Host> for ExportedRow {
    fn from(row: &Host) -> Self {
        Self {
            id: (!row.is_record()).then_some(row.id),
            fields: with_time_of_stay(row, Some(Mode::STAY)),
        }
    }
}

/// One row in both files and in the cluster; `None` where it does not exist.
#[derive(Default)]
struct Versions<'a> {
    base: Option<&'a HostFields>,
    saved: Option<&'a HostFields>,
    current: Option<&'a HostFields>,
}

impl Versions<'_> {
    fn conflict(&self, changed_sets: &BTreeSet<RecordSet>) -> Option<MergeCause> {
        if self.current != self.base {
            return Some(match (self.base, self.current) {
                (None, _) => MergeCause::NameChanged,
                (_, None) => MergeCause::RowMissing,
                _ => MergeCause::RowChanged,
            });
        }

        // The priorities of a failover name only make sense together.
        let sides = || self.base.into_iter().chain(self.saved);
        let has_failover = sides().any(|row| row.failover().is_some());
        let earlier_sets = sort::set(self.base.into_iter().flat_map(HostFields::record_sets));
        let meets_change = sides()
            .flat_map(HostFields::record_sets)
            .filter(|set| has_failover || !earlier_sets.contains(set))
            .any(|set| changed_sets.contains(&set));
        meets_change.then_some(MergeCause::NameChanged)
    }
}

/// Lines up the rows: those of the base, then the new ones of the saved file in its order, then those of the cluster.
fn versions<'a>(
    base: &'a [ExportedRow],
    saved: &'a [ExportedRow],
    current: &'a [ExportedRow],
) -> Vec<Versions<'a>> {
    let (in_saved, mut new_in_saved) = successors(base, saved);
    let (in_current, mut new_in_current) = successors(base, current);
    let mut all = Vec::new();
    for ((row, saved), current) in base.iter().zip(in_saved).zip(in_current) {
        all.push(Versions {
            base: Some(&row.fields),
            saved,
            current,
        });
    }

    // A record has no id, so new data look like a deletion and an addition. Neither may be repeated alone.
    let mut new_records = BTreeMap::<_, VecDeque<_>>::new();
    for row in new_in_saved.values().copied().filter(|row| row.is_record()) {
        new_records
            .entry((row.name(), row.data.kind()))
            .or_default()
            .push_back(row);
    }
    for row in &mut all {
        if let (Some(old), None) = (row.base, row.saved)
            && let Some(others) = new_records.get_mut(&(old.name(), old.data.kind()))
            && let Some(new) = others.pop_front()
        {
            row.saved = new_in_saved.remove(&key(new));
        }
    }
    for row in saved {
        if let Some(new) = new_in_saved.remove(&key(&row.fields)) {
            all.push(Versions {
                saved: Some(new),
                ..Versions::default()
            });
        }
    }

    // An earlier merge has given new rows other ids.
    for row in &mut all {
        if let (Some(new), None) = (row.saved, row.current) {
            row.current = new_in_current.remove(&key(new));
        }
    }
    all.extend(new_in_current.into_values().map(|new| Versions {
        current: Some(new),
        ..Versions::default()
    }));
    all
}

/// No two rows of one state have the same.
type Key<'a> = (&'a Hostname, &'a Data);

const fn key(row: &HostFields) -> Key<'_> {
    (&row.hostname, &row.data)
}

/// For each row of `base`, the `later` row with its id, or else with its name and data; and the later rows that are left.
fn successors<'a>(
    base: &'a [ExportedRow],
    later: &'a [ExportedRow],
) -> (
    Vec<Option<&'a HostFields>>,
    BTreeMap<Key<'a>, &'a HostFields>,
) {
    let by_id = sort::map(later.iter().filter_map(|row| Some((row.id?, &row.fields))));
    let mut left = sort::map(later.iter().map(|row| (key(&row.fields), &row.fields)));
    let mut found = Vec::new();
    for row in base {
        let same_id = row.id.and_then(|id| by_id.get(&id).copied());
        found.push(same_id.and_then(|same| left.remove(&key(same))));
    }
    for (row, successor) in base.iter().zip(&mut found) {
        if successor.is_none() {
            *successor = left.remove(&key(&row.fields));
        }
    }
    (found, left)
}

/// The sets in which the cluster has a change that the saved file lacks.
fn sets_changed_by_cluster(all: &[Versions<'_>]) -> BTreeSet<RecordSet> {
    let changed = all
        .iter()
        .filter(|row| row.current != row.base && row.current != row.saved);
    let sides = changed.flat_map(|row| row.base.into_iter().chain(row.current));
    sort::set(sides.flat_map(HostFields::record_sets))
}

fn step(before: Option<Host>, after: Option<&HostFields>, position: usize) -> Step {
    let action = match (&before, after) {
        (None, _) => Action::Create,
        (_, None) => Action::Delete,
        _ => Action::Update,
    };
    // A host that is enabled again gets a new time from the leader, as in an apply.
    let old_mode = before
        .as_ref()
        .filter(|old| old.enabled)
        .and_then(|old| old.mode());
    Step {
        action,
        before,
        after: after.map(|new| with_time_of_stay(new, old_mode)),
        position,
        is_recreated: false,
    }
}

/// `row` with the time of `mode`, if both have [`Mode::Stay`].
pub(crate) fn with_time_of_stay(row: &HostFields, mode: Option<Mode>) -> HostFields {
    let mut row = row.clone();
    if let Some(failover) = row.failover()
        && let (Mode::Stay { .. }, Some(mode @ Mode::Stay { .. })) = (failover.mode, mode)
    {
        let failover = Failover {
            mode,
            ..failover.clone()
        };
        row.policy = Policy::new(row.site().cloned(), Some(failover));
    }
    row
}

/// A row of the base, for a step that is only shown.
fn without_identity(fields: &HostFields) -> Host {
    Host {
        id: HostId::from_u128(0),
        fields: fields.clone(),
        version: Revision::default(),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    }
}

/// Divides the steps into those that the leader's rules accept together, and the others.
fn sort_out(mut open: Vec<Step>, mut hosts: Projection) -> (Vec<Step>, Vec<MergeConflict>) {
    let mut accepted = Vec::new();
    loop {
        let accepted_before = accepted.len();
        let mut rejected = Vec::new();
        let mut parts = vec![open.as_slice()];
        while let Some(part) = parts.pop() {
            match (after_steps(&hosts, part), part) {
                (Ok(after), _) => {
                    hosts = after;
                    accepted.extend_from_slice(part);
                }
                (Err(_), [_, _, ..]) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    parts.extend([second, first]);
                }
                (Err(rejection), _) => rejected.extend(part.first().map(|step| MergeConflict {
                    change: step.clone(),
                    cause: MergeCause::Rejected(rejection),
                })),
            }
        }
        if accepted.len() == accepted_before {
            return (accepted, rejected);
        }
        // A later step may have made room for an earlier one.
        open = rejected
            .into_iter()
            .map(|conflict| conflict.change)
            .collect();
    }
}

fn after_steps(hosts: &Projection, steps: &[Step]) -> Result<Projection, Rejection> {
    let command = plan_of(steps.to_vec()).command(hosts.revision());
    let decision = decide(hosts, &command, stamp(hosts))?;
    Ok(preview(hosts, &decision)?.hosts)
}

fn plan_of(steps: Vec<Step>) -> Plan {
    Plan {
        steps,
        owned: 0,
        reverse_names: ReverseNames::default(),
    }
}
