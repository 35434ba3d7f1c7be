//! Asks the resolver of each DHCP server for the IPv6 addresses of its devices (ADR 40).
//!
//! A device gets these addresses soon after its IPv4 lease. So it is asked for after each lease and renewal, and then ever
//! more rarely. While a server does not reply, its last answers stay.
//!
//! The query has the type ANY. A server may forward one for AAAA to a node, which would confirm its own outdated answer.

use super::Leases;
use crate::resolver::ask_as;
use cluster::tasks::PartResult;
use dns::query::{Answer, Question};
use dns::rcode;
use hosts::{Address, Data, Hostname, RecordType, Timestamp};
use leases::{Ipv6Addresses, Names, Source};
use publish::tick;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A device with a name, and the state of the queries for it.
struct Device {
    node: Arc<str>,
    name: Hostname,
    leased: Ipv4Addr,
    server: SocketAddr,
    ends: Option<Timestamp>,
    addresses: Vec<Address>,
    due: Instant,
    /// The time between the next query and the one after it.
    pause: Duration,
}

impl Leases {
    /// Keeps the IPv6 addresses in the table current. A node without a real machine has no resolvers around it.
    pub(super) async fn follow_ipv6(&self) -> PartResult {
        if self.kernel_files.is_none() {
            return Ok(());
        }
        let mut shown = self.shown();
        let mut names = Arc::<Names>::default();
        let mut devices = Vec::new();
        // Its sender reports once a second.
        while shown.changed().await.is_ok() {
            let current = shown.borrow_and_update().clone();
            let mut has_changed = !Arc::ptr_eq(&current.names, &names);
            if has_changed {
                devices = self.devices(&current.names, &names, devices);
                names = current.names;
            }
            for _ in 0..QUERIES_PER_ROUND {
                has_changed |= self.ask_for_next(&mut devices).await;
            }
            if has_changed {
                self.lock().await.table.set_ipv6(&addresses_of(&devices));
                self.changed.notify_one();
            }
            tick(self.work, ROUND_PAUSE).await;
        }
        Ok(())
    }

    /// The devices in `names` whose DHCP server is a resolver, each with its state from `known`, the devices of `before`.
    fn devices(&self, names: &Names, before: &Names, mut known: Vec<Device>) -> Vec<Device> {
        let servers = self.dns_servers();
        let mut devices = Vec::new();
        // Both lists have the same order, so the search ends at once.
        known.reverse();
        for row in names.rows() {
            let Some(&(_, server)) = servers.iter().find(|(name, _)| **name == *row.node) else {
                continue;
            };
            if !row.is_named_device() || !matches!(row.source, Source::Dnsmasq | Source::PiHole) {
                continue;
            }
            // The server would answer with the addresses of the cluster's own hosts.
            if names.has_other_address(&row.name) {
                continue;
            }
            let mut device = Device {
                node: Arc::clone(&row.node),
                name: row.name.clone(),
                leased: row.address,
                server,
                ends: row.ends,
                addresses: Vec::new(),
                due: Instant::now(),
                pause: FIRST_PAUSE,
            };
            let place = known.iter().rposition(|old| {
                old.leased == row.address
                    && old.server == server
                    && old.node == row.node
                    && old.name == row.name
            });
            match place.map(|place| known.remove(place)) {
                Some(old) if is_renewal(old.ends, row.ends) => device.addresses = old.addresses,
                Some(old) => device = old,
                // The server has a deleted address until it has reloaded.
                None if before.has_other_address(&row.name) => device.due += RELOAD_TIME,
                None => {}
            }
            devices.push(device);
        }
        devices
    }

    /// The resolvers of the routers and the nodes, by name. Only a router needs the answers of this node's own resolver.
    fn dns_servers(&self) -> Vec<(String, SocketAddr)> {
        let mut servers = Vec::new();
        for (id, node) in self.members.nodes() {
            let has_routers = !self.applied.borrow().projection.routers().is_empty();
            if (id != self.members.id || has_routers)
                && let Ok(address) = node.address.parse::<SocketAddr>()
                && !address.ip().is_loopback()
            {
                servers.push((node.name, SocketAddr::new(address.ip(), 53)));
            }
        }
        let applied = self.applied.borrow();
        for router in applied.projection.routers() {
            servers.push((router.name.clone(), router.address));
        }
        servers
    }

