//! The tasks that read the own entries of resolvers, and follow them by the `[follow]` table.

use super::channels::Channels;
use super::core::Core;
use cluster::tasks::Tasks;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::{FOLLOWING, Former};
use proto::cluster::FollowedResolver;
use resolving::following::{Followers, LocalResolver};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;

/// The parts before they run.
pub(super) struct FollowingParts {
    pub(super) followers: Followers,
    local: Option<LocalResolver>,
}

impl FollowingParts {
    pub(super) fn new(
        core: &Core,
        config: &Config,
        environment: &Environment,
        channels: &Channels,
        former: Option<&Former>,
        reports: watch::Sender<BTreeMap<String, FollowedResolver>>,
    ) -> Self {
        let followers = Followers {
            directory: config.data_dir.join(FOLLOWING),
            disk: Arc::clone(&environment.store.disk),
            network: Arc::clone(&environment.network),
            handles: core.handles.clone(),
            reads: core.reads.clone(),
            forwarder: Arc::clone(&core.forwarder),
            routers: config.follow.routers.clone(),
            recovery: former.and_then(|former| former.lineages.clone()),
            shared_list: config
                .shared_list
                .as_ref()
                .map(|_| channels.sharing.markers.clone()),
            reports,
        };
        let local = environment.kernel_files.as_ref().and_then(|root| {
            let settings = channels.resolver.settings.subscribe();
            let view = channels.file.entries.clone();
            let own_entries = channels.resolver.own_entries.clone();
            let check = channels.resolver.state.clone();
            LocalResolver::new(&followers, config, root, settings, view, own_entries, check)
        });
        Self { followers, local }
    }

    /// A simulated node has no resolver, and gets no task.
    pub(super) fn spawn(self, tasks: &mut Tasks, config: &Config, environment: &Environment) {
        if environment.kernel_files.is_none() {
            return;
        }
        let is_followed = self.local.as_ref().is_some_and(LocalResolver::is_followed);
        let ending = self
            .followers
            .end_unfollowed(config.name.clone(), is_followed);
        tasks.try_until_stop("unfollowed", ending);
        if let Some(local) = self.local {
            tasks.try_until_stop("own-entries", local.run());
        }
    }
}
