//! Warnings about names that a change has given a second address of the same family, about aliases that a selection
//! can hide, about effects of DNS records, and about reverse names that are not those of an imported file.
//!
//! They are computed after the change has succeeded, so no error of this module may fail the call. A follower gets the
//! leader's answer before it has applied the change, and perhaps earlier ones. It waits for them, and gives no
//! warnings if they are late.

use super::call::Call;
use super::hosts::HostsApi;
use cluster::limits::CATCH_UP_TIME_MAX;
use hosts::failover::HiddenAlias;
use hosts::limits::LISTED_MAX;
use hosts::{
    Command, Host, Projection, RecordWarning, ReverseName, ReverseNames, Revision, SecondAddress,
    SecondAddresses,
};
use proto::convert::Consistency;
use proto::metadata::REQUEST_ID;
use proto::v1;
use raft_store::blocking::run_blocking;
use std::fmt::Display;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

/// The warnings about the effect of an import.
#[derive(Debug, Default)]
pub(super) struct ImportWarnings {
    second_addresses: SecondAddresses,
    reverse_names: ReverseNames,
    records: Vec<(Arc<Host>, RecordWarning)>,
}

impl ImportWarnings {
    /// The number of all.
    pub(super) const fn total(&self) -> usize {
        self.second_addresses.total + self.reverse_names.total + self.records.len()
    }

    /// The first ones about records. These are sent without lines, so each message names its record.
    pub(super) fn of_records(&self) -> impl Iterator<Item = v1::ImportLine> {
        let shown = self.records.iter().take(LISTED_MAX);
        shown.map(|(row, warning)| v1::ImportLine {
            line: 0,
            record: None,
            reason: warning.reason().to_owned(),
            message: format!("{} {}: {warning}", row.name(), row.data.kind()),
        })
    }

    /// The first ones about hosts, each with the number of its row, counted from 0, its reason code and its message.
    pub(super) fn shown(&self) -> impl Iterator<Item = (usize, &'static str, String)> {
        let second = self.second_addresses.shown.iter();
        let second = second.map(|(row, second)| (*row, SecondAddress::REASON, second.to_string()));
        let reverse = self.reverse_names.shown.iter();
        let reverse = reverse.map(|(row, name)| (*row, ReverseName::REASON, name.to_string()));
        second.chain(reverse)
    }
}

impl HostsApi {
    /// The hosts of the edit session, or those that this node has applied; none after an error.
    pub(super) async fn hosts_here(&self, call: &Call) -> Arc<Projection> {
        let view = self.select_view(call, Consistency::Local, None);
        Arc::clone(&view.await.unwrap_or_default().projection)
    }

    /// The hosts of the edit session, or those of this node when it has applied the change at `revision`. `None` if that
    /// takes more than a quarter of the time until `deadline`, or after an error.
    pub(super) async fn hosts_after(
        &self,
        call: &Call,
        revision: Revision,
        deadline: Instant,
    ) -> Option<Arc<Projection>> {
        if let Some(token) = call.token {
            let view = self.view_of_session(call, token).await.ok()?;
            return Some(Arc::clone(&view.projection));
        }
        let left = deadline.saturating_duration_since(Instant::now());
        let limit = CATCH_UP_TIME_MAX.min(left / 4);
        let mut applied = self.reads.follow();
        let reached = applied.wait_for(|applied| applied.projection.revision() >= revision);
        let reached = tokio::time::timeout(limit, reached).await.ok()?.ok()?;
        Some(Arc::clone(&reached.projection))
    }

    /// The hosts before the change of a call, which was answered with `revision`. `seen` are the hosts at the beginning
    /// of the call, and may lack earlier changes. `after` has the change.
    pub(super) async fn hosts_before(
        &self,
        call: &Call,
        revision: Revision,
        seen: Arc<Projection>,
        after: &Arc<Projection>,
    ) -> Arc<Projection> {
        if call.token.is_some() || seen.revision() >= revision {
            return seen;
        }
        // A call that changes nothing is answered with the revision of another request.
        if let (Some(own), Some(row)) = (call.metadata.get(REQUEST_ID), after.request_at(revision))
            && own != row.request.as_str()
        {
            return Arc::clone(after);
        }
        let (after, previous) = (Arc::clone(after), Revision::new(revision.get() - 1));
        // The history has no differences of a large change. With `seen`, a warning is true, but may be no news.
        let before = run_blocking(self.work, move || {
            after.as_of(previous).map_or(seen, Arc::new)
        });
        before.await.unwrap_or_default()
    }

    /// The warnings about `host`, which was added or updated at `revision`. `seen` are the hosts at the beginning of an
    /// update. A new host has none: a retry gets the same warnings.
    pub(super) async fn host_warnings(
        &self,
        call: &Call,
        revision: Revision,
        seen: Option<Arc<Projection>>,
        host: &Host,
        deadline: Instant,
    ) -> Vec<v1::Warning> {
        let Some(after) = self.hosts_after(call, revision, deadline).await else {
            return Vec::new();
        };
        let mut found = SecondAddress::of_host(&Projection::new(), &after, host);
        if let Some(seen) = seen.filter(|_| !found.is_empty()) {
            let before = self.hosts_before(call, revision, seen, &after).await;
            found = SecondAddress::of_host(&before, &after, host);
        }
        let second = found.iter().map(|it| warning(SecondAddress::REASON, it));
        let hidden = HiddenAlias::of_host(&after, host).map(|it| warning(HiddenAlias::REASON, &it));
        let of_dns = RecordWarning::of(&after, host).into_iter();
        let of_dns = of_dns.map(|it| warning(it.reason(), &it));
        second.chain(hidden).chain(of_dns).collect()
    }

    /// The warnings about the rows of an import, which has turned `before` into `after`. `is_list` is
    /// [`Parsed::is_list`](hosts::format::Parsed::is_list). `permit` is held until the work ends, also if the call is
    /// cancelled.
    pub(super) async fn import_warnings(
        &self,
        before: Arc<Projection>,
        after: Arc<Projection>,
        command: Arc<Command>,
        is_list: bool,
        permit: Arc<OwnedSemaphorePermit>,
    ) -> ImportWarnings {
        let found = run_blocking(self.work, move || {
            let _permit = permit;
            match &*command {
                Command::ImportHosts { rows, records, .. } => ImportWarnings {
                    records: records
                        .as_ref()
                        .map(|records| RecordWarning::of_import(&before, &after, &records.rows))
                        .unwrap_or_default(),
                    second_addresses: SecondAddresses::of_rows(&before, &after, rows),
                    reverse_names: ReverseNames::of_rows(&before, &after, rows, is_list),
                },
                _ => ImportWarnings::default(),
            }
        });
        found.await.unwrap_or_default()
    }
}

fn warning(reason: &str, message: &dyn Display) -> v1::Warning {
    v1::Warning {
        reason: reason.to_owned(),
        message: message.to_string(),
    }
}
