//! The tasks that share the lists of resolvers, on nodes with `[shared_list]` or `[[shared_rewrites]]`.

use super::core::Core;
use super::hosts_file::HostsFile;
use cluster::tasks::Tasks;
use node_config::Environment;
use node_config::config::Config;
use publish::Published;
use resolving::sharing::{Outputs, Sharing, hold_hooks};
use std::sync::Arc;
use tokio::sync::watch;

/// Starts the tasks. Returns the states of the hosts file for the hooks, which run after the list is written.
pub(super) fn spawn(
    tasks: &mut Tasks,
    core: &Core,
    config: &Config,
    environment: &Environment,
    outputs: Outputs,
    file: &HostsFile,
) -> watch::Receiver<Published> {
    let sharing = Sharing {
        name: config.name.clone(),
        site: config.site.clone(),
        data_dir: config.data_dir.clone(),
        disk: Arc::clone(&environment.store.disk),
        network: Arc::clone(&environment.network),
        handles: core.handles.clone(),
        reads: core.reads.clone(),
        forwarder: Arc::clone(&core.forwarder),
        own: file.own.subscribe(),
        entries: file.entries.clone(),
    };
    for table in &config.shared_rewrites {
        let task = sharing
            .clone()
            .share_rewrites(table.clone(), outputs.clone());
        tasks.try_until_stop("shared-rewrites", task);
    }

    let written = file.published.subscribe();
    let Some(table) = config.shared_list.clone() else {
        return written;
    };
    let (for_hooks, held) = watch::channel(written.borrow().clone());
    let handled = outputs.handled.subscribe();
    tasks.until_stop("held-hooks", hold_hooks(written, handled, for_hooks));
    tasks.try_until_stop("sharing", sharing.share_pihole(table, outputs));
    held
}
