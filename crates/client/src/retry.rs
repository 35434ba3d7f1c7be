//! Classifies errors of calls and decides about retries.
//!
//! The main question is whether a change may have been applied although its call failed.

use super::RequestKey;
use super::endpoint::Endpoint;
use super::tls::{Refusal, TlsOutcome};
use super::transport::data_of;
use hosts::Revision;
use proto::Reason;
use proto::metadata;
use reports::failure::{Failure, FailureData, Pair, chain, reasons};
use std::error::Error as _;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

/// Why a node gave no final answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum NodeFailure {
    /// No connection.
    Unreachable(String),
    /// No connection within the time for one.
    Slow,
    /// One side rejected the other's certificate.
    Tls(Refusal),
    /// The node cannot serve the call now, and has not executed it.
    NotNow(Box<Failure>),
    /// The call was sent and not answered: a change may be applied.
    Lost(String),
    /// The node does not know the outcome of a change. The revision is the log index before its first attempt, if
    /// known.
    Unsure(Box<Failure>, Option<Revision>),
    /// The node refused the call. This proves nothing about an earlier attempt, which may be applied.
    Refused(Box<Failure>),
    /// The deadline passed before this node was tried.
    NoTime,
    /// The user interrupted the call; this attempt changed nothing.
    Interrupted,
}

impl NodeFailure {
    /// The nodes of the pair, if this one lacks a quorum and could continue alone.
    pub(super) fn pair(&self) -> Option<&Pair> {
        match self {
            Self::NotNow(failure) => failure.data.pair.as_ref(),
            _ => None,
        }
    }
}

/// The meaning of one node's answer for the call.
pub(super) enum Verdict<T> {
    /// Success.
    Answered(T),
    /// Refused by the cluster: no attempt was applied.
    Settled(Failure),
    /// Refused by this node: final unless an earlier attempt may be applied.
    Refused(Failure),
    /// Try another node.
    Elsewhere(NodeFailure),
}

/// The domain of nodes' reasons in gRPC error details.
pub(super) const DOMAIN: &str = "router-hosts";

/// Classifies the answer to a call that was sent; `None`: no answer before the deadline.
pub(super) fn classify<T>(
    answer: Option<Result<T, Status>>,
    tls_outcome: &TlsOutcome,
    change: bool,
) -> Verdict<T> {
    let status = match answer {
        None => return Verdict::Elsewhere(NodeFailure::Lost("no answer in time".to_owned())),
        Some(Ok(answer)) => return Verdict::Answered(answer),
        Some(Err(status)) => status,
    };
    if let Some(error) = tls_outcome.error() {
        // TLS failed during the call: a broken connection.
        return Verdict::Elsewhere(NodeFailure::Lost(error.to_string()));
    }
    of_status(&status, change)
}

fn of_status<T>(status: &Status, change: bool) -> Verdict<T> {
    let reason = status
        .get_details_error_info()
        .filter(|info| info.domain == DOMAIN)
        .map(|info| Reason::from(info.reason.as_str()));
    let failure = Failure::answered(status.code(), reason.clone(), status.message());
    let data = FailureData {
        row: failure.data.row,
        ..data_of(status)
    };
    let failure = failure.with_data(data);
    match (status.code(), &reason) {
        (_, Some(Reason::OutcomeUnknown)) if change => {
            let since = metadata::since(status.metadata());
            Verdict::Elsewhere(NodeFailure::Unsure(Box::new(failure), since))
        }
        // A read that was forwarded to a leader that failed: it can be retried.
        (_, Some(Reason::OutcomeUnknown)) => Verdict::Elsewhere(NodeFailure::Lost(failure.message)),
        // Nodes give this code with a reason only to calls that they have not executed.
        (Code::Unavailable, Some(_)) => Verdict::Elsewhere(NodeFailure::NotNow(Box::new(failure))),
        (Code::DeadlineExceeded, Some(_)) if !change => {
            Verdict::Elsewhere(NodeFailure::NotNow(Box::new(failure)))
        }
        (_, Some(reason)) if reasons::is_settled(reason) => Verdict::Settled(failure),
        (_, Some(_)) => Verdict::Refused(failure),
        // Without a reason, these codes come from the transport: a broken connection or a timeout.
        (
            Code::Unavailable
            | Code::DeadlineExceeded
            | Code::Cancelled
            | Code::Unknown
            | Code::Internal
            | Code::DataLoss,
            None,
        ) => Verdict::Elsewhere(NodeFailure::Lost(cause_of(status))),
        (_, None) => Verdict::Refused(failure),
    }
}

