//! Runs the commands of `vip` that change this machine, and the script of keepalived. None needs a node or a majority.

mod admission;
mod keepalived;

use super::new_node::unusable;
use super::service::Service;
use crate::args::vip::{Add, Place, Vip as Command};
use crate::commands::dns_connect::resolver::{Kind, Resolver, is_openwrt};
use crate::commands::join::{absolute, client_of};
use crate::output::{VipAdded, VipRemoved};
use client::client_files::ClientFiles;
use client::command::{in_one_thread, log};
use client::flags::Global;
use client::output::Output;
use client::settings::SYSTEM_DIRECTORY;
use client::{Client, atomic_file};
use node::vip::{self, Interfaces, Vip};
use reports::failure::{Failure, reasons};
use reports::status::NodeStatus;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::num::NonZeroU8;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

pub(in crate::commands) fn run(
    command: Command,
    global: &Global,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Command::Check {
            address,
            beside,
            pihole,
        } => check(address, beside, pihole),
        Command::Run { config, clean_up } => keepalived::run(&config, clean_up),
        Command::Add(arguments) => {
            log(global);
            output.report(&add(&arguments, output)?)
        }
        Command::Remove {
            address,
            force,
            place,
        } => output.report(&remove(address, force, &place)?),
        Command::List => Err(Failure::usage("`vip list` needs a client")),
    }
}

