//! The dnsmasq of OpenWrt: its settings in `uci`, and the hook that reloads it.

use crate::system::files::unusable;
use crate::system::{Service, run};
use client::output::shell_word;
use dnsmasq::Settings;
use entries::UCI_FILE;
use publish::resolver_settings::of_openwrt;
use reports::failure::{Failure, reasons};
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;

pub(crate) use crate::system::flash_copy::HOSTS;

/// The state of dnsmasq on this machine.
pub(crate) enum Dnsmasq {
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
    pub(crate) fn find() -> Self {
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
    pub(crate) fn settings(&self) -> Option<Settings> {
        of_openwrt(self.instances().next()?)
    }

    /// A note about the instances that `dns connect` leaves as they are.
    pub(crate) fn further_instances(&self) -> Option<String> {
        let further = Vec::from_iter(self.instances().skip(1)).join(", ");
        (!further.is_empty()).then(|| format!(
 "Only the first instance of dnsmasq is connected and checked. The devices of {further} get no records, but all \
             hosts and DHCP names, unless their instance has ignore_hosts_dir."
 ))
    }

    fn instances(&self) -> impl Iterator<Item = &str> {
        let settings = match self {
            Self::Enabled { settings } => settings,
            Self::Disabled => "",
        };
        let lines = settings.lines();
        lines.filter_map(|line| line.strip_prefix("dhcp.")?.strip_suffix("=dnsmasq"))
    }

    /// The hook for a new configuration. It would always fail while dnsmasq is disabled.
    pub(crate) fn hook(&self) -> String {
        match self {
            Self::Disabled => String::new(),
            Self::Enabled { .. } => format!(
                "\n[[hooks.on_success]]\nname = \"reload-dnsmasq\"\ncommand = {}\ntimeout = \"10s\"\n",
                publish::hooks::reload::OPENWRT
            ),
        }
    }

    /// Why dnsmasq does not serve the file `hosts`, with the next step. A file in another directory gets no warning:
    /// the user connects a resolver to it.
    pub(crate) fn warnings(&self, hosts: &Path) -> Vec<String> {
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
                         run `uci set {setting} && uci commit dhcp && service dnsmasq reload`"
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

/// The options of `uci` for those of dnsmasq, and whether each is a list. `local` has one value there; the list `server`
/// has many, and means the same to dnsmasq.
const UCI_OPTIONS: [(&str, &str, bool); 8] = [
    ("address=", "address", true),
    ("no-resolv", "noresolv", false),
    ("local=", "server", true),
    ("server=", "server", true),
    ("rebind-domain-ok=", "rebind_domain", true),
    ("servers-file=", "serversfile", false),
    ("domain=", "domain", false),
    ("dhcp-hostsfile=", "dhcphostsfile", false),
];

/// Whether `uci` has an option for this line.
pub(crate) fn is_in_uci(line: &str) -> bool {
    UCI_OPTIONS
        .iter()
        .any(|(prefix, ..)| line.starts_with(prefix))
}

/// Applies changed settings. A restart would take seconds: it looks for another DHCP server first, and gives way to one.
///
/// # Errors
/// The service fails, or dnsmasq has lost a range of DHCP.
pub(crate) fn reload(service: Service) -> Result<(), Failure> {
    let ranges = || {
        Dnsmasq::find()
            .settings()
            .map_or(0, |settings| settings.dhcp_ranges().count())
    };
    let before = ranges();
    service.tell("reload", "dnsmasq")?;
    if ranges() >= before {
        return Ok(());
    }
    let message = "dnsmasq has switched DHCP off in a network, as it does beside another DHCP server (to keep both, set `force` \
                   for that network in /etc/config/dhcp)";
    Err(Failure::of(reasons::RESOLVER_SETUP, message))
}

/// `uci commit` would also take the changes that the user has staged.
pub(crate) fn refuse_staged_changes() -> Result<(), Failure> {
    if has_staged_changes()? {
        return Err(unusable(
            Path::new(UCI_FILE),
            "it has changes that are not committed (see `uci changes dhcp`): commit or revert them first",
        ));
    }
    Ok(())
}

pub(crate) fn has_staged_changes() -> Result<bool, Failure> {
    let staged = Command::new("uci")
        .args(["changes", "dhcp"])
        .output()
        .map_err(|cause| unusable(Path::new(UCI_FILE), cause))?;
    Ok(!staged.stdout.trim_ascii().is_empty())
}

/// Fails while [`has_luci_edits`].
pub(crate) fn refuse_luci_edits() -> Result<(), Failure> {
    if has_luci_edits()? {
        return Err(unusable(
            Path::new(UCI_FILE),
            "LuCI has pending edits, which would then change the wrong entries: apply or revert its \
             \"Unsaved Changes\", or wait until that login expires",
        ));
    }
    Ok(())
}

/// Whether LuCI has edits that are saved, or applied and not yet confirmed. `uci changes` shows neither.
pub(crate) fn has_luci_edits() -> Result<bool, Failure> {
    let path = Path::new(UCI_FILE);
    let unknown = |cause| unusable(path, format!("cannot read {RPCD_STATE}: {cause}"));
    let directories = match Path::new(RPCD_STATE).read_dir() {
        Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(false),
        listed => listed.map_err(unknown)?,
    };
    for directory in directories {
        let directory = directory.map_err(unknown)?.path();
        let edits = directory.join("dhcp");
        if !edits.metadata().is_ok_and(|file| file.len() > 0) {
            continue;
        }
        let is_snapshot =
            directory.ends_with("snapshot-files") || directory.ends_with("snapshot-delta");
        if !is_snapshot || may_roll_back() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// `apply` without a rollback leaves a snapshot that rpcd never restores. A confirmation without a valid session changes nothing,
/// and its status tells whether rpcd waits for one (`rpc_uci_confirm` in its `uci.c`).
fn may_roll_back() -> bool {
    let confirm = [
        "-S",
        "call",
        "uci",
        "confirm",
        r#"{"ubus_rpc_session":"none"}"#,
    ];
    let ended = Command::new("ubus").args(confirm).output();
    !ended.is_ok_and(|ended| ended.status.code() == Some(UBUS_STATUS_NO_DATA))
}

/// Makes these lines present or absent, and returns whether that has changed anything.
pub(crate) fn set_lines(lines: &[String], is_present: bool) -> Result<bool, Failure> {
    let mut changes = Vec::new();
    for (prefix, option, is_list) in UCI_OPTIONS {
        let option = format!("dhcp.@dnsmasq[0].{option}");
        for value in lines.iter().filter_map(|line| line.strip_prefix(prefix)) {
            // A line without a value is a switch.
            let (value, unset) = if value.is_empty() {
                ("1", "0")
            } else {
                (value, "")
            };
            let listed = get(&option)?;
            let setting = format!("{option}={value}");
            match (is_present, is_list) {
                _ if listed.split_whitespace().any(|other| other == value) == is_present => {}
                // Another program has taken the option since.
                (true, false) if !["", unset].contains(&listed.trim()) => {}
                (true, true) => changes.push(("add_list", setting)),
                (false, true) => changes.push(("del_list", setting)),
                (true, false) => changes.push(("set", setting)),
                (false, false) => changes.push(("delete", option.clone())),
            }
        }
    }
    if changes.is_empty() {
        return Ok(false);
    }
    refuse_staged_changes()?;
    changes
        .iter()
        .try_for_each(|(verb, setting)| run(&["uci", verb, setting]))?;
    run(&["uci", "commit", "dhcp"]).map(|()| true)
}

/// Those of these lines that the settings have.
pub(crate) fn present_among<'a>(
    lines: impl Iterator<Item = &'a String>,
) -> Result<Vec<String>, Failure> {
    let mut present = Vec::new();
    for line in lines {
        for (prefix, option, _) in UCI_OPTIONS {
            let value = match line.strip_prefix(prefix) {
                None => continue,
                Some("") => "1",
                Some(value) => value,
            };
            if get(&format!("dhcp.@dnsmasq[0].{option}"))?
                .split_whitespace()
                .any(|other| other == value)
            {
                present.push(line.clone());
            }
        }
    }
    Ok(present)
}

/// The values of an option. `uci get` fails if there is none.
fn get(option: &str) -> Result<String, Failure> {
    let ended = Command::new("uci").args(["-q", "get", option]).output();
    let printed = ended
        .map_err(|cause| unusable(Path::new(UCI_FILE), cause))?
        .stdout;
    Ok(String::from_utf8_lossy(&printed).into_owned())
}

/// Has a directory with the saved edits of each login to LuCI, and two for a rollback. Applied edits leave an empty file.
const RPCD_STATE: &str = "/var/run/rpcd";

const UBUS_STATUS_NO_DATA: i32 = 5;

/// The words for true in the settings of OpenWrt.
const UCI_TRUE: [&str; 5] = ["1", "on", "true", "yes", "enabled"];

#[cfg(test)]
mod tests {
    use super::*;

    fn enabled(settings: &str) -> Dnsmasq {
        Dnsmasq::Enabled {
            settings: settings.to_owned(),
        }
    }

    #[test]
    fn the_hook_is_that_of_the_example() {
        let hook = &enabled("").hook();
        assert!(hook.contains("kill -HUP"));
        assert!(include_str!("../../../../../deploy/openwrt/node.toml").contains(hook));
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
