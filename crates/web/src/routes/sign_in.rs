//! Signing in and out, and what else a client needs before it reads the cluster.

use crate::auth::{Caller, Credential, admit};
use crate::call::request_key;
use crate::error::{ApiError, Refusal};
use crate::extract::{Json, NoOptions, Query};
use crate::port::{Authenticated, Peer};
use crate::rate::Sender;
use crate::reply::Reply;
use crate::session::{Proof, Session};
use crate::{App, account, files};
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use reports::web::qr_modules;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};
use utoipa::{IntoParams, ToSchema};

/// The credentials of a browser.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Login {
    /// The code after `#login=` in a sign-in link, or after `#password=` in one that sets a password.
    link: Option<String>,
    /// Without a link: the name of an account.
    name: Option<String>,
    /// The password of the account; with a link, its new one.
    password: Option<String>,
    /// Stay signed in for 30 days instead of 12 hours.
    #[serde(default)]
    remember: bool,
}

/// The caller, and the node that answers.
#[derive(Serialize, ToSchema)]
pub(crate) struct Me {
    /// Role and name, as in `editor:alice`.
    identity: String,
    name: String,
    /// `admin`, `editor` or `viewer`.
    role: &'static str,
    credential: Credential,
    /// The name of its account, if it has signed in with one.
    account: Option<String>,
    /// The name of the node.
    node: String,
    /// The version of the node.
    version: &'static str,
}

impl Me {
    fn new(app: &App, caller: &Caller) -> Self {
        let actor = &caller.actor;
        Self {
            identity: actor.to_string(),
            name: actor.name.as_str().to_owned(),
            role: actor.role.as_str(),
            credential: caller.credential,
            account: caller.account().map(str::to_owned),
            node: app.settings.node_name.clone(),
            version: env!("CARGO_PKG_VERSION"),
        }
    }
}

/// Sign in
///
/// Sets the cookie of a session. It needs no quorum, unless it sets a password.
#[utoipa::path(post, path = "/login", tag = "access", request_body = Login,
    responses((status = 200, description = "The caller is signed in.", body = Me)))]
pub(crate) async fn login(
    State(app): State<Arc<App>>,
    Extension(Peer { remote, .. }): Extension<Peer>,
    Extension(connection): Extension<Authenticated>,
    _: Query<NoOptions>,
    headers: HeaderMap,
    Json(login): Json<Login>,
) -> Result<Response, ApiError> {
    app.requests.count(Sender::Unknown(remote.ip()))?;
    let of_account = |(caller, version)| (caller, Proof::Version(version));
    let signed_in = match (login.link, login.name, login.password) {
        (Some(link), None, None) => redeem(&app, &link, remote),
        (Some(link), None, Some(password)) => {
            let key = request_key(&app, &headers)?;
            let set = account::use_link(&app, &link, password, remote, &key).await?;
            let Some(set) = set else {
                let error = ApiError::of(Refusal::PASSWORD_LINK_UNKNOWN, LINK_UNKNOWN);
                return Err(error);
            };
            Some(of_account(set))
        }
        (None, Some(name), Some(password)) => Some(of_account(
            account::sign_in(&app, &name, password, remote).await?,
        )),
        _ => {
            return Err(ApiError::invalid(
                "the body needs `name` and `password`, or else `link`",
            ));
        }
    };
    let (caller, proof) =
        signed_in.ok_or_else(|| ApiError::of(Refusal::LINK_UNKNOWN, LINK_UNKNOWN))?;
    connection.set();
    tracing::info!(by = %caller.actor, from = %remote.ip(), with = ?caller.credential, "signed in");
    let cookie = Session::new(&app, caller.actor.clone(), proof, login.remember).cookie(&app);
    Ok((cookie, Reply::json(&Me::new(&app, &caller))).into_response())
}

const LINK_UNKNOWN: &str =
    "this link was used, is older than 10 minutes, or belongs to another node";

