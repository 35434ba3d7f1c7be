//! Reads the parts of requests. Unlike the extractors of axum, these fail with the errors of the API.

use crate::auth::Caller;
use crate::error::{ApiError, Refusal};
use axum::body::Body;
use axum::extract::{self, FromRequest, FromRequestParts, Request};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use client::choices::{Consistency, Wait};
use futures::StreamExt as _;
use hosts_formats::plain_text;
use reports::failure::{chain, escaped};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};
use serde_path_to_error::Segment;
use std::error::Error;
use std::str::FromStr;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};
use utoipa::IntoParams;

/// The header with the request id of a change.
pub(crate) const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// Maximum size of a JSON body, as that of a gRPC message.
const JSON_BYTES_MAX: usize = 128 * 1024;

/// The same without credentials.
const PUBLIC_BYTES_MAX: usize = 4 * 1024;

/// The longest pause in a body.
const SILENCE: Duration = Duration::from_secs(10);

/// A JSON body. An empty one counts as `{}`.
pub(crate) struct Json<T>(pub(crate) T);

/// The parameters after `?`.
pub(crate) struct Query<T>(pub(crate) T);

/// The one parameter in the path.
pub(crate) struct Path(pub(crate) String);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for Json<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let text = json_text(request).await?;
        // The syntax first: an error in it is not that of a field.
        serde_json::from_str::<IgnoredAny>(&text)
            .map_err(|cause| invalid("the body", None, &cause.to_string()))?;
        fields(&mut serde_json::Deserializer::from_str(&text), "").map(Self)
    }
}

/// Reads JSON. An error names the innermost field, and ends with `place`.
pub(crate) fn fields<'a, T: Deserialize<'a>>(
    from: impl Deserializer<'a, Error = serde_json::Error>,
    place: &str,
) -> Result<T, ApiError> {
    serde_path_to_error::deserialize(from).map_err(|error| {
        let key = error.path().iter().rev().find_map(|segment| match segment {
            Segment::Map { key } => Some(key.as_str()),
            _ => None,
        });
        invalid("the body", key, &format!("{}{place}", error.inner()))
    })
}

/// An error of serde in a `part` of the request, at the value of `key`.
fn invalid(part: &str, key: Option<&str>, cause: &str) -> ApiError {
    let cause = escaped(cause);
    let in_part = ApiError::invalid(format!("{part} is not valid: {cause}"));
    if let Some(field) = named_by_serde(&cause) {
        return in_part.at(field, None);
    }
    match key {
        Some(key) => ApiError::invalid_field(key, cause),
        None => in_part,
    }
}

/// The field that is unknown, missing or repeated. Serde has it only in the text of its error.
fn named_by_serde(cause: &str) -> Option<&str> {
    let starts = ["unknown field `", "missing field `", "duplicate field `"];
    let rest = starts.iter().find_map(|start| cause.strip_prefix(start))?;
    // A long name is cut, together with its closing quote.
    rest.split('`').next()
}

async fn json_text(request: Request) -> Result<String, ApiError> {
    let (head, body) = request.into_parts();
    let bytes_max = match head.extensions.get::<Caller>() {
        Some(_) => JSON_BYTES_MAX,
        None => PUBLIC_BYTES_MAX,
    };
    let bytes = read_body(&head.headers, body, bytes_max, SILENCE, |_| Ok(())).await?;
    if bytes.is_empty() {
        return Ok("{}".into());
    }
    let kind = text_of(&head.headers, "content-type").unwrap_or_default();
    if !kind
        .split(';')
        .next()
        .is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
    {
        return Err(ApiError::of(
            Refusal::NOT_JSON,
            "the body is not declared as JSON",
        ));
    }
    // Editors and PowerShell add a byte order mark, or save UTF-16.
    match plain_text(&bytes) {
        // Serde would also read the fields of a struct from an array.
        Ok(text) if text.trim_start().starts_with('{') => Ok(text.to_string()),
        _ => Err(ApiError::invalid("the body is not a JSON object")),
    }
}

