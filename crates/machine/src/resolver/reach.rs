//! The last tests of `dns connect`: whether devices can ask the resolver, and whether Unbound has its zones.
//!
//! A failure takes no step back, because the steps are right. The command reports it instead of a success.

use super::plan::Plan;
use crate::system::files::published;
use crate::system::own_node::{OwnNode, load};
use diagnosis::dns::is_on_loopback;
use dns::{SecondaryResponse, Zone};
use findings::faults::lan::{LanFailure, LanFault, SettingsSyntax};
use hosts::{Data, HostFields, Hostname};
use node_config::Environment;
use node_config::config::Config;
use reports::failure::Failure;
use resolving::lan::{DEVICE_PORT, LanProbe};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// What keeps names from devices although the resolver is connected, as a sentence with the next step.
pub(super) async fn warning(node: &OwnNode, plan: &Plan) -> Result<Option<String>, Failure> {
    let config = load(&node.path)?;
    if config.resolver != Some(plan.address) {
        return Ok(None);
    }
    let mut hosts = published(&config.hosts_path)?;
    if let Some(zones) = &plan.zones {
        hosts.retain(|host| {
            zones
                .iter()
                .any(|zone| zone.contains(host.hostname.as_str()))
        });
    }
    if let Some(fault) = lan_fault(&config, plan, sample(&hosts)).await {
        return Ok(Some(format!("But {fault}.")));
    }

    let deadline = Instant::now() + TRANSFER_TIME;
    for zone in &plan.transferred {
        if !gets_zone(plan.address, zone, deadline).await {
            return Ok(Some(format!(
                "Unbound has not transferred the zone {zone}, so its wildcards and CNAME records do not resolve: look for the \
                 cause in the logs of Unbound and of the node."
            )));
        }
    }
    Ok(None)
}

/// What the resolver does wrong at the LAN address, with the remedy.
pub(super) async fn lan_fault(
    config: &Config,
    plan: &Plan,
    host: Option<(Hostname, Vec<Data>)>,
) -> Option<String> {
    let peer_address = config.peer_address();
    if is_on_loopback(peer_address)
        || plan.is_unreachable
        || plan.resolver.settings.is_only_for_dhcp()
    {
        return None;
    }
    let kind = plan.resolver.kind;
    let network = Environment::real().network;
    let probe = LanProbe {
        network: &*network,
        resolver: plan.address,
        is_unbound: kind.profile().syntax == SettingsSyntax::Unbound,
        host,
        preferred: peer_address.parse().ok().map(|own: SocketAddr| own.ip()),
    };
    let (address, failure) = match probe.run(None).await? {
        // A resolver that has just restarted may have been busy, so silence must occur twice.
        (_, Some(LanFailure::Silent)) => probe.run(None).await?,
        outcome => outcome,
    };
    let failure = failure?;
    if plan.address.port() != DEVICE_PORT {
        return Some(format!(
            "devices ask only port 53, and do not get the names at {}: let a resolver there forward to {}",
            address.ip, plan.address
        ));
    }

    let syntax = match plan.resolver.container {
        None => kind.profile().syntax,
        Some(_) => SettingsSyntax::Unknown,
    };
    let fault = LanFault {
        address,
        failure,
        syntax,
        ends_dns: false,
    };
    Some(format!("{kind} {}: {}", fault.behavior(), fault.remedy()))
}

/// The name of the first host that is no entry of a block list, with all its addresses.
fn sample(hosts: &[HostFields]) -> Option<(Hostname, Vec<Data>)> {
    let name = &hosts
        .iter()
        .find(|host| !dns::compare::is_blocked(&host.data))?
        .hostname;
    let named = hosts
        .iter()
        .filter(|host| host.names().any(|other| other == name));
    Some((name.clone(), named.map(|host| host.data.clone()).collect()))
}

/// Asks for the serial of `zone` until the resolver has one, or until `deadline`.
async fn gets_zone(resolver: SocketAddr, zone: &Zone, deadline: Instant) -> bool {
    let network = Environment::real().network;
    let query = dns::serial_query(1, zone);
    loop {
        if let Ok(Ok(reply)) = timeout(ANSWER_TIME, network.exchange(resolver, &query)).await
            && SecondaryResponse::read(&reply).is_some_and(|response| response.serial.is_some())
        {
            return true;
        }
        if Instant::now() >= deadline {
            return false;
        }
        sleep(PAUSE).await;
    }
}

/// How long Unbound may take to transfer all zones after the start of the node.
const TRANSFER_TIME: Duration = Duration::from_secs(10);

/// Timeout of one query, and the pause before the next.
const ANSWER_TIME: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(200);
