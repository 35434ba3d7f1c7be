//! Group commit: queued calls are flushed together.

use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use futures::executor::block_on;
use raft_store::disk::Work;
use raft_store::disk::memory::{InjectedError, MemoryDisk, Operation};
use raft_store::log::{Log, LogOptions};
use raft_store::log_id::Vote;

use crate::driver::{DIR, IDENTITY, append, entry, id};

fn open(disk: &MemoryDisk) -> Log {
    let disk = Arc::new(disk.clone());
    Log::open(
        disk,
        Path::new(DIR),
        IDENTITY,
        LogOptions::default(),
        Work::Threads,
    )
    .unwrap()
}

/// Appends entry `index`, whose callback blocks the writer until the returned sender is used or
/// dropped.
fn block_writer(log: &Log, index: u64) -> mpsc::Sender<()> {
    let (release, blocked) = mpsc::channel();
    let (started, until_started) = mpsc::channel();
    let hold = Box::new(move |_| {
        started.send(()).unwrap();
        blocked.recv().unwrap_or_default();
    });
    log.append(vec![entry(1, index, 200)], hold).unwrap();
    until_started.recv().unwrap();
    release
}

#[test]
fn queued_entries_are_not_written_after_a_failure() {
    let disk = MemoryDisk::new();
    let options = LogOptions {
        cache_bytes: 0,
        ..LogOptions::default()
    };
    let shared = Arc::new(disk.clone());
    let log = Log::open(shared, Path::new(DIR), IDENTITY, options, Work::Threads).unwrap();
    append(&log, vec![entry(1, 0, 200)]).unwrap();
    let release = block_writer(&log, 1);
    let (done, answer) = oneshot::channel();
    let done = move |outcome: std::io::Result<()>| done.send(outcome.unwrap_err()).unwrap();
    log.append(vec![entry(1, 2, 200)], Box::new(done)).unwrap();
    disk.fail(Operation::Read, 0, InjectedError::Io);
    let failed = log.read(0..1, None).unwrap_err();
    let before = disk.counts();
    release.send(()).unwrap();
    let answer = block_on(answer).unwrap();
    assert_eq!(answer.to_string(), failed.to_string());
    log.close();
    assert_eq!(disk.counts(), before);
}

#[test]
fn queued_calls_share_a_flush_and_are_acknowledged_in_order() {
    let disk = MemoryDisk::new();
    let log = open(&disk);
    let release = block_writer(&log, 0);
    let before = disk.counts();
    let answers = Arc::new(Mutex::new(Vec::new()));
    for index in 1..=100 {
        let answers = Arc::clone(&answers);
        let done = move |outcome: std::io::Result<()>| {
            outcome.unwrap();
            answers.lock().unwrap().push(index);
        };
        log.append(vec![entry(1, index, 200)], Box::new(done))
            .unwrap();
        assert_eq!(
            log.read(index..index + 1, None).unwrap(),
            [entry(1, index, 200)]
        );
    }
    release.send(()).unwrap();
    block_on(log.save_vote(Vote {
        term: 1,
        node: Some(7),
        committed: false,
    }))
    .unwrap();
    assert_eq!(*answers.lock().unwrap(), (1..=100).collect::<Vec<_>>());
    let after = disk.counts();
    let calls = |operation| after.of(operation) - before.of(operation);
    // The backup of the vote is another write and flush.
    let vote_backup = 1;
    // The vote may have been queued too late for the group.
    let flushes = calls(Operation::Sync) - vote_backup;
    assert!((1..=2).contains(&flushes), "{after:?}");
    // Each group takes one write, and another one if its flush marker is written separately.
    let appends = calls(Operation::Append) - vote_backup;
    assert!(appends <= 2 * flushes + 1, "{after:?}");
    let written = after.bytes - before.bytes;
    assert!(
        written < 100 * 240,
        "{written} bytes for 100 entries of 200"
    );
}

