//! The resolver of this machine as the place of a migration, also in a container.

pub(super) mod user_files;

use super::container::{Contained, Engine, Network, lines::restarts_itself};
use super::editors::pihole::{lines::REPLY_TIME, rewrite::Reaction, variables::Variables};
use super::editors::{pihole::rewrite, uci, unbound::checker};
use super::files::{self, unusable};
use super::find::Resolver;
use super::{Kind, not_found, reconnect, settings};
use crate::migration::{Entries, Place};
use crate::system::{Service, own_node::OwnNode};
use dns_client::{Probe, ask_blocking};
use hosts::{Address, Host};
use migrate::entries::{Cluster, SettingsFile, Syntax};
use publish::container::{Directory, process::Process};
use reports::failure::{Failure, reasons};
use resolving::lan::DEVICE_PORT;
use std::cell::Cell;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(crate) struct LocalResolver {
    node: OwnNode,
    /// As it was found at the start. Its settings may be outdated.
    resolver: Resolver,
    /// What the last write has made it do.
    reaction: Cell<Reaction>,
}

impl LocalResolver {
    /// The resolver that runs, or else the connected one: an interrupted migration may have left it stopped.
    pub(crate) fn find() -> Result<Self, Failure> {
        let node = OwnNode::find()?;
        let connected = Kind::searched(None).into_iter().find(|kind| {
            Some(kind.profile().config_kind) == node.config.connection.kind
                && kind.adapter().fits_system()
        });
        let resolver = Resolver::find(connected).or_else(|| stopped(&node, connected?));
        Ok(Self {
            resolver: resolver.ok_or_else(not_found)?,
            node,
            reaction: Cell::default(),
        })
    }

    /// As [`Self::find`], when the files of the node's service may be gone already.
    pub(crate) fn find_during_removal() -> Result<Self, Failure> {
        let mut found = Self::find()?;
        found.node.service = Service::find()?.or(found.node.service);
        Ok(found)
    }

    pub(crate) fn runs(&self) -> bool {
        Resolver::find(Some(self.resolver.kind)).is_some()
    }

