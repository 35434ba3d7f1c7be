//! The lists of all nodes, as one node holds them. Each list has one writer, so the newer version simply wins.
//!
//! A starting node offers no list until another node has shown what it holds of the earlier one. An empty list would
//! otherwise replace the leases that the node has lost in a reboot.

use std::collections::{BTreeMap, VecDeque};
use std::mem::take;
use std::net::Ipv4Addr;
use std::sync::Arc;

use hosts::failover::Site;
use hosts::{Hostname, Mac, Network, Projection, sha256};

use crate::containers::Containers;
use crate::file::LeaseFile;
use crate::lines::Ipv6Addresses;
use crate::list::{Entry, List, Version};
use crate::names::{Input, Names};
use crate::own::Own;
use crate::resolver::{LocalResolver, UnknownResolver};
use crate::time::{MINUTE, Millis, Now, shifted};
use crate::warnings::Omissions;

/// This node's leases and the lists of the other members. Changes take effect with the next [`Table::tick`].
#[derive(Clone, Debug)]
pub struct Table {
    networks: Vec<Network>,
    share: bool,
    /// The names of all nodes, by id.
    members: BTreeMap<u64, String>,
    /// The IPv4 addresses of nodes, by id.
    node_addresses: BTreeMap<u64, Ipv4Addr>,
    own: Own,
    /// This node's list with all renewals.
    current: List,
    /// What `current` lacks.
    omissions: Omissions,
    ipv6: Ipv6Addresses,
    /// This node's list as the others get it.
    offered: Option<List>,
    /// The highest counter of this node's lists; `None` until another node has told it.
    counter: Option<u64>,
    /// The hashes of the last offered lists, which a slow answer may bring back.
    recent: VecDeque<u64>,
    /// The first renewal that `offered` lacks.
    renewed_since: Option<Millis>,
    /// By node, each with the number of entries that counted at the last tick.
    others: BTreeMap<Arc<str>, (List, usize)>,
    /// The lead of the wall clock in the last names.
    offset: Millis,
    due: Due,
}

/// The settings of this node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// Its name.
    pub node: String,
    /// Its site: it uses only the lists of this site.
    pub site: Option<Site>,
    /// The domain of its leases.
    pub domain: Hostname,
    /// Its leases count only in these networks.
    pub networks: Vec<Network>,
    /// Whether other nodes get its leases; if not, they get an empty list.
    pub share: bool,
    /// Whether it runs OpenWrt.
    pub on_openwrt: bool,
}

/// What the node has to do after a [`Table::tick`].
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub struct Due {
    /// Call every member.
    pub share: bool,
    /// Call [`Table::names`] again.
    pub names: bool,
}

impl Table {
    /// A table without leases and members.
    pub fn new(settings: Settings) -> Self {
        let version = Version {
            node: settings.node.into(),
            counter: 0,
            hash: 0,
            // A node always has news of itself.
            heard: Millis::MAX,
        };
        Self {
            networks: settings.networks,
            share: settings.share,
            members: BTreeMap::new(),
            node_addresses: BTreeMap::new(),
            own: Own::default(),
            current: List {
                version,
                site: settings.site,
                domain: settings.domain,
                on_openwrt: settings.on_openwrt,
                entries: Vec::new(),
            },
            omissions: Omissions::default(),
            ipv6: Ipv6Addresses::new(),
            offered: None,
            counter: None,
            recent: VecDeque::new(),
            renewed_since: None,
            others: BTreeMap::new(),
            offset: 0,
            due: Due::default(),
        }
    }

    /// Sets the names of the members by id, with this node, and drops the lists of all other nodes.
    pub fn set_members(&mut self, members: BTreeMap<u64, String>) {
        if members != self.members {
            self.others
                .retain(|node, _| members.values().any(|name| **name == **node));
            self.members = members;
            self.due = Due {
                share: true,
                names: true,
            };
        }
    }

    /// Sets the addresses of the nodes by id. Only a lease for a node's address may have the name of that node.
    pub fn set_node_addresses(&mut self, addresses: BTreeMap<u64, Ipv4Addr>) {
        self.due.names |= addresses != self.node_addresses;
        self.node_addresses = addresses;
    }

    /// Replaces [`Settings::networks`].
    pub fn set_networks(&mut self, networks: Vec<Network>) {
        self.due.names |= networks != self.networks;
        self.networks = networks;
    }

