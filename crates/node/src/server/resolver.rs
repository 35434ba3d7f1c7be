//! The task of the resolver check, on nodes with the table `[resolver]`.

use super::hosts_file::HostsFile;
use crate::config::Config;
use crate::resolver::ResolverCheck;
use crate::seams::Seams;
use cluster::tasks::Tasks;
use monitoring::resolver::ResolverState;
use std::sync::Arc;
use tokio::sync::watch;

/// Builds the check, and has the publisher report the content of the file to it.
pub(super) fn build(config: &Config, seams: &Seams, file: &mut HostsFile) -> Option<ResolverCheck> {
    let state = watch::Sender::new(ResolverState::new(config.resolver?));
    let (sender, written) = watch::channel(None);
    file.options.written = Some(sender);
    file.resolver = Some(state.subscribe());
    Some(ResolverCheck {
        network: Arc::clone(&seams.network),
        written,
        state,
        run_hooks: Arc::clone(&file.run_hooks),
        work: seams.store.work,
    })
}

pub(super) fn spawn(tasks: &mut Tasks, check: Option<ResolverCheck>) {
    if let Some(check) = check {
        tasks.spawn("resolver-check", |stop| async {
            Ok(check.run(stop).await?)
        });
    }
}
