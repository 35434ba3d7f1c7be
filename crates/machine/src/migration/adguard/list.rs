//! The DNS rewrites as a migration checks and renews them.

use super::rows::fields_of;
use super::{CONSEQUENCE, limits, name_of};
use crate::User;
use crate::migration::sharing::{Shareable, Terms};
use crate::sharing::adguard::{Instance, login, other_tables, table_of};
use crate::sharing::{self, List as _, Node, Settings};
use crate::system::own_node::OwnNode;
use client::Client;
use hosts::{HostFields, Hostname, RecordType};
use node_config::Environment;
use reports::failure::{Failure, reasons};
use resolving::adguard::Row;
use std::collections::BTreeSet;

impl Shareable for &Instance {
    fn terms(&self) -> &'static Terms {
        &TERMS
    }

    fn is_shared(&self) -> bool {
        self.was_shared
    }

    async fn check(&self, client: &mut Client, user: &impl User) -> Result<Vec<String>, Failure> {
        let is_enabled = self.setting("rewrite/settings", "enabled").await?;
        if is_enabled.as_bool() == Some(false) {
            let message = format!("{} has its DNS rewrites switched off", name_of(self));
            return Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(
                "enable them under Filters > DNS rewrites, then run `router-hosts migrate` again",
            ));
        }
        let config = OwnNode::find()?.config;
        other_tables::refuse_listed(&self.table.url, &config, client, user).await?;
        other_tables::refuse_moved(self, &config).await?;
        Ok(limits::Home::read(self, client).await?.limits())
    }

    async fn entry_count(&self) -> Result<usize, Failure> {
        Ok(BTreeSet::from_iter(self.rows().await?.iter().filter_map(Row::entry)).len())
    }

    async fn rows_copied_from(&self, cluster_id: &str) -> Result<Vec<HostFields>, Failure> {
        let rows = self.rows().await?;
        let mut markers = rows.iter().filter_map(Row::marker);
        // AdGuard Home stores the marker in lower case.
        if !markers.any(|marker| marker.cluster.eq_ignore_ascii_case(cluster_id)) {
            return Ok(Vec::new());
        }
        Ok(rows.iter().filter_map(fields_of).collect())
    }

    /// The table gets a new login, and the domains of the site.
    async fn renew(&self, node: &impl Node) -> Result<Vec<String>, Failure> {
        let table = self.table();
        let has_new_login = self.login.is_some()
            && (self.table.login_file.is_none() || self.login != login::stored(&self.table)?);
        let has_new_domains = table_of(&OwnNode::find()?.config, &self.table.url)
            .is_some_and(|present| present.short_names != self.table.short_names);
        if has_new_login || has_new_domains {
            sharing::start(&table, &self.prepare()?, node).await?;
        }

        if let Some(fault) = sharing::until_at_rest(&table, 0, node).await? {
            let failure = table.not_current(&fault);
            if !has_new_domains {
                return Err(failure);
            }
            end_completion(self, node).await?;
            return Err(failure.hint(NOT_COMPLETED));
        }

        let mut notes = Vec::new();
        if has_new_domains {
            notes.push(COMPLETES.to_owned());
        }
        if has_new_login {
            notes.push("The node has the new login.".to_owned());
        }
        Ok(notes)
    }

    async fn require_no_other_node(&self) -> Result<(), Failure> {
        self.refuse_renewed_marker().await
    }

    async fn advise(&self, is_compared: bool, user: &impl User) -> Result<(), Failure> {
        let rows = self.rows().await?;
        if let Some(marker) = rows.iter().find(|row| row.marker().is_some())
            && is_compared
            && !answers(self, &marker.domain).await
        {
            user.warn(&format!(
                "{} does not answer this machine from that list, so the comparison proves nothing: check that filtering is on, \
                 and test a name from a device",
                self.server.address
            ));
        }
        Ok(())
    }
}

/// Takes the domains back. Their rows can exceed the limit, and the list would then follow no change.
async fn end_completion(adguard: &Instance, node: &impl Node) -> Result<(), Failure> {
    let Some(mut table) = table_of(&OwnNode::find()?.config, &adguard.table.url).cloned() else {
        return Ok(());
    };
    table.short_names = dns::ShortNames::default();
    sharing::start(&adguard.table(), &Settings::of_rewrites(&table), node).await
}

/// Whether `name` gets an address. Behind a reverse proxy, the host of the URL may run another resolver.
async fn answers(adguard: &Instance, name: &str) -> bool {
    let Ok(name) = Hostname::parse(name) else {
        return false;
    };
    let network = Environment::real().network;
    let asked = resolving::resolver::ask(&*network, adguard.server.address, &name, RecordType::A);
    asked.await.is_ok_and(|answer| !answer.data.is_empty())
}

const TERMS: Terms = Terms {
    name: "DNS rewrites",
    is_complete: true,
    consequences: CONSEQUENCE,
};

const NOT_COMPLETED: &str = "the list still completes no short names, which takes a second row for each. Correct the cause \
                             (docs/guides/adguard-home.md), then run the command again";
const COMPLETES: &str = "The list now completes short names, like the other resolvers of the site.";
