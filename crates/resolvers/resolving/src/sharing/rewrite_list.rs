//! Decides when the DNS rewrites of an AdGuard Home count, and which calls change them. The task makes the calls.
//!
//! Tools change the list row by row. So it counts only if it equals the node's last write, or has not changed for 2 s.

use std::collections::BTreeSet;
use std::time::Duration;

use diagnosis::wire::{list_fault_to_wire, list_faults};
use dns::ShortNames;
use findings::ListFault;
use hosts::Projection;
use hosts::failover::Site;
use proto::cluster::SharedList as Report;
use shared_list::{
    ENTRIES_MAX, Edit, Entries, Entry, List, Marker, Plan, Reading, Step, complete, steps,
};
use tokio::time::Instant;

use super::adapter::ListAdapter;
use crate::adguard::{Api, ApiError, CALL_TIME, Row, rows};

/// The list of one AdGuard Home.
pub(super) struct RewriteList {
    url: String,
    site: Option<Site>,
    short_names: ShortNames,
    /// The result of the last poll.
    polled: Result<Vec<Row>, ApiError>,
    /// The first poll with that result.
    since: Instant,
    /// Whether those rows count.
    is_settled: bool,
    /// Whether the keeper has them.
    is_read: bool,
    due: Option<Write>,
    last_write: Option<LastWrite>,
    /// Why the node leaves the list alone, and until when.
    pause: Option<(ListFault, Instant)>,
    /// Why the last write has failed. It is reported until a write succeeds, or none is needed.
    failed_write: Option<ListFault>,
}

/// The calls of one write.
pub(super) struct Write {
    /// The rows for which they are meant.
    expected: Vec<Row>,
    pub(super) calls: Vec<Call>,
}

pub(super) enum Call {
    Add(Row),
    Delete(Row),
}

struct LastWrite {
    list: List,
    at: Instant,
    replaced: BTreeSet<Marker>,
    /// How many writes in a row another node seems to have undone.
    undone: u32,
}

impl RewriteList {
    pub(super) const fn new(
        url: String,
        site: Option<Site>,
        short_names: ShortNames,
        now: Instant,
    ) -> Self {
        Self {
            url,
            site,
            short_names,
            polled: Err(ApiError::Slow),
            since: now,
            is_settled: false,
            is_read: false,
            due: None,
            last_write: None,
            pause: None,
            failed_write: None,
        }
    }

    /// Takes the result of a poll. Each round begins with this call.
    pub(super) fn note_poll(&mut self, polled: Result<Vec<Row>, ApiError>, now: Instant) {
        if polled == self.polled {
            self.is_settled |= now >= self.since + QUIET;
            return;
        }
        self.is_settled = match (&polled, &self.last_write) {
            (Ok(rows), Some(last)) => rows::reading(rows).list == last.list,
            _ => false,
        };
        self.polled = polled;
        self.since = now;
        self.is_read = false;
    }

    /// The write that the round has decided on.
    pub(super) const fn take_write(&mut self) -> Option<Write> {
        self.due.take()
    }

    /// Notes how this write has ended.
    pub(super) fn note_write(&mut self, outcome: Result<(), ApiError>, now: Instant) {
        let Err(error) = outcome else {
            self.failed_write = None;
            return;
        };
        let fault = fault(&error, &self.url);
        self.failed_write = Some(fault.clone());

        // Each attempt makes AdGuard Home save its settings, and a rejected call would be rejected again.
        let is_rejected = matches!(error, ApiError::Status(..=500));
        let time = if is_rejected { REJECTED_PAUSE } else { QUIET };
        self.pause = Some((fault, now + time));
    }

    /// Adds the faults that the keeper does not know to the `report` of a round.
    pub(super) fn add_faults(&mut self, report: &mut Report) {
        if report.is_current {
            self.failed_write = None;
        }
        if !list_faults(report).iter().any(ListFault::stops_sharing) {
            report
                .faults
                .extend(self.failed_write.iter().map(list_fault_to_wire));
        }

        let rows = self.polled.as_deref().unwrap_or_default();
        for inherited in rows::inherited(rows).iter().take(INHERITED_SHOWN) {
            report
                .faults
                .push(list_fault_to_wire(&ListFault::WildcardAnswers {
                    name: inherited.name.to_owned(),
                    kind: inherited.kind.to_owned(),
                    wildcard: inherited.wildcard.to_owned(),
                }));
        }
    }

    /// Another node answers each write within seconds, with a new marker. A sync tool brings the same marker again.
    fn count_undone(&self, present: &List, next: &List, now: Instant) -> u32 {
        let Some(last) = &self.last_write else {
            return 0;
        };
        let is_new =
            |marker| !last.list.markers.contains(marker) && !last.replaced.contains(marker);
        let is_repeated = now < last.at + RIVAL_TIME && next.entries == last.list.entries;
        if is_repeated && present.markers.iter().any(is_new) {
            return last.undone + 1;
        }
        0
    }

    /// Whether an entry has equal `rows`, as after a short name was renamed to its completed form. Until the cluster
    /// has the entry, the second row is the only trace of that edit.
    fn is_left_by_rename(&self, entry: &Entry, rows: &[Row], hosts: &Projection) -> bool {
        let (_, domain) = entry.name.split_once('.').unwrap_or_default();
        let written = Row::from(entry.clone());
        self.short_names.domains().any(|own| own == domain)
            && shared_list::is_in_cluster(hosts, entry)
            && rows.iter().filter(|row| **row == written).count() > 1
    }

