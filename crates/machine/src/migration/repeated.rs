//! Finds and disables the entries that repeat those of a followed resolver (ADR 86).
//!
//! Such a copy would revive each name that the user deletes at its home. A migration of only these entries disables them.

use super::journal::{Journal, Phase};
use super::{Caller, Entries, Migrate, Place, Scope, Unconnected, cluster, own_directory};
use crate::User;
use crate::sharing::pihole::rows::hide_list;
use client::Client;
use hosts::Host;
use migrate::entries::{Cluster, Plan};
use reports::failure::{Failure, reasons};

/// What a resolver repeats.
pub(crate) struct Repeated {
    /// The followed rows of other resolvers.
    pub(crate) rows: Vec<Host>,
    /// The edits that disable its copies of them.
    pub(crate) plan: Plan,
}

/// `None` unless a setup can disable the copies. A list that it `will_share` does not count.
pub(crate) async fn find(
    place: &impl Place,
    router: Option<&str>,
    will_share: bool,
    client: &mut Client,
) -> Result<Option<Repeated>, Failure> {
    let mut rows = client.followed_rows().await?.value;
    let (_, last) = Journal::read(&own_directory(), router)?;
    if rows.is_empty() || last.as_ref().is_some_and(|last| last.phase != Phase::Done) {
        return Ok(None);
    }
    let held = last.map(|last| last.held).unwrap_or_default();
    let selection = Cluster {
        rows: &rows,
        held: &held,
        only_repeated: true,
        ..Cluster::default()
    };
    let Entries { plan, .. } = if will_share {
        let mut files = place.settings_files().await?;
        files.iter_mut().find_map(hide_list);
        Entries::of(&files, selection)?
    } else {
        cluster::selected_entries(place, client, selection).await?
    };
    if plan.edits.is_empty() || !plan.manual.is_empty() {
        return Ok(None);
    }

    rows.retain(|row| plan.shared.contains(&row.id));
    Ok(Some(Repeated { rows, plan }))
}

/// Disables the repeated entries. A rollback is only a warning, because the resolver can be followed with them.
pub(crate) async fn disable(
    place: &impl Place,
    router: Option<&str>,
    unconnected: Option<Unconnected>,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let arguments = Migrate {
        router: router.map(str::to_owned),
        yes: true,
        caller: Caller::Step(Scope::Repeated),
        ..Migrate::default()
    };
    let directory = own_directory();
    let migration = super::run(place, client, &arguments, unconnected, &directory, user);
    match Box::pin(migration).await {
        Err(failure) if failure.data.row == Some(reasons::ANSWERS_DIFFER) => {
            user.warn(&format!("the copies stay: {}", failure.message));
            Ok(())
        }
        result => result,
    }
}
