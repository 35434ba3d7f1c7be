//! The result of the resolver check of this node, for the status and for `--wait=answering`.

use hosts::Revision;
use proto::cluster::{ResolverCheck, publish_outcome, resolver_check};
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// What the check has found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolverState {
    /// The address of the resolver.
    pub address: SocketAddr,
    /// The newest revision whose check has ended; `None` before the first.
    pub answered: Option<Revision>,
    /// Whether the check waits for right answers to a change.
    pub is_checking: bool,
    /// The answer that has been wrong for 5 s or longer.
    pub wrong: Option<Wrong>,
    /// The last revisions whose check has ended although a deleted name still resolved, with that answer.
    pub lingering: Option<(RangeInclusive<Revision>, String)>,
}

/// A wrong or missing answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrong {
    /// The first of the attempts that have failed in a row.
    pub since: Instant,
    /// The revision that is checked.
    pub revision: Revision,
    /// What the resolver does, as the end of a sentence.
    pub answer: String,
}

impl ResolverState {
    /// The state before the first query.
    pub const fn new(address: SocketAddr) -> Self {
        Self {
            address,
            answered: None,
            is_checking: true,
            wrong: None,
            lingering: None,
        }
    }

    /// How long the answers have been wrong; zero during the first 5 s.
    pub fn wrong_for(&self) -> Duration {
        self.wrong
            .as_ref()
            .map_or(Duration::ZERO, |wrong| wrong.since.elapsed())
    }

    /// The wrong answer as a sentence.
    pub fn problem(&self) -> Option<String> {
        self.wrong
            .as_ref()
            .map(|wrong| format!("{} {}", self.address, wrong.answer))
    }

    pub(crate) fn to_wire(&self) -> ResolverCheck {
        let state = match (&self.wrong, self.is_checking) {
            (Some(_), _) => resolver_check::State::Wrong,
            (None, true) => resolver_check::State::Checking,
            (None, false) => resolver_check::State::Right,
        };
        let wrong = self.wrong.as_ref();
        ResolverCheck {
            address: self.address.to_string(),
            state: state.into(),
            answered_revision: self.answered.unwrap_or_default().get(),
            problem: wrong.map(|wrong| wrong.answer.clone()).unwrap_or_default(),
            wrong_revision: wrong.map_or(0, |wrong| wrong.revision.get()),
            wrong_seconds: self.wrong_for().as_secs(),
        }
    }

    /// Whether the check of this revision has ended, and no later one has found a wrong answer.
    fn has_ended(&self, revision: Revision) -> bool {
        self.answered >= Some(revision) && self.wrong.is_none()
    }
}

/// Waits until the resolver answers `revision`, or until `deadline`: a repeated hook may still correct a wrong answer.
/// Returns the result, and the answer unless it is right.
pub(crate) async fn wait_answering(
    mut state: watch::Receiver<ResolverState>,
    revision: Revision,
    deadline: Instant,
) -> (publish_outcome::Resolver, String) {
    // The state tells the result, also after the deadline or the end of the check.
    drop(timeout_at(deadline, state.wait_for(|now| now.has_ended(revision))).await);
    let now = state.borrow();
    let lingering = now.lingering.as_ref();
    let lingering = lingering.filter(|(revisions, _)| revisions.contains(&revision));
    let lingering = lingering.map(|(_, answer)| format!("{} {answer}", now.address));
    match now.problem().or(lingering) {
        Some(problem) => (publish_outcome::Resolver::Wrong, problem),
        None if now.has_ended(revision) => (publish_outcome::Resolver::Right, String::new()),
        None => (publish_outcome::Resolver::Pending, String::new()),
    }
}
