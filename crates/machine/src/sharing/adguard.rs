//! The DNS rewrites of an AdGuard Home as a [`List`]. Each shared instance has a table, and a file if it needs a login.

mod instance;
pub(crate) mod login;
pub(crate) mod other_tables;
pub(crate) mod rows;
pub(crate) mod web_address;

pub(crate) use instance::{Instance, Wanted, is_own_resolver, parse_url};

use super::{List, Saved, Settings, Table};
use crate::User;
use crate::resolver::facts::site::Site;
use crate::system::files;
use crate::system::own_node::OwnNode;
use dns::ShortNames;
use hosts::Host;
use node_config::config::{Config, SharedRewrites};
use reports::failure::{Failure, reasons};
use resolving::adguard::{ApiError, Row};
use rows::{Rewrites, RewritesStart};
use std::collections::BTreeSet;
use std::path::Path;

impl List for &Instance {
    fn table(&self) -> Table {
        Table::Rewrites(self.table.clone())
    }

    fn prepare(&self) -> Result<Settings, Failure> {
        let stored = self
            .login
            .as_ref()
            .map(|line| login::store(&self.table, line));
        Ok(Settings::of_rewrites(&SharedRewrites {
            login_file: stored.transpose()?,
            ..self.table.clone()
        }))
    }

    async fn save_rows(&self, cluster: &[Host], _: u64) -> Result<Saved, Failure> {
        let start = RewritesStart::of(&self.rows().await?, cluster, &self.table.short_names);
        Ok(Saved {
            rewrites_start: Some(start),
            ..Saved::default()
        })
    }

    async fn save_first_write(&self, saved: &mut Saved) -> Result<(), Failure> {
        if let Some(start) = &mut saved.rewrites_start {
            start.add_first_write(&self.rows().await?);
        }
        Ok(())
    }

    async fn restore_rows(&self, saved: &Saved) -> Result<(), Failure> {
        let Some(start) = &saved.rewrites_start else {
            return Ok(());
        };
        let present = self.rows().await?;
        let restored = start.restored(&present);
        self.replace(&present, &restored).await?;
        let data_dir = OwnNode::find()?.config.data_dir;
        forget_replaced(&self.table.replaced_file(&data_dir), &restored)
    }

    fn revoke_access(&self) -> Result<(), Failure> {
        login::delete(&self.table)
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

/// It asks no question, and needs no node.
pub(super) async fn remove_marker(table: &SharedRewrites) -> Result<bool, Failure> {
    let removed = login::with_stored(table).await?.remove_markers().await;
    removed.map_err(|cause| failed_call(&table.url, &cause))
}

/// The table for this canonical URL.
pub(crate) fn table_of<'a>(config: &'a Config, url: &str) -> Option<&'a SharedRewrites> {
    let mut tables = config.shared_rewrites.iter();
    tables.find(|table| table.url.trim_end_matches('/') == url.trim_end_matches('/'))
}

/// Gives a table that completes no short names the completion of its site.
async fn follow_site(table: &mut SharedRewrites, config: &Config, user: &impl User) {
    if table.short_names != ShortNames::default() {
        return;
    }
    let site = Site::ask(config).await;
    let domains = site
        .own_short_name_domains()
        .or_else(|| site.short_name_domains());
    if let Some(short_names) = domains.and_then(ShortNames::of_options) {
        table.short_names = short_names;
    } else if let Some(cause) = site.unknown {
        user.warn(&format!(
            "whether the other resolvers complete short names is unknown: {cause}. When all nodes answer, run \
             `router-hosts migrate --url {}`",
            table.url
        ));
    }
}

fn failed_call(url: &str, cause: &ApiError) -> Failure {
    let hint = match cause {
        ApiError::LoginNeeded | ApiError::LoginRefused => {
            "type the login of its web interface in a terminal, or add `--login-file FILE` with the line USER:PASSWORD"
        }
        ApiError::LoginBlocked { .. } => {
            "wait, or restart AdGuard Home; then run the command again"
        }
        ApiError::NoLoginHere | ApiError::Status(404) => {
            "give the URL of its start page, such as `--url http://192.168.1.3:3000`, without a path such as /login.html"
        }
        ApiError::Glinet => {
            "start it without `--glinet` and give it a login of its own, or use an upstream rule (docs/guides/adguard-home.md)"
        }
        ApiError::Busy => "run the command again when that has ended",
        _ => {
            "check that it runs, and give the address of its web interface with `router-hosts migrate --url URL`"
        }
    };
    let message = format!("cannot use AdGuard Home at {url}: {cause}");
    Failure::of(reasons::RESOLVER_SETUP, message).hint(hint)
}
