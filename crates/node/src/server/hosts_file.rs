//! The task that writes the hosts file and the servers file.

use super::channels::{LeaseChannels, PortChannels, ResolverChannels};
use super::core::Core;
use crate::server::Environment;
use cluster::reads::Reads;
use cluster::tasks::Tasks;
use hosts::ResolverEntries;
use hosts::failover::Own;
use node_config::config::Config;
use node_config::limits;
use probes::read_own;
use publish::hooks::by_hand;
use publish::servers_file::{PortReach, ServersFile};
use publish::{PublishOptions, Published};
use resolving::parking::{Parking, park};
use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

/// The options and channels of the publisher.
pub(super) struct HostsFile {
    pub(super) options: PublishOptions,
    pub(super) published: watch::Sender<Published>,
    /// The own verdicts, which the part that decides alone continues.
    pub(super) own: watch::Sender<Own>,
    /// What the resolver has by itself. The following and the sharing of a list each set their part.
    pub(super) entries: watch::Sender<ResolverEntries>,
}

impl HostsFile {
    pub(super) fn new(
        config: &Config,
        environment: &Environment,
        resolver: &ResolverChannels,
        leases: &LeaseChannels,
        port: &PortChannels,
    ) -> Self {
        let servers_file = config.dns.as_ref().and_then(|dns| {
            let (path, server) = dns.servers_file.clone()?;
            Some(ServersFile {
                path,
                records_copy: records_copy(config),
                server,
                sample: dns::check::port_sample(&dns.zones),
                local_hosts: dns.local_hosts,
                has_aliases: leases.second_file.is_some(),
                settings: resolver.settings.subscribe(),
                leases: leases.names.subscribe(),
                is_open: port.is_open.subscribe(),
                reach: watch::channel(PortReach::Clear).1,
                port_test: None,
            })
        });
        let own = watch::Sender::new(read_own(config, &*environment.store.disk));
        let entries = watch::Sender::default();
        Self {
            options: PublishOptions {
                entries: entries.subscribe(),
                own: own.subscribe(),
                servers_file,
                alias_file: leases.second_file.clone(),
                reserved: config
                    .reservations
                    .as_ref()
                    .map(|_| leases.reserved.subscribe()),
                mode: config.hosts_mode,
                comments: config.comments,
                site: config.site.clone(),
                work: environment.store.work,
                ..PublishOptions::new(config.hosts_path.clone(), config.cluster)
            },
            published: watch::Sender::new(Published::nothing(config.hosts_path.clone())),
            own,
            entries,
        }
    }

    /// Starts the publisher, which cancels `port_stop` at its end.
    pub(super) fn spawn(
        self,
        tasks: &mut Tasks,
        core: &Core,
        config: &Config,
        environment: &Environment,
        port_stop: CancellationToken,
    ) {
        let Self {
            mut options,
            published,
            own: _,
            entries: _,
        } = self;
        options.log = Some(core.log.clone());
        let applied = core.handles.applied.clone();
        let reads = core.reads.clone();
        let is_witness = config.is_witness;
        let files = Arc::clone(&environment.files);
        let parking = Parking::of(config, environment);
        let present = published.subscribe();
        let last = published.subscribe();
        let shares_list = options.listed.is_some();
        let shell = Arc::clone(&environment.shell);
        let hooks = config.hooks.clone();
        let name = config.name.clone();

        tasks.spawn("publish", |stop| async move {
            let _port_stop = port_stop.drop_guard();
            let ended = match is_witness {
                true => publish::without_file(stop, applied, published).await,
                false => {
                    let outdated = Arc::clone(&options.outdated);
                    tokio::select! {
                        ended = publish::run(stop, applied, published, files, options) => ended,
                        () = find_outdated(present, reads, outdated) => Ok(()),
                    }
                }
            };
            let last = last.borrow().clone();
            let has_run_hooks = park(parking, Some(last.clone())).await;
            // The rows of the list have left the file, and the task of the hooks has ended.
            if shares_list
                && !has_run_hooks
                && let Err(error) = Box::pin(by_hand::after_parking(&*shell, &hooks, &name, &last)).await
            {
                tracing::warn!(%error, "Pi-hole may keep answering rows that are deleted from its list");
            }
            Ok(ended?)
        });
    }
}

/// Notifies the publisher if the hosts file is from an earlier cluster with the same id. Never returns.
///
/// A file that is ahead of this node usually has changes that the node is about to get. But nodes write only committed
/// changes. So if the cluster lacks the revision in the file, it never had it.
async fn find_outdated(
    mut published: watch::Receiver<Published>,
    reads: Reads,
    outdated: Arc<Notify>,
) {
    while published.wait_for(|now| now.ahead).await.is_ok() {
        let in_file = published.borrow().revision;
        let newest = reads.linearizable(Instant::now() + limits::CALL_TIME).await;
        if newest.is_ok_and(|newest| newest.projection.revision() < in_file) {
            outdated.notify_one();
        }
        sleep(PAUSE).await;
    }
    // The node is about to stop.
    pending::<()>().await;
}

/// The script that keeps the names of this node has created the directory at its start.
fn records_copy(config: &Config) -> Option<PathBuf> {
    let path = config.records_copy()?;
    path.parent()?.is_dir().then_some(path)
}

/// Pause between two comparisons of the hosts file with the cluster.
const PAUSE: Duration = Duration::from_secs(1);
