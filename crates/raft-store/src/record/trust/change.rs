//! Events and replies of changes of the trust table.

use std::sync::Arc;

use bytes::Bytes;
use hosts::trust::{Admitted, TrustEvent, TrustReply};

use super::login::{self, LoginChangedShape, LoginMove, WebRootMove};
use super::{
    AuthorityShape, InvitationShape, PassShape, actor_from, authority_from, authority_shape,
    hash_bytes, hash_from, invitation_from, invitation_id_bytes, invitation_id_from,
    invitation_shape, name_from, name_text, pass_from, pass_shape,
};
use crate::record::snapshot::{drop_reason_from, drop_reason_number};
use crate::record::wire::{FieldError, Nothing, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TrustEventShape {
    #[prost(oneof = "EventKind", tags = "1, 2, 3, 4, 5, 85, 86, 140")]
    kind: Option<EventKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum EventKind {
    #[prost(message, tag = "1")]
    AuthorityAdded(AuthorityShape),
    #[prost(message, tag = "2")]
    Invited(InvitationShape),
    #[prost(message, tag = "3")]
    InvitationDropped(DroppedShape),
    #[prost(message, tag = "4")]
    Admitted(AdmittedShape),
    #[prost(message, tag = "5")]
    PassChanged(PassMove),
    #[prost(message, tag = "85")]
    LoginChanged(Box<LoginMove>),
    #[prost(message, tag = "86")]
    WebRootSet(WebRootMove),
    #[prost(message, tag = "140")]
    AuthorityReplaced(AuthorityShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct DroppedShape {
    #[prost(message, optional, tag = "1")]
    old: Option<InvitationShape>,
    #[prost(uint32, tag = "2")]
    reason: u32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AdmittedShape {
    #[prost(bytes = "bytes", tag = "1")]
    invitation: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    key: Bytes,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(uint64, repeated, tag = "4")]
    ids_in_use: Vec<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PassMove {
    #[prost(message, optional, tag = "1")]
    old: Option<PassShape>,
    #[prost(message, optional, tag = "2")]
    new: Option<PassShape>,
}

pub(crate) fn trust_event_shape(event: &TrustEvent) -> TrustEventShape {
    let kind = match event {
        TrustEvent::AuthorityAdded(authority) => {
            EventKind::AuthorityAdded(authority_shape(authority))
        }
        TrustEvent::AuthorityReplaced(new) => EventKind::AuthorityReplaced(authority_shape(new)),
        TrustEvent::LoginChanged { old, new } => EventKind::LoginChanged(Box::new(LoginMove {
            old: old.as_deref().map(login::login_shape),
            new: new.as_deref().map(login::login_shape),
        })),
        TrustEvent::WebRootSet { old, new } => EventKind::WebRootSet(WebRootMove {
            old: old.as_deref().map(login::web_root_shape),
            new: Some(login::web_root_shape(new)),
        }),
        TrustEvent::Invited(invitation) => EventKind::Invited(invitation_shape(invitation)),
        TrustEvent::InvitationDropped { old, reason } => {
            EventKind::InvitationDropped(DroppedShape {
                old: Some(invitation_shape(old)),
                reason: drop_reason_number(*reason),
            })
        }
        TrustEvent::Admitted(admitted) => {
            let Admitted {
                invitation,
                key,
                name,
                ids_in_use,
            } = &**admitted;
            EventKind::Admitted(AdmittedShape {
                invitation: invitation_id_bytes(*invitation),
                key: hash_bytes(key),
                name: name_text(name),
                ids_in_use: ids_in_use.clone(),
            })
        }
        TrustEvent::PassChanged { old, new } => EventKind::PassChanged(PassMove {
            old: old.as_deref().map(pass_shape),
            new: Some(pass_shape(new)),
        }),
    };
    TrustEventShape { kind: Some(kind) }
}

pub(crate) fn trust_event_from(
    TrustEventShape { kind }: TrustEventShape,
) -> Result<TrustEvent, FieldError> {
    Ok(match required("kind", kind)? {
        EventKind::AuthorityAdded(shape) => {
            let authority = authority_from(&shape);
            let authority = authority.map_err(|error| error.within("authority_added"))?;
            TrustEvent::AuthorityAdded(Arc::new(authority))
        }
        EventKind::AuthorityReplaced(shape) => {
            let new = authority_from(&shape).map_err(|error| error.within("authority_replaced"))?;
            TrustEvent::AuthorityReplaced(Arc::new(new))
        }
        EventKind::LoginChanged(moved) => {
            let LoginMove { old, new } = *moved;
            let read = |shape| {
                let login = login::login_from(shape).map(Arc::new);
                login.map_err(|error| error.within("login_changed"))
            };
            TrustEvent::LoginChanged {
                old: old.map(read).transpose()?,
                new: new.map(read).transpose()?,
            }
        }
        EventKind::WebRootSet(WebRootMove { old, new }) => TrustEvent::WebRootSet {
            old: old.as_ref().map(login::web_root_from).transpose()?,
            new: login::web_root_from(&required("web_root_set.new", new)?)?,
        },
        EventKind::Invited(shape) => {
            let invitation = invitation_from(&shape).map_err(|error| error.within("invited"))?;
            TrustEvent::Invited(Arc::new(invitation))
        }
        EventKind::InvitationDropped(DroppedShape { old, reason }) => {
            let old = required("old", old).and_then(|old| invitation_from(&old));
            TrustEvent::InvitationDropped {
                old: Arc::new(old.map_err(|error| error.within("invitation_dropped"))?),
                reason: drop_reason_from("invitation_dropped.reason", reason)?,
            }
        }
        EventKind::Admitted(AdmittedShape {
            invitation,
            key,
            name,
            ids_in_use,
        }) => TrustEvent::Admitted(Box::new(Admitted {
            invitation: invitation_id_from("admitted.invitation", &invitation)?,
            key: hash_from("admitted.key", &key)?,
            name: name_from("admitted.name", &name)?,
            ids_in_use,
        })),
        EventKind::PassChanged(PassMove { old, new }) => {
            let old = old.as_ref().map(pass_from).transpose();
            let new = required("new", new).and_then(|new| pass_from(&new));
            let within = |error: FieldError| error.within("pass_changed");
            TrustEvent::PassChanged {
                old: old.map_err(within)?.map(Arc::new),
                new: Arc::new(new.map_err(within)?),
            }
        }
    })
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TrustReplyShape {
    #[prost(oneof = "ReplyKind", tags = "1, 2, 3, 4, 5, 6, 70, 85, 86, 140")]
    kind: Option<ReplyKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum ReplyKind {
    #[prost(message, tag = "1")]
    Founded(Nothing),
    #[prost(bytes = "bytes", tag = "2")]
    Invited(Bytes),
    #[prost(bytes = "bytes", tag = "3")]
    Admitted(Bytes),
    #[prost(string, tag = "4")]
    Renewed(String),
    #[prost(string, tag = "5")]
    Revoked(String),
    #[prost(bytes = "bytes", tag = "6")]
    InvitationCancelled(Bytes),
    #[prost(string, tag = "70")]
    KeyIssued(String),
    #[prost(message, tag = "85")]
    Login(Box<LoginChangedShape>),
    #[prost(message, tag = "86")]
    WebRootSet(Nothing),
    #[prost(message, tag = "140")]
    AuthorityReplaced(Nothing),
}

pub(crate) fn trust_reply_shape(reply: &TrustReply) -> TrustReplyShape {
    let kind = match reply {
        TrustReply::Founded => ReplyKind::Founded(Nothing {}),
        TrustReply::AuthorityReplaced => ReplyKind::AuthorityReplaced(Nothing {}),
        TrustReply::Login(changed) => ReplyKind::Login(login::changed_shape(changed)),
        TrustReply::WebRootSet => ReplyKind::WebRootSet(Nothing {}),
        TrustReply::Invited(id) => ReplyKind::Invited(invitation_id_bytes(*id)),
        TrustReply::Admitted(id) => ReplyKind::Admitted(invitation_id_bytes(*id)),
        TrustReply::Renewed(identity) => ReplyKind::Renewed(identity.to_string()),
        TrustReply::KeyIssued(identity) => ReplyKind::KeyIssued(identity.to_string()),
        TrustReply::Revoked(identity) => ReplyKind::Revoked(identity.to_string()),
        TrustReply::InvitationCancelled(id) => {
            ReplyKind::InvitationCancelled(invitation_id_bytes(*id))
        }
    };
    TrustReplyShape { kind: Some(kind) }
}

pub(crate) fn trust_reply_from(
    TrustReplyShape { kind }: TrustReplyShape,
) -> Result<TrustReply, FieldError> {
    Ok(match required("kind", kind)? {
        ReplyKind::Founded(Nothing {}) => TrustReply::Founded,
        ReplyKind::AuthorityReplaced(Nothing {}) => TrustReply::AuthorityReplaced,
        ReplyKind::Login(shape) => TrustReply::Login(login::changed_from(*shape)?),
        ReplyKind::WebRootSet(Nothing {}) => TrustReply::WebRootSet,
        ReplyKind::Invited(id) => TrustReply::Invited(invitation_id_from("invited", &id)?),
        ReplyKind::Admitted(id) => TrustReply::Admitted(invitation_id_from("admitted", &id)?),
        ReplyKind::Renewed(identity) => TrustReply::Renewed(actor_from("renewed", &identity)?),
        ReplyKind::KeyIssued(identity) => {
            TrustReply::KeyIssued(actor_from("key_issued", &identity)?)
        }
        ReplyKind::Revoked(identity) => TrustReply::Revoked(actor_from("revoked", &identity)?),
        ReplyKind::InvitationCancelled(id) => {
            TrustReply::InvitationCancelled(invitation_id_from("invitation_cancelled", &id)?)
        }
    })
}
