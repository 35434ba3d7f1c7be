//! The question of `cluster init` and `cluster join`: whether to connect the resolver of the new node.

use super::find::Resolver;
use super::short_names::ShortNameCheck;
use super::sync_note::SyncNote;
use super::{Connect, apply, make_plan, not_found, pinning};
use crate::User;
use crate::system::own_node::OwnNode;
use client::client_files::ClientFiles;
use node_config::config::Config;
use reports::failure::{Failure, reasons};
use reports::user_command;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a new node may take to write the hosts of its cluster.
const PUBLISH_TIME: Duration = Duration::from_secs(30);

/// Pause between two requests for the status.
const PAUSE: Duration = Duration::from_millis(200);

/// What became of the resolver.
#[derive(Default)]
pub(crate) struct Offered {
    /// The name of the resolver, if it was connected and has answered rightly.
    pub(crate) connected: Option<String>,
    /// What was done and found, for `-v` and JSON.
    pub(crate) details: Vec<String>,
}

/// Whether the user has decided on connecting.
#[derive(PartialEq, Eq)]
pub(crate) enum Wish {
    /// An option or an earlier answer has ordered it.
    Ordered,
    /// No option has ordered it, and no user answers.
    NameCommand,
    Ask,
    /// The question includes following, and comes after this line about it.
    AskWithFollowing(String),
}

/// Connects the resolver of a node whose service was just started, if that is ordered or the user agrees. Otherwise
/// a note names the command. `inherited` has the upstream servers of a machine whose place this one takes.
/// `before_change` runs once, before the first change of the resolver.
///
/// # Errors
/// The resolver was to be connected, and is not. The node runs all the same.
pub(crate) async fn offer(
    wish: &Wish,
    inherited: Option<&[IpAddr]>,
    config: &Config,
    client: &ClientFiles,
    mut before_change: impl AsyncFnMut(),
    user: &impl User,
) -> Result<Offered, Failure> {
    let is_ordered = *wish == Wish::Ordered;
    if config.is_witness || (config.resolver.is_some() && !is_ordered) {
        return Ok(Offered::default());
    }
    let Some(resolver) = Resolver::find(None) else {
        return is_ordered
            .then(not_found)
            .map_or(Ok(Offered::default()), Err);
    };
    let kind = resolver.kind;
    let command = format!(
        "{kind} runs on this machine. Connect it to the node:\n  {}",
        user_command::spelled("router-hosts dns connect --apply")
    );
    if *wish == Wish::NameCommand {
        user.note(&command);
        return Ok(Offered::default());
    }
    let node = OwnNode::find()?;
    if node.service.is_some() {
        let _spinner = user.spinner("waiting for the names of the cluster");
        until_published(config, client).await;
    }
    if is_ordered {
        before_change().await;
    }
    let _sync_note = SyncNote::watch(user);
    let arguments = Connect {
        copies_site: true,
        inherited_upstream: inherited.unwrap_or_default().to_vec(),
        ..Connect::default()
    };
    let spinner = user.spinner("examining the resolver");
    let plan = make_plan(&node, resolver, &arguments, &[]).await?;
    drop(spinner);
    let mut report = plan.report();
    if !is_ordered {
        if plan.obstacle.is_some() {
            user.tell(&report.summary());
            return Ok(Offered::default());
        }
        let question = match wish {
            Wish::AskWithFollowing(consequence) => format!(
                "{consequence}\nLet {kind} answer the names of the cluster, and follow its entries? It restarts once."
            ),
            Wish::Ask | Wish::Ordered | Wish::NameCommand => {
                format!(
                    "{kind} runs here. Let it answer the names of the cluster? It restarts once."
                )
            }
        };
        if !user.agrees(&question).await? {
            user.note(&command);
            return Ok(Offered::default());
        }
        before_change().await;
    }
    if let Some(obstacle) = &plan.obstacle {
        return Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle));
    }
    // The report of the command names the resolver, `dns connect` lists the steps, and the failure of `apply` has what is
    // left to the user.
    (report.resolver, report.steps) = (None, Vec::new());
    let is_elsewhere =
        |note: &String| Some(note) == plan.left_to_user.as_ref() || plan.details.contains(note);
    report.notes.retain(|note| !is_elsewhere(note));
    report.summary().lines().for_each(|line| user.note(line));
    let spinner = user.spinner("restarting the resolver and the node");
    let short_names = ShortNameCheck::begin().await;
    let applied = apply(&node, &plan, &arguments).await?;
    drop(spinner);
    short_names.warn(user).await;
    let planned_notes = plan.report().notes;
    for note in &applied.notes {
        if !planned_notes.contains(note) {
            user.note(note);
        }
    }
    let mut details = plan.details.clone();
    match applied.is_confirmed && applied.taken_back.is_empty() {
        true => details.push(applied.result()),
        false => user.note(&applied.result()),
    }
    if let Some(lack) = &plan.upstream.lack {
        pinning::ask_for_server(lack, user).await?;
    } else if inherited.is_some() {
        pinning::pin_if_at_risk(user).await;
    }
    Ok(Offered {
        connected: applied.is_confirmed.then(|| kind.to_string()),
        details,
    })
}

/// Waits until the hosts file has the names of the cluster: the steps depend on their domains, and the final query asks
/// for one. After the timeout, they use the file as it is.
pub(crate) async fn until_published(config: &Config, files: &ClientFiles) {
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