    /// Sets the content of the lease file with this index; that of an absent file is the default. The leases of the
    /// first call for an index have an unknown age, and those that change later were just renewed.
    pub fn set_file(&mut self, index: usize, file: LeaseFile, now: Now) {
        self.own.set_file(index, &file, now);
        self.due.names = true;
    }

    /// Sets the running containers, whose names get `address`.
    pub fn set_containers(&mut self, containers: Containers, address: Ipv4Addr, now: Now) {
        self.own.set_containers(containers, address, now);
        self.due.names = true;
    }

    /// The versions of all lists that this node can send.
    pub fn versions(&self, now: Now) -> Vec<Version> {
        let versions = self.lists().map(|list| list.version.sent(now.instant()));
        versions.collect()
    }

    /// The lists that a node with these versions lacks.
    pub fn newer_than(&self, theirs: &[Version], now: Now) -> Vec<List> {
        let lists = self.lists().filter_map(|list| if_newer(list, theirs, now));
        lists.collect()
    }

    /// This node's list, if a node with these versions lacks it.
    pub fn own_if_newer(&self, theirs: &[Version], now: Now) -> Option<List> {
        if_newer(self.offered.as_ref()?, theirs, now)
    }

    fn lists(&self) -> impl Iterator<Item = &List> {
        let others = self.others.values().map(|(list, _)| list);
        self.offered.iter().chain(others)
    }

    /// Notes a request or an answer of the node `from` with its versions, after its lists were received.
    pub fn heard(&mut self, from: &str, theirs: &[Version], now: Now) {
        let news = theirs.iter().map(|it| (&*it.node, it.heard));
        for (node, heard) in news.chain([(from, 0)]) {
            if let Some((List { version, .. }, _)) = self.others.get_mut(node) {
                version.heard = version.heard.max(shifted(heard, now.instant()));
            }
        }
        if self.counter.is_none() && theirs.iter().all(|it| it.node != *self.current.node()) {
            self.counter = Some(0);
            self.due.names = true;
        }
    }

    /// Takes a list if it is newer than the one that is held, and from a member. A list of this node is from an earlier
    /// run: its leases are remembered, and the counter continues above it.
    pub fn receive(&mut self, list: List, now: Now) {
        let mut list = list.received(now.instant());
        let (node, order) = (Arc::clone(list.node()), list.version.order());
        if node == *self.current.node() {
            self.counter = self.counter.max(Some(list.version.counter));
            self.offered.take_if(|own| own.version.order() < order);
            if self.share && !self.recent.contains(&list.version.hash) {
                self.own.recall(list.entries, now);
            }
            self.due.names = true;
        } else if self.members.values().any(|name| **name == *node) {
            if let Some((old, _)) = self.others.get(&node) {
                if old.version.order() >= order {
                    return;
                }
                list.version.heard = list.version.heard.max(old.version.heard);
            }
            self.others.insert(node, (list, 0));
            self.due.names = true;
        }
    }

    /// Empties the list of a member that no longer takes part, and so cannot send an empty one itself. This counts as its
    /// next version: other nodes would otherwise bring the old one back.
    pub fn withdraw(&mut self, node: &str) {
        if let Some((list, _)) = self.others.get_mut(node)
            && !list.entries.is_empty()
        {
            list.entries = Vec::new();
            list.version.counter = list.version.counter.saturating_add(1);
            list.version.hash = hash(list);
            self.due.names = true;
        }
    }

    /// Applies the changes since the last call and the passing of time.
    pub fn tick(&mut self, now: Now) -> Due {
        let instant = now.instant();
        self.due.names |= self.own.expire(now);
        for (list, counted) in self.others.values_mut() {
            let live = list.live(instant).count();
            self.due.names |= live != *counted;
            *counted = live;
        }
        // The ends in rows are on the wall clock.
        self.due.names |= (now.offset() - self.offset).abs() > MINUTE;
        let is_urgent = self.due.names && self.settle(now);
        let is_late = |since| instant - since >= RENEWAL_DELAY;
        if is_urgent || self.renewed_since.is_some_and(is_late) {
            self.offer();
        }
        take(&mut self.due)
    }

