//! Decides what a node sends to one destination next. It reads no clock and sends nothing.
//!
//! The note of an alarm is odd after its beginning was delivered, and even after its end. A beginning is due when this node
//! and the leader have seen the problem for long enough, and an end when neither has seen it for a while. Each node waits
//! 20 s for each node before it, which may have no route to the destination.

use hosts::trust::Destination;
use monitoring::Outlook;
use monitoring::cluster_status::destinations::note_prefix;
use monitoring::notes::Notes;
use publish::hooks::alarms::Alarm;
use publish::limits::{ALARM_OVER, HOOK_REPEAT, HOOK_REPEAT_MAX};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// A request to a destination.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub(super) id: String,
    pub(super) kind: String,
    begins: bool,
    node: String,
    text: String,
    /// The counter of its note after the delivery; 0 for a heartbeat or a test, which have none.
    pub(super) counter: u64,
    /// The text of that note: `KIND<tab>NODE<tab>TEXT OF THE END`, and empty after the end.
    pub(super) note: String,
}

/// What one node remembers about one destination.
pub(super) struct Due<'a> {
    destination: &'a Destination,
    prefix: String,
    /// By id and counter: since when a message has waited here, and when it has last failed.
    waiting: BTreeMap<(String, u64), (Instant, Option<Instant>)>,
    /// By id: the even counter and the text of the note, for a beginning that was due and not delivered.
    owed: BTreeMap<String, (u64, String)>,
    /// By id: the occurrence whose beginning was delivered.
    begun: BTreeMap<String, Instant>,
    /// The sum of the counters, and when another node has last raised it.
    progress: (u64, Option<Instant>),
    /// Nothing is sent before this.
    pause: Option<Instant>,
    failures: u32,
}

impl<'a> Due<'a> {
    pub(super) fn new(destination: &'a Destination) -> Self {
        Self {
            destination,
            prefix: note_prefix(destination),
            waiting: BTreeMap::new(),
            owed: BTreeMap::new(),
            begun: BTreeMap::new(),
            progress: (0, None),
            pause: None,
            failures: 0,
        }
    }

    /// The message to send now, or when to ask again if nothing changes.
    pub(super) fn next(
        &mut self,
        outlook: &Outlook,
        notes: &Notes,
        now: Instant,
    ) -> Result<Message, Option<Instant>> {
        if self.destination.is_heartbeat {
            let leads = outlook.has_leader && outlook.rank == 0;
            self.pause = self.pause.filter(|until| leads && now < *until);
            return match self.pause {
                None if leads => Ok(Message::test("", true)),
                until => Err(until),
            };
        }
        let sum = self.sum(notes);
        if sum != self.progress.0 {
            self.progress = (sum, Some(now));
        }
        let before = std::mem::take(&mut self.waiting);
        let mut all = Vec::new();
        for (message, not_before, rest) in self.unsent(outlook, notes, now) {
            let key = (message.id.clone(), message.counter);
            let (since, failed) = before.get(&key).copied().unwrap_or((now, None));
            self.waiting.insert(key, (since, failed));
            let due = (since + rest).max(not_before.unwrap_or(since));
            // While another node sends, this one keeps waiting.
            let turn = due.max(self.progress.1.unwrap_or(due)) + RANK_TIME * outlook.rank;
            all.push((turn.max(self.pause.unwrap_or(turn)), failed, message));
        }
        // A message that a service always rejects must not hold up the others.
        let due = all.iter().filter(|(at, ..)| *at <= now);
        match due.min_by_key(|(at, failed, _)| (*failed, *at)) {
            Some((.., message)) => Ok(message.clone()),
            None => Err(all.iter().map(|(at, ..)| *at).min()),
        }
    }

