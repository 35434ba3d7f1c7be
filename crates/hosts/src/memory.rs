//! Estimates the memory that a node needs for its hosts.
//!
//! An estimate is for the whole process, at its peak. It depends only on sums that a projection keeps, so it takes no time,
//! and nodes with the same hosts get the same one. It includes the full tables of requests and changes from the first change
//! on: every cluster fills them in the end, and an operator cannot empty them.
//!
//! The constants are measurements with the allocator of glibc, as on small machines. They include the program file, most
//! of which the system can drop from memory: this is the room for the excess that [`check`] tolerates.

mod import;
mod texts;

use thiserror::Error;

pub use self::import::{ImportRoom, check_import};
pub(crate) use self::texts::{Texts, long_request_bytes};
use crate::change::{Change, Event, Reply};
use crate::host::HostId;
use crate::limits::{HISTORY_BYTES_KEPT, HISTORY_CHANGE_BYTES_MAX, REQUESTS_MAX};
use crate::projection::Projection;
use crate::projection::row::Row;
use crate::snapshot::old_bytes;

/// A node without hosts and changes.
const EMPTY_BYTES: u64 = 14 * MIB;
/// What many ordinary changes add to that: the tables of requests and changes, the index and the cache of the log, and the
/// records that a snapshot keeps while it is built or loaded.
const TABLES_BYTES: u64 = 14 * MIB;
/// A host with one name: its record, its entries in three maps, and its line of the hosts file.
const HOST_BYTES: u64 = 576;
/// Each further name: its text, and its entries in two maps.
const ALIAS_BYTES: u64 = 256;
/// The excess of a history over its configured size: the newest change, whatever its size.
const HISTORY_SLACK_BYTES: usize = HISTORY_CHANGE_BYTES_MAX;
/// The share of one request in [`TABLES_BYTES`], without the history.
const REQUEST_BYTES: u64 = (TABLES_BYTES - HISTORY_BYTES_KEPT as u64) / REQUESTS_MAX as u64;
/// What the application of a change needs for each new or deleted record in addition: its parts, the decoded events, and
/// free memory that the allocator keeps.
const APPLYING_BYTES: u64 = 600;

/// What a node can use beyond its limit, whatever the limit: less than half of the program file.
const SPARE_BYTES: u64 = 4 * MIB;
/// What the deletion of a host frees at least: a named snapshot may keep its record.
const FREED_BYTES: u64 = HOST_BYTES / 2;

/// Names and records that a small change writes at most.
const SMALL_CHANGE: u64 = 100;

/// The lowest limit that a node can run with: some 3,500 hosts.
pub const LIMIT_MIN: u64 = 16 * MIB;

/// The lowest limit with room for these hosts and the full tables. A node with less accepts the same hosts, and exceeds
/// its limit after many changes.
pub const LIMIT_WITH_TABLES: u64 = LIMIT_MIN + TABLES_BYTES;

const MIB: u64 = 1 << 20;

/// The hosts need more memory than a node may use.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "the hosts need about {} MiB of memory, and the limit is {} MiB",
    needed.div_ceil(MIB), limit / MIB
)]
pub struct OverMemory {
    /// The estimated memory, in bytes.
    pub needed: u64,
    /// The limit of the node, in bytes.
    pub limit: u64,
}

/// What an operator can do about [`OverMemory`].
pub const REMEDY: &str = "delete hosts or snapshots, or give it more memory";

/// The sums on which an estimate depends.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct RowCounts {
    /// Hosts, disabled ones included.
    pub hosts: u64,
    /// Their hostnames and aliases.
    pub names: u64,
    /// The approximate size of the old records in named snapshots, in bytes. Some only mark that a host did not exist,
    /// and are much smaller than the others.
    pub old_bytes: u64,
    /// The memory of texts in hosts and requests beyond that of ordinary ones, in bytes.
    pub long_bytes: u64,
}

/// The estimated memory that a change needs on every node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ChangeMemory {
    before: u64,
    after: u64,
    /// In addition, while it is applied.
    applying: u64,
    /// The part of [`TABLES_BYTES`] that the tables do not take yet.
    unused: u64,
    /// If it adds hosts: what a later change would need in addition to delete all of them.
    deleting: u64,
    /// If it leaves fewer hosts: what it needs in addition for their records.
    deleted: u64,
    /// How many names and records it writes. A deletion writes none.
    written: u64,
}

