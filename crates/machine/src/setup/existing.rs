//! `init` and `join` on a machine that is a node already.

use super::machine::{Machine, refused};
use super::start::{Origin, finish, start};
use super::{Entries, Options, blank, entries, leave::is_copy, removed, virtual_ip};
use crate::vip::precheck::Cluster;
use crate::{User, sharing};
use client::client_files::absolute;
use client::join::{JoinTarget, greet};
use client::joined::Joined;
use identity::join_token::JoinToken;
use membership::setup::LeavingNode;
use node_config::config::Config;
use reports::existing::Existing;
use reports::failure::{Exit, Failure, reasons};
use std::path::Path;

/// Reports the node of this machine, and finishes its setup if a step is missing. Returns false if the machine is no
/// member of a cluster. The invitation only names the cluster, so it may be used or expired.
///
/// # Errors
/// The node belongs to another cluster than the invitation, or differs from an option that `setup` has.
pub async fn keep_existing(
    setup: &Options,
    invitation: Option<&JoinToken>,
    user: &impl User,
) -> Result<bool, Failure> {
    let machine = Machine::of(setup)?;
    if !setup.if_not_exists && machine.service.is_none() {
        return Ok(false);
    }
    // The usual setup reports a configuration that cannot be used.
    let Ok(node) = LeavingNode::find(&machine.config) else {
        return Ok(false);
    };
    let Some(member) = &node.member else {
        return Ok(false);
    };
    if node.is_removed || !node.has_place() {
        return Ok(false);
    }

    if invitation.is_some() && node.has_lost_keys() {
        return Ok(false);
    }
    super::refuse_lost_keys(&machine.config)?;

    let config = Config::load(&machine.config).map_err(refused)?;
    let is_running = node.is_running().map_err(refused)?;
    let mut existing = compare(&config, setup)?;
    if let Some(token) = invitation {
        let greeted = greet(&JoinTarget::from(token)).await?;
        if greeted.cluster == member.cluster {
            match removed::is_former(&node, member, token, &greeted).await {
                Ok(true) => return Ok(false),
                Ok(false) => {}
                // The cluster may lack quorum until this node has started.
                Err(failure) if failure.exit == Exit::Unavailable && !is_running => {}
                Err(failure) => return Err(failure),
            }
        } else if !setup.if_not_exists {
            return Ok(false);
        }
        existing.compare("cluster", [member.cluster], [greeted.cluster]);
        existing.compare("--witness", [config.is_witness], [setup.witness]);
        existing.compare("--in-memory", [config.has_ticket], [setup.in_memory]);
    } else {
        existing.compare_given(
            "--witness",
            Some(config.is_witness),
            setup.witness.then_some(true),
        );
        existing.compare_given(
            "--in-memory",
            Some(config.has_ticket),
            setup.in_memory.then_some(true),
        );
    }
    let report = Joined {
        identity: format!("node:{}", config.id),
        name: config.name.clone(),
        address: Some(config.peer_address().to_owned()),
        config: Some(machine.config.clone()),
        client: machine.client.config(),
        hosts: (!config.is_witness).then(|| config.hosts_path.clone()),
        nodes: config.initial.len(),
        is_running,
        ..Joined::default()
    };
    let unchanged = existing.unchanged(report, DIFFERS)?;
    if is_copy(&machine.config).await {
        let message = "this machine is a copy of a node that runs on another one";
        return Err(Failure::of(reasons::EXISTING_DIFFERS, message)
            .hint("run `router-hosts cluster leave --drop-names` here, which keeps the original, then join"));
    }

    // A user may accept an offer that an earlier run has left open.
    let has_user = setup.has_user && !setup.if_not_exists;
    let has_work = machine.service.is_some()
        && (has_user || !is_running || lacks_step(&machine, &config, setup).await?);
    if !has_work {
        user.report(&unchanged)?;
        return Ok(true);
    }

    let mut setup = Options {
        has_user,
        witness: config.is_witness,
        ..setup.clone()
    };
    if config.resolver.is_none() || setup.vip.is_some() {
        setup = blank::prepare(&machine, &setup, Cluster::Existing, user).await?;
    }
    let origin = Origin {
        is_repeated: true,
        ..Origin::default()
    };
    if is_running {
        Box::pin(finish(&machine, &setup, &config, origin, user)).await?;
    } else {
        start(&machine, &setup, &config, origin, user).await?;
    }
    Ok(true)
}

/// Compares only the given options: the others have defaults that depend on the machine, or are set by later commands.
fn compare(config: &Config, setup: &Options) -> Result<Existing, Failure> {
    let mut existing = Existing::new(format!("the node {}", config.name));
    existing.compare_given("name", Some(&config.name), setup.name.as_ref());
    existing.compare_given(
        "address",
        Some(config.peer_address()),
        setup.address.as_ref(),
    );
    existing.compare_given("site", config.site.as_ref(), setup.site.as_ref());
    for (field, found, wanted) in [
        (
            "hosts file",
            Some(config.hosts_path.as_path()),
            &setup.hosts,
        ),
        (
            "tiebreaker folder",
            config.vote_folder.as_deref(),
            &setup.vote,
        ),
    ] {
        let wanted = wanted.as_deref().map(absolute).transpose()?;
        existing.compare_given(
            field,
            found.map(Path::display),
            wanted.as_deref().map(Path::display),
        );
    }
    Ok(existing)
}

/// Whether a running node lacks a step that `setup` asks for.
async fn lacks_step(machine: &Machine, config: &Config, setup: &Options) -> Result<bool, Failure> {
    if setup.connect == Some(true)
        && config.resolver.is_none()
        && !config.is_witness
        && !machine.is_access_point()
    {
        return Ok(true);
    }
    if let Some(address) = setup.vip
        && !virtual_ip::present(machine)?.contains(&address)
    {
        return Ok(true);
    }
    if setup
        .entries
        .is_some_and(|wanted| !has_entries_as(wanted, config))
    {
        return Ok(true);
    }
    if setup.vote.is_none() || config.initial.len() != 2 {
        return Ok(false);
    }
    let status = machine.client.status(Vec::new(), None).await?;
    Ok(status.nodes.len() == 2 && status.third_vote.is_none())
}

/// Whether the node treats the entries of its resolver as `wanted`.
fn has_entries_as(wanted: Entries, config: &Config) -> bool {
    let follow = &config.follow;
    match wanted {
        Entries::Leave => true,
        _ if sharing::adguard::runs_here() => {
            wanted == Entries::ReadOnly || !entries::has_unshared_rewrites(config)
        }
        Entries::ReadOnly => follow.resolver && !follow.allow_edits,
        Entries::Follow => follow.resolver && follow.allow_edits && !sharing::can_share_pihole(),
    }
}

const DIFFERS: &str =
    "correct the command; `router-hosts config set` changes the site or the address of a node";
