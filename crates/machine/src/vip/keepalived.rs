//! Configures and supervises an instance of keepalived that has only the virtual addresses. ADR 49 has the reason for each line.

use super::process::{CONFIGURATION, Keepalived, failed, runtime_file};
use super::rounds::{Rounds, every, rank_file};
use super::{counters, read, users_keepalived, watchdog};
use crate::User;
use crate::system::{self, apt};
use client::client_files::unusable;
use client::command::in_one_thread;
use hosts::shell::{Shell, Task};
use reports::failure::{Failure, reasons};
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Command;
use tokio::signal::unix::{SignalKind, signal};
use vip::observations::Observations;
use vip::{Interfaces, RUNTIME_DIRECTORY, Vip, last_error};

/// Runs `vip run` until SIGTERM or SIGINT; with `clean_up`, only removes the addresses. `log` gets each line of keepalived.
pub fn run(path: &Path, clean_up: bool, log: fn(&str)) -> Result<(), Failure> {
    system::require_linux("a virtual IP")?;
    let all = read(path)?;
    if vip::is_running() {
        return Err(Failure::of(
            reasons::VIP,
            "keepalived runs already: stop the router-hosts-vip service first",
        ));
    }
    if clean_up {
        return release(&all);
    }

    let mut ended = serve(&all, path, log);
    // That hint is about `--dir`, and the last line in the journal must be the error.
    if let Err(failure) = &mut ended
        && failure.data.row == Some(reasons::SETUP_DISK)
    {
        failure.hint = None;
    }
    record_error(ended.as_ref().err());
    ended
}

/// Stores the last error for the status, or clears it. A full `/run` must not end the service, or hide the error itself.
fn record_error(failure: Option<&Failure>) {
    let recorded = match failure {
        Some(failure) => last_error::write(&failure.message),
        None => last_error::clear(),
    };
    if let Err(cause) = recorded {
        tracing::warn!("{}", unusable(&last_error::path(), &cause).message);
    }
}

/// Runs keepalived for the addresses of the file at `path`, and removes them before and after that.
fn serve(all: &[Vip], path: &Path, log: fn(&str)) -> Result<(), Failure> {
    release(all)?;
    if all.is_empty() {
        return Err(Failure::usage(format!(
            "{} has no address: run `router-hosts vip add IP`",
            path.display()
        )));
    }
    let is_old = old_version(&find()?).is_some();
    fs::create_dir_all(RUNTIME_DIRECTORY)
        .map_err(|cause| unusable(Path::new(RUNTIME_DIRECTORY), &cause))?;
    super::service::record_settings(all)?;
    let ended = in_one_thread(supervise(all, is_old, &Rounds::new(all, path, log)?));
    let removed = fs::remove_file(Observations::path());
    ended.and(release(all))?;
    removed.map_err(|cause| unusable(&Observations::path(), &cause))
}

/// Runs keepalived beside the rounds. If one of them ends, so does the other: keepalived must not use an old rank.
async fn supervise(all: &[Vip], is_old: bool, rounds: &Rounds<'_>) -> Result<(), Failure> {
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    let mut running = None;
    let ended = tokio::select! {
        _ = terminate.recv() => Ok(()),
        _ = interrupt.recv() => Ok(()),
        ended = rounds.run() => ended,
        ended = watchdog::feed() => ended,
        ended = keep_running(all, is_old, rounds, &mut running) => ended,
    };
    match &mut running {
        Some(keepalived) => keepalived.stop().await.and(ended),
        None => ended,
    }
}

