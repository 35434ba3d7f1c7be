//! The plan of one follower: which rows it gives up, adopts, and makes equal to its entries.

use std::collections::BTreeSet;

use findings::faults::following::{RepeatedEntry, SkippedEntry};
use hosts::failover::Site;
use hosts::{
    Address, DeletionGuard, Host, HostEdit, HostFields, Origin, Owner, Projection, RecordName, Tag,
    Tags,
};
use serde::{Deserialize, Serialize};

use crate::adoption::{self, Adoption};
use crate::claims::Claims;
use crate::consent::Consent;
use crate::edits;
use crate::effect::Effect;
use crate::entries::{Entries, Entry, Transient, key};
use crate::keys::{EntryName, keys};
use crate::last_edit::{LastEdits, old_copies};
use crate::outdated::{FixedNames, Outdated};
use crate::sightings::Sightings;
use crate::split::{Part, link_aliases, split};
use crate::typed;

/// The entries that stay out because a user has removed them from the cluster, each as `NAME TYPE DATA`.
pub type Declined = BTreeSet<String>;

/// What one plan leaves for the next. The follower stores it, because the history forgets, and so does a boot.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Memory {
    pub declined: Declined,
    /// The rows that have come from transient entries.
    #[serde(default)]
    pub transient: Transient,
    /// The revisions at which the present orphans have lost their resolver.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub orphaned_at: BTreeSet<u64>,
    /// `None` in a state of version 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sightings: Option<Sightings>,
}

/// Why a follower plans. Only after [`Self::Reading`] does a missing entry mean that a user has deleted it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Occasion {
    /// The files or the cluster have changed.
    Reading,
    /// The cluster was restored, or the router was reset or restored.
    Replacement,
    /// The node has no memory of this resolver. If that has no rows either, a user has just switched following on.
    NoMemory,
    /// A user has run `dns follow`, or has undone a migration.
    Request,
}

/// The writer that follows one resolver.
#[derive(Copy, Clone, Debug)]
pub struct Follower<'a> {
    pub owner: &'a Owner,
    /// The site of the resolver.
    pub site: Option<&'a Site>,
    pub consent: &'a Consent,
    pub occasion: Occasion,
    /// Whether an entry that the reading lacks is really gone.
    pub is_settled: bool,
    /// [`Plan::memory`] of the previous plan.
    pub memory: &'a Memory,
    /// The transient rows that the files have lacked since the node started. A boot has removed them, and no user.
    pub lost_at_boot: &'a Transient,
    /// The static leases of these addresses belong into the resolver, because a node needs its own before the cluster runs.
    pub node_addresses: &'a [Address],
}

/// What makes the rows of an owner equal to its entries.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// One change that the leader accepts from [`Owner::author`], inside `Command::IfUnchanged`.
    pub edits: Vec<HostEdit>,
    /// Whether the rows that these edits leave without an owner are orphans.
    pub leaves_orphans: bool,
    /// Whether the edits only prepare rows for an adoption, or for a typed entry. The next plan then has the same occasion.
    pub is_preparation: bool,
    /// Whether [`Self::memory`] gives new entries the revision of the plan. That must be the newest one, or an earlier edit
    /// elsewhere would count as the later one.
    pub dates_entries: bool,
    pub effect: Effect,
    /// The number of lost rows, if they are too many. There are no edits then.
    pub held: Option<usize>,
    /// The entries that the cluster does not take.
    pub skipped: Vec<SkippedEntry>,
    /// The entries whose deletion would do nothing, unless that is normal.
    pub repeated: Vec<RepeatedEntry>,
    pub outdated: Outdated,
    pub fixed: Vec<FixedNames>,
    pub memory: Memory,
    /// The number of rows that the owner has before the edits.
    pub rows: usize,
}

impl Plan {
    /// The origin of its change.
    pub const fn origin(&self) -> Origin {
        if self.leaves_orphans {
            Origin::Orphaning
        } else {
            Origin::Following
        }
    }

