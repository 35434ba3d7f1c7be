//! Decides whether `init`, `join`, `dns connect` and `router add` follow the entries of a resolver (ADR 86).
//!
//! `--entries` decides. Without it, a first connection follows with edits, and a later command permits nothing new without a question.

mod command;

pub use command::{Follow, follow, follow_here, follow_router};

use super::dns_steps::optional;
use super::{Entries, Options};
use crate::User;
use crate::following::{self, Edits, Source, Unconnected, has_entries_here};
use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::sharing::{self, adguard};
use crate::system::node_client::own_client;
use node_config::config::Config;
use reports::failure::Failure;
use tokio::process::Child;

/// When a resolver was connected.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub(super) enum Connected {
    /// By an earlier command. The user may have ended following since.
    #[default]
    Earlier,
    /// By this command.
    Now,
    /// By this command, after a question that has included following.
    NowWithFollowing,
}

/// The lines before a question about connecting, if that question includes following.
pub(super) fn consequence_of_connecting(setup: &Options) -> Option<String> {
    if setup.entries.is_some() || setup.no_service {
        return None;
    }
    match Resolver::find(None)?.kind {
        Kind::AdGuard | Kind::Other => None,
        kind => Some(consequence(kind)),
    }
}

fn consequence(kind: Kind) -> String {
    let following = following::consequence(kind, Edits::Allow);
    match sharing::consequence(kind) {
        Some(sharing) => format!("{sharing}\n{following}"),
        None => following,
    }
}

/// Shares the rewrites of an AdGuard Home that is the resolver, which also connects it. Returns whether it has done that.
pub(super) async fn share_rewrites(
    setup: &Options,
    config: &Config,
    user: &impl User,
) -> Result<bool, Failure> {
    if !has_unshared_rewrites(config) {
        return Ok(false);
    }
    let is_wanted = match setup.entries {
        Some(entries) => entries == Entries::Follow,
        None => config.resolver.is_none(),
    };
    if !is_wanted {
        return Ok(false);
    }

    let consequence = sharing::consequence(Kind::AdGuard).unwrap_or_default();
    if setup.has_user && setup.entries.is_none() {
        let question =
            format!("{consequence}\nShare the DNS rewrites of AdGuard Home with the cluster?");
        if !user.agrees(&question).await? {
            return Ok(false);
        }
    } else {
        user.note(consequence);
    }
    Box::pin(follow_here(
        setup.entries,
        setup.login_file.as_deref(),
        None,
        user,
    ))
    .await
}

/// Whether the resolver is an AdGuard Home that does not share its rewrites.
pub(super) fn has_unshared_rewrites(config: &Config) -> bool {
    !config.is_witness && config.resolver_rewrites().is_none() && adguard::runs_here()
}

/// The step after the resolver of this machine is connected. Returns whether it has changed anything.
///
/// # Errors
/// What `--entries` has ordered has failed. Without that option, a failure is a warning.
pub(super) async fn take(
    setup: &Options,
    connected: Connected,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<bool, Failure> {
    // `share_rewrites` has come before the connection. `follow_here` says that AdGuard Home cannot be read-only.
    if adguard::runs_here() && setup.entries != Some(Entries::ReadOnly) {
        return Ok(false);
    }
    let login_file = setup.login_file.as_deref();
    if setup.entries.is_some() {
        return Box::pin(follow_here(setup.entries, login_file, unconnected, user)).await;
    }
    if connected == Connected::Earlier {
        return Ok(false);
    }

    let by_default = async {
        let source = Source::find(None)?;
        if source.obstacle(&mut own_client().await?).await?.is_some() {
            return Ok(false);
        }

        // The question about connecting has not mentioned an AdGuard Home in front of the resolver.
        let has_front = adguard::front::unshared_url().await?.is_some();
        if connected == Connected::Now || has_front {
            let kind = Kind::of(Resolver::find(None).as_ref());
            let mut lines = vec![consequence(kind)];
            if has_front {
                lines.extend(sharing::consequence(Kind::AdGuard).map(str::to_owned));
            }
            // Following a blank resolver changes no answer.
            let is_blank = !has_front && !sharing::can_share_pihole() && !has_entries_here();
            if !agrees(
                setup.has_user && !is_blank,
                &source,
                &lines.join("\n"),
                user,
            )
            .await?
            {
                return Ok(false);
            }
        }
        follow_here(None, login_file, unconnected, user).await
    };
    optional(Box::pin(by_default).await, "dns follow", user)
}

/// A router with a copy that `router add` has just given its first names, or has repaired in a terminal.
pub struct NewRouter<'a> {
    /// Its name in the cluster.
    pub name: &'a str,
    /// The SSH client of the installation. Without one, the router cannot allow edits.
    pub login: Option<Child>,
    /// Its answers before the installation.
    pub unconnected: Option<Unconnected>,
    /// Whether a person can answer a question.
    pub has_user: bool,
    /// Whether a node follows it already, read-only.
    pub is_followed: bool,
}

