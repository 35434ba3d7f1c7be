//! Reports the services that would not start at the next boot, and what the daily backup lacks: its schedule or its directory.
//! The same report says whether the machine has kept its address, needs DHCP for it, has no resolver, or lacks its root service.

use super::own_address::OwnAddress;
use cluster::tasks::Tasks;
use monitoring::cluster_status::StatusCollector;
use node_config::Environment;
use node_config::image::is_image;
use proto::cluster::Services;
use publish::readable;
use publish::root::{self, Returns};
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::io::Read as _;
use std::net::SocketAddrV4;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, io};
use tokio::process::Command;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

/// Spawns the task, if this node is that of the system.
pub(super) fn spawn(
    tasks: &mut Tasks,
    environment: &Environment,
    own_address: Option<OwnAddress>,
    cluster: Arc<StatusCollector>,
    applied: watch::Receiver<Arc<Applied>>,
    report: watch::Sender<Option<Services>>,
) {
    let (own, work) = (cluster.own_status(), environment.store.work);
    let has_procd = own.shell.as_ref().is_some_and(|it| it.has_procd);
    if environment.kernel_files.is_none() || own.shell.is_some_and(|it| !it.directory.is_empty()) {
        return;
    }
    let own_socket = own.address.parse::<SocketAddrV4>().ok();
    let (name, has_resolver) = (own.name, own.resolver.is_some());
    tasks.try_until_stop("services", async move {
        let (mut pause, mut is_stopped, mut has_failed) = (0_u8, false, false);
        let mut lease: Option<(Instant, bool)> = None;
        let mut root = Returns::from_now();
        loop {
            let schedule = applied.borrow().projection.backup_schedule().cloned();
            let own = schedule.filter(|it| it.by.root_of() == Some(&*name));
            let look = move || look(has_procd, has_resolver, own.map(|it| it.directory.clone()));
            let (mut services, has_enabled_timer) = run_blocking(work, look).await?;
            pause = pause.saturating_sub(1) * u8::from(has_enabled_timer);
            if has_enabled_timer && pause == 0 {
                let answer = is_timer_stopped(Command::new("systemctl")).await;
                match &answer {
                    Ok(found) => is_stopped = *found,
                    Err(_) if has_failed => {}
                    Err(cause) => {
                        tracing::warn!(%cause, "cannot ask systemctl whether {TIMER} runs")
                    }
                }
                has_failed = answer.is_err();
                pause = if is_stopped { 0 } else { TIMER_ROUNDS };
            }
            if has_enabled_timer && is_stopped {
                services.disabled.push(TIMER.to_owned());
            }
            if let Some(address) = own_address.clone() {
                let reaches_all = cluster.polled().iter().all(|node| node.reachable);
                let state = run_blocking(work, move || address.look(reaches_all)).await?;
                services.new_address = state.new.map(|ip| ip.to_string()).unwrap_or_default();
                services.has_moved = state.has_moved;
            }
            if let Some(socket) = own_socket
                && lease.is_none_or(|(seen, _)| seen.elapsed() >= LEASE_INTERVAL)
            {
                let is_leased = run_blocking(work, move || vip::depends_on_dhcp(*socket.ip()));
                lease = Some((Instant::now(), is_leased.await?));
            }
            services.depends_on_dhcp = lease.is_some_and(|(_, is_leased)| is_leased);
            let absence = root::service().and_then(root::Client::absent_for);
            services.lacks_root_service = absence.is_some_and(|time| time >= ROOT_RESTART_TIME);
            report.send_replace(Some(services));
            _ = timeout_at(publish::next_tick(work, INTERVAL), root.next()).await;
        }
    });
}

/// Only services that run now count: the user may start the programs in another way. Also returns whether the timer of the
/// backup is enabled.
fn look(has_procd: bool, has_resolver: bool, backups: Option<String>) -> (Services, bool) {
    let resolvers = RESOLVERS.into_iter().filter(|_| has_resolver);
    let running = SERVICES.into_iter().chain(resolvers);
    let running = running
        .filter(|unit| Path::new(&format!("/run/systemd/units/invocation:{unit}")).is_symlink());
    let has_timer = backups.is_some() && Path::new(UNITS[0]).join(TIMER).exists();
    let units = running.chain(has_timer.then_some(TIMER));
    let disabled = match has_procd {
        true => disabled_scripts(Path::new("/etc"), has_resolver, &runs),
        false => units.filter(|it| !is_enabled(it)).collect(),
    };
    let has_enabled_timer = has_timer && !disabled.contains(&TIMER);
    let services = Services {
        disabled: disabled.into_iter().map(str::to_owned).collect(),
        missing_directory: backups
            .filter(|it| is_missing(Path::new(it)))
            .unwrap_or_default(),
        lacks_resolver: !has_resolver && is_dns_port_unused(),
        ..Services::default()
    };
    (services, has_enabled_timer)
}

