//! `cluster init --restore`: creates a cluster with the state of a backup.

use super::machine::Machine;
use super::open_port::OpenPort;
use super::{own_address, readers, refused, running, start_with, write_client};
use crate::args::cluster::SetupArgs;
use crate::commands::{backup, prompt};
use crate::output::Restored;
use client::output::Output;
use client::signals::Interrupt;
use hosts::trust::{KeyName, Proof};
use hosts::{Projection, Role};
use identity::clock::SystemClock;
use node::Seams;
use node::backup::Backup;
use node::config::InitialMember;
use node::join::is_administrator;
use node::setup::Restore;
use reports::failure::{Failure, reasons};
use reports::harmless;
use std::io::{IsTerminal as _, stderr, stdin};
use std::path::Path;

/// Restores the backup in `file`. Every refusal comes before the first write.
pub(in crate::commands) async fn run(
    setup: &SetupArgs,
    file: &Path,
    key_file: Option<&Path>,
    output: &Output,
) -> Result<(), Failure> {
    let machine = Machine::of(setup)?;
    let address = match &setup.address {
        Some(typed) => typed.to_string(),
        None => own_address::find(None)?.to_string(),
    };
    let mut backup = backup::open(file, backup::recovery_key(key_file)?.as_ref())?;
    let new = machine.plan(setup, &address, false)?;
    let can_ask = stdin().is_terminal() && stderr().is_terminal();
    if backup.authority.is_none() && backup.trailer.has_authority_key() && can_ask {
        let line = prompt::secret(QUESTION, &mut Interrupt::watch()).await?;
        if line.is_empty() {
            return Err(Failure::of(reasons::INTERRUPTED, "interrupted"));
        }
        if !line.trim().is_empty() {
            let key = backup::parse_key(line.as_bytes(), "the typed line")?;
            // Two copies of the hosts may not fit into the memory.
            drop(backup);
            backup = backup::open(file, Some(&key))?;
        }
    }
    let mut lines = describe(&backup)?;
    let (backup_revision, clients_kept) = (backup.trailer.revision, backup.authority.is_some());
    let restore = Restore::plan(new, backup, &SystemClock).map_err(refused)?;
    let seams = Seams::real();
    let answering = restore.answering(&*seams.network).await;
    if !answering.is_empty() {
        let message = format!(
            "the cluster of this backup still runs: {}",
            nodes(answering)
        );
        return Err(Failure::of(reasons::SETUP, message).hint(STILL_RUNS));
    }
    // Finds out early whether the node could start.
    let port = OpenPort::new(&seams, &restore.config().listen).await?;
    port.close().await;
    let address = restore.config().peer_address().to_owned();
    if clients_kept {
        lines.extend(describe_former(restore.former(), &address));
    }
    for line in lines {
        output.note(&harmless(&line));
    }

    readers::create_directory(&machine.config, &restore.config().hosts_path)?;
    let restored = Restored {
        revision: restore.revision().get(),
        backup_revision,
        clients_kept,
    };
    let config = restore.write(
        &machine.client.key()?,
        |founded| {
            let (certificate, ca) = (&founded.administrator_certificate, &founded.authorities);
            write_client(&machine, [address], certificate, ca, output)
        },
        refused,
    )?;
    let (client, is_running) = (machine.client.config(), machine.service.is_some());
    start_with(machine, setup, &config, None, Some(restored), output).await?;
    if is_running && config.web.is_some() {
        running::show_link(&client, output).await?;
    }
    Ok(())
}

const QUESTION: &str = "With the recovery key, clients keep their access, and the old nodes are stopped. Without it, \
    this is a separate cluster.\nRecovery key (Enter: none): ";

const STILL_RUNS: &str = "use `router-hosts cluster recover` there, which loses less, or stop it; for a test, omit \
    the recovery key";

/// What the backup has, and who has access afterwards.
fn describe(backup: &Backup) -> Result<Vec<String>, Failure> {
    let trailer = &backup.trailer;
    let mut lines = vec![format!(
        "The backup of {} has revision {}; hosts: {}, snapshots: {}, changes: {}. Later changes are lost.",
        trailer.created_at(),
        trailer.revision,
        trailer.hosts,
        trailer.snapshots,
        trailer.changes
    )];
    let access = access(&backup.state.projection);
    let heading = match &backup.authority {
        Some(authority) => {
            let created = authority.created().map_err(|cause| refused(cause.into()))?;
            lines.push(format!(
                "Its certificate authority is that of {created}. If it was replaced since, run `router-hosts cluster \
                 rotate-ca` again, and invite the clients that were used since."
            ));
            "These have access again, also if they were revoked after the backup:"
        }
        None => {
            lines.push(match trailer.has_authority_key() {
                true => "Without the recovery key, this is a separate cluster.".to_owned(),
                false => "It has no key of an authority, so this is a separate cluster.".to_owned(),
            });
            "These have no access to it: invite or create them again:"
        }
    };
    if !access.is_empty() {
        lines.push(heading.to_owned());
        lines.extend(access);
    }
    Ok(lines)
}

/// One line each for the clients, accounts, tokens and DNS keys that have access in `state`.
fn access(state: &Projection) -> Vec<String> {
    let [mut clients, mut accounts, mut tokens, mut keys] = [const { Vec::new() }; 4];
    for pass in state.passes().filter(|pass| pass.key.is_some()) {
        let identity = &pass.identity;
        match KeyName::of(identity) {
            Some(key) => keys.push(key.as_str().to_owned()),
            None if identity.role == Role::Node || is_administrator(identity) => {}
            None => clients.push(identity.to_string()),
        }
    }
    for login in state.logins() {
        match &login.proof {
            Proof::Account { .. } => accounts.push(login.identity.to_string()),
            Proof::Token { secret: None, .. } => {}
            Proof::Token { .. } => tokens.push(login.identity.to_string()),
        }
    }
    let kinds = ["clients", "accounts", "tokens", "DNS keys"].into_iter();
    let lists = kinds.zip([clients, accounts, tokens, keys]);
    let lists = lists.filter(|(_, names)| !names.is_empty());
    let line = |(kind, mut names): (&str, Vec<String>)| {
        hosts::sort::ascending(&mut names);
        format!("  {kind}: {}", names.join(", "))
    };
    lists.map(line).collect()
}

/// What becomes of the `former` nodes, and of their clients, if the restored node has `address`.
fn describe_former(former: &[InitialMember], address: &str) -> Vec<String> {
    let mut lines = vec![format!(
        "These nodes and their root users are removed; this node stops them whenever it reaches them: {}. It does not \
         know nodes that were added after the backup: stop those yourself.",
        nodes(former)
    )];
    if former.iter().all(|node| node.address != address) {
        lines.push(format!(
            "Clients do not know {address}: add it to `server` in the client.toml of each."
        ));
    }
    lines
}

fn nodes<'a>(nodes: impl IntoIterator<Item = &'a InitialMember>) -> String {
    let nodes = nodes.into_iter();
    let nodes = nodes.map(|node| format!("{} at {}", node.name, node.address));
    nodes.collect::<Vec<_>>().join(", ")
}
