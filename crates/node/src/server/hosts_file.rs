//! The tasks that write the hosts file and run the hooks.
//!
//! Also writes the hosts file of a node that may not run, because its certificate has expired, its clock is wrong after a
//! reboot, or its hosts do not fit into its memory. A hosts file in memory is lost in a reboot, and names must resolve
//! all the same. It is written once, from the data directory, and the hooks run.

use super::core::Core;
use crate::server::Environment;
use crate::server::shutdown::close;
use cluster::reads::Reads;
use cluster::tasks::Tasks;
use futures::FutureExt as _;
use hosts::error_chain::chain;
use hosts::failover::Own;
use hosts::{Address, Hostname};
use membership::saved_hosts::SavedHosts;
use monitoring::alarms::hook_task::AlarmOptions;
use monitoring::alarms::{Seen, TextFile, hook_task};
use monitoring::resolver::ResolverState;
use node_config::config::Config;
use node_config::data_dir::ALARMS;
use node_config::limits;
use openraft::StorageHelper;
use probes::read_own;
use publish::hooks::{self, Event, HookOptions, HookReport, LastNotified};
use publish::lease_file::{LeaseFile, LeaseFileState};
use publish::resolver_settings::{ResolverSettings, Search};
use publish::servers_file::ServersFile;
use publish::{PublishOptions, Published};
use raft_store::blocking::run_blocking;
use raft_store::raft::TypeConfig;
use raft_store::{Identity, MemoryLimit, Store, StoreOptions};
use resolving::parking::{Parking, park};
use std::error::Error;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// The channels of the tasks, to which other parts subscribe before the tasks are spawned.
pub(super) struct HostsFile {
    pub(super) options: PublishOptions,
    pub(super) published: watch::Sender<Published>,
    pub(super) hook_reports: watch::Sender<Vec<HookReport>>,
    /// The own verdicts, which the part that decides alone continues.
    pub(super) own: watch::Sender<Own>,
    /// Set by the peer monitor.
    pub(super) alarms: watch::Sender<Option<Arc<Seen>>>,
    pub(super) alarm_hook_reports: watch::Sender<Vec<HookReport>>,
    pub(super) saved_hosts: watch::Sender<Vec<String>>,
    /// Notified by the resolver check.
    pub(super) run_hooks: Arc<Notify>,
    /// Set by the writer of the file with the names of leases, if the node has one.
    pub(super) lease_file: watch::Sender<LeaseFileState>,
    /// The settings of the dnsmasq that reads the files of this node; `None` if there is none.
    pub(super) settings: watch::Sender<Option<Arc<ResolverSettings>>>,
    /// The names in the second hosts file, for the servers file.
    pub(super) lease_names: watch::Sender<Vec<(Hostname, Address)>>,
    /// The second hosts file, if the node has one.
    pub(super) second_file: Option<LeaseFile>,
    /// Set by the DNS port: whether the address in the servers file is open.
    pub(super) is_port_open: watch::Sender<bool>,
    /// Cancelled when the DNS port may close: the publisher has ended, and the servers file is parked.
    pub(super) port_stop: CancellationToken,
    /// The result of the resolver check, if the node has one.
    pub(super) resolver: Option<watch::Sender<ResolverState>>,
}

impl HostsFile {
    pub(super) fn new(config: &Config, environment: &Environment) -> Self {
        let (settings, is_port_open) = (watch::Sender::default(), watch::Sender::default());
        let second_file = config.leases.as_ref().and_then(|own| own.path.clone());
        let second_file = second_file.filter(|_| !config.is_witness);
        let second_file = second_file.map(|path| LeaseFile::new(path, environment.store.work));
        let lease_names = watch::Sender::default();
        let servers_file = config.dns.as_ref().and_then(|dns| {
            let (path, server) = dns.servers_file.clone()?;
            Some(ServersFile {
                path,
                server,
                sample: dns::check::port_sample(&dns.zones),
                local_hosts: dns.local_hosts,
                has_aliases: second_file.is_some(),
                settings: settings.subscribe(),
                leases: lease_names.subscribe(),
                is_open: is_port_open.subscribe(),
            })
        });
        let own = watch::Sender::new(read_own(config, &*environment.store.disk));
        Self {
            options: PublishOptions {
                own: own.subscribe(),
                servers_file,
                alias_file: second_file.clone(),
                mode: config.hosts_mode,
                comments: config.comments,
                site: config.site.clone(),
                work: environment.store.work,
                ..PublishOptions::new(config.hosts_path.clone(), config.cluster)
            },
            published: watch::Sender::new(Published::nothing(config.hosts_path.clone())),
            own,
            hook_reports: watch::Sender::default(),
            alarms: watch::Sender::default(),
            alarm_hook_reports: watch::Sender::default(),
            saved_hosts: watch::Sender::default(),
            run_hooks: Arc::default(),
            lease_file: watch::Sender::default(),
            settings,
            lease_names,
            second_file,
            is_port_open,
            port_stop: CancellationToken::new(),
            resolver: None,
        }
    }

