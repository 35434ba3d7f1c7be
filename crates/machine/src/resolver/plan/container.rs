//! The steps for a resolver in a container: where it is asked, the table `[container]`, and the permissions of the service.

use super::{Plan, path_line};
use crate::resolver::additions::{Additions, DROP_IN, Step, usual_files};
use crate::resolver::container::{Contained, Network, PUBLISH, lines, table_text};
use crate::resolver::{Kind, settings, switch};
use crate::system::{Service, own_node::OwnNode, service::escaped};
use dnsmasq::SYSTEM_HOSTS;
use publish::container::{COPIES, Container, Delivery, Originals};
use reports::failure::Failure;
use reports::json_line;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;
use tokio::time::timeout;
use vip::Interfaces;

const RECONNECT: &str =
    "run `router-hosts dns connect --undo`, then `router-hosts dns connect --apply`";

/// How long a resolver has to answer a query from this machine.
const ANSWER_TIME: Duration = Duration::from_secs(3);

impl Plan {
    /// Finds the way to the container, and gives the settings of its dnsmasq the paths of the node. Returns why it cannot be
    /// connected, with the next step.
    pub(super) async fn enter_container(
        &mut self,
        node: &OwnNode,
        typed: Option<SocketAddr>,
    ) -> Result<Option<String>, Failure> {
        let (kind, present) = (self.resolver.kind, node.config.container());
        let Some(Contained { network, table, .. }) = &self.resolver.container else {
            let is_other = present.is_some() && kind != Kind::Other;
            return Ok(is_other.then(|| format!("The node is connected to a container, but {kind} runs outside of one: {RECONNECT}")));
        };
        let network = *network;
        match table.clone().transpose() {
            Err(obstacle) => return Ok(Some(obstacle)),
            Ok(container) => {
                self.delivery = container.map(|container| Delivery {
                    container,
                    originals: originals(node),
                })
            }
        }
        let additions = Additions::read(&node.path)?;
        let has_hook = ["reload-dnsmasq", "reload-pihole"]
            .map(|name| additions.block_has(&format!("name = \"{name}\"")));
        let place = |it: &Delivery| it.container.own_directory();
        if kind != Kind::Other
            && (has_hook.contains(&true)
                || present.is_some_and(|it| Some(place(it)) != self.delivery.as_ref().map(place)))
        {
            return Ok(Some(format!(
                "The node is connected to another resolver than this container: {RECONNECT}"
            )));
        }
        if let Some(delivery) = &self.delivery {
            self.resolver.settings = settings::of_container(delivery);
        }
        if network == Network::Shared {
            return Ok(None);
        }
        let own = node
            .config
            .peer_address()
            .parse()
            .map(|it: SocketAddr| it.ip());
        let Some(own) = own
            .ok()
            .filter(|ip| !ip.is_loopback() && Interfaces::list().have(*ip))
        else {
            return Ok(Some(format!(
                "A container cannot reach the node at {}: run `router-hosts config set address IP` with the address of this machine",
                node.config.peer_address()
            )));
        };
        let chosen = typed.or(node.config.resolver.filter(|it| !it.ip().is_loopback()));
        self.address = chosen.unwrap_or(SocketAddr::new(own, 53));
        match network {
            Network::Apart(ip) => Ok(self.reach_apart(ip.into(), chosen.is_some()).await),
            _ => Ok(self.reach_published(own).await),
        }
    }

    /// Devices ask the published port. A query to loopback would come from the bridge, and be answered when theirs are not.
    async fn reach_published(&mut self, own: IpAddr) -> Option<String> {
        let (kind, address) = (self.resolver.kind, self.address);
        self.for_containers = Some(own);
        if !switch::is_open(&address.to_string()).await {
            let obstacle = format!(
                "{kind} runs in a container, and nothing answers at {address}, where devices ask: {PUBLISH}"
            );
            // The user may have yet to start another resolver.
            return (kind != Kind::Other)
                .then(|| obstacle + ", or name its address with --address");
        }
        let remedy = match kind {
            Kind::PiHole => {
                "set `FTLCONF_dns_listeningMode: ALL` in its compose file (version 5: `DNSMASQ_LISTENING: all`)"
            }
            _ => "remove `local-service` from its settings",
        };
        let version = timeout(ANSWER_TIME, self.version()).await.ok().flatten();
        (self.resolver.settings.has("local-service") && version.is_none())
            .then(|| format!("{kind} answers only the network of its container, and no device: {remedy}, and recreate the container"))
    }

    /// The machine has no way to its own macvlan containers, unless the user has made one. A rootless engine publishes ports.
    async fn reach_apart(&mut self, ip: IpAddr, is_chosen: bool) -> Option<String> {
        let direct = SocketAddr::new(ip, 53);
        if !is_chosen && switch::is_open(&direct.to_string()).await {
            self.address = direct;
        }
        self.is_unreachable = !switch::is_open(&self.address.to_string()).await;
        let (kind, fact) = (
            self.resolver.kind,
            format!(
                "The container has the address {ip}, which is on no bridge of Docker or Podman"
            ),
        );
        if self.delivery.is_none() {
            return Some(format!(
                "{fact}, so it may have no way to this machine: on another node, run `router-hosts dns connect other --apply --listen \
                 IP:5300` with the address of that node, and let {kind} forward there"
            ));
        }
        self.notes.push(format!(
            "{fact}, so it gets hosts, but no wildcards or other records."
        ));
        None
    }

