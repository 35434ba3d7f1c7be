//! Tests of the runner of alarm hooks, with the same scripted shell.

use hosts::Timestamp;

use super::*;
use crate::hooks::alarms::{self, Alarm, AlarmFile, AlarmHook, AlarmKind, AlarmOptions};

#[tokio::test(start_paused = true)]
async fn every_hook_gets_the_beginning_and_the_end_of_an_alarm_even_if_one_hangs() {
    let lab = AlarmLab::on(disk(), &["hangs for ever", "mail 0ms 0"]);
    let began = Instant::now();
    lab.alarms.send_replace(Some(vec![silent(began)]));
    let first = lab.shell.until(|run| run.name == "mail").await;
    assert_eq!(first.at, began + limits::ALARM_AFTER + HANG_LIMIT);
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
    lab.alarms.send_replace(Some(Vec::new()));
    let is_end = |run: &Run| run.name == "mail" && run.fact("ROUTER_HOSTS_ALARM_STATE") == "ends";
    let end = lab.shell.until(is_end).await;
    assert_eq!(end.fact("ROUTER_HOSTS_ALARM_TEXT"), "cellar answers");
    assert_eq!(lab.shell.killed(), ["hangs"]);
    let results: Vec<_> = lab.reports.borrow().iter().map(result_text).collect();
    assert!(
        results[0].starts_with("hangs: not done within 4s"),
        "{results:?}"
    );
    lab.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_end_of_an_alarm_is_reported_after_a_restart() {
    let disk = disk();
    let first = AlarmLab::on(disk.clone(), &["mail 0ms 0"]);
    first
        .alarms
        .send_replace(Some(vec![silent(Instant::now())]));
    first.shell.until(|run| run.name == "mail").await;
    pass(limits::HOOK_REST).await;
    first.stop().await;

    let second = AlarmLab::on(disk, &["mail 0ms 0"]);
    pass(2 * limits::ALARM_OVER).await;
    let runs = second.shell.runs();
    assert!(runs.is_empty(), "nothing is known yet: {runs:?}");
    second.alarms.send_replace(Some(Vec::new()));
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
        is_reported_here: true,
    }
}

/// A runner of alarm hooks with its input and its results.
struct AlarmLab {
    stop: CancellationToken,
    alarms: watch::Sender<Option<Vec<Alarm>>>,
    reports: watch::Receiver<Vec<HookReport>>,
    shell: Arc<Scripted>,
    running: JoinSet<()>,
}

impl AlarmLab {
    fn on(disk: MemoryDisk, commands: &[&str]) -> Self {
        let (stop, shell) = (CancellationToken::new(), Arc::new(Scripted::default()));
        let (alarms, seen) = watch::channel(None);
        let (sender, reports) = watch::channel(Vec::new());
        let hook = |command: &&str| AlarmHook {
            hook: Hook {
                event: Event::Alarm,
                ..success(command.split(' ').next().unwrap(), command)
            },
            after: limits::ALARM_AFTER,
        };
        let options = AlarmOptions {
            hooks: commands.iter().map(hook).collect(),
            node: "attic".into(),
            file: AlarmFile {
                disk: Arc::new(disk),
                directory: DATA.into(),
                work: Work::Inline,
            },
        };
        let mut running = JoinSet::new();
        let shown: Arc<dyn Shell> = shell.clone();
        running.spawn(alarms::run(stop.clone(), seen, sender, shown, options));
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
