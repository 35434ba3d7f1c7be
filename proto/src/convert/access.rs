//! Accounts and tokens.

use std::time::Duration;

use hosts::limits::TOKEN_TIME_MAX;
use hosts::trust::{
    InvalidLoginName, Login, LoginAction, LoginCommand, LoginKind, NewToken, PasswordHash, Proof,
};
use hosts::{Hostname, InvalidHostname, Role, Sha256, Timestamp};
use thiserror::Error;

use super::timestamp_to_wire;
use crate::access::change_login_request::Action;
use crate::access::{self as pb, ChangeLoginRequest, Empty};

/// Why a change of a login is invalid. The message begins with the field.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidLogin {
    /// `name` is not the name of a login.
    #[error("name is not valid")]
    Name(#[source] InvalidLoginName),
    /// The role is not one of a client.
    #[error("role is not valid: {ROLE_RULE}")]
    Role,
    /// `domain` is not a name.
    #[error("domain is not valid")]
    Domain(#[source] InvalidHostname),
    /// The time is out of range.
    #[error("expires is not valid: {EXPIRES_RULE}")]
    Expires,
    /// A hash has the wrong length, or the action is missing.
    #[error("{0} is not valid")]
    Field(&'static str),
}

pub(super) const ROLE_RULE: &str = "use viewer, editor or admin";
pub(super) const EXPIRES_RULE: &str = "use a time from 1 s to 10 years, such as 90d";

/// The command that `request` asks for. `now` is the time that tokens are checked against.
///
/// # Errors
/// A field is invalid.
pub fn login_command(
    ChangeLoginRequest { name, action }: &ChangeLoginRequest,
    now: Timestamp,
) -> Result<LoginCommand, InvalidLogin> {
    let name = name.parse().map_err(InvalidLogin::Name)?;
    let action = match action.as_ref().ok_or(InvalidLogin::Field("action"))? {
        Action::AddAccount(text) => LoginAction::AddAccount(role(text)?),
        Action::CreateToken(new) => LoginAction::AddToken(new_token(new, now)?),
        Action::SetAccountRole(text) => LoginAction::SetRole(LoginKind::Account, role(text)?),
        Action::SetTokenRole(text) => LoginAction::SetRole(LoginKind::Token, role(text)?),
        Action::ReplaceRole(pb::RoleReplacement { is_token, old, new }) => {
            LoginAction::ReplaceRole {
                kind: if *is_token {
                    LoginKind::Token
                } else {
                    LoginKind::Account
                },
                old: role(old)?,
                new: role(new)?,
            }
        }
        Action::RemoveAccount(Empty {}) => LoginAction::Remove(LoginKind::Account),
        Action::RevokeToken(Empty {}) => LoginAction::Remove(LoginKind::Token),
        Action::ResetPassword(Empty {}) => LoginAction::ResetPassword,
        Action::SetPassword(pb::NewPassword { hash, version }) => LoginAction::SetPassword {
            hash: PasswordHash(array("hash", hash)?),
            version: *version,
        },
        Action::SignOut(Empty {}) => LoginAction::SignOut,
    };
    Ok(LoginCommand { name, action })
}

/// A login without its secret, at the time `now`.
pub fn login_to_wire(login: &Login, now: Timestamp) -> pb::Login {
    let Login {
        identity,
        created,
        by,
        proof,
    } = login;
    let (ends, domain) = match proof {
        Proof::Account { .. } => (None, None),
        Proof::Token { ends, domain, .. } => (*ends, domain.as_ref()),
    };
    pb::Login {
        name: identity.name.to_string(),
        role: identity.role.to_string(),
        created_at: Some(timestamp_to_wire(*created)),
        created_by: by.to_string(),
        has_password: login.password().is_some(),
        expires_at: ends.map(timestamp_to_wire),
        expired: login.has_ended(now),
        domain: domain.map(ToString::to_string),
    }
}

fn new_token(
    pb::NewToken {
        role: text,
        secret_sha256,
        expires_in_seconds,
        domain,
    }: &pb::NewToken,
    now: Timestamp,
) -> Result<NewToken, InvalidLogin> {
    let valid_for = expires_in_seconds.map(Duration::from_secs);
    if valid_for.is_some_and(|time| time.is_zero() || time > TOKEN_TIME_MAX) {
        return Err(InvalidLogin::Expires);
    }
    let domain = domain.as_deref().map(Hostname::parse_domain).transpose();
    Ok(NewToken {
        role: role(text)?,
        secret: Sha256::from_bytes(array("secret_sha256", secret_sha256)?),
        valid_for,
        now,
        domain: domain.map_err(InvalidLogin::Domain)?,
    })
}

fn role(text: &str) -> Result<Role, InvalidLogin> {
    let role = text.parse().ok().filter(|role| *role != Role::Node);
    role.ok_or(InvalidLogin::Role)
}

fn array<const N: usize>(field: &'static str, bytes: &[u8]) -> Result<[u8; N], InvalidLogin> {
    bytes.try_into().map_err(|_| InvalidLogin::Field(field))
}
