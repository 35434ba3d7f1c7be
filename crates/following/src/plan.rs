//! The plan of one follower: which rows it gives up, adopts, and makes equal to its entries.

use std::collections::BTreeSet;

use findings::faults::following::SkippedEntry;
use hosts::failover::Site;
use hosts::{Host, HostEdit, HostFields, Owner, Projection, RecordName};

use crate::claims::Claims;
use crate::edits;
use crate::entries::{Entries, Transient, key};

/// A plan may lose this many rows, or half of all, without being held.
pub const LOST_ROWS_FREE: usize = 10;

/// The entries that stay out because a user has removed them from the cluster, each as `NAME TYPE DATA`. The follower
/// stores them, because the history forgets.
pub type Declined = BTreeSet<String>;

/// The writer that follows one resolver.
#[derive(Copy, Clone, Debug)]
pub struct Follower<'a> {
    pub owner: &'a Owner,
    /// The site of the resolver.
    pub site: Option<&'a Site>,
    /// Whether following begins with this plan. The files may then be those of a blank machine, so it deletes nothing.
    pub is_start: bool,
    /// [`Plan::declined`] of the previous plan.
    pub declined: &'a Declined,
    /// [`Plan::transient`] of the previous plan.
    pub transient: &'a Transient,
    /// Those of them that the files have lacked since the node started. A boot has removed them, and no user.
    pub lost_at_boot: &'a Transient,
}

/// What makes the rows of an owner equal to its entries.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// One change that the leader accepts from [`Owner::author`], inside `Command::IfUnchanged`.
    pub edits: Vec<HostEdit>,
    /// Whether a name loses data, a MAC or its owner by these edits.
    pub has_losses: bool,
    /// The number of lost rows, if they are too many. There are no edits then.
    pub held: Option<usize>,
    /// The entries that the cluster does not take. One that another writer has with equal data is not listed.
    pub skipped: Vec<SkippedEntry>,
    pub declined: Declined,
    /// The rows that have come from transient entries. The follower stores them, because it needs them after a boot.
    pub transient: Transient,
    /// The number of rows that the owner has before the edits.
    pub rows: usize,
}

/// Plans the change that follows `entries`. It reads all rows of `hosts` once.
pub fn plan(entries: &Entries, hosts: &Projection, follower: Follower<'_>) -> Plan {
    let rows = hosts.hosts().chain(hosts.records());
    let owned = rows.filter(|row| row.is_owned_by(follower.owner));
    let mut own: Vec<&Host> = owned.map(|row| &**row).collect();
    let mut plan = Plan {
        rows: own.len(),
        transient: transient_rows(entries, &own, follower),
        ..Plan::default()
    };

    // An owner with rows has begun earlier, so a row that is not its own was taken from it on purpose.
    let is_new = follower.is_start && own.is_empty();
    let mut released = Vec::new();
    if is_new {
        own = adoptable(entries, hosts);
    } else if follower.is_start {
        released.extend(own.extract_if(.., |row| !is_in_files(row, entries)));
    } else {
        released.extend(own.extract_if(.., |row| follower.lost_at_boot.contains(&key(row))));
    }

    // Rows count, and not names: a new domain renames all names, and loses none.
    let lost = own.len().saturating_sub(entries.rows.len());
    if !follower.is_start && lost > LOST_ROWS_FREE && 2 * lost > own.len() {
        plan.held = Some(lost);
        plan.declined = follower.declined.clone();
        return plan;
    }

    let claims = Claims::decide(entries, hosts, &own, follower, is_new);
    let changes = edits::changes(&own, &claims.rows, follower.owner);
    plan.skipped = claims.skipped;
    plan.declined = claims.declined;
    let releases = edits::release(released);
    plan.edits = edits::accepted(hosts, follower.owner, releases, changes, &mut plan.skipped);
    plan.has_losses = plan.edits.iter().any(|edit| edits::is_loss(edit, hosts));
    plan.skipped.extend(entries.local.iter().cloned());
    plan
}

/// A row that the template once had does not become transient: a user has deleted it there, so the boot deletes it, too.
fn transient_rows(entries: &Entries, own: &[&Host], follower: Follower<'_>) -> Transient {
    let owned = BTreeSet::from_iter(own.iter().map(|row| key(row)));
    let mut rows = entries.transient.clone();
    if !follower.is_start {
        rows.retain(|row| follower.transient.contains(row) || !owned.contains(row));
    }
    // These still wait for their release.
    rows.extend(follower.lost_at_boot.intersection(&owned).cloned());
    rows
}

/// The rows without an owner that equal an entry, apart from their tags and comments.
fn adoptable<'a>(entries: &Entries, hosts: &'a Projection) -> Vec<&'a Host> {
    let mut found = Vec::new();
    for entry in &entries.rows {
        let mut rows = hosts.stored_at(&entry.fields.name()).into_iter();
        let equal = rows.find(|row| {
            let plain = HostFields {
                hostname: entry.fields.hostname.clone(),
                aliases: entry.fields.aliases.clone(),
                tags: entry.fields.tags.clone(),
                comment: None,
                ..row.fields.clone()
            };
            let names = BTreeSet::from_iter(row.names());
            plain == entry.fields
                && names == entry.fields.names().collect()
                && !has_other_writer(row)
        });
        found.extend(equal.map(|row| &**row));
    }
    found
}

/// Whether a file, a resolver, a DNS key or `vip add` maintains the row.
fn has_other_writer(row: &HostFields) -> bool {
    let is_of_key = row.tags.iter().any(|tag| tag.as_str().starts_with("tsig:"));
    row.applied_by().is_some() || row.is_of_node() || is_of_key
}

/// Whether the files still have each name of `row` with its type, and its MAC.
fn is_in_files(row: &HostFields, entries: &Entries) -> bool {
    let all = || entries.rows.iter().map(|entry| &entry.fields);
    let has_name = |name: RecordName| {
        all().any(|entry| {
            entry.data.kind() == row.data.kind() && entry.record_sets().any(|set| set.name == name)
        })
    };
    let has_mac = row.mac.is_none() || all().any(|entry| entry.mac == row.mac);
    has_mac && row.record_sets().all(|set| has_name(set.name))
}
