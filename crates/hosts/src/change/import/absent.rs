//! Columns that an imported file lacks. Existing hosts keep these fields (ADR 45).

use std::collections::BTreeMap;

use crate::change::ImportRow;
use crate::failover::{Failover, with_failover};
use crate::host::{HostFields, HostId};
use crate::projection::Projection;
use crate::value::Aliases;

/// The fields for which a file has no column, as bits. Nodes exchange the bits.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Absent(pub u16);

impl Absent {
    /// The aliases.
    pub const ALIASES: u16 = 1;
    /// The tags.
    pub const TAGS: u16 = 1 << 1;
    /// The comment.
    pub const COMMENT: u16 = 1 << 2;
    /// Whether the row is enabled.
    pub const STATE: u16 = 1 << 3;
    /// The TTL.
    pub const TTL: u16 = 1 << 4;
    /// The end.
    pub const EXPIRES: u16 = 1 << 5;
    /// All of the above.
    pub const HOST: u16 = 0b11_1111;
    /// The bit of the check.
    pub const CHECK: u16 = 1 << 6;
    /// The bit of the interval.
    pub const INTERVAL: u16 = 1 << 7;
    /// The bit of the timeout.
    pub const TIMEOUT: u16 = 1 << 8;
    /// The bit of the mode.
    pub const MODE: u16 = 1 << 9;
    /// The bit of the drain.
    pub const DRAINED: u16 = 1 << 10;
    /// The parts of a failover that a file can lack although it has the priority.
    pub const FAILOVER: u16 = 0b11111 << 6;
    /// The statuses that pass a check.
    pub const STATUS: u16 = 1 << 11;
    /// The text that a check looks for.
    pub const CONTAINS: u16 = 1 << 12;
    /// The name in the request of a check.
    pub const HOST_NAME: u16 = 1 << 13;
    /// The time for which the probes of a check must fail.
    pub const DOWN_AFTER: u16 = 1 << 14;
    /// The four options of a check.
    pub const OPTIONS: u16 = 0b1111 << 11;

    /// Whether it has one of these fields.
    pub const fn includes(self, fields: u16) -> bool {
        self.0 & fields != 0
    }

    /// Gives `row` these fields of `old`.
    pub fn fill(self, row: &mut HostFields, old: &HostFields) {
        if self.includes(Self::ALIASES) {
            row.aliases = old.aliases.without(&row.hostname);
        }
        if self.includes(Self::TAGS) {
            row.tags = old.tags.clone();
        }
        if self.includes(Self::COMMENT) {
            row.comment.clone_from(&old.comment);
        }
        if self.includes(Self::STATE) {
            row.enabled = old.enabled;
        }
        row.ttl = row.ttl.or(old.ttl.filter(|_| self.includes(Self::TTL)));
        let expires = old.expires.filter(|_| self.includes(Self::EXPIRES));
        row.expires = row.expires.or(expires);
        let (Some(mut new), Some(old)) = (row.failover().cloned(), old.failover()) else {
            return;
        };
        if self.includes(Self::CHECK) {
            new.check.clone_from(&old.check);
        } else if let (Some(new), Some(old)) = (&mut new.check, &old.check) {
            *new = new.keeping(self, old);
        }
        // A mode that needs a check ends with the check.
        if self.includes(Self::MODE) && old.mode.fits(new.check.as_ref()).is_ok() {
            new.mode = old.mode;
        }
        new.drained |= self.includes(Self::DRAINED) && old.drained;
        row.policy = with_failover(row.policy.as_deref(), Some(new));
    }
}

/// The normalised fields of `rows`, with the absent fields of the host that each row replaces. A host gives up an alias
/// that the file has as a name of its own. A new host is drained if its address is.
pub(super) fn completed(hosts: &Projection, rows: &[ImportRow]) -> Vec<HostFields> {
    let mut fields: Vec<HostFields> = rows.iter().map(|row| row.host.normalised()).collect();
    let by_id = |row: &ImportRow| hosts.host(row.id?).filter(|host| !host.is_record());
    let partial = || (rows.iter().enumerate()).filter(|(_, row)| row.absent != Absent::default());
    // As in the import, rows with ids come first.
    let mut first_rows: BTreeMap<HostId, &HostFields> = BTreeMap::new();
    let mut listed = BTreeMap::new();
    for (index, row) in partial() {
        if let Some(host) = by_id(row) {
            first_rows.entry(host.id).or_insert(&row.host);
        }
        if row.absent.includes(Absent::ALIASES) && hosts.names_len() > hosts.len() {
            listed.insert((&row.host.data, &row.host.hostname), index);
        }
    }
    for (index, row) in partial() {
        let (data, hostname) = (&row.host.data, &row.host.hostname);
        let mut owners = (row.host.names()).filter_map(|name| hosts.owner_of(data, name));
        let is_replaced = |id: &HostId| {
            let first = first_rows.entry(*id).or_insert(&row.host);
            first.data == *data && first.hostname == *hostname
        };
        let old = by_id(row).or_else(|| hosts.host(owners.find(is_replaced)?));
        let Some(new) = fields.get_mut(index) else {
            continue;
        };
        let Some(old) = old else {
            if let Some(failover) = new
                .failover()
                .filter(|_| row.absent.includes(Absent::DRAINED))
            {
                let drained = data.address().is_some_and(|it| hosts.is_drained(it));
                let failover = Failover {
                    drained,
                    ..failover.clone()
                };
                new.policy = with_failover(new.policy.as_deref(), Some(failover));
            }
            continue;
        };
        row.absent.fill(new, old);
        if row.absent.includes(Absent::ALIASES) && !new.aliases.is_empty() {
            let kept = (new.aliases.iter()).filter(|name| !listed.contains_key(&(data, *name)));
            new.aliases = Aliases::new(kept.cloned().collect()).expect("no alias is added");
        }
    }
    fields
}
