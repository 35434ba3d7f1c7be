//! The guard of the writers that copy a resolver's edits: a large loss is more likely an accident, a reset or a restore.

/// How much a writer may delete at once, even if that is more than half of what it has.
#[derive(Copy, Clone, Debug)]
pub struct DeletionGuard {
    free: usize,
}

impl DeletionGuard {
    /// For the rows of a followed resolver. An `address=` line has two.
    pub const FOLLOWED_ROWS: Self = Self { free: 10 };

    /// For the names of a shared list, and the static leases of a DHCP server.
    pub const NAMES: Self = Self { free: 5 };

    /// Whether the writer must not delete `lost` items, after which it would have `kept` ones.
    pub const fn holds(self, lost: usize, kept: usize) -> bool {
        lost > self.free && lost > kept
    }
}
