//! The questions of `init`, `join` and `router add` about the entries of a resolver that they have connected (ADR 86).

mod copies;

use crate::User;
use crate::following::{self, Source};
use crate::migration::router::RemoteResolver;
use crate::migration::{self, Migrate, Place, SHARING_CONSEQUENCES, Unconnected, repeated};
use crate::resolver::local::LocalResolver;
use crate::system::node_client::own_client;
use client::Client;
use client::router::kind_of_copy;
use hosts::counted;
use reports::failure::Failure;
use tokio::process::Child;

/// The answer to the question about following.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Decision {
    Decline,
    Follow,
    DisableCopiesAndFollow,
}

/// The step of `init` and `join` with `--follow`. With `share`, Pi-hole's list is shared first.
pub(super) async fn follow_here(
    share: bool,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    source.require_suitable(&mut own_client().await?).await?;
    if share && migration::can_offer_sharing() {
        user.note(SHARING_CONSEQUENCES);
    }
    if !source.is_followed() {
        user.note(&source.consequence());
    }
    share_and_follow(share, Decision::Follow, unconnected, user).await
}

/// Whether a setup asks about following. Otherwise it turns to the migration, which also continues an unfinished one.
pub(super) async fn can_offer_following() -> Result<bool, Failure> {
    if migration::is_unfinished()? {
        return Ok(false);
    }
    let source = Source::find(None)?;
    Ok(source.obstacle(&mut own_client().await?).await?.is_none())
}

/// The question of `init` and `join`. It is silent without entries, and the answer no is no failure.
pub(super) async fn offer_here(
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    if source.is_followed() || !migration::is_due(true).await? {
        return Ok(());
    }
    let share = migration::can_offer_sharing();
    let place = LocalResolver::find()?;
    let copies = repeated::find(&place, None, share, &mut own_client().await?).await?;
    let question = if share {
        user.tell(&format!("{SHARING_CONSEQUENCES}\n"));
        "Share the list, and follow Pi-hole's other entries?".to_owned()
    } else {
        source.question()
    };
    let decision = copies::ask(&question, &place, copies, user).await?;
    if decision == Decision::Decline {
        note_declined(&source, None, user);
        return Ok(());
    }
    share_and_follow(share, decision, unconnected, user).await
}

/// Offers following in a terminal, if the router has a copy and entries of its own. Only root on a node can switch that on,
/// so others are offered the migration. `login` is that of `router add`.
pub async fn offer_for_router(
    name: &str,
    login: Child,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    if !user.is_present() {
        return Ok(());
    }
    let router = client.router(name).await?;
    if kind_of_copy(&router).is_none() {
        return Ok(());
    }
    let place = RemoteResolver::open(&router, Some(login), client, user).await?;
    if following::require_own_node().is_ok() {
        let source = Source::find(Some(&router.name))?;
        let mut own = own_client().await?;
        // The user may have named another cluster than that of this machine.
        if source.require_suitable(&mut own).await.is_ok() {
            // A node that restarts would wait for this client.
            client.disconnect();
            let name = &router.name;
            return ask_for_router(&source, &place, name, unconnected, &mut own, user).await;
        }
    }
    migration::router::offer(&place, unconnected, client, user).await
}

async fn ask_for_router(
    source: &Source,
    place: &impl Place,
    name: &str,
    mut unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    if source.is_followed()
        || !migration::entries_of(place, client, &[])
            .await?
            .are_movable()
    {
        return Ok(());
    }
    let copies = repeated::find(place, Some(name), false, client).await?;
    let decision = copies::ask(&source.question(), place, copies, user).await?;
    if decision == Decision::Decline {
        note_declined(source, Some(name), user);
        return Ok(());
    }
    if decision == Decision::DisableCopiesAndFollow {
        repeated::disable(place, Some(name), unconnected.take(), client, user).await?;
    }
    follow(source, place, unconnected, client, user).await
}

fn note_declined(source: &Source, router: Option<&str>, user: &impl User) {
    let migration = Migrate {
        router: router.map(str::to_owned),
        ..Migrate::default()
    };
    user.note(&format!(
        "To follow later: {}\nTo move the entries instead: {}",
        source.command(),
        migration.command()
    ));
}

async fn share_and_follow(
    share: bool,
    decision: Decision,
    mut unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    if share {
        migration::share_list(unconnected.take(), user).await?;
    }
    if decision == Decision::DisableCopiesAndFollow {
        let place = LocalResolver::find()?;
        let mut client = own_client().await?;
        repeated::disable(&place, None, unconnected.take(), &mut client, user).await?;
    }

    // Both steps may have changed the node's settings.
    let source = Source::find(None)?;
    if source.is_followed() {
        return Ok(());
    }
    let place = LocalResolver::find()?;
    follow(&source, &place, unconnected, &mut own_client().await?, user).await
}

async fn follow(
    source: &Source,
    place: &impl Place,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    user.note(source.start(client, user).await?.text().trim_end());

    let entries = migration::entries_of(place, client, &[]).await?;
    let owner = source.owner();
    let mut repeated = client.followed_rows().await?.value;
    repeated.retain(|row| entries.plan.shared.contains(&row.id) && !row.is_owned_by(&owner));
    if let Some(first) = repeated.iter().find_map(|row| row.followed_from()) {
        user.note(&format!(
            "It repeats {} of {first}, and would revive what you delete there. Unless you deploy the same entries to both, remove them here.",
            counted(repeated.len(), "name")
        ));
    }

    match unconnected {
        Some(earlier) => earlier.warn_of_changes(place, &entries, client, user).await,
        None => Ok(()),
    }
}
