//! Lists the steps that are missing between the node and its resolver. Changes nothing.

pub(super) mod cluster;
mod container;
mod leases;
mod local_data;
pub(super) mod port;
mod reservations;

use super::additions::{Additions, DNSMASQ_FILE, DROP_IN, Lines, Step};
use super::container::dnsmasq_version;
use super::find::{Kind, Resolver};
use super::openwrt::{Dnsmasq, is_in_uci};
use super::report::{Connection, ConnectionState};
use super::{files, pinning, settings, switch, unbound};
use crate::system::{Service, is_openwrt, own_node::OwnNode};
use dns::Zone;
use dns::local_domain::{self, Safety};
use dnsmasq::{OPENWRT_HOSTS, SYSTEM_HOSTS, Settings};
use hosts::{HostFields, Hostname};
use hosts_formats::{block, hosts_file, render};
use node_config::image::is_image;
use publish::container::Delivery;
use publish::hooks::Event;
use publish::hooks::reload::{self, Signalled};
use publish::own_name;
use reports::failure::{Failure, reasons};
use std::fs;
use std::io::ErrorKind;
use std::mem;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

/// What the user wants from `dns connect`.
#[derive(Default, Debug)]
pub struct Connect {
    /// `None`: the resolver that runs.
    pub resolver: Option<Kind>,
    /// Whether to perform the steps.
    pub apply: bool,
    /// Where the node asks the resolver; `None`: as the settings of the resolver say.
    pub address: Option<SocketAddr>,
    /// Domains that get `local=`, beside those for which it is safe.
    pub local: Vec<Hostname>,
    /// Whether no domain gets `local=`.
    pub no_local: bool,
    /// Further zones of the node's DNS port.
    pub zone: Vec<Hostname>,
    /// Further addresses of the node's DNS port.
    pub listen: Vec<SocketAddr>,
    /// Whether dnsmasq gets upstream servers of its own.
    pub pin_upstream: bool,
    /// Those servers; empty: the command finds them.
    pub upstream: Vec<IpAddr>,
    /// The upstream servers of the machine whose place this one takes. The command tries them first.
    pub inherited_upstream: Vec<IpAddr>,
}

/// The steps for one resolver.
pub(super) struct Plan {
    pub(super) resolver: Resolver,
    /// Where the lines for dnsmasq go: to the resolver, or to a DHCP server beside it.
    pub(super) lines: Lines,
    /// Where the node asks it.
    pub(super) address: SocketAddr,
    /// Whether this machine has no way to that address, although devices may have one.
    pub(super) is_unreachable: bool,
    /// The container of a dnsmasq or Pi-hole, with the files that it gets.
    delivery: Option<Delivery>,
    /// The address of this machine, if the resolver has no way to its loopback.
    for_containers: Option<IpAddr>,
    /// The only zones that it answers; `None` if it reads the hosts file.
    pub(super) zones: Option<Vec<Zone>>,
    /// The query that shows whether it asks the DNS port.
    pub(super) sample: Option<Sample>,
    pub(super) steps: Vec<Step>,
    /// Why the command cannot connect it, with the next step. There are no steps then.
    pub(super) obstacle: Option<String>,
    /// What to do if the program at port 53 does not pass on the answers of a dnsmasq behind it.
    pub(super) front: Option<String>,
    notes: Vec<String>,
    /// Notes that need no step of the user. `init` and `join` show them only with `-v`.
    pub(super) details: Vec<String>,
    /// The node's DNS port, as the resolver reaches it.
    server: Option<SocketAddr>,
    /// The domains that the steps keep from the upstream servers of the resolver.
    pub(super) kept_local: Vec<Hostname>,
    /// The domains for which no such step may be taken.
    spared: Vec<Hostname>,
}

/// A name that only the DNS port has.
pub(super) struct Sample {
    pub(super) name: Hostname,
    /// The resolver that is asked.
    pub(super) address: SocketAddr,
    /// What to do if the resolver lacks the name.
    pub(super) remedy: &'static str,
}