/// Checks whether a node with this limit can hold hosts that need so much memory. The estimate is not exact: a node uses
/// up to an eighth more than its limit rather than not to take part.
///
/// # Errors
/// [`OverMemory`] if it cannot.
pub const fn check(needed: u64, limit: u64) -> Result<(), OverMemory> {
    within(needed, tolerated(limit), limit)
}

/// Checks the parts of a change that wait for their commit. If they alone take half of the memory, the hosts that they
/// describe do not fit.
///
/// # Errors
/// [`OverMemory`] if they do.
pub const fn check_parts(bytes: u64, limit: u64) -> Result<(), OverMemory> {
    within(2 * bytes, limit.saturating_add(limit / 8), limit)
}

/// About how many hosts can be imported into an empty cluster whose smallest member has this limit.
pub fn hosts_within(limit: u64) -> u64 {
    let room = usable(limit).saturating_sub(EMPTY_BYTES);
    let kept = room.saturating_sub(TABLES_BYTES) / HOST_BYTES;
    let deletable = tolerated(limit).saturating_sub(EMPTY_BYTES + TABLES_BYTES);
    kept.min(room.min(deletable) / (HOST_BYTES + APPLYING_BYTES))
}

/// How many hosts must be deleted until a member with this need and limit accepts every small addition again; `None` if
/// the member prevents none.
pub fn hosts_to_delete(needed: u64, limit: u64) -> Option<u64> {
    check(needed, limit).ok()?;
    let excess = (needed + SMALL_CHANGE * HOST_BYTES).saturating_sub(filled(limit));
    (excess > 0).then(|| excess.div_ceil(FREED_BYTES))
}

/// The estimate up to which small changes add hosts.
const fn filled(limit: u64) -> u64 {
    let spare = if limit / 8 < SPARE_BYTES {
        limit / 8
    } else {
        SPARE_BYTES
    };
    usable(limit).saturating_add(spare)
}

/// The estimate that a limit allows. Below [`LIMIT_WITH_TABLES`], the tables count only as far as there is room for them.
const fn usable(limit: u64) -> u64 {
    match limit {
        ..LIMIT_MIN => limit + TABLES_BYTES,
        LIMIT_MIN..LIMIT_WITH_TABLES => LIMIT_WITH_TABLES,
        LIMIT_WITH_TABLES.. => limit,
    }
}

const fn tolerated(limit: u64) -> u64 {
    usable(limit).saturating_add(limit / 8)
}

const fn within(needed: u64, most: u64, limit: u64) -> Result<(), OverMemory> {
    if needed > most {
        return Err(OverMemory { needed, limit });
    }
    Ok(())
}

impl RowCounts {
    /// Hosts with one name each.
    pub const fn of_hosts(hosts: u64) -> Self {
        Self {
            hosts,
            names: hosts,
            old_bytes: 0,
            long_bytes: 0,
        }
    }

    /// Adds a row.
    pub fn count(&mut self, row: &Row) {
        match row {
            Row::Host(host) => self.count_host(Texts::of(host)),
            Row::Old(old) => self.old_bytes += old_bytes(old.host.as_deref()) as u64,
            Row::Request(request) => self.long_bytes += long_request_bytes(request),
            // The limits of the trust table and of targets keep each below half a MiB.
            Row::Snapshot(_)
            | Row::Past(_)
            | Row::Trust(_)
            | Row::Verdict(_)
            | Row::StickyPool(_) => {}
        }
    }

    const fn count_host(&mut self, texts: Texts) {
        self.hosts += 1;
        self.names += texts.names();
        self.long_bytes += texts.long_host_bytes();
    }

    /// The estimated memory of a node with these records, in bytes.
    pub const fn memory_bytes(self) -> u64 {
        let aliases = self.names.saturating_sub(self.hosts);
        (EMPTY_BYTES + TABLES_BYTES)
            .saturating_add(self.hosts.saturating_mul(HOST_BYTES))
            .saturating_add(aliases.saturating_mul(ALIAS_BYTES))
            .saturating_add(self.old_bytes)
            .saturating_add(self.long_bytes)
    }
}

