//! Pi-hole's list of hosts as a [`List`].

pub(crate) mod rows;

use super::{List, Saved, Settings, Table};
use crate::resolver::Kind;
use crate::resolver::local::LocalResolver;
use crate::system::files::{published, unusable};
use hosts::Host;
use node_config::config::Config;
use pihole::rows::{is_shared, without_marker};
use pihole::{Document, HOSTS, Lock, Variables};
use publish::container::Directory;
use reports::failure::{Failure, reasons};
use resolver_control::Target as _;
use rows::{FirstRead, ListStart, Pairs, pairs_of_hosts};
use std::path::PathBuf;

/// The Local DNS Records of the Pi-hole 6 on this machine.
pub(crate) struct PiHoleList {
    /// The directory with pihole.toml.
    directory: PathBuf,
    /// `None` while its container is stopped.
    pihole: Option<LocalResolver>,
    /// The configuration of the node when the list was found.
    config: Config,
}

impl PiHoleList {
    /// `None` if the node with this configuration has no Pi-hole 6.
    pub(crate) fn find(config: &Config) -> Option<Self> {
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
        Some(Self {
            directory,
            pihole,
            config: config.clone(),
        })
    }

    /// Whether the node had its table when the list was found.
    pub(crate) const fn has_table(&self) -> bool {
        self.config.shared_list.is_some()
    }

    /// What the hosts file of the node has.
    fn published_pairs(&self) -> Result<Pairs, Failure> {
        Ok(pairs_of_hosts(&published(&self.config.hosts_path)?))
    }

    pub(crate) fn rows(&self) -> Result<Vec<String>, Failure> {
        let text = self.text()?;
        let document = self.parse(&text)?;
        Ok(rows::owned(&document.list(HOSTS)))
    }

    /// Fails if only the user can change the list.
    pub(crate) fn require_unlocked(&self) -> Result<(), Failure> {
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
    pub(crate) fn loads_slowly(&self) -> bool {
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

impl List for PiHoleList {
    fn table(&self) -> Table {
        Table::PiHole
    }

    fn prepare(&self) -> Result<Settings, Failure> {
        self.require_unlocked()?;
        Ok(Settings::of_pihole(&self.directory))
    }

    async fn save_rows(&self, _: &[Host], revision: u64) -> Result<Saved, Failure> {
        let start = ListStart {
            rows: self.rows()?,
            published: self.published_pairs()?,
        };
        Ok(Saved {
            first_read: Some(FirstRead::of(&start, &self.config.name, revision)),
            list_start: Some(start),
            ..Saved::default()
        })
    }

    async fn restore_rows(&self, saved: &Saved) -> Result<(), Failure> {
        let Some(start) = &saved.list_start else {
            return Ok(());
        };
        let published = self.published_pairs()?;
        // Pi-hole may have restarted with the node.
        let restarted = Self::find(&self.config);
        let list = restarted.as_ref().unwrap_or(self);
        list.edit(|present| start.restored(present, &published))
            .await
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

const FILE: &str = "pihole.toml";

/// An edit in Pi-hole's page overwrites a file that Pi-hole has not read yet.
const READS_MAX: usize = 3;
