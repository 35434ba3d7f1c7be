//! Runs `dns follow`, also as a step of other commands: switches following and sharing on and off.

use crate::User;
use crate::following::{EDITS_CONSEQUENCE, Edits, FollowReport, Source, Unconnected};
use crate::resolver::Kind;
use crate::setup::Entries;
use crate::sharing::adguard::{self, front};
use crate::sharing::pihole::{PiHoleList, sync};
use crate::sharing::{self, Table};
use crate::system::node_client::own_client;
use crate::system::own_node::OwnNode;
use client::Client;
use node_config::config::Config;
use reports::failure::{Exit, Failure, reasons};
use reports::user_command;
use std::path::{Path, PathBuf};
use tokio::process::Child;

/// What the user wants from `dns follow`.
#[derive(Clone, Default, Debug)]
pub struct Follow {
    /// The name or address of a router; `None` for the resolver of this machine.
    pub router: Option<String>,
    /// The web interface of an AdGuard Home; `None` for the resolver of this machine.
    pub url: Option<String>,
    /// A file with `USER:PASSWORD` for an AdGuard Home.
    pub login_file: Option<PathBuf>,
    /// Whether to end following and sharing.
    pub off: bool,
    /// What the cluster may do. Without a value, the first run permits all, and a later one changes nothing about that.
    pub entries: Option<Entries>,
    /// Whether to begin without a question.
    pub yes: bool,
    /// Whether a resolver that is followed already stays as it is, instead of beginning again.
    pub if_not_exists: bool,
}

/// Runs the command, and shows its report.
pub async fn follow(arguments: &Follow, user: &impl User) -> Result<(), Failure> {
    let source = Source::find(arguments.router.as_deref())?;
    let report = if let Some(name) = &arguments.router {
        Box::pin(switch_router(name, source, arguments, user)).await?
    } else if arguments.url.is_some() || has_adguard()? {
        Box::pin(switch_adguard(arguments, user)).await?
    } else {
        Box::pin(switch_resolver(&source, arguments, user)).await?
    };
    user.report(&report)
}

