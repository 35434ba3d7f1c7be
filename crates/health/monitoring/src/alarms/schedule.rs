//! Chooses the next message for a hook or a destination, and the pause after a failure.

use super::{AlarmKind, Message};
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
    /// When the last attempt has failed; `None` if there was none since the last delivery of any message.
    pub(super) failed_at: Option<Instant>,
}

impl<T: AsRef<Message>> Next<T> {
    /// Chooses among the messages that are due. Those that have failed come last, so a message that a service always
    /// rejects does not hold up the others. Otherwise the cluster comes first, and an address before its names.
    pub(super) fn among(unsent: Vec<Unsent<T>>, now: Instant) -> Self {
        let earliest = unsent.iter().map(|it| it.due_at).min();
        let due = unsent.into_iter().filter(|it| it.due_at <= now);
        let class = |it: &Unsent<T>| match AlarmKind::parse(&it.message.as_ref().alarm.kind) {
            Some(AlarmKind::NameMoved | AlarmKind::NameDown) => 2,
            Some(AlarmKind::AddressDown) => 1,
            _ => 0,
        };
        match due.min_by_key(|it| (it.failed_at, class(it), it.due_at)) {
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

impl AsRef<Self> for Message {
    fn as_ref(&self) -> &Self {
        self
    }
}

/// The pauses after failed attempts.
pub(super) const RETRIES: Backoff = Backoff::new(HOOK_REPEAT, HOOK_REPEAT_MAX);
