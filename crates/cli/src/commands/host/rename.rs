//! Runs `host rename`: all hosts of a name get the new name in one change, and their short aliases follow.

use super::{read_first, resolve};
use crate::args::host::{HostRef, Rename};
use crate::commands::wait;
use client::output::Output;
use client::{Client, View};
use hosts::{Host, Hostname};
use reports::change::Renamed;
use reports::failure::{Failure, reasons};

pub(super) async fn run(
    Rename {
        old,
        new,
        moves,
        change,
    }: Rename,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    moves.of_rows(client, resolve::selector(&HostRef::Name(old.clone())));
    // An entry of a resolver can keep the old name.
    let mut request = wait::request(&change, client)?.comparing(true);

    // A repeated command must send the same request, although the hosts have their new name by now.
    let mut hosts = Vec::new();
    if change.request_id.is_some() {
        hosts = read_first::hosts_before(client, &request.key).await?;
    }
    if hosts.is_empty() {
        let found = client.hosts_named(&old, View::default()).await?;
        request.key = request.key.after(found.revision);
        hosts = found.value;
    }

    let old = hostname_of(&old, &hosts)?;
    let new = with_domain_of(&old, new)?;
    if new == old {
        let message = format!("{old} has this name already");
        return Err(Failure::usage(message).hint("choose another name"));
    }
    hosts.retain(|host| host.hostname == old);
    hosts.sort_by_key(|host| host.address());

    let revision = client.rename_hosts(&hosts, &new, &request.key).await?;
    let done = client.finish(&request, revision).await?;
    output.committed(done.map(|done| Renamed::new(&old, &new, &hosts, done)))
}

/// The hostname that the user means with `typed`, which is that name or its short alias.
fn hostname_of(typed: &Hostname, hosts: &[Host]) -> Result<Hostname, Failure> {
    if hosts.iter().any(|host| host.hostname == *typed) {
        return Ok(typed.clone());
    }
    let mut owners = hosts
        .iter()
        .filter(|host| host.aliases.as_slice().contains(typed));
    let Some(owner) = owners.next() else {
        let message = format!("no host is named {typed}");
        return Err(Failure::of(reasons::NOT_FOUND, message));
    };
    let name = &owner.hostname;
    if let Some(other) = owners.find(|host| host.hostname != *name) {
        let message = format!("{typed} is an alias of {name} and of {}", other.hostname);
        return Err(Failure::of(reasons::AMBIGUOUS, message).hint("write the whole name"));
    }
    if owner.short_alias() != Some(typed) {
        return Err(Failure::usage(format!("{typed} is an alias of {name}")).hint(format!(
            "rename {name}, or replace the alias with --remove-alias and --add-alias of `router-hosts host update`"
        )));
    }
    Ok(name.clone())
}

/// Completes a new name of one label with the domain of the old name.
fn with_domain_of(old: &Hostname, new: Hostname) -> Result<Hostname, Failure> {
    match old.as_str().split_once('.') {
        Some((_, domain)) if !new.as_str().contains('.') => {
            Hostname::parse(&format!("{new}.{domain}")).map_err(Failure::usage)
        }
        _ => Ok(new),
    }
}
