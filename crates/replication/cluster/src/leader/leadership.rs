//! State that exists only while this node leads.

use super::subject::Subject;
use super::{Submission, WriteOperation};
use hosts::{Actor, EditToken, IdSeeds, Session, SessionError, Sessions, Timestamp};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// State of one term as leader, dropped with the term. A proposal names its term and is void in any other.
pub(super) struct Leadership {
    pub(super) term: u64,
    pub(super) sessions: Sessions,
    /// The origin of the session clock.
    pub(super) began: Instant,
    /// The time of the last change before.
    pub(super) last_stamp: Timestamp,
    /// The times of changes, and the ids of new hosts.
    pub(super) seeds: IdSeeds,
    /// The staged changes of an edit session are being committed: no further change can be staged until Raft answers.
    pub(super) finishing: bool,
    /// Shared with each change in parts, such as an import, until Raft answers.
    pub(super) long_changes: Arc<()>,
}

impl Leadership {
    /// Returns the term and the expiry of the open session.
    pub(super) fn open(&self) -> Option<(u64, Instant)> {
        let expires = self.sessions.expires()?;
        Some((self.term, self.began + expires))
    }

    /// Whether a change in parts is in the log, and perhaps not yet on the other nodes.
    pub(super) fn has_long_change(&self) -> bool {
        Arc::strong_count(&self.long_changes) > 1
    }

    /// The time on the session clock.
    pub(super) fn now(&self) -> Duration {
        self.began.elapsed()
    }

    /// The time of a change while no clock of the cluster is set: it continues from the last change before this term.
    pub(super) fn time_without_clock(&self, earliest: Timestamp) -> Timestamp {
        let passed = u64::try_from(self.now().as_millis()).unwrap_or(u64::MAX);
        let origin = self.last_stamp.max(earliest).as_millis();
        Timestamp::from_millis(origin.saturating_add(passed))
    }

    pub(super) fn expire(&mut self) {
        let now = self.now();
        if let Some(session) = self.sessions.expire(now) {
            tracing::info!(%session, "edit session expired");
        }
    }

    pub(super) fn session(
        &mut self,
        token: &EditToken,
        by: &Actor,
    ) -> Result<&mut Session, SessionError> {
        let now = self.now();
        self.sessions.session(token, by, now)
    }

    /// Collects the input of a decision, apart from the hosts.
    pub(super) fn subject(&mut self, Submission { order, by, .. }: &Submission) -> Subject {
        match order {
            WriteOperation::Command(command) => Subject::Command(Arc::clone(command)),
            WriteOperation::FinishEdit { token, rebase } => Subject::Session {
                token: *token,
                session: self.session(token, by).cloned().map(Box::new),
                rebase: *rebase,
            },
        }
    }
}
