//! Finds out who sends a request, and checks the role.

use crate::App;
use crate::error::{ApiError, Refusal};
use crate::extract::text_of;
use crate::port::Peer;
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
    /// With a token.
    Token,
}

/// The caller of a request with these headers: by its token, else by its cookie. Event streams ask again and again.
pub(crate) async fn identify(
    app: &App,
    headers: &HeaderMap,
    remote: SocketAddr,
) -> Result<Caller, ApiError> {
    let unknown = |why| ApiError::of(Refusal::UNAUTHENTICATED, why);
    let (actor, key, credential) = match bearer(headers) {
        Some(token) => {
            let actor = app.settings.tokens.get(&token);
            (
                actor
                    .ok_or_else(|| unknown("the token is not valid"))?
                    .clone(),
                None,
                Credential::Token,
            )
        }
        None => match Session::of(app, headers) {
            Some(Session {
                actor,
                proof: Proof::Key(key),
                ..
            }) => (actor, key, Credential::Link),
            None => return Err(unknown("the request has no token and no valid session")),
        },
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
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let (mut head, body) = request.into_parts();
    let caller = identify(&app, &head.headers, peer.remote).await?;
    if rank(caller.actor.role) < rank(least) {
        let message = format!(
            "{} may not do this: it needs the role {least}",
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
