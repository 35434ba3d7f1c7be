//! Accounts, tokens, and the root for browsers.

use crate::call::{Call, required};
use crate::error::{ApiError, Refusal};
use crate::extract::{Json, NoOptions, Path, Query};
use crate::reply::Reply;
use crate::session::{Proof, Session};
use crate::{account, password};
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use client::choices::ClientRole;
use client::services::Logins;
use hosts::Role;
use hosts::trust::{LoginKind, token_text};
use proto::Reason;
use proto::access::change_login_request::Action;
use proto::access::{self as pb, Empty, GetWebRootRequest};
use reports::failure::{Failure, reasons};
use reports::login::{PasswordLink, TokenCreated, TokenView, UserView, WebRootView};
use serde::Deserialize;
use utoipa::ToSchema;

/// A new account.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewUser {
    /// 1 to 64 letters, digits and `-._@`.
    name: String,
    role: ClientRole,
}

/// A new token.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewToken {
    /// 1 to 64 letters, digits and `-._@`.
    name: String,
    role: ClientRole,
    /// How long it is accepted, such as `90d`; default: until it is revoked.
    expires: Option<String>,
    /// Lets an editor change only this name and those below it.
    domain: Option<String>,
}

/// Another role.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewRole {
    role: ClientRole,
}

/// Another password.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPassword {
    current_password: String,
    /// 12 to 256 characters.
    password: String,
}

async fn list<T: From<pb::Login>>(call: &mut Call, tokens: bool) -> Result<Vec<T>, ApiError> {
    let logins = call.client.logins(tokens).await?;
    Ok(logins.into_iter().map(T::from).collect())
}

async fn change(call: &mut Call, name: String, action: Action) -> Result<pb::Login, ApiError> {
    let login = call.client.change_login(&name, action, &call.key).await?;
    account::applied_here(&call.app).await;
    Ok(login)
}

/// The action that sets a role. The version in `If-Match` is the old role.
fn role_change(call: &Call, kind: LoginKind, role: ClientRole) -> Result<Action, ApiError> {
    let new = role.text();
    Ok(match (call.if_match::<Role>()?, kind) {
        (None, LoginKind::Account) => Action::SetAccountRole(new),
        (None, LoginKind::Token) => Action::SetTokenRole(new),
        (Some(old), _) => Action::ReplaceRole(pb::RoleReplacement {
            is_token: kind == LoginKind::Token,
            old: old.to_string(),
            new,
        }),
    })
}

async fn with_link(call: &mut Call, account: pb::Login) -> Result<Reply, ApiError> {
    let link = call.client.create_link(&account.name).await?;
    Ok(Reply::json(&PasswordLink {
        url: link.url,
        expires_at: link.expires_at,
        user: account.into(),
    }))
}

/// List the accounts
#[utoipa::path(get, path = "/users", tag = "access",
    responses((status = 200, description = "As `user list`.", body = [UserView])))]
pub(crate) async fn list_users(mut call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    Ok(Reply::json(&list::<UserView>(&mut call, false).await?))
}

/// Add an account
///
/// The answer has a link that sets its password, once and within 10 minutes.
#[utoipa::path(post, path = "/users", tag = "access", request_body = NewUser,
    responses((status = 201, description = "As `user add`.", body = PasswordLink)))]
pub(crate) async fn add_user(
    mut call: Call,
    _: Query<NoOptions>,
    Json(NewUser { name, role }): Json<NewUser>,
) -> Result<Reply, ApiError> {
    let added = change(&mut call, name, Action::AddAccount(role.text())).await?;
    Ok(with_link(&mut call, added).await?.created())
}

/// Change the role of an account
#[utoipa::path(patch, path = "/users/{name}", tag = "access", request_body = NewRole,
    params(("name" = String, Path), ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "As `user update`.", body = UserView)))]
pub(crate) async fn update_user(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
    Json(NewRole { role }): Json<NewRole>,
) -> Result<Reply, ApiError> {
    let action = role_change(&call, LoginKind::Account, role)?;
    let updated = change(&mut call, name, action).await?;
    Ok(Reply::json(&UserView::from(updated)))
}

/// Remove an account
#[utoipa::path(delete, path = "/users/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 200, description = "As `user remove`.", body = UserView)))]
pub(crate) async fn remove_user(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let removed = change(&mut call, name, Action::RemoveAccount(Empty {})).await?;
    Ok(Reply::json(&UserView::from(removed)))
}

/// Remove the password of an account
///
/// Its sessions end. The answer has a link that sets a new password.
#[utoipa::path(delete, path = "/users/{name}/password", tag = "access", params(("name" = String, Path)),
    responses((status = 200, description = "As `user reset`.", body = PasswordLink)))]
pub(crate) async fn reset_password(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let reset = change(&mut call, name, Action::ResetPassword(Empty {})).await?;
    with_link(&mut call, reset).await
}

/// Change the password of the caller's own account
///
/// The answer sets a new cookie. All other sessions of the account end.
#[utoipa::path(put, path = "/users/{name}/password", tag = "access", params(("name" = String, Path)),
    request_body = NewPassword, responses((status = 200, description = "The account.", body = UserView)))]
