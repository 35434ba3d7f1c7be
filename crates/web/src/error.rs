//! Errors of the API: the failures of the command line, with an HTTP status.

use axum::http::StatusCode;
use axum::http::header::{self, HeaderValue};
use axum::response::{IntoResponse, Response};
use proto::Reason;
use proto::convert::{InvalidField, InvalidMessage};
use proto::metadata::REQUEST_SINCE;
use reports::failure::{Exit, Failure, FailureData, FileLine, FileLines, chain, reasons};
use serde::Serialize;
use std::fmt::Display;
use std::time::Duration;
use utoipa::ToSchema;

/// Why a request failed.
#[derive(Debug)]
pub(crate) struct ApiError {
    pub(crate) status: StatusCode,
    pub(crate) failure: Box<Failure>,
    /// After how many seconds the request may be accepted.
    retry_after: Option<u64>,
}

/// A reason that only HTTP has: its status, the exit status of such a failure, its code and its hint.
#[derive(Clone, Debug)]
pub(crate) struct Refusal(StatusCode, Exit, Reason, &'static str);

impl Refusal {
    pub(crate) const UNAUTHENTICATED: Self = Self(
        StatusCode::UNAUTHORIZED,
        Exit::NotPermitted,
        Reason::Unauthenticated,
        "sign in, or send the `Authorization: Bearer TOKEN` header",
    );
    pub(crate) const LINK_UNKNOWN: Self = Self(
        StatusCode::UNAUTHORIZED,
        Exit::NotPermitted,
        Reason::LinkUnknown,
        "get a new link with `router-hosts web`",
    );
    pub(crate) const PASSWORD_LINK_UNKNOWN: Self = Self(
        StatusCode::UNAUTHORIZED,
        Exit::NotPermitted,
        Reason::LinkUnknown,
        "ask an admin to reset the password, which gives a new link",
    );
    pub(crate) const WRONG_PASSWORD: Self = Self(
        StatusCode::UNAUTHORIZED,
        Exit::NotPermitted,
        Reason::WrongPassword,
        "try again, or ask an admin to reset the password",
    );
    pub(crate) const WRONG_CURRENT_PASSWORD: Self = Self(
        StatusCode::FORBIDDEN,
        Exit::NotPermitted,
        Reason::WrongPassword,
        "try again, or ask an admin to reset the password",
    );
    pub(crate) const INVALID_PASSWORD: Self = Self(
        StatusCode::BAD_REQUEST,
        Exit::Usage,
        Reason::InvalidPassword,
        "choose another one, such as four random words",
    );
    pub(crate) const OTHER_ACCOUNT: Self = Self(
        StatusCode::FORBIDDEN,
        Exit::NotPermitted,
        Reason::OtherAccount,
        "sign in with that account; an admin can reset its password",
    );
    pub(crate) const TOKEN_SHOWN: Self = Self(
        StatusCode::CONFLICT,
        Exit::Conflict,
        Reason::TokenShown,
        "revoke the token, and create it again",
    );
    pub(crate) const TOO_MANY_REQUESTS: Self = Self(
        StatusCode::TOO_MANY_REQUESTS,
        Exit::Unavailable,
        Reason::TooManyRequests,
        "wait a moment, then try again",
    );
    pub(crate) const CROSS_ORIGIN: Self = Self(
        StatusCode::FORBIDDEN,
        Exit::NotPermitted,
        Reason::CrossOrigin,
        "add the site to `origins` in the [web] table, and send a token",
    );
    pub(crate) const WRONG_HOST: Self = Self(
        StatusCode::MISDIRECTED_REQUEST,
        Exit::Usage,
        Reason::WrongHost,
        "use the address of the node, or add the name to `names` in the [web] table",
    );
    pub(crate) const NO_ROUTE: Self = Self(
        StatusCode::NOT_FOUND,
        Exit::NotFound,
        Reason::NoRoute,
        SEE_DOCUMENT,
    );
    pub(crate) const WRONG_METHOD: Self = Self(
        StatusCode::METHOD_NOT_ALLOWED,
        Exit::Usage,
        Reason::WrongMethod,
        SEE_DOCUMENT,
    );
    pub(crate) const NOT_JSON: Self = Self(
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        Exit::Usage,
        Reason::NotJson,
        "send the `Content-Type: application/json` header, as `curl --json` does",
    );
    pub(crate) const TOO_LARGE: Self = Self(
        StatusCode::PAYLOAD_TOO_LARGE,
        Exit::Usage,
        Reason::TooLarge,
        "send less at once",
    );
    pub(crate) const TOO_MANY_STREAMS: Self = Self(
        StatusCode::TOO_MANY_REQUESTS,
        Exit::Unavailable,
        Reason::TooManyWatchers,
        "close some, or use another node",
    );
}

const SEE_DOCUMENT: &str = "see /api/v1/openapi.json";

impl ApiError {
    pub(crate) fn of(Refusal(status, exit, reason, hint): Refusal, message: impl Display) -> Self {
        let failure = Failure {
            exit,
            reason,
            ..Failure::usage(message).hint(hint)
        };
        Self {
            status,
            ..failure.into()
        }
    }

    /// The request is not valid.
    pub(crate) fn invalid(message: impl Display) -> Self {
        Failure::usage(message).into()
    }

    /// A field of the request is not valid.
    pub(crate) fn invalid_field(field: &str, cause: impl Display) -> Self {
        Self::invalid(format!("{field} is not valid: {cause}")).at(field, Some(cause.to_string()))
    }

    /// The message that was made from a request is not valid.
    pub(crate) fn invalid_message(fault: &InvalidMessage) -> Self {
        let error = Self::invalid(chain(fault));
        match InvalidField::of(fault) {
            Some(InvalidField { field, detail }) => error.at(&json_key(field.to_owned()), detail),
            None => error,
        }
    }

    /// Names the field of the request that is the cause, and what is wrong with it.
    pub(crate) fn at(mut self, field: &str, detail: Option<String>) -> Self {
        self.failure.data.field = Some(field.to_owned());
        self.failure.data.detail = detail;
        self
    }

    /// A bug.
    pub(crate) fn internal(message: impl Display) -> Self {
        tracing::error!(%message, "a request to the REST API failed");
        Failure::of(reasons::INTERNAL, message).into()
    }

    /// Says when the request may be accepted.
    pub(crate) fn retry_after(mut self, wait: Duration) -> Self {
        let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
        self.failure.hint = Some(format!("try again in {seconds} s"));
        self.retry_after = Some(seconds);
        self
    }

    pub(crate) fn has_reason(&self, reason: Reason) -> bool {
        self.failure.reason == reason
    }
}

impl From<Failure> for ApiError {
    fn from(mut failure: Failure) -> Self {
        let status = match (&failure.reason, failure.exit) {
            (Reason::VersionMismatch, _) => StatusCode::PRECONDITION_FAILED,
            (Reason::Compacted, _) => StatusCode::GONE,
            (Reason::TooLarge | Reason::FileTooLarge, _) => StatusCode::PAYLOAD_TOO_LARGE,
            (Reason::TooManyWatchers, _) => StatusCode::TOO_MANY_REQUESTS,
            (Reason::MalformedAnswer, _) => return Self::internal(failure.message),
            (Reason::Internal, _) => StatusCode::INTERNAL_SERVER_ERROR,
            (_, Exit::Failed) => StatusCode::UNPROCESSABLE_ENTITY,
            (_, Exit::Usage) => StatusCode::BAD_REQUEST,
            (_, Exit::Conflict) => StatusCode::CONFLICT,
            (_, Exit::NotFound) => StatusCode::NOT_FOUND,
            (_, Exit::Unavailable | Exit::Interrupted) => StatusCode::SERVICE_UNAVAILABLE,
            (_, Exit::NotPermitted) => StatusCode::FORBIDDEN,
            (_, Exit::OutcomeUnknown) => StatusCode::GATEWAY_TIMEOUT,
        };
        failure.data.field = failure.data.field.take().map(json_key);
        let failure = match hint(&failure.reason) {
            Some(hint) => failure.hint(hint),
            None => failure,
        };
        Self {
            status,
            failure: Box::new(failure),
            retry_after: None,
        }
    }
}

impl From<tonic::Status> for ApiError {
    fn from(status: tonic::Status) -> Self {
        client::failure_of(&status).into()
    }
}

/// An answer of this node's own services cannot be read.
impl From<InvalidMessage> for ApiError {
    fn from(fault: InvalidMessage) -> Self {
        Self::internal(chain(&fault))
    }
}

/// Replaces the hints that name flags of the command line.
fn hint(reason: &Reason) -> Option<&'static str> {
    Some(match reason {
        Reason::PermissionDenied => {
            "changes of hosts need the editor or admin role; new checks, nodes and access need admin"
        }
        Reason::OutcomeUnknown => {
            "send the request again with the same Idempotency-Key and this response's header router-hosts-request-since: \
             it is applied at most once"
        }
        Reason::VersionMismatch => "read it again, and repeat the request with its present version",
        Reason::RequestReused | Reason::RequestWithdrawn => {
            "send the request with a new Idempotency-Key"
        }
        Reason::NoSpareVoter => {
            "nothing was changed; add without_spare=true to remove the node all the same"
        }
        Reason::DeletesAll => {
            "nothing was changed; check the file, or add delete_all=true to delete all hosts"
        }
        Reason::ImportConflicts => {
            "correct those rows, clear repeated ids, or choose another value for conflict"
        }
        Reason::NoLease => "it may have ended: read the leases again",
        Reason::LeaseNotUsed => "add a host with a name of your choice",
        Reason::Behind => "try another node, or read with consistency=local",
        _ => return None,
    })
}

