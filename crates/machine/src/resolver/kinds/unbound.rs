//! Unbound, on the machine or in a container. It gets all names as local data, and transfers the zones of the node.

mod steps;

pub(in crate::resolver) use steps::further_zones;

use super::{Adapter, Profile};
use crate::resolver::Kind;
use crate::resolver::container::table::lacks_directory;
use crate::resolver::editors::unbound::{PROGRAM, conf, mounted};
use crate::resolver::facts::{Facts, Installation};
use crate::resolver::find::{Resolver, native_process};
use crate::resolver::local::user_files::EntryFiles;
use crate::resolver::plan::Planner;
use crate::resolver::settings::text;
use crate::system::Service;
use dns::own_lines::Claim;
use dnsmasq::Settings;
use entries::Syntax;
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use mounted::MountedSettings;
use publish::container::{Container, process::Process};
use publish::unbound::settings::Settings as UserSettings;
use reports::failure::Failure;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub(super) struct Unbound;

/// What the planner knows about the settings of Unbound.
#[derive(Default)]
pub(crate) struct UnboundFacts {
    /// Whether the main file exists.
    pub(crate) has_main_file: bool,
    /// Whether the main file includes the file of this command.
    pub(crate) reads_our_file: bool,
    pub(crate) control: conf::Control,
    /// See [`Resolver::needs_interface_automatic`].
    pub(crate) needs_interface_automatic: bool,
    /// The domains for which the user has a zone.
    pub(crate) own_zones: Vec<String>,
    /// The upstream servers.
    pub(crate) forwarders: Vec<SocketAddr>,
    /// `None` outside of a container.
    pub(crate) mounted: Option<MountedSettings>,
}

const PROFILE: Profile = Profile {
    name: "Unbound",
    config_kind: ResolverKind::Unbound,
    program: Some(PROGRAM),
    dnsmasq: None,
    is_often_upstream: true,
    restarts_itself: false,
    serves_own_line: false,
    is_pihole: false,
    syntax: SettingsSyntax::Unbound,
    listening_remedy: Some("set `interface-automatic: yes` in the settings of Unbound"),
};

