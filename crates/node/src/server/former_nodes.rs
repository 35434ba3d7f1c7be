//! The part that stops the nodes that a recovery or a restore has left behind, and the end of such a node.

use super::channels::Channels;
use super::core::Core;
use super::{Node, StopSignal};
use cluster::alone::Mark;
use cluster::peers::Exclusion;
use cluster::tasks::Tasks;
use hosts::error_chain::chain;
use membership::recovery::former_nodes::{CALL_WAIT, FormerNodes, last_change};
use membership::saved_hosts::SavedHosts;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::{FORMER, FormationError, Former, leave};
use openraft::async_runtime::WatchReceiver as _;
use raft_store::blocking::run_blocking;
use raft_store::{LogTail, MarkFiles};
use std::io;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::timeout;

/// What the last recovery or restore of this node has noted.
pub(super) fn read(
    config: &Config,
    environment: &Environment,
) -> Result<Option<Former>, FormationError> {
    let former = Former::read(&*environment.store.disk, &config.data_dir);
    former.map_err(|cause| FormationError::Marker {
        file: FORMER,
        directory: config.data_dir.clone(),
        cause,
    })
}

/// Builds the task, if this node has former ones.
pub(super) fn build(
    former: Option<Former>,
    core: &Core,
    config: &Config,
    environment: &Environment,
    channels: &Channels,
    running: watch::Sender<Vec<String>>,
) -> Option<FormerNodes> {
    let former = former.filter(|former| !former.nodes.is_empty());
    former.map(|former| FormerNodes {
        former,
        network: Arc::clone(&environment.network),
        handles: core.handles.clone(),
        running,
        store: environment.store.clone(),
        data_dir: config.data_dir.clone(),
        saved: channels.saved_hosts.clone(),
    })
}

pub(super) fn spawn(tasks: &mut Tasks, former: Option<FormerNodes>) {
    if let Some(former) = former {
        tasks.until_stop("former-nodes", former.run());
    }
}

impl Node {
    /// Stops a node that the cluster does not accept any more, and returns its last message. A former node, or one that has
    /// continued alone, saves its rows if it has changes that the cluster lacks.
    pub(super) async fn stop_excluded(
        mut self,
        why: Exclusion,
        stop: StopSignal<'_>,
    ) -> FormationError {
        // A refusal does not tell a removal from a recovery, which a node learns only from the call. A voter that is
        // removed while it runs has the beginning of that in its log.
        let state = Arc::clone(&self.internals.applied.borrow());
        // A node that continues alone does not wait: it would accept further changes.
        if why != Exclusion::Copy && self.is_voter() && self.peers.stand_in().absent().is_none() {
            let called = timeout(CALL_WAIT, self.known_change.wait_for(Option::is_some));
            tokio::select! {
                biased;
                () = stop => {}
                _ = called => {}
            }
        }
        let (work, internals) = (self.work, self.internals.clone());
        let (disk, directory) = (Arc::clone(&self.disk), self.data_dir.clone());
        let known = *self.known_change.borrow();
        // The call explains a refusal that came before it.
        let why = match (why, known) {
            (Exclusion::Revoked, Some(_)) => Exclusion::Superseded,
            _ => why,
        };
        let mark = self.mark_of_missing_changes(why);
        let known = known.filter(|known| *known != u64::MAX);
        if known.is_none() && mark.is_none() {
            let excluded = leave(&*disk, &directory, why);
            self.stop_after_failure().await;
            return excluded;
        }
        let log = internals.log.clone();
        let tail = run_blocking(work, move || LogTail::read(&log, &state.projection)).await;
        self.stop_after_failure().await;
        let state = Arc::clone(&internals.applied.borrow());
        let files = SavedHosts {
            disk: Arc::clone(&disk),
            directory: directory.clone(),
        };
        let saved = run_blocking(work, move || {
            let hosts = tail??.apply_to((*state.projection).clone())?;
            if let (Some(mark), None) = (mark, known) {
                files.save_changes(hosts, mark, None)?;
                // Otherwise the next start would continue alone again.
                MarkFiles::of(&files.directory).remove(&*files.disk)?;
                return Ok(why);
            }
            let is_lacking = last_change(&hosts).map(|last| last.answer.revision.get()) > known;
            if !is_lacking {
                return Ok(why);
            }
            files.keep(&files.draft(hosts)?)?;
            io::Result::Ok(Exclusion::Superseded)
        });
        match saved.await.map_err(io::Error::from).flatten() {
            Ok(why) => leave(&*disk, &directory, why),
            // Without the marker, the next start tries again.
            Err(cause) => FormationError::Superseded {
                directory,
                saved: format!(
                    " It may have changes that the cluster lacks, and cannot save them: {cause}. First correct that, and \
                     start it again."
                ),
            },
        }
    }

    /// The mark of this node, unless the cluster has the changes since. A clone has the mark of its original. And the other
    /// node has had all changes if it has taken the third vote out.
    fn mark_of_missing_changes(&self, why: Exclusion) -> Option<Mark> {
        let mark = self.peers.stand_in().mark()?;
        let is_current = mark.absent.is_some() || self.third_vote.is_voter();
        (is_current && why != Exclusion::Copy).then_some(mark)
    }

    /// Whether this node is a voter of the newest membership in its log.
    fn is_voter(&self) -> bool {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let sets = metrics.membership_config.membership().get_joint_config();
        sets.last()
            .is_some_and(|voters| voters.contains(&self.serving.id))
    }

    /// Stops a node whose caller gets an earlier failure.
    pub(super) async fn stop_after_failure(self) {
        if let Err(error) = self.stop().await {
            tracing::warn!(error = chain(&error), "another failure while stopping");
        }
    }
}
