//! The kinds of resolvers: one module for each, behind [`Adapter`].
//!
//! Other modules ask the adapter or its [`Profile`], and do not branch on the kind.

mod adguard;
mod dnsmasq;
mod openwrt;
mod other;
mod pihole;
pub(super) mod unbound;

use super::container::Contained;
use super::facts::{Facts, Installation};
use super::find::Resolver;
use super::line_store::LineStore;
use super::local::user_files::EntryFiles;
use super::plan::Planner;
use crate::system::Service;
use ::dnsmasq::Settings;
use dns::own_lines::Claim;
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use hosts::Hostname;
use node_config::config::Config;
use publish::container::{Container, process::Process};
use reports::failure::{Failure, reasons};
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The resolvers that this crate knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Pi-hole, which contains a dnsmasq.
    PiHole,
    /// The dnsmasq of OpenWrt.
    OpenWrt,
    /// dnsmasq on other systems.
    Dnsmasq,
    /// AdGuard Home.
    AdGuard,
    /// Unbound.
    Unbound,
    /// One that the command neither finds nor changes.
    Other,
}

/// All that differs between the kinds. [`Self::obstacle`] and [`Self::plan`] are pure; the other methods may block.
pub(crate) trait Adapter: Sync {
    fn profile(&self) -> &'static Profile;

    /// The settings of its dnsmasq, which are empty if it has none; `None` unless it runs outside of a container.
    fn running(&self) -> Option<Settings>;

    /// Whether this operating system can have it.
    fn fits_system(&self) -> bool {
        true
    }

    /// Whether it gets the names as local data, through the `[unbound]` table.
    fn takes_local_data(&self) -> bool {
        false
    }

    /// Whether it sees a new directory of the node only after a restart.
    fn is_jailed(&self) -> bool {
        false
    }

    /// Whether it reads the second hosts file without a line of `dns connect`.
    fn always_reads_second_file(&self) -> bool {
        false
    }

    /// An address at which it answers its own machine.
    fn address(&self, settings: &Settings) -> Option<SocketAddr> {
        settings.address()
    }

    /// The same for a container whose settings are not those of a dnsmasq.
    fn address_in_container(&self, _resolver: &Resolver) -> Option<SocketAddr> {
        None
    }

    /// Its container, for a resolver whose process has no known name.
    fn unnamed_container(&self) -> Option<Contained> {
        None
    }

    /// The `[container]` table for this process, or the obstacle; `None` if it takes no files in a container.
    fn container_table(&self, _process: Process) -> Option<Result<Container, String>> {
        None
    }

    /// The files and directories at which its settings begin, by their paths on this machine. They may include others.
    fn settings_files(&self, resolver: &Resolver) -> Vec<PathBuf>;

    /// All files in which the user may have entries, without generated ones; `None` if its settings are unknown.
    fn entry_files(&self, _resolver: &Resolver) -> Option<EntryFiles> {
        None
    }

    /// Reads what its planning needs beyond the facts of all kinds.
    fn inspect(&self, resolver: &Resolver) -> Installation;

    /// Why no steps could make it answer the names, with the next step.
    fn obstacle(&self, facts: &Facts<'_>) -> Option<String>;

    /// Adds the missing steps.
    ///
    /// # Errors
    /// The arguments do not fit this resolver.
    fn plan(&self, planner: &mut Planner<'_>) -> Result<(), Failure>;

    /// The names in its settings, whose answers a change must keep; `None` if the command changes none of its answers.
    fn claims(&self, resolver: &Resolver) -> Option<Vec<(String, Claim)>>;

    /// The names that it answers by itself, whatever the hosts file says.
    fn reserved_names(&self, _resolver: &Resolver) -> Vec<Hostname> {
        Vec::new()
    }

    /// Has the resolver of this machine validate its settings, if it has a command for that.
    fn check_settings(&self) -> Result<(), Failure>;

    /// Validates the files that its generated options include. The user may have edited one since its start.
    fn check_included_files(&self, _resolver: &Resolver) -> Result<(), Failure> {
        Ok(())
    }

    /// Makes the resolver of this machine read its settings again.
    fn restart(&self, service: Service) -> Result<(), Failure>;

    /// As [`Self::restart`], after a change of any of its [`Self::entry_files`].
    fn replace_process(&self, service: Service) -> Result<(), Failure> {
        self.restart(service)
    }
}

/// The constant properties of a kind.
pub(crate) struct Profile {
    /// Its name in messages.
    pub(crate) name: &'static str,
    /// The value of `kind` in the `[resolver]` table.
    pub(crate) config_kind: ResolverKind,
    /// The name by which its process is found.
    pub(crate) program: Option<&'static str>,
    /// `None` unless it is dnsmasq, or contains one.
    pub(crate) dnsmasq: Option<DnsmasqProfile>,
    /// Whether it is commonly the upstream server of another resolver on the same machine.
    pub(crate) is_often_upstream: bool,
    /// Whether it restarts by itself when its settings change.
    pub(crate) restarts_itself: bool,
    /// Whether devices get the address of Debian's line `127.0.1.1` in /etc/hosts from it.
    pub(crate) serves_own_line: bool,
    /// Whether it answers `pi.hole` without a rate limit, and has Pi-hole's web interface.
    pub(crate) is_pihole: bool,
    /// The syntax for advice on its settings.
    pub(crate) syntax: SettingsSyntax,
    /// How to make it listen at a virtual IP; `None` if that depends on its settings.
    pub(crate) listening_remedy: Option<&'static str>,
}

/// How the resolvers with a dnsmasq differ.
#[derive(Clone, Copy)]
pub(crate) struct DnsmasqProfile {
    /// Where it has its lines outside of a container.
    pub(crate) store: LineStore,
    /// The name of the hook that reloads it.
    pub(crate) hook: &'static str,
    /// The command of that hook, as TOML.
    pub(crate) hook_command: fn() -> String,
    /// A hook of the user with one of these texts reloads it, too.
    pub(crate) hook_signs: &'static [&'static str],
    /// How to make it answer other networks than that of its container.
    pub(crate) local_service_remedy: &'static str,
}

impl Kind {
    pub(crate) fn adapter(self) -> &'static dyn Adapter {
        match self {
            Self::PiHole => &pihole::PiHole,
            Self::OpenWrt => &openwrt::OpenWrt,
            Self::Dnsmasq => &dnsmasq::Dnsmasq,
            Self::AdGuard => &adguard::AdGuard,
            Self::Unbound => &unbound::Unbound,
            Self::Other => &other::Other,
        }
    }

