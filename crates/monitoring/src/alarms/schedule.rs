//! Chooses the next message for a hook or a destination, and the pause after a failure.

use cluster::backoff::Backoff;
use publish::limits::{HOOK_REPEAT, HOOK_REPEAT_MAX};
use tokio::time::Instant;

/// What a sender does next, unless the alarms change before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next<T> {
    /// It sends this now.
    Send(T),
    /// It has nothing to send before this moment.
    WaitUntil(Instant),
    /// It has nothing to send.
    Idle,
}

/// A message that was not delivered yet.
pub(super) struct Unsent<T> {
    pub(super) message: T,
    pub(super) due_at: Instant,
    /// When the last attempt has failed; `None` before the first.
    pub(super) failed_at: Option<Instant>,
}

impl<T> Next<T> {
    /// Chooses among the messages that are due. Those that have failed come last, so a message that a service always
    /// rejects does not hold up the others.
    pub(super) fn among(unsent: Vec<Unsent<T>>, now: Instant) -> Self {
        let earliest = unsent.iter().map(|it| it.due_at).min();
        let due = unsent.into_iter().filter(|it| it.due_at <= now);
        match due.min_by_key(|it| (it.failed_at, it.due_at)) {
            Some(chosen) => Self::Send(chosen.message),
            None => earliest.map_or(Self::Idle, Self::WaitUntil),
        }
    }

    /// The end of the wait, if there is one.
    pub const fn wake_at(&self) -> Option<Instant> {
        match self {
            Self::WaitUntil(moment) => Some(*moment),
            Self::Send(_) | Self::Idle => None,
        }
    }
}

/// The pauses after failed attempts.
pub(super) const RETRIES: Backoff = Backoff::new(HOOK_REPEAT, HOOK_REPEAT_MAX);
