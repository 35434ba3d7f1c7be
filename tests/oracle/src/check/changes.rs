//! Checks changes: each answer must agree with the log entry, and a change without an entry must have had no effect.

use hosts::{EditCounts, Outcome, Projection};

use super::{Accepted, Check, Request};
use crate::history::{CallKind, Effect, History, HostView, Operation, Reason, Response};
use crate::import::{imported, requested_events};
use crate::order::OrderedOperation;
use crate::violation::Violation;
use crate::{edit_sessions, rejection_rules, snapshots};

impl Check<'_> {
    /// Checks all attempts of one request against its log entry. Returns the position of the request in the log.
    pub(super) fn request(
        &mut self,
        history: &History,
        name: &str,
        request: &Request,
    ) -> Option<OrderedOperation> {
        let entry = self.accepted.get(name).and_then(|all| all.first().copied());
        let attempts = || {
            request
                .attempts
                .iter()
                .filter_map(|number| Some((*number, history.operations.get(*number)?)))
        };
        let mut place: Option<OrderedOperation> = None;
        let mut may_be_applied = false;
        let mut rejected = false;
        // A session is finished once, and every later attempt gets the same answer. Without changes there is no log
        // entry, so the time of the first attempt counts.
        let mut finished_since = u64::MAX;
        for (number, attempt) in attempts() {
            match &attempt.response {
                Response::Acknowledged { revision, effect } => {
                    may_be_applied = true;
                    self.summary.acknowledged += 1;
                    match entry {
                        Some(entry) => self.acknowledged(number, name, entry, *revision, effect),
                        None => self.unchanged(number, attempt, *revision, effect),
                    }
                    let now = OrderedOperation {
                        operation: number,
                        called: attempt.called.min(finished_since),
                        returned: attempt.returned,
                        revision: entry
                            .map_or_else(|| self.replay.revision_at(*revision), |entry| entry.0),
                        made: entry.is_some(),
                    };
                    place = Some(now.and(place));
                }
                Response::Unknown => {
                    may_be_applied = true;
                    self.summary.unknown += 1;
                    self.summary.unknown_done += usize::from(entry.is_some());
                    if matches!(attempt.call_kind, CallKind::FinishEdit { .. }) {
                        finished_since = finished_since.min(attempt.called);
                    }
                    if let Some(entry) = entry {
                        let now = OrderedOperation {
                            operation: number,
                            called: attempt.called,
                            returned: u64::MAX,
                            revision: entry.0,
                            made: true,
                        };
                        place = Some(place.map_or(now, |before| OrderedOperation {
                            called: before.called.min(now.called),
                            ..before
                        }));
                    }
                }
                Response::Added(host) => {
                    may_be_applied = true;
                    self.summary.acknowledged += 1;
                    let Some(entry) = entry else {
                        self.violations.push(Violation::Lost {
                            request: name.to_owned(),
                            revision: 0,
                        });
                        continue;
                    };
                    match &entry.2.outcome {
                        Outcome::Added(added) if added.id.to_string() == *host => {}
                        other => self.wrong(number, entry.0, host, other),
                    }
                    let now = OrderedOperation {
                        operation: number,
                        called: attempt.called,
                        returned: attempt.returned,
                        revision: entry.0,
                        made: true,
                    };
                    place = Some(now.and(place));
                }
                Response::Refused => self.summary.refused += 1,
                // After a rejected retry the request must never be applied. A rejected first attempt leaves no trace,
                // and the same request may succeed later. `Other` means an incomplete call, which may be sent again.
                Response::Rejected(reason) => {
                    let alone = number == *request.attempts.first().unwrap_or(&number);
                    rejected |= !alone && !matches!(reason, Reason::Other(_));
                }
                Response::Read { .. } | Response::Snapshots { .. } => {}
            }
        }
        let (_, first) = attempts().next()?;
        match entry {
            Some((revision, _, _)) if !may_be_applied || rejected => {
                self.violations.push(Violation::AppliedAfterRefusal {
                    request: name.to_owned(),
                    revision: *revision,
                });
            }
            Some(entry) if !self.is_requested_by(history, first, entry) => {
                self.violations.push(Violation::WrongChange {
                    request: name.to_owned(),
                    revision: entry.0,
                    requested: format!("{:?}", first.call_kind),
                    found: format!("{:?}, {:?}", entry.1.events, entry.2.outcome),
                });
            }
            _ => {}
        }
        place
    }

    /// Checks that an acknowledged change has this revision and result in the log.
    fn acknowledged(
        &mut self,
        number: usize,
        name: &str,
        entry: Accepted<'_>,
        returned: u64,
        effect: &Effect,
    ) {
        let (revision, _, answer) = entry;
        if returned != *revision {
            self.violations.push(Violation::WrongRevision {
                request: name.to_owned(),
                returned,
                found: *revision,
            });
        }
        let found = match &answer.outcome {
            Outcome::Added(host) | Outcome::Updated(host) => Effect::Host(HostView::from(&**host)),
            Outcome::Deleted(_) => Effect::Gone,
            Outcome::Imported(counts) => Effect::Imported(counts.clone()),
            Outcome::Edited(counts) => Effect::Edited(*counts),
            Outcome::SnapshotCreated(made) => Effect::Kept(*made),
            Outcome::SnapshotDeleted(_) => Effect::Dropped,
            Outcome::RolledBack(counts) => Effect::RolledBack(*counts),
            // Not among the accepted requests, or not sent by the recorded clients.
            Outcome::Withdrawn
            | Outcome::Trust(_)
            | Outcome::Judged(_)
            | Outcome::Rejoined(_)
            | Outcome::Undone(_)
            | Outcome::Recovered { .. }
            | Outcome::Expired(_) => return,
        };
        if *effect != found {
            self.wrong(number, *revision, effect, &found);
        }
    }

    /// Checks an acknowledged change without a log entry: it must have had no effect in the state of the answer.
    fn unchanged(&mut self, number: usize, attempt: &Operation, revision: u64, effect: &Effect) {
        self.summary.unchanged += 1;
        self.not_beyond(number, revision);
        let state = self.replay.at(revision);
        let same = match (&attempt.call_kind, effect) {
            (
                CallKind::Update {
                    patch, expected, ..
                },
                Effect::Host(returned),
            ) => {
                // Between the lookup of a name and the decision the host may have been renamed, and another host may
                // have got the name.
                let looked_up = revision.saturating_sub(LOOKED_UP_WITHIN)..=revision;
                looked_up.rev().any(|at| {
                    let [id] = rejection_rules::ids(self.replay.at(at), &attempt.call_kind)[..]
                    else {
                        return false;
                    };
                    state.host(id).is_some_and(|host| {
                        let facts = HostView::of_facts(&patch.applied_to(host));
                        let found = HostView::from(&**host);
                        facts == found.facts()
                            && *returned == found
                            && expected.is_none_or(|expected| host.version.get() == expected)
                    })
                })
            }
            (CallKind::Import { rows, mode, .. }, Effect::Imported(counts)) => {
                imported(state, rows, *mode)
                    .is_some_and(|all| all.changes_nothing() && all.counts(counts))
            }
            (CallKind::RollBack { to, .. }, Effect::RolledBack(counts)) => {
                snapshots::shown(self.replay, state, *to)
                    .is_some_and(|then| snapshots::is_rolled_back(state, state, then, counts))
                    && counts.backup.is_none()
            }
            (CallKind::FinishEdit { edit, .. }, Effect::Edited(counts)) => {
                *counts == EditCounts::default()
                    && edit_sessions::is_idle(edit, self.replay.at(edit.base))
            }
            _ => false,
        };
        if !same {
            self.violations.push(Violation::Lost {
                request: attempt.call_kind.request().unwrap_or_default().to_owned(),
                revision,
            });
        }
    }

    /// Whether the accepted change is the requested one. The first node resolves a name; before the decision another
    /// host may get this name, but the request still applies to the first one.
    fn is_requested_by(&self, history: &History, first: &Operation, entry: Accepted<'_>) -> bool {
        let before = self.replay.at(entry.0 - 1);
        if self.is_requested_change(&first.call_kind, entry, before) {
            return true;
        }
        let known = history
            .operations
            .iter()
            .filter_map(|earlier| match earlier.response {
                Response::Acknowledged { revision, .. } if earlier.returned < first.called => {
                    Some(revision)
                }
                _ => None,
            });
        let mut looked_up = known.max().unwrap_or(0)..entry.0;
        looked_up.any(|at| self.is_requested_change(&first.call_kind, entry, self.replay.at(at)))
    }

    /// Whether the accepted change does exactly what was requested. Names are resolved in the state `named`.
    fn is_requested_change(
        &self,
        call_kind: &CallKind,
        (revision, change, answer): Accepted<'_>,
        named: &Projection,
    ) -> bool {
        let before = self.replay.at(revision - 1);
        let after = self.replay.at(*revision);
        let one = |id| requested_events(change).all(|event| event.host() == Some(id));
        match (call_kind, &answer.outcome) {
            (CallKind::Add { host, .. }, Outcome::Added(added)) => {
                one(added.id)
                    && before.host(added.id).is_none()
                    && HostView::of_facts(host) == HostView::from(&**added).facts()
            }
            (
                CallKind::Update {
                    patch, expected, ..
                },
                Outcome::Updated(updated),
            ) => before.host(updated.id).is_some_and(|old| {
                one(old.id)
                    && refers_to(call_kind, named, old.id)
                    && expected.is_none_or(|expected| old.version.get() == expected)
                    && HostView::of_facts(&patch.applied_to(old))
                        == HostView::from(&**updated).facts()
            }),
            (CallKind::Delete { expected, .. }, Outcome::Deleted(id)) => {
                before.host(*id).is_some_and(|old| {
                    one(*id)
                        && refers_to(call_kind, named, *id)
                        && expected.is_none_or(|expected| old.version.get() == expected)
                }) && after.host(*id).is_none()
            }
            (CallKind::Import { rows, mode, .. }, Outcome::Imported(counts)) => {
                imported(before, rows, *mode)
                    .is_some_and(|all| all.counts(counts) && all.is_done_by(change, before, after))
            }
            (CallKind::FinishEdit { edit, .. }, Outcome::Edited(counts)) => {
                let states = [self.replay.at(edit.base), before, after];
                self.replay.term(*revision) == Some(edit.session.term)
                    && edit_sessions::is_edit(edit, counts, change, states)
            }
            (CallKind::CreateSnapshot { name, .. }, Outcome::SnapshotCreated(made)) => {
                before.hosts().eq(after.hosts())
                    && snapshots::is_kept(before, after, made.id, *revision)
                    && after.snapshot(made.id).is_some_and(|snapshot| {
                        snapshot.name == *name && snapshot.hosts == made.hosts
                    })
            }
            (CallKind::DeleteSnapshot { id, .. }, Outcome::SnapshotDeleted(gone)) => {
                id == gone
                    && before.hosts().eq(after.hosts())
                    && before.snapshot(*id).is_some()
                    && after.snapshot(*id).is_none()
            }
            (CallKind::RollBack { to, .. }, Outcome::RolledBack(counts)) => {
                let backup = counts.backup;
                backup.is_some_and(|backup| snapshots::is_kept(before, after, backup, *revision))
                    && after.snapshot(*to).is_some()
                    && snapshots::shown(self.replay, before, *to)
                        .is_some_and(|then| snapshots::is_rolled_back(before, after, then, counts))
            }
            _ => false,
        }
    }
}

/// Whether the call refers to the host `id` in this state.
fn refers_to(call_kind: &CallKind, state: &Projection, id: hosts::HostId) -> bool {
    rejection_rules::ids(state, call_kind) == [id]
}

/// Largest number of changes between the lookup of a name and the decision.
const LOOKED_UP_WITHIN: u64 = 100;
