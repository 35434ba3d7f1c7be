//! Configures and starts an instance of keepalived that has only the virtual addresses. ADR 49 has the reason for each line.

use super::read;
use crate::system::{self, is_openwrt};
use client::client_files::unusable;
use node::config::Config;
use node::vip::{self, Interfaces, RUNTIME_DIRECTORY, Vip};
use reports::failure::{Failure, reasons};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// Runs `vip run`, which returns only after an error or with `clean_up`.
pub fn run(path: &Path, clean_up: bool) -> Result<(), Failure> {
    let all = read(path)?;
    if vip::is_running() {
        return Err(Failure::of(
            reasons::VIP,
            "keepalived runs already: stop the service router-hosts-vip first",
        ));
    }
    release(&all)?;
    if clean_up {
        return Ok(());
    }
    if all.is_empty() {
        return Err(Failure::usage(format!(
            "{} has no address: run `router-hosts vip add IP`",
            path.display()
        )));
    }
    let (keepalived, program) = check()?;
    // A node whose configuration is not valid does not run, so the check fails at any address.
    let node = Config::load(&path.with_file_name("node.toml")).ok();
    let health = node.and_then(|node| node.health?.parse().ok());
    let directory = Path::new(RUNTIME_DIRECTORY);
    let [file, own, child] =
        ["keepalived.conf", "keepalived.pid", "vrrp.pid"].map(|name| directory.join(name));
    let written = fs::create_dir_all(directory)
        .and_then(|()| fs::write(&file, configuration(&all, &program, health)));
    written.map_err(|cause| unusable(&file, &cause))?;
    let mut command = Command::new(&keepalived);
    command.args(["--dont-fork", "--vrrp", "--log-console", "--no-syslog"]);
    command
        .arg("--use-file")
        .arg(file)
        .arg("--pid")
        .arg(own)
        .arg("--vrrp_pid")
        .arg(child);
    Err(unusable(&keepalived, &command.exec()))
}

/// Removes those of the addresses that this machine has. keepalived leaves them after `kill -9`, also after its next start.
pub(super) fn release(all: &[Vip]) -> Result<(), Failure> {
    let interfaces = Interfaces::list();
    for vip in all {
        for ip in vip.addresses().filter(|ip| interfaces.have(*ip)) {
            // With this length, the command matches no permanent address.
            let address = format!("{ip}/{}", if ip.is_ipv4() { 32 } else { 128 });
            let removed = system::run(&["ip", "address", "del", &address, "dev", &vip.interface]);
            // A keepalived that is ending may have been faster.
            if removed.is_err() && Interfaces::list().have(ip) {
                return removed;
            }
        }
    }
    Ok(())
}

/// The paths of keepalived and of this program.
pub(super) fn check() -> Result<(PathBuf, String), Failure> {
    let install = match is_openwrt() {
        true if Path::new("/bin/opkg").exists() => "opkg update && opkg install keepalived",
        true => "apk update && apk add keepalived",
        false => "apt install keepalived",
    };
    let keepalived = vip::keepalived().ok_or_else(|| {
        Failure::of(reasons::VIP, "keepalived is not installed")
            .hint(format!("run `{install}`, and this command again"))
    })?;
    let program = env::current_exe()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned();
    match program.starts_with('/')
        && program
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte))
    {
        true => Ok((keepalived, program)),
        false => Err(Failure::of(
            reasons::VIP,
            "keepalived cannot run this program at its path: install it in /usr/bin",
        )),
    }
}

/// A warning if this keepalived is older than 2.1, which may lack keywords of the configuration.
pub(super) fn age_warning(keepalived: &Path) -> Option<String> {
    let shown = Command::new(keepalived).arg("--version").output().ok()?;
    let shown = String::from_utf8_lossy(&shown.stderr);
    let (version, _) = shown.strip_prefix("Keepalived v")?.split_once(' ')?;
    (version.starts_with("1.") || version.starts_with("2.0.")).then(|| {
        format!(
            "keepalived {version} may ignore a part of its settings: install version 2.1 or newer"
        )
    })
}

fn configuration(all: &[Vip], program: &str, health: Option<SocketAddr>) -> String {
    let health = health.map_or_else(String::new, |mut address| {
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        format!(" --address {address}")
    });
    let mut text = format!(
        "global_defs {{
  vrrp_version 3
  script_user root
  dynamic_interfaces
  max_auto_priority -1
  vrrp_higher_prio_send_advert
  vrrp_garp_master_delay 1
  vrrp_garp_lower_prio_delay 1
  vrrp_garp_master_refresh 5
}}
vrrp_script names {{
  script \"{program} health{health}\"
  interval 2
  fall 2
  weight -50
}}
"
    );
    for (
        n,
        Vip {
            address,
            interface,
            router_id,
            prefer,
            pihole,
            ipv6,
        },
    ) in all.iter().enumerate()
    {
        let (priority, flag) = (
            if *prefer { 110 } else { 100 },
            if *pihole { " --pihole" } else { "" },
        );
        let second = ipv6.map(|ip| {
            format!("  virtual_ipaddress_excluded {{\n    {ip}/128 preferred_lft 0\n  }}\n")
        });
        text += &format!(
            "vrrp_script resolver{n} {{
  script \"{program} vip check {address} --beside{flag}\"
  interval 1
  fall 1
  rise 2
  init_fail
}}
vrrp_instance vip{n} {{
  state BACKUP
  interface {interface}
  virtual_router_id {router_id}
  priority {priority}
  advert_int 0.2
  virtual_ipaddress {{
    {address}/32
  }}
{}  track_script {{
    resolver{n}
    names
  }}
}}
",
            second.unwrap_or_default()
        );
    }
    text
}
