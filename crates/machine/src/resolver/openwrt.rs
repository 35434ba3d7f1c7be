//! The dnsmasq of OpenWrt: the hook that reloads it, and settings with which it does not serve the hosts file.

use client::output::shell_word;
use dns::dnsmasq::Settings;
use publish::resolver_settings::of_openwrt;
use std::path::Path;
use std::process::Command;

/// The hosts file of a node. dnsmasq reads all files in its directory.
pub(super) const HOSTS: &str = "/tmp/hosts/router-hosts";

/// The state of dnsmasq on this machine.
pub(in crate::commands) enum Dnsmasq {
    /// It is not installed or does not start with the machine, as on many access points.
    Disabled,
    /// It starts with the machine.
    Enabled {
        /// The output of `uci -X show dhcp`, which has the names of unnamed sections, too.
        settings: String,
    },
}

impl Dnsmasq {
    /// Asks its service script and `uci`.
    pub(in crate::commands) fn find() -> Self {
        let enabled = Command::new("/etc/init.d/dnsmasq").arg("enabled").output();
        if !enabled.is_ok_and(|ended| ended.status.success()) {
            return Self::Disabled;
        }
        // Without settings, the defaults apply.
        let shown = Command::new("uci").args(["-X", "show", "dhcp"]).output();
        let shown = shown.map(|ended| ended.stdout).unwrap_or_default();
        Self::Enabled {
            settings: String::from_utf8_lossy(&shown).into_owned(),
        }
    }

    /// The settings of its first instance; `None` unless that has started.
    pub(in crate::commands) fn settings(&self) -> Option<Settings> {
        let Self::Enabled { settings } = self else {
            return None;
        };
        let mut lines = settings.lines();
        of_openwrt(lines.find_map(|line| line.strip_prefix("dhcp.")?.strip_suffix("=dnsmasq"))?)
    }

    /// The hook for a new configuration. It would always fail while dnsmasq is disabled.
    pub(super) const fn hook(&self) -> &'static str {
        match self {
            Self::Disabled => "",
            Self::Enabled { .. } => RELOAD,
        }
    }

    /// Why dnsmasq does not serve the file `hosts`, with the next step. Another file than the usual one is for a
    /// resolver that the user connects.
    pub(super) fn warnings(&self, hosts: &Path) -> Vec<String> {
        if hosts.parent() != Path::new(HOSTS).parent() {
            return Vec::new();
        }
        let hosts = hosts.display();
        match self {
            Self::Disabled => vec![format!(
                "dnsmasq is disabled on this machine and does not serve {hosts}: if you enable it or use another \
                 resolver, run `router-hosts dns connect`; a machine without a resolver can join with --witness instead"
            )],
            Self::Enabled { settings } => {
                let warning = |instance| {
                    let setting = shell_word(&format!("{instance}.ignore_hosts_dir=0"));
                    format!(
                        "dnsmasq does not read {hosts}, because {instance} has ignore_hosts_dir: to serve these names, \
                         run `uci set {setting} && uci commit dhcp && service dnsmasq restart`"
                    )
                };
                ignoring_instances(settings).map(warning).collect()
            }
        }
    }
}

/// The instances of dnsmasq that do not read the directory of the hosts file.
fn ignoring_instances(settings: &str) -> impl Iterator<Item = &str> {
    let options = settings.lines();
    let options = options.filter_map(|line| line.split_once(".ignore_hosts_dir="));
    options
        .filter(|(_, value)| UCI_TRUE.contains(&value.trim_matches('\'')))
        .map(|(instance, _)| instance)
}

/// The words for true in the settings of OpenWrt.
const UCI_TRUE: [&str; 5] = ["1", "on", "true", "yes", "enabled"];

/// procd sends SIGHUP to each instance. `killall` would also end a running `/etc/init.d/dnsmasq`, which has the same name.
pub(in crate::commands) const RELOAD: &str = r#"
[[hooks.on_success]]
name = "reload-dnsmasq"
command = "ubus call service signal '{\"name\":\"dnsmasq\"}'"
timeout = "10s"
"#;

#[cfg(test)]
mod tests {
    use super::*;

    fn enabled(settings: &str) -> Dnsmasq {
        Dnsmasq::Enabled {
            settings: settings.to_owned(),
        }
    }

    #[test]
    fn the_hook_is_that_of_the_example_and_the_manual() {
        let hook = enabled("").hook();
        assert!(hook.contains("ubus call service signal"));
        assert!(include_str!("../../../../../../deploy/openwrt/node.toml").contains(hook));
        assert!(include_str!("../../../../../../docs/resolvers.md").contains(hook));
    }

    #[test]
    fn a_disabled_dnsmasq_gets_no_hook_and_a_warning() {
        assert_eq!(Dnsmasq::Disabled.hook(), "");
        let warnings = Dnsmasq::Disabled.warnings(Path::new(HOSTS));
        assert!(warnings[0].contains("--witness"), "{warnings:?}");
    }

    #[test]
    fn each_instance_that_ignores_the_hosts_file_gets_a_warning() {
        let dnsmasq = enabled(
            "dhcp.@dnsmasq[0]=dnsmasq\n\
             dhcp.@dnsmasq[0].ignore_hosts_dir='1'\n\
             dhcp.main.ignore_hosts_dir='0'\n\
             dhcp.guest.ignore_hosts_dir='yes'\n\
             dhcp.wan.ignore='1'\n",
        );
        let warnings = dnsmasq.warnings(Path::new(HOSTS));
        assert_eq!(warnings.len(), 2, "{warnings:?}");
        assert!(warnings[0].contains("uci set 'dhcp.@dnsmasq[0].ignore_hosts_dir=0' "));
        assert!(warnings[1].contains("dhcp.guest has"));
        assert!(dnsmasq.warnings(Path::new("/srv/hosts")).is_empty());
    }
}
