//! The part that copies the hosts to routers over SSH.

use super::channels::Channels;
use super::core::Core;
use super::leases::LeaseParts;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::SSH;
use resolving::copy::Copier;
use resolving::following::Followers;
use std::io::ErrorKind;
use std::sync::Arc;

/// Also deletes the keys that a killed process has left.
pub(super) fn build(
    core: &Core,
    config: &Config,
    environment: &Environment,
    channels: &Channels,
    leases: &LeaseParts,
    followers: Followers,
) -> Arc<Copier> {
    let directory = environment
        .kernel_files
        .as_ref()
        .map(|_| config.data_dir.join(SSH));
    if let Some(Err(cause)) = directory.as_ref().map(std::fs::remove_dir_all)
        && cause.kind() != ErrorKind::NotFound
    {
        tracing::warn!(%cause, "cannot delete the directory ssh in the data directory");
    }
    Arc::new(Copier {
        handles: core.handles.clone(),
        own: channels.file.own.subscribe(),
        leases: leases.leases.clone(),
        followers,
        directory,
        logins: 0.into(),
    })
}
