//! Command failures: exit status, reason code, message and hint. All combinations are in the table of [`reasons`].

mod file_lines;
pub mod reasons;

pub use file_lines::{FileLine, FileLines};
pub use hosts::error_chain::chain;

use crate::is_invisible;
use proto::Reason;
use reasons::FailureReason;
use std::fmt;
use tonic::Code;

/// The exit status of the process.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Exit {
    /// Any other failure.
    Failed = 1,
    /// Invalid arguments, settings or input; nothing was changed.
    Usage = 2,
    /// A conflict with existing data, or with another change.
    Conflict = 3,
    /// The named object does not exist.
    NotFound = 4,
    /// No node answers, or the cluster has no quorum.
    Unavailable = 5,
    /// The role does not permit the call, or TLS failed.
    NotPermitted = 6,
    /// A change was sent and not answered: it may be applied.
    OutcomeUnknown = 7,
    /// Ctrl-C or SIGTERM before a change; the status that shells use for SIGINT.
    Interrupted = 130,
}

/// Why a command failed, for users and scripts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The exit status.
    pub exit: Exit,
    /// The reason code: `UPPER_SNAKE`, stable across versions.
    pub reason: Reason,
    /// The problem and the object it is about.
    pub message: String,
    /// The next step for the user.
    pub hint: Option<String>,
    /// Invalid lines of an input file, if they are the cause.
    pub lines: FileLines,
    /// What programs need to know. The box keeps every `Result` small.
    pub data: Box<FailureData>,
}

/// The values of a failure that programs act on, so that none has to read the message.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FailureData {
    /// After an unknown outcome, the log index for the retry.
    pub since: Option<hosts::Revision>,
    /// The field of the request that is the cause.
    pub field: Option<String>,
    /// What is wrong with that field, without its name.
    pub detail: Option<String>,
    /// The name whose present use is the cause.
    pub name: Option<String>,
    /// Whether the tiebreaker's folder is read-only for a node.
    pub is_read_only: bool,
    /// Whether the node hears its leader, but cannot call it.
    pub is_leader_uncalled: bool,
    /// The node that lacks a quorum is one of a pair, and could continue alone.
    pub pair: Option<Pair>,
    /// The change would succeed if it may move its followed names; a person is asked this first.
    pub move_question: Option<String>,
    /// Whether the report has said all, so that only the exit status is left.
    pub is_reported: bool,
    /// The row of a failure that has arisen in this process. It tells apart the rows that share a reason.
    pub row: Option<FailureReason>,
}

/// The names of the two nodes of a pair, of which one does not answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pair {
    pub present: String,
    pub absent: String,
}

impl Pair {
    /// How changes become possible again.
    pub fn hint(&self) -> String {
        let absent = &self.absent;
        format!("an admin can continue without {absent}: `router-hosts cluster continue`")
    }
}

impl Failure {
    /// A failure with the reason, exit status and hint of this row.
    pub fn of(row: FailureReason, message: impl fmt::Display) -> Self {
        let FailureReason {
            reason, exit, hint, ..
        } = row;
        Self {
            exit,
            reason: Reason::from(reason),
            message: message.to_string(),
            hint: (!hint.is_empty()).then(|| hint.to_owned()),
            lines: FileLines::default(),
            data: Box::new(FailureData {
                row: Some(row),
                ..FailureData::default()
            }),
        }
    }

    /// An invalid argument; nothing was sent.
    pub fn usage(message: impl fmt::Display) -> Self {
        Self::of(reasons::INVALID_ARGUMENT, message)
    }

    /// Replaces the hint, by one that contains a value. All other hints are in the table.
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Whether the client certificate is revoked, or has expired for good.
    pub fn is_end_of_access(&self) -> bool {
        matches!(
            self.data.row,
            Some(reasons::TLS_OWN_REVOKED | reasons::TLS_OWN_ENDED)
        )
    }

    /// Adds the values that a node has sent with its error, and the words that follow from them.
    pub fn with_data(mut self, data: FailureData) -> Self {
        *self.data = data;
        if let Some(pair) = &self.data.pair {
            // The node's own words count votes.
            self.message = format!(
                "{} does not answer, and {} waits for it",
                pair.absent, pair.present
            );
            let hint = pair.hint();
            return self.hint(hint);
        }
        if !self.data.is_leader_uncalled {
            return self;
        }
        self.hint(
            "the leader may have got another address: run `router-hosts status` there as root, which then prints the \
             command; otherwise permit that port in the leader's firewall",
        )
    }

    /// Adds the invalid lines of an input file.
    pub fn lines(mut self, lines: FileLines) -> Self {
        self.lines = lines;
        self
    }

    /// The failure for an error status of a node. A known reason selects the exit status and the hint, else the gRPC
    /// code.
    pub fn answered(code: Code, reason: Option<Reason>, message: &str) -> Self {
        let row = reasons::answered(code, reason.as_ref());
        let failure = match message {
            "" if code == Code::Unimplemented => Self::of(
                row,
                "the node runs an earlier version, which does not know this command",
            ),
            "" => Self::of(row, format!("the node answered {code:?} without a message")),
            message => Self::of(row, message),
        };
        match reason {
            Some(reason) => Self { reason, ..failure },
            None => failure,
        }
    }
}

/// Prepares foreign text for a message: escapes control characters, which could change the terminal's content, and cuts
/// it after 160 characters.
pub fn escaped(text: &str) -> String {
    let mut shown = String::new();
    for (n, c) in text.chars().enumerate() {
        if n == SHOWN_CHARS_MAX {
            shown.push('…');
            break;
        }
        match c.is_control() || is_invisible(c) || matches!(c, '\u{200c}' | '\u{200d}') {
            true => shown.extend(c.escape_default()),
            false => shown.push(c),
        }
    }
    shown
}

/// Maximum length of escaped text: enough for a host name, and at most two lines on a terminal.
const SHOWN_CHARS_MAX: usize = 160;

#[cfg(test)]
mod tests;
