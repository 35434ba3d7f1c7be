//! Keeps the secondaries current: announces each new serial (RFC 1996), and asks each secondary for its serials.
//!
//! NOTIFY is repeated until the secondary has the serial. A secondary whose serial is above that of the cluster, as after
//! the restore of an older backup, ignores it. That secondary first gets the highest serial that it accepts, which the
//! true one exceeds again, because serials wrap around (RFC 2182, section 7).

use super::Port;
use dns::{SecondaryResponse, UDP_BYTES_MAX, Zone, rcode};
use findings::faults::resolver::Symptom;
use hosts::{Address, Projection, Revision};
use monitoring::resolver::Wrong;
use monitoring::secondaries::Secondary;
use node_config::config::{Config, DnsConfig};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use std::{fmt, io};
use tokio::net::UdpSocket;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

/// The least time between two serials that are announced.
pub(super) const INTERVAL: Duration = Duration::from_millis(100);

/// The wait for the responses of one round, and before NOTIFY is repeated.
const WAIT: Duration = Duration::from_secs(1);

/// The least time between two rounds about one serial. It doubles up to the time between idle rounds.
const PAUSE_MIN: Duration = Duration::from_millis(20);

/// The time between idle rounds. A secondary on this machine is its resolver, whose end must be noticed soon.
const IDLE_LOCAL: Duration = Duration::from_secs(2);
const IDLE_REMOTE: Duration = Duration::from_secs(30);

/// How long a secondary may be silent, or have another serial, before the status reports it.
const SILENCE_TOLERATED: Duration = Duration::from_secs(5);
const LAG_TOLERATED: Duration = Duration::from_secs(10);

/// The largest step by which a serial can rise (RFC 1982).
const STEP_MAX: u32 = (1 << 31) - 1;

/// A state of the zones.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    revision: Revision,
    serial: u32,
    /// The serial for the Unbound of this machine.
    revision_serial: u32,
}

impl Position {
    pub(super) fn of(hosts: &Projection) -> Self {
        Self {
            revision: hosts.revision(),
            serial: hosts.serial(),
            revision_serial: hosts.revision_serial(),
        }
    }
}

