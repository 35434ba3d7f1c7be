//! Recognizes a Pi-hole that a sync fills with the entries of another one.

use crate::User;
use crate::resolver::local::LocalResolver;
use client::{Client, View};
use entries::Syntax;
use findings::connection::ResolverKind;
use hosts::Mac;
use pihole::{CNAME_RECORDS, DHCP_HOSTS, Document, HOSTS};
use reports::failure::{Failure, reasons};

/// Names the settings that keep a sync from erasing entries, if this Pi-hole has copies of those of another one.
pub(crate) async fn note_sync(client: &mut Client, user: &impl User) {
    match has_copies_of_sync(client).await {
        Ok(true) => user.note(&format!("{SYNC_NOTE}\n  {}", SYNC_SETTINGS.join("\n  "))),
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

const SYNC_NOTE: &str = "This Pi-hole repeats names of the cluster. If nebula-sync copies them, it erases each name that you enter \
    here. With these settings, it copies the blocking and the DNS settings, and no names. Keep your other exclusions \
    (docs/guides/sync-tools.md):";

/// Without `FULL_SYNC`, each switch of nebula-sync is off by default. That for DHCP is left to the user: it would start a second
/// server with the same range.
const SYNC_SETTINGS: [&str; 12] = [
    "FULL_SYNC=false",
    "RUN_GRAVITY=true",
    "SYNC_GRAVITY_AD_LIST=true",
    "SYNC_GRAVITY_AD_LIST_BY_GROUP=true",
    "SYNC_GRAVITY_DOMAIN_LIST=true",
    "SYNC_GRAVITY_DOMAIN_LIST_BY_GROUP=true",
    "SYNC_GRAVITY_GROUP=true",
    "SYNC_GRAVITY_CLIENT=true",
    "SYNC_GRAVITY_CLIENT_BY_GROUP=true",
    "SYNC_CONFIG_DNS=true",
    "SYNC_CONFIG_DNS_EXCLUDE=hosts,cnameRecords",
    "SYNC_CONFIG_DHCP_EXCLUDE=hosts",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_guide_has_the_printed_settings() {
        let guide = include_str!("../../../../../docs/guides/sync-tools.md");
        let block = format!("```text\n{}\n```", SYNC_SETTINGS.join("\n"));
        assert!(guide.contains(&block), "{block}");
    }
}
