//! Finds the resolver that runs on this machine.

use super::container::{Contained, Network};
use super::openwrt::Dnsmasq;
use super::{settings, unbound};
use crate::system::{has_procd, in_sbin, is_openwrt};
use dnsmasq::Settings;
use publish::container::{Delivery, Originals, process::Process};
use publish::hooks::reload::{DNSMASQ, PIHOLE};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A resolver that runs.
pub(crate) struct Resolver {
    pub(crate) kind: Kind,
    /// The settings of its dnsmasq; empty if it contains no dnsmasq.
    pub(crate) settings: Settings,
    /// `None` unless it has its own process ids, and so its own files.
    pub(super) container: Option<Contained>,
}

/// The resolvers that this crate knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug, derive_more::Display)]
pub enum Kind {
    /// Pi-hole, which contains a dnsmasq.
    #[display("Pi-hole")]
    PiHole,
    /// The dnsmasq of OpenWrt.
    #[display("dnsmasq")]
    OpenWrt,
    /// dnsmasq on other systems.
    #[display("dnsmasq")]
    Dnsmasq,
    /// AdGuard Home.
    #[display("AdGuard Home")]
    AdGuard,
    /// Unbound.
    #[display("Unbound")]
    Unbound,
    /// One that the command neither finds nor changes.
    #[display("the resolver")]
    Other,
}

impl Resolver {
    /// The `wanted` resolver, or else the first one that runs; containers come after the programs of the machine. An Unbound
    /// at another port than 53 is the upstream server of another resolver, and a dnsmasq with `port=0` serves only DHCP.
    pub(crate) fn find(wanted: Option<Kind>) -> Option<Self> {
        let kinds: &[Kind] = match wanted {
            None => &[
                Kind::PiHole,
                Kind::OpenWrt,
                Kind::Dnsmasq,
                Kind::AdGuard,
                Kind::Unbound,
            ],
            Some(Kind::Dnsmasq) => &[Kind::OpenWrt, Kind::Dnsmasq],
            Some(_) => wanted.as_slice(),
        };
        let here = |&kind: &Kind| {
            let container = (kind == Kind::Other)
                .then(Contained::with_dns_port)
                .flatten();
            Some(Self {
                kind,
                settings: kind.settings()?,
                container,
            })
        };
        let is_upstream = |it: &Self| it.kind == Kind::Unbound && unbound::address().port() != 53;
        let first = kinds.iter().filter_map(here).filter(|it| !is_upstream(it));
        let contained = |is_unbound| {
            kinds
                .iter()
                .filter(move |it| (**it == Kind::Unbound) == is_unbound)
                .filter_map(Self::in_container)
        };
        let mut all = first
            .chain(contained(false))
            .chain(kinds.iter().filter_map(here))
            .chain(contained(true));
        all.find(|found| found.settings.address().is_some())
    }

    fn in_container(&kind: &Kind) -> Option<Self> {
        let container = Contained::of(kind, kind.processes().find(|it| is_contained(*it))?);
        let table = container.table.clone().and_then(Result::ok);
        let delivery = table.map(|container| Delivery {
            container,
            originals: Originals::default(),
        });
        let settings = delivery
            .as_ref()
            .map(settings::of_container)
            .unwrap_or_default();
        Some(Self {
            kind,
            settings,
            container: Some(container),
        })
    }

    /// Whether it is in a container with addresses of its own, so that its settings do not say where devices reach it.
    pub(crate) fn has_own_network(&self) -> bool {
        self.container
            .as_ref()
            .is_some_and(|it| it.network != Network::Shared)
    }

    /// Whether it is a dnsmasq outside of a container.
    pub(super) const fn is_own_dnsmasq(&self) -> bool {
        self.kind.is_dnsmasq() && self.container.is_none()
    }

    /// The dnsmasq that runs here only to serve DHCP.
    pub(super) fn only_for_dhcp() -> Option<Self> {
        [Kind::PiHole, Kind::OpenWrt, Kind::Dnsmasq]
            .into_iter()
            .find_map(|kind| {
                let settings = kind.settings().filter(Settings::is_only_for_dhcp)?;
                Some(Self {
                    kind,
                    settings,
                    container: None,
                })
            })
    }

    /// Whether its dnsmasq answers only the networks of this machine. Four options cancel `local-service` (dnsmasq(8)).
    pub(crate) fn is_local_only(&self) -> Option<bool> {
        let has = |key| self.settings.has(key);
        let others = [
            "interface",
            "except-interface",
            "listen-address",
            "auth-server",
        ];
        self.is_own_dnsmasq()
            .then(|| has("local-service") && !others.into_iter().any(has))
    }
}

impl Kind {
    /// Whether it is dnsmasq, or contains one.
    pub(super) const fn is_dnsmasq(self) -> bool {
        matches!(self, Self::Dnsmasq | Self::OpenWrt | Self::PiHole)
    }

    /// Whether it runs outside of a container.
    pub(super) fn runs(self) -> bool {
        self.settings().is_some()
    }

    /// The settings of its dnsmasq; `None` unless it runs outside of a container.
    fn settings(self) -> Option<Settings> {
        match self {
            Self::OpenWrt => is_openwrt().then(Dnsmasq::find)?.settings(),
            // The instances of libvirt and NetworkManager have other pid files, and do not serve the network.
            Self::Dnsmasq => Some(settings::of_process(&self.process_in(DNSMASQ.pid_file)?)),
            Self::PiHole => self
                .process_in(PIHOLE.pid_file)
                .map(|_| settings::of_pihole()),
            Self::Other => Some(Settings::default()),
            Self::AdGuard | Self::Unbound => {
                let runs = self.processes().any(|one| !is_contained(one));
                runs.then(Settings::default)
            }
        }
    }

    /// The version of its dnsmasq, as installed; `None` if that program prints none.
    pub(super) fn version(self) -> Option<(u32, u32)> {
        let (program, flag) = match self {
            Self::PiHole => (PIHOLE.program, "-vv"),
            _ => (dnsmasq_program(), "--version"),
        };
        let printed = Command::new(program).arg(flag).output().ok()?;
        dnsmasq::version(&String::from_utf8_lossy(&printed.stdout))
    }

    /// The directory in /proc of the process whose id is in this file, if that is this resolver.
    fn process_in(self, file: &str) -> Option<PathBuf> {
        let id: u32 = fs::read_to_string(file).ok()?.trim().parse().ok()?;
        Some(Path::new("/proc").join(id.to_string())).filter(|process| self.is(process))
    }

    fn processes(self) -> impl Iterator<Item = Process> {
        let all = Process::all().into_iter().flatten();
        all.filter(move |process| self.is(&process.path("")))
    }

    fn is(self, process: &Path) -> bool {
        let program = match self {
            // procd gives it its own process ids, and `settings` finds it.
            Self::OpenWrt | Self::Other => return false,
            Self::PiHole => PIHOLE.program,
            Self::Dnsmasq => DNSMASQ.program,
            Self::AdGuard => "AdGuardHome",
            Self::Unbound => "unbound",
        };
        fs::read_to_string(process.join("comm")).is_ok_and(|name| name.trim_end() == program)
    }
}

pub(super) fn dnsmasq_program() -> &'static str {
    in_sbin("/usr/sbin/dnsmasq")
}

/// Whether a process is in another pid namespace. The jails of procd are such namespaces, but no containers.
fn is_contained(process: Process) -> bool {
    !has_procd() && process.is_contained()
}
