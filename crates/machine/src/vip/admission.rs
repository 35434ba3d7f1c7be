//! Tests an address before `vip add` stores it: nothing else has it, and the resolver answers there.

use super::{SET_UP, Settings, is_held, state_on};
use crate::resolver::container::PUBLISH;
use crate::resolver::{Kind, find::Resolver};
use crate::system::run;
use client::command::in_one_thread;
use client::{Client, View};
use dnsmasq::Switch;
use findings::faults::lan::{LanFault, SettingsSyntax};
use node_config::Environment;
use proto::convert::Consistency;
use reports::failure::{Failure, reasons};
use reports::status::NodeStatus;
use resolving::lan::{DEVICE_PORT, LanProbe};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};
use vip::vrrp::Advertisement;
use vip::{Interfaces, Vip};

/// Fails if the DHCP server of this machine may give the address to a device.
pub(super) fn check_outside_pool(
    address: Ipv4Addr,
    resolver: Option<&Resolver>,
) -> Result<(), Failure> {
    match resolver.and_then(|resolver| resolver.settings.pool_with(address)) {
        Some(range) => Err(in_use(
            address,
            &format!("the DHCP server of this machine has {range}"),
        )),
        None => Ok(()),
    }
}

/// The failure for an address that this machine has, and does not share.
pub(super) fn own_address(ip: IpAddr) -> Failure {
    let message = format!("{ip} is an address of this machine");
    Failure::of(reasons::VIP_IN_USE, message)
}

fn in_use(address: Ipv4Addr, by: &str) -> Failure {
    Failure::of(reasons::VIP_IN_USE, format!("{address} is in use: {by}"))
}

