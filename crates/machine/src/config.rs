//! `config set`: changes a setting in node.toml and restarts the node. After a failure, the file has its earlier text.
//! A node that has the setting already is not restarted.

mod address;

pub use address::NewAddress;

use crate::User;
use crate::machine_names::update_addresses;
use crate::resolver::move_own_name;
use crate::system::files;
use crate::system::load;
use crate::system::node_change::{self, NodeService};
use crate::system::own_node::OwnNode;
use crate::system::ports::is_open;
use crate::toml_text::{quoted, with_key};
use client::atomic_file;
use client::client_files::ClientFiles;
use client::signals::Interrupt;
use hosts::failover::Site;
use node_config::config::Config;
use reports::failure::{Failure, reasons};
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

/// A setting with its new value.
#[derive(Debug)]
pub enum Setting {
    /// The site; `None` removes it.
    Site(Option<Site>),
    /// The address for other nodes and for clients.
    Address {
        address: NewAddress,
        /// Whether the machine need not have the address.
        forwarded: bool,
    },
}

/// The report of [`set`].
#[derive(Serialize, Debug)]
pub struct Changed {
    key: &'static str,
    value: Option<String>,
    config: String,
    restarted: bool,
    changed: bool,
}

/// Changes the node in `dir`, or else that of the system. Only the second has a service.
///
/// # Errors
/// The value does not fit this machine, or the node does not start with it. The file is unchanged then.
pub async fn set(
    setting: &Setting,
    dir: Option<&Path>,
    no_service: bool,
    user: &impl User,
) -> Result<Changed, Failure> {
    let (path, service) = match dir {
        Some(dir) => (dir.join("node.toml"), None),
        None => OwnNode::find().map(|it| (it.path, it.service.filter(|_| !no_service)))?,
    };
    let config = load(&path)?;
    let failed = |message| Failure::of(reasons::NOT_SET, message);
    let old = files::read(&path).map_err(|it| failed(it.message))?;
    let old = old.unwrap_or_default();
    let mut has_moved_members = false;
    let (key, value, keys) = match setting {
        Setting::Site(site) => {
            let value = site.as_ref().map(Site::to_string);
            (
                "site",
                value.clone(),
                vec![("site", value.unwrap_or_default())],
            )
        }
        Setting::Address { address, forwarded } => {
            let address = address.checked(&config, *forwarded)?;
            has_moved_members = address::find_members(&config, address.ip(), user).await;
            let keys = address::keys(config.peer_address(), &config.listen, address);
            ("address", Some(address.to_string()), keys)
        }
    };
    let edit = |text: String, (key, value): &(&str, String)| {
        // A node without a site needs no empty key.
        if value.is_empty() && config.site.is_none() {
            return Some(text);
        }
        with_key(&text, "node", key, &quoted(value))
    };
    let new = keys.iter().try_fold(old.clone(), edit).ok_or_else(|| {
        let path = path.display();
        failed(format!("cannot change {path}: it has no line `[node]`"))
    })?;
    let new = match (setting, &value) {
        (Setting::Address { .. }, Some(address)) => {
            address::with_container_keys(&new, &config, address)
        }
        _ => new,
    };

    let is_stored = match (setting, &value) {
        // Without the key `advertise`, the node has the address with which it has joined.
        (Setting::Address { .. }, Some(address)) => {
            config.advertise == *address
                && address::with_container_keys(&old, &config, address) == old
        }
        _ => config.site.as_ref().map(Site::to_string) == value,
    };
    let changed = !is_stored
        || has_moved_members
        || (service.is_some() && !runs_with(setting, &config).await?);
    // Ctrl-C also waits for the steps that follow the restart.
    let _interrupt = Interrupt::watch();
    let node = NodeService {
        config: path.clone(),
        service,
    };
    if changed && let Err(failure) = node_change::apply(&node, &[(&path, Some(&new))]).await {
        let mut message = failure.message;
        let has_earlier_text = files::read(&path) == Ok(Some(old));
        if has_earlier_text && (service.is_none() || is_open(&config.listen).await) {
            message += "; the earlier setting is restored";
        }
        return Err(failed(message));
    }
    if let (Setting::Site(new), Some(site), false) = (setting, &config.site, config.is_witness)
        && *new != config.site
    {
        let cost = new.as_ref().map_or_else(|| NO_SITE.to_owned(), |new| {
            format!("In {new}, it does not answer a name that exists only in other sites; to undo this, set the site {site} again")
        });
        user.warn(&format!("this node loses the hosts of {site}. {cost}"));
    }
    let (old, config) = (config.peer_address(), load(&path)?);
    if let (None, Setting::Address { .. }, Ok(own)) =
        (dir, setting, config.peer_address().parse::<SocketAddr>())
        && let Err(Failure { message, .. }) = move_own_name(own.ip(), user).await
    {
        user.warn(&format!(
            "{message}: correct that, then run `router-hosts dns connect --apply`"
        ));
    }
    // A machine may not reach its own forwarded address.
    if let Setting::Address { forwarded, .. } = setting
        && !forwarded
        && changed
        && service.is_some()
    {
        address::wait_for_certificate(&config, user).await;
    }
    if service.is_some() && address::old_hosts(old, &config).is_some() {
        update_addresses(&config, user).await;
    }
    let warnings = [
        address::leftover(old, &config, &new),
        address::old_hosts(old, &config),
    ];
    warnings.iter().flatten().for_each(|it| user.warn(it));
    Ok(Changed {
        key,
        value,
        config: path.display().to_string(),
        restarted: changed && service.is_some(),
        changed,
    })
}

