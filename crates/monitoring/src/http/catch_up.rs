//! The check `current`: the node has a leader, and its resolver has caught up since the node's start or its last cut.
//!
//! Only requests drive the check, so it costs nothing on a node without requests.

use crate::cluster_status::StatusCollector;
use crate::http::Node;
use hosts::Revision;
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The progress, and the time of the last request.
#[derive(Debug, Default)]
pub(super) struct CatchUp(Mutex<Option<(Progress, Instant)>>);

#[derive(Clone, Copy, Debug)]
enum Progress {
    /// The cluster had this revision after the start or the cut.
    Awaits(Revision),
    Done,
}

/// A longer time without a leader is a cut. So is a longer time without a request, which may hide one.
const CUT: Duration = Duration::from_secs(5);

/// How long the leader may take to confirm its revision. The next request tries again.
const READ_TIME: Duration = Duration::from_millis(500);

impl CatchUp {
    /// Why the names of this machine may be old.
    pub(super) async fn problem(&self, node: &Node) -> Option<String> {
        let cluster = &node.sources.cluster;
        let silence = node.contact.silence(&cluster.handles);
        if silence > CUT {
            *self.0.lock() = None;
            return Some(format!("no leader for {} s", silence.as_secs()));
        }
        let known = self.0.lock().filter(|(_, asked)| asked.elapsed() <= CUT);
        let mut progress = match known {
            Some((progress, _)) => progress,
            None => match node
                .sources
                .reads
                .linearizable(Instant::now() + READ_TIME)
                .await
            {
                Ok(applied) => Progress::Awaits(applied.projection.revision()),
                Err(error) => return Some(error.to_string()),
            },
        };
        if matches!(progress, Progress::Awaits(revision) if answers(cluster, revision)) {
            progress = Progress::Done;
        }
        *self.0.lock() = Some((progress, Instant::now()));
        match progress {
            Progress::Awaits(revision) => Some(format!("the resolver lacks revision {revision}")),
            Progress::Done => None,
        }
    }
}

/// Whether the hosts file has `revision`, and the resolver check has ended for it, with any result.
fn answers(cluster: &StatusCollector, revision: Revision) -> bool {
    let is_written = cluster.board.published.borrow().revision >= revision;
    let is_checked = cluster.board.resolver.as_ref().is_none_or(|state| {
        let state = state.borrow();
        state.answered >= Some(revision) && (!state.is_checking || !state.wrong.is_empty())
    });
    revision.get() == 0 || (is_written && is_checked)
}
