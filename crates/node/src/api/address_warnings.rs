//! Warnings about names that a change has given a second address of the same family, about aliases that a selection
//! can hide, about sites without a node, about effects on failover names and of DNS records,
//! and about reverse names that are not those of an imported file.
//!
//! They are computed after the change has succeeded, so no error of this module may fail the call. A follower gets the
//! leader's answer before it has applied the change, and perhaps earlier ones. It waits for them, and gives no
//! warnings if they are late.

use super::call::Call;
use super::hosts::HostsApi;
use cluster::limits::CATCH_UP_TIME_MAX;
use hosts::failover::{self, HiddenAlias, Site};
use hosts::limits::LISTED_MAX;
use hosts::{
    Command, Effects, Host, HostId, Projection, RecordWarning, ReverseName, ReverseNames, Revision,
    SecondAddress, SecondAddresses,
};
use leases::Names;
use monitoring::cluster_status::machines::hosts_by_site;
use proto::convert::Consistency;
use proto::metadata::{REQUEST_ID, WARNING};
use proto::v1;
use raft_store::blocking::run_blocking;
use std::fmt::Display;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;
use tonic::Response;
use tonic::metadata::MetadataMap;

/// Finds warnings in the hosts before and after a change.
pub(super) type Find = fn(&Projection, &Projection) -> Vec<String>;

/// For a change that may bring back the first failover name.
pub(super) const RESTORING: Option<Find> = Some(failover::warnings);

/// The warnings about the effect of an import.
#[derive(Debug, Default)]
pub(super) struct ImportWarnings {
    second_addresses: SecondAddresses,
    reverse_names: ReverseNames,
    records: Vec<(Arc<Host>, RecordWarning)>,
    sites: Vec<String>,
}

impl ImportWarnings {
    /// The number of all.
    pub(super) const fn total(&self) -> usize {
        self.second_addresses.total
            + self.reverse_names.total
            + self.records.len()
            + self.sites.len()
    }

    /// The first ones about sites and DNS answers. These are sent without lines, so each message names its object.
    pub(super) fn without_lines(&self) -> impl Iterator<Item = v1::ImportLine> {
        let shown = self.records.iter().take(LISTED_MAX);
        let records = shown.map(|(row, it)| {
            (
                it.reason(),
                format!("{} {}: {it}", row.name(), row.data.kind()),
            )
        });
        let sites = self.sites.iter().map(|it| (UNKNOWN_SITE, it.clone()));
        sites
            .chain(records)
            .map(|(reason, message)| v1::ImportLine {
                line: 0,
                record: None,
                reason: reason.to_owned(),
                message,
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
            let before = after.as_of(previous).map(|it| it.with_verdicts_of(&seen));
            before.map_or(seen, Arc::new)
        });
        before.await.unwrap_or_default()
    }

    /// The response to a change at `revision`, with the warnings about its effect on failover names. `seen` are the hosts at
    /// the beginning of the call.
    pub(super) async fn respond_changed<T>(
        &self,
        call: &Call,
        seen: Arc<Projection>,
        message: T,
        revision: Revision,
    ) -> Response<T> {
        let find = seen.has_policies().then_some(failover::warnings as Find);
        self.respond_warned(call, seen, message, revision, find)
            .await
    }

    /// As [`HostsApi::respond_changed`], with the warnings of `find`. Only a call with one waits for its change.
    pub(super) async fn respond_warned<T>(
        &self,
        call: &Call,
        seen: Arc<Projection>,
        message: T,
        revision: Revision,
        find: Option<Find>,
    ) -> Response<T> {
        let mut response = self.respond_at(message, revision);
        if let Some(find) = find
            && call.token.is_none()
            && let Some(after) = self.hosts_after(call, revision, call.deadline()).await
            && !after.same_failover(&seen)
        {
            let before = self.hosts_before(call, revision, seen, &after).await;
            add_warnings(response.metadata_mut(), find(&before, &after));
        }
        response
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
        let mut before = None;
        if let Some(seen) = seen.filter(|_| !found.is_empty() || after.records_len() > 0) {
            let before = before.insert(self.hosts_before(call, revision, seen, &after).await);
            found = SecondAddress::of_host(before, &after, host);
        }
        let second = found.iter().map(|it| warning(SecondAddress::REASON, it));
        let hidden = HiddenAlias::of_host(&after, host).map(|it| warning(HiddenAlias::REASON, &it));
        let mut warnings: Vec<_> = second.chain(hidden).collect();
        let sites = host.places().filter_map(|place| place.site);
        warnings.extend(self.site_warnings(&after, sites.collect()).await);
        warnings.extend(self.dns_warnings(before, after, host.id).await);
        warnings
    }