#[test]
fn a_disk_that_does_not_answer_is_noticed_before_a_flush_ends() {
    let disk = MemoryDisk::new();
    let log = open(&disk);
    append(&log, vec![entry(1, 0, 10)]).unwrap();
    assert_eq!(log.disk_wait(), Duration::ZERO);
    disk.slow_down(Duration::MAX);
    let (done, flushed) = mpsc::channel();
    let done = move |outcome: std::io::Result<()>| done.send(outcome).unwrap();
    log.append(vec![entry(1, 1, 10)], Box::new(done)).unwrap();
    let began = Instant::now();
    while log.disk_wait() < Duration::from_millis(20) {
        assert!(began.elapsed() < Duration::from_secs(30));
        thread::sleep(Duration::from_millis(1));
    }
    flushed.try_recv().unwrap_err();
    disk.slow_down(Duration::ZERO);
    flushed.recv().unwrap().unwrap();
    assert_eq!(log.disk_wait(), Duration::ZERO);
}

#[test]
fn the_committed_id_is_flushed_with_the_next_call() {
    let disk = MemoryDisk::new();
    let log = open(&disk);
    append(&log, vec![entry(1, 0, 10)]).unwrap();
    let before = disk.counts();
    log.save_committed(Some(id(1, 0))).unwrap();
    assert_eq!(
        disk.counts().of(Operation::Sync),
        before.of(Operation::Sync),
        "the committed id alone causes no flush"
    );
    block_on(log.flush()).unwrap();
    assert_eq!(
        disk.counts().of(Operation::Sync),
        before.of(Operation::Sync) + 1
    );
    block_on(log.flush()).unwrap();
    assert_eq!(
        disk.counts().of(Operation::Sync),
        before.of(Operation::Sync) + 1
    );
    drop(log);
    assert_eq!(open(&disk).state().committed, Some(id(1, 0)));
}

#[test]
fn the_committed_id_is_flushed_once_within_five_seconds_without_other_calls() {
    let (disk, options) = (MemoryDisk::new(), LogOptions::default());
    assert!(options.commit_delay < Duration::from_secs(5));
    let options = LogOptions {
        commit_delay: Duration::from_millis(20),
        ..options
    };
    let shared = Arc::new(disk.clone());
    let log = Log::open(shared, Path::new(DIR), IDENTITY, options, Work::Threads).unwrap();
    append(&log, vec![entry(1, 0, 10)]).unwrap();
    log.save_committed(Some(id(1, 0))).unwrap();
    let started = Instant::now();
    let after_a_power_cut = || {
        let disk = disk.fork();
        disk.crash(0);
        open(&disk).state().committed
    };
    while after_a_power_cut() != Some(id(1, 0)) {
        assert!(started.elapsed() < Duration::from_secs(60));
        thread::sleep(Duration::from_millis(100));
    }
    let syncs = disk.counts().of(Operation::Sync);
    thread::sleep(options.commit_delay * 10);
    assert_eq!(disk.counts().of(Operation::Sync), syncs, "an idle log");
}

#[test]
fn threads_append_and_read_while_segments_are_created_and_purged() {
    let disk = Arc::new(MemoryDisk::new());
    let options = LogOptions {
        segment_bytes: 16 << 10,
        cache_bytes: 4 << 10,
        ..LogOptions::default()
    };
    let log = Log::open(disk, Path::new(DIR), IDENTITY, options, Work::Threads).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            for index in 0..2000 {
                log.append(
                    vec![entry(1, index, 100)],
                    Box::new(|outcome| outcome.unwrap()),
                )
                .unwrap();
                if index % 100 == 99 {
                    block_on(log.flush()).unwrap();
                    block_on(log.purge(id(1, index - 60))).unwrap();
                }
            }
        });
        scope.spawn(|| {
            while log.state().last.is_none_or(|last| last.index < 1999) {
                let read = log.read(0..2000, Some(5000)).unwrap();
                assert!(
                    read.windows(2)
                        .all(|pair| pair[0].id.index + 1 == pair[1].id.index)
                );
                for found in read {
                    assert_eq!(found, entry(1, found.id.index, 100));
                }
            }
        });
    });
    block_on(log.flush()).unwrap();
    assert_eq!(log.read(0..2000, None).unwrap().len(), 60);
}
