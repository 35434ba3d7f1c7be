//! The lists of all nodes, as one node holds them. Each list has one writer, so the newer version simply wins.
//!
//! A starting node offers no list until another node has shown what it holds of the earlier one. An empty list would
//! otherwise replace the leases that the node has lost in a reboot.

use std::collections::{BTreeMap, VecDeque};
use std::mem::take;
use std::net::Ipv4Addr;
use std::time::Duration;

use hosts::failover::Site;
use hosts::{Hostname, Network, Projection, sha256};

use crate::containers::Containers;
use crate::file::LeaseFile;
use crate::list::{Entry, Held, InvalidList, List, Origin, Version};
use crate::names::{Input, Names};
use crate::own::Own;
use crate::time::{MINUTE, Millis, Now, millis};
use crate::warnings::Omissions;

/// This node's leases and the lists of the other members. Changes take effect with the next [`Table::tick`].
#[derive(Clone, Debug)]
pub struct Table {
    origin: Origin,
    networks: Vec<Network>,
    share: bool,
    members: Vec<Member>,
    own: Own,
    /// This node's list with all renewals, and what it lacks.
    current: (Vec<Entry>, Omissions),
    /// This node's list as the others get it.
    offered: Option<Held>,
    /// The highest counter of this node's lists; `None` until another node has told it.
    counter: Option<u64>,
    /// The hashes of the last offered lists, which a slow answer may bring back.
    recent: VecDeque<u64>,
    /// The first renewal that `offered` lacks.
    renewed_since: Option<Millis>,
    /// By node, each with the number of entries that counted at the last tick.
    others: BTreeMap<String, (Held, usize)>,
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

/// A node of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    /// Its id, for the names of its leases if its own name is no DNS label.
    pub id: u64,
    /// Its name.
    pub name: String,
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
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        let Settings {
            node,
            site,
            domain,
            networks,
            share,
            on_openwrt,
        } = settings;
        Self {
            origin: Origin {
                node: node.into(),
                site,
                domain,
                on_openwrt,
            },
            networks,
            share,
            members: Vec::new(),
            own: Own::default(),
            current: Default::default(),
            offered: None,
            counter: None,
            recent: VecDeque::new(),
            renewed_since: None,
            others: BTreeMap::new(),
            offset: 0,
            due: Due::default(),
        }
    }

    /// Sets the members, with this node, and drops the lists of all other nodes.
    pub fn set_members(&mut self, members: Vec<Member>) {
        if members != self.members {
            self.others
                .retain(|node, _| members.iter().any(|member| member.name == *node));
            self.members = members;
            self.due = Due {
                share: true,
                names: true,
            };
        }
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
    #[must_use]
    pub fn versions(&self, now: Now) -> Vec<Version> {
        let versions = self.lists().map(|held| held.version(now.instant()));
        versions.map(|version| self.never_silent(version)).collect()
    }

    /// The lists that a node with these versions lacks.
    #[must_use]
    pub fn newer_than(&self, theirs: &[Version], now: Now) -> Vec<List> {
        let lists = self
            .lists()
            .filter_map(|held| self.if_newer(held, theirs, now));
        lists.collect()
    }

    /// This node's list, if a node with these versions lacks it.
    #[must_use]
    pub fn own_if_newer(&self, theirs: &[Version], now: Now) -> Option<List> {
        self.if_newer(self.offered.as_ref()?, theirs, now)
    }

    fn lists(&self) -> impl Iterator<Item = &Held> {
        self.offered
            .iter()
            .chain(self.others.values().map(|(held, _)| held))
    }

    fn if_newer(&self, held: &Held, theirs: &[Version], now: Now) -> Option<List> {
        let is_known = |it: &Version| it.node == *held.origin.node && it.order() >= held.order;
        (!theirs.iter().any(is_known)).then(|| {
            let mut list = held.list(now.instant());
            list.version = self.never_silent(list.version);
            list
        })
    }

    fn never_silent(&self, mut version: Version) -> Version {
        if version.node == *self.origin.node {
            version.silent = Duration::ZERO;
        }
        version
    }

    /// Notes a request or an answer of the node `from` with its versions, after its lists were received.
    pub fn heard(&mut self, from: &str, theirs: &[Version], now: Now) {
        let news = theirs
            .iter()
            .map(|it| (it.node.as_str(), millis(it.silent)));
        for (node, silent) in news.chain([(from, 0)]) {
            if let Some((held, _)) = self.others.get_mut(node) {
                held.heard = held.heard.max(now.instant() - silent);
            }
        }
        if self.counter.is_none() && theirs.iter().all(|it| it.node != *self.origin.node) {
            self.counter = Some(0);
            self.due.names = true;
        }
    }

    /// Takes a list if it is newer than the one that is held, and from a member. A list of this node is from an earlier
    /// run: its leases are remembered, and the counter continues above it.
    ///
    /// # Errors
    /// The list is invalid as a whole. Single invalid entries are left out.
    pub fn receive(&mut self, list: List, now: Now) -> Result<(), InvalidList> {
        let (node, order) = (&list.version.node, list.version.order());
        if *node == *self.origin.node {
            self.due.names = true;
            self.counter = self.counter.max(Some(order.0));
            self.offered.take_if(|offered| offered.order < order);
            if self.share && !self.recent.contains(&order.1) {
                self.own
                    .recall(Held::received(&list, now.instant())?.entries, now);
            }
        } else if self.members.iter().any(|member| member.name == *node) {
            let mut new = Held::received(&list, now.instant())?;
            if let Some((old, _)) = self.others.get(node) {
                if old.order >= order {
                    return Ok(());
                }
                new.heard = new.heard.max(old.heard);
            }
            self.others.insert(list.version.node, (new, 0));
            self.due.names = true;
        }
        Ok(())
    }

    /// Applies the changes since the last call and the passing of time.
    pub fn tick(&mut self, now: Now) -> Due {
        let instant = now.instant();
        self.due.names |= self.own.expire(now);
        for (held, counted) in self.others.values_mut() {
            let live = held.live(instant).count();
            self.due.names |= live != *counted;
            *counted = live;
        }
        // The ends in rows are on the wall clock.
        self.due.names |= (now.offset() - self.offset).abs() > MINUTE;
        let is_urgent = self.due.names && self.settle(now);
        if is_urgent
            || self
                .renewed_since
                .is_some_and(|since| instant - since >= RENEWAL_DELAY)
        {
            self.offer(instant);
        }
        take(&mut self.due)
    }

    /// Builds this node's list, and returns whether the others need it at once. A mere renewal can wait, unless it
    /// decides who has a name.
    fn settle(&mut self, now: Now) -> bool {
        self.offset = now.offset();
        self.own.mark_outside(&self.networks);
        let mut rivals = Vec::new();
        for (node, (held, _)) in &self.others {
            let competes =
                |it: &&Entry| it.is_container() || held.origin.domain == self.origin.domain;
            if held.origin.site == self.origin.site {
                let entries = held
                    .live(now.instant())
                    .filter(|it| !it.outside)
                    .filter(competes);
                rivals.extend(entries.map(|entry| (entry, node.as_str())));
            }
        }
        let contested = self.own.outrank(&self.origin.node, rivals);
        self.current = self.own.list();
        let Some(Held {
            entries: offered, ..
        }) = &self.offered
        else {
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
        if self.share { &self.current.0 } else { &[] }
    }

    /// Makes the current list the next version.
    fn offer(&mut self, now: Millis) {
        let Some(counter) = self.counter.map(|counter| counter.saturating_add(1)) else {
            return;
        };
        let entries = self.shared_entries().to_vec();
        let hash = hash(&self.origin, &entries);
        self.recent.truncate(RECENT_MAX - 1);
        self.recent.push_front(hash);
        self.offered = Some(Held {
            origin: self.origin.clone(),
            order: (counter, hash),
            heard: now,
            entries,
        });
        (self.counter, self.renewed_since, self.due.share) = (Some(counter), None, true);
    }

    /// Applies the rules for names to all lists, as of the last [`Table::tick`].
    #[must_use]
    pub fn names(&self, records: &Projection, now: Now) -> Names {
        let own = self.current.0.iter().map(|entry| (&self.origin, entry));
        let others = self.others.values().flat_map(|(held, _)| {
            held.live(now.instant())
                .map(move |entry| (&held.origin, entry))
        });
        let input = Input {
            own: &self.origin,
            networks: &self.networks,
            members: &self.members,
            omissions: &self.current.1,
            records,
            now,
        };
        Names::new(&input, own.chain(others).collect(), self.own.sources())
    }
}

/// The hash of a list. A rank stands for the times, which differ between runs.
fn hash(origin: &Origin, entries: &[Entry]) -> u64 {
    let (site, domain) = (Site::text_of(origin.site.as_ref()), origin.domain.as_str());
    let mut bytes = format!("{site} {domain} {}\n", origin.on_openwrt).into_bytes();
    for entry in entries {
        bytes.extend(entry.name.as_str().bytes());
        bytes.extend([
            0,
            entry.source as u8,
            u8::from(entry.remembered),
            u8::from(entry.outside),
        ]);
        bytes.extend(entry.address.octets());
        bytes.extend(entry.mac.map_or([0; 6], |mac| mac.0));
        bytes.extend(entry.rank.to_be_bytes());
    }
    let [a, b, c, d, e, f, g, h, ..] = sha256(bytes);
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

/// How long a renewal waits for another change to travel with.
const RENEWAL_DELAY: Millis = 10 * MINUTE;

/// More versions than a node makes during one call.
const RECENT_MAX: usize = 64;
