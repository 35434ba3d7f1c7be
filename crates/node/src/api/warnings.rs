//! Gives [`hosts::consequences`] the states around a change, and puts its result into the response (ADR 57).
//!
//! Warnings are computed after the change has succeeded, so no error of this module may fail the call. A follower gets
//! the leader's answer before it has applied the change, and perhaps earlier ones. It waits for them, and gives no
//! warnings if they are late.

mod imported;
mod public_names;
mod rewrites;
mod short_names;
mod ttl;
mod without_node;
mod zones;

use super::call::Call;
use super::hosts::HostsApi;
use super::{moving, reservations};
use cluster::limits::CATCH_UP_TIME_MAX;
use hosts::limits::LISTED_MAX;
use hosts::{Command, Consequences, Difference, Projection, Revision, WarningCode, consequences};
use monitoring::cluster_status::machines::hosts_by_site;
use proto::metadata::{COMPARE, CONSEQUENCE, REQUEST_ID, WARNING};
use proto::v1;
use raft_store::blocking::{drop_on_thread, run_blocking};
use std::cell::LazyCell;
use std::sync::Arc;
use tokio::time::Instant;
use tonic::Response;
use tonic::metadata::MetadataValue;

/// The beginning of a call that changes hosts.
pub(super) struct Begun {
    /// The hosts at that time. They may lack earlier changes.
    pub(super) seen: Arc<Projection>,
    pub(super) deadline: Instant,
}

/// The warnings about one change.
#[derive(Default)]
pub(super) struct Warnings {
    pub(super) found: Consequences,
    /// About the sites that have got a host, and have no node.
    pub(super) sites: Vec<String>,
    /// A state that has the change; `None` if this node is behind.
    pub(super) after: Option<Arc<Projection>>,
    /// Whether the client should have the change compared, because no check would find a wrong answer later.
    should_compare: bool,
}

/// What an import adds to the warnings about its change.
pub(super) struct OfFile {
    pub(super) import: Arc<Command>,
    pub(super) add: AddOfFile,
}

/// Adds the consequences of an imported file, from the states before and after the import.
pub(super) type AddOfFile = Box<dyn FnOnce(&Projection, &Projection, &mut Consequences) + Send>;

impl HostsApi {
    /// The hosts of the edit session, or those that this node has applied; none after an error.
    pub(super) async fn hosts_here(&self, call: &Call) -> Arc<Projection> {
        let view = match call.token {
            None => Ok(self.reads.local()),
            Some(token) => Box::pin(self.view_of_session(call, token)).await,
        };
        Arc::clone(&view.unwrap_or_default().projection)
    }

    /// Notes the state before the change of `call` is sent.
    pub(super) async fn begin(&self, call: &Call) -> Begun {
        let (deadline, seen) = (call.deadline(), self.hosts_here(call).await);
        Begun { seen, deadline }
    }

    /// The response to a change at `revision`, with its warnings in the metadata.
    pub(super) async fn respond_changed<T>(
        &self,
        call: &Call,
        begun: Begun,
        message: T,
        revision: Revision,
    ) -> Response<T> {
        let warnings = self.warnings(call, begun, revision, None).await;
        warnings.attach(self.respond_at(message, revision))
    }

    /// The warnings about the change of a call that was answered with `revision`.
    pub(super) async fn warnings(
        &self,
        call: &Call,
        Begun { seen, deadline }: Begun,
        revision: Revision,
        file: Option<OfFile>,
    ) -> Warnings {
        let Some(after) = self.hosts_after(call, revision, deadline).await else {
            return Warnings::default();
        };
        let is_new = call.token.is_none() && seen.revision() < revision;
        // A call that changes nothing is answered with the revision of another request.
        let is_own = match (call.metadata.get(REQUEST_ID), after.request_at(revision)) {
            (Some(own), Some(row)) => own == row.request.as_str(),
            _ => is_new,
        };
        let change = after.change_at(revision);
        let kept = change.and_then(|it| Some((it.previous, it.differences.clone()?)));
        let (before, kept) = match kept {
            _ if call.token.is_some() => (seen, None),
            Some(kept) if is_own => (seen, Some(kept)),
            // The history has no differences of a large change. With `seen`, a warning is true, but may be of another change.
            None if is_own && is_new => (seen, None),
            _ => (Arc::clone(&after), None),
        };
        let mut warnings = self.find(before, after, kept, file).await;
        // They need the verdicts and holds of the moment before the change.
        warnings.found.of_failover.retain(|_| is_new);
        warnings
    }

