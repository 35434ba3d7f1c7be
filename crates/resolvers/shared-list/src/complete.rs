//! The further rules for a list that is the only source of its resolver (ADR 81).
//!
//! Such a list also has wildcards, CNAMEs, and the names that no list may change. A name without a row has no answer, so a
//! row returns if the cluster keeps its name.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use dns::ShortNames;
use hosts::{
    HostEdit, HostFields, Hostname, Lookup, Projection, RecordName, RecordType, Role, WarningCode,
    consequences,
};

use crate::flattened::{self, cname_at};
use crate::plan::{holder, management, parse, plan_among, tried};
use crate::short_names::{Completion, completed};
use crate::{Edit, Entries, Entry, Plan, Reading, Refusal, Verb, is_in_cluster};

/// The entries for all `published` hosts, wildcards, CNAMEs and completed names. A CNAME becomes the addresses of its
/// target, unless it is among the `typed` entries, or the cluster lacks that target.
pub fn listed<'a>(
    published: &'a Projection,
    typed: &Entries,
    short_names: &'a ShortNames,
) -> impl Iterator<Item = Entry> {
    let stored = published.zone_rows("").flat_map(move |(hostname, row)| {
        let hostname = hostname.clone();
        let wildcard = row.data.is_wildcard();
        let name = RecordName { hostname, wildcard }.to_string();
        let entry = |value: String| Entry {
            name: name.clone(),
            value,
        };

        let found = addresses(published, row, short_names);
        if let Some(target) = cname_target(row) {
            let cname = entry(target.to_string());
            if (found.is_empty() || typed.contains(&cname))
                && !is_above_names(published, row, short_names)
            {
                return vec![cname];
            }
        }
        found.iter().map(ToString::to_string).map(entry).collect()
    });
    stored.chain(completed(published, short_names))
}

/// The `listed` entries of `hosts`, while edits wait. The addresses that CNAMEs and completed names derive from other rows
/// are those in `planned`, the result of [`listed`] after these edits.
pub fn with_derived_rows(hosts: &Projection, listed: &Entries, planned: Entries) -> Entries {
    let (derived, mut entries): (Entries, Entries) = listed
        .iter()
        .cloned()
        .partition(|entry| !is_in_cluster(hosts, entry));
    let names = BTreeSet::from_iter(derived.iter().map(|entry| &entry.name));
    let is_derived = |entry: &Entry| names.contains(&entry.name) && !entry.is_cname();
    entries.extend(planned.into_iter().filter(is_derived));
    entries
}

/// Plans the change for a `queue`, as [`plan`](crate::plan()) does. `shown` is the result of [`listed`].
pub fn plan(
    hosts: &Projection,
    queue: &[Edit],
    reading: &Reading,
    shown: &Entries,
    short_names: &ShortNames,
) -> Plan {
    let shown = &flattened::as_edited(hosts, queue, reading, shown, short_names);
    let mut refusals = Vec::new();
    let mut others = Vec::new();
    for edit in queue {
        match obstacle(hosts, edit, &reading.exceptions, short_names) {
            Some(why) => refusals.push(Refusal {
                edits: vec![edit.clone()],
                why,
                command: String::new(),
            }),
            None => others.push(edit.clone()),
        }
    }

    // Completed names do not count in a mass deletion.
    let is_stored = |entry: &&Entry| {
        holder(hosts, entry).is_some() || short_names.completed(hosts, &entry.name).is_empty()
    };
    let plan_stored = |edits: &[Edit]| {
        plan_among(
            hosts,
            edits,
            &BTreeMap::new(),
            shown.iter().filter(is_stored).cloned(),
        )
    };
    let plan_for = |edits: &[Edit]| flattened::plan(hosts, edits, shown, short_names, plan_stored);
    let mut plan = plan_for(&others);
    // This first plan shows what becomes of the short names. If it is invalid, its commit reports that.
    if short_names.domains().next().is_some()
        && let Ok(after) = tried(hosts, plan.edits.clone(), Role::Admin)
    {
        let completion = Completion {
            short_names,
            before: hosts,
            after: &after,
        };
        let mut divided = completion.divide(others);
        divided.others.extend(completion.renamed(&reading.repeated));
        plan = plan_for(&divided.others);
        plan.declined.append(&mut divided.declined);
        refusals.append(&mut divided.refusals);
    }

    refusals.append(&mut plan.refusals);
    divide_refusals(&mut plan, refusals, shown);
    if queue.iter().any(|edit| edit.entry.is_cname()) {
        plan.warning = cname_warning(hosts, &plan.edits, short_names);
    }
    plan
}

