//! What follows a commit: the wait until the change is published, or answered by the resolvers.
//!
//! After a change of records, an import, or a wait for the resolvers, the nodes compare the names of the change.

use crate::choices::Wait;
use crate::{Client, RequestKey, required};
use hosts::Revision;
use proto::cluster::CompareRequest;
use reports::change::CommitInfo;
use reports::failure::{Failure, reasons};
use reports::status::{Publication, PublicationState, ResolverState};

/// The request key of a change, and the state to wait for.
#[derive(Clone, Debug)]
pub struct Request {
    /// Identifies the change.
    pub key: RequestKey,
    /// The state to wait for.
    pub wait: Wait,
    /// Whether an unreachable node fails the wait.
    pub require_all: bool,
    is_compared: bool,
    awaits_reloads: bool,
}

impl Request {
    /// A request whose wait ignores unreachable nodes.
    pub const fn new(key: RequestKey, wait: Wait) -> Self {
        Self {
            key,
            wait,
            require_all: false,
            is_compared: false,
            awaits_reloads: false,
        }
    }

    /// Sets whether the names of the change are compared without [`Wait::Answering`], too.
    pub fn comparing(&self, is_compared: bool) -> Self {
        Self {
            is_compared,
            ..self.clone()
        }
    }

    /// Lets [`Wait::Published`] wait for the checked resolvers, too. One that lacks the change causes only a warning.
    pub(crate) fn awaiting_reloads(&self) -> Self {
        Self {
            awaits_reloads: true,
            ..self.clone()
        }
    }
}

/// A change that is committed, also if the wait for it has failed.
#[derive(Debug)]
pub struct Committed<T> {
    /// The report of the change.
    pub report: T,
    /// The warnings of the commit, for people. The report has them, too.
    pub warnings: Vec<String>,
    /// The result of the wait.
    pub waited: Result<(), Failure>,
}

impl<T> Committed<T> {
    /// Converts the report.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Committed<U> {
        Committed {
            report: convert(self.report),
            warnings: self.warnings,
            waited: self.waited,
        }
    }
}

impl Client {
    /// Waits as `request` says for the change that the cluster has committed at `revision`.
    pub async fn finish(
        &mut self,
        request: &Request,
        revision: Option<Revision>,
    ) -> Result<Committed<CommitInfo>, Failure> {
        let revision = required(revision)?;
        let mut report = CommitInfo {
            revision: revision.get(),
            request_id: request.key.id.to_string(),
            staged_in: self.session.map(|token| token.session.to_string()),
            asked_resolvers: request.wait == Wait::Answering,
            failover_warnings: self.take_warnings(),
            warnings: std::mem::take(&mut self.consequences),
            ..CommitInfo::default()
        };
        let waited = self.wait_and_compare(request, &mut report).await;
        if request.wait == Wait::Published {
            let nodes = report.published.as_deref().unwrap_or_default();
            report.failover_warnings.extend(late_resolvers(nodes));
        }
        let warnings = report.warnings().map(str::to_owned).collect();
        Ok(Committed {
            report,
            warnings,
            waited,
        })
    }

    async fn wait_and_compare(
        &mut self,
        request: &Request,
        done: &mut CommitInfo,
    ) -> Result<(), Failure> {
        let revision = Revision::new(done.revision);
        if request.wait != Wait::Committed {
            let with_resolvers = done.asked_resolvers || request.awaits_reloads;
            let nodes = self.wait_for(revision, with_resolvers).await;
            done.published = Some(nodes.map_err(|Failure { message, .. }| {
                let message = format!("revision {revision} is committed, but it is unknown whether it is published: {message}");
                Failure::of(reasons::NOT_PUBLISHED, message)
            })?);
        }
        let is_advised = std::mem::take(&mut self.should_compare);
        if (request.is_compared || is_advised || done.asked_resolvers) && done.staged_in.is_none() {
            let message = CompareRequest {
                revision: done.revision,
                ..CompareRequest::default()
            };
            done.add_comparison(self.compare(message).await);
        }
        let nodes = done.published.as_deref().unwrap_or_default();
        verdict(revision, nodes, request.require_all)?;
        match done.asked_resolvers {
            true => answering(revision, nodes),
            false => Ok(()),
        }
    }
}

/// A warning about the checked resolvers and routers that do not answer the change.
fn late_resolvers(nodes: &[Publication]) -> Option<String> {
    let resolvers = nodes
        .iter()
        .filter_map(|node| Some((&node.name, node.resolver?)));
    let routers = nodes.iter().flat_map(|node| &node.routers);
    let late: Vec<_> = resolvers
        .chain(routers.map(|router| (&router.name, router.state)))
        .filter(|(_, state)| *state != ResolverState::Right)
        .map(|(name, _)| name.as_str())
        .collect();
    if late.is_empty() {
        return None;
    }
    Some(format!(
        "devices that ask {} may still get the previous answer: see `router-hosts status`",
        late.join(" or ")
    ))
}

