//! Classifies a gRPC status: applied, rejected, refused or unknown. All histories use this.
//!
//! A reason counts only together with its code and domain, as `node::api::grpc_status` sends them. A status without
//! them does not come from a node, but for example from a lost connection or a timeout of the transport: the outcome is
//! unknown.

use proto::metadata::REQUEST_SINCE;
use proto::v1::BulkAddHostsResponse;
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use crate::history::{Reason, Response};

/// The result of one attempt.
#[derive(Clone, Debug)]
pub struct CallResult {
    /// The entry in the history.
    pub response: Response,
    /// For an unknown outcome: the log index before the first attempt, which a retry must send; 0 if the node did not
    /// return it.
    pub since: Option<u64>,
}

impl CallResult {
    /// The result of a call without an answer.
    pub const fn nothing() -> Self {
        Self::unknown(0)
    }

    /// The result of one row of a bulk call. Rows have a reason but no code. `metadata` is that of the whole answer.
    pub fn of_row(answer: BulkAddHostsResponse, metadata: &MetadataMap) -> Self {
        let BulkAddHostsResponse { id, error, reason } = answer;
        if let Some(id) = id {
            return Self::certain(Response::Added(id));
        }
        Self::certain(match reason.as_deref() {
            Some("OUTCOME_UNKNOWN") => return Self::unknown(since(metadata)),
            Some("NO_QUORUM" | "BUSY" | "SHUTTING_DOWN") => Response::Refused,
            Some("DUPLICATE") => Response::Rejected(Reason::Duplicate),
            Some("REQUEST_WITHDRAWN") => Response::Rejected(Reason::Withdrawn),
            other => Response::Rejected(Reason::Other(format!("{other:?} {error:?}"))),
        })
    }

    const fn unknown(since: u64) -> Self {
        Self {
            response: Response::Unknown,
            since: Some(since),
        }
    }

    fn certain(response: Response) -> Self {
        let since = None;
        Self { response, since }
    }
}

impl From<Response> for CallResult {
    /// An answer is a definite result.
    fn from(response: Response) -> Self {
        Self::certain(response)
    }
}

impl From<&Status> for CallResult {
    fn from(status: &Status) -> Self {
        let info = status.get_details_error_info();
        let Some(info) = info.filter(|info| info.domain == DOMAIN) else {
            return Self::nothing();
        };
        let reason = match (status.code(), info.reason.as_str()) {
            (Code::DeadlineExceeded, "OUTCOME_UNKNOWN") => {
                return Self::unknown(since(status.metadata()));
            }
            (Code::Unavailable, "NO_QUORUM" | "BUSY" | "BEHIND" | "SHUTTING_DOWN") => {
                return Self::certain(Response::Refused);
            }
            (Code::NotFound, "NOT_FOUND") => Reason::NotFound,
            (Code::NotFound, "SNAPSHOT_NOT_FOUND") => Reason::NoSnapshot,
            (Code::AlreadyExists, "DUPLICATE") => Reason::Duplicate,
            (Code::InvalidArgument, "AMBIGUOUS") => Reason::Ambiguous,
            (Code::Aborted, "VERSION_MISMATCH") => Reason::VersionMismatch,
            (Code::AlreadyExists, "IMPORT_CONFLICTS") => Reason::ImportConflicts,
            (Code::Aborted, "SESSION_CONFLICTS") => Reason::EditConflicts,
            (Code::Aborted, "REQUEST_WITHDRAWN") => Reason::Withdrawn,
            (Code::FailedPrecondition, "COMPACTED") => Reason::Compacted,
            (
                Code::FailedPrecondition,
                "SESSION_LOST" | "SESSION_UNKNOWN" | "SESSION_EXPIRED" | "SESSION_CANCELLED"
                | "SESSION_HELD",
            ) => Reason::NoSession(info.reason),
            (code, other) => Reason::Other(format!("{code:?} {other}")),
        };
        Self::certain(Response::Rejected(reason))
    }
}

