//! The calls of a migration to the cluster.

use super::journal::ImportRequest;
use super::saved_rows::{Reversal, SavedRow};
use super::{Entries, Place};
use client::choices::Wait;
use client::{Client, ImportFile, ImportRun, Listing, Request, RequestKey, View, required};
use hosts::{Address, ConflictMode, Difference, Host, Origin, Removed, Revision};
use migrate::entries::{Cluster, Plan};
use proto::convert::{Consistency, ListChanges};
use reports::failure::{Failure, reasons};
use reports::import::not_imported;
use std::collections::BTreeSet;
use std::time::Duration;

/// Reads the entries of a resolver beside the present names of the cluster.
pub(crate) async fn entries_of(
    place: &impl Place,
    client: &mut Client,
    held: &[String],
) -> Result<Entries, Failure> {
    let selection = Cluster {
        held,
        ..Cluster::default()
    };
    selected_entries(place, client, selection).await
}

/// As [`entries_of`]. `selection` says which entries stay; the rows and the nodes are read from the cluster.
pub(super) async fn selected_entries(
    place: &impl Place,
    client: &mut Client,
    selection: Cluster<'_>,
) -> Result<Entries, Failure> {
    let (mut rows, _) = rows(client).await?;
    // A migration releases the rows that follow this resolver.
    if let Some(owner) = place.owner()? {
        for row in rows.iter_mut().filter(|row| row.is_owned_by(&owner)) {
            row.fields.tags = row.tags_without_owner();
        }
    }

    let mut nodes = Vec::new();
    for node in client.status_without_hashes().await?.nodes {
        let resolved = tokio::net::lookup_host(&node.address)
            .await
            .map_err(|cause| {
                let message = format!(
                    "cannot resolve {}, the address of a node: {cause}",
                    node.address
                );
                Failure::of(reasons::RESOLVER_SETUP, message)
            })?;
        nodes.extend(resolved.map(|address| Address::new(address.ip())));
    }
    let removed = removed(client).await?;
    let cluster = Cluster {
        rows: &rows,
        node_addresses: &nodes,
        removed: Some(&removed),
        ..selection
    };
    place.read(cluster).await
}

/// What users have removed from the cluster.
pub(super) async fn removed(client: &mut Client) -> Result<Removed, Failure> {
    let mut changes = client.list_changes(&ALL_CHANGES).await?.value;
    hosts::sort::by_key(&mut changes, |change| change.revision);
    let mut removed = Removed::default();
    for change in &changes {
        removed.add_change(&change.action, &change.request, &change.differences);
    }
    Ok(removed)
}

/// All hosts and records, and the revision of the cluster.
pub(super) async fn rows(client: &mut Client) -> Result<(Vec<Host>, Revision), Failure> {
    let listing = Listing {
        filter: None,
        limit: None,
        offset: None,
        view: View::default(),
    };
    let mut hosts = client.list_hosts(&listing).await?;
    hosts.value.extend(
        client
            .list_records(None, None, View::default())
            .await?
            .value,
    );
    Ok((hosts.value, required(hosts.revision)?))
}

/// Checks that the cluster would accept the rows.
pub(super) async fn try_import(client: &mut Client, plan: &Plan) -> Result<(), Failure> {
    import(client, plan, ImportRun::DryRun { changes_max: 0 })
        .await
        .map(drop)
}

/// What the journal needs to take the import of the plan back.
pub(super) async fn prepare_import(
    client: &mut Client,
    plan: &Plan,
    key: &RequestKey,
) -> Result<ImportRequest, Failure> {
    let changes_max = plan.rows.len();
    let changes = import(client, plan, ImportRun::DryRun { changes_max }).await?;
    Ok(ImportRequest {
        id: key.id.to_string(),
        is_acknowledged: false,
        cluster: client.status_without_hashes().await?.cluster_id,
        revision_before: rows(client).await?.1.get(),
        rows: changes.iter().filter_map(SavedRow::of).collect(),
    })
}

