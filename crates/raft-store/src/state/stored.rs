//! The state store as the tasks of a node see it: they request the writes that a load has deferred.

use std::sync::Arc;

use tokio::sync::watch;

use super::{StateFault, StateWriter};

/// The state store of an open store; clones refer to the same one.
#[derive(Debug, Clone)]
pub struct StoredState(pub(crate) Arc<StateWriter>);

impl StoredState {
    /// Set when the state can no longer be stored; the node must then stop.
    pub fn fault(&self) -> watch::Receiver<Option<StateFault>> {
        self.0.fault()
    }

    /// Waits until the stored state includes the entry at `index`, which a snapshot covers. Call it
    /// before the log is purged up to there: state and log can then replace a damaged snapshot.
    pub async fn include(&self, index: u64) -> Result<(), StateFault> {
        if self.0.stored_index() < index {
            self.0.sync().await?;
        }
        Ok(())
    }

    /// Writes the state if that saves the next start much work.
    pub async fn catch_up(&self) -> Result<(), StateFault> {
        if self.0.saves_much() {
            self.0.sync().await?;
        }
        Ok(())
    }
}
