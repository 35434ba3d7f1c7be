//! The answer to an append request, as nodes exchange it. Unlike openraft's result, it repeats no log id of the request.

use openraft::raft::AppendError;

use super::{AppendResult, RaftLogId, RaftVote};

/// The answer to an [`AppendEntriesRequest`](super::AppendEntriesRequest).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendEntriesResponse {
    /// The follower has flushed all entries.
    Success,
    /// The follower has flushed the entries up to this one.
    PartialSuccess(Option<RaftLogId>),
    /// The follower lacks the entry before the first one.
    Conflict,
    /// The follower has this later vote.
    HigherVote(RaftVote),
}

impl AppendEntriesResponse {
    /// The result of a request that continues after `previous`, up to `last`. `None`: a conflict before the first log entry,
    /// where all logs match.
    pub fn into_result(
        self,
        previous: Option<RaftLogId>,
        last: Option<RaftLogId>,
    ) -> Option<AppendResult> {
        Some(match self {
            Self::Success => Ok(last),
            Self::PartialSuccess(flushed) => Ok(flushed),
            Self::Conflict => Err(AppendError::Conflict {
                log_id: previous?,
                hint: None,
            }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

impl From<AppendResult> for AppendEntriesResponse {
    fn from(result: AppendResult) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }
}