/// Uses up a sign-in link.
fn redeem(app: &App, link: &str, remote: SocketAddr) -> Option<(Caller, Proof)> {
    let (actor, key, not_after) = app.node.redeem_link(link)?;
    let counts = app.node.now() < not_after && app.node.counts(&actor, key.as_ref());
    let caller = Caller {
        actor,
        key,
        remote,
        credential: Credential::Link,
    };
    counts.then_some((caller, Proof::Key(key, not_after)))
}

/// Which sessions end.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Logout {
    /// Ends all sessions of the caller's account, on all nodes. This needs quorum.
    #[serde(default)]
    everywhere: bool,
}

/// Sign out
///
/// Ends the session, so that no copy of its cookie counts. It needs no quorum.
#[utoipa::path(post, path = "/logout", tag = "access", request_body = Option<Logout>,
    responses((status = 204, description = "The session has ended, and its cookie is removed.")))]
pub(crate) async fn logout(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<Peer>,
    _: Query<NoOptions>,
    headers: HeaderMap,
    Json(Logout { everywhere }): Json<Logout>,
) -> Result<Response, ApiError> {
    if everywhere {
        let caller = admit(&app, &headers, peer.remote).await?;
        account::sign_out_everywhere(&app, &caller, &request_key(&app, &headers)?).await?;
    }
    if let Some(session) = Session::of(&app, &headers) {
        session.end(&app).await.map_err(ApiError::internal)?;
    }
    Ok((StatusCode::NO_CONTENT, Session::removal(&app, &headers), ()).into_response())
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct MeOptions {
    /// Without valid credentials, answer `null` instead of 401.
    #[serde(default)]
    optional: bool,
}

/// Show the caller
#[utoipa::path(get, path = "/me", tag = "access", params(MeOptions),
    responses((status = 200, description = "The caller.", body = Option<Me>)))]
pub(crate) async fn me(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<Peer>,
    Extension(connection): Extension<Authenticated>,
    Query(MeOptions { optional }): Query<MeOptions>,
    headers: HeaderMap,
) -> Result<Reply, ApiError> {
    let me = match admit(&app, &headers, peer.remote).await {
        Err(error) if optional && error.status == StatusCode::UNAUTHORIZED => None,
        caller => Some(Me::new(&app, &caller?)),
    };
    if me.is_some() {
        connection.set();
    }
    Ok(Reply::json(&me))
}

/// Get this document
#[utoipa::path(get, path = "/openapi.json", tag = "access",
    responses((status = 200, description = "The document.", body = Object)))]
pub(crate) async fn openapi(headers: HeaderMap) -> Result<Response, ApiError> {
    static HASH: LazyLock<[u8; 32]> = LazyLock::new(|| hosts::sha256(&*files::OPENAPI));
    files::send(
        files::OPENAPI.as_bytes().into(),
        *HASH,
        "application/json",
        &headers,
    )
    .await
}

/// The content of a QR code.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct QrText {
    /// At most 1,000 bytes.
    text: String,
}

/// A QR code without its quiet zone.
#[derive(Serialize, ToSchema)]
pub(crate) struct QrCode {
    /// A digit for each module: 1 is dark.
    rows: Vec<String>,
}

/// A camera cannot read a longer code from a screen.
const QR_BYTES_MAX: usize = 1000;

/// Encode a link or an invitation as a QR code
#[utoipa::path(post, path = "/qr", tag = "access", request_body = QrText,
    responses((status = 200, description = "The code.", body = QrCode)))]
pub(crate) async fn qr_code(
    _: Query<NoOptions>,
    Json(QrText { text }): Json<QrText>,
) -> Result<Reply, ApiError> {
    let encode = move || {
        (text.len() <= QR_BYTES_MAX)
            .then(|| qr_modules(&text))
            .flatten()
    };
    let modules = tokio::task::spawn_blocking(encode)
        .await
        .map_err(ApiError::internal)?;
    let modules = modules.ok_or_else(|| {
        ApiError::invalid_field("text", format!("it has more than {QR_BYTES_MAX} bytes"))
    })?;
    let row = |row: Vec<bool>| {
        row.into_iter()
            .map(|is_dark| if is_dark { '1' } else { '0' })
            .collect()
    };
    let rows = modules.into_iter().map(row).collect();
    Ok(Reply::json(&QrCode { rows }))
}
