//! Asks the announced servers for a name of the cluster. No query goes to a public address outside the link.

use super::link::Link;
use super::packets::Network;
use super::probe::Heard;
use client::{Client, Listing};
use dns::query::{Family, Question};
use futures::future::join_all;
use hosts::{Host, HostFields, Hostname};
use identity::clock::{Clock as _, SystemClock};
use proto::cluster::AnnouncedServer;
use proto::cluster::announced_server::Outcome;
use proto::convert::Consistency;
use reports::failure::Failure;
use reports::status::Status;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// Tests all servers at once, except for the `own` ones of the cluster.
pub(super) async fn test(
    heard: &Heard,
    link: &Link,
    own: &[IpAddr],
    sample: Option<&Sample>,
) -> Vec<AnnouncedServer> {
    let tests = heard.servers().into_iter().map(|server| async move {
        let is_in = |networks: &[Network]| networks.iter().any(|network| network.contains(server));
        let is_local = is_private(server) || is_in(&link.networks);
        let outcome = match sample {
            _ if own.contains(&server) => Outcome::Own,
            Some(sample) if is_local => sample.ask(link.scoped(server, 53)).await,
            _ if is_local || is_in(&heard.prefixes) => Outcome::Unspecified,
            _ => Outcome::Outside,
        };
        AnnouncedServer {
            address: server.to_string(),
            outcome: outcome.into(),
        }
    });
    join_all(tests).await
}

const fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// A name that probably only the cluster has.
pub(super) struct Sample {
    pub(super) name: Hostname,
    addresses: Vec<IpAddr>,
    question: Question,
    /// When the last change of the host has had [`DELIVERY_TIME`].
    delivered: Instant,
}

impl Sample {
    /// Takes the newest host that is no machine or lease: a router knows those by itself. Needs no quorum.
    pub(super) async fn choose(
        client: &mut Client,
        status: &Status,
    ) -> Result<Option<Self>, Failure> {
        let mut listing = Listing::default();
        listing.view.consistency = Consistency::Local;
        let hosts = client.list_hosts(&listing).await?.value;
        let leases = client.leases(None).await?.unwrap_or_default();
        let machines = status.nodes.iter().map(|node| &node.name);
        let known = machines.chain(leases.iter().map(|lease| &lease.name));
        let known = hosts::sort::set(known.map(|name| first_label(name)));

        let best = hosts
            .iter()
            .rev()
            .filter(|host| !known.contains(first_label(host.hostname.as_str())))
            .filter_map(|host| Some((suitability(host)?, host)))
            .max_by_key(|(suitability, host)| (*suitability, host.version));
        Ok(best.and_then(|(_, host)| Self::of(host, &hosts)))
    }

    fn of(host: &Host, hosts: &[Host]) -> Option<Self> {
        let name = host.hostname.clone();
        let family = if host.address()?.ip().is_ipv4() {
            Family::V4
        } else {
            Family::V6
        };
        let namesakes = hosts
            .iter()
            .filter(|other| other.enabled && other.names().any(|other| *other == name));
        let now = SystemClock.now().as_millis();
        let age = Duration::from_millis(now.saturating_sub(host.updated.as_millis()));
        Some(Self {
            delivered: Instant::now() + DELIVERY_TIME.saturating_sub(age),
            addresses: namesakes
                .filter_map(|other| Some(other.address()?.ip()))
                .collect(),
            question: Question::addresses(1, &name, family).ok()?,
            name,
        })
    }

    async fn ask(&self, server: SocketAddr) -> Outcome {
        if let Err(error) = dns_client::connect_udp(server, None) {
            tracing::info!(%server, %error, "no route to an announced server");
            return Outcome::Unspecified;
        }
        sleep_until(self.delivered).await;
        for _ in 0..ATTEMPTS {
            let asked = dns_client::ask_over_udp(server, None, self.question.bytes());
            let Ok(Ok(bytes)) = timeout(REPLY_TIME, asked).await else {
                continue;
            };
            let found = self.question.reply(&bytes).unwrap_or_default().addresses;
            if found.is_empty() {
                return Outcome::Lacks;
            }
            if self.addresses.iter().any(|address| found.contains(address)) {
                return Outcome::Answers;
            }
            return Outcome::Differs;
        }
        Outcome::Silent
    }
}

/// How well a host shows that a server has our names; `None` if it does not. Routers forward no short names, and the Internet
/// may know a public address. The DHCP server with a static lease answers its name only while the device has that lease.
fn suitability(host: &HostFields) -> Option<(bool, bool)> {
    let ip = host.address()?.ip();
    let is_constant = host.enabled && host.policy.is_none() && host.expires.is_none();
    let is_device = !(ip.is_unspecified() || ip.is_loopback() || ip.is_multicast());
    let is_static_lease = host.mac.is_some() && host.followed_from().is_some();
    if !is_constant || !is_device || is_static_lease || host.moves_with_node() {
        return None;
    }
    Some((host.hostname.as_str().contains('.'), is_private(ip)))
}

fn first_label(name: &str) -> &str {
    name.split_once('.').map_or(name, |(label, _)| label)
}

/// How long a new host may take to reach a router. Only an early probe can have ended sooner.
const DELIVERY_TIME: Duration = Duration::from_secs(5);

const ATTEMPTS: usize = 2;

const REPLY_TIME: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, Owner, Tags};

    #[test]
    fn a_followed_static_lease_is_no_sample() {
        let mut host = HostFields::new(
            Address::parse("10.0.0.7").unwrap(),
            "tv.lan".parse().unwrap(),
        );
        host.mac = Some("02:00:00:00:00:07".parse().unwrap());
        assert!(suitability(&host).is_some());

        host.tags = Tags::new(vec![Owner::of_resolver("hall").tag()]).unwrap();
        assert_eq!(suitability(&host), None);
    }
}