/// Sends the rows of the plan as one change, if it has any. Returns the changes that a dry run lists.
pub(super) async fn import(
    client: &mut Client,
    plan: &Plan,
    run: ImportRun<'_>,
) -> Result<Vec<Difference>, Failure> {
    let content = plan
        .content()
        .map_err(|error| not_imported("the entries", &error))?;
    let Some(content) = content else {
        return Ok(Vec::new());
    };
    if content.has_macs {
        client.require_reservations().await?;
    } else if content.has_lifetimes {
        client.require_records().await?;
    }
    let file = ImportFile {
        records: content.record_import(ConflictMode::Skip),
        mode: content.sent_mode(ConflictMode::Skip),
        format: content.format,
        bytes: content.bytes,
        skip_invalid: false,
        delete_all: false,
        unchanged_since: None,
    };
    let imported = client.import_hosts(file, run, |_| {}).await?;
    Ok(imported.value.changes.unwrap_or_default())
}

/// Waits until the reachable nodes have published the present revision, and returns it.
pub(super) async fn until_published(client: &mut Client) -> Result<u64, Failure> {
    let (_, revision) = rows(client).await?;
    let request = Request::new(new_key()?, Wait::Published);
    client.finish(&request, Some(revision)).await?.waited?;
    Ok(revision.get())
}

/// Gives the resolvers time to load the present revision. One that stays wrong is no failure: its entries may be the cause.
pub(super) async fn until_loaded(client: &mut Client) -> Result<(), Failure> {
    let (_, revision) = rows(client).await?;
    client
        .wait_up_to(LOADING_TIME, revision, true)
        .await
        .map(drop)
}

/// The longest delay of a migration by a resolver that lacks the last change.
const LOADING_TIME: Duration = Duration::from_secs(10);

/// How an import is taken back.
pub(super) enum WayBack {
    /// The cluster has never made the import.
    Needless,
    /// By an undo of this revision.
    History(Revision),
    /// By the rows in the journal, as compared with those of this revision.
    Journal(Reversal, Revision),
    /// The import is not in the history, and the journal has no rows for this cluster.
    Unknown,
}

/// Looks the request up, also if its answer was lost.
pub(super) async fn way_back(
    client: &mut Client,
    request: &ImportRequest,
    own_claim: &str,
) -> Result<WayBack, Failure> {
    let changes = client.list_changes(&ALL_CHANGES).await?.value;
    let (present, revision) = rows(client).await?;
    let reversal = Reversal::of(&request.rows, &present, own_claim);
    if let Some(change) = changes
        .iter()
        .find(|change| change.request.to_string() == request.id)
    {
        // An edit of a static lease that has stayed in the resolver must not block the way back.
        let has_lease_edit = changes.iter().any(|later| {
            later.revision > change.revision
                && Origin::of(&later.request) == Some(Origin::StaticLease)
        });
        // Nor must a row that a followed resolver has adopted, and may have edited since.
        let imported = BTreeSet::from_iter(change.differences.iter().filter_map(Difference::id));
        let is_adopted = present
            .iter()
            .any(|row| row.followed_from().is_some() && imported.contains(&row.id));
        let needs_journal = reversal.have_claims_changed || has_lease_edit || is_adopted;
        if !change.differences.is_empty() && !needs_journal {
            return Ok(WayBack::History(change.revision));
        }
    } else {
        let is_history_complete = revision.get() == request.revision_before
            || changes
                .iter()
                .any(|change| change.revision.get() <= request.revision_before + 1);
        if is_history_complete && !request.is_acknowledged {
            return Ok(WayBack::Needless);
        }
        if client.status_without_hashes().await?.cluster_id != request.cluster {
            return Ok(WayBack::Unknown);
        }
    }
    if request.rows.is_empty() {
        return Ok(WayBack::Unknown);
    }
    Ok(WayBack::Journal(reversal, revision))
}

/// Undoes an import, apart from the rows that have changed since. So a repetition changes nothing.
pub(super) async fn undo(client: &mut Client, revision: Revision) -> Result<(), Failure> {
    let request = Request::new(new_key()?, Wait::Committed);
    client.undo(revision, true, &request).await?.waited
}

pub(super) fn new_key() -> Result<RequestKey, Failure> {
    let mut bits = [0; 16];
    getrandom::fill(&mut bits).map_err(|cause| {
        Failure::of(
            reasons::RUNTIME,
            format!("cannot generate a request id: {cause}"),
        )
    })?;
    let id = Origin::Migration.request_id(u128::from_be_bytes(bits));
    Ok(RequestKey::new(id, None))
}

pub(super) const ALL_CHANGES: ListChanges = ListChanges {
    after: None,
    limit: None,
    host: None,
    failover: None,
    consistency: Consistency::Linearizable,
    records: true,
};
