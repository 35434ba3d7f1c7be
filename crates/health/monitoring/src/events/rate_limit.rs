//! Bounds the lines of a topic that flaps. The newest event of each topic is delayed, but never lost.

use super::{Event, Topic};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// A token bucket for each topic that has had events lately.
#[derive(Debug, Default)]
pub(super) struct RateLimit(BTreeMap<Topic, Bucket>);

#[derive(Debug)]
struct Bucket {
    /// When the topic may have a whole burst again.
    full_at: Instant,
    waiting: Option<Event>,
}

impl RateLimit {
    /// Returns those of the new `events`, and of the delayed ones, that may be logged `now`.
    pub(super) fn admit(&mut self, events: Vec<Event>, now: Instant) -> Vec<Event> {
        let mut admitted = Vec::new();
        for mut event in events {
            let bucket = self.0.entry(event.topic.clone()).or_insert(Bucket {
                full_at: now,
                waiting: None,
            });
            if let Some(replaced) = bucket.waiting.take() {
                event.skipped = replaced.skipped.saturating_add(1);
                // A filter for warnings must still find a problem that flaps.
                event.priority = event.priority.max(replaced.priority);
            }
            bucket.waiting = Some(event);
            if admitted.len() < LINES_PER_POLL_MAX {
                admitted.extend(bucket.release(now));
            }
        }

        let room = LINES_PER_POLL_MAX - admitted.len();
        let delayed = self.0.values_mut().filter_map(|bucket| bucket.release(now));
        admitted.extend(delayed.take(room));
        self.0
            .retain(|_, bucket| bucket.waiting.is_some() || now < bucket.full_at);
        admitted
    }
}

impl Bucket {
    /// Returns the waiting event if the bucket has a token.
    fn release(&mut self, now: Instant) -> Option<Event> {
        let full_at = self.full_at.max(now) + REFILL_TIME;
        if full_at > now + REFILL_TIME * BURST {
            return None;
        }
        let event = self.waiting.take()?;
        self.full_at = full_at;
        Some(event)
    }
}

/// The lines that a topic may have in a row: enough for five restarts of a node.
const BURST: u32 = 10;

/// The time in which a topic earns one more line.
const REFILL_TIME: Duration = Duration::from_mins(1);

/// One dead server can move thousands of names, whose lines would overflow the queue of the log.
const LINES_PER_POLL_MAX: usize = 200;
