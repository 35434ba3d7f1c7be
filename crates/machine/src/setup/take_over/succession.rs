//! The jobs of a replaced machine that no row of the cluster describes: following, and the resolver's own settings (ADR 86).
//!
//! The rows of a followed resolver are released by now. The successor adopts each one when its entry is back.

use crate::User;
use crate::following::Source;
use crate::resolver::find::Resolver;
use crate::setup::machine::Machine;
use crate::setup::{Options, dns_steps, entries, running};
use crate::system::load;
use crate::system::node_client::own_client;
use client::doctor::unserved_static_leases;
use client::router::kind_of_copy;
use hosts::{HostFields, Origin, Owner, Projection, counted};
use node_config::config::Config;
use proto::convert::{Consistency, ListChanges};
use reports::failure::{Failure, escaped};
use reports::status::Status;
use reports::user_command;
use std::collections::BTreeSet;
use std::time::Duration;

/// What a new node knows about the machine whose place it takes.
#[derive(Default)]
pub(in crate::setup) struct Succession {
    /// The name of that machine; `None` if there is none.
    pub(super) predecessor: Option<String>,
    /// The owners of the resolvers and routers that were followed until their nodes left, or still are.
    pub(super) followed: BTreeSet<String>,
}

impl Succession {
    /// Offers to follow the routers of the predecessor, and names what is left to the user. The step for the own resolver is over.
    pub(in crate::setup) async fn finish(
        &self,
        machine: &Machine,
        setup: &Options,
        user: &impl User,
    ) -> Result<(), Failure> {
        if self.predecessor.is_none() && self.followed.is_empty() {
            return Ok(());
        }
        let config = load(&machine.config)?;
        if config.is_witness {
            return Ok(());
        }
        if let Some(old) = &self.predecessor
            && self.has_followed(&Owner::of_resolver(old))
        {
            tell_of_entries(old, &config, user);
        }
        if machine.service.is_none() {
            return Ok(());
        }

        let status = match running::settled_status(&machine.client).await {
            Ok(status) => status,
            Err(Failure { message, .. }) => {
                user.warn(&format!(
                    "it is unknown which jobs of the old machine are left: {message}; see `router-hosts doctor`"
                ));
                return Ok(());
            }
        };
        if let Some(old) = &self.predecessor {
            tell_of_settings(old, &status, user).await;
        }
        for router in &status.answer.routers {
            let is_followed =
                router.report.as_ref().and_then(|report| report.follows) == Some(true);
            if !is_followed
                && kind_of_copy(router).is_some()
                && self.has_followed(&Owner::of_router(&router.name))
            {
                let offered = offer_router(&router.name, setup, user).await;
                dns_steps::optional(offered, "dns follow", user)?;
            }
        }
        Ok(())
    }

    fn has_followed(&self, owner: &Owner) -> bool {
        self.followed.contains(&owner.to_string())
    }
}

/// The owners of the followed rows in a backup.
pub(super) fn followed_in_backup(hosts: &Projection) -> BTreeSet<String> {
    let rows = hosts.hosts().chain(hosts.records());
    rows.filter_map(|row| followed_owner(row)).collect()
}

/// [`Succession::followed`], as the other members of `config` tell it.
pub(super) async fn followed_in_cluster(
    machine: &Machine,
    config: &Config,
) -> Result<BTreeSet<String>, Failure> {
    let others = running::others(config);
    let mut client = machine.client.client(others, Some(CALL_TIME)).await?;

    // The leader may release the rows at any moment, so the history is read second.
    let rows = client.followed_rows().await?.value;
    let mut changes = client.list_changes(&RECENT_CHANGES).await?.value;
    hosts::sort::by_key(&mut changes, |change| change.revision);

    // The last change of an owner's rows tells whether a node has released them, or a user.
    let mut owners = BTreeSet::new();
    for change in &changes {
        let is_by_node = matches!(
            Origin::of(&change.request),
            Some(Origin::Release | Origin::EarlierRelease)
        );
        let earlier = change.differences.iter().flat_map(|row| &row.before);
        for owner in earlier.filter_map(|row| followed_owner(row)) {
            if is_by_node {
                owners.insert(owner);
            } else {
                owners.remove(&owner);
            }
        }
    }
    owners.extend(rows.iter().filter_map(|row| followed_owner(row)));
    Ok(owners)
}

fn followed_owner(row: &HostFields) -> Option<String> {
    row.followed_from()?;
    row.applied_by().map(str::to_owned)
}

/// Tells the successor of the followed machine `old` how to edit its names again.
fn tell_of_entries(old: &str, config: &Config, user: &impl User) {
    let old = escaped(old);
    if config.follow.resolver {
        user.note(&format!(
            "The cluster keeps the names of the old machine {old}. To edit them here, put its files or its backup back, and \
             restart the resolver."
        ));
        return;
    }
    user.warn(&format!(
        "following has ended with the old machine {old}: its names now live in the cluster.\n\
         To edit them in this machine's resolver, put the entries back, restart the resolver, and run:\n  {}",
        user_command::spelled("router-hosts dns follow")
    ));
}

/// Names what only the resolver of `old` had. Its static leases are the cluster's only record that it served DHCP.
async fn tell_of_settings(old: &str, status: &Status, user: &impl User) {
    let old = escaped(old);
    if Resolver::serves_dhcp_here() {
        return user.note(&format!(
            "Not taken over from {old}: block lists, if it had any."
        ));
    }

    let unserved = async { unserved_static_leases(&mut own_client().await?, status).await };
    let count = unserved.await.unwrap_or_else(|failure| {
        tracing::info!(error = failure.message, "cannot count the static leases");
        0
    });
    if count == 0 {
        return user.note(&format!(
            "Not taken over from {old}: DHCP and block lists, if it had them. Set those up here yourself."
        ));
    }
    user.warn(&format!(
        "DHCP and block lists are not taken over from {old}. The cluster has {}, and none of its machines serves DHCP: if \
         {old} did, devices get no address until you set it up again (docs/high-availability/dhcp.md)",
        counted(count, "static lease")
    ));
}

/// The switch for a router was in the settings of the old node.
async fn offer_router(name: &str, setup: &Options, user: &impl User) -> Result<(), Failure> {
    let source = Source::find(Some(name))?;
    if source.is_followed() || entries::succeed(&source, setup, user).await? {
        return Ok(());
    }
    user.warn(&format!(
        "no node follows the router {} any more, so its edits reach no other resolver. To follow it here, run:\n  {}",
        escaped(name),
        source.command()
    ));
    Ok(())
}

const CALL_TIME: Duration = Duration::from_secs(5);

const RECENT_CHANGES: ListChanges = ListChanges {
    limit: Some(1000),
    consistency: Consistency::Linearizable,
    ..ListChanges::ALL
};
