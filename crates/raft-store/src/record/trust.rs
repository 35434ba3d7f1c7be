//! The trust table: its rows, and the shapes that its commands, events and answers share.

mod answer;
mod change;
mod command;
mod login;

use std::sync::Arc;

use bytes::Bytes;
use hosts::trust::{
    Accepts, Admission, Authority, AuthorityCertificate, Invitation, InvitationId, Pass, Purpose,
    TrustRow,
};
use hosts::{ActorName, Revision, Sha256, Timestamp};

pub(crate) use self::answer::{
    TrustOutcomeShape, TrustRejectionShape, trust_outcome_from, trust_outcome_shape,
    trust_rejection_from, trust_rejection_shape,
};
pub(crate) use self::change::{
    TrustEventShape, TrustReplyShape, trust_event_from, trust_event_shape, trust_reply_from,
    trust_reply_shape,
};
pub(crate) use self::command::{TrustCommandShape, trust_command_from, trust_command_shape};
use self::login::{
    LoginShape, WebRootShape, login_from, login_shape, web_root_from, web_root_shape,
};
use super::change::{actor_from, ip_bytes, ip_from};
use super::wire::{DecodeError, FieldError, array, encoded, id, id_bytes, message, required};
use super::{PASS_ENDS, TRUST};
use crate::limits::ROW_BYTES_MAX;

/// Encodes a row of the trust table.
pub fn encode_trust_row(row: &TrustRow) -> Bytes {
    encoded(&RowShape {
        row: Some(match row {
            TrustRow::Authority(authority) => RowKind::Authority(authority_shape(authority)),
            TrustRow::Login(login) => RowKind::Login(login_shape(login)),
            TrustRow::WebRoot(root) => RowKind::WebRoot(web_root_shape(root)),
            TrustRow::Invitation(invitation) => RowKind::Invitation(invitation_shape(invitation)),
            TrustRow::Pass(pass) => RowKind::Pass(pass_shape(pass)),
        }),
    })
}

