//! The leases and containers of this node: their renewals, their ends, and the leases that it remembers.
//!
//! An end is converted to the monotonic clock when it is first seen. A lease is *remembered* if its file is emptied, if
//! it disappears after the wall clock was set forward, or if it comes back from another node after a start.

mod rank;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use hosts::{Address, Hostname, Mac, Network, sort};

use crate::containers::Containers;
use crate::file::{End, FileLease, LeaseFile, Source};
use crate::list::{Entry, LEASES_MAX, NO_NAME};
use crate::time::{DATE_SECONDS_MIN, MINUTE, Millis, Now, SECOND, WEEK, seconds};
use crate::warnings::{LeftOut, Omissions};

#[derive(Clone, Default, Debug)]
pub(crate) struct Own {
    tracked: BTreeMap<Key, Tracked>,
    files: BTreeMap<usize, FileFacts>,
    /// `None` until a container engine has answered.
    containers_left_out: Option<LeftOut>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Key {
    InFile(usize, Ipv4Addr),
    Remembered(Ipv4Addr),
    Container(Hostname),
}

/// A lease, or a name of a container.
#[derive(Clone, Debug)]
struct Tracked {
    entry: Entry,
    /// The end and the renewal as its source has them: a change is a renewal.
    written: (End, Option<u64>),
    /// [`Now::offset`] at the last renewal.
    offset: Millis,
    /// The first sight of a lease whose renewal is unknown, because it was before this node's start.
    guessed_at: Option<Millis>,
}

/// The rest of what is known of a file.
#[derive(Clone, Default, Debug)]
struct FileFacts {
    source: Option<Source>,
    /// Of all entries, also ended ones and those without a name.
    addresses: BTreeSet<Ipv4Addr>,
    /// Of the leases that have not ended.
    macs: BTreeSet<Mac>,
    invalid_names: LeftOut,
    odd_lines: usize,
}

impl Own {
    pub(crate) fn set_file(&mut self, index: usize, file: &LeaseFile, now: Now) {
        let is_first = !self.files.contains_key(&index);
        let in_file =
            Key::InFile(index, Ipv4Addr::UNSPECIFIED)..=Key::InFile(index, Ipv4Addr::BROADCAST);
        let before = self.tracked.extract_if(in_file, |_, _| true);
        let mut before = sort::map(before.map(|(_, old)| (old.entry.address, old)));
        let mut facts = FileFacts {
            source: file.source,
            odd_lines: file.odd_lines,
            ..FileFacts::default()
        };
        let source = file.source.unwrap_or(Source::Dnsmasq);
        for lease in &file.leases {
            facts.addresses.insert(lease.address);
            let written = (lease.end, lease.renewed);
            let old = before.remove(&lease.address);
            let old = old.filter(|old| old.written == written && old.entry.mac == lease.mac);
            if old.is_none() && ends(lease.end, now).is_some_and(|ends| ends <= now.instant()) {
                continue;
            }
            facts.macs.extend(lease.mac);
            // Other scripts have dots of their own.
            let name = lease.name.as_ref().and_then(|it| Hostname::parse(it).ok());
            let name = name.filter(|name| !name.as_str().contains('.'));
            if let (Some(text), None) = (&lease.name, &name) {
                facts.invalid_names.add(text);
            }
            let Some(name) = name.or_else(|| Hostname::stored(NO_NAME).ok()) else {
                continue;
            };
            let mut tracked =
                old.unwrap_or_else(|| Tracked::new(name.clone(), lease, source, is_first, now));
            tracked.entry.name = name;
            self.tracked
                .insert(Key::InFile(index, lease.address), tracked);
        }
        for gone in before.into_values() {
            let is_clock_set = now.offset() - gone.offset > MINUTE && gone.entry.ends.is_some();
            if file.leases.is_empty() || is_clock_set {
                self.remember(gone.entry, now);
            }
        }
        self.files.insert(index, facts);
        self.forget_what_files_have();
    }