/// Reads the counters of keepalived, and starts it again if it hangs, is stuck, or the machine has changed. Returns if it ends.
async fn keep_running(
    all: &[Vip],
    is_old: bool,
    rounds: &Rounds<'_>,
    running: &mut Option<Keepalived>,
) -> Result<(), Failure> {
    let mut layout = Layout::of(all).follow(all, &Interfaces::list());
    let (mut ticks, log) = (every(counters::INTERVAL), rounds.log);
    let mut restarts = counters::Restarts::default();
    let mut has_worked = false;
    loop {
        let Some(keepalived) = running else {
            if rounds.rests() {
                ticks.tick().await;
                continue;
            }
            let file = runtime_file(CONFIGURATION);
            fs::write(&file, configuration(&layout.all, is_old))
                .map_err(|cause| unusable(&file, &cause))?;
            *running = Some(Keepalived::start(log)?);
            rounds.note_start();
            ticks.reset();
            continue;
        };
        tokio::select! {
            _ = ticks.tick() => {}
            status = keepalived.ended() => return Err(keepalived.failure(status?).await),
        }
        let (sample, interfaces) = (keepalived.counters(all.len())?, Interfaces::list());
        let hangs = rounds.note_counters(sample.as_ref());
        if sample.is_some() && !has_worked {
            has_worked = true;
            record_error(None);
        }
        let present = layout.follow(all, &interfaces);
        if hangs {
            tracing::warn!("keepalived gives no counters, so it is started again");
            keepalived.kill()?;
        } else if rounds.rests() {
            tracing::warn!(
                "this machine was removed from its cluster, so keepalived stops: run `router-hosts cluster leave`",
            );
        } else if present != layout {
            tracing::info!(
                "an interface or its address has changed, so keepalived is started again"
            );
        } else if sample.is_some() && restarts.is_due(rounds.is_stuck(&interfaces)) {
            tracing::warn!(
                "keepalived does not work although its interface is fine, so it is started again"
            );
        } else {
            continue;
        }
        keepalived.stop().await?;
        (*running, layout) = (None, present);
        release(all)?;
    }
}

/// What keepalived takes from the machine at its start: for each address, the interface and the own address there.
#[derive(Clone, PartialEq, Eq)]
struct Layout {
    all: Vec<Vip>,
    own: Vec<Option<Ipv4Addr>>,
}

impl Layout {
    fn of(all: &[Vip]) -> Self {
        Self {
            all: all.to_vec(),
            own: vec![None; all.len()],
        }
    }

    /// The layout for these interfaces. An address without a network stays where it is, and keepalived waits for it.
    fn follow(&self, settings: &[Vip], interfaces: &Interfaces) -> Self {
        let mut new = self.clone();
        for ((vip, own), set) in new.all.iter_mut().zip(&mut new.own).zip(settings) {
            if let Some((name, ip)) = set.lan(interfaces) {
                (vip.interface, *own) = (name.to_owned(), Some(ip));
            }
        }
        // The name of an interface may not be safe in the configuration.
        match new == *self || vip::text(&new.all).is_ok() {
            true => new,
            false => self.clone(),
        }
    }
}

/// Removes those of the addresses that this machine has. keepalived leaves them after `kill -9`, also after its next start.
pub(super) fn release(all: &[Vip]) -> Result<(), Failure> {
    let is_shared = |ip: IpAddr| all.iter().flat_map(Vip::addresses).any(|it| it == ip);
    for (ip, interface) in Interfaces::list().all().filter(|(ip, _)| is_shared(*ip)) {
        // With this length, the command matches no permanent address.
        let address = format!("{ip}/{}", if ip.is_ipv4() { 32 } else { 128 });
        let removed = system::run(&["ip", "address", "del", &address, "dev", interface]);
        // A keepalived that is ending may have been faster. That of the user may have the address with another length.
        if removed.is_err() && Interfaces::list().have(ip) && !users_keepalived::has_returned(ip) {
            return removed;
        }
    }
    Ok(())
}

/// As [`find`], after installing a missing keepalived, unless the user declines.
pub(super) fn find_or_offer(user: &impl User) -> Result<PathBuf, Failure> {
    let question = "A virtual IP needs keepalived. Install it with apt?";
    if vip::keepalived().is_none()
        && apt::is_usable()
        && (!user.is_present() || in_one_thread(user.agrees(question))?)
    {
        apt::install(&["keepalived"], user)?;
    }
    find()
}

/// The path of keepalived.
pub(super) fn find() -> Result<PathBuf, Failure> {
    vip::keepalived().ok_or_else(|| {
        Failure::of(reasons::VIP, "keepalived is not installed").hint(format!(
            "run `{}`, and this command again",
            install_command()
        ))
    })
}

/// The command that installs keepalived on this machine.
pub(crate) fn install_command() -> String {
    Shell::find(|path| Path::new("/").join(path).exists()).spell(Task::Install("keepalived"))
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
