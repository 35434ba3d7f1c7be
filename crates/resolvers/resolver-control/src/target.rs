//! The place where a resolver runs: this machine, a container, or a router.

use crate::Edit;
use reports::failure::Failure;
use std::path::Path;

/// The files and the process of one resolver. The methods may block.
#[expect(async_fn_in_trait, reason = "a command runs on one thread")]
pub trait Target {
    /// The text of one of its files; `None` if there is no such file.
    async fn read(&self, path: &Path) -> Result<Option<String>, Failure>;

    /// Replaces a file atomically and durably, and keeps its owner and mode. `None` removes the file.
    async fn write(&self, path: &Path, text: Option<&str>) -> Result<(), Failure>;

    /// Fails while the user has edits that are saved outside of these files, and that a change of the files would misdirect.
    /// OpenWrt identifies a section by its position. A rollback need not ask: it restores the positions.
    async fn refuse_pending_edits(&self, _paths: &[String]) -> Result<(), Failure> {
        Ok(())
    }

    /// The `present` text of a file without `edit`, and with all later changes. Only a file that a program rewrites by
    /// itself needs this, such as pihole.toml. With `None`, a rollback leaves the file as it is.
    fn without_edit(&self, _edit: &Edit, _present: &str) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    /// Has the resolver validate its files, if it has a command for that. The running process is not affected.
    async fn check(&self) -> Result<(), Failure>;

    /// Makes it run with its present files, and returns when it is ready for queries and for a further change.
    async fn restart(&self) -> Result<(), Failure>;

    /// As [`Self::restart`], unless it rejects its files: it would not start again.
    async fn restart_checked(&self) -> Result<(), Failure> {
        self.check().await?;
        self.restart().await
    }
}
