//! Compares the clients' history with the committed log.

mod changes;
mod rejections;
mod watching;

use std::collections::{BTreeMap, BTreeSet};

use hosts::trust::KeyName;
use hosts::{Answer, Change, Outcome, Projection};

use crate::history::{CallKind, History, HostView, Operation, ReadTarget, Response};
use crate::order::{Order, OrderedOperation};
use crate::replay::Replay;
use crate::violation::{Summary, Violation};
use crate::{edit_sessions, rejection_rules, snapshots};

/// Checks a history against the log, whose last committed index is `last`. A request id must belong to one request and
/// its retries, even across clients.
///
/// # Errors
/// All contradictions.
pub fn check(history: &History, replay: &Replay, last: u64) -> Result<Summary, Vec<Violation>> {
    let mut check = Check::of(replay, last);
    check.summary.operations = history.operations.len();
    check.once();
    let requests = Request::all(history);
    check.foreign(&requests);
    let mut placed = Vec::new();
    for (name, request) in &requests {
        placed.extend(check.request(history, name, request));
    }
    for (number, operation) in history.operations.iter().enumerate() {
        placed.extend(check.read(number, operation));
    }
    placed.extend(check.first_sets(history));
    check.edits(history);
    let order = Order::of(&placed);
    check.order(&placed, &order);
    check.rejections(history, &order);
    check.sets(history, &order);
    check.change_streams(history, &order);
    if check.violations.is_empty() {
        Ok(check.summary)
    } else {
        Err(check.violations)
    }
}

/// All attempts of one request, as indexes of operations.
#[derive(Default)]
struct Request {
    attempts: Vec<usize>,
}

impl Request {
    fn all(history: &History) -> BTreeMap<&str, Self> {
        let mut requests: BTreeMap<&str, Self> = BTreeMap::new();
        for (number, operation) in history.operations.iter().enumerate() {
            if let Some(request) = operation.call_kind.request() {
                requests.entry(request).or_default().attempts.push(number);
            }
        }
        requests
    }
}

type Accepted<'a> = &'a (u64, Change, Answer);

struct Check<'a> {
    replay: &'a Replay,
    last: u64,
    accepted: BTreeMap<&'a str, Vec<Accepted<'a>>>,
    /// Revisions at which requests were withdrawn. These entries change no host, and clients get no answer to them.
    withdrawn: BTreeMap<&'a str, u64>,
    summary: Summary,
    violations: Vec<Violation>,
}

impl<'a> Check<'a> {
    fn of(replay: &'a Replay, last: u64) -> Self {
        let mut accepted: BTreeMap<&str, Vec<Accepted<'_>>> = BTreeMap::new();
        let mut withdrawn = BTreeMap::new();
        for entry in replay.accepted() {
            let request = entry.1.stamp.request.as_str();
            match entry.2.outcome {
                Outcome::Withdrawn => drop(withdrawn.insert(request, entry.0)),
                // Nodes join without a recorded call, and that changes no host.
                Outcome::Trust(_) | Outcome::Judged(_) | Outcome::Recovered { .. } => {}
                // Dynamic updates are no calls of the API: their sender checks them.
                _ if KeyName::of(&entry.1.stamp.by).is_some() => {}
                _ => accepted.entry(request).or_default().push(entry),
            }
        }
        Self {
            replay,
            last,
            accepted,
            withdrawn,
            summary: Summary::default(),
            violations: Vec::new(),
        }
    }

    /// Checks that no request was accepted twice.
    fn once(&mut self) {
        for (request, entries) in &self.accepted {
            if entries.len() > 1 {
                self.violations.push(Violation::Twice {
                    request: (*request).to_owned(),
                    revisions: entries.iter().map(|(revision, _, _)| *revision).collect(),
                });
            }
        }
    }

    /// Checks that every accepted change was requested by a client.
    fn foreign(&mut self, requests: &BTreeMap<&str, Request>) {
        for (name, entries) in &self.accepted {
            let foreign = entries.iter().filter(|_| !requests.contains_key(name));
            let foreign = foreign.map(|(revision, _, _)| Violation::UnknownRequest {
                request: (*name).to_owned(),
                revision: *revision,
            });
            self.violations.extend(foreign);
        }
    }