impl Projection {
    /// The estimated memory of a node with these hosts and snapshots, in bytes. O(1).
    pub fn memory_bytes(&self) -> u64 {
        self.record_counts().memory_bytes()
    }

    /// The part of [`Projection::memory_bytes`] that this projection takes now: a node that loads another one has both.
    pub fn own_bytes(&self) -> u64 {
        self.memory_bytes() - EMPTY_BYTES - self.unused_table_bytes()
    }

    fn record_counts(&self) -> RowCounts {
        // Only a history that is configured to be longer has such bytes.
        let history = self.kept_history().bytes();
        let long_history = history.saturating_sub(HISTORY_BYTES_KEPT + HISTORY_SLACK_BYTES);
        RowCounts {
            // A record needs less than a host, apart from its data.
            hosts: self.by_id().len() as u64,
            names: (self.names_len() + self.records_len()) as u64,
            old_bytes: self.snapshot_bytes() as u64,
            long_bytes: self.long_bytes() + long_history as u64,
        }
    }

    fn unused_table_bytes(&self) -> u64 {
        let requests = self.requests_len() as u64 * REQUEST_BYTES;
        TABLES_BYTES.saturating_sub(requests + self.kept_history().bytes() as u64)
    }

    /// The memory that `change` needs.
    pub fn memory_for(&self, change: &Change) -> ChangeMemory {
        let (mut added, mut removed) = (RowCounts::default(), RowCounts::default());
        let (mut written, mut last) = (0, Texts::default());
        // The events of one host follow each other.
        for events in change.events.chunk_by(|a, b| a.host() == b.host()) {
            let Some(id) = events.first().and_then(Event::host) else {
                continue;
            };
            let before = self.host(id).map(|host| Texts::of(host));
            let after = events.iter().fold(before, Texts::after);
            if let Some(before) = before {
                removed.count_host(before);
                added.old_bytes += self.old_bytes_for(id);
            }
            if let Some(after) = after {
                added.count_host(after);
                let kept_names = before.map_or(0, Texts::names);
                written += after.names().saturating_sub(kept_names).max(1);
                last = after;
            }
        }
        let answered = match change.reply {
            Reply::Added(_) | Reply::Updated(_) => last,
            _ => Texts::default(),
        };
        added.long_bytes += answered.long_request_bytes(&change.stamp.by, &change.stamp.request);
        let replaced = self.kept_requests().next_replaced();
        removed.long_bytes += replaced.map_or(0, long_request_bytes);
        self.memory_with(added, removed, written)
    }

    /// What the newest snapshot grows by when this host is changed or deleted.
    fn old_bytes_for(&self, id: HostId) -> u64 {
        let Some(newest) = self.snapshots().next_back() else {
            return 0;
        };
        let old = self.kept_snapshots().old(newest.revision);
        match old.is_some_and(|old| old.contains_key(&id)) {
            true => 0,
            false => old_bytes(self.host(id).map(AsRef::as_ref)) as u64,
        }
    }

    /// The memory that a change with this reply needs at least. A node can thus recognise a change that is too large for
    /// it before it decodes the events, which need memory, too.
    pub fn memory_for_reply(&self, reply: &Reply) -> ChangeMemory {
        let (created, updated, deleted, records) = match reply {
            Reply::Imported(it) => (it.created, it.updated, it.deleted, it.records),
            Reply::RolledBack(it) => (it.created, it.updated, it.deleted, it.records),
            Reply::Edited(it) | Reply::Undone(it) => {
                (it.created, it.updated, it.deleted, it.records)
            }
            _ => Default::default(),
        };
        let created = created.saturating_add(records.created);
        let updated = updated.saturating_add(records.updated);
        let deleted = deleted.saturating_add(records.deleted);
        let of = |hosts: u32| RowCounts::of_hosts(hosts.into());
        let mut removed = of(deleted);
        if updated > 0 || deleted > 0 {
            // These may be the hosts with all aliases and long texts.
            let present = self.record_counts();
            removed.names += present.names - present.hosts;
            removed.long_bytes = present.long_bytes;
        }
        let written = u64::from(created) + u64::from(updated);
        self.memory_with(of(created), removed, written)
    }

