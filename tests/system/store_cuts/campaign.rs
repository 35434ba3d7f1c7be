//! Rounds of writes, each ended by a power cut at a random moment.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raft_store::limits::ENTRY_BYTES_MAX;
use test_support::namespaces::in_mount_namespace;
use test_support::{Machine, SeededRng, number, seed, size};

use super::expected::{Expected, Failure};

use super::worker::{CutMode, Target, Work, Worker};
use super::{log, store};

/// The number of cuts of each test, over all entry sizes.
const CUTS: &str = "ROUTER_HOSTS_CUTS";

pub(crate) fn cuts() -> u64 {
    number(CUTS, size(2, SIZES.len() as u64))
}

/// Runs the calling test on a machine of its own.
pub(crate) fn with_machine(body: impl FnOnce(&Machine)) {
    in_mount_namespace(|dir| body(&Machine::new(dir, "machine")));
}

/// Creates an empty, durable directory on the machine, replacing an existing one.
pub(crate) fn empty(machine: &Machine, dir: &Path) {
    if dir.exists() {
        fs::remove_dir_all(dir).unwrap();
    }
    fs::create_dir(dir).unwrap();
    machine.sync();
}

/// The age of the log at the power cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LogAge {
    /// New.
    New,
    /// After earlier power cuts.
    Continued,
    /// At its maximum size: as much is purged as written.
    Full,
}

/// The sizes of entries in bytes, one per round: a host, an import, and the largest possible.
const SIZES: [usize; 3] = [200, 20 << 10, ENTRY_BYTES_MAX];

/// The number of cuts after which a directory is replaced by a new one.
const CUTS_OF_A_DIRECTORY: u64 = 12;

/// The number of purges after which a directory is at its maximum size.
const PURGES: usize = 2;

/// A data directory with entries of one size, and its expected contents.
struct TestDir {
    dir: PathBuf,
    entry_bytes: usize,
    expected: Expected,
    /// The number of power cuts so far; `None` before the directory is created.
    cuts: Option<u64>,
}

/// Results of all rounds.
#[derive(Default)]
struct Counts {
    acknowledged: u64,
    torn_writes: u64,
    failures: Vec<Failure>,
}

impl Counts {
    fn refused(&self) -> usize {
        let is_refusal = |failure: &&Failure| matches!(failure, Failure::Refused(_));
        self.failures.iter().filter(is_refusal).count()
    }
}

/// Compares a directory with its expected contents, as `log::check` does.
type Check = fn(&Path, Work, &mut Expected) -> Result<bool, Failure>;

/// Cuts the power of a working process `rounds` times, with alternating entry sizes.
fn run(machine: &Machine, target: Target, log_age: LogAge, rounds: u64, check: Check) -> Counts {
    let mut rng = SeededRng::from(seed());
    let mut counts = Counts::default();
    let mut test_dirs = SIZES.map(|entry_bytes| TestDir {
        dir: machine.path(&entry_bytes.to_string()),
        entry_bytes,
        expected: Expected::default(),
        cuts: None,
    });
    for round in 0..rounds {
        let test_dir = &mut test_dirs[usize::try_from(round).unwrap() % SIZES.len()];
        let work = Work {
            target,
            entry_bytes: test_dir.entry_bytes,
            batch: if rng.below(2) == 0 { 1 } else { 8 },
            segment_bytes: 32 << 10 << (rng.below(3) * 3),
        };
        let reuse =
            log_age != LogAge::New && test_dir.cuts.is_some_and(|cuts| cuts < CUTS_OF_A_DIRECTORY);
        if !reuse {
            test_dir.create(machine, log_age, work, check);
        }
        let worker = Worker::start(&test_dir.dir, work);
        let appends = 1 + rng.within(0, if work.entry_bytes > 4096 { 25 } else { 120 });
        worker.until_acknowledged(usize::try_from(appends).unwrap());
        // A random delay, so that some cuts happen within a flush.
        let delay = Duration::from_micros(rng.within(0, 3000));
        let started = Instant::now();
        while started.elapsed() < delay {
            std::hint::spin_loop();
        }
        let mode = match rng.below(2) {
            0 => CutMode::Stopped,
            _ => CutMode::Running,
        };
        worker.cut(machine, mode, &mut test_dir.expected);
        machine.restart();
        test_dir.cuts = test_dir.cuts.map(|cuts| cuts + 1);
        counts.acknowledged += test_dir.expected.count;
        match check(&test_dir.dir, work, &mut test_dir.expected) {
            Ok(tail) => counts.torn_writes += u64::from(tail),
            Err(failure) => {
                eprintln!("{log_age:?}, round {round}, {work:?}, {mode:?}: {failure}");
                counts.failures.push(failure);
                // `expected` no longer matches the directory.
                test_dir.cuts = None;
            }
        }
    }
    counts
}

impl TestDir {
    fn create(&mut self, machine: &Machine, log_age: LogAge, work: Work, check: Check) {
        empty(machine, &self.dir);
        self.expected = Expected::default();
        self.cuts = Some(0);
        if log_age != LogAge::New {
            // A kill leaves at least as much on disk as a power cut.
            let mut worker = Worker::start(&self.dir, Work { batch: 8, ..work });
            match log_age {
                LogAge::Full => worker.until_purged(PURGES),
                _ => worker.until_acknowledged(1),
            }
            self.expected.add(&worker.kill(), &[]);
            machine.sync();
            check(&self.dir, work, &mut self.expected).unwrap();
        }
    }
}

/// Runs the calling test: `ROUTER_HOSTS_CUTS` cuts, or two; at the full size, one for each entry size.
fn campaign(target: Target, log_age: LogAge, check: Check) {
    with_machine(|machine| {
        let rounds = cuts();
        let counts = run(machine, target, log_age, rounds, check);
        let refused = counts.refused();
        eprintln!(
            "{target:?}, {log_age:?}: {rounds} cuts, {} entries acknowledged; {} directories lost \
             data, {refused} could not be opened, {} ended with a torn write",
            counts.acknowledged,
            counts.failures.len() - refused,
            counts.torn_writes
        );
        assert!(counts.failures.is_empty(), "{:#?}", counts.failures);
    });
}

#[test]
fn a_new_log_keeps_acknowledged_entries_after_a_power_cut() {
    campaign(Target::Log, LogAge::New, log::check);
}

#[test]
fn a_log_keeps_acknowledged_entries_after_repeated_power_cuts() {
    campaign(Target::Log, LogAge::Continued, log::check);
}

#[test]
fn a_full_log_keeps_acknowledged_entries_after_a_power_cut() {
    campaign(Target::Log, LogAge::Full, log::check);
}

#[test]
fn a_new_store_keeps_acknowledged_entries_after_a_power_cut() {
    campaign(Target::Store, LogAge::New, store::check);
}

#[test]
fn a_store_keeps_acknowledged_entries_after_repeated_power_cuts() {
    campaign(Target::Store, LogAge::Continued, store::check);
}

#[test]
fn a_full_store_keeps_acknowledged_entries_after_a_power_cut() {
    campaign(Target::Store, LogAge::Full, store::check);
}

/// Checks that these tests detect missing flushes.
#[test]
fn a_log_that_does_not_flush_is_detected() {
    with_machine(|machine| {
        let counts = run(machine, Target::UnflushedLog, LogAge::New, 1, log::check);
        assert!(!counts.failures.is_empty(), "nothing was lost");
    });
}
