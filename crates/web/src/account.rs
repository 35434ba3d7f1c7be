//! What the holder of an account does: signs in, sets its password, and signs out everywhere.

use crate::auth::{Caller, Credential};
use crate::call::required;
use crate::error::{ApiError, Refusal};
use crate::{App, password};
use client::RequestKey;
use client::services::Logins;
use hosts::trust::Login;
use proto::access::change_login_request::Action;
use proto::access::{ChangeLoginRequest, ChangeLoginResponse, Empty, NewPassword};
use std::net::SocketAddr;
use std::time::Duration;

/// How long an answer waits until this node has applied its change: the next request must find it.
const APPLY_TIME: Duration = Duration::from_secs(3);

/// The caller with this name and password, and the version of its account.
pub(crate) async fn sign_in(
    app: &App,
    name: &str,
    password: String,
    remote: SocketAddr,
) -> Result<(Caller, u64), ApiError> {
    let account = password::check(app, name, password, remote.ip()).await?;
    let wrong = || ApiError::of(Refusal::WRONG_PASSWORD, "the name or the password is wrong");
    let account = account.ok_or_else(wrong)?;
    Ok((caller(&account, remote), required(account.version())?))
}

/// Sets the password of the account of a link; `None` if there is no such link. The link ends with the version that it
/// was made for, so a failure does not use it up.
pub(crate) async fn use_link(
    app: &App,
    code: &str,
    password: String,
    remote: SocketAddr,
    key: &RequestKey,
) -> Result<Option<(Caller, u64)>, ApiError> {
    let Some((actor, version)) = app.node.password_link(code) else {
        return Ok(None);
    };
    let account = app.node.state().login(actor.name.as_str()).cloned();
    let Some(account) = account.filter(|account| account.version() == Some(version)) else {
        return Ok(None);
    };
    let caller = caller(&account, remote);
    let changed = set_password(app, &caller, password, version, key).await?;
    Ok(Some((caller, changed.version)))
}

/// Sets the password of the caller's account, if that still has this `version`.
pub(crate) async fn set_password(
    app: &App,
    caller: &Caller,
    password: String,
    version: u64,
    key: &RequestKey,
) -> Result<ChangeLoginResponse, ApiError> {
    let hash = password::new_hash(app, password).await?.0.to_vec().into();
    let action = Action::SetPassword(NewPassword { hash, version });
    change(app, caller, action, key).await
}

/// Ends all sessions of the caller's account.
pub(crate) async fn sign_out_everywhere(
    app: &App,
    caller: &Caller,
    key: &RequestKey,
) -> Result<(), ApiError> {
    if caller.account().is_none() {
        let cause =
            "only an account can sign out everywhere; revoke a certificate or token instead";
        return Err(ApiError::invalid_field("everywhere", cause));
    }
    change(app, caller, Action::SignOut(Empty {}), key)
        .await
        .map(drop)
}

async fn change(
    app: &App,
    caller: &Caller,
    action: Action,
    key: &RequestKey,
) -> Result<ChangeLoginResponse, ApiError> {
    let request = ChangeLoginRequest {
        name: caller.actor.name.to_string(),
        action: Some(action),
    };
    let answer = app
        .client(caller)
        .send(Some(key), request, Logins::change_login)
        .await?;
    applied_here(app).await;
    Ok(answer)
}

/// Waits until this node has applied a change of a login that the leader has answered. The change is committed in any
/// case.
pub(crate) async fn applied_here(app: &App) {
    app.node.catch_up(APPLY_TIME).await;
}

fn caller(account: &Login, remote: SocketAddr) -> Caller {
    Caller {
        actor: account.identity.clone(),
        key: None,
        remote,
        credential: Credential::Password,
    }
}