fn check(mut address: SocketAddr, beside: bool, pihole: bool) -> Result<(), Failure> {
    if let (IpAddr::V4(ip), true) = (address.ip(), beside) {
        address.set_ip(lan_of(&Interfaces::list(), ip)?.1.into());
    }
    vip::ask(address, None, pihole).map_err(|cause| {
        let message = format!("the resolver at {address} does not answer: {cause}");
        Failure::of(reasons::RESOLVER_SILENT, message)
    })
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

/// The settings of this machine.
struct Settings {
    path: PathBuf,
    all: Vec<Vip>,
    service: Option<Service>,
}

impl Settings {
    fn of(Place { dir, no_service }: &Place) -> Result<Self, Failure> {
        if !rustix::process::geteuid().is_root() {
            return Err(Failure::usage(
                "only root can change the addresses of this machine: run the command with sudo",
            ));
        }
        let service = if *no_service { None } else { Service::find()? };
        Self::read(
            &absolute(dir.as_deref().unwrap_or(Path::new(SYSTEM_DIRECTORY)))?,
            service,
        )
    }

    fn read(directory: &Path, service: Option<Service>) -> Result<Self, Failure> {
        let path = directory.join(vip::FILE);
        Ok(Self {
            all: read(&path)?,
            path,
            service,
        })
    }

    /// A client of the cluster, with the nodes; `None` if no node answers.
    async fn cluster(&self) -> Option<(Client, Vec<NodeStatus>)> {
        let files = ClientFiles::new(atomic_file::directory(&self.path));
        let mut client = client_of(&files, Vec::new(), Some(Duration::from_secs(4)))
            .await
            .ok()?;
        let nodes = client.status_without_hashes().await.ok()?.nodes;
        Some((client, nodes))
    }

    /// Stops the service, which hands the addresses over, and starts it again with `new`.
    fn replace(&self, new: &[Vip]) -> Result<(), Failure> {
        let text = vip::text(new).map_err(Failure::usage)?;
        if let Some(service) = self.service.filter(|_| !self.all.is_empty()) {
            service.stop_vip()?;
            keepalived::release(&self.all)?;
        }
        let written = match new.is_empty() {
            true => fs::remove_file(&self.path),
            false => fs::create_dir_all(atomic_file::directory(&self.path))
                .and_then(|()| atomic_file::replace(&self.path, text.as_bytes()).flatten()),
        };
        written.map_err(|cause| unusable(&self.path, &cause))?;
        self.service
            .filter(|_| !new.is_empty())
            .map_or(Ok(()), Service::start_vip)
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

fn add(arguments: &Add, output: &Output) -> Result<VipAdded, Failure> {
    let (settings, interfaces, address) = (
        Settings::of(&arguments.place)?,
        Interfaces::list(),
        arguments.address,
    );
    let before = settings.all.iter().find(|it| it.address == address);
    let is_own = |ip: &IpAddr| {
        interfaces.have(*ip) && before.is_none_or(|it| it.addresses().all(|known| known != *ip))
    };
    if let Some(ip) = [address.into()]
        .into_iter()
        .chain(arguments.ipv6.map(IpAddr::V6))
        .find(is_own)
    {
        return Err(Failure::of(
            reasons::VIP_IN_USE,
            format!("{ip} is an address of this machine"),
        ));
    }
    let ((interface, own), resolver) = (lan_of(&interfaces, address)?, Resolver::find(None));
    let [.., last] = address.octets();
    let new = Vip {
        address,
        interface,
        router_id: arguments
            .router_id
            .or(NonZeroU8::new(last))
            .unwrap_or(NonZeroU8::MAX),
        prefer: arguments.prefer,
        pihole: resolver.as_ref().is_some_and(|it| it.kind == Kind::PiHole),
        ipv6: arguments.ipv6,
    };
    let all = [settings.without(address), vec![new.clone()]].concat();
    vip::text(&all).map_err(Failure::usage)?;
    keepalived::check()?;
    let bar = output.waiting("testing the address");
    let is_here = interfaces.have(address.into());
    let mut nodes = Vec::new();
    in_one_thread(async {
        nodes = admission::check_free(&new, is_here, resolver.as_ref(), &settings).await?;
        Ok(())
    })?;
    admission::try_resolver(&new, own, is_here, resolver.as_ref())?;
    settings.replace(&all)?;
    let is_held_elsewhere = !is_here
        && nodes
            .iter()
            .any(|node| state_on(node, address) == Some("holds"));
    let is_started = || {
        vip::is_running()
            && (is_held_elsewhere
                || admission::neighbour(address.into(), &new.interface).is_some()
                || Interfaces::list().have(address.into()))
    };
    let end = Instant::now() + START_TIME;
    while settings.service.is_some() && !is_started() {
        if Instant::now() > end {
            let message = format!(
                "no machine holds {address} after {START_TIME:?}: see the log of the service router-hosts-vip"
            );
            return Err(Failure::of(reasons::VIP, message));
        }
        sleep(Duration::from_millis(100));
    }
    drop(bar);
    let lacks = |node: &&NodeStatus| {
        node.resolver.is_some()
            && state_on(node, address).is_none()
            && !is_own_node(node, &interfaces)
    };
    Ok(VipAdded {
        address,
        interface: new.interface,
        resolver: resolver.map_or(Kind::Other, |it| it.kind).to_string(),
        is_running: settings.service.is_some(),
        missing_on: nodes
            .iter()
            .filter(lacks)
            .map(|node| node.name.clone())
            .collect(),
        dhcp_setting: match is_openwrt() {
            true => format!("uci add_list dhcp.lan.dhcp_option=6,{address}"),
            false => format!("dhcp-option=option:dns-server,{address}"),
        },
        config: settings.path,
    })
}

/// How long keepalived may take to start, and a machine to take the address.
const START_TIME: Duration = Duration::from_secs(15);

fn state_on(node: &NodeStatus, address: Ipv4Addr) -> Option<&'static str> {
    node.vips
        .iter()
        .find(|it| it.address == address.to_string())
        .map(|it| it.state)
}

fn is_own_node(node: &NodeStatus, interfaces: &Interfaces) -> bool {
    node.address
        .parse()
        .is_ok_and(|it: SocketAddr| interfaces.have(it.ip()))
}

fn remove(address: Ipv4Addr, force: bool, place: &Place) -> Result<VipRemoved, Failure> {
    let settings = Settings::of(place)?;
    let rest = settings.without(address);
    if rest.len() == settings.all.len() {
        let message = format!("{address} is no virtual address of this machine");
        return Err(Failure::of(reasons::NOT_FOUND, message).hint("see `router-hosts vip list`"));
    }
    in_one_thread(async {
        let interfaces = Interfaces::list();
        let can_take = |node: &NodeStatus| {
            matches!(state_on(node, address), Some("holds" | "standby"))
                && !is_own_node(node, &interfaces)
        };
        match force
            || settings
                .cluster()
                .await
                .is_some_and(|(_, nodes)| nodes.iter().any(can_take))
        {
            true => Ok(()),
            false => Err(Failure::of(
                reasons::LAST_ADDRESS,
                format!(
                    "no other node is known to take {address}, so devices would get no answers"
                ),
            )
            .hint("give the devices other DNS servers first, then add --force")),
        }
    })?;
    settings.replace(&rest)?;
    Ok(VipRemoved {
        removed: address,
        is_stopped: settings.service.is_some(),
    })
}

/// Hands over all addresses of the machine whose node has its files in `directory`, and returns them.
pub(super) fn remove_all(directory: &Path, service: Option<Service>) -> Result<Vec<Vip>, Failure> {
    let settings = Settings::read(directory, service)?;
    if !settings.all.is_empty() {
        settings.replace(&[])?;
    }
    Ok(settings.all)
}