impl Adapter for Unbound {
    fn profile(&self) -> &'static Profile {
        &PROFILE
    }

    fn running(&self) -> Option<Settings> {
        native_process(PROGRAM).map(|_| Settings::default())
    }

    fn takes_local_data(&self) -> bool {
        true
    }

    fn address(&self, _: &Settings) -> Option<SocketAddr> {
        Some(conf::address(conf::option))
    }

    fn address_in_container(&self, resolver: &Resolver) -> Option<SocketAddr> {
        let (process, mounted) = in_container(resolver)?;
        let options = mounted.options(process);
        Some(conf::address(|name| options.values(name)))
    }

    fn container_table(&self, process: Process) -> Option<Result<Container, String>> {
        let volume =
            "the directory of its unbound.conf without `:ro`, such as `./unbound:/etc/unbound`";
        let container = MountedSettings::of_process(process).map(|mounted| mounted.container);
        Some(container.ok_or_else(|| lacks_directory(PROFILE.name, volume)))
    }

    fn settings_files(&self, resolver: &Resolver) -> Vec<PathBuf> {
        if resolver.container.is_none() {
            return vec![conf::CONFIG.into()];
        }
        Vec::from_iter(in_container(resolver).map(|(_, mounted)| mounted.start))
    }

    fn entry_files(&self, resolver: &Resolver) -> Option<EntryFiles> {
        let settings = user_settings(resolver)?;
        Some(
            settings
                .paths()
                .map(|path| (path.to_owned(), Syntax::Unbound))
                .collect(),
        )
    }

    fn inspect(&self, resolver: &Resolver) -> Installation {
        let UserSettings {
            lines, forwarders, ..
        } = user_settings(resolver).unwrap_or_default();
        let zones = lines.into_iter().filter(|line| line.claim == Claim::Domain);
        let own_zones = zones.map(|line| line.name).collect();

        let unbound = if let Some((process, mounted)) = in_container(resolver) {
            let options = mounted.options(process);
            UnboundFacts {
                has_main_file: true,
                reads_our_file: mounted.includes_file(),
                control: conf::control(|name| options.values(name)),
                needs_interface_automatic: false,
                own_zones,
                forwarders,
                mounted: Some(mounted),
            }
        } else {
            let main_file = Path::new(conf::CONFIG);
            UnboundFacts {
                has_main_file: main_file.is_file(),
                reads_our_file: conf::has_main_include()
                    || conf::includes_our_file(&text(main_file)),
                control: conf::control(conf::option),
                needs_interface_automatic: resolver.needs_interface_automatic(),
                own_zones,
                forwarders,
                mounted: None,
            }
        };
        Installation {
            unbound,
            ..Installation::default()
        }
    }

    fn obstacle(&self, facts: &Facts<'_>) -> Option<String> {
        if facts.resolver.container.is_some() && !facts.system.is_image && !facts.is_apart() {
            return steps::container_obstacle(facts);
        }
        // OpenWrt generates the main file from `uci`, and ignores the one in /etc.
        let unbound = &facts.installation.unbound;
        let takes_include = unbound.has_main_file && !facts.system.is_openwrt;
        if facts.resolver.container.is_none() && (unbound.reads_our_file || takes_include) {
            return None;
        }
        Some(format!(
            "This command connects an Unbound that reads {}, or runs in a container with a published port beside a node from the \
             package: run `router-hosts dns connect other \
             --apply`, and add the auth-zone of docs/guides/unbound.md",
            conf::CONFIG
        ))
    }

    fn plan(&self, planner: &mut Planner<'_>) -> Result<(), Failure> {
        planner.refuse_dnsmasq_flags()?;
        steps::main_include(planner);
        let only_zones = !steps::local_data(planner);
        if !only_zones {
            planner.unbound_short_names();
        }
        steps::loop_marker(planner);
        steps::interface_automatic(planner);
        planner.note_own_upstream();
        planner.resolver_table(only_zones);
        planner.remove_earlier_dnsmasq();
        planner.hosts_file_steps();
        steps::zones(planner, only_zones)?;
        planner.dhcp_steps_without_names();
        Ok(())
    }

    fn claims(&self, resolver: &Resolver) -> Option<Vec<(String, Claim)>> {
        Some(
            user_settings(resolver)?
                .lines
                .into_iter()
                .map(|line| (line.name, line.claim))
                .collect(),
        )
    }

    fn check_settings(&self) -> Result<(), Failure> {
        conf::test()
    }

    fn restart(&self, service: Service) -> Result<(), Failure> {
        service.tell("restart", PROGRAM)
    }
}

impl Resolver {
    /// Whether it is an Unbound on the machine that gets `interface-automatic` with its first connection.
    pub(crate) fn needs_interface_automatic(&self) -> bool {
        let is_native_unbound = self.kind == Kind::Unbound && self.container.is_none();
        if !is_native_unbound || Path::new(conf::FILE).exists() {
            return false;
        }
        let is_ipv6_port_free = !Process::own().text("net/udp6").contains(":0035 ");
        conf::lacks_interface_automatic(conf::option, is_ipv6_port_free)
    }
}

fn in_container(resolver: &Resolver) -> Option<(Process, MountedSettings)> {
    let process = *resolver.container_table()?.processes().ok()?.first()?;
    Some((process, MountedSettings::of_process(process)?))
}

/// `None` for a container that shares no settings with the node.
fn user_settings(resolver: &Resolver) -> Option<UserSettings> {
    if resolver.container.is_none() {
        return Some(UserSettings::read(Path::new(conf::CONFIG), None));
    }
    in_container(resolver).map(|(_, mounted)| mounted.read())
}
