//! How a node notices a folder that it could not use.

use super::*;

#[tokio::test(start_paused = true)]
async fn the_folder_is_read_at_its_interval_and_a_problem_is_reported() {
    let folder = folder().await;
    let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
    alone(&node, &mut steps, CHECK_INTERVAL / 2).await;
    assert_eq!(folder.reads.load(Ordering::Relaxed), 1);
    alone(&node, &mut steps, CHECK_INTERVAL).await;
    assert_eq!(folder.reads.load(Ordering::Relaxed), 2);
    assert_eq!(node.unavailable_reason(), None);

    folder.files.switch_off(true);
    alone(&node, &mut steps, CHECK_INTERVAL).await;
    let problem = node.report().problem.unwrap();
    assert!(problem.contains("/nas"), "{problem}");
    assert_eq!(node.unavailable_reason(), Some(problem));
    folder.files.switch_off(false);
    alone(&node, &mut steps, Duration::from_secs(120)).await;
    assert_eq!(node.unavailable_reason(), None);
}

#[tokio::test(start_paused = true)]
async fn the_problem_of_a_repaired_folder_ends_within_three_seconds() {
    for (is_holder, is_read_only) in [(false, false), (false, true), (true, false)] {
        let folder = folder().await;
        let (node, mut steps) = (node(1, &folder, Work::Inline), ReleaseSteps::default());
        advance(START_TIME).await;
        assert!(!is_holder || votes(&node).await);
        for (is_broken, seconds) in [(true, 13), (false, 3)] {
            match is_read_only {
                true => folder.is_read_only.store(is_broken, Ordering::Relaxed),
                false => folder.files.switch_off(is_broken),
            }
            alone(&node, &mut steps, Duration::from_secs(seconds)).await;
            assert_eq!(node.report().problem.is_some(), is_broken);
        }
    }
}

/// The problem after a requested check, while the other node takes part.
async fn checked(node: &Arc<ThirdVote>) -> Option<String> {
    let mut steps = ReleaseSteps::default();
    node.peers.note_raft_message(2);
    tokio::select! {
        biased;
        () = node.check() => node.report().problem,
        () = together(node, &mut steps, Duration::from_secs(10), LEVEL) => panic!("it does not end"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_check_reads_the_folder_at_once_and_at_most_once_per_second() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    for _ in 0..10 {
        assert_eq!(checked(&node).await, None);
    }
    assert_eq!(folder.reads.load(Ordering::Relaxed), 1);
    folder.files.switch_off(true);
    advance(Duration::from_secs(1)).await;
    assert!(checked(&node).await.is_some());
    folder.files.switch_off(false);
    advance(Duration::from_secs(1)).await;
    assert_eq!(checked(&node).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_folder_that_is_read_only_is_a_problem_before_the_file_is_needed() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Inline);
    folder.is_read_only.store(true, Ordering::Relaxed);
    let problem = checked(&node).await.unwrap();
    assert!(
        problem.starts_with("cannot write in /nas: read-only"),
        "{problem}"
    );
    assert!(node.report().seen.is_some());
}

#[tokio::test]
async fn a_check_does_not_wait_for_a_folder_that_hangs_and_the_report_says_so() {
    let folder = folder().await;
    let node = node(1, &folder, Work::Threads);
    folder.hangs.store(true, Ordering::Relaxed);
    assert_eq!(checked(&node).await, None);
    while !node.report().is_waiting {
        sleep(Duration::from_millis(10)).await;
    }
    folder.hangs.store(false, Ordering::Relaxed);
    while node.report().is_waiting {
        sleep(Duration::from_millis(10)).await;
    }
}