    fn memory_with(&self, added: RowCounts, removed: RowCounts, written: u64) -> ChangeMemory {
        let before = self.record_counts();
        let after = RowCounts {
            hosts: (before.hosts + added.hosts).saturating_sub(removed.hosts),
            names: (before.names + added.names).saturating_sub(removed.names),
            old_bytes: before.old_bytes + added.old_bytes,
            long_bytes: (before.long_bytes + added.long_bytes).saturating_sub(removed.long_bytes),
        };
        ChangeMemory {
            before: before.memory_bytes(),
            after: after.memory_bytes(),
            // Long texts are also in the parts of the change.
            applying: written * APPLYING_BYTES + added.long_bytes,
            unused: self.unused_table_bytes(),
            deleting: match after.hosts > before.hosts {
                true => after.hosts * APPLYING_BYTES,
                false => 0,
            },
            deleted: before.hosts.saturating_sub(after.hosts) * APPLYING_BYTES,
            written,
        }
    }
}

impl ChangeMemory {
    /// Checks whether the leader may accept the change, for a member with this limit.
    ///
    /// - A member that cannot even hold the present hosts does not take part, and prevents no change.
    /// - A small change, of up to 100 names and records, is accepted as long as the member can hold the result.
    /// - A large change must leave room for its new records, within the limit. With a new list in place of the present one,
    ///   all records are new. If it adds hosts, it must also leave room for the deletion of all hosts in one change.
    /// - A deletion needs room for its records. There is always room for 6,000.
    ///
    /// # Errors
    /// [`OverMemory`] if the leader must reject it.
    pub const fn check_member(&self, limit: u64) -> Result<(), OverMemory> {
        if check(self.before, limit).is_err() {
            return Ok(());
        }
        let deletion = self.deleted.saturating_sub(self.unused);
        let most = tolerated(limit).saturating_add(SPARE_BYTES);
        if let Err(over) = within(self.before + deletion, most, limit) {
            return Err(over);
        }
        if self.written == 0 {
            return Ok(());
        }
        if self.is_small() {
            return match self.deleting {
                0 => check(self.after, limit),
                _ => within(self.after, filled(limit), limit),
            };
        }
        if let Err(over) = within(self.while_applied(), usable(limit), limit) {
            return Err(over);
        }
        check(self.after + self.deleting, limit)
    }

    /// Checks whether a node with this limit can apply the change, which the leader has accepted. The leader may not have
    /// known the limit. If it has, this cannot fail because of changes in between: more than the limit is tolerated.
    ///
    /// # Errors
    /// [`OverMemory`] if it cannot.
    pub const fn check_apply(&self, limit: u64) -> Result<(), OverMemory> {
        if self.is_small() {
            return Ok(());
        }
        check(self.while_applied(), limit)
    }

    const fn is_small(&self) -> bool {
        self.written <= SMALL_CHANGE
    }

