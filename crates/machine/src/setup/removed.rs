//! Lets a former node join again. Its settings, hooks, timer and saved hosts stay, and its data until the admission.
//!
//! A node that was off does not know that it is a former one, so the cluster of the invitation decides.

use super::leave::{confirm, wait_for_end};
use super::machine::{Machine, refused};
use super::{Options, running::STOP_TIME};
use crate::{User, system::Service};
use client::join::{Greeted, JoinTarget, check_node, is_revoked};
use client::output::shell_word;
use identity::join_token::JoinToken;
use identity::pem_files::{read_certificates, read_key};
use membership::setup::LeavingNode;
use node_config::config::MemberFile;
use node_config::data_dir::{SAVED_BASE, saved_beside};
use proto::join::CheckNodeRequest;
use reports::failure::{Failure, reasons};
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

/// How long a node without a service may take to stop by itself after the cluster has refused it.
const REFUSED_TIME: Duration = Duration::from_secs(10);

/// The node that this machine was.
pub(super) struct Earlier {
    node: LeavingNode,
    /// Its service, if this command has stopped that.
    stopped: Option<Service>,
}

/// Asks, saves the changes that the cluster lacks, and moves the data of a former node out of the way. Its name and address
/// become the defaults of `setup`. Returns the node of this machine, if it is no member.
pub(super) async fn set_aside(
    machine: &Machine,
    setup: &mut Options,
    token: &JoinToken,
    greeted: &Greeted,
    user: &impl User,
) -> Result<Option<Earlier>, Failure> {
    // The setup reports a configuration that cannot be used, and refuses a member.
    let Ok(node) = LeavingNode::find(&machine.config) else {
        return Ok(None);
    };
    let name = node.own().map_or("this node", |own| &own.name);
    match &node.member {
        _ if node.is_removed || node.has_lost_keys() => {}
        // An earlier attempt may have been interrupted.
        None => {
            return Ok(Some(Earlier {
                node,
                stopped: None,
            }));
        }
        Some(_) if !node.has_place() => return Ok(None),
        Some(member) if member.cluster != greeted.cluster => {
            let flags = machine.flags();
            let message = format!(
                "this machine is the node {name} of cluster {} already, and the invitation is for another cluster, so \
                 nothing was changed: to give up this node and its hosts, run `router-hosts cluster leave{flags}`, and join \
                 again (docs/operate/recovery.md, Former nodes)",
                member.cluster
            );
            return Err(Failure::of(reasons::SETUP, message));
        }
        Some(member) if is_former(&node, member, token, greeted).await? => {}
        Some(_) => return Ok(None),
    }
    let data = node.config.data_dir.display();
    let facts =
        format!("{name} was removed from its cluster, and joining replaces its data in {data}");
    let is_agreed = setup.yes || node.has_lost_keys();
    let asks = user.must_confirm(is_agreed).map_err(|_| {
        Failure::of(reasons::NO_TERMINAL, &facts).hint("add --yes; its settings and hooks stay")
    })?;
    if asks {
        let question = format!("{facts}. Its settings, hooks and saved hosts stay. Join again?");
        confirm(&question, user).await?;
    }
    if let Some(own) = node.own() {
        setup.name.get_or_insert_with(|| own.name.clone());
        // The earlier address stays if the machine still has it. Otherwise the node gets one as a new node does.
        let is_here = |address: SocketAddr| UdpSocket::bind((address.ip(), 0)).is_ok();
        if setup.address.is_none() && own.address.parse().is_ok_and(is_here) {
            setup.address = own.address.parse().ok();
        }
    }
    let runs = node.is_running().map_err(refused)?;
    let stopped = machine.service.filter(|it| runs && it.is_installed());
    stopped.map_or(Ok(()), Service::stop)?;
    let ends = stopped.is_some() || node.is_removed;
    wait_for_end(&node, if ends { STOP_TIME } else { REFUSED_TIME }).await?;
    let earlier = Earlier { node, stopped };
    if let Err(failure) = save_changes(&earlier.node, token, greeted, user).await {
        earlier.resume()?;
        return Err(failure);
    }
    earlier.node.set_aside().map_err(refused)?;
    Ok(Some(earlier))
}

/// Whether the cluster lacks this node, or has revoked its certificate.
pub(super) async fn is_former(
    node: &LeavingNode,
    member: &MemberFile,
    token: &JoinToken,
    greeted: &Greeted,
) -> Result<bool, Failure> {
    let mut target = JoinTarget::from(token);
    let request = CheckNodeRequest {
        node: member.id,
        ..CheckNodeRequest::default()
    };
    if !check_node(&target, request).await?.is_member {
        return Ok(true);
    }
    // Without its files, the node shows no certificate, so none is refused.
    let tls = &node.config.tls;
    target.own = read_certificates(&tls.cert)
        .ok()
        .zip(read_key(&tls.key).ok());
    Ok(is_revoked(greeted.endpoint.clone(), &target).await)
}

/// Saves the hosts and records of a stopped node, unless its cluster has its last change.
async fn save_changes(
    node: &LeavingNode,
    token: &JoinToken,
    greeted: &Greeted,
    user: &impl User,
) -> Result<(), Failure> {
    let Some(member) = node
        .member
        .as_ref()
        .filter(|it| it.cluster == greeted.cluster)
    else {
        return Ok(());
    };
    let Some(state) = node.last_state().map_err(refused)? else {
        return Ok(());
    };
    let request = CheckNodeRequest {
        node: member.id,
        last_change: state.last_change.answer.revision.get(),
        last_request: state.last_change.request.as_str().to_owned(),
    };
    let checked = check_node(&JoinTarget::from(token), request).await?;
    if checked.has_change {
        return Ok(());
    }
    let path = state.save().map_err(refused)?;
    let base = saved_beside(&path, SAVED_BASE);
    let file = shell_word(&path.to_string_lossy());
    let advice = if base.exists() {
        let base = shell_word(&base.to_string_lossy());
        format!("add them with `router-hosts import {file} --base {base}`")
    } else {
        format!(
            "compare them with `router-hosts import --dry-run {file}`, import what you need, and delete the file"
        )
    };
    user.warn(&format!(
        "this node may have changes that the cluster lacks, so its hosts and records are saved: after it has joined, {advice}"
    ));
    Ok(())
}

/// Deletes the earlier data after an admission, and puts it back after a refusal.
pub(super) fn settle<T>(
    earlier: Option<Earlier>,
    joined: Result<T, Failure>,
) -> Result<T, Failure> {
    // The cluster may have admitted the new key, which the next attempt needs.
    let is_open = joined
        .as_ref()
        .is_err_and(|failure| failure.reason == reasons::JOIN_UNANSWERED.reason());
    if let Some(mut earlier) = earlier.filter(|it| !is_open && it.node.config.data_dir.exists()) {
        earlier.node.settle().map_err(refused)?;
        // The setup starts the service of a new node.
        earlier.stopped = earlier.stopped.filter(|_| joined.is_err());
        earlier.resume()?;
    }
    joined
}

impl Earlier {
    /// Starts a service that was stopped.
    fn resume(&self) -> Result<(), Failure> {
        self.stopped.map_or(Ok(()), Service::restart)
    }
}