/// Whether the machine is known to have no resolver at port 53. A container may not see the sockets of its machine.
fn is_dns_port_unused() -> bool {
    let Ok(ipv4) = fs::read_to_string("/proc/self/net/udp") else {
        return false;
    };
    // A machine without IPv6 lacks that table.
    let ipv6 = fs::read_to_string("/proc/self/net/udp6").unwrap_or_default();
    !is_image() && !ipv4.lines().chain(ipv6.lines()).any(is_resolver_socket)
}

/// `line` is from a table of sockets (`proc_net(5)`). The stubs of systemd-resolved serve no device.
fn is_resolver_socket(line: &str) -> bool {
    let local = line.split_whitespace().nth(1).unwrap_or_default();
    let Some(address) = local.strip_suffix(":0035") else {
        return false;
    };
    let octets = u32::from_str_radix(address, 16).map(u32::to_ne_bytes);
    !matches!(octets, Ok([127, 0, 0, 53 | 54]))
}

/// systemd has no file that shows a running timer. A `systemctl` that fails is no evidence.
async fn is_timer_stopped(mut systemctl: Command) -> io::Result<bool> {
    let asked = systemctl.args(["is-active", TIMER]).kill_on_drop(true);
    let answer = timeout(INTERVAL, asked.output()).await??;
    let is_stopped = matches!(&*answer.stdout, b"inactive\n" | b"failed\n");
    if is_stopped || answer.status.success() {
        return Ok(is_stopped);
    }
    let (status, text) = (answer.status, String::from_utf8_lossy(&answer.stderr));
    Err(io::Error::other(format!("{status}: {}", text.trim_end())))
}

/// The services of OpenWrt that run without a link such as `rc.d/S19dnsmasq`, and a cron that would miss the backup.
fn disabled_scripts(
    etc: &Path,
    has_resolver: bool,
    runs: &dyn Fn(&str) -> bool,
) -> Vec<&'static str> {
    let links = fs::read_dir(etc.join("rc.d")).into_iter().flatten();
    let links = Vec::from_iter(links.flatten().map(|it| it.file_name()));
    let is_enabled = |name: &str| {
        let mut starts = links.iter().filter_map(|it| it.to_str()?.strip_prefix('S'));
        starts.any(|it| it.trim_start_matches(|c: char| c.is_ascii_digit()) == name)
    };
    let resolvers = RESOLVERS.into_iter().filter(|_| has_resolver);
    let names = SERVICES.into_iter().chain(resolvers);
    let names = names.map(|it| it.trim_end_matches(".service"));
    let mut all = Vec::from_iter(
        names.filter(|it| etc.join("init.d").join(it).exists() && !is_enabled(it) && runs(it)),
    );
    let mut crontab = Vec::new();
    let read = readable::open(&etc.join("crontabs/root"))
        .and_then(|mut file| file.read_to_end(&mut crontab));
    let has_backup = read.is_ok()
        && String::from_utf8_lossy(&crontab).contains("# router-hosts backup schedule");
    all.extend((has_backup && !(is_enabled("cron") && runs("crond"))).then_some("cron"));
    all
}

/// Whether a service or a program of OpenWrt runs.
fn runs(name: &str) -> bool {
    match name {
        "router-hosts" => env::var_os("ROUTER_HOSTS_PROCD_SERVICE").is_some(),
        "router-hosts-root" => root::service().is_some() && !root::is_absent(),
        "router-hosts-vip" => vip::is_running(),
        _ => fs::read_dir("/proc")
            .into_iter()
            .flatten()
            .flatten()
            .any(|it| {
                fs::read_to_string(it.path().join("comm")).is_ok_and(|it| it.trim_end() == name)
            }),
    }
}

/// Whether a directory such as `multi-user.target.wants` has a link to `unit`.
fn is_enabled(unit: &str) -> bool {
    let mut entries = UNITS.into_iter().flat_map(fs::read_dir).flatten().flatten();
    entries.any(|it| it.path().join(unit).is_symlink())
}