    /// Builds this node's list, and returns whether the others need it at once. A mere renewal can wait, unless it
    /// decides who has a name.
    fn settle(&mut self, now: Now) -> bool {
        self.offset = now.offset();
        self.own.mark_outside(&self.networks);
        let mut rivals = Vec::new();
        for (node, (list, _)) in &self.others {
            let competes = |it: &&Entry| {
                !it.outside && (it.is_container() || list.domain == self.current.domain)
            };
            if list.site == self.current.site {
                let entries = list.live(now.instant()).filter(competes);
                rivals.extend(entries.map(|entry| (entry, &**node)));
            }
        }
        let contested = self.own.outrank(self.current.node(), rivals);
        (self.current.entries, self.omissions) = self.own.list();
        let Some(offered) = self.offered.as_ref().map(|list| &list.entries) else {
            return true;
        };
        let current = self.shared_entries();
        let is_urgent = |(new, old): (&Entry, &Entry)| {
            !new.is_same_lease(old) || (new != old && contested.contains(&new.name))
        };
        let is_urgent =
            current.len() != offered.len() || current.iter().zip(offered).any(is_urgent);
        if current != offered.as_slice() {
            self.renewed_since.get_or_insert(now.instant());
        }
        is_urgent
    }

    fn shared_entries(&self) -> &[Entry] {
        if self.share {
            &self.current.entries
        } else {
            &[]
        }
    }

    /// Makes the current list the next version.
    fn offer(&mut self) {
        let Some(counter) = self.counter.map(|counter| counter.saturating_add(1)) else {
            return;
        };
        let mut list = List {
            entries: self.shared_entries().to_vec(),
            ..self.current.clone()
        };
        list.version.counter = counter;
        list.version.hash = hash(&list);
        self.recent.truncate(RECENT_MAX - 1);
        self.recent.push_front(list.version.hash);
        self.offered = Some(list);
        (self.counter, self.renewed_since, self.due.share) = (Some(counter), None, true);
    }

    /// Sets the IPv6 addresses of the devices. They are in no list.
    pub fn set_ipv6(&mut self, addresses: &Ipv6Addresses) {
        if self.ipv6 != *addresses {
            self.ipv6.clone_from(addresses);
            self.due.names = true;
        }
    }

    /// The addresses of the last [`Table::set_ipv6`].
    pub const fn ipv6(&self) -> &Ipv6Addresses {
        &self.ipv6
    }

    /// Applies the rules for names to all lists, as of the last [`Table::tick`].
    pub fn names(&self, records: &Projection, now: Now) -> Names {
        self.names_beside(records, &UnknownResolver, now)
    }

    /// The same beside a resolver of which more is known.
    pub fn names_beside(
        &self,
        records: &Projection,
        resolver: &dyn LocalResolver,
        now: Now,
    ) -> Names {
        let own = self.current.entries.iter().map(|it| (&self.current, it));
        let others = self.others.values().map(|(list, _)| list);
        let others = others.flat_map(|list| list.live(now.instant()).map(move |it| (list, it)));
        let input = Input {
            own: &self.current,
            networks: &self.networks,
            members: &self.members,
            node_addresses: &self.node_addresses,
            omissions: &self.omissions,
            records,
            resolver,
            ipv6: &self.ipv6,
            now,
        };
        Names::new(&input, own.chain(others).collect(), self.own.sources())
    }
}

fn if_newer(list: &List, theirs: &[Version], now: Now) -> Option<List> {
    let is_known = |it: &Version| it.node == *list.node() && it.order() >= list.version.order();
    (!theirs.iter().any(is_known)).then(|| list.sent(now.instant()))
}

/// The hash of a list. A rank stands for the times, which differ between runs.
fn hash(list: &List) -> u64 {
    let (site, domain) = (Site::text_of(list.site.as_ref()), list.domain.as_str());
    let mut bytes = format!("{site} {domain} {}\n", list.on_openwrt).into_bytes();
    for entry in &list.entries {
        bytes.extend(entry.name.as_str().bytes());
        bytes.extend([
            0,
            entry.source as u8,
            u8::from(entry.remembered),
            u8::from(entry.outside),
        ]);
        bytes.extend(entry.address.octets());
        bytes.extend(entry.mac.map_or([0; 6], Mac::octets));
        bytes.extend(entry.rank.to_be_bytes());
    }
    let [a, b, c, d, e, f, g, h, ..] = sha256(bytes);
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// The first id in [`Table::set_members`] for a router, whose list comes from the node that looks after it.
pub const ROUTER_IDS: u64 = 1 << 63;

/// How long a renewal waits for another change to travel with.
const RENEWAL_DELAY: Millis = 10 * MINUTE;

/// More versions than a node makes during one call.
const RECENT_MAX: usize = 64;
