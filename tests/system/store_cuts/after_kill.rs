//! Entries that a log returns after a restart are durable, even if the previous process was killed
//! before a flush.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use test_support::{Machine, SeededRng, seed};

use super::campaign::{cuts, empty, with_machine};
use super::expected::{Expected, Failure};
use super::log;

use super::worker::{Target, Work, Worker};

/// The size of a segment without records, in bytes.
const HEADER_BYTES: usize = 128;

const WORK: Work = Work {
    target: Target::Log,
    entry_bytes: 200,
    batch: 8,
    segment_bytes: 64 << 10,
};

#[test]
fn entries_read_after_a_kill_survive_a_power_cut() {
    with_machine(|machine| {
        let mut rng = SeededRng::from(seed());
        for round in 0..cuts() {
            let dir = killed(machine, &mut rng);
            unflush(&dir, &mut rng);
            // The first check finds the existing entries; nothing specific is expected.
            let mut found = expect_anything();
            log::check(&dir, WORK, &mut found).unwrap();
            assert!(!found.acked.is_empty());
            machine.cut();
            machine.restart();
            log::check(&dir, WORK, &mut found)
                .unwrap_or_else(|failure| panic!("round {round}: {failure}"));
        }
    });
}

/// Checks that the test above detects lost data: without a restart before the cut, the records are
/// lost.
#[test]
fn unflushed_records_are_lost_in_a_power_cut() {
    with_machine(|machine| {
        let dir = killed(machine, &mut SeededRng::from(seed()));
        let path = newest(&dir);
        let before = unflush(&dir, &mut SeededRng::from(seed()));
        assert_eq!(fs::metadata(&path).unwrap().len(), before);
        machine.cut();
        machine.restart();
        assert!(fs::metadata(&path).unwrap().len() < before);
        let mut found = expect_anything();
        match log::check(&dir, WORK, &mut found) {
            Ok(_) | Err(Failure::Refused(_)) => {}
            Err(failure) => panic!("{failure}"),
        }
    });
}

/// Creates the durable log of a killed process.
fn killed(machine: &Machine, rng: &mut SeededRng) -> PathBuf {
    loop {
        let dir = machine.path("node");
        empty(machine, &dir);
        let mut worker = Worker::start(&dir, WORK);
        worker.until_acknowledged(1 + rng.below(60));
        worker.kill();
        machine.sync();
        // A new segment has no records to remove.
        if fs::metadata(newest(&dir)).unwrap().len() > HEADER_BYTES as u64 {
            return dir;
        }
    }
}

/// Leaves a part of the newest segment only in the page cache, as a kill before a flush does.
/// Returns the size of the segment.
fn unflush(dir: &Path, rng: &mut SeededRng) -> u64 {
    let path = newest(dir);
    // The zeros at the end stay: the first ones can belong to the last record, as with a vote.
    let bytes = fs::read(&path).unwrap();
    let records = log::used(&bytes) - HEADER_BYTES;
    let kept = HEADER_BYTES + rng.below(records);
    let mut file = OpenOptions::new().append(true).open(&path).unwrap();
    file.set_len(kept as u64).unwrap();
    file.sync_all().unwrap();
    file.write_all(&bytes[kept..]).unwrap();
    bytes.len() as u64
}

fn newest(dir: &Path) -> PathBuf {
    let segments = fs::read_dir(dir.join("wal")).unwrap();
    segments.map(|file| file.unwrap().path()).max().unwrap()
}

/// Expects nothing specific: the log may contain any entries and may be purged.
fn expect_anything() -> Expected {
    Expected {
        purging: Some(u64::MAX),
        ..Expected::default()
    }
}