/// The lines of a unit that let its hooks send signals.
const SIGNALS: &str = include_str!("../../../../deploy/systemd/signal-resolver.conf");

const ADGUARD_SERVICE: &str = "/etc/init.d/adguardhome";

const ADGUARD: &str = "AdGuard Home watches /etc/hosts and needs no hook. Devices keep its answers for 10 s, and get these \
    names only while filtering is enabled for them.";

impl Plan {
    /// No step keeps one of the `spared` domains from the upstream servers.
    ///
    /// # Errors
    /// The node is a witness, its hosts file cannot be read, or the arguments contradict its configuration.
    pub(super) async fn new(
        node: &OwnNode,
        resolver: Resolver,
        arguments: &Connect,
        spared: Vec<Hostname>,
    ) -> Result<Self, Failure> {
        if node.config.is_witness {
            return Err(Failure::usage(
                "this node is a witness and writes no hosts file: connect the resolvers of the other nodes",
            ));
        }
        let mut plan = Self {
            address: address(node, &resolver, arguments.address)?,
            zones: None,
            sample: None,
            obstacle: obstacle(node, &resolver),
            lines: Lines::of(&resolver),
            is_unreachable: false,
            delivery: None,
            for_containers: None,
            resolver,
            steps: Vec::new(),
            front: None,
            notes: Vec::new(),
            details: Vec::new(),
            server: None,
            kept_local: Vec::new(),
            spared,
        };
        if plan.obstacle.is_none() {
            plan.obstacle = plan.enter_container(node, arguments.address).await?;
        }
        if plan.obstacle.is_some() {
            return Ok(plan);
        }
        if plan.resolver.settings.is_only_for_dhcp() {
            return plan.dhcp_server(node).map(|()| plan);
        }
        let kind = plan.resolver.kind;
        let hosts = published(&node.config.hosts_path)?;
        // Block lists have names in every domain.
        let hosts = hosts.into_iter().filter(|host| {
            host.address()
                .is_some_and(|address| !address.ip().is_unspecified())
        });
        let names: Vec<_> = hosts
            .flat_map(|host| host.names().cloned().collect::<Vec<_>>())
            .collect();
        let is_dnsmasq = kind.is_dnsmasq();
        if !is_dnsmasq && !arguments.local.is_empty() {
            return Err(Failure::usage(format!(
                "--local is a setting of dnsmasq, and none of {kind}: omit it"
            )));
        }
        if arguments.pin_upstream {
            plan.pin_upstream(node, arguments).await?;
        }
        if is_dnsmasq && arguments.address.is_none() && !plan.resolver.has_own_network() {
            plan.front(node).await;
        }
        if kind == Kind::OpenWrt {
            plan.notes.extend(Dnsmasq::find().further_instances());
        }
        let only_zones = match kind {
            Kind::Unbound => !plan.local_data(node),
            _ => plan.only_forwards(),
        };
        plan.check(node, only_zones, arguments.address.is_some())
            .await?;
        if kind == Kind::AdGuard && !only_zones {
            plan.notes.push(ADGUARD.to_owned());
        }
        plan.earlier_resolver(node).await?;
        plan.earlier_unbound(node)?;
        plan.own_name(node);
        let server = Resolver::only_for_dhcp().filter(|_| !is_dnsmasq);
        if server.is_none() {
            plan.reload(node);
        }
        plan.avoid_system_hosts(node);
        plan.container(node)?;
        if is_dnsmasq {
            plan.hosts_file(&node.config.hosts_path);
        }
        if plan.reaches_port() {
            plan.dns_port(node, arguments, &names, only_zones).await?;
        }
        if is_dnsmasq && !arguments.no_local {
            plan.local_domains(arguments, &names).await;
        }
        if let Some(server) = server {
            let resolver = mem::replace(&mut plan.resolver, server);
            plan.dhcp_server(node)?;
            plan.lines = Lines::of(&mem::replace(&mut plan.resolver, resolver));
        } else {
            plan.leases(node, is_dnsmasq)?;
            plan.reservations(node)?;
        }
        Ok(plan)
    }