    /// Asks for the device that has been due for the longest time, and returns whether its addresses have changed.
    async fn ask_for_next(&self, devices: &mut [Device]) -> bool {
        let has_ipv6 = devices.iter().any(|device| !device.addresses.is_empty());
        let pause_max = if has_ipv6 {
            PAUSE_MAX
        } else {
            PAUSE_MAX_WITHOUT_IPV6
        };
        let now = Instant::now();
        let due = devices.iter_mut().filter(|device| device.due <= now);
        let Some(device) = due.min_by_key(|device| device.due) else {
            return false;
        };
        device.due = now + device.pause;
        device.pause = (device.pause * 3).min(pause_max);

        let server = device.server;
        match ask_as(
            &*self.network,
            server,
            &device.name,
            RecordType::AAAA,
            Question::for_any_type,
        )
        .await
        {
            Ok(answer) => device.accept(&answer),
            Err(cause) => {
                tracing::debug!(%server, ?cause, "the IPv6 addresses of a server's devices stay as they are");
                postpone(devices, server, Instant::now() + SILENCE_PAUSE);
                false
            }
        }
    }
}

impl Device {
    /// Takes the addresses of an answer that is no error, and returns whether they have changed.
    fn accept(&mut self, answer: &Answer) -> bool {
        if !matches!(answer.code, Some(rcode::NOERROR | rcode::NXDOMAIN)) {
            return false;
        }
        let addresses = device_addresses(answer);
        let has_changed = addresses != self.addresses;
        self.addresses = addresses;
        has_changed
    }
}

/// Keeps the timeouts of a silent server from delaying the devices of the others.
fn postpone(devices: &mut [Device], server: SocketAddr, until: Instant) {
    for device in devices.iter_mut().filter(|device| device.server == server) {
        device.due = device.due.max(until);
    }
}

/// The end of one lease differs slightly between the lists that carry it.
fn is_renewal(before: Option<Timestamp>, after: Option<Timestamp>) -> bool {
    let millis = |ends: Option<Timestamp>| ends.map_or(0, Timestamp::as_millis);
    millis(before).abs_diff(millis(after)) > END_ERROR_MILLIS
}

/// The addresses in an answer, unless they are from an upstream server, of another name or from a block list.
fn device_addresses(answer: &Answer) -> Vec<Address> {
    let mut addresses = Vec::new();
    if answer.is_relayed || answer.alias.is_some() {
        return addresses;
    }
    for data in &answer.data {
        if let Data::Address(address) = data
            && let IpAddr::V6(ip) = address.ip()
            && !ip.is_unspecified()
            && !ip.is_loopback()
        {
            addresses.push(*address);
        }
    }
    addresses.truncate(ADDRESSES_MAX);
    addresses
}

fn addresses_of(devices: &[Device]) -> Ipv6Addresses {
    let mut all = Ipv6Addresses::new();
    for device in devices.iter().filter(|device| !device.addresses.is_empty()) {
        all.insert(
            (Arc::clone(&device.node), device.name.clone(), device.leased),
            device.addresses.clone(),
        );
    }
    all
}

/// With [`ROUND_PAUSE`], this is half of the 1,000 queries a minute that Pi-hole permits a client.
const QUERIES_PER_ROUND: usize = 8;
const ROUND_PAUSE: Duration = Duration::from_secs(1);

const FIRST_PAUSE: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// While no device has an IPv6 address, the queries only fill the resolver's log.
const PAUSE_MAX_WITHOUT_IPV6: Duration = Duration::from_secs(3600);

/// The time without queries to a server that has not replied.
const SILENCE_PAUSE: Duration = Duration::from_secs(6);

/// The time that a server gets to load a change of the hosts.
const RELOAD_TIME: Duration = Duration::from_secs(10);

const END_ERROR_MILLIS: u64 = 30_000;

/// The most IPv6 addresses of one device.
const ADDRESSES_MAX: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;

    fn device(server: &str) -> Device {
        Device {
            node: "attic".into(),
            name: Hostname::parse("phone.lan").unwrap(),
            leased: Ipv4Addr::new(10, 0, 0, 5),
            server: server.parse().unwrap(),
            ends: None,
            addresses: vec![Address::parse("fd00::5").unwrap()],
            due: Instant::now(),
            pause: FIRST_PAUSE,
        }
    }

    #[test]
    fn an_error_of_the_server_erases_no_address() {
        for (code, is_erased) in [
            (rcode::REFUSED, false),
            (rcode::SERVFAIL, false),
            (rcode::NOERROR, true),
            (rcode::NXDOMAIN, true),
        ] {
            let mut phone = device("10.0.0.1:53");
            let answer = Answer {
                code: Some(code),
                ..Answer::default()
            };
            assert_eq!(phone.accept(&answer), is_erased, "{code}");
            assert_eq!(phone.addresses.is_empty(), is_erased, "{code}");
        }
    }

    #[test]
    fn only_the_devices_of_a_silent_server_wait() {
        let mut devices = ["10.0.0.1:53", "10.0.0.2:53", "10.0.0.1:53"].map(device);
        let until = Instant::now() + SILENCE_PAUSE;
        postpone(&mut devices, "10.0.0.1:53".parse().unwrap(), until);
        assert_eq!(
            devices.map(|device| device.due == until),
            [true, false, true]
        );
    }
}
