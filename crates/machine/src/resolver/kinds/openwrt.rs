//! The dnsmasq of OpenWrt, which has its settings in `uci` and runs in a jail.

use super::dnsmasq::{DEFAULTS, binary, printed_version};
use super::{Adapter, DnsmasqProfile, Profile};
use crate::resolver::editors::uci;
use crate::resolver::facts::{Facts, Installation};
use crate::resolver::find::{Resolver, native_process};
use crate::resolver::line_store::LineStore;
use crate::resolver::local::user_files::{self, EntryFiles};
use crate::resolver::plan::Planner;
use crate::system::{Service, flash_copy, is_openwrt, run};
use dns::own_lines::{Claim, of_dnsmasq};
use dnsmasq::{OPENWRT_HOSTS, PathOption, Settings};
use entries::Syntax;
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use publish::hooks::reload;
use reports::failure::Failure;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

pub(super) struct OpenWrt;

const PROFILE: Profile = Profile {
    name: "dnsmasq",
    config_kind: ResolverKind::Dnsmasq,
    // procd gives it its own process ids, so it is found by its service.
    program: None,
    dnsmasq: Some(DnsmasqProfile {
        store: LineStore::Uci,
        hook_command: || reload::OPENWRT.to_owned(),
        hook_signs: &["pidof dnsmasq", "ubus call service signal"],
        ..DEFAULTS
    }),
    is_often_upstream: false,
    restarts_itself: false,
    serves_own_line: false,
    is_pihole: false,
    syntax: SettingsSyntax::Unknown,
    listening_remedy: None,
};

impl Adapter for OpenWrt {
    fn profile(&self) -> &'static Profile {
        &PROFILE
    }

    fn running(&self) -> Option<Settings> {
        is_openwrt().then(uci::Dnsmasq::find)?.settings()
    }

    fn fits_system(&self) -> bool {
        is_openwrt()
    }

    fn is_jailed(&self) -> bool {
        true
    }

    fn always_reads_second_file(&self) -> bool {
        true
    }

    fn settings_files(&self, _: &Resolver) -> Vec<PathBuf> {
        vec!["/etc/config/dhcp".into(), "/etc/dnsmasq.conf".into()]
    }

    fn entry_files(&self, resolver: &Resolver) -> Option<EntryFiles> {
        let mut files = user_files::of_dnsmasq(&resolver.settings);
        // OpenWrt and its packages generate the files in memory.
        files.retain(|(path, _)| !path.starts_with("/tmp") && !path.starts_with("/var"));
        files.push(("/etc/config/dhcp".into(), Syntax::Uci));
        Some(files)
    }

    fn inspect(&self, _: &Resolver) -> Installation {
        Installation {
            takes_lines: true,
            version: printed_version(binary(), "--version"),
            limit: uci::Dnsmasq::find().further_instances(),
            ..Installation::default()
        }
    }

    fn obstacle(&self, facts: &Facts<'_>) -> Option<String> {
        let hosts = facts.unread_hosts_file()?;
        let path = hosts.display();
        if hosts.parent() == Some(Path::new(OPENWRT_HOSTS)) {
            return Some(format!(
                "dnsmasq does not read {path}, because it has ignore_hosts_dir: run `uci set \
                 'dhcp.@dnsmasq[0].ignore_hosts_dir=0' && uci commit dhcp && service dnsmasq reload`"
            ));
        }
        // Its jail would keep the file that the node replaces.
        let config = facts.node.path.display();
        Some(format!(
            "dnsmasq does not read {path}: write a file in {OPENWRT_HOSTS} as `path` into {config}"
        ))
    }

    fn plan(&self, planner: &mut Planner<'_>) -> Result<(), Failure> {
        planner.dnsmasq_steps()
    }

    fn claims(&self, resolver: &Resolver) -> Option<Vec<(String, Claim)>> {
        Some(of_dnsmasq(&resolver.settings))
    }

    /// The file for dnsmasq exists only after the reload.
    fn check_settings(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn check_included_files(&self, resolver: &Resolver) -> Result<(), Failure> {
        let Some(generated) = resolver.settings.paths_of(PathOption::ConfFile).next() else {
            return Ok(());
        };
        run(&[binary(), "--test", "-C", &generated.to_string_lossy()])
    }

    fn restart(&self, service: Service) -> Result<(), Failure> {
        uci::reload(service)
    }

    /// `reload` notices no change of an included file, and `restart` gives way to another DHCP server. So procd stops it.
    fn replace_process(&self, service: Service) -> Result<(), Failure> {
        // The job may just have disabled the entries that were in flash.
        flash_copy::save();
        let runs = || native_process(reload::DNSMASQ.program).is_some();
        if runs() {
            run(&["ubus", "call", "service", "delete", r#"{"name":"dnsmasq"}"#])?;
        }
        let deadline = Instant::now() + STOP_TIME;
        while runs() && Instant::now() < deadline {
            thread::sleep(PAUSE);
        }
        service.tell("start", reload::DNSMASQ.program)
    }
}

/// procd kills a process 5 s after SIGTERM.
const STOP_TIME: Duration = Duration::from_secs(6);

const PAUSE: Duration = Duration::from_millis(50);
