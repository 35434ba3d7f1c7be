//! An AdGuard Home as the place of a migration. Its DNS rewrites are imported and then shared, and no entry is disabled.

mod limits;
mod list;
pub mod offer;
mod rows;

use super::journal::{Journal, is_unfinished, rewrites_directory};
use super::sharing::Shareable;
use super::{Entries, Migrate, Place, cluster, own_directory};
use crate::User;
use crate::resolver::control::Control;
use crate::resolver::{Kind, reconnect};
use crate::sharing::adguard::{
    Instance, Wanted, is_own_resolver, other_tables, parse_url, table_of,
};
use crate::system::node_client::own_client;
use crate::system::own_node::OwnNode;
use client::Client;
use dns_compare::Server;
use hosts::Removed;
use migrate::entries::{Cluster, Plan, SettingsFile};
use node_config::config::{Config, SharedRewrites};
use reports::failure::Failure;
use resolver_control::Target;
use std::path::PathBuf;

/// What the user must know before agreeing.
const CONSEQUENCE: &str = "AdGuard Home's DNS rewrites will list the cluster's names, and its users can change them there.";

/// Whether `migrate` with these arguments is for an AdGuard Home.
pub(super) fn is_meant(arguments: &Migrate, config: &Config) -> bool {
    if arguments.url.is_some() || config.resolver_rewrites().is_some() {
        return true;
    }
    if arguments.unshare {
        return config.shared_list.is_none() && !config.shared_rewrites.is_empty();
    }
    is_own_resolver()
}

pub(super) async fn run(arguments: &Migrate, user: &impl User) -> Result<(), Failure> {
    // Each instance has its own journal, but all migrations edit one configuration.
    let _lock = if arguments.dry_run {
        None
    } else {
        Some(Journal::lock(&own_directory(), None)?)
    };
    let mut client = own_client().await?;
    let place = AdGuard::open(arguments, &mut client, user).await?;
    let journal = rewrites_directory(&place.instance.table);
    Box::pin(super::run(
        &place,
        &mut client,
        arguments,
        None,
        &journal,
        user,
    ))
    .await
}

/// The table that `--unshare` is for; `None` if the node has none.
pub(super) fn table_to_unshare(
    arguments: &Migrate,
    config: &Config,
) -> Result<Option<SharedRewrites>, Failure> {
    let table = match &arguments.url {
        Some(url) => {
            let url = parse_url(url)?.url().to_owned();
            table_of(config, &url)
                .cloned()
                .or_else(|| begun_table(url, config))
        }
        None => config.resolver_rewrites().cloned(),
    };
    if table.is_some() || config.shared_rewrites.is_empty() {
        return Ok(table);
    }
    let urls = config
        .shared_rewrites
        .iter()
        .map(|table| table.url.as_str());
    Err(Failure::usage(format!(
        "--url must name a list that this node shares: {}",
        Vec::from_iter(urls).join(", ")
    )))
}

/// The table that an interrupted migration has not written. Its journal must be removable without the instance.
fn begun_table(url: String, config: &Config) -> Option<SharedRewrites> {
    let table = SharedRewrites {
        url,
        login_file: None,
        is_resolver: false,
        short_names: dns::ShortNames::default(),
    };
    let is_begun = is_unfinished(&rewrites_directory(&table))
        && other_tables::refuse_same_id(&table, config).is_ok();
    is_begun.then_some(table)
}

struct AdGuard {
    instance: Instance,
    /// Empty unless this command may import.
    removed: Removed,
}

impl AdGuard {
    async fn open(
        arguments: &Migrate,
        client: &mut Client,
        user: &impl User,
    ) -> Result<Self, Failure> {
        let wanted = Wanted {
            url: arguments.url.as_deref(),
            login_file: arguments.login_file.as_deref(),
            is_undo: arguments.undo,
        };
        let instance = Instance::open(&wanted, &OwnNode::find()?, client, user).await?;
        let mut removed = Removed::default();
        if !instance.was_shared && !arguments.undo {
            removed = cluster::removed(client).await?;
            removed.add_forms(|name| {
                let short = name.to_string();
                let full_names = instance.table.short_names.full_names(&short);
                full_names.filter_map(|full| full.parse().ok()).collect()
            });
        }
        Ok(Self { instance, removed })
    }
}

fn name_of(instance: &Instance) -> String {
    if instance.table.is_resolver {
        return Kind::AdGuard.to_string();
    }
    format!("{} at {}", Kind::AdGuard, instance.table.url)
}

impl Place for AdGuard {
    fn name(&self) -> String {
        name_of(&self.instance)
    }

    fn list(&self) -> Result<Option<impl Shareable>, Failure> {
        Ok(Some(&self.instance))
    }

    /// No command edits a file of AdGuard Home, which follows /etc/hosts without a restart.
    fn target(&self) -> Option<&impl Target> {
        None::<&Control>
    }

    fn server(&self) -> Server {
        self.instance.server
    }

    fn cause_of_silence(&self) -> Option<&'static str> {
        Some("its access settings may exclude this machine")
    }

    fn forwards_records(&self) -> bool {
        false
    }

    async fn read(&self, cluster: Cluster<'_>) -> Result<Entries, Failure> {
        let list = self.instance.rows().await?;
        // Only the node can tell the edits in a shared list from stale rows.
        let plan = if self.instance.was_shared {
            Plan::default()
        } else {
            rows::plan(
                &list,
                cluster.rows,
                &self.removed,
                &self.instance.table.short_names,
            )
        };
        Ok(Entries {
            plan,
            sources: vec![rows::source(&rows::without_removed(&list, &self.removed))],
        })
    }

    async fn settings_files(&self) -> Result<Vec<SettingsFile>, Failure> {
        Ok(Vec::new())
    }

    async fn lease_file(&self) -> Result<Option<PathBuf>, Failure> {
        Ok(None)
    }

    async fn needs_connection(&self) -> Result<bool, Failure> {
        if !self.instance.table.is_resolver {
            return Ok(false);
        }
        reconnect::is_needed_for_rewrites(self.instance.server.address).await
    }

    async fn lost_rules_note(&self) -> Result<Option<String>, Failure> {
        reconnect::lost_rules_note(Kind::AdGuard).await
    }

    async fn connect(&self) -> Result<Option<String>, Failure> {
        reconnect::connect_for_rewrites(self.instance.server.address).await
    }

    fn connection(&self) -> Result<String, Failure> {
        reconnect::state()
    }

    async fn restore_connection(&self, earlier: &str) -> Result<Option<String>, Failure> {
        reconnect::restore(earlier).await
    }
}
