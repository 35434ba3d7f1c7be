//! Compares a file with the rows of a cluster.
//!
//! A plan touches the rows with the tag of its owner, and the rows in a [`RecordSet`] that the file declares. Rows keep
//! their ids where possible, and with them their history and their health states.

pub(crate) mod merge;
pub(crate) mod reverse;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use hosts::failover::{Mode, Policy};
use hosts::{
    Aliases, Command, Data, Hasher, Home, Host, HostEdit, HostFields, HostId, Hostname, Mac,
    RecordName, RecordSet, Revision, Tag, hex, sort,
};

use self::reverse::{Reorder, ReverseNames};
use crate::limits::{DELETED_PERCENT_FREE, DELETED_ROWS_FREE};
use crate::parse::Declaration;

/// The steps that make the names of a file equal to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// By name; within a name, in the order of the file.
    pub steps: Vec<Step>,
    /// The number of rows that the owner has before the plan.
    pub owned: usize,
    pub reverse_names: ReverseNames,
}

/// The change of one host or record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    action: Action,
    before: Option<Host>,
    after: Option<HostFields>,
    /// Sorts the steps as the file does; `usize::MAX` for a side effect on another row.
    position: usize,
    is_recreated: bool,
}

/// What a [`Step`] does.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Action {
    Create,
    /// A row without an owner gets this one, and the fields of the file.
    Adopt,
    Update,
    Delete,
}

/// A declared name that the file cannot take.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Conflict {
    pub line: u32,
    pub name: RecordName,
    pub cause: ConflictCause,
}

/// Why a file cannot take a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConflictCause {
    /// The name has the tag of another file, or of a key for dynamic updates.
    Owner(Tag),
    /// Its host at `address` has no owner and would lose these undeclared aliases, or its undeclared MAC address.
    Undeclared {
        address: Data,
        aliases: Vec<Hostname>,
        mac: Option<Mac>,
    },
}

/// Plans the apply of `file` to a cluster with these hosts and records. O(n log n).
///
/// # Errors
/// The names of other owners, or else the hosts whose aliases or reservations would be lost; in the order of the file.
pub fn plan(file: &Declaration, rows: &[Host]) -> Result<Plan, Vec<Conflict>> {
    plan_with(file, rows, Reorder::OnArrival)
}

/// As [`plan`], and also corrects the reverse names that [differ](ReverseNames::differing) from the file.
pub fn plan_reordering(file: &Declaration, rows: &[Host]) -> Result<Plan, Vec<Conflict>> {
    plan_with(file, rows, Reorder::Everywhere)
}