/// Decodes a row of the trust table.
pub fn decode_trust_row(bytes: &Bytes) -> Result<TrustRow, DecodeError> {
    const WHAT: &str = "a row of the trust table";
    let RowShape { row } = message(WHAT, bytes, ROW_BYTES_MAX)?;
    let read = || {
        Ok(match required("row", row)? {
            RowKind::Authority(shape) => {
                let authority = authority_from(&shape).map_err(|error| error.within("authority"));
                TrustRow::Authority(Arc::new(authority?))
            }
            RowKind::Login(shape) => {
                let login = login_from(shape).map_err(|error| error.within("login"));
                TrustRow::Login(Arc::new(login?))
            }
            RowKind::WebRoot(shape) => TrustRow::WebRoot(web_root_from(&shape)?),
            RowKind::Invitation(shape) => {
                let invitation =
                    invitation_from(&shape).map_err(|error| error.within("invitation"));
                TrustRow::Invitation(Arc::new(invitation?))
            }
            RowKind::Pass(shape) => {
                let pass = pass_from(&shape).map_err(|error| error.within("pass"));
                TrustRow::Pass(Arc::new(pass?))
            }
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

#[derive(Clone, PartialEq, prost::Message)]
struct RowShape {
    #[prost(oneof = "RowKind", tags = "1, 2, 3, 85, 86")]
    row: Option<RowKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum RowKind {
    #[prost(message, tag = "1")]
    Authority(AuthorityShape),
    #[prost(message, tag = "2")]
    Invitation(InvitationShape),
    #[prost(message, tag = "3")]
    Pass(PassShape),
    #[prost(message, tag = "85")]
    Login(LoginShape),
    #[prost(message, tag = "86")]
    WebRoot(WebRootShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct AuthorityShape {
    #[prost(uint32, tag = "1")]
    generation: u32,
    /// DER.
    #[prost(bytes = "bytes", tag = "2")]
    certificate: Bytes,
    #[prost(uint32, tag = "3")]
    accepts: u32,
    /// DER. Absent unless it has replaced another one, and in versions before format 12.
    #[prost(bytes = "bytes", optional, tag = "140")]
    link: Option<Bytes>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct InvitationShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(uint32, tag = "2")]
    purpose: u32,
    #[prost(string, optional, tag = "3")]
    name: Option<String>,
    #[prost(bytes = "bytes", tag = "4")]
    secret: Bytes,
    #[prost(uint64, tag = "5")]
    end: u64,
    #[prost(uint64, optional, tag = "6")]
    replaces: Option<u64>,
    #[prost(string, tag = "7")]
    by: String,
    /// Absent before its use.
    #[prost(message, optional, tag = "8")]
    used: Option<AdmissionShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AdmissionShape {
    #[prost(uint64, tag = "1")]
    revision: u64,
    #[prost(bytes = "bytes", tag = "2")]
    key: Bytes,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(uint64, tag = "4")]
    at: u64,
    /// 4 or 16 bytes; empty if unknown.
    #[prost(bytes = "bytes", tag = "5")]
    from: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PassShape {
    #[prost(string, tag = "1")]
    identity: String,
    /// Absent if the identity is revoked.
    #[prost(bytes = "bytes", optional, tag = "2")]
    key: Option<Bytes>,
    /// Absent if it is unknown, and in versions before format 9.
    #[prost(uint64, optional, tag = "3")]
    ends: Option<u64>,
}

/// The encoded values of [`Accepts`].
const ANYONE: u32 = 1;
const LISTED: u32 = 2;
const NOBODY: u32 = 3;

fn authority_shape(
    Authority {
        generation,
        certificate,
        accepts,
        link,
    }: &Authority,
) -> AuthorityShape {
    AuthorityShape {
        generation: *generation,
        certificate: Bytes::copy_from_slice(certificate.as_der()),
        accepts: match accepts {
            Accepts::Anyone => ANYONE,
            Accepts::Listed => LISTED,
            Accepts::Nobody => NOBODY,
        },
        link: link
            .as_ref()
            .map(|link| Bytes::copy_from_slice(link.as_der())),
    }
}

fn authority_from(
    AuthorityShape {
        generation,
        certificate,
        accepts,
        link,
    }: &AuthorityShape,
) -> Result<Authority, FieldError> {
    let link = link.as_ref().map(|link| certificate_from("link", link));
    Ok(Authority {
        generation: *generation,
        certificate: certificate_from("certificate", certificate)?,
        accepts: match *accepts {
            ANYONE => Accepts::Anyone,
            LISTED => Accepts::Listed,
            NOBODY => Accepts::Nobody,
            other => return Err(unknown("accepts", other)),
        },
        link: link.transpose()?,
    })
}

fn certificate_from(field: &str, der: &Bytes) -> Result<AuthorityCertificate, FieldError> {
    AuthorityCertificate::from_der(der).map_err(|cause| FieldError::new(field, cause))
}

fn invitation_shape(
    Invitation {
        id,
        purpose,
        name,
        secret,
        end,
        replaces,
        by,
        used,
    }: &Invitation,
) -> InvitationShape {
    InvitationShape {
        id: invitation_id_bytes(*id),
        purpose: purpose_number(*purpose),
        name: name.as_ref().map(name_text),
        secret: hash_bytes(secret),
        end: end.as_millis(),
        replaces: *replaces,
        by: by.to_string(),
        used: used.as_ref().map(admission_shape),
    }
}

fn invitation_from(
    InvitationShape {
        id,
        purpose,
        name,
        secret,
        end,
        replaces,
        by,
        used,
    }: &InvitationShape,
) -> Result<Invitation, FieldError> {
    let name = name.as_deref().map(|name| name_from("name", name));
    let used = used.as_ref().map(admission_from).transpose();
    Ok(Invitation {
        id: invitation_id_from("id", id)?,
        purpose: purpose_from("purpose", *purpose)?,
        name: name.transpose()?,
        secret: hash_from("secret", secret)?,
        end: Timestamp::from_millis(*end),
        replaces: *replaces,
        by: actor_from("by", by)?,
        used: used.map_err(|error| error.within("used"))?,
    })
}

fn admission_shape(
    Admission {
        revision,
        key,
        name,
        at,
        from,
    }: &Admission,
) -> AdmissionShape {
    AdmissionShape {
        revision: revision.get(),
        key: hash_bytes(key),
        name: name_text(name),
        at: at.as_millis(),
        from: ip_bytes(*from),
    }
}

fn admission_from(
    AdmissionShape {
        revision,
        key,
        name,
        at,
        from,
    }: &AdmissionShape,
) -> Result<Admission, FieldError> {
    Ok(Admission {
        revision: Revision::new(*revision),
        key: hash_from("key", key)?,
        name: name_from("name", name)?,
        at: Timestamp::from_millis(*at),
        from: ip_from("from", from)?,
    })
}

/// The oldest format that supports a pass.
pub(crate) const fn pass_format(pass: &Pass) -> u32 {
    match pass.ends {
        Some(_) => PASS_ENDS,
        None => TRUST,
    }
}

fn pass_shape(
    Pass {
        identity,
        key,
        ends,
    }: &Pass,
) -> PassShape {
    PassShape {
        identity: identity.to_string(),
        key: key.as_ref().map(hash_bytes),
        ends: ends.map(Timestamp::as_millis),
    }
}

fn pass_from(
    PassShape {
        identity,
        key,
        ends,
    }: &PassShape,
) -> Result<Pass, FieldError> {
    let key = key.as_ref().map(|key| hash_from("key", key));
    Ok(Pass {
        identity: actor_from("identity", identity)?,
        key: key.transpose()?,
        ends: ends.map(Timestamp::from_millis),
    })
}

const fn purpose_number(purpose: Purpose) -> u32 {
    match purpose {
        Purpose::Voter => 1,
        Purpose::Witness => 2,
        Purpose::Learner => 3,
        Purpose::Admin => 4,
        Purpose::Editor => 5,
        Purpose::Viewer => 6,
    }
}

fn purpose_from(field: &str, number: u32) -> Result<Purpose, FieldError> {
    Ok(match number {
        1 => Purpose::Voter,
        2 => Purpose::Witness,
        3 => Purpose::Learner,
        4 => Purpose::Admin,
        5 => Purpose::Editor,
        6 => Purpose::Viewer,
        other => return Err(unknown(field, other)),
    })
}

fn unknown(field: &str, number: u32) -> FieldError {
    FieldError::new(field, format!("{number} is not a known value"))
}

fn invitation_id_bytes(id: InvitationId) -> Bytes {
    id_bytes(id.as_u128())
}

fn invitation_id_from(field: &str, bytes: &[u8]) -> Result<InvitationId, FieldError> {
    id(field, bytes).map(InvitationId::from_u128)
}

fn hash_bytes(hash: &Sha256) -> Bytes {
    Bytes::copy_from_slice(hash.as_bytes())
}

fn hash_from(field: &str, bytes: &[u8]) -> Result<Sha256, FieldError> {
    array(field, bytes).map(Sha256::from_bytes)
}

fn name_text(name: &ActorName) -> String {
    name.as_str().to_owned()
}

fn name_from(field: &str, text: &str) -> Result<ActorName, FieldError> {
    ActorName::parse(text).map_err(|cause| FieldError::new(field, cause))
}
