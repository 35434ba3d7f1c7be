//! Logins and the root for browsers: their rows, commands and answers.

use hosts::trust::{
    Login, LoginAction, LoginChanged, LoginCommand, LoginKind, LoginRejection, LoginVerb, NewToken,
    Proof, WebRoot,
};

use crate::record::stored::{Stored, load, load_required, within};
use crate::record::wire::{FieldError, Nothing, required};

message! {
    LoginShape {
        1 identity: string,
        2 created: uint64,
        3 by: string,
        // The hash of the password or token; absent without a password, and after a revocation.
        4 hash: optional bytes,
        // Only an account has it.
        5 version: optional uint64,
        6 ends: optional uint64,
        7 domain: optional string,
    }
}

impl Stored<LoginShape> for Login {
    fn store(&self) -> LoginShape {
        let Self {
            identity,
            created,
            by,
            proof,
        } = self;
        let common = LoginShape {
            identity: identity.store(),
            created: created.store(),
            by: by.store(),
            ..LoginShape::default()
        };
        match proof {
            Proof::Account { password, version } => LoginShape {
                hash: password.store(),
                version: Some(*version),
                ..common
            },
            Proof::Token {
                secret,
                ends,
                domain,
            } => LoginShape {
                hash: secret.store(),
                ends: ends.store(),
                domain: domain.store(),
                ..common
            },
        }
    }

    fn load(field: &'static str, wire: LoginShape) -> Result<Self, FieldError> {
        let LoginShape {
            identity,
            created,
            by,
            hash,
            version,
            ends,
            domain,
        } = wire;
        within(field, || {
            Ok(Self {
                proof: match version {
                    Some(version) => Proof::Account {
                        password: load("hash", hash)?,
                        version,
                    },
                    None => Proof::Token {
                        secret: load("hash", hash)?,
                        ends: load("ends", ends)?,
                        domain: load("domain", domain)?,
                    },
                },
                identity: load("identity", identity)?,
                created: load("created", created)?,
                by: load("by", by)?,
            })
        })
    }
}

message! {
    LoginChangedShape {
        1 verb: uint32,
        2 login: message(LoginShape),
    }
}

impl Stored<Box<LoginChangedShape>> for LoginChanged {
    fn store(&self) -> Box<LoginChangedShape> {
        let Self { verb, login } = self;
        Box::new(LoginChangedShape {
            verb: verb.store(),
            login: Some(login.store()),
        })
    }

    fn load(field: &'static str, wire: Box<LoginChangedShape>) -> Result<Self, FieldError> {
        let LoginChangedShape { verb, login } = *wire;
        within(field, || {
            Ok(Self {
                verb: load("login.verb", verb)?,
                login: load("login", required("login", login)?)?,
            })
        })
    }
}

numbers! {
    LoginVerb as "value" {
        1 Added,
        2 Updated,
        3 Removed,
        4 PasswordReset,
        5 PasswordSet,
        6 SignedOut,
    }
}

oneof! {
    /// The strings of actions are roles.
    LoginCommandShape { 1 name: string, action: Action } for LoginAction {
        2 AddAccount(_) as "role": string,
        3 AddToken(_) as "": message(NewTokenShape),
        8 ResetPassword,
        9 SetPassword as "": PasswordShape {
            1 hash: bytes,
            2 version: uint64,
        },
        10 SignOut,
    }
    by hand {
        4 SetAccountRole: string,
        5 SetTokenRole: string,
        6 RemoveAccount: message(Nothing),
        7 RemoveToken: message(Nothing),
        11 ReplaceRole: message(ReplaceRoleShape),
    }
    store {
        Self::SetRole(LoginKind::Account, role) => Action::SetAccountRole(role.store()),
        Self::SetRole(LoginKind::Token, role) => Action::SetTokenRole(role.store()),
        Self::ReplaceRole { kind, old, new } => Action::ReplaceRole(ReplaceRoleShape {
            is_token: *kind == LoginKind::Token,
            old: old.store(),
            new: new.store(),
        }),
        Self::Remove(LoginKind::Account) => Action::RemoveAccount(Nothing {}),
        Self::Remove(LoginKind::Token) => Action::RemoveToken(Nothing {}),
    }
    load {
        Action::SetAccountRole(role) => Self::SetRole(LoginKind::Account, load("role", role)?),
        Action::SetTokenRole(role) => Self::SetRole(LoginKind::Token, load("role", role)?),
        Action::ReplaceRole(ReplaceRoleShape { is_token, old, new }) => Self::ReplaceRole {
            kind: if is_token { LoginKind::Token } else { LoginKind::Account },
            old: load("old", old)?,
            new: load("new", new)?,
        },
        Action::RemoveAccount(Nothing {}) => Self::Remove(LoginKind::Account),
        Action::RemoveToken(Nothing {}) => Self::Remove(LoginKind::Token),
    }
}

