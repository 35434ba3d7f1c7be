//! All that the planner knows about the machine, its resolver and the cluster. Gathering changes nothing.

mod access;
pub(super) mod cluster;
pub(crate) mod site;
pub(super) mod upstream;

pub(super) use access::Access;

use super::additions::{Additions, SERVERS_FILE, UsualFiles};
use super::container::{Network, dnsmasq_version};
use super::editors::pihole::lines::PiHoleLines;
use super::find::Resolver;
use super::kinds::unbound::UnboundFacts;
use super::line_store::LineStore;
use super::{Connect, DNS_PORT, Kind, leases, own_line, settings};
use crate::system::files;
use crate::system::files::published;
use crate::system::{is_openwrt, own_node::OwnNode};
use dns::local_domain::Served;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use hosts::{Host, Hostname};
use node_config::image::is_image;
use publish::container::{Delivery, Originals};
use reports::failure::Failure;
use site::Site;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use upstream::Upstream;

/// The input of the planner.
pub(crate) struct Facts<'a> {
    pub(super) node: &'a OwnNode,
    /// What earlier runs have added.
    pub(super) additions: Additions,
    pub(super) resolver: Resolver,
    pub(super) installation: Installation,
    /// A dnsmasq with `port=0`, beside a resolver without a dnsmasq.
    pub(super) dhcp_server: Option<(Resolver, Installation)>,
    pub(super) access: Access,
    pub(super) system: System,
    /// The names in the hosts file, without block lists, which have names in every domain.
    pub(super) names: Vec<Hostname>,
    pub(super) remote: Remote,
}

/// What an adapter has read about its resolver. Each kind fills the fields that concern it.
#[derive(Default)]
pub(crate) struct Installation {
    /// Whether it reads the lines for dnsmasq that this command can write.
    pub(super) takes_lines: bool,
    /// The version of its dnsmasq, if that tells.
    pub(super) version: Option<(u32, u32)>,
    /// A note on a part of it that stays unconnected.
    pub(super) limit: Option<String>,
    /// Whether procd runs it in a jail.
    pub(super) is_jailed: bool,
    /// Whether the connection precedes the sharing of its DNS rewrites, and so needs no way for the names.
    pub(super) starts_sharing: bool,
    pub(super) pihole_lines: Option<PiHoleLines>,
    pub(super) unbound: UnboundFacts,
}

/// The machine around the node and the resolver.
#[derive(Default)]
pub(super) struct System {
    pub(super) is_openwrt: bool,
    /// Whether the node runs in its container image.
    pub(super) is_image: bool,
    /// The lease file of the resolver, if it has current names although DHCP is off.
    pub(super) leftover_leases: Option<PathBuf>,
    /// The beginning of /etc/hosts.
    pub(super) hosts_text: String,
    /// The host name, if the line with the machine's name in that file is that of another machine.
    pub(super) name_instead: Option<String>,
    /// Whether that file is in UTF-8.
    pub(super) can_edit_hosts: bool,
    /// The hooks in the block whose resolver does not run.
    pub(super) idle_hooks: Vec<&'static str>,
    /// The port of a running Unbound for which the node has a table.
    pub(super) unbound_port: Option<u16>,
    /// The wanted addresses of the DNS port that cannot be opened, each with the error.
    pub(super) bind_errors: BTreeMap<SocketAddr, String>,
}

/// The answers of other machines. Each can take seconds, so it is asked for only if a step depends on it.
#[derive(Default)]
pub(super) struct Remote {
    /// The change of the upstream servers.
    pub(super) upstream: Upstream,
    pub(super) site: Site,
    /// The domains in which the upstream servers seem to have names.
    pub(super) served: Vec<Served>,
    /// The records of the cluster.
    pub(super) records: Option<Result<Vec<Host>, Failure>>,
    /// The DNS ports of the other nodes of this site.
    pub(super) other_ports: Vec<SocketAddr>,
}

