//! Why a change of a login, or one by a token with a domain, is rejected.

use thiserror::Error;

use super::LoginName;
use crate::limits::{ACCOUNTS_MAX, TOKENS_MAX};
use crate::value::{Actor, Hostname};

/// Why a change of a login, or one by a token with a domain, is rejected.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LoginRejection {
    /// An account or token has this name.
    #[error("an account or token has the name `{0}`: choose another name")]
    Taken(LoginName),
    /// The identity is revoked.
    #[error("{0} is revoked, and gets no account or token: choose another name")]
    Revoked(Actor),
    /// There is no such account.
    #[error("there is no account `{0}`")]
    NoAccount(LoginName),
    /// There is no such token.
    #[error("there is no token `{0}`")]
    NoToken(LoginName),
    /// There would be too many accounts.
    #[error("there would be more than {ACCOUNTS_MAX} accounts")]
    TooManyAccounts,
    /// There would be too many tokens.
    #[error("there would be more than {TOKENS_MAX} tokens")]
    TooManyTokens,
    /// The role is not one of a client.
    #[error("the role of an account or token is viewer, editor or admin")]
    NodeRole,
    /// A token with a domain would not be an editor.
    #[error("a token with a domain has the editor role: choose that role, or no domain")]
    DomainNeedsEditor,
    /// The account has another version than the one whose link or password was checked.
    #[error("the account `{0}` has changed meanwhile: sign in again, or ask for a new link")]
    AccountChanged(LoginName),
    /// The login has another role than the caller has read.
    #[error("the role of `{0}` has changed since it was read")]
    RoleChanged(LoginName),
    /// A token with a domain changes another name.
    #[error("the token changes only names in {domain}, and this would change {name}")]
    OutsideDomain { domain: Hostname, name: Hostname },
    /// A token with this domain changes something other than names.
    #[error("the token changes only names in {0}, and this would change snapshots")]
    OnlyNames(Hostname),
}

impl LoginRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Taken(_) | Self::Revoked(_) => "NAME_TAKEN",
            Self::NoAccount(_) => "ACCOUNT_NOT_FOUND",
            Self::NoToken(_) => "TOKEN_NOT_FOUND",
            Self::TooManyAccounts => "TOO_MANY_ACCOUNTS",
            Self::TooManyTokens => "TOO_MANY_TOKENS",
            Self::NodeRole | Self::DomainNeedsEditor => "INVALID_ROLE",
            Self::RoleChanged(_) => "VERSION_MISMATCH",
            Self::AccountChanged(_) => "ACCOUNT_CHANGED",
            Self::OutsideDomain { .. } | Self::OnlyNames(_) => "OUTSIDE_DOMAIN",
        }
    }
}
