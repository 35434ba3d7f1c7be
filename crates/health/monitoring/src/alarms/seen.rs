//! The alarms of one poll, and what follows from them for one hook or destination: which begin, and which are over.
//!
//! Alarms about the cluster have no limit. Alarms about names have one for each receiver; beyond it, one summary of each
//! kind stands for the rest.

use super::{Alarm, AlarmKind, OpenAlarm};
use crate::problems::alarm_id;
use findings::SubjectKind;
use findings::faults::failover::unpublished_move;
use hosts::sort;
use identity::uri_name::ClusterId;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use tokio::time::Instant;

/// What one poll has found.
pub struct Seen {
    /// The alarms, those about the cluster first.
    pub alarms: Vec<Alarm>,
    cluster: ClusterId,
    end: Box<End>,
}

/// The text of the end of an alarm that is not present, if there is evidence of that end.
type End = dyn Fn(&OpenAlarm) -> Option<String> + Send + Sync;

/// What a poll says about an open alarm.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Finding {
    Present,
    /// The problem is over, or its subject is gone. The text says which.
    Over(String),
    /// The poll cannot tell, so nothing is sent.
    Unknown,
}

/// A hook or a destination.
pub(super) struct Receiver<'a> {
    /// The alarms whose beginning it has, by id.
    pub(super) open: BTreeMap<&'a str, &'a OpenAlarm>,
    /// How many alarms about names it may have. It may always have [`LISTED`] of each kind.
    pub(super) names_max: usize,
    /// Whether it gets no alarm that follows from another one.
    pub(super) only_causes: bool,
    pub(super) after: Duration,
}

impl Seen {
    /// `end` returns the text of the end of an alarm that is not present, if there is evidence of that end.
    pub fn new(
        cluster: ClusterId,
        alarms: Vec<Alarm>,
        end: impl Fn(&OpenAlarm) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let end = Box::new(end);
        Self {
            alarms,
            cluster,
            end,
        }
    }

    /// The ids of the `chosen` alarms, and of their summaries.
    pub(crate) fn ids(&self, chosen: impl Fn(&Alarm) -> bool) -> Vec<String> {
        let chosen = || self.alarms.iter().filter(|it| chosen(it));
        let summaries = SUMMARIES
            .iter()
            .filter(|it| chosen().any(|alarm| alarm.kind == it.kind));
        let summaries = summaries.map(|it| self.summary_id(it.kind));
        chosen().map(|it| it.id.clone()).chain(summaries).collect()
    }

    /// The alarms whose beginning `receiver` lacks and this node `may_send`, each after the time when it is due.
    pub(super) fn beginnings(
        &self,
        receiver: &Receiver<'_>,
        may_send: &dyn Fn(&Alarm) -> bool,
        now: Instant,
    ) -> Vec<(Instant, Alarm)> {
        let due_at = |alarm: &Alarm| alarm.due_at(receiver.after);
        let mut counts = sort::map(SUMMARIES.iter().map(|Summary { kind, .. }| {
            let summary = self.summary_id(*kind);
            let open = receiver.open.values().filter(|it| it.kind == kind.as_str());
            (*kind, open.filter(|it| it.id != summary).count())
        }));
        let (mut all, mut left_out) = (Vec::new(), Vec::new());
        for alarm in self
            .untold(receiver)
            .filter(|it| it.is_present && may_send(it))
        {
            let is_full = counts.values().sum::<usize>() >= receiver.names_max;
            match counts.get_mut(&alarm.kind).filter(|_| due_at(alarm) <= now) {
                Some(count) if is_full && *count >= LISTED => left_out.push(alarm),
                count => {
                    count.into_iter().for_each(|count| *count += 1);
                    all.push(match receiver.only_causes && due_at(alarm) <= now {
                        true => self.with_moved_names(alarm),
                        false => alarm.clone(),
                    });
                }
            }
        }
        let summaries = SUMMARIES
            .iter()
            .filter_map(|it| self.summary(it, &left_out));
        all.extend(summaries.filter(|it| !receiver.open.contains_key(&*it.id) && may_send(it)));
        all.into_iter().map(|it| (due_at(&it), it)).collect()
    }

    /// What this poll says about an alarm that `receiver` has, or should have got.
    pub(super) fn finding(&self, receiver: &Receiver<'_>, open: &OpenAlarm) -> Finding {
        let is_it =
            |it: &&Summary| it.kind.as_str() == open.kind && self.summary_id(it.kind) == open.id;
        let summary = SUMMARIES.iter().find(is_it);
        let found = match summary {
            Some(summary) => self.untold(receiver).find(|it| it.kind == summary.kind),
            None => self.alarms.iter().find(|it| it.id == open.id),
        };
        let end = match found {
            Some(alarm) if alarm.is_present => return Finding::Present,
            Some(_) => None,
            None => (self.end)(open),
        };
        let rest = summary.filter(|summary| self.alarms.iter().any(|it| it.kind == summary.kind));
        match (end, rest) {
            (None, _) => Finding::Unknown,
            (Some(text), None) => Finding::Over(text),
            (Some(_), Some(Summary { many, .. })) => Finding::Over(format!(
                "No more {many} than those with an alarm of their own."
            )),
        }
    }

