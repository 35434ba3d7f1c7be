//! Switches the sharing of Pi-hole's list of hosts on and off.
//!
//! Sharing is the `[shared_list]` table and a drop-in. Both are apart from the additions of `dns connect`, so that no
//! connection or upgrade brings them. Only the node writes a shared list; commands edit it after the sharing has ended.

pub(crate) mod rows;

use super::Kind;
use super::local::LocalResolver;
use crate::User;
use crate::system::files::{self, unusable};
use crate::system::node_change::{self, NodeService, without_table};
use crate::system::service::may_write;
use crate::system::{Service, own_node::OwnNode, remove_file};
use crate::toml_text::quoted;
use node_config::config::Config;
use node_config::data_dir::SHARED_LIST;
use pihole::rows::{is_shared, without_marker};
use pihole::{Document, HOSTS, Lock, Variables};
use publish::container::Directory;
use reports::failure::{Failure, reasons};
use resolver_control::Target as _;
use std::path::{Path, PathBuf};

/// The Local DNS Records of the Pi-hole 6 on this machine.
pub(crate) struct PiHoleList {
    /// The directory with pihole.toml.
    directory: PathBuf,
    /// `None` while its container is stopped.
    pihole: Option<LocalResolver>,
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
        Some(Self { directory, pihole })
    }

    pub(crate) fn rows(&self) -> Result<Vec<String>, Failure> {
        let text = self.text()?;
        let document = self.parse(&text)?;
        Ok(rows::owned(&document.list(HOSTS)))
    }

    /// Why only the user can change the list, with the remedy as its hint.
    pub(crate) fn lock(&self) -> Result<Option<Failure>, Failure> {
        let (cause, remedy) = match self.parse(&self.text()?)?.lock(HOSTS, &self.variables()) {
            None => return Ok(None),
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
        let failure = Failure::of(reasons::RESOLVER_MANUAL, message);
        Ok(Some(failure.hint(remedy)))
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

    /// Restarts the node with the table and the permissions.
    pub(crate) async fn start_sharing(&self) -> Result<(), Failure> {
        let node = OwnNode::find()?;
        let service = service_of(&node)?;
        if service == Service::Systemd {
            let text = format!("{PERMISSIONS}{}", may_write(&self.directory));
            files::write(Path::new(DROP_IN), Some(&text))?;
        }
        if node.config.shared_list.is_none() {
            let config = files::read(&node.path)?.unwrap_or_default();
            let directory = quoted(self.directory.display());
            let config = format!("{config}\n{TABLE}\npihole = {directory}\n");
            files::write(&node.path, Some(&config))?;
        }
        restart(&node, service).await
    }

    /// Edits a list that no node shares. `edited` must be idempotent: it runs again to see whether Pi-hole has kept the rows.
    pub(crate) async fn edit(
        &self,
        edited: impl Fn(&[&str]) -> Vec<String>,
    ) -> Result<(), Failure> {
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

/// Whether the node shares the list, or an interrupted command has left a part of that.
pub(crate) fn is_set_up(config: &Config) -> bool {
    config.shared_list.is_some()
        || config.data_dir.join(SHARED_LIST).exists()
        || Path::new(DROP_IN).exists()
}

/// Restarts the node without the table and the permissions, if it has them. The list keeps its marker.
pub(crate) async fn stop_sharing(node: &OwnNode) -> Result<(), Failure> {
    if !is_set_up(&node.config) {
        return Ok(());
    }
    let service = service_of(node)?;
    let config = files::read(&node.path)?.unwrap_or_default();
    let config = config.replace(&format!("\n\n{TABLE}"), &format!("\n{TABLE}"));
    files::write(&node.path, Some(&without_table(&config, TABLE)))?;
    if OwnNode::find()?.config.shared_list.is_some() {
        let failure = unusable(&node.path, format!("it has no plain line `{TABLE}`"));
        return Err(failure.hint("delete that table, then run the command again"));
    }
    files::write(Path::new(DROP_IN), None)?;
    restart(node, service).await?;

    // This is last, so that a repeated command knows of a missing restart.
    let state = node.config.data_dir.join(SHARED_LIST);
    remove_file(&state).map_err(|cause| unusable(&state, cause))?;
    Ok(())
}

/// Makes the list an ordinary one, once the node has stopped or shares no longer. Returns whether it had a marker.
pub(crate) async fn remove_marker(config: &Config) -> Result<bool, Failure> {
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

/// As [`remove_marker`], for a command that must go on after a failure.
pub(crate) async fn release(config: &Config, user: &impl User) -> bool {
    match remove_marker(config).await {
        Ok(false) => false,
        Ok(true) => {
            user.note(NOT_SHARED);
            true
        }
        Err(failure) => {
            user.warn(&format!(
                "{}: if Pi-hole's Local DNS Records have {}, delete that row",
                failure.message,
                pihole::rows::MARKER_NAME
            ));
            false
        }
    }
}

pub(crate) fn service_of(node: &OwnNode) -> Result<Service, Failure> {
    node.service.ok_or_else(|| {
        let message = "cannot switch the sharing of Pi-hole's list, because no service manager runs the node";
        Failure::of(reasons::RESOLVER_MANUAL, message).hint(format!(
            "stop the node, add or delete the {TABLE} table in {}, delete {} if it exists, and start the node",
            node.path.display(),
            node.config.data_dir.join(SHARED_LIST).display()
        ))
    })
}

pub(super) async fn restart(node: &OwnNode, service: Service) -> Result<(), Failure> {
    let node = NodeService {
        config: node.path.clone(),
        service: Some(service),
    };
    node_change::apply(&node, &[]).await
}

pub(crate) const NOT_SHARED: &str = "Pi-hole's Local DNS Records are no longer shared. Its rows stay, and do not follow the cluster.";

const FILE: &str = "pihole.toml";
const TABLE: &str = "[shared_list]";
const DROP_IN: &str = "/etc/systemd/system/router-hosts.service.d/shared-list.conf";

/// The directory belongs to Pi-hole's user, as must each new pihole.toml. The image has these capabilities for its commands.
const PERMISSIONS: &str = "\
# `router-hosts migrate --unshare` removes this file.
[Service]
PrivateUsers=no
CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE
AmbientCapabilities=CAP_CHOWN CAP_DAC_OVERRIDE
SystemCallFilter=@chown
";

/// An edit in Pi-hole's page overwrites a file that Pi-hole has not read yet.
const READS_MAX: usize = 3;
