//! Turns commands about logins into events.

use std::sync::Arc;

use super::{
    Login, LoginAction, LoginChanged, LoginCommand, LoginKind, LoginName, LoginRejection,
    LoginVerb, Proof, key_of,
};
use crate::limits::REVOKED_TOKEN_KEPT;
use crate::projection::Projection;
use crate::trust::decide::{TrustDraft, cancelled};
use crate::trust::{TrustEvent, TrustOutcome, TrustRejection, TrustReply};
use crate::value::{Actor, Role, Stamp, Timestamp};

pub(in crate::trust) fn draft(
    hosts: &Projection,
    command: &LoginCommand,
    stamp: &Stamp,
) -> Result<TrustDraft, TrustRejection> {
    let (verb, login) = changed(hosts, command, stamp)?;
    let answer = Arc::new(LoginChanged {
        verb,
        login: login.without_hashes(),
    });
    let old = hosts.trust().login_row(&login.key());
    let mut events = vec![match verb {
        LoginVerb::Removed => end(&Arc::new(login.clone()), stamp.time()),
        _ if old.is_some_and(|old| **old == login) => {
            return Ok(TrustDraft::Nothing(TrustOutcome::Login(answer)));
        }
        _ => TrustEvent::LoginChanged {
            old: old.cloned(),
            new: Some(Arc::new(login.clone())),
        },
    }];
    // An admin that loses its role must not come back with an invitation of its own.
    if let (LoginVerb::Removed | LoginVerb::Updated, Some(old)) = (verb, old) {
        let open = hosts.invitations().filter(|one| one.is_open(stamp.time()));
        events.extend(open.filter(|one| one.by == old.identity).map(cancelled));
    }
    let others = hosts.trust().login_rows().filter(|row| Some(*row) != old);
    let over = others.filter(|row| is_over(row, stamp));
    events.extend(over.map(|row| TrustEvent::LoginChanged {
        old: Some(Arc::clone(row)),
        new: None,
    }));
    Ok(TrustDraft::Change(events, TrustReply::Login(answer)))
}

/// The event that removes an account or revokes a token. A token with a domain keeps its row for an hour: a call that
/// was admitted before must not become one of an editor without limits.
pub(in crate::trust) fn end(old: &Arc<Login>, now: Timestamp) -> TrustEvent {
    let revoked = old.domain().map(|domain| Login {
        proof: Proof::Token {
            secret: None,
            ends: Some(now),
            domain: Some(domain.clone()),
        },
        ..Login::clone(old)
    });
    TrustEvent::LoginChanged {
        old: Some(Arc::clone(old)),
        new: revoked.map(Arc::new),
    }
}

/// Whether the row of a revoked token is of no more use.
pub(super) fn is_over(row: &Login, stamp: &Stamp) -> bool {
    let now = stamp.settled_time();
    match row.proof {
        Proof::Token {
            secret: None,
            ends: Some(revoked),
            ..
        } => now.is_some_and(|now| revoked.plus(REVOKED_TOKEN_KEPT) <= now),
        _ => false,
    }
}

/// The login after `command`, or before its removal.
fn changed(
    hosts: &Projection,
    LoginCommand { name, action }: &LoginCommand,
    stamp: &Stamp,
) -> Result<(LoginVerb, Login), TrustRejection> {
    let account = |password| Proof::Account {
        password,
        version: hosts.next_revision().get(),
    };
    let own_account = || match find(hosts, name, LoginKind::Account) {
        Ok(own) if own.identity == stamp.by => Ok(own),
        _ => Err(TrustRejection::Forbidden {
            by: stamp.by.clone(),
        }),
    };
    let with = |proof, old| Login { proof, ..old };
    let (verb, login) = match action {
        LoginAction::AddAccount(role) => {
            let new = added(hosts, name, *role, account(None), stamp)?;
            (LoginVerb::Added, new)
        }
        LoginAction::AddToken(new) => {
            let proof = Proof::Token {
                secret: Some(new.secret),
                ends: new
                    .valid_for
                    .map(|time| new.now.max(stamp.time()).plus(time)),
                domain: new.domain.clone(),
            };
            let new = added(hosts, name, new.role, proof, stamp)?;
            (LoginVerb::Added, new)
        }
        LoginAction::SetRole(kind, role)
        | LoginAction::ReplaceRole {
            kind, new: role, ..
        } => {
            let mut login = find(hosts, name, *kind)?;
            if matches!(action, LoginAction::ReplaceRole { old, .. } if *old != login.identity.role)
            {
                return Err(LoginRejection::RoleChanged(name.clone()).into());
            }
            login.identity.role = *role;
            (LoginVerb::Updated, login)
        }
        LoginAction::Remove(kind) => (LoginVerb::Removed, find(hosts, name, *kind)?),
        LoginAction::ResetPassword => {
            let old = find(hosts, name, LoginKind::Account)?;
            (LoginVerb::PasswordReset, with(account(None), old))
        }
        LoginAction::SetPassword { hash, version } => {
            let old = own_account()?;
            if old.version() != Some(*version) {
                return Err(LoginRejection::AccountChanged(name.clone()).into());
            }
            (LoginVerb::PasswordSet, with(account(Some(*hash)), old))
        }
        LoginAction::SignOut => {
            let old = own_account()?;
            (LoginVerb::SignedOut, with(account(old.password()), old))
        }
    };
    match login.identity.role {
        Role::Node => Err(LoginRejection::NodeRole.into()),
        Role::Admin | Role::Viewer if login.domain().is_some() => {
            Err(LoginRejection::DomainNeedsEditor.into())
        }
        _ => Ok((verb, login)),
    }
}

fn added(
    hosts: &Projection,
    name: &LoginName,
    role: Role,
    proof: Proof,
    stamp: &Stamp,
) -> Result<Login, TrustRejection> {
    let row = hosts.trust().login_row(&key_of(name.as_str()));
    if row.is_some_and(|row| !row.is_revoked()) {
        return Err(LoginRejection::Taken(name.clone()).into());
    }
    let login = Login {
        identity: Actor {
            role,
            name: name.0.clone(),
        },
        created: stamp.time(),
        by: stamp.by.clone(),
        proof,
    };
    // The domain would also limit the client with this identity.
    if login.domain().is_some() {
        hosts.trust().check_free(&login.identity)?;
    }
    Ok(login)
}

fn find(hosts: &Projection, name: &LoginName, kind: LoginKind) -> Result<Login, LoginRejection> {
    let found = hosts.login(name.as_str());
    match (found.filter(|login| login.kind() == kind), kind) {
        (Some(login), _) => Ok(Login::clone(login)),
        (None, LoginKind::Account) => Err(LoginRejection::NoAccount(name.clone())),
        (None, LoginKind::Token) => Err(LoginRejection::NoToken(name.clone())),
    }
}
