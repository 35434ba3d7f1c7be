//! Connects an AdGuard Home whose DNS rewrites are about to be shared.

use super::additions::Additions;
use super::executor::Executor;
use super::facts::{Facts, site::Site};
use super::find::Resolver;
use super::plan::Plan;
use super::{Connect, Kind, not_found};
use crate::User;
use crate::system::own_node::OwnNode;
use reports::failure::{Failure, reasons};
use std::net::SocketAddr;

/// Performs the missing steps for the instance at `address`, and returns whether there were any. It asks for no name,
/// because the list lacks the cluster's names so far.
pub(crate) async fn connect_for_rewrites(
    address: SocketAddr,
    user: &impl User,
) -> Result<bool, Failure> {
    let node = OwnNode::find()?;
    let resolver = Resolver::find(Some(Kind::AdGuard)).ok_or_else(not_found)?;
    // The connection ends the record of a lost resolver's rules.
    if node.config.resolver.is_none()
        && let Some(note) = Site::ask(&node.config)
            .await
            .lost_rules_note(Kind::AdGuard, &resolver.settings)
    {
        user.note(&note);
    }

    let arguments = Connect {
        address: node.config.resolver.is_none().then_some(address),
        ..Connect::default()
    };
    let mut facts = Facts::gather(&node, resolver, &arguments).await?;
    facts.installation.starts_sharing = true;
    let plan = Plan::new(&facts, &arguments, &[])?;
    if !plan.lacks_connection() {
        return Ok(false);
    }

    let before = Additions::read(&node.path)?;
    let after = before.with(&plan.steps, plan.store);
    let (_, left_to_user) = Executor::new(&node, &before, &after)
        .follow_records()
        .await?;
    crate::system::ports::until_started(&node.config.listen).await?;
    match left_to_user {
        None => Ok(true),
        Some(step) => {
            Err(Failure::of(reasons::RESOLVER_MANUAL, step)
                .hint("after that, run the command again"))
        }
    }
}
