//! Applies edits to the files of a resolver, or leaves it with its earlier settings.
//!
//! ```text
//! compare ──► write ──► check ──► restart
//!               └── a failure ──────┴──► restore the files, check, restart
//! ```
//!
//! A file is restored only if it still has the text that the transaction wrote, so no edit of the user is lost.
//! Nothing here survives a crash: a caller that must resume saves its edits first.

#[cfg(test)]
mod tests;

use crate::Target;
use reports::failure::{Failure, reasons};
use std::path::PathBuf;

/// Edits that take effect together.
#[derive(Debug)]
pub struct Transaction {
    edits: Vec<Edit>,
}

/// One file with its text before and after a change. `None` means that the file does not exist.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edit {
    pub path: PathBuf,
    pub before: Option<String>,
    pub after: Option<String>,
}

impl Transaction {
    /// The files are written in this order; each may occur once. Edits that change nothing are left out.
    pub fn new(edits: impl IntoIterator<Item = Edit>) -> Self {
        let edits = edits.into_iter().filter(|edit| edit.before != edit.after);
        Self {
            edits: edits.collect(),
        }
    }

    /// Whether no file changes.
    pub const fn is_empty(&self) -> bool {
        self.edits.is_empty()
    }

    /// The paths of the files that change, for messages.
    pub fn paths(&self) -> Vec<String> {
        let paths = self.edits.iter().map(|edit| edit.path.display());
        paths.map(|path| path.to_string()).collect()
    }

    /// Writes and checks the files, and restarts the resolver. It restarts without edits, too, because an interrupted run
    /// may have written them.
    ///
    /// # Errors
    /// The resolver has its earlier settings, unless the message says otherwise.
    pub async fn apply(&self, target: &impl Target) -> Result<(), Failure> {
        for edit in &self.edits {
            edit.require_unchanged(target).await?;
        }
        let mut begun = Vec::new();
        let Err(mut failure) = self.perform(target, &mut begun).await else {
            return Ok(());
        };
        if let Err(further) = restore(target, &begun).await {
            failure.message += "; the return to the earlier settings failed, too: ";
            failure.message += &further.message;
        }
        Err(failure)
    }

    /// Takes an applied transaction back, and restarts the resolver if that changes a file.
    pub async fn revert(&self, target: &impl Target) -> Result<(), Failure> {
        restore(target, &Vec::from_iter(&self.edits)).await
    }

    async fn perform<'a>(
        &'a self,
        target: &impl Target,
        begun: &mut Vec<&'a Edit>,
    ) -> Result<(), Failure> {
        for edit in &self.edits {
            // A write that fails may have had its effect, as when the connection to a router ends.
            begun.push(edit);
            target.write(&edit.path, edit.after.as_deref()).await?;
        }
        target.restart_checked().await
    }
}

/// Restores each file that allows it. The resolver then restarts even if the transaction has not restarted it: it may watch
/// its files, or have got a signal. It also restarts with a file that is left, because it may be stopped.
async fn restore(target: &impl Target, edits: &[&Edit]) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let mut needs_restart = false;
    for edit in edits.iter().rev() {
        match edit.take_back(target).await {
            Ok(Restoration::Needless) => {}
            Ok(Restoration::Done) => needs_restart = true,
            Ok(Restoration::Left) => {
                needs_restart = true;
                let path = edit.path.display();
                let message = format!("{path} was edited meanwhile, and stays as it is");
                failures.push(Failure::of(reasons::RESOLVER_CONFLICT, message));
            }
            Err(failure) => failures.push(failure),
        }
    }
    if needs_restart {
        failures.extend(target.restart_checked().await.err());
    }

    let combined = failures.into_iter().reduce(|mut first, further| {
        first.message = format!("{}; {}", first.message, further.message);
        first
    });
    combined.map_or(Ok(()), Err)
}

/// What a rollback has done with one file.
enum Restoration {
    /// The file has its earlier text already.
    Needless,
    Done,
    /// The file has a text that the transaction has not written.
    Left,
}

impl Edit {
    async fn take_back(&self, target: &impl Target) -> Result<Restoration, Failure> {
        let present = target.read(&self.path).await?;
        if present == self.before {
            return Ok(Restoration::Needless);
        }
        if present == self.after {
            target.write(&self.path, self.before.as_deref()).await?;
            return Ok(Restoration::Done);
        }

        let Some(present) = present else {
            return Ok(Restoration::Left);
        };
        match target.without_edit(self, &present)? {
            None => Ok(Restoration::Left),
            Some(text) if text == present => Ok(Restoration::Needless),
            Some(text) => {
                target.write(&self.path, Some(&text)).await?;
                Ok(Restoration::Done)
            }
        }
    }

    async fn require_unchanged(&self, target: &impl Target) -> Result<(), Failure> {
        if target.read(&self.path).await? == self.before {
            return Ok(());
        }
        let message = format!("{} changed during this command", self.path.display());
        Err(Failure::of(reasons::RESOLVER_CONFLICT, message).hint("run the command again"))
    }
}