    pub(crate) fn set_containers(&mut self, containers: Containers, address: Ipv4Addr, now: Now) {
        for Tracked { entry, .. } in self.tracked.values_mut() {
            if entry.is_container() {
                entry.ends.get_or_insert(now.instant() + CONTAINER_LINGER);
            }
        }
        for (name, created) in containers.names {
            let lease = FileLease {
                address,
                mac: None,
                name: None,
                end: End::Never,
                renewed: Some(created),
            };
            let key = Key::Container(name.clone());
            let new = Tracked::new(name, &lease, Source::Container, true, now);
            let old = self.tracked.remove(&key);
            let old = old.filter(|old| old.written == new.written && old.entry.address == address);
            let mut tracked = old.unwrap_or(new);
            tracked.entry.ends = None;
            self.tracked.insert(key, tracked);
        }
        self.containers_left_out = Some(containers.left_out);
    }

    /// Takes the entries of a list from an earlier run of this node.
    pub(crate) fn recall(&mut self, entries: Vec<Entry>, now: Now) {
        for entry in entries {
            self.remember(entry, now);
        }
        self.forget_what_files_have();
    }

    fn remember(&mut self, mut entry: Entry, now: Now) {
        let key = if entry.is_container() {
            entry.ends = Some(now.instant() + CONTAINER_LINGER);
            Key::Container(entry.name.clone())
        } else {
            entry.ends.get_or_insert(now.instant() + WEEK);
            entry.remembered = true;
            Key::Remembered(entry.address)
        };
        let (written, offset) = ((End::Over, None), now.offset());
        self.tracked.entry(key).or_insert(Tracked {
            entry,
            written,
            offset,
            guessed_at: None,
        });
    }

    /// Drops the remembered leases whose address or MAC is in a file, and the oldest beyond the limit.
    fn forget_what_files_have(&mut self) {
        let all = Key::Remembered(Ipv4Addr::UNSPECIFIED)..=Key::Remembered(Ipv4Addr::BROADCAST);
        let mut remembered: Vec<_> = self.tracked.extract_if(all, |_, _| true).collect();
        remembered.retain(|(_, Tracked { entry, .. })| {
            let mut is_missing = true;
            for (index, file) in &self.files {
                let has_mac = entry.mac.is_some_and(|mac| file.macs.contains(&mac));
                is_missing &= !has_mac && !file.addresses.contains(&entry.address);
                if let Some(same) = self.tracked.get_mut(&Key::InFile(*index, entry.address)) {
                    same.learn_renewal(entry);
                }
            }
            is_missing
        });
        sort::by_key(&mut remembered, |(_, tracked)| {
            (tracked.entry.is_nameless(), Reverse(tracked.entry.renewed))
        });
        self.tracked.extend(remembered.into_iter().take(LEASES_MAX));
    }

    /// Drops what has ended, and returns whether anything changed.
    pub(crate) fn expire(&mut self, now: Now) -> bool {
        let mut has_changed = false;
        self.tracked.retain(|_, Tracked { entry, written, .. }| {
            let before = entry.ends;
            let is_due = |ends: Option<Millis>| ends.is_some_and(|ends| ends <= now.instant());
            match written.0 {
                End::At(_) if before.is_none() => entry.ends = ends(written.0, now),
                // dnsmasq without a clock writes no renewals, and removes a lease when it ends.
                End::After(_) if is_due(before) => entry.ends = ends(written.0, now),
                _ => {}
            }
            has_changed |= entry.ends != before || is_due(entry.ends);
            !is_due(entry.ends)
        });
        has_changed
    }

