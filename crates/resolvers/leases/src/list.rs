//! The list of one node.
//!
//! In a table, its times are instants of the monotonic clock. In a message they count from the present, so the clocks of
//! nodes need not agree.

use std::net::Ipv4Addr;
use std::sync::Arc;

use hosts::failover::Site;
use hosts::{Hostname, Mac};

use crate::file::{Source, is_of_a_device};
use crate::time::{MINUTE, Millis, WEEK, shifted};

/// The leases and containers of one node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct List {
    /// Its node and its version.
    pub version: Version,
    /// The site of its node.
    pub site: Option<Site>,
    /// The domain of its leases.
    pub domain: Hostname,
    /// Whether its node runs OpenWrt, where reservations have another form.
    pub on_openwrt: bool,
    /// At most [`LEASES_MAX`].
    pub entries: Vec<Entry>,
}

impl List {
    /// The list as a message that is sent at `now`.
    pub(crate) fn sent(&self, now: Millis) -> Self {
        let mut list = self.clone();
        list.version = self.version.sent(now);
        list.entries.iter_mut().for_each(|entry| entry.shift(-now));
        list
    }

    /// The list in a message that arrives at `now`, without its invalid entries.
    pub(crate) fn received(mut self, now: Millis) -> Self {
        self.version.heard = shifted(self.version.heard, now);
        self.entries.retain(Entry::is_valid);
        self.entries.iter_mut().for_each(|entry| entry.shift(now));
        self
    }

    pub(crate) const fn node(&self) -> &Arc<str> {
        &self.version.node
    }

    /// The entries that count. While its node answers, all do: it reports an end at once, and a renewal late.
    pub(crate) fn live(&self, now: Millis) -> impl Iterator<Item = &Entry> {
        let silent = now - self.version.heard;
        self.entries.iter().filter(move |entry| match entry.ends {
            _ if entry.is_container() => silent < CONTAINER_SILENCE,
            Some(ends) => silent < AUTHORITY || now < ends,
            None => silent < WEEK,
        })
    }
}

/// Which list of a node is held. The higher counter is newer; between equal ones, the higher hash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Version {
    /// The name of the node, which outlasts its id.
    pub node: Arc<str>,
    /// Raised by the node with each list, also above those of its earlier runs.
    pub counter: u64,
    /// Of the content.
    pub hash: u64,
    /// The holder's last news of the node, directly or through others.
    pub heard: Millis,
}

impl Version {
    pub(crate) fn sent(&self, now: Millis) -> Self {
        Self {
            heard: self.heard.min(now) - now,
            ..self.clone()
        }
    }

    pub(crate) const fn order(&self) -> (u64, u64) {
        (self.counter, self.hash)
    }
}

/// A lease, or a name of a container.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    /// One label; for a container, the full name. A lease without a valid name has one with a dot, which earlier versions drop.
    pub name: Hostname,
    /// The address of the device.
    pub address: Ipv4Addr,
    /// Its hardware address.
    pub mac: Option<Mac>,
    /// Where it comes from.
    pub source: Source,
    /// Its end, if it has one.
    pub ends: Option<Millis>,
    /// Its last renewal.
    pub renewed: Millis,
    /// Of leases with one name, the highest rank wins. Unlike `renewed`, it is the same on every node.
    pub rank: u64,
    /// Whether its file no longer has it.
    pub remembered: bool,
    /// Whether its address is not in the `networks` of its node.
    pub outside: bool,
}

impl Entry {
    fn is_valid(&self) -> bool {
        let is_label = !self.name.as_str().contains('.');
        (is_label || self.is_container() || self.is_nameless()) && is_of_a_device(self.address)
    }

    fn shift(&mut self, by: Millis) {
        self.ends = self.ends.map(|ends| shifted(ends, by));
        self.renewed = shifted(self.renewed, by);
    }

    pub(crate) fn is_container(&self) -> bool {
        self.source == Source::Container
    }

    /// Whether it only tells that its address is in use.
    pub(crate) fn is_nameless(&self) -> bool {
        !self.is_container() && self.name.as_str() == NO_NAME
    }

    /// What entries that compete by rank have in common, besides the domain of a lease.
    pub(crate) fn claim(&self) -> (bool, &Hostname) {
        (self.is_container(), &self.name)
    }

    /// Whether the two are equal, or differ only by a renewal.
    pub(crate) fn is_same_lease(&self, other: &Self) -> bool {
        let parts = |it: &Self| (it.address, it.mac, it.source, it.remembered, it.outside);
        self.name == other.name && parts(self) == parts(other)
    }
}

pub(crate) const NO_NAME: &str = "no.name";

/// The most leases and containers of one node.
pub const LEASES_MAX: usize = 1024;

/// How long after the last news of its node a list is authoritative.
const AUTHORITY: Millis = 3 * MINUTE;

/// How long the names of containers stay after the last news of their node.
const CONTAINER_SILENCE: Millis = 10 * MINUTE;