pub(crate) async fn set_password(
    call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
    Json(body): Json<NewPassword>,
) -> Result<Response, ApiError> {
    let (app, caller) = (&call.app, &call.caller);
    if !caller
        .account()
        .is_some_and(|own| own.eq_ignore_ascii_case(&name))
    {
        let message = "only an account itself changes its password";
        return Err(ApiError::of(Refusal::OTHER_ACCOUNT, message));
    }
    let own = password::check(app, &name, body.current_password, caller.remote.ip()).await?;
    let wrong = || {
        ApiError::of(
            Refusal::WRONG_CURRENT_PASSWORD,
            "the current password is wrong",
        )
    };
    let version = required(own.ok_or_else(wrong)?.version())?;
    let changed = account::set_password(app, caller, body.password, version, &call.key).await?;
    let remember = Session::of(app, &call.headers).is_some_and(|old| old.remember);
    let proof = Proof::Version(changed.version);
    let session = Session::new(app, caller.actor.clone(), proof, remember);
    let user = UserView::from(required(changed.login)?);
    Ok((session.cookie(app), Reply::json(&user)).into_response())
}

/// List the tokens
#[utoipa::path(get, path = "/tokens", tag = "access",
    responses((status = 200, description = "As `token list`.", body = [TokenView])))]
pub(crate) async fn list_tokens(mut call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    Ok(Reply::json(&list::<TokenView>(&mut call, true).await?))
}

/// Create a token
///
/// Only this answer has the token. If it is lost, a retry is refused: revoke the token, and create it again.
#[utoipa::path(post, path = "/tokens", tag = "access", request_body = NewToken,
    responses((status = 201, description = "As `token create`.", body = TokenCreated)))]
pub(crate) async fn create_token(
    mut call: Call,
    _: Query<NoOptions>,
    Json(new): Json<NewToken>,
) -> Result<Reply, ApiError> {
    let expires = new
        .expires
        .as_deref()
        .map(humantime::parse_duration)
        .transpose();
    let expires =
        expires.map_err(|_| ApiError::invalid_field("expires", "write it as 12h or 90d"))?;
    let mut random = [0; 32];
    for half in random.as_chunks_mut().0 {
        *half = call.app.node.random().to_be_bytes();
    }
    let token = token_text(&random);
    let action = Action::CreateToken(pb::NewToken {
        role: new.role.text(),
        secret_sha256: hosts::sha256(&token).to_vec().into(),
        expires_in_seconds: expires.map(|time| time.as_secs()),
        domain: new.domain,
    });
    let view = match change(&mut call, new.name, action).await {
        Err(error) if error.has_reason(Reason::RequestReused) => {
            let message =
                "a request with this Idempotency-Key was answered, and a token is shown only once";
            return Err(ApiError::of(Refusal::TOKEN_SHOWN, message));
        }
        created => created?.into(),
    };
    Ok(Reply::json(&TokenCreated { token, view }).created())
}

/// Change the role of a token
#[utoipa::path(patch, path = "/tokens/{name}", tag = "access", request_body = NewRole,
    params(("name" = String, Path), ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "The token.", body = TokenView)))]
pub(crate) async fn update_token(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
    Json(NewRole { role }): Json<NewRole>,
) -> Result<Reply, ApiError> {
    let action = role_change(&call, LoginKind::Token, role)?;
    let updated = change(&mut call, name, action).await?;
    Ok(Reply::json(&TokenView::from(updated)))
}

/// Revoke a token
#[utoipa::path(delete, path = "/tokens/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 200, description = "As `token revoke`.", body = TokenView)))]
pub(crate) async fn revoke_token(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let revoked = change(&mut call, name, Action::RevokeToken(Empty {})).await?;
    Ok(Reply::json(&TokenView::from(revoked)))
}

async fn web_root(call: &mut Call, create: bool) -> Result<pb::GetWebRootResponse, ApiError> {
    call.change(GetWebRootRequest { create }, Logins::get_web_root)
        .await
}

/// Show the root certificate for browsers
#[utoipa::path(get, path = "/trust", tag = "access",
    responses((status = 200, description = "The root, if it is created.", body = WebRootView)))]
pub(crate) async fn show_root(mut call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    let root = web_root(&mut call, false).await?;
    Ok(Reply::json(&WebRootView::from(&root)))
}

/// Create the root certificate for browsers, unless it exists
#[utoipa::path(post, path = "/trust", tag = "access",
    responses((status = 200, description = "As `web trust -o FILE`.", body = WebRootView)))]
pub(crate) async fn create_root(mut call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    let root = web_root(&mut call, true).await?;
    Ok(Reply::json(&WebRootView::from(&root)))
}

/// Download the root certificate for browsers
#[utoipa::path(get, path = "/trust/root.crt", tag = "access",
    responses((status = 200, description = "PEM.", body = String, content_type = "application/x-x509-ca-cert")))]
pub(crate) async fn download_root(
    mut call: Call,
    _: Query<NoOptions>,
) -> Result<Response, ApiError> {
    let pem = web_root(&mut call, false).await?.certificate;
    if pem.is_empty() {
        return Err(Failure::of(
            reasons::NO_WEB_ROOT,
            "the cluster has no root for browsers yet",
        )
        .into());
    }
    let headers = [
        (header::CONTENT_TYPE, "application/x-x509-ca-cert"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"router-hosts-root.crt\"",
        ),
    ];
    Ok((headers, pem).into_response())
}
