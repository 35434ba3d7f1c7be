//! Reports the virtual addresses of this machine, and lets them move before the node stops.

use cluster::tasks::Tasks;
use diagnosis::wire::{obstacle, set_obstacle};
use findings::Obstacle;
use monitoring::cluster_status::StatusCollector;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::REVOKED;
use proto::cluster::{VirtualAddress, virtual_address::State};
use proto::concurrent::join_all;
use publish::file_watch::{FileWatch, Writers};
use publish::tick;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, mem};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use vip::witness::{Witness, is_proven};

/// Receives the virtual addresses, each with the beginning of its state.
type Status = watch::Sender<Option<Vec<(VirtualAddress, Instant)>>>;

const INTERVAL: Duration = Duration::from_secs(2);

/// How long a machine must be fit before its earlier faults are forgotten.
const FIT_TIME: Duration = Duration::from_secs(10);

/// Members refuse a revoked certificate long before a node has run for this time.
const ACCEPTED_TIME: Duration = Duration::from_secs(30);

/// How long a node that stops waits until its addresses have moved.
const HAND_OVER_TIME: Duration = Duration::from_secs(2);

/// Lets the addresses move while the DNS port is still open.
pub(super) struct HandOver {
    known: watch::Receiver<Option<Vec<(VirtualAddress, Instant)>>>,
    /// Closes the port for health checks. `vip run` then lowers the rank.
    pub(super) health_port: CancellationToken,
}

impl HandOver {
    pub(super) fn new(status: &Status) -> Self {
        Self {
            known: status.subscribe(),
            health_port: CancellationToken::new(),
        }
    }

