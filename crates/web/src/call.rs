//! A request of a known caller, with the client that calls the node in its name.

use crate::App;
use crate::auth::Caller;
use crate::error::ApiError;
use crate::extract::{IDEMPOTENCY_KEY, parsed, text_of};
use crate::reply::Reply;
use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use client::choices::Wait;
use client::{Client, Method, Request, RequestKey, Service};
use hosts::{RequestId, Revision};
use proto::convert::InvalidMessage;
use proto::metadata::{self, REQUEST_SINCE};
use reports::change::CommitInfo;
use reports::failure::chain;
use serde::Serialize;
use std::error::Error;
use std::str::FromStr;
use std::sync::Arc;

/// A request of a known caller.
pub(crate) struct Call {
    pub(crate) app: Arc<App>,
    pub(crate) caller: Caller,
    pub(crate) client: Client,
    pub(crate) headers: HeaderMap,
    /// The id of its change: `Idempotency-Key`, or a random one.
    pub(crate) key: RequestKey,
    /// Whether an earlier attempt may have made the change.
    pub(crate) is_retry: bool,
}

impl FromRequestParts<Arc<App>> for Call {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, ApiError> {
        let caller = parts.extensions.get::<Caller>();
        let caller = caller.ok_or_else(|| ApiError::internal("a public route needs a caller"))?;
        Ok(Self {
            app: Arc::clone(app),
            client: app.client(caller),
            caller: caller.clone(),
            headers: parts.headers.clone(),
            key: request_key(app, &parts.headers)?,
            is_retry: text_of(&parts.headers, REQUEST_SINCE).is_some(),
        })
    }
}

/// The key of the change of a request with these headers: by `Idempotency-Key`, or a random one.
pub(crate) fn request_key(app: &App, headers: &HeaderMap) -> Result<RequestKey, ApiError> {
    let id = text_of(headers, IDEMPOTENCY_KEY);
    let id = id.unwrap_or_else(|| format!("{:032x}", app.node.random()));
    let id = RequestId::parse(&id)
        .map_err(|cause| ApiError::invalid_field("Idempotency-Key", chain(&cause)))?;
    let since = text_of(headers, REQUEST_SINCE);
    let since = since.map(|text| parsed(REQUEST_SINCE, &text)).transpose()?;
    Ok(RequestKey::new(id, since))
}

impl Call {
    /// The request for an operation of the client that changes the cluster.
    pub(crate) fn request(&self, wait: Wait) -> Request {
        Request::new(self.key.clone(), wait)
    }

    /// Sends a message that changes nothing. A stream is returned unread, so that a list costs no memory.
    pub(crate) async fn read<S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &mut self,
        message: M,
        method: impl Method<S, M, A>,
    ) -> Result<A, ApiError> {
        Ok(self.client.send(None, message, method).await?)
    }

    /// Sends a change with the texts of the request, which the node checks. The cluster applies it at most once.
    pub(crate) async fn change<S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &mut self,
        message: M,
        method: impl Method<S, M, A>,
    ) -> Result<A, ApiError> {
        Ok(self.client.send(Some(&self.key), message, method).await?)
    }

    /// The version in `If-Match`; `None` if any will do.
    pub(crate) fn if_match<V: FromStr<Err: Error>>(&self) -> Result<Option<V>, ApiError> {
        let text = text_of(&self.headers, "if-match").filter(|text| text != "*");
        // A proxy that compresses makes an ETag weak.
        let version =
            |text: String| parsed("If-Match", text.trim_start_matches("W/").trim_matches('"'));
        text.map(version).transpose()
    }

    /// The commit of the change that was sent, after the wait for it. The report shows if the wait has failed: an error
    /// would deny the commit.
    pub(crate) async fn commit(&mut self, request: Request) -> Result<CommitInfo, ApiError> {
        let revision = metadata::revision(self.client.main_answer());
        Ok(self.client.finish(&request, revision).await?.report)
    }

    /// The last change that the answer includes.
    pub(crate) fn revision(&self) -> Result<u64, ApiError> {
        required(metadata::revision(self.client.main_answer()).map(Revision::get))
    }

    /// A report, with the headers that name the state which it shows.
    pub(crate) fn reply(&self, report: &impl Serialize) -> Reply {
        Reply::json(report).at(self)
    }
}

/// Checks a message from the texts of a request as the node would, for an operation of the client.
pub(crate) fn checked<T>(message: impl TryInto<T, Error = InvalidMessage>) -> Result<T, ApiError> {
    message.try_into().map_err(|fault| match fault {
        InvalidMessage::Policy {
            field: "pools",
            cause,
        } => ApiError::invalid_field("addresses", cause),
        fault => ApiError::invalid_message(&fault),
    })
}

/// A part that every answer of this kind has.
pub(crate) fn required<T>(part: Option<T>) -> Result<T, ApiError> {
    part.ok_or_else(|| ApiError::internal("the answer is incomplete"))
}