/// A share is left to the backup itself: a look could hang, or keep a NAS awake. The unit of the node hides some paths,
/// so an error other than a missing file is no evidence.
fn is_missing(directory: &Path) -> bool {
    let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
    let is_share = |line: &str| {
        let mut words = line.split(' ').skip(1);
        words
            .next()
            .is_some_and(|point| directory.starts_with(point.replace("\\040", " ")))
            && words
                .next()
                .is_some_and(|kind| SHARES.iter().any(|it| kind.starts_with(it)))
    };
    !mounts.lines().any(is_share) && matches!(directory.try_exists(), Ok(false))
}

const INTERVAL: Duration = Duration::from_secs(3);
/// A root service that is only restarted is back within this time.
const ROOT_RESTART_TIME: Duration = Duration::from_secs(3);

/// The look at the machine's own lease reads all processes.
const LEASE_INTERVAL: Duration = Duration::from_secs(30);
/// The rounds between two questions about a timer that runs.
const TIMER_ROUNDS: u8 = 10;
const SERVICES: [&str; 3] = [
    "router-hosts.service",
    "router-hosts-root.service",
    "router-hosts-vip.service",
];
const RESOLVERS: [&str; 3] = ["dnsmasq.service", "pihole-FTL.service", "unbound.service"];
const TIMER: &str = "router-hosts-backup.timer";
const SHARES: [&str; 5] = ["autofs", "nfs", "cifs", "smb", "fuse."];

/// The last one has the units that systemd makes from init scripts.
const UNITS: [&str; 3] = [
    "/etc/systemd/system",
    "/lib/systemd/system",
    "/run/systemd/generator.late",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_is_cut_anywhere_counts_only_with_its_whole_local_port() {
        for address in ["0101A8C0", "000080FE000000000000000001000000"] {
            let start = format!(" 7: {address}:0035");
            let line = format!("{start} {address}:0035 07");
            for length in 0..=line.len() {
                let (cut, _) = line.split_at(length);
                assert_eq!(is_resolver_socket(cut), length >= start.len(), "{cut}");
                assert_eq!(
                    is_resolver_socket(&format!("{cut}€")),
                    length > start.len(),
                    "{cut}€"
                );
            }
        }
    }

    #[test]
    fn the_stub_of_systemd_resolved_is_no_resolver() {
        let line = |ip, port: u16| format!(" 7: {:08X}:{port:04X} 0:0035", u32::from_ne_bytes(ip));
        assert!(is_resolver_socket(&line([0, 0, 0, 0], 53)));
        assert!(!is_resolver_socket(&line([0, 0, 0, 0], 5353)));
        assert!(!is_resolver_socket(&line([127, 0, 0, 53], 53)));
    }

    #[tokio::test]
    async fn a_systemctl_that_fails_finds_the_timer_neither_running_nor_stopped() {
        for (script, expected) in [
            ("echo active", Ok(false)),
            ("echo inactive; exit 3", Ok(true)),
            ("echo failed; exit 3", Ok(true)),
            ("echo no bus >&2; exit 1", Err("exit status: 1: no bus")),
        ] {
            let mut systemctl = Command::new("sh");
            systemctl.args(["-c", script]);
            let found = is_timer_stopped(systemctl).await;
            let expected = expected.map_err(str::to_owned);
            assert_eq!(found.map_err(|it| it.to_string()), expected, "{script}");
        }
    }

    #[test]
    fn a_service_of_openwrt_that_runs_needs_its_link_and_the_backup_needs_cron() {
        let all = "router-hosts router-hosts-vip dnsmasq crond";
        for (links, running, expected) in [
            (
                "S95router-hosts S96router-hosts-vip S19dnsmasq S50cron",
                all,
                "",
            ),
            (
                "K10router-hosts S96router-hosts-vip",
                all,
                "router-hosts dnsmasq cron",
            ),
            (
                "S50cron",
                "unbound router-hosts-vip",
                "router-hosts-vip cron",
            ),
        ] {
            let etc = tempfile::tempdir().unwrap();
            let scripts = all.split(' ').map(|it| format!("init.d/{it}"));
            let links = links.split(' ').map(|it| format!("rc.d/{it}"));
            for file in scripts.chain(links).chain(["crontabs/root".into()]) {
                let path = etc.path().join(file);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, "17 3 * * * save # router-hosts backup schedule\n").unwrap();
            }
            let runs = |name: &str| running.split(' ').any(|it| it == name);
            let found = || disabled_scripts(etc.path(), true, &runs).join(" ");
            assert_eq!(found(), expected);
            fs::write(etc.path().join("crontabs/root"), "0 4 * * * reboot").unwrap();
            assert_eq!(found(), expected.trim_end_matches(" cron"));
        }
    }
}
