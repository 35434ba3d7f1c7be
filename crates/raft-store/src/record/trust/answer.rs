//! Outcomes and rejections of commands about the trust table.

use std::sync::Arc;

use bytes::Bytes;
use hosts::Timestamp;
use hosts::trust::{TrustOutcome, TrustRejection};

use super::login::{self, LoginChangedShape, LoginRejectionShape};
use super::{
    InvitationShape, PassShape, actor_from, invitation_from, invitation_id_bytes,
    invitation_id_from, invitation_shape, ip_bytes, ip_from, name_from, name_text, pass_from,
    pass_shape, purpose_from, purpose_number,
};
use crate::record::wire::{FieldError, Nothing, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TrustOutcomeShape {
    #[prost(oneof = "OutcomeKind", tags = "1, 2, 3, 4, 5, 6, 70, 85, 86, 140")]
    kind: Option<OutcomeKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum OutcomeKind {
    /// The newest generation.
    #[prost(uint32, tag = "1")]
    Founded(u32),
    #[prost(message, tag = "2")]
    Invited(InvitationShape),
    #[prost(message, tag = "3")]
    Admitted(InvitationShape),
    #[prost(message, tag = "4")]
    Renewed(PassShape),
    #[prost(message, tag = "5")]
    Revoked(PassShape),
    #[prost(bytes = "bytes", tag = "6")]
    InvitationCancelled(Bytes),
    #[prost(message, tag = "70")]
    KeyIssued(PassShape),
    #[prost(message, tag = "85")]
    Login(Box<LoginChangedShape>),
    #[prost(message, tag = "86")]
    WebRootSet(Nothing),
    /// The new generation.
    #[prost(uint32, tag = "140")]
    AuthorityReplaced(u32),
}

pub(crate) fn trust_outcome_shape(outcome: &TrustOutcome) -> TrustOutcomeShape {
    let kind = match outcome {
        TrustOutcome::Founded { generation } => OutcomeKind::Founded(*generation),
        TrustOutcome::AuthorityReplaced { generation } => {
            OutcomeKind::AuthorityReplaced(*generation)
        }
        TrustOutcome::Login(changed) => OutcomeKind::Login(login::changed_shape(changed)),
        TrustOutcome::WebRootSet => OutcomeKind::WebRootSet(Nothing {}),
        TrustOutcome::Invited(invitation) => OutcomeKind::Invited(invitation_shape(invitation)),
        TrustOutcome::Admitted(invitation) => OutcomeKind::Admitted(invitation_shape(invitation)),
        TrustOutcome::Renewed(pass) => OutcomeKind::Renewed(pass_shape(pass)),
        TrustOutcome::KeyIssued(pass) => OutcomeKind::KeyIssued(pass_shape(pass)),
        TrustOutcome::Revoked(pass) => OutcomeKind::Revoked(pass_shape(pass)),
        TrustOutcome::InvitationCancelled(id) => {
            OutcomeKind::InvitationCancelled(invitation_id_bytes(*id))
        }
    };
    TrustOutcomeShape { kind: Some(kind) }
}

pub(crate) fn trust_outcome_from(
    TrustOutcomeShape { kind }: TrustOutcomeShape,
) -> Result<TrustOutcome, FieldError> {
    let invitation = |field, shape: &InvitationShape| {
        let invitation = invitation_from(shape).map(Arc::new);
        invitation.map_err(|error| error.within(field))
    };
    let pass = |field, shape: &PassShape| {
        let pass = pass_from(shape).map(Arc::new);
        pass.map_err(|error| error.within(field))
    };
    Ok(match required("kind", kind)? {
        OutcomeKind::Founded(generation) => TrustOutcome::Founded { generation },
        OutcomeKind::AuthorityReplaced(generation) => {
            TrustOutcome::AuthorityReplaced { generation }
        }
        OutcomeKind::Login(shape) => TrustOutcome::Login(login::changed_from(*shape)?),
        OutcomeKind::WebRootSet(Nothing {}) => TrustOutcome::WebRootSet,
        OutcomeKind::Invited(shape) => TrustOutcome::Invited(invitation("invited", &shape)?),
        OutcomeKind::Admitted(shape) => TrustOutcome::Admitted(invitation("admitted", &shape)?),
        OutcomeKind::Renewed(shape) => TrustOutcome::Renewed(pass("renewed", &shape)?),
        OutcomeKind::KeyIssued(shape) => TrustOutcome::KeyIssued(pass("key_issued", &shape)?),
        OutcomeKind::Revoked(shape) => TrustOutcome::Revoked(pass("revoked", &shape)?),
        OutcomeKind::InvitationCancelled(id) => {
            TrustOutcome::InvitationCancelled(invitation_id_from("invitation_cancelled", &id)?)
        }
    })
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct TrustRejectionShape {
    #[prost(
        oneof = "RejectionKind",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 70, 85"
    )]
    kind: Option<RejectionKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum RejectionKind {
    #[prost(string, tag = "1")]
    Forbidden(String),
    #[prost(message, tag = "2")]
    NoAuthority(Nothing),
    #[prost(message, tag = "3")]
    AuthorityExists(Nothing),
    #[prost(message, tag = "4")]
    TooManyAuthorities(Nothing),
    #[prost(message, tag = "5")]
    InvitationUnknown(Nothing),
    #[prost(uint64, tag = "6")]
    InvitationEnded(u64),
    #[prost(message, tag = "7")]
    InvitationUsed(UsedShape),
    #[prost(uint32, tag = "8")]
    InvitationPurpose(u32),
    #[prost(message, tag = "9")]
    TooManyInvitations(Nothing),
    #[prost(string, tag = "10")]
    NameTaken(String),
    #[prost(string, tag = "11")]
    Revoked(String),
    #[prost(string, tag = "12")]
    KeyReplaced(String),
    #[prost(message, tag = "13")]
    TooManyPasses(Nothing),
    #[prost(uint64, tag = "14")]
    NodeIdTaken(u64),
    #[prost(message, tag = "15")]
    Moved(Nothing),
    #[prost(string, tag = "70")]
    ReservedName(String),
    #[prost(message, tag = "85")]
    Login(LoginRejectionShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct UsedShape {
    #[prost(uint64, tag = "1")]
    at: u64,
    /// 4 or 16 bytes; empty if unknown.
    #[prost(bytes = "bytes", tag = "2")]
    from: Bytes,
    #[prost(string, tag = "3")]
    name: String,
}

pub(crate) fn trust_rejection_shape(rejection: &TrustRejection) -> TrustRejectionShape {
    let kind = match rejection {
        TrustRejection::Forbidden { by } => RejectionKind::Forbidden(by.to_string()),
        TrustRejection::Login(rejection) => RejectionKind::Login(login::rejection_shape(rejection)),
        TrustRejection::NoAuthority => RejectionKind::NoAuthority(Nothing {}),
        TrustRejection::AuthorityExists => RejectionKind::AuthorityExists(Nothing {}),
        TrustRejection::TooManyAuthorities => RejectionKind::TooManyAuthorities(Nothing {}),
        TrustRejection::InvitationUnknown => RejectionKind::InvitationUnknown(Nothing {}),
        TrustRejection::InvitationEnded { end } => RejectionKind::InvitationEnded(end.as_millis()),
        TrustRejection::InvitationUsed { at, from, name } => {
            RejectionKind::InvitationUsed(UsedShape {
                at: at.as_millis(),
                from: ip_bytes(*from),
                name: name_text(name),
            })
        }
        TrustRejection::InvitationPurpose { purpose } => {
            RejectionKind::InvitationPurpose(purpose_number(*purpose))
        }
        TrustRejection::TooManyInvitations => RejectionKind::TooManyInvitations(Nothing {}),
        TrustRejection::NameTaken { identity } => RejectionKind::NameTaken(identity.to_string()),
        TrustRejection::ReservedName { name } => RejectionKind::ReservedName(name_text(name)),
        TrustRejection::Revoked { identity } => RejectionKind::Revoked(identity.to_string()),
        TrustRejection::KeyReplaced { identity } => {
            RejectionKind::KeyReplaced(identity.to_string())
        }
        TrustRejection::TooManyPasses => RejectionKind::TooManyPasses(Nothing {}),
        TrustRejection::NodeIdTaken { id } => RejectionKind::NodeIdTaken(*id),
        TrustRejection::Moved => RejectionKind::Moved(Nothing {}),
    };
    TrustRejectionShape { kind: Some(kind) }
}

pub(crate) fn trust_rejection_from(
    TrustRejectionShape { kind }: TrustRejectionShape,
) -> Result<TrustRejection, FieldError> {
    Ok(match required("kind", kind)? {
        RejectionKind::Forbidden(by) => TrustRejection::Forbidden {
            by: actor_from("forbidden", &by)?,
        },
        RejectionKind::Login(shape) => TrustRejection::Login(login::rejection_from(&shape)?),
        RejectionKind::NoAuthority(Nothing {}) => TrustRejection::NoAuthority,
        RejectionKind::AuthorityExists(Nothing {}) => TrustRejection::AuthorityExists,
        RejectionKind::TooManyAuthorities(Nothing {}) => TrustRejection::TooManyAuthorities,
        RejectionKind::InvitationUnknown(Nothing {}) => TrustRejection::InvitationUnknown,
        RejectionKind::InvitationEnded(end) => TrustRejection::InvitationEnded {
            end: Timestamp::from_millis(end),
        },
        RejectionKind::InvitationUsed(UsedShape { at, from, name }) => {
            TrustRejection::InvitationUsed {
                at: Timestamp::from_millis(at),
                from: ip_from("invitation_used.from", &from)?,
                name: name_from("invitation_used.name", &name)?,
            }
        }
        RejectionKind::InvitationPurpose(purpose) => TrustRejection::InvitationPurpose {
            purpose: purpose_from("invitation_purpose", purpose)?,
        },
        RejectionKind::TooManyInvitations(Nothing {}) => TrustRejection::TooManyInvitations,
        RejectionKind::NameTaken(identity) => TrustRejection::NameTaken {
            identity: actor_from("name_taken", &identity)?,
        },
        RejectionKind::ReservedName(name) => TrustRejection::ReservedName {
            name: name_from("reserved_name", &name)?,
        },
        RejectionKind::Revoked(identity) => TrustRejection::Revoked {
            identity: actor_from("revoked", &identity)?,
        },
        RejectionKind::KeyReplaced(identity) => TrustRejection::KeyReplaced {
            identity: actor_from("key_replaced", &identity)?,
        },
        RejectionKind::TooManyPasses(Nothing {}) => TrustRejection::TooManyPasses,
        RejectionKind::NodeIdTaken(id) => TrustRejection::NodeIdTaken { id },
        RejectionKind::Moved(Nothing {}) => TrustRejection::Moved,
    })
}