    /// Waits for a reply after a restart: a Pi-hole that is starting would overwrite the next change of its settings.
    pub(crate) async fn until_replying(&self) -> Result<(), Failure> {
        const START_TIME: Duration = Duration::from_secs(60);
        const PAUSE: Duration = Duration::from_millis(500);
        if self.resolver.settings.is_only_for_dhcp() {
            return Ok(());
        }
        let deadline = Instant::now() + START_TIME;
        while let Err(cause) = self.probe(Probe::Version, PAUSE) {
            if Instant::now() >= deadline {
                let message = format!("{} does not reply after its restart: {cause}", self.name());
                return Err(Failure::of(reasons::RESOLVER_SILENT, message));
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Fails unless the resolver is ready. Where no query arrives, a port that stays open is the only evidence.
    fn probe(&self, probe: Probe, reply_time: Duration) -> io::Result<()> {
        // Pi-hole opens its port before it watches its settings.
        const SETTLE_TIME: Duration = Duration::from_secs(2);
        let reply = ask_blocking(self.address(), probe.query(), reply_time);
        if reply.is_err() && self.listens_in_separate_network() {
            std::thread::sleep(SETTLE_TIME);
            if self.listens_in_separate_network() {
                return Ok(());
            }
        }
        reply.map(drop)
    }

    /// Whether the names that the last write has added are in effect without [`Place::restart`].
    pub(super) fn has_read_additions(&self) -> bool {
        self.reaction.get() != Reaction::Nothing
    }

    fn engine(&self) -> Option<&Engine> {
        self.resolver.container.as_ref()?.engine.as_ref()
    }

    pub(super) fn pihole_variables(&self) -> Variables {
        self.resolver
            .container_table()
            .map(Variables::of)
            .unwrap_or_default()
    }

    /// Whether the DHCP server would lose the static leases that are disabled. No DNS query would show that.
    async fn lacks_leases(resolver: &Resolver, existing: &[Host]) -> Result<bool, Failure> {
        if !resolver.settings.has_dhcp() || existing.iter().all(|host| host.mac.is_none()) {
            return Ok(false);
        }
        let ours = OwnNode::find()?.config.originals().reservations;
        let reads_ours = ours
            .is_some_and(|directory| settings::reads_reservations(&resolver.settings, &directory));
        Ok(!reads_ours && !reconnect::is_needed().await?)
    }

    fn replace(&self, path: &Path, content: &str) -> Result<(), Failure> {
        if self.resolver.container.is_none() {
            return files::write(path, Some(content)).map(drop);
        }
        edit_without_links(path, content).map_err(|cause| unusable(path, cause))
    }
}

impl Place for LocalResolver {
    fn name(&self) -> String {
        self.resolver.kind.to_string()
    }

    fn address(&self) -> SocketAddr {
        let configured = self.node.config.resolver;
        let outside = configured.filter(|address| !address.ip().is_loopback());
        let address = match self.resolver.network() {
            Network::Shared => configured.or_else(|| self.resolver.address()),
            Network::Bridge => {
                outside.or(self.node.lan_address().map(|ip| (ip, DEVICE_PORT).into()))
            }
            Network::Apart(ip) => outside.or(Some((ip, DEVICE_PORT).into())),
        };
        address.unwrap_or((Ipv4Addr::LOCALHOST, DEVICE_PORT).into())
    }

    fn listens_in_separate_network(&self) -> bool {
        if !matches!(self.resolver.network(), Network::Apart(_)) {
            return false;
        }
        let container = self.resolver.container_table();
        let processes = container.and_then(|container| container.processes().ok());
        processes.into_iter().flatten().any(has_dns_socket)
    }

    fn is_rate_limited(&self) -> bool {
        self.resolver.kind.profile().is_pihole
    }

    fn forwards_records(&self) -> bool {
        self.resolver.kind.has_dnsmasq()
    }

    async fn read(&self, existing: &[Host], nodes: &[Address]) -> Result<Entries, Failure> {
        let mut resolver = Resolver::find(Some(self.resolver.kind)).ok_or_else(not_found)?;
        if let Some(Contained {
            table: Some(Err(obstacle)),
            ..
        }) = &resolver.container
        {
            return Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle));
        }
        let ours = OwnNode::find()?.config.originals();
        if let Some(delivery) = resolver.delivery(ours.clone()) {
            resolver.settings = settings::of_container(&delivery);
        }
        let (mut files, unread) = user_files::read(&resolver, &ours)?;
        if resolver.container.is_some() && self.engine().is_none() {
            // Options take effect only at a restart, which is left to the user.
            let lacks_checker = resolver.container_table().is_some_and(checker::is_missing);
            for file in files
                .iter_mut()
                .filter(|file| file.syntax == Syntax::Dnsmasq || lacks_checker)
            {
                file.is_writable = false;
            }
        }

        let cluster = Cluster {
            rows: existing,
            node_addresses: nodes,
            keeps_leases: Self::lacks_leases(&resolver, existing).await?,
            keeps_records: matches!(resolver.network(), Network::Apart(_)),
        };
        let mut entries = Entries::of(&files, cluster)?;
        // New hosts get the domain that `dns connect` has set. A migration that connects after its import must not find
        // further rows because of that domain.
        if !entries.plan.rows.is_empty()
            && let Some(naming) = user_files::our_naming_options(&resolver)?
        {
            files.push(naming);
            entries = Entries::of(&files, cluster)?;
        }
        entries.plan.kept.extend(unread);
        if entries
            .plan
            .edits
            .iter()
            .any(|edit| edit.syntax == Syntax::Uci)
        {
            uci::refuse_staged_changes()?;
        }
        Ok(entries)
    }

    async fn settings_files(&self) -> Result<Vec<SettingsFile>, Failure> {
        let kind = self.resolver.kind;
        let mut resolver = match Resolver::find(Some(kind)) {
            Some(running) => running,
            None => {
                let mut resolver = stopped(&self.node, kind).ok_or_else(not_found)?;
                if kind.has_dnsmasq() {
                    resolver.settings = settings::of_stopped();
                }
                resolver
            }
        };
        let ours = OwnNode::find()?.config.originals();
        if let Some(delivery) = resolver.delivery(ours.clone()) {
            resolver.settings = settings::of_container(&delivery);
        }
        let (mut files, _block_lists) = user_files::read(&resolver, &ours)?;
        files.extend(user_files::our_naming_options(&resolver)?);
        Ok(files)
    }

    fn check_container(&self) -> Result<(), Failure> {
        self.resolver
            .container_table()
            .map_or(Ok(()), checker::check)
    }

    fn container_start(&self) -> Option<u64> {
        let processes = self.resolver.container_table()?.processes().ok()?;
        processes.into_iter().filter_map(start_ticks).min()
    }

    async fn needs_connection(&self) -> Result<bool, Failure> {
        reconnect::is_needed().await
    }

    fn missing_dhcp_domain(&self) -> Option<String> {
        let settings = &self.resolver.settings;
        if !settings.has_dhcp() || settings.has_domain() {
            return None;
        }
        let leases = self.node.config.leases.as_ref();
        Some(
            leases
                .map_or("lan", |leases| leases.domain.as_str())
                .to_owned(),
        )
    }

    async fn connect(&self) -> Result<Option<String>, Failure> {
        reconnect::connect().await
    }

    fn connects_beside_entries(&self) -> bool {
        self.resolver.container_table().is_some_and(restarts_itself)
    }

    fn connection(&self) -> Result<String, Failure> {
        reconnect::state()
    }

    async fn restore_connection(&self, earlier: &str) -> Result<Option<String>, Failure> {
        reconnect::restore(earlier).await
    }

    async fn read_file(&self, path: &str) -> Result<String, Failure> {
        let path = Path::new(path);
        files::read(path)?.ok_or_else(|| unusable(path, "it does not exist any more"))
    }

    async fn write_file(&self, path: &str, content: &str) -> Result<(), Failure> {
        let path = Path::new(path);
        self.reaction.set(Reaction::Nothing);
        if !rewrite::is_watched(path) || Resolver::find(Some(self.resolver.kind)).is_none() {
            return self.replace(path, content);
        }
        let is_ready = || self.probe(Probe::PiHole, REPLY_TIME).is_ok();
        let reaction = rewrite::apply(path, content, is_ready, || self.replace(path, content))?;
        self.reaction.set(reaction);
        Ok(())
    }

    async fn restart(&self) -> Result<(), Failure> {
        if self.reaction.take() == Reaction::Restart {
            return Ok(());
        }
        self.check_container()?;
        if let Some(engine) = self.engine() {
            // The engine returns when the start script of the image begins, long before the port is open.
            engine.restart()?;
            return self.until_replying().await;
        }
        if let Some(container) = self.resolver.container_table() {
            if checker::is_missing(container) {
                // `read` and the connection leave each change of this Unbound to the user.
                return Ok(());
            }
            return container
                .reload()
                .map_err(|cause| Failure::of(reasons::RESOLVER_SETUP, cause));
        }
        let adapter = self.resolver.kind.adapter();
        adapter.check_settings()?;
        let Some(service) = self.node.service else {
            let message = format!("no service manager can restart {}", self.resolver.kind);
            return Err(Failure::of(reasons::RESOLVER_MANUAL, message)
                .hint("use `router-hosts import` with its files"));
        };
        adapter.replace_process(service)
    }
}

/// A resolver that does not run; `None` for a container, which only its process identifies.
fn stopped(node: &OwnNode, kind: Kind) -> Option<Resolver> {
    if node.config.connection.is_contained {
        return None;
    }
    Some(Resolver {
        kind,
        settings: dnsmasq::Settings::default(),
        container: None,
    })
}

/// Whether UDP port 53 is open in the network of this process.
fn has_dns_socket(process: Process) -> bool {
    let port = format!(":{DEVICE_PORT:04X}");
    let sockets = process.text("net/udp");
    sockets
        .lines()
        .filter_map(|line| line.split_whitespace().nth(1))
        .any(|local_address| local_address.ends_with(&port))
}

/// The `starttime` of proc(5), in clock ticks since the boot.
fn start_ticks(process: Process) -> Option<u64> {
    const FIELDS_BETWEEN: usize = 19;
    let stat = process.text("stat");
    let (_, after_name) = stat.rsplit_once(')')?;
    after_name
        .split_whitespace()
        .nth(FIELDS_BETWEEN)?
        .parse()
        .ok()
}

/// With a link in its mounts, a container could otherwise make this command write any file of the machine.
fn edit_without_links(path: &Path, content: &str) -> io::Result<()> {
    let (directory, file) = Directory::of_file(path)?;
    directory.edit(&file, content)
}
