//! dnsmasq as Debian installs it, or in a container.

use super::{Adapter, DnsmasqProfile, Profile};
use crate::resolver::additions::DNSMASQ_FILE;
use crate::resolver::container::table;
use crate::resolver::facts::{Facts, Installation};
use crate::resolver::find::{Resolver, process_of};
use crate::resolver::line_store::LineStore;
use crate::resolver::local::user_files::{self, EntryFiles};
use crate::resolver::plan::Planner;
use crate::resolver::settings;
use crate::system::{Service, in_sbin, run};
use dns::own_lines::{Claim, of_dnsmasq};
use dnsmasq::{PathOption, SYSTEM_HOSTS, Settings};
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use publish::container::{Container, process::Process};
use publish::hooks::reload::DNSMASQ;
use reports::failure::Failure;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(super) struct Dnsmasq;

pub(super) const DEFAULTS: DnsmasqProfile = DnsmasqProfile {
    store: LineStore::File,
    hook: "reload-dnsmasq",
    hook_command: || DNSMASQ.command(),
    hook_signs: &[DNSMASQ.pid_file],
    local_service_remedy: "remove `local-service` from its settings",
};

const PROFILE: Profile = Profile {
    name: "dnsmasq",
    config_kind: ResolverKind::Dnsmasq,
    program: Some(DNSMASQ.program),
    dnsmasq: Some(DEFAULTS),
    is_often_upstream: false,
    restarts_itself: false,
    serves_own_line: true,
    is_pihole: false,
    syntax: SettingsSyntax::Dnsmasq,
    listening_remedy: None,
};

impl Adapter for Dnsmasq {
    fn profile(&self) -> &'static Profile {
        &PROFILE
    }

    /// The instances of libvirt and NetworkManager have other pid files, and do not serve the network.
    fn running(&self) -> Option<Settings> {
        Some(settings::of_process(&process_of(DNSMASQ)?))
    }

    fn container_table(&self, process: Process) -> Option<Result<Container, String>> {
        let volume = "a directory such as `./dnsmasq.d:/etc/dnsmasq.d`, with the line `conf-dir=/etc/dnsmasq.d` in its settings";
        Some(table::of_dnsmasq(process).ok_or_else(|| table::lacks_directory(PROFILE.name, volume)))
    }

    fn settings_files(&self, resolver: &Resolver) -> Vec<PathBuf> {
        let files = resolver.settings.paths_of(PathOption::ConfFile);
        let directories = resolver.settings.paths_of(PathOption::ConfDir);
        files.chain(directories).map(Path::to_owned).collect()
    }

    fn entry_files(&self, resolver: &Resolver) -> Option<EntryFiles> {
        Some(user_files::of_dnsmasq(&resolver.settings))
    }

    fn inspect(&self, resolver: &Resolver) -> Installation {
        if resolver.container.is_some() {
            return Installation {
                takes_lines: true,
                ..Installation::default()
            };
        }
        Installation {
            takes_lines: settings::would_read(&resolver.settings, Path::new(DNSMASQ_FILE)),
            version: printed_version(binary(), "--version"),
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

    /// Uses the filters of Debian's service, and not the arguments of the running process: its user can write the pid file.
    fn check_settings(&self) -> Result<(), Failure> {
        let directory = "--conf-dir=/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new";
        run(&[binary(), "--test", directory])
    }

    fn restart(&self, service: Service) -> Result<(), Failure> {
        service.tell("restart", "dnsmasq")
    }
}

/// Why no line of the command would make a dnsmasq read the hosts file.
pub(super) fn hosts_file_obstacle(facts: &Facts<'_>) -> Option<String> {
    let hosts = facts.unread_hosts_file()?;
    let kind = facts.resolver.kind;
    let path = hosts.display().to_string();
    if facts.installation.takes_lines && !path.contains(char::is_control) {
        return None;
    }
    if hosts == Path::new(SYSTEM_HOSTS) {
        return Some(format!(
            "{kind} does not read {path}, because it has no-hosts: remove that setting, or add `addn-hosts={path}`, and \
             restart it"
        ));
    }
    Some(format!(
        "{kind} does not read {path}: add that file as `addn-hosts` to its settings, and restart it"
    ))
}

pub(super) fn binary() -> &'static str {
    in_sbin("/usr/sbin/dnsmasq")
}

/// The version of dnsmasq that an installed binary prints with this flag.
pub(super) fn printed_version(binary: &str, flag: &str) -> Option<(u32, u32)> {
    let printed = Command::new(binary).arg(flag).output().ok()?;
    dnsmasq::version(&String::from_utf8_lossy(&printed.stdout))
}
