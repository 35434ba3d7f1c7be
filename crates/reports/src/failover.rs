//! Reports of failover names and sites, converted from the messages of `FailoverService`.
//!
//! The fields of these types are the keys of the JSON output. Words such as `why` and `standing` are those of the API,
//! to which later versions may add others.

mod changed;
mod explanation;
mod names;
mod policy;
mod states;
mod timeline;

pub use changed::{Effect, FailoverChanged, FailoverPreview, Probed, WeakenedList};
pub use explanation::{Explanation, NodeAnswer, RouterComparison};
pub use names::{Names, Observer, OneName};
pub use policy::CheckOptions;
pub(crate) use policy::summary;
pub use states::{AnswerReason, FailoverMode, Opinion, ProbeFailure, Standing, TargetVerdict};
pub use timeline::{MoveView, VerdictView};

use crate::status::some;
use hosts::failover::recovery_wait;
use proto::convert::timestamp_from_wire;
use proto::{failover as pb, v1};
use serde::Serialize;

/// A hostname as the nodes of one site publish it.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Name {
    /// The hostname.
    pub name: String,
    /// `None`: the nodes without a site, and those of sites that have no host of this name.
    pub site: Option<String>,
    /// The published addresses.
    #[serde(flatten)]
    pub answer: Answer,
    /// The time of the last move, RFC 3339, while the history has it.
    pub since: Option<String>,
    /// The revision of that move.
    pub since_revision: Option<u64>,
    /// Whether it is autonomous: all enabled hosts of this list, and of the list without a site, have that
    /// mode.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub autonomous: bool,
    /// Whether a node without quorum moves it, because it is autonomous or elected.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_no_quorum: bool,
    /// Changes with the settings of the list of this site, but not with its answer. A node of version 0.10.0 has none.
    #[schema(value_type = String)]
    pub version: Option<String>,
    /// The hosts of exactly this site, by priority.
    pub candidates: Vec<Candidate>,
}

/// The addresses that are published for a name, and why.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct Answer {
    /// The addresses.
    pub addresses: Vec<String>,
    /// The reason as one word, such as `first_choice` or `failover`.
    #[schema(value_type = String)]
    pub why: AnswerReason,
    /// The reason as a phrase.
    pub explanation: String,
    /// `IPv4` or `IPv6`, if the name should have such an address and has no healthy one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_family: Option<String>,
    /// The node that has decided this alone, without quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decided_by: Option<String>,
    /// Present if no node of the site answers, so that its answer may have changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub last_known: bool,
    /// Present if the verdict is "up", but all observers that answer find these addresses down.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub is_failing: bool,
    /// The addresses of an elected name that pass its check, if they are more than one server.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub rival_primaries: Vec<String>,
}

/// A host of a name.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Candidate {
    /// The id of the host.
    pub id: String,
    /// Its address.
    pub address: String,
    /// `answer`, `standby`, `down`, `drained` or `disabled`.
    #[schema(value_type = String)]
    pub standing: Standing,
    /// From 1, which is preferred; `None` if the host has no failover.
    pub priority: Option<u32>,
    /// `failback`, `stay`, `elected` or `autonomous`.
    #[schema(value_type = Option<String>)]
    pub mode: Option<FailoverMode>,
    /// The check, such as `tcp:5432`.
    pub check: Option<String>,
    /// The time between two probes.
    pub interval_ms: Option<u32>,
    /// The time for one probe.
    pub timeout_ms: Option<u32>,
    /// The options of the check.
    #[serde(flatten)]
    pub options: CheckOptions,
    /// `up` or `down`; `None` without a check.
    #[schema(value_type = Option<String>)]
    pub verdict: Option<TargetVerdict>,
    /// Why it is down, such as `refused`.
    pub reason: Option<String>,
    /// The time of the verdict, RFC 3339; `None` if the target has never been down.
    pub since: Option<String>,
    /// How often it went down without being up for an hour in between.
    pub falls: u32,
    /// If it is down and most observers find it up again: how long they must find that in all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait_seconds: Option<u64>,
    /// The current opinions; only `failover show` and `failover set --wait` have them.
    pub observations: Vec<Observation>,
}

