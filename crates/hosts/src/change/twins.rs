//! A host and the wildcard directly below one of its names are *twins* if they have the same address, as `nas.lan` and
//! `*.nas.lan`. The wildcard gets the new address, name and enabled state of its host, and is deleted with it.
//!
//! One `address=` line of dnsmasq and one `redirect` zone of Unbound become twins. `moving` changes followed ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::change::decide::update_events;
use crate::change::plan::Plan;
use crate::change::{Change, DeleteReason, Event, Expected, Reply};
use crate::host::{Host, HostFields, HostId};
use crate::projection::Projection;
use crate::record::{Data, Record, RecordCounts, RecordName};

/// Adds the events by which wildcards follow their hosts to `change`, whose effect so far is `plan`. Returns whether
/// there are any. A wildcard that the change names itself is left to it.
pub(super) fn take_wildcards_along(hosts: &Projection, change: &mut Change, plan: &Plan) -> bool {
    let following = following_wildcards(hosts, change, plan);
    let written = plan.touched.values().filter_map(|row| row.after.as_deref());
    let written = written.filter(|row| row.data.is_wildcard());
    let mut taken = BTreeSet::from_iter(written.map(|row| (&row.hostname, &row.data)));
    let stays = |id: HostId| !following.contains_key(&id) && !plan.touched.contains_key(&id);

    let mut counts = RecordCounts::default();
    for (wildcard, wanted) in following.values() {
        // If an equal wildcard exists, this one is not needed any more.
        let wanted = wanted.as_ref().filter(|new| {
            !hosts.owner_of(&new.data, &new.hostname).is_some_and(stays)
                && taken.insert((&new.hostname, &new.data))
        });
        change_or_delete(wildcard, wanted, change);
        if wanted.is_some() {
            counts.updated += 1;
        } else {
            counts.deleted += 1;
        }
    }

    let reported = match &mut change.reply {
        Reply::Edited(edited) => Some(&mut edited.records),
        Reply::Imported(imported) => Some(&mut imported.records),
        _ => None,
    };
    if let Some(reported) = reported {
        reported.updated += counts.updated;
        reported.deleted += counts.deleted;
    }
    !following.is_empty()
}

/// The wildcards that differ once they have followed their hosts, each with its new fields.
fn following_wildcards<'a>(
    hosts: &'a Projection,
    change: &Change,
    plan: &Plan,
) -> BTreeMap<HostId, (&'a Host, Option<HostFields>)> {
    let mut following = BTreeMap::new();
    if hosts.records_len() == 0 {
        return following;
    }
    let named = BTreeSet::from_iter(change.expected.iter().map(|expected| expected.id));
    let edited = plan
        .touched
        .values()
        .filter_map(|row| row.before.as_deref());
    // A host with a policy is only one of the answers of its name.
    for host in edited.filter(|host| !host.is_record() && host.policy.is_none()) {
        for name in host.names() {
            let below = RecordName {
                hostname: name.clone(),
                wildcard: true,
            };
            for wildcard in hosts.stored_at(&below) {
                let follows = are_twins(host, wildcard)
                    && wildcard.enabled == host.enabled
                    && wildcard.followed_from().is_none()
                    && !named.contains(&wildcard.id)
                    && !plan.touched.contains_key(&wildcard.id);
                if !follows {
                    continue;
                }
                let wanted = after_edit_of_twin(wildcard.fields.clone(), host, plan);
                if wanted.as_ref() != Some(&wildcard.fields) {
                    following.insert(wildcard.id, (wildcard.as_ref(), wanted));
                }
            }
        }
    }
    following
}

pub(super) fn are_twins(one: &Host, other: &Host) -> bool {
    let (host, wildcard) = if one.data.is_wildcard() {
        (other, one)
    } else {
        (one, other)
    };
    let Some(address) = host.address() else {
        return false;
    };
    wildcard.data.is_wildcard()
        && wildcard.record().and_then(Record::ip) == Some(address.ip())
        && host.names().any(|name| *name == wildcard.hostname)
}

/// The `fields` of a row once `plan` has edited its `twin`; `None` if the row is deleted, too.
pub(super) fn after_edit_of_twin(
    mut fields: HostFields,
    twin: &Host,
    plan: &Plan,
) -> Option<HostFields> {
    let is_wildcard = fields.data.is_wildcard();
    let hostname = if is_wildcard {
        fields.hostname.clone()
    } else {
        twin.hostname.clone()
    };
    // A host with further names or a reservation is more than a half of one entry, so it takes only the address.
    let is_half = fields.aliases.is_empty() && fields.mac.is_none();

    // A plan can replace a row by another one, so the name tells what has become of the twin.
    let has_name = |row: &&Host| {
        row.data.is_wildcard() == twin.data.is_wildcard()
            && row.data.kind().gives_address()
            && row.names().any(|name| *name == hostname)
    };
    let edited = plan
        .touched
        .get(&twin.id)
        .and_then(|row| row.after.as_deref());
    let new = if let Some(kept) = edited.filter(has_name) {
        kept
    } else {
        let arrived = plan.touched.values();
        let arrived = arrived.filter(|row| !row.before.as_deref().iter().any(has_name));
        let successors = arrived.filter_map(|row| row.after.as_deref().filter(has_name));
        match (edited, Vec::from_iter(successors).as_slice()) {
            (Some(renamed), []) if twin.hostname == hostname => {
                fields.hostname = renamed.hostname.clone();
                renamed
            }
            (_, []) if is_half => return None,
            (_, [new]) => new,
            _ => return Some(fields),
        }
    };

    // A wildcard can express neither a failover, a site nor a CNAME as its twin has it.
    let is_address = new.address().is_some() || new.record().and_then(Record::ip).is_some();
    if !is_address || new.policy.is_some() {
        return Some(fields);
    }
    let data = Data::from_wire(new.data.kind(), is_wildcard, &new.data.rdata());
    fields.data = data.expect("the bytes are those of an address");
    if is_half {
        fields.enabled = new.enabled;
    }
    Some(fields)
}

/// Adds the events that give `row` the `wanted` fields, or else delete it.
pub(super) fn change_or_delete(row: &Host, wanted: Option<&HostFields>, change: &mut Change) {
    let id = row.id;
    let version = row.version;
    change.expected.push(Expected { id, version });
    match wanted {
        Some(fields) => change.events.extend(update_events(row, fields)),
        None => change.events.push(Event::HostDeleted {
            id,
            reason: DeleteReason::Requested,
            old: Arc::new(row.clone()),
        }),
    }
}