    /// This plan as a preparation. It waits until the resolver answers the `typed` rows, because a cut file has other data.
    fn preparing(self, edits: Vec<HostEdit>, typed: Vec<HostFields>) -> Self {
        let effect = if typed.is_empty() {
            Effect::Adds
        } else {
            Effect::Changes(typed)
        };
        Self {
            edits,
            effect,
            is_preparation: true,
            ..self
        }
    }
}

impl<'a> Follower<'a> {
    /// `None` at a first reading, in which no entry counts as typed.
    pub(crate) fn previous_reading(&self) -> Option<&'a Sightings> {
        if self.occasion != Occasion::Reading {
            return None;
        }
        self.memory.sightings.as_ref()
    }
}

/// Plans the change that follows `entries`. It reads all rows of `hosts` twice.
pub fn plan(entries: &Entries, hosts: &Projection, follower: Follower<'_>) -> Plan {
    let rows = hosts.hosts().chain(hosts.records());
    let owned = rows.filter(|row| row.is_owned_by(follower.owner));
    let mut own: Vec<&Host> = owned.map(|row| &**row).collect();
    let fixed = follower.consent.fixed_groups(entries);
    let mut plan = Plan {
        rows: own.len(),
        fixed: FixedNames::of(&entries.rows, &fixed),
        memory: Memory {
            transient: transient_rows(entries, &own, follower),
            orphaned_at: adoption::orphaned_at(hosts, follower.memory),
            ..follower.memory.clone()
        },
        ..Plan::default()
    };
    let is_requested = match follower.occasion {
        Occasion::Request => true,
        Occasion::NoMemory => own.is_empty(),
        Occasion::Reading | Occasion::Replacement => false,
    };
    let revives = is_requested && own.is_empty();

    let orphans = Vec::from_iter(own.extract_if(.., |row| is_orphaned(row, entries, follower)));
    // Rows count, and not names: a new domain renames all names, and loses none.
    let kept = entries.rows.len();
    let lost = own.len().saturating_sub(kept);
    if follower.occasion == Occasion::Reading && DeletionGuard::FOLLOWED_ROWS.holds(lost, kept) {
        plan.held = Some(lost);
        return plan;
    }

    // With consent, old copies are among the outdated entries.
    let names = EntryName::all(entries);
    let mut last = LastEdits::default();
    let mut declined = None;
    if follower.consent.is_given() {
        let orphaned_at = &plan.memory.orphaned_at;
        last = LastEdits::decide(entries, &names, hosts, &own, follower, orphaned_at);
    } else if !revives {
        declined = Some(&follower.memory.declined | &old_copies(&names, hosts, follower));
    }
    plan.outdated = Outdated::of(&last, &names, &fixed);
    let typed_rows = Vec::from_iter(last.typed.iter().map(|typed| typed::alone(typed.name)));
    let edits = typed::preparation(&last, &names, hosts, follower.owner);
    if !edits.is_empty() {
        return plan.preparing(edits, typed_rows);
    }

    // Entries are disabled in whole groups, so the cluster first gets the other names of these.
    let is_outdated = |entry: &Entry| last.outdated.contains_key(&entry.group);
    let outdated = Vec::from_iter(names.iter().filter(|name| is_outdated(name.entry)));
    let outdated_sets = BTreeSet::from_iter(outdated.iter().map(|name| &name.set));
    let moves = |row: &mut &Host| row.record_sets().any(|set| outdated_sets.contains(&set));
    let moved = Vec::from_iter(own.extract_if(.., moves));
    let mut live = entries.clone();
    live.rows.retain(|entry| !is_outdated(entry));
    let splits = split(&staying_parts(&moved, &live), hosts, follower.owner);
    if !splits.is_empty() {
        return plan.preparing(splits, typed_rows);
    }
    let links = link_aliases(&moved, &outdated, hosts, follower.owner);
    if !links.is_empty() {
        return plan.preparing(links, typed_rows);
    }

    let adoption = Adoption::new(&live, hosts, &own, follower, &plan.memory.orphaned_at);
    let adopted = adoption.select(is_requested, &last);
    if !adopted.splits.is_empty() {
        plan.leaves_orphans = adopted.splits_orphans;
        return plan.preparing(adopted.splits, typed_rows);
    }
    own.extend(adopted.rows);

    let mut claims = Claims::decide(&live, hosts, &own, follower, declined.as_ref());
    for entry in &mut claims.rows {
        if !fixed.contains_key(&entry.group) {
            entry.fields.tags = Tags::new(vec![Tag::movable()]).expect("it is only one tag");
        }
    }
    let changes = edits::changes(&own, &claims.rows, follower.owner);
    plan.skipped = claims.skipped;
    plan.leaves_orphans = !orphans.is_empty();
    plan.outdated.is_ready = moved.is_empty();
    let releases = edits::release(orphans.into_iter().chain(moved));
    plan.edits = edits::accepted(hosts, follower.owner, releases, changes, &mut plan.skipped);
    plan.effect = Effect::of(&plan.edits, hosts);
    plan.skipped.extend(entries.local.iter().cloned());
    for (address, lease) in &entries.local_leases {
        if !follower.node_addresses.contains(address) {
            plan.skipped.push(lease.clone());
        }
    }

    // An entry that is missing for a moment stays declined.
    if follower.is_settled || follower.occasion != Occasion::Reading {
        plan.memory.declined.clear();
    }
    plan.memory.declined.extend(claims.declined);
    let outdated_keys = outdated.iter().map(|name| name.key.clone()).collect();
    let is_new = |name: &EntryName<'_>| {
        let mut earlier = follower.previous_reading().into_iter();
        !is_outdated(name.entry) && earlier.any(|previous| !previous.since.contains_key(&name.key))
    };
    plan.dates_entries = follower.consent.is_given() && names.iter().any(is_new);
    let previous = follower.previous_reading().cloned().unwrap_or_default();
    let sightings = previous.after(&names, outdated_keys, hosts, follower);
    plan.repeated = adoption.repeated(&claims.shared, &sightings);
    plan.memory.sightings = Some(sightings);
    plan
}

