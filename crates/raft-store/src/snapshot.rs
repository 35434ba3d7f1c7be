//! Raft snapshots: the whole state in one file.
//!
//! ```text
//! magic | head: cluster, log id, membership, counts, digest | frames of rows | tail: rows, crc
//! ```
//!
//! Every frame has its own CRC32C, and the tail has one of all preceding bytes, so truncation, flipped
//! bits and missing frames are detected before a row is used. A file is written under a temporary name,
//! flushed and renamed, then its directory is flushed and the older snapshot removed. A crash at any
//! point leaves the old or the new file, each complete. Files are read and written frame by frame, so
//! memory is bounded whatever their size.

mod directory;
mod embedded;
mod error;
mod file;
mod frame;
mod incoming;
mod reader;
mod writer;

pub(crate) use self::directory::{Current, Origin, file_name, open_file};
pub use self::directory::{OpenSnapshotsError, Snapshots};
pub use self::embedded::{decode_trust_rows, encode_trust_rows, load_embedded, write_embedded};
pub use self::error::SnapshotError;
pub use self::file::SnapshotFile;
pub use self::incoming::IncomingSnapshot;
pub(crate) use self::reader::load;
