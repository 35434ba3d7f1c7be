//! `cluster init --restore`: creates a cluster with the state of a backup.

mod resolver_settings;

use super::machine::{Machine, refused};
use super::new_node::{start_first, write_client};
use super::take_over::{Choice, Remembered};
use super::{Options, Started, blank, open_port::OpenPort, own_address};
use crate::User;
use crate::vip::precheck::Cluster;
use client::joined::Restored;
use hosts::trust::{KeyName, Proof};
use hosts::{FormatLevel, Projection, Role};
use identity::clock::SystemClock;
use membership::join::is_administrator;
use membership::recovery::backup::Backup;
use membership::setup::{LeavingNode, Restore};
use monitoring::cluster_status::machines::hosts_by_site;
use node_config::Environment;
use node_config::config::{InitialMember, Stage};
use proto::convert::router_to_wire;
use reports::failure::{Failure, reasons};
use reports::router::add_command;

/// Restores the backup that `open` loads: with the recovery key in a typed line, or else with a configured key.
/// A refusal changes nothing.
pub async fn restore(
    setup: &Options,
    open: impl Fn(Option<&str>) -> Result<Backup, Failure>,
    user: &impl User,
) -> Result<Started, Failure> {
    let machine = Machine::of(setup)?;
    let lost = LeavingNode::find(&machine.config).ok().filter(is_lost);
    if let Some(node) = &lost {
        node.set_aside().map_err(refused)?;
    }
    let started = restore_on(&machine, setup, open, user).await;
    if let Some(node) = &lost {
        node.settle().map_err(refused)?;
    }
    started
}

/// Whether this was the only node of its cluster, and has no data, as after the restore of a backup of OpenWrt.
fn is_lost(node: &LeavingNode) -> bool {
    let Some(member) = &node.member else {
        return false;
    };
    member.stage == Stage::Belongs
        && member.members.len() == 1
        && node.has_place()
        && !node.config.data_dir.join("raft").exists()
}

async fn restore_on(
    machine: &Machine,
    setup: &Options,
    open: impl Fn(Option<&str>) -> Result<Backup, Failure>,
    user: &impl User,
) -> Result<Started, Failure> {
    let address = own_address::find(setup.address.as_ref(), None)?;
    let mut backup = open(None)?;
    let new = machine.plan(setup, &address, false)?;
    if backup.authority.is_none() && backup.trailer.has_authority_key() && user.is_present() {
        let line = user.secret(QUESTION).await?;
        if line.is_empty() {
            return Err(Failure::of(reasons::INTERRUPTED, "interrupted"));
        }
        if !line.trim().is_empty() {
            // Two copies of the hosts may not fit into the memory.
            drop(backup);
            backup = open(Some(&line))?;
        }
    }
    let mut lines = describe(&backup)?;
    let (backup_revision, clients_kept) = (backup.trailer.revision, backup.authority.is_some());
    let remembered = Remembered::in_backup(&backup.state.projection);
    let mut sites = hosts_by_site(&backup.state.projection);
    let lost_settings = resolver_settings::warnings(&backup);
    let restore = Restore::plan(new, backup, &SystemClock).map_err(refused)?;
    let environment = Environment::real();
    let answering = restore.answering(&*environment.network).await;
    if !answering.is_empty() {
        let message = format!(
            "the cluster of this backup still runs: {}",
            nodes(answering)
        );
        return Err(Failure::of(reasons::SETUP, message).hint(STILL_RUNS));
    }
    // Finds out early whether the node could start.
    let port = OpenPort::new(&environment, &restore.config().listen).await?;
    port.close().await;
    let address = restore.config().peer_address().to_owned();
    if clients_kept {
        lines.extend(describe_former(restore.former(), &address));
    }
    for line in lines {
        user.note(&line);
    }
    let setup = &blank::prepare(machine, setup, Cluster::Existing, user).await?;
    let name = &restore.config().name;
    let choice = Choice::among(
        &remembered,
        name,
        machine.service,
        setup,
        !clients_kept,
        user,
    )
    .await?;
    if let Some(own) = choice.site(setup).or(restore.config().site.as_ref()) {
        sites.remove(own.as_str());
    }
    for (site, count) in sites {
        user.warn(&format!(
            "no node has the site {site} (hosts: {count}): run `router-hosts config set site {site}` on a machine there"
        ));
    }
    for warning in lost_settings {
        user.warn(&warning);
    }

    machine.create_directories(restore.config(), setup)?;
    let restored = Restored {
        revision: restore.revision().get(),
        backup_revision,
        clients_kept,
    };
    let config = restore.write(
        &machine.client.key()?,
        |founded| {
            let (certificate, ca) = (&founded.administrator_certificate, &founded.authorities);
            write_client(machine, [address], certificate, ca, user)
        },
        refused,
    )?;
    start_first(machine, setup, config, Some(restored), choice, user).await
}

