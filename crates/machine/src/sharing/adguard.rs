//! Starts to share the DNS rewrites of an AdGuard Home. Each shared instance has a table, and a file if it needs a login.

pub(crate) mod front;
mod instance;
mod limits;
pub(crate) mod login;
mod other_tables;
mod rows;
pub(crate) mod web_address;

pub(crate) use instance::{is_own_resolver, parse_url};

use super::{Settings, Table, size, start, until_at_rest, until_current};
use crate::User;
use crate::resolver::facts::site::Site;
use crate::resolver::find::Resolver;
use crate::resolver::unconnected::Unconnected;
use crate::resolver::{Kind, reconnect};
use crate::system::node_client::own_client;
use crate::system::own_node::OwnNode;
use client::{Client, View};
use dns::ShortNames;
use dns_compare::Questions;
use hosts::{Hostname, RecordType};
use instance::Instance;
use node_config::Environment;
use node_config::config::{Config, SharedRewrites};
use reports::failure::{Failure, reasons};
use resolving::adguard::{ApiError, Row};
use resolving::lan::DEVICE_PORT;
use std::path::Path;

/// Whether the resolver of this machine is an AdGuard Home with a web interface. It needs no node.
pub fn runs_here() -> bool {
    Kind::of(Resolver::find(None).as_ref()) == Kind::AdGuard
        && !web_address::candidates().is_empty()
}

/// Shares the instance at `url`, or else the resolver of this machine, which it also connects. A shared one gets a new
/// login, and the domains of its site. Returns whether anything has changed.
pub(crate) async fn share(
    url: Option<&str>,
    login_file: Option<&Path>,
    user: &impl User,
) -> Result<bool, Failure> {
    let mut client = own_client().await?;
    let instance = Instance::open(url, login_file, &OwnNode::find()?, &mut client, user).await?;
    if instance.was_shared {
        // A node that restarts would wait for this client.
        client.disconnect();
        let has_connected = connect(&instance, user).await?;
        return Ok(renew(&instance, user).await? || has_connected);
    }

    let list = instance.rows().await?;
    let (cluster, revision) = client.all_rows(View::default()).await?;
    let table = Table::Rewrites(instance.table.clone());
    let entries = list.iter().filter_map(Row::entry);
    size::require_room(
        &table,
        entries.map(|entry| (entry.name, entry.value)),
        &cluster,
    )?;
    require_shareable(&instance, &mut client, user).await?;
    for limit in limits::Home::read(&instance, &mut client).await?.limits() {
        user.note(&limit);
    }
    let questions = Questions::of(&[rows::source(&list)]);
    let unshared = Unconnected::ask(instance.server, questions, user).await;

    let spinner = user.spinner("sharing the list");
    client.disconnect();
    connect(&instance, user).await?;
    start(&table, &settings(&instance)?).await?;
    until_current(&table, revision.get()).await?;
    drop(spinner);

    warn_if_unanswered(&instance, user).await?;
    let port = instance.server.address.port();
    if port != DEVICE_PORT {
        user.warn(&format!(
            "AdGuard Home answers at port {port}, and devices ask only port {DEVICE_PORT}: they get the names only from a resolver \
             that forwards to it"
        ));
    }
    unshared.warn_of_changes(&mut client, user).await?;
    Ok(true)
}

async fn require_shareable(
    instance: &Instance,
    client: &mut Client,
    user: &impl User,
) -> Result<(), Failure> {
    let url = &instance.table.url;
    let is_enabled = instance.setting("rewrite/settings", "enabled").await?;
    if is_enabled.as_bool() == Some(false) {
        let message = format!("AdGuard Home at {url} has its DNS rewrites switched off");
        return Err(Failure::of(reasons::RESOLVER_MANUAL, message)
            .hint("enable them under Filters > DNS rewrites, then run the command again"));
    }
    let config = OwnNode::find()?.config;
    other_tables::refuse_listed(url, &config, client, user).await?;
    other_tables::refuse_moved(instance, &config).await?;
    // This is last, because it deletes a marker.
    instance.refuse_renewed_marker().await
}