    /// The warnings about those of `sites` that have hosts and no node.
    pub(super) async fn site_warnings(
        &self,
        hosts: &Arc<Projection>,
        sites: Vec<Site>,
    ) -> Vec<v1::Warning> {
        if sites.is_empty() {
            return Vec::new();
        }
        let all = Arc::clone(hosts);
        let counts = run_blocking(self.work, move || hosts_by_site(&all));
        let mut counts = counts.await.unwrap_or_default();
        counts.retain(|name, _| sites.iter().any(|it| it.as_str() == name));
        let missing = self.status.site_warnings(hosts, &counts);
        missing.iter().map(|it| warning(UNKNOWN_SITE, it)).collect()
    }

    /// The warnings about the host `id`, which was deleted at `revision`. `seen` are the hosts at the beginning of the call.
    pub(super) async fn deletion_warnings(
        &self,
        call: &Call,
        revision: Revision,
        seen: Arc<Projection>,
        id: HostId,
        deadline: Instant,
    ) -> Vec<v1::Warning> {
        match self.hosts_after(call, revision, deadline).await {
            Some(after) if after.records_len() > 0 => {
                let before = self.hosts_before(call, revision, seen, &after).await;
                self.dns_warnings(Some(before), after, id).await
            }
            _ => Vec::new(),
        }
    }

    /// The first warnings about the effect of one row on DNS answers, and the number of the others.
    async fn dns_warnings(
        &self,
        before: Option<Arc<Projection>>,
        after: Arc<Projection>,
        id: HostId,
    ) -> Vec<v1::Warning> {
        if after.records_len() == 0 {
            return Vec::new();
        }
        let leases = self.lease_names();
        // All records may point to one host.
        let found = run_blocking(self.work, move || {
            let found = effects(before.as_deref(), &after, &leases, &[id]);
            let shown = found.iter().take(LISTED_MAX);
            let shown = shown.map(|(_, it)| warning(it.reason(), it));
            let rest = found
                .last()
                .filter(|_| found.len() > LISTED_MAX)
                .map(|(_, last)| {
                    let message = format!(
                        "{} more records have lost their target",
                        found.len() - LISTED_MAX
                    );
                    warning(last.reason(), &message)
                });
            shown.chain(rest).collect()
        });
        found.await.unwrap_or_default()
    }

    fn lease_names(&self) -> Arc<Names> {
        let shown = self.leases.as_ref();
        shown.map_or_else(Arc::default, |shown| Arc::clone(&shown.borrow().names))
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
        let (leases, hosts) = (self.lease_names(), Arc::clone(&after));
        let found = run_blocking(self.work, move || {
            let _permit = permit;
            let Command::ImportHosts {
                rows,
                records,
                mode,
                ..
            } = &*command
            else {
                return Default::default();
            };
            let records = records.iter().flat_map(|records| &records.rows);
            let listed = rows.iter().map(|row| &row.host).chain(records);
            let listed = listed.take_while(|_| after.records_len() > 0);
            let mut ids: Vec<_> = listed
                .filter_map(|row| after.owner_of(&row.data, &row.hostname))
                .collect();
            if mode.is_exact() {
                ids.extend(before.hosts().chain(before.records()).map(|row| row.id));
            }
            let (earlier, mut grown) = (hosts_by_site(&before), hosts_by_site(&after));
            grown.retain(|site, count| earlier.get(site).is_none_or(|it| it < count));
            let found = ImportWarnings {
                sites: Vec::new(),
                records: effects(Some(&before), &after, &leases, &ids),
                second_addresses: SecondAddresses::of_rows(&before, &after, rows),
                reverse_names: ReverseNames::of_rows(&before, &after, rows, is_list),
            };
            (found, grown)
        });
        let (found, grown) = found.await.unwrap_or_default();
        let sites = self.status.site_warnings(&hosts, &grown);
        ImportWarnings { sites, ..found }
    }
}

/// Adds the first warnings about failover names. Clients limit the size of metadata.
pub(super) fn add_warnings(metadata: &mut MetadataMap, mut warnings: Vec<String>) {
    if let Some(more @ 2..) = warnings.len().checked_sub(IN_METADATA_MAX) {
        warnings.truncate(IN_METADATA_MAX);
        warnings.push(format!(
            "{more} more warnings are about failover names: see `router-hosts failover show`"
        ));
    }
    for warning in warnings {
        metadata.append(
            WARNING,
            warning
                .parse()
                .expect("addresses, hostnames and sites are visible ASCII"),
        );
    }
}

const IN_METADATA_MAX: usize = 5;

pub(super) const UNKNOWN_SITE: &str = "UNKNOWN_SITE";

fn effects(
    before: Option<&Projection>,
    after: &Projection,
    leases: &Names,
    rows: &[HostId],
) -> Vec<(Arc<Host>, RecordWarning)> {
    let is_leased = &|name: &str| leases.address(name).is_some();
    Effects {
        before,
        after,
        is_leased,
    }
    .warnings(rows)
}

pub(super) fn warning(reason: &str, message: &dyn Display) -> v1::Warning {
    v1::Warning {
        reason: reason.to_owned(),
        message: message.to_string(),
    }
}