    /// The kinds to look for, in that order, if the user has named `wanted`.
    pub(super) fn searched(wanted: Option<Self>) -> Vec<Self> {
        // A match instead of a list, so that the compiler asks for the place of a new kind.
        let next = |kind: &Self| match kind {
            Self::PiHole => Some(Self::OpenWrt),
            Self::OpenWrt => Some(Self::Dnsmasq),
            Self::Dnsmasq => Some(Self::AdGuard),
            Self::AdGuard => Some(Self::Unbound),
            Self::Unbound | Self::Other => None,
        };
        match wanted {
            None => std::iter::successors(Some(Self::PiHole), next).collect(),
            Some(Self::Dnsmasq) => vec![Self::OpenWrt, Self::Dnsmasq],
            Some(kind) => vec![kind],
        }
    }

    /// The kinds that a search can find.
    pub(super) fn all() -> impl Iterator<Item = Self> {
        Self::searched(None).into_iter()
    }

    /// The kind that has its lines in `store` outside of a container.
    pub(super) fn with_store(store: LineStore) -> Option<Self> {
        Self::all().find(|kind| {
            kind.profile()
                .dnsmasq
                .is_some_and(|dnsmasq| dnsmasq.store == store)
        })
    }

    /// The kind that gets the names through the `[unbound]` table.
    pub(super) fn with_local_data() -> Option<Self> {
        Self::all().find(|kind| kind.adapter().takes_local_data())
    }

    /// The kind of the result of a search.
    pub(crate) fn of(resolver: Option<&Resolver>) -> Self {
        resolver.map_or(Self::Other, |resolver| resolver.kind)
    }

    /// The kind that the configuration names. Early versions wrote none.
    pub(super) fn connected(config: &Config) -> Option<Self> {
        Self::all().find(|kind| {
            Some(kind.profile().config_kind) == config.connection.kind
                && kind.adapter().fits_system()
        })
    }

    /// The kind of a connected resolver that no search finds. Earlier versions wrote only `only_zones` for it.
    pub(super) fn remembered(config: &Config) -> Option<Self> {
        let is_other = match config.connection.kind {
            Some(kind) => kind == ResolverKind::Other,
            None => config.resolver_gets_only_zones,
        };
        is_other.then_some(Self::Other)
    }

    pub(crate) fn profile(self) -> &'static Profile {
        self.adapter().profile()
    }

    /// Whether the command has seen this resolver run. Otherwise the user has only named it, and its address is a guess.
    pub(super) fn is_detected(self) -> bool {
        self != Self::Other
    }

    /// Whether it is dnsmasq, or contains one.
    pub(crate) fn has_dnsmasq(self) -> bool {
        self.profile().dnsmasq.is_some()
    }

    /// Whether it runs outside of a container.
    pub(super) fn runs(self) -> bool {
        self.adapter().running().is_some()
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.profile().name)
    }
}

fn unknown_service(kind: Kind) -> Failure {
    let message = format!("the service of {kind} is unknown");
    Failure::of(reasons::RESOLVER_MANUAL, message).hint("restart it yourself")
}
