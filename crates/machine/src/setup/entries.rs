//! The questions of `init`, `join`, `dns connect` and `router add` about the entries of a resolver that they have
//! connected (ADR 86).

mod command;
mod copies;

pub use command::{Follow, follow, follow_router};

use super::Options;
use crate::User;
use crate::following::{self, EDITS_CONSEQUENCE, Edits, Source};
use crate::migration::repeated::{self, Repeated};
use crate::migration::router::RemoteResolver;
use crate::migration::{self, Migrate, Place, SHARING_CONSEQUENCES, Unconnected};
use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::resolver::local::LocalResolver;
use crate::system::node_client::own_client;
use client::Client;
use client::router::kind_of_copy;
use hosts::counted;
use reports::failure::Failure;
use tokio::process::Child;

/// What the user has said about following before this step.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub enum Consent {
    /// The question about connecting has included it, with the consent to edits.
    Given,
    /// The user has ordered the connection. That includes following a resolver without entries, which changes no answer.
    /// A script may have given the order, and gets no consent to edits.
    Implied(Edits),
    /// An earlier command has connected the resolver, and the user may have ended following since.
    #[default]
    Missing,
}

/// The answer to the question about following.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Decision {
    Decline,
    Follow(Edits),
    DisableCopiesAndFollow(Edits),
}

/// The lines before a question about connecting, if that question includes following.
///
/// Pi-hole and AdGuard Home have questions of their own, about their lists.
pub(super) fn consequence_of_connecting(setup: &Options) -> Option<String> {
    if !setup.is_guided || setup.migrate || setup.follow || setup.no_service {
        return None;
    }
    match Resolver::find(None)?.kind {
        kind @ (Kind::Dnsmasq | Kind::OpenWrt | Kind::Unbound) => {
            Some(following::consequence(kind, Edits::Allow))
        }
        Kind::PiHole | Kind::AdGuard | Kind::Other => None,
    }
}

/// The step of `init` and `join` with `--follow`. With `share`, Pi-hole's list is shared first.
pub(super) async fn follow_here(
    share: bool,
    edits: Edits,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    source.require_suitable(&mut own_client().await?).await?;
    if edits == Edits::Allow {
        following::require_editable()?;
    }
    if share && migration::can_offer_sharing() {
        user.note(SHARING_CONSEQUENCES);
    }
    if !source.is_followed() {
        repeated::note_sync(&mut own_client().await?, user).await;
        user.note(&source.consequence(edits));
    }
    share_and_follow(share, Decision::Follow(edits), unconnected, user).await
}

/// Whether a setup asks about following. Otherwise it turns to the migration, which also continues an unfinished one.
pub(super) async fn can_offer_following() -> Result<bool, Failure> {
    if migration::is_unfinished()? {
        return Ok(false);
    }
    let source = Source::find(None)?;
    Ok(source.obstacle(&mut own_client().await?).await?.is_none())
}

/// The step of `init` and `join` in a terminal. The answer no is no failure.
pub(super) async fn offer_here(
    consent: Consent,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    let source = Source::find(None)?;
    if source.is_followed() {
        return Ok(());
    }
    let has_entries = migration::is_due(true).await?;
    if !has_entries && consent == Consent::Missing {
        return Ok(());
    }
    let share = migration::can_offer_sharing();
    let place = LocalResolver::find()?;
    let copies = repeated::find(&place, None, share, &mut own_client().await?).await?;
    repeated::note_sync(&mut own_client().await?, user).await;
    let decision = if share {
        user.tell(&format!("{SHARING_CONSEQUENCES}\n"));
        let edits = source.offered_edits();
        if edits == Edits::Allow {
            user.tell(&format!("{EDITS_CONSEQUENCE}\n"));
        }
        let question = "Share the list, and follow Pi-hole's other entries?";
        copies::ask(question, edits, &place, copies, user).await?
    } else {
        decide(&source, consent, has_entries, &place, copies, user).await?
    };
    share_and_follow(share, decision, unconnected, user).await
}

/// The step of `dns connect` in a terminal, for a Pi-hole that could share its list. It asks as `init` does.
pub async fn offer_for_pihole(user: &impl User) -> Result<(), Failure> {
    if can_offer_following().await? {
        Box::pin(offer_here(Consent::Missing, None, user)).await
    } else {
        Box::pin(migration::offer_here(user)).await
    }
}