/// Fails if a router or the resolver of a node is not right, or no node has checked one.
fn answering(revision: Revision, nodes: &[Publication]) -> Result<(), Failure> {
    let resolvers = nodes
        .iter()
        .filter_map(|it| Some((it.name.clone(), it.resolver?, &it.problem)));
    let routers = nodes.iter().flat_map(|it| &it.routers);
    let routers = routers.map(|it| (format!("router {}", it.name), it.state, &it.problem));
    let checked: Vec<_> = resolvers.chain(routers).collect();
    if checked.is_empty() {
        let message = format!(
            "revision {revision} is committed, but no reachable node reports a check of its resolver"
        );
        // A node that has published the revision has a problem only if an obstacle prevents its check.
        let obstacles: Vec<_> = nodes
            .iter()
            .filter(|node| node.result == PublicationState::Published)
            .filter_map(|node| Some(format!("on {}, {}", node.name, node.problem.as_ref()?)))
            .collect();
        if !obstacles.is_empty() {
            let message = format!("{message}: {}", obstacles.join("; "));
            let hint = "use --wait=published, and ask the resolver from another device";
            return Err(Failure::of(reasons::NOT_ANSWERING, message).hint(hint));
        }
        let hint =
            "run `router-hosts dns connect --apply` on each machine, or use --wait=published";
        return Err(Failure::of(reasons::NOT_ANSWERING, message).hint(hint));
    }
    let wrong = checked.iter().filter(|it| it.1 != ResolverState::Right);
    let wrong: Vec<_> = wrong
        .map(|(name, _, problem)| {
            format!(
                "{name}: {}",
                problem.as_deref().unwrap_or("no right answer yet")
            )
        })
        .collect();
    match wrong.is_empty() {
        true => Ok(()),
        false => Err(Failure::of(
            reasons::NOT_ANSWERING,
            format!(
                "revision {revision} is committed, but not all resolvers answer it: {}",
                wrong.join("; ")
            ),
        )),
    }
}

/// Fails if a node has not written its hosts file. Unreachable nodes publish the change later, and are an error only with
/// `require_all`.
fn verdict(revision: Revision, nodes: &[Publication], require_all: bool) -> Result<(), Failure> {
    let behind: Vec<String> = nodes
        .iter()
        .filter_map(|node| {
            let what = match node.result {
                PublicationState::Unreachable if require_all => "is unreachable",
                PublicationState::Published | PublicationState::Unreachable => return None,
                PublicationState::Failed => "cannot write its file",
                PublicationState::Pending => "has not yet written its file",
                PublicationState::Unknown => "is in a state unknown to this version",
            };
            Some(match &node.problem {
                Some(problem) => format!("{} {what}: {problem}", node.name),
                None => format!("{} {what}", node.name),
            })
        })
        .collect();
    if behind.is_empty() {
        return Ok(());
    }
    Err(Failure::of(
        reasons::NOT_PUBLISHED,
        format!(
            "revision {revision} is committed, but not published on all nodes: {}",
            behind.join("; ")
        ),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::failure::Exit;

    fn node(name: &str, result: PublicationState) -> Publication {
        Publication {
            id: 1,
            name: name.to_owned(),
            result,
            revision: 41,
            resolver: None,
            routers: Vec::new(),
            problem: Some("disk full".to_owned()),
        }
    }

    #[test]
    fn only_a_checked_resolver_without_the_change_causes_a_warning() {
        let mut nodes = ["attic", "cellar"].map(|name| node(name, PublicationState::Published));
        nodes[0].resolver = Some(ResolverState::Right);
        assert_eq!(late_resolvers(&nodes), None);
        nodes[1].resolver = Some(ResolverState::Wrong);
        assert!(late_resolvers(&nodes).unwrap().contains("ask cellar may"));
    }

    #[test]
    fn an_unreachable_node_is_an_error_only_if_all_are_required() {
        let nodes = [
            node("attic", PublicationState::Published),
            node("cellar", PublicationState::Unreachable),
        ];
        assert_eq!(verdict(Revision::new(41), &nodes, false), Ok(()));
        let failure = verdict(Revision::new(41), &nodes, true).unwrap_err();
        assert!(failure.message.contains("cellar is unreachable"));
    }

    #[test]
    fn a_reachable_node_without_the_revision_is_an_error() {
        for state in [
            PublicationState::Failed,
            PublicationState::Pending,
            PublicationState::Unknown,
        ] {
            let failure = verdict(Revision::new(41), &[node("attic", state)], false).unwrap_err();
            assert_eq!(failure.exit, Exit::Failed);
            assert!(failure.message.contains("attic"), "{}", failure.message);
            assert!(failure.message.contains("disk full"));
        }
    }
}
