//! Recognizes a Pi-hole that a sync fills with the entries of another one.

use crate::User;
use crate::resolver::local::LocalResolver;
use client::{Client, View};
use entries::Syntax;
use findings::connection::ResolverKind;
use hosts::Mac;
use pihole::{CNAME_RECORDS, DHCP_HOSTS, Document, HOSTS};
use reports::failure::{Failure, reasons};

/// Warns that a sync erases entries, if this Pi-hole may have copies of those of another one.
pub(crate) async fn note_sync(client: &mut Client, user: &impl User) {
    match has_copies_of_sync(client).await {
        Ok(true) => user.note(SYNC_NOTE),
        Ok(false) => {}
        // The next step reads the same files, and reports that.
        Err(failure) => tracing::info!(error = failure.message, "cannot look for a sync's copies"),
    }
}

async fn has_copies_of_sync(client: &mut Client) -> Result<bool, Failure> {
    let files = LocalResolver::find()?.stored_settings()?.files;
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
    let (rows, _) = client.all_rows(View::default()).await?;
    let is_name = |word: &str| {
        let mut names = rows.iter().flat_map(|row| row.names());
        names.any(|name| name.as_str().eq_ignore_ascii_case(word.trim()))
    };
    let is_device = |word: &str| {
        Mac::parse(word.trim()).is_ok_and(|mac| rows.iter().any(|row| row.mac == Some(mac)))
    };

    // A list that is shared already has the cluster's hosts without a sync. Static leases count also while DHCP is off.
    let has_hosts = super::can_share_pihole()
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

/// Two lists that were typed by hand can have a name in common, too, so the settings are only in the guide.
const SYNC_NOTE: &str = "This Pi-hole repeats names of the cluster. If a tool such as nebula-sync copies them here, exclude them \
    from the sync, or it erases the names that you enter here (docs/guides/sync-tools.md).";
