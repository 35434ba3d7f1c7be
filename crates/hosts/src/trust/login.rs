//! Logins: the accounts and tokens of the page and the JSON API (ADR 39).
//!
//! A login gives its holder an identity, as a certificate does. The table has only hashes of passwords and tokens.

mod canonical;
mod decide;
mod domain;
mod rejection;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use thiserror::Error;

pub(super) use decide::{draft, end};
pub(crate) use domain::check_domain;
pub use rejection::LoginRejection;

use crate::digest::{Sha256, hex};
use crate::limits::LOGIN_NAME_CHARS_MAX;
use crate::value::{Actor, ActorName, Hostname, Role, Timestamp, shorten};

/// An account or a token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Login {
    /// Its role and name.
    pub identity: Actor,
    /// When it was created.
    pub created: Timestamp,
    /// Who has created it.
    pub by: Actor,
    /// How its holder proves the identity.
    pub proof: Proof,
}

/// How the holder of a login proves its identity.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Proof {
    /// A person signs in with a password.
    Account {
        /// `None` until a link has set it.
        password: Option<PasswordHash>,
        /// Sessions and links count only for the version that they were made for. It is a revision, so an account that
        /// is added again has a higher one.
        version: u64,
    },
    /// A program sends a token.
    Token {
        /// The SHA-256 of its text; `None`: it is revoked, and only keeps its domain for calls that are under way.
        secret: Option<Sha256>,
        /// From when on it is refused.
        ends: Option<Timestamp>,
        /// It changes only this name and those below it.
        domain: Option<Hostname>,
    },
}

/// The two kinds of logins.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LoginKind {
    /// See [`Proof::Account`].
    Account,
    /// See [`Proof::Token`].
    Token,
}

/// A salt of 16 bytes, then the 32 bytes of Argon2id with 7 MiB, 5 passes and one lane.
#[derive(Copy, Clone, PartialEq, Eq)]
pub struct PasswordHash(pub [u8; 48]);

/// A change of the login with this name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoginCommand {
    /// The account or token.
    pub name: LoginName,
    /// The change.
    pub action: LoginAction,
}

/// What a [`LoginCommand`] does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LoginAction {
    /// Adds an account without a password.
    AddAccount(Role),
    /// Adds a token.
    AddToken(NewToken),
    /// Changes the role.
    SetRole(LoginKind, Role),
    /// Changes the role, unless it has changed since the caller read it.
    ReplaceRole {
        kind: LoginKind,
        /// The role that the caller has read.
        old: Role,
        new: Role,
    },
    /// Removes an account, or revokes a token.
    Remove(LoginKind),
    /// Removes the password of an account, and ends its sessions.
    ResetPassword,
    /// Sets the password of the caller's own account, and ends its sessions.
    SetPassword {
        /// The new password.
        hash: PasswordHash,
        /// The version for which the link or the old password was checked.
        version: u64,
    },
    /// Ends the sessions of the caller's own account.
    SignOut,
}

/// A token to be created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewToken {
    pub role: Role,
    /// The SHA-256 of its text. A retry needs the same one.
    pub secret: Sha256,
    /// How long it is accepted; `None`: until it is revoked.
    pub valid_for: Option<Duration>,
    /// The time that a node without a set clock checks tokens against (ADR 28); 0 from other nodes. `valid_for` counts
    /// from it if the time of the change is earlier. It is not a part of the fingerprint: a retry has another one.
    pub now: Timestamp,
    /// It changes only this name and those below it.
    pub domain: Option<Hostname>,
}

/// The answer to a [`LoginCommand`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoginChanged {
    /// What has happened.
    pub verb: LoginVerb,
    /// The login after the change, or before its removal. Its hashes are zeros: answers outlast passwords.
    pub login: Login,
}

/// What has happened to a login. The numbers are stored.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LoginVerb {
    /// It is new.
    Added = 1,
    /// It has another role.
    Updated = 2,
    /// It is removed or revoked.
    Removed = 3,
    /// The account has no password any more.
    PasswordReset = 4,
    /// The account has a new password.
    PasswordSet = 5,
    /// The sessions of the account have ended.
    SignedOut = 6,
}

/// The name of a login: 1–64 letters, digits and `-._@`, the first a letter or digit. Names that differ only in case
/// are one name.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{}", self.as_str())]
pub struct LoginName(ActorName);