    /// Whether the resolver reads no file of the node. AdGuard Home reads only the /etc/hosts beside it.
    fn only_forwards(&self) -> bool {
        let Resolver {
            kind, container, ..
        } = &self.resolver;
        *kind == Kind::Other || (*kind == Kind::AdGuard && (container.is_some() || is_image()))
    }

    /// The version of the resolver's dnsmasq, if that tells.
    async fn version(&self) -> Option<(u32, u32)> {
        match self.resolver.container {
            Some(_) => dnsmasq_version(self.address).await,
            None => self.resolver.kind.version(),
        }
    }

    /// The steps for a dnsmasq with `port=0`.
    fn dhcp_server(&mut self, node: &OwnNode) -> Result<(), Failure> {
        self.reload(node);
        self.leases(node, false)?;
        self.reservations(node)
    }

    /// The report of a plan that was not performed.
    pub(super) fn report(&self) -> Connection {
        let kind = self.resolver.kind;
        let obstacle = self.obstacle.iter().map(|obstacle| format!("{obstacle}."));
        Connection {
            state: match self.obstacle {
                Some(_) => ConnectionState::Manual,
                None => ConnectionState::Planned,
            },
            resolver: (kind != Kind::Other).then(|| kind.to_string()),
            steps: self
                .steps
                .iter()
                .map(|step| step.shown(self.lines))
                .collect(),
            notes: obstacle
                .chain(self.notes.clone())
                .chain(self.details.clone())
                .chain(self.left_to_user())
                .collect(),
            restarted: Vec::new(),
            answer: None,
            is_confirmed: false,
            taken_back: Vec::new(),
            unsolved: Vec::new(),
        }
    }

    /// Devices ask only port 53. If another program has that port, the node must check the answers of that program.
    async fn front(&mut self, node: &OwnNode) {
        let Some(own) = self
            .resolver
            .settings
            .address()
            .filter(|it| it.port() != 53)
        else {
            return;
        };
        let (kind, front) = (self.resolver.kind, SocketAddr::new(own.ip(), 53));
        if !switch::is_open(&front.to_string()).await {
            return;
        }
        self.address = node.config.resolver.unwrap_or(front);
        let advice = match self.address == front {
            true => format!(
                "let it forward the domains of your names to {own}, or check only {kind} with `--address {own}`"
            ),
            false => format!(
                "to check what they get, write that address into [resolver] in {}",
                node.path.display()
            ),
        };
        self.notes.push(format!(
            "Devices ask the program at {front}, not {kind}: {advice}."
        ));
        self.front = Some(format!("another program answers at {front}: {advice}"));
    }

    /// The lines for fixed upstream servers. Later steps ask those servers for their domains.
    async fn pin_upstream(&mut self, node: &OwnNode, arguments: &Connect) -> Result<(), Failure> {
        let kind = self.resolver.kind;
        if !kind.is_dnsmasq() {
            return Err(Failure::usage(format!(
                "only dnsmasq gets upstream servers from this command: set them in {kind}"
            )));
        }
        let (typed, inherited) = (&arguments.upstream, &arguments.inherited_upstream);
        for line in pinning::lines(node, &self.resolver.settings, typed, inherited).await? {
            self.resolver.settings.extend(Settings::of_file(&line));
            self.line(line, pinning::WHY);
        }
        Ok(())
    }