/// Follows and shares the resolver of this machine as a step of another command, which has told the user the consequences.
/// The resolver is connected, unless it is an AdGuard Home. Returns whether anything has changed.
pub async fn follow_here(
    entries: Option<Entries>,
    login_file: Option<&Path>,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<bool, Failure> {
    if entries == Some(Entries::Leave) {
        return Ok(false);
    }
    let source = Source::find(None)?;
    let report = if has_adguard()? {
        if entries == Some(Entries::ReadOnly) {
            user.note(NOT_READ_ONLY);
            return Ok(false);
        }
        let has_changed = Box::pin(adguard::share(None, login_file, user)).await?;
        FollowReport::of_adguard().with_lists(has_changed)?
    } else {
        let arguments = Follow {
            entries,
            login_file: login_file.map(Path::to_owned),
            if_not_exists: true,
            ..Follow::default()
        };
        source.require_suitable(&mut own_client().await?).await?;
        Box::pin(start_here(&source, &arguments, unconnected, user)).await?
    };
    Ok(note_change(&report, user))
}

/// As [`follow_here`], for a router with a copy. `login` is that of its installation.
pub async fn follow_router(
    name: &str,
    entries: Option<Entries>,
    login: Option<Child>,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<bool, Failure> {
    if entries == Some(Entries::Leave) {
        return Ok(false);
    }
    let source = Source::find(Some(name))?;
    let mut client = own_client().await?;
    source.require_suitable(&mut client).await?;
    let edits = edits_for(&source, entries);
    let report = start(&source, edits, false, login, &mut client, user).await?;
    let has_changed = note_change(&report, user);
    if let Some(earlier) = unconnected {
        earlier.warn_of_changes(&mut client, user).await?;
    }
    Ok(has_changed)
}

/// Switches following on for another command, and shows the report among the notes of that one.
pub(super) async fn start_as_step(
    source: &Source,
    edits: Edits,
    login: Option<Child>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    note_change(
        &start(source, edits, true, login, client, user).await?,
        user,
    );
    Ok(())
}

async fn switch_router(
    name: &str,
    mut source: Source,
    arguments: &Follow,
    user: &impl User,
) -> Result<FollowReport, Failure> {
    let mut client = own_client().await?;
    // A followed router may have been removed from the cluster.
    if !(arguments.off && source.is_followed()) {
        source = Source::find(Some(&client.router(name).await?.name))?;
    }
    if arguments.off {
        return source.stop(&mut client).await;
    }

    source.require_suitable(&mut client).await?;
    let edits = edits_for(&source, arguments.entries);
    confirm_following(&source, arguments, user).await?;
    let begins_again = !arguments.if_not_exists;
    start(&source, edits, begins_again, None, &mut client, user).await
}

async fn switch_adguard(arguments: &Follow, user: &impl User) -> Result<FollowReport, Failure> {
    let url = arguments.url.as_deref();
    if arguments.off {
        let was_shared = match url {
            Some(url) => sharing::end_url(url, user).await?,
            None => sharing::end_here(user).await?,
        };
        return FollowReport::of_adguard().with_lists(was_shared);
    }
    if arguments.entries == Some(Entries::ReadOnly) {
        return Err(Failure::usage("AdGuard Home cannot be followed read-only")
            .hint("omit --entries to share its DNS rewrites, or run `router-hosts import FILE`"));
    }

    let config = OwnNode::find()?.config;
    let table = match url {
        Some(url) => adguard::table_of(&config, adguard::parse_url(url)?.url()),
        None => config.resolver_rewrites(),
    };
    if table.is_none()
        && let Some(consequence) = sharing::consequence(Kind::AdGuard)
    {
        confirm(consequence, "Share them?", arguments, user).await?;
    }
    let has_changed = adguard::share(url, arguments.login_file.as_deref(), user).await?;
    FollowReport::of_adguard().with_lists(has_changed)
}

async fn switch_resolver(
    source: &Source,
    arguments: &Follow,
    user: &impl User,
) -> Result<FollowReport, Failure> {
    if arguments.off {
        // Following ends first, or it would adopt the rows of the list. The sharing ends also without a quorum.
        let stopped = async { source.stop(&mut own_client().await?).await }.await;
        let was_shared = sharing::end_here(user).await?;
        return stopped?.with_lists(was_shared);
    }
    source.require_suitable(&mut own_client().await?).await?;
    confirm_following(source, arguments, user).await?;
    start_here(source, arguments, None, user).await
}

/// Whether the resolver of this machine is an AdGuard Home, even if it is stopped.
fn has_adguard() -> Result<bool, Failure> {
    Ok(OwnNode::find()?.config.resolver_rewrites().is_some() || adguard::is_own_resolver())
}

/// Without a value of `--entries`, only the first run allows edits.
fn edits_for(source: &Source, entries: Option<Entries>) -> Edits {
    match entries {
        Some(Entries::Follow) => Edits::Allow,
        Some(Entries::ReadOnly | Entries::Leave) => Edits::Forbid,
        None if source.is_followed() => Edits::AsBefore,
        None => Edits::Allow,
    }
}

/// The same rule for the lists of this machine.
fn starts_sharing(source: &Source, entries: Option<Entries>) -> bool {
    let is_wanted = match entries {
        Some(entries) => entries == Entries::Follow,
        None => !source.is_followed(),
    };
    is_wanted && source.router().is_none()
}

async fn confirm_following(
    source: &Source,
    arguments: &Follow,
    user: &impl User,
) -> Result<(), Failure> {
    let edits = edits_for(source, arguments.entries);
    let mut lines = Vec::new();
    if !source.is_followed() {
        lines.push(source.consequence(edits));
    } else if edits == Edits::Allow && !arguments.if_not_exists {
        lines.push(EDITS_CONSEQUENCE.to_owned());
    }
    if starts_sharing(source, arguments.entries) {
        if sharing::can_share_pihole() {
            lines.extend(sharing::consequence(Kind::PiHole).map(str::to_owned));
        }
        if front::unshared_url().await?.is_some() {
            lines.extend(sharing::consequence(Kind::AdGuard).map(str::to_owned));
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    confirm(&lines.join("\n"), "Follow its entries?", arguments, user).await
}

/// Shows the `consequence`, and asks in a terminal unless an option has decided.
async fn confirm(
    consequence: &str,
    question: &str,
    arguments: &Follow,
    user: &impl User,
) -> Result<(), Failure> {
    if arguments.yes || arguments.entries.is_some() || !user.is_present() {
        user.note(consequence);
        return Ok(());
    }
    if !user.agrees(&format!("{consequence}\n{question}")).await? {
        return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
    }
    Ok(())
}

/// Shares Pi-hole's list, follows the other entries, and shares an AdGuard Home in front of the resolver.
async fn start_here(
    source: &Source,
    arguments: &Follow,
    mut unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<FollowReport, Failure> {
    let edits = edits_for(source, arguments.entries);
    let shares = starts_sharing(source, arguments.entries);
    let mut client = own_client().await?;
    if !source.is_followed() {
        sync::note_sync(&mut client, user).await;
    }

    let mut has_shared = false;
    let config = OwnNode::find()?.config;
    if shares && let Some(list) = shareable_list(&config, &mut client, user).await? {
        if unconnected.is_none() {
            unconnected = Some(Unconnected::ask_here(config.peer_address(), user).await);
        }
        if source.is_followed() {
            source.stop_for_sharing(&mut client).await?;
        }
        list.share(&mut client, user).await?;
        has_shared = true;
    } else if config.shared_list.is_some() {
        sharing::until_current(&Table::PiHole, 0).await?;
    }

    // The sharing has changed the node's settings.
    let source = Source::find(None)?;
    let begins_again = !arguments.if_not_exists;
    let report = start(&source, edits, begins_again, None, &mut client, user).await?;
    if let Some(earlier) = unconnected {
        earlier.warn_of_changes(&mut client, user).await?;
    }

    if shares {
        // A node that restarts would wait for this client.
        client.disconnect();
        has_shared |= Box::pin(share_front(arguments.login_file.as_deref(), user)).await?;
    }
    report.with_lists(has_shared)
}

/// Pi-hole's list, if it is not shared yet. One that cannot be shared is followed like the other entries.
async fn shareable_list(
    config: &Config,
    client: &mut Client,
    user: &impl User,
) -> Result<Option<PiHoleList>, Failure> {
    let Some(list) = PiHoleList::find_unshared(config) else {
        return Ok(None);
    };
    let Some(obstacle) = list.obstacle(client).await? else {
        return Ok(Some(list));
    };
    user.warn(&format!("{}; so they are only followed", obstacle.message));
    Ok(None)
}

/// Returns whether it has shared an AdGuard Home in front of the resolver. A failure is a warning: following has begun.
async fn share_front(login_file: Option<&Path>, user: &impl User) -> Result<bool, Failure> {
    let Some(url) = front::unshared_url().await? else {
        return Ok(false);
    };
    match adguard::share(Some(&url), login_file, user).await {
        Err(failure) if failure.exit != Exit::Interrupted => {
            user.warn(&format!(
                "devices ask AdGuard Home first, and its DNS rewrites are not shared: {}. Share them:\n  {} --url {}",
                failure.message,
                user_command::spelled("router-hosts dns follow"),
                hosts::shell::word(&url)
            ));
            Ok(false)
        }
        result => result,
    }
}

/// Follows `source` with the wanted `edits`. A followed one releases the names that it lacks only if it `begins_again`.
async fn start(
    source: &Source,
    edits: Edits,
    begins_again: bool,
    login: Option<Child>,
    client: &mut Client,
    user: &impl User,
) -> Result<FollowReport, Failure> {
    let report = if source.is_followed() && !begins_again {
        source.until_current(client).await?
    } else {
        source.start(edits, client, user).await?
    };
    // A router keeps that setting, also while no node follows it. So only the report tells whether the user must log in.
    source.set_edits(edits, report, login, client).await
}

/// Shows the report of a step among the notes of its command, if the step has changed anything. Returns whether it has.
fn note_change(report: &FollowReport, user: &impl User) -> bool {
    if report.has_changed() {
        user.note(report.text().trim_end());
    }
    report.has_changed()
}

const NOT_READ_ONLY: &str = "AdGuard Home cannot be followed read-only. To share its DNS rewrites, run `router-hosts dns follow`.";