/// Whether the connection broke during a call, as when the process of the node ends. A status that a node has sent has
/// no source.
pub(super) fn is_broken(status: &Status) -> bool {
    status.source().is_some() && !matches!(status.code(), Code::Cancelled | Code::DeadlineExceeded)
}

fn cause_of(status: &Status) -> String {
    match status.source() {
        Some(cause) => chain(cause),
        None if status.message().is_empty() => status.code().description().to_owned(),
        None => status.message().to_owned(),
    }
}

/// The failed attempts of one call.
pub(super) struct Attempts<'a> {
    /// The operation, for messages: `add nas.lan`.
    operation: &'a str,
    /// The request key of a change; `None` for a read.
    key: Option<&'a RequestKey>,
    /// A log index from before the first attempt, if known.
    since: Option<Revision>,
    failed: Vec<(Endpoint, NodeFailure)>,
    /// The nodes whose connection broke during the call.
    broken: Vec<Endpoint>,
}

impl<'a> Attempts<'a> {
    /// No attempts yet. `key` is the request key of a change, `None` for a read.
    pub(super) fn new(operation: &'a str, key: Option<&'a RequestKey>) -> Self {
        Self {
            operation,
            key,
            since: key.and_then(|key| key.since),
            failed: Vec::new(),
            broken: Vec::new(),
        }
    }

    /// Adds a failed attempt.
    pub(super) fn add(&mut self, node: &Endpoint, failure: NodeFailure) {
        tracing::info!(%node, failure = %describe(&failure), "attempt failed");
        // After an attempt without any answer, a later node's index may be too high: the client's own one is used.
        if let (NodeFailure::Unsure(_, since), None) = (&failure, self.since()) {
            self.since = *since;
        }
        // This attempt had more time: it replaces the first one.
        self.failed
            .retain(|failed| *failed != (node.clone(), NodeFailure::Slow));
        self.failed.push((node.clone(), failure));
    }

    /// Notes that the connection to a node broke during the call. Returns whether the call must end: a request that
    /// has ended two nodes would also end the others.
    pub(super) fn add_broken(&mut self, node: &Endpoint) -> bool {
        if !self.broken.contains(node) {
            self.broken.push(node.clone());
        }
        self.broken.len() > 1
    }

    /// Adds an attempt that the user interrupted after it was sent.
    pub(super) fn add_interrupted(&mut self, node: &Endpoint) {
        self.add(
            node,
            match self.key {
                Some(_) => NodeFailure::Lost("interrupted".to_owned()),
                None => NodeFailure::Interrupted,
            },
        );
    }

    /// Whether the connection to the node timed out: it may answer if it gets more time.
    pub(super) fn was_slow(&self, node: &Endpoint) -> bool {
        self.failed
            .iter()
            .any(|(failed, failure)| failed == node && *failure == NodeFailure::Slow)
    }

    /// Whether the connection to the node broke before the answer.
    pub(super) fn was_lost(&self, node: &Endpoint) -> bool {
        self.failed
            .iter()
            .any(|(failed, failure)| failed == node && matches!(failure, NodeFailure::Lost(_)))
    }

    /// Whether a node has answered that the other one of its pair is absent.
    pub(super) fn has_absent_node(&self) -> bool {
        self.failed
            .iter()
            .any(|(_, failure)| failure.pair().is_some())
    }

    /// A log index from before the first attempt, for the next one; `None` if no earlier attempt may be applied.
    pub(super) fn since(&self) -> Option<Revision> {
        let seen = self.key.filter(|_| self.may_be_applied());
        self.since.or(seen.map(|key| key.seen))
    }

