//! Asks the resolver of this machine where devices ask it: over UDP, at port 53 of the machine's LAN addresses.
//!
//! Such a query also comes from the LAN address, so the resolver applies its rules for that network. A failure counts only
//! if the resolver does better at its configured address: the resolver check reports all other faults.

use cluster::network::Network;
use dns::query::{Answer, Question, is_truncated};
use dns::rcode;
use dns_server::is_of_engine;
use findings::faults::lan::{LanAddress, LanFailure};
use hosts::{Data, Hostname, RecordType};
use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use nix::net::if_::InterfaceFlags;
use node_config::image::is_image;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::timeout;

/// One test of a resolver.
#[derive(Debug)]
pub struct LanProbe<'a> {
    /// Sends the queries.
    pub network: &'a dyn Network,
    /// The configured address of the resolver.
    pub resolver: SocketAddr,
    /// Whether the resolver is Unbound, which refuses a local name only because of its access rules.
    pub is_unbound: bool,
    /// A name that the resolver has, with its addresses. Without one, the query is for `localhost`.
    pub host: Option<(Hostname, Vec<Data>)>,
    /// The address that is asked first, if the machine has it.
    pub preferred: Option<IpAddr>,
}

/// The address that has answered, or else the one whose failure tells most.
pub type LanOutcome = (LanAddress, Option<LanFailure>);

impl LanProbe<'_> {
    /// Asks until an address answers. Returns `None` if there is no LAN address, or the resolver does not answer at all.
    /// A failure that is `known` needs no query at the configured address.
    pub async fn run(&self, known: Option<LanFailure>) -> Option<LanOutcome> {
        let own = interface_addresses();
        let mut failed: Option<(LanAddress, LanFailure)> = None;
        for candidate in self.candidates(&own) {
            let address = candidate.described(&own);
            let Err(failure) = self.ask(SocketAddr::new(candidate.ip, DEVICE_PORT)).await else {
                return Some((address, None));
            };
            // A right answer in another network does not help the devices that get this wrong one.
            if failure == LanFailure::Differs {
                failed = Some((address, failure));
                break;
            }
            // Beside a closed port, silence on the same interface shows only an unusable address, such as a tentative one.
            let tells_more = match (&failed, failure) {
                (None, _) | (Some((_, LanFailure::Closed)), LanFailure::Refused) => true,
                (Some((first, LanFailure::Closed)), LanFailure::Silent) => {
                    first.interface != address.interface
                }
                _ => false,
            };
            if tells_more {
                failed = Some((address, failure));
            }
        }

        let (address, failure) = failed?;
        if known == Some(failure) || (self.is_unbound && failure == LanFailure::Refused) {
            return Some((address, Some(failure)));
        }
        match self.ask(self.resolver).await {
            Err(LanFailure::Closed | LanFailure::Silent) => None,
            // Devices get what the node gets. For example, dnsmasq refuses unknown names if it has no upstream server.
            Err(same) if same == failure => Some((address, None)),
            _ => Some((address, Some(failure))),
        }
    }

    fn candidates<'a>(&self, own: &'a [OwnAddress]) -> Vec<&'a OwnAddress> {
        let configured = self.resolver.ip();
        let mut candidates = Vec::from_iter(own.iter().filter(|address| address.serves_devices()));
        if !configured.is_loopback() {
            candidates.retain(|address| address.ip == configured);
        }
        hosts::sort::by_key(&mut candidates, |address| {
            (Some(address.ip) != self.preferred, address.ip.is_ipv6())
        });
        candidates.truncate(ADDRESSES_MAX);
        candidates
    }

    async fn ask(&self, server: SocketAddr) -> Result<(), LanFailure> {
        let localhost = localhost();
        let (name, expected) = match &self.host {
            Some((name, addresses)) => (name, addresses.as_slice()),
            None => (&localhost, &[][..]),
        };
        let kind = expected.first().map_or(RecordType::A, Data::kind);
        let question = Question::records(1, name, kind)
            .map_err(|_| LanFailure::Silent)?
            .uncached();

        let reply =
            match timeout(ANSWER_TIME, self.network.exchange(server, question.bytes())).await {
                Ok(Ok(reply)) => reply,
                Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
                    return Err(LanFailure::Closed);
                }
                _ => return Err(LanFailure::Silent),
            };
        if is_truncated(&reply) {
            return Ok(());
        }

        let Answer { code, data, .. } = question.answer(&reply).map_err(|_| LanFailure::Silent)?;
        if code == Some(rcode::REFUSED) {
            return Err(LanFailure::Refused);
        }
        // With `localise-queries`, dnsmasq gives only some of the addresses.
        if expected.is_empty() || expected.iter().any(|address| data.contains(address)) {
            return Ok(());
        }
        Err(LanFailure::Differs)
    }
}