    /// Whether the resolver has a way to the node's DNS port.
    pub(super) fn reaches_port(&self) -> bool {
        self.resolver
            .container
            .as_ref()
            .is_none_or(|it| !matches!(it.network, Network::Apart(_)))
    }

    /// Keeps the names out of /etc/hosts if the container gets a copy of that file: the resolver would go on answering
    /// the addresses that the names had at its start.
    pub(super) fn avoid_system_hosts(&mut self, node: &OwnNode) {
        let is_copied = self
            .resolver
            .container
            .as_ref()
            .is_some_and(Contained::copies_system_hosts);
        if is_copied && node.config.hosts_path == Path::new(SYSTEM_HOSTS) {
            let file = node.config.data_dir.join("hosts");
            self.steps.push(Step::Table {
                text: format!("[hosts.instead]\npath = {}\n", json_line(&file)),
                what: format!(
                    "[hosts.instead], so the node writes {}: the container would keep old names in its copy of {SYSTEM_HOSTS}",
                    file.display()
                ),
            });
        }
    }

    /// The table, and what the service needs to write in the directory.
    pub(super) fn container(&mut self, node: &OwnNode) -> Result<(), Failure> {
        let Some(container) = self.delivery.as_ref().map(|it| it.container.clone()) else {
            return Ok(());
        };
        let (present, text) = (
            node.config.container().map(|it| &it.container),
            table_text(&container),
        );
        let is_in_block = Additions::read(&node.path)?.container().is_some();
        if present.is_none() || (is_in_block && present != Some(&container)) {
            self.steps.extend(is_in_block.then(|| Step::RemoveTable {
                line: "[container]".to_owned(),
            }));
            let copies = container.own_directory().join(COPIES);
            let what = format!(
                "[container], so the node copies its files into {}, and reloads the resolver",
                copies.display()
            );
            self.steps.push(Step::Table { text, what });
        }
        let present = settings::text(Path::new(DROP_IN));
        let mut lines = unit_lines(&container);
        lines.retain(|line| !present.lines().any(|other| other == line));
        if node.service == Some(Service::Systemd) && !lines.is_empty() {
            let what = format!(
                "lets the service write in {}",
                container.own_directory().display()
            );
            self.steps.push(Step::Unit { lines, what });
        }
        Ok(())
    }

    /// The line with which dnsmasq reads a file of the node, or else the copy in its container.
    pub(super) fn file_line(&self, option: &str, path: &Path) -> String {
        let copy = self.delivery.as_ref().and_then(|it| it.copy_of(path));
        path_line(option, copy.as_deref().unwrap_or(path))
    }

    /// Whether dnsmasq reads this hosts file, or its copy.
    pub(super) fn reads(&self, hosts: &Path) -> bool {
        let copy = self
            .delivery
            .as_ref()
            .and_then(|it| it.own_path(&it.copy_of(hosts)?));
        copy.as_deref()
            .into_iter()
            .chain([hosts])
            .any(|path| self.resolver.settings.reads(path))
    }

    /// What the user must do after the steps, because this command cannot give the container its lines.
    pub(in crate::resolver) fn left_to_user(&self) -> Option<String> {
        let container = &self.delivery.as_ref()?.container;
        let new = Vec::from_iter(self.steps.iter().filter_map(|step| match step {
            Step::Line { line, .. } => Some(line.as_str()),
            _ => None,
        }));
        let can_restart =
            lines::restarts_itself(container) || self.resolver.container.as_ref()?.engine.is_some();
        lines::by_hand(container, &new, true).or_else(|| {
            (!can_restart && !new.is_empty()).then(|| switch::RESTART_CONTAINER.to_owned())
        })
    }
}

/// The files of the node after the steps.
fn originals(node: &OwnNode) -> Originals {
    let (present, usual) = (node.config.originals(), usual_files());
    Originals {
        hosts: present.hosts,
        leases: present.leases.or(Some(usual.leases.into())),
        servers: present.servers.or(Some(usual.servers.into())),
        reservations: present.reservations.or(Some(usual.reservations.into())),
    }
}

/// The directory belongs to the user of the container, and is often below /home. The service gets no other part of /home.
fn unit_lines(container: &Container) -> Vec<String> {
    let directory = container.own_directory();
    let others = container.mounts.values().filter(|own| **own != directory);
    let mut lines = Vec::from(
        [
            "CapabilityBoundingSet=CAP_DAC_OVERRIDE",
            "AmbientCapabilities=CAP_DAC_OVERRIDE",
            "ProtectHome=tmpfs",
        ]
        .map(String::from),
    );
    lines.extend(others.map(|own| format!("BindReadOnlyPaths=\"-{}\"", escaped(own))));
    lines.push(format!("BindPaths=\"-{}\"", escaped(&directory)));
    lines
}