    /// A change can use the memory that is reserved for the tables, as far as they are empty.
    const fn while_applied(&self) -> u64 {
        let beyond = self.applying.saturating_sub(self.unused);
        self.after.saturating_add(beyond)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_without_the_tables_matches_the_measurements() {
        for (hosts, measured) in [(0, 14.1), (50_000, 40.7)] {
            let bytes = RowCounts::of_hosts(hosts).memory_bytes() - TABLES_BYTES;
            let ratio = bytes as f64 / MIB as f64 / measured;
            assert!((0.9..1.1).contains(&ratio), "{hosts} hosts: {ratio}");
        }
    }

    /// A change that writes this many records of 1 KiB, with its other sizes in MiB.
    fn change(before: u64, after: u64, unused: u64, written: u64) -> ChangeMemory {
        ChangeMemory {
            before: before * MIB,
            after: after * MIB,
            applying: written * 1024,
            unused: unused * MIB,
            deleting: 0,
            deleted: 0,
            written,
        }
    }

    #[test]
    fn the_leader_accepts_what_every_member_can_hold() {
        // The limit is 32 MiB, and up to 36 MiB are tolerated.
        for (change, is_accepted, why) in [
            (change(26, 31, 4, 5000), true, "an import with room"),
            (change(26, 31, 3, 5000), false, "one beside fuller tables"),
            (change(26, 33, 12, 5000), false, "no room for the tables"),
            (change(26, 62, 12, 42_531), false, "a block list"),
            (change(33, 33, 0, 1), true, "one host above the limit"),
            (change(36, 37, 0, 1), false, "one host too many"),
            (change(36, 36, 0, 1), true, "an update"),
            (change(36, 37, 0, 0), true, "deletions"),
            (change(27, 27, 0, 5000), true, "a new list in its place"),
            (change(30, 30, 0, 5000), false, "no room for both lists"),
            (change(37, 60, 0, 42_531), true, "a suspended member"),
        ] {
            let checked = change.check_member(32 * MIB);
            assert_eq!(checked.is_ok(), is_accepted, "{why}: {checked:?}");
        }
    }

    #[test]
    fn many_new_hosts_leave_room_for_the_deletion_of_all() {
        for (deleting, is_accepted) in [(5, true), (6, false)] {
            let added = ChangeMemory {
                deleting: deleting * MIB,
                ..change(30, 31, 4, 1000)
            };
            assert_eq!(added.check_member(32 * MIB).is_ok(), is_accepted);
        }
    }

    /// One more host, or the deletion of some, on a node with these hosts and full tables.
    fn among(hosts: u64, deleted: u64) -> ChangeMemory {
        let after = if deleted == 0 {
            hosts + 1
        } else {
            hosts - deleted
        };
        ChangeMemory {
            before: RowCounts::of_hosts(hosts).memory_bytes(),
            after: RowCounts::of_hosts(after).memory_bytes(),
            deleting: if deleted == 0 {
                after * APPLYING_BYTES
            } else {
                0
            },
            deleted: deleted * APPLYING_BYTES,
            ..change(0, 0, 0, u64::from(deleted == 0))
        }
    }

    #[test]
    fn a_host_is_added_while_the_hosts_fit_and_a_refusal_has_a_remedy() {
        for (limit, hosts, fits) in [(32, 14_000, true), (64, 70_000, true), (64, 75_000, false)] {
            let (added, limit) = (among(hosts, 0), limit * MIB);
            assert_eq!(added.check_member(limit).is_ok(), fits, "{hosts}");
            let excess = hosts_to_delete(added.before, limit);
            assert_eq!(excess.is_none(), fits, "{hosts}");
            let fewer = among(hosts - excess.unwrap_or(0), 0);
            assert_eq!(fewer.check_member(limit), Ok(()));
            assert_eq!(hosts_to_delete(fewer.before, limit), None);
        }
        assert_eq!(hosts_to_delete(80 * MIB, 64 * MIB), None, "suspended");
    }

    #[test]
    fn a_full_node_deletes_its_hosts_in_parts() {
        assert!(among(80_000, 80_000).check_member(64 * MIB).is_err());
        assert_eq!(among(80_000, 6000).check_member(64 * MIB), Ok(()));
    }

    #[test]
    fn a_node_applies_small_changes_and_deletions_in_any_case() {
        for (change, is_applied) in [
            (change(26, 31, 0, 5000), true),
            (change(26, 32, 0, 5000), false),
            (change(30, 30, 0, 15_000), false),
            (change(37, 60, 0, 42_531), false),
            (change(40, 41, 0, 1), true),
            (change(40, 30, 0, 0), true),
        ] {
            let checked = change.check_apply(32 * MIB);
            assert_eq!(checked.is_ok(), is_applied, "{change:?}");
        }
    }

    #[test]
    fn a_limit_without_room_for_the_tables_holds_the_hosts_of_the_lowest_one() {
        let hosts = hosts_within(LIMIT_MIN);
        assert_eq!((hosts, hosts_within(LIMIT_WITH_TABLES)), (3566, 3640));
        assert!(hosts_within(LIMIT_WITH_TABLES + MIB) > 5000);
        let needed = RowCounts::of_hosts(hosts).memory_bytes();
        assert_eq!(check(needed, LIMIT_MIN), Ok(()));
    }

    #[test]
    fn an_error_names_both_numbers() {
        let error = check(50 * MIB + 1, 32 * MIB).unwrap_err();
        assert_eq!(
            error.to_string(),
            "the hosts need about 51 MiB of memory, and the limit is 32 MiB"
        );
    }
}
