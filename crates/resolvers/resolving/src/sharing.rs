//! Shares a resolver's own list of names with the cluster (ADR 81).
//!
//! Each round reads the list, commits its edits as one change, and writes the list. This file has the task of each kind of
//! list, `rounds` the calls to the cluster, `keeper` the steps between them, `store` the node's files, `replaced` the
//! warning about rows that were not taken, and `provenance` what the marker tells the follower of a Pi-hole.

mod adapter;
mod dhcp_server;
mod keeper;
mod own_names;
pub mod pihole_files;
mod pihole_list;
mod provenance;
mod replaced;
mod rewrite_list;
mod rounds;
mod store;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cluster::Handles;
use cluster::forward::Forwarder;
use cluster::network::Network;
use cluster::reads::Reads;
use cluster::tasks::PartResult;
use diagnosis::wire::{list_fault_to_wire, list_faults};
use findings::ListFault;
use hosts::failover::{Own, Site};
use hosts::{HostFields, ResolverEntries, Revision};
use node_config::config::{SharedList, SharedRewrites};
use node_config::data_dir::{REPLACED_ROWS, SHARED_LIST};
use proto::cluster::SharedList as Report;
use publish::Published;
use publish::file_watch::{FileWatch, Writers};
use raft_store::blocking::run_blocking;
use raft_store::disk::Disk;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

pub use shared_list::ENTRIES_MAX;

use crate::adguard::{Api, Login};
use adapter::ListAdapter as _;
use keeper::Keeper;
pub use own_names::OwnNames;
use own_names::OwnNamesReader;
use pihole_list::PiholeList;
pub use provenance::MarkerLink;
pub(crate) use provenance::MarkerReader;
use rewrite_list::RewriteList;
use rounds::Rounds;
use store::Store;

/// What the task of a list needs from its node. A task runs until it is dropped, which is safe at any moment, and fails only
/// if a thread panics.
#[derive(Clone)]
pub struct Sharing {
    /// The name of the node.
    pub name: String,
    pub site: Option<Site>,
    pub data_dir: PathBuf,
    pub disk: Arc<dyn Disk>,
    pub network: Arc<dyn Network>,
    pub handles: Handles,
    pub reads: Reads,
    pub forwarder: Arc<Forwarder>,
    /// The own verdicts of the node.
    pub own: watch::Receiver<Own>,
    /// Gets the waiting edits of the list of the node's own resolver.
    pub entries: watch::Sender<ResolverEntries>,
}

/// What the tasks tell the other parts of the node.
#[derive(Clone, Default)]
pub struct Outputs {
    /// Pi-hole's list, for the status.
    pub report: watch::Sender<Option<Report>>,
    /// The last revision whose list Pi-hole has loaded, or whose write must wait.
    pub handled: watch::Sender<Revision>,
    /// The rows that Pi-hole has loaded from its list, for the last hosts file before a stop.
    pub loaded_rows: watch::Sender<Arc<[HostFields]>>,
    /// The markers of that list, for the follower of the same Pi-hole.
    pub markers: MarkerLink,
    /// The lists of AdGuard Home by their URLs, for the status.
    pub rewrites: watch::Sender<BTreeMap<String, Report>>,
    /// The names that this machine's AdGuard Home has without the cluster.
    pub own_names: watch::Sender<OwnNames>,
}

impl Sharing {
    /// The task for Pi-hole's Local DNS Records.
    pub async fn share_pihole(self, table: SharedList, outputs: Outputs) -> PartResult {
        let cluster = self.handles.cluster.to_string();
        let work = self.handles.work;
        let paths = pihole_files::paths(&table.pihole);
        let mut watch = FileWatch::new(work, Writers::Close, FILE_POLL);
        let mut active_at = Instant::now();
        let list = PiholeList::new(table.pihole, cluster.clone());
        let store = Store::new(
            Arc::clone(&self.disk),
            self.data_dir.join(SHARED_LIST),
            self.data_dir.join(REPLACED_ROWS),
        );
        let mut keeper = Keeper::new(list, store, cluster, &self.name);
        keeper.markers = outputs.markers.clone();
        let mut rounds = Rounds::new(self, keeper);
        loop {
            let report = rounds.round().await?;
            rounds.publish_waiting().await?;
            let rows = rounds.step(Keeper::loaded_rows).await?;
            outputs.loaded_rows.send_replace(rows);
            let revision = Revision::new(report.revision);
            let is_news = outputs.report.borrow().as_ref() != Some(&report);
            if is_news || !report.is_current || !report.faults.is_empty() {
                active_at = Instant::now();
            }
            outputs.report.send_replace(Some(report));
            if !rounds.step(|keeper| keeper.is_loading()).await? {
                outputs.handled.send_replace(revision);
            }

            let paths = paths.clone();
            let set_paths = move || {
                watch.set_paths(paths);
                watch
            };
            watch = run_blocking(work, set_paths).await?;
            let is_idle =
                active_at.elapsed() >= PIHOLE_ACTIVE_TIME && watch.is_quiet_for(PIHOLE_ACTIVE_TIME);
            if is_idle {
                tokio::select! {
                    biased;
                    () = rounds.until_other_answers() => active_at = Instant::now(),
                    () = watch.changed() => {}
                }
            } else {
                rounds.rest(FILE_POLL).await;
            }
            watch.settle().await;
        }
    }

