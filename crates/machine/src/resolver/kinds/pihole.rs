//! Pi-hole, on the machine or in a container.
//!
//! Both get one constant line, which includes a file of ours, because sync tools copy the lines between Pi-holes (ADR 82).

use super::dnsmasq::{hosts_file_obstacle, printed_version};
use super::{Adapter, DnsmasqProfile, Profile};
use crate::resolver::container::{self, table};
use crate::resolver::editors::pihole::file::PiHoleFile;
use crate::resolver::editors::pihole::lines::PiHoleLines;
use crate::resolver::facts::{Facts, Installation};
use crate::resolver::find::{Resolver, process_of};
use crate::resolver::line_store::LineStore;
use crate::resolver::local::user_files::{self, EntryFiles};
use crate::resolver::plan::Planner;
use crate::resolver::settings::{self, PIHOLE_TOML};
use crate::system::Service;
use dns::own_lines::{Claim, of_dnsmasq};
use dnsmasq::Settings;
use entries::Syntax;
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use hosts::Hostname;
use publish::container::{Container, process::Process};
use publish::hooks::reload::PIHOLE;
use reports::failure::Failure;
use std::path::{Path, PathBuf};

pub(super) struct PiHole;

const PROFILE: Profile = Profile {
    name: "Pi-hole",
    config_kind: ResolverKind::PiHole,
    program: Some(PIHOLE.program),
    dnsmasq: Some(DnsmasqProfile {
        store: LineStore::PiHole,
        hook: "reload-pihole",
        hook_command: || PIHOLE.command(),
        hook_signs: &[PIHOLE.pid_file],
        local_service_remedy: "set `FTLCONF_dns_listeningMode: ALL` in its compose file (in a list: `- FTLCONF_dns_listeningMode=ALL`; \
                               version 5: `DNSMASQ_LISTENING: all`)",
    }),
    is_often_upstream: false,
    restarts_itself: true,
    serves_own_line: false,
    is_pihole: true,
    syntax: SettingsSyntax::Unknown,
    listening_remedy: Some("choose the listening mode SINGLE or LOCAL of Pi-hole"),
};

impl Adapter for PiHole {
    fn profile(&self) -> &'static Profile {
        &PROFILE
    }

    fn running(&self) -> Option<Settings> {
        process_of(PIHOLE).map(|_| settings::of_pihole())
    }

    fn container_table(&self, process: Process) -> Option<Result<Container, String>> {
        let volume = "its /etc/pihole (version 5: /etc/dnsmasq.d)";
        Some(table::of_pihole(process).ok_or_else(|| table::lacks_directory(PROFILE.name, volume)))
    }

    fn settings_files(&self, resolver: &Resolver) -> Vec<PathBuf> {
        if resolver.container.is_none() {
            return vec![PIHOLE_TOML.into()];
        }
        let table = resolver.container_table();
        Vec::from_iter(table.and_then(|table| table.own_path(Path::new(PIHOLE_TOML))))
    }

    fn entry_files(&self, resolver: &Resolver) -> Option<EntryFiles> {
        let mut files = user_files::of_dnsmasq(&resolver.settings);
        files.retain(|(path, _)| !path.ends_with("local.list"));
        let Some(toml) = self
            .settings_files(resolver)
            .pop()
            .filter(|path| path.exists())
        else {
            // The settings of Pi-hole 5 are known only in a container.
            return resolver.container.is_some().then_some(files);
        };
        let generated = ["dnsmasq.conf", "hosts/custom.list"].map(|name| toml.with_file_name(name));
        files.retain(|(path, _)| !generated.contains(path));
        files.insert(0, (toml, Syntax::PiHole));
        Some(files)
    }

    fn inspect(&self, resolver: &Resolver) -> Installation {
        if resolver.container.is_some() {
            return Installation {
                takes_lines: true,
                pihole_lines: resolver
                    .container_table()
                    .and_then(container::lines::of_pihole),
                ..Installation::default()
            };
        }
        // Pi-hole 5 has no such file. The executor reports one that it cannot parse.
        let file = Path::new(PIHOLE_TOML);
        Installation {
            takes_lines: file.exists(),
            pihole_lines: PiHoleLines::read().ok().flatten(),
            version: printed_version(PIHOLE.program, "-vv"),
            ..Installation::default()
        }
    }

    fn obstacle(&self, facts: &Facts<'_>) -> Option<String> {
        hosts_file_obstacle(facts)
    }

    fn plan(&self, planner: &mut Planner<'_>) -> Result<(), Failure> {
        planner.dnsmasq_steps()
    }

    fn claims(&self, resolver: &Resolver) -> Option<Vec<(String, Claim)>> {
        Some(of_dnsmasq(&resolver.settings))
    }

    fn reserved_names(&self, resolver: &Resolver) -> Vec<Hostname> {
        let machine = settings::text(Path::new("/proc/sys/kernel/hostname"));
        dns::compare::own_names(&resolver.settings, machine.trim())
    }

    /// `pihole-FTL --config` validates each value before it stores it, and our file is checked when it is written.
    fn check_settings(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn check_included_files(&self, resolver: &Resolver) -> Result<(), Failure> {
        let container = resolver.container_table().cloned();
        PiHoleFile { container }.check_all_files()
    }

    fn restart(&self, service: Service) -> Result<(), Failure> {
        service.tell("restart", PIHOLE.program)
    }
}
