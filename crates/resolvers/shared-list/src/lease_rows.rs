//! Keeps the row of a name that also has a static lease, so that each page of Pi-hole adds and deletes only its own row.
//!
//! The cluster has one host for both, which lives in the lease. Its tag `pihole-row:NAME` stands for the row: a list shows the
//! name while the host has that tag, and the host outlasts its lease.

use std::collections::{BTreeMap, BTreeSet};

use hosts::error_chain::chain;
use hosts::{
    Host, HostEdit, HostFields, HostId, HostPatch, Hostname, Origin, Projection, Role, Tag, Tags,
};

use crate::plan::{holder, management, tried};
use crate::{Edit, Refusal, Verb, host_edits};

/// Completes the `edits` of a follower, so that they take no row out of the lists. A static lease takes over a row only if
/// its resolver `has_list`.
pub fn keeping_rows(hosts: &Projection, edits: Vec<HostEdit>, has_list: bool) -> Vec<HostEdit> {
    let written = edits.iter().filter_map(|edit| match edit {
        HostEdit::Add(fields) | HostEdit::Replace { fields, .. } => Some(fields),
        _ => None,
    });
    let hosts_written = written.filter(|fields| !fields.is_record());
    let staying = BTreeSet::from_iter(hosts_written.flat_map(HostFields::names).cloned());
    let left_row = |id: HostId| row_without_lease(hosts.host(id)?, &staying);

    let mut completed = Vec::new();
    let mut left_rows = Vec::new();
    for edit in edits {
        completed.push(match edit {
            HostEdit::Add(fields) => HostEdit::Add(with_row_tags(hosts, fields, has_list)),
            HostEdit::Replace { id, fields } => {
                left_rows.extend(left_row(id).map(HostEdit::Add));
                let fields = with_row_tags(hosts, fields, has_list);
                HostEdit::Replace { id, fields }
            }
            HostEdit::Delete { id, .. } if let Some(fields) = left_row(id) => {
                HostEdit::Replace { id, fields }
            }
            other => other,
        });
    }
    completed.extend(left_rows);
    completed
}

/// The ordinary host for the listed names of a followed `host`, apart from those that keep their entry.
fn row_without_lease(host: &Host, staying: &BTreeSet<Hostname>) -> Option<HostFields> {
    host.followed_from()?;
    let row = host.without_names(&|name| !has_row(host, name) || staying.contains(name))?;
    Some(HostFields {
        mac: None,
        tags: without_row_tags(&host.tags_without_owner()),
        ..row
    })
}

/// The followed `fields` with a tag for each of their names that has a row now.
fn with_row_tags(hosts: &Projection, fields: HostFields, has_list: bool) -> HostFields {
    if fields.followed_from().is_none() {
        return fields;
    }
    let takes_rows = has_list && fields.mac.is_some();
    let is_listed = |name: &&Hostname| {
        let mut named = hosts.named(name).into_iter();
        named.any(|old| has_row(old, name) || (takes_rows && is_plain_row(hosts, old)))
    };
    let mut tags = without_row_tags(&fields.tags).as_slice().to_vec();
    tags.extend(fields.names().filter(is_listed).map(Tag::of_row));

    // A host with the maximum of tags loses its row, and keeps its name.
    match Tags::new(tags) {
        Ok(tags) => HostFields { tags, ..fields },
        Err(_) => fields,
    }
}

/// Whether the lists show `host`, and for no other reason than that it has a name and an address.
fn is_plain_row(hosts: &Projection, host: &Host) -> bool {
    let is_ordinary = management(hosts.named(&host.hostname)).is_none();
    is_ordinary && host.enabled && host.mac.is_none() && !is_between_resolvers(hosts, host)
}

/// Whether a follower has just taken `host` from its resolver, which is the first step of a move to another one.
fn is_between_resolvers(hosts: &Projection, host: &Host) -> bool {
    if hosts.origin_at(host.version) != Some(Origin::Following) {
        return false;
    }
    let mut changes = hosts.history().rev();
    let change = changes.find(|change| change.revision == host.version);
    let before = change.and_then(|change| change.difference(host.id)?.before.as_deref());
    before.is_some_and(|old| old.followed_from().is_some() && !has_row(old, &host.hostname))
}

/// Whether `host` has the tag for a row of this `name`.
pub(crate) fn has_row(host: &HostFields, name: &Hostname) -> bool {
    let mut row_tags = host.tags.iter().filter(|tag| tag.is_of_row());
    row_tags.any(|tag| *tag == Tag::of_row(name))
}

/// The followed host and its name, if all that `edit` can change is the tag for that name.
pub(crate) fn lease_of<'a>(hosts: &'a Projection, edit: &Edit) -> Option<(&'a Host, &'a Hostname)> {
    let host = holder(hosts, &edit.entry)?;
    host.followed_from()?;
    let name = host.names().find(|name| name.as_str() == edit.entry.name)?;
    (host.mac.is_some() || has_row(host, name)).then_some((host, name))
}

/// The change for `edits` that have a [`lease_of`], and those of them that the cluster would refuse.
pub(crate) fn plan(hosts: &Projection, edits: &[Edit]) -> (Vec<HostEdit>, Vec<Refusal>) {
    let mut by_host = BTreeMap::<HostId, (&Host, BTreeSet<Tag>, Vec<Edit>)>::new();
    for edit in edits {
        let Some((host, name)) = lease_of(hosts, edit) else {
            continue;
        };
        let unedited = || (host, host.tags.iter().cloned().collect(), Vec::new());
        let (_, tags, edits) = by_host.entry(host.id).or_insert_with(unedited);
        let is_changed = match edit.verb {
            Verb::Delete => tags.remove(&Tag::of_row(name)),
            Verb::Add | Verb::Offer => tags.insert(Tag::of_row(name)),
        };
        if is_changed {
            edits.push(edit.clone());
        }
    }

    let mut change = Vec::new();
    let mut refusals = Vec::new();
    for (host, tags, edits) in by_host.into_values() {
        if edits.is_empty() {
            continue;
        }
        match retagged(hosts, host, tags) {
            Ok(edit) => change.push(edit),
            Err(why) => refusals.push(Refusal {
                edits,
                why,
                command: String::new(),
            }),
        }
    }
    (change, refusals)
}

/// The edit that gives `host` these `tags`, or why it is invalid.
fn retagged(hosts: &Projection, host: &Host, tags: BTreeSet<Tag>) -> Result<HostEdit, String> {
    let tags = Tags::new(tags.into_iter().collect()).map_err(|error| chain(&error))?;
    let patch = HostPatch {
        tags: Some(tags),
        ..HostPatch::default()
    };
    let edit = host_edits::update(host, patch);
    tried(hosts, vec![edit.clone()], Role::Editor).map_err(|rejection| chain(&rejection))?;
    Ok(edit)
}

fn without_row_tags(tags: &Tags) -> Tags {
    let others = tags.iter().filter(|tag| !tag.is_of_row());
    Tags::new(others.cloned().collect()).expect("the list has not grown")
}