/// The names of the `moved` rows that `live` entries still have, as a host whose CNAME has become an old copy.
fn staying_parts<'a>(moved: &[&'a Host], live: &Entries) -> Vec<Part<'a>> {
    if moved.is_empty() {
        return Vec::new();
    }
    let rows = live.rows.iter().map(|entry| &entry.fields);
    let live_sets = BTreeSet::from_iter(rows.flat_map(HostFields::record_sets));
    let mut parts = Vec::new();
    for &row in moved {
        let staying = row.record_sets().filter(|set| live_sets.contains(set));
        let names = BTreeSet::from_iter(staying.map(|set| set.name.hostname));
        if !names.is_empty() && names.len() < row.names().count() {
            parts.push((row, names));
        }
    }
    parts
}

/// Whether an own `row` has lost its entry, although no user has deleted that.
fn is_orphaned(row: &Host, entries: &Entries, follower: Follower<'_>) -> bool {
    if follower.occasion != Occasion::Reading {
        return !is_in_files(row, entries);
    }
    if follower.lost_at_boot.contains(&key(row)) {
        return true;
    }

    // A user can delete only what the previous reading had. A backup of the machine can be older than the row, and a
    // rollback can give the resolver a row again whose entry is disabled.
    let is_unseen = follower
        .previous_reading()
        .is_some_and(|previous| keys(row).any(|key| !previous.since.contains_key(&key)));
    if !is_unseen {
        return false;
    }
    // The static lease of the same device only has another name.
    let mut leases = entries.rows.iter().filter_map(|entry| entry.fields.mac);
    !leases.any(|mac| row.mac == Some(mac)) && !is_in_files(row, entries)
}

/// A row that the template once had does not become transient: a user has deleted it there, so the boot deletes it, too.
fn transient_rows(entries: &Entries, own: &[&Host], follower: Follower<'_>) -> Transient {
    let owned = BTreeSet::from_iter(own.iter().map(|row| key(row)));
    let mut rows = entries.transient.clone();
    if follower.occasion == Occasion::Reading {
        rows.retain(|row| follower.memory.transient.contains(row) || !owned.contains(row));
    }
    // These still wait for their release.
    rows.extend(follower.lost_at_boot.intersection(&owned).cloned());
    rows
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
