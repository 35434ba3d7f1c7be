//! The DHCP servers of nodes and routers, and what each has done with a reservation (ADR 60).

use crate::cluster_status::StatusCollector;
use crate::routers;
use findings::faults::reservations::CONNECT_ROUTER;
use hosts::failover::Site;
use hosts::{Host, Projection};
use leases::Source;
use proto::ReservationState;
use proto::cluster::ReservationFile;
use proto::cluster::router_copy::Fault;
use std::net::{IpAddr, SocketAddr};

/// The machine of a node, or a router, at the last poll.
#[derive(Debug)]
pub struct DhcpServer {
    /// The name of the node or the router.
    pub name: String,
    /// The site of that.
    pub site: Option<Site>,
    /// The addresses of the machine, with the virtual ones.
    pub addresses: Vec<IpAddr>,
    is_router: bool,
    /// Whether the report is current.
    answers: bool,
    /// Whether a running server has a lease file there; a router tells only by its settings. `None` if it has never reported.
    has_leases: Option<bool>,
    file: Option<ReservationFile>,
}

impl StatusCollector {
    /// All machines that may serve DHCP. It causes no call.
    pub fn dhcp_servers(&self, hosts: &Projection) -> Vec<DhcpServer> {
        let polled = self.polled();
        let routers = routers::all_to_wire(hosts, &polled).into_iter();
        let rows = hosts.routers().into_iter();
        let copies = routers.zip(rows).map(|(router, row)| {
            let copy = router.report.and_then(|it| it.copy).unwrap_or_default();
            DhcpServer {
                name: router.name,
                site: row.site.clone(),
                addresses: vec![row.address.ip()],
                is_router: true,
                answers: copy.revision > 0 && copy.fault() == Fault::None,
                has_leases: (copy.revision > 0 || !row.kind.is_copy()).then_some(false),
                file: copy.reservations,
            }
        });
        let view = self.board.view.borrow();
        let nodes = polled.iter().map(|now| {
            let earlier = || view.others.get(&now.id)?.status.as_ref();
            let last = Some(now).filter(|it| it.reachable).or_else(earlier);
            let sources = last.iter().flat_map(|it| &it.leases);
            let sources = sources.filter(|it| !it.is_left_over);
            let mut sources = sources.flat_map(|it| &it.sources);
            let own = now.address.parse().map(|it: SocketAddr| it.ip());
            let virtuals = now
                .vips
                .iter()
                .filter_map(|it| it.address.split('/').next()?.parse().ok());
            DhcpServer {
                name: now.name.clone(),
                site: Site::parse_optional(&last.unwrap_or(now).site).unwrap_or_default(),
                addresses: own.into_iter().chain(virtuals).collect(),
                is_router: false,
                answers: now.reachable,
                has_leases: last.map(|_| {
                    sources.any(|source| Source::parse(source) != Some(Source::Container))
                }),
                file: last.and_then(|it| it.reservations.clone()),
            }
        });
        nodes.chain(copies).collect()
    }
}

impl DhcpServer {
    /// Whether it is at the site of `host`. A node that has never reported may be at any site.
    pub fn is_for(&self, host: &Host) -> bool {
        let is_unknown = !self.is_router && self.has_leases.is_none();
        is_unknown || host.site().is_none_or(|it| Some(it) == self.site.as_ref())
    }

    /// Whether it is the machine of a node, and has this address.
    pub fn is_node_at(&self, address: IpAddr) -> bool {
        !self.is_router && self.addresses.contains(&address)
    }

    /// Whether it gets reservations, or has never reported.
    pub fn may_get_reservations(&self) -> bool {
        self.has_leases.is_none() || self.file.as_ref().is_some_and(|it| !it.is_unread)
    }

    /// Whether it serves DHCP, or has never reported.
    pub fn may_serve(&self) -> bool {
        self.may_get_reservations() || self.has_leases == Some(true) || self.is_unconnected()
    }

    /// Whether its dnsmasq serves DHCP without the reservations.
    pub fn is_unconnected(&self) -> bool {
        !self.may_get_reservations() && !self.settings().is_empty()
    }

    /// Whether its reservations file cannot be updated now.
    pub fn misses_changes(&self) -> bool {
        !self.answers
            || self
                .file
                .as_ref()
                .is_some_and(|file| !file.problem.is_empty())
    }

    /// Whether its dnsmasq runs with other settings than it has reported.
    pub fn needs_restart(&self) -> bool {
        self.file.as_ref().is_some_and(|it| it.needs_restart)
    }

    /// Its networks and its first own entries, as lines of dnsmasq.
    pub fn settings(&self) -> &str {
        self.file.as_ref().map_or("", |it| &it.settings)
    }

    /// How it gets the reservations.
    pub const fn connection(&self) -> &'static str {
        match self.is_router {
            true => CONNECT_ROUTER,
            false => "for dnsmasq or Pi-hole, run `router-hosts dns connect --apply` there",
        }
    }

    /// Whether it has left out the reservation of `host` for an entry of its own.
    pub fn overrides(&self, host: &Host) -> bool {
        let mut files = self.file.iter();
        files.any(|file| has_mac_of(&file.overridden, host))
    }

    /// Whether it has left out the reservation of `host` for the lease of another device, which may have ended since.
    pub fn holds_back(&self, host: &Host) -> bool {
        let mut files = self.file.iter();
        files.any(|file| has_mac_of(&file.held_back, host))
    }

    /// The state of a reservation that its last report lacks, as a word and for people.
    pub fn unreported(&self) -> (ReservationState, String) {
        if self.answers {
            (ReservationState::Pending, "not written yet".into())
        } else {
            (
                ReservationState::Unknown,
                "unknown: it does not answer".into(),
            )
        }
    }

    /// Whether it answers, and has yet to report the file with this version of `host`.
    pub fn is_pending(&self, host: &Host) -> bool {
        let is_behind = |file: &ReservationFile| {
            !file.is_unread && file.problem.is_empty() && file.revision < host.version.get()
        };
        self.answers && self.file.as_ref().is_some_and(is_behind)
    }

    /// Why its running server may lack the file with this version of `host`, as a word and for people.
    pub fn obstacle(&self, host: &Host) -> Option<(ReservationState, String)> {
        Some(match self.file.as_ref().filter(|it| !it.is_unread) {
            None if self.has_leases.is_none() => (
                ReservationState::Unknown,
                "unknown: it has not reported".into(),
            ),
            None => (
                ReservationState::NotConnected,
                format!("not connected: {}", self.connection()),
            ),
            Some(file) if !file.problem.is_empty() => (
                ReservationState::Failed,
                format!("the file cannot be written: {}", file.problem),
            ),
            Some(file) if file.revision < host.version.get() => self.unreported(),
            Some(file) if file.needs_restart => (
                ReservationState::NeedsRestart,
                "unknown: dnsmasq has not read its changed settings; restart it".into(),
            ),
            Some(_) => return None,
        })
    }
}

/// `macs` has six bytes for each.
fn has_mac_of(macs: &[u8], host: &Host) -> bool {
    host.mac
        .is_some_and(|own| macs.chunks(6).any(|mac| mac == own.octets()))
}
