//! The problems of the files with reservations, on nodes and on routers.

use super::Survey;
use diagnosis::wire;
use findings::faults::reservations::{Lag, ReservationFault};
use findings::{Finding, Machine, Subject, SubjectKind};
use leases::DhcpSettings;
use leases::pair::{self, Conflict};
use proto::cluster::{NodeStatus, ReservationFile};
use std::net::SocketAddr;

/// Each server with its file, and with its machine unless it is a router.
fn servers(survey: &Survey) -> Vec<(Subject, &ReservationFile, Option<Machine>)> {
    let nodes = survey.nodes.iter().filter_map(|node| {
        Some((
            Subject::node(&node.name),
            node.reservations.as_ref()?,
            Some(wire::machine(node)),
        ))
    });
    let routers = survey.routers.iter().filter_map(|router| {
        let file = router
            .report
            .as_ref()?
            .copy
            .as_ref()?
            .reservations
            .as_ref()?;
        Some((SubjectKind::Router.named(&router.name), file, None))
    });
    nodes.chain(routers).collect()
}

/// The faults between the servers of one network.
pub(super) fn conflicts(survey: &Survey) -> Vec<Finding> {
    let networks = diagnosis::dhcp::networks(&survey.nodes, &survey.routers);
    let mut findings = Vec::new();
    for (server, other, conflict) in networks.iter().flat_map(|scopes| pair::conflicts(scopes)) {
        let other = other.name.to_owned();
        let fault = match conflict {
            Conflict::Overlap(first, last) => ReservationFault::PoolsOverlap { other, first, last },
            Conflict::Reserved(address) => ReservationFault::PoolHasReserved { other, address },
            Conflict::Leased(address) => ReservationFault::PoolHasLeased { other, address },
            Conflict::EqualDelays(seconds) => ReservationFault::EqualDelays { other, seconds },
            // It may be intended, so only `doctor` shows it.
            Conflict::Differs(..) => continue,
        };
        let subject = if server.is_router {
            SubjectKind::Router.named(server.name)
        } else {
            Subject::node(server.name)
        };
        let finding = subject.has(fault);
        // One delay concerns all networks of a server.
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
    findings
}

/// The nodes whose addresses depend on a pool, or on the cluster.
pub(super) fn leased_nodes(survey: &Survey) -> impl Iterator<Item = Finding> {
    let servers = servers(survey);
    let lagging: Vec<_> = faults(survey)
        .into_iter()
        .filter_map(|(_, fault)| match fault {
            ReservationFault::NodeLags { node, .. } => Some(node),
            _ => None,
        })
        .collect();
    survey.nodes.iter().filter_map(move |node| {
        let address = ip_of(node)?;
        // A reservation of another address is the more urgent problem, and has its own remedy.
        if lagging.contains(&node.name) {
            return None;
        }
        let (server, lease) = servers.iter().find_map(|(server, file, _)| {
            let lease = file
                .node_leases
                .iter()
                .find(|lease| lease.address == address)?;
            Some((server.name.clone(), lease))
        })?;
        let host = Some(lease.host.clone()).filter(|host| !host.is_empty());
        Some(Subject::node(&node.name).has(ReservationFault::NodeLeased {
            server,
            address,
            host,
        }))
    })
}

fn ip_of(node: &NodeStatus) -> Option<String> {
    Some(node.address.parse::<SocketAddr>().ok()?.ip().to_string())
}

pub(super) fn findings(survey: &Survey) -> impl Iterator<Item = Finding> {
    faults(survey)
        .into_iter()
        .map(|(server, fault)| server.has(fault))
}

/// The faults of all servers, each with its server.
fn faults(survey: &Survey) -> Vec<(Subject, ReservationFault)> {
    let servers = servers(survey);
    let files = Vec::from_iter(servers.iter().map(|(_, file, _)| *file));
    let mut findings = Vec::new();
    for (subject, file, machine) in servers {
        let mut faults = Vec::from_iter(of_server(file, machine));
        // A fault of the whole file explains each lease. An own entry concerns only its device.
        if faults
            .iter()
            .all(|it| matches!(it, ReservationFault::Overridden { .. }))
        {
            faults.extend(lags(file, &files, &survey.nodes));
        }
        faults.extend(file.moved.iter().map(|lag| ReservationFault::Moved {
            host: lag.host.clone(),
            reserved: lag.reserved.clone(),
            leased: lag.leased.clone(),
        }));
        faults.extend(taken(file));
        findings.extend(faults.into_iter().map(|fault| (subject.clone(), fault)));
    }
    findings
}

/// The devices that have another address than their reserved one. `all` has the files of all servers.
fn lags(
    file: &ReservationFile,
    all: &[&ReservationFile],
    nodes: &[NodeStatus],
) -> Vec<ReservationFault> {
    let lags = file
        .lags
        .iter()
        .filter(|_| !file.is_unread)
        .filter_map(|lag| {
            let reserved = lag.reserved.parse().ok()?;
            let serves = |file: &ReservationFile| {
                let settings = DhcpSettings::parse(&file.settings, "");
                settings.serves() && !settings.is_outside(reserved)
            };
            // The device is in the network of another server now.
            let is_outside = !serves(file);
            (!is_outside || !all.iter().any(|other| serves(other))).then(|| Lag {
                host: lag.host.clone(),
                reserved: lag.reserved.clone(),
                leased: lag.leased.clone(),
                is_outside,
                options: DhcpSettings::parse(&file.settings, "").uninterpreted(),
            })
        });
    lags.map(|lag| lag_fault(lag, nodes)).collect()
}

/// Tells the machine of a node from other devices. No server gives an address outside its networks, so that cuts no node off.
fn lag_fault(lag: Lag, nodes: &[NodeStatus]) -> ReservationFault {
    let has_lease = |node: &&NodeStatus| ip_of(node).as_ref() == Some(&lag.leased);
    match nodes.iter().find(has_lease) {
        Some(node) if !lag.is_outside => ReservationFault::NodeLags {
            node: node.name.clone(),
            lag,
        },
        _ => ReservationFault::Lags(lag),
    }
}

/// The first reason why the DHCP server does not use the reservations.
fn of_server(file: &ReservationFile, machine: Option<Machine>) -> Option<ReservationFault> {
    let needed = file.needed;
    if file.is_unread {
        let serves_dhcp = !file.settings.is_empty();
        return (serves_dhcp && needed > 0).then_some(ReservationFault::Unread { needed, machine });
    }
    if !file.problem.is_empty() {
        let error = file.problem.clone();
        return Some(ReservationFault::Unwritten { error });
    }
    if file.needs_restart && (needed > 0 || !file.overridden.is_empty()) {
        return Some(ReservationFault::Outdated);
    }
    // Each device that has moved is a fault of its own.
    let overridden = file.overridden.len() / MAC_BYTES;
    if overridden == file.moved.len() {
        return None;
    }
    Some(ReservationFault::Overridden {
        differences: file.differences.clone(),
        more: overridden.saturating_sub(file.differences.len()),
        is_beside_odhcpd: DhcpSettings::parse(&file.settings, "").is_beside_odhcpd(),
    })
}

fn taken(file: &ReservationFile) -> Option<ReservationFault> {
    (!file.taken.is_empty()).then(|| ReservationFault::Taken {
        fact: file.taken.clone(),
        remedy: file.taken_remedy.clone(),
    })
}

const MAC_BYTES: usize = 6;
