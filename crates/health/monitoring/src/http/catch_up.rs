//! The check `current`: the node has a leader, and its resolver has caught up since the node's start or its last cut.
//!
//! Unless it is read-only, catching up includes that its outdated entries are disabled (ADR 86). Later ones count only once
//! they are a problem, as an old copy is at once: an ordinary move takes seconds, and its restart needs a standby with the full rank.
//!
//! Only requests drive the check, so it costs nothing on a node without requests.

use crate::cluster_status::StatusCollector;
use crate::http::Node;
use findings::Code;
use hosts::Revision;
use parking_lot::Mutex;
use proto::cluster::FollowedResolver;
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
        let has_old_entries = node.sources.allows_edits
            && may_answer_old(cluster.board.following.borrow().get(""), progress);
        if let Progress::Awaits(revision) = progress
            && answers(cluster, revision)
            && !has_old_entries
        {
            progress = Progress::Done;
        }
        *self.0.lock() = Some((progress, Instant::now()));
        if has_old_entries {
            return Some("the resolver may have entries that an edit has outdated".to_owned());
        }
        match progress {
            Progress::Awaits(revision) => Some(format!("the resolver lacks revision {revision}")),
            Progress::Done => None,
        }
    }
}

/// Whether the entries of a resolver that is not read-only keep its names from being current.
fn may_answer_old(report: Option<&FollowedResolver>, progress: Progress) -> bool {
    let Some(report) = report else {
        return true;
    };
    match progress {
        // A plan from before the node has caught up knows nothing of the edits that it has missed.
        Progress::Awaits(revision) => report.may_answer_old || report.revision < revision.get(),
        Progress::Done => {
            let mut codes = report.faults.iter().map(|fault| Code::parse(&fault.code));
            report.may_answer_old && codes.any(|code| code == Some(Code::FollowOutdated))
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

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::Fault;

    #[test]
    fn a_returning_node_waits_for_a_plan_without_outdated_entries_at_the_newest_revision() {
        let awaits = Progress::Awaits(Revision::new(7));
        assert!(may_answer_old(None, awaits));
        for (revision, is_old, expected) in [(6, false, true), (7, true, true), (7, false, false)] {
            let report = FollowedResolver {
                revision,
                may_answer_old: is_old,
                ..FollowedResolver::default()
            };
            assert_eq!(may_answer_old(Some(&report), awaits), expected);
        }
    }

    #[test]
    fn a_current_node_stays_so_until_an_outdated_entry_is_a_problem() {
        let mut report = FollowedResolver {
            may_answer_old: true,
            ..FollowedResolver::default()
        };
        assert!(!may_answer_old(Some(&report), Progress::Done));
        report.faults.push(Fault {
            code: Code::FollowOutdated.as_str().to_owned(),
            ..Fault::default()
        });
        assert!(may_answer_old(Some(&report), Progress::Done));
    }
}