/// The key in a JSON request for a field of a gRPC request.
fn json_key(field: String) -> String {
    match field.as_str() {
        "filter" => "query".to_owned(),
        "pools" | "machines" => "addresses".to_owned(),
        _ => field,
    }
}

/// The body of every error.
#[derive(Serialize, ToSchema)]
pub(crate) struct ErrorBody {
    error: ErrorDetails,
}

/// Why a request failed.
#[derive(Serialize, ToSchema)]
struct ErrorDetails {
    /// The exit status of the command line for this failure.
    code: u8,
    /// The reason code, stable across versions.
    reason: String,
    /// The problem and the object it is about.
    message: String,
    /// The next step.
    hint: Option<String>,
    /// The field of the request that is the cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
    /// What is wrong with that field, without its name: the text to show beside it in a form.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    /// The name whose present use is the cause of a conflict.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// With `FOLLOWED_NAME`, if the request would succeed with `move=true`: the question for its user.
    #[serde(skip_serializing_if = "Option::is_none")]
    move_question: Option<String>,
    /// The first invalid lines of a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    lines: Option<Vec<FileLine>>,
    /// The number of all such lines.
    #[serde(skip_serializing_if = "Option::is_none")]
    lines_total: Option<usize>,
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let Failure {
            exit,
            reason,
            message,
            hint,
            lines: FileLines { shown, total },
            data,
        } = *self.failure;
        let FailureData {
            since,
            field,
            detail,
            name,
            is_read_only: _,
            is_leader_uncalled: _,
            pair: _,
            move_question,
            is_reported: _,
            row: _,
        } = *data;
        let error = ErrorDetails {
            code: exit as u8,
            reason: reason.into(),
            message,
            hint: match move_question {
                Some(_) => Some("to move it, repeat the request with `move=true`".to_owned()),
                None => hint,
            },
            field,
            detail,
            name,
            move_question,
            lines: (total > 0).then_some(shown),
            lines_total: (total > 0).then_some(total),
        };
        let mut response = (self.status, axum::Json(ErrorBody { error })).into_response();
        if let Some(since) = since {
            response
                .headers_mut()
                .insert(REQUEST_SINCE, since.get().into());
        }
        if let Some(seconds) = self.retry_after {
            response
                .headers_mut()
                .insert(header::RETRY_AFTER, seconds.into());
        }
        if self.status == StatusCode::UNAUTHORIZED {
            response
                .headers_mut()
                .insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Code;

    #[test]
    fn the_exit_status_selects_the_http_status() {
        for (reason, status) in [
            ("OLD_MEMBER", 422),
            ("INVALID_ARGUMENT", 400),
            ("DUPLICATE", 409),
            ("NOT_FOUND", 404),
            ("NO_QUORUM", 503),
            ("PERMISSION_DENIED", 403),
            ("OUTCOME_UNKNOWN", 504),
            ("VERSION_MISMATCH", 412),
            ("COMPACTED", 410),
            ("TOO_LARGE", 413),
            ("INTERNAL", 500),
        ] {
            let error = ApiError::from(Failure::answered(Code::Unknown, Some(reason.into()), "m"));
            assert_eq!(error.status, status, "{reason}");
        }
    }

    #[test]
    fn the_field_of_an_error_comes_from_its_value_and_never_from_its_words() {
        let cause = hosts::Hostname::parse("a..b").unwrap_err();
        let detail = chain(&cause);
        let error = ApiError::invalid_message(&InvalidMessage::Alias { index: 2, cause });
        assert_eq!(error.failure.data.field.as_deref(), Some("aliases"));
        assert_eq!(error.failure.data.detail, Some(detail));

        let error = ApiError::invalid("ttl is not valid: missing field `hostname`");
        assert_eq!(error.failure.data.field, None);
    }
}
