//! Reads and verifies a snapshot, frame by frame.

use std::path::Path;
use std::sync::Arc;

use bytes::{Buf as _, Bytes};
use hosts::Row;

use super::SnapshotError;
use super::frame::{self, HEADER, Kind, MAGIC};
use crate::applied::Applied;
use crate::disk::DiskFile;
use crate::load_projection::{self, AssembleError};
use crate::memory_limit::MemoryLimit;
use crate::raft::RaftLogId;
use crate::record::{
    DecodeError, PositionRow, SnapshotHead, decode_snapshot_head, decode_snapshot_tail,
};
use crate::row_codec::{self, EncodedRow, InvalidRow};

/// Reads a snapshot of `cluster` and builds its state.
pub(crate) fn load(
    path: &Path,
    file: &dyn DiskFile,
    cluster: u128,
    memory: &MemoryLimit,
) -> Result<Applied, SnapshotError> {
    let mut reader = Reader::open(path, file)?;
    let position = reader.head(cluster)?;
    let mut failed = None;
    let assembled = load_projection::assemble(
        &position,
        memory,
        std::iter::from_fn(|| match reader.row() {
            Ok(row) => row,
            Err(error) => {
                failed = Some(error);
                None
            }
        }),
    );
    // An error in a row ends the iterator early, and is the cause to report.
    if let Some(error) = failed {
        return Err(error);
    }
    let projection = assembled.map_err(|error| {
        let path = path.to_owned();
        match error {
            AssembleError::Memory(cause) => SnapshotError::Memory { path, cause },
            cause => SnapshotError::Rows { path, cause },
        }
    })?;
    Ok(Applied {
        projection: Arc::new(projection),
        applied: position.applied,
        membership: position.membership,
        release: Arc::default(),
    })
}

/// Checks every frame of a snapshot of `cluster`. Returns its position and the number of rows, which
/// it does not decode.
pub(super) fn verify(
    path: &Path,
    file: &dyn DiskFile,
    cluster: u128,
) -> Result<(PositionRow, u64), SnapshotError> {
    let mut reader = Reader::open(path, file)?;
    let position = reader.head(cluster)?;
    while reader.encoded_row()?.is_some() {}
    Ok((position, reader.rows))
}

/// The last entry that a snapshot of `cluster` includes, by its head.
pub(super) fn last_entry(
    path: &Path,
    file: &dyn DiskFile,
    cluster: u128,
) -> Result<Option<RaftLogId>, SnapshotError> {
    Ok(Reader::open(path, file)?.head(cluster)?.applied)
}

struct Reader<'a> {
    path: &'a Path,
    file: &'a dyn DiskFile,
    len: u64,
    /// The offset of the next frame.
    offset: u64,
    /// The CRC32C of all bytes before `offset`.
    crc: u32,
    rows: u64,
    /// The offset of the current frame, and its remaining rows.
    frame_at: u64,
    frame: Bytes,
    ended: bool,
}

impl<'a> Reader<'a> {
    fn open(path: &'a Path, file: &'a dyn DiskFile) -> Result<Self, SnapshotError> {
        let len = file.len().map_err(|cause| SnapshotError::Io {
            action: "measure",
            path: path.to_owned(),
            cause,
        })?;
        let mut reader = Self {
            path,
            file,
            len,
            offset: 0,
            crc: 0,
            rows: 0,
            frame_at: 0,
            frame: Bytes::new(),
            ended: false,
        };
        let magic: [u8; MAGIC.len()] = reader.take_array()?;
        if magic != *MAGIC {
            return Err(reader.damaged(0, "it is not a snapshot"));
        }
        Ok(reader)
    }

    fn head(&mut self, cluster: u128) -> Result<PositionRow, SnapshotError> {
        let content = match self.next_frame()? {
            (Kind::Head, content) => content,
            (kind, _) => {
                return Err(self.damaged(
                    self.frame_at,
                    format!("a frame of kind {kind:?} is in place of the head"),
                ));
            }
        };
        let SnapshotHead {
            cluster: found,
            position,
        } = decode_snapshot_head(&content).map_err(|cause| self.unreadable(cause))?;
        if found != cluster {
            return Err(SnapshotError::Foreign {
                path: self.path.to_owned(),
                found,
                expected: cluster,
            });
        }
        Ok(position)
    }