/// The first CNAME that `edits` add without an address, with the warning of `record add`.
fn cname_warning(
    hosts: &Projection,
    edits: &[HostEdit],
    short_names: &ShortNames,
) -> Option<(Entry, String)> {
    let after = tried(hosts, edits.to_vec(), Role::Admin).ok()?;
    let is_completed = |name: &str| !short_names.completed(&after, name).is_empty();
    let found = consequences(&hosts, &after, &after.changed_since(hosts), &is_completed);
    let reasons = [WarningCode::UnknownTarget, WarningCode::CnameLoop];
    let mut warnings = found.shown.into_iter();
    let warning = warnings.find(|warning| reasons.contains(&warning.reason))?;
    let cname = cname_at(&after, &warning.row.name().to_string())?;
    Some((cname, warning.message))
}

/// Decides which refused edits stay in the list, and which the node reverts.
fn divide_refusals(plan: &mut Plan, refusals: Vec<Refusal>, shown: &Entries) {
    let mut with_additions = Vec::new();
    for mut refusal in refusals {
        // The list has these rows anyway.
        refusal
            .edits
            .retain(|edit| edit.verb == Verb::Delete || !shown.contains(&edit.entry));
        if refusal.edits.iter().any(|edit| edit.verb != Verb::Delete) {
            with_additions.push(refusal);
            continue;
        }
        // A row that only this list had does not return.
        refusal.edits.retain(|edit| shown.contains(&edit.entry));
        if !refusal.edits.is_empty() {
            plan.returned.push(refusal);
        }
    }

    // Beside a row that returns, its replacement would be a second answer.
    for refusal in with_additions {
        let is_replaced = |old: &Edit| {
            let replaces = |new: &Edit| new.verb == Verb::Add && new.entry.name == old.entry.name;
            refusal.edits.iter().all(replaces)
        };
        let mut returned = plan.returned.iter_mut();
        match returned.rfind(|deletion| deletion.edits.iter().any(is_replaced)) {
            Some(deletion) => deletion.edits.extend(refusal.edits),
            None => plan.refusals.push(refusal),
        }
    }
}

/// The hosts and records in a list that a cluster with these rows has or could take, whatever its history.
pub fn shareable(reading: &Reading, cluster: &[HostFields]) -> Vec<HostFields> {
    let mut hosts = Projection::new();
    for row in cluster.iter().filter(|row| row.enabled) {
        let plain = HostFields {
            aliases: row.aliases.clone(),
            ..HostFields::new(row.data.clone(), row.hostname.clone())
        };
        // A row that contradicts an earlier one adds no name.
        hosts = tried(&hosts, vec![HostEdit::Add(plain)], Role::Admin).unwrap_or(hosts);
    }
    let entries = &reading.list.entries;
    let queue = Vec::from_iter(entries.iter().map(|entry| Edit::new(Verb::Add, entry)));
    let plan = plan(
        &hosts,
        &queue,
        reading,
        &Entries::new(),
        &ShortNames::default(),
    );
    let refused = plan.refused();
    // As for the offers of a copy, a CNAME needs its target.
    let after = tried(&hosts, plan.edits, Role::Admin).unwrap_or(hosts);
    entries
        .difference(&refused)
        .filter(|entry| !lacks_target(&after, entry))
        .filter_map(|entry| parse(entry).ok())
        .collect()
}

