//! The report of a change of failover names.

use super::{AnswerReason, Name, Names, Standing, some};
use crate::change::CommitInfo;
use crate::failure::Failure;
use crate::table::{record, with_header};
use crate::{Page, Report};
use hosts::failover::{FailoverCommand, Machine, SetFailover};
use hosts::{Revision, counted};
use proto::failover as pb;
use serde::Serialize;
use std::time::Duration;

/// What a failover command has changed.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Effect {
    /// Whether it changed anything.
    pub changed: bool,
    /// Number of new hosts.
    pub created: u32,
    /// Number of changed hosts.
    pub updated: u32,
    /// Number of deleted hosts.
    pub deleted: u32,
    /// The names of the command afterwards.
    pub names: Vec<Name>,
    /// Why the names may not fail over as expected.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl From<pb::ChangeFailoverResponse> for Effect {
    fn from(message: pb::ChangeFailoverResponse) -> Self {
        Self {
            changed: [message.created, message.updated, message.deleted] != [0; 3],
            created: message.created,
            updated: message.updated,
            deleted: message.deleted,
            names: Name::all(message.names),
            warnings: message.warnings.into_iter().map(|it| it.message).collect(),
        }
    }
}

/// What `failover set` would take from the lists of other sites.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct FailoverPreview {
    /// A sentence for each list that would lose its check or its autonomy.
    pub losses: Vec<String>,
    /// The same as values.
    pub lists: Vec<WeakenedList>,
}

/// A list of a failover name that would lose settings, because it shares a host with another list.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct WeakenedList {
    /// The failover name.
    pub name: String,
    /// The site of the list.
    pub site: Option<String>,
    /// The address of the shared host.
    pub address: String,
    /// Whether a host of the list would no longer be checked.
    pub loses_check: bool,
    /// Whether a node without quorum would no longer move the name.
    pub loses_autonomy: bool,
}

impl From<pb::WeakenedList> for WeakenedList {
    fn from(message: pb::WeakenedList) -> Self {
        Self {
            name: message.name,
            site: Some(message.site).filter(|site| !site.is_empty()),
            address: message.address,
            loses_check: message.loses_check,
            loses_autonomy: message.loses_autonomy,
        }
    }
}

impl From<pb::PreviewFailoverResponse> for FailoverPreview {
    fn from(message: pb::PreviewFailoverResponse) -> Self {
        let losses = message.losses.into_iter().map(|it| it.message).collect();
        let lists = message.lists.into_iter().map(WeakenedList::from).collect();
        Self { losses, lists }
    }
}

/// What the first probes after `failover set` have done to its name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Probed {
    /// Their results are still missing.
    Not,
    /// The answer is the one of the change.
    Same,
    /// This revision has another answer.
    Moved(Revision),
}

impl Effect {
    /// Adds the warnings about the check of `set`, from the answer to `failover show`. `waited` is the time since the
    /// change, if the command waits for the first probes; the names then get their state after these probes.
    pub fn add_probes(
        &mut self,
        shown: Result<Names, Failure>,
        set: &SetFailover,
        waited: Option<Duration>,
    ) -> Probed {
        let shown = match shown {
            Ok(shown) => shown,
            Err(Failure { message, .. }) => {
                let warning =
                    format!("cannot tell whether the nodes probe the addresses: {message}");
                self.warnings.push(warning);
                return Probed::Same;
            }
        };
        let Some(warnings) = shown.check_warnings(set, waited) else {
            return Probed::Not;
        };
        self.warnings.extend(warnings);
        if waited.is_none() {
            return Probed::Same;
        }
        self.take_names(shown)
    }

    /// Whether a resumed address gets the verdict "up" in a moment.
    pub fn awaits_return(&self) -> bool {
        Names::are_returning(&self.names)
    }

    /// Gives its names their state in `shown`, which may have other names, too.
    pub fn update_names(&mut self, mut shown: Names) -> Probed {
        shown
            .names
            .retain(|new| self.names.iter().any(|old| old.name == new.name));
        self.take_names(shown)
    }

    fn take_names(&mut self, shown: Names) -> Probed {
        let before = std::mem::replace(&mut self.names, shown.names);
        let [before, after] = [&before, &self.names].map(|it| it.iter().map(Name::resolves));
        match before.eq(after) {
            true => Probed::Same,
            false => Probed::Moved(Revision::new(shown.revision)),
        }
    }
}

/// Report of `failover set`, `drain`, `resume`, `return` and `delete`. CSV has a row for each name and site.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct FailoverChanged {
    /// The command.
    #[serde(skip)]
    pub command: FailoverCommand,
    /// Its effect.
    #[serde(flatten)]
    pub effect: Effect,
    /// Its commit.
    #[serde(flatten)]
    pub done: CommitInfo,
}

impl Report for FailoverChanged {
    fn done(&self) -> Option<String> {
        Some(self.done.fact())
    }

