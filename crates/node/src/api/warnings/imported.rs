//! The warnings about all rows of an imported file, also those that the cluster had before.
//!
//! Clients advise to delete the entries of the file unless they get such a warning, so a second import must repeat it.

use hosts::{
    Command, Consequences, Difference, Host, Projection, RecordType, WarningCode, consequences,
    sort,
};
use std::sync::Arc;

/// The enabled hosts and records of `state` that `import` lists.
pub(super) fn rows<'a>(
    import: &'a Command,
    state: &'a Projection,
) -> impl Iterator<Item = &'a Arc<Host>> + Clone {
    let (hosts, records) = match import {
        Command::ImportHosts { rows, records, .. } => (&rows[..], records.as_ref()),
        _ => (&[][..], None),
    };
    let records = records.into_iter().flat_map(|records| &records.rows);
    let listed = hosts.iter().map(|row| &row.host).chain(records);
    listed
        .filter_map(|row| state.host(state.owner_of(&row.data, &row.hostname)?))
        .filter(|row| row.enabled)
}

/// Adds the CNAMEs of `import` that have no target in `state`, unless `found` has that warning already.
pub(super) fn add_unknown_targets(
    found: &mut Consequences,
    import: &Command,
    state: &Projection,
    changed: &[Difference],
    is_leased: &dyn Fn(&str) -> bool,
) {
    if state.records_len() == 0 {
        return;
    }
    // `found` has counted these, but may not list them.
    let added = changed.iter().filter(|change| change.before.is_none());
    let added = sort::set(added.filter_map(|change| Some(change.after.as_ref()?.id)));
    let cnames = rows(import, state)
        .filter(|row| row.data.kind() == RecordType::CNAME && !added.contains(&row.id));
    let as_new = Vec::from_iter(cnames.map(|row| Difference {
        before: None,
        after: Some(Arc::clone(row)),
    }));
    let known = sort::set(found.shown.iter().map(|warning| warning.message.clone()));
    for warning in consequences(&state, state, &as_new, is_leased).shown {
        if warning.reason == WarningCode::UnknownTarget && !known.contains(&warning.message) {
            found.add(warning.reason, &warning.row, warning.message);
        }
    }
}