    /// Checks that a read returned the state at the index in its answer.
    fn read(&mut self, number: usize, operation: &Operation) -> Option<OrderedOperation> {
        let CallKind::Read { what, linearizable } = &operation.call_kind else {
            return None;
        };
        let applied = match &operation.response {
            Response::Read { applied, .. } | Response::Snapshots { applied, .. } => *applied,
            Response::Refused => {
                self.summary.refused += 1;
                return None;
            }
            Response::Unknown => {
                self.summary.unknown += 1;
                return None;
            }
            Response::Rejected(_) | Response::Added(_) | Response::Acknowledged { .. } => {
                return None;
            }
        };
        self.summary.reads += 1;
        self.not_beyond(number, applied);
        let state = self.replay.at(applied);
        match &operation.response {
            Response::Read { hosts, .. } => {
                let mut found: Vec<HostView> = match what {
                    ReadTarget::All => state.hosts().map(|host| HostView::from(&**host)).collect(),
                    ReadTarget::One(_) => rejection_rules::ids(state, &operation.call_kind)
                        .into_iter()
                        .filter_map(|id| state.host(id))
                        .map(|host| HostView::from(&**host))
                        .collect(),
                    ReadTarget::Snapshot(id) => snapshots::shown(self.replay, state, *id)
                        .into_iter()
                        .flat_map(Projection::hosts)
                        .map(|host| HostView::from(&**host))
                        .collect(),
                    ReadTarget::Snapshots => Vec::new(),
                    ReadTarget::Past(revision) => {
                        let then = self.replay.at(*revision).hosts();
                        then.map(|host| HostView::from(&**host)).collect()
                    }
                };
                let mut returned = hosts.clone();
                returned.sort();
                found.sort();
                if returned != found {
                    self.wrong(number, state.revision().get(), &returned, &found);
                }
            }
            Response::Snapshots { snapshots, .. }
                if !state.snapshots().rev().map(|one| &**one).eq(snapshots) =>
            {
                let found: Vec<_> = state.snapshots().rev().collect();
                self.wrong(number, state.revision().get(), snapshots, &found);
            }
            _ => {}
        }
        let of_now = !matches!(what, ReadTarget::Past(_));
        (*linearizable && of_now).then(|| OrderedOperation {
            operation: number,
            called: operation.called,
            returned: operation.returned,
            revision: state.revision().get(),
            made: false,
        })
    }

    /// Checks that edit sessions showed their staged changes, and that only one was open at a time: from the answer to
    /// its start until the request that finished it.
    fn edits(&mut self, history: &History) {
        let mut finished: Vec<(u64, u64, usize)> = Vec::new();
        let mut seen = BTreeSet::new();
        for (number, operation) in history.operations.iter().enumerate() {
            let CallKind::FinishEdit { request, edit } = &operation.call_kind else {
                continue;
            };
            if !seen.insert(request) {
                continue;
            }
            if !edit_sessions::is_shown(edit, self.replay) {
                self.wrong(number, edit.base, &edit.shown, &edit.staged);
            }
            if self.accepted.contains_key(request.as_str()) {
                finished.push((edit.opened, operation.called, number));
            }
        }
        finished.sort_unstable();
        for pair in finished.windows(2) {
            let [(_, until, first), (from, _, second)] = *pair else {
                continue;
            };
            if from < until {
                self.violations
                    .push(Violation::OverlappingSessions { first, second });
            }
        }
    }

    /// Checks real-time order: an operation that began after another had ended must not see an older state, and a
    /// change must make a newer one.
    fn order(&mut self, placed: &[OrderedOperation], order: &Order) {
        for now in placed {
            let Some(before) = order.before(now.called) else {
                continue;
            };
            if now.revision < before.revision + u64::from(now.made) {
                self.violations.push(Violation::OutOfOrder {
                    operation: now.operation,
                    revision: now.revision,
                    earlier: before.operation,
                    seen: before.revision,
                });
            }
        }
    }

    fn not_beyond(&mut self, operation: usize, index: u64) {
        if index > self.last {
            self.violations.push(Violation::IndexBeyondLog {
                operation,
                index,
                last: self.last,
            });
        }
    }

    fn wrong(
        &mut self,
        operation: usize,
        revision: u64,
        returned: &impl std::fmt::Debug,
        found: &impl std::fmt::Debug,
    ) {
        self.violations.push(Violation::WrongAnswer {
            operation,
            revision,
            returned: format!("{returned:?}"),
            found: format!("{found:?}"),
        });
    }
}