message! {
    /// A leader of version 0.10.0 cannot read it, and so rejects it.
    ReplaceRoleShape {
        1 is_token: bool,
        2 old: string,
        3 new: string,
    }
}

impl Stored<LoginCommandShape> for LoginCommand {
    fn store(&self) -> LoginCommandShape {
        let Self { name, action } = self;
        LoginCommandShape {
            name: name.store(),
            action: Some(action.store()),
        }
    }

    fn load(field: &'static str, wire: LoginCommandShape) -> Result<Self, FieldError> {
        let LoginCommandShape { name, action } = wire;
        within(field, || {
            Ok(Self {
                action: load_required("", "action", action)?,
                name: load("name", name)?,
            })
        })
    }
}

message! {
    NewTokenShape for NewToken {
        1 role: string,
        2 secret: bytes,
        // Milliseconds.
        3 valid_for: optional uint64,
        4 now: uint64,
        5 domain: optional string,
    }
}

message! {
    LoginRejectionShape {
        1 kind: uint32,
        // The name, identity or domain, if the kind has one.
        2 subject: string,
        // The name outside of the domain.
        3 outside: string,
    }
}

impl Stored<LoginRejectionShape> for LoginRejection {
    fn store(&self) -> LoginRejectionShape {
        let mut outside = String::new();
        let (kind, subject) = match self {
            Self::Taken(name) => (1, name.store()),
            Self::Revoked(identity) => (2, identity.store()),
            Self::NoAccount(name) => (3, name.store()),
            Self::NoToken(name) => (4, name.store()),
            Self::TooManyAccounts => (5, String::new()),
            Self::TooManyTokens => (6, String::new()),
            Self::NodeRole => (7, String::new()),
            Self::DomainNeedsEditor => (8, String::new()),
            Self::AccountChanged(name) => (9, name.store()),
            Self::OutsideDomain { domain, name } => {
                outside = name.store();
                (10, domain.store())
            }
            Self::OnlyNames(domain) => (11, domain.store()),
            Self::RoleChanged(name) => (12, name.store()),
        };
        LoginRejectionShape {
            kind,
            subject,
            outside,
        }
    }

    fn load(field: &'static str, wire: LoginRejectionShape) -> Result<Self, FieldError> {
        let LoginRejectionShape {
            kind,
            subject,
            outside,
        } = wire;
        within(field, || {
            Ok(match kind {
                1 => Self::Taken(load("name", subject)?),
                2 => Self::Revoked(load("subject", subject)?),
                3 => Self::NoAccount(load("name", subject)?),
                4 => Self::NoToken(load("name", subject)?),
                5 => Self::TooManyAccounts,
                6 => Self::TooManyTokens,
                7 => Self::NodeRole,
                8 => Self::DomainNeedsEditor,
                9 => Self::AccountChanged(load("name", subject)?),
                10 => Self::OutsideDomain {
                    domain: load("domain", subject)?,
                    name: load("domain", outside)?,
                },
                11 => Self::OnlyNames(load("domain", subject)?),
                12 => Self::RoleChanged(load("name", subject)?),
                other => return Err(FieldError::unknown("login.kind", other, "value")),
            })
        })
    }
}

message! {
    /// Certificates are DER.
    WebRootShape for WebRoot {
        1 root: bytes,
        2 cross: repeated bytes,
    }
}