/// Reads a body of at most `bytes_max` within `time`. An error of `check` for one of its chunks ends that.
pub(crate) async fn read_body(
    headers: &HeaderMap,
    body: Body,
    bytes_max: usize,
    time: Duration,
    mut check: impl FnMut(&[u8]) -> Result<(), ApiError>,
) -> Result<Vec<u8>, ApiError> {
    let too_large = || {
        ApiError::of(
            Refusal::TOO_LARGE,
            format!("the body may have at most {bytes_max} bytes"),
        )
    };
    let announced = text_of(headers, "content-length").and_then(|text| text.parse::<u64>().ok());
    if announced.is_some_and(|length| length > bytes_max as u64) {
        return Err(too_large());
    }
    let (mut chunks, mut bytes) = (body.into_data_stream(), Vec::new());
    let deadline = Instant::now() + time;
    loop {
        match timeout_at(deadline.min(Instant::now() + SILENCE), chunks.next()).await {
            Ok(None) => return Ok(bytes),
            Ok(Some(Ok(chunk))) if bytes.len() + chunk.len() > bytes_max => return Err(too_large()),
            Ok(Some(Ok(chunk))) => {
                check(&chunk)?;
                bytes.extend_from_slice(&chunk);
            }
            Ok(Some(Err(_))) | Err(_) => {
                return Err(ApiError::invalid(format!(
                    "the body stopped arriving after {} bytes",
                    bytes.len()
                )));
            }
        }
    }
}

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        match extract::Query::try_from_uri(&parts.uri) {
            Ok(extract::Query(value)) => Ok(Self(value)),
            Err(rejection) => {
                let text = rejection.body_text();
                // axum writes the parameter before the cause, unless one is missing or repeated.
                Err(match cause_of(&text).split_once(": ") {
                    Some((key, cause))
                        if key.bytes().all(|it| it.is_ascii_lowercase() || it == b'_') =>
                    {
                        invalid("the URL", Some(key), cause)
                    }
                    _ => invalid("the URL", None, cause_of(&text)),
                })
            }
        }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Path {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        match extract::Path::from_request_parts(parts, state).await {
            Ok(extract::Path(text)) => Ok(Self(text)),
            Err(rejection) => Err(invalid("the URL", None, cause_of(&rejection.body_text()))),
        }
    }
}

/// The text of a rejection of axum, without its first words.
fn cause_of(rejection: &str) -> &str {
    rejection
        .split_once(": ")
        .map_or(rejection, |(_, cause)| cause)
}

/// The text of a header.
pub(crate) fn text_of(headers: &HeaderMap, name: &str) -> Option<String> {
    Some(String::from_utf8_lossy(headers.get(name)?.as_bytes()).into_owned())
}

/// Parses the text of a field.
pub(crate) fn parsed<T: FromStr<Err: Error>>(field: &str, text: &str) -> Result<T, ApiError> {
    text.parse()
        .map_err(|cause| ApiError::invalid_field(field, chain(&cause)))
}

/// Reads a field that `null` clears, as `""` or `[]` does.
pub(crate) fn null_as_empty<'a, D: Deserializer<'a>, T: Deserialize<'a> + Default>(
    from: D,
) -> Result<Option<T>, D::Error> {
    Ok(Some(Option::deserialize(from)?.unwrap_or_default()))
}

/// Reads a TTL, which `null` clears.
pub(crate) fn ttl_update<'a, D: Deserializer<'a>>(
    from: D,
) -> Result<Option<proto::v1::TtlUpdate>, D::Error> {
    let seconds = Option::deserialize(from)?;
    Ok(Some(proto::v1::TtlUpdate { seconds }))
}

/// The parameters of a route that has none. A parameter such as `dry_run` must not be ignored.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NoOptions {}

/// The parameters of a read.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadOptions {
    #[serde(default)]
    #[param(inline)]
    pub(crate) consistency: Consistency,
}

/// The parameters of a change.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ChangeOptions {
    #[serde(default)]
    #[param(inline)]
    pub(crate) wait: Wait,
}

/// The parameters of a change that may edit a followed name.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct EditOptions {
    /// Move the followed names that it edits to the cluster.
    #[serde(default, rename = "move")]
    pub(crate) may_move: bool,
    #[serde(default)]
    #[param(inline)]
    pub(crate) wait: Wait,
}

/// The parameters of a change that can be tried.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct TryOptions {
    /// Return the result without changing anything.
    #[serde(default)]
    pub(crate) dry_run: bool,
    #[serde(default)]
    #[param(inline)]
    pub(crate) wait: Wait,
}
