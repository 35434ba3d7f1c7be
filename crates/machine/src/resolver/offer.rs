//! The question of `cluster init` and `cluster join`: whether to connect the resolver of the new node.

use super::find::Resolver;
use super::plan::{Connect, Plan};
use super::{apply, not_found, pinning};
use crate::User;
use crate::system::own_node::OwnNode;
use client::client_files::ClientFiles;
use node_config::config::Config;
use reports::failure::Failure;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a new node may take to write the hosts of its cluster.
const PUBLISH_TIME: Duration = Duration::from_secs(30);

/// Pause between two requests for the status.
const PAUSE: Duration = Duration::from_millis(200);

/// Connects the resolver of a node whose service was just started, if that `is_ordered` or the user agrees. Otherwise
/// a note names the command. `inherited` has the upstream servers of a machine whose place this one takes.
///
/// # Errors
/// The resolver was to be connected, and is not. The node runs all the same.
pub(crate) async fn offer(
    is_ordered: bool,
    inherited: Option<&[IpAddr]>,
    config: &Config,
    client: &ClientFiles,
    user: &impl User,
) -> Result<(), Failure> {
    if config.is_witness || (config.resolver.is_some() && !is_ordered) {
        return Ok(());
    }
    let Some(mut resolver) = Resolver::find(None) else {
        return is_ordered.then(not_found).map_or(Ok(()), Err);
    };
    let kind = resolver.kind;
    let command = format!(
        "{kind} runs on this machine. Connect it to the node:\n  router-hosts dns connect --apply"
    );
    if !is_ordered && !user.is_present() {
        user.note(&command);
        return Ok(());
    }
    let node = OwnNode::find()?;
    if node.service.is_some() {
        until_published(config, client).await;
    }
    // The plan asks the upstream server about the domains, so that server must not be the cluster.
    if is_ordered && pinning::leave_loop(&node, inherited, user).await {
        resolver = Resolver::find(None).ok_or_else(not_found)?;
    }
    let plan = Plan::new(&node, resolver, &Connect::default(), Vec::new()).await?;
    let mut report = plan.report();
    if !is_ordered {
        if plan.obstacle.is_some() {
            user.tell(&report.summary());
            return Ok(());
        }
        let question = format!("{kind} runs here. Connect it? It restarts once.");
        if !user.agrees(&question).await? {
            user.note(&command);
            return Ok(());
        }
        // The question has named it.
        report.resolver = None;
    }
    // `dns connect` lists them.
    report.steps.clear();
    // The failure of `apply` has it.
    report
        .notes
        .retain(|note| Some(note) != plan.left_to_user().as_ref());
    report.summary().lines().for_each(|line| user.note(line));
    user.note(&apply(&node, &plan, &Connect::default()).await?.result());
    pinning::offer(!is_ordered, user).await
}

/// Waits until the hosts file has the names of the cluster: the steps depend on their domains, and the final query asks
/// for one. After the timeout, they use the file as it is.
async fn until_published(config: &Config, files: &ClientFiles) {
    let deadline = Instant::now() + PUBLISH_TIME;
    let mut wanted = None;
    while Instant::now() < deadline {
        if let Ok(status) = files.status(Vec::new(), None).await {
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
