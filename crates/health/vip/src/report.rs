//! What a node reports about a virtual address of its machine, from the interfaces and the observations of `vip run`.

use crate::observations::{Observation, Observations, Proof, uptime_seconds};
use crate::rank::{ANSWERING, IPV4_ONLY};
use crate::{Interfaces, Vip, is_running, keepalived, last_error};
use diagnosis::wire::set_obstacle;
use findings::Obstacle;
use proto::cluster::{Reach, VirtualAddress, virtual_address::State};
use std::fs;
use std::net::{IpAddr, SocketAddr};

/// The reports on `all`.
pub fn states(all: &[Vip]) -> Vec<VirtualAddress> {
    if all.is_empty() {
        return Vec::new();
    }
    let interfaces = Interfaces::list();
    let observations = is_running().then(Observations::read);
    let report_on = |vip: &Vip| {
        let found = observations
            .as_ref()
            .and_then(|all| all.0.get(&vip.address));
        let (state, obstacle) = match observations {
            Some(_) => state(vip, &interfaces, found),
            None if keepalived().is_none() => (State::Stopped, Some(Obstacle::KeepalivedMissing)),
            None => (State::Stopped, Some(Obstacle::ServiceStopped)),
        };
        report(
            vip,
            &interfaces,
            &found.cloned().unwrap_or_default(),
            state,
            obstacle.map(with_last_error).as_ref(),
        )
    };
    all.iter().map(report_on).collect()
}

/// Replaces the two obstacles between which a failing service alternates by the error of that service.
fn with_last_error(obstacle: Obstacle) -> Obstacle {
    if matches!(
        obstacle,
        Obstacle::ServiceStopped | Obstacle::ServiceStarting
    ) && let Some(error) = last_error::read()
    {
        return Obstacle::ServiceFails { error };
    }
    obstacle
}

/// The report of a machine whose settings cannot be read.
pub fn unreadable(why: String) -> VirtualAddress {
    let mut report = VirtualAddress {
        state: State::Unfit.into(),
        ..VirtualAddress::default()
    };
    set_obstacle(&mut report, Some(&Obstacle::SettingsUnreadable { why }));
    report
}

fn report(
    vip: &Vip,
    interfaces: &Interfaces,
    found: &Observation,
    state: State,
    obstacle: Option<&Obstacle>,
) -> VirtualAddress {
    let lan = vip.lan(interfaces);
    let own_ipv4 = lan.map(|(_, ip)| ip.to_string());
    let own_ipv6 = vip.own_ipv6(interfaces).map(|ip| ip.to_string());
    let is_here = interfaces.have(vip.address.into());
    // The last results of a service that hangs are no evidence.
    let is_fresh = age_seconds(found) <= LAPSED_SECONDS;
    let mut report = VirtualAddress {
        address: vip.address.to_string(),
        interface: lan.map_or(&*vip.interface, |(name, _)| name).to_owned(),
        ipv6: vip.ipv6.map(|ip| ip.to_string()).unwrap_or_default(),
        is_here,
        state: state.into(),
        takes_part: obstacle.is_none_or(Obstacle::is_only_untested)
            && found.keepalived == Some(Proof::Works),
        own_addresses: own_ipv4.into_iter().chain(own_ipv6).collect(),
        reach: reach(vip, interfaces, found),
        rank: found.rank.into(),
        unanswered: is_fresh && found.unanswered,
        answers_itself: is_fresh && is_here && found.answers_itself == Some(true),
        upstream_answers: found.upstream_answers.filter(|_| is_fresh),
        loss_percent: found.loss_percent.map_or(0, u32::from),
        upstream_servers: found
            .upstream_servers
            .iter()
            .map(IpAddr::to_string)
            .collect(),
        router_id: vip.router_id.get().into(),
        prefer: vip.prefer,
        depends_on_dhcp: found.depends_on_dhcp,
        was_silent_as_holder: found.was_silent_as_holder,
        no_upstream_check: vip.no_upstream_check,
        ..VirtualAddress::default()
    };
    set_obstacle(&mut report, obstacle);
    report
}

