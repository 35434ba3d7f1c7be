//! What every request passes: the checks of its host and origin, the redirect to HTTPS, and the security headers.
//!
//! There is no `Strict-Transport-Security`: it would apply to all ports of the machine, such as that of LuCI.

use crate::error::{ApiError, Refusal};
use crate::extract::{IDEMPOTENCY_KEY, text_of};
use crate::port::Peer;
use crate::{App, files, routes};
use axum::Router;
use axum::extract::{Extension, Request, State};
use axum::http::header::{self, HeaderName, HeaderValue};
use axum::http::uri::{Authority, PathAndQuery};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Redirect, Response};
use proto::metadata::{APPLIED, NODE, REQUEST_SINCE, REVISION};
use std::sync::Arc;
use tower_http::cors::{AllowMethods, AllowOrigin, CorsLayer};
use tower_http::csrf::{CsrfLayer, ProtectionError};

/// The header with the version of the program and its page.
const VERSION: &str = "router-hosts-version";

/// All routes and files behind these checks.
pub(crate) fn router(app: &Arc<App>) -> Router {
    let origins = &app.settings.origins;
    let refuse = |_: ProtectionError| {
        let message = "another site may not send changes to this node";
        ApiError::of(Refusal::CROSS_ORIGIN, message).into_response()
    };
    let trust = |layer: CsrfLayer, origin: &String| {
        layer
            .clone()
            .add_trusted_origin(origin)
            .unwrap_or_else(|error| {
                tracing::warn!(%error, "an entry of `origins` in the [web] table is ignored");
                layer
            })
    };
    let csrf = origins.iter().fold(CsrfLayer::new(), trust);
    let mut router = routes::router(app)
        .fallback(files::file)
        .layer(csrf.with_rejection_response(refuse));
    if !origins.is_empty() {
        router = router.layer(cors(origins));
    }
    router
        .layer(from_fn_with_state(Arc::clone(app), check))
        .with_state(Arc::clone(app))
}

/// Lets scripts of these origins call the API. They get no permission to send cookies.
fn cors(origins: &[String]) -> CorsLayer {
    let name = HeaderName::from_static;
    let origins = origins
        .iter()
        .filter_map(|origin| origin.parse::<HeaderValue>().ok());
    let sent = [
        "authorization",
        "content-type",
        "if-match",
        "if-none-match",
        "last-event-id",
        IDEMPOTENCY_KEY,
        REQUEST_SINCE,
    ];
    let shown = [
        "etag",
        "link",
        "retry-after",
        "router-hosts-left-out",
        REVISION,
        APPLIED,
        NODE,
        REQUEST_SINCE,
        VERSION,
    ];
    CorsLayer::new()
        .allow_origin(AllowOrigin::list(origins))
        .allow_methods(AllowMethods::mirror_request())
        .allow_headers(sent.map(name))
        .expose_headers(shown.map(name))
}

async fn check(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<Peer>,
    mut request: Request,
    next: Next,
) -> Response {
    let host = host(&request).filter(|host| app.node.is_own_host(host.as_str()));
    let mut response = match host {
        None => ApiError::of(
            Refusal::WRONG_HOST,
            "this node does not have the name in the request",
        )
        .into_response(),
        Some(host) if !peer.has_tls => {
            let path = request
                .uri()
                .path_and_query()
                .map_or("/", PathAndQuery::as_str);
            Redirect::temporary(&format!("https://{host}{path}")).into_response()
        }
        Some(_) => {
            // Browsers send the cookie also for other ports of the machine, and so for sites in `origins`.
            let (headers, proxy) = (request.headers_mut(), &app.settings.proxy);
            let origin = text_of(headers, header::ORIGIN.as_str());
            if matches!(
                text_of(headers, "sec-fetch-site").as_deref(),
                Some("same-site" | "cross-site")
            ) || origin.is_some_and(|origin| app.settings.origins.contains(&origin))
            {
                headers.remove(header::COOKIE);
                proxy.remove_user(headers);
            }
            if !proxy.includes(peer.remote.ip()) {
                proxy.remove_user(headers);
            }
            let remote = proxy.client(peer.remote, headers);
            request.extensions_mut().insert(Peer { remote, ..peer });
            next.run(request).await
        }
    };
    let headers = response.headers_mut();
    headers
        .entry(header::CACHE_CONTROL)
        .or_insert(HeaderValue::from_static("no-store"));
    headers.insert(header::CONTENT_SECURITY_POLICY, files::POLICY.clone());
    headers.insert(VERSION, files::VERSION.clone());
    for (name, value) in [
        ("x-content-type-options", "nosniff"),
        ("referrer-policy", "same-origin"),
        ("cross-origin-opener-policy", "same-origin"),
        ("cross-origin-resource-policy", "same-origin"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

/// The host that a request names: `:authority` in HTTP/2, else `Host`.
fn host(request: &Request) -> Option<Authority> {
    let header = || {
        request
            .headers()
            .get(header::HOST)?
            .as_bytes()
            .try_into()
            .ok()
    };
    request.uri().authority().cloned().or_else(header)
}
