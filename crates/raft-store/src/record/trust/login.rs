//! Logins and the root for browsers: their rows, commands, events and answers.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hosts::trust::{
    Login, LoginAction, LoginChanged, LoginCommand, LoginKind, LoginName, LoginRejection,
    LoginVerb, NewToken, PasswordHash, Proof, WebRoot,
};
use hosts::{Hostname, Role, Timestamp};

use super::{actor_from, certificate_from, hash_bytes, hash_from, unknown};
use crate::record::wire::{FieldError, Nothing, array, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LoginShape {
    #[prost(string, tag = "1")]
    identity: String,
    #[prost(uint64, tag = "2")]
    created: u64,
    #[prost(string, tag = "3")]
    by: String,
    /// The hash of the password or token; absent without a password, and after a revocation.
    #[prost(bytes = "bytes", optional, tag = "4")]
    hash: Option<Bytes>,
    /// Only an account has it.
    #[prost(uint64, optional, tag = "5")]
    version: Option<u64>,
    #[prost(uint64, optional, tag = "6")]
    ends: Option<u64>,
    #[prost(string, optional, tag = "7")]
    domain: Option<String>,
}

pub(super) fn login_shape(
    Login {
        identity,
        created,
        by,
        proof,
    }: &Login,
) -> LoginShape {
    let common = LoginShape {
        identity: identity.to_string(),
        created: created.as_millis(),
        by: by.to_string(),
        ..LoginShape::default()
    };
    match proof {
        Proof::Account { password, version } => LoginShape {
            hash: password.map(|hash| Bytes::copy_from_slice(&hash.0)),
            version: Some(*version),
            ..common
        },
        Proof::Token {
            secret,
            ends,
            domain,
        } => LoginShape {
            hash: secret.as_ref().map(hash_bytes),
            ends: ends.map(Timestamp::as_millis),
            domain: domain.as_ref().map(ToString::to_string),
            ..common
        },
    }
}

pub(super) fn login_from(
    LoginShape {
        identity,
        created,
        by,
        hash,
        version,
        ends,
        domain,
    }: LoginShape,
) -> Result<Login, FieldError> {
    let proof = match version {
        Some(version) => Proof::Account {
            password: hash.as_deref().map(password_from).transpose()?,
            version,
        },
        None => Proof::Token {
            secret: hash.map(|hash| hash_from("hash", &hash)).transpose()?,
            ends: ends.map(Timestamp::from_millis),
            domain: domain.as_deref().map(hostname_from).transpose()?,
        },
    };
    Ok(Login {
        identity: actor_from("identity", &identity)?,
        created: Timestamp::from_millis(created),
        by: actor_from("by", &by)?,
        proof,
    })
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LoginMove {
    #[prost(message, optional, tag = "1")]
    pub(super) old: Option<LoginShape>,
    #[prost(message, optional, tag = "2")]
    pub(super) new: Option<LoginShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LoginChangedShape {
    #[prost(uint32, tag = "1")]
    verb: u32,
    #[prost(message, optional, tag = "2")]
    login: Option<LoginShape>,
}

pub(super) fn changed_shape(LoginChanged { verb, login }: &LoginChanged) -> Box<LoginChangedShape> {
    Box::new(LoginChangedShape {
        verb: *verb as u32,
        login: Some(login_shape(login)),
    })
}

pub(super) fn changed_from(
    LoginChangedShape { verb, login }: LoginChangedShape,
) -> Result<Arc<LoginChanged>, FieldError> {
    let verb = match verb {
        1 => LoginVerb::Added,
        2 => LoginVerb::Updated,
        3 => LoginVerb::Removed,
        4 => LoginVerb::PasswordReset,
        5 => LoginVerb::PasswordSet,
        6 => LoginVerb::SignedOut,
        other => return Err(unknown("login.verb", other)),
    };
    let login = login_from(required("login", login)?).map_err(|error| error.within("login"))?;
    Ok(Arc::new(LoginChanged { verb, login }))
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LoginCommandShape {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(oneof = "Action", tags = "2, 3, 4, 5, 6, 7, 8, 9, 10")]
    action: Option<Action>,
}

/// Strings are roles.
#[derive(Clone, PartialEq, prost::Oneof)]
enum Action {
    #[prost(string, tag = "2")]
    AddAccount(String),
    #[prost(message, tag = "3")]
    AddToken(NewTokenShape),
    #[prost(string, tag = "4")]
    SetAccountRole(String),
    #[prost(string, tag = "5")]
    SetTokenRole(String),
    #[prost(message, tag = "6")]
    RemoveAccount(Nothing),
    #[prost(message, tag = "7")]
    RemoveToken(Nothing),
    #[prost(message, tag = "8")]
    ResetPassword(Nothing),
    #[prost(message, tag = "9")]
    SetPassword(PasswordShape),
    #[prost(message, tag = "10")]
    SignOut(Nothing),
}

#[derive(Clone, PartialEq, prost::Message)]
struct NewTokenShape {
    #[prost(string, tag = "1")]
    role: String,
    #[prost(bytes = "bytes", tag = "2")]
    secret: Bytes,
    #[prost(uint64, optional, tag = "3")]
    valid_for_ms: Option<u64>,
    #[prost(uint64, tag = "4")]
    now: u64,
    #[prost(string, optional, tag = "5")]
    domain: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PasswordShape {
    #[prost(bytes = "bytes", tag = "1")]
    hash: Bytes,
    #[prost(uint64, tag = "2")]
    version: u64,
}

pub(super) fn command_shape(LoginCommand { name, action }: &LoginCommand) -> LoginCommandShape {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let action = match action {
        LoginAction::AddAccount(role) => Action::AddAccount(role.to_string()),
        LoginAction::AddToken(NewToken {
            role,
            secret,
            valid_for,
            now,
            domain,
        }) => Action::AddToken(NewTokenShape {
            role: role.to_string(),
            secret: hash_bytes(secret),
            valid_for_ms: valid_for.map(millis),
            now: now.as_millis(),
            domain: domain.as_ref().map(ToString::to_string),
        }),
        LoginAction::SetRole(LoginKind::Account, role) => Action::SetAccountRole(role.to_string()),
        LoginAction::SetRole(LoginKind::Token, role) => Action::SetTokenRole(role.to_string()),
        LoginAction::Remove(LoginKind::Account) => Action::RemoveAccount(Nothing {}),
        LoginAction::Remove(LoginKind::Token) => Action::RemoveToken(Nothing {}),
        LoginAction::ResetPassword => Action::ResetPassword(Nothing {}),
        LoginAction::SetPassword { hash, version } => Action::SetPassword(PasswordShape {
            hash: Bytes::copy_from_slice(&hash.0),
            version: *version,
        }),
        LoginAction::SignOut => Action::SignOut(Nothing {}),
    };
    LoginCommandShape {
        name: name.to_string(),
        action: Some(action),
    }
}

pub(super) fn command_from(
    LoginCommandShape { name, action }: LoginCommandShape,
) -> Result<LoginCommand, FieldError> {
    let action = match required("action", action)? {
        Action::AddAccount(role) => LoginAction::AddAccount(role_from(&role)?),
        Action::AddToken(NewTokenShape {
            role,
            secret,
            valid_for_ms,
            now,
            domain,
        }) => LoginAction::AddToken(NewToken {
            role: role_from(&role)?,
            secret: hash_from("secret", &secret)?,
            valid_for: valid_for_ms.map(Duration::from_millis),
            now: Timestamp::from_millis(now),
            domain: domain.as_deref().map(hostname_from).transpose()?,
        }),
        Action::SetAccountRole(role) => LoginAction::SetRole(LoginKind::Account, role_from(&role)?),
        Action::SetTokenRole(role) => LoginAction::SetRole(LoginKind::Token, role_from(&role)?),
        Action::RemoveAccount(Nothing {}) => LoginAction::Remove(LoginKind::Account),
        Action::RemoveToken(Nothing {}) => LoginAction::Remove(LoginKind::Token),
        Action::ResetPassword(Nothing {}) => LoginAction::ResetPassword,
        Action::SetPassword(PasswordShape { hash, version }) => LoginAction::SetPassword {
            hash: password_from(&hash)?,
            version,
        },
        Action::SignOut(Nothing {}) => LoginAction::SignOut,
    };
    let name = login_name_from(&name)?;
    Ok(LoginCommand { name, action })
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LoginRejectionShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    /// The name, identity or domain, if the kind has one.
    #[prost(string, tag = "2")]
    subject: String,
    /// The name outside of the domain.
    #[prost(string, tag = "3")]
    outside: String,
}

pub(super) fn rejection_shape(rejection: &LoginRejection) -> LoginRejectionShape {
    let mut outside = String::new();
    let (kind, subject) = match rejection {
        LoginRejection::Taken(name) => (1, name.to_string()),
        LoginRejection::Revoked(identity) => (2, identity.to_string()),
        LoginRejection::NoAccount(name) => (3, name.to_string()),
        LoginRejection::NoToken(name) => (4, name.to_string()),
        LoginRejection::TooManyAccounts => (5, String::new()),
        LoginRejection::TooManyTokens => (6, String::new()),
        LoginRejection::NodeRole => (7, String::new()),
        LoginRejection::DomainNeedsEditor => (8, String::new()),
        LoginRejection::AccountChanged(name) => (9, name.to_string()),
        LoginRejection::OutsideDomain { domain, name } => {
            outside = name.to_string();
            (10, domain.to_string())
        }
        LoginRejection::OnlyNames(domain) => (11, domain.to_string()),
    };
    LoginRejectionShape {
        kind,
        subject,
        outside,
    }
}

pub(super) fn rejection_from(
    LoginRejectionShape {
        kind,
        subject,
        outside,
    }: &LoginRejectionShape,
) -> Result<LoginRejection, FieldError> {
    Ok(match *kind {
        1 => LoginRejection::Taken(login_name_from(subject)?),
        2 => LoginRejection::Revoked(actor_from("subject", subject)?),
        3 => LoginRejection::NoAccount(login_name_from(subject)?),
        4 => LoginRejection::NoToken(login_name_from(subject)?),
        5 => LoginRejection::TooManyAccounts,
        6 => LoginRejection::TooManyTokens,
        7 => LoginRejection::NodeRole,
        8 => LoginRejection::DomainNeedsEditor,
        9 => LoginRejection::AccountChanged(login_name_from(subject)?),
        10 => LoginRejection::OutsideDomain {
            domain: hostname_from(subject)?,
            name: hostname_from(outside)?,
        },
        11 => LoginRejection::OnlyNames(hostname_from(subject)?),
        other => return Err(unknown("login.kind", other)),
    })
}

/// Certificates are DER.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct WebRootShape {
    #[prost(bytes = "bytes", tag = "1")]
    root: Bytes,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    cross: Vec<Bytes>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct WebRootMove {
    #[prost(message, optional, tag = "1")]
    pub(super) old: Option<WebRootShape>,
    #[prost(message, optional, tag = "2")]
    pub(super) new: Option<WebRootShape>,
}

pub(super) fn web_root_shape(WebRoot { root, cross }: &WebRoot) -> WebRootShape {
    let cross = cross.iter().map(|one| Bytes::copy_from_slice(one.as_der()));
    WebRootShape {
        root: Bytes::copy_from_slice(root.as_der()),
        cross: cross.collect(),
    }
}

pub(super) fn web_root_from(
    WebRootShape { root, cross }: &WebRootShape,
) -> Result<Arc<WebRoot>, FieldError> {
    let cross = cross
        .iter()
        .map(|der| certificate_from("web_root.cross", der));
    Ok(Arc::new(WebRoot {
        root: certificate_from("web_root.root", root)?,
        cross: cross.collect::<Result<_, _>>()?,
    }))
}

fn password_from(bytes: &[u8]) -> Result<PasswordHash, FieldError> {
    array("hash", bytes).map(PasswordHash)
}

fn hostname_from(text: &str) -> Result<Hostname, FieldError> {
    Hostname::stored(text).map_err(|cause| FieldError::new("domain", cause))
}

fn login_name_from(text: &str) -> Result<LoginName, FieldError> {
    text.parse().map_err(|cause| FieldError::new("name", cause))
}

fn role_from(text: &str) -> Result<Role, FieldError> {
    text.parse().map_err(|cause| FieldError::new("role", cause))
}
