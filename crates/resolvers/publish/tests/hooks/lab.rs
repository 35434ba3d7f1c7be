//! Runs one hook with the real shell. Only this module uses the interface of the node.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hosts::Revision;
use publish::Published;
use publish::hooks::{
    self, Event, Hook, HookOptions, HookReport, HookRun, LastNotified, RealShell,
};
use raft_store::disk::{RealDisk, Work};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{advance, pause, resume, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// A runner with one hook, in a directory of its own.
pub(crate) struct Lab {
    pub(crate) stop: CancellationToken,
    pub(crate) directory: TempDir,
    published: watch::Sender<Published>,
    reports: watch::Receiver<Vec<HookReport>>,
    running: JoinSet<()>,
}

impl Lab {
    /// Starts a runner. `command` finds the directory in `$D`; `limit` is its timeout.
    pub(crate) fn of(command: &str, limit: Duration) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("hosts");
        let stop = CancellationToken::new();
        let (published, seen) = watch::channel(Published::nothing(file.clone()));
        let (sender, reports) = watch::channel(Vec::new());
        let options = HookOptions {
            run_again: Arc::default(),
            answered: watch::Sender::default().subscribe(),
            lease_file: watch::Sender::default().subscribe(),
            hooks: vec![Hook {
                name: "hook".into(),
                event: Event::Success,
                command: format!("D=${{ROUTER_HOSTS_FILE%/*}}\n{command}").into(),
                timeout: limit,
            }],
            node: "attic".into(),
            file,
            last_notified: LastNotified {
                disk: Arc::new(RealDisk),
                directory: directory.path().to_owned(),
                work: Work::Threads,
            },
        };
        let mut running = JoinSet::new();
        let shell = Arc::new(RealShell);
        running.spawn(hooks::run(stop.clone(), seen, sender, shell, options));
        Self {
            stop,
            directory,
            published,
            reports,
            running,
        }
    }

    /// Publishes a write.
    pub(crate) fn write(&self) {
        self.published.send_modify(|now| {
            now.writes += 1;
            now.revision = Revision::new(now.revision.get() + 1);
        });
    }

    /// Publishes a write and waits for the first run of the hook.
    pub(crate) async fn run(&mut self) -> HookRun {
        self.write();
        self.until_run(1).await
    }

    pub(crate) async fn until_run(&mut self, times: u64) -> HookRun {
        let run = self
            .reports
            .wait_for(|reports| reports.first().is_some_and(|report| report.runs >= times));
        let reports = timeout(TIMEOUT, run).await.expect("the hook ends");
        reports.unwrap().first().unwrap().last.clone().unwrap()
    }

    pub(crate) async fn stop(&mut self) {
        self.stop.cancel();
        let ended = timeout(TIMEOUT, self.running.join_next()).await;
        ended.expect("it stops").unwrap().unwrap();
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Returns the process whose id a hook has written to this file.
    pub(crate) async fn process(&self, name: &str) -> Process {
        let path = self.path(name);
        let text = until(&format!("{name} is written"), || {
            fs::read_to_string(&path)
                .ok()
                .filter(|text| text.ends_with('\n'))
        })
        .await;
        Process(text.trim().parse().unwrap())
    }
}

/// Polls until `poll` returns a value.
pub(crate) async fn until<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = poll() {
                return found;
            }
            sleep(INTERVAL).await;
        }
    };
    let found = timeout(TIMEOUT, found).await;
    found.unwrap_or_else(|_| panic!("waited {TIMEOUT:?} until {what}"))
}

/// Lets this time pass at once. So the timeout of a hook can be longer than a busy machine needs to start it.
pub(crate) async fn pass(time: Duration) {
    pause();
    advance(time).await;
    resume();
}

/// A process of a hook.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Process(i32);

impl Process {
    pub(crate) fn is_alive(self) -> bool {
        test_support::process::command_line(self.0).is_some()
    }

    pub(crate) async fn until_dead(self) {
        until(&format!("process {} is dead", self.0), || {
            (!self.is_alive()).then_some(())
        })
        .await;
    }

    pub(crate) fn kill(self) {
        let pid = rustix::process::Pid::from_raw(self.0).unwrap();
        rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    }
}

pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_millis(5);
