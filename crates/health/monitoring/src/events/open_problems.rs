//! Events for the beginning and the end of each problem of the status.
//!
//! An end needs evidence: the problem of a node that has become silent stays open.

use super::{Event, Observation, Priority, Topic, Transition};
use crate::problems::{Survey, id_of, takes_part};
use findings::{Code, Description, Remedy, Severity, SubjectKind};
use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;
use tokio::time::Instant;

/// The problems that have begun, and are not known to be over.
#[derive(Debug, Default)]
pub(super) struct OpenProblems(BTreeMap<Topic, OpenProblem>);

#[derive(Debug)]
struct OpenProblem {
    code: Code,
    fact: String,
    /// Whether only a wait remains. The fact may then describe the recovery, which the end must not deny.
    is_recovering: bool,
    since: Instant,
    /// The highest priority with which it was logged; `None` if it has no line yet.
    logged: Option<Priority>,
    /// The ids of the nodes from whose reports it may have followed.
    sources: Vec<u64>,
}

impl OpenProblems {
    /// Returns an event for each problem that has begun, has become worse, or has ended.
    pub(super) fn observe(&mut self, observation: &Observation<'_>) -> Vec<Event> {
        let survey = observation.survey;
        // After a power cut, the other nodes and the resolver are still starting, too.
        let is_starting = survey.starting.contains(&survey.own);
        let mut before = mem::take(&mut self.0);
        let mut events = Vec::new();

        for problem in observation.problems {
            if problem.severity == Severity::Hidden {
                continue;
            }
            let topic = Topic {
                code: problem.code.as_str(),
                subject: problem.subject.name.clone(),
                alarm: problem
                    .alarm
                    .as_ref()
                    .map(|alarm| id_of(alarm, observation.cluster)),
            };
            // Several problems of one poll can share a topic.
            let earlier = before.remove(&topic).or_else(|| self.0.remove(&topic));
            // The resolvers notice an outage of the Internet one after the other.
            let has_other_nodes = problem.code == Code::VipUpstream
                && earlier
                    .as_ref()
                    .is_some_and(|open| open.fact != problem.fact);
            let mut open = OpenProblem {
                code: problem.code,
                fact: problem.fact.clone(),
                is_recovering: problem.remedy == Remedy::Wait,
                since: earlier.as_ref().map_or(observation.at, |open| open.since),
                logged: earlier.and_then(|open| open.logged),
                sources: sources(problem, survey),
            };

            let is_confirmed = (open.since < observation.at || !needs_second_poll(problem))
                && observation.at >= open.since + setup_time(problem, survey);
            let priority = priority(problem);
            if !is_starting && is_confirmed && open.logged < Some(priority) {
                open.logged = Some(priority);
                events.push(open.beginning(topic.clone(), priority));
            } else if has_other_nodes && open.logged.is_some() {
                events.push(Event {
                    transition: Transition::Changed,
                    ..open.beginning(topic.clone(), priority)
                });
            }
            self.0.insert(topic, open);
        }

        for (topic, open) in before {
            if open.logged.is_none() {
                continue;
            }
            if open.is_over(&topic, observation) {
                events.push(open.end(topic, observation));
            } else {
                self.0.insert(topic, open);
            }
        }
        events
    }
}

impl OpenProblem {
    fn beginning(&self, topic: Topic, priority: Priority) -> Event {
        let text = match self.code {
            Code::NoMajority => format!("no quorum: {}", self.fact),
            _ => self.fact.clone(),
        };
        Event {
            topic,
            transition: Transition::Began,
            priority,
            text,
            duration: None,
            skipped: 0,
        }
    }

    /// Whether an observation that lacks this problem is evidence of its end.
    fn is_over(&self, topic: &Topic, observation: &Observation<'_>) -> bool {
        if let Some(id) = &topic.alarm {
            let mut alarms = observation.alarms.iter();
            return !alarms.any(|alarm| alarm.id == *id && !alarm.is_present);
        }
        let survey = observation.survey;
        if matches!(self.code, Code::CutOff | Code::NotFollowing) && survey.leader().is_err() {
            return false;
        }
        let mut sources = survey
            .nodes
            .iter()
            .filter(|node| self.sources.contains(&node.id));
        sources.all(|node| takes_part(node) && !survey.starting.contains(&node.id))
    }

    fn end(&self, topic: Topic, observation: &Observation<'_>) -> Event {
        let name = &topic.subject;
        let is_member = observation
            .survey
            .nodes
            .iter()
            .any(|node| node.name == *name);
        let text = match self.code {
            Code::NoMajority => "quorum is back".to_owned(),
            Code::NodeSilent if is_member => format!("{name} answers again"),
            Code::NodeSilent => format!("{name} was removed from the cluster"),
            Code::AddressDown if self.is_recovering => format!("{name} is up again"),
            _ => format!("no longer the case: {}", self.fact),
        };
        Event {
            topic,
            transition: Transition::Ended,
            priority: Priority::Info,
            text,
            duration: Some(observation.at - self.since),
            skipped: 0,
        }
    }
}

/// Whether a single poll can find this problem by chance, as during an ordinary election.
fn needs_second_poll(problem: &Description) -> bool {
    matches!(
        problem.code,
        Code::NoMajority | Code::NotFollowing | Code::CutOff | Code::LinkCut | Code::TwoPrimaries
    )
}

/// How long a faultless setup can have this problem: between `join` and `dns connect`, or during the first `vip add`.
fn setup_time(problem: &Description, survey: &Survey) -> Duration {
    let reports = survey.nodes.iter().flat_map(|node| &node.vips);
    let reports = Vec::from_iter(reports.filter(|report| report.address == problem.subject.name));
    let is_new_address = !reports.is_empty()
        && survey.silent_names().is_empty()
        && reports
            .iter()
            .all(|report| !report.is_here && report.seconds < VIP_START_TIME.as_secs());
    match problem.code {
        Code::ResolverUnchecked => CONNECT_TIME,
        Code::DnsImpaired if is_new_address => VIP_START_TIME,
        _ => Duration::ZERO,
    }
}

fn priority(problem: &Description) -> Priority {
    match problem.severity {
        Severity::Stops => Priority::Error,
        Severity::Remark if problem.remedy == Remedy::Wait => Priority::Info,
        _ => Priority::Warning,
    }
}

/// The node that has `problem`, or all nodes that take part if its subject is no node.
fn sources(problem: &Description, survey: &Survey) -> Vec<u64> {
    let sources = survey
        .nodes
        .iter()
        .filter(|node| match problem.subject.kind {
            SubjectKind::Node => node.name == problem.subject.name,
            _ => takes_part(node),
        });
    sources.map(|node| node.id).collect()
}

const CONNECT_TIME: Duration = Duration::from_mins(2);
const VIP_START_TIME: Duration = Duration::from_secs(10);
