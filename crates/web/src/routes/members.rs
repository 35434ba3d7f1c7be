//! Invitations and certificates.

use super::cluster::find_node;
use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query, parsed};
use crate::reply::Reply;
use client::Access;
use client::services::Cluster;
use hosts::{Actor, sha256};
use proto::cluster::invite_request::Purpose;
use proto::cluster::{InviteRequest, InviteResponse};
use proto::convert::timestamp_from_wire;
use reports::failure::{Failure, reasons};
use reports::member_changes::{Cancelled, Revoked};
use reports::members::{Invitation, OpenInvitation};
use serde::Deserialize;
use utoipa::ToSchema;

/// List the nodes and clients that have a certificate
#[utoipa::path(get, path = "/certificates", tag = "access",
    responses((status = 200, description = "As `cert list`.", body = Access)))]
pub(crate) async fn list_certificates(
    mut call: Call,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    Ok(Reply::json(&call.client.access().await?))
}

/// Revoke all certificates of a client
#[utoipa::path(delete, path = "/certificates/{identity}", tag = "members",
    params(("identity" = String, Path, description = "Role and name, as in `editor:alice`.")),
    responses((status = 200, description = "As `cert revoke`.", body = Revoked)))]
pub(crate) async fn revoke(
    mut call: Call,
    Path(identity): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let actor: Actor = parsed("identity", &identity)?;
    let Access {
        certificates,
        invitations: mut cancelled,
        has_unknown_clients,
    } = call.client.access().await?;
    cancelled.retain(|invitation| invitation.ends_with(&actor));
    // The call accepts any name, and a mistyped one must not look like a success.
    if !has_unknown_clients
        && cancelled.is_empty()
        && certificates.iter().all(|one| one.identity != identity)
    {
        let message = format!("nothing is revoked: the cluster has no client {actor}");
        return Err(Failure::of(reasons::CLIENT_NOT_FOUND, message).into());
    }
    call.client.revoke(&actor, &call.key).await?;
    let report = Revoked {
        revoked: vec![actor.to_string()],
        revision: call.revision()?,
        cancelled,
    };
    Ok(call.reply(&report))
}

/// List the open invitations
#[utoipa::path(get, path = "/cluster/invitations", tag = "access",
    responses((status = 200, description = "The oldest first.", body = Vec<OpenInvitation>)))]
pub(crate) async fn list_invitations(
    mut call: Call,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    Ok(Reply::json(&call.client.access().await?.invitations))
}

/// What an invitation is for.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewInvitation {
    #[serde(default)]
    role: InvitedRole,
    /// The name of the new node or client; default: it chooses its own.
    name: Option<String>,
    /// The node that the new one replaces.
    replaces: Option<String>,
}

/// A node, a node without a hosts file, or a client with this role.
#[derive(Deserialize, ToSchema, Copy, Clone, Default)]
#[serde(rename_all = "lowercase")]
enum InvitedRole {
    #[default]
    Voter,
    Witness,
    Admin,
    Editor,
    Viewer,
}

/// Invite a node or a client
#[utoipa::path(post, path = "/cluster/invitations", tag = "members", request_body = NewInvitation,
    responses((status = 201, description = "As `cluster invite`.", body = Invitation)))]
pub(crate) async fn invite(
    mut call: Call,
    _: Query<NoOptions>,
    Json(NewInvitation {
        role,
        name,
        replaces,
    }): Json<NewInvitation>,
) -> Result<Reply, ApiError> {
    let purpose = match role {
        InvitedRole::Voter => Purpose::Voter,
        InvitedRole::Witness => Purpose::Witness,
        InvitedRole::Admin => Purpose::Admin,
        InvitedRole::Editor => Purpose::Editor,
        InvitedRole::Viewer => Purpose::Viewer,
    };
    // A repeated request finds its invitation by the secret.
    let own = call.app.node.secret();
    let by = &call.caller.actor;
    let secret = sha256(format!("invitation {own} {by} {}", call.key.id));
    let message = InviteRequest {
        secret: secret.into_iter().take(SECRET_BYTES).collect(),
        purpose: purpose.into(),
        name: name.unwrap_or_default(),
        valid_seconds: 0,
        replaces: find_node(&mut call, replaces)
            .await?
            .map_or(0, |node| node.id),
    };
    let InviteResponse { token, ends_at } = call.change(message, Cluster::invite).await?;
    let ends_at = Some(timestamp_from_wire("ends_at", ends_at)?.to_string());
    Ok(Reply::json(&Invitation { token, ends_at }).created())
}

const SECRET_BYTES: usize = 16;

/// Cancel an invitation
#[utoipa::path(delete, path = "/cluster/invitations/{id}", tag = "members", params(("id" = String, Path)),
    responses((status = 200, description = "As `cluster invite --cancel`.", body = Cancelled)))]
pub(crate) async fn cancel_invitation(
    mut call: Call,
    Path(id): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let mut open = call.client.access().await?.invitations.into_iter();
    let Some(cancelled) = open.find(|one| one.id.eq_ignore_ascii_case(&id)) else {
        let message = "no open invitation has this id: it may have been used";
        return Err(Failure::of(reasons::INVITATION_UNKNOWN, message).into());
    };
    call.client.cancel_invitation(&cancelled, &call.key).await?;
    Ok(call.reply(&Cancelled { cancelled }))
}
