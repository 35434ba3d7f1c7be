//! Starts to share Pi-hole's list of hosts, and removes its marker.

pub(crate) mod rows;
pub(crate) mod sync;

use super::{InstalledNode, Settings, Table, size, start, until_current};
use crate::User;
use crate::resolver::Kind;
use crate::resolver::local::LocalResolver;
use crate::system::files::unusable;
use crate::system::own_node::OwnNode;
use client::{Client, View};
use node_config::config::Config;
use pihole::rows::{is_shared, without_marker};
use pihole::{Document, HOSTS, Lock, Variables};
use publish::container::Directory;
use reports::failure::{Failure, reasons};
use resolver_control::Target as _;
use std::path::PathBuf;

/// Whether this machine has a Pi-hole whose list it could share, and does not.
pub fn can_share_pihole() -> bool {
    let list = OwnNode::find()
        .ok()
        .and_then(|node| PiHoleList::find_unshared(&node.config));
    list.is_some_and(|list| list.require_writable().is_ok())
}

/// The Local DNS Records of the Pi-hole 6 on this machine.
pub(crate) struct PiHoleList {
    /// The directory with pihole.toml.
    directory: PathBuf,
    /// `None` while its container is stopped.
    pihole: Option<LocalResolver>,
}

impl PiHoleList {
    /// `None` if the node with this configuration has no Pi-hole 6.
    fn find(config: &Config) -> Option<Self> {
        let resolver = LocalResolver::find_during_removal().ok();
        let pihole = resolver.filter(|resolver| resolver.kind() == Kind::PiHole);
        let directory = match &config.shared_list {
            Some(table) => table.pihole.clone(),
            None => {
                let resolver = &pihole.as_ref()?.control.resolver;
                let file = Kind::PiHole.adapter().settings_files(resolver).pop()?;
                file.parent()?.to_owned()
            }
        };
        if !directory.join(FILE).exists() {
            return None;
        }
        Some(Self { directory, pihole })
    }

    /// As [`Self::find`], unless the node shares the list.
    pub(crate) fn find_unshared(config: &Config) -> Option<Self> {
        if config.shared_list.is_some() {
            return None;
        }
        Self::find(config)
    }

    /// Why the list cannot be shared. An error means that this is unknown.
    pub(crate) async fn obstacle(&self, client: &mut Client) -> Result<Option<Failure>, Failure> {
        let (cluster, _) = client.all_rows(View::default()).await?;
        let rows = self.rows()?;
        let pairs = rows.iter().flat_map(|row| pihole::rows::pairs(row));
        let entries = pairs.map(|(ip, name)| (name, ip.to_string()));
        let checked = self
            .require_writable()
            .and_then(|()| size::require_room(&Table::PiHole, entries, &cluster));
        Ok(checked.err())
    }

    /// Shares the list, which has no [`Self::obstacle`]. Returns when Pi-hole runs with the node's rows.
    pub(crate) async fn share(&self, client: &mut Client, user: &impl User) -> Result<(), Failure> {
        if self.loads_slowly() {
            user.note(SLOW_LOADS);
        }
        let _spinner = user.spinner("sharing the list");
        let (_, revision) = client.all_rows(View::default()).await?;
        // A node that restarts would wait for this client.
        client.disconnect();
        start(&Table::PiHole, &Settings::of_pihole(&self.directory)).await?;
        until_current(&Table::PiHole, revision.get()).await
    }

    fn rows(&self) -> Result<Vec<String>, Failure> {
        let text = self.text()?;
        let document = self.parse(&text)?;
        Ok(rows::owned(&document.list(HOSTS)))
    }

    /// Fails if only the user can change the list.
    fn require_writable(&self) -> Result<(), Failure> {
        Table::PiHole.require_service(&InstalledNode::find()?)?;
        let (cause, remedy) = match self.parse(&self.text()?)?.lock(HOSTS, &self.variables()) {
            None => return Ok(()),
            Some(Lock::ReadOnly) => (
                "its settings are read-only",
                "switch misc.readOnly off in Pi-hole",
            ),
            Some(Lock::Variable) => (
                "the FTLCONF_dns_hosts variable fixes them",
                "delete that variable from its compose file, and run `docker compose up -d`",
            ),
        };
        let message = format!("Pi-hole's Local DNS Records cannot be shared, because {cause}");
        Err(Failure::of(reasons::RESOLVER_MANUAL, message).hint(remedy))
    }

    /// Whether Pi-hole hashes a password whenever it loads its settings. It drops the edits that arrive meanwhile.
    fn loads_slowly(&self) -> bool {
        self.variables().fix("webserver.api.password")
    }

    fn variables(&self) -> Variables {
        match &self.pihole {
            Some(pihole) => pihole.pihole_variables(),
            None => Variables::default(),
        }
    }

    /// Edits a list that no node shares. `edited` must be idempotent: it runs again to see whether Pi-hole has kept the rows.
    async fn edit(&self, edited: impl Fn(&[&str]) -> Vec<String>) -> Result<(), Failure> {
        let path = self.directory.join(FILE);
        for _ in 0..READS_MAX {
            let old = self.text()?;
            let document = self.parse(&old)?;
            let rows = edited(&document.list(HOSTS));
            let new = document
                .with_lists(&[(HOSTS, rows.iter().map(String::as_str).collect())])
                .map_err(|cause| unusable(&path, cause))?;
            if new == old {
                return Ok(());
            }
            match &self.pihole {
                Some(pihole) => pihole.control.write(&path, Some(&new)).await?,
                None => Directory::open(&self.directory)
                    .and_then(|directory| directory.edit(FILE, &new))
                    .map_err(|cause| unusable(&path, cause))?,
            }
        }
        Err(unusable(&path, "Pi-hole has overwritten each change"))
    }

    fn text(&self) -> Result<String, Failure> {
        let path = self.directory.join(FILE);
        match &self.pihole {
            Some(pihole) => Ok(pihole.control.read_file(&path)?.unwrap_or_default()),
            None => Directory::open(&self.directory)
                .and_then(|directory| directory.read(FILE))
                .map_err(|cause| unusable(&path, cause)),
        }
    }

    fn parse<'a>(&self, text: &'a str) -> Result<Document<'a>, Failure> {
        Document::parse(text).map_err(|cause| unusable(&self.directory.join(FILE), cause))
    }
}

pub(super) async fn remove_marker(config: &Config) -> Result<bool, Failure> {
    let Some(list) = PiHoleList::find(config) else {
        return Ok(false);
    };
    let present = list.rows()?;
    if !is_shared(&Vec::from_iter(present.iter().map(String::as_str))) {
        return Ok(false);
    }
    list.edit(|present| rows::owned(&without_marker(present)))
        .await?;
    Ok(true)
}

pub(super) const CONSEQUENCE: &str = "\
Pi-hole's Local DNS Records can list the cluster's hosts. An edit there then reaches all resolvers.
So Pi-hole's users can change the cluster's names; without a Pi-hole password, the whole LAN can.
Teleporter backups keep the hosts, but lack the cluster's static leases and other records.";

const SLOW_LOADS: &str = "with FTLCONF_webserver_api_password, Pi-hole can drop an edit that closely follows another; \
    if a tool edits the list, remove that variable: Pi-hole keeps the password";

const FILE: &str = "pihole.toml";

/// An edit in Pi-hole's page overwrites a file that Pi-hole has not read yet.
const READS_MAX: usize = 3;
