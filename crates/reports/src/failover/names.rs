//! The reports of `failover show`: a list of names, or the verdicts on one.

use super::{
    AnswerReason, Candidate, CheckOptions, FailoverMode, Name, Opinion, ProbeFailure, Standing,
    TargetVerdict, cell, opinions, policy, some,
};
use crate::table::{Table, header, record};
use crate::{Page, Report};
use findings::faults::failover::TWO_PRIMARIES_REMEDY;
use hosts::counted;
use hosts::failover::SetFailover;
use proto::failover as pb;
use serde::Serialize;
use std::time::Duration;

/// Report of `failover show` without a name. CSV has a row for each host.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Names {
    /// The revision of the state.
    pub revision: u64,
    /// By name, then by site.
    pub names: Vec<Name>,
    /// All members.
    pub observers: Vec<Observer>,
}

/// A member that was asked for its opinions.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Observer {
    /// The node's id.
    pub id: u64,
    /// The node's name.
    pub name: String,
    /// Its site, if it has one and has answered.
    pub site: Option<String>,
    /// Why its opinions are missing.
    pub problem: Option<String>,
}

impl From<pb::ShowFailoverResponse> for Names {
    fn from(message: pb::ShowFailoverResponse) -> Self {
        let observer = |observer: pb::Observer| Observer {
            id: observer.id,
            name: observer.name,
            site: some(observer.site),
            problem: some(observer.problem),
        };
        Self {
            revision: message.revision,
            names: Name::all(message.names),
            observers: message.observers.into_iter().map(observer).collect(),
        }
    }
}

impl Names {
    /// The pause between two calls of [`Effect::add_probes`](super::Effect::add_probes).
    pub const PAUSE: Duration = Duration::from_millis(100);

    /// A sentence for each address that has a check and that no node probes, so that its verdict never changes.
    pub fn unprobed(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for name in &self.names {
            let checked = name.candidates.iter().filter(|it| it.check.is_some());
            for candidate in checked {
                let address = &candidate.address;
                let sentence = match &name.site {
                    Some(site) if self.lacks_site(site) => format!(
                        "no node probes {address}, because none has the site {site}: run `router-hosts config set site {site}` on its machines"
                    ),
                    _ if is_not_allowed(candidate) => format!(
                        "no node may probe {address}: add its network to `allow` in the [checks] table of each node, \
                         or to `dev --allow-checks`"
                    ),
                    _ => continue,
                };
                if !sentences.contains(&sentence) {
                    sentences.push(sentence);
                }
            }
        }
        sentences
    }

    /// The warnings about the check of `set`. With the time `waited`, the result is `None` while first probes or their
    /// verdicts are missing.
    pub(super) fn check_warnings(
        &self,
        set: &SetFailover,
        waited: Option<Duration>,
    ) -> Option<Vec<String>> {
        let Some((waited, check)) = waited.zip(set.check()) else {
            return Some(self.unprobed());
        };
        // An opinion needs two probes.
        let probes = check.timing.timeout() * 2 + check.timing.interval() / 4;
        let is_over = waited >= (probes + REPORT_TIME).min(OPINION_TIME_MAX);
        (is_over
            || (self.has_opinions(set) && !self.list_of(set).any(|it| self.awaits_verdict(it))))
        .then(|| {
            [
                self.unprobed(),
                self.unpassed(set),
                self.redirected(set),
                self.rival_primaries(),
            ]
            .concat()
        })
    }

    /// A sentence for each elected list in which more than one server passes the check.
    fn rival_primaries(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for name in &self.names {
            let addresses = &name.answer.rival_primaries;
            if !addresses.is_empty() {
                sentences.push(format!(
                    "{} pass the check of {}, which only the primary may pass: {TWO_PRIMARIES_REMEDY}",
                    findings::listed(addresses),
                    name.name
                ));
            }
        }
        sentences
    }

    /// Whether a resumed address of `names` passes its check, and gets the verdict "up" in a moment.
    pub(super) fn are_returning(names: &[Name]) -> bool {
        let usual = names
            .iter()
            .filter(|name| name.answer.rival_primaries.is_empty());
        let mut candidates = usual.flat_map(|name| &name.candidates);
        candidates.any(|host| host.wait_seconds == Some(0) && host.standing != Standing::Drained)
    }

    /// Whether the opinions on an address call for another verdict at once.
    fn awaits_verdict(&self, host: &Candidate) -> bool {
        let count = |wanted: &[Opinion]| {
            let observations = host.observations.iter();
            observations
                .filter(|seen| wanted.contains(&seen.opinion))
                .count()
        };
        let is_stranded = |name: &Name| {
            name.answer.why == AnswerReason::AllDown && name.candidates.contains(host)
        };
        let has_rival = |name: &Name| name.answer.rival_primaries.contains(&host.address);
        match host.wait_seconds {
            Some(_) if self.names.iter().any(has_rival) => false,
            Some(seconds) => seconds == 0 || self.names.iter().any(is_stranded),
            None => {
                host.verdict == Some(TargetVerdict::Up)
                    && count(&[Opinion::Up, Opinion::Failing]) == 0
                    && count(&[Opinion::Down, Opinion::NeverUp]) > 0
            }
        }
    }

