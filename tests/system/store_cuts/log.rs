//! Writes to a log alone, and checks its contents after a power cut.

use std::path::Path;
use std::sync::{Arc, mpsc};
use std::{fs, io};

use bytes::Bytes;
use futures::executor::block_on;
use raft_store::disk::{Disk, RealDisk, Work as Where};
use raft_store::log::{Entry, Log, LogOptions, OpenLogError};
use raft_store::log_id::{LogId, Vote};

use super::expected::{Expected, Failure, Report};
use super::no_flush_disk::NoFlushDisk;
use super::worker::{Target, Work};

const IDENTITY: (u128, u64) = (0xc1, 7);
/// The number of concurrent appends, so that some are flushed together.
const IN_FLIGHT: usize = 3;

pub(crate) fn open(dir: &Path, work: Work) -> Result<Log, OpenLogError> {
    let disk: Arc<dyn Disk> = match work.target {
        Target::UnflushedLog => Arc::new(NoFlushDisk(RealDisk)),
        Target::Log | Target::Store => Arc::new(RealDisk),
    };
    let options = LogOptions {
        segment_bytes: work.segment_bytes,
        cache_bytes: 64 << 10,
        ..LogOptions::default()
    };
    Log::open(disk, &dir.join("wal"), IDENTITY, options, Where::Threads)
}

/// An entry whose payload depends only on its id and length.
fn entry(term: u64, index: u64, bytes: usize) -> Entry {
    let mut state = (term << 40 ^ index).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ bytes as u64 | 1;
    let mut payload = Vec::with_capacity(bytes + 8);
    while payload.len() < bytes {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        payload.extend_from_slice(&state.to_le_bytes());
    }
    payload.truncate(bytes);
    Entry {
        id: LogId { term, index },
        payload: Bytes::from(payload),
    }
}

/// The number of entries that a purge keeps: 8 MiB of them, 16 to 2000.
fn kept(work: Work) -> u64 {
    ((8 << 20) / work.entry_bytes as u64).clamp(16, 2000)
}

/// Appends, votes, truncates and purges until the disk fails, or for `rounds` rounds. Reports each
/// acknowledgement.
pub(crate) fn work(
    dir: &Path,
    work: Work,
    rounds: usize,
    report: impl Fn(Report) + Clone + Send + 'static,
) {
    let log = open(dir, work).unwrap();
    // The process is expected to work until the disk fails.
    drop(try_work(&log, work, rounds, report));
}

fn try_work(
    log: &Log,
    work: Work,
    rounds: usize,
    report: impl Fn(Report) + Clone + Send + 'static,
) -> io::Result<()> {
    let state = log.state();
    let mut term = state.last.map_or(1, |last| last.term);
    let mut next = state.last.map_or(0, |last| last.index + 1);
    let mut vote_term = state.vote.map_or(0, |vote| vote.term);
    let (done, answers) = mpsc::channel();
    let mut in_flight = 0;
    for round in 1..=rounds {
        let (first, last) = (next, next + work.batch - 1);
        let entries = (first..=last)
            .map(|index| entry(term, index, work.entry_bytes))
            .collect();
        let (done, answer) = (done.clone(), report.clone());
        log.append(
            entries,
            Box::new(move |outcome| {
                if outcome.is_ok() {
                    answer(Report::Acked { first, last, term });
                }
                drop(done.send(outcome));
            }),
        )?;
        next = last + 1;
        in_flight += 1;
        if last > 60 {
            log.save_committed(Some(LogId {
                term: 1,
                index: last - 60,
            }))?;
        }
        let pause = round % 7 == 0;
        while in_flight > if pause { 0 } else { IN_FLIGHT } {
            answers.recv().expect("every append is acknowledged")?;
            in_flight -= 1;
        }
        if round % 14 == 0 {
            vote_term += 1;
            block_on(log.save_vote(Vote {
                term: vote_term,
                node: Some(7),
                committed: round % 28 == 0,
            }))?;
            report(Report::Voted(vote_term));
        }
        let purged = log.state().purged.map_or(0, |purged| purged.index);
        if round % 35 == 0 && last > purged + 20 {
            let after = last - 11;
            let to = log.read(after..after + 1, None)?.remove(0).id;
            report(Report::Truncating(after));
            block_on(log.truncate_after(Some(to)))?;
            term += 1;
            next = after + 1;
        }
        if round % 21 == 0 && next > purged + kept(work) + 40 {
            let upto = next - kept(work);
            let to = log.read(upto..upto + 1, None)?.remove(0).id;
            report(Report::Purging(upto));
            block_on(log.purge(to))?;
            report(Report::Purged(upto));
        }
    }
    block_on(log.flush())
}

/// Opens the log and compares it with `expected`, which then becomes the actual contents. Returns
/// whether a torn write was cut off.
pub(crate) fn check(dir: &Path, work: Work, expected: &mut Expected) -> Result<bool, Failure> {
    let before = bytes_in(dir);
    let log = open(dir, work).map_err(|error| Failure::Refused(error.to_string()))?;
    let state = log.state();
    let lost = |text| Err(Failure::Lost(text));
    let vote = state.vote.map(|vote| vote.term);
    if vote < expected.vote {
        return lost(format!(
            "vote {:?} was acknowledged, found {vote:?}",
            expected.vote
        ));
    }
    let purged = state.purged.map(|purged| purged.index);
    if purged < expected.purged || purged > expected.purging.max(expected.purged) {
        return lost(format!("purged up to {purged:?}, expected {expected:?}"));
    }
    let mut next = purged.map_or(0, |purged| purged + 1);
    let mut found = Expected {
        vote,
        purged,
        purging: purged,
        ..Expected::default()
    };
    loop {
        let entries = log
            .read(next..u64::MAX, Some(4 << 20))
            .map_err(|error| Failure::Lost(error.to_string()))?;
        if entries.is_empty() {
            break;
        }
        for read in entries {
            let LogId { term, index } = read.id;
            if index != next || read != entry(term, index, read.payload.len()) {
                return lost(format!("entry {next} differs: {}", read.id));
            }
            if expected
                .acked
                .get(&index)
                .is_some_and(|acked| *acked != term)
            {
                return lost(format!("entry {index} has another term, {term}"));
            }
            found.acked.insert(index, term);
            next += 1;
        }
    }
    if let Some((last, _)) = expected.acked.last_key_value()
        && *last >= next
    {
        return lost(format!(
            "entry {last} was acknowledged, but the log ends before {next}"
        ));
    }
    *expected = found;
    Ok(before > state.bytes)
}

/// The total size of all segments in `wal` in bytes, without zeros at their ends.
pub(crate) fn bytes_in(dir: &Path) -> u64 {
    let Ok(files) = fs::read_dir(dir.join("wal")) else {
        return 0;
    };
    let bytes = files.map(|file| used(&fs::read(file.unwrap().path()).unwrap()) as u64);
    bytes.sum()
}

/// The length without the zeros at the end, which are written in advance.
pub(crate) fn used(bytes: &[u8]) -> usize {
    bytes
        .iter()
        .rposition(|byte| *byte != 0)
        .map_or(0, |last| last + 1)
}
