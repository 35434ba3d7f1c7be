//! The tasks that share the resolver's own list, on nodes with the table `[shared_list]`.

use super::core::Core;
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
    written: watch::Receiver<Published>,
) -> watch::Receiver<Published> {
    let Some(table) = &config.shared_list else {
        return written;
    };
    let sharing = Sharing::new(
        config,
        table,
        Arc::clone(&environment.store.disk),
        core.handles.clone(),
        core.reads.clone(),
        Arc::clone(&core.forwarder),
    );
    let (for_hooks, held) = watch::channel(written.borrow().clone());
    let handled = outputs.handled.subscribe();
    tasks.until_stop("held-hooks", hold_hooks(written, handled, for_hooks));
    tasks.try_until_stop("sharing", sharing.run(outputs));
    held
}