    /// A sentence for each address in the list of `set` whose check passes on a redirect.
    fn redirected(&self, set: &SetFailover) -> Vec<String> {
        let sentences = self.list_of(set).filter_map(|it| {
            let (address, code) = (&it.address, it.redirect()?);
            Some(format!(
                "{address} passes the check with the redirect {code}, also if the service behind it is dead: check the \
                 port and path of that service with --status 200, or accept the redirect with --status {code}"
            ))
        });
        sentences.collect()
    }

    /// Whether each answering observer has an opinion on each address in the list of `set`.
    fn has_opinions(&self, set: &SetFailover) -> bool {
        let observes = |it: &&Observer| {
            it.problem.is_none()
                && set
                    .site()
                    .is_none_or(|site| it.site.as_deref() == Some(site.as_str()))
        };
        let observers = self.observers.iter().filter(observes).count();
        self.list_of(set)
            .all(|it| it.observations.len() >= observers)
    }

    /// A sentence for each address in the list of `set` whose check has passed on no node. The replicas of an elected name
    /// fail their check, so that name needs only one address that passes.
    fn unpassed(&self, set: &SetFailover) -> Vec<String> {
        let passes = |it: &Candidate| {
            it.observations
                .iter()
                .any(|seen| seen.opinion == Opinion::Up)
        };
        if self
            .list_of(set)
            .any(|host| host.mode == Some(FailoverMode::Elected) && passes(host))
        {
            return Vec::new();
        }
        let failing = self
            .list_of(set)
            .filter(|it| !passes(it) && !is_not_allowed(it));
        let sentences = failing.map(|it| {
            let (address, check) = (&it.address, cell(it.check.as_ref()));
            let mut rejected =
                (it.observations.iter()).filter(|seen| seen.reason == Some(ProbeFailure::Status));
            let result = match rejected.find_map(|seen| seen.status) {
                Some(code) => format!("answers {code} to the check {check}"),
                None if it.observations.is_empty() => {
                    return format!("{address} has no result of the check {check} yet");
                }
                None => format!("fails the check {check} ({})", opinions(&it.observations)),
            };
            format!("{address} {result}: correct the check, or start the service")
        });
        sentences.collect()
    }

    fn list_of(&self, set: &SetFailover) -> impl Iterator<Item = &Candidate> {
        let site = set.site().map(|site| site.as_str());
        let lists = self
            .names
            .iter()
            .filter(move |name| name.site.as_deref() == site);
        lists
            .flat_map(|name| &name.candidates)
            .filter(|it| it.check.is_some())
    }

    /// Whether all members have answered, and none has this site.
    fn lacks_site(&self, site: &str) -> bool {
        let is_elsewhere = |it: &Observer| it.problem.is_none() && it.site.as_deref() != Some(site);
        !self.observers.is_empty() && self.observers.iter().all(is_elsewhere)
    }

    /// The lines below a table: missing observers, and addresses without any.
    fn notes(&self) -> String {
        let mut text = String::new();
        let mut present = Vec::new();
        for Observer { name, problem, .. } in &self.observers {
            match problem {
                Some(problem) => text.push_str(&format!("no opinions of {name}: {problem}\n")),
                None => present.push(name),
            }
        }
        if let ([only], 2..) = (&present[..], self.observers.len()) {
            text.push_str(&format!("{only} is the only observer\n"));
        }
        for sentence in [self.unprobed(), self.rival_primaries()].concat() {
            text.push_str(&crate::user_command::in_message(format!("{sentence}\n")));
        }
        text
    }
}

/// The time in which a node applies a change and reports its opinions.
const REPORT_TIME: Duration = Duration::from_secs(2);

/// The longest wait for the first opinions.
const OPINION_TIME_MAX: Duration = Duration::from_secs(10);

fn is_not_allowed(candidate: &Candidate) -> bool {
    let mut observations = candidate.observations.iter();
    observations.len() > 0
        && observations.all(|observation| observation.opinion == Opinion::NotAllowed)
}

