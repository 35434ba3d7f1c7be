//! Finds and disables the entries that repeat those of a followed resolver (ADR 86).
//!
//! Such a copy would revive each name that the user deletes at its home. A migration of only these entries disables them.

use super::journal::{Journal, Phase};
use super::{Caller, Entries, Migrate, Place, Scope, Unconnected, cluster, own_directory};
use crate::User;
use crate::resolver::local::LocalResolver;
use crate::sharing::pihole::rows::hide_list;
use client::Client;
use findings::connection::ResolverKind;
use hosts::{Host, Mac};
use migrate::entries::{Cluster, Plan, Syntax};
use pihole::{CNAME_RECORDS, DHCP_HOSTS, Document, HOSTS};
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

/// Names the settings that keep a sync from erasing entries, if this Pi-hole has copies of those of another one.
pub(crate) async fn note_sync(client: &mut Client, user: &impl User) {
    match has_copies_of_sync(client).await {
        Ok(true) => user.note(SYNC_SETTINGS),
        Ok(false) => {}
        // The next step reads the same files, and reports that.
        Err(failure) => tracing::info!(error = failure.message, "cannot look for a sync's copies"),
    }
}

async fn has_copies_of_sync(client: &mut Client) -> Result<bool, Failure> {
    let files = LocalResolver::find()?.settings_files().await?;
    let Some(file) = files.iter().find(|file| file.syntax == Syntax::PiHole) else {
        return Ok(false);
    };
    let nodes = client.status_without_hashes().await?.answer.nodes;
    let kinds = nodes
        .iter()
        .map(|node| diagnosis::wire::machine(node).connection.kind);
    if kinds
        .filter(|kind| *kind == Some(ResolverKind::PiHole))
        .count()
        < 2
    {
        return Ok(false);
    }
    let document =
        Document::parse(&file.text).map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
    let (rows, _) = cluster::rows(client).await?;
    let is_name = |word: &str| {
        let mut names = rows.iter().flat_map(|row| row.names());
        names.any(|name| name.as_str().eq_ignore_ascii_case(word.trim()))
    };
    let is_device = |word: &str| {
        Mac::parse(word.trim()).is_ok_and(|mac| rows.iter().any(|row| row.mac == Some(mac)))
    };

    // A list that is shared already has the cluster's hosts without a sync. Static leases count also while DHCP is off.
    let has_hosts = super::can_offer_sharing()
        && document
            .list(HOSTS)
            .iter()
            .any(|row| row.split_whitespace().skip(1).any(is_name));
    let has_cnames = document
        .list(CNAME_RECORDS)
        .iter()
        .any(|row| row.split(',').next().is_some_and(is_name));
    let has_leases = document
        .list(DHCP_HOSTS)
        .iter()
        .any(|row| row.split(',').any(is_device));
    Ok(has_hosts || has_cnames || has_leases)
}

const SYNC_SETTINGS: &str = "This Pi-hole repeats names of the cluster. If nebula-sync copies them, it erases each name that you enter \
    here. Exclude them (docs/guides/sync-tools.md):\n  \
    FULL_SYNC=false SYNC_CONFIG_DNS_EXCLUDE=hosts,cnameRecords SYNC_CONFIG_DHCP_EXCLUDE=hosts";
