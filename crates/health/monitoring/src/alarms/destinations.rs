//! Decides what a node sends to one destination next. It reads no clock and sends nothing.
//!
//! The gossip entry of an alarm is open after the beginning was delivered, and closed after the end. A beginning is due
//! when this node and the leader have seen the problem for long enough, and an end after 30 s of evidence that it is
//! over. A node waits 20 s for each node of a lower rank, which may have no route to the destination.

use super::alarm::Missed;
use super::gossip::{Gossip, GossipEntry, SENT};
use super::schedule::{RETRIES, Unsent};
use super::seen::{Finding, Receiver};
use super::{Alarm, AlarmKind, Message, Next, OpenAlarm, Outlook, Phase};
use crate::limits::ALARM_OVER;
use hosts::trust::Destination;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// A request to a destination.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Post {
    /// The message for the destination.
    pub message: Message,
    /// The counter of the alarm's gossip entry after the delivery. A heartbeat has none.
    counter: Option<u64>,
}

/// What one node remembers about one destination.
#[derive(Debug)]
pub struct Due<'a> {
    destination: &'a Destination,
    /// How the keys of the destination's gossip entries begin.
    prefix: String,
    waiting: BTreeMap<MessageKey, Attempt>,
    /// The beginnings that were due and not delivered, by id. The end of such an alarm is sent all the same.
    owed: BTreeMap<String, Owed>,
    /// The counter of the open gossip entry of `NO_QUORUM` at a time when this node had a leader. The sender of that
    /// alarm may never return to end it, and the next loss of the majority must be sent all the same.
    outlived: Option<u64>,
    /// [`Gossip::next_end`].
    next_end: u64,
    /// The sum of the counters of the destination's gossip entries. It rises with each delivery.
    deliveries: u64,
    /// When this node last learned of a delivery by another node.
    other_sent_at: Option<Instant>,
    /// Nothing is sent before this moment.
    paused_until: Option<Instant>,
    /// The pause after the last failure; zero after a success.
    backoff: Duration,
}

/// Identifies one beginning or one end of an alarm.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MessageKey {
    id: String,
    counter: Option<u64>,
}

/// The history of a message that this node has not delivered.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    waiting_since: Instant,
    failed_at: Option<Instant>,
}

#[derive(Debug)]
struct Owed {
    alarm: OpenAlarm,
    missed: Missed,
    /// The counter of the gossip entry. Another counter means that a node has delivered a message since.
    counter: u64,
}

/// When a message is due, before ranks and pauses.
enum Earliest {
    At(Instant),
    /// After it has waited here for so long.
    After(Duration),
}

impl<'a> Due<'a> {
    /// The state of a node that has sent nothing yet.
    pub fn new(destination: &'a Destination) -> Self {
        Self {
            destination,
            prefix: gossip_prefix(destination),
            waiting: BTreeMap::new(),
            owed: BTreeMap::new(),
            outlived: None,
            next_end: 0,
            deliveries: 0,
            other_sent_at: None,
            paused_until: None,
            backoff: Duration::ZERO,
        }
    }

    /// The request to send now, or when to ask again if nothing changes.
    pub fn next(&mut self, outlook: &Outlook, gossip: &Gossip, now: Instant) -> Next<Post> {
        if self.destination.is_heartbeat {
            return self.next_heartbeat(outlook, now);
        }
        let deliveries = self.count_deliveries(gossip);
        if deliveries != self.deliveries {
            (self.deliveries, self.other_sent_at) = (deliveries, Some(now));
        }
        self.next_end = gossip.next_end();
        let before = std::mem::take(&mut self.waiting);
        let mut all = Vec::new();
        for (post, earliest) in self.unsent(outlook, gossip, now) {
            let attempt = before.get(&post.key()).copied().unwrap_or(Attempt {
                waiting_since: now,
                failed_at: None,
            });
            self.waiting.insert(post.key(), attempt);
            let due = match earliest {
                Earliest::At(moment) => moment.max(attempt.waiting_since),
                Earliest::After(time) => attempt.waiting_since + time,
            };
            // While another node sends, this one keeps waiting.
            let turn = due.max(self.other_sent_at.unwrap_or(due)) + RANK_TIME * outlook.rank;
            all.push(Unsent {
                message: post,
                due_at: turn.max(self.paused_until.unwrap_or(turn)),
                failed_at: attempt.failed_at,
            });
        }
        // A beginning that is overdue keeps its turn while its problem comes and goes.
        for (key, attempt) in before {
            if key.counter.is_some_and(|it| it % 2 == 1) && self.owed.contains_key(&key.id) {
                self.waiting.entry(key).or_insert(attempt);
            }
        }
        Next::among(all, now)
    }

    /// The leader sends heartbeats, and another node while all before it fail. A node without a leader sends none.
    fn next_heartbeat(&mut self, outlook: &Outlook, now: Instant) -> Next<Post> {
        let is_turn = outlook.has_leader && outlook.turns.contains(&self.destination.name);
        self.paused_until = self.paused_until.filter(|until| is_turn && now < *until);
        match self.paused_until {
            Some(until) => Next::WaitUntil(until),
            None if is_turn => Next::Send(Post {
                message: test_message("", true),
                counter: None,
            }),
            None => Next::Idle,
        }
    }