/// Whether a node refused a request because it has discarded the history.
pub fn is_compacted(status: &Status) -> bool {
    let info = status.get_details_error_info();
    info.is_some_and(|info| info.domain == DOMAIN && info.reason == "COMPACTED")
}

/// The log index before the first attempt; 0 if it is missing.
fn since(metadata: &MetadataMap) -> u64 {
    let since = metadata.get(REQUEST_SINCE);
    let since = since.and_then(|text| text.to_str().ok()?.parse().ok());
    since.unwrap_or(0)
}

/// The domain of the reasons that nodes send.
pub(crate) const DOMAIN: &str = "router-hosts";

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;
    use tonic_types::ErrorDetails;

    fn classified(code: Code, reason: &str, domain: &str) -> CallResult {
        let details = ErrorDetails::with_error_info(reason, domain, HashMap::new());
        CallResult::from(&Status::with_error_details(code, "no", details))
    }

    #[test]
    fn a_reason_counts_only_with_its_code_and_domain() {
        let CallResult { response, since } = classified(Code::NotFound, "NOT_FOUND", DOMAIN);
        assert!(matches!(response, Response::Rejected(Reason::NotFound)) && since.is_none());
        let wrong = classified(Code::Internal, "NOT_FOUND", DOMAIN).response;
        assert!(
            matches!(&wrong, Response::Rejected(Reason::Other(why)) if why == "Internal NOT_FOUND")
        );
        let foreign = classified(Code::NotFound, "NOT_FOUND", "elsewhere");
        assert!(matches!(foreign.response, Response::Unknown) && foreign.since == Some(0));
        let bare = CallResult::from(&Status::unavailable("no reason"));
        assert!(matches!(bare.response, Response::Unknown));
    }

    #[test]
    fn only_known_reasons_mean_that_nothing_was_tried() {
        let refused = classified(Code::Unavailable, "NO_QUORUM", DOMAIN).response;
        assert!(matches!(refused, Response::Refused));
        let new = classified(Code::Unavailable, "SOMETHING_NEW", DOMAIN).response;
        assert!(matches!(new, Response::Rejected(Reason::Other(_))));
    }

    #[test]
    fn a_row_of_a_bulk_call_is_classified_by_its_reason() {
        let mut metadata = MetadataMap::new();
        metadata.insert(REQUEST_SINCE, 41.into());
        let row = |id: Option<&str>, reason: Option<&str>| {
            let (id, reason) = (id.map(str::to_owned), reason.map(str::to_owned));
            let answer = BulkAddHostsResponse {
                id,
                reason,
                error: None,
            };
            CallResult::of_row(answer, &metadata)
        };
        let added = row(Some("7"), None).response;
        assert!(matches!(added, Response::Added(id) if id == "7"));
        let taken = row(None, Some("DUPLICATE")).response;
        assert!(matches!(taken, Response::Rejected(Reason::Duplicate)));
        let withdrawn = row(None, Some("REQUEST_WITHDRAWN")).response;
        assert!(matches!(withdrawn, Response::Rejected(Reason::Withdrawn)));
        let refused = row(None, Some("BUSY")).response;
        assert!(matches!(refused, Response::Refused));
        let CallResult { response, since } = row(None, Some("OUTCOME_UNKNOWN"));
        assert!(matches!(response, Response::Unknown) && since == Some(41));
        let new = row(None, None).response;
        assert!(matches!(new, Response::Rejected(Reason::Other(_))));
    }

    #[test]
    fn an_unknown_outcome_has_the_index_for_a_retry() {
        let details = ErrorDetails::with_error_info("OUTCOME_UNKNOWN", DOMAIN, HashMap::new());
        let mut status = Status::with_error_details(Code::DeadlineExceeded, "perhaps", details);
        assert_eq!(CallResult::from(&status).since, Some(0));
        status.metadata_mut().insert(REQUEST_SINCE, 41.into());
        assert_eq!(CallResult::from(&status).since, Some(41));
    }
}