    /// The warnings about a dry run, which would turn `before` into `after`.
    pub(super) async fn trial_warnings(
        &self,
        before: &Arc<Projection>,
        after: Projection,
        file: Option<OfFile>,
    ) -> Warnings {
        let (before, after) = (Arc::clone(before), Arc::new(after));
        let mut warnings = self.find(before, after, None, file).await;
        drop_on_thread(self.work, warnings.after.take());
        warnings
    }

    /// The hosts of the edit session, or those of this node when it has applied the change at `revision`. `None` if that
    /// takes more than a quarter of the time until `deadline`, or after an error.
    async fn hosts_after(
        &self,
        call: &Call,
        revision: Revision,
        deadline: Instant,
    ) -> Option<Arc<Projection>> {
        if let Some(token) = call.token {
            let view = Box::pin(self.view_of_session(call, token)).await.ok()?;
            return Some(Arc::clone(&view.projection));
        }
        let here = self.reads.local();
        if here.projection.revision() >= revision {
            return Some(Arc::clone(&here.projection));
        }
        drop(here);
        let left = deadline.saturating_duration_since(Instant::now());
        let limit = CATCH_UP_TIME_MAX.min(left / 4);
        let mut applied = self.reads.follow();
        let reached = applied.wait_for(|applied| applied.projection.revision() >= revision);
        let reached = tokio::time::timeout(limit, reached).await.ok()?.ok()?;
        Some(Arc::clone(&reached.projection))
    }

    /// `kept` is the revision before the change and its differences, from the history. Without it, the change is
    /// everything since `seen`.
    async fn find(
        &self,
        seen: Arc<Projection>,
        after: Arc<Projection>,
        kept: Option<(Revision, Arc<[Difference]>)>,
        file: Option<OfFile>,
    ) -> Warnings {
        // Most changes add one host. They need a single lookup, which costs less than another thread.
        let is_short = file.is_none()
            && after.records_len() == 0
            && matches!(
                kept.as_ref().map(|(_, changed)| &**changed),
                Some([Difference { before: None, after: Some(new) }]) if new.mac.is_none() && !after.has_policy(&new.hostname)
            );
        let leases = self.leases.as_ref();
        let leases = leases.map(|shown| Arc::clone(&shown.borrow().names));
        let short = (!is_short).then(|| self.short_names());
        let (hosts, status) = (Arc::clone(&after), Arc::clone(&self.status));
        let find = move || {
            let previous = kept.as_ref().map(|(previous, _)| *previous);
            let before = LazyCell::new(|| match previous.map(|it| hosts.as_of(it)) {
                Some(Ok(earlier)) => earlier.with_verdicts_of(&seen),
                _ => Projection::clone(&seen),
            });
            let changed = kept.map_or_else(|| hosts.changed_since(&seen).into(), |it| it.1);
            let is_answered = |name: &str| {
                leases.iter().any(|it| it.address(name).is_some())
                    || short
                        .iter()
                        .any(|it| !it.completed(&hosts, name).is_empty())
            };
            let mut found = consequences(&before, &hosts, &changed, &is_answered);
            let servers = || status.dhcp_servers(&hosts);
            let none = leases::Names::default();
            let names = leases.as_deref().unwrap_or(&none);
            reservations::warn(&mut found, &hosts, &changed, names, &servers);
            short_names::warn(&mut found, &hosts, &changed, &status);
            moving::warn(&mut found, &changed, || status.polled());
            if status.shares_rewrites() {
                rewrites::warn(&mut found, &changed);
            }
            ttl::warn(&mut found, &hosts, &changed, || status.polled());
            let nodes = || status.polled();
            without_node::warn(&mut found, &hosts, &changed, short.as_ref(), nodes);
            let limited = status.limited_to_zones();
            if let Some(OfFile { import, add }) = file {
                zones::warn(
                    &mut found,
                    &hosts,
                    &imported::rows(&import, &hosts),
                    &limited,
                );
                imported::add_unknown_targets(&mut found, &import, &hosts, &changed, &is_answered);
                add(&before, &hosts, &mut found);
            } else {
                zones::warn(&mut found, &hosts, &zones::changed_rows(&changed), &limited);
            }
            public_names::warn(&mut found, &hosts, &changed, || status.polled());
            let counts = (!found.sites.is_empty()).then(|| hosts_by_site(&hosts));
            (found, counts.unwrap_or_default())
        };
        let (found, mut counts) = match is_short {
            true => find(),
            false => run_blocking(self.work, find).await.unwrap_or_default(),
        };
        counts.retain(|name, _| found.sites.iter().any(|it| it.as_str() == name));
        Warnings {
            sites: self.status.site_warnings(&after, &counts),
            found,
            after: Some(after),
            should_compare: self.status.has_resolver_in_separate_network(),
        }
    }
}