fn plan_with(file: &Declaration, rows: &[Host], reorder: Reorder) -> Result<Plan, Vec<Conflict>> {
    let tag = file.owner.tag();
    let mut declared = BTreeMap::new();
    for row in &file.rows {
        for set in row.fields.record_sets() {
            declared.entry(set).or_insert(row.line);
        }
    }

    // Find the rows that the file replaces.
    let mut replaced = Vec::new();
    let mut steps = Vec::new();
    let mut conflicts = BTreeMap::new();
    let mut owned = 0;
    for row in rows {
        if has_tag(row, &tag) {
            owned += 1;
            replaced.push(row);
            continue;
        }
        let mut sets = row.record_sets();
        let Some((set, &line)) = sets.find_map(|set| declared.get_key_value(&set)) else {
            continue;
        };
        if let Some(other) = owner_tag(row) {
            let conflict = Conflict {
                line,
                name: set.name.clone(),
                cause: ConflictCause::Owner(other.clone()),
            };
            conflicts.insert((line, set), conflict);
        } else if set.name.hostname == row.hostname {
            replaced.push(row);
            steps.extend(undeclared_machine_names(row, &declared));
        } else {
            steps.push(without_declared_aliases(row, &declared));
        }
    }
    if !conflicts.is_empty() {
        return Err(conflicts.into_values().collect());
    }

    let drained = sort::set(
        rows.iter()
            .filter(|row| row.is_drained())
            .map(|row| &row.data),
    );
    let pairs = pair(file, replaced);
    let reverse_names = reverse::arrange(&pairs, rows, reorder);
    for (position, (before, wanted)) in pairs.into_iter().enumerate() {
        let is_recreated = before.is_some_and(|old| reverse_names.recreated.contains(&old.id));
        let after = wanted.map(|wanted| with_failover_state(wanted, before, &drained));
        let action = match (before, &after) {
            (Some(old), Some(new)) if old.fields == *new && !is_recreated => continue,
            (Some(old), Some(_)) if has_tag(old, &tag) => Action::Update,
            (Some(_), Some(_)) => Action::Adopt,
            (Some(_), None) => Action::Delete,
            (None, _) => Action::Create,
        };
        let before = before.cloned();
        steps.push(Step {
            action,
            before,
            after,
            position,
            is_recreated,
        });
    }

    let macs = sort::set(file.rows.iter().filter_map(|row| row.fields.mac));
    let mut losses: Vec<_> = steps
        .iter()
        .filter_map(|step| undeclared_loss(step, &declared, &macs))
        .collect();
    if !losses.is_empty() {
        sort::by_key(&mut losses, |conflict| conflict.line);
        return Err(losses);
    }
    steps.sort_by(|one, other| one.row().hostname.cmp(&other.row().hostname));
    Ok(Plan {
        steps,
        owned,
        reverse_names,
    })
}

impl Plan {
    /// The number of steps with this action.
    pub fn count(&self, action: Action) -> usize {
        self.steps
            .iter()
            .filter(|step| step.action == action)
            .count()
    }

    /// Whether it deletes so much that the file may be truncated.
    pub fn needs_force(&self) -> bool {
        let deleted = self.count(Action::Delete);
        deleted > DELETED_ROWS_FREE && deleted * 100 > self.owned * DELETED_PERCENT_FREE
    }

    /// The drained hosts that become ordinary hosts, which cannot be drained.
    pub fn ended_drains(&self) -> impl Iterator<Item = &Host> {
        let published = self.steps.iter().filter(|step| {
            step.after()
                .is_some_and(|new| new.enabled && !new.is_drained())
        });
        published
            .filter_map(Step::before)
            .filter(|old| old.is_drained())
    }

    /// The hosts without an owner that stay at the old address of a moved host, each with the name of that host.
    pub fn left_behind<'a>(&'a self, rows: &'a [Host]) -> Vec<(&'a Host, &'a Hostname)> {
        let mut changed = BTreeSet::new();
        let mut moved = BTreeMap::new();
        for step in &self.steps {
            let Some(old) = step.before() else { continue };
            changed.insert(old.id);
            if !old.is_record() && step.after().is_some_and(|new| new.data != old.data) {
                moved.insert(&old.data, &old.hostname);
            }
        }
        rows.iter()
            .filter(|row| row.enabled && owner_tag(row).is_none() && !changed.contains(&row.id))
            .filter_map(|row| Some((row, *moved.get(&row.data)?)))
            .collect()
    }

    /// 32 hexadecimal digits that identify the steps and the chosen reverse names. Ids, revisions, drains and other names do not count.
    pub fn checksum(&self) -> String {
        let mut hasher = Hasher::new();
        for step in &self.steps {
            for side in [step.before().map(|row| &row.fields), step.after()] {
                hasher.add(&[u8::from(side.is_some())]);
                if let Some(fields) = side {
                    let canonical = Command::AddHost(fields.without_failover_state());
                    hasher.add(canonical.fingerprint().as_bytes());
                }
            }
        }
        for (address, name) in &self.reverse_names.chosen {
            hasher.add(format!("{address} {name}\n").as_bytes());
        }
        hex(hasher.finish().split_at(16).0)
    }

    /// The steps as the edits of one change.
    pub fn edits(&self) -> Vec<HostEdit> {
        let edit = |(id, fields): (Option<HostId>, Option<&HostFields>)| match (id, fields.cloned())
        {
            (Some(id), Some(fields)) => Some(HostEdit::Replace { id, fields }),
            (Some(id), None) => Some(HostEdit::Delete { id, expected: None }),
            (None, fields) => fields.map(HostEdit::Add),
        };
        self.writes().into_iter().filter_map(edit).collect()
    }

    /// The command that the leader gets for a plan that was made at `since`. It changes no wildcard with its host.
    pub fn command(&self, since: Revision) -> Command {
        let import = Arc::new(Command::Edits(self.edits()));
        Command::IfUnchanged { since, import }
    }

    /// The present id and the new fields of each edit, in the order of the file. New hosts get their ids in that order.
    pub fn writes(&self) -> Vec<(Option<HostId>, Option<&HostFields>)> {
        let mut steps = Vec::from_iter(&self.steps);
        sort::by_key(&mut steps, |step| step.position);
        let mut writes = Vec::new();
        for step in steps {
            let id = step.before().map(|row| row.id);
            if step.is_recreated {
                writes.extend([(id, None), (None, step.after())]);
            } else {
                writes.push((id, step.after()));
            }
        }
        writes
    }
}

