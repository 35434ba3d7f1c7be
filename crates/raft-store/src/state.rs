//! The state store: hosts, requests, history and named snapshots as rows, and their log position.
//!
//! All of it can be rebuilt from snapshot and log. It replaces a damaged snapshot, and shortens the
//! start after many changes. So it is written rarely: before the log is purged beyond it, and when
//! that saves the next start much work. The stored state may therefore be older than the applied
//! one; openraft applies the missing entries again at the next start. A state that cannot be opened
//! or verified is kept under another name and rebuilt. A node with little memory has none.

mod batches;
mod checksums;
mod generations;
pub(crate) mod keys;
mod load;
mod memory;
mod rewrite;
mod sled;
mod stored;
#[cfg(test)]
mod test_hosts;
mod worker;
mod writer;

use std::fmt;
use std::path::{Path, PathBuf};

use bytes::Bytes;

pub(crate) use self::generations::Generations;
pub use self::generations::OpenStateError;
pub use self::load::LoadStateError;
pub use self::memory::MemoryStates;
pub use self::sled::SledStates;
pub use self::stored::StoredState;
pub use self::writer::StateFault;
pub(crate) use self::writer::StateWriter;

/// A source of row databases: sled on a real machine, memory in simulations. All calls block.
pub trait StateStores: fmt::Debug + Send + Sync + 'static {
    /// The names of the databases in `dir`, sorted.
    fn names(&self, dir: &Path) -> Result<Vec<String>, StateError>;
    /// Opens the database at `path`, which is created if missing.
    fn open(&self, path: &Path) -> Result<Box<dyn StateStore>, StateError>;
    /// Renames a closed database.
    fn rename(&self, from: &Path, to: &Path) -> Result<(), StateError>;
    /// Removes a closed database. A missing one is no error.
    fn remove(&self, path: &Path) -> Result<(), StateError>;
}

/// An open database of rows.
pub trait StateStore: fmt::Debug + Send {
    /// All rows, ordered by key.
    fn rows(&self) -> RowIter<'_>;
    /// Writes a batch atomically, in order with other batches. Durable after [`StateStore::sync`].
    fn write(&mut self, batch: Vec<Write>) -> Result<(), StateError>;
    /// Writes rows one by one, in order with other writes: after a crash, the first of the
    /// unflushed writes remain. Cheaper than a batch, for callers that mark an unfinished sequence.
    fn put(&mut self, writes: Vec<Write>) -> Result<(), StateError> {
        self.write(writes)
    }
    /// Makes all earlier writes durable.
    fn sync(&mut self) -> Result<(), StateError>;
    /// The size of its files in bytes; 0 if deleted rows take no space.
    fn size(&self) -> Result<u64, StateError> {
        Ok(0)
    }
}

/// The keys and values of a database, ordered by key.
pub type RowIter<'a> = Box<dyn Iterator<Item = Result<(Bytes, Bytes), StateError>> + 'a>;

/// A write to one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Write {
    /// The key of the row.
    pub key: Vec<u8>,
    /// The new value; `None` removes the row.
    pub value: Option<Bytes>,
}

/// A failed operation of a database.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} the state {}", path.display())]
pub struct StateError {
    /// The operation, as an infinitive.
    pub action: &'static str,
    /// The database.
    pub path: PathBuf,
    /// The error of the database.
    #[source]
    pub cause: Box<dyn std::error::Error + Send + Sync>,
}

impl StateError {
    pub(crate) fn new(
        action: &'static str,
        path: &Path,
        cause: impl Into<Box<dyn std::error::Error + Send + Sync>>,
    ) -> Self {
        Self {
            action,
            path: path.to_owned(),
            cause: cause.into(),
        }
    }
}