    fn untold<'a>(&'a self, receiver: &'a Receiver<'_>) -> impl Iterator<Item = &'a Alarm> {
        self.alarms
            .iter()
            .filter(|it| !receiver.open.contains_key(&*it.id))
            .filter(|it| !receiver.only_causes || it.follows.is_none())
    }

    /// The alarm of a `cause`, whose text also has the names that it has moved.
    fn with_moved_names(&self, cause: &Alarm) -> Alarm {
        let moved = self.alarms.iter().filter(|it| {
            it.kind == AlarmKind::NameMoved && it.follows.iter().any(|(id, _)| *id == cause.id)
        });
        let moved = Vec::from_iter(moved);
        let names = match (&moved[..], should_move(&moved)) {
            ([], _) => return cause.clone(),
            ([one], None) => format!("{} has moved.", label(one)),
            ([one], Some(words)) => format!("{} {words}.", label(one)),
            (all, None) => format!("{} names have moved: {}", all.len(), objects(all)),
            (all, Some(words)) => format!("{} names {words}: {}", all.len(), objects(all)),
        };
        Alarm {
            text: format!("{} {names}", cause.text),
            ..cause.clone()
        }
    }

    /// The alarm that stands for those of its kind among `left_out`.
    fn summary(&self, summary: &Summary, left_out: &[&Alarm]) -> Option<Alarm> {
        let all = Vec::from_iter(
            left_out
                .iter()
                .copied()
                .filter(|it| it.kind == summary.kind),
        );
        let first = *all.iter().min_by_key(|it| it.began)?;
        let (count, listed) = (all.len(), objects(&all));
        let words = match (count, should_move(&all)) {
            (1, None) => summary.one.to_owned(),
            (1, Some(words)) => format!("name {words}"),
            (_, None) => summary.many.to_owned(),
            (_, Some(words)) => format!("names {words}"),
        };
        Some(Alarm {
            id: self.summary_id(summary.kind),
            object: SUMMARY.to_owned(),
            text: format!(
                "{count} more {words}: {listed}; `router-hosts failover show` has all of them."
            ),
            subject: findings::Subject::cluster(),
            text_at_end: summary.end.to_owned(),
            ..first.clone()
        })
    }

    fn summary_id(&self, kind: AlarmKind) -> String {
        alarm_id(self.cluster, kind.as_str(), "", SUMMARY)
    }
}

/// The words in the place of "have moved", if a node cannot publish the move of one of these alarms.
fn should_move(alarms: &[&Alarm]) -> Option<String> {
    let nodes = alarms.iter().flat_map(|alarm| &alarm.unpublished_on);
    let nodes = Vec::from_iter(sort::set(nodes.cloned()));
    if nodes.is_empty() {
        return None;
    }
    Some(format!("should move {}", unpublished_move(&nodes)))
}

/// What a text calls the object of `alarm`: a name has its site.
fn label(alarm: &Alarm) -> &str {
    match alarm.subject.kind {
        SubjectKind::Name => &alarm.subject.name,
        _ => &alarm.object,
    }
}

/// The objects of the first alarms.
fn objects(alarms: &[&Alarm]) -> String {
    let mut listed = Vec::from_iter(alarms.iter().take(LISTED).map(|alarm| label(alarm)));
    listed.extend((alarms.len() > LISTED).then_some("…"));
    listed.join(", ")
}

/// Nothing is known before the first poll.
impl Default for Seen {
    fn default() -> Self {
        Self::new(ClusterId::from_u128(0), Vec::new(), |_| None)
    }
}

impl fmt::Debug for Seen {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.alarms.fmt(out)
    }
}

/// The words of the summary of one kind.
struct Summary {
    kind: AlarmKind,
    one: &'static str,
    many: &'static str,
    end: &'static str,
}

const SUMMARIES: [Summary; 3] = [
    Summary {
        kind: AlarmKind::AddressDown,
        one: "address is down",
        many: "addresses are down",
        end: "No address that is in use is down any more.",
    },
    Summary {
        kind: AlarmKind::NameDown,
        one: "name has no healthy address",
        many: "names have no healthy address",
        end: "No failover name lacks a healthy address any more.",
    },
    Summary {
        kind: AlarmKind::NameMoved,
        one: "name has moved",
        many: "names have moved",
        end: "No name is on a standby because of a failure any more.",
    },
];

/// The object of a summary. No name and no address has this form.
pub(crate) const SUMMARY: &str = "(summary)";

/// How many alarms of each kind about names a receiver always gets one by one, and how many a summary names.
const LISTED: usize = 3;
