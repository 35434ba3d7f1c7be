//! Finds out who sends a request, and checks the role.

use crate::App;
use crate::error::{ApiError, Refusal};
use crate::extract::text_of;
use crate::port::{Authenticated, Peer};
use crate::rate::Sender;
use crate::session::{Proof, Session};
use axum::extract::{Extension, Request, State};
use axum::http::HeaderMap;
use axum::http::header::SET_COOKIE;
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use hosts::{Actor, Role, Sha256};
use reports::failure::{Failure, reasons};
use serde::Serialize;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use utoipa::ToSchema;

/// Who sends a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Caller {
    /// Its role and name.
    pub actor: Actor,
    /// After a sign-in link, the hash of the key in the certificate that has created it.
    pub key: Option<Sha256>,
    /// Its address.
    pub remote: SocketAddr,
    /// How it has proved its identity.
    pub credential: Credential,
}

/// How a caller has proved its identity.
#[derive(Serialize, ToSchema, Copy, Clone, PartialEq, Eq, Debug)]
#[serde(rename_all = "lowercase")]
pub enum Credential {
    /// With a sign-in link.
    Link,
    /// With the password of an account.
    Password,
    /// By the header of a proxy, which names an account.
    Proxy,
    /// With a token.
    Token,
}

impl Caller {
    /// The name of its account, if it has signed in with one.
    pub(crate) fn account(&self) -> Option<&str> {
        let is_account = matches!(self.credential, Credential::Password | Credential::Proxy);
        is_account.then(|| self.actor.name.as_str())
    }
}

/// How long an unknown token waits for a majority: as long as a change waits for a leader.
const CATCH_UP_TIME: Duration = Duration::from_secs(3);

/// The caller of a new request, which counts against its limit.
pub(crate) async fn admit(
    app: &App,
    headers: &HeaderMap,
    remote: SocketAddr,
) -> Result<Caller, ApiError> {
    let refusal = match identify(app, headers, remote) {
        Ok(caller) => {
            app.requests.count(Sender::Caller(caller.actor.clone()))?;
            return Ok(caller);
        }
        Err(refusal) => refusal,
    };
    app.requests.count(Sender::Unknown(remote.ip()))?;
    if bearer(headers).is_none() {
        return Err(refusal);
    }
    // Another node may have created the token a moment ago.
    let is_current = app.node.catch_up(CATCH_UP_TIME).await;
    identify(app, headers, remote).map_err(|refusal| match is_current {
        true => refusal,
        false => unknown("the token is not valid, or too new for this node, which has no quorum"),
    })
}

/// The caller of a request with these headers: by its token, else by the header of a proxy, else by its cookie. Event
/// streams ask again and again.
pub(crate) fn identify(
    app: &App,
    headers: &HeaderMap,
    remote: SocketAddr,
) -> Result<Caller, ApiError> {
    let state = app.node.state();
    let account = |name: &str| state.login(name).filter(|login| login.version().is_some());
    let (actor, key, credential) = if let Some(token) = bearer(headers) {
        let actor = match (app.settings.tokens.get(&token), state.token(&token)) {
            (Some(actor), _) => actor,
            (None, Some(login)) if !login.has_ended(app.node.now()) => &login.identity,
            (None, Some(_)) => return Err(unknown("the token has expired")),
            (None, None) => return Err(unknown("the token is not valid")),
        };
        (actor.clone(), None, Credential::Token)
    } else if let Some(login) = app.settings.proxy.user(headers).and_then(account) {
        (login.identity.clone(), None, Credential::Proxy)
    } else {
        let session = Session::of(app, headers);
        let session =
            session.ok_or_else(|| unknown("the request has no token and no valid session"))?;
        match session.proof {
            Proof::Key(key, _) => (session.actor, key, Credential::Link),
            Proof::Version(version) => {
                let login = account(session.actor.name.as_str());
                let login = login.filter(|login| login.version() == Some(version));
                let login = login.ok_or_else(|| unknown("the session has ended"))?;
                (login.identity.clone(), None, Credential::Password)
            }
        }
    };
    if !app.node.counts(&actor, key.as_ref()) {
        return Err(unknown("the access of this caller is revoked"));
    }
    Ok(Caller {
        actor,
        key,
        remote,
        credential,
    })
}

fn unknown(why: &str) -> ApiError {
    ApiError::of(Refusal::UNAUTHENTICATED, why)
}

/// The hash of the token. Other schemes may be those of a proxy.
fn bearer(headers: &HeaderMap) -> Option<Sha256> {
    let text = text_of(headers, "authorization")?;
    let (scheme, token) = text.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| Sha256::of(token.trim()))
}

/// Lets only callers pass that have the role `least` or a higher one, before their request is read. The services check
/// the role again.
pub(crate) async fn guard(
    State((app, least)): State<(Arc<App>, Role)>,
    Extension(peer): Extension<Peer>,
    Extension(connection): Extension<Authenticated>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let (mut head, body) = request.into_parts();
    let caller = admit(&app, &head.headers, peer.remote).await?;
    connection.set();
    if rank(caller.actor.role) < rank(least) {
        let message = format!(
            "{} may not do this: it needs the {least} role",
            caller.actor
        );
        return Err(Failure::of(reasons::PERMISSION_DENIED, message).into());
    }
    let extended = Session::of(&app, &head.headers).and_then(|session| session.extended(&app));
    head.extensions.insert(caller);
    let response = next.run(Request::from_parts(head, body)).await;
    Ok(match extended {
        Some(session) if !response.headers().contains_key(SET_COOKIE) => {
            (session.cookie(&app), response).into_response()
        }
        _ => response,
    })
}

const fn rank(role: Role) -> u8 {
    match role {
        Role::Node => 0,
        Role::Viewer => 1,
        Role::Editor => 2,
        Role::Admin => 3,
    }
}

#[cfg(test)]
mod tests;
