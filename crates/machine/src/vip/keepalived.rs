//! Configures and supervises an instance of keepalived that has only the virtual addresses. ADR 49 has the reason for each line.

use super::read;
use super::rounds::{Rounds, rank_file};
use crate::system;
use client::client_files::unusable;
use client::command::in_one_thread;
use hosts::shell::{Shell, Task};
use node::vip::{self, Interfaces, RUNTIME_DIRECTORY, Vip, findings::Findings};
use reports::failure::{Failure, reasons};
use rustix::process::{Pid, Signal, getppid, kill_process};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::{env, fs, io};
use tokio::signal::unix::{SignalKind, signal};

/// Runs `vip run` until SIGTERM or SIGINT; with `clean_up`, only removes the addresses.
pub fn run(path: &Path, clean_up: bool) -> Result<(), Failure> {
    system::require_linux("a virtual address")?;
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
    let text = configuration(&all, old_version(&find()?).is_some());
    let file = runtime_file(CONFIGURATION);
    let written = fs::create_dir_all(RUNTIME_DIRECTORY).and_then(|()| fs::write(&file, text));
    written.map_err(|cause| unusable(&file, &cause))?;
    let ended = in_one_thread(supervise(&Rounds::new(&all, path)?));
    let removed = fs::remove_file(Findings::path());
    ended.and(release(&all))?;
    removed.map_err(|cause| unusable(&Findings::path(), &cause))
}

/// Runs keepalived beside the rounds. If one of them ends, so does the other: keepalived must not use an old rank.
async fn supervise(rounds: &Rounds<'_>) -> Result<(), Failure> {
    let failed =
        |cause: io::Error| Failure::of(reasons::VIP, format!("cannot run keepalived: {cause}"));
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    let mut command = tokio::process::Command::new(env::current_exe().map_err(failed)?);
    command.args(["vip", "keepalived", &process::id().to_string()]);
    // In its own group, keepalived gets no Ctrl-C.
    let mut child = command.process_group(0).spawn().map_err(failed)?;
    let ended = tokio::select! {
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
        ended = rounds.run() => ended,
        status = child.wait() => {
            let message = format!("keepalived has ended: {}", status.map_err(failed)?);
            return Err(Failure::of(reasons::VIP, message));
        }
    };
    if let Some(id) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
        kill_process(id, Signal::TERM).map_err(|cause| failed(cause.into()))?;
    }
    child.wait().await.map_err(failed)?;
    ended
}

/// Replaces this process by a keepalived that ends with the process `parent`, also after `kill -9`. Only a process itself
/// can ask the kernel for that, and code between fork and exec would be unsafe.
pub fn become_keepalived(parent: i32) -> Result<(), Failure> {
    let keepalived = find()?;
    #[cfg(target_os = "linux")]
    rustix::process::set_parent_process_death_signal(Some(Signal::TERM))
        .map_err(|cause| unusable(&keepalived, &io::Error::from(cause)))?;
    if Pid::as_raw(getppid()) != parent {
        return Err(Failure::usage(
            "only `router-hosts vip run` starts this command",
        ));
    }
    let mut command = Command::new(&keepalived);
    command.args(["--dont-fork", "--vrrp", "--log-console", "--no-syslog"]);
    for (flag, name) in [
        ("--use-file", CONFIGURATION),
        ("--pid", "keepalived.pid"),
        ("--vrrp_pid", "vrrp.pid"),
    ] {
        command.arg(flag).arg(runtime_file(name));
    }
    Err(unusable(&keepalived, &command.exec()))
}

const CONFIGURATION: &str = "keepalived.conf";

fn runtime_file(name: &str) -> PathBuf {
    Path::new(RUNTIME_DIRECTORY).join(name)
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

/// The path of keepalived.
pub(super) fn find() -> Result<PathBuf, Failure> {
    let install =
        Shell::find(|path| Path::new("/").join(path).exists()).spell(Task::Install("keepalived"));
    vip::keepalived().ok_or_else(|| {
        Failure::of(reasons::VIP, "keepalived is not installed")
            .hint(format!("run `{install}`, and this command again"))
    })
}

/// A warning if this keepalived is older than 2.1, which may lack keywords of the configuration.
pub(super) fn age_warning(keepalived: &Path) -> Option<String> {
    let version = old_version(keepalived)?;
    Some(format!(
        "keepalived {version} may ignore a part of its settings: install version 2.1 or newer"
    ))
}

/// The version of this keepalived, if it is older than 2.1.
fn old_version(keepalived: &Path) -> Option<String> {
    let shown = Command::new(keepalived).arg("--version").output().ok()?;
    let shown = String::from_utf8_lossy(&shown.stderr);
    let (version, _) = shown.strip_prefix("Keepalived v")?.split_once(' ')?;
    (version.starts_with("1.") || version.starts_with("2.0.")).then(|| version.to_owned())
}

fn configuration(all: &[Vip], is_old: bool) -> String {
    let track_file = if is_old {
        "vrrp_track_file"
    } else {
        "track_file"
    };
    // Without `router_id`, keepalived looks up the name of the machine before it starts: 10 s without the Internet.
    let mut text = "global_defs {
  router_id router-hosts
  vrrp_version 3
  dynamic_interfaces
  max_auto_priority -1
  vrrp_higher_prio_send_advert
  vrrp_garp_master_delay 1
  vrrp_garp_lower_prio_delay 1
  vrrp_garp_master_refresh 5
}
"
    .to_owned();
    for (n, vip) in all.iter().enumerate() {
        let (address, interface, router_id) = (vip.address, &vip.interface, vip.router_id);
        let second = vip.ipv6.map(|ip| {
            format!("  virtual_ipaddress_excluded {{\n    {ip}/128 preferred_lft 0\n  }}\n")
        });
        text += &format!(
            "{track_file} rank{n} {{
  file {}
  weight 1
}}
vrrp_instance vip{n} {{
  state BACKUP
  interface {interface}
  virtual_router_id {router_id}
  priority 1
  advert_int 0.2
  virtual_ipaddress {{
    {address}/32
  }}
{}  track_file {{
    rank{n}
  }}
}}
",
            rank_file(address).display(),
            second.unwrap_or_default()
        );
    }
    text
}
