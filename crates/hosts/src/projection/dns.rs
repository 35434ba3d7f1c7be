//! Finds records, and what a DNS server answers.
//!
//! A name is given as text, because a query may ask for one that no row can have: in lower case, without the last dot,
//! and empty for the root.

use std::sync::Arc;

use super::Projection;
use super::name_index::is_within;
use crate::host::{Host, HostId};
use crate::limits::CNAMES_MAX;
use crate::projection::line_order::first_line;
use crate::record::{Data, Record, RecordName, RecordType, Ttl};
use crate::value::{Address, Hostname, Revision};

/// What the enabled hosts and records say about a name (RFC 4592).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lookup<'a> {
    /// Its hosts and records.
    Rows(Vec<&'a Arc<Host>>),
    /// The records of the wildcard that covers it.
    Wildcard(Vec<&'a Arc<Host>>),
    /// It has no rows, but names below it have.
    Empty,
    /// It does not exist.
    Absent,
}

impl Projection {
    /// All records, disabled ones included. Those of a name follow each other, before those of the names below it.
    pub fn records(&self) -> impl Iterator<Item = &Arc<Host>> {
        self.records.rows()
    }

    /// How many records there are, disabled ones included.
    pub fn records_len(&self) -> usize {
        self.records.0.len()
    }

    /// The hosts with this hostname or alias, then the records with this name; disabled ones included.
    pub fn stored_at(&self, name: &RecordName) -> Vec<&Arc<Host>> {
        let hosts = self.by_name.at(&name.hostname);
        let hosts = hosts.take_while(|_| !name.wildcard);
        hosts.chain(self.records_at(name)).collect()
    }

    /// The hosts with this name, or the records of this wildcard.
    pub(crate) fn rows_at(&self, name: &RecordName) -> impl Iterator<Item = &Arc<Host>> {
        let wildcard = name.wildcard;
        let index = if wildcard {
            &self.records
        } else {
            &self.by_name
        };
        let rows = index.at(&name.hostname);
        rows.filter(move |row| row.data.is_wildcard() == wildcard)
    }

    pub(crate) fn records_at<'a>(
        &'a self,
        name: &RecordName,
    ) -> impl Iterator<Item = &'a Arc<Host>> + use<'a> {
        let wildcard = name.wildcard;
        let records = self.records.at(&name.hostname);
        records.filter(move |row| row.data.is_wildcard() == wildcard)
    }

    /// The host or record with this data and name.
    pub fn owner_of(&self, data: &Data, name: &Hostname) -> Option<HostId> {
        match data {
            Data::Address(address) => self.owner(*address, name),
            Data::Record(_) => self.records.get(name, data).map(|row| row.id),
        }
    }

    /// Looks a name up. A wildcard covers the names below its domain, except existing ones and the names below those.
    /// Unlike in RFC 4592, it also covers a name that exists only because of underscore labels below that name: an ACME
    /// order or a service record takes no address away.
    pub fn lookup(&self, name: &str) -> Lookup<'_> {
        let (rows, has_below) = self.node(name);
        if !rows.is_empty() {
            return Lookup::Rows(rows);
        }
        let mut rest = name;
        while self.records_len() > 0
            && self.hiding_row(rest).is_none()
            && let Some((label, parent)) = rest.split_once('.')
        {
            // A wildcard is a name that exists, so it does not cover those below it. Its copies in a transfer do not either.
            if label == "*" && rest != name && self.zone_rows(parent).next().is_some() {
                break;
            }
            let covering = self.wildcard_of(parent);
            if !covering.is_empty() {
                return Lookup::Wildcard(covering);
            }
            rest = parent;
        }
        if has_below {
            Lookup::Empty
        } else {
            Lookup::Absent
        }
    }

    /// The enabled records of the wildcard of a domain.
    pub(crate) fn wildcard_of(&self, domain: &str) -> Vec<&Arc<Host>> {
        let rows = self.records.at(&Hostname::bound(domain));
        rows.filter(|row| row.enabled && row.data.is_wildcard())
            .collect()
    }

    /// The first row that keeps the wildcards above `name` from covering it: an enabled row at `name`, or below `name`
    /// without an underscore label on the way.
    pub(crate) fn hiding_row(&self, name: &str) -> Option<(&Hostname, &Arc<Host>)> {
        self.zone_rows(name).find(|(other, _)| {
            let below = other.as_str().strip_suffix(name).unwrap_or_default();
            !below.split('.').any(|label| label.starts_with('_'))
        })
    }

    /// The enabled rows of a name, and whether there are some below it.
    fn node(&self, name: &str) -> (Vec<&Arc<Host>>, bool) {
        let (mut rows, mut has_below) = (Vec::new(), false);
        for index in [&self.by_name, &self.records] {
            let entries = index.starting_at(name, None);
            let entries = entries.take_while(|(other, _)| is_within(other.as_str(), name));
            for (other, row) in entries.filter(|(_, row)| row.enabled) {
                if other.as_str() != name || row.data.is_wildcard() {
                    has_below = true;
                    break;
                }
                rows.push(row);
            }
        }
        (rows, has_below)
    }

    /// The enabled rows at and below a name: the hosts, once for each of their names, then the records. The name of a
    /// wildcard is without `*.`.
    pub fn zone_rows<'a>(
        &'a self,
        zone: &str,
    ) -> impl Iterator<Item = (&'a Hostname, &'a Arc<Host>)> + use<'a> {
        let zone = Hostname::bound(zone);
        let rows = self.by_name.within(&zone).chain(self.records.within(&zone));
        rows.filter(|(_, row)| row.enabled)
    }

    /// The first name of an address in the hosts file. The unspecified addresses of block lists have none.
    pub fn reverse(&self, address: Address) -> Option<&Hostname> {
        if address.ip().is_unspecified() {
            return None;
        }
        first_line(self, address).map(|host| &host.hostname)
    }

    /// The addresses in `first..=last` that have a reverse name, each with this name.
    pub fn reverse_rows(
        &self,
        first: Address,
        last: Address,
    ) -> impl Iterator<Item = (Address, &Hostname)> {
        let next = move |from| self.hosts_between(from, last, None).next()?.address();
        let addresses = std::iter::successors(next(first), move |it| next(it.successor()?));
        addresses.filter_map(|address| Some((address, self.reverse(address)?)))
    }

    /// Whether an address in `first..=last` has a reverse name.
    pub fn has_address_in(&self, first: Address, last: Address) -> bool {
        self.reverse_rows(first, last).next().is_some()
    }

    /// The TTL of a row: its own, or the default. That is short for a name with a health check, and for a CNAME that
    /// leads to one. [`Projection::visible`] may lack the host with the check.
    pub fn ttl(&self, row: &Host) -> Ttl {
        row.ttl.unwrap_or_else(
            || match self.has_policies() && self.is_checked(row, CNAMES_MAX) {
                true => Ttl::CHECKED,
                false => Ttl::DEFAULT,
            },
        )
    }

    fn is_checked(&self, row: &Host, steps: usize) -> bool {
        let Some(record) = row.record() else {
            let has_check = |host: &&Arc<Host>| host.check().is_some();
            return self.has_policy(&row.hostname)
                && self.named(&row.hostname).iter().any(has_check);
        };
        let cname = Some(record).filter(|it| it.kind() == RecordType::CNAME && steps > 0);
        let target = cname.and_then(Record::target);
        match target.map(|target| self.lookup(target.as_str())) {
            Some(Lookup::Rows(rows) | Lookup::Wildcard(rows)) => {
                rows.iter().any(|row| self.is_checked(row, steps - 1))
            }
            _ => false,
        }
    }

    /// The serial of all zones: the second of the first format level plus the last revision that changed an answer,
    /// modulo 2³². It is equal on all nodes, and rises when a cluster is created again. After a recovery it counts from
    /// the serial and the revision of that. A node that decides alone adds its offset, and raises the serial when it rejoins.
    pub fn serial(&self) -> u32 {
        self.serial_at(self.position.rendered)
    }

    /// As [`Self::serial`], but it also rises with each change that affects no answer, such as that of an owner. Both are
    /// equal after a change of an answer.
    pub fn revision_serial(&self) -> u32 {
        self.serial_at(self.revision())
    }

    fn serial_at(&self, revision: Revision) -> u32 {
        let level = self.position.level;
        let since = level.map_or(0, |level| level.since.as_millis() / 1000);
        let base = self.position.recovery.map_or(since, |last| {
            u64::from(last.serial).wrapping_sub(last.revision.get())
        });
        let [b0, b1, b2, b3, ..] = base.wrapping_add(revision.get()).to_le_bytes();
        let shared = u32::from_le_bytes([b0, b1, b2, b3]).wrapping_add(self.position.serial_raise);
        shared.wrapping_add(self.serial_offset())
    }
}
