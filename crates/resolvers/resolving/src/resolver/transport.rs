//! Chooses between UDP and TCP, so that a rate limit for UDP neither hurts devices nor fails the check (ADR 82).

use super::ask::{NoAnswer, ask_as, ask_over_tcp};
use super::compare::Comparer;
use cluster::network::Network;
use dns::query::{Answer, Question};
use dns::rcode;
use findings::connection::ResolverKind;
use hosts::{Hostname, RecordType};
use std::convert::identity;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How a resolver is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    /// For dnsmasq, which drops no query for a limit. A connection can cost a restarting Pi-hole its port.
    Udp,
    /// An unanswered query is repeated over TCP.
    UdpThenTcp,
    /// For AdGuard Home, whose limit counts only UDP, but for a whole /24. One query in a second tests UDP.
    MostlyTcp,
}

/// What the queries over UDP have shown.
#[derive(Debug, Default)]
pub(super) struct UdpTests {
    last_sent: Option<Instant>,
    /// Since when only the repetitions over TCP get replies.
    silent_since: Option<Instant>,
}

/// Where to ask the AdGuard Home at `address`: at `lan` if its allowed clients exclude loopback, but not that address.
pub async fn permitted_address(
    network: &dyn Network,
    address: SocketAddr,
    lan: Option<IpAddr>,
) -> SocketAddr {
    let Some(lan) = lan else {
        return address;
    };
    let name = Hostname::stored(HEALTH_NAME).expect("the constant is a valid name");
    let name = &name;
    // Over UDP, it gives such a client no reply.
    let refuses = |server| async move {
        let answer = ask_over_tcp(network, server, name, RecordType::A, identity).await?;
        Some(answer.code == Some(rcode::REFUSED))
    };
    let other = SocketAddr::new(lan, address.port());
    if address.ip().is_loopback()
        && refuses(address).await == Some(true)
        && refuses(other).await == Some(false)
    {
        return other;
    }
    address
}

impl Comparer {
    pub(super) fn transport(&self) -> Transport {
        let may_be_dnsmasq = match self.connection.asked() {
            Some(ResolverKind::AdGuard) => return Transport::MostlyTcp,
            Some(kind) => kind.has_dnsmasq(),
            None if self.router.is_some() => !self.forwards(),
            None => self.only_writes || self.settings.borrow().is_some(),
        };
        if may_be_dnsmasq {
            return Transport::Udp;
        }
        Transport::UdpThenTcp
    }

    /// Moves the check to the LAN address of an AdGuard Home that serves only its LAN.
    pub(super) async fn note_access_rules(&self) {
        if self.connection.asked() == Some(ResolverKind::AdGuard)
            && let Some(state) = &self.state
        {
            let present = state.borrow().address;
            let permitted = permitted_address(&*self.network, present, self.own_address).await;
            state.send_modify(|state| state.address = permitted);
        }
    }

    /// Sends one query. TCP stands in for UDP only for [`UDP_SILENCE_MAX`], because devices need UDP.
    pub(super) async fn exchange(
        &self,
        transport: Transport,
        address: SocketAddr,
        name: &Hostname,
        kind: RecordType,
        flags: fn(Question) -> Question,
    ) -> Result<Answer, NoAnswer> {
        let over_tcp = || ask_over_tcp(&*self.network, address, name, kind, flags);
        let tests = &self.queries.udp_tests;
        let is_udp_down = tests.lock().is_down();
        if transport == Transport::MostlyTcp && !tests.lock().take_turn() {
            if !is_udp_down && let Some(answer) = over_tcp().await {
                return Ok(answer);
            }
            self.spread_burst().await;
        }

        let repeated = async {
            sleep(REPEAT_DELAY).await;
            over_tcp().await
        };
        tokio::select! {
            biased;
            reply = ask_as(&*self.network, address, name, kind, flags) => {
                if reply.is_ok() {
                    tests.lock().silent_since = None;
                }
                reply
            }
            Some(answer) = repeated, if transport != Transport::Udp && !is_udp_down => {
                tests.lock().silent_since.get_or_insert_with(Instant::now);
                Ok(answer)
            }
        }
    }
}

impl UdpTests {
    /// Whether the next query is the one that tests UDP.
    fn take_turn(&mut self) -> bool {
        if self
            .last_sent
            .is_some_and(|sent| sent.elapsed() < UDP_TEST_PAUSE)
        {
            return false;
        }
        self.last_sent = Some(Instant::now());
        true
    }

    fn is_down(&self) -> bool {
        self.silent_since
            .is_some_and(|since| since.elapsed() >= UDP_SILENCE_MAX)
    }
}

/// AdGuard Home answers this name by itself, and does not log it.
const HEALTH_NAME: &str = "healthcheck.adguardhome.test";

/// The wait for a reply over UDP before the query is repeated over TCP.
const REPEAT_DELAY: Duration = Duration::from_millis(1300);

const UDP_TEST_PAUSE: Duration = Duration::from_secs(1);

/// A rate limit lets some queries pass in this time, and a firewall none.
const UDP_SILENCE_MAX: Duration = Duration::from_mins(1);