/// Whether an entry leads to no address of the cluster.
pub fn lacks_target(hosts: &Projection, entry: &Entry) -> bool {
    parse(entry).is_ok_and(|row| addresses(hosts, &row, &ShortNames::default()).is_empty())
}

/// Why an edit is refused, whatever the other edits of its name are.
fn obstacle(
    hosts: &Projection,
    edit: &Edit,
    exceptions: &BTreeSet<String>,
    short_names: &ShortNames,
) -> Option<String> {
    let name: RecordName = edit.entry.name.parse().ok()?;
    let mut rows = hosts.stored_at(&name);
    rows.retain(|row| row.enabled && row.data.kind().gives_address());
    if edit.verb == Verb::Delete {
        let is_cname = rows.iter().any(|row| cname_target(row).is_some());
        if !is_cname && holder(hosts, &edit.entry).is_none() {
            return None;
        }
        return management(rows).map(|why| format!("{name} {why}"));
    }

    // Such a wildcard would have no row in any list.
    let row = parse(&edit.entry).ok()?;
    if addresses(hosts, &row, short_names).is_empty() && is_above_names(hosts, &row, short_names) {
        return Some(format!(
            "its target {} is not in the cluster, and as a CNAME it would hide the names below it",
            edit.entry.value
        ));
    }
    if !name.wildcard || !rows.is_empty() {
        return None;
    }
    let exception = exceptions_below(exceptions, name.hostname.as_str()).next()?;
    Some(format!(
        "the cluster cannot hold its exception for {exception}"
    ))
}

/// The `exceptions` for names that any other resolver would answer from a wildcard of `domain`.
pub fn exceptions_below<'a>(
    exceptions: &'a BTreeSet<String>,
    domain: &str,
) -> impl Iterator<Item = &'a String> {
    // Other resolvers pass on a name such as `_acme-challenge` without an exception.
    let ending = format!(".{domain}");
    let is_below = move |name: &&String| name.ends_with(&ending) && !name.starts_with('_');
    exceptions.iter().filter(is_below)
}

/// The addresses to which a row leads inside the cluster.
pub(crate) fn addresses(
    hosts: &Projection,
    row: &HostFields,
    short_names: &ShortNames,
) -> Vec<IpAddr> {
    let mut rows = vec![row];
    for _ in 0..CNAMES_MAX {
        let Some(target) = rows.iter().find_map(|row| cname_target(row)) else {
            break;
        };
        rows = match short_names.lookup(hosts, target.as_str()) {
            Lookup::Rows(found) | Lookup::Wildcard(found) => {
                found.into_iter().map(|row| &row.fields).collect()
            }
            Lookup::Empty | Lookup::Absent => Vec::new(),
        };
    }
    let ip = |row: &HostFields| {
        row.address()
            .map(|address| address.ip())
            .or_else(|| row.record()?.ip())
    };
    rows.into_iter().filter_map(ip).collect()
}

pub(crate) fn cname_target(row: &HostFields) -> Option<Hostname> {
    row.record()
        .filter(|record| record.kind() == RecordType::CNAME)?
        .target()
}

/// Whether `row` is a wildcard with other names below it. As a CNAME in a list, it would win over them.
fn is_above_names(hosts: &Projection, row: &HostFields, short_names: &ShortNames) -> bool {
    if !row.data.is_wildcard() {
        return false;
    }
    let mut below = hosts.zone_rows(row.hostname.as_str());
    let is_within = |name: &str| dns::is_within(name, row.hostname.as_str());
    below.any(|(name, other)| *name != row.hostname && other.data.kind().gives_address())
        || (short_names.domains().any(is_within)
            && completed(hosts, short_names).any(|entry| is_within(&entry.name)))
}

/// The longest chain of CNAMEs that is followed.
pub(crate) const CNAMES_MAX: usize = 8;
