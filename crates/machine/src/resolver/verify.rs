//! Asks the resolver whether the steps of a plan have had their effect.

use super::answers::{Answers, Loss};
use super::plan::Plan;
use crate::system::files::published;
use crate::system::{own_node::load, readers};
use dns::PORT_SAMPLE_ADDRESS;
use dns::check::mismatch;
use findings::faults::resolver::OTHER_ADDRESS;
use hosts::{Address, Data, Hostname};
use node_config::Environment;
use reports::failure::{Failure, reasons};
use resolving::resolver::{Presence, unique_name};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Asks the resolver until it answers a name of the hosts file, and returns that as a sentence.
pub(super) async fn until_answered(config: &Path, plan: &Plan) -> Result<String, Failure> {
    if plan.resolver.settings.is_only_for_dhcp() {
        return Ok(
            "dnsmasq has port=0, so it gets only the reservations, and answers no names."
                .to_owned(),
        );
    }
    if plan.is_unreachable {
        return Ok("This machine cannot reach the container, so its answers are unknown: ask it from another device.".to_owned());
    }

    let hosts = &load(config)?.hosts_path;
    let address = plan.address;
    let deadline = Instant::now() + ANSWER_TIME;
    loop {
        match ask_for_host(hosts, plan).await? {
            Ok(answer) => return Ok(format!("{address} {answer}.")),
            Err(wrong) if Instant::now() >= deadline => {
                let closed = readers::warning(hosts).map(|warning| format!(" ({warning})"));
                let message = format!(
                    "the resolver at {address} {wrong}{}",
                    closed.unwrap_or_default()
                );
                return Err(Failure::of(reasons::RESOLVER_SETUP, message));
            }
            Err(_) => sleep(QUERY_PAUSE).await,
        }
    }
}

/// The first of the `earlier` answers that does not return. A resolver that has just started may need its zones, or its
/// upstream server.
pub(super) async fn lasting_loss(earlier: Answers, address: SocketAddr) -> Option<Loss> {
    let deadline = Instant::now() + ANSWER_TIME;
    loop {
        let loss = earlier.loss(address).await?;
        if Instant::now() >= deadline {
            return Some(loss);
        }
        sleep(REPEAT_PAUSE).await;
    }
}

/// Asks for the name that only the DNS port has, and returns the result as a further sentence. A wrong answer restores
/// nothing: the hosts resolve, and the user may have yet to add a rule.
pub(super) async fn port_answer(plan: &Plan, has_rewrites: bool) -> Result<String, String> {
    let Some(sample) = &plan.sample else {
        return Ok(String::new());
    };
    let address = sample.address;
    let mut deadline = Instant::now();
    if plan.resolver.kind.has_dnsmasq() {
        // Only dnsmasq waits for a file of the node.
        deadline += ANSWER_TIME;
    }
    let names = if has_rewrites {
        "Records that its rewrites lack"
    } else if plan.zones.is_some() && plan.resolver.container.is_some() {
        "The names of the cluster"
    } else {
        "Wildcards and other records"
    };

    let data = Data::Address(Address::new(PORT_SAMPLE_ADDRESS.into()));
    loop {
        match ask(address, Some((&unique_name(&sample.name), &data))).await {
            Ok(_) => return Ok(format!(" {names} resolve at {address}.")),
            Err(wrong) if Instant::now() >= deadline => {
                let remedy = match ask(address, None).await {
                    Ok(_) => sample.remedy.clone(),
                    Err(_) => format!("start the resolver; {OTHER_ADDRESS}"),
                };
                return Err(format!(
                    " {names} do not resolve yet, because {address} {wrong}: {remedy}."
                ));
            }
            Err(_) => sleep(QUERY_PAUSE).await,
        }
    }
}

/// Waits until a node that has just started has its file of reservations: a device that asks earlier leases another address.
/// The node then reloads the resolver at once. Returns a further sentence if the file stays missing.
pub(super) async fn missing_reservations(config: &Path) -> Result<Option<&'static str>, Failure> {
    let Some(directory) = load(config)?.reservations else {
        return Ok(None);
    };
    let file = publish::reservation_file::path(&directory);
    let deadline = Instant::now() + ANSWER_TIME;
    while !file.exists() {
        if Instant::now() >= deadline {
            return Ok(Some(
                " The node has not written the reservations yet: see `router-hosts status`.",
            ));
        }
        sleep(QUERY_PAUSE).await;
    }
    Ok(None)
}

/// Asks for one name of the file.
async fn ask_for_host(hosts: &Path, plan: &Plan) -> Result<Result<String, String>, Failure> {
    let reserved = plan.resolver.kind.adapter().reserved_names(&plan.resolver);
    let mut all = published(hosts)?;
    all.retain(|host| !reserved.contains(&host.hostname));
    if let Some(zones) = &plan.zones {
        all.retain(|host| {
            zones
                .iter()
                .any(|zone| zone.contains(host.hostname.as_str()))
        });
    }
    // A resolver may also answer 0.0.0.0 from a block list of its own.
    let host = all.iter().min_by_key(|host| {
        host.address()
            .is_none_or(|address| address.ip().is_unspecified())
    });
    Ok(ask(plan.address, host.map(|host| (&host.hostname, &host.data))).await)
}

/// Asks for a name that must have these data. Both `Ok` and `Err` describe what the resolver does.
async fn ask(address: SocketAddr, expected: Option<(&Hostname, &Data)>) -> Result<String, String> {
    let network = Environment::real().network;
    let Some((name, data)) = expected else {
        let replied = Presence::default().ask(&*network, address).await;
        replied.map_err(|cause| cause.to_string())?;
        return Ok("replies to queries".to_owned());
    };
    let answer = resolving::resolver::ask(&*network, address, name, data.kind()).await;
    let answer = answer.map_err(|cause| cause.to_string())?;
    if !answer.data.contains(data) {
        return Err(mismatch(
            &name.clone().into(),
            &answer,
            &[data.clone()].into(),
        ));
    }
    Ok(format!("answers {} with {answer}", name.as_str()))
}

/// How long the resolver may take to answer a name after its restart.
const ANSWER_TIME: Duration = Duration::from_secs(10);

/// Pause between two queries: Pi-hole limits their rate.
const QUERY_PAUSE: Duration = Duration::from_millis(200);

/// Pause before the lost answers are asked for again.
const REPEAT_PAUSE: Duration = Duration::from_secs(2);
