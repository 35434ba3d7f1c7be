//! Tests of the task of the alarm hooks, on a paused clock.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use crate::alarms::{Alarm, AlarmKind};
use crate::limits::ALARM_OVER;
use futures::future::BoxFuture;
use hosts::Timestamp;
use identity::uri_name::ClusterId;
use node_config::limits::ALARM_AFTER;
use publish::hooks::{Ended, Event, ExitKind, Running};
use raft_store::disk::memory::MemoryDisk;
use raft_store::disk::{Disk as _, Work};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::*;

#[tokio::test(start_paused = true)]
async fn every_hook_gets_the_beginning_and_the_end_of_an_alarm_even_if_one_hangs() {
    let lab = AlarmLab::on(disk(), &["hangs", "mail"]);
    let began = Instant::now();
    lab.alarms.send_replace(seen(vec![silent(began)]));
    let first = lab.shell.until(|run| run.name == "mail").await;
    assert_eq!(first.at, began + ALARM_AFTER + HANG_LIMIT);
    assert_eq!(
        first.facts,
        [
            ("ROUTER_HOSTS_ALARM", "NODE_SILENT".into()),
            ("ROUTER_HOSTS_ALARM_STATE", "begins".into()),
            ("ROUTER_HOSTS_ALARM_NODE", "cellar".into()),
            ("ROUTER_HOSTS_ALARM_TEXT", "cellar is silent".into()),
            ("ROUTER_HOSTS_ALARM_ID", "c0ffee".into()),
            ("ROUTER_HOSTS_NODE", "attic".into()),
        ]
    );
    lab.alarms.send_replace(seen(Vec::new()));
    let is_end = |run: &Run| run.name == "mail" && run.fact("ROUTER_HOSTS_ALARM_STATE") == "ends";
    let end = lab.shell.until(is_end).await;
    assert_eq!(end.fact("ROUTER_HOSTS_ALARM_TEXT"), "cellar answers");
    assert_eq!(*lab.shell.killed.borrow(), ["hangs".to_owned()].into());
    let hung = lab.reports.borrow()[0].last.clone().unwrap();
    assert_eq!(hung.result, HookResult::TimedOut(HANG_LIMIT));
    lab.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_end_of_an_alarm_is_reported_after_a_restart() {
    let disk = disk();
    let first = AlarmLab::on(disk.clone(), &["mail"]);
    first
        .alarms
        .send_replace(seen(vec![silent(Instant::now())]));
    first.shell.until(|run| run.name == "mail").await;
    sleep(Duration::from_secs(1)).await;
    first.stop().await;

    let second = AlarmLab::on(disk, &["mail"]);
    sleep(2 * ALARM_OVER).await;
    let runs = second.shell.runs.borrow().clone();
    assert!(runs.is_empty(), "nothing is known yet: {runs:?}");
    second.alarms.send_replace(seen(Vec::new()));
    let end = second.shell.until(|_| true).await;
    assert_eq!(end.fact("ROUTER_HOSTS_ALARM_STATE"), "ends");
    assert_eq!(end.fact("ROUTER_HOSTS_ALARM_ID"), "c0ffee");
    second.stop().await;
}

fn disk() -> MemoryDisk {
    let disk = MemoryDisk::new();
    disk.create_dir_all(Path::new(DATA)).unwrap();
    disk
}

fn silent(began: Instant) -> Alarm {
    Alarm {
        id: "c0ffee".into(),
        kind: AlarmKind::NodeSilent,
        node: "cellar".into(),
        text: "cellar is silent".into(),
        text_at_end: "cellar answers".into(),
        since: Timestamp::default(),
        began,
        code: findings::Code::NodeSilent,
        subject: findings::Subject::cluster(),
        is_alone: false,
        unpublished_on: Vec::new(),
        is_reported_here: true,
        is_present: true,
        prolonged_since: None,
        is_urgent: false,
        returns: Vec::new(),
        follows: None,
        object: String::new(),
    }
}

/// A poll that has evidence of the end of all other alarms.
fn seen(alarms: Vec<Alarm>) -> Option<Arc<Seen>> {
    let seen = Seen::new(ClusterId::from_u128(7), alarms, |it| {
        Some(it.text_at_end.clone())
    });
    Some(Arc::new(seen))
}

/// The task of the alarm hooks with its input and its results.
struct AlarmLab {
    stop: CancellationToken,
    alarms: watch::Sender<Option<Arc<Seen>>>,
    reports: watch::Receiver<Vec<HookReport>>,
    shell: Arc<Recorder>,
    running: JoinSet<()>,
}

impl AlarmLab {
    fn on(disk: MemoryDisk, commands: &[&str]) -> Self {
        let (stop, shell) = (CancellationToken::new(), Arc::new(Recorder::default()));
        let (alarms, seen) = watch::channel(None);
        let (sender, reports) = watch::channel(Vec::new());
        let hook = |command: &&str| AlarmHook {
            hook: Hook {
                name: (*command).into(),
                event: Event::Alarm,
                command: (*command).into(),
                timeout: HANG_LIMIT,
            },
            after: ALARM_AFTER,
        };
        let options = AlarmOptions {
            hooks: commands.iter().map(hook).collect(),
            node: "attic".into(),
            file: TextFile {
                disk: Arc::new(disk),
                directory: DATA.into(),
                name: "ALARMS",
                work: Work::Inline,
            },
        };
        let mut running = JoinSet::new();
        let shown: Arc<dyn Shell> = shell.clone();
        running.spawn(run(stop.clone(), seen, sender, shown, options));
        Self {
            stop,
            alarms,
            reports,
            shell,
            running,
        }
    }

    async fn stop(mut self) {
        self.stop.cancel();
        let ended = timeout(TIMEOUT, self.running.join_next()).await;
        ended.unwrap().unwrap().unwrap();
    }
}

/// A shell that records its commands. `hangs` runs until it is killed, and any other command succeeds at once.
#[derive(Debug, Default)]
struct Recorder {
    runs: watch::Sender<Vec<Run>>,
    killed: watch::Sender<BTreeSet<String>>,
}

#[derive(Clone, Debug)]
struct Run {
    name: String,
    at: Instant,
    facts: Facts,
}

#[derive(Debug)]
struct Command {
    name: String,
    end: Option<ExitKind>,
    killed: watch::Sender<BTreeSet<String>>,
}

impl Recorder {
    async fn until(&self, wanted: impl Fn(&Run) -> bool) -> Run {
        let mut runs = self.runs.subscribe();
        let found = timeout(TIMEOUT, runs.wait_for(|runs| runs.iter().any(&wanted))).await;
        let runs = found.unwrap().unwrap().clone();
        runs.into_iter().find(wanted).unwrap()
    }
}

impl Shell for Recorder {
    fn start(&self, command: &str, facts: &Facts) -> io::Result<Box<dyn Running>> {
        let (name, at, facts) = (command.to_owned(), Instant::now(), facts.clone());
        self.runs.send_modify(|it| it.push(Run { name, at, facts }));
        let end = (command != "hangs").then_some(ExitKind::Exited(0));
        Ok(Box::new(Command {
            name: command.to_owned(),
            end,
            killed: self.killed.clone(),
        }))
    }
}

impl Run {
    fn fact(&self, wanted: &str) -> &str {
        let found = self.facts.iter().find(|(name, _)| *name == wanted);
        &found.unwrap().1
    }
}

impl Running for Command {
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>> {
        Box::pin(async {
            let Some(how) = self.end else {
                return std::future::pending().await;
            };
            Ok(Ended {
                how,
                output: String::new(),
                last_line: String::new(),
                left_behind: false,
            })
        })
    }

    fn kill(&mut self) {
        self.end = Some(ExitKind::Killed(9));
        self.killed
            .send_if_modified(|it| it.insert(self.name.clone()));
    }
}

const HANG_LIMIT: Duration = Duration::from_secs(4);
const DATA: &str = "/data";
const TIMEOUT: Duration = Duration::from_secs(600);
