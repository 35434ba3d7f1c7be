//! The list of one node: as it travels, and as other nodes hold it.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use hosts::Hostname;
use hosts::failover::Site;
use thiserror::Error;

use crate::file::{Mac, Source, is_of_a_device};
use crate::time::{MINUTE, Millis, WEEK, duration, millis};

/// A list in a message. Its times are relative, so the clocks of nodes need not agree.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct List {
    /// Its node and its version.
    pub version: Version,
    /// The site of its node; empty for none.
    pub site: String,
    /// The domain of its leases.
    pub domain: String,
    /// Whether its node runs OpenWrt, where reservations have another form.
    pub on_openwrt: bool,
    /// At most [`LEASES_MAX`] leases and containers.
    pub leases: Vec<Shared>,
}

/// Which list of a node is held. The higher counter is newer; between equal ones, the higher hash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Version {
    /// The name of the node, which outlasts its id.
    pub node: String,
    /// Raised by the node with each list, also above those of its earlier runs.
    pub counter: u64,
    /// Of the content.
    pub hash: u64,
    /// How long the holder has had no news of the node, directly or through others.
    pub silent: Duration,
}

/// A lease, or a name of a container, in a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shared {
    /// One label; for a container, the full name.
    pub name: String,
    /// The address of the device.
    pub address: Ipv4Addr,
    /// Its hardware address.
    pub mac: Option<Mac>,
    /// Where it comes from.
    pub source: Source,
    /// The time until its end; `None` for no end.
    pub left: Option<Duration>,
    /// The time since its last renewal.
    pub age: Duration,
    /// Of leases with one name, the highest rank wins. Unlike an age, it is the same on every node.
    pub rank: u64,
    /// Whether its file no longer has it.
    pub remembered: bool,
    /// Whether its address is not in the `networks` of its node.
    pub outside: bool,
}

/// Why a list of another node is rejected.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidList {
    /// It has more than [`LEASES_MAX`] entries.
    #[error("the list has more than {LEASES_MAX} leases")]
    TooLong,
    /// Its domain is no host name.
    #[error("the domain of the list is invalid")]
    Domain,
    /// Its site is no site.
    #[error("the site of the list is invalid")]
    Site,
}

/// A valid [`Shared`], with times on this node's monotonic clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Entry {
    pub(crate) name: Hostname,
    pub(crate) address: Ipv4Addr,
    pub(crate) mac: Option<Mac>,
    pub(crate) source: Source,
    pub(crate) ends: Option<Millis>,
    pub(crate) renewed: Millis,
    pub(crate) rank: u64,
    pub(crate) remembered: bool,
    pub(crate) outside: bool,
}

impl Entry {
    fn received(shared: &Shared, now: Millis) -> Option<Self> {
        let is_in_form = shared.source == Source::Container || !shared.name.contains('.');
        let name = Hostname::stored(&shared.name).ok()?;
        (is_in_form && is_of_a_device(shared.address)).then(|| Self {
            name,
            address: shared.address,
            mac: shared.mac,
            source: shared.source,
            ends: shared.left.map(|left| now + millis(left)),
            renewed: now - millis(shared.age),
            rank: shared.rank,
            remembered: shared.remembered,
            outside: shared.outside,
        })
    }

    fn shared(&self, now: Millis) -> Shared {
        Shared {
            name: self.name.as_str().to_owned(),
            address: self.address,
            mac: self.mac,
            source: self.source,
            left: self.ends.map(|ends| duration(ends - now)),
            age: duration(now - self.renewed),
            rank: self.rank,
            remembered: self.remembered,
            outside: self.outside,
        }
    }

    pub(crate) fn is_container(&self) -> bool {
        self.source == Source::Container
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

/// What a list says about its node.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    pub(crate) node: Arc<str>,
    pub(crate) site: Option<Site>,
    pub(crate) domain: Hostname,
    pub(crate) on_openwrt: bool,
}

/// A valid [`List`].
#[derive(Clone, Debug)]
pub(crate) struct Held {
    pub(crate) origin: Origin,
    /// The counter and the hash.
    pub(crate) order: (u64, u64),
    /// The last news of its node.
    pub(crate) heard: Millis,
    pub(crate) entries: Vec<Entry>,
}

impl Held {
    /// Validates a list, and leaves out its invalid entries.
    pub(crate) fn received(list: &List, now: Millis) -> Result<Self, InvalidList> {
        if list.leases.len() > LEASES_MAX {
            return Err(InvalidList::TooLong);
        }
        let entries = list
            .leases
            .iter()
            .filter_map(|shared| Entry::received(shared, now));
        Ok(Self {
            origin: Origin {
                node: list.version.node.as_str().into(),
                site: Site::parse_optional(&list.site).map_err(|_| InvalidList::Site)?,
                domain: Hostname::stored(&list.domain).map_err(|_| InvalidList::Domain)?,
                on_openwrt: list.on_openwrt,
            },
            order: list.version.order(),
            heard: now - millis(list.version.silent),
            entries: entries.collect(),
        })
    }

    pub(crate) fn version(&self, now: Millis) -> Version {
        Version {
            node: self.origin.node.as_ref().to_owned(),
            counter: self.order.0,
            hash: self.order.1,
            silent: duration(now - self.heard),
        }
    }

    pub(crate) fn list(&self, now: Millis) -> List {
        List {
            version: self.version(now),
            site: Site::text_of(self.origin.site.as_ref()),
            domain: self.origin.domain.as_str().to_owned(),
            on_openwrt: self.origin.on_openwrt,
            leases: self.entries.iter().map(|entry| entry.shared(now)).collect(),
        }
    }

    /// The entries that count. While its node answers, all do: it reports an end at once, and a renewal late.
    pub(crate) fn live(&self, now: Millis) -> impl Iterator<Item = &Entry> {
        let silent = now - self.heard;
        self.entries.iter().filter(move |entry| match entry.ends {
            _ if entry.is_container() => silent < CONTAINER_SILENCE,
            Some(ends) => silent < AUTHORITY || now < ends,
            None => silent < WEEK,
        })
    }
}

impl Version {
    pub(crate) const fn order(&self) -> (u64, u64) {
        (self.counter, self.hash)
    }
}

/// The most leases and containers of one node.
pub const LEASES_MAX: usize = 1024;

/// The largest message with a list. The list of a node always fits.
pub const LIST_BYTES_MAX: usize = 256 << 10;

/// How long after the last news of its node a list is authoritative.
const AUTHORITY: Millis = 3 * MINUTE;

/// How long the names of containers stay after the last news of their node.
const CONTAINER_SILENCE: Millis = 10 * MINUTE;