const QUESTION: &str = "With the recovery key, clients keep their access, and the old nodes are stopped. Without it, \
    this is a separate cluster.\nRecovery key (Enter: none): ";

const NO_ROWS: &str = "It is of an earlier version, and does not tell which sites and virtual IPs the machines \
    had. If devices use such an address, run `router-hosts vip add IP` afterwards.";

const STILL_RUNS: &str = "use `router-hosts cluster recover` there, which loses less, or stop it; for a test, omit \
    the recovery key";

/// What the backup has, and who has access afterwards.
fn describe(backup: &Backup) -> Result<Vec<String>, Failure> {
    let trailer = &backup.trailer;
    let mut lines = vec![format!(
        "The backup of {} has revision {}; hosts: {}, snapshots: {}, changes: {}. Later changes are lost.",
        trailer.created_at().short(),
        trailer.revision,
        trailer.hosts,
        trailer.snapshots,
        trailer.changes
    )];
    let level = backup.state.projection.position().level;
    if level.is_none_or(|it| it.format < FormatLevel::MACHINES) {
        lines.push(NO_ROWS.to_owned());
    }
    let access = access(&backup.state.projection);
    let heading = match &backup.authority {
        Some(authority) => {
            let created = authority.created().map_err(refused)?.short();
            lines.push(format!(
                "Its certificate authority is that of {created}. If it was replaced since, run `router-hosts cluster \
                 rotate-ca` again, and invite the clients that were used since."
            ));
            "These have access again, also if they were revoked after the backup:"
        }
        None => {
            lines.push(match trailer.has_authority_key() {
                true => "Without the recovery key, this is a separate cluster.".to_owned(),
                false => "It has no CA key, so this is a separate cluster.".to_owned(),
            });
            "These have no access to it: invite or create them again:"
        }
    };
    if !access.is_empty() {
        lines.push(heading.to_owned());
        lines.extend(access);
    }
    lines.extend(describe_routers(
        &backup.state.projection,
        backup.authority.is_some(),
    ));
    Ok(lines)
}

/// The routers that the restored cluster has, or the commands that add them again.
fn describe_routers(state: &Projection, are_kept: bool) -> Vec<String> {
    let routers = state.routers_and_access_points();
    let names = Vec::from_iter(routers.iter().map(|it| it.name.as_str())).join(", ");
    if routers.is_empty() {
        return Vec::new();
    } else if are_kept {
        return vec![format!(
            "It has these routers, and none that was added later: {names}."
        )];
    }
    let commands = routers
        .iter()
        .map(|it| format!("  {}", add_command(&router_to_wire(it))));
    let heading =
        "It does not keep the routers. To let them follow this cluster, add them again:".to_owned();
    [heading].into_iter().chain(commands).collect()
}

/// One line each for the clients, accounts, tokens and DNS keys that have access in `state`.
fn access(state: &Projection) -> Vec<String> {
    let [mut clients, mut accounts, mut tokens, mut keys] = [const { Vec::new() }; 4];
    for pinned_key in state
        .pinned_keys()
        .filter(|pinned_key| pinned_key.key.is_some())
    {
        let identity = &pinned_key.identity;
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
