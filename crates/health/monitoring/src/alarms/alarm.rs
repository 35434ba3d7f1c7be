//! An alarm, what is stored of it while it is open, and the message that hooks and destinations get.

use findings::{AlarmKind, Code, Subject, SubjectKind};
use hosts::Timestamp;
use std::time::Duration;
use tokio::time::Instant;

/// A problem of a node or of the cluster, as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alarm {
    /// 16 hexadecimal digits: the same for the same problem on every node, also if it returns later.
    pub id: String,
    /// The kind of problem.
    pub kind: AlarmKind,
    /// The node that has the problem. For a problem of the whole cluster, this node.
    pub node: String,
    /// The name, address or hook that the alarm is about; empty if kind and node say it all.
    pub object: String,
    /// The code of the problem.
    pub code: Code,
    /// What has the problem.
    pub subject: Subject,
    /// Whether the problem follows from the own verdicts of this node.
    pub is_alone: bool,
    /// For the move of a failover name: the nodes that cannot publish it.
    pub unpublished_on: Vec<String>,
    /// One sentence with the problem and the next step.
    pub text: String,
    /// One sentence for the time when it is over, unless the poll at that time has a better one.
    pub text_at_end: String,
    /// When this node first saw the problem, by its wall clock.
    pub since: Timestamp,
    /// The same moment on the monotonic clock, which measures how long the problem lasts.
    pub began: Instant,
    /// Whether the hooks of this node report the beginning. The leader reports other nodes, each node itself.
    pub is_reported_here: bool,
    /// Whether the last poll has found the problem. If not, it has found no evidence of an end either.
    pub is_present: bool,
    /// Since when only a recovery wait or the end of maintenance prolongs the alarm. It is not present meanwhile.
    pub prolonged_since: Option<Instant>,
    /// Whether the alarm does not wait, although others of its kind do: it is about an address of a name that has moved
    /// or is down, about a backup that has failed or is late, or about a full disk after a failed write.
    pub is_urgent: bool,
    /// When the problem has returned since it began, and after how many seconds without it. The longest pause is first.
    pub returns: Vec<(Instant, u64)>,
    /// The id of the alarm from which it follows, and when a poll last found that. It stays for a while after the end of
    /// that alarm, because what follows ends later.
    pub follows: Option<(String, Instant)>,
}

impl Alarm {
    /// When the alarm is sent to a hook or destination with this `after`. Only a pause that would have ended the alarm
    /// there restarts the wait. Clients notice a moved name at once, and a majority has confirmed its verdict.
    pub(super) fn due_at(&self, after: Duration) -> Instant {
        if self.is_urgent || matches!(self.kind, AlarmKind::NameMoved | AlarmKind::NameDown) {
            return self.began;
        }
        let mut returns = self.returns.iter();
        let restart = returns.rfind(|(_, pause)| Duration::from_secs(*pause) >= after);
        restart.map_or(self.began, |(at, _)| *at) + after
    }

    /// What is stored of the alarm. `clean` adapts the texts to the receiver.
    pub(crate) fn stored(&self, clean: fn(&str) -> String) -> OpenAlarm {
        OpenAlarm {
            id: self.id.clone(),
            kind: self.kind.as_str().to_owned(),
            node: clean(&self.node),
            text_at_end: clean(&self.text_at_end),
            finding: Some(StoredFinding {
                code: self.code.as_str().to_owned(),
                subject: self.subject.kind.named(&clean(&self.subject.name)),
                object: clean(&self.object),
                was_alone: self.is_alone,
            }),
        }
    }
}

/// What is stored of an alarm whose beginning was reported, so that another process or node can report the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenAlarm {
    /// [`Alarm::id`].
    pub id: String,
    /// [`AlarmKind::as_str`]. It stays text, because a node of a later version may store other kinds.
    pub kind: String,
    /// [`Alarm::node`].
    pub node: String,
    /// [`Alarm::text_at_end`].
    pub text_at_end: String,
    /// `None` in the short form, and for a test.
    pub finding: Option<StoredFinding>,
}

/// What is stored of the finding of an alarm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredFinding {
    /// [`Code::as_str`]. It stays text, because a node of a later version may store other codes.
    pub code: String,
    /// [`Alarm::subject`].
    pub subject: Subject,
    /// [`Alarm::object`].
    pub object: String,
    /// [`Alarm::is_alone`].
    pub was_alone: bool,
}

