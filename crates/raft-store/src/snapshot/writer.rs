//! Writes a snapshot, frame by frame.

use std::io;

use bytes::Bytes;
use hosts::Row;

use super::frame::{Kind, MAGIC, framed};
use crate::applied::Applied;
use crate::disk::DiskFile;
use crate::limits::FRAME_BYTES_MAX;
use crate::record::{SnapshotHead, SnapshotTail, encode_snapshot_head, encode_snapshot_tail};
use crate::row_codec;

/// Writes the snapshot of `state` to a new file and flushes it. Returns its length in bytes.
pub(super) fn write(file: &mut dyn DiskFile, cluster: u128, state: &Applied) -> io::Result<u64> {
    write_with(file, cluster, state, encode_snapshot_head)
}

/// As [`write()`], with this encoding of the head.
pub(super) fn write_with(
    file: &mut dyn DiskFile,
    cluster: u128,
    state: &Applied,
    encode_head: fn(&SnapshotHead) -> Bytes,
) -> io::Result<u64> {
    let head = SnapshotHead {
        cluster,
        position: state.position_row(),
    };
    let mut writer = Writer::new(file);
    writer.raw(MAGIC)?;
    writer.single(Kind::Head, &encode_head(&head))?;
    for row in state.projection.rows() {
        writer.row(&row)?;
    }
    writer.finish()
}

struct Writer<'a> {
    file: &'a mut dyn DiskFile,
    /// The CRC32C of all bytes written so far.
    crc: u32,
    len: u64,
    rows: u64,
    /// The content of the current frame of rows.
    frame: Vec<u8>,
    /// A buffer for the next encoded row.
    next: Vec<u8>,
}

impl<'a> Writer<'a> {
    fn new(file: &'a mut dyn DiskFile) -> Self {
        Self {
            file,
            crc: 0,
            len: 0,
            rows: 0,
            frame: Vec::with_capacity(FRAME_BYTES_MAX),
            next: Vec::new(),
        }
    }

    fn raw(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.append(bytes)?;
        self.crc = crc32c::crc32c_append(self.crc, bytes);
        self.len += bytes.len() as u64;
        Ok(())
    }

    fn single(&mut self, kind: Kind, content: &[u8]) -> io::Result<()> {
        let mut frame = vec![kind as u8];
        frame.extend_from_slice(content);
        self.raw(&framed(&frame))
    }

    /// Adds a row; rows are never split between frames.
    fn row(&mut self, row: &Row) -> io::Result<()> {
        self.next.clear();
        row_codec::put(&mut self.next, row);
        if FRAME_BYTES_MAX - self.frame.len() < self.next.len() {
            self.flush_rows()?;
        }
        if self.frame.is_empty() {
            self.frame.push(Kind::Rows as u8);
        }
        self.frame.extend_from_slice(&self.next);
        self.rows += 1;
        Ok(())
    }

    fn flush_rows(&mut self) -> io::Result<()> {
        if self.frame.is_empty() {
            return Ok(());
        }
        let frame = framed(&self.frame);
        self.frame.clear();
        self.raw(&frame)
    }

    fn finish(mut self) -> io::Result<u64> {
        self.flush_rows()?;
        let tail = SnapshotTail {
            rows: self.rows,
            crc: self.crc,
        };
        self.single(Kind::Tail, &encode_snapshot_tail(tail))?;
        self.file.sync()?;
        Ok(self.len)
    }
}
