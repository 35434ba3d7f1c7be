//! Reads all segments at startup, oldest first.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};

use super::failure::Indexes;
use super::format::{
    BadHeader, BadRecord, HEADER_BYTES, Header, Record, SEGMENT_FILE_BYTES_MAX, VERSION,
};
use super::index::Stored;
use super::open::{Damage, OpenLogError};
use super::replay::Replay;
use super::writer::{Current, Sealed, Segment, segment_path};
use super::{Identity, vote_backup};
use crate::disk::{self, Disk, DiskFile};
use crate::log_id::Vote;

/// The contents of all segments.
pub(super) struct Scan<'a> {
    disk: &'a dyn Disk,
    dir: &'a Path,
    identity: Identity,
    pub(super) replay: Replay,
    pub(super) segments: BTreeMap<u64, Segment>,
    pub(super) sealed: VecDeque<Sealed>,
    /// The segment to append to; `None` if there is none, or only a first one that was never
    /// completed.
    pub(super) current: Option<Current>,
}

/// The end of a segment, with the bytes of its file.
enum End {
    Sealed(Vec<u8>),
    /// Without a seal: the segment to append to. Its file may contain a torn write at the end.
    Open(Current, Vec<u8>),
}

impl<'a> Scan<'a> {
    /// Reads the segments with the numbers `found`, in ascending order. Files left by a crash are
    /// removed only after all segments are read and valid and contain the `durable` vote.
    pub(super) fn all(
        disk: &'a dyn Disk,
        dir: &'a Path,
        identity: Identity,
        cache_bytes: usize,
        found: &[u64],
        durable: Option<Vote>,
    ) -> Result<Self, OpenLogError> {
        let replay = Replay::new(cache_bytes);
        let (segments, sealed) = (BTreeMap::new(), VecDeque::new());
        let mut scan = Self {
            disk,
            dir,
            identity,
            replay,
            segments,
            sealed,
            current: None,
        };
        let (obsolete, run) = found.split_at(newest_run(found));
        let Some((&newest, before)) = run.split_last() else {
            return Ok(scan);
        };
        if before.is_empty() && newest == 1 && scan.is_unfinished(newest)? {
            return Ok(scan);
        }
        // The successor is created before the seal is written, and written to after it.
        let is_bare = scan.len(newest)? <= HEADER_BYTES as u64;
        let mut left = run;
        let mut sealed = None;
        let open = loop {
            let Some((&sequence, rest)) = left.split_first() else {
                return Err(scan.missing(newest + 1, Indexes::from(scan.replay.next())));
            };
            left = rest;
            let may_tear = rest.is_empty() || (is_bare && rest.len() == 1);
            match scan.segment(sequence, may_tear)? {
                // It was flushed before the first write to the next segment.
                End::Sealed(bytes) => sealed = may_tear.then_some(bytes),
                End::Open(current, bytes) => break (current, bytes),
            }
        };
        if let Some(indexes) = scan.replay.missing() {
            let before = run.first().map_or(0, |first| first - 1);
            return Err(scan.missing(before, indexes));
        }
        let newest_vote = scan.replay.meta.vote;
        if let Some(durable) = durable.filter(|vote| vote_backup::lacks(newest_vote, *vote)) {
            return Err(OpenLogError::VoteLost {
                dir: dir.to_path_buf(),
                durable,
                newest: newest_vote,
            });
        }
        // Segments before a gap are obsolete: a power cut interrupted their removal.
        for &sequence in left.iter().chain(obsolete) {
            scan.remove(sequence)?;
        }
        scan.current = Some(scan.settle(sealed, open)?);
        Ok(scan)
    }

    /// Reads a segment. Unless `may_tear`, it must end with a seal.
    fn segment(&mut self, sequence: u64, may_tear: bool) -> Result<End, OpenLogError> {
        let path = segment_path(self.dir, sequence);
        let (file, mut bytes) = self.read(&path)?;
        let seed = self.header(&path, sequence, &bytes)?;
        let mut at = HEADER_BYTES;
        let mut highest = None;
        let mut marked = false;
        loop {
            match Record::decode(&bytes, at, 0, seed) {
                Ok((Record::Sealed, next)) => {
                    if !is_unused(&bytes, next) {
                        return Err(self.damaged(path, &bytes, next, seed, Damage::Longer));
                    }
                    bytes.truncate(next);
                    self.segments.insert(
                        sequence,
                        Segment {
                            seed,
                            bytes: next as u64,
                        },
                    );
                    self.sealed.push_back(Sealed { sequence, highest });
                    return Ok(End::Sealed(bytes));
                }
                Ok((record, next)) => {
                    let stored = stored(sequence, at, next);
                    if let Err(broken) = self.replay.apply(&record, stored) {
                        return Err(self.damaged(
                            path,
                            &bytes,
                            at,
                            seed,
                            Damage::Rule(Box::new(broken)),
                        ));
                    }
                    if let Record::Entry { id, .. } = record {
                        highest = highest.max(Some(id.index));
                    }
                    marked = record == Record::Flushed;
                    at = next;
                }
                Err(bad) => {
                    let damage = match damage_at(&bytes, at, seed, bad) {
                        None if may_tear => break,
                        None => Damage::Cut,
                        Some(damage) => damage,
                    };
                    return Err(self.damaged(path, &bytes, at, seed, damage));
                }
            }
        }
        let current = Current {
            file,
            path,
            sequence,
            seed,
            bytes: at as u64,
            marked,
            highest,
        };
        Ok(End::Open(current, bytes))
    }