    /// Removes the tables for a dnsmasq or Pi-hole whose port this resolver has taken. One that is only stopped keeps them.
    async fn earlier_resolver(&mut self, node: &OwnNode) -> Result<(), Failure> {
        let (kind, additions) = (self.resolver.kind, Additions::read(&node.path)?);
        let mut lines = Vec::new();
        for (hook, kinds) in [
            ("reload-dnsmasq", &[Kind::Dnsmasq, Kind::OpenWrt][..]),
            ("reload-pihole", &[Kind::PiHole]),
        ] {
            lines.extend((!kinds.iter().any(|it| it.runs())).then(|| format!("name = \"{hook}\"")));
        }
        lines.retain(|it| additions.block_has(it));
        if lines.is_empty() || !switch::is_open(&self.address.to_string()).await {
            return Ok(());
        }
        lines.extend((!kind.is_dnsmasq()).then(|| "[reservations]".to_owned()));
        if kind == Kind::Other {
            self.steps.push(only_zones_key(true));
        }
        lines.retain(|it| additions.block_has(it));
        self.steps
            .extend(lines.into_iter().map(|line| Step::RemoveTable { line }));
        // Only a dnsmasq reads these files.
        for (table, key, value) in [
            ("dns", "servers_file", ""),
            ("dns", "local_hosts", ""),
            ("leases", "path", "\"\""),
        ] {
            if !kind.is_dnsmasq()
                && additions
                    .table(table)
                    .is_some_and(|it| it.contains_key(key))
            {
                let value = value.to_owned();
                self.steps.push(Step::Key { table, key, value });
            }
        }
        Ok(())
    }

    /// Removes the tables for an Unbound whose address a resolver with a hosts file has taken.
    fn earlier_unbound(&mut self, node: &OwnNode) -> Result<(), Failure> {
        let has_left = || !Kind::Unbound.runs() || unbound::address().port() != self.address.port();
        let line = "[unbound]".to_owned();
        let reads_file = !matches!(self.resolver.kind, Kind::Unbound | Kind::Other);
        if reads_file && Additions::read(&node.path)?.block_has(&line) && has_left() {
            let (table, key, value) = ("dns", "transfer", String::new());
            self.steps
                .extend([Step::RemoveTable { line }, Step::Key { table, key, value }]);
        }
        Ok(())
    }

    /// The table `[resolver]`. The address of another resolver is a guess, unless it `is_typed` or answers.
    async fn check(
        &mut self,
        node: &OwnNode,
        only_zones: bool,
        is_typed: bool,
    ) -> Result<(), Failure> {
        let (kind, address) = (self.resolver.kind, self.address);
        if let Some(present) = node.config.resolver {
            let is_in_block = Additions::read(&node.path)?.table("resolver").is_some();
            let value = format!("\"{address}\"");
            match (present != address, is_in_block) {
                (true, true) => self.steps.push(Step::Key { table: "resolver", key: "address", value }),
                (true, false) => self.notes.push(format!(
                    "Devices ask {address}: write `address = {value}` into your table [resolver] in {}, and restart the node.",
                    node.path.display()
                )),
                (false, _) => {}
            }
            // `other` also opens the port of a node that has a resolver already.
            let differs = kind != Kind::Other && node.config.resolver_gets_only_zones != only_zones;
            if differs && is_in_block {
                self.steps.push(only_zones_key(only_zones));
            }
        } else if self.is_unreachable {
            self.notes
                .push("The node cannot check the answers of the resolver.".to_owned());
        } else if kind != Kind::Other || is_typed || switch::is_open(&address.to_string()).await {
            let key = if only_zones {
                "only_zones = true\n"
            } else {
                ""
            };
            self.steps.push(Step::Table {
                text: format!("[resolver]\naddress = \"{address}\"\n{key}"),
                what: format!("[resolver], so the node checks the answers of {address}"),
            });
        } else {
            self.notes.push(format!(
                "The node does not check the resolver, because nothing answers at {address}: run the command again with \
                 `--address IP:PORT`."
            ));
        }
        Ok(())
    }