    pub(super) fn spawn(
        self,
        tasks: &mut Tasks,
        core: &Core,
        config: &Config,
        environment: &Environment,
    ) {
        let Self {
            mut options,
            published,
            hook_reports,
            alarms,
            alarm_hook_reports,
            saved_hosts,
            run_hooks,
            lease_file,
            settings,
            own: _,
            lease_names: _,
            second_file: _,
            is_port_open: _,
            port_stop,
            resolver: _,
        } = self;
        options.log = Some(core.log.clone());
        let (present, written) = (published.subscribe(), published.subscribe());
        let (applied, reads) = (core.handles.applied.clone(), core.reads.clone());
        let (is_witness, files) = (config.is_witness, Arc::clone(&environment.files));
        let (parking, last) = (Parking::of(config, environment), published.subscribe());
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
            park(parking, Some(last)).await;
            Ok(ended?)
        });
        let (shell, options) = (
            Arc::clone(&environment.shell),
            alarm_options(config, environment),
        );
        tasks.spawn("alarm-hooks", |stop| {
            hook_task::run(stop, alarms.subscribe(), alarm_hook_reports, shell, options).map(Ok)
        });
        let (shell, options) = (
            Arc::clone(&environment.shell),
            hook_options(config, environment, run_hooks, &lease_file),
        );
        tasks.spawn("hooks", |stop| {
            hooks::run(stop, written, hook_reports, shell, options).map(Ok)
        });
        let saved = SavedHosts {
            disk: Arc::clone(&environment.store.disk),
            directory: config.data_dir.clone(),
        };
        tasks.until_stop("saved-hosts", saved.watch(saved_hosts, core.handles.work));
        if let Some(search) = settings_search(config, environment) {
            let followed = search.follow(settings, core.handles.work);
            tasks.try_until_stop("resolver-settings", async { Ok(followed.await?) });
        }
    }
}

/// The search for the settings of dnsmasq, on a node with a servers file, a resolver check, reservations or a container.
fn settings_search(config: &Config, environment: &Environment) -> Option<Search> {
    let servers_file = config.dns.as_ref().and_then(|dns| dns.servers_file.clone());
    let container = config.container().cloned();
    let has_reader = servers_file.is_some()
        || config.resolver.is_some()
        || config.reservations.is_some()
        || container.is_some();
    // Beside another resolver, the files of a dnsmasq are left over.
    let is_needed = has_reader && resolving::dns::hosts_path(config) == dns::samples::Hosts::File;
    Some(Search {
        root: environment.kernel_files.clone().filter(|_| is_needed)?,
        hosts_file: config.hosts_path.clone(),
        servers_file: servers_file.map(|(path, _)| path),
        container,
    })
}

/// The options of the hook runner.
fn hook_options(
    config: &Config,
    environment: &Environment,
    run_again: Arc<Notify>,
    lease_file: &watch::Sender<LeaseFileState>,
) -> HookOptions {
    HookOptions {
        run_again,
        lease_file: lease_file.subscribe(),
        hooks: config.hooks.clone(),
        node: config.name.clone(),
        // Stays relative only if the process has no working directory.
        file: std::path::absolute(&config.hosts_path).unwrap_or_else(|_| config.hosts_path.clone()),
        last_notified: LastNotified {
            disk: Arc::clone(&environment.store.disk),
            directory: config.data_dir.clone(),
            work: environment.store.work,
        },
    }
}

