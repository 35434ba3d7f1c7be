//! Warns if a command leaves the resolver of this machine without names that only a router completes.
//!
//! The status alone cannot tell: a node that has just restarted has not yet looked at its resolver or its routers.

use super::find::Resolver;
use crate::User;
use crate::system::own_node::OwnNode;
use client::client_files::ClientFiles;
use client::doctor::{completing_routers, short_name_warning};
use dns::ShortNames;
use node_config::image::system_directory;
use proto::cluster::Router;
use std::time::Duration;

/// The state before the command's change.
pub(crate) struct ShortNameCheck {
    routers: Vec<Router>,
    warnings: Vec<String>,
}

impl ShortNameCheck {
    pub(crate) async fn begin() -> Self {
        let routers = routers().await;
        let warnings = routers.iter().filter_map(warning).collect();
        Self { routers, warnings }
    }

    /// Shows the warnings that the change has caused.
    pub(crate) async fn warn(self, user: &impl User) {
        if self.routers.is_empty() {
            return;
        }
        let present = routers().await;
        for earlier in &self.routers {
            let router = present.iter().find(|router| router.name == earlier.name);
            if let Some(warning) = warning(router.unwrap_or(earlier))
                && !self.warnings.contains(&warning)
            {
                user.warn(&warning);
            }
        }
    }
}

/// Empty without a status: the commands also work without a cluster that answers.
async fn routers() -> Vec<Router> {
    let files = ClientFiles::new(system_directory());
    match files.status(Vec::new(), Some(STATUS_TIME)).await {
        Ok(status) => completing_routers(&status.judgement()),
        Err(_) => Vec::new(),
    }
}

fn warning(router: &Router) -> Option<String> {
    let config = OwnNode::find().ok()?.config;
    let site = config.site.as_ref().map_or("", |site| site.as_str());
    if config.resolver.is_none() || site != router.site {
        return None;
    }
    let settings = Resolver::find(None).map(|resolver| resolver.settings);
    let short_names = ShortNames::of(&settings.unwrap_or_default());
    short_name_warning(router, &Vec::from_iter(short_names.domains()))
}

const STATUS_TIME: Duration = Duration::from_secs(3);
