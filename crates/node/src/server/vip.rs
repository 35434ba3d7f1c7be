//! Reports the virtual addresses of this machine, and lets them move before the node stops.

use crate::config::Config;
use crate::seams::Seams;
use crate::vip;
use cluster::tasks::Tasks;
use proto::cluster::{VirtualAddress, virtual_address::State};
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

/// Receives the virtual addresses, each with the beginning of its state.
type Status = watch::Sender<Option<Vec<(VirtualAddress, Instant)>>>;

const INTERVAL: Duration = Duration::from_secs(2);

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
pub(super) fn spawn(tasks: &mut Tasks, config: &Config, seams: &Seams, status: Status) {
    let (path, work) = (config.path.with_file_name(vip::FILE), seams.store.work);
    if seams.kernel_files.is_some() {
        tasks.spawn("vip", |stop| async move {
            stop.run_until_cancelled(follow(path, work, status)).await;
            Ok(())
        });
    }
}

async fn follow(path: PathBuf, work: Work, status: Status) {
    loop {
        let path = path.clone();
        let look = move || match vip::read(&path) {
            Ok(all) => vip::states(&all),
            Err(cause) => vec![VirtualAddress {
                state: State::Unfit.into(),
                cause,
                ..Default::default()
            }],
        };
        match run_blocking(work, look).await {
            Ok(now) => status.send_modify(|known| {
                let unranked = |it: &VirtualAddress| VirtualAddress {
                    rank: 0,
                    ..it.clone()
                };
                let since = |it: &VirtualAddress| {
                    known
                        .iter()
                        .flatten()
                        .find(|(old, _)| unranked(old) == unranked(it))
                        .map_or_else(Instant::now, |(_, since)| *since)
                };
                *known = Some(now.into_iter().map(|it| (it.clone(), since(&it))).collect());
            }),
            Err(error) => tracing::warn!(%error, "cannot look at the virtual addresses"),
        }
        sleep(INTERVAL).await;
    }
}
