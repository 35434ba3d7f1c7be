//! The nodes and clients of a cluster, and its invitations.
//!
//! The fields of these types are the keys of the JSON output.

use crate::failure::{Failure, escaped, reasons};
use crate::status::{AccessState, NodeStatus};
use hosts::Actor;
use hosts::trust::KeyName;
use proto::certificates as pb;
use proto::certificates::holder::State;
use proto::convert::timestamp_from_wire;
use serde::Serialize;

/// A node of the cluster.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ClusterNode {
    /// The node's id.
    pub id: u64,
    /// The node's name.
    pub name: String,
}

/// An open invitation.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Invitation {
    /// The text for the new machine. It is a secret: one machine can join with it.
    pub token: String,
    /// When it ends.
    pub ends_at: Option<String>,
}

/// A node or client that has or had a certificate.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Holder {
    /// `editor:alice` or `node:41`.
    pub identity: String,
    /// Its name; the id of a removed node whose name the cluster no longer knows.
    pub name: String,
    /// Its name for people: `root on attic` for the root of a node.
    pub label: String,
    /// `node`, `admin`, `editor` or `viewer`.
    pub role: String,
    /// The end of its certificate, if it is known and not revoked.
    pub valid_until: Option<String>,
    /// `valid`, `expired`, `revoked` or `unknown`.
    #[schema(value_type = String)]
    pub state: AccessState,
    /// The name of the DNS key, if it is one. It has no certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns_key: Option<String>,
}

/// An invitation that was not used and has not ended.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct OpenInvitation {
    /// Its id. It is no secret.
    pub id: String,
    /// The name of the new node or client; `None`: it chooses its own.
    pub name: Option<String>,
    /// `voter`, `witness`, `learner`, or the role of a client.
    pub role: String,
    /// The identity that has created it.
    pub created_by: String,
    /// When it ends.
    pub ends_at: Option<String>,
    /// The name of the node that the new one replaces.
    pub replaces: Option<String>,
    /// The hash of the secret in its token.
    #[serde(skip)]
    pub secret_sha256: Vec<u8>,
}

impl OpenInvitation {
    /// Whether the revocation of `identity` cancels it: it is for that client, or that caller has created it.
    pub fn ends_with(&self, identity: &Actor) -> bool {
        let identity = identity.to_string();
        self.created_by == identity || self.identity() == Some(identity)
    }

    /// `ROLE:NAME`, if it has a name.
    pub fn identity(&self) -> Option<String> {
        Some(format!("{}:{}", self.role, self.name.as_ref()?))
    }
}

/// Converts a node or client in an answer.
pub fn holder(wire: pb::Holder) -> Holder {
    let state = match wire.state() {
        State::Valid => AccessState::Valid,
        State::Expired => AccessState::Expired,
        State::Revoked => AccessState::Revoked,
        State::Unspecified => AccessState::Unknown,
    };
    let end = timestamp_from_wire("valid_until", wire.valid_until).ok();
    let actor = wire.identity.parse::<Actor>().ok();
    let key = actor.as_ref().and_then(KeyName::of);
    let root = actor.filter(|actor| actor.root_of().is_some());
    Holder {
        label: root.map_or_else(|| escaped(&wire.name), |root| root.label()),
        dns_key: key.map(|key| key.to_string()),
        role: escaped(wire.identity.split(':').next().unwrap_or_default()),
        identity: escaped(&wire.identity),
        name: escaped(&wire.name),
        valid_until: end.map(|end| end.to_string()),
        state,
    }
}

/// An identity as tables show it: see [`Actor::label`].
pub fn label(identity: &str) -> String {
    let actor = identity.parse::<Actor>();
    actor.map_or_else(|_| identity.to_owned(), |actor| actor.label())
}

/// Converts an invitation in an answer.
pub fn invitation(wire: pb::Invitation) -> OpenInvitation {
    let end = timestamp_from_wire("ends_at", wire.ends_at).ok();
    OpenInvitation {
        id: escaped(&wire.id),
        name: (!wire.name.is_empty()).then(|| escaped(&wire.name)),
        role: escaped(&wire.role),
        created_by: escaped(&wire.created_by),
        ends_at: end.map(|end| end.to_string()),
        replaces: (!wire.replaces.is_empty()).then(|| escaped(&wire.replaces)),
        secret_sha256: wire.secret_sha256.into(),
    }
}

/// Finds one of `nodes` by its name or id.
///
/// # Errors
/// There is none.
pub fn find(nodes: &[NodeStatus], wanted: &str) -> Result<ClusterNode, Failure> {
    let by_name = nodes.iter().find(|node| node.name == wanted);
    let by_id = || nodes.iter().find(|node| node.id.to_string() == wanted);
    match by_name.or_else(by_id) {
        Some(NodeStatus { id, name, .. }) => Ok(ClusterNode {
            id: *id,
            name: name.clone(),
        }),
        None => {
            let known: Vec<&str> = nodes.iter().map(|node| &*node.name).collect();
            let (wanted, known) = (escaped(wanted), known.join(", "));
            Err(Failure::of(
                reasons::NODE_NOT_FOUND,
                format!("the cluster has no node {wanted}: its nodes are {known}"),
            ))
        }
    }
}
