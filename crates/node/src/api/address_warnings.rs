//! Warnings about names that a change has given a second address of the same family, about aliases that a selection
//! can hide, about effects of DNS records, and about reverse names that are not those of an imported file.
//!
//! They are computed from the hosts that this node has applied, after the change has succeeded. So no error of this
//! module may fail the call, and a node that is behind may miss a warning.

use super::hosts::HostsApi;
use cluster::limits::CATCH_UP_TIME_MAX;
use hosts::failover::HiddenAlias;
use hosts::limits::LISTED_MAX;
use hosts::{
    Actor, Command, EditToken, Host, Projection, RecordWarning, ReverseName, ReverseNames,
    Revision, SecondAddress, SecondAddresses,
};
use proto::convert::Consistency;
use proto::v1;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;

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
    pub(super) async fn hosts_here(
        &self,
        metadata: &MetadataMap,
        by: &Actor,
        token: Option<EditToken>,
    ) -> Arc<Applied> {
        let view = self.select_view(metadata, by, token, Consistency::Local, None);
        view.await.unwrap_or_default()
    }

    /// The warnings about `host`, which was added or updated. `before` are the hosts before the change; for a new host,
    /// none: a retry gets the same warnings.
    pub(super) async fn host_warnings(
        &self,
        metadata: &MetadataMap,
        by: &Actor,
        token: Option<EditToken>,
        before: &Projection,
        host: &Host,
    ) -> Vec<v1::Warning> {
        let after = self.hosts_here(metadata, by, token).await;
        let found = SecondAddress::of_host(before, &after.projection, host).into_iter();
        let warnings = found.map(|second| v1::Warning {
            reason: SecondAddress::REASON.to_owned(),
            message: second.to_string(),
        });
        let hidden = HiddenAlias::of_host(&after.projection, host).map(|hidden| v1::Warning {
            reason: HiddenAlias::REASON.to_owned(),
            message: hidden.to_string(),
        });
        let of_dns = RecordWarning::of(&after.projection, host).into_iter();
        let of_dns = of_dns.map(|warning| v1::Warning {
            reason: warning.reason().to_owned(),
            message: warning.to_string(),
        });
        warnings.chain(hidden).chain(of_dns).collect()
    }

    /// Waits until this node has applied a change, so that its effect is known: at most a quarter of the time until
    /// `deadline`.
    pub(super) async fn until_applied(&self, revision: Revision, deadline: Instant) {
        let left = deadline.saturating_duration_since(Instant::now());
        let limit = CATCH_UP_TIME_MAX.min(left / 4);
        let mut applied = self.reads.follow();
        let reached = applied.wait_for(|applied| applied.index() >= Some(revision.get()));
        // Without it, warnings are missing.
        let _late = tokio::time::timeout(limit, reached).await;
    }

    /// The warnings about the rows of an import, which has turned `before` into `after`. `is_list` is
    /// [`Parsed::is_list`](hosts::format::Parsed::is_list). `permit` is held until the work ends, also if the call is
    /// cancelled.
    pub(super) async fn import_warnings<T: Send + 'static>(
        &self,
        before: Arc<Projection>,
        after: Arc<Projection>,
        command: Arc<Command>,
        is_list: bool,
        permit: T,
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
