//! The virtual addresses of this machine, which keepalived holds. Nothing here needs a node or a majority.

mod admission;
mod arp;
mod counters;
mod dhcp;
mod hearing;
mod keepalived;
mod last;
mod lease_wait;
mod mistakes;
mod obstacles;
pub(crate) mod precheck;
mod process;
mod report;
mod rounds;
mod service;
mod users_keepalived;
mod watchdog;

pub(crate) use dhcp::{name_dhcp_servers, openwrt_steps};
pub(crate) use keepalived::install_command;
pub use keepalived::run;
pub(crate) use last::{holds_one, refuse_known_last, refuse_last, warn_of_last};
pub use process::become_keepalived;
pub use report::{VipAdded, VipRemoved};
pub(crate) use users_keepalived::{UsersKeepalived, note_way_back};

use crate::User;
use crate::lan::EarlyProbe;
use crate::machine_names::MachineNames;
use crate::resolver::pinning;
use crate::resolver::{Kind, find::Resolver};
use crate::system::node_client::client_of_node;
use crate::system::{Service, require_linux, require_root};
use client::client_files::{ClientFiles, absolute, unusable};
use client::command::in_one_thread;
use client::output::shell_word;
use client::settings::SYSTEM_DIRECTORY;
use client::signals::Interrupt;
use client::{Client, atomic_file};
use diagnosis::dns::{Reports, judge};
use findings::faults::resolver::ResolverFault;
use findings::faults::vip::dhcp_warning;
use findings::faults::vip_machine::{PERMIT_VRRP, permit_before_rule};
use findings::{Obstacle, Subject};
use lease_wait::LeaseWait;
use reports::existing::{Existing, Unchanged, WithChanged};
use reports::failure::{Failure, reasons};
use reports::status::{NodeStatus, Status, Verdict, VipState};
use std::cell::LazyCell;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU8;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use vip::questions::Asker;
use vip::vrrp::{Advertisement, Listener};
use vip::{Interfaces, Vip};

/// Asks the resolver at `address`; with `beside`, at the address that this machine has in the same network.
pub fn check(mut address: SocketAddr, beside: bool, pihole: bool) -> Result<(), Failure> {
    if let (IpAddr::V4(ip), true) = (address.ip(), beside) {
        address.set_ip(lan_of(&Interfaces::list(), ip)?.1.into());
    }
    ask(address, None, pihole)
}

/// Asks the resolver at `address` once, maybe `from` an address.
fn ask(address: SocketAddr, from: Option<IpAddr>, pihole: bool) -> Result<(), Failure> {
    in_one_thread(async {
        let answer = Asker::once(pihole).ask(address, from).await;
        answer.map_err(|cause| {
            let message = format!("the resolver at {address} does not answer: {cause}");
            Failure::of(reasons::RESOLVER_SILENT, message)
        })
    })
}

/// Fails unless `address` is in a network of this machine, and this kind of installation can hold it.
pub(crate) fn check_place(address: Ipv4Addr) -> Result<(), Failure> {
    Settings::of(None, false)?;
    lan_of(&Interfaces::list(), address).map(drop)
}

/// The interface whose network has `ip`, and the own address there.
fn lan_of(interfaces: &Interfaces, ip: Ipv4Addr) -> Result<(String, Ipv4Addr), Failure> {
    let found = interfaces
        .lan_of(ip)
        .map(|(name, own)| (name.to_owned(), own.ip));
    found.ok_or_else(|| {
        let own = interfaces
            .all()
            .filter(|(ip, _)| ip.is_ipv4() && !ip.is_loopback());
        let own: Vec<_> = own.map(|(ip, name)| format!("{ip} on {name}")).collect();
        Failure::usage(format!(
            "{ip} is no address of a device in a network of this machine, which has {}",
            own.join(", ")
        ))
    })
}

/// The virtual addresses of this machine, and the service manager that runs keepalived.
pub struct Settings {
    path: PathBuf,
    all: Vec<Vip>,
    service: Option<Service>,
}

