//! Signing in and out, and what else a client needs before it reads the cluster.

use crate::auth::{Caller, Credential, identify};
use crate::error::{ApiError, Refusal};
use crate::extract::{Json, NoOptions, Query};
use crate::port::Peer;
use crate::reply::Reply;
use crate::session::{Proof, Session};
use crate::{App, files};
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use reports::web::qr_modules;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, LazyLock};
use utoipa::{IntoParams, ToSchema};

/// The credentials of a browser.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Login {
    /// The code after `#login=` in a sign-in link.
    link: String,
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
    /// The name of the node.
    node: String,
    /// The version of the node.
    version: &'static str,
}

impl Me {
    fn new(
        app: &App,
        Caller {
            actor, credential, ..
        }: &Caller,
    ) -> Self {
        Self {
            identity: actor.to_string(),
            name: actor.name.as_str().to_owned(),
            role: actor.role.as_str(),
            credential: *credential,
            node: app.settings.node_name.clone(),
            version: env!("CARGO_PKG_VERSION"),
        }
    }
}

/// Sign in
///
/// Sets the cookie of a session. It needs no majority.
#[utoipa::path(post, path = "/login", tag = "access", request_body = Login,
    responses((status = 200, description = "The caller is signed in.", body = Me)))]
pub(crate) async fn login(
    State(app): State<Arc<App>>,
    Extension(Peer { remote, .. }): Extension<Peer>,
    _: Query<NoOptions>,
    Json(Login { link, remember }): Json<Login>,
) -> Result<Response, ApiError> {
    let redeemed = app.node.redeem_link(&link);
    let Some((actor, key)) = redeemed.filter(|(actor, key)| app.node.counts(actor, key.as_ref()))
    else {
        let message = "this link was used, is older than 10 minutes, or belongs to another node";
        return Err(ApiError::of(Refusal::LINK_UNKNOWN, message));
    };
    tracing::info!(by = %actor, from = %remote.ip(), "signed in with a link");
    let cookie = Session::new(&app, actor.clone(), Proof::Key(key), remember).cookie(&app);
    let caller = Caller {
        actor,
        key,
        remote,
        credential: Credential::Link,
    };
    Ok((cookie, Reply::json(&Me::new(&app, &caller))).into_response())
}

/// Sign out
#[utoipa::path(post, path = "/logout", tag = "access", responses((status = 204, description = "The cookie is removed.")))]
pub(crate) async fn logout(State(app): State<Arc<App>>, _: Query<NoOptions>) -> Response {
    (StatusCode::NO_CONTENT, Session::removal(&app), ()).into_response()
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
    Query(MeOptions { optional }): Query<MeOptions>,
    headers: HeaderMap,
) -> Result<Reply, ApiError> {
    let me = match identify(&app, &headers, peer.remote).await {
        Err(error) if optional && error.status == StatusCode::UNAUTHORIZED => None,
        caller => Some(Me::new(&app, &caller?)),
    };
    Ok(Reply::json(&me))
}

/// Get this document
#[utoipa::path(get, path = "/openapi.json", tag = "access",
    responses((status = 200, description = "The document.", body = Object)))]
pub(crate) async fn openapi(headers: HeaderMap) -> Result<Response, ApiError> {
    static HASH: LazyLock<[u8; 32]> = LazyLock::new(|| hosts::sha256(files::OPENAPI));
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
