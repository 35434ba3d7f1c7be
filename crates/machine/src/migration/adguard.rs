//! An AdGuard Home as the place of a migration. Its DNS rewrites are imported and then shared, and no entry is disabled.

mod instance;
mod limits;
mod other_tables;
mod rows;
mod sharing;

pub use instance::AdGuard;
pub(super) use rows::RewritesStart;

use super::journal::{Journal, is_unfinished, unmark_if_finished};
use super::report::{MigrationReport, Outcome};
use super::{Entries, Migrate, Place, own_client, own_directory};
use crate::User;
use crate::resolver::find::Resolver;
use crate::resolver::local::LocalResolver;
use crate::resolver::shared_rewrites::{self, journal_directory, table_of, web_address};
use crate::resolver::{Kind, reconnect};
use crate::system::own_node::OwnNode;
use dns_compare::Server;
use migrate::entries::{Cluster, Plan, SettingsFile};
use node_config::config::{Config, SharedRewrites};
use reports::failure::{Failure, reasons};
use resolver_control::Target;
use std::path::{Path, PathBuf};

/// What the user must know before agreeing.
pub const CONSEQUENCE: &str = "AdGuard Home's DNS rewrites will list the cluster's names, and its users can change them there.";

/// Whether the resolver of this machine is an AdGuard Home with a web interface. It needs no node.
pub fn runs_here() -> bool {
    Kind::of(Resolver::find(None).as_ref()) == Kind::AdGuard
        && !web_address::candidates().is_empty()
}

/// Connects and shares for a setup to which the user has agreed.
pub async fn share_at_setup(login_file: Option<&Path>, user: &impl User) -> Result<(), Failure> {
    let arguments = Migrate {
        yes: true,
        is_part_of_setup: true,
        login_file: login_file.map(Path::to_owned),
        ..Migrate::default()
    };
    run(&arguments, user).await
}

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
    let node = OwnNode::find()?;
    if arguments.unshare {
        return unshare(arguments, &node.config, user).await;
    }
    shared_rewrites::service_of(&node)?;
    let mut client = own_client().await?;
    let place = AdGuard::open(arguments, &node, &mut client, user).await?;
    let journal = journal_directory(&place.table);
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

async fn unshare(arguments: &Migrate, config: &Config, user: &impl User) -> Result<(), Failure> {
    let table = match &arguments.url {
        Some(url) => {
            let url = instance::parse_url(url)?.url().to_owned();
            table_of(config, &url)
                .cloned()
                .or_else(|| begun_table(url, config))
        }
        None => config.resolver_rewrites().cloned(),
    };
    let mut report = MigrationReport::new(Kind::AdGuard.to_string(), arguments);
    report.state = match &table {
        Some(table) => {
            shared_rewrites::unshare(table, user).await?;
            unmark_if_finished(&own_directory())?;
            if table.is_resolver {
                let note = "The node still checks its answers. To end that, run `router-hosts dns connect --undo`.";
                report.notes.push(note.to_owned());
            }
            Outcome::Unshared
        }
        None if config.shared_rewrites.is_empty() => Outcome::NotShared,
        None => {
            let urls = Vec::from_iter(
                config
                    .shared_rewrites
                    .iter()
                    .map(|table| table.url.as_str()),
            );
            return Err(Failure::usage(format!(
                "--url must name a list that this node shares: {}",
                urls.join(", ")
            )));
        }
    };
    user.report(&report)
}

/// The table that an interrupted migration has not written. Its journal must be removable without the instance.
fn begun_table(url: String, config: &Config) -> Option<SharedRewrites> {
    let table = SharedRewrites {
        url,
        login_file: None,
        is_resolver: false,
        short_names: dns::ShortNames::default(),
    };
    let is_begun = is_unfinished(&journal_directory(&table))
        && other_tables::refuse_same_id(&table, config).is_ok();
    is_begun.then_some(table)
}

fn is_own_resolver() -> bool {
    LocalResolver::find().is_ok_and(|resolver| resolver.kind() == Kind::AdGuard)
}

impl Place for AdGuard {
    fn name(&self) -> String {
        if self.table.is_resolver {
            return Kind::AdGuard.to_string();
        }
        format!("{} at {}", Kind::AdGuard, self.table.url)
    }

    fn as_adguard(&self) -> Option<&AdGuard> {
        Some(self)
    }

    fn target(&self) -> &impl Target {
        &NoFiles
    }

    fn server(&self) -> Server {
        self.server
    }

    fn forwards_records(&self) -> bool {
        false
    }

    async fn read(&self, cluster: Cluster<'_>) -> Result<Entries, Failure> {
        let list = self.rows().await?;
        // Only the node can tell the edits in a shared list from stale rows.
        let plan = if self.was_shared {
            Plan::default()
        } else {
            rows::plan(&list, cluster.rows, &self.removed, &self.table.short_names)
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
        if !self.table.is_resolver {
            return Ok(false);
        }
        reconnect::is_needed_for_rewrites(self.server.address).await
    }

    async fn lost_rules_note(&self) -> Result<Option<String>, Failure> {
        reconnect::lost_rules_note(Kind::AdGuard).await
    }

    async fn connect(&self) -> Result<Option<String>, Failure> {
        reconnect::connect_for_rewrites(self.server.address).await
    }

    fn connection(&self) -> Result<String, Failure> {
        reconnect::state()
    }

    async fn restore_connection(&self, earlier: &str) -> Result<Option<String>, Failure> {
        reconnect::restore(earlier).await
    }
}

/// No command edits a file of AdGuard Home, which follows /etc/hosts without a restart.
struct NoFiles;

impl Target for NoFiles {
    async fn read(&self, _: &Path) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    async fn write(&self, path: &Path, _: Option<&str>) -> Result<(), Failure> {
        let message = format!("{} is no file of AdGuard Home", path.display());
        Err(Failure::of(reasons::RESOLVER_SETUP, message))
    }

    async fn check(&self) -> Result<(), Failure> {
        Ok(())
    }

    async fn restart(&self) -> Result<(), Failure> {
        Ok(())
    }
}