impl Settings {
    /// Reads the settings in `dir`, or else in the directory of the system. Only root may change them.
    pub fn of(dir: Option<&Path>, no_service: bool) -> Result<Self, Failure> {
        require_linux("a virtual IP")?;
        if node_config::image::is_image() {
            return Err(Failure::usage(
                "a virtual IP needs the package on the machine, not the image: see docs/start/docker.md, Pi-hole in a container",
            ));
        }
        require_root(
            "only root can change the addresses of this machine: run the command with sudo",
        )?;
        let service = if no_service { None } else { Service::find()? };
        let directory = absolute(dir.unwrap_or(Path::new(SYSTEM_DIRECTORY)))?;
        Self::read(&directory, service)
    }

    fn read(directory: &Path, service: Option<Service>) -> Result<Self, Failure> {
        let path = directory.join(vip::FILE);
        Ok(Self {
            all: read(&path)?,
            path,
            service,
        })
    }

    /// The command that removes `address`.
    fn removal(&self, address: Ipv4Addr) -> String {
        let directory = shell_word(&atomic_file::directory(&self.path).to_string_lossy());
        let place = self
            .service
            .map_or(format!(" --no-service --dir {directory}"), |_| {
                String::new()
            });
        format!("router-hosts vip remove {address}{place}")
    }

    fn has_node(&self) -> bool {
        self.path.with_file_name("node.toml").exists()
    }

    /// A client of the cluster, with its status; `None` if no node answers.
    async fn status(&self) -> Option<(Client, Status)> {
        let files = ClientFiles::new(atomic_file::directory(&self.path));
        let limit = Some(Duration::from_secs(4));
        let mut client = client_of_node(&files, limit).await.ok()?;
        let status = client.status_without_hashes().await.ok()?;
        Some((client, status))
    }

    /// The same with only the nodes.
    async fn cluster(&self) -> Option<(Client, Vec<NodeStatus>)> {
        let (client, status) = self.status().await?;
        Some((client, status.nodes))
    }

    /// Plans the hosts for the machines of `address`; `None` without a running node or a quorum.
    async fn machine_names(
        &self,
        address: Ipv4Addr,
    ) -> Result<Option<(Client, MachineNames)>, Failure> {
        let Some((mut client, status)) = self.status().await else {
            return Ok(None);
        };
        if status.verdict == Verdict::NoQuorum {
            return Ok(None);
        }
        let interfaces = Interfaces::list();
        let Some(own) = status
            .nodes
            .iter()
            .find(|node| node.reachable && is_own_node(node, &interfaces))
        else {
            return Ok(None);
        };
        let names = MachineNames::plan(&mut client, own.id, &address.to_string()).await?;
        Ok(Some((client, names)))
    }

    /// Adds those hosts, and returns whether any were missing. A failure does not keep the address from working.
    fn share_machine_names(&self, address: Ipv4Addr, user: &impl User) -> bool {
        let mut were_missing = false;
        let shared = in_one_thread(async {
            let Some((mut client, names)) = self.machine_names(address).await? else {
                user.warn("the names of the machines are unchecked; run this command again when the cluster accepts changes");
                return Ok(());
            };
            were_missing = !names.is_empty();
            names.apply(&mut client, user).await
        });
        if let Err(Failure { message, .. }) = shared {
            user.warn(&format!("some resolvers may lack the names of the machines: {message}; correct that, and run this command again"));
        }
        were_missing
    }