/// Checks that only nodes have the address. Returns the nodes; none if no node answers.
pub(super) async fn check_free(
    new: &Vip,
    is_here: bool,
    settings: &Settings,
    advertised: impl Fn() -> Option<Advertisement>,
) -> Result<Vec<NodeStatus>, Failure> {
    let address = new.address;
    let taken = |by: &str| Err(in_use(address, by));
    let holder = (!is_here).then(|| neighbour(address.into(), &new.interface));
    let holder = holder.flatten();
    if let Some(second) = new.ipv6
        && neighbour(second.into(), &new.interface).is_some_and(|it| Some(&it) != holder.as_ref())
    {
        let message = format!("{second} is in use: a device answers for it, but not for {address}");
        return Err(Failure::of(reasons::VIP_IN_USE, message));
    }
    let is_answered = holder.is_some();
    // A node needs some seconds to report that it holds the address.
    let end = Instant::now() + Duration::from_secs(5);
    loop {
        let (client, nodes) = settings.cluster().await.unzip();
        let nodes = nodes.unwrap_or_default();
        let has_it = |node: &&NodeStatus| {
            node.address
                .parse()
                .is_ok_and(|it: SocketAddr| it.ip() == address)
        };
        if let Some(node) = nodes.iter().find(has_it) {
            return taken(&format!("it is the address of the node {}", node.name));
        }
        // A name for an address that is shared already is meant for that.
        if let Some(mut client) = client
            .filter(|_| !is_here && nodes.iter().all(|node| state_on(node, address).is_none()))
            && !is_answered
            && let Some(name) = name_of(address, &mut client).await?
        {
            return taken(&format!("{name} has it"));
        }
        if !is_answered || is_held(&nodes, address) {
            return Ok(nodes);
        }
        if nodes.is_empty() && !settings.has_node() {
            let message = format!(
                "{address} is in use, maybe by the machine that is to share it: this machine is no node, so it cannot tell"
            );
            return Err(Failure::of(reasons::VIP_IN_USE, message).hint(SET_UP));
        }
        if Instant::now() > end {
            return match advertised() {
                Some(holder) => check_successor(address, &holder, settings)
                    .await
                    .map(|()| nodes),
                None => taken("a device answers for it, and no node that answers holds it"),
            };
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// An address of the cluster is taken by rank from a machine without a node, as after a restore. A holder with a node may
/// belong to the live cluster, beside which a restore is only tried.
async fn check_successor(
    address: Ipv4Addr,
    holder: &Advertisement,
    settings: &Settings,
) -> Result<(), Failure> {
    if vip::rank::is_without_node(holder.priority)
        && let Some((mut client, _)) = settings.cluster().await
        && has_row(address, &mut client).await?
    {
        return Ok(());
    }
    let from = holder.from;
    let message =
        format!("{address} is in use: {from} holds it with VRRP, and is no node that answers");
    Err(Failure::of(reasons::VIP_IN_USE, message).hint(format!(
        "if that machine is to give it up, run `router-hosts vip remove {address} --force` there, and this command again; \
         if it runs your own keepalived, set up router-hosts there first"
    )))
}

/// Whether a machine of the cluster has or had `address`.
async fn has_row(address: Ipv4Addr, client: &mut Client) -> Result<bool, Failure> {
    let machines = client.status_without_hashes().await?.machines;
    let mut remembered = machines.iter().flat_map(|it| &it.addresses);
    Ok(remembered.any(|it| it.address == address.to_string()))
}

/// A host or a lease with `address`, unless a machine had that as a virtual address.
async fn name_of(address: Ipv4Addr, client: &mut Client) -> Result<Option<String>, Failure> {
    let (text, view) = (
        address.to_string(),
        View {
            consistency: Consistency::Local,
            at: None,
        },
    );
    if has_row(address, client).await? {
        return Ok(None);
    }
    let hosts = client.search_hosts(&text, view).await?.value;
    let host = hosts
        .iter()
        .find(|host| host.address().is_some_and(|it| it.ip() == address));
    if let Some(host) = host {
        return Ok(Some(format!("the host {}", host.hostname)));
    }
    let mut leases = client.leases(None).await?.into_iter().flatten();
    Ok(leases
        .find(|it| it.ip_address == text)
        .map(|it| format!("the lease of {}", it.name)))
}

/// The hardware address of the device that answers for `ip`. An empty datagram makes the kernel ask, which needs no raw
/// socket.
pub(super) fn neighbour(ip: IpAddr, interface: &str) -> Option<String> {
    let text = ip.to_string();
    let forgotten = run(&["ip", "neigh", "flush", "to", &text, "dev", interface]);
    let any = if ip.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
    let sent = UdpSocket::bind(any).and_then(|socket| socket.send_to(&[], (ip, DISCARD_PORT)));
    tracing::debug!(?forgotten, ?sent, "asking for the address");
    // The kernel asks again after a second.
    (0..12).find_map(|_| {
        sleep(Duration::from_millis(100));
        if ip.is_ipv6() {
            // `/proc` has no table of IPv6 neighbours.
            let words = ["neigh", "show", "to", &text, "dev", interface];
            let shown = Command::new("ip").args(words).output().ok()?.stdout;
            let shown = String::from_utf8_lossy(&shown);
            let mut words = shown.split_whitespace().skip_while(|it| *it != "lladdr");
            return words.nth(1).map(str::to_owned);
        }
        let table = fs::read_to_string("/proc/net/arp").unwrap_or_default();
        table.lines().find_map(|line| {
            let words: Vec<_> = line.split_whitespace().collect();
            match *words {
                [ip, _, flags, device, ..] if ip == text && flags != "0x0" => Some(device.into()),
                _ => None,
            }
        })
    })
}

const DISCARD_PORT: u16 = 9;

/// Asks the resolver at the addresses at which devices will.
pub(super) struct Trial<'a> {
    pub(super) address: Ipv4Addr,
    pub(super) ipv6: Option<Ipv6Addr>,
    pub(super) interface: &'a str,
    /// The address of the machine in that network.
    pub(super) own: Ipv4Addr,
    pub(super) resolver: Option<&'a Resolver>,
}

impl Trial<'_> {
    /// Checks that the resolver answers at the machine's own address.
    pub(super) fn at_own_address(&self) -> Result<(), Failure> {
        let Self { own, resolver, .. } = *self;
        if self.ask(own).is_ok() {
            return Ok(());
        }
        if let Some(remedy) = unbound_beside_resolved(self) {
            return Err(self.silent(own, format!("{remedy}, {RESTART}")));
        }
        let opening = in_one_thread(async { Ok(opening_remedy(resolver, own).await) })?;
        let start = if resolver.is_some_and(Resolver::has_own_network) {
            format!("{PUBLISH}, and let it answer all networks")
        } else {
            "start a resolver that answers the devices at that address, and refuses none of them"
                .to_owned()
        };
        Err(self.silent(own, opening.unwrap_or(start)))
    }

    /// Checks that it answers at the new one. Unless that `is_here`, the machine gets it for a moment.
    pub(super) fn at_new_address(&self, is_here: bool) -> Result<(), Failure> {
        let answer = if is_here {
            self.ask(self.address)
        } else {
            on_trial(self, &|| self.ask(self.address))?
        };
        answer.map_err(|_| {
            let remedy = unbound_beside_resolved(self)
                .unwrap_or_else(|| listening_remedy(self.resolver, self.address.into()));
            self.silent(self.address, format!("{remedy}, {RESTART}"))
        })
    }

    /// Asks from the own address: a resolver that replies from another address would otherwise pass.
    fn ask(&self, ip: Ipv4Addr) -> Result<(), Failure> {
        let is_pihole = self
            .resolver
            .is_some_and(|resolver| resolver.kind.profile().is_pihole);
        super::ask((ip, 53).into(), Some(self.own.into()), is_pihole)
    }

    fn silent(&self, ip: Ipv4Addr, remedy: String) -> Failure {
        let name = Kind::of(self.resolver);
        let message = format!("{name} does not answer at {ip}, and nothing was changed");
        Failure::of(reasons::VIP, message).hint(remedy)
    }
}

const RESTART: &str = "restart it, and run the command again";

/// The settings for an Unbound that cannot listen at all addresses, because systemd-resolved has port 53 of 127.0.0.53.
fn unbound_beside_resolved(new: &Trial<'_>) -> Option<String> {
    let resolver = new.resolver?;
    let own = new.own;
    if resolver.kind.profile().syntax != SettingsSyntax::Unbound || resolver.has_own_network() {
        return None;
    }
    let stub = format!(": {:08X}:0035 ", u32::from_ne_bytes([127, 0, 0, 53]));
    if !fs::read_to_string("/proc/net/udp").ok()?.contains(&stub) {
        return None;
    }

    let mut lines = vec!["`ip-freebind: yes`".to_owned()];
    let fixed = [Ipv4Addr::LOCALHOST, own, new.address].map(IpAddr::V4);
    for ip in fixed.into_iter().chain(new.ipv6.map(IpAddr::V6)) {
        lines.push(format!("`interface: {ip}`"));
    }
    let length = Interfaces::list().prefix_length(own)?;
    lines.push(format!("`access-control: {own}/{length} allow`"));
    lines.extend(
        new.ipv6
            .map(|ip| format!("`access-control: {ip}/64 allow`")),
    );
    Some(format!(
        "beside systemd-resolved, Unbound needs {} below `server:`: add the missing lines",
        findings::listed(&lines)
    ))
}

/// The settings that open a resolver to devices, if it answers on loopback and not at the `own` address.
async fn opening_remedy(resolver: Option<&Resolver>, own: Ipv4Addr) -> Option<String> {
    let resolver = resolver.filter(|resolver| !resolver.has_own_network())?;
    let syntax = resolver.kind.profile().syntax;
    let network = Environment::real().network;
    let probe = LanProbe {
        network: &*network,
        resolver: (Ipv4Addr::LOCALHOST, DEVICE_PORT).into(),
        is_unbound: syntax == SettingsSyntax::Unbound,
        host: None,
        preferred: Some(own.into()),
    };
    let (address, failure) = probe.run(None).await?;
    let fault = LanFault {
        address,
        failure: failure?,
        syntax,
        ends_dns: false,
    };
    Some(fault.remedy())
}

/// Why the settings of a dnsmasq keep it from answering at `ip` after a move. It needs no trial, so the service repeats it.
pub(super) fn listening_problem(resolver: &Resolver, ip: IpAddr) -> Option<String> {
    let remedy = || listening_remedy(Some(resolver), ip);
    (!resolver.has_own_network() && !resolver.settings.would_listen_at(ip)).then(|| {
        format!(
            "{} would not listen at {ip} ({}, and restart it)",
            resolver.kind,
            remedy()
        )
    })
}

fn listening_remedy(resolver: Option<&Resolver>, ip: IpAddr) -> String {
    let settings = resolver.map(|resolver| &resolver.settings);
    let names_addresses =
        settings.is_some_and(|settings| settings.listen_addresses().next().is_some());
    let binds_once = settings.is_some_and(|settings| settings.is_on(Switch::BindInterfaces));
    match resolver.and_then(|resolver| resolver.kind.profile().listening_remedy) {
        _ if resolver.is_some_and(Resolver::has_own_network) => PUBLISH.to_owned(),
        Some(remedy) => remedy.to_owned(),
        _ if names_addresses => {
            format!("add `listen-address={ip}` and `bind-dynamic`, without `bind-interfaces`")
        }
        _ if binds_once => "replace `bind-interfaces` by `bind-dynamic`".to_owned(),
        _ => format!(
            "let the resolver listen at all addresses (Knot Resolver: `net.listen('{ip}', 53, {{freebind=true}})`)"
        ),
    }
}

/// Runs `test` while the interface has the address, without answering ARP for it: another machine may hold it.
fn on_trial<T>(
    Trial {
        address, interface, ..
    }: &Trial<'_>,
    test: &dyn Fn() -> T,
) -> Result<T, Failure> {
    let path = format!("/proc/sys/net/ipv4/conf/{interface}/arp_ignore");
    let failed = |cause| Failure::of(reasons::VIP, format!("cannot use {path}: {cause}"));
    let before = fs::read_to_string(&path).map_err(failed)?;
    // 3: no answers for addresses with the scope `host` (ip-sysctl in the manual of Linux).
    fs::write(&path, "3").map_err(|cause| failed(cause).hint(WRITABLE))?;
    let network = format!("{address}/32");
    let ip = |verb| {
        run(&[
            "ip", "address", verb, &network, "dev", interface, "scope", "host",
        ])
        .map_err(|failure| Failure::of(reasons::VIP, failure.message))
    };
    let result = match ip("add") {
        Ok(()) => {
            let result = test();
            ip("del").map(|()| result)
        }
        // The service of this machine has taken the address since the command began.
        Err(_) if Interfaces::list().have((*address).into()) => Ok(test()),
        Err(failure) => Err(failure),
    };
    fs::write(&path, before).map_err(failed)?;
    result
}

const WRITABLE: &str = "nothing was changed; in a container, run `mount -o remount,rw /proc/sys` or start it with a \
                        writable /proc/sys, and run the command again";
