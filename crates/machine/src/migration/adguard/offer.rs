//! Offers to share the rewrites of the AdGuard Home that devices ask on this machine: the node's resolver, or the program
//! in front of its dnsmasq. The second is shared like an instance on another machine, by its URL.

use super::{CONSEQUENCE, run};
use crate::User;
use crate::migration::{Caller, Migrate, Scope};
use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::sharing::adguard::{is_own_resolver, parse_url, web_address};
use crate::system::own_node::OwnNode;
use findings::connection::ResolverKind;
use node_config::config::{Config, SharedRewrites};
use reports::failure::Failure;
use std::net::IpAddr;
use std::path::Path;
use vip::Interfaces;

/// Whether the resolver of this machine is an AdGuard Home with a web interface. It needs no node.
pub(crate) fn runs_here() -> bool {
    Kind::of(Resolver::find(None).as_ref()) == Kind::AdGuard
        && !web_address::candidates().is_empty()
}

/// The offer of `dns connect` in a terminal. The answer no is no failure.
pub async fn after_connection(user: &impl User) -> Result<(), Failure> {
    if !is_own_resolver() {
        return in_front(None, user).await;
    }
    let node = OwnNode::find()?;
    if node.config.resolver_rewrites().is_some()
        || node.service.is_none()
        || web_address::find().await.is_none()
    {
        return Ok(());
    }
    if agrees(false, user).await? {
        share(None, None, user).await?;
    }
    Ok(())
}

/// Asks whether to share the rewrites of an AdGuard Home in front of the resolver, if there is one.
pub(crate) async fn in_front(login_file: Option<&Path>, user: &impl User) -> Result<(), Failure> {
    let Some(url) = unshared_front().await? else {
        return Ok(());
    };
    user.tell(&format!("{IN_FRONT}\n"));
    if agrees(false, user).await? {
        return share(Some(url), login_file, user).await;
    }
    user.note(&format!("To share them later: {}", command(url)));
    Ok(())
}

/// As [`in_front`], for a command that must not ask.
pub(crate) async fn note_front(user: &impl User) -> Result<(), Failure> {
    if let Some(url) = unshared_front().await? {
        user.note(&format!("{IN_FRONT} Share them:\n  {}", command(url)));
    }
    Ok(())
}

/// Shows the consequence, and asks unless an option `has_agreed`.
pub(crate) async fn agrees(has_agreed: bool, user: &impl User) -> Result<bool, Failure> {
    if has_agreed {
        user.note(CONSEQUENCE);
        return Ok(true);
    }
    user.tell(&format!("{CONSEQUENCE}\n"));
    user.agrees("Share the DNS rewrites of AdGuard Home with the cluster?")
        .await
}

/// Connects and shares as a step of another command, to which the user has agreed.
pub(crate) async fn share(
    url: Option<String>,
    login_file: Option<&Path>,
    user: &impl User,
) -> Result<(), Failure> {
    let arguments = Migrate {
        url,
        yes: true,
        caller: Caller::Step(Scope::All),
        login_file: login_file.map(Path::to_owned),
        ..Migrate::default()
    };
    Box::pin(run(&arguments, user)).await
}

/// The URL of that AdGuard Home, unless the node shares a list of this machine.
async fn unshared_front() -> Result<Option<String>, Failure> {
    let OwnNode {
        config, service, ..
    } = OwnNode::find()?;
    if config.connection.front != Some(ResolverKind::AdGuard)
        || service.is_none()
        || shares_here(&config)
    {
        return Ok(None);
    }
    Ok(web_address::find()
        .await
        .map(|address| format!("http://{address}")))
}

fn shares_here(config: &Config) -> bool {
    let is_here = |table: &SharedRewrites| {
        parse_url(&table.url).is_ok_and(|api| match api.host().parse::<IpAddr>() {
            Ok(ip) => ip.is_loopback() || Interfaces::list().have(ip),
            Err(_) => api.host() == "localhost",
        })
    };
    config.shared_rewrites.iter().any(is_here)
}

fn command(url: String) -> String {
    let arguments = Migrate {
        url: Some(url),
        ..Migrate::default()
    };
    arguments.command()
}

const IN_FRONT: &str = "Devices ask AdGuard Home first, and its DNS rewrites are not shared.";
