//! What becomes of a reservation at each DHCP server, from its last report and the leases.

mod admission;
mod warnings;

pub(super) use warnings::warn;

use super::hosts::HostsApi;
use findings::faults::reservations::Lag;
use hosts::{Host, Mac};
use leases::{DhcpSettings, Grant, Names, Outcome, Server, quoted};
use monitoring::dhcp_servers::DhcpServer;
use proto::ReservationState;
use proto::leases::{GetReservationRequest, GetReservationResponse, ReservationServer};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

impl HostsApi {
    /// `None` unless this node has the host, and that reserves an address. `with_mac` shows the MAC of another device.
    pub(super) async fn reservation(
        &self,
        GetReservationRequest { id, version }: GetReservationRequest,
        with_mac: bool,
    ) -> Option<GetReservationResponse> {
        let mut applied = self.reads.follow();
        let reached = applied.wait_for(|it| it.projection.revision().get() >= version);
        let hosts = Arc::clone(&timeout(CATCH_UP_TIME, reached).await.ok()?.ok()?.projection);
        let host = hosts.host(id.parse().ok()?)?;
        let (mac, address) = host.reservation()?;
        // A change that has waited for the files must not be shown as pending, although the reports are a second old.
        let (deadline, mut reports) = (
            Instant::now() + REPORT_TIME,
            self.status.dhcp_servers(&hosts),
        );
        while reports
            .iter()
            .any(|it| it.is_for(host) && it.is_pending(host))
            && Instant::now() < deadline
        {
            sleep(REPORT_PAUSE).await;
            reports = self.status.dhcp_servers(&hosts);
        }
        let names = self.leases.as_ref();
        let names = names.map_or_else(Arc::default, |it| Arc::clone(&it.borrow().names));
        let servers = Servers::new(&reports, &names);
        let all = servers.outcomes(host);
        let states = Vec::from_iter(all.iter().map(|it| it.state(host)));
        let gives = |state: ReservationState| {
            matches!(state, ReservationState::Written | ReservationState::Own)
        };
        let mut serving = states
            .iter()
            .map(|server| ReservationState::from(server.state.as_str()))
            .filter(|state| *state != ReservationState::OtherNetwork);
        let is_plain = all
            .iter()
            .all(|it| it.server.settings.uninterpreted().is_empty());
        let next = match is_plain && serving.clone().next().is_some() && serving.all(gives) {
            true => format!("; the device gets {address} at its next request"),
            false => String::new(),
        };
        let is_there = |it: &Grant| host.site().is_none() || host.site() == it.site.as_ref();
        let own = names.grants().iter();
        let own = own.filter(|it| it.mac == mac && is_there(it));
        let own = own.min_by_key(|it| it.address != address);
        let lease = match (rival(&all), own) {
            (Some((grant, server)), _) => {
                let taken = grant.taken_from(&host.hostname, with_mac);
                format!("{taken}: {}", server.remedy(grant))
            }
            (_, Some(it)) if it.address == address => {
                format!("the device has the address from {}", it.node)
            }
            (_, Some(it)) => format!("its lease is for {} {}{next}", it.address, it.until()),
            _ if self.leases.is_none() => format!("unknown: {} has no table [leases]", self.name),
            _ => format!("no lease with this MAC is known{next}"),
        };
        Some(GetReservationResponse {
            servers: states,
            is_leased: own.is_some_and(|it| it.address == address),
            lease,
        })
    }
}

/// The machines that serve DHCP, or may do so.
struct Servers<'a>(Vec<(&'a DhcpServer, Server<'a>)>);

/// A reservation at one of them.
struct AtServer<'a> {
    report: &'a DhcpServer,
    server: &'a Server<'a>,
    outcome: Outcome<'a>,
}

