//! The events of the cluster in a node's log: what has changed between two polls of the peer monitor.
//!
//! [`EventLog::observe`] is a pure function of the successive observations. It reads no clock and calls no node, and
//! equal observations give no event.
//!
//! ```text
//!                ┌─► open_problems ─┐
//! Observation ───┤                  ├─► rate_limit ─► Event
//!                └─► moves ─────────┘
//! ```

mod moves;
mod open_problems;
mod rate_limit;

use crate::alarms::Alarm;
use crate::problems::Survey;
use findings::Description;
use identity::uri_name::ClusterId;
use moves::Moves;
use open_problems::OpenProblems;
use rate_limit::RateLimit;
use std::time::Duration;
use tokio::time::Instant;
use tracing::field::display;

/// What a node remembers of earlier observations.
#[derive(Debug, Default)]
pub(crate) struct EventLog {
    problems: OpenProblems,
    moves: Moves,
    limit: RateLimit,
}

/// The result of one poll.
pub(crate) struct Observation<'a> {
    pub(crate) cluster: ClusterId,
    pub(crate) survey: &'a Survey,
    /// The problems of the survey.
    pub(crate) problems: &'a [Description],
    /// The alarms, including those that wait for evidence of their end.
    pub(crate) alarms: &'a [Alarm],
    pub(crate) at: Instant,
}

/// One line of the log.
#[derive(Debug)]
pub(crate) struct Event {
    topic: Topic,
    transition: Transition,
    priority: Priority,
    text: String,
    /// How long this node has seen the state that ends with the event.
    duration: Option<Duration>,
    /// How many earlier events of the topic the rate limit has left out.
    skipped: u32,
}

/// What a series of events is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Topic {
    code: &'static str,
    /// A node, a name or an address; empty for the cluster.
    subject: String,
    /// The id of the problem's alarm, which tells two hooks of one node apart.
    alarm: Option<String>,
}

#[derive(Clone, Copy, Debug)]
enum Transition {
    Began,
    Ended,
    Changed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    Info,
    Warning,
    Error,
}

impl EventLog {
    /// Returns the events that are due after this observation.
    pub(crate) fn observe(&mut self, observation: &Observation<'_>) -> Vec<Event> {
        let mut events = self.problems.observe(observation);
        events.extend(self.moves.observe(observation.survey, observation.at));
        self.limit.admit(events, observation.at)
    }
}

impl Event {
    /// Writes the event to the log.
    pub(crate) fn log(&self) {
        // A problem may quote the output of another program.
        let text = self.text.replace(char::is_control, " ");
        let code = display(self.topic.code);
        let event = display(match self.transition {
            Transition::Began => "began",
            Transition::Ended => "ended",
            Transition::Changed => "changed",
        });
        let subject = Some(self.topic.subject.as_str()).filter(|name| !name.is_empty());
        let duration_s = self.duration.map(|duration| duration.as_secs());
        let skipped = (self.skipped > 0).then_some(self.skipped);

        match self.priority {
            Priority::Info => tracing::info!(code, event, subject, duration_s, skipped, "{text}"),
            Priority::Warning => {
                tracing::warn!(code, event, subject, duration_s, skipped, "{text}")
            }
            Priority::Error => tracing::error!(code, event, subject, duration_s, skipped, "{text}"),
        }
    }
}

#[cfg(test)]
mod tests;