    /// The messages that no node has delivered, each with its earliest time and how long it must have waited.
    fn unsent(
        &mut self,
        outlook: &Outlook,
        notes: &Notes,
        now: Instant,
    ) -> Vec<(Message, Option<Instant>, Duration)> {
        let (prefix, after) = (&self.prefix, self.destination.after);
        let counter = |id: &str| notes.get(&format!("{prefix}{id}")).0;
        let open: Vec<_> = notes.below(prefix).filter(|(_, n, _)| n % 2 == 1).collect();
        let is_here = |id: &str| outlook.alarms.iter().any(|alarm| alarm.id == id);
        let is_confirmed = |id: &str| outlook.confirmed.iter().any(|one| one == id);
        self.owed.retain(|id, (n, _)| counter(id) == *n);
        self.begun.retain(|id, _| is_here(id));
        let mut all = Vec::new();
        for alarm @ Alarm { id, began, .. } in &outlook.alarms {
            let n = counter(id);
            // A leader that does not see the problem of a node that it cannot reach ends the alarm.
            let is_repeated = !outlook.has_leader && self.begun.get(id) == Some(began);
            if n % 2 == 1 {
                self.begun.insert(id.clone(), *began);
            } else if is_confirmed(id) && !is_repeated && open.len() < OPEN_MAX {
                let (message, at) = (
                    Message::beginning(alarm, n + 1),
                    *began + alarm.kind.wait(after),
                );
                if at <= now {
                    self.owed.insert(id.clone(), (n, message.note.clone()));
                }
                all.push((message, Some(at), Duration::ZERO));
            }
        }
        let owed = self
            .owed
            .iter()
            .map(|(id, (n, note))| (&**id, n.saturating_add(1), &**note));
        for (id, n, note) in open.into_iter().chain(owed) {
            if outlook.has_leader && !is_here(id) && !is_confirmed(id) {
                all.push((
                    Message::end(id, n.saturating_add(1), note),
                    None,
                    ALARM_OVER.min(after),
                ));
            }
        }
        all
    }

    /// Records an attempt that has ended at `now`. `notes` have its result.
    pub(super) fn tried(&mut self, message: &Message, is_sent: bool, notes: &Notes, now: Instant) {
        let pause = match (is_sent, self.destination.is_heartbeat) {
            (true, true) => HEARTBEAT_INTERVAL,
            (true, false) => Duration::from_secs(1),
            (false, _) => HOOK_REPEAT
                .saturating_mul(1 << self.failures.min(16))
                .min(HOOK_REPEAT_MAX),
        };
        self.pause = Some(now + pause);
        self.failures = if is_sent {
            0
        } else {
            self.failures.saturating_add(1)
        };
        if is_sent {
            self.progress.0 = self.sum(notes);
        } else if let Some((_, failed)) =
            self.waiting.get_mut(&(message.id.clone(), message.counter))
        {
            *failed = Some(now);
        }
    }

    fn sum(&self, notes: &Notes) -> u64 {
        notes
            .below(&self.prefix)
            .fold(0, |sum, (_, n, _)| sum.wrapping_add(n))
    }
}

impl Message {
    fn beginning(alarm: &Alarm, counter: u64) -> Self {
        let Alarm {
            id,
            node,
            text,
            text_at_end,
            ..
        } = alarm;
        let kind = alarm.kind.as_str();
        Self {
            id: id.clone(),
            kind: kind.to_owned(),
            begins: true,
            node: node.clone(),
            text: text.clone(),
            counter,
            note: format!("{kind}\t{node}\t{text_at_end}"),
        }
    }

    fn end(id: &str, counter: u64, note: &str) -> Self {
        let mut parts = note.splitn(3, '\t');
        let [kind, node, text] = [(); 3].map(|()| parts.next().unwrap_or_default().to_owned());
        Self {
            id: id.to_owned(),
            kind,
            begins: false,
            node,
            text,
            counter,
            note: String::new(),
        }
    }

    /// A heartbeat, or the test of `node`.
    pub(super) fn test(node: &str, is_heartbeat: bool) -> Self {
        let (kind, text) = match is_heartbeat {
            true => ("HEARTBEAT", "router-hosts is running.".to_owned()),
            false => (
                "TEST",
                format!("{node} can send alarms to this destination."),
            ),
        };
        Self {
            begins: true,
            ..Self::end(&"0".repeat(16), 0, &format!("{kind}\t{node}\t{text}"))
        }
    }

    /// One body for all services: each reads one of `text`, `message` and `content`.
    pub(super) fn to_json(&self, sender: &str) -> String {
        let state = if self.begins { "begins" } else { "ends" };
        let text = self
            .text
            .get(..self.text.floor_char_boundary(TEXT_BYTES_MAX));
        let node = if self.node.is_empty() {
            sender
        } else {
            &self.node
        };
        let body = serde_json::json!({
            "alarm": self.kind, "state": state, "node": node, "id": self.id, "sender": sender,
            "title": format!("{} {state}", self.kind), "text": text, "message": text, "content": text,
        });
        body.to_string()
    }
}

/// How long a node waits for each node before it: longer than an attempt and a poll.
const RANK_TIME: Duration = Duration::from_secs(20);

const HEARTBEAT_INTERVAL: Duration = Duration::from_mins(5);

/// Alarms of one destination that have begun and not ended. Those of all destinations fit into the notes.
const OPEN_MAX: usize = 60;

/// Three copies of the text fit into the 4 KiB that ntfy takes as a message.
const TEXT_BYTES_MAX: usize = 1000;

#[cfg(test)]
mod tests;
