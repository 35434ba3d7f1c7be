//! Ends the sharing of a list, and leaves its rows to the user. That needs neither a quorum nor a running resolver.

use super::give_back::open_journal;
use super::journal::{self, Journal};
use super::report::{MigrationReport, Outcome};
use super::{Migrate, adguard, own_directory};
use crate::User;
use crate::resolver::sync_note::SyncNote;
use crate::resolver::{self, Connection, Kind, ONLY_ROOT};
use crate::sharing::adguard::login;
use crate::sharing::{self, InstalledNode, Table};
use crate::system::{own_node::OwnNode, require_root};
use node_config::config::{Config, SharedRewrites};
use reports::failure::Failure;

/// Runs `migrate --unshare`.
pub(super) async fn run(arguments: &Migrate, user: &impl User) -> Result<(), Failure> {
    let config = OwnNode::find()?.config;
    let (mut journal, last) = Journal::lock(&own_directory(), None)?;
    let means_rewrites = adguard::is_meant(arguments, &config);
    let kind = if means_rewrites {
        Kind::AdGuard
    } else {
        Kind::PiHole
    };
    let mut report = MigrationReport::new(kind.to_string(), arguments);
    report.state = Outcome::NotShared;

    if !means_rewrites {
        let was_shared = stop_if_set_up(&Table::PiHole).await?;
        if let Some(last) = last {
            journal.forget_sharing(last)?;
        }
        if sharing::remove_marker(&Table::PiHole, &config).await? || was_shared {
            report.state = Outcome::Unshared;
            report.notes.push(format!(
                "{} To move them out of Pi-hole, run `router-hosts migrate --yes`.",
                Table::PiHole.released_note()
            ));
        }
    } else if let Some(table) = adguard::table_to_unshare(arguments, &config)? {
        end_rewrites(&table, &config, user).await?;
        journal::unmark_if_finished(&own_directory())?;
        report.state = Outcome::Unshared;
        if table.is_resolver {
            let note = "The node still checks its answers. To end that, run `router-hosts dns connect --undo`.";
            report.notes.push(note.to_owned());
        }
    }
    user.report(&report)
}

/// Runs `dns connect --undo`: ends the sharing of the resolver's list, and then its connection.
pub async fn undo_connection(user: &impl User) -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    let config = OwnNode::find()?.config;
    let sync_note = SyncNote::watch(user);
    stop_if_set_up(&Table::PiHole).await?;
    sharing::release(&Table::PiHole, &config, user).await;
    if let Some(table) = config.resolver_rewrites() {
        end_rewrites(table, &config, user).await?;
    }
    let undone = resolver::undo(user).await?;
    drop(sync_note);

    // The command has done its work.
    if let Err(failure) = forget_sharing() {
        user.warn(&format!(
            "{}: if Pi-hole's list was shared, correct that, then run `router-hosts migrate --unshare`",
            failure.message
        ));
    }
    Ok(undone)
}

/// Returns whether there was anything to stop.
async fn stop_if_set_up(table: &Table) -> Result<bool, Failure> {
    let node = InstalledNode::find()?;
    let is_set_up = sharing::is_set_up(table, &node).await?;
    if is_set_up {
        sharing::stop(table, &node).await?;
    }
    Ok(is_set_up)
}

/// An AdGuard Home has no entries but its list, so its journal ends with the sharing.
async fn end_rewrites(
    rewrites: &SharedRewrites,
    config: &Config,
    user: &impl User,
) -> Result<(), Failure> {
    let table = Table::Rewrites(rewrites.clone());
    sharing::stop(&table, &InstalledNode::find()?).await?;
    sharing::release(&table, config, user).await;
    login::delete(rewrites)?;
    journal::discard_rewrites(rewrites)
}

fn forget_sharing() -> Result<(), Failure> {
    journal::unmark_if_finished(&own_directory())?;
    let Some((mut journal, last)) = open_journal()? else {
        return Ok(());
    };
    if last.starts_sharing || journal.earlier().iter().any(|record| record.starts_sharing) {
        journal.forget_sharing(last)?;
    }
    Ok(())
}
