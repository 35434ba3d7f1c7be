//! The health checks: whether this node runs, whether it can serve changes and reads, and whether its names are right.

use crate::http::Node;
use crate::http::query::Query;
use crate::problems::with_better_names;
use crate::resolver::closed_port;
use publish::Published;
use publish::hooks::Event;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Check {
    pub(super) name: &'static str,
    /// Why it failed; `None` if it succeeded.
    pub(super) problem: Option<String>,
}

/// After this time without an answer, a part of the node hangs. A flush of a slow memory card may take seconds.
const LIVE_TIME: Duration = Duration::from_secs(10);

/// How long a read may take while the node is ready.
const READY_TIME: Duration = Duration::from_secs(1);

/// How long the hosts file may lack a change, unless the request says otherwise.
const BEHIND: Duration = Duration::from_secs(30);

impl Check {
    fn new(name: &'static str, problem: Option<String>) -> Self {
        Self { name, problem }
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name;
        match &self.problem {
            None => write!(f, "{name} ok"),
            // One line for each check.
            Some(problem) => write!(f, "{name} failed: {}", problem.replace('\n', " ")),
        }
    }
}

/// Whether the node's own parts work. It depends on no other node: a service manager would otherwise restart all nodes
/// when the majority is lost.
pub(super) async fn live(node: &Node) -> Vec<Check> {
    let cluster = &node.sources.cluster;
    let raft = match timeout(LIVE_TIME, cluster.handles.raft.with_raft_state(|_| ())).await {
        Ok(Ok(())) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some(format!("no answer within {LIVE_TIME:?}")),
    };
    let log = cluster.board.stats.check_log().err();
    vec![
        Check::new("raft", raft),
        Check::new("log", log.map(|error| error.to_string())),
    ]
}

/// Whether the node answers linearizable reads, for which a majority is needed, and the leader commits changes.
pub(super) async fn ready(node: &Node) -> Vec<Check> {
    let deadline = Instant::now() + READY_TIME;
    let read = node.sources.reads.linearizable(deadline).await;
    let read = Check::new("read", read.err().map(|error| error.to_string()));
    let commit = node.sources.cluster.commit_problem();
    let commit = commit.map(|problem| Check::new("commit", Some(problem)));
    [read].into_iter().chain(commit).collect()
}

/// Whether devices that ask this machine get the right names. It does not depend on a majority, unless the request
/// limits the time without a leader, or asks for current names.
pub(super) async fn names(node: &Node, query: &Query) -> Vec<Check> {
    let cluster = &node.sources.cluster;
    let current = match query.current {
        true => Some(Check::new("current", node.catch_up.problem(node).await)),
        false => None,
    };
    let revision = cluster.handles.applied.borrow().projection.revision().get();
    let file = file_problem(&cluster.board.published.borrow(), revision);
    let (late, behind) = (node.lateness.get(), query.behind.unwrap_or(BEHIND));
    let late = (late > behind).then(|| {
        let seconds = late.as_secs();
        format!("the hosts file has lacked a change for {seconds} s")
    });
    let reports = cluster.board.hooks.borrow().clone();
    let failed = reports
        .iter()
        .filter(|report| report.event == Event::Success)
        .filter_map(|report| Some(format!("{}: {}", report.name, report.failed()?)));
    let failed: Vec<_> = failed.collect();
    let mut checks = vec![
        Check::new("file", file),
        Check::new("late", late),
        Check::new("hooks", (!failed.is_empty()).then(|| failed.join("; "))),
    ];
    if let Some(resolver) = &cluster.board.resolver {
        let problem = resolver.borrow().problem();
        let differs = query.current && !resolver.borrow().differences.is_empty();
        let problem = problem.or_else(|| {
            let nodes = differs.then(|| cluster.polled())?;
            let better = with_better_names(cluster.handles.id, &nodes)?;
            Some(format!("it has wrong names that {better} answers rightly"))
        });
        checks.push(Check::new("resolver", problem));
    } else if query.current {
        checks.push(Check::new("resolver", unchecked(node)));
    }
    if let Some(port) = &*cluster.board.dns_port.borrow() {
        checks.push(Check::new("port", closed_port(port).map(str::to_owned)));
    }
    if let Some(limit) = query.contact {
        let silence = node.contact.silence(&cluster.handles);
        let problem = (silence > limit).then(|| {
            let seconds = silence.as_secs();
            format!("no leader for {seconds} s")
        });
        checks.push(Check::new("contact", problem));
    }
    checks.extend(current);
    checks
}

/// A resolver without a check may have any names. That counts only beside a machine of its address that has a check.
fn unchecked(node: &Node) -> Option<String> {
    let handles = &node.sources.cluster.handles;
    let (applied, members) = (
        Arc::clone(&handles.applied.borrow()),
        handles.members.nodes(),
    );
    let rows = applied.projection.machines();
    let own = rows.iter().find(|row| row.node == handles.id)?;
    let better = rows.iter().find(|row| {
        let shares = own.addresses.iter().any(|it| row.has(it.address));
        let is_other = row.node != own.node && members.contains_key(&row.node);
        is_other && shares && row.checks_resolver && row.site == own.site
    })?;
    Some(format!("it is not checked, and that of {} is", better.name))
}

/// Why the hosts file is not usable. `revision` is that of the applied changes; before the first one, a node may leave
/// the file as it is.
fn file_problem(published: &Published, revision: u64) -> Option<String> {
    match &published.error {
        Some(error) => Some(error.clone()),
        None if revision > 0 && published.revision.get() == 0 => {
            Some("the hosts file is not written yet".to_owned())
        }
        None => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Revision;

    #[test]
    fn a_file_is_right_once_it_is_written_without_an_error() {
        let mut published = Published::nothing("/hosts".into());
        assert_eq!(file_problem(&published, 0), None);
        assert!(file_problem(&published, 3).is_some_and(|why| why.contains("not written")));
        published.revision = Revision::new(2);
        assert_eq!(file_problem(&published, 3), None);
        published.error = Some("disk full".into());
        assert_eq!(file_problem(&published, 3).as_deref(), Some("disk full"));
    }

    #[test]
    fn a_check_is_one_line() {
        let check = Check::new("hooks", Some("reload:\nexit status 1".into()));
        assert_eq!(check.to_string(), "hooks failed: reload: exit status 1");
    }
}
