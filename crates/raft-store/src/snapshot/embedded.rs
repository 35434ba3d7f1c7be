//! Snapshots outside a data directory: written to a stream, and read from a part of another file. Backups use them.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::{fmt, io};

use bytes::Bytes;
use hosts::Row;
use hosts::trust::TrustRow;

use super::{SnapshotError, reader, writer};
use crate::applied::Applied;
use crate::disk::DiskFile;
use crate::memory_limit::MemoryLimit;
use crate::record::encode_backup_head;
use crate::row_codec;

/// Passes the snapshot of `state` to `take`, frame by frame. Blocks.
///
/// # Errors
/// The first error of `take`.
pub fn write_embedded(
    cluster: u128,
    state: &Applied,
    take: &mut (dyn FnMut(&[u8]) -> io::Result<()> + Send + Sync),
) -> io::Result<()> {
    writer::write_with(&mut Stream(take), cluster, state, encode_backup_head).map(drop)
}

/// Encodes rows of the trust table that are kept apart from a snapshot.
pub fn encode_trust_rows(rows: Vec<TrustRow>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for row in rows {
        row_codec::put(&mut bytes, &Row::Trust(row));
    }
    bytes
}

/// The reverse of [`encode_trust_rows`]; `None` for other bytes.
pub fn decode_trust_rows(bytes: Vec<u8>) -> Option<Vec<TrustRow>> {
    let mut bytes = Bytes::from(bytes);
    let mut rows = Vec::new();
    while !bytes.is_empty() {
        let Row::Trust(row) = row_codec::take(&mut bytes).ok()?.decode().ok()? else {
            return None;
        };
        rows.push(row);
    }
    Some(rows)
}

/// Reads the snapshot of `cluster` at the offsets `range` of `file`, and builds its state. Blocks.
///
/// # Errors
/// It is not valid, or exceeds `memory`. Offsets in errors count from the start of `range`.
pub fn load_embedded(
    path: &Path,
    file: &File,
    range: Range<u64>,
    cluster: u128,
    memory: &MemoryLimit,
) -> Result<Applied, SnapshotError> {
    reader::load(path, &Part { file, range }, cluster, memory)
}

struct Stream<'a, F: ?Sized>(&'a mut F);

impl<F: FnMut(&[u8]) -> io::Result<()> + Send + Sync + ?Sized> DiskFile for Stream<'_, F> {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        (self.0)(bytes)
    }

    /// The receiver flushes.
    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }

    fn read_at(&self, _: &mut [u8], _: u64) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn len(&self) -> io::Result<u64> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl<F: ?Sized> fmt::Debug for Stream<'_, F> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Stream")
    }
}

#[derive(Debug)]
struct Part<'a> {
    file: &'a File,
    range: Range<u64>,
}

impl DiskFile for Part<'_> {
    fn append(&mut self, _: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        let left = usize::try_from(self.len()?.saturating_sub(offset));
        let count = left.unwrap_or(usize::MAX).min(into.len());
        let (inside, _) = into.split_at_mut(count);
        self.file.read_exact_at(inside, self.range.start + offset)?;
        Ok(count)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.range.end.saturating_sub(self.range.start))
    }
}
