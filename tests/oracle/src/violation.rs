//! Violations that the oracle can find, and a summary of the checks.

use thiserror::Error;

/// Numbers of checked operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// All operations.
    pub operations: usize,
    /// Acknowledged changes, including retries.
    pub acknowledged: usize,
    /// Acknowledged changes without an effect and without a log entry.
    pub unchanged: usize,
    /// Successful reads.
    pub reads: usize,
    /// Host sets of watches.
    pub sets: usize,
    /// Rejections whose reason was checked.
    pub rejected: usize,
    /// Rejections with the only reason that cannot be checked.
    pub unchecked: usize,
    /// Operations that the node did not try.
    pub refused: usize,
    /// Operations of unknown outcome.
    pub unknown: usize,
    /// Operations of unknown outcome that are in the log.
    pub unknown_done: usize,
}

/// A contradiction between the answers and the log.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Violation {
    /// An acknowledged change is not in the log, although it had an effect.
    #[error("{request} was acknowledged at revision {revision} but is not in the log")]
    Lost {
        /// The request id.
        request: String,
        /// The revision in the answer.
        revision: u64,
    },
    /// A request was accepted more than once.
    #[error("{request} was accepted at revisions {revisions:?}")]
    Twice {
        /// The request id.
        request: String,
        /// All revisions of the request.
        revisions: Vec<u64>,
    },
    /// The log has a change at another revision than the answer.
    #[error("{request} was acknowledged at revision {returned}, but the log has it at {found}")]
    WrongRevision {
        /// The request id.
        request: String,
        /// The revision in the answer.
        returned: u64,
        /// The revision in the log.
        found: u64,
    },
    /// A refused or rejected request is in the log.
    #[error("{request} was refused, but the log has it at revision {revision}")]
    AppliedAfterRefusal {
        /// The request id.
        request: String,
        /// The revision in the log.
        revision: u64,
    },
    /// The log has another change than the requested one.
    #[error("{request} requested {requested}, but the change at revision {revision} is {found}")]
    WrongChange {
        /// The request id.
        request: String,
        /// The revision in the log.
        revision: u64,
        /// The requested change.
        requested: String,
        /// The events in the log, and their outcome.
        found: String,
    },
    /// The log has a change that no client requested.
    #[error("no client has sent {request}, which is in the log at revision {revision}")]
    UnknownRequest {
        /// The request id.
        request: String,
        /// The revision in the log.
        revision: u64,
    },
    /// An operation was rejected for a reason that valid requests never get.
    #[error("operation {operation} was rejected for an unexpected reason: {reason}")]
    UnexpectedReason {
        /// Index of the operation in the history.
        operation: usize,
        /// The code and the reason.
        reason: String,
    },
    /// An answer differs from the log.
    #[error("operation {operation} returned {returned}, but revision {revision} has {found}")]
    WrongAnswer {
        /// Index of the operation in the history.
        operation: usize,
        /// The revision of the answer.
        revision: u64,
        /// The answer.
        returned: String,
        /// The content of the log.
        found: String,
    },
    /// An answer contains an index after the end of the log.
    #[error("operation {operation} returned index {index}, but the log ends at {last}")]
    IndexBeyondLog {
        /// Index of the operation in the history.
        operation: usize,
        /// The index in the answer.
        index: u64,
        /// The last index of the log.
        last: u64,
    },
    /// An operation saw an older state than another one that had ended before it began.
    #[error(
        "operation {operation} saw revision {revision}, but operation {earlier}, which had ended before it began, saw \
         {seen}"
    )]
    OutOfOrder {
        /// Index of the operation in the history.
        operation: usize,
        /// The revision that it saw or made.
        revision: u64,
        /// Index of the earlier operation.
        earlier: usize,
        /// The revision that the earlier operation saw or made.
        seen: u64,
    },
    /// Two edit sessions were open at the same time, and both took effect.
    #[error("the edit sessions of operations {first} and {second} were open at the same time")]
    OverlappingSessions {
        /// Index of the operation that finished the first session.
        first: usize,
        /// Index of the operation that finished the second one.
        second: usize,
    },
    /// A change stream differs from the log.
    #[error("change stream {stream} {what}")]
    ChangeStream {
        /// Index of the stream in the history.
        stream: usize,
        /// The difference.
        what: String,
    },
    /// A watched set does not match the hosts of its time.
    #[error("set {set} of watch {watch}: {what}")]
    WatchStream {
        /// Index of the watch in the history.
        watch: usize,
        /// Index of the set, from 0.
        set: usize,
        /// The difference.
        what: String,
    },
    /// The reason of a rejection was not true at any time during the call.
    #[error(
        "operation {operation} was rejected ({reason}), which was not true at any revision from {from} to {to}"
    )]
    FalseRejection {
        /// Index of the operation in the history.
        operation: usize,
        /// The reason in the answer.
        reason: String,
        /// The first revision that the call may have seen.
        from: u64,
        /// The last revision that the call may have seen.
        to: u64,
    },
}