    /// Checks the header of a segment. Returns the seed of its checksums.
    fn header(&mut self, path: &Path, sequence: u64, bytes: &[u8]) -> Result<u32, OpenLogError> {
        let damaged = |scan: &Self, damage| {
            Err(OpenLogError::Damaged {
                path: path.to_path_buf(),
                offset: 0,
                indexes: Indexes::from(scan.replay.next()),
                damage,
            })
        };
        let (header, seed) = match Header::decode(bytes) {
            Ok(decoded) => decoded,
            Err(BadHeader::Newer(found)) => {
                let path = path.to_path_buf();
                return Err(OpenLogError::Newer {
                    path,
                    found,
                    newest: VERSION,
                });
            }
            Err(BadHeader::Foreign) => return damaged(self, Damage::Foreign),
            Err(BadHeader::Incomplete | BadHeader::Checksum) => {
                return damaged(self, Damage::Header);
            }
        };
        if header.identity != self.identity {
            let (path, found) = (path.to_path_buf(), header.identity);
            return Err(OpenLogError::Identity {
                path,
                found,
                expected: self.identity,
            });
        }
        if header.sequence != sequence {
            return damaged(self, Damage::Sequence(header.sequence));
        }
        if !self.replay.begin(header.meta) {
            return damaged(self, Damage::Metadata);
        }
        Ok(seed)
    }