/// Whether the node runs with the value that `config` has for `setting`. The file may have been edited since its start.
async fn runs_with(setting: &Setting, config: &Config) -> Result<bool, Failure> {
    let mut attempts = 1;
    while is_open(&config.listen).await {
        match status_has(setting, config).await {
            Ok(has_setting) => return Ok(has_setting),
            Err(failure) if attempts == STATUS_ATTEMPTS_MAX => {
                let message = format!(
                    "cannot tell whether the node runs with this setting: {}",
                    failure.message
                );
                let hint = "its file has the setting; run the command again, or restart the router-hosts service";
                return Err(Failure { message, ..failure }.hint(hint));
            }
            Err(_) => attempts += 1,
        }
        tokio::time::sleep(STATUS_PAUSE).await;
    }
    Ok(false)
}

async fn status_has(setting: &Setting, config: &Config) -> Result<bool, Failure> {
    let files = ClientFiles::new(atomic_file::directory(&config.path));
    let mut status = files
        .status(vec![config.peer_address().to_owned()], None)
        .await;
    // A node that has yet to restart may answer only at its earlier address, which its client knows.
    if status.is_err() && matches!(setting, Setting::Address { .. }) {
        status = files.status(Vec::new(), None).await;
    }
    let own = status?.nodes.into_iter().find(|node| node.id == config.id);
    Ok(own.is_some_and(|own| match setting {
        Setting::Site(site) => own.site == site.as_ref().map(Site::to_string),
        Setting::Address { .. } => own.address == config.peer_address(),
    }))
}

const STATUS_ATTEMPTS_MAX: u32 = 3;
const STATUS_PAUSE: Duration = Duration::from_millis(500);

/// The cost of having no site in a cluster with sites.
pub(crate) const NO_SITE: &str = "Without a site, it does not answer a name that exists only in sites; \
    `router-hosts status` warns if there is one";

impl Report for Changed {
    const CSV: Csv = Csv::Keys(&["key", "value", "config", "restarted"]);

    fn table(&self, _: Page) -> String {
        let Self { key, config, .. } = self;
        let setting = match &self.value {
            Some(value) => format!("the {key} {value}"),
            None => format!("no {key}"),
        };
        if !self.changed {
            return escape_controls(&format!("no change: {config} already has {setting}\n"));
        }
        escape_controls(&match self.restarted {
            true => format!("The node has restarted with {setting}.\n"),
            false => format!("{config} now has {setting}. Restart the node to use that.\n"),
        })
    }
}