    /// The hook that makes dnsmasq read its files, and the permission for its signal. Replaces outdated hooks.
    fn reload(&mut self, node: &OwnNode) {
        let kind = self.resolver.kind;
        let (name, signalled) = match kind {
            Kind::PiHole => ("reload-pihole", reload::PIHOLE),
            _ => ("reload-dnsmasq", reload::DNSMASQ),
        };
        let (signs, command) = match kind {
            Kind::OpenWrt => (
                vec!["pidof dnsmasq", "ubus call service signal"],
                reload::OPENWRT.to_owned(),
            ),
            _ => (vec![signalled.pid_file], signalled.command()),
        };
        // The table `[container]` has a hook of its own.
        let mut reloads = !kind.is_dnsmasq() || self.delivery.is_some();
        let first = self.steps.len();
        for hook in &node.config.hooks {
            let mut present = hook.line().unwrap_or_default().to_owned();
            if reload::is_outdated(&present) {
                let new =
                    reload::signalled_blindly(&present).map_or(command.clone(), Signalled::command);
                let old = mem::replace(&mut present, new.clone());
                self.steps.push(Step::ReplaceHook { old, new });
            }
            reloads |= hook.event == Event::Success
                && (hook.name == name || signs.iter().any(|sign| present.contains(sign)));
        }
        if !kind.is_dnsmasq() && self.steps.len() == first {
            return;
        }
        if !reloads {
            self.steps.push(Step::Table {
                text: format!("[[hooks.on_success]]\nname = \"{name}\"\ncommand = {command}\ntimeout = \"10s\"\n"),
                what: format!("the hook {name}, which runs after each change"),
            });
        }
        // An earlier manual has users install the example.
        let by_hand = Path::new(DROP_IN).with_file_name("signal-resolver.conf");
        let present = settings::text(Path::new(DROP_IN)) + &settings::text(&by_hand);
        let is_missing = |line: &&str| {
            let key = line.split_once('=').filter(|_| !line.starts_with('#'));
            key.is_some_and(|(key, _)| !present.lines().any(|line| line.starts_with(key)))
        };
        let lines: Vec<_> = SIGNALS
            .lines()
            .filter(is_missing)
            .map(str::to_owned)
            .collect();
        if node.service == Some(Service::Systemd) && !lines.is_empty() {
            let what = "lets the service send signals".to_owned();
            self.steps.push(Step::Unit { lines, what });
        }
    }

    /// Debian gives the machine's name a loopback address in the hosts file. Pi-hole ignores that line.
    fn own_name(&mut self, node: &OwnNode) {
        let Resolver {
            kind,
            settings,
            container,
        } = &self.resolver;
        let file = Path::new(SYSTEM_HOSTS);
        let text = settings::text(file);
        let is_served = matches!(kind, Kind::Dnsmasq | Kind::AdGuard)
            && settings.reads(file)
            && container.is_none()
            && !is_image();
        let Some((present, name)) = own_name::find(&text).filter(|_| is_served) else {
            return;
        };
        let own = node
            .config
            .peer_address()
            .parse()
            .map(|it: SocketAddr| it.ip());
        // A file that is no UTF-8 cannot be edited.
        match own.ok().filter(|ip| !ip.is_loopback() && files::read(file).is_ok()) {
            Some(address) if address.to_string() != present => {
                let name = name.to_owned();
                self.steps.push(Step::OwnAddress { name, address });
            }
            None if present == own_name::LOOPBACK => self.notes.push(format!(
                "{kind} gives devices the address 127.0.1.1 for {name}, also beside the address of a host with that name: in \
                 {SYSTEM_HOSTS}, replace 127.0.1.1 with the address of this machine, and restart {kind}."
            )),
            _ => {}
        }
    }

    /// The line for a hosts file that dnsmasq does not read yet.
    fn hosts_file(&mut self, hosts: &Path) {
        if !self.reads(hosts) {
            self.line(
                self.file_line("addn-hosts", hosts),
                "so it reads the hosts file",
            );
        }
    }