impl Report for Names {
    fn table(&self, page: Page) -> String {
        if self.names.is_empty() {
            return "no failover names\n".to_owned();
        }
        let with = |name: &Name, standing| cell(Some(name.with_standing(standing).join(" ")));
        let table = Table::of(&self.names)
            .fixed("NAME", |name| page.letters(&name.name))
            .fixed("SITE", |name| cell(name.site.as_ref()))
            .fixed("ANSWER", |name| cell(Some(name.answer.addresses.join(" "))))
            .fixed("STANDBY", |name| with(name, Standing::Standby))
            .fixed("DOWN", |name| with(name, Standing::Down))
            .spare("SINCE", |name| cell(name.since.as_ref()))
            .flowing("WHY", |name| &name.answer.explanation);
        table.text(page) + &self.notes()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let of_name = ["name", "site", "why"];
        let of_host = [
            "id",
            "address",
            "standing",
            "priority",
            "mode",
            "check",
            "interval_ms",
            "timeout_ms",
            "verdict",
            "reason",
            "since",
            "falls",
        ];
        let mut hosts = self.names.iter().flat_map(|name| &name.candidates);
        let has_options = hosts.any(|host| host.options != CheckOptions::default());
        let options: &[&str] = if has_options {
            &CheckOptions::FIELDS
        } else {
            &[]
        };
        let fields = [&of_name[..], &of_host, &["observations"], options].concat();
        let mut rows = vec![header(&fields)];
        for name in &self.names {
            let start = record(&of_name, name);
            for host in &name.candidates {
                let observations = vec![opinions(&host.observations)];
                let (fields, options) = (record(&of_host, host), record(options, host));
                rows.push([start.clone(), fields, observations, options].concat());
            }
        }
        rows
    }
}

/// Report of `failover show NAME`: a table for each site. JSON and CSV are those of [`Names`].
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct OneName(pub Names);

impl Report for OneName {
    fn table(&self, page: Page) -> String {
        let sites = self.0.names.iter().map(|name| {
            let is_vacant = name.site.as_ref().is_some_and(|it| self.0.lacks_site(it));
            let is_failing = name.answer.is_failing;
            let table = Table::of(&name.candidates)
                .fixed("ORDER", |host| cell(host.priority))
                .fixed("ADDRESS", |host| &host.address)
                .flowing("CHECK", |host| cell(host.check.as_ref()))
                .fixed("VERDICT", move |host| verdict(host, is_vacant, is_failing))
                .spare("SINCE", |host| cell(host.since.as_ref()))
                .flowing("OBSERVERS", |host| cell(Some(opinions(&host.observations))))
                .text(page);
            let waits: String = name.candidates.iter().filter_map(wait).collect();
            format!("{}\n{table}{waits}{}", heading(name), settings(name))
        });
        sites.collect::<Vec<_>>().join("\n") + &self.0.notes()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.0.csv()
    }
}

fn heading(name: &Name) -> String {
    let mut text = name.resolves();
    if let (Some(since), Some(revision)) = (&name.since, name.since_revision) {
        text.push_str(&format!(" since {since} (revision {revision})"));
    }
    let answer = &name.answer;
    let has_remark = answer.decided_by.is_some()
        || answer.lost_family.is_some()
        || answer.last_known
        || answer.is_failing;
    if answer.why == AnswerReason::FirstChoice && !has_remark {
        return text;
    }
    format!("{text}: {}", answer.explanation)
}

/// The cell VERDICT: the verdict, then `drained` or `disabled`. `is_vacant`: no node has the site of the list.
/// `is_failing`: the observers contradict the verdict on the answer.
fn verdict(candidate: &Candidate, is_vacant: bool, is_failing: bool) -> String {
    let redirect = candidate.redirect().map(|code| format!("up ({code})"));
    let verdict = match candidate.verdict {
        Some(TargetVerdict::Up) if is_vacant || is_not_allowed(candidate) => Some("unchecked"),
        Some(TargetVerdict::Up) if is_failing && candidate.standing == Standing::Answer => {
            Some("was up")
        }
        Some(TargetVerdict::Up) => redirect.as_deref().or(Some("up")),
        verdict => verdict.map(TargetVerdict::as_str),
    };
    let is_withdrawn = matches!(candidate.standing, Standing::Drained | Standing::Disabled);
    let state = is_withdrawn.then(|| candidate.standing.as_str());
    let verdict: Vec<_> = verdict.into_iter().chain(state).collect();
    cell(Some(verdict.join(", ")))
}

/// A line about an address that has recovered and still counts as down.
fn wait(candidate: &Candidate) -> Option<String> {
    let address = &candidate.address;
    let time = match candidate.wait_seconds? {
        0 => return None,
        _ if candidate.standing == Standing::Drained => {
            return Some(format!("{address} is up again; a resume ends its wait\n"));
        }
        seconds @ ..60 => format!("{seconds} s"),
        seconds => format!("{} min", seconds / 60),
    };
    let falls = counted(candidate.falls, "fall");
    Some(format!(
        "{address} is up again; waits {time} after {falls}\n"
    ))
}

/// A line with the settings that the table lacks, if they differ from their defaults.
fn settings(name: &Name) -> String {
    let first = name.candidates.first();
    let parts: Option<Vec<_>> = first.map(|it| {
        let mode = it
            .mode
            .clone()
            .filter(|mode| name.autonomous || *mode != FailoverMode::Autonomous);
        let settings = policy::settings(it.interval_ms, it.timeout_ms, mode);
        it.options.words().chain(settings).collect()
    });
    match parts.unwrap_or_default().join(", ") {
        parts if parts.is_empty() => parts,
        parts => format!("settings: {parts}\n"),
    }
}
