//! Tests of the hook runner with a scripted shell, on a paused clock.

mod leases;
mod scripted_shell;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft_store::disk::memory::MemoryDisk;
use raft_store::disk::{Disk as _, Work};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::*;
use scripted_shell::{Run, Scripted};

const MS: Duration = Duration::from_millis(1);

#[tokio::test(start_paused = true)]
async fn the_first_write_after_a_quiet_time_starts_hooks_at_once_with_all_values() {
    let mut lab = Lab::of(&[success("reload", "reload 0ms 0")]);
    for quiet in [0, 1_000, 5_000] {
        pass(quiet * MS).await;
        let (revision, now) = (lab.write(), Instant::now());
        let run = lab.until_run_for(revision).await;
        assert_eq!(run.at, now, "after {quiet} ms");
    }
    let revision = lab.write();
    let facts = lab.until_run_for(revision).await.facts;
    assert_eq!(
        facts,
        [
            ("ROUTER_HOSTS_EVENT", "success".into()),
            ("ROUTER_HOSTS_ENTRY_COUNT", "40".into()),
            ("ROUTER_HOSTS_ERROR", String::new()),
            ("ROUTER_HOSTS_REVISION", "4".into()),
            ("ROUTER_HOSTS_NODE", "attic".into()),
            ("ROUTER_HOSTS_FILE", "/hosts".into()),
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn a_burst_starts_hooks_at_its_beginning_once_a_second_and_after_its_end() {
    let mut lab = Lab::of(&[success("reload", "reload 5ms 0")]);
    let began = Instant::now();
    for _ in 0..300 {
        lab.write();
        pass(10 * MS).await;
    }
    let last = lab.until_run_for(Revision::new(300)).await;
    assert!(last.at <= began + 4 * limits::HOOK_REST, "{last:?}");
    let runs = lab.shell.runs();
    assert_eq!(runs[0].at, began);
    assert_eq!(runs.len(), 4, "{runs:?}");
    for pair in runs.windows(2) {
        assert!(pair[1].at - pair[0].at >= limits::HOOK_REST, "{pair:?}");
    }
    // Each write is covered by its own run or a later one.
    let report = lab.until(|report| report.runs == 4).await;
    assert!(report.last.unwrap().coalesced > 50);
}

#[tokio::test(start_paused = true)]
async fn the_rest_after_an_awaited_reload_follows_its_duration() {
    for (reload_ms, answered, next_ms) in
        [(50, 1, 150), (200, 1, 600), (400, 1, 1000), (50, 0, 1000)]
    {
        let mut lab = Lab::of(&[success("signal", "signal 0ms 0")]);
        let revision = lab.write();
        let first = lab.until_run_for(revision).await;
        pass(reload_ms * MS).await;
        lab.answered.send_replace(Revision::new(answered));

        let revision = lab.write();
        let next = lab.until_run_for(revision).await;
        assert_eq!(
            next.at - first.at,
            next_ms * MS,
            "{reload_ms} ms, {answered}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn changes_during_a_batch_start_one_further_batch_with_the_latest_state() {
    let mut lab = Lab::of(&[success("slow", "slow 8000ms 0")]);
    lab.write();
    for _ in 0..50 {
        pass(100 * MS).await;
        lab.write();
    }
    let report = lab.until(|report| report.runs == 2).await;
    let last = report.last.unwrap();
    assert_eq!((last.revision, last.coalesced), (Revision::new(51), 49));
    let runs = lab.shell.runs();
    assert_eq!(runs.len(), 2);
    assert_eq!(
        runs[1].at - runs[0].at,
        8_000 * MS + limits::HOOK_REST,
        "never two at a time"
    );
}

#[tokio::test(start_paused = true)]
async fn equal_bytes_start_no_hooks() {
    let mut lab = Lab::of(&[success("reload", "reload 0ms 0")]);
    let revision = lab.write();
    lab.until_run_for(revision).await;
    // A revision without a write, as after a change that renders the same.
    lab.publish(|now| now.revision = Revision::new(9));
    pass(60 * limits::HOOK_REST).await;
    assert_eq!(lab.shell.runs().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_failure_starts_hooks_once_and_does_not_hide_the_write_before_it() {
    let hooks = [
        success("reload", "reload 3000ms 0"),
        failure("alarm", "alarm 0ms 0"),
    ];
    let mut lab = Lab::of(&hooks);
    lab.write();
    pass(MS).await;
    lab.write();
    for attempt in 3..6 {
        lab.publish(|now| {
            now.attempted = Revision::new(attempt);
            now.error = Some("disk full".into());
        });
        pass(MS).await;
    }
    let alarm = lab.until_run("alarm").await;
    let fact = |name| alarm.fact(name);
    assert_eq!(fact("ROUTER_HOSTS_EVENT"), "failure");
    assert_eq!(fact("ROUTER_HOSTS_ERROR"), "disk full");
    assert_eq!(fact("ROUTER_HOSTS_REVISION"), "5");
    pass(60 * limits::HOOK_REST).await;
    let summary: Vec<_> = lab.shell.runs().iter().map(Run::summary).collect();
    assert_eq!(summary, ["reload 1", "reload 2", "alarm 5"]);
}

#[tokio::test(start_paused = true)]
async fn a_hook_that_hangs_is_killed_at_its_timeout_and_the_next_one_runs() {
    let hooks = [
        success("hangs", "hangs for ever"),
        success("missing", "missing cannot start"),
        success("fails", "fails 7ms 3"),
        success("reload", "reload 0ms 0"),
    ];
    let mut lab = Lab::of(&hooks);
    let began = Instant::now();
    lab.write();
    let reload = lab.until_run("reload").await;
    assert_eq!(reload.at, began + HANG_LIMIT + 7 * MS);
    lab.until(|report| report.name == "reload" && report.runs == 1)
        .await;
    let results: Vec<_> = lab.reports.borrow().iter().map(result_text).collect();
    assert_eq!(
        results,
        [
            "hangs: not done within 4s and killed with its group (1 of 1 failed)",
            "missing: not run: no such shell (1 of 1 failed)",
            "fails: exit status 3 (1 of 1 failed)",
            "reload: succeeded (0 of 1 failed)",
        ]
    );
    assert_eq!(lab.shell.killed(), ["hangs"]);
}

#[tokio::test(start_paused = true)]
async fn failed_hooks_run_again_at_growing_intervals_until_they_succeed() {
    let hooks = [
        success("reload", "reload 0ms 1"),
        success("mail", "mail 0ms 0"),
        failure("alarm", "alarm 0ms 1"),
    ];
    let mut lab = Lab::of(&hooks);
    let began = Instant::now();
    let times = |lab: &Lab, name: &str| -> Vec<u64> {
        let runs = lab.shell.runs().into_iter().filter(|run| run.name == name);
        runs.map(|run| (run.at - began).as_secs()).collect()
    };
    lab.publish(|now| now.error = Some("disk full".into()));
    lab.until_run("alarm").await;
    lab.publish(|now| now.error = None);
    pass(5 * limits::HOOK_REST).await;
    lab.write();
    pass(1_000 * limits::HOOK_REST).await;
    assert_eq!(times(&lab, "reload"), [5, 15, 35, 75, 155, 315, 615, 915]);
    // A change starts all hooks at once, and the intervals begin anew.
    let revision = lab.write();
    pass(15 * limits::HOOK_REST).await;
    assert_eq!(times(&lab, "reload")[8..], [1_005, 1_015]);
    lab.shell.all_succeed.store(true, Ordering::Relaxed);
    pass(1_000 * limits::HOOK_REST).await;
    assert_eq!(times(&lab, "reload")[10..], [1_035]);
    assert_eq!(
        (times(&lab, "mail").len(), times(&lab, "alarm").len()),
        (2, 1)
    );
    let report = lab.until(|report| report.name == "reload").await;
    let last = report.last.unwrap();
    assert_eq!(
        (last.revision, last.result),
        (revision, HookResult::Succeeded)
    );
    lab.stop().await;

    // Hooks that succeeded in the end do not run again in the next process.
    let next = Lab::on(lab.disk.clone(), &hooks);
    next.find([2; 32]);
    pass(60 * limits::HOOK_REST).await;
    assert_eq!(next.shell.runs().len(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_stops_kills_the_running_hook_and_starts_none() {
    let hooks = [
        success("hangs", "hangs for ever"),
        success("reload", "reload 0ms 0"),
    ];
    let mut lab = Lab::of(&hooks);
    lab.write();
    lab.until_run("hangs").await;
    lab.write();
    let now = Instant::now();
    lab.stop().await;
    assert_eq!(Instant::now(), now);
    assert_eq!(lab.shell.killed(), ["hangs"]);
    assert_eq!(lab.shell.runs().len(), 1);
    let results: Vec<_> = lab.reports.borrow().iter().map(result_text).collect();
    assert_eq!(
        results,
        [
            "hangs: killed because the node stopped (0 of 1 failed)",
            "reload: never run (0 of 0 failed)"
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn the_last_publication_starts_hooks_after_the_publisher_has_ended() {
    let mut lab = Lab::of(&[success("reload", "reload 0ms 0")]);
    let revision = lab.write();
    lab.published = None;
    lab.until_run_for(revision).await;
}

#[tokio::test(start_paused = true)]
async fn hooks_that_an_earlier_process_did_not_finish_run_at_the_start() {
    let good = [success("reload", "reload 0ms 0")];
    let bad = [success("reload", "reload 0ms 1"), good[0].clone()];
    let hangs = [success("hangs", "hangs for ever")];
    for (hooks, again) in [(&good[..], false), (&bad[..], true), (&hangs[..], true)] {
        let mut first = Lab::of(hooks);
        first.write();
        if hooks == hangs {
            first.until_run("hangs").await;
        } else {
            first.until_all_ran().await;
        }
        first.stop().await;

        let mut second = Lab::on(first.disk.clone(), &good);
        second.find([1; 32]);
        pass(60 * limits::HOOK_REST).await;
        let runs = second.shell.runs();
        assert_eq!(runs.len(), usize::from(again), "{hooks:?}");
        if again {
            assert_eq!(runs[0].summary(), "reload 41");
        }
        second.stop().await;

        // The hooks have succeeded now.
        let third = Lab::on(first.disk.clone(), &good);
        third.find([1; 32]);
        pass(60 * limits::HOOK_REST).await;
        assert_eq!(third.shell.runs().len(), 0, "{hooks:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_hook_runs_for_the_present_file() {
    let old = success("reload", "reload 0ms 0");
    let mut first = Lab::of(std::slice::from_ref(&old));
    first.write();
    first.until_all_ran().await;
    first.stop().await;
    let mut second = Lab::on(first.disk.clone(), &[old, success("other", "reload 0ms 0")]);
    second.find([1; 32]);
    second.until_all_ran().await;
    second.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_file_that_is_written_again_starts_hooks_again_even_with_equal_bytes() {
    let good = [success("reload", "reload 0ms 0")];
    for later in [
        success("reload", "reload 0ms 1"),
        success("hangs", "hangs for ever"),
    ] {
        let mut first = Lab::of(&good);
        first.write();
        first.until_all_ran().await;
        first.stop().await;
        // The file was lost and is written again with the same bytes, and the hook fails or hangs.
        let mut second = Lab::on(first.disk.clone(), std::slice::from_ref(&later));
        second.write();
        second.until_run(&later.name).await;
        second.stop().await;

        let mut third = Lab::on(first.disk.clone(), &good);
        third.find([1; 32]);
        third.until_run_for(Revision::new(41)).await;
        third.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_stored_hash_is_removed_when_the_file_changes() {
    let hooks = [success("reload", "reload 0ms 0")];
    let mut first = Lab::of(&hooks);
    first.write();
    first.until_all_ran().await;
    first.stop().await;
    let stored = Path::new(DATA).join("TOLD");
    assert!(first.disk.len(&stored).unwrap().is_some());

    let mut second = Lab::on(first.disk.clone(), &hooks);
    second.publish(|now| {
        now.writes = 1;
        now.sha256 = Some([9; 32].into());
    });
    second.until_all_ran().await;
    assert_eq!(first.disk.len(&stored).unwrap(), None);
    second.stop().await;
    assert!(first.disk.len(&stored).unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_hook_that_ended_in_time_has_succeeded_even_if_its_output_continues() {
    let mut lab = Lab::of(&[success("reload", "reload left a daemon for ever")]);
    lab.write();
    let report = lab.until(|report| report.runs > 0).await;
    assert_eq!(report.last.unwrap().result, HookResult::Succeeded);
    lab.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_or_unwritable_hook_state_costs_one_reload() {
    let hooks = [success("reload", "reload 0ms 0")];
    let mut first = Lab::of(&hooks);
    first.write();
    first.until_all_ran().await;
    first.stop().await;
    first.disk.remove(&Path::new(DATA).join("TOLD")).unwrap();
    let mut empty = first.disk.create(&Path::new(DATA).join("TOLD")).unwrap();
    empty.append(b"half of").unwrap();
    let mut second = Lab::on(first.disk.clone(), &hooks);
    second.find([1; 32]);
    second.until_run_for(Revision::new(41)).await;

    let nowhere = Lab::on(MemoryDisk::new(), &hooks);
    nowhere.find([1; 32]);
    nowhere.shell.until(|_| true).await;
    pass(2 * limits::HOOK_REST).await;
    let revision = nowhere.write();
    assert_eq!(revision, Revision::new(42));
    let mut nowhere = nowhere;
    nowhere.until_run_for(revision).await;
    nowhere.stop().await;
}

/// Advances the paused clock.
async fn pass(time: Duration) {
    sleep(time).await;
}

/// Timeout of hooks that hang.
const HANG_LIMIT: Duration = Duration::from_secs(4);
const DATA: &str = "/data";
const TIMEOUT: Duration = Duration::from_secs(600);

fn success(name: &str, command: &str) -> Hook {
    Hook {
        name: name.into(),
        event: Event::Success,
        command: command.into(),
        timeout: if command.ends_with("ever") {
            HANG_LIMIT
        } else {
            limits::HOOK_TIME
        },
    }
}

fn failure(name: &str, command: &str) -> Hook {
    Hook {
        event: Event::Failure,
        ..success(name, command)
    }
}

fn result_text(report: &HookReport) -> String {
    let HookReport {
        name,
        last,
        runs,
        failures,
        ..
    } = report;
    let last = last
        .as_ref()
        .map_or("never run".into(), ToString::to_string);
    format!("{name}: {last} ({failures} of {runs} failed)")
}

/// A hook runner with its input and its results.
struct Lab {
    stop: CancellationToken,
    published: Option<watch::Sender<Published>>,
    lease_file: watch::Sender<LeaseFileState>,
    answered: watch::Sender<Revision>,
    reports: watch::Receiver<Vec<HookReport>>,
    shell: Arc<Scripted>,
    running: JoinSet<()>,
    disk: MemoryDisk,
}

impl Lab {
    fn of(hooks: &[Hook]) -> Self {
        let disk = MemoryDisk::new();
        disk.create_dir_all(Path::new(DATA)).unwrap();
        Self::on(disk, hooks)
    }

    /// Starts a runner on this disk, as a later process of the same node would.
    fn on(disk: MemoryDisk, hooks: &[Hook]) -> Self {
        let (stop, shell) = (CancellationToken::new(), Arc::new(Scripted::default()));
        let (published, seen) = watch::channel(Published::nothing("/hosts".into()));
        let (sender, reports) = watch::channel(Vec::new());
        let lease_file = watch::Sender::default();
        let answered = watch::Sender::default();
        let options = HookOptions {
            lease_file: lease_file.subscribe(),
            run_again: Arc::default(),
            answered: answered.subscribe(),
            hooks: hooks.to_vec(),
            node: "attic".into(),
            file: Path::new("/hosts").into(),
            last_notified: LastNotified {
                disk: Arc::new(disk.clone()),
                directory: DATA.into(),
                work: Work::Inline,
            },
        };
        let mut running = JoinSet::new();
        let shown: Arc<dyn Shell> = shell.clone();
        running.spawn(run(stop.clone(), seen, sender, shown, options));
        Self {
            stop,
            published: Some(published),
            lease_file,
            answered,
            reports,
            shell,
            running,
            disk,
        }
    }

    /// Publishes a file that an earlier process has written.
    fn find(&self, sha256: [u8; 32]) {
        self.publish(|now| {
            now.revision = Revision::new(41);
            now.sha256 = Some(sha256.into());
        });
    }

    fn publish(&self, change: impl FnOnce(&mut Published)) {
        let published = self.published.as_ref().expect("it was not ended");
        published.send_modify(change);
    }

    /// Publishes the next revision as a write; each has ten more hosts.
    fn write(&self) -> Revision {
        self.publish(|now| {
            now.writes += 1;
            now.revision = Revision::new(now.revision.get() + 1);
            now.attempted = now.revision;
            now.entries = Some(10 * usize::try_from(now.writes).unwrap());
            now.sha256 = Some([u8::try_from(now.writes % 256).unwrap(); 32].into());
        });
        let published = self.published.as_ref().expect("it was not ended");
        published.borrow().revision
    }

    /// Reports a write of the file with the names of leases.
    fn lease(&self) {
        self.lease_file.send_modify(|now| now.versions += 1);
    }

    async fn until(&mut self, wanted: impl Fn(&HookReport) -> bool) -> HookReport {
        let found = self.reports.wait_for(|reports| reports.iter().any(&wanted));
        let found = timeout(TIMEOUT, found).await.expect("no timeout");
        let reports = found.expect("the runner runs").clone();
        reports.into_iter().find(wanted).expect("it was there")
    }

    /// Waits for the run that got `revision`.
    async fn until_run_for(&mut self, revision: Revision) -> Run {
        let matches = |run: &Run| run.fact("ROUTER_HOSTS_REVISION") == revision.to_string();
        self.shell.until(matches).await
    }

    async fn until_run(&mut self, name: &str) -> Run {
        self.shell.until(|run| run.name == name).await
    }

    async fn until_all_ran(&mut self) {
        let ran = self.reports.wait_for(|reports| {
            reports.iter().all(|report| report.runs > 0) && !reports.is_empty()
        });
        let ran = timeout(TIMEOUT, ran).await.expect("no timeout");
        drop(ran.expect("the runner runs"));
    }

    async fn stop(&mut self) {
        self.stop.cancel();
        let ended = timeout(TIMEOUT, self.running.join_next()).await;
        ended.unwrap().unwrap().unwrap();
    }
}