    /// `local=` for the domains of the arguments, and those for which it is safe.
    async fn local_domains(&mut self, arguments: &Connect, names: &[Hostname]) {
        let mut settings = self.resolver.settings.clone();
        let why = "so these names resolve at once without the Internet";
        for domain in &arguments.local {
            if !local_domain::is_local(&settings, domain) && self.keeps_local(domain.as_str()) {
                let line = format!("local=/{}/", domain.as_str());
                settings.extend(Settings::of_file(&line));
                self.line(line, why);
            }
        }
        let own = self
            .server
            .map(|server| format!("{}#{}", server.ip(), server.port()));
        let served = settings::served(&settings, self.address).await;
        let is_multicast = |name: &&Hostname| name.as_str().ends_with(".local");
        if let Some(first) = names.iter().find(is_multicast) {
            self.notes.push(format!(
                "Many devices do not ask the resolver for names such as {first}: .local is reserved for multicast DNS."
            ));
        }
        let names = names.iter().filter(|name| !is_multicast(name));
        for (domain, safety) in local_domain::examine(&settings, &served, names) {
            let domain = domain.as_str();
            match safety {
                // The node has all its names.
                Safety::Forwarded(server) if own.as_ref() == Some(&server) => {}
                Safety::Safe if self.keeps_local(domain) => self.line(format!("local=/{domain}/"), why),
                Safety::Safe => {}
                Safety::Addressed(_) => self.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}. Import that line, delete it, \
                     and run `router-hosts dns connect --apply`."
                )),
                _ => self.details.push(format!(
                    "Unknown names in {domain} still go to the upstream server, because {safety}. While that server is off, such \
                     a lookup can take 15 s. If this machine has all names in {domain}, run `router-hosts dns connect --apply \
                     --local {domain}`."
                )),
            }
        }
    }

    /// Notes that a step keeps `domain` from the upstream servers. Returns false if that step must not be taken.
    fn keeps_local(&mut self, domain: &str) -> bool {
        let is_spared = self.spared.iter().any(|it| it.as_str() == domain);
        if !is_spared {
            self.kept_local.extend(Hostname::parse(domain));
        }
        !is_spared
    }

    /// A line for dnsmasq; only a note if it reads no lines of this command.
    fn line(&mut self, line: String, why: &'static str) {
        match takes_lines(&self.resolver) {
            true if self.resolver.kind == Kind::OpenWrt && !is_in_uci(&line) => self.notes.push(
                format!("Add `{line}` to /etc/dnsmasq.conf yourself, and restart dnsmasq, {why}."),
            ),
            true => self.steps.push(Step::Line { line, why }),
            false => self.notes.push(format!(
                "Add `{line}` to the settings of {} yourself, {why}.",
                self.resolver.kind
            )),
        }
    }
}

fn only_zones_key(is_set: bool) -> Step {
    Step::Key {
        table: "resolver",
        key: "only_zones",
        value: if is_set { "true" } else { "" }.to_owned(),
    }
}

fn path_line(option: &str, path: &Path) -> String {
    let path = path.to_string_lossy();
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
    match path.chars().all(is_plain) {
        true => format!("{option}={path}"),
        false => format!(
            "{option}=\"{}\"",
            path.replace('\\', r"\\").replace('"', "\\\"")
        ),
    }
}

/// The hosts that the node has written into its file.
pub(crate) fn published(path: &Path) -> Result<Vec<HostFields>, Failure> {
    let unusable = |cause: &dyn std::fmt::Display| {
        let failure = Failure::of(
            reasons::SETUP,
            format!("cannot read {}: {cause}", path.display()),
        );
        failure.hint("correct that, then run the command again")
    };
    let file = match fs::read(path) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.map_err(|cause| unusable(&cause))?,
    };
    let found = block::find(&file).map_err(|cause| unusable(&cause))?;
    let own = found.map_or(file.as_slice(), |block| block.inside);
    if render::header(own).is_none() {
        return Ok(Vec::new());
    }
    let parsed = hosts_file::parse(own).map_err(|cause| unusable(&cause))?;
    Ok(parsed.rows.into_iter().map(|row| row.host).collect())
}

