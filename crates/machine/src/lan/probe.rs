//! Sends the three questions of a new device, and collects the answers. It requests no lease.

use super::link::Link;
use super::packets::{self, ALL_DHCP_SERVERS, ALL_ROUTERS, Announcement, Device, Network, Sender};
use super::sockets;
use diagnosis::dns::ANNOUNCED_SERVERS_MAX;
use rustix::net::ipproto;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep_until};

/// Takes 5 s, because a LAN can have several servers.
pub(super) async fn run(link: &Link) -> io::Result<Heard> {
    let device = Device {
        mac: invented_mac(link.mac),
        transaction: getrandom::u32()
            .map_err(|error| io::Error::other(error.to_string()))?
            .to_be_bytes(),
    };
    let lan = UdpSocket::from_std(sockets::listen(&link.name)?)?;
    // A server on this machine answers through loopback.
    let loopback = UdpSocket::from_std(sockets::listen("lo")?)?;
    let mut from_lan = vec![0; FRAME_BYTES_MAX];
    let mut from_loopback = vec![0; FRAME_BYTES_MAX];

    let mut heard = Heard::default();
    let start = Instant::now();
    for end in ROUND_ENDS {
        if let Some(own) = link.ipv4() {
            sockets::send(
                link,
                ipproto::UDP,
                own,
                Ipv4Addr::BROADCAST.into(),
                &device.discover(),
            )?;
        }
        match ask_over_ipv6(link, &device) {
            Ok(()) => heard.has_solicited = true,
            Err(error) => tracing::info!(%error, "cannot ask the network over IPv6"),
        }
        loop {
            let frame = tokio::select! {
                () = sleep_until(start + end) => break,
                length = lan.recv(&mut from_lan) => from_lan.get(..length?),
                length = loopback.recv(&mut from_loopback) => from_loopback.get(..length?),
            };
            if let Some(announcement) = frame.and_then(|frame| device.read(frame)) {
                heard.add(announcement);
            }
        }
    }
    Ok(heard)
}

/// A fixed, locally administered MAC. The machine's own one would get the options of its reservation, and udhcpd would cut its lease.
fn invented_mac(own: [u8; 6]) -> [u8; 6] {
    let [a, b, c, d, e, ..] = hosts::sha256(own);
    [2, a, b, c, d, e]
}

fn ask_over_ipv6(link: &Link, device: &Device) -> io::Result<()> {
    let own = link.link_local().ok_or(io::ErrorKind::AddrNotAvailable)?;
    sockets::send(
        link,
        ipproto::ICMPV6,
        own.into(),
        ALL_ROUTERS.into(),
        &packets::solicitation(link.mac),
    )?;
    sockets::send(
        link,
        ipproto::UDP,
        own.into(),
        ALL_DHCP_SERVERS.into(),
        &device.information_request(own),
    )
}

/// The sum of all answers.
#[derive(Default)]
pub(super) struct Heard {
    /// The longest one of all offers; `None` without an offer.
    pub(super) lease_time: Option<Duration>,
    /// The DHCP servers that have made an offer.
    pub(super) senders: Vec<Sender>,
    /// The networks that routers have announced.
    pub(super) prefixes: Vec<Network>,
    has_solicited: bool,
    uses_dhcpv6: bool,
    servers: Vec<IpAddr>,
    dhcpv6_servers: Option<Vec<IpAddr>>,
}

impl Heard {
    fn add(&mut self, announcement: Announcement) {
        match announcement {
            Announcement::Offer(servers, lease_time, sender) => {
                add_new(&mut self.senders, Vec::from_iter(sender));
                self.lease_time = self.lease_time.max(Some(lease_time));
                add_new(&mut self.servers, servers);
            }
            Announcement::Dhcpv6(servers) => {
                add_new(self.dhcpv6_servers.get_or_insert_default(), servers)
            }
            Announcement::Router {
                servers,
                prefixes,
                uses_dhcpv6,
            } => {
                self.uses_dhcpv6 |= uses_dhcpv6;
                add_new(&mut self.servers, servers);
                add_new(&mut self.prefixes, prefixes);
            }
        }
    }

    /// The servers that devices get, IPv4 first. Devices ask DHCPv6 only if a router tells them to.
    pub(super) fn servers(&self) -> Vec<IpAddr> {
        let mut servers = self.servers.clone();
        if self.uses_dhcpv6 {
            add_new(
                &mut servers,
                self.dhcpv6_servers.clone().unwrap_or_default(),
            );
        }
        hosts::sort::by_key(&mut servers, |server| *server);
        servers
    }

    /// A network in which no router answers a solicitation has no IPv6.
    pub(super) const fn is_ipv6_known(&self) -> bool {
        self.has_solicited && (!self.uses_dhcpv6 || self.dhcpv6_servers.is_some())
    }
}

fn add_new<T: PartialEq>(known: &mut Vec<T>, items: Vec<T>) {
    for item in items {
        if known.len() < ANNOUNCED_SERVERS_MAX && !known.contains(&item) {
            known.push(item);
        }
    }
}

/// radvd may ignore a solicitation for 3 s, and dnsmasq tests an address for 3 s before it offers it.
const ROUND_ENDS: [Duration; 2] = [Duration::from_millis(3100), Duration::from_secs(5)];

const FRAME_BYTES_MAX: usize = 2048;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dhcpv6_counts_only_if_a_router_points_to_it() {
        for uses_dhcpv6 in [false, true] {
            let mut heard = Heard {
                has_solicited: true,
                ..Heard::default()
            };
            heard.add(Announcement::Router {
                servers: Vec::new(),
                prefixes: Vec::new(),
                uses_dhcpv6,
            });
            assert_eq!(heard.is_ipv6_known(), !uses_dhcpv6);

            heard.add(Announcement::Dhcpv6(vec!["fd00::1".parse().unwrap()]));
            assert!(heard.is_ipv6_known());
            assert_eq!(heard.servers().len(), usize::from(uses_dhcpv6));
        }
    }

    #[test]
    fn a_flood_of_offers_is_bounded() {
        let mut heard = Heard::default();
        for last in 0..=255 {
            heard.add(Announcement::Offer(
                vec![[10, 0, 0, last].into()],
                Duration::MAX,
                None,
            ));
        }
        assert_eq!(heard.servers().len(), ANNOUNCED_SERVERS_MAX);
    }
}
