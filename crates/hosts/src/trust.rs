//! Who belongs to the cluster: its certificate authorities, invitations, the keys that count, and logins.
//!
//! The trust table is a part of the replicated projection. It has only hashes and public certificates, so that logs,
//! snapshots and learners give no access. Its only secrets are among the settings: URLs for alarms, and keys for routers.
//! Commands and events are decided and applied like those about hosts.

mod authority;
mod canonical;
mod decide;
mod dns_key;
mod invitation;
mod login;
mod machine;
mod pinned_key;
mod rejection;
mod router;
mod secrets;
mod setting;
mod table;
mod web_root;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use authority::{Accepts, Authority, AuthorityCertificate, InvalidAuthorityLength};
pub use decide::decide;
pub(crate) use decide::{draft, end_all};
pub use dns_key::{InvalidKeyName, KeyName};
pub use invitation::{Admission, InvalidInvitationId, Invitation, InvitationId, Purpose};
pub(crate) use login::check_domain;
pub use login::{
    InvalidLoginName, Login, LoginAction, LoginChanged, LoginCommand, LoginKind, LoginName,
    LoginRejection, LoginVerb, NewToken, PasswordHash, Proof, token_text,
};
pub use machine::{Machine, MachineAddress};
pub use pinned_key::{PinnedKey, PinnedKeyId};
pub use rejection::TrustRejection;
pub use router::{Router, RouterKey, RouterKeyChange, RouterKeyChanged, RouterKind, RouterLogin};
pub use setting::{
    BackupSchedule, Destination, SecretUrl, Setting, SettingChange, SettingChanged,
    SettingRejection,
};
pub(crate) use table::{Trust, TrustPlan};
pub use table::{TrustKey, TrustRow};
pub use web_root::WebRoot;

use crate::change::DropReason;
use crate::digest::Sha256;
use crate::value::{Actor, ActorName, Role};

/// A change of the trust table. Only admins may send one, and nodes, for callers that they have verified. An
/// account may change its own password.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustCommand {
    /// Adds the first authorities, which accept anyone. A new cluster has one of its own; a cluster with certificates
    /// made by hand keeps theirs as the first, and adds its own.
    Found {
        /// Their certificates, in the order of their generations.
        authorities: Vec<AuthorityCertificate>,
    },
    /// Replaces the authority that signs. Only pinned keys count under the old one from then on.
    ReplaceAuthority {
        /// The generation of the old one.
        replaces: u32,
        /// The certificate of the new one.
        certificate: AuthorityCertificate,
        /// Its key, signed by the old one.
        link: AuthorityCertificate,
    },
    /// Creates an invitation.
    Invite(NewInvitation),
    /// Admits a node or client that has the secret of an invitation.
    Admit(Applicant),
    /// Replaces the key of an identity.
    RenewPinnedKey {
        identity: Actor,
        /// The key in its present certificate.
        old: Sha256,
        /// The key in its next certificate.
        new: Sha256,
    },
    /// Revokes all certificates of an identity, also those made by hand. Cancels the open invitations for it, and those
    /// that it has created. Removes its account or token.
    Revoke { identity: Actor },
    /// Adds, changes or removes an account or a token.
    Login(LoginCommand),
    /// Stores the root for browsers, unless the table has one for as many authorities.
    SetWebRoot(Arc<WebRoot>),
    /// Deletes an invitation.
    CancelInvitation { id: InvitationId },
    /// Creates a DNS key. [`Revoke`](Self::Revoke) ends it.
    IssueKey {
        name: KeyName,
        /// Random bytes for its pinned key, from which voters derive its secret. A retry may have others.
        salt: Sha256,
    },
    /// Sets the key of an identity, also of a revoked one: root of a member recovers its access.
    IssuePinnedKey {
        /// The client.
        identity: Actor,
        /// The key in its next certificate.
        key: Sha256,
    },
    /// Changes a setting.
    Configure(SettingChange),
    /// Replaces the key for a router, or notes that the router has the new one.
    ChangeRouterKey(Box<RouterKeyChange>),
}

/// An invitation to be created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewInvitation {
    /// What it admits.
    pub purpose: Purpose,
    /// The name of the new node or client; `None`: it chooses its own.
    pub name: Option<ActorName>,
    /// The hash of the secret. A retry needs the same secret: it gets the same invitation.
    pub secret: Sha256,
    /// How long it is accepted: at most [`INVITATION_TIME_MAX`](crate::limits::INVITATION_TIME_MAX).
    pub valid_for: Duration,
    /// The member that leaves when the new one has joined.
    pub replaces: Option<u64>,
}

/// A node or client that uses an invitation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Applicant {
    /// The hash of the secret that it has sent. It identifies the invitation.
    pub secret: Sha256,
    /// The SHA-256 of its public key, the `SubjectPublicKeyInfo` in DER.
    pub key: Sha256,
    /// The name that it gets if the invitation has none. The caller has checked that a certificate can contain it.
    pub name: ActorName,
    /// Whether it is a node.
    pub is_node: bool,
}

/// The names of the members of the cluster, by node id. The trust table does not know them all.
pub type MemberNames = BTreeMap<u64, String>;