/// The step of `router add` without `--entries`. Only root on a node can follow, so others get the command. A failure is a warning.
pub async fn take_from_router(router: NewRouter<'_>, user: &impl User) -> Result<(), Failure> {
    let NewRouter {
        name,
        login,
        unconnected,
        has_user,
        is_followed,
    } = router;
    let by_default = async {
        if !can_follow_router(name).await {
            let (goal, option) = if is_followed {
                (
                    "let the cluster disable the router's outdated entries",
                    " --entries follow",
                )
            } else {
                ("keep editing names in the router", "")
            };
            user.note(&format!(
                "To {goal}, run this as root on a node:\n  router-hosts dns follow --router {}{option}",
                hosts::shell::word(name)
            ));
            return Ok(false);
        }
        let source = Source::find(Some(name))?;
        let consequence = source.consequence(Edits::of_flag(login.is_some()));
        let must_ask = has_user && unconnected.as_ref().is_none_or(Unconnected::has_answers);
        if !agrees(must_ask, &source, &consequence, user).await? {
            return Ok(false);
        }
        let entries = if login.is_some() {
            Entries::Follow
        } else {
            Entries::ReadOnly
        };
        follow_router(name, Some(entries), login, unconnected, user).await
    };
    optional(Box::pin(by_default).await, "dns follow", user).map(drop)
}

/// The user may lack root, or may have named another cluster than that of this machine.
async fn can_follow_router(name: &str) -> bool {
    let suitable = async {
        let source = Source::find(Some(name))?;
        source.require_suitable(&mut own_client().await?).await
    };
    let suitable = suitable.await;
    if let Err(failure) = &suitable {
        tracing::info!(error = failure.message, "cannot follow the router");
    }
    suitable.is_ok()
}

/// Follows a router in the place of this node's predecessor, read-only if the router is. Returns whether it does.
pub(super) async fn succeed(
    source: &Source,
    setup: &Options,
    user: &impl User,
) -> Result<bool, Failure> {
    if setup.connect == Some(false) || setup.entries == Some(Entries::Leave) {
        return Ok(false);
    }
    let consequence = source.consequence(Edits::AsBefore);
    if !agrees(setup.has_user, source, &consequence, user).await? {
        return Ok(false);
    }
    let mut client = own_client().await?;
    command::start_as_step(source, Edits::AsBefore, None, &mut client, user).await?;
    Ok(true)
}

/// Shows the `consequence` of following. Without a question, the answer is yes.
async fn agrees(
    must_ask: bool,
    source: &Source,
    consequence: &str,
    user: &impl User,
) -> Result<bool, Failure> {
    if !must_ask {
        user.note(consequence);
        return Ok(true);
    }
    let question = format!("{consequence}\nFollow its entries?");
    let has_agreed = user.agrees(&question).await?;
    if has_agreed {
        return Ok(true);
    }
    let command = source.command();
    if source.router().is_some() && source.is_followed() {
        user.note(&format!(
            "It stays read-only. To allow edits later: {command} --entries follow"
        ));
    } else {
        user.note(&format!("To follow later: {command}"));
    }
    Ok(false)
}
