//! The task that reports the virtual addresses of this machine.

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

/// Receives the virtual addresses, each with the beginning of its state.
type Status = watch::Sender<Vec<(VirtualAddress, Instant)>>;

const INTERVAL: Duration = Duration::from_secs(2);

/// Spawns the task, unless the machine is simulated.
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
                let since = |it: &VirtualAddress| {
                    known
                        .iter()
                        .find(|(old, _)| old == it)
                        .map_or_else(Instant::now, |(_, since)| *since)
                };
                *known = now.into_iter().map(|it| (it.clone(), since(&it))).collect();
            }),
            Err(error) => tracing::warn!(%error, "cannot look at the virtual addresses"),
        }
        sleep(INTERVAL).await;
    }
}
