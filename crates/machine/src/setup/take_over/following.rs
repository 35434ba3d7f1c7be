//! Tells a new node that the cluster followed the resolver of the machine that it succeeds (ADR 86).
//!
//! Following is no part of an offer. Only its first plan adopts rows, so it must begin after the user has put the files back.

use crate::setup::machine::Machine;
use crate::setup::running;
use hosts::{Origin, Owner, Projection};
use node_config::config::Config;
use proto::convert::{Consistency, ListChanges};
use reports::failure::{Failure, escaped};
use reports::user_command;
use std::time::Duration;

/// The names of the machines whose resolvers have rows in a backup.
pub(super) fn in_backup(hosts: &Projection) -> Vec<String> {
    let mut names = Vec::new();
    for machine in hosts.machines() {
        let owner = Owner::of_resolver(&machine.name);
        let mut rows = hosts.hosts().chain(hosts.records());
        if rows.any(|row| row.is_owned_by(&owner)) {
            names.push(machine.name.clone());
        }
    }
    names
}

/// Whether the cluster followed the resolver on `node` until that node left. It asks the other members of `config`.
pub(super) async fn was_in_cluster(
    machine: &Machine,
    config: &Config,
    node: &str,
) -> Result<bool, Failure> {
    let owner = Owner::of_resolver(node);
    let others = running::others(config);
    let mut client = machine.client.client(others, Some(CALL_TIME)).await?;

    // The leader may release the rows at any moment, so the history is read second.
    let rows = client.followed_rows().await?.value;
    if rows.iter().any(|row| row.is_owned_by(&owner)) {
        return Ok(true);
    }
    let changes = client.list_changes(&RECENT_CHANGES).await?.value;
    let of_owner = changes.iter().filter(|change| {
        let mut earlier = change.differences.iter().flat_map(|row| &row.before);
        earlier.any(|row| row.is_owned_by(&owner))
    });
    let last = of_owner.max_by_key(|change| change.revision);
    let origin = last.and_then(|change| Origin::of(&change.request));
    Ok(matches!(
        origin,
        Some(Origin::Orphaning | Origin::EarlierRelease)
    ))
}

/// The warning for the successor of `node`.
pub(super) fn ended(node: &str) -> String {
    format!(
        "following has ended with the old machine {}: its names now live in the cluster.\n\
         To edit them in this machine's resolver, put the entries back, restart the resolver, and then run:\n  {}",
        escaped(node),
        user_command::spelled("router-hosts dns follow")
    )
}

const CALL_TIME: Duration = Duration::from_secs(5);

const RECENT_CHANGES: ListChanges = ListChanges {
    after: None,
    limit: Some(1000),
    host: None,
    failover: None,
    consistency: Consistency::Linearizable,
    records: true,
};
