//! Finds the changes after which a DNS key can no longer update one of its names.

use std::collections::{BTreeMap, BTreeSet};

use super::{Consequences, Step, WarningCode};
use crate::dynamic_update::KeyObstacle;
use crate::host::Host;
use crate::snapshot::Difference;
use crate::trust::KeyName;

/// Warns for each key that is not revoked.
pub(super) fn find(step: Step<'_>, found: &mut Consequences) {
    for pinned_key in step.after.pinned_keys() {
        if pinned_key.key.is_some()
            && let Some(key) = KeyName::of(&pinned_key.identity)
        {
            find_lost_names(step, &key, found);
        }
    }
}

/// Warns once for each name at which `key` loses a row, or at which a row of somebody else joins those of the key.
fn find_lost_names(step: Step<'_>, key: &KeyName, found: &mut Consequences) {
    let tag = key.tag();
    let is_owned = |row: &Host| KeyObstacle::of_row(row, &tag).is_none();
    let mut warned = BTreeSet::new();
    // Many rows can share a name, whose rows are read only once.
    let mut has_owned_row = BTreeMap::new();

    for Difference { before, after } in step.changed {
        let Some(new) = after else { continue };
        let Some(obstacle) = KeyObstacle::of_row(new, &tag) else {
            continue;
        };
        for set in new.record_sets() {
            if !key.covers(set.name.hostname.as_str()) {
                continue;
            }
            let is_in_set = |row: &Host| row.record_sets().any(|other| other == set);
            let is_lost = match before {
                Some(old) if is_in_set(old) => is_owned(old),
                _ => has_owned_row.get(&set).copied().unwrap_or_else(|| {
                    let rows = step.after.stored_at(&set.name);
                    let has_one = rows.iter().any(|row| is_owned(row) && is_in_set(row));
                    if rows.len() > 1 {
                        has_owned_row.insert(set.clone(), has_one);
                    }
                    has_one
                }),
            };
            if is_lost && warned.insert(set.name.clone()) {
                let message = format!(
                    "{} now {}, so the DNS key {key} can no longer change it. An update that tries is refused with all \
                     its other names: {}, or take the name out of the program that has the key",
                    set.name,
                    obstacle.fact(),
                    obstacle.remedy(key)
                );
                found.add(WarningCode::KeyLosesName, new, message);
            }
        }
    }
}
