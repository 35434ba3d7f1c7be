//! Runs `router-hosts lease`, and adds hints about leases to `host list` and `host get`.

use super::wait;
use crate::args::host::HostRef;
use crate::args::lease::Lease as Command;
use client::output::{Format, Output};
use client::{Answer, ChangedHost, Client, View};
use hosts::{Address, Host, HostFields, Hostname, RecordType};
use proto::Reason;
use reports::change::Outcome;
use reports::existing::Existing;
use reports::failure::{Exit, Failure};
use reports::lease::Leases;
use std::io::{self, IsTerminal as _};
use std::net::Ipv4Addr;

pub(super) async fn run(
    command: Command,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Command::List { name, nameless } => {
            let leases = if nameless {
                client.nameless_leases().await?
            } else {
                client.leases(name.as_ref()).await?
            };
            if leases.is_none() {
                output.note(Client::LEASES_NOT_CONFIGURED);
            }
            output.report(&Leases {
                leases: leases.unwrap_or_default(),
            })
        }
        Command::Keep {
            name,
            ip,
            if_not_exists,
            moves,
            change,
        } => {
            match ip {
                Some(address) => {
                    let new = HostFields::new(Address::new(address.into()), name.clone());
                    moves.of_addition(client, &new, if_not_exists);
                }
                None => moves.give_to(client),
            }
            let request = wait::request(&change, client)?;
            let existing = if if_not_exists {
                kept_host(&name, ip, client).await?
            } else {
                None
            };
            let kept = match ip {
                Some(address) => client.name_device(address, &name, &request).await,
                None => client.keep_lease(&name, &request).await,
            };
            if let (
                Err(failure),
                Some(Answer {
                    value: host,
                    revision,
                }),
            ) = (&kept, existing)
                && failure.reason == Reason::NoLease
            {
                let host = ChangedHost {
                    host,
                    warnings: Vec::new(),
                };
                let done = client.finish(&request, revision).await?;
                return output.committed(done.map(|done| host.report(Outcome::Unchanged, done)));
            }
            let kept = kept?;
            output.warn(&kept.report.added.warnings);
            output.committed(kept)
        }
    }
}

/// The enabled IPv4 host with this name or first label. Fails if `ip` is given, and the name has only other addresses.
async fn kept_host(
    name: &Hostname,
    ip: Option<Ipv4Addr>,
    client: &mut Client,
) -> Result<Option<Answer<Host>>, Failure> {
    let query = format!("name:{name}");
    let Answer {
        value: mut hosts,
        revision,
    } = client.search_hosts(&query, View::default()).await?;
    let is_meant = |other: &Hostname| {
        other == name || (ip.is_none() && other.as_str().split('.').next() == Some(name.as_str()))
    };
    hosts.retain(|host| {
        host.enabled && host.data.kind() == RecordType::A && host.names().any(is_meant)
    });

    let has_ip = |host: &&Host| host.address().map(Address::ip) == ip.map(std::net::IpAddr::V4);
    let Some(host) = hosts.iter().find(has_ip).or(hosts.first()) else {
        return Ok(None);
    };
    let mut existing = Existing::new(format!("the host {name}"));
    existing.compare_given("address", host.address(), ip);
    existing.require_equal("change it with `router-hosts host update`")?;
    Ok(Some(Answer {
        value: host.clone(),
        revision,
    }))
}

/// Tells a person that a list of all hosts lacks the leases.
pub(super) async fn note_count(client: &mut Client, output: &Output) {
    if !is_for_a_person(output) {
        return;
    }
    let names = match client.used_leases().await {
        0 => return,
        1 => "1 more name comes".to_owned(),
        count => format!("{count} more names come"),
    };
    output.note(&format!(
        "{names} from DHCP or containers: `router-hosts lease list`"
    ));
}

/// Tells a person that the name of a missing host is a lease.
pub(super) async fn with_hint(
    failure: Failure,
    named: &HostRef,
    client: &mut Client,
    output: &Output,
) -> Failure {
    if let HostRef::Name(name) = named
        && failure.exit == Exit::NotFound
        && is_for_a_person(output)
        && let Some(lease) = client.used_lease(name).await
    {
        let (name, address, node) = (lease.name, lease.ip_address, lease.node);
        return failure.hint(format!(
            "{name} is a lease for {address} from {node}: `router-hosts lease keep {name}` makes it a host"
        ));
    }
    failure
}

/// Scripts get no hint, and make no call for one.
fn is_for_a_person(output: &Output) -> bool {
    output.format() == Format::Table && io::stdout().is_terminal()
}
