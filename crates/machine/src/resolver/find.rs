//! Finds the resolver that runs on this machine.

use super::container::{Contained, Network};
use super::editors::pihole::running;
use super::{Kind, settings};
use crate::system::has_procd;
use dns_compare::Server;
use dnsmasq::Settings;
use publish::container::{Container, Delivery, Originals, process::Process};
use publish::hooks::reload::Signalled;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// A resolver that runs.
#[derive(Clone)]
pub(crate) struct Resolver {
    pub(crate) kind: Kind,
    /// The settings of its dnsmasq; empty if it contains no dnsmasq.
    pub(crate) settings: Settings,
    /// `None` unless it has its own process ids, and so its own files.
    pub(super) container: Option<Contained>,
}

impl Resolver {
    /// The `wanted` resolver, or else the first one that runs; containers come after the programs of the machine. The upstream
    /// server of another resolver comes last, and a dnsmasq with `port=0` is no resolver.
    pub(crate) fn find(wanted: Option<Kind>) -> Option<Self> {
        let kinds = Kind::searched(wanted);
        let native = || kinds.iter().copied().filter_map(Self::native);
        let (behind, in_front): (Vec<Kind>, Vec<Kind>) = kinds
            .iter()
            .partition(|kind| kind.profile().is_often_upstream);
        native()
            .filter(|resolver| !resolver.is_upstream())
            .chain(in_front.into_iter().filter_map(Self::in_container))
            .chain(native())
            .chain(behind.into_iter().filter_map(Self::in_container))
            .find(|resolver| resolver.settings.address().is_some())
    }

    /// The dnsmasq that runs here only to serve DHCP.
    pub(super) fn only_for_dhcp() -> Option<Self> {
        let kinds = Kind::searched(None)
            .into_iter()
            .filter(|kind| kind.has_dnsmasq());
        kinds
            .filter_map(Self::native)
            .find(|server| server.settings.is_only_for_dhcp())
    }

    /// Whether a dnsmasq on this machine gives addresses to devices.
    pub(crate) fn serves_dhcp_here() -> bool {
        let mut servers = Self::find(None).into_iter().chain(Self::only_for_dhcp());
        servers.any(|server| server.settings.has_dhcp())
    }

    pub(crate) fn native(kind: Kind) -> Option<Self> {
        Some(Self {
            kind,
            settings: kind.adapter().running()?,
            container: kind.adapter().unnamed_container(),
        })
    }

    /// One outside of a container that does not run. Its settings are not read.
    pub(super) fn stopped(kind: Kind) -> Self {
        Self {
            kind,
            settings: Settings::default(),
            container: None,
        }
    }

    /// The one that runs in the container of this `[container]` table.
    pub(super) fn with_table(table: &Container) -> Option<Self> {
        let kind = Kind::all().find(|kind| kind.profile().program == Some(&table.program))?;
        let process = *table.processes().ok()?.first()?;
        let container = Contained::of(process, Some(Ok(table.clone())));
        Some(Self::contained(kind, container))
    }

    fn in_container(kind: Kind) -> Option<Self> {
        let process = processes(kind.profile().program?).find(|process| is_contained(*process))?;
        let container = Contained::of(process, kind.adapter().container_table(process));
        Some(Self::contained(kind, container))
    }

    fn contained(kind: Kind, container: Contained) -> Self {
        let mut resolver = Self {
            kind,
            settings: Settings::default(),
            container: Some(container),
        };
        if let Some(delivery) = resolver.delivery(Originals::default()) {
            resolver.settings = settings::of_container(&delivery);
        }
        resolver
    }

    /// Its processes, if it is in a container, and those of the same name in other containers.
    pub(crate) fn processes_by_name(&self) -> Vec<Process> {
        let (Some(_), Some(program)) = (&self.container, self.kind.profile().program) else {
            return Vec::new();
        };
        processes(program)
            .filter(|process| is_contained(*process))
            .collect()
    }

    fn is_upstream(&self) -> bool {
        self.kind.profile().is_often_upstream
            && self.address().is_some_and(|address| address.port() != 53)
    }

    /// An address at which it answers its own machine, as its settings say.
    pub(super) fn address(&self) -> Option<SocketAddr> {
        let adapter = self.kind.adapter();
        adapter
            .address_in_container(self)
            .or_else(|| adapter.address(&self.settings))
    }

    /// It as the server of a comparison, with the rate limit of its settings.
    pub(super) fn server(&self, address: SocketAddr) -> Server {
        let mut rate_limit = None;
        if self.kind.profile().is_pihole {
            let file = self.kind.adapter().settings_files(self).pop();
            let text = file.and_then(|file| fs::read_to_string(file).ok());
            rate_limit = running::rate_limit(&text.unwrap_or_default());
        }
        Server {
            address,
            rate_limit,
        }
    }

    /// The `[container]` table, if it runs in a container that can get files.
    pub(super) fn container_table(&self) -> Option<&Container> {
        self.container.as_ref()?.table.as_ref()?.as_ref().ok()
    }

    /// The delivery of these files to that container.
    pub(super) fn delivery(&self, originals: Originals) -> Option<Delivery> {
        let container = self.container_table()?.clone();
        Some(Delivery {
            container,
            originals,
        })
    }

    pub(crate) fn network(&self) -> Network {
        self.container
            .as_ref()
            .map_or(Network::Shared, |container| container.network)
    }

    /// Whether it is in a container with addresses of its own, so that its settings do not say where devices reach it.
    pub(crate) fn has_own_network(&self) -> bool {
        self.network() != Network::Shared
    }

    /// Whether it is a dnsmasq outside of a container.
    pub(super) fn is_own_dnsmasq(&self) -> bool {
        self.kind.has_dnsmasq() && self.container.is_none()
    }

    /// Whether its dnsmasq answers only the networks of this machine. Four options cancel `local-service` (dnsmasq(8)).
    pub(crate) fn is_local_only(&self) -> Option<bool> {
        self.is_own_dnsmasq().then(|| self.settings.is_local_only())
    }
}

/// The directory in /proc of the process in the pid file of this resolver, if that process is the resolver.
pub(super) fn process_of(resolver: Signalled) -> Option<PathBuf> {
    let id: u32 = fs::read_to_string(resolver.pid_file)
        .ok()?
        .trim()
        .parse()
        .ok()?;
    let process = Path::new("/proc").join(id.to_string());
    let name = fs::read_to_string(process.join("comm")).ok()?;
    (name.trim_end() == resolver.program).then_some(process)
}

/// A process with this name outside of a container.
pub(crate) fn native_process(program: &str) -> Option<Process> {
    processes(program).find(|process| !is_contained(*process))
}

fn processes(program: &str) -> impl Iterator<Item = Process> {
    Process::all()
        .into_iter()
        .flatten()
        .filter(move |process| process.runs(program))
}

/// Whether a process is in another pid namespace. The jails of procd are such namespaces, but no containers.
fn is_contained(process: Process) -> bool {
    !has_procd() && process.is_contained()
}
