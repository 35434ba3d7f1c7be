//! Edits of a CNAME that a [complete](crate::complete) list shows as the addresses of its target.
//!
//! Deleting one of these rows deletes the CNAME. Its other rows become hosts, so the name has what the list shows.

use std::collections::{BTreeMap, BTreeSet};

use dns::ShortNames;
use hosts::{Projection, Role};

use crate::complete::{addresses, cname_target};
use crate::merge::entries_of;
use crate::plan::{parse, plan_among, tried};
use crate::{Edit, Entries, Entry, Plan, Reading, Verb};

/// Plans a `queue` with `plan_for`, which knows only stored rows. A deletion of a row that is not `shown` means nothing.
pub(crate) fn plan(
    hosts: &Projection,
    queue: &[Edit],
    shown: &Entries,
    short_names: &ShortNames,
    plan_for: impl Fn(&[Edit]) -> Plan,
) -> Plan {
    let first = plan_for(queue);
    let (deletions, additions): (Vec<_>, Vec<_>) =
        queue.iter().partition(|edit| edit.verb == Verb::Delete);
    let deleted = &entries_of(deletions) - &first.restored;
    let cnames = Entries::from_iter(
        deleted
            .intersection(shown)
            .filter(|entry| !entry.is_cname())
            .filter_map(|entry| cname_at(hosts, &entry.name)),
    );
    if cnames.is_empty() {
        return first;
    }
    // Its commit reports an invalid plan.
    let Ok(after) = tried(hosts, first.edits.clone(), Role::Admin) else {
        return first;
    };

    let kept = shown - &deleted;
    let wanted = &kept | &entries_of(additions);
    let mut edits = queue.to_vec();
    for cname in &cnames {
        let is_own = |entry: &&Entry| entry.name == cname.name;
        let values = wanted
            .iter()
            .filter(is_own)
            .map(|entry| entry.value.clone());
        let values = BTreeSet::from_iter(values);
        if !values.is_empty() && values == values_of(&after, cname, short_names) {
            // The rows have changed with those of the target, as in a restore.
            edits.retain(|edit| edit.entry.name != cname.name);
            continue;
        }
        edits.push(Edit::new(Verb::Delete, cname));
        let other_rows = kept.iter().filter(is_own);
        edits.extend(other_rows.map(|entry| Edit::new(Verb::Add, entry)));
    }

    // A refusal keeps the user's own edits in the queue.
    let mut plan = plan_for(&edits);
    for refusal in &mut plan.refusals {
        if let Some(cname) = entries_of(&refusal.edits).intersection(&cnames).next() {
            let own = queue.iter().filter(|edit| edit.entry.name == cname.name);
            refusal.edits = own.cloned().collect();
        }
    }
    plan
}

/// The `shown` entries, with the rows of each CNAME as the user has found them: they may have followed a waiting edit of
/// its target.
pub(crate) fn as_edited(
    hosts: &Projection,
    queue: &[Edit],
    reading: &Reading,
    shown: &Entries,
    short_names: &ShortNames,
) -> Entries {
    let mut shown = shown.clone();
    let (deletions, additions): (Vec<_>, Vec<_>) =
        queue.iter().partition(|edit| edit.verb == Verb::Delete);
    let deleted = entries_of(deletions);
    let addresses = deleted.iter().filter(|entry| !entry.is_cname());
    let cnames = Entries::from_iter(addresses.filter_map(|entry| cname_at(hosts, &entry.name)));
    if cnames.is_empty() {
        return shown;
    }
    let first = plan_among(hosts, queue, &BTreeMap::new(), shown.iter().cloned());
    let Some(after) = first.applied_to(hosts) else {
        return shown;
    };

    let unedited = &(&reading.list.entries - &entries_of(additions)) | &deleted;
    for cname in &cnames {
        let found = Vec::from_iter(unedited.iter().filter(|entry| entry.name == cname.name));
        let values = BTreeSet::from_iter(found.iter().map(|entry| entry.value.clone()));
        if values == values_of(&after, cname, short_names) {
            shown.retain(|entry| entry.name != cname.name);
            shown.extend(found.into_iter().cloned());
        }
    }
    shown
}

/// The enabled CNAME of this name or wildcard.
pub(crate) fn cname_at(hosts: &Projection, name: &str) -> Option<Entry> {
    let rows = hosts.stored_at(&name.parse().ok()?);
    let mut enabled = rows.into_iter().filter(|row| row.enabled);
    Some(Entry {
        name: name.to_owned(),
        value: enabled.find_map(|row| cname_target(row))?.to_string(),
    })
}

fn values_of(hosts: &Projection, cname: &Entry, short_names: &ShortNames) -> BTreeSet<String> {
    let row = parse(cname);
    let found = row
        .iter()
        .flat_map(|row| addresses(hosts, row, short_names));
    found.map(|ip| ip.to_string()).collect()
}