/// The opinion of one member on a target.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Observation {
    /// The name of the member.
    pub observer: String,
    /// `up`, `failing`, `down`, `never_up` or `not_allowed`.
    #[schema(value_type = String)]
    pub opinion: Opinion,
    /// Why the probes fail, such as `timeout`.
    #[schema(value_type = Option<String>)]
    pub reason: Option<ProbeFailure>,
    /// The HTTP status code with the reason `status`, or of a redirect that passes by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<u32>,
    /// With `failing`: how long the probes have failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failing_ms: Option<u32>,
    /// With `failing`: the time after which the member finds the target down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub down_after_ms: Option<u32>,
}

impl From<pb::Name> for Name {
    fn from(message: pb::Name) -> Self {
        let candidates = message.candidates.into_iter().map(Candidate::from);
        let since_revision = Some(message.since_revision).filter(|revision| *revision > 0);
        let since = since_revision.and(timestamp_from_wire("since", message.since).ok());
        Self {
            name: message.name,
            site: some(message.site),
            answer: message.answer.map(Answer::from).unwrap_or_default(),
            since: since.map(|time| time.to_string()),
            since_revision,
            autonomous: false,
            needs_no_quorum: false,
            version: some(message.version),
            candidates: candidates.collect(),
        }
    }
}

impl From<pb::Answer> for Answer {
    fn from(message: pb::Answer) -> Self {
        Self {
            addresses: message.addresses,
            why: message.why.as_str().into(),
            explanation: message.explanation,
            lost_family: some(message.lost_family),
            decided_by: some(message.decided_by),
            last_known: message.last_known,
            is_failing: message.is_failing,
            rival_primaries: message.rival_primaries,
        }
    }
}

impl From<pb::Candidate> for Candidate {
    fn from(message: pb::Candidate) -> Self {
        let count = |opinion: Opinion| {
            message
                .observations
                .iter()
                .filter(|seen| seen.opinion == opinion.as_str())
                .count()
        };
        let is_back = count(Opinion::Up) > count(Opinion::Down);
        let observations = message.observations.into_iter().map(Observation::from);
        let verdict = message.verdict;
        let falls = verdict.as_ref().map_or(0, |verdict| verdict.falls);
        let failover = message.policy.and_then(|policy| policy.failover);
        let check = failover.as_ref().and_then(|it| it.check.as_ref());
        let is_up = verdict.as_ref().is_none_or(|verdict| verdict.up);
        let since = verdict.as_ref().and_then(|verdict| verdict.since);
        let since = since.and_then(|time| timestamp_from_wire("since", Some(time)).ok());
        let is_drained = failover.as_ref().is_some_and(|failover| failover.drained);
        let is_elected = failover
            .as_ref()
            .is_some_and(|failover| failover.mode() == v1::failover::Mode::Elected);
        // An elected address waits for the end of another primary, and not for a time.
        let wait = if is_elected {
            0
        } else {
            recovery_wait(falls, is_drained).as_secs()
        };
        Self {
            id: message.host_id,
            address: message.address,
            standing: message.standing.as_str().into(),
            priority: failover.as_ref().map(|failover| failover.priority),
            mode: failover.as_ref().map(|failover| match failover.mode() {
                _ if failover.autonomous => FailoverMode::Autonomous,
                v1::failover::Mode::Autonomous => FailoverMode::Autonomous,
                v1::failover::Mode::Unspecified | v1::failover::Mode::Failback => {
                    FailoverMode::Failback
                }
                v1::failover::Mode::Stay => FailoverMode::Stay,
                v1::failover::Mode::Elected => FailoverMode::Elected,
            }),
            check: check.map(|check| check.probe.clone()),
            interval_ms: check.map(|check| check.interval_ms),
            timeout_ms: check.map(|check| check.timeout_ms),
            options: check.map(CheckOptions::from).unwrap_or_default(),
            verdict: check.map(|_| up_or_down(is_up)),
            since: since.map(|time| time.to_string()),
            falls,
            wait_seconds: (!is_up && is_back).then_some(wait),
            reason: verdict.and_then(|verdict| some(verdict.reason)),
            observations: observations.collect(),
        }
    }
}

impl From<pb::Observation> for Observation {
    fn from(message: pb::Observation) -> Self {
        let down_after_ms = Some(message.down_after_ms).filter(|millis| *millis > 0);
        Self {
            failing_ms: down_after_ms.map(|limit| message.failing_ms.min(limit)),
            down_after_ms,
            observer: message.observer,
            opinion: message.opinion.as_str().into(),
            reason: some(message.reason).as_deref().map(ProbeFailure::from),
            status: Some(message.status).filter(|code| *code > 0),
        }
    }
}

