//! Tells what the edits of a plan take from the names, and so what the plan must wait for. Names count, and not rows: a
//! CNAME that gets another target leaves one row for another.

use std::collections::BTreeSet;

use hosts::{Data, HostEdit, HostFields, Projection};

use crate::claims::data_by_set;

/// The gravest effect of some edits.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Effect {
    /// All names keep their data.
    #[default]
    Adds,
    /// Some names get other data of the same type. These are the new data, each as a row with one name.
    Changes(Vec<HostFields>),
    /// A name loses data, a MAC or its owner. A file that is cut for a moment has the same effect.
    Loses,
}

impl Effect {
    pub(crate) fn of(edits: &[HostEdit], hosts: &Projection) -> Self {
        let mut old_rows = Vec::new();
        let mut new_rows = Vec::new();
        for edit in edits {
            match edit {
                HostEdit::Add(fields) | HostEdit::AddExpiring { host: fields, .. } => {
                    new_rows.push(fields)
                }
                HostEdit::Update { .. } => return Self::Loses,
                HostEdit::Delete { id, .. } => old_rows.extend(hosts.host(*id)),
                HostEdit::Replace { id, fields } => {
                    old_rows.extend(hosts.host(*id));
                    new_rows.push(fields);
                }
            }
        }
        let new_macs = BTreeSet::from_iter(new_rows.iter().filter_map(|row| row.mac));
        let mut old_macs = old_rows.iter().filter_map(|row| row.mac);
        if old_macs.any(|mac| !new_macs.contains(&mac)) {
            return Self::Loses;
        }

        let mut new_sets = data_by_set(new_rows);
        let mut changed = Vec::new();
        for (set, old) in data_by_set(old_rows.iter().map(|row| &row.fields)) {
            let new = new_sets.remove(&set).unwrap_or_default();
            let mut gained = Vec::from_iter(new.difference(&old).copied());
            for lost in old.difference(&new) {
                let Some(index) = gained.iter().position(|data| data.kind() == lost.kind()) else {
                    return Self::Loses;
                };
                let data = Data::clone(gained.swap_remove(index));
                changed.push(HostFields::new(data, set.name.hostname.clone()));
            }
        }
        if changed.is_empty() {
            return Self::Adds;
        }
        Self::Changes(changed)
    }
}