impl Step {
    /// What it does.
    pub const fn action(&self) -> Action {
        self.action
    }

    /// Whether the host gets a new id, which puts it behind the reverse name of its address.
    pub const fn is_recreated(&self) -> bool {
        self.is_recreated
    }

    /// The present row, unless the step creates one.
    pub const fn before(&self) -> Option<&Host> {
        self.before.as_ref()
    }

    /// The new fields, unless the step deletes the row.
    pub const fn after(&self) -> Option<&HostFields> {
        self.after.as_ref()
    }

    /// The new fields, or those of the deleted row.
    pub fn row(&self) -> &HostFields {
        let row = self.after().or(self.before.as_deref());
        row.expect("each action has a row before or after it")
    }
}

impl Action {
    /// Its name in reports, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Adopt => "adopt",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

pub(crate) fn has_tag(row: &HostFields, tag: &Tag) -> bool {
    row.tags.as_slice().contains(tag)
}

/// The tag of the file or of the DNS key that has written `row`.
pub(crate) fn owner_tag(row: &HostFields) -> Option<&Tag> {
    row.tags.iter().find(|tag| {
        matches!(
            tag.home(),
            Some(Home::File(_) | Home::Resolver(_) | Home::DnsKey(_))
        )
    })
}

/// An alias of another host gives a declared name a further address. That host keeps all else.
fn without_declared_aliases(row: &Host, declared: &BTreeMap<RecordSet, u32>) -> Step {
    let kept = row
        .record_sets()
        .skip(1)
        .filter(|set| !declared.contains_key(set));
    let aliases = Aliases::new(kept.map(|set| set.name.hostname).collect());
    Step {
        action: Action::Update,
        before: Some(row.clone()),
        after: Some(HostFields {
            aliases: aliases.expect("the list has not grown"),
            ..row.fields.clone()
        }),
        position: usize::MAX,
        is_recreated: false,
    }
}

/// A new host for the names of a machine that the file leaves out when it adopts the machine's host (ADR 75).
fn undeclared_machine_names(row: &Host, declared: &BTreeMap<RecordSet, u32>) -> Option<Step> {
    if !row.is_automatic() {
        return None;
    }
    let rest = row.without_names(&|name: &Hostname| {
        row.record_sets()
            .any(|set| set.name.hostname == *name && declared.contains_key(&set))
    })?;
    Some(Step {
        action: Action::Create,
        before: None,
        after: Some(rest),
        position: usize::MAX,
        is_recreated: false,
    })
}

/// The conflict of a step that takes undeclared aliases or the reservation from a host without an owner.
fn undeclared_loss(
    step: &Step,
    declared: &BTreeMap<RecordSet, u32>,
    macs: &BTreeSet<Mac>,
) -> Option<Conflict> {
    let old = step.before()?;
    if owner_tag(old).is_some() || old.is_automatic() {
        return None;
    }
    let mut sets = old.record_sets();
    let line = *declared.get(&sets.next()?)?;
    let aliases: Vec<_> = sets
        .filter(|set| !declared.contains_key(set))
        .map(|set| set.name.hostname)
        .collect();
    let stays_reserved = step.after().is_some_and(|new| new.mac.is_some());
    let mac = old.mac.filter(|mac| !stays_reserved && !macs.contains(mac));
    if aliases.is_empty() && mac.is_none() {
        return None;
    }
    let address = old.data.clone();
    Some(Conflict {
        line,
        name: old.name(),
        cause: ConflictCause::Undeclared {
            address,
            aliases,
            mac,
        },
    })
}

/// A present row, and the declared row that replaces it.
type Pair<'a> = (Option<&'a Host>, Option<&'a HostFields>);

/// Gives each declared row the present row with the same name and data, or else one with the same name and type.
/// A row without an owner is not taken from another site: its loss there must show as a deletion.
fn pair<'a>(file: &'a Declaration, present: Vec<&'a Host>) -> Vec<Pair<'a>> {
    let mut present = sort::map(
        present
            .into_iter()
            .map(|row| ((&row.hostname, &row.data), row)),
    );
    let mut pairs = Vec::new();
    for row in &file.rows {
        let old = present.remove(&(&row.fields.hostname, &row.fields.data));
        if let Some(old) = old
            && owner_tag(old).is_none()
            && let (Some(old_site), Some(new_site)) = (old.site(), row.fields.site())
            && old_site != new_site
        {
            pairs.extend([(Some(old), None), (None, Some(&row.fields))]);
        } else {
            pairs.push((old, Some(&row.fields)));
        }
    }

    let mut movable = BTreeMap::<_, VecDeque<_>>::new();
    let mut adoptable = BTreeMap::<_, VecDeque<_>>::new();
    for old in present.into_values() {
        // In a failover name, another address is another server, which inherits no state.
        if old.failover().is_some() {
            pairs.push((Some(old), None));
        } else if owner_tag(old).is_none() {
            adoptable
                .entry((old.name(), old.data.kind(), old.site()))
                .or_default()
                .push_back(old);
        } else {
            movable
                .entry((old.name(), old.data.kind()))
                .or_default()
                .push_back(old);
        }
    }
    for (old, new) in &mut pairs {
        if let (None, Some(new)) = (*old, *new) {
            let others = movable.get_mut(&(new.name(), new.data.kind()));
            *old = others.and_then(VecDeque::pop_front).or_else(|| {
                adoptable
                    .get_mut(&(new.name(), new.data.kind(), new.site()))?
                    .pop_front()
            });
        }
    }
    let unpaired = movable.into_values().chain(adoptable.into_values());
    pairs.extend(unpaired.flatten().map(|old| (Some(old), None)));
    pairs
}

/// Adds what no file declares. As with `failover set`, a new host at a drained address is drained.
fn with_failover_state(
    wanted: &HostFields,
    old: Option<&Host>,
    drained: &BTreeSet<&Data>,
) -> HostFields {
    let Some(mut failover) = wanted.failover().cloned() else {
        return wanted.clone();
    };
    failover.drained = match old.and_then(|old| old.failover()) {
        Some(old) => old.drained,
        None => drained.contains(&wanted.data),
    };
    // A host that is enabled again gets a new time from the leader, so that the name does not return to it.
    if let Some(old) = old.filter(|old| old.enabled || !wanted.enabled)
        && let (Mode::Stay { .. }, Some(stay @ Mode::Stay { .. })) = (failover.mode, old.mode())
    {
        failover.mode = stay;
    }
    HostFields {
        policy: Policy::new(wanted.site().cloned(), Some(failover)),
        ..wanted.clone()
    }
}
