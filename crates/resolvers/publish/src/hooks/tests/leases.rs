//! Hooks for the file with the names of leases.

use super::*;

const PAUSE: Duration = limits::LEASE_HOOK_PAUSE;

#[tokio::test(start_paused = true)]
async fn a_burst_of_leases_starts_hooks_at_once_every_five_seconds_and_after_its_end() {
    let mut lab = Lab::of(&[success("reload", "reload 20ms 0")]);
    let revision = lab.write();
    lab.until_run_for(revision).await;
    // The version of the start.
    lab.lease();
    pass(2 * limits::HOOK_REST + 100 * MS).await;
    let began = Instant::now();
    for _ in 0..200 {
        lab.lease();
        pass(60 * MS).await;
    }
    pass(20 * PAUSE).await;
    let runs = lab.shell.runs();
    let times: Vec<_> = runs[2..].iter().map(|run| run.at - began).collect();
    assert_eq!(times, [0, 1, 2, 3].map(|count| count * PAUSE));
    assert!(runs.iter().all(|run| run.facts == runs[0].facts));
}

#[tokio::test(start_paused = true)]
async fn a_run_for_the_hosts_file_does_not_wait_for_leases_and_covers_them() {
    let mut lab = Lab::of(&[success("reload", "reload 0ms 0")]);
    for _ in 0..3 {
        lab.lease();
        pass(1_500 * MS).await;
    }
    assert_eq!(lab.shell.runs().len(), 2, "the third is waiting");
    let (revision, now) = (lab.write(), Instant::now());
    assert_eq!(lab.until_run_for(revision).await.at, now);
    pass(20 * PAUSE).await;
    assert_eq!(lab.shell.runs().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_hook_that_failed_for_leases_runs_again() {
    let mut lab = Lab::of(&[success("reload", "reload 0ms 1")]);
    lab.lease();
    lab.until(|report| report.failures == 1).await;
    lab.shell.all_succeed.store(true, Ordering::Relaxed);
    pass(10 * limits::HOOK_REPEAT).await;
    assert_eq!(lab.shell.runs().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn leases_start_hooks_after_a_start_and_leave_the_data_directory_alone() {
    let hooks = [success("reload", "reload 0ms 0")];
    let mut first = Lab::of(&hooks);
    first.find([7; 32]);
    first.until_all_ran().await;
    first.stop().await;

    let mut lab = Lab::on(first.disk.clone(), &hooks);
    lab.find([7; 32]);
    pass(PAUSE).await;
    assert_eq!(lab.shell.runs().len(), 0);
    // The next write of the state would remove this file.
    let canary = Path::new(DATA).join("TOLD.tmp");
    drop(lab.disk.create(&canary).unwrap());
    for runs in 1..=3 {
        lab.lease();
        lab.until(|report| report.runs == runs).await;
    }
    lab.stop().await;
    for file in [canary, Path::new(DATA).join("TOLD")] {
        assert!(lab.disk.len(&file).unwrap().is_some(), "{}", file.display());
    }
}
