//! Finds the changes that the next `router-hosts apply` reverts.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Consequences, Step, WarningCode};
use crate::home::Home;
use crate::host::Host;
use crate::record::RecordName;
use crate::snapshot::Difference;

/// Warns once for each name of a file whose rows are changed, deleted, or joined by another row.
pub(super) fn find(step: Step<'_>, found: &mut Consequences) {
    let mut warned = BTreeSet::new();
    let mut warn = |row: &Arc<Host>, name: RecordName, owner: &str| {
        if warned.insert(name.clone()) {
            let message = format_args!(
                "{name} is declared in the file of the owner `{owner}`: the next `router-hosts apply` reverts this \
                 change, unless the file has it, too"
            );
            found.add(WarningCode::OwnedName, row, message);
        }
    };

    // Many rows can share a name, whose rows are read only once.
    let mut searched = BTreeSet::new();
    for Difference { before, after } in step.changed {
        if let Some(old) = before
            && let Some(owner) = file_owner(old)
        {
            let new = after.as_ref().map(|new| new.without_failover_state());
            if new != Some(old.without_failover_state()) {
                warn(after.as_ref().unwrap_or(old), old.name(), owner);
            }
            continue;
        }
        let Some(new) = after.as_ref().filter(|new| new.applied_by().is_none()) else {
            continue;
        };
        for set in new.record_sets() {
            if searched.contains(&set) {
                continue;
            }
            let rows = step.after.stored_at(&set.name);
            let mut owned = rows.iter().filter_map(|row| Some((row, file_owner(row)?)));
            if let Some((_, owner)) = owned.find(|(row, _)| row.record_sets().any(|its| its == set))
            {
                warn(new, set.name.clone(), owner);
            }
            if rows.len() > 1 {
                searched.insert(set);
            }
        }
    }
}

fn file_owner(row: &Host) -> Option<&str> {
    match row.home() {
        Home::File(owner) => Some(owner),
        _ => None,
    }
}
