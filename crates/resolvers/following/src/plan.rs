//! The plan of one follower: which rows it gives up, adopts, and makes equal to its entries.

use std::collections::BTreeSet;

use findings::faults::following::SkippedEntry;
use hosts::failover::Site;
use hosts::{
    Address, DeletionGuard, Home, Host, HostEdit, HostFields, Origin, Owner, Projection,
    RecordName, RecordSet, Tag, Tags,
};
use serde::{Deserialize, Serialize};

use crate::adoption::Adoption;
use crate::claims::Claims;
use crate::effect::Effect;
use crate::entries::{Entries, Entry, Transient, key};
use crate::kept::KeptName;
use crate::keys::{EntryName, keys};
use crate::last_edit::LastEdits;
use crate::obstacles::Obstacles;
use crate::outdated::{FixedNames, Outdated};
use crate::reading::{LastReading, Stored, Waiting};
use crate::split::{Part, link_aliases, split};
use crate::{edits, heirs, typed};

/// What one plan leaves for the next. The follower stores it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Stored")]
pub struct Memory {
    /// The rows that have come from transient entries.
    pub transient: Transient,
    /// `None` before the first reading.
    pub reading: Option<LastReading>,
    /// Until the first plan after an upgrade: the entries that stayed out because a user had removed them from the cluster,
    /// each as `NAME TYPE DATA`. Version 0.10 needs this field to open the file.
    pub declined: BTreeSet<String>,
}

/// What has become of the files since the stored reading.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Occasion {
    /// A person or a deployment may have edited them.
    Reading,
    /// A sync has replaced them. It changes only names that live here, and none that was typed here since the last one.
    Sync,
    /// They are older than the cluster: this is the first reading, or they or the cluster were restored.
    Restore,
    /// A user has run `dns follow`, after which no missing entry deletes its name.
    Request,
}

/// The writer that follows one resolver.
#[derive(Copy, Clone, Debug)]
pub struct Follower<'a> {
    pub owner: &'a Owner,
    /// The site of the resolver.
    pub site: Option<&'a Site>,
    pub obstacles: &'a Obstacles,
    pub occasion: Occasion,
    /// Whether an entry that the reading lacks is really gone.
    pub is_settled: bool,
    /// [`Plan::memory`] of the previous plan.
    pub memory: &'a Memory,
    /// At the first plan of a process: the cluster as the node had it at its start. Edits were made against that.
    pub known: Option<&'a Projection>,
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
    /// Whether the rows that these edits leave without an owner [await their entries](Projection::awaits_entry).
    pub awaits_entries: bool,
    /// Whether the edits only prepare rows for an adoption, or for a typed entry. The next plan then has the same occasion.
    pub is_preparation: bool,
    /// Whether [`Self::memory`] forgets an outdated entry. The job brings that back if the resolver does not start without it.
    pub forgets_outdated: bool,
    /// Whether it takes the first entries of blank files for an old file, because they contradict names of another resolver.
    /// A deployment may be about to give that resolver the same entries.
    pub may_be_deployment: bool,
    pub effect: Effect,
    /// The number of lost rows, if they are too many. There are no edits then.
    pub held: Option<usize>,
    /// The entries that the cluster does not take.
    pub skipped: Vec<SkippedEntry>,
    /// The names that were typed here with other data than the cluster has. The resolver answers only its entries for them.
    pub edited: BTreeSet<RecordSet>,
    /// The entries that have just left the files, while their names stay because they live elsewhere.
    pub kept: Vec<KeptName>,
    /// The keys of the own hosts that were also typed in another resolver.
    pub pasted: BTreeSet<String>,
    pub outdated: Outdated,
    pub fixed: Vec<FixedNames>,
    /// The memory once the edits are committed.
    pub memory: Memory,
    /// The memory until then. It has the data against which each edit was made.
    pub interim: Memory,
    /// The number of rows that the owner has before the edits.
    pub rows: usize,
}