/// Why a secondary does not have the zones of the node.
enum Fault<'a> {
    Silent(io::Error),
    /// With the response code.
    NoZone(&'a Zone, u16),
    /// With the serial of the secondary.
    Behind(&'a Zone, u32),
    Ahead(&'a Zone, u32),
}

/// The secondaries of the port, before their first round.
pub fn secondaries(config: &DnsConfig) -> impl Iterator<Item = Secondary> {
    let all = config.transfer.iter();
    all.map(|&address| Secondary::new(address, is_local(config, address)))
}

/// The secondary on this machine that is known by a LAN address. Its requests to a port on loopback come from loopback.
pub(super) fn lan_secondary(node: &Config, config: &DnsConfig) -> Option<SocketAddr> {
    // dnsmasq asks from loopback, too, and would pass on the transfer requests of any device.
    if config.servers_file.is_some() {
        return None;
    }
    // At boot, the machine may not have the address of its Unbound yet.
    let is_own_unbound = |address| node.unbound.is_some() && node.resolver == Some(address);
    let is_resolver = |address| node.resolver.is_none_or(|resolver| resolver == address);
    let mut outside = config
        .transfer
        .iter()
        .copied()
        .filter(|address| !address.ip().is_loopback());
    outside.find(|&address| {
        is_own_unbound(address) || (is_resolver(address) && is_local(config, address))
    })
}

/// Whether an address is one of this machine: packets to such an address also come from it. Nothing is sent.
fn is_local(config: &DnsConfig, to: SocketAddr) -> bool {
    let is_own_route = || {
        let socket = std::net::UdpSocket::bind((source(&[], to.ip()), 0))?;
        socket.connect(to)?;
        io::Result::Ok(socket.local_addr()?.ip() == to.ip())
    };
    let mut listen = config.listen.iter();
    to.ip().is_loopback() || listen.any(|it| it.ip() == to.ip()) || is_own_route().unwrap_or(false)
}

impl Port {
    /// Whether a request from `source` counts as one of `secondary`.
    pub(super) fn is_from(&self, secondary: SocketAddr, source: Address) -> bool {
        // A container publishes its port at the LAN address, and asks from a changing address on its bridge.
        let is_local = |ip: IpAddr| {
            ip.is_loopback() || (self.config.containers.is_some() && self.is_container(ip))
        };
        Address::new(secondary.ip()) == source
            || (self.lan_secondary == Some(secondary) && is_local(source.ip()))
    }

    /// Announces `serial` from loopback, for a secondary that knows its primary by that address.
    async fn notify_from_loopback(&self, to: SocketAddr, serial: u32) -> io::Result<()> {
        let loopback: IpAddr = match to {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        };
        let socket = UdpSocket::bind((loopback, 0)).await?;
        for (id, zone) in (0..).zip(self.config.zones.iter()) {
            socket.send_to(&dns::notify(id, zone, serial), to).await?;
        }
        Ok(())
    }

    /// The serial that `source` gets while it is ahead of the cluster.
    pub(super) fn interim_serial(&self, source: SocketAddr) -> Option<u32> {
        let (all, source) = (self.interim_serials.lock(), Address::new(source.ip()));
        let (_, serial) = all.iter().find(|(to, _)| self.is_from(*to, source))?;
        Some(*serial)
    }

    /// The true serial for the secondary `to`.
    fn serial_for(&self, to: SocketAddr, position: Position) -> u32 {
        if self.own_unbound == Some(to) {
            position.revision_serial
        } else {
            position.serial
        }
    }

    /// Follows one secondary. `newest` has the position of the node.
    pub(super) async fn follow_secondary(
        &self,
        mut found: Secondary,
        mut newest: watch::Receiver<Position>,
    ) {
        let (to, idle) = (
            found.address,
            if found.is_local {
                IDLE_LOCAL
            } else {
                IDLE_REMOTE
            },
        );
        // The goal is the oldest state that the secondary has not reached: under a stream of changes it is never current.
        let (mut goal, mut interim, mut announced, mut has_refused) = (None, None, None, false);
        loop {
            let now = *newest.borrow_and_update();
            let (wanted, since) = *goal.get_or_insert((now, Instant::now()));
            let true_serial = self.serial_for(to, now);
            let serial = interim.unwrap_or(true_serial);
            let is_due = announced.replace(serial) != Some(serial) || since.elapsed() >= WAIT;
            let asked = self.ask(to, is_due.then_some(serial), wanted, &mut has_refused);
            let fault = asked
                .await
                .unwrap_or_else(|error| Some(Fault::Silent(error)));
            interim = self.set_interim_serial(to, fault.as_ref(), interim).await;

            let (symptom, tolerated) = match fault {
                Some(Fault::Silent(_)) => (Symptom::Silent, SILENCE_TOLERATED),
                _ => (Symptom::Other, LAG_TOLERATED),
            };
            let was_wrong = found.wrong.is_some();
            let lasting = fault
                .as_ref()
                .filter(|_| was_wrong || since.elapsed() >= tolerated);
            found.wrong = lasting.map(|fault| Wrong {
                symptom,
                since,
                revision: wanted.revision,
                answer: fault.to_string(),
            });
            if let Some(fault) =
                lasting.filter(|_| !was_wrong && self.config.transfer.contains(&to))
            {
                tracing::warn!("the secondary {to} {fault}");
            }
            found.is_checking = fault.is_some();
            if fault.is_none() {
                (goal, found.answered) = (None, Some(wanted.revision));
            }
            self.secondaries.lock().report(&found);

            let pause = match fault {
                None if wanted == now => idle,
                None => Duration::ZERO,
                Some(_) if interim.unwrap_or(true_serial) != serial => PAUSE_MIN,
                Some(_) => since.elapsed().clamp(PAUSE_MIN, idle),
            };
            if let Ok(Err(_)) = timeout(pause, newest.changed()).await {
                return;
            }
        }
    }

    /// One round: announces `notify`, and returns a fault unless each zone has the serial of `wanted` or a later one of the
    /// node. Only the first refusal of NOTIFY in a row is logged.
    async fn ask(
        &self,
        to: SocketAddr,
        notify: Option<u32>,
        wanted: Position,
        has_refused: &mut bool,
    ) -> io::Result<Option<Fault<'_>>> {
        // Each round has a new socket, and so a new port: a late response to an earlier one does not arrive.
        let socket = dns_client::connect_udp(to, Some(source(&self.config.listen, to.ip())))?;
        // Such a secondary may refuse one of its two announcements. Its serials show whether the other has arrived.
        let has_two_sources = self.lan_secondary == Some(to);
        if has_two_sources
            && let Some(serial) = notify
            && let Err(error) = self.notify_from_loopback(to, serial).await
        {
            tracing::debug!(secondary = %to, %error, "cannot send NOTIFY from loopback");
        }

        // The query of a zone has an even id, and its NOTIFY the next one.
        let mut open: Vec<(u16, &Zone)> = (0..).step_by(2).zip(self.config.zones.iter()).collect();
        for &(id, zone) in &open {
            if let Some(serial) = notify {
                socket.send(&dns::notify(id + 1, zone, serial)).await?;
            }
            socket.send(&dns::serial_query(id, zone)).await?;
        }
        let (end, mut bytes, mut fault) =
            (Instant::now() + WAIT, [0; UDP_BYTES_MAX as usize], None);
        while !open.is_empty() {
            let length = timeout_at(end, socket.recv(&mut bytes)).await??;
            let response = bytes.get(..length).and_then(SecondaryResponse::read);
            let Some(SecondaryResponse { id, code, serial }) = response else {
                continue;
            };
            let Some(&(query, zone)) = open.iter().find(|(query, _)| *query == id & !1) else {
                continue;
            };
            if id != query {
                if !std::mem::replace(has_refused, code != rcode::NOERROR)
                    && *has_refused
                    && !has_two_sources
                {
                    tracing::warn!(secondary = %to, "NOTIFY has failed: response code {code} for the zone {zone}");
                }
                continue;
            }
            open.retain(|(other, _)| *other != query);
            fault = match serial {
                Some(serial) if is_above(serial, self.serial_for(to, self.position())) => {
                    Some(Fault::Ahead(zone, serial))
                }
                Some(serial) if is_above(self.serial_for(to, wanted), serial) => {
                    fault.or(Some(Fault::Behind(zone, serial)))
                }
                Some(_) => fault,
                None => fault.or(Some(Fault::NoZone(zone, code))),
            };
        }
        Ok(fault)
    }

    /// Sets and returns the serial that a secondary gets instead of the true one, while it is ahead of the cluster.
    async fn set_interim_serial(
        &self,
        to: SocketAddr,
        fault: Option<&Fault<'_>>,
        previous: Option<u32>,
    ) -> Option<u32> {
        let mut interim = None;
        // The secondary may have a newer state from another node, so only a confirmed serial proves it wrong.
        if let Some(&Fault::Ahead(zone, serial)) = fault
            && let Ok(current) = self.signed.reads.linearizable(Instant::now() + WAIT).await
            && is_above(
                serial,
                self.serial_for(to, Position::of(&current.projection)),
            )
            && is_above(serial, self.serial_for(to, self.position()))
        {
            interim = Some(serial.wrapping_add(STEP_MAX));
            if interim != previous {
                tracing::warn!(secondary = %to, %zone, serial, "a secondary is ahead of the cluster: resetting its serial");
            }
        }
        let mut all = self.interim_serials.lock();
        all.retain(|(other, _)| *other != to);
        all.extend(interim.map(|serial| (to, serial)));
        interim
    }
}

/// Whether a secondary with `serial` does not take `other` for the same or a newer one.
const fn is_above(serial: u32, other: u32) -> bool {
    other.wrapping_sub(serial) > STEP_MAX
}

impl fmt::Display for Fault<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Silent(error) => write!(
                out,
                "does not respond ({error}): start it, or remove it from `transfer` in [dns]"
            ),
            Self::NoZone(zone, code) => write!(
                out,
                "does not serve the zone {zone} (response code {code}): add the zone to it, and let the node query it"
            ),
            Self::Behind(zone, serial) => write!(
                out,
                "keeps the old serial {serial} of {zone}: let it accept NOTIFY, and transfer from the node"
            ),
            Self::Ahead(zone, serial) => write!(
                out,
                "has the serial {serial} of {zone}, ahead of the node: if the node has a leader, delete that copy of the zone"
            ),
        }
    }
}

/// The address to send from. A secondary accepts NOTIFY only from its primary, which is an address of `listen`.
fn source(listen: &[SocketAddr], to: IpAddr) -> IpAddr {
    let reaches =
        |ip: &IpAddr| ip.is_ipv4() == to.is_ipv4() && ip.is_loopback() == to.is_loopback();
    let mut usable = listen.iter().map(SocketAddr::ip).filter(reaches);
    match (usable.next(), usable.next(), to) {
        (Some(only), None, _) => only,
        // The route to the secondary decides.
        (.., IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
        (.., IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
    }
}
