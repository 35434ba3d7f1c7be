//! The reports of `failover show`: a list of names, or the verdicts on one.

use super::{Candidate, Name, cell, opinions, policy, some};
use crate::table::{Table, header, record};
use crate::{Page, Report};
use proto::failover as pb;
use serde::Serialize;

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
            names: message.names.into_iter().map(Name::from).collect(),
            observers: message.observers.into_iter().map(observer).collect(),
        }
    }
}

impl Names {
    /// A sentence for each address that has a check and that no node probes, so that its verdict never changes.
    pub fn unprobed(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for name in &self.names {
            let checked = name.candidates.iter().filter(|it| it.check.is_some());
            for candidate in checked {
                let address = &candidate.address;
                let sentence = match &name.site {
                    Some(site) if self.lacks_site(site) => format!(
                        "no node probes {address}, because none has the site {site}: set `site` in the table [node]"
                    ),
                    _ if is_not_allowed(candidate) => format!(
                        "no node may probe {address}: add its network to `allow` in the table [checks] of each node, \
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
        for sentence in self.unprobed() {
            text.push_str(&format!("{sentence}\n"));
        }
        text
    }
}

fn is_not_allowed(candidate: &Candidate) -> bool {
    let mut observations = candidate.observations.iter();
    observations.len() > 0 && observations.all(|it| it.opinion == "not_allowed")
}

impl Report for Names {
    fn table(&self, page: Page) -> String {
        if self.names.is_empty() {
            return "no failover names\n".to_owned();
        }
        let with = |name: &Name, standing| cell(Some(name.with_standing(standing).join(" ")));
        let table = Table::of(&self.names)
            .fixed("NAME", |name| &name.name)
            .fixed("SITE", |name| cell(name.site.as_ref()))
            .fixed("ANSWER", |name| cell(Some(name.answer.addresses.join(" "))))
            .fixed("STANDBY", |name| with(name, "standby"))
            .fixed("DOWN", |name| with(name, "down"))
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
        let fields = [&of_name[..], &of_host, &["observations"]].concat();
        let mut rows = vec![header(&fields)];
        for name in &self.names {
            let start = record(&of_name, name);
            for host in &name.candidates {
                let observations = vec![opinions(&host.observations)];
                rows.push([start.clone(), record(&of_host, host), observations].concat());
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
            let table = Table::of(&name.candidates)
                .fixed("ORDER", |host| cell(host.priority))
                .fixed("ADDRESS", |host| &host.address)
                .flowing("CHECK", |host| cell(host.check.as_ref()))
                .fixed("VERDICT", verdict)
                .spare("SINCE", |host| cell(host.since.as_ref()))
                .flowing("OBSERVERS", |host| cell(Some(opinions(&host.observations))))
                .text(page);
            format!("{}\n{table}{}", heading(name), settings(name))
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
    match &*name.answer.why {
        "first_choice" => text,
        _ => format!("{text}: {}", name.answer.explanation),
    }
}

/// The cell VERDICT: the verdict, then `drained` or `disabled`.
fn verdict(candidate: &Candidate) -> String {
    let verdict = match candidate.verdict {
        Some("up") if is_not_allowed(candidate) => Some("unchecked"),
        verdict => verdict,
    };
    let state = Some(&*candidate.standing).filter(|it| matches!(*it, "drained" | "disabled"));
    let verdict: Vec<_> = verdict.into_iter().chain(state).collect();
    cell(Some(verdict.join(", ")))
}

/// A line with the settings that the table lacks, if they differ from their defaults.
fn settings(name: &Name) -> String {
    let first = name.candidates.first();
    let parts = first.map(|it| policy::settings(it.interval_ms, it.timeout_ms, it.mode));
    match parts.unwrap_or_default().join(", ") {
        parts if parts.is_empty() => parts,
        parts => format!("settings: {parts}\n"),
    }
}