impl Plan {
    /// The origin of its change.
    pub const fn origin(&self) -> Origin {
        if self.awaits_entries {
            Origin::Release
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

    /// Notes the entries that the cluster has not had, also for the plan after a preparation.
    fn note(&mut self, last: &LastEdits<'_>) {
        self.edited = last
            .typed
            .iter()
            .map(|typed| typed.name.set.clone())
            .collect();
        let (Some(interim), Some(prepared)) = (&mut self.interim.reading, &mut self.memory.reading)
        else {
            return;
        };
        interim
            .waiting
            .retain(|key, _| interim.entries.contains(key));
        interim.waiting.extend(last.waiting.clone());
        prepared.waiting.clone_from(&interim.waiting);
    }
}

impl<'a> Follower<'a> {
    /// The reading that the files are compared with.
    pub(crate) fn stored(&self) -> Option<&'a LastReading> {
        if self.occasion == Occasion::Restore {
            return None;
        }
        self.memory.reading.as_ref()
    }

    /// At a sync, the names that it must not change.
    pub(crate) fn typed_before_sync(&self) -> BTreeSet<RecordName> {
        match self.stored() {
            Some(stored) if self.occasion == Occasion::Sync => stored.typed_names(),
            _ => BTreeSet::new(),
        }
    }

    /// Whether a missing entry can delete its name.
    const fn deletes(&self) -> bool {
        matches!(self.occasion, Occasion::Reading | Occasion::Sync)
    }
}

/// Plans the change that follows `entries`. It reads all rows of `hosts` twice.
pub fn plan(entries: &Entries, hosts: &Projection, follower: Follower<'_>) -> Plan {
    let rows = hosts.hosts().chain(hosts.records());
    let is_own = |row: &Host| {
        row.is_owned_by(follower.owner)
            || is_inherited(row, entries, follower)
            || is_dropped_cname(row, entries, follower)
    };
    let mut own = Vec::from_iter(rows.map(|row| &**row).filter(|row| is_own(row)));
    let fixed = follower.obstacles.fixed_groups(entries);
    let mut plan = Plan {
        rows: own.len(),
        pasted: heirs::pasted_hosts(&own),
        fixed: FixedNames::of(&entries.rows, &fixed),
        memory: Memory {
            transient: transient_rows(entries, &own, follower),
            ..follower.memory.clone()
        },
        interim: follower.memory.clone(),
        ..Plan::default()
    };

    let protected = follower.typed_before_sync();
    let only_moves = |row: &mut &Host| only_moves(row, entries, follower, &protected);
    let released = Vec::from_iter(own.extract_if(.., only_moves));
    // Rows count, and not names: a new domain renames all names, and loses none.
    let kept = entries.rows.len();
    let lost = own.len().saturating_sub(kept);
    if follower.deletes() && DeletionGuard::FOLLOWED_ROWS.holds(lost, kept) {
        plan.held = Some(lost);
        return plan;
    }

    let names = EntryName::all(entries);
    let last = LastEdits::decide(entries, &names, hosts, &own, follower, &fixed);
    plan.note(&last);
    plan.may_be_deployment = last.may_be_deployment && follower.occasion == Occasion::Reading;
    plan.outdated = Outdated::of(&last, &names, &fixed);
    let typed_rows = Vec::from_iter(last.typed.iter().map(|typed| typed::alone(typed.name)));
    let (edits, written) = typed::preparation(&last, &names, hosts, follower.owner);
    if !edits.is_empty() {
        if let Some(prepared) = &mut plan.memory.reading {
            prepared.note_written(&written, &names);
            prepared.heirs.extend(heirs::of_aliases(&last));
        }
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

    let adopted = Adoption::new(&live, hosts, &own, follower.owner).select(&last, &outdated_sets);
    if !adopted.splits.is_empty() {
        plan.awaits_entries = adopted.awaits_entries;
        return plan.preparing(adopted.splits, typed_rows);
    }
    own.extend(adopted.rows);

    let mut claims = Claims::decide(&live, hosts, &own, follower);
    for entry in &mut claims.rows {
        if !fixed.contains_key(&entry.group) {
            entry.fields.tags = Tags::new(vec![Tag::movable()]).expect("it is only one tag");
        }
    }
    let changes = edits::changes(&own, &claims.rows, follower.owner);
    plan.skipped = claims.skipped;
    plan.awaits_entries = !released.is_empty();
    plan.outdated.is_ready = moved.is_empty();
    let releases = edits::release(released.into_iter().chain(moved));
    let mut refused = claims.refused;
    plan.edits = edits::accepted(
        hosts,
        follower.owner,
        releases,
        changes,
        &mut plan.skipped,
        &mut refused,
    );
    plan.effect = Effect::of(&plan.edits, hosts);
    plan.skipped.extend(entries.local.iter().cloned());
    for (address, lease) in &entries.local_leases {
        if !follower.node_addresses.contains(address) {
            plan.skipped.push(lease.clone());
        }
    }

    let mut next = next_reading(entries, &names, &last, &refused, follower);
    if follower.occasion == Occasion::Reading
        && let Some(stored) = follower.stored()
    {
        plan.kept = KeptName::all(stored, &next, hosts, follower.owner);
    }
    // A leader of version 0.10 rejects these edits, which must hold back no other.
    if plan.edits.is_empty() {
        let live = Vec::from_iter(names.iter().filter(|name| !is_outdated(name.entry)));
        plan.edits = heirs::tag_edits(&live, &next.typed, &last, hosts, follower);
        plan.edits.extend(heirs::owed_tags(&next.heirs, &own));
        next.heirs.clear();
    }
    plan.forgets_outdated = follower
        .stored()
        .is_some_and(|stored| stored.is_forgotten_by(&next));
    plan.memory.reading = Some(next);
    plan.memory.declined.clear();
    plan
}

/// The stored reading once the cluster has all `names` but the `refused` ones.
fn next_reading(
    entries: &Entries,
    names: &[EntryName<'_>],
    last: &LastEdits<'_>,
    refused: &BTreeSet<String>,
    follower: Follower<'_>,
) -> LastReading {
    let blank = LastReading::default();
    let stored = follower.memory.reading.as_ref().unwrap_or(&blank);
    let mut next = stored.next(entries, names, follower.is_settled);
    for EntryName { key, entry, .. } in names {
        if last.outdated.contains_key(&entry.group) {
            next.outdated.insert(key.clone());
            continue;
        }
        if refused.contains(key) || last.unsettled.contains(key) {
            let waiting = last.waiting.get(key).cloned().unwrap_or(Waiting::Old);
            next.waiting.insert(key.clone(), waiting);
        }
        let was_typed = follower.occasion != Occasion::Sync && stored.typed.contains(key);
        if was_typed || last.is_edit(key) {
            next.typed.insert(key.clone());
        }
    }
    next
}

/// Whether the home of `row` has left it to this resolver, whose entry was deleted before it could take the row.
fn is_inherited(row: &Host, entries: &Entries, follower: Follower<'_>) -> bool {
    let was_typed = |stored: &LastReading| keys(row).all(|key| stored.typed.contains(&key));
    row.is_also_in(follower.owner)
        && row.home() == Home::Cluster
        && follower.deletes()
        && follower.stored().is_some_and(was_typed)
        && !is_in_files(row, entries)
}

/// Whether `row` is a CNAME that has moved to the cluster with its outdated host, and the user has since replaced that host
/// and deleted the CNAME. A deployment that reaches another resolver first does that.
fn is_dropped_cname(row: &Host, entries: &Entries, follower: Follower<'_>) -> bool {
    let Some(stored) = follower.stored() else {
        return false;
    };
    let is_free = row.home() == Home::Cluster && row.also_in().next().is_none();
    // A new mark shows that the job has taken the line.
    let is_by_user =
        follower.occasion == Occasion::Reading && entries.marks.is_subset(&stored.marks);
    if !is_free || !is_by_user || !stored.had_as_alias(row) {
        return false;
    }

    let target = row.cname_target();
    let names = EntryName::all(entries);
    let mut of_target = names
        .iter()
        .filter(|name| Some(&name.set.name.hostname) == target.as_ref());
    let has_name = names.iter().any(|name| name.set.name == row.name());
    !has_name && of_target.any(|name| !stored.entries.contains(&name.key))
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

/// Whether an own `row` has lost its entry, although no user has deleted that. A sync deletes no `protected` name.
fn only_moves(
    row: &Host,
    entries: &Entries,
    follower: Follower<'_>,
    protected: &BTreeSet<RecordName>,
) -> bool {
    if !follower.deletes() || row.record_sets().any(|set| protected.contains(&set.name)) {
        return !is_in_files(row, entries);
    }
    if follower.lost_at_boot.contains(&key(row)) {
        return true;
    }
    if is_dropped_cname(row, entries, follower) {
        return false;
    }

    // A user can delete only what the stored reading had. A backup of the machine can be older than the row, and a
    // rollback can give the resolver a row again whose entry is disabled.
    let is_unseen = follower
        .stored()
        .is_some_and(|stored| keys(row).any(|key| !stored.entries.contains(&key)));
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
    if follower.deletes() {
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
