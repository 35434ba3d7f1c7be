//! The choice, the step and the reversal of [`crate::migration::sharing`] for an AdGuard Home.

use super::rows::{Rewrites, RewritesStart, rewrites_of};
use super::{AdGuard, limits, other_tables};
use crate::User;
use crate::migration::journal::Move;
use crate::migration::sharing::{not_current, require_current, until_at_rest};
use crate::migration::{Migration, Place, cluster, steps};
use crate::resolver::shared_rewrites::{login, start_sharing, stop_sharing, table_of};
use crate::system::files;
use crate::system::own_node::OwnNode;
use client::signals::Interrupt;
use hosts::{Hostname, RecordType};
use node_config::Environment;
use node_config::config::SharedRewrites;
use reports::failure::{Failure, reasons};
use resolving::adguard::Row;
use std::collections::BTreeSet;
use std::path::Path;

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Collects what the user must know. A list that is shared already only gets its new login and domains.
    pub(in crate::migration) async fn choose_rewrites(
        &mut self,
        adguard: &AdGuard,
    ) -> Result<(), Failure> {
        if adguard.was_shared {
            return self.renew_table(adguard).await;
        }
        if adguard
            .setting("rewrite/settings", "enabled")
            .await?
            .as_bool()
            == Some(false)
        {
            let message = format!("{} has its DNS rewrites switched off", adguard.name());
            return Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(
                "enable them under Filters > DNS rewrites, then run `router-hosts migrate` again",
            ));
        }
        let config = OwnNode::find()?.config;
        other_tables::refuse_listed(&adguard.table.url, &config, self.client, self.user).await?;
        other_tables::refuse_moved(adguard, &config).await?;

        self.report.starts_sharing = true;
        self.report.limits = limits::Home::read(adguard, self.client).await?.limits();
        Ok(())
    }

    async fn renew_table(&mut self, adguard: &AdGuard) -> Result<(), Failure> {
        if self.arguments.dry_run {
            return Ok(());
        }
        let table = &adguard.table;
        let has_new_login = adguard.login.is_some()
            && (table.login_file.is_none() || adguard.login != login::stored(table)?);
        let has_new_domains = table_of(&OwnNode::find()?.config, &table.url)
            .is_some_and(|present| present.short_names != table.short_names);
        if has_new_login || has_new_domains {
            self.restart_with(adguard).await?;
        }
        if has_new_domains {
            self.report.notes.push(COMPLETES.to_owned());
        }
        if has_new_login {
            self.report
                .notes
                .push("The node has the new login.".to_owned());
        }
        let Some(fault) = until_at_rest(self.client, Some(&table.url), 0).await? else {
            return Ok(());
        };
        let failure = not_current(Some(&table.url), &fault);
        if has_new_domains {
            self.end_completion(&table.url).await?;
            return Err(failure.hint(NOT_COMPLETED));
        }
        Err(failure)
    }

    /// Takes the domains back. Their rows can exceed the limit, and the list would then follow no change.
    async fn end_completion(&mut self, url: &str) -> Result<(), Failure> {
        let Some(mut table) = table_of(&OwnNode::find()?.config, url).cloned() else {
            return Ok(());
        };
        table.short_names = dns::ShortNames::default();
        self.client.disconnect();
        start_sharing(&table).await
    }

    /// Returns when AdGuard Home has the node's list.
    pub(in crate::migration) async fn share_rewrites(
        &mut self,
        adguard: &AdGuard,
        record: &mut Move,
        interrupt: &mut Interrupt,
    ) -> Result<(), Failure> {
        if record.rewrites_start.is_none() {
            let (cluster_rows, _) = cluster::rows(self.client).await?;
            record.rewrites_start = Some(RewritesStart::of(
                &adguard.rows().await?,
                &cluster_rows,
                &adguard.table.short_names,
            ));
            self.journal.save(record)?;
        }
        let _spinner = self.user.spinner("sharing the list");
        self.restart_with(adguard).await?;
        tokio::select! {
            current = require_current(self.client, Some(&adguard.table.url), record.revision) => current?,
            () = interrupt.comes() => return Err(steps::interrupted()),
        }

        let rows = adguard.rows().await?;
        if let Some(start) = &mut record.rewrites_start {
            start
                .first_written
                .get_or_insert_with(|| rewrites_of(&rows));
        }
        if let Some(marker) = rows.iter().find(|row| row.marker().is_some())
            && !record.answers.is_empty()
            && !answers(adguard, &marker.domain).await
        {
            self.user.warn(&format!(
                "{} does not answer this machine from that list, so the comparison proves nothing: check that filtering is on, \
                 and test a name from a device",
                adguard.server.address
            ));
        }
        self.journal.save(record)
    }

    /// The reverse of [`Self::share_rewrites`]. It needs no quorum.
    pub(in crate::migration) async fn restore_rewrites(
        &mut self,
        adguard: &AdGuard,
        record: &mut Move,
    ) -> Result<(), Failure> {
        if let Some(start) = &record.rewrites_start {
            let config = OwnNode::find()?.config;
            self.client.disconnect();
            stop_sharing(table_of(&config, &adguard.table.url).unwrap_or(&adguard.table)).await?;
            let present = adguard.rows().await?;
            let restored = start.restored(&present);
            adguard.replace(&present, &restored).await?;
            forget_replaced(&adguard.table.replaced_file(&config.data_dir), &restored)?;
            record.rewrites_start = None;
            self.journal.save(record)?;
            self.report.has_ended_sharing = true;
        }
        login::delete(&adguard.table)
    }

    async fn restart_with(&mut self, adguard: &AdGuard) -> Result<(), Failure> {
        let stored = adguard
            .login
            .as_ref()
            .map(|line| login::store(&adguard.table, line));
        let table = SharedRewrites {
            login_file: stored.transpose()?,
            ..adguard.table.clone()
        };
        // A node that restarts would wait for this client.
        self.client.disconnect();
        start_sharing(&table).await
    }
}

/// Deletes the file of replaced rows if the list has all of them again.
fn forget_replaced(file: &Path, list: &Rewrites) -> Result<(), Failure> {
    let listed = BTreeSet::from_iter(
        list.iter()
            .filter_map(Row::entry)
            .map(|entry| entry.to_string()),
    );
    if files::read(file)?.is_some_and(|saved| saved.lines().all(|line| listed.contains(line))) {
        files::write(file, None)?;
    }
    Ok(())
}

/// Whether `name` gets an address. Behind a reverse proxy, the host of the URL may run another resolver.
async fn answers(adguard: &AdGuard, name: &str) -> bool {
    let Ok(name) = Hostname::parse(name) else {
        return false;
    };
    let network = Environment::real().network;
    let asked = resolving::resolver::ask(&*network, adguard.server.address, &name, RecordType::A);
    asked.await.is_ok_and(|answer| !answer.data.is_empty())
}

const NOT_COMPLETED: &str = "the list still completes no short names, which takes a second row for each. Correct the cause \
                             (docs/guides/adguard-home.md), then run the command again";
const COMPLETES: &str = "The list now completes short names, like the other resolvers of the site.";