/// The state of a machine whose service runs.
fn state(
    vip: &Vip,
    interfaces: &Interfaces,
    found: Option<&Observation>,
) -> (State, Option<Obstacle>) {
    let Some((interface, own)) = vip.lan(interfaces) else {
        let interface = vip.interface.clone();
        return (State::Unfit, Some(Obstacle::NoNetwork { interface }));
    };
    let Some(found) = found else {
        return (State::Unspecified, Some(Obstacle::ServiceOutdated));
    };
    if is_hung(found) {
        return (State::Stopped, Some(Obstacle::ServiceHangs));
    }
    if let Some(obstacle) = unfitness(vip, interfaces, found, interface, own.into()) {
        return (State::Unfit, Some(obstacle));
    }
    let is_here = interfaces.have(vip.address.into());
    let role = if is_here {
        State::Holds
    } else {
        State::Standby
    };
    let has_lapsed = found.keepalived == Some(Proof::Lapsed) || age_seconds(found) > LAPSED_SECONDS;
    match (found.keepalived, &found.other_owner) {
        (Some(Proof::Fails), _) if is_here => (State::Stopped, Some(Obstacle::SendsNothing)),
        (Some(Proof::Fails), _) => {
            let interface = interface.to_owned();
            (State::Unfit, Some(Obstacle::HearsNoHolder { interface }))
        }
        _ if has_lapsed || found.is_unasked => (role, Some(Obstacle::Lapsed)),
        (_, Some(mac)) if is_here => (State::Unfit, Some(Obstacle::Shared { mac: mac.clone() })),
        // A machine that hears no VRRP never stands by.
        _ if is_here && found.drops_vrrp => (role, Some(Obstacle::Deaf)),
        _ => (role, missing_test(found, is_here)),
    }
}

/// The first fault of the interface or the resolver that keeps devices from their answers.
fn unfitness(
    vip: &Vip,
    interfaces: &Interfaces,
    found: &Observation,
    interface: &str,
    own: IpAddr,
) -> Option<Obstacle> {
    let at_port = |ip: IpAddr| SocketAddr::new(ip, 53).to_string();
    let interface = interface.to_owned();
    if !interfaces.is_up(&interface) {
        return Some(Obstacle::NoLink { interface });
    }
    if found.lacks_arp {
        return Some(Obstacle::ArpOff { interface });
    }
    if found.is_starting {
        return Some(Obstacle::ServiceStarting);
    }
    if found.is_resolver_silent() {
        return Some(Obstacle::ResolverSilent {
            address: at_port(own),
        });
    }
    if vip.is_ipv6_off(interfaces) {
        return Some(Obstacle::Ipv6Off { interface });
    }
    if let Some(missing) = vip.missing_ipv6(interfaces) {
        let address = missing.to_string();
        return Some(Obstacle::Ipv6Missing { interface, address });
    }
    if (IPV4_ONLY..ANSWERING).contains(&found.rank)
        && let Some(own) = vip.own_ipv6(interfaces)
    {
        let address = at_port(own.into());
        return Some(Obstacle::ResolverSilent { address });
    }
    // A holder asks the address. For a standby, only the settings of its resolver tell.
    let is_here = interfaces.have(vip.address.into());
    if is_here && found.answers_itself == Some(false) {
        let address = at_port(vip.address.into());
        return Some(Obstacle::AddressSilent { address });
    }
    if !is_here && let Some(why) = found.listening_problem.clone() {
        return Some(Obstacle::NotListening { why });
    }
    let route = found.stray_route.clone()?;
    Some(Obstacle::Misrouted { route })
}

/// The test whose result a machine without a fault lacks.
fn missing_test(found: &Observation, is_here: bool) -> Option<Obstacle> {
    if !is_here && let Some(rule) = found.unequal_rule.clone() {
        return Some(Obstacle::Filtered { rule });
    }
    if !is_here && let Some(failure) = found.failed_look.clone() {
        return Some(Obstacle::Untested { failure });
    }
    found.cannot_ask.then_some(Obstacle::CannotAsk)
}

fn reach(vip: &Vip, interfaces: &Interfaces, found: &Observation) -> Option<Reach> {
    let lengths = interfaces
        .lans_of(vip.address)
        .map(|(_, own)| own.prefixlen);
    let routes = fs::read_to_string("/proc/net/route").ok()?;
    // The columns are in proc_net(5). A route that rejects packets has the interface `*`.
    let is_default =
        |line: &str| !line.starts_with('*') && line.split_whitespace().nth(7) == Some("00000000");
    Some(Reach {
        prefix_length: lengths.min()?.into(),
        has_default_route: routes.lines().any(is_default),
        is_local_only: found.is_local_only,
        lacks_ipv6: vip.is_ipv6_off(interfaces),
    })
}

/// Whether the service that has written `found` hangs.
pub fn is_hung(found: &Observation) -> bool {
    age_seconds(found) > HUNG_SECONDS
}

/// 0 if the uptime of the machine is unknown.
fn age_seconds(found: &Observation) -> u64 {
    let times = uptime_seconds().zip(found.written);
    times.map_or(0, |(now, written)| now.saturating_sub(written))
}

/// The age of observations above which they prove nothing.
const LAPSED_SECONDS: u64 = 4;

/// The age above which the service hangs.
const HUNG_SECONDS: u64 = 10;
