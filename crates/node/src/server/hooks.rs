//! The tasks that run the hooks of the hosts file and of alarms.

use crate::server::Environment;
use cluster::tasks::Tasks;
use futures::FutureExt as _;
use hosts::Revision;
use monitoring::alarms::hook_task::AlarmOptions;
use monitoring::alarms::{Seen, TextFile, hook_task};
use node_config::config::Config;
use node_config::data_dir::ALARMS;
use publish::Published;
use publish::hooks::{self, HookOptions, HookReport, LastNotified};
use publish::lease_file::LeaseFileState;
use std::sync::Arc;
use tokio::sync::{Notify, watch};

/// The channels of the hooks that follow a write of the hosts file.
#[derive(Default)]
pub(super) struct HookChannels {
    pub(super) reports: watch::Sender<Vec<HookReport>>,
    /// Notified by the resolver check.
    pub(super) run_again: Arc<Notify>,
    /// Set by the waits for the resolver.
    pub(super) answered: watch::Sender<Revision>,
}

impl HookChannels {
    pub(super) fn spawn(
        self,
        tasks: &mut Tasks,
        config: &Config,
        environment: &Environment,
        written: watch::Receiver<Published>,
        lease_file: &watch::Sender<LeaseFileState>,
    ) {
        let Self {
            reports,
            run_again,
            answered,
        } = self;
        let shell = Arc::clone(&environment.shell);
        let options = hook_options(config, environment, run_again, &answered, lease_file);
        tasks.spawn("hooks", |stop| {
            hooks::run(stop, written, reports, shell, options).map(Ok)
        });
    }
}

/// The channels of the alarm hooks.
#[derive(Default)]
pub(super) struct AlarmChannels {
    /// Set by the peer monitor.
    pub(super) seen: watch::Sender<Option<Arc<Seen>>>,
    pub(super) reports: watch::Sender<Vec<HookReport>>,
}

impl AlarmChannels {
    pub(super) fn spawn(self, tasks: &mut Tasks, config: &Config, environment: &Environment) {
        let Self { seen, reports } = self;
        let shell = Arc::clone(&environment.shell);
        let options = alarm_options(config, environment);
        tasks.spawn("alarm-hooks", |stop| {
            hook_task::run(stop, seen.subscribe(), reports, shell, options).map(Ok)
        });
    }
}

/// The options of the hook runner.
pub(super) fn hook_options(
    config: &Config,
    environment: &Environment,
    run_again: Arc<Notify>,
    answered: &watch::Sender<Revision>,
    lease_file: &watch::Sender<LeaseFileState>,
) -> HookOptions {
    HookOptions {
        run_again,
        answered: answered.subscribe(),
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