impl Warnings {
    /// Takes the first warnings, for a message that has a field for them.
    pub(super) fn take(&mut self) -> Vec<v1::Warning> {
        self.take_first(LISTED_MAX)
    }

    /// Takes at most `most` warnings, and one that counts the others. Those about failover names remain.
    fn take_first(&mut self, most: usize) -> Vec<v1::Warning> {
        let total = self.found.total() + self.sites.len();
        let shown = std::mem::take(&mut self.found.shown).into_iter();
        let sites = self
            .sites
            .drain(..)
            .map(|it| warning(WarningCode::UnknownSite, it));
        let shown = shown.map(|it| warning(it.reason, it.message));
        let mut all: Vec<_> = shown.chain(sites).collect();
        if let Some(next) = all.get(most).or(all.last()).filter(|_| total > most) {
            let more = format!(
                "{} not listed",
                hosts::counted(total - most, "more warning")
            );
            let more = warning(next.reason.as_str().into(), more);
            all.truncate(most);
            all.push(more);
        }
        all
    }

    /// Adds the first warnings that were not taken to the metadata, whose size clients limit.
    pub(super) fn attach<T>(mut self, mut response: Response<T>) -> Response<T> {
        let others = self.take_first(IN_METADATA_MAX).into_iter();
        let others = others.map(|it| (CONSEQUENCE, format!("{} {}", it.reason, it.message)));
        let mut of_failover: Vec<_> = self.found.of_failover.into_iter().map(|it| it.1).collect();
        if let Some(more @ 2..) = of_failover.len().checked_sub(OF_FAILOVER_MAX) {
            of_failover.truncate(OF_FAILOVER_MAX);
            of_failover.push(format!(
                "{more} more warnings are about failover names: see `router-hosts failover show`"
            ));
        }
        for (key, text) in others.chain(of_failover.into_iter().map(|it| (WARNING, it))) {
            let text = text.replace(char::is_control, " ").parse();
            let text = text.expect("metadata may have all other characters");
            response.metadata_mut().append(key, text);
        }
        if self.should_compare {
            response
                .metadata_mut()
                .insert(COMPARE, MetadataValue::from_static("true"));
        }
        response
    }
}

pub(super) fn warning(reason: WarningCode, message: impl Into<String>) -> v1::Warning {
    v1::Warning {
        reason: reason.into(),
        message: message.into(),
    }
}

const IN_METADATA_MAX: usize = 10;
const OF_FAILOVER_MAX: usize = 5;