    /// The list of this node, by name, and what it lacks. Within the limit, containers and the newest leases come first.
    pub(crate) fn list(&self) -> (Vec<Entry>, Omissions) {
        let mut entries: Vec<&Entry> = self.tracked.values().map(|it| &it.entry).collect();
        sort::by_key(&mut entries, |it| {
            (
                it.is_nameless(),
                it.outside,
                !it.is_container(),
                Reverse((it.renewed, it.ends)),
            )
        });
        // Two files may have one address.
        let mut addresses = BTreeSet::new();
        entries.retain(|it| it.is_container() || addresses.insert(it.address));
        let named = entries.partition_point(|it| !it.is_nameless());
        let mut omissions = Omissions {
            beyond_limit: named.saturating_sub(LEASES_MAX),
            containers: self.containers_left_out.clone().unwrap_or_default(),
            ..Omissions::default()
        };
        for file in self.files.values() {
            omissions.invalid_names.merge(&file.invalid_names);
            omissions.odd_lines += file.odd_lines;
        }
        entries.truncate(LEASES_MAX);
        sort::by(&mut entries, |a, b| {
            (a.claim(), a.address).cmp(&(b.claim(), b.address))
        });
        (entries.into_iter().cloned().collect(), omissions)
    }

    pub(crate) fn mark_outside(&mut self, networks: &[Network]) {
        for Tracked { entry, .. } in self.tracked.values_mut() {
            let address = Address::new(IpAddr::V4(entry.address));
            entry.outside =
                !entry.is_container() && !networks.iter().any(|it| it.contains(address));
        }
    }

    pub(crate) fn sources(&self) -> Vec<Source> {
        let mut sources = sort::set(self.files.values().filter_map(|file| file.source));
        sources.extend(self.containers_left_out.as_ref().map(|_| Source::Container));
        sources.into_iter().collect()
    }
}

impl Tracked {
    /// A lease that is new or renewed; with `is_first`, one that may be older than this node's start.
    fn new(name: Hostname, lease: &FileLease, source: Source, is_first: bool, now: Now) -> Self {
        let (instant, ends) = (now.instant(), ends(lease.end, now));
        let renewed = match lease.renewed.map(|at| now.instant_of(at).min(instant)) {
            // Files count whole seconds. The first sight is more exact.
            Some(at) if is_first || instant - at > ROUNDING => at,
            // Older than any renewal that was seen, and in the order of the ends.
            None if is_first => {
                ends.map_or(instant - WEEK, |ends| (ends - WEEK).min(instant - MINUTE))
            }
            _ => instant,
        };
        Self {
            entry: Entry {
                name,
                address: lease.address,
                mac: lease.mac,
                source,
                ends,
                renewed,
                rank: now.wall_at(renewed).as_millis(),
                remembered: false,
                outside: false,
            },
            written: (lease.end, lease.renewed),
            offset: now.offset(),
            guessed_at: (is_first && lease.renewed.is_none()).then_some(instant),
        }
    }

    /// Replaces a guessed renewal by what an earlier run of this node knew. If the end has moved, so has the renewal.
    fn learn_renewal(&mut self, earlier: &Entry) {
        let Some(first_sight) = self.guessed_at.filter(|_| self.entry.mac == earlier.mac) else {
            return;
        };
        let moved = match (self.written.0, self.entry.ends, earlier.ends) {
            (End::At(_), Some(ends), Some(before)) if ends - before > ROUNDING => ends - before,
            _ => 0,
        };
        self.entry.renewed = (earlier.renewed + moved).min(first_sight);
        self.entry.rank = earlier.rank.saturating_add_signed(moved);
        self.guessed_at = self
            .guessed_at
            .filter(|_| rank::lease_time(earlier).is_none());
    }
}

/// An end on the monotonic clock. A date is no end as long as the wall clock is not set.
fn ends(end: End, now: Now) -> Option<Millis> {
    match end {
        End::Never => None,
        End::At(DATE_SECONDS_MIN..) if !now.is_wall_set() => None,
        End::At(date) => Some(now.instant_of(date)),
        End::After(time) => Some(now.instant() + seconds(time)),
        End::Over => Some(now.instant()),
    }
}

/// How long a name stays after its container, so that an update does not interrupt it.
const CONTAINER_LINGER: Millis = 30 * SECOND;

/// Differences up to this come from whole seconds in files, and from the time until a file is read.
const ROUNDING: Millis = 2 * SECOND;