/// Returns whether the instance is the node's resolver, and has lacked its connection.
async fn connect(instance: &Instance, user: &impl User) -> Result<bool, Failure> {
    if !instance.table.is_resolver {
        return Ok(false);
    }
    reconnect::connect_for_rewrites(instance.server.address, user).await
}

/// Stores the login, and returns what the node needs in its files.
fn settings(instance: &Instance) -> Result<Settings, Failure> {
    let stored = instance
        .login
        .as_ref()
        .map(|line| login::store(&instance.table, line));
    Ok(Settings::of_rewrites(&SharedRewrites {
        login_file: stored.transpose()?,
        ..instance.table.clone()
    }))
}

/// Brings the table of a shared list up to date, and waits for the node. Returns whether the table has changed.
async fn renew(instance: &Instance, user: &impl User) -> Result<bool, Failure> {
    let wanted = &instance.table;
    let table = Table::Rewrites(wanted.clone());
    let has_new_login = instance.login.is_some()
        && (wanted.login_file.is_none() || instance.login != login::stored(wanted)?);
    let has_new_domains = table_of(&OwnNode::find()?.config, &wanted.url)
        .is_some_and(|present| present.short_names != wanted.short_names);
    if has_new_login || has_new_domains {
        start(&table, &settings(instance)?).await?;
    }

    if let Some(fault) = until_at_rest(&table, 0).await? {
        let failure = table.not_current(&fault);
        if !has_new_domains {
            return Err(failure);
        }
        end_completion(&wanted.url).await?;
        return Err(failure.hint(NOT_COMPLETED));
    }

    if has_new_domains {
        user.note(COMPLETES);
    }
    if has_new_login {
        user.note("The node has the new login.");
    }
    Ok(has_new_login || has_new_domains)
}

/// Takes the domains back. Their rows can exceed the limit, and the list would then follow no change.
async fn end_completion(url: &str) -> Result<(), Failure> {
    let Some(mut table) = table_of(&OwnNode::find()?.config, url).cloned() else {
        return Ok(());
    };
    table.short_names = ShortNames::default();
    let settings = Settings::of_rewrites(&table);
    start(&Table::Rewrites(table), &settings).await
}

/// Asks for the marker. Behind a reverse proxy, the host of the URL may run another resolver.
async fn warn_if_unanswered(instance: &Instance, user: &impl User) -> Result<(), Failure> {
    let rows = instance.rows().await?;
    let marker = rows.iter().find(|row| row.marker().is_some());
    let Some(Ok(name)) = marker.map(|row| Hostname::parse(&row.domain)) else {
        return Ok(());
    };
    let address = instance.server.address;
    let network = Environment::real().network;
    let answer = resolving::resolver::ask(&*network, address, &name, RecordType::A).await;
    if !answer.is_ok_and(|answer| !answer.data.is_empty()) {
        user.warn(&format!(
            "{address} does not answer this machine from that list, so changed answers are unknown: check that filtering \
             is on, and test a name from a device"
        ));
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
             `router-hosts dns follow --url {}`",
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
            "check that it runs, and give the address of its web interface with `router-hosts dns follow --url URL`"
        }
    };
    let message = format!("cannot use AdGuard Home at {url}: {cause}");
    Failure::of(reasons::RESOLVER_SETUP, message).hint(hint)
}

pub(super) const CONSEQUENCE: &str = "AdGuard Home's DNS rewrites will list the cluster's names, and its users can change them there.";

const NOT_COMPLETED: &str = "the list still completes no short names, which takes a second row for each. Correct the cause \
                             (docs/guides/adguard-home.md), then run the command again";
const COMPLETES: &str = "The list now completes short names, like the other resolvers of the site.";
