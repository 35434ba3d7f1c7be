//! Gives each reserved address one MAC, and that to one host. The rest of a reservation is listed.
//!
//! The leader checks the MACs against the cluster.

use std::collections::{BTreeMap, BTreeSet};

use hosts::limits::IMPORT_ROWS_MAX;
use hosts::{Address, Comment, Host, Hostname, Mac, sort};

use super::{Records, WhyLeftOut};
use crate::readers::existing::Existing;
use crate::readers::limits::{LEFT_OUT_MAX, RECORD_CHARS_MAX};

/// An entry of a DHCP server that gives a device a fixed address.
#[derive(Default)]
pub struct Reservation<'a> {
    pub line: u32,
    /// The text that is shown if a part of it is left out.
    pub text: &'a str,
    /// Without one, dnsmasq gives the address that its hosts files have for the name.
    pub addresses: Vec<&'a str>,
    /// The name of its host, which the reader adds or lists. Without one, another entry may have a name for the address.
    pub name: Option<&'a str>,
    pub macs: Vec<String>,
    /// Whether it has a part of an IPv6 address, too.
    pub has_suffix: bool,
    /// Whether it has further settings, such as a client id, a tag or a lease time.
    pub has_options: bool,
    /// Why its MAC does not always get the address.
    pub inactive: Option<&'static str>,
}

/// The numbers of reservations in the file of another program.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ReservationCounts {
    /// Those whose MAC a host gets.
    pub read: usize,
    /// Those among them that are listed for their further settings.
    pub partly: usize,
    /// The others.
    pub left_out: usize,
}

/// The reservations of a file so far.
#[derive(Debug, Default)]
pub struct Reservations {
    /// Whether the DHCP server does not run, so that the entries that are added next reserve nothing.
    pub is_off: bool,
    pub counts: ReservationCounts,
    by_address: BTreeMap<Address, Reserved>,
    /// Those without an address, each after the number of hosts that were read before it.
    by_name: Vec<(usize, Reserved)>,
    /// What was listed: each instance of a server may read the same entry.
    listed: BTreeSet<(u32, String)>,
}

#[derive(Debug)]
struct Reserved {
    line: u32,
    text: Box<str>,
    mac: Mac,
    name: Option<Hostname>,
    /// Its parts that no host can have.
    rest: Vec<&'static str>,
}

impl Reservations {
    pub(super) fn is_empty(&self) -> bool {
        self.by_address.is_empty() && self.by_name.is_empty()
    }
}

impl Records {
    /// Keeps the first valid MAC of an entry for its IPv4 address. Each problem is listed, and the host stays.
    pub fn reservation(&mut self, entry: &Reservation<'_>) {
        match self.keep_mac(entry) {
            Err(why) if entry.name.is_none() && (why.is_none() || entry.macs.is_empty()) => {
                self.leave_out(entry.line, entry.text, WhyLeftOut::NoName);
            }
            Err(Some(why)) => self.not_reserved(entry.line, entry.text, why),
            Ok(()) | Err(None) => {}
        }
    }