    /// Lowers the rank, and waits until this machine has no virtual address, for [`HAND_OVER_TIME`] at most.
    pub(super) async fn run(&self) {
        let known = self.known.borrow().clone().unwrap_or_default();
        let ranked = known.iter().filter(|(it, _)| it.rank > 0);
        let all = Vec::from_iter(ranked.filter_map(|(it, _)| it.address.parse().ok()));
        let holds = || all.iter().any(|ip| vip::Interfaces::list().have(*ip));
        let end = Instant::now() + HAND_OVER_TIME;
        while holds() && Instant::now() < end {
            self.health_port.cancel();
            sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Spawns the task that reports, unless the machine is simulated.
pub(super) fn spawn(
    tasks: &mut Tasks,
    config: &Config,
    environment: &Environment,
    cluster: Arc<StatusCollector>,
    status: Status,
) {
    let (path, work) = (
        config.path.with_file_name(vip::FILE),
        environment.store.work,
    );
    let marker = config.data_dir.join(REVOKED);
    if environment.kernel_files.is_some() {
        tasks.until_stop("vip", async move {
            tokio::join!(follow(path, work, &cluster, status), unmark(marker, work));
        });
    }
}

/// Deletes the marker of a revocation after the node has got another certificate, so that `vip run` ranks it as a member.
async fn unmark(marker: PathBuf, work: Work) {
    sleep(ACCEPTED_TIME).await;
    let remove = move || match fs::remove_file(&marker) {
        Err(cause) if cause.kind() != ErrorKind::NotFound => {
            tracing::warn!(%cause, marker = %marker.display(), "cannot delete the marker");
        }
        _ => {}
    };
    if let Err(error) = run_blocking(work, remove).await {
        tracing::warn!(%error, "cannot delete the marker of a revocation");
    }
}

async fn follow(path: PathBuf, work: Work, cluster: &StatusCollector, status: Status) {
    let (mut faults, mut witnesses) = (Faults::default(), BTreeMap::<_, Witness>::new());
    // `vip add` and `vip remove` wait until the cluster knows of their change.
    let mut settings = FileWatch::new(work, Writers::Close, INTERVAL);
    loop {
        settings.settle().await;
        let path = path.clone();
        let look = move || {
            settings.set_paths(vec![path.clone()]);
            let found = match vip::read(&path) {
                Ok(all) => (vip::report::states(&all), all, vip::is_leaving(&path)),
                Err(why) => (vec![vip::report::unreadable(why)], Vec::new(), false),
            };
            (settings, found)
        };
        match run_blocking(work, look).await {
            Ok((returned, (mut now, all, is_leaving))) => {
                settings = returned;
                witnesses.retain(|address, _| all.iter().any(|it| it.address == *address));
                if !all.is_empty() {
                    let (own, nodes) = (cluster.own_status().id, cluster.polled());
                    for (report, vip) in now.iter_mut().zip(all) {
                        let witness = witnesses.entry(vip.address).or_default();
                        witness.complete(report, vip.pihole, own, &nodes);
                        report.is_preferred &= !vip.no_prefer;
                        if is_leaving && matches!(report.state(), State::Holds | State::Standby) {
                            set_obstacle(report, Some(&Obstacle::Leaving));
                        }
                        report.proven = is_proven(report, own, &nodes);
                    }
                }
                faults.count(&mut now);
                status.send_modify(|known| {
                    let since = |it: &VirtualAddress| {
                        known
                            .iter()
                            .flatten()
                            .find(|(old, _)| lasting(old) == lasting(it))
                            .map_or_else(Instant::now, |(_, since)| *since)
                    };
                    *known = Some(now.into_iter().map(|it| (it.clone(), since(&it))).collect());
                });
            }
            Err(error) => {
                tracing::warn!(%error, "cannot look at the virtual IPs");
                settings = FileWatch::new(work, Writers::Close, INTERVAL);
            }
        }
        let queries = join_all(witnesses.values_mut().map(Witness::ask));
        let next_look = async {
            tokio::select! {
                biased;
                () = tick(work, INTERVAL) => {}
                () = settings.changed() => {}
            }
        };
        tokio::join!(next_look, queries);
    }
}

/// The part of a report whose change begins a new state. A standby that reaches the full rank may be about to take over.
fn lasting(report: &VirtualAddress) -> VirtualAddress {
    VirtualAddress {
        rank: (!report.is_here && report.rank >= u32::from(vip::rank::FULL)).into(),
        unfit_seconds: 0,
        loss_percent: 0,
        upstream_servers: Vec::new(),
        proven: report.takes_part,
        answers: std::collections::HashMap::new(),
        tcp_unanswered: false,
        answers_itself: false,
        fails_upstream_alone: false,
        depends_on_dhcp: false,
        was_silent_as_holder: false,
        is_preferred: false,
        earlier_holder: String::new(),
        ..report.clone()
    }
}

/// For each address with a recent fault: how long the machine has been unfit in all, and how long it has been fit since.
/// A fault that comes and goes, or changes its cause, so adds up.
#[derive(Default)]
struct Faults(BTreeMap<String, (Duration, Duration)>);

impl Faults {
    /// Adds the look of one [`INTERVAL`], and sets `unfit_seconds`.
    fn count(&mut self, reports: &mut [VirtualAddress]) {
        let before = mem::take(&mut self.0);
        for report in reports {
            let is_fit = obstacle(report).is_none() || report.takes_part;
            let (unfit, fit) = match (before.get(&report.address), is_fit) {
                (None, false) => (Duration::ZERO, Duration::ZERO),
                (Some(&(unfit, _)), false) => (unfit + INTERVAL, Duration::ZERO),
                (Some(&(unfit, fit)), true) if fit < FIT_TIME => (unfit, fit + INTERVAL),
                (_, true) => continue,
            };
            report.unfit_seconds = unfit.as_secs();
            self.0.insert(report.address.clone(), (unfit, fit));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_add_up_until_the_machine_has_been_fit_for_ten_seconds() {
        // A letter is a look with that cause, and a space is one without a cause.
        for (looks, seconds) in [
            ("a", 0),
            ("ababab", 10),
            ("a b  c     d", 6),
            ("abc      d", 0),
        ] {
            let (mut faults, mut reports) = (Faults::default(), [VirtualAddress::default()]);
            for look in looks.chars() {
                reports[0].cause = look.to_string().trim().to_owned();
                faults.count(&mut reports);
            }
            assert_eq!(reports[0].unfit_seconds, seconds, "{looks}");
        }
    }
}
