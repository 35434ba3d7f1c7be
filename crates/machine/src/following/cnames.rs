//! Ends the following of a Pi-hole whose list is about to be shared, so that its other entries can be followed again.

use super::Source;
use crate::resolver::local::LocalResolver;
use crate::sharing::pihole::rows::hide_list;
use client::{Client, RequestKey, View};
use entries::own_rows;
use hosts::{HostId, Hostname, RecordType};
use proto::convert::plan_to_wire;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

impl Source {
    /// Makes the followed rows ordinary ones. The node would otherwise delete those of the list, which it no longer follows.
    pub(crate) async fn stop_for_sharing(&self, client: &mut Client) -> Result<(), Failure> {
        // The list gets the released rows, so an outdated one would reverse an edit.
        self.until_current(client).await?;
        let owner = self.owner();
        let mut followed = client.followed_rows().await?.value;
        followed.retain(|row| row.is_owned_by(&owner));
        self.stop(client).await?;
        separate_cnames(&followed.iter().map(|row| row.id).collect(), client).await
    }
}

/// Turns the aliases of these hosts that stand for CNAMEs into records, which can be followed without the hosts.
async fn separate_cnames(ids: &BTreeSet<HostId>, client: &mut Client) -> Result<(), Failure> {
    let mut settings = LocalResolver::find()?.stored_settings()?;
    settings.files.extend(settings.our_naming_options()?);
    settings.files.iter_mut().find_map(hide_list);
    let own =
        own_rows(&settings.files).map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause))?;
    let mut cnames = Vec::from_iter(own.rows.into_iter().map(|row| row.fields));
    cnames.retain(|row| row.data.kind() == RecordType::CNAME && !row.data.is_wildcard());

    let (mut rows, revision) = client.all_rows(View::default()).await?;
    rows.retain(|row| ids.contains(&row.id));
    let mut edits = Vec::new();
    for row in &rows {
        let is_cname = |name: &Hostname| {
            *name != row.hostname && cnames.iter().any(|cname| cname.hostname == *name)
        };
        if let Some(host) = row.without_names(&is_cname)
            && host != row.fields
        {
            edits.push((Some(row.id), host));
        }
    }
    if edits.is_empty() {
        return Ok(());
    }
    // An alias can be that of two hosts, one for each IP version.
    for cname in &cnames {
        if rows
            .iter()
            .any(|row| row.aliases.as_slice().contains(&cname.hostname))
        {
            edits.push((None, cname.clone()));
        }
    }

    let edits = edits.iter().map(|(id, fields)| (*id, Some(fields)));
    let parts = plan_to_wire(edits, revision);
    client
        .apply_plan(&parts, &RequestKey::random()?)
        .await
        .map(drop)
}