    /// The error is the reason; `None` if the entry is no reservation, which the reader lists.
    fn keep_mac(&mut self, entry: &Reservation<'_>) -> Result<(), Option<&'static str>> {
        let addresses = entry.addresses.iter();
        let mut addresses = addresses.filter_map(|it| Address::parse(it).ok());
        let mut address = None;
        if !entry.addresses.is_empty() || entry.macs.is_empty() || entry.name.is_none() {
            addresses.clone().next().ok_or(None)?;
            let found = addresses.find(|it| it.ip().is_ipv4());
            address = Some(found.ok_or("it has no IPv4 address")?);
        }
        let all = &mut self.reservations;
        if let Some(why) = entry.inactive.or(all.is_off.then_some(SERVER_OFF)) {
            return Err(Some(why));
        }
        entry.macs.first().ok_or("it has no MAC")?;
        let mac = entry.macs.iter().find_map(|text| Mac::parse(text).ok());
        let mac = mac.ok_or("its MAC is invalid or a pattern")?;
        if all.by_address.len() + all.by_name.len() >= IMPORT_ROWS_MAX
            && !address.is_some_and(|it| all.by_address.contains_key(&it))
        {
            return Err(Some("the file has too many"));
        }
        let rest = [
            (entry.macs.len() > 1).then_some("its other MACs"),
            (entry.addresses.len() > 1 || entry.has_suffix).then_some("its other addresses"),
            entry
                .has_options
                .then_some("its options, such as a client id, tag or lease time"),
        ];
        let reserved = Reserved {
            line: entry.line,
            text: entry
                .text
                .trim()
                .chars()
                .take(RECORD_CHARS_MAX + 1)
                .collect(),
            mac,
            name: entry.name.and_then(|name| Hostname::parse(name).ok()),
            rest: rest.into_iter().flatten().collect(),
        };
        match address {
            Some(address) => self.keep_at(address, reserved),
            None => all.by_name.push((self.hosts.len(), reserved)),
        }
        Ok(())
    }

    fn keep_at(&mut self, address: Address, new: Reserved) {
        match self.reservations.by_address.get(&address) {
            Some(first) if first.mac != new.mac => {
                self.not_reserved(new.line, &new.text, "an earlier one has the address");
            }
            Some(first) if new.rest.len() <= first.rest.len() => {}
            _ => drop(self.reservations.by_address.insert(address, new)),
        }
    }

    fn not_reserved(&mut self, line: u32, text: &str, why: &'static str) {
        let (key, listed) = ((line, text.to_owned()), &mut self.reservations.listed);
        if !listed.contains(&key) {
            listed.extend((listed.len() < LEFT_OUT_MAX).then_some(key));
            self.reservations.counts.left_out += 1;
            self.leave_out(line, text, WhyLeftOut::NotReserved(why));
        }
    }

    /// Gives each entry without an address the only IPv4 address of its name: in the file, or else among `others`.
    fn find_addresses<'a>(&mut self, others: impl Iterator<Item = &'a Host>) {
        let entries = std::mem::take(&mut self.reservations.by_name);
        let names = entries.iter().filter_map(|(_, it)| it.name.clone());
        let mut found = sort::map(names.map(|name| (name, None)));
        // dnsmasq takes the first address in its files, whose order is not known here.
        let mut ambiguous = BTreeSet::new();
        let mut offer = |name: &Hostname, at: usize, address: Option<Address>| {
            let address = address.filter(|it| it.ip().is_ipv4());
            if let Some((first, address)) = found.get_mut(name).zip(address) {
                let (first_at, first) = *first.get_or_insert((at, address));
                if first != address && (first_at == 0) == (at == 0) {
                    ambiguous.insert(name.clone());
                }
            }
        };
        for (number, host) in (1..).zip(&self.hosts) {
            host.names
                .iter()
                .for_each(|name| offer(name, number, Some(host.address)));
        }
        for host in others {
            host.names().for_each(|name| offer(name, 0, host.address()));
        }
        for (hosts_before, entry) in entries {
            match entry.name.as_ref().and_then(|name| *found.get(name)?) {
                _ if entry.name.as_ref().is_some_and(|it| ambiguous.contains(it)) => {
                    self.not_reserved(entry.line, &entry.text, SEVERAL_ADDRESSES);
                }
                // Later hosts are from `address`, which DHCP does not use.
                Some((number, address)) if number <= hosts_before => self.keep_at(address, entry),
                _ => self.not_reserved(entry.line, &entry.text, NO_ADDRESS),
            }
        }
    }

    /// Gives each MAC to the host with its name, else to the first one of its address. An existing host is repeated for
    /// that: Pi-hole 5 has names and reservations in two files.
    pub(super) fn assign_macs(&mut self, existing: Existing<'_>) {
        if self.reservations.is_empty() {
            return;
        }
        let firsts = self.hosts.iter().enumerate().rev();
        let first_of = sort::map(firsts.map(|(at, host)| (host.address, at)));
        let mut others = BTreeMap::<_, &Host>::new();
        let is_plain = |host: &&Host| host.enabled && host.policy.is_none();
        for host in existing.hosts.iter().filter(is_plain) {
            let rank = |it: &Host| (it.mac.is_none(), it.created, it.id);
            let first = others.entry(host.address()).or_insert(host);
            *first = std::cmp::min_by_key(*first, host, |it| rank(it));
        }
        self.find_addresses(existing.hosts.iter().filter(is_plain));
        let mut entries = Vec::from_iter(std::mem::take(&mut self.reservations.by_address));
        sort::by_key(&mut entries, |(_, entry)| entry.line);
        let mut given = BTreeSet::new();
        for (address, entry) in entries {
            let (line, text) = (entry.line, &entry.text);
            if given.contains(&entry.mac) {
                self.not_reserved(line, text, "an earlier one has its MAC");
                continue;
            }
            let own = entry
                .name
                .and_then(|name| self.owners.get(&(address, name)));
            let mut index = own.or(first_of.get(&address)).copied();
            if let (None, Some(host)) = (index, others.get(&Some(address))) {
                if !existing.may_change() {
                    self.not_reserved(line, text, "`--conflict strict` changes no existing host");
                    continue;
                }
                index = Some(self.hosts.len());
                let names: Vec<_> = host.names().map(Hostname::as_str).collect();
                let comment = host.comment.as_ref().map(Comment::as_str);
                self.host(line, &address.to_string(), &names, comment);
            }
            let Some(host) = index.and_then(|at| self.hosts.get_mut(at)) else {
                self.not_reserved(line, text, "no host has its address");
                continue;
            };
            host.mac = Some(entry.mac);
            // An entry without an address takes that of its host.
            self.fates
                .reserved
                .extend([(line, address), (host.line, address)]);
            self.fates.name(line);
            given.insert(entry.mac);
            self.reservations.counts.read += 1;
            if !entry.rest.is_empty() {
                self.reservations.counts.partly += 1;
                self.leave_out(
                    line,
                    text,
                    WhyLeftOut::PartlyReserved(entry.rest.join(" and ")),
                );
            }
        }
    }
}

const NO_ADDRESS: &str = "it has no address, and no host has its name";
const SEVERAL_ADDRESSES: &str = "it has no address, and its name has several";

/// The reason for an entry of a server that does not run.
pub const SERVER_OFF: &str = "its DHCP server is off";