    /// The task for the DNS rewrites of one AdGuard Home.
    pub async fn share_rewrites(self, table: SharedRewrites, outputs: Outputs) -> PartResult {
        let work = self.handles.work;
        let mut api = match Api::on(
            Arc::clone(&self.network),
            Arc::clone(&self.handles.clock),
            work,
            &table.url,
        ) {
            Ok(api) => api,
            Err(error) => {
                let faults = vec![list_fault_to_wire(&rewrite_list::fault(&error, &table.url))];
                outputs.show(
                    &table,
                    Report {
                        faults,
                        ..Report::default()
                    },
                );
                return std::future::pending().await;
            }
        };
        outputs.show(&table, Report::default());

        // AdGuard Home stores the marker in lower case.
        let cluster = self.handles.cluster.to_string().to_lowercase();
        let list = RewriteList::new(
            table.url.clone(),
            self.site.clone(),
            table.short_names.clone(),
            Instant::now(),
        );
        let store = Store::new(
            Arc::clone(&self.disk),
            table.state_file(&self.data_dir),
            table.replaced_file(&self.data_dir),
        );
        let keeper = Keeper::new(list, store, cluster, &self.name);
        let mut rounds = Rounds::new(self, keeper);
        let mut own_names = OwnNamesReader::default();
        let mut dhcp = dhcp_server::DhcpReader::default();
        loop {
            let file = table.login_file.clone();
            let login =
                run_blocking(work, move || file.as_deref().map(Login::read).transpose()).await?;
            let polled = async {
                api.set_login(login?);
                api.list().await
            };
            let polled = polled.await;
            rounds
                .step(|keeper| keeper.list.note_poll(polled, Instant::now()))
                .await?;
            let mut report = rounds.round().await?;
            let finish = move |keeper: &mut Keeper<RewriteList>| {
                keeper.list.add_faults(&mut report);
                let local = report.is_current.then(|| keeper.local_entries());
                (report, local)
            };
            let (mut report, local) = rounds.step(finish).await?;
            if table.is_resolver && report.is_current {
                dhcp.update(&mut api).await;
            }
            report.dhcp_settings.clone_from(&dhcp.settings);
            outputs.show(&table, report);
            if table.is_resolver
                && let Some(local) = local
            {
                let names = own_names.update(local, &mut api).await;
                outputs.own_names.send_replace(names);
            }

            if table.is_resolver {
                rounds.publish_waiting().await?;
            }

            let Some(write) = rounds.step(|keeper| keeper.list.take_write()).await? else {
                rounds.rest(API_POLL).await;
                continue;
            };
            let outcome = write.perform(&mut api).await;
            rounds
                .step(move |keeper| keeper.list.note_write(outcome, Instant::now()))
                .await?;
        }
    }
}

impl Outputs {
    fn show(&self, table: &SharedRewrites, report: Report) {
        let report = Report {
            program: RewriteList::PROGRAM.to_owned(),
            url: table.url.clone(),
            is_resolver: table.is_resolver,
            ..report
        };
        self.rewrites.send_modify(|all| {
            all.insert(table.url.clone(), report);
        });
    }
}

/// Passes each state of the hosts file on to the hooks when the resolver has loaded the list of that revision.
pub async fn hold_hooks(
    mut written: watch::Receiver<Published>,
    mut handled: watch::Receiver<Revision>,
    for_hooks: watch::Sender<Published>,
) {
    loop {
        let file = written.borrow_and_update().clone();
        let listed = handled.wait_for(|revision| *revision >= file.revision);
        // A slow list must not keep the resolver from its new hosts.
        drop(timeout(HOLD_TIME, listed).await);
        for_hooks.send_replace(file);
        if written.changed().await.is_err() {
            return;
        }
    }
}

/// The end of the path of the file that the resolver generates from its list, while that list follows the cluster.
pub(crate) fn generated_file(report: Option<&Report>) -> Option<&'static str> {
    let is_stopped = list_faults(report?).iter().any(ListFault::stops_sharing);
    (!is_stopped).then_some(pihole_list::GENERATED)
}

/// How long a Pi-hole's files are polled after a change: longer than each wait of the keeper for Pi-hole or the follower.
pub(crate) const PIHOLE_ACTIVE_TIME: Duration = Duration::from_secs(12);

/// The pause between two looks at the list. A sync that removes a new row before the next look loses it.
const FILE_POLL: Duration = Duration::from_millis(200);
const API_POLL: Duration = Duration::from_secs(1);

/// Pi-hole looks at its file once a second, and may hash its password while it loads it.
const HOLD_TIME: Duration = Duration::from_secs(4);