impl<'a> Facts<'a> {
    /// # Errors
    /// The node is a witness, a file cannot be read, or the arguments name a wrong address.
    pub(super) async fn gather(
        node: &'a OwnNode,
        mut resolver: Resolver,
        wanted: &Connect,
    ) -> Result<Self, Failure> {
        if node.config.is_witness {
            return Err(Failure::usage(
                "this node is a witness and writes no hosts file: connect the resolvers of the other nodes",
            ));
        }
        let adapter = resolver.kind.adapter();
        tracing::debug!(kind = %resolver.kind, files = ?adapter.settings_files(&resolver), "resolver found");

        // In the settings of a container, each copy stands for the file of the node.
        let additions = Additions::read(&node.path)?;
        let system = System::read(node, &resolver, &additions, wanted);
        if let Some(delivery) = resolver.delivery(planned_files(node, &system)) {
            resolver.settings = settings::of_container(&delivery);
        }
        let access = Access::probe(node, &resolver, &system, wanted.address).await?;
        let mut installation = adapter.inspect(&resolver);
        if resolver.container_table().is_some() && access.is_open != Some(false) {
            installation.version = dnsmasq_version(access.address).await;
        }

        let mut dhcp_server = None;
        if !resolver.kind.has_dnsmasq()
            && let Some(server) = Resolver::only_for_dhcp()
        {
            let installation = server.kind.adapter().inspect(&server);
            dhcp_server = Some((server, installation));
        }

        let mut hosts = published(&node.config.hosts_path)?;
        hosts.retain(|host| {
            host.address()
                .is_some_and(|address| !address.ip().is_unspecified())
        });
        let names = hosts
            .iter()
            .flat_map(|host| host.names())
            .cloned()
            .collect();

        let remote = Remote::default();
        let mut facts = Self {
            node,
            additions,
            resolver,
            installation,
            dhcp_server,
            access,
            system,
            names,
            remote,
        };
        if !facts.resolver.settings.is_only_for_dhcp() {
            facts.remote = Remote::ask(&facts, wanted).await?;
        }
        Ok(facts)
    }

    /// Whether this is the first connection of a resolver that serves no DHCP, so that it may take the settings of its site.
    pub(super) fn is_new(&self) -> bool {
        self.is_first_connection() && !self.resolver.settings.has_dhcp()
    }

    /// The connection of a migration does not count, nor one while the site was unknown.
    pub(super) fn is_first_connection(&self) -> bool {
        self.node.config.resolver.is_none() || self.additions.defers_site()
    }

    /// Whether the resolver and the node see the same files.
    pub(super) const fn shares_files(&self) -> bool {
        self.resolver.container.is_none() && !self.system.is_image
    }

    /// The hosts file, if the resolver should read it directly, and does not.
    pub(super) fn unread_hosts_file(&self) -> Option<&Path> {
        let hosts = self.node.config.hosts_path.as_path();
        let settings = &self.resolver.settings;
        (self.shares_files() && !settings.reads(hosts) && !settings.is_only_for_dhcp())
            .then_some(hosts)
    }

    /// The address of this machine, if the resolver reaches that instead of its loopback.
    pub(super) fn for_containers(&self) -> Option<IpAddr> {
        match self.resolver.network() {
            Network::Bridge => self.access.machine,
            Network::Shared | Network::Apart(_) => None,
        }
    }

    /// Whether the resolver has no way to the node's DNS port.
    pub(super) fn is_apart(&self) -> bool {
        matches!(self.resolver.network(), Network::Apart(_))
    }

    pub(super) const fn usual_files(&self) -> UsualFiles {
        UsualFiles::of(self.system.is_image)
    }

    /// The files of the node after the steps.
    pub(super) fn planned_files(&self) -> Originals {
        planned_files(self.node, &self.system)
    }

    /// The container of a dnsmasq or Pi-hole, with the files that it gets.
    pub(super) fn delivery(&self) -> Option<Delivery> {
        self.resolver.delivery(self.planned_files())
    }

    /// The servers file of another program. dnsmasq accepts only one.
    pub(super) fn foreign_servers_file(&self) -> Option<&Path> {
        let ours = self.planned_files().servers;
        let has_shared_lines = self.installation.pihole_lines.is_some();
        self.resolver
            .settings
            .servers_files()
            .find_map(|directive| {
                let path = directive.path()?;
                let is_ours = Some(path) == ours.as_deref() && !directive.is_unmounted();
                // A sync tool may have copied the line from another node.
                let is_copied = has_shared_lines
                    && (path.starts_with(settings::PIHOLE_FILES)
                        || path == Path::new(SERVERS_FILE));
                (!is_ours && !is_copied).then_some(path)
            })
    }
}