impl OpenAlarm {
    /// Reads either stored form. Missing parts are empty, and a later version may append further ones.
    pub(crate) fn parse(id: &str, stored: &str) -> Self {
        let mut parts = stored.split('\t').map(str::to_owned);
        let [
            kind,
            node,
            text_at_end,
            code,
            subject_kind,
            subject,
            object,
            source,
        ] = [(); 8].map(|()| parts.next().unwrap_or_default());
        let finding = (!code.is_empty()).then(|| StoredFinding {
            code,
            subject: SubjectKind::parse(&subject_kind)
                .unwrap_or_default()
                .named(&subject),
            object,
            was_alone: source == ALONE,
        });
        Self {
            id: id.to_owned(),
            kind,
            node,
            text_at_end,
            finding,
        }
    }

    /// The stored form, in a gossip entry and in the file `ALARMS`. Tabs separate its parts: kind, node, text of the end,
    /// code, kind and name of the subject, object, and `alone` or nothing. The short form has only the first three.
    pub(crate) fn line(&self) -> String {
        let mut parts: Vec<&str> = vec![&self.kind, &self.node, &self.text_at_end];
        if let Some(StoredFinding {
            code,
            subject,
            object,
            was_alone,
        }) = &self.finding
        {
            let source = if *was_alone { ALONE } else { "" };
            parts.extend([code, subject.kind.as_str(), &subject.name, object, source]);
        }
        Vec::from_iter(parts.iter().map(|part| part.replace('\t', " "))).join("\t")
    }

    /// The message that the alarm is over, with this text.
    pub(super) fn end(&self, text_at_end: String) -> Message {
        Message {
            alarm: Self {
                text_at_end,
                ..self.clone()
            },
            phase: Phase::Ends,
        }
    }
}

/// A beginning that was due and was not delivered.
#[derive(Clone, Debug)]
pub(super) struct Missed {
    text: String,
    began: Instant,
    /// When the problem was last present.
    pub(super) seen_at: Instant,
}

impl Missed {
    pub(super) fn new(alarm: &Alarm, now: Instant) -> Self {
        Self {
            text: alarm.text.clone(),
            began: alarm.began,
            seen_at: now,
        }
    }

    /// Adds what has happened to the text of the `end`.
    pub(super) fn explain(&self, end: &str) -> String {
        let seconds = (self.seen_at - self.began).as_secs().max(1);
        let lasted = humantime::format_duration(Duration::from_secs(seconds));
        format!(
            "{end} This alarm had lasted for {lasted}, and was not delivered: {}",
            self.text
        )
    }
}

/// The last part of a stored alarm that follows from the own verdicts of a node.
const ALONE: &str = "alone";

/// The message for a hook or a destination.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The alarm that the message is about.
    pub alarm: OpenAlarm,
    /// Whether the alarm begins or ends.
    pub phase: Phase,
}

/// Whether an alarm begins or ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Phase {
    /// It begins, with this text.
    Begins(String),
    /// It is over.
    Ends,
}

impl Message {
    /// The beginning of `alarm`. `clean` adapts the texts to the receiver.
    pub(super) fn beginning(alarm: &Alarm, clean: fn(&str) -> String) -> Self {
        Self {
            alarm: alarm.stored(clean),
            phase: Phase::Begins(clean(&alarm.text)),
        }
    }

    /// The beginning of a test or a heartbeat, which no problem has caused.
    pub(super) fn without_problem(kind: &str, node: &str, text: String) -> Self {
        Self {
            alarm: OpenAlarm {
                id: "0".repeat(16),
                kind: kind.to_owned(),
                node: node.to_owned(),
                text_at_end: String::new(),
                finding: None,
            },
            phase: Phase::Begins(text),
        }
    }

    /// `begins` or `ends`.
    pub const fn state(&self) -> &'static str {
        match self.phase {
            Phase::Begins(_) => "begins",
            Phase::Ends => "ends",
        }
    }

    /// The sentence for the operator.
    pub fn text(&self) -> &str {
        match &self.phase {
            Phase::Begins(text) => text,
            Phase::Ends => &self.alarm.text_at_end,
        }
    }
}