impl Candidate {
    /// The code of a redirect on which its check passes, because it has no `--status`.
    fn redirect(&self) -> Option<u32> {
        let passed = self
            .observations
            .iter()
            .filter(|observation| observation.opinion == Opinion::Up);
        passed.filter_map(|it| it.status).next()
    }
}

impl Name {
    /// The names of a response, which has all lists of each.
    fn all(messages: Vec<pb::Name>) -> Vec<Self> {
        let mut names = Vec::from_iter(messages.into_iter().map(Self::from));
        for lists in names.chunk_by_mut(|one, other| one.name == other.name) {
            let modes = |list: &Self| {
                let enabled = list
                    .candidates
                    .iter()
                    .filter(|address| address.standing != Standing::Disabled);
                Vec::from_iter(enabled.map(|host| host.mode.clone()))
            };
            let fallback = lists.iter().find(|it| it.site.is_none());
            let fallback = fallback.map(modes).unwrap_or_default();
            for list in lists {
                let used = [modes(list), fallback.clone()].concat();
                list.autonomous = !used.is_empty()
                    && used
                        .iter()
                        .all(|mode| *mode == Some(FailoverMode::Autonomous));
                list.needs_no_quorum = !used.is_empty()
                    && used.iter().all(|mode| {
                        matches!(mode, Some(FailoverMode::Autonomous | FailoverMode::Elected))
                    });
            }
        }
        names
    }

    /// The answer as the start of a sentence: `db.lan resolves to 10.0.0.7`.
    fn resolves(&self) -> String {
        resolves(&self.name, self.site.as_deref(), &self.answer.addresses)
    }

    /// The addresses with this standing. One that is answered for lack of a better one is also `down`.
    fn with_standing(&self, standing: Standing) -> Vec<&str> {
        let found = self.candidates.iter().filter(|it| {
            let is_last_resort =
                it.standing == Standing::Answer && it.verdict == Some(TargetVerdict::Down);
            it.standing == standing || (standing == Standing::Down && is_last_resort)
        });
        found.map(|candidate| &*candidate.address).collect()
    }
}

fn resolves(name: &str, site: Option<&str>, addresses: &[String]) -> String {
    let site = site.map(|site| format!(" in {site}")).unwrap_or_default();
    match addresses {
        [] => format!("{name} has no address{site}"),
        _ => format!("{name} resolves to {}{site}", addresses.join(", ")),
    }
}

/// Opinions in one line, with the observers that agree together: `attic, nas: up; cellar: timeout`.
fn opinions(observations: &[Observation]) -> String {
    let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
    for observation in observations {
        let mut opinion = observation.opinion.to_string();
        if let Some((failed, limit)) = observation.failing_ms.zip(observation.down_after_ms) {
            opinion += &format!(
                " for {} s of {} s",
                failed / 1000,
                f64::from(limit) / 1000.0
            );
        }
        let words = match (&observation.opinion, &observation.reason) {
            (Opinion::Down, Some(reason)) => reason.to_string(),
            (_, Some(reason)) => format!("{opinion}, {reason}"),
            (_, None) => opinion,
        };
        let status = observation.status.map(|code| match observation.reason {
            Some(ProbeFailure::Status) => format!(" {code}"),
            _ => format!(" ({code})"),
        });
        let words = words.replace('_', " ") + &status.unwrap_or_default();
        match groups.iter_mut().find(|(same, _)| *same == words) {
            Some((_, observers)) => observers.push(&observation.observer),
            None => groups.push((words, vec![&observation.observer])),
        }
    }
    let groups = groups.iter();
    let groups = groups.map(|(words, observers)| format!("{}: {words}", observers.join(", ")));
    groups.collect::<Vec<_>>().join("; ")
}

const fn up_or_down(is_up: bool) -> TargetVerdict {
    if is_up {
        TargetVerdict::Up
    } else {
        TargetVerdict::Down
    }
}

/// A cell of a table: `-` instead of nothing.
fn cell(text: Option<impl ToString>) -> String {
    let text = text.and_then(|text| some(text.to_string()));
    text.unwrap_or_else(|| "-".to_owned())
}

#[cfg(test)]
mod tests;
