//! Connects the resolver for a migration, and returns to the connection that the migration has found.

use super::additions::Additions;
use super::executor::Executor;
use super::facts::{Facts, site::Site};
use super::find::Resolver;
use super::plan::Plan;
use super::{Connect, Kind, chosen_resolver, make_plan, not_found};
use crate::User;
use crate::system::flash_copy;
use crate::system::own_node::{OwnNode, config_path};
use hosts::Host;
use reports::failure::{Failure, reasons};
use reports::user_command;
use std::net::SocketAddr;

/// Whether a step is missing.
///
/// # Errors
/// Also if no steps could connect the resolver.
pub(crate) async fn is_needed() -> Result<bool, Failure> {
    Ok(plan(&OwnNode::find()?).await?.lacks_connection())
}

/// As [`is_needed`], and also if a wildcard lacks its fallback line.
pub(crate) async fn has_steps() -> Result<bool, Failure> {
    let plan = plan(&OwnNode::find()?).await?;
    Ok(plan.lacks_connection() || plan.adds_fallbacks())
}

/// As [`Plan::lines_to_keep`], for the next [`connect`].
pub(crate) async fn lines_to_keep() -> Result<Vec<String>, Failure> {
    Ok(plan(&OwnNode::find()?).await?.lines_to_keep())
}

/// Performs the missing steps. It compares no earlier answers: the migration does that at its end.
/// Returns the step that is left to the user.
pub(crate) async fn connect() -> Result<Option<String>, Failure> {
    let node = OwnNode::find()?;
    let plan = plan(&node).await?;
    let before = Additions::read(&node.path)?;
    let mut after = before.with(&plan.steps, plan.store);
    // The settings of the site would change answers, which a migration must not.
    if would_take_site_settings(&node, &plan.resolver).await? {
        after.set_site_deferred(true);
    }
    let executed = Executor::new(&node, &before, &after)
        .connect(&plan, Default::default())
        .await;
    match executed {
        Ok(_) => {
            flash_copy::allow_standby()?;
            Ok(None)
        }
        Err(failed) if failed.left_to_user.is_some() => Ok(failed.left_to_user),
        Err(failed) => Err(failed.failure),
    }
}

/// Names the command that takes the settings of the site, if [`connect`] has left them out.
pub(crate) fn note_deferred_site(user: &impl User) {
    if Additions::read(&config_path()).is_ok_and(|additions| additions.defers_site()) {
        user.note(&format!(
            "This resolver has not taken the upstream servers or domain rules of its site. Take them:\n  {}",
            user_command::spelled("router-hosts dns connect --apply")
        ));
    }
}

/// Before a first connection: the rules of a lost resolver of the site that this one lacks. A migration takes none,
/// because they would change answers.
pub(crate) async fn lost_rules_note(kind: Kind) -> Result<Option<String>, Failure> {
    let config = OwnNode::find()?.config;
    if config.resolver.is_some() {
        return Ok(None);
    }
    let resolver = Resolver::find(Some(kind)).ok_or_else(not_found)?;
    let site = Site::ask(&config).await;
    Ok(site.lost_rules_note(kind, &resolver.settings))
}

async fn would_take_site_settings(node: &OwnNode, resolver: &Resolver) -> Result<bool, Failure> {
    if node.config.resolver.is_some() {
        return Ok(false);
    }
    let site = Site::ask(&node.config).await;
    if site.peers.is_empty() && site.unknown.is_none() {
        return Ok(false);
    }
    let arguments = Connect {
        copies_site: true,
        ..Connect::default()
    };
    let plan = make_plan(node, resolver.clone(), &arguments, &[]).await?;
    Ok(plan.takes_site_settings || plan.defers_site)
}

/// As [`is_needed`], for the AdGuard Home at `address`, whose rewrites will be shared.
pub(crate) async fn is_needed_for_rewrites(address: SocketAddr) -> Result<bool, Failure> {
    Ok(plan_for_rewrites(&OwnNode::find()?, address)
        .await?
        .lacks_connection())
}

/// As [`connect`]. It asks for no name, because the list lacks the cluster's names so far.
pub(crate) async fn connect_for_rewrites(address: SocketAddr) -> Result<Option<String>, Failure> {
    let node = OwnNode::find()?;
    let plan = plan_for_rewrites(&node, address).await?;
    let before = Additions::read(&node.path)?;
    let after = before.with(&plan.steps, plan.store);
    let (_, left_to_user) = Executor::new(&node, &before, &after)
        .follow_records()
        .await?;
    crate::system::ports::until_started(&node.config.listen).await?;
    Ok(left_to_user)
}

/// The present additions, as a text for [`restore`].
pub(crate) fn state() -> Result<String, Failure> {
    serde_json::to_string(&Additions::read(&config_path())?.saved()).map_err(unusable)
}

/// Whether the node had a resolver at an earlier [`state`].
pub(crate) fn is_connected_in(earlier: &str) -> Result<bool, Failure> {
    let present = Additions::read(&config_path())?;
    let earlier = present.with_saved(serde_json::from_str(earlier).map_err(unusable)?);
    Ok(earlier.has_resolver())
}

/// Returns to the additions of an earlier [`state`]. The result is the step that is left to the user.
pub(crate) async fn restore(earlier: &str) -> Result<Option<String>, Failure> {
    let node = OwnNode::find()?;
    let present = Additions::read(&node.path)?;
    let earlier = present.with_saved(serde_json::from_str(earlier).map_err(unusable)?);
    let (_, left_to_user) = Executor::new(&node, &present, &earlier)
        .follow_records()
        .await?;
    Ok(left_to_user)
}

/// Removes the added `address=` lines that have no wildcard among `rows`. The result is the step that is left to the user.
pub(crate) async fn remove_unused_fallbacks(rows: &[Host]) -> Result<Option<String>, Failure> {
    let node = OwnNode::find()?;
    let present = Additions::read(&node.path)?;
    let rest = present.without_unused_fallbacks(rows);
    if rest == present {
        return Ok(None);
    }
    let (_, left_to_user) = Executor::new(&node, &present, &rest)
        .follow_records()
        .await?;
    Ok(left_to_user)
}

async fn plan(node: &OwnNode) -> Result<Plan, Failure> {
    // A new `local=` would change answers.
    let arguments = Connect {
        apply: true,
        no_local: true,
        ..Connect::default()
    };
    let resolver = chosen_resolver(node, &arguments).ok_or_else(not_found)?;
    let plan = make_plan(node, resolver, &arguments, &[]).await?;
    match &plan.obstacle {
        Some(obstacle) => Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle)),
        None => Ok(plan),
    }
}

async fn plan_for_rewrites(node: &OwnNode, address: SocketAddr) -> Result<Plan, Failure> {
    let arguments = Connect {
        address: node.config.resolver.is_none().then_some(address),
        ..Connect::default()
    };
    let resolver = Resolver::find(Some(Kind::AdGuard)).ok_or_else(not_found)?;
    let mut facts = Facts::gather(node, resolver, &arguments).await?;
    facts.installation.starts_sharing = true;
    Plan::new(&facts, &arguments, &[])
}

fn unusable(cause: serde_json::Error) -> Failure {
    let message = format!("the journal cannot hold the settings of `dns connect`: {cause}");
    Failure::of(reasons::MIGRATION_JOURNAL, message)
}