impl<'a> Servers<'a> {
    fn new(reports: &'a [DhcpServer], leases: &'a Names) -> Self {
        let server = |it: &'a DhcpServer| Server {
            name: &it.name,
            site: it.site.as_ref(),
            settings: DhcpSettings::parse(it.settings(), ""),
            leases,
        };
        let serving = reports.iter().filter(|it| it.may_serve());
        Self(serving.map(|it| (it, server(it))).collect())
    }

    /// At the servers of the site of `host`; none if it reserves nothing.
    fn outcomes(&self, host: &Host) -> Vec<AtServer<'_>> {
        let here = self.0.iter().filter(|(report, _)| report.is_for(host));
        let all = here.filter_map(|(report, server)| {
            let (mac, address) = host.reservation()?;
            Some(AtServer {
                report,
                server,
                outcome: server.outcome(mac, address, host),
            })
        });
        all.collect()
    }
}

impl AtServer<'_> {
    /// The lease of the device for another address, if this server would give it the reserved one.
    fn lag(&self, host: &Host) -> Option<Lag> {
        let (mac, address) = host
            .reservation()
            .filter(|_| matches!(self.outcome, Outcome::Written | Outcome::Own(_)))?;
        Some(Lag {
            host: host.hostname.to_string(),
            reserved: address.to_string(),
            leased: self.server.other_lease(mac, address)?.address.to_string(),
            is_outside: false,
            options: self.server.settings.uninterpreted(),
        })
    }

    fn state(&self, host: &Host) -> ReservationServer {
        let left_out = |why: &str| format!("left out: {why}");
        let options = self.lag(host).map(|lag| lag.options).unwrap_or_default();
        let is_of_server = |(_, it): (Mac, Ipv4Addr)| self.report.addresses.contains(&it.into());
        let (state, detail) = match (self.report.obstacle(host), self.outcome) {
            (_, Outcome::OtherNetwork) => (
                ReservationState::OtherNetwork,
                "it does not serve this network".into(),
            ),
            (Some(obstacle), _) => obstacle,
            (_, Outcome::Overridden(entry)) => (
                ReservationState::Overridden,
                left_out(&format!("its own entry {} wins", quoted(entry))),
            ),
            // The report has only the first entries.
            _ if self.report.overrides(host) => {
                (ReservationState::Overridden, left_out("its own entry wins"))
            }
            (_, Outcome::Own(_) | Outcome::Written)
                if host.reservation().is_some_and(is_of_server) =>
            {
                (
                    ReservationState::Failed,
                    "it does not give an address of its own machine".into(),
                )
            }
            (_, Outcome::Own(_) | Outcome::Written) if !options.is_empty() => (
                ReservationState::Unconfirmed,
                format!(
                    "not confirmed: the device has another address; the cause may be {options}"
                ),
            ),
            (_, Outcome::Own(entry)) => (
                ReservationState::Own,
                format!("its own entry {}", quoted(entry)),
            ),
            (_, Outcome::NoDevice) => (ReservationState::Failed, left_out(NO_DEVICE)),
            (_, Outcome::Leased(_) | Outcome::HeldBack(_)) => (
                ReservationState::HeldBack,
                "held back while another device has the address".into(),
            ),
            (_, Outcome::Written) if self.report.holds_back(host) => self.report.unreported(),
            (_, Outcome::Written) => (ReservationState::Written, "written".into()),
        };
        ReservationServer {
            name: self.report.name.clone(),
            state: state.into(),
            detail,
        }
    }
}

/// The lease of another device for the address; if possible with its own server, which knows its lease file.
fn rival<'a>(all: &[AtServer<'a>]) -> Option<(&'a Grant, &'a Server<'a>)> {
    let rivals = all.iter().filter_map(|it| match it.outcome {
        Outcome::Leased(grant) | Outcome::HeldBack(grant) => Some((grant, it.server)),
        _ => None,
    });
    rivals.min_by_key(|(grant, server)| *grant.node != *server.name)
}

const NO_DEVICE: &str = "it is a loopback address, or the first or last address of its network";

/// How long a read waits for the version of the host that the client has seen.
const CATCH_UP_TIME: Duration = Duration::from_secs(1);

/// How long a read waits for the reports of the servers, and the pause between two looks at them.
const REPORT_TIME: Duration = Duration::from_secs(3);
const REPORT_PAUSE: Duration = Duration::from_millis(100);