/// A change of one row of the trust table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustEvent {
    /// An authority was added, with the next generation.
    AuthorityAdded(Arc<Authority>),
    /// This authority has replaced the newest one. All invitations and the root for browsers are deleted, and so are
    /// replaced authorities beyond [`REPLACED_AUTHORITIES_KEPT`](crate::limits::REPLACED_AUTHORITIES_KEPT).
    AuthorityReplaced(Arc<Authority>),
    /// An invitation was created.
    Invited(Arc<Invitation>),
    /// An invitation was deleted.
    InvitationDropped {
        /// The deleted row.
        old: Arc<Invitation>,
        reason: DropReason,
    },
    /// An invitation was used. The new identity gets a pinned key.
    Admitted(Box<Admitted>),
    /// An account or a token was added, changed or removed.
    LoginChanged {
        old: Option<Arc<Login>>,
        new: Option<Arc<Login>>,
    },
    /// The root for browsers was created or replaced.
    WebRootSet {
        old: Option<Arc<WebRoot>>,
        new: Arc<WebRoot>,
    },
    /// The key of an identity was replaced, or the identity was revoked.
    PinnedKeyChanged {
        old: Option<Arc<PinnedKey>>,
        new: Arc<PinnedKey>,
    },
    /// A setting was changed.
    Configured(SettingChange),
    /// The key for a router was replaced or installed.
    RouterKeyChanged(Box<RouterKeyChange>),
}

/// The use of an invitation, before its revision is known.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Admitted {
    pub invitation: InvitationId,
    /// The hash of the caller's public key.
    pub key: Sha256,
    /// The name of the new node or client.
    pub name: ActorName,
    /// Ids of members that are higher than the last revision: the new node must not get one of them.
    pub ids_in_use: Vec<u64>,
}

/// The answer to a [`TrustCommand`], to be completed when its change is applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustReply {
    /// The newest authority.
    Founded,
    /// The authority that has replaced another one.
    AuthorityReplaced,
    /// The changed account or token.
    Login(Arc<LoginChanged>),
    /// The table has a root for browsers.
    WebRootSet,
    /// The new invitation.
    Invited(InvitationId),
    /// The used invitation.
    Admitted(InvitationId),
    /// The pinned key of this identity, with its new key.
    Renewed(Actor),
    /// The pinned key of this identity, without a key.
    Revoked(Actor),
    /// The deleted invitation.
    InvitationCancelled(InvitationId),
    /// The pinned key of this DNS key.
    KeyIssued(Actor),
    /// The changed setting.
    Configured(SettingChanged),
    /// The router whose key was replaced or installed.
    RouterKey(RouterKeyChanged),
}

/// The outcome of a [`TrustCommand`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustOutcome {
    /// The cluster has authorities up to this generation.
    Founded {
        /// The newest one.
        generation: u32,
    },
    /// An authority has replaced another one.
    AuthorityReplaced {
        /// The new one.
        generation: u32,
    },
    /// The changed account or token.
    Login(Arc<LoginChanged>),
    /// The table has a root for browsers.
    WebRootSet,
    /// The new invitation.
    Invited(Arc<Invitation>),
    /// The used invitation. It has the name and the identity of the new node or client.
    Admitted(Arc<Invitation>),
    /// The pinned key with its new key.
    Renewed(Arc<PinnedKey>),
    /// The pinned key without a key.
    Revoked(Arc<PinnedKey>),
    /// The deleted invitation.
    InvitationCancelled(InvitationId),
    /// The pinned key of the new DNS key.
    KeyIssued(Arc<PinnedKey>),
    /// The changed setting.
    Configured(SettingChanged),
    /// The router whose key was replaced or installed.
    RouterKey(RouterKeyChanged),
}

/// The identity of a node in stamps, pinned keys and permission checks.
pub fn node_identity(id: u64) -> Actor {
    Actor {
        role: Role::Node,
        name: ActorName::parse(&id.to_string()).expect("digits are the name of an actor"),
    }
}

impl TrustCommand {
    /// Whether a caller with this role may send it.
    pub const fn is_permitted_to(role: Role) -> bool {
        matches!(role, Role::Admin | Role::Node)
    }

    /// Whether it is about the caller's own account, and so needs no role.
    pub const fn is_own(&self) -> bool {
        matches!(self, Self::Login(command) if command.is_own())
    }

    /// Its approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        let certificates: usize = match self {
            Self::Found { authorities } => authorities.iter().map(|ca| ca.as_der().len()).sum(),
            Self::ReplaceAuthority {
                certificate, link, ..
            } => certificate.as_der().len() + link.as_der().len(),
            Self::SetWebRoot(root) => root.bytes(),
            _ => 0,
        };
        size_of::<Self>() + certificates
    }
}

impl TrustOutcome {
    /// The kind of the command in one or two words, stable across versions.
    pub fn action(&self) -> &'static str {
        match self {
            Self::Founded { .. } => "add authority",
            Self::AuthorityReplaced { .. } => "replace authority",
            Self::Login(changed) => changed.action(),
            Self::WebRootSet => "add web root",
            Self::Invited(_) => "invite",
            Self::Admitted(_) => "join",
            Self::Renewed(_) => "renew certificate",
            Self::Revoked(_) => "revoke",
            Self::InvitationCancelled(_) => "cancel invitation",
            Self::KeyIssued(_) => "create key",
            Self::Configured(changed) => changed.action(),
            Self::RouterKey(changed) if changed.is_installed => "install key",
            Self::RouterKey(_) => "replace key",
        }
    }
}