impl Installation {
    /// Where the lines for its `resolver` go.
    pub(super) fn store(&self, resolver: &Resolver) -> LineStore {
        match self.pihole_lines {
            Some(_) => LineStore::PiHoleFile,
            None => LineStore::of(resolver),
        }
    }
}

impl System {
    fn read(node: &OwnNode, resolver: &Resolver, additions: &Additions, wanted: &Connect) -> Self {
        let unbound = node
            .config
            .unbound
            .as_ref()
            .and_then(|_| Resolver::native(Kind::with_local_data()?)?.address());
        let hosts_text = settings::text(Path::new(SYSTEM_HOSTS));
        let written = additions.own_address();
        Self {
            is_openwrt: is_openwrt(),
            is_image: is_image(),
            leftover_leases: leases::leftover_file(resolver, &node.config),
            name_instead: own_line::name_instead(&hosts_text, &node.config.name, written),
            hosts_text,
            can_edit_hosts: files::read(Path::new(SYSTEM_HOSTS)).is_ok(),
            idle_hooks: additions
                .reload_hooks()
                .into_iter()
                .filter(|hook| is_idle(hook))
                .collect(),
            unbound_port: unbound.map(|address| address.port()),
            bind_errors: bind_errors(node, &wanted.listen),
        }
    }
}

impl Remote {
    async fn ask(facts: &Facts<'_>, wanted: &Connect) -> Result<Self, Failure> {
        let config = &facts.node.config;
        let mut remote = Self::default();
        let present = config.dns.as_ref().map_or(&[][..], |port| &port.listen);
        if present
            .iter()
            .chain(&wanted.listen)
            .any(|address| !address.ip().is_loopback())
        {
            remote.other_ports = cluster::other_ports(config).await;
        }
        if wanted.copies_site || wanted.pin_upstream {
            remote.site = Site::ask(config).await;
        }
        if facts.resolver.kind == Kind::Unbound {
            remote.records = Some(cluster::records().await);
            let forwarders = &facts.installation.unbound.forwarders;
            remote.served =
                settings::served_by(forwarders, &facts.resolver.settings, facts.access.address)
                    .await;
        }
        if !facts.resolver.kind.has_dnsmasq() {
            return Ok(remote);
        }

        // The servers that are about to be pinned are the ones to ask for their domains.
        remote.upstream = Upstream::choose(facts, wanted, &remote.site).await?;
        let Upstream { added, removed, .. } = &remote.upstream;
        let mut settings = facts
            .resolver
            .settings
            .only(|option| !removed.contains(&option.to_string()));
        settings.extend(Settings::of_file(&added.join("\n")));
        if !wanted.no_local {
            remote.served = settings::served(&settings, facts.access.address).await;
        }
        remote.records = Some(cluster::records().await);
        Ok(remote)
    }
}

fn planned_files(node: &OwnNode, system: &System) -> Originals {
    let present = node.config.originals();
    let usual = UsualFiles::of(system.is_image);
    Originals {
        hosts: present.hosts,
        leases: present.leases.or(Some(usual.leases.into())),
        servers: present.servers.or(Some(usual.servers.into())),
        reservations: present.reservations.or(Some(usual.reservations.into())),
    }
}

/// Whether no resolver runs that the hook with this name reloads.
fn is_idle(hook: &str) -> bool {
    let has_hook = |kind: &Kind| {
        kind.profile()
            .dnsmasq
            .is_some_and(|dnsmasq| dnsmasq.hook == hook)
    };
    !Kind::searched(None)
        .into_iter()
        .filter(has_hook)
        .any(Kind::runs)
}

/// Tries the typed addresses and the default one. It leaves out those of the node, which may be about to open them.
fn bind_errors(node: &OwnNode, typed: &[SocketAddr]) -> BTreeMap<SocketAddr, String> {
    let mut errors = BTreeMap::new();
    for address in typed.iter().chain([&DNS_PORT]) {
        if node
            .config
            .dns
            .as_ref()
            .is_some_and(|port| port.listen.contains(address))
        {
            continue;
        }
        if let Err(cause) = UdpSocket::bind(address).and(TcpListener::bind(address)) {
            errors.insert(*address, cause.to_string());
        }
    }
    errors
}
