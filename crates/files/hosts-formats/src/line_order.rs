//! The order of hosts in files.

use std::cmp::Ordering;
use std::sync::Arc;
use std::vec;

use hosts::{Address, Host, Projection, Timestamp};

/// The hosts in the order of the lines of a hosts file: by address, and those of one address in the order in which they
/// were created.
///
/// Resolvers answer a reverse lookup with the first line of an address, so a new host must not change it, and an import
/// must keep the order of its file. Earlier versions sorted by hostname instead. Hosts that were created before the
/// first [`FormatLevel`](hosts::FormatLevel) keep that order, and come first.
#[derive(Debug)]
pub(crate) struct LineOrder {
    hosts: Projection,
    /// The hosts from this address on were not taken yet; `None` after the last.
    next: Option<Address>,
    batch: vec::IntoIter<Arc<Host>>,
}

/// The fewest hosts that are taken at once: finding the next one in the projection costs more than reading on.
const BATCH: usize = 1024;

impl LineOrder {
    /// The hosts of this projection; a clone of one costs a few pointers.
    pub(crate) fn new(hosts: Projection) -> Self {
        Self {
            hosts,
            next: Some(Address::before_all()),
            batch: Vec::new().into_iter(),
        }
    }

    /// These hosts, which are in this order already.
    pub(super) fn of_sorted(hosts: Vec<Arc<Host>>) -> Self {
        Self {
            hosts: Projection::new(),
            next: None,
            batch: hosts.into_iter(),
        }
    }

    /// Takes the next hosts, always all hosts of an address.
    fn take_batch(&mut self) {
        let Some(next) = self.next else {
            return;
        };
        let since = first_level(&self.hosts);
        let hosts = || self.hosts.hosts_between(next, Address::after_all(), None);
        let first = hosts().next().and_then(|host| host.address());
        let list = first
            .zip(since)
            .and_then(|(first, since)| self.long_list(first, since));
        let batch = list.unwrap_or_else(|| {
            let mut batch = next_addresses(hosts());
            if let Some(since) = since {
                for of_address in batch.chunk_by_mut(|a, b| a.data == b.data) {
                    sort(of_address, since);
                }
            }
            batch
        });
        self.next = batch.last().and_then(|last| last.address()?.successor());
        self.batch = batch.into_iter();
    }

    /// The hosts of `address` in order, if it is the one of a block list, with many of all hosts.
    ///
    /// They are read in the order of their ids. That is the order of their creation, so they need not be sorted, and
    /// mostly their order in memory. In the order of names, almost every host would have to be fetched from memory.
    fn long_list(&self, address: Address, since: Timestamp) -> Option<Vec<Arc<Host>>> {
        let many = BATCH.max(self.hosts.len() / 4);
        if !self.hosts.has_names_at(address, many) {
            return None;
        }
        let hosts = self.hosts.by_id().values();
        let hosts = hosts.filter(|host| host.data == address);
        let mut hosts: Vec<_> = hosts.cloned().collect();
        if hosts.iter().any(|host| host.created < since) {
            return None;
        }
        // An import can choose the ids. The sort takes O(n) if there is nothing to do.
        hosts.sort_by_key(|host| (host.created, host.id));
        Some(hosts)
    }
}

impl Iterator for LineOrder {
    type Item = Arc<Host>;

    fn next(&mut self) -> Option<Arc<Host>> {
        if self.batch.len() == 0 {
            self.take_batch();
        }
        self.batch.next()
    }
}

/// Takes the hosts of the next addresses. An address with many hosts is returned alone.
fn next_addresses<'a>(hosts: impl Iterator<Item = &'a Arc<Host>>) -> Vec<Arc<Host>> {
    let mut batch: Vec<Arc<Host>> = Vec::new();
    // The number of hosts before those of the last address.
    let mut before = 0;
    for host in hosts {
        if batch.last().is_some_and(|last| last.data != host.data) {
            if batch.len() >= BATCH {
                break;
            }
            before = batch.len();
        } else if before > 0 && batch.len() - before >= BATCH {
            batch.truncate(before);
            break;
        }
        batch.push(Arc::clone(host));
    }
    batch
}

/// Sorts the hosts of one address, which are in the order of lists.
fn sort(hosts: &mut [Arc<Host>], since: Timestamp) {
    let is_old = |host: &Host| host.created < since;
    if hosts.len() > 1 && !hosts.iter().all(|host| is_old(host)) {
        // The sort is stable, so hosts with equal keys keep the order of lists. The bytes have the order of the id, and
        // need less memory.
        hosts.sort_by_cached_key(|host| match is_old(host) {
            true => (Timestamp::default(), [0; 16]),
            false => (host.created, host.id.as_u128().to_be_bytes()),
        });
    }
}

/// Compares two hosts by the places of their lines. `since` is the result of [`first_level`].
pub(super) fn compare(a: &Host, b: &Host, since: Option<Timestamp>) -> Ordering {
    let is_new = |host: &Host| since.is_some_and(|since| host.created >= since);
    let by_address = a.data.cmp(&b.data);
    by_address.then_with(|| match (is_new(a), is_new(b)) {
        (false, false) => a.hostname.cmp(&b.hostname),
        (true, true) => (a.created, a.id).cmp(&(b.created, b.id)),
        (one, other) => one.cmp(&other),
    })
}

/// The time of the first format level, from which on hosts keep the order of their creation; `None` before it was set.
pub(super) fn first_level(hosts: &Projection) -> Option<Timestamp> {
    hosts.position().level.map(|level| level.since)
}
