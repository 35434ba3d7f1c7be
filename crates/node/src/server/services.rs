//! Reports the units of systemd that would not start at the next boot, and a missing directory of the daily backup.

use cluster::tasks::Tasks;
use monitoring::cluster_status::StatusCollector;
use node_config::Environment;
use proto::cluster::Services;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Spawns the task, if this node is that of the system.
pub(super) fn spawn(
    tasks: &mut Tasks,
    environment: &Environment,
    cluster: &StatusCollector,
    applied: watch::Receiver<Arc<Applied>>,
    report: watch::Sender<Option<Services>>,
) {
    let (own, work) = (cluster.own_status(), environment.store.work);
    if environment.kernel_files.is_none() || own.shell.is_some_and(|it| !it.directory.is_empty()) {
        return;
    }
    let (name, has_resolver) = (own.name, own.resolver.is_some());
    tasks.try_until_stop("services", async move {
        loop {
            let schedule = applied.borrow().projection.backup_schedule().cloned();
            let own = schedule.filter(|it| it.by.root_of() == Some(&*name));
            let look = move || look(has_resolver, own.map(|it| it.directory.clone()));
            report.send_replace(Some(run_blocking(work, look).await?));
            tokio::time::sleep(INTERVAL).await;
        }
    });
}

/// Only services that systemd runs now count: the user may start the programs in another way.
fn look(has_resolver: bool, backups: Option<String>) -> Services {
    let resolvers = RESOLVERS.into_iter().filter(|_| has_resolver);
    let running = SERVICES.into_iter().chain(resolvers);
    let running = running
        .filter(|unit| Path::new(&format!("/run/systemd/units/invocation:{unit}")).is_symlink());
    let has_timer = backups.is_some() && Path::new(UNITS[0]).join(TIMER).exists();
    let units = running.chain(has_timer.then_some(TIMER));
    Services {
        disabled: units
            .filter(|it| !is_enabled(it))
            .map(str::to_owned)
            .collect(),
        missing_directory: backups
            .filter(|it| is_missing(Path::new(it)))
            .unwrap_or_default(),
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
const SERVICES: [&str; 2] = ["router-hosts.service", "router-hosts-vip.service"];
const RESOLVERS: [&str; 3] = ["dnsmasq.service", "pihole-FTL.service", "unbound.service"];
const TIMER: &str = "router-hosts-backup.timer";
const SHARES: [&str; 5] = ["autofs", "nfs", "cifs", "smb", "fuse."];

/// The last one has the units that systemd makes from init scripts.
const UNITS: [&str; 3] = [
    "/etc/systemd/system",
    "/lib/systemd/system",
    "/run/systemd/generator.late",
];
