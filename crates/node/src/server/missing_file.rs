//! Writes the hosts file of a node that may not run, because its certificate has expired, its clock is wrong after a
//! reboot, or its hosts do not fit into its memory. A hosts file in memory is lost in a reboot, and names must resolve
//! all the same. It is written once, from the data directory, and the hooks run.

use super::channels::{Channels, settings_search};
use super::hooks::hook_options;
use crate::server::Environment;
use crate::server::shutdown::close;
use futures::FutureExt as _;
use hosts::error_chain::chain;
use node_config::config::Config;
use node_config::limits;
use openraft::StorageHelper;
use publish::Published;
use publish::hooks::{self, Event, HookReport};
use raft_store::blocking::run_blocking;
use raft_store::raft::TypeConfig;
use raft_store::{Identity, MemoryLimit, Store, StoreOptions};
use std::error::Error;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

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
    let channels = Channels::new(config, environment);
    let written = publish::run(
        stop.clone(),
        applied,
        publishing,
        Arc::clone(&environment.files),
        channels.file.options,
    );
    let settings = async {
        match settings_search(config, environment) {
            Some(search) => search.follow(channels.resolver.settings, work).await,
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

/// How long the file may take: a disk that hangs must not keep the node from ending.
const WRITE_TIME: Duration = Duration::from_secs(30);