    /// Whether the change may be applied already.
    pub(super) fn may_be_applied(&self) -> bool {
        let unknown = |failure: &NodeFailure| {
            matches!(failure, NodeFailure::Lost(_) | NodeFailure::Unsure(..))
        };
        self.key.is_some_and(|key| {
            // An earlier command may have sent it.
            key.since.is_some() || self.failed.iter().any(|(_, failure)| unknown(failure))
        })
    }

    /// The failure of the whole call. An unknown outcome takes precedence, then an interrupt, then TLS errors (which
    /// the user can fix), then the reason of a node that could continue alone, then the last reason of a node.
    pub(super) fn failure(self) -> Failure {
        let list: Vec<String> = self
            .failed
            .iter()
            .map(|(node, failure)| format!("{node}: {}", describe(failure)))
            .collect();
        let mut list = list.join("; ");
        let is_fatal = self.broken.len() > 1;
        if is_fatal {
            list.push_str(
                "; the request is not sent again, because it may have ended these two nodes: read their logs, \
                 and check their memory before you repeat it",
            );
        }
        let operation = self.operation;
        if let (Some(RequestKey { command: id, .. }), true, Some(since)) =
            (self.key, self.may_be_applied(), self.since())
        {
            let mut failure = Failure::of(
                reasons::OUTCOME_UNKNOWN,
                format!("outcome unknown: {operation} ({list})"),
            )
            .hint(format!(
                "run the command again with --request-id {id} --request-since {since}: it is applied at most once; \
                 if the outcome stays unknown, check the current state, then run the command without these flags"
            ));
            failure.data.since = Some(since);
            return failure;
        }
        if let Some((_, NodeFailure::Interrupted)) = self.failed.last() {
            return Failure::of(
                reasons::INTERRUPTED,
                format!("interrupted: {operation} ({list})"),
            );
        }
        if is_fatal {
            return Failure::of(reasons::UNREACHABLE, format!("cannot {operation}: {list}"));
        }
        let tls = self.failed.iter().find_map(|(_, failure)| match failure {
            NodeFailure::Tls(refusal) => Some(refusal),
            _ => None,
        });
        if let Some(refusal) = tls {
            return Failure::of(
                refusal.row(),
                format!("cannot {operation}: TLS failed ({list})"),
            );
        }
        let answers = self.failed.iter().filter_map(|(_, failure)| match failure {
            NodeFailure::NotNow(failure) => Some(&**failure),
            _ => None,
        });
        if let Some(answered) = answers.max_by_key(|answer| answer.data.pair.is_some()) {
            let mut failure = answered.clone();
            // In a pair, the absent node is the whole cause, whichever call of a command has met it.
            if failure.data.pair.is_none() {
                failure.message = format!("cannot {operation}: {list}");
            }
            // One node that hears a leader shows that the cluster has one.
            let is_heard = self.failed.iter().any(|(_, attempt)| {
                matches!(attempt, NodeFailure::NotNow(answer) if answer.data.is_leader_uncalled)
            });
            failure.data.is_leader_uncalled = is_heard;
            return failure;
        }
        Failure::of(
            reasons::UNREACHABLE,
            format!("cannot {operation}: no node answers ({list})"),
        )
    }
}

