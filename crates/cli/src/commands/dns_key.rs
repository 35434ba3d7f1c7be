//! Runs `router-hosts dns key` (ADR 37).

mod external_dns;
mod settings;
mod virtual_ip;

use super::request_id;
use crate::args::dns_key::{Key, Program};
use crate::output::{DnsKey, DnsKeyLine, DnsKeyRevoked, DnsKeys};
use client::output::{Format, Output};
use client::{Client, RequestKey, required};
use data_encoding::BASE64;
use hosts::trust::KeyName;
use reports::existing::WithChanged;
use reports::failure::{Failure, reasons};
use reports::status::{AccessState, Status};
use settings::{ALGORITHM, Servers, is_reverse};
use std::collections::BTreeSet;

pub(super) async fn run(command: Key, client: &mut Client, output: &Output) -> Result<(), Failure> {
    match command {
        Key::Create {
            name,
            domain,
            program,
            if_not_exists,
        } => {
            let status = client.status_without_hashes().await?;
            let ports = status.nodes.iter().filter_map(|node| node.dns.as_ref());
            let zones = ports.flat_map(|port| &port.zones).map(String::as_str);
            let name = whole_name(name, domain.as_deref(), zones.collect())?;
            let setup = Setup::new(program, &name, &status, client).await?;
            let valid_key = (name.clone(), AccessState::Valid.as_str());
            if if_not_exists && keys(client).await?.contains(&valid_key) {
                let secret = client.dns_key(&name).await?;
                output.note(&format!("no change: the key {name} already exists"));
                return print(&name, &secret, None, &setup, output);
            }
            let request = RequestKey::new(request_id(None)?, None);
            let created = client.create_dns_key(&name, &request).await?;
            let revision = required(created.revision)?.get();
            print(&name, &created.value, Some(revision), &setup, output)
        }
        Key::Show { name, program } => {
            let name = known_name(&name, client).await?;
            let secret = client.dns_key(&name).await?;
            let status = client.status_without_hashes().await?;
            let setup = Setup::new(program, &name, &status, client).await?;
            print(&name, &secret, None, &setup, output)
        }
        Key::List => {
            let keys = keys(client).await?.into_iter();
            let lines = keys.map(|(name, state)| DnsKeyLine {
                domain: domain_text(&name),
                tag: name.tag().to_string(),
                name: name.to_string(),
                state,
            });
            output.report(&DnsKeys(lines.collect()))
        }
        Key::Revoke { name } => {
            let name = known_name(&name, client).await?;
            let request = RequestKey::new(request_id(None)?, None);
            let revoked = client.revoke(&name.identity(), &request).await?;
            output.report(&DnsKeyRevoked {
                revoked: name.to_string(),
                revision: required(revoked.revision)?.get(),
            })
        }
    }
}

/// How a program uses a key in this cluster.
struct Setup {
    program: Option<Program>,
    servers: Servers,
    /// Those that concern only this program.
    warnings: Vec<String>,
}

impl Setup {
    async fn new(
        program: Option<Program>,
        name: &KeyName,
        status: &Status,
        client: &mut Client,
    ) -> Result<Self, Failure> {
        let mut servers = Servers::of(status, name);
        let mut warnings = Vec::new();
        if program == Some(Program::ExternalDns) {
            let keys = keys(client).await?.into_iter();
            let valid = keys.filter(|(_, state)| *state == AccessState::Valid.as_str());
            servers.valid_keys = valid.map(|(name, _)| name).collect();
            warnings = external_dns::warnings(status, &servers, name);
        }
        Ok(Self {
            program,
            servers,
            warnings,
        })
    }
}

/// The name of a new key, with its domain.
fn whole_name(
    name: KeyName,
    domain: Option<&str>,
    mut zones: BTreeSet<&str>,
) -> Result<KeyName, Failure> {
    if !name.domain().is_empty() {
        return match domain.is_none_or(|domain| domain == name.domain()) {
            true => Ok(name),
            false => Err(Failure::usage(format!(
                "{name} would be a key for {}: with --domain, use a name without dots",
                name.domain()
            ))),
        };
    }
    zones.retain(|zone| *zone != "." && !is_reverse(zone));
    let only_zone = zones.first().copied().filter(|_| zones.len() == 1);
    let domain = domain.or(only_zone).ok_or_else(|| {
        Failure::usage("name the domain that the key may change, as in --domain lan")
    })?;
    format!("{name}.{domain}").parse().map_err(Failure::usage)
}

