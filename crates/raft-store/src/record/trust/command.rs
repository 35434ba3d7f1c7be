//! Commands about the trust table.

use std::time::Duration;

use bytes::Bytes;
use hosts::trust::{Applicant, InvalidKeyName, NewInvitation, TrustCommand};

use super::login::{self, LoginCommandShape, WebRootShape};
use super::{
    actor_from, certificate_from, hash_bytes, hash_from, invitation_id_bytes, invitation_id_from,
    name_from, name_text, purpose_from, purpose_number,
};
use crate::record::wire::{FieldError, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TrustCommandShape {
    #[prost(oneof = "Kind", tags = "1, 2, 3, 4, 5, 6, 70, 85, 86, 140")]
    kind: Option<Kind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(message, tag = "1")]
    Found(FoundShape),
    #[prost(message, tag = "2")]
    Invite(InviteShape),
    #[prost(message, tag = "3")]
    Admit(AdmitShape),
    #[prost(message, tag = "4")]
    Renew(RenewShape),
    #[prost(string, tag = "5")]
    Revoke(String),
    #[prost(bytes = "bytes", tag = "6")]
    CancelInvitation(Bytes),
    #[prost(message, tag = "70")]
    IssueKey(IssueKeyShape),
    #[prost(message, tag = "85")]
    Login(LoginCommandShape),
    #[prost(message, tag = "86")]
    SetWebRoot(WebRootShape),
    #[prost(message, tag = "140")]
    ReplaceAuthority(ReplaceShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct ReplaceShape {
    #[prost(uint32, tag = "1")]
    replaces: u32,
    /// DER.
    #[prost(bytes = "bytes", tag = "2")]
    certificate: Bytes,
    /// DER.
    #[prost(bytes = "bytes", tag = "3")]
    link: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct FoundShape {
    /// DER.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    authorities: Vec<Bytes>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct InviteShape {
    #[prost(uint32, tag = "1")]
    purpose: u32,
    #[prost(string, optional, tag = "2")]
    name: Option<String>,
    #[prost(bytes = "bytes", tag = "3")]
    secret: Bytes,
    #[prost(uint64, tag = "4")]
    valid_for_ms: u64,
    #[prost(uint64, optional, tag = "5")]
    replaces: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AdmitShape {
    #[prost(bytes = "bytes", tag = "1")]
    secret: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    key: Bytes,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(bool, tag = "4")]
    is_node: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RenewShape {
    #[prost(string, tag = "1")]
    identity: String,
    #[prost(bytes = "bytes", tag = "2")]
    old: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    new: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct IssueKeyShape {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(bytes = "bytes", tag = "2")]
    salt: Bytes,
}

pub(crate) fn trust_command_shape(command: &TrustCommand) -> TrustCommandShape {
    let kind = match command {
        TrustCommand::Found { authorities } => {
            let authorities = authorities.iter();
            Kind::Found(FoundShape {
                authorities: authorities
                    .map(|ca| Bytes::copy_from_slice(ca.as_der()))
                    .collect(),
            })
        }
        TrustCommand::ReplaceAuthority {
            replaces,
            certificate,
            link,
        } => Kind::ReplaceAuthority(ReplaceShape {
            replaces: *replaces,
            certificate: Bytes::copy_from_slice(certificate.as_der()),
            link: Bytes::copy_from_slice(link.as_der()),
        }),
        TrustCommand::Login(command) => Kind::Login(login::command_shape(command)),
        TrustCommand::SetWebRoot(root) => Kind::SetWebRoot(login::web_root_shape(root)),
        TrustCommand::Invite(NewInvitation {
            purpose,
            name,
            secret,
            valid_for,
            replaces,
        }) => Kind::Invite(InviteShape {
            purpose: purpose_number(*purpose),
            name: name.as_ref().map(name_text),
            secret: hash_bytes(secret),
            valid_for_ms: u64::try_from(valid_for.as_millis()).unwrap_or(u64::MAX),
            replaces: *replaces,
        }),
        TrustCommand::Admit(Applicant {
            secret,
            key,
            name,
            is_node,
        }) => Kind::Admit(AdmitShape {
            secret: hash_bytes(secret),
            key: hash_bytes(key),
            name: name_text(name),
            is_node: *is_node,
        }),
        TrustCommand::RenewPass { identity, old, new } => Kind::Renew(RenewShape {
            identity: identity.to_string(),
            old: hash_bytes(old),
            new: hash_bytes(new),
        }),
        TrustCommand::IssueKey { name, salt } => Kind::IssueKey(IssueKeyShape {
            name: name.to_string(),
            salt: hash_bytes(salt),
        }),
        TrustCommand::Revoke { identity } => Kind::Revoke(identity.to_string()),
        TrustCommand::CancelInvitation { id } => Kind::CancelInvitation(invitation_id_bytes(*id)),
    };
    TrustCommandShape { kind: Some(kind) }
}

pub(crate) fn trust_command_from(
    TrustCommandShape { kind }: TrustCommandShape,
) -> Result<TrustCommand, FieldError> {
    Ok(match required("kind", kind)? {
        Kind::Found(FoundShape { authorities }) => {
            let authorities = authorities.iter();
            TrustCommand::Found {
                authorities: authorities
                    .map(|der| certificate_from("authorities", der))
                    .collect::<Result<_, _>>()?,
            }
        }
        Kind::ReplaceAuthority(ReplaceShape {
            replaces,
            certificate,
            link,
        }) => TrustCommand::ReplaceAuthority {
            replaces,
            certificate: certificate_from("replace_authority.certificate", &certificate)?,
            link: certificate_from("replace_authority.link", &link)?,
        },
        Kind::Login(shape) => {
            TrustCommand::Login(login::command_from(shape).map_err(|error| error.within("login"))?)
        }
        Kind::SetWebRoot(shape) => TrustCommand::SetWebRoot(login::web_root_from(&shape)?),
        Kind::Invite(InviteShape {
            purpose,
            name,
            secret,
            valid_for_ms,
            replaces,
        }) => {
            let name = name.as_deref().map(|name| name_from("invite.name", name));
            TrustCommand::Invite(NewInvitation {
                purpose: purpose_from("invite.purpose", purpose)?,
                name: name.transpose()?,
                secret: hash_from("invite.secret", &secret)?,
                valid_for: Duration::from_millis(valid_for_ms),
                replaces,
            })
        }
        Kind::Admit(AdmitShape {
            secret,
            key,
            name,
            is_node,
        }) => TrustCommand::Admit(Applicant {
            secret: hash_from("admit.secret", &secret)?,
            key: hash_from("admit.key", &key)?,
            name: name_from("admit.name", &name)?,
            is_node,
        }),
        Kind::Renew(RenewShape { identity, old, new }) => TrustCommand::RenewPass {
            identity: actor_from("renew.identity", &identity)?,
            old: hash_from("renew.old", &old)?,
            new: hash_from("renew.new", &new)?,
        },
        Kind::IssueKey(IssueKeyShape { name, salt }) => TrustCommand::IssueKey {
            name: name
                .parse()
                .map_err(|cause: InvalidKeyName| FieldError::new("issue_key.name", cause))?,
            salt: hash_from("issue_key.salt", &salt)?,
        },
        Kind::Revoke(identity) => TrustCommand::Revoke {
            identity: actor_from("revoke", &identity)?,
        },
        Kind::CancelInvitation(id) => TrustCommand::CancelInvitation {
            id: invitation_id_from("cancel_invitation", &id)?,
        },
    })
}