    /// Rewrites data that may not be on disk. Records after the last flush marker may exist only in
    /// the page cache, if the process ended before the flush or because it failed; after a failed
    /// flush, later flushes of the same file do not store them. A torn write at the end is left
    /// out, and the new file ends with a flush marker.
    fn settle(
        &self,
        sealed: Option<Vec<u8>>,
        (mut current, mut bytes): (Current, Vec<u8>),
    ) -> Result<Current, OpenLogError> {
        if let Some(bytes) = sealed {
            let before = segment_path(self.dir, current.sequence - 1);
            self.replace(&before, &bytes)?;
        }
        let path = &current.path;
        let whole = usize::try_from(current.bytes).expect("it was read");
        let unfinished = bytes.len() - whole;
        if !is_unused(&bytes, whole) {
            tracing::warn!(
                path = %path.display(),
                offset = whole,
                bytes = unfinished,
                "the log ends with an incomplete write, which was never acknowledged; it is cut off"
            );
        }
        if unfinished == 0 && current.marked {
            // The marker may have been copied with the directory to another disk, where nothing was
            // flushed.
            match current.file.sync() {
                Ok(()) => return Ok(current),
                Err(cause) => {
                    tracing::warn!(path = %path.display(), %cause, "cannot flush the log; its last segment is written again");
                }
            }
        }
        bytes.truncate(whole);
        if !current.marked {
            Record::Flushed.encode(&mut bytes, current.seed, current.bytes);
        }
        current.file = self.replace(path, &bytes)?;
        current.bytes = bytes.len() as u64;
        current.marked = true;
        Ok(current)
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> Result<Box<dyn DiskFile>, OpenLogError> {
        disk::replace(self.disk, path, bytes).map_err(failed("write", path))
    }

    /// Whether a power cut interrupted the creation of the first segment.
    fn is_unfinished(&self, sequence: u64) -> Result<bool, OpenLogError> {
        if self.len(sequence)? > HEADER_BYTES as u64 {
            return Ok(false);
        }
        let (_, bytes) = self.read(&segment_path(self.dir, sequence))?;
        Ok(bytes.len() < HEADER_BYTES || bytes.iter().all(|byte| *byte == 0))
    }

    fn len(&self, sequence: u64) -> Result<u64, OpenLogError> {
        let path = segment_path(self.dir, sequence);
        let len = self
            .disk
            .len(&path)
            .map_err(failed("read the length of", &path))?;
        Ok(len.unwrap_or(0))
    }

    fn read(&self, path: &Path) -> Result<(Box<dyn DiskFile>, Vec<u8>), OpenLogError> {
        let file = self.disk.open(path).map_err(failed("open", path))?;
        let bytes = disk::read_whole(file.as_ref(), SEGMENT_FILE_BYTES_MAX)
            .map_err(failed("read", path))?;
        Ok((file, bytes))
    }

    fn remove(&self, sequence: u64) -> Result<(), OpenLogError> {
        let path = segment_path(self.dir, sequence);
        self.disk.remove(&path).map_err(failed("remove", &path))
    }

    fn missing(&self, sequence: u64, indexes: Indexes) -> OpenLogError {
        OpenLogError::Missing {
            path: segment_path(self.dir, sequence),
            indexes,
        }
    }

    /// The error for damage at `at`, with the entries between the last valid one and the next.
    fn damaged(
        &self,
        path: PathBuf,
        bytes: &[u8],
        at: usize,
        seed: u32,
        damage: Damage,
    ) -> OpenLogError {
        let first = self.replay.next();
        let mut indexes = Indexes::from(first);
        let mut from = at;
        while let Some((record, found)) = Record::search(bytes, from, seed) {
            from = found;
            if let Record::Entry { id, .. } = record {
                indexes = match id.index.checked_sub(1) {
                    Some(last) if last >= first => Indexes::some(first, last),
                    _ => Indexes::default(),
                };
                break;
            }
        }
        OpenLogError::Damaged {
            path,
            offset: at as u64,
            indexes,
            damage,
        }
    }
}

/// Whether there are only zeros from `at` on: a segment is extended in advance.
fn is_unused(bytes: &[u8], at: usize) -> bool {
    let rest = bytes.get(at..).unwrap_or_default();
    rest.iter().all(|byte| *byte == 0)
}

/// The position in `found` where the last run of consecutive segment numbers starts.
fn newest_run(found: &[u64]) -> usize {
    let gap = found.windows(2).rposition(|pair| match pair {
        [one, next] => one + 1 != *next,
        _ => false,
    });
    gap.map_or(0, |gap| gap + 1)
}

fn stored(segment: u64, at: usize, next: usize) -> Stored {
    Stored {
        segment,
        offset: u32::try_from(at).expect("segments are far below 4 GiB"),
        len: u32::try_from(next - at).expect("segments are far below 4 GiB"),
    }
}

fn failed(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> OpenLogError {
    move |cause| OpenLogError::Disk {
        doing,
        path: path.to_path_buf(),
        cause,
    }
}

/// The unit that a disk writes atomically, in bytes.
const SECTOR: usize = 512;

/// The damage at `at`, where no valid record is; `None` if a torn write explains it. A torn write
/// leaves an unwritten sector or the end of the file, and no flush marker after it. A complete
/// record with one wrong bit is damage, also at the end of the log: a torn write does not cause it,
/// and the record may have been acknowledged.
///
/// Until a group is flushed, its sectors can reach the disk in any order: a power cut leaves any of
/// them, with zeros in place of the others. Such a group was never acknowledged, so it is cut off.
/// Zeros after the last record are no torn write: the file is extended in advance.
/// Data before a flush marker ([`Record::Flushed`]) was flushed, so there a power cut cannot be the
/// cause.
fn damage_at(bytes: &[u8], at: usize, seed: u32, bad: BadRecord) -> Option<Damage> {
    if bad == BadRecord::Unknown {
        return Some(Damage::Unknown);
    }
    let mut next = None;
    let mut from = at;
    while let Some((record, found)) = Record::search(bytes, from, seed) {
        let first = *next.get_or_insert(found);
        if record == Record::Flushed {
            return Some(Damage::Overwritten(first as u64));
        }
        from = found;
    }
    // Without a later record, the sectors after this one may never have been used.
    let until = next.unwrap_or_else(|| Record::end(bytes, at));
    if has_unwritten_sector(bytes, at, until) {
        return None;
    }
    match next {
        Some(next) => Some(Damage::Overwritten(next as u64)),
        // The file ends within the record.
        None if bad == BadRecord::Incomplete => None,
        None => Some(Damage::Checksum),
    }
}

/// Whether a sector that starts before `until` contains only zeros from `from` on. True also if
/// there are no bytes.
fn has_unwritten_sector(bytes: &[u8], from: usize, until: usize) -> bool {
    let mut from = from;
    loop {
        let to = (from + 1).next_multiple_of(SECTOR).min(bytes.len());
        let sector = bytes.get(from..to).unwrap_or_default();
        if sector.iter().all(|byte| *byte == 0) {
            return true;
        }
        from = to;
        if from >= until {
            return false;
        }
    }
}