/// All keys by name, with their states.
async fn keys(client: &mut Client) -> Result<Vec<(KeyName, &'static str)>, Failure> {
    let holders = client.access().await?.certificates.into_iter();
    let keys = holders.filter_map(|one| Some((one.dns_key?.parse().ok()?, one.state.as_str())));
    Ok(keys.collect())
}

/// The key with the name `wanted`, or the only one whose name begins with this label.
async fn known_name(wanted: &KeyName, client: &mut Client) -> Result<KeyName, Failure> {
    let names = keys(client).await?.into_iter().map(|(name, _)| name);
    let fits =
        |name: &KeyName| name == wanted || name.as_str().split('.').next() == Some(wanted.as_str());
    match &names.filter(fits).collect::<Vec<_>>()[..] {
        [] => {
            let message = format!("the cluster has no DNS key {wanted}");
            Err(Failure::of(reasons::KEY_NOT_FOUND, message))
        }
        [only] => Ok(only.clone()),
        several if several.contains(wanted) => Ok(wanted.clone()),
        several => {
            let names: Vec<_> = several.iter().map(KeyName::as_str).collect();
            let message = format!("several keys are called {wanted}: {}", names.join(", "));
            Err(Failure::of(reasons::AMBIGUOUS, message).hint("use the whole name"))
        }
    }
}

/// Prints a key. `revision` is that of its creation, if it is new.
fn print(
    name: &KeyName,
    secret: &[u8],
    revision: Option<u64>,
    Setup {
        program,
        servers,
        warnings,
    }: &Setup,
    output: &Output,
) -> Result<(), Failure> {
    let secret = BASE64.encode(secret);
    let key = DnsKey {
        name: name.to_string(),
        algorithm: ALGORITHM,
        domain: domain_text(name),
        servers: servers.addresses.clone(),
        settings: servers.settings(program.unwrap_or(Program::Nsupdate), name, &secret),
        secret,
        revision,
    };
    let output = match program {
        Some(_) => &output.preferring(Format::Table),
        None => output,
    };
    if let (Some(revision), Format::Table) = (revision, output.format()) {
        let domain = Some(name.domain()).filter(|domain| !domain.is_empty());
        output.note(&format!(
            "created the key {name} at revision {revision}. It may add names in {}, and change those that it has added.",
            domain.unwrap_or("all zones")
        ));
    }
    output.report(&WithChanged {
        report: key,
        changed: revision.is_some(),
    })?;
    if let Some(step) = program.and_then(|program| settings::next_step(program, name)) {
        output.note(&step);
    }
    if let Some(warning) = &servers.warning {
        output.note(warning);
    }
    output.warn(warnings);
    Ok(())
}

fn domain_text(name: &KeyName) -> String {
    match name.domain() {
        "" => ".".to_owned(),
        domain => domain.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_key_gets_the_named_domain_or_the_only_forward_zone() {
        for (name, domain, zones, whole) in [
            ("k8s", Some("lan"), &[][..], Some("k8s.lan")),
            ("kea", Some(""), &["lan"], Some("kea")),
            ("k8s.lan", None, &["home"], Some("k8s.lan")),
            ("k8s.lan", Some("lan"), &[], Some("k8s.lan")),
            (
                "k8s",
                None,
                &["lan", ".", "10.in-addr.arpa"],
                Some("k8s.lan"),
            ),
            ("k8s", None, &["lan", "home.arpa"], None),
            ("k8s", None, &[], None),
            ("k8s.prod", Some("lan"), &[], None),
        ] {
            let zones = zones.iter().copied().collect();
            let found = whole_name(name.parse().unwrap(), domain, zones).ok();
            assert_eq!(found.as_ref().map(KeyName::as_str), whole, "{name}");
        }
    }
}
