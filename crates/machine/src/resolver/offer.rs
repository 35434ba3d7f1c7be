//! The question of `cluster init` and `cluster join`: whether to connect the resolver of the new node.

use super::plan::Plan;
use super::resolver::Resolver;
use super::{OwnNode, apply, not_found};
use crate::args::cluster::SetupArgs;
use crate::args::dns::Connect;
use crate::commands::join::client_of;
use crate::commands::prompt::{self, Confirmation};
use client::client_files::ClientFiles;
use client::output::{Output, to_stderr};
use client::signals::Interrupt;
use node::config::Config;
use reports::failure::Failure;
use reports::harmless;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a new node may take to write the hosts of its cluster.
const PUBLISH_TIME: Duration = Duration::from_secs(30);

/// Pause between two requests for the status.
const PAUSE: Duration = Duration::from_millis(200);

/// Connects the resolver of a node whose service was just started, if the flags or the user say so. Otherwise it prints
/// the command.
///
/// # Errors
/// The resolver was to be connected, and is not. The node runs all the same.
pub(in crate::commands) async fn offer(
    setup: &SetupArgs,
    config: &Config,
    client: &ClientFiles,
    output: &Output,
) -> Result<(), Failure> {
    if config.is_witness || setup.no_connect || (config.resolver.is_some() && !setup.connect) {
        return Ok(());
    }
    let Some(resolver) = Resolver::find(None) else {
        return if setup.connect {
            Err(not_found())
        } else {
            Ok(())
        };
    };
    let kind = resolver.kind;
    let command = format!(
        "{kind} runs on this machine. Connect it to the node:\n  router-hosts dns connect --apply"
    );
    if !setup.connect && !Confirmation::given().has_terminal() {
        output.note(&command);
        return Ok(());
    }
    let node = OwnNode::find()?;
    if node.service.is_some() {
        until_published(config, client).await;
    }
    let plan = Plan::new(&node, resolver, &Connect::default()).await?;
    let mut report = plan.report();
    if !setup.connect {
        if plan.obstacle.is_some() {
            to_stderr(&report.summary());
            return Ok(());
        }
        let question = format!("{kind} runs here. Connect it? It restarts once.");
        if !prompt::agrees(&question, &mut Interrupt::watch()).await? {
            output.note(&command);
            return Ok(());
        }
        // The question has named it.
        report.resolver = None;
    }
    output.note(report.summary().trim_end());
    output.note(&harmless(&apply(&node, &plan).await?.result()));
    Ok(())
}

/// Waits until the hosts file has the names of the cluster: the steps depend on their domains, and the final query asks
/// for one. After the timeout, they use the file as it is.
async fn until_published(config: &Config, files: &ClientFiles) {
    let deadline = Instant::now() + PUBLISH_TIME;
    let mut wanted = None;
    while Instant::now() < deadline {
        let status = async {
            client_of(files, Vec::new(), None)
                .await?
                .status_without_hashes()
                .await
        };
        if let Ok(status) = status.await {
            let mut nodes = status.nodes.iter();
            // Revisions before the first host need no write.
            let newest = nodes
                .clone()
                .filter(|node| node.hosts > 0)
                .map(|node| node.revision);
            let wanted = *wanted.get_or_insert(newest.max().unwrap_or(0));
            let own = nodes.find(|node| node.id == config.id);
            let published = own.and_then(|own| own.published.as_ref());
            if published.is_some_and(|published| published.revision >= wanted) {
                return;
            }
        }
        sleep(PAUSE).await;
    }
}