    fn row(&mut self) -> Result<Option<Row>, SnapshotError> {
        let Some(row) = self.encoded_row()? else {
            return Ok(None);
        };
        row.decode().map(Some).map_err(|error| self.invalid(error))
    }

    /// The next row, or `None` after a tail that matches the preceding data.
    fn encoded_row(&mut self) -> Result<Option<EncodedRow>, SnapshotError> {
        if self.ended {
            return Ok(None);
        }
        while self.frame.is_empty() {
            let (before, crc) = (self.offset, self.crc);
            match self.next_frame()? {
                (Kind::Rows, content) => self.frame = content,
                (Kind::Tail, content) => {
                    self.ended = true;
                    return self.tail(&content, before, crc).map(|()| None);
                }
                (Kind::Head, _) => return Err(self.damaged(before, "it has a second head")),
            }
        }
        self.rows += 1;
        let row = row_codec::take(&mut self.frame);
        row.map(Some).map_err(|error| self.invalid(error))
    }

    fn invalid(&self, row: InvalidRow) -> SnapshotError {
        match row {
            InvalidRow::Content(cause) => self.unreadable(cause),
            unframed => self.damaged(self.frame_at, unframed.to_string()),
        }
    }

    fn tail(&self, content: &Bytes, at: u64, crc: u32) -> Result<(), SnapshotError> {
        let tail = decode_snapshot_tail(content).map_err(|cause| self.unreadable(cause))?;
        if tail.rows != self.rows {
            let why = format!("it has {} rows instead of {}", self.rows, tail.rows);
            return Err(self.damaged(at, why));
        }
        if tail.crc != crc {
            return Err(self.damaged(at, "the checksum of the file does not match"));
        }
        if self.offset != self.len {
            return Err(self.damaged(self.offset, "unexpected data follows its end"));
        }
        Ok(())
    }

    /// Reads and verifies the next frame; returns its kind and content.
    fn next_frame(&mut self) -> Result<(Kind, Bytes), SnapshotError> {
        self.frame_at = self.offset;
        let header: [u8; HEADER] = self.take_array()?;
        let (len, crc) = frame::header(header).map_err(|why| self.damaged(self.frame_at, why))?;
        let mut content = vec![0; len];
        self.take(&mut content)?;
        if crc32c::crc32c(&content) != crc {
            return Err(self.damaged(self.frame_at, "the checksum of the frame does not match"));
        }
        let mut content = Bytes::from(content);
        let kind = frame::kind(content.get_u8()).map_err(|why| self.damaged(self.frame_at, why))?;
        Ok((kind, content))
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], SnapshotError> {
        let mut bytes = [0; N];
        self.take(&mut bytes)?;
        Ok(bytes)
    }

    fn take(&mut self, into: &mut [u8]) -> Result<(), SnapshotError> {
        let read = self
            .file
            .read_at(into, self.offset)
            .map_err(|cause| SnapshotError::Io {
                action: "read",
                path: self.path.to_owned(),
                cause,
            })?;
        if read < into.len() {
            return Err(self.damaged(self.offset, format!("it ends at byte {}", self.len)));
        }
        self.crc = crc32c::crc32c_append(self.crc, into);
        self.offset += into.len() as u64;
        Ok(())
    }

    fn damaged(&self, offset: u64, why: impl Into<String>) -> SnapshotError {
        SnapshotError::Damaged {
            path: self.path.to_owned(),
            offset,
            why: why.into(),
        }
    }

    fn unreadable(&self, cause: DecodeError) -> SnapshotError {
        SnapshotError::Decode {
            path: self.path.to_owned(),
            offset: self.frame_at,
            cause,
        }
    }
}
