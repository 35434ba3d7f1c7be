//! The part that stops the nodes that a recovery or a restore has left behind.

use crate::config::Config;
use crate::data_dir::{FORMER, Former};
use crate::formation::FormationError;
use crate::recovery::former_nodes::FormerNodes;
use crate::seams::Seams;
use cluster::tasks::Tasks;
use monitoring::http::Sources;
use std::sync::Arc;

/// Builds the task, if this node has former ones.
pub(super) fn build(
    config: &Config,
    seams: &Seams,
    sources: &Sources,
) -> Result<Option<FormerNodes>, FormationError> {
    let former = Former::read(&*seams.store.disk, &config.data_dir);
    let former = former.map_err(|cause| FormationError::Marker {
        file: FORMER,
        directory: config.data_dir.clone(),
        cause,
    })?;
    let former = former.filter(|former| !former.nodes.is_empty());
    Ok(former.map(|former| FormerNodes {
        former,
        network: Arc::clone(&seams.network),
        status: Arc::clone(&sources.cluster),
    }))
}

pub(super) fn spawn(tasks: &mut Tasks, former: Option<FormerNodes>) {
    if let Some(former) = former {
        tasks.spawn("former-nodes", |stop| former.run(stop));
    }
}