    /// The messages that no node has delivered.
    fn unsent(
        &mut self,
        outlook: &Outlook,
        gossip: &Gossip,
        now: Instant,
    ) -> Vec<(Post, Earliest)> {
        let (prefix, after) = (&self.prefix, self.destination.after);
        let entry = |id: &str| gossip.get(&format!("{prefix}{id}"));
        let open = gossip.below(prefix).filter(|(_, entry)| entry.is_open());
        let open = Vec::from_iter(
            open.map(|(id, entry)| (OpenAlarm::parse(id, &entry.text), entry.counter)),
        );
        let is_no_quorum = |alarm: &OpenAlarm| alarm.kind == AlarmKind::NoQuorum.as_str();
        let no_quorum = open
            .iter()
            .find(|(alarm, _)| is_no_quorum(alarm))
            .map(|(_, counter)| *counter);
        self.outlived = no_quorum.filter(|it| outlook.has_leader || self.outlived == Some(*it));
        let known = open
            .iter()
            .filter(|(it, _)| !is_no_quorum(it) || self.outlived.is_none());
        let receiver = Receiver {
            open: known.map(|(it, _)| (&*it.id, it)).collect(),
            names_max: if self.destination.summary {
                0
            } else {
                NAMES_MAX
            },
            only_causes: self.destination.summary,
            after,
        };
        self.owed.retain(|id, it| {
            // The loop below adds a present alarm again, unless a summary stands for it now.
            let is_present = outlook.seen.finding(&receiver, &it.alarm) == Finding::Present;
            entry(id).counter == it.counter && !(is_present && outlook.confirmed.contains(id))
        });
        let is_confirmed = |alarm: &Alarm| outlook.confirmed.contains(&alarm.id);
        let mut all = Vec::new();
        for (due, alarm) in outlook.seen.beginnings(&receiver, &is_confirmed, now) {
            let message = Message::beginning(&alarm, str::to_owned);
            let counter = entry(&alarm.id).counter;
            if due + RANK_TIME * outlook.rank <= now {
                let (missed, alarm) = (Missed::new(&alarm, now), message.alarm.clone());
                self.owed.insert(
                    alarm.id.clone(),
                    Owed {
                        alarm,
                        missed,
                        counter,
                    },
                );
            }
            all.push((Post::after(counter, message), Earliest::At(due)));
        }
        let told = open.iter().map(|(alarm, counter)| (alarm, *counter, None));
        let owed = self
            .owed
            .values()
            .map(|it| (&it.alarm, it.counter, Some(&it.missed)));
        for (alarm, counter, missed) in told.chain(owed) {
            if let Finding::Over(text) = outlook.seen.finding(&receiver, alarm) {
                let text = missed.map(|it| it.explain(&text)).unwrap_or(text);
                let earliest = Earliest::After(ALARM_OVER.min(after));
                all.push((Post::after(counter, alarm.end(text)), earliest));
            }
        }
        all
    }

    /// The key and the gossip entry that tell the other nodes of the delivery of `post`; `None` for a heartbeat.
    pub fn receipt(&self, Post { message, counter }: &Post) -> Option<(String, GossipEntry)> {
        let counter = (*counter)?;
        let text = match message.phase {
            Phase::Begins(_) => message.alarm.line(),
            Phase::Ends => self.next_end.to_string(),
        };
        let key = format!("{}{}", self.prefix, message.alarm.id);
        Some((key, GossipEntry { counter, text }))
    }

    /// Records an attempt that has ended at `now`. After a delivery, `gossip` has its [`Self::receipt`].
    pub fn tried(&mut self, post: &Post, is_sent: bool, gossip: &Gossip, now: Instant) {
        let pause = match (is_sent, self.destination.is_heartbeat) {
            (true, true) => HEARTBEAT_INTERVAL,
            (true, false) => Duration::from_secs(1),
            (false, _) => RETRIES.after(self.backoff),
        };
        self.paused_until = Some(now + pause);
        self.backoff = if is_sent { Duration::ZERO } else { pause };
        if is_sent {
            self.deliveries = self.count_deliveries(gossip);
            self.waiting.values_mut().for_each(|it| it.failed_at = None);
        } else if let Some(attempt) = self.waiting.get_mut(&post.key()) {
            attempt.failed_at = Some(now);
        }
    }

    fn count_deliveries(&self, gossip: &Gossip) -> u64 {
        let counters = gossip.below(&self.prefix).map(|(_, entry)| entry.counter);
        counters.fold(0, u64::wrapping_add)
    }
}

impl AsRef<Message> for Post {
    fn as_ref(&self) -> &Message {
        &self.message
    }
}

impl Post {
    /// The request that follows the gossip entry with this counter. A beginning has the next odd counter, and an end
    /// the next even one.
    fn after(counter: u64, message: Message) -> Self {
        let counter = Some(match message.phase {
            Phase::Begins(_) => counter.saturating_add(1) | 1,
            Phase::Ends => (counter | 1).saturating_add(1),
        });
        Self { message, counter }
    }

    fn key(&self) -> MessageKey {
        let (id, counter) = (self.message.alarm.id.clone(), self.counter);
        MessageKey { id, counter }
    }
}

/// A heartbeat, or the test of `node`.
pub fn test_message(node: &str, is_heartbeat: bool) -> Message {
    let (kind, text) = match is_heartbeat {
        true => ("HEARTBEAT", "router-hosts is running.".to_owned()),
        false => (
            "TEST",
            format!("{node} can send alarms to this destination."),
        ),
    };
    Message::without_problem(kind, node, text)
}

/// How the keys of the gossip entries about a destination begin. The id of an alarm follows.
pub(super) fn gossip_prefix(destination: &Destination) -> String {
    format!("{SENT}{} ", destination.key())
}

/// How long a node waits for each node of a lower rank: longer than an attempt and a poll.
const RANK_TIME: Duration = Duration::from_secs(20);

const HEARTBEAT_INTERVAL: Duration = Duration::from_mins(5);

/// The most open alarms about names of a destination without `summary`: they take a minute to send.
const NAMES_MAX: usize = 60;

#[cfg(test)]
pub(super) mod tests;