/// The resolver's address: from the node's configuration, else as typed, else from the resolver's settings.
fn address(
    node: &OwnNode,
    resolver: &Resolver,
    typed: Option<SocketAddr>,
) -> Result<SocketAddr, Failure> {
    match (node.config.resolver, typed) {
        // The address of a container replaces one on loopback.
        (Some(present), Some(typed)) if present != typed && !resolver.has_own_network() => {
            Err(Failure::usage(format!(
                "{} names the resolver {present}: correct it there, or omit --address",
                node.path.display()
            )))
        }
        (present, typed) => {
            let found = present.or(typed).or_else(|| match resolver.kind {
                Kind::Unbound => Some(unbound::address()),
                _ => resolver.settings.address(),
            });
            Ok(found.unwrap_or((Ipv4Addr::LOCALHOST, 53).into()))
        }
    }
}

/// Whether the resolver reads the lines that this command can write.
fn takes_lines(resolver: &Resolver) -> bool {
    match resolver.kind {
        kind if resolver.container.is_some() => kind.is_dnsmasq(),
        Kind::Dnsmasq => settings::would_read(&resolver.settings, Path::new(DNSMASQ_FILE)),
        // Pi-hole 5 has no such file.
        Kind::PiHole => Path::new(settings::PIHOLE_TOML).exists(),
        Kind::OpenWrt => true,
        Kind::AdGuard | Kind::Unbound | Kind::Other => false,
    }
}

/// Why the steps could not make this resolver answer the names, and what to do.
fn obstacle(node: &OwnNode, resolver: &Resolver) -> Option<String> {
    let (kind, settings, hosts) = (resolver.kind, &resolver.settings, &node.config.hosts_path);
    let (path, config) = (hosts.display(), node.path.display());
    let is_system = hosts == Path::new(SYSTEM_HOSTS);
    let is_read = settings.reads(hosts);
    Some(match kind {
        Kind::Unbound if resolver.container.is_some() || !unbound::would_read() => format!(
            "This command connects an Unbound whose {} includes unbound.conf.d, outside of a container: run `router-hosts \
             dns connect other --apply`, and add the auth-zone of docs/resolvers.md",
            unbound::CONFIG
        ),
        _ if node.service.is_none() && is_image() => {
            "The container of the node does not run: start it, and run `router-hosts dns connect --apply` in it".to_owned()
        }
        _ if node.service.is_none() => {
            format!(
                "The node is no service of systemd or procd: add [resolver] and the hook to {config} (docs/resolvers.md)"
            )
        }
        Kind::Unbound | Kind::Other => return None,
        _ if resolver.container.is_some() || is_image() => return None,
        // Its jail would keep the file that the node replaces.
        Kind::AdGuard if is_openwrt() && (!is_read || settings::text(Path::new(ADGUARD_SERVICE)).contains("procd_add_jail")) => {
            "On OpenWrt, AdGuard Home cannot follow the hosts file: run `router-hosts dns connect other --apply`, and add \
             the rule that this command prints"
                .to_owned()
        }
        _ if is_read || settings.is_only_for_dhcp() => return None,
        Kind::AdGuard => {
            format!("AdGuard Home reads only {SYSTEM_HOSTS}: write that as `path` into {config}")
        }
        _ if is_system => format!(
            "{kind} does not read {path}, because it has no-hosts: remove that setting, or add `addn-hosts={path}`, and \
             restart it"
        ),
        Kind::OpenWrt if hosts.parent() == Some(Path::new(OPENWRT_HOSTS)) => format!(
            "dnsmasq does not read {path}, because it has ignore_hosts_dir: run `uci set \
             'dhcp.@dnsmasq[0].ignore_hosts_dir=0' && uci commit dhcp && service dnsmasq reload`"
        ),
        // Its jail would keep the file that the node replaces.
        Kind::OpenWrt => format!(
            "dnsmasq does not read {path}: write a file in {OPENWRT_HOSTS} as `path` into {config}"
        ),
        _ if !takes_lines(resolver) || path.to_string().contains(char::is_control) => {
            format!(
                "{kind} does not read {path}: add that file as `addn-hosts` to its settings, and restart it"
            )
        }
        _ => return None,
    })
}