/// The options of the runner of alarm hooks.
fn alarm_options(config: &Config, environment: &Environment) -> AlarmOptions {
    AlarmOptions {
        hooks: config.alarm_hooks.clone(),
        node: config.name.clone(),
        file: TextFile::new(&environment.store, &config.data_dir, ALARMS),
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

/// Writes the hosts file of a node that may not run, if there is none. Errors are logged.
pub(super) async fn write_if_missing(config: &Config, environment: &Environment) {
    if config.is_witness {
        return;
    }
    let path = config.hosts_path.display();
    match write_missing_file(config, environment).await {
        Ok(false) => {}
        Ok(true) => {
            tracing::warn!(%path, "the hosts file was missing: written from the last state of this node")
        }
        Err(error) => {
            tracing::error!(%path, error = chain(&*error), "the hosts file is missing, and cannot be written")
        }
    }
}

/// Returns whether a file was written.
async fn write_missing_file(
    config: &Config,
    environment: &Environment,
) -> Result<bool, Box<dyn Error + Send + Sync>> {
    let (files, path) = (Arc::clone(&environment.files), config.hosts_path.clone());
    let work = environment.store.work;
    let mark = run_blocking(work, move || files.mark(&path)).await??;
    let known = Identity::read(&*environment.store.disk, &config.data_dir)?;
    if mark.is_some() || known.is_none() {
        return Ok(false);
    }
    let own = Identity {
        cluster: config.cluster.as_u128(),
        node: config.id,
    };
    let memory = MemoryLimit::new(environment.memory(config));
    let options = StoreOptions {
        memory: memory.clone(),
        ..StoreOptions::default()
    };
    let Store {
        mut log,
        mut machine,
        applied,
        snapshots,
        closer,
        ..
    } = Store::open(environment.store.clone(), &config.data_dir, own, options)?;
    // The stored state may lack entries that the log knows to be committed.
    let recovered = StorageHelper::<TypeConfig, _, _>::new(&mut log, &mut machine)
        .with_id(config.id)
        .get_initial_state()
        .await;
    // The last hosts that fit into the memory are better than none.
    if memory.exceeded().is_none() {
        recovered?;
    }
    let stop = CancellationToken::new();
    let (publishing, mut published) = watch::channel(Published::nothing(config.hosts_path.clone()));
    let (reporting, mut reports) = watch::channel(Vec::new());
    let file = HostsFile::new(config, environment);
    let written = publish::run(
        stop.clone(),
        applied,
        publishing,
        Arc::clone(&environment.files),
        file.options,
    );
    let settings = async {
        match settings_search(config, environment) {
            Some(search) => search.follow(file.settings, work).await,
            None => pending().await,
        }
    };
    let hooks = hooks::run(
        stop.clone(),
        published.clone(),
        reporting,
        Arc::clone(&environment.shell),
        hook_options(
            config,
            environment,
            Arc::default(),
            &watch::Sender::default(),
        ),
    );
    let done = async {
        let tried = |now: &Published| now.sha256.is_some() || now.error.is_some();
        let now = timeout(WRITE_TIME, published.wait_for(tried))
            .await??
            .clone();
        if let Some(error) = now.error {
            return Err(error.into());
        }
        let ran = |one: &HookReport| one.event == Event::Failure || one.runs > 0;
        let all = |all: &Vec<HookReport>| all.len() == config.hooks.len() && all.iter().all(ran);
        if timeout(publish::limits::HOOK_TIME, reports.wait_for(all))
            .await
            .is_err()
        {
            tracing::warn!("hooks for the hosts file did not end in time");
        }
        Ok(())
    };
    let mut hooks = pin!(hooks.fuse());
    let done: Result<(), Box<dyn Error + Send + Sync>> = tokio::select! {
        ended = written => ended.map_err(Into::into),
        Err(panicked) = settings => Err(panicked.into()),
        () = &mut hooks => Ok(()),
        done = done => done,
    };
    // At its end, the runner of the hooks stores which file they ran for.
    stop.cancel();
    if timeout(limits::STOP_TIME, hooks).await.is_err() {
        tracing::warn!(
            "the hook state was not stored in time: hooks run again after the next start"
        );
    }
    drop((log, machine, snapshots));
    close(work, move || closer.close(), limits::STORE_CLOSE_TIME).await?;
    done.map(|()| true)
}

/// Pause between two comparisons of the hosts file with the cluster.
const PAUSE: Duration = Duration::from_secs(1);

/// How long the file may take: a disk that hangs must not keep the node from ending.
const WRITE_TIME: Duration = Duration::from_secs(30);
