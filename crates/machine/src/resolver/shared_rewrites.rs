//! Switches the sharing of AdGuard Home's DNS rewrites on and off.
//!
//! Each shared instance has a `[[shared_rewrites]]` table, and a file if it needs a login. As for Pi-hole, commands edit
//! the list only while this node does not share it.

pub(crate) mod login;
pub(crate) mod web_address;

use super::facts::site::Site;
use super::shared_list::restart;
use crate::User;
use crate::system::files::{self, unusable};
use crate::system::node_change::without_table;
use crate::system::{Service, own_node::OwnNode, remove_file};
use crate::toml_text::quoted;
use dns::ShortNames;
use node_config::config::{Config, SharedRewrites};
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use resolving::adguard::{ApiError, rows::MARKER_SUFFIX};
use std::path::PathBuf;

/// The table for this canonical URL.
pub(crate) fn table_of<'a>(config: &'a Config, url: &str) -> Option<&'a SharedRewrites> {
    let mut tables = config.shared_rewrites.iter();
    tables.find(|table| table.url.trim_end_matches('/') == url.trim_end_matches('/'))
}

/// Gives a table that completes no short names the completion of its site.
pub(crate) async fn follow_site(table: &mut SharedRewrites, config: &Config, user: &impl User) {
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

/// Restarts the node with `table`, which replaces an earlier one for its URL.
pub(crate) async fn start_sharing(table: &SharedRewrites) -> Result<(), Failure> {
    let node = OwnNode::find()?;
    let service = service_of(&node)?;
    let before = files::read(&node.path)?.unwrap_or_default();
    let after = without(&before, table) + &text_of(table);
    files::write(&node.path, Some(&after))?;
    if let Err(invalid) = OwnNode::find() {
        files::write(&node.path, Some(&before))?;
        return Err(invalid);
    }
    restart(&node, service).await
}

/// Restarts the node without `table`. The list keeps its marker, and the login stays for its removal.
pub(crate) async fn stop_sharing(table: &SharedRewrites) -> Result<(), Failure> {
    let node = OwnNode::find()?;
    let service = service_of(&node)?;
    let config = files::read(&node.path)?.unwrap_or_default();
    files::write(&node.path, Some(&without(&config, table)))?;
    if table_of(&OwnNode::find()?.config, &table.url).is_some() {
        let cause = format!("it has no plain line `{}`", url_line(table));
        return Err(
            unusable(&node.path, cause).hint("write that line so, then run the command again")
        );
    }
    restart(&node, service).await?;

    let state = table.state_file(&node.config.data_dir);
    remove_file(&state).map_err(|cause| unusable(&state, cause))?;
    Ok(())
}

/// Ends the sharing, and leaves the rows to the user. It needs neither a quorum nor a running AdGuard Home.
pub(crate) async fn unshare(table: &SharedRewrites, user: &impl User) -> Result<(), Failure> {
    stop_sharing(table).await?;
    release(table, user).await;
    login::delete(table)?;
    let journal = journal_directory(table);
    if journal.exists() {
        std::fs::remove_dir_all(&journal).map_err(|cause| unusable(&journal, cause))?;
    }
    Ok(())
}

/// Removes the marker, once the node has stopped or shares no longer. A failure is a warning.
pub(crate) async fn release(table: &SharedRewrites, user: &impl User) {
    let url = &table.url;
    let remove_markers = async || {
        let mut api = login::with_stored(table).await?;
        api.remove_markers()
            .await
            .map_err(|cause| failed_call(url, &cause))
    };
    match remove_markers().await {
        Ok(_) => user.note(&format!(
            "The DNS rewrites of AdGuard Home at {url} stay, and no longer follow the cluster."
        )),
        Err(Failure { message, .. }) => user.warn(&format!(
            "{message}: delete its DNS rewrite whose name ends with {MARKER_SUFFIX}"
        )),
    }
}

/// Where `migrate` keeps the journal of this instance.
pub(crate) fn journal_directory(table: &SharedRewrites) -> PathBuf {
    system_directory().join(format!("migration/{JOURNAL_PREFIX}{}", table.id()))
}

pub(crate) fn service_of(node: &OwnNode) -> Result<Service, Failure> {
    node.service.ok_or_else(|| {
        let message = "cannot switch the sharing of DNS rewrites, because no service manager runs the node";
        Failure::of(reasons::RESOLVER_MANUAL, message).hint(format!(
            "add or delete the {TABLE} table in {} (docs/reference/configuration.md), and restart the node",
            node.path.display()
        ))
    })
}

pub(crate) fn failed_call(url: &str, cause: &ApiError) -> Failure {
    let hint = match cause {
        ApiError::LoginNeeded | ApiError::LoginRefused => {
            "type the login of its web interface in a terminal, or add `--login-file FILE` with the line USER:PASSWORD"
        }
        _ => {
            "check that it runs, and give the address of its web interface with `router-hosts migrate --url URL`"
        }
    };
    let message = format!("cannot use AdGuard Home at {url}: {cause}");
    Failure::of(reasons::RESOLVER_SETUP, message).hint(hint)
}

fn text_of(table: &SharedRewrites) -> String {
    let mut text = format!("\n{TABLE}\n{}\n", url_line(table));
    if let Some(file) = &table.login_file {
        text += &format!("login_file = {}\n", quoted(file.display()));
    }
    if table.is_resolver {
        text += "is_resolver = true\n";
    }
    let domains = Vec::from_iter(table.short_names.options().iter().map(quoted));
    if !domains.is_empty() {
        text += &format!("short_name_domains = [{}]\n", domains.join(", "));
    }
    text
}

/// The configuration without the table, and without the empty line that [`text_of`] has put before it.
fn without(config: &str, table: &SharedRewrites) -> String {
    match config.strip_suffix(&text_of(table)) {
        Some(rest) => rest.to_owned(),
        None => without_table(config, &url_line(table)),
    }
}

fn url_line(table: &SharedRewrites) -> String {
    format!("url = {}", quoted(&table.url))
}

/// The start of the name of each [`journal_directory`].
pub(crate) const JOURNAL_PREFIX: &str = "adguard-";

const TABLE: &str = "[[shared_rewrites]]";
