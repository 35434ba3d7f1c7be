//! Why a change of the trust table is rejected, with the next step.

use std::fmt;
use std::net::IpAddr;

use thiserror::Error;

use super::invitation::{Admission, Purpose};
use super::login::LoginRejection;
use super::setting::SettingRejection;
use crate::limits::{AUTHORITIES_MAX, INVITATIONS_MAX, PINNED_KEYS_MAX};
use crate::value::{Actor, ActorName, Timestamp};

/// Why a change of the trust table is rejected.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum TrustRejection {
    /// The role of the caller does not permit it.
    #[error("{by} may not change who belongs to the cluster: ask an admin")]
    Forbidden { by: Actor },
    /// A rule about accounts and tokens.
    #[error(transparent)]
    Login(#[from] LoginRejection),
    /// A rule about settings.
    #[error(transparent)]
    Setting(#[from] SettingRejection),
    /// The cluster has no certificate authority of its own.
    #[error("the cluster has no certificate authority yet: add one before the first invitation")]
    NoAuthority,
    /// The cluster has other certificate authorities.
    #[error("the cluster already has other certificate authorities: use those")]
    AuthorityExists,
    /// There would be too many authorities.
    #[error(
        "there would be more than {AUTHORITIES_MAX} certificate authorities: leave out those that have expired"
    )]
    TooManyAuthorities,
    /// There is no invitation with this secret or id.
    #[error(
        "this cluster does not know the invitation: it has ended, was cancelled, or is for another cluster; ask for a \
         new one"
    )]
    InvitationUnknown,
    /// The invitation has ended.
    #[error("the invitation ended at {end}: ask for a new one")]
    InvitationEnded { end: Timestamp },
    /// Another applicant has used the invitation.
    #[error(
        "the invitation was used at {at}{} by `{name}`: ask for a new one, and remove `{name}` from the cluster if you do \
         not know it",
        FromAddress(*from)
    )]
    InvitationUsed {
        at: Timestamp,
        /// The address of the caller that used it, if known.
        from: Option<IpAddr>,
        /// The name of the node or client that it has admitted.
        name: ActorName,
    },
    /// The invitation is for a client, and a node uses it, or the reverse.
    #[error("the invitation is for {}: ask for one for {}", subject(*purpose), other(*purpose))]
    InvitationPurpose {
        /// What it admits.
        purpose: Purpose,
    },
    /// There would be too many invitations.
    #[error(
        "{INVITATIONS_MAX} invitations are open: cancel one with `router-hosts invite --cancel`, or wait until \
         one has ended"
    )]
    TooManyInvitations,
    /// A client with this role and name exists.
    #[error("{identity} already exists: choose another name, or revoke its certificates first")]
    NameTaken { identity: Actor },
    /// The name of a new client is that of a DNS key.
    #[error("`{name}` begins with `tsig.`, which is reserved for DNS keys: choose another name")]
    ReservedName { name: ActorName },
    /// The identity is revoked.
    #[error("the certificates of {identity} are revoked: ask for a new invitation")]
    Revoked { identity: Actor },
    /// The caller's certificate has a key that does not count any more.
    #[error(
        "another certificate of {identity} has replaced this one: use that, or ask for a new invitation"
    )]
    KeyReplaced { identity: Actor },
    /// There would be too many pinned keys.
    #[error(
        "there would be more than {PINNED_KEYS_MAX} nodes and clients: use the name of a client that was revoked"
    )]
    TooManyPinnedKeys,
    /// The new node would get the id of another member. The leader decides again, for a later revision.
    #[error("node {id} already exists: try again")]
    NodeIdTaken { id: u64 },
    /// Another change was applied after this one was decided, and changed the same row. The leader decides again.
    #[error("the trust table has changed since this was decided: try again")]
    Moved,
}

impl TrustRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Forbidden { .. } => "PERMISSION_DENIED",
            Self::Login(rejection) => rejection.reason(),
            Self::Setting(rejection) => rejection.reason(),
            Self::NoAuthority => "NO_AUTHORITY",
            Self::AuthorityExists => "AUTHORITY_EXISTS",
            Self::TooManyAuthorities => "TOO_MANY_AUTHORITIES",
            Self::InvitationUnknown => "INVITATION_UNKNOWN",
            Self::InvitationEnded { .. } => "INVITATION_ENDED",
            Self::InvitationUsed { .. } => "INVITATION_USED",
            Self::InvitationPurpose { .. } => "INVITATION_PURPOSE",
            Self::TooManyInvitations => "TOO_MANY_INVITATIONS",
            Self::NameTaken { .. } => "NAME_TAKEN",
            Self::ReservedName { .. } => "RESERVED_NAME",
            Self::Revoked { .. } => "REVOKED",
            Self::KeyReplaced { .. } => "KEY_REPLACED",
            Self::TooManyPinnedKeys => "TOO_MANY_PASSES",
            Self::NodeIdTaken { .. } => "NODE_ID_TAKEN",
            Self::Moved => "MOVED",
        }
    }

    pub(super) fn used(used: &Admission) -> Self {
        Self::InvitationUsed {
            at: used.at,
            from: used.from,
            name: used.name.clone(),
        }
    }
}

const fn subject(purpose: Purpose) -> &'static str {
    match purpose.is_node() {
        true => "a node",
        false => "a client",
    }
}

const fn other(purpose: Purpose) -> &'static str {
    match purpose.is_node() {
        true => "a client",
        false => "a node",
    }
}

/// An address within a sentence; nothing if it is unknown.
struct FromAddress(Option<IpAddr>);

impl fmt::Display for FromAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(ip) => write!(out, " from {ip}"),
            None => Ok(()),
        }
    }
}
