//! What becomes of a reservation at one server, and the file from which its dnsmasq reads them (ADR 60).
//!
//! A line is `MAC,ADDRESS`, and never has a name: dnsmasq reads the name `ignore` as an order, and `12h` as a lease time.

use std::net::Ipv4Addr;

use hosts::failover::Site;
use hosts::{Address, Host, Hostname, Mac, Projection, ResolverEntries, sort};

use crate::dhcp_settings::{DhcpSettings, may_be_repeated, quoted};
use crate::grant::Grant;
use crate::names::Names;

/// A DHCP server.
#[derive(Clone, Debug)]
pub struct Server<'a> {
    /// Its node or router.
    pub name: &'a str,
    /// The site of that.
    pub site: Option<&'a Site>,
    /// Its networks and its own entries.
    pub settings: DhcpSettings<'a>,
    /// The leases of all servers.
    pub leases: &'a Names,
}

/// What a server does with a reservation, once it has read the file.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Outcome<'a> {
    /// It gives the address.
    Written,
    /// It gives the address through this entry of its own.
    Own(&'a str),
    /// Left out: a line would take the device from this entry, or be skipped for its address.
    Overridden(&'a str),
    /// It has leased the address to another device. It gets the line, so that it renews that lease no more.
    Leased(&'a Grant),
    /// Left out: it does not know of this lease, and would give the address a second time.
    HeldBack(&'a Grant),
    /// The address is in none of its networks.
    OtherNetwork,
    /// Left out: no device can have the address.
    NoDevice,
}

impl<'a> Server<'a> {
    /// The outcome of the reservation of `host` here.
    pub fn outcome(&self, mac: Mac, address: Ipv4Addr, host: &Host) -> Outcome<'a> {
        if self.settings.is_of_no_device(address) {
            return Outcome::NoDevice;
        }
        if self.settings.is_outside(address) {
            return Outcome::OtherNetwork;
        }
        let same = self.settings.same_entry(mac, address);
        if let (None, Some(entry)) = (same, self.settings.entry(mac, address, host)) {
            return Outcome::Overridden(entry);
        }
        let grants = self.leases.grants_of(address).iter();
        let mut grants = grants.filter(|it| it.site.as_ref() == self.site);
        let is_here = |it: &&Grant| *it.node == *self.name && !it.remembered;
        // An entry may have several MACs of one device.
        let is_rival =
            |it: &&Grant| it.mac != mac && self.settings.same_entry(it.mac, address).is_none();
        match (grants.clone().find(is_here), same) {
            (Some(here), _) if is_rival(&here) => Outcome::Leased(here),
            (_, Some(entry)) => Outcome::Own(entry),
            // The device keeps an address that it has.
            (Some(_), None) => Outcome::Written,
            (None, None) => (grants.find(is_rival)).map_or(Outcome::Written, Outcome::HeldBack),
        }
    }

    /// The lease with which the device has another address from this server than its reserved one. A lease in another
    /// network of the server does not count: the device may be there now.
    pub fn other_lease(&self, mac: Mac, address: Ipv4Addr) -> Option<&'a Grant> {
        let is_of_device = |it: &&Grant| it.mac == mac && it.site.as_ref() == self.site;
        if self
            .leases
            .grants_of(address)
            .iter()
            .any(|it| is_of_device(&it))
        {
            return None;
        }
        let network = self.settings.network_of(address);
        let is_near =
            |it: &&Grant| network.is_none() || self.settings.network_of(it.address) == network;
        let mut here = self
            .leases
            .grants()
            .iter()
            .filter(|it| *it.node == *self.name && !it.remembered);
        here.find(|it| is_of_device(it) && is_near(it))
    }

    /// Whether this server has leased `address` without an entry of its own: from its pool, or by a reservation of the cluster.
    pub fn leases_without_entry(&self, address: Ipv4Addr) -> bool {
        let mut grants = self.leases.grants_of(address).iter();
        grants.any(|grant| *grant.node == *self.name) && !self.settings.reserves(address)
    }

    /// How to free the address of `grant`.
    pub fn remedy(&self, grant: &Grant) -> String {
        let file = self.settings.lease_file();
        grant.remedy(file.filter(|_| *grant.node == *self.name))
    }

    /// As [`Self::reservations`], for a server whose resolver has these `entries`. The file lacks its followed static
    /// leases, but their devices can lag like any other.
    pub fn reservations_beside(
        &self,
        hosts: &Projection,
        entries: &ResolverEntries,
    ) -> Reservations {
        let mut all = self.reservations(&hosts.reserving_for(entries));
        if entries.followed.is_some() {
            all.lags = self.reservations(hosts).lags;
        }
        all
    }

    /// The file and the report of this server.
    pub fn reservations(&self, hosts: &Projection) -> Reservations {
        let mut all = Reservations {
            text: HEADER.to_owned(),
            ..Reservations::default()
        };
        let leased = sort::set(self.leases.grants().iter().map(|grant| grant.mac));
        for (mac, address, host) in hosts.reservations(self.site) {
            let name = &host.hostname;
            let outcome = self.outcome(mac, address, host);
            // A line of ours gives the device the first name of its address.
            let first_name = hosts.reverse(Address::new(address.into())).unwrap_or(name);
            let label = first_name.as_str().split('.').next().unwrap_or_default();
            // A repeated entry takes over at the moment at which the user deletes the first.
            let loses_nothing = match self.settings.same_entry(mac, address) {
                Some(entry) if self.settings.stays_on_openwrt(entry, label) => false,
                Some(entry) => may_be_repeated(entry, label),
                None => (self
                    .settings
                    .of_mac(mac, host)
                    .or(self.settings.entry(mac, address, host)))
                .is_none(),
            };
            if loses_nothing && !matches!(outcome, Outcome::HeldBack(_) | Outcome::NoDevice) {
                all.text += &format!("{mac},{address}\n");
                all.addresses.push(address);
            }
            if matches!(outcome, Outcome::HeldBack(_)) {
                all.held_back.extend(mac.octets());
            }
            let taken = |it: &Grant| {
                let (fact, remedy) = (it.taken_from(name, false), self.remedy(it));
                (format!("{name} lacks its reserved address: {fact}"), remedy)
            };
            // The other outcomes have their own findings.
            let is_unexplained = matches!(
                outcome,
                Outcome::Written | Outcome::Own(_) | Outcome::OtherNetwork
            );
            let lag = |lease: &Grant| Lag {
                host: name.clone(),
                reserved: address,
                leased: lease.address,
            };
            if is_unexplained && all.lags.len() < DIFFERENCES_MAX && leased.contains(&mac) {
                all.lags.extend(self.other_lease(mac, address).map(lag));
            }
            match outcome {
                Outcome::Written => all.needed += 1,
                Outcome::Overridden(entry) => {
                    all.overridden.extend(mac.octets());
                    if all.differences.len() < DIFFERENCES_MAX {
                        let entry = quoted(entry);
                        let words = format!("{entry} instead of {mac},{address} for {name}");
                        all.differences.push(words);
                    }
                    if all.moved.len() < DIFFERENCES_MAX
                        && leased.contains(&mac)
                        && let Some(lease) = self.other_lease(mac, address)
                        && self.settings.same_entry(mac, lease.address).is_some()
                    {
                        all.moved.push(lag(lease));
                    }
                }
                // A dnsmasq reports its leases itself: only it knows the devices with several MACs.
                Outcome::HeldBack(grant) if grant.is_of_dnsmasq() => {}
                Outcome::Leased(grant) | Outcome::HeldBack(grant) => {
                    all.taken.get_or_insert_with(|| taken(grant));
                }
                Outcome::Own(_) | Outcome::OtherNetwork | Outcome::NoDevice => {}
            }
        }
        all
    }
}

/// The reservations for one server.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Reservations {
    /// The file. It changes only with its reservations.
    pub text: String,
    /// The addresses in the file.
    pub addresses: Vec<Ipv4Addr>,
    /// How many devices get their addresses only from the file.
    pub needed: u32,
    /// The MACs for which the server has another reservation of its own, six bytes each.
    pub overridden: Vec<u8>,
    /// The first of these, each with both reservations in words.
    pub differences: Vec<String>,
    /// The first of these devices that have leased the address in the server's own entry.
    pub moved: Vec<Lag>,
    /// The MACs that the file lacks because another device has leased their address, six bytes each.
    pub held_back: Vec<u8>,
    /// The first reserved address that another device has, and the remedy.
    pub taken: Option<(String, String)>,
    /// The first devices that have another address from this server than their reserved one.
    pub lags: Vec<Lag>,
}

/// A device with a lease for another address than its reserved one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lag {
    /// The name of its host.
    pub host: Hostname,
    /// The address of that host.
    pub reserved: Ipv4Addr,
    /// The address of its lease.
    pub leased: Ipv4Addr,
}

const HEADER: &str = "# Reservations of the cluster. router-hosts replaces this file.\n";

const DIFFERENCES_MAX: usize = 5;
