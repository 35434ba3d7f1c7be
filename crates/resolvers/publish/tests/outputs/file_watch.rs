//! The watch of files, on a real file system. The clock is paused, so no poll can stand in for an event.

use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use publish::file_watch::{FileWatch, SLOW_POLL, Writers};
use publish::resolver_settings::Search;
use publish::{Work, next_tick, tick};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::{Instant, advance, timeout};

const POLL: Duration = Duration::from_millis(400);

/// A directory with `etc/names`, the link `etc/link` to `current/names`, and the link `current` to the directory `old`.
struct Home(TempDir);

impl Home {
    async fn new() -> Self {
        let home = Self(tempfile::tempdir().unwrap());
        for directory in ["etc", "old", "new"] {
            fs::create_dir(home.path(directory)).unwrap();
            fs::write(home.path(directory).join("names"), "10.0.0.7 nas\n").unwrap();
        }
        symlink("../current/names", home.path("etc/link")).unwrap();
        symlink(home.path("old"), home.path("current")).unwrap();
        fs::hard_link(home.path("etc/names"), home.path("elsewhere")).unwrap();
        // The event for the directory itself may end the first wait.
        home.until_delivered().await;
        home.until_delivered().await;
        home
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    async fn watch(&self, path: &str, writers: Writers) -> FileWatch {
        let mut watch = FileWatch::new(Work::Threads, writers, POLL);
        watch.set_paths(vec![self.path(path)]);
        assert!(watch.is_complete(), "{path}");
        assert!(watch.has_event(), "the first look was made without a watch");
        watch.settle().await;
        watch
    }

    /// Returns when each watch has the events of all earlier changes. They arrive in order.
    async fn until_delivered(&self) {
        let mut names = (0..).map(|number| format!("barrier{number}"));
        let name = names.find(|name| !self.path(name).exists()).unwrap();
        let mut barrier = FileWatch::new(Work::Threads, Writers::Close, POLL);
        barrier.set_paths(vec![self.path(&name)]);
        barrier.settle().await;
        fs::create_dir(self.path(&name)).unwrap();
        test_support::wait_for("an event arrives", || {
            barrier.has_event().then_some(()).ok_or_else(String::new)
        });
    }

    fn write(&self, path: &str) {
        fs::write(self.path(path), "10.0.0.8 nas\n").unwrap();
    }

    fn rename(&self, from: &str, to: &str) {
        fs::rename(self.path(from), self.path(to)).unwrap();
    }
}

async fn time_of(wait: impl Future) -> Duration {
    let begun = Instant::now();
    wait.await;
    begun.elapsed()
}

#[tokio::test(start_paused = true)]
async fn each_way_to_change_a_file_ends_the_wait_at_once() {
    type Change = fn(&Home);
    let cases: [(&str, Change); _] = [
        ("etc/names", |home| home.write("etc/names")),
        ("etc/names", |home| home.rename("new/names", "etc/names")),
        ("etc/names", |home| home.rename("etc", "gone")),
        // A container writes a mounted file in this way.
        ("etc/names", |home| home.write("elsewhere")),
        ("etc/link", |home| home.write("old/names")),
        ("etc/link", |home| {
            symlink("new", home.path("next")).unwrap();
            home.rename("next", "current");
        }),
        ("later/names", |home| home.rename("new", "later")),
        ("etc", |home| home.write("etc/more")),
        ("old", |home| {
            fs::remove_file(home.path("old/names")).unwrap();
        }),
    ];
    for (number, (path, change)) in cases.into_iter().enumerate() {
        let home = Home::new().await;
        let mut watch = home.watch(path, Writers::Close).await;
        assert!(!watch.has_event(), "case {number}");
        change(&home);
        home.until_delivered().await;
        let time = time_of(watch.changed()).await + time_of(watch.settle()).await;
        assert!(time < POLL / 10, "case {number}: {time:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_replaced_file_is_watched_again() {
    let home = Home::new().await;
    let mut watch = home.watch("etc/names", Writers::KeepOpen).await;
    home.rename("new/names", "etc/names");
    home.until_delivered().await;
    for _ in 0..2 {
        watch.settle().await;
        watch.set_paths(vec![home.path("etc/names")]);
    }
    assert!(!watch.has_event());

    // As dnsmasq writes its leases.
    let path = home.path("etc/names");
    let mut leases = OpenOptions::new().append(true).open(path).unwrap();
    leases.write_all(b"10.0.0.9 tv\n").unwrap();
    home.until_delivered().await;
    assert!(watch.has_event());
    assert!(time_of(watch.settle()).await < POLL / 10);
}

#[tokio::test(start_paused = true)]
async fn a_file_is_not_due_while_it_is_half_written() {
    for (watched, written) in [
        ("etc/names", "etc/names"),
        ("etc/more", "etc/more"),
        ("etc", "etc/more"),
    ] {
        let home = Home::new().await;
        let mut watch = home.watch(watched, Writers::Close).await;
        let mut file = File::create(home.path(written)).unwrap();
        file.write_all(b"host-record=nas.lan,10.0.0.1").unwrap();
        home.until_delivered().await;
        assert!(
            timeout(2 * POLL, watch.settle()).await.is_err(),
            "{written}"
        );

        file.write_all(b"8\n").unwrap();
        drop(file);
        home.until_delivered().await;
        assert!(time_of(watch.settle()).await < POLL / 10, "{written}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_stays_open_delays_only_one_look() {
    let home = Home::new().await;
    let mut watch = home.watch("etc", Writers::Close).await;
    let _journal = File::create(home.path("etc/journal")).unwrap();
    home.until_delivered().await;
    timeout(3 * POLL, watch.settle()).await.unwrap();

    home.write("etc/more");
    home.until_delivered().await;
    assert!(time_of(watch.settle()).await < POLL / 10);
}

#[tokio::test(start_paused = true)]
async fn other_files_of_the_directory_cause_no_look() {
    let home = Home::new().await;
    let mut watch = home.watch("etc/names", Writers::Close).await;
    home.write("etc/database");
    home.rename("etc/database", "etc/backup");
    home.until_delivered().await;
    assert!(time_of(watch.changed()).await > SLOW_POLL / 2);
    assert!(!watch.has_event());
}

#[tokio::test(start_paused = true)]
async fn endless_events_cause_no_more_looks_than_the_poll() {
    let home = Home::new().await;
    let mut watch = FileWatch::new(Work::Threads, Writers::Close, POLL);
    let begun = Instant::now();
    for number in 0..200 {
        // Each new path counts as an event.
        watch.set_paths(vec![home.path(&number.to_string())]);
        watch.changed().await;
        watch.settle().await;
    }
    let time = begun.elapsed();
    assert!(POLL * 150 < time && time < POLL * 200, "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn a_simulation_and_a_path_without_events_are_polled() {
    let home = Home::new().await;
    symlink("loop", home.path("loop")).unwrap();
    home.until_delivered().await;
    for (work, path) in [
        (Work::Inline, home.path("etc/names").as_path()),
        (Work::Threads, home.path("loop").as_path()),
        (Work::Threads, Path::new("/proc/sys/kernel/hostname")),
    ] {
        let mut watch = FileWatch::new(work, Writers::Close, POLL);
        watch.set_paths(vec![path.to_owned()]);
        watch.settle().await;
        let time = time_of(watch.changed()).await;
        assert!(POLL <= time && time < 2 * POLL, "{path:?}: {time:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn new_settings_of_dnsmasq_are_read_before_the_next_poll() {
    let home = Home::new().await;
    let settings = |domain| format!("servers-file=/own\ndomain={domain}\n");
    fs::write(home.path("etc/dnsmasq.conf"), settings("old")).unwrap();
    let search = Search {
        root: home.path(""),
        hosts_file: "/hosts".into(),
        servers_file: Some("/own".into()),
        container: None,
    };
    let (sender, mut found) = watch::channel(None);
    let edit = async {
        found.changed().await.unwrap();
        // The second look, for the new watches, is over by then.
        tokio::time::sleep(Duration::from_secs(1)).await;
        fs::write(home.path("etc/dnsmasq.conf"), settings("new")).unwrap();
        home.until_delivered().await;
        timeout(POLL, found.changed()).await
    };
    tokio::select! {
        ended = search.follow(sender, Work::Threads) => panic!("{ended:?}"),
        read = edit => read.unwrap().unwrap(),
    }
    let found = found.borrow().clone().unwrap();
    assert_eq!(Vec::from_iter(found.settings.domains()), ["new"]);
}

#[tokio::test(start_paused = true)]
async fn checks_that_begin_within_a_second_wake_together_and_never_late() {
    let period = Duration::from_secs(2);
    // The first second is counted from the clock of any test.
    next_tick(Work::Threads, period);
    advance(Duration::from_hours(24)).await;
    tick(Work::Threads, period).await;
    let first = next_tick(Work::Threads, period);
    assert!(first <= Instant::now() + period);

    advance(Duration::from_millis(900)).await;
    assert_eq!(next_tick(Work::Threads, period), first);
    assert_eq!(next_tick(Work::Inline, period), Instant::now() + period);
}