    fn rows(&self) -> Result<&[Row], ListFault> {
        self.polled
            .as_deref()
            .map_err(|error| fault(error, &self.url))
    }
}

impl ListAdapter for RewriteList {
    const PROGRAM: &'static str = "AdGuard Home";
    const AUTHOR: &'static str = "adguard";
    const IS_COMPLETE: bool = true;

    fn listed(&self, hosts: &Projection, typed: &Entries) -> Entries {
        let published = hosts.visible(self.site.as_ref());
        // Any other entry would look like a deleted one.
        let is_read_back = |entry: &Entry| Row::from(entry.clone()).entry().as_ref() == Some(entry);
        let mut entries = Entries::new();
        for entry in complete::listed(&published, typed, &self.short_names).filter(is_read_back) {
            entries.insert(entry);
            if entries.len() > ENTRIES_MAX {
                break;
            }
        }
        entries
    }

    fn plan(
        &self,
        hosts: &Projection,
        queue: &[Edit],
        reading: &Reading,
        listed: &Entries,
    ) -> Plan {
        complete::plan(hosts, queue, reading, listed, &self.short_names)
    }

    fn read(&mut self, now: Instant) -> Result<Option<Reading>, ListFault> {
        let rows = self.rows()?;
        if let Some((fault, until)) = &self.pause
            && now < *until
        {
            return Err(fault.clone());
        }
        if self.is_read || !self.is_settled {
            return Ok(None);
        }
        let reading = rows::reading(rows);
        self.is_read = true;
        Ok(Some(reading))
    }

    fn forget(&mut self) {
        self.is_read = false;
    }

    fn is_quiet(&self, _: Instant) -> bool {
        self.is_read
    }

    fn write(&mut self, list: &List, hosts: &Projection, now: Instant) -> Result<(), ListFault> {
        let expected = self.rows()?.to_vec();
        let Reading {
            list: mut present,
            repeated,
            ..
        } = rows::reading(&expected);
        let undone = self.count_undone(&present, list, now);
        if undone == UNDONE_MAX {
            let fault = ListFault::Contested {
                url: self.url.clone(),
            };
            self.pause = Some((fault.clone(), now + CONTESTED_PAUSE));
            return Err(fault);
        }

        // AdGuard Home answers once for each row. An addition replaces all equal rows.
        for entry in repeated.intersection(&list.entries) {
            if self.is_left_by_rename(entry, &expected, hosts) {
                present.entries.remove(entry);
            }
        }
        let calls = steps(&present, list)
            .into_iter()
            .flat_map(|step| calls(step, &expected))
            .collect();
        self.due = Some(Write { expected, calls });
        self.last_write = Some(LastWrite {
            list: list.clone(),
            at: now,
            replaced: present.markers,
            undone,
        });
        // If the calls have no effect, the next attempt waits.
        self.since = now;
        self.is_settled = false;
        self.is_read = false;
        Ok(())
    }
}

impl Write {
    /// Makes the calls up to the first error, unless the list has changed.
    pub(super) async fn perform(self, api: &mut Api) -> Result<(), ApiError> {
        if api.list().await? != self.expected {
            return Ok(());
        }
        for call in &self.calls {
            match call {
                Call::Add(row) => api.add(row).await?,
                Call::Delete(row) => api.delete(row).await?,
            }
        }
        Ok(())
    }
}

/// A deletion must have the spelling of each `present` row.
fn calls(step: Step, present: &[Row]) -> Vec<Call> {
    let deletions = |is_meant: &dyn Fn(&Row) -> bool| {
        Vec::from_iter(
            present
                .iter()
                .filter(|row| is_meant(row))
                .cloned()
                .map(Call::Delete),
        )
    };
    match step {
        Step::AddMarker(marker) => vec![Call::Add(marker.into())],
        Step::Add(entry) => {
            // AdGuard Home's page cannot tell a row from its disabled twin.
            let mut calls = deletions(&|row| row.domain == entry.name && row.answer == entry.value);
            calls.push(Call::Add(entry.into()));
            calls
        }
        Step::Delete(entry) => {
            deletions(&|row| row.domain == entry.name && row.entry().as_ref() == Some(&entry))
        }
        Step::DeleteMarker(marker) => deletions(&|row| row.marker().as_ref() == Some(&marker)),
    }
}

pub(super) fn fault(error: &ApiError, url: &str) -> ListFault {
    match error {
        ApiError::LoginNeeded | ApiError::LoginRefused => ListFault::LoginRefused {
            url: url.to_owned(),
        },
        ApiError::LoginBlocked { minutes } => ListFault::LoginBlocked {
            minutes: minutes.to_string(),
        },
        ApiError::Busy => ListFault::Busy {
            seconds: CALL_TIME.as_secs().to_string(),
        },
        other => ListFault::Unusable {
            why: other.to_string(),
        },
    }
}

const QUIET: Duration = Duration::from_secs(2);
const REJECTED_PAUSE: Duration = Duration::from_mins(1);
const CONTESTED_PAUSE: Duration = Duration::from_mins(5);

/// Two nodes each need a poll and [`QUIET`] to answer a write.
const RIVAL_TIME: Duration = Duration::from_secs(8);

const UNDONE_MAX: u32 = 5;
const INHERITED_SHOWN: usize = 3;