    /// Waits until the row of this machine agrees with its file about `address`. Returns false if the cluster could store
    /// that, and has not.
    async fn until_stored(&self, address: Ipv4Addr, written: &[Vip]) -> bool {
        let interfaces = Interfaces::list();
        let is_written = written.iter().any(|vip| vip.address == address);
        let Some((mut client, nodes)) = self.cluster().await.filter(|_| self.has_node()) else {
            return true;
        };
        let own = nodes
            .iter()
            .filter(|node| node.reachable && is_own_node(node, &interfaces));
        let (own, end) = (
            Vec::from_iter(own.map(|it| it.id)),
            Instant::now() + STORE_TIME,
        );
        while Instant::now() < end {
            if let Ok(status) = client.status_without_hashes().await {
                let rows = status.machines.iter().filter(|row| own.contains(&row.node));
                let is_stored = rows
                    .flat_map(|row| &row.addresses)
                    .any(|it| it.address == address.to_string());
                if is_stored == is_written || own.is_empty() {
                    return true;
                }
                if status.verdict == Verdict::NoQuorum {
                    break;
                }
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        false
    }

    /// Stops the service, which hands the addresses over, and starts it again with `new`.
    fn replace(&self, new: &[Vip]) -> Result<(), Failure> {
        let text = vip::text(new).map_err(Failure::usage)?;
        if let Some(service) = self.service.filter(|_| !self.all.is_empty()) {
            service::stop(service)?;
            keepalived::release(&self.all)?;
        }
        let written = match new.is_empty() {
            true => fs::remove_file(&self.path),
            false => fs::create_dir_all(atomic_file::directory(&self.path))
                .and_then(|()| atomic_file::replace(&self.path, text.as_bytes()).flatten())
                // The node reads it, whatever the umask is.
                .and_then(|()| fs::set_permissions(&self.path, fs::Permissions::from_mode(0o644))),
        };
        written.map_err(|cause| unusable(&self.path, &cause))?;
        self.service
            .filter(|_| !new.is_empty())
            .map_or(Ok(()), service::start)
    }

    fn without(&self, address: Ipv4Addr) -> Vec<Vip> {
        self.all
            .iter()
            .filter(|it| it.address != address)
            .cloned()
            .collect()
    }
}

fn read(path: &Path) -> Result<Vec<Vip>, Failure> {
    vip::read(path).map_err(|cause| {
        Failure::usage(cause)
            .hint("correct the file, or delete it and run `router-hosts vip add` again")
    })
}

/// An address to share.
#[derive(Debug)]
pub struct Add {
    /// A free address in a network of this machine.
    pub address: Ipv4Addr,
    /// Whether this machine takes the address back from a machine that is no better. `None`: as before; for a new
    /// address, the node then derives that from the resolvers.
    pub prefer: Option<bool>,
    /// A second address that moves with the first.
    pub ipv6: Option<Ipv6Addr>,
    /// The id of VRRP; `None`: the last byte of the address.
    pub router_id: Option<NonZeroU8>,
    /// Whether the rank ignores the upstream server.
    pub no_upstream_check: bool,
    /// Whether a second address in one network, and the replacement of the user's keepalived, need no question.
    pub yes: bool,
}

impl Add {
    fn chosen_router_id(&self) -> NonZeroU8 {
        let [.., last] = self.address.octets();
        self.router_id
            .or(NonZeroU8::new(last))
            .unwrap_or(NonZeroU8::MAX)
    }
}

/// The wanted virtual IP, if this machine shares it, its service runs, and the cluster has the names of its machines.
/// Fails if it has other options.
pub fn existing(settings: &Settings, wanted: &Add) -> Result<Option<Unchanged<Vip>>, Failure> {
    let Some(found) = settings
        .all
        .iter()
        .find(|vip| vip.address == wanted.address)
    else {
        return Ok(None);
    };
    let mut existing = Existing::new(format!("the virtual IP {}", found.address));
    existing.compare_given("--prefer", Some(found.prefer), wanted.prefer);
    if wanted.prefer == Some(false) {
        existing.compare("--no-prefer", [found.no_prefer], [true]);
    }
    existing.compare("--ipv6", found.ipv6, wanted.ipv6);
    existing.compare(
        "--router-id",
        [found.router_id],
        [wanted.chosen_router_id()],
    );
    existing.compare(
        "--no-upstream-check",
        [found.no_upstream_check],
        [wanted.no_upstream_check],
    );
    let unchanged =
        existing.unchanged(found.clone(), "omit --if-not-exists to change the options")?;
    // `add` reports a failure.
    let lacks_names = in_one_thread(async {
        let planned = settings.machine_names(wanted.address).await?;
        Ok(planned.is_some_and(|(_, names)| !names.is_empty()))
    });
    if lacks_names.unwrap_or(true) {
        return Ok(None);
    }
    Ok((settings.service.is_none() || vip::is_running()).then_some(unchanged))
}

/// Tests an address, and shares it. `progress` is called before the slow steps, and its result is dropped after them.
pub fn add<P>(
    settings: Settings,
    arguments: &Add,
    user: &impl User,
    progress: impl Fn() -> P,
) -> Result<WithChanged<VipAdded>, Failure> {
    let (interfaces, address) = (Interfaces::list(), arguments.address);
    let before = settings.all.iter().find(|it| it.address == address);
    let replaced = UsersKeepalived::in_use(address, settings.service);
    if let Some(replaced) = &replaced {
        replaced.check_replaceable(address, arguments.ipv6, settings.service)?;
    }
    let is_own = |ip: &IpAddr| {
        let is_virtual = before.is_some_and(|vip| vip.addresses().any(|known| known == *ip))
            || replaced.as_ref().is_some_and(|replaced| replaced.has(*ip));
        interfaces.have(*ip) && !is_virtual
    };
    let wanted = [Some(address.into()), arguments.ipv6.map(IpAddr::V6)];
    if let Some(ip) = wanted.into_iter().flatten().find(is_own) {
        return Err(admission::own_address(ip));
    }
    let ((interface, own), resolver) = (lan_of(&interfaces, address)?, Resolver::find(None));
    let new = Vip {
        address,
        interface,
        router_id: arguments.chosen_router_id(),
        prefer: arguments
            .prefer
            .unwrap_or(before.is_some_and(|vip| vip.prefer)),
        no_prefer: match arguments.prefer {
            Some(prefer) => !prefer,
            None => before.is_some_and(|vip| vip.no_prefer),
        },
        pihole: resolver
            .as_ref()
            .is_some_and(|resolver| resolver.kind.profile().is_pihole),
        ipv6: arguments.ipv6,
        no_upstream_check: arguments.no_upstream_check,
    };
    let all = [settings.without(address), vec![new.clone()]].concat();
    vip::text(&all).map_err(Failure::usage)?;
    let mut warnings = Vec::from_iter(keepalived::age_warning(&keepalived::find_or_offer(user)?));
    let node_config = settings.path.with_file_name("node.toml");
    let early_probe = EarlyProbe::begin(&node_config, Some(&new.interface));
    let (bar, listener) = (progress(), Listener::open(own));
    let is_here = interfaces.have(address.into());
    let heard = LazyCell::new(|| {
        let is_in_lan = |from| interfaces.lan_of(from).is_some_and(|lan| lan.1.ip == own);
        // The first machine of the group has tested its id.
        let is_group_to_join = |group: &Advertisement| {
            replaced.is_none()
                && is_in_lan(group.from)
                && group.addresses.contains(&address)
                && group.router_id == new.router_id.get()
        };
        let mut heard = listener?.heard_until(is_group_to_join)?;
        heard.retain(|group| is_in_lan(group.from));
        std::io::Result::Ok(heard)
    });
    let advertised = || {
        heard
            .iter()
            .flatten()
            .rfind(|it| it.addresses.contains(&address))
            .cloned()
    };
    admission::check_outside_pool(address, resolver.as_ref())?;
    let nodes = if replaced.is_some() {
        // Whichever machine of the user answers at the address, it is meant for DNS.
        let cluster = in_one_thread(async { Ok(settings.cluster().await) })?;
        cluster.map(|(_, nodes)| nodes).unwrap_or_default()
    } else {
        in_one_thread(admission::check_free(&new, is_here, &settings, advertised))?
    };
    let trial = admission::Trial {
        address,
        ipv6: new.ipv6,
        interface: &new.interface,
        own,
        resolver: resolver.as_ref(),
    };
    trial.at_own_address()?;
    trial.at_new_address(is_here)?;
    match &*heard {
        Ok(heard) => {
            let mut lasting = heard.clone();
            lasting.retain(|group| replaced.as_ref().is_none_or(|old| !old.has_sent(group)));
            warnings.extend(mistakes::check_id(&new, before.is_some(), &lasting)?);
        }
        Err(cause) => warnings.push(format!(
            "cannot test whether the id of VRRP is free: {cause}"
        )),
    }

    // The LAN of another site may have the same address, so the holder must be a neighbour.
    let hears_holder = if advertised().is_some() {
        Some(true)
    } else if heard.is_ok() && !is_here && is_advertised(&nodes, address) {
        admission::neighbour(address.into(), &new.interface).map(|_| false)
    } else {
        None
    };
    match in_one_thread(hearing::check(address, hears_holder)) {
        Err(failure) if before.is_some() => {
            warnings.push(format!("{}: {PERMIT_VRRP}", failure.message))
        }
        checked => checked?,
    }

    let looks = in_one_thread(async { Ok(obstacles::rules(&new, own).await) })?;
    // nftables also lists the rules of a current iptables.
    let rule = looks.iter().flatten().flatten().next();
    let ipv6 = new.ipv6.map(|ip| ip.to_string()).unwrap_or_default();
    warnings.extend(rule.map(|rule| {
        let filtered = Obstacle::Filtered { rule: rule.clone() };
        format!(
            "{filtered}: {}",
            permit_before_rule(&address.to_string(), &ipv6)
        )
    }));
    warnings.extend(
        looks
            .into_iter()
            .find_map(Result::err)
            .map(|it| it.to_string()),
    );
    let others = Vec::from_iter(nodes.iter().filter(|it| !is_own_node(it, &interfaces)));
    warnings.extend(mistakes::of_ipv6(&new, &others, &interfaces));
    let here = nodes.iter().filter(|it| is_own_node(it, &interfaces));
    warnings.extend(here.filter_map(|node| {
        let name = node
            .resolver
            .as_ref()?
            .localised_names
            .get(&own.to_string())?;
        let (name, address) = (name.clone(), address.to_string());
        let finding = Subject::node(&node.name).has(ResolverFault::NotLocalised { name, address });
        let described = finding.describe();
        Some(format!("{}: {}", described.fact, described.remedy))
    }));
    let own_node = nodes
        .iter()
        .find(|it| it.reachable && is_own_node(it, &interfaces));
    let is_doubtful = |it: &&NodeStatus| it.resolver.as_ref().is_none_or(|it| it.problem.is_some());
    warnings.extend(
        own_node
            .filter(is_doubtful)
            .map(|it| last::unconfirmed(&it.name, address)),
    );
    if nodes.is_empty() && !settings.has_node() {
        warnings.push(format!(
            "this machine is no node, so no other one can share the address: {SET_UP}"
        ));
    }
    drop(bar);
    warnings.iter().for_each(|it| user.warn(it));
    let other_address = mistakes::other_address(&new, &nodes, &interfaces);
    if let Some((other, node)) = other_address
        && !arguments.yes
    {
        let fact = format!("{node} has {other} in this network");
        confirm_second(address, &fact, user)?;
    }
    if let Some(replaced) = &replaced
        && !arguments.yes
    {
        in_one_thread(replaced.confirm(address, user))?;
    }
    // The names come first, because the address may move here at once.
    let has_new_names = own_node.is_some() && settings.share_machine_names(address, user);

    let bar = progress();
    LeaseWait::of(&settings, address).cancel()?;
    let changed = before != Some(&new)
        || replaced.is_some()
        || settings
            .service
            .is_some_and(|service| !service::works_with(service, &settings.all));
    let is_held_elsewhere = !is_here && is_held(&nodes, address);
    let start = || {
        if changed {
            settings.replace(&all)?;
        } else if let Some(service) = settings.service {
            service::enable(service)?;
        }
        if settings.service.is_none() {
            return Ok(());
        }
        service::until_started(address, || {
            is_held_elsewhere || admission::neighbour(address.into(), &new.interface).is_some()
        })
    };
    // The report of a node that has just taken the address may not say so yet.
    let is_shared = others.iter().any(|node| state_on(node, address).is_some());
    match settings.service {
        Some(service) if replaced.is_some() => {
            users_keepalived::replace(&settings, service, &new, is_shared, start)?;
        }
        _ => start()?,
    }
    let is_stored = in_one_thread(async {
        let is_stored = settings.until_stored(address, &all).await;
        if settings.service.is_some() {
            service::until_reported(&settings, address).await;
        }
        Ok(is_stored)
    })?;
    drop(bar);
    if replaced.is_some() {
        user.note("Your keepalived is stopped and disabled.");
        if !is_shared {
            user.note(&format!(
                "Set up its other machines next. Until then, one of them has {address}, too, and the status reports that."
            ));
        }
    }
    if !is_stored {
        user.warn(&format!("the cluster has not stored {address} yet, so a backup lacks it: see `router-hosts status`"));
    }
    match settings.service {
        Some(_) => drop(in_one_thread(pinning::offer(user))?),
        None => pinning::warn(user),
    }
    if settings.service.is_some() && settings.has_node() {
        in_one_thread(pinning::warn_of_loop(user))?;
    }
    let is_in_lan = |ip| ip == own || interfaces.lan_of(ip).is_some_and(|(_, lan)| lan.ip == own);
    let lacks = |node: &&NodeStatus| {
        other_address.is_none()
            && node.resolver.is_some()
            && state_on(node, address).is_none()
            && mistakes::can_share(node, own_node, is_in_lan)
    };
    let status = in_one_thread(async { Ok(settings.status().await) })?;
    let is_leased = vip::depends_on_dhcp(new.address);
    let has_static_peer = status
        .as_ref()
        .is_some_and(|(_, status)| dhcp::has_static_peer(&new, own, status));
    if is_leased && !has_static_peer {
        user.warn(&dhcp_warning(&address.to_string()));
    }
    if let Some((_, status)) = &status {
        warn_of_unshared_names(status, address, user);
        warn_of_short_names(status, user);
        warn_of_single_upstream(status, address, &interfaces, user);
    }
    let is_chosen = status
        .as_ref()
        .zip(own_node)
        .is_some_and(|((_, status), own)| is_preferred(status, own.id, address));
    let routers = status.map(|(_, status)| status.routers).unwrap_or_default();
    let files = ClientFiles::new(atomic_file::directory(&settings.path));
    let probe = in_one_thread(async {
        Ok(crate::lan::described(
            &files,
            Some(&new.interface),
            early_probe,
            client::doctor::probe_result,
            user,
        )
        .await)
    })?;
    let advice =
        dhcp::advice(&new, resolver.as_ref(), &routers).after_probe(address, &probe.dhcp_servers);
    let report = VipAdded {
        address,
        ipv6: new.ipv6,
        is_preferred: new.prefer || (is_chosen && !new.no_prefer),
        interface: new.interface,
        resolver: Kind::of(resolver.as_ref()).to_string(),
        is_running: settings.service.is_some(),
        missing_on: others
            .into_iter()
            .filter(lacks)
            .map(|node| node.name.clone())
            .collect(),
        dhcp_place: advice.place,
        dhcp_servers: probe
            .dhcp_servers
            .into_iter()
            .map(|server| server.name)
            .collect(),
        dhcp_setting: advice.setting,
        dhcp_ipv6_setting: advice.ipv6_setting,
        dhcp_commands: advice.commands,
        router_with_copy: advice.copy,
        probe_result: probe.sentences,
        config: settings.path,
    };
    Ok(WithChanged {
        report,
        changed: changed || has_new_names,
    })
}

/// Names the entries that would come and go as `address` moves between its machines.
fn warn_of_unshared_names(status: &Status, address: Ipv4Addr, user: &impl User) {
    let judgement = status.judgement();
    let address = address.to_string();
    for service in judgement.at(&address) {
        for step in client::doctor::unshared_advice(service) {
            let Some(command) = step.command else {
                user.warn(&step.text);
                continue;
            };
            user.warn(&format!(
                "{}. On {}:\n  {command}",
                step.text,
                step.on.join(", ")
            ));
        }
    }
}

/// Names the hosts whose full names would end at a virtual IP together with a router.
fn warn_of_short_names(status: &Status, user: &impl User) {
    for warning in client::doctor::short_name_warnings(&status.judgement()) {
        user.warn(&warning);
    }
}

/// Names the machines of `address` that would take it over without Internet names.
fn warn_of_single_upstream(
    status: &Status,
    address: Ipv4Addr,
    interfaces: &Interfaces,
    user: &impl User,
) {
    // The reports of the node and of its virtual IPs lag behind a restart, and behind the servers that this command has pinned.
    let present = crate::resolver::upstream::of(Resolver::find(None).as_ref());
    let present = Vec::from_iter(present.iter().map(IpAddr::to_string));
    let own = status
        .nodes
        .iter()
        .find(|node| is_own_node(node, interfaces));
    let mut answer = status.answer.clone();
    for node in &mut answer.nodes {
        if present.is_empty() || own.is_none_or(|own| own.id != node.id) {
            continue;
        }
        if let Some(check) = &mut node.resolver {
            check.upstream_servers.clone_from(&present);
        }
        for report in &mut node.vips {
            report.upstream_servers.clone_from(&present);
        }
    }

    let judgement = judge(&Reports::of(&answer));
    let mut sharing = Vec::from_iter(&status.nodes);
    sharing.retain(|node| is_own_node(node, interfaces) || state_on(node, address).is_some());
    for machine in &judgement.machines {
        if sharing.iter().any(|node| node.id == machine.node.id)
            && let Some(upstream) = judgement.only_upstream(machine)
        {
            user.warn(&format!(
                "{name} asks only {} for Internet names, so they end if that machine fails: on {name}, remove that server from \
                 the settings of dnsmasq, and run `router-hosts dns connect --apply --upstream IP`",
                upstream.name(),
                name = machine.name()
            ));
        }
    }
}

/// Asks about a second address in one network, which is probably a typo.
fn confirm_second(address: Ipv4Addr, fact: &str, user: &impl User) -> Result<(), Failure> {
    if !user.is_present() {
        return Err(
            Failure::of(reasons::NO_TERMINAL, format!("{fact}; nothing was changed")).hint(
                format!("if {address} is no typo, run `router-hosts vip add {address} --yes`"),
            ),
        );
    }
    let question = format!("{fact}. Add {address} as a second address?");
    match in_one_thread(async { user.affirms(&question, &mut Interrupt::watch()).await })? {
        true => Ok(()),
        false => Err(Failure::of(reasons::DECLINED, "nothing was changed")),
    }
}

/// The advice for a machine that is no node.
const SET_UP: &str = "run `router-hosts init` on the first machine, and `join` on the others";

/// A leader of version 0.4 stores a row after 16 s.
const STORE_TIME: Duration = Duration::from_secs(20);

fn state_on(node: &NodeStatus, address: Ipv4Addr) -> Option<VipState> {
    node.vips
        .iter()
        .find(|it| it.address == address.to_string())
        .map(|it| it.state)
}

fn is_held(nodes: &[NodeStatus], address: Ipv4Addr) -> bool {
    let mut all = nodes.iter().flat_map(|it| &it.vips);
    all.any(|it| it.is_here && it.address == address.to_string())
}

/// Whether the node `id` reports that `address` prefers its machine.
fn is_preferred(status: &Status, id: u64, address: Ipv4Addr) -> bool {
    let own = status.answer.nodes.iter().filter(|node| node.id == id);
    own.flat_map(|node| &node.vips)
        .any(|vip| vip.is_preferred && vip.address == address.to_string())
}

/// Whether a node holds `address`, and its keepalived runs.
fn is_advertised(nodes: &[NodeStatus], address: Ipv4Addr) -> bool {
    nodes
        .iter()
        .any(|node| state_on(node, address) == Some(VipState::Holds))
}

fn is_own_node(node: &NodeStatus, interfaces: &Interfaces) -> bool {
    node.address
        .parse()
        .is_ok_and(|it: SocketAddr| interfaces.have(it.ip()))
}

/// Hands an address over, and stops sharing it. Without `force`, another node or the user's keepalived must be able to take
/// it, or the DHCP leases that name it must have ended.
pub fn remove(
    settings: &Settings,
    address: Ipv4Addr,
    force: bool,
    user: &impl User,
) -> Result<VipRemoved, Failure> {
    let Some(vip) = settings.all.iter().find(|vip| vip.address == address) else {
        let message = format!("{address} is not a virtual IP of this machine");
        return Err(Failure::of(reasons::NOT_FOUND, message).hint("see `router-hosts vip list`"));
    };
    let _leaving = in_one_thread(async {
        if force {
            last::warn_of_leases(settings, address, user).await;
            return Ok(None);
        }
        last::refuse_in_use(settings, vip).await
    })?;

    let rest = settings.without(address);
    settings.replace(&rest)?;
    LeaseWait::of(settings, address).cancel()?;
    in_one_thread(last::until_unreported(settings, address))?;
    if !in_one_thread(async { Ok(settings.until_stored(address, &rest).await) })? {
        user.warn(&format!("the cluster has not stored the removal yet, so a backup or a recovery still has {address}: see `router-hosts status`"));
    }
    note_way_back(address, user);
    Ok(VipRemoved {
        removed: address,
        is_stopped: settings.service.is_some(),
    })
}

/// Hands over all addresses of the machine whose node has its files in `directory`, and returns them.
pub(crate) fn remove_all(directory: &Path, service: Option<Service>) -> Result<Vec<Vip>, Failure> {
    let settings = Settings::read(directory, service)?;
    if !settings.all.is_empty() {
        settings.replace(&[])?;
    }
    for vip in &settings.all {
        LeaseWait::of(&settings, vip.address).cancel()?;
    }
    Ok(settings.all)
}