/// A name that a resolver answers without the cluster.
pub(crate) fn localhost() -> Hostname {
    Hostname::stored("localhost").expect("one label of letters is a valid name")
}

/// An IP address of an interface of this machine.
#[derive(Debug)]
pub struct OwnAddress {
    /// The name of the interface.
    pub interface: String,
    /// The address.
    pub ip: IpAddr,
    /// Its network, in CIDR notation.
    network: String,
    /// Whether the interface can broadcast, unlike a routed tunnel such as WireGuard.
    has_broadcast: bool,
}

/// The LANs of this machine, in CIDR notation. A node in a container that lacks `node_address` cannot see them.
pub fn lan_networks(node_address: Option<IpAddr>) -> Vec<String> {
    let own = interface_addresses();
    if is_image() && node_address.is_some_and(|ip| own.iter().all(|address| address.ip != ip)) {
        return Vec::new();
    }
    let in_lan = own.into_iter().filter(OwnAddress::is_in_lan);
    in_lan
        .map(|address| address.network)
        .take(LANS_MAX)
        .collect()
}

const LANS_MAX: usize = 32;

/// The addresses of this machine, apart from link-local ones; none if the interfaces cannot be listed.
pub fn interface_addresses() -> Vec<OwnAddress> {
    let all =
        getifaddrs().inspect_err(|error| tracing::debug!(%error, "cannot list the interfaces"));
    all.into_iter()
        .flatten()
        .filter_map(OwnAddress::of)
        .collect()
}

impl OwnAddress {
    fn of(entry: InterfaceAddress) -> Option<Self> {
        let address = entry.address?;
        let mask = entry.netmask?;
        let (ip, mask, is_link_local) = if let Some(address) = address.as_sockaddr_in() {
            let ip = address.ip();
            let mask = mask.as_sockaddr_in()?.ip();
            (ip.into(), mask.into(), ip.is_link_local())
        } else {
            let ip = address.as_sockaddr_in6()?.ip();
            let mask = mask.as_sockaddr_in6()?.ip();
            (ip.into(), mask.into(), ip.is_unicast_link_local())
        };
        if is_link_local {
            return None;
        }
        Some(Self {
            interface: entry.interface_name,
            ip,
            network: hosts::Network::with_mask(ip, mask)?.to_string(),
            has_broadcast: entry.flags.contains(InterfaceFlags::IFF_BROADCAST),
        })
    }

    /// The tunnels of ZeroTier and OpenVPN can look like Ethernet.
    fn is_in_lan(&self) -> bool {
        let is_tunnel = ["zt", "tap"]
            .iter()
            .any(|stem| self.interface.starts_with(stem));
        self.serves_devices() && self.has_broadcast && !is_tunnel
    }

    /// The bridges of containers and virtual machines often have a DNS server of their own.
    fn serves_devices(&self) -> bool {
        let is_for_guests = ["virbr", "lxcbr", "lxdbr", "incusbr"]
            .iter()
            .any(|stem| self.interface.starts_with(stem));
        !self.ip.is_loopback() && !is_for_guests && !is_of_engine(&self.interface)
    }

    fn described(&self, own: &[Self]) -> LanAddress {
        let mut networks = Vec::new();
        for other in own.iter().filter(|other| other.interface == self.interface) {
            if other.serves_devices() && !networks.contains(&other.network) {
                networks.push(other.network.clone());
            }
        }
        networks.truncate(ADDRESSES_MAX);
        LanAddress {
            ip: self.ip.to_string(),
            interface: self.interface.clone(),
            networks,
        }
    }
}

/// The only port that devices ask.
pub const DEVICE_PORT: u16 = 53;

/// How many addresses one test asks.
const ADDRESSES_MAX: usize = 16;

/// Timeout of a query, which does not leave the machine.
const ANSWER_TIME: Duration = Duration::from_secs(1);