/// Offers following in a terminal, if the router has a copy. Only root on a node can switch that on,
/// so others are offered the migration. `login` is that of `router add`.
pub async fn offer_for_router(
    name: &str,
    login: Child,
    consent: Consent,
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
            return ask_for_router(&source, &place, consent, unconnected, &mut own, user).await;
        }
    }
    migration::router::offer(&place, unconnected, client, user).await
}

async fn ask_for_router(
    source: &Source,
    place: &RemoteResolver<'_>,
    consent: Consent,
    mut unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    if source.is_followed() {
        return Ok(());
    }
    let has_entries = migration::entries_of(place, client, &[])
        .await?
        .are_movable();
    if !has_entries && consent == Consent::Missing {
        return Ok(());
    }
    let copies = repeated::find(place, source.router(), false, client).await?;
    let decision = decide(source, consent, has_entries, place, copies, user).await?;
    let edits = match decision {
        Decision::Decline => {
            note_declined(source, user);
            return Ok(());
        }
        Decision::Follow(edits) => edits,
        Decision::DisableCopiesAndFollow(edits) => {
            repeated::disable(place, source.router(), unconnected.take(), client, user).await?;
            edits
        }
    };
    // This login is open, so the user needs no second one.
    if edits == Edits::Allow {
        place.set_consent(true).await?;
    }
    follow_and_compare(source, edits, place, unconnected, client, user).await
}

/// Asks about following, unless the `consent` covers it. Only the user knows whether `copies` must stay.
async fn decide(
    source: &Source,
    consent: Consent,
    has_entries: bool,
    place: &impl Place,
    copies: Option<Repeated>,
    user: &impl User,
) -> Result<Decision, Failure> {
    let offered = source.offered_edits();
    match consent {
        Consent::Given if copies.is_none() => return Ok(Decision::Follow(offered)),
        Consent::Given => {}
        Consent::Implied(implied) if !has_entries => {
            let edits = Edits::of_flag(implied == Edits::Allow && offered == Edits::Allow);
            user.note(&source.consequence(edits));
            return Ok(Decision::Follow(edits));
        }
        Consent::Implied(_) | Consent::Missing => {
            user.tell(&format!("{}\n", source.consequence(offered)));
        }
    }
    copies::ask("Follow its entries?", offered, place, copies, user).await
}

/// Asks whether this node follows a router in the place of its predecessor. Returns whether it does.
pub(super) async fn offer_to_succeed(source: &Source, user: &impl User) -> Result<bool, Failure> {
    if !user.agrees(&source.question()).await? {
        return Ok(false);
    }
    let mut client = own_client().await?;
    command::start_as_step(source, source.offered_edits(), None, &mut client, user).await?;
    Ok(true)
}

fn note_declined(source: &Source, user: &impl User) {
    let migration = Migrate {
        router: source.router().map(str::to_owned),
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
    let (Decision::Follow(edits) | Decision::DisableCopiesAndFollow(edits)) = decision else {
        note_declined(&Source::find(None)?, user);
        return Ok(());
    };
    if share {
        migration::share_list(unconnected.take(), user).await?;
    }
    if matches!(decision, Decision::DisableCopiesAndFollow(_)) {
        let place = LocalResolver::find()?;
        let mut client = own_client().await?;
        repeated::disable(&place, None, unconnected.take(), &mut client, user).await?;
    }

    // Both steps may have changed the node's settings.
    let source = Source::find(None)?;
    if source.is_followed() {
        command::complete_consent(&source, edits, None, user).await?;
        return Ok(());
    }
    let place = LocalResolver::find()?;
    let mut client = own_client().await?;
    follow_and_compare(&source, edits, &place, unconnected, &mut client, user).await
}

async fn follow_and_compare(
    source: &Source,
    edits: Edits,
    place: &impl Place,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    command::start_as_step(source, edits, None, client, user).await?;

    let entries = migration::entries_of(place, client, &[]).await?;
    let owner = source.owner();
    let mut repeated = client.followed_rows().await?.value;
    repeated.retain(|row| entries.plan.shared.contains(&row.id) && !row.is_owned_by(&owner));
    // With consent, a deletion there disables the entry here.
    if edits == Edits::AsBefore
        && let Some(first) = repeated.iter().find_map(|row| row.followed_from())
    {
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
