//! The mark of a node that has taken the file (ADR 88).
//!
//! The mark is durable before the file answers, and is deleted before the file is free. So both nodes have one only if the
//! folder has given the file to both. Only a job changes the mark, which orders that with the renames.

use super::ThirdVote;
use crate::raft::Raft;
use openraft::async_runtime::WatchReceiver as _;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use third_vote::FolderError;
use tokio::time::sleep;

/// How often a marked node checks whether it has committed without the file.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

impl ThirdVote {
    /// Writes the mark. Blocks.
    pub(super) fn mark(&self) -> Result<(), FolderError> {
        self.marker
            .begin(None)
            .map_err(|cause| cannot("write", cause))
    }

    /// Deletes the mark. Blocks.
    pub(super) fn unmark(&self) -> Result<(), FolderError> {
        self.marker
            .end(None)
            .map_err(|cause| cannot("delete", cause))
    }

    /// Deletes the mark of a node that cannot give the file back: the folder is gone, or the file has left the members.
    pub(super) async fn unmark_when_level(self: &Arc<Self>, raft: &Raft) -> Infallible {
        loop {
            self.peers
                .stand_in()
                .until_marked(|mark| mark.absent.is_none())
                .await;
            let applied = raft.metrics().borrow_watched().last_applied;
            let slot = self.change(|inner| {
                let is_taken = inner.voter().is_some_and(|file| file.name.is_some());
                let answered = inner.file.as_ref().and_then(|file| file.hold.answered());
                let last_alone = answered
                    .map(|last| last.index)
                    .max(self.last_index_at_start);
                // The other node has confirmed each later entry, and with it all before.
                if is_taken || applied.map(|last| last.index) <= last_alone {
                    return None;
                }
                self.occupy(inner)
            });

            if let Some(slot) = slot {
                let unmark = |vote: &Self| {
                    if let Err(error) = vote.unmark()
                        && let Some(file) = &mut vote.inner().file
                    {
                        file.note_problem(&error);
                    }
                };
                self.run_job(slot, unmark).await;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
}

fn cannot(action: &'static str, cause: io::Error) -> FolderError {
    super::requests::cannot(action, "raft/ALONE in the data directory".as_ref(), cause)
}
