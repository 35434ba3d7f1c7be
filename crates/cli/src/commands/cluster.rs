//! Runs the commands of `router-hosts cluster` that call a cluster.

use super::prompt::{self, Confirmation};
use super::{cert, without_quorum};
use crate::args::cluster::{Invite, Manage};
use client::flags::Global;
use client::output::{Output, shell_word};
use client::signals::Interrupt;
use client::{Client, Invitee, joined::Invited};
use proto::cluster::change_setting_request::Change;
use reports::failure::{Exit, Failure, reasons};
use reports::member_changes::{NodeRemoved, secrets_left_on};
use reports::members::ClusterNode;
use reports::status::{Brief, Forgotten, NodeStatus};
use std::io::{self, IsTerminal as _};

mod rotation;
mod vote;

pub(super) async fn run(
    command: &Manage,
    global: &Global,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Manage::Status { wide } => {
            let status = client.status().await?;
            #[cfg(feature = "node")]
            super::own_node::root_access::explain_status(&status, global, output);
            #[cfg(feature = "node")]
            if status.nodes.iter().any(|node| !node.reachable) {
                output.warn(machine::system::node_error());
            }
            match *wide || !io::stdout().is_terminal() {
                true => output.report(&status),
                false => output.report(&Brief {
                    status: &status,
                    is_verbose: global.verbose > 0,
                }),
            }
        }
        Manage::Invite(Invite {
            cancel: Some(wanted),
            ..
        }) => cert::cancel_invitation(wanted, client, output).await,
        Manage::Invite(invite) => {
            output.report(&invited(invite, client, output).await?)?;
            cert::note_added_authority(client, output).await;
            Ok(())
        }
        Manage::TransferLeader { node } => {
            let to = match node {
                Some(name) => Some(client.find_node(name).await?),
                None => None,
            };
            let leader = client.transfer_leader(to.as_ref()).await?;
            output.warn(&leader.warnings);
            output.report(&leader)
        }
        Manage::Continue { yes } => without_quorum::continue_alone(*yes, client, output).await,
        Manage::RotateCa { yes } => rotation::rotate(*yes, client, output).await,
        Manage::Remove {
            node,
            stolen: true,
            yes,
        } => rotation::remove_stolen(node, *yes, client, output).await,
        Manage::Remove {
            node,
            stolen: false,
            yes,
        } => {
            let (removed, warning) = match client.find_node_to_remove(node).await {
                Err(failure) if failure.exit == Exit::NotFound => {
                    return output.report(&forget(node, client).await?.ok_or(failure)?);
                }
                found => found?,
            };
            let voters = remove_node(client, &removed, *yes).await?;
            let warnings = vec![warning];
            output.warn(&warnings);
            output.report(&NodeRemoved {
                removed,
                voters,
                warnings,
            })
        }
        Manage::Vote(command) => vote::run(command, client, output).await,
    }
}

/// Deletes the vacant rows with this name or id; `None` if there are none.
async fn forget(node: &str, client: &mut Client) -> Result<Option<Forgotten>, Failure> {
    let mut forgotten = client.status_without_hashes().await?.machines;
    forgotten.retain(|it| {
        it.vacant && (it.name.eq_ignore_ascii_case(node) || it.node.to_string() == node)
    });
    for row in &forgotten {
        let change = Change::ForgetMachine(row.node);
        client
            .change_setting(change, &super::new_request()?)
            .await?;
    }
    Ok((!forgotten.is_empty()).then_some(Forgotten { forgotten }))
}

/// Removes a node, and returns the number of voters that are left. Without `yes`, it asks if no further one may fail then.
async fn remove_node(client: &mut Client, node: &ClusterNode, yes: bool) -> Result<u32, Failure> {
    match client.remove_node(node, yes).await {
        Err(refusal) => {
            confirm_removal(refusal).await?;
            client.remove_node(node, true).await
        }
        answer => answer,
    }
}

async fn invited(
    invite: &Invite,
    client: &mut Client,
    output: &Output,
) -> Result<Invited, Failure> {
    let Invite {
        name,
        role,
        witness,
        replaces,
        cancel: _,
    } = invite;
    let invitee = match role {
        Some(role) => Invitee::Client((*role).into()),
        None => Invitee::Node {
            is_witness: *witness,
            replaces: match replaces {
                Some(node) => Some(client.find_node(node).await?),
                None => None,
            },
        },
    };
    let mut folder = None;
    let mut awaited = None;
    let mut secrets_left = None;
    if let Invitee::Node {
        is_witness,
        replaces,
    } = &invitee
    {
        let status = client.status_without_hashes().await?;
        if !is_witness {
            folder = vote_folder(&status.nodes, replaces.as_ref().map(|node| node.id));
        }
        match replaces {
            Some(node) => secrets_left = Some(secrets_left_on(node, &status)),
            None => awaited = status.absent_of_pair().map(str::to_owned),
        }
    }

    let invitation = client.invite(&invitee, name.as_deref()).await?;
    output.warn(secrets_left);
    output.warn(awaited.map(|absent| {
        format!(
            "the new node is no full member until {absent} is back or removed; if {absent} is lost, use \
             `router-hosts invite --replaces {}` instead",
            shell_word(&absent)
        )
    }));
    Ok(Invited {
        invitation,
        invitee,
        vote_folder: folder,
    })
}

/// The folder of the third vote on the only node that stays. The new one is the second of two then, and needs it, too.
fn vote_folder(nodes: &[NodeStatus], replaced: Option<u64>) -> Option<String> {
    let mut staying = nodes.iter().filter(|node| Some(node.id) != replaced);
    match (staying.next(), staying.next()) {
        (Some(only), None) => only.vote_folder.clone(),
        _ => None,
    }
}

/// Whether the removal only needs a confirmation, and a user can give it.
fn may_ask(failure: &Failure) -> bool {
    failure.reason == reasons::NO_SPARE_VOTER.reason() && Confirmation::given().has_terminal()
}

/// Asks whether to remove a node although no further one may fail then.
///
/// # Errors
/// The refusal has another reason, there is no terminal for the question, or the user does not agree.
pub(super) async fn confirm_removal(refusal: Failure) -> Result<(), Failure> {
    if !may_ask(&refusal) {
        return Err(refusal);
    }
    let question = format!("{}; remove it all the same?", refusal.message);
    match prompt::affirms(&question, &mut Interrupt::watch()).await? {
        true => Ok(()),
        false => Err(Failure::of(reasons::DECLINED, "not removed")),
    }
}