/// A text that is not a [`LoginName`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidLoginName {
    /// It is empty, too long or has other characters.
    #[error(
        "`{0}` is not the name of an account or token: use 1–{LOGIN_NAME_CHARS_MAX} letters, digits and `-._@`, and \
         begin with a letter or digit"
    )]
    Form(String),
    /// It would have the identity of a DNS key.
    #[error("names that begin with `tsig.` belong to DNS keys: choose another name than `{0}`")]
    Reserved(String),
}

/// The text of the token with these random bytes.
pub fn token_text(random: &[u8; 32]) -> String {
    format!("rht_{}", hex(random))
}

impl Login {
    /// Whether it is an account or a token.
    pub const fn kind(&self) -> LoginKind {
        match self.proof {
            Proof::Account { .. } => LoginKind::Account,
            Proof::Token { .. } => LoginKind::Token,
        }
    }

    /// The version of an account.
    pub const fn version(&self) -> Option<u64> {
        match self.proof {
            Proof::Account { version, .. } => Some(version),
            Proof::Token { .. } => None,
        }
    }

    /// The password of an account that has one.
    pub const fn password(&self) -> Option<PasswordHash> {
        match self.proof {
            Proof::Account { password, .. } => password,
            Proof::Token { .. } => None,
        }
    }

    /// Whether it is a token that has ended at `now`.
    pub fn has_ended(&self, now: Timestamp) -> bool {
        matches!(self.proof, Proof::Token { ends: Some(end), .. } if end <= now)
    }

    /// A copy with zeros in place of its hash.
    pub(super) fn without_hashes(&self) -> Self {
        let mut login = self.clone();
        match &mut login.proof {
            Proof::Account { password, .. } => *password = password.map(|_| PasswordHash([0; 48])),
            Proof::Token { secret, .. } => *secret = secret.map(|_| Sha256::from_bytes([0; 32])),
        }
        login
    }

    pub(super) const fn is_revoked(&self) -> bool {
        matches!(self.proof, Proof::Token { secret: None, .. })
    }

    pub(super) const fn domain(&self) -> Option<&Hostname> {
        match &self.proof {
            Proof::Account { .. } => None,
            Proof::Token { domain, .. } => domain.as_ref(),
        }
    }

    pub(super) fn key(&self) -> Sha256 {
        key_of(self.identity.name.as_str())
    }
}

/// The key in the table of the login with this name.
pub(super) fn key_of(name: &str) -> Sha256 {
    Sha256::of(name.to_ascii_lowercase())
}

impl LoginCommand {
    /// Whether it is about the caller's own account, and so needs no role.
    pub const fn is_own(&self) -> bool {
        matches!(
            self.action,
            LoginAction::SetPassword { .. } | LoginAction::SignOut
        )
    }
}

impl LoginChanged {
    pub(super) const fn action(&self) -> &'static str {
        match (self.verb, self.login.kind()) {
            (LoginVerb::Added, LoginKind::Account) => "add user",
            (LoginVerb::Added, LoginKind::Token) => "create token",
            (LoginVerb::Updated, LoginKind::Account) => "update user",
            (LoginVerb::Updated, LoginKind::Token) => "update token",
            (LoginVerb::Removed, LoginKind::Account) => "remove user",
            (LoginVerb::Removed, LoginKind::Token) => "revoke token",
            (LoginVerb::PasswordReset, _) => "reset password",
            (LoginVerb::PasswordSet, _) => "set password",
            (LoginVerb::SignedOut, _) => "sign out",
        }
    }
}

impl LoginName {
    /// The name.
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }
}

impl FromStr for LoginName {
    type Err = InvalidLoginName;

    fn from_str(text: &str) -> Result<Self, InvalidLoginName> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._@".contains(c);
        let fits = text.len() <= LOGIN_NAME_CHARS_MAX
            && text.starts_with(|c: char| c.is_ascii_alphanumeric())
            && text.chars().all(is_allowed);
        match ActorName::parse(text) {
            Ok(_) if fits && text.to_ascii_lowercase().starts_with("tsig.") => {
                Err(InvalidLoginName::Reserved(text.to_owned()))
            }
            Ok(name) if fits => Ok(Self(name)),
            _ => Err(InvalidLoginName::Form(shorten(text))),
        }
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("PasswordHash")
    }
}