    fn table(&self, page: Page) -> String {
        let has_names = !self.effect.names.is_empty();
        let own = match &self.command {
            FailoverCommand::Set(_)
            | FailoverCommand::Return { .. }
            | FailoverCommand::ReturnList { .. }
                if has_names =>
            {
                None
            }
            // The node that has answered is behind.
            FailoverCommand::Set(set) => Some(format!("{} is set", set.name())),
            FailoverCommand::Return { name } | FailoverCommand::ReturnList { name, .. } => {
                Some(format!("{name} is returned"))
            }
            FailoverCommand::Drain { address } => Some(format!("{address} is drained")),
            FailoverCommand::Resume { address } => Some(format!("{address} is resumed")),
            FailoverCommand::DrainAll { machines } => {
                Some(format!("{} drained", subject(machines)))
            }
            FailoverCommand::ResumeAll { machines } => {
                Some(format!("{} resumed", subject(machines)))
            }
            FailoverCommand::DrainName { name, machines } => {
                Some(format!("{} drained for {name}", subject(machines)))
            }
            FailoverCommand::ResumeName { name, machines } => {
                Some(format!("{} resumed for {name}", subject(machines)))
            }
            FailoverCommand::Delete { name, site } => Some(match site {
                Some(site) => format!("{name} has no failover in {site}"),
                None => format!("{name} has no failover"),
            }),
        };
        let names = self.effect.names.iter();
        let names = names.map(|name| (answer_after_change(name), others(name)));
        let lines = own.map(|own| (own, String::new())).into_iter().chain(names);
        let Effect {
            changed, deleted, ..
        } = self.effect;
        let notes = [
            (!changed).then(|| "no change".to_owned()),
            some(page.in_pipe(format!("revision {}", self.done.revision))),
            (deleted > 0).then(|| format!("{} deleted", counted(deleted, "host"))),
        ];
        let notes: Vec<_> = notes.into_iter().flatten().collect();
        let mut commit = some(notes.join(", ")).map(|notes| format!(" ({notes})"));
        let mut text = String::new();
        for (fact, others) in lines {
            let commit = commit.take().unwrap_or_default();
            text.push_str(&format!("{fact}{commit}.{others}\n"));
        }
        let tail = self.done.tail(page);
        page.letters(&text) + tail.split_once('\n').map_or("", |(_, nodes)| nodes)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let of_name = ["name", "site", "addresses", "why"];
        let counts = ["changed", "created", "updated", "deleted"];
        let of_change = [&counts[..], &["revision", "request_id", "published"]].concat();
        let change = record(&of_change, self);
        // A change without names has a row, too.
        let names = self.effect.names.iter().map(Some);
        let names = names.chain(self.effect.names.is_empty().then_some(None));
        let rows = names.map(|name| [record(&of_name, &name), change.clone()].concat());
        with_header(&[&of_name[..], &of_change].concat(), rows)
    }
}

fn subject(machines: &[Machine]) -> String {
    let verb = if machines.len() == 1 { "is" } else { "are" };
    format!("{} {verb}", Machine::listed(machines))
}

/// The answer of a list. The nodes of a site that is cut off do not have the change yet.
fn answer_after_change(name: &Name) -> String {
    match &name.site {
        Some(site) if name.answer.last_known => {
            format!(
                "{} keeps its earlier answer in {site} until the nodes there get this change",
                name.name
            )
        }
        _ => name.resolves(),
    }
}

/// Sentences about the addresses that are down, or not in the answer.
fn others(name: &Name) -> String {
    let mut text = String::new();
    if name.answer.last_known {
        return text;
    }
    let waiting = name
        .candidates
        .iter()
        .filter(|address| address.wait_seconds.is_some() && address.standing != Standing::Drained);
    let waiting = Vec::from_iter(waiting.map(|candidate| &*candidate.address));
    if name.answer.why == AnswerReason::AllDown && waiting.is_empty() {
        text.push_str(" All addresses are down, so the last answer stays.");
    }
    text.extend(
        name.answer
            .lost_family
            .iter()
            .map(|it| format!(" No {it} address is healthy.")),
    );
    for (standing, word) in [
        (Standing::Standby, "Standby"),
        (Standing::Down, "Down"),
        (Standing::Drained, "Drained"),
    ] {
        let mut addresses = name.with_standing(standing);
        addresses.retain(|address| !waiting.contains(address));
        if !addresses.is_empty() {
            text.push_str(&format!(" {word}: {}.", addresses.join(", ")));
        }
    }
    let is_answered = |address: &&str| name.answer.addresses.iter().any(|it| it == address);
    let unused = Vec::from_iter(waiting.into_iter().filter(|address| !is_answered(address)));
    if !unused.is_empty() {
        text.push_str(&format!(
            " Up again, and waiting for its return: {}.",
            unused.join(", ")
        ));
    }
    text
}