/// The reason of a failed attempt, for people.
pub(super) fn describe(failure: &NodeFailure) -> String {
    match failure {
        NodeFailure::Unreachable(cause) => cause.clone(),
        NodeFailure::Slow => "connection timed out".to_owned(),
        NodeFailure::Tls(refusal) => refusal.to_string(),
        NodeFailure::NotNow(failure)
        | NodeFailure::Unsure(failure, _)
        | NodeFailure::Refused(failure) => failure.message.clone(),
        NodeFailure::Lost(cause) => format!("sent, but not answered: {cause}"),
        NodeFailure::NoTime => "not tried: no time was left".to_owned(),
        NodeFailure::Interrupted => "interrupted before its answer".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::RequestId;
    use proto::metadata::REQUEST_SINCE;
    use reports::failure::Exit;
    use tonic_types::ErrorDetails;

    fn status(code: Code, reason: &str) -> Status {
        let details = ErrorDetails::with_error_info(reason, DOMAIN, []);
        Status::with_error_details(code, "the message", details)
    }

    fn node_failure(status: &Status, change: bool) -> Option<NodeFailure> {
        match of_status::<()>(status, change) {
            Verdict::Elsewhere(failure) => Some(failure),
            Verdict::Answered(()) | Verdict::Settled(_) | Verdict::Refused(_) => None,
        }
    }

    fn call_failure(key: Option<&RequestKey>, failures: &[NodeFailure]) -> Failure {
        let mut attempts = Attempts::new("add nas.lan", key);
        for failure in failures {
            attempts.add(&"a:1".parse().unwrap(), failure.clone());
        }
        attempts.failure()
    }

    fn key(since: Option<u64>) -> RequestKey {
        let id = RequestId::parse("r-1").unwrap();
        RequestKey::new(id, since.map(Revision::new))
    }

    /// The leader looks a request up before it decides, so these reasons also hold for every earlier attempt.
    #[test]
    fn a_rejection_by_the_records_settles_earlier_attempts() {
        for (code, reason) in [
            (Code::NotFound, "NOT_FOUND"),
            (Code::Aborted, "VERSION_MISMATCH"),
            (Code::Aborted, "OVERTAKEN"),
            (Code::AlreadyExists, "SNAPSHOT_TAKEN"),
        ] {
            let verdict = of_status::<()>(&status(code, reason), true);
            assert!(matches!(verdict, Verdict::Settled(_)), "{reason}");
        }
        for (code, reason) in [
            (Code::Aborted, "REQUEST_KNOWN"),
            (Code::PermissionDenied, "PERMISSION_DENIED"),
            (Code::Aborted, "UNKNOWN_TO_THIS_VERSION"),
        ] {
            let verdict = of_status::<()>(&status(code, reason), true);
            assert!(matches!(verdict, Verdict::Refused(_)), "{reason}");
        }
    }

    #[test]
    fn a_failure_has_the_values_that_the_node_has_sent() {
        let failure = |reason: Reason, key: &str| {
            let known = [(key.to_owned(), "true".to_owned())];
            let details = ErrorDetails::with_error_info(reason, DOMAIN, known);
            let status = Status::with_error_details(Code::Unavailable, "the message", details);
            call_failure(None, &[node_failure(&status, false).unwrap()])
        };
        assert!(
            failure(Reason::NoQuorum, metadata::LEADER_UNCALLED)
                .data
                .is_leader_uncalled
        );
        let refused = failure(Reason::VoteFolder, metadata::READ_ONLY);
        assert!(refused.data.is_read_only);
    }

    #[test]
    fn a_refused_call_is_not_sent_to_another_node() {
        for (code, reason) in [
            (Code::InvalidArgument, "INVALID_ARGUMENT"),
            (Code::NotFound, "NOT_FOUND"),
            (Code::AlreadyExists, "DUPLICATE"),
            (Code::Aborted, "VERSION_MISMATCH"),
            (Code::PermissionDenied, "PERMISSION_DENIED"),
            (Code::Internal, "INTERNAL"),
        ] {
            assert_eq!(node_failure(&status(code, reason), true), None, "{reason}");
        }
        for reason in ["NO_LEADER", "NO_QUORUM", "BUSY", "SHUTTING_DOWN"] {
            let answer = node_failure(&status(Code::Unavailable, reason), true);
            assert!(matches!(answer, Some(NodeFailure::NotNow(_))), "{reason}");
        }
    }

    #[test]
    fn a_transport_error_leaves_the_outcome_unknown() {
        for code in [
            Code::Unavailable,
            Code::Unknown,
            Code::Internal,
            Code::Cancelled,
            Code::DeadlineExceeded,
        ] {
            let answer = node_failure(&Status::new(code, "line"), true);
            assert!(matches!(answer, Some(NodeFailure::Lost(_))), "{code:?}");
        }
        let foreign = ErrorDetails::with_error_info("NO_QUORUM", "elsewhere", []);
        let foreign = Status::with_error_details(Code::Unavailable, "m", foreign);
        assert!(matches!(
            node_failure(&foreign, true),
            Some(NodeFailure::Lost(_))
        ));
    }

    #[test]
    fn an_unknown_outcome_takes_precedence_over_later_errors() {
        let request = key(None);
        let unknown = status(Code::DeadlineExceeded, "OUTCOME_UNKNOWN");
        let unsure = node_failure(&unknown, true).unwrap();
        let refused = NodeFailure::Unreachable("connection refused".to_owned());
        let failure = call_failure(Some(&request), &[unsure, refused.clone()]);
        assert_eq!(failure.exit, Exit::OutcomeUnknown);
        assert!(failure.hint.unwrap().contains("--request-id r-1"));
        assert!(failure.message.contains("connection refused"));

        // A read changes nothing, so its outcome cannot be unknown.
        let lost = NodeFailure::Lost("broken pipe".to_owned());
        let forwarded = node_failure(&unknown, false).unwrap();
        for first in [lost, forwarded] {
            let failure = call_failure(None, &[first, refused.clone()]);
            assert_eq!(failure.exit, Exit::Unavailable);
        }
    }

    #[test]
    fn a_retry_names_a_log_index_from_before_the_first_attempt() {
        let unsure = |since: Option<u64>| {
            let mut status = status(Code::DeadlineExceeded, "OUTCOME_UNKNOWN");
            if let Some(since) = since {
                status.metadata_mut().insert(REQUEST_SINCE, since.into());
            }
            node_failure(&status, true).unwrap()
        };
        let lost = NodeFailure::Lost("broken pipe".to_owned());
        let down = NodeFailure::Unreachable("connection refused".to_owned());
        let new = key(None);
        let after_read = key(None).after(Some(Revision::new(5)));
        for (key, failures, since) in [
            (&new, vec![down.clone()], None),
            (&new, vec![unsure(Some(41))], Some(41)),
            (&new, vec![unsure(Some(41)), lost.clone()], Some(41)),
            // The first attempt was not answered: the index of the second node may be too high.
            (&new, vec![lost.clone(), unsure(Some(41))], Some(0)),
            (&new, vec![unsure(None)], Some(0)),
            (&after_read, vec![lost.clone()], Some(5)),
            (&after_read, vec![down.clone()], None),
            (&key(Some(7)), vec![lost.clone(), unsure(Some(41))], Some(7)),
        ] {
            let mut attempts = Attempts::new("add nas.lan", Some(key));
            for failure in &failures {
                attempts.add(&"a:1".parse().unwrap(), failure.clone());
            }
            assert_eq!(attempts.since(), since.map(Revision::new), "{failures:?}");
            if let Some(since) = since {
                let hint = attempts.failure().hint.unwrap();
                assert!(
                    hint.contains(&format!("--request-since {since}:")),
                    "{hint}"
                );
            }
        }
    }

    #[test]
    fn a_hint_names_the_request_id_of_the_whole_command() {
        let part = key(None).part("name").unwrap();
        assert_eq!(part.id.as_str(), "r-1/name");
        let lost = NodeFailure::Lost("broken pipe".to_owned());
        let hint = call_failure(Some(&part), &[lost]).hint;
        assert!(hint.unwrap().contains("--request-id r-1 "));
    }

    #[test]
    fn a_tls_error_takes_precedence_over_unreachable_nodes() {
        let down = NodeFailure::Unreachable("connection refused".to_owned());
        let tls = NodeFailure::Tls(Refusal::UnknownCa);
        let failure = call_failure(None, &[down.clone(), tls, down]);
        assert_eq!(failure.exit, Exit::NotPermitted);
        assert_eq!(failure.reason.as_str(), "TLS_UNKNOWN_CA");
    }

    #[test]
    fn a_reason_of_a_node_takes_precedence_over_unreachable_nodes() {
        let no_quorum = node_failure(&status(Code::Unavailable, "NO_QUORUM"), true).unwrap();
        let down = NodeFailure::Unreachable("connection refused".to_owned());
        let request = key(None);
        let failure = call_failure(Some(&request), &[no_quorum, down]);
        assert_eq!(failure.exit, Exit::Unavailable);
        assert_eq!(failure.reason.as_str(), "NO_QUORUM");
    }
}
