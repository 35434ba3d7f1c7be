//! The plan of one follower: which rows it gives up, adopts, and makes equal to its entries.

use std::collections::BTreeSet;

use findings::faults::following::{RepeatedEntry, SkippedEntry};
use hosts::failover::Site;
use hosts::{DeletionGuard, Host, HostEdit, HostFields, Origin, Owner, Projection, RecordName};
use serde::{Deserialize, Serialize};

use crate::adoption::{self, Adoption};
use crate::claims::Claims;
use crate::edits;
use crate::effect::Effect;
use crate::entries::{Entries, Transient, key};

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
}

/// Why a follower plans. Only after [`Self::Reading`] does a missing entry mean that a user has deleted it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Occasion {
    /// The files or the cluster have changed.
    Reading,
    /// The cluster was restored, or the router was reset.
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
    pub occasion: Occasion,
    /// [`Plan::memory`] of the previous plan.
    pub memory: &'a Memory,
    /// The transient rows that the files have lacked since the node started. A boot has removed them, and no user.
    pub lost_at_boot: &'a Transient,
}

/// What makes the rows of an owner equal to its entries.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// One change that the leader accepts from [`Owner::author`], inside `Command::IfUnchanged`.
    pub edits: Vec<HostEdit>,
    /// Whether the rows that these edits leave without an owner are orphans.
    pub leaves_orphans: bool,
    /// Whether the edits only split rows for an adoption. The next plan then has the same occasion.
    pub is_preparation: bool,
    pub effect: Effect,
    /// The number of lost rows, if they are too many. There are no edits then.
    pub held: Option<usize>,
    /// The entries that the cluster does not take.
    pub skipped: Vec<SkippedEntry>,
    /// The entries whose deletion would do nothing, unless that is normal.
    pub repeated: Vec<RepeatedEntry>,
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
}

/// Plans the change that follows `entries`. It reads all rows of `hosts` twice.
pub fn plan(entries: &Entries, hosts: &Projection, follower: Follower<'_>) -> Plan {
    let rows = hosts.hosts().chain(hosts.records());
    let owned = rows.filter(|row| row.is_owned_by(follower.owner));
    let mut own: Vec<&Host> = owned.map(|row| &**row).collect();
    let mut plan = Plan {
        rows: own.len(),
        memory: Memory {
            declined: follower.memory.declined.clone(),
            transient: transient_rows(entries, &own, follower),
            orphaned_at: adoption::orphaned_at(hosts, follower.memory),
        },
        ..Plan::default()
    };
    let is_requested = match follower.occasion {
        Occasion::Request => true,
        Occasion::NoMemory => own.is_empty(),
        Occasion::Reading | Occasion::Replacement => false,
    };
    let revives = is_requested && own.is_empty();

    // What no user has deleted becomes an orphan.
    let mut released = Vec::new();
    if follower.occasion == Occasion::Reading {
        released.extend(own.extract_if(.., |row| follower.lost_at_boot.contains(&key(row))));

        // Rows count, and not names: a new domain renames all names, and loses none.
        let kept = entries.rows.len();
        let lost = own.len().saturating_sub(kept);
        if DeletionGuard::FOLLOWED_ROWS.holds(lost, kept) {
            plan.held = Some(lost);
            return plan;
        }
    } else {
        released.extend(own.extract_if(.., |row| !is_in_files(row, entries)));
    }

    let adoption = Adoption::new(entries, hosts, &own, follower, &plan.memory.orphaned_at);
    let adopted = adoption.select(is_requested);
    if !adopted.splits.is_empty() {
        return Plan {
            edits: adopted.splits,
            leaves_orphans: adopted.splits_orphans,
            is_preparation: true,
            ..plan
        };
    }
    own.extend(adopted.rows);

    let claims = Claims::decide(entries, hosts, &own, follower, revives);
    let changes = edits::changes(&own, &claims.rows, follower.owner);
    plan.repeated = adoption.repeated(&claims.shared);
    plan.skipped = claims.skipped;
    plan.memory.declined = claims.declined;
    plan.leaves_orphans = !released.is_empty();
    let releases = edits::release(released);
    plan.edits = edits::accepted(hosts, follower.owner, releases, changes, &mut plan.skipped);
    plan.effect = Effect::of(&plan.edits, hosts);
    plan.skipped.extend(entries.local.iter().cloned());
    plan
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
