//! Requests of changes, and `--wait`: waits until a committed change is published, or answered by the resolvers.
//!
//! After a change of records, an import, or a wait for the resolvers, the nodes compare the names of the change.

use super::request_id;
use crate::args::host::{Change, Wait, Waits};
use client::output::{Format, Output};
use client::{Client, RequestKey, required};
use hosts::Revision;
use proto::cluster::CompareRequest;
use reports::change::CommitInfo;
use reports::failure::{Failure, reasons};
use reports::status::{Publication, PublicationState, ResolverState};

/// The request key of a change, and the state to wait for.
pub(super) struct Request {
    pub(super) key: RequestKey,
    waits: Waits,
    is_compared: bool,
}

impl Request {
    /// The request that the flags describe.
    ///
    /// # Errors
    /// `--wait` with a staged change.
    pub(super) fn of(change: &Change, client: &Client) -> Result<Self, Failure> {
        if client.session().is_some() && is_awaited(change.waits) {
            let message =
                "--wait cannot be used in an edit session: staged changes are not published";
            return Err(Failure::of(reasons::STAGED_WAIT, message));
        }
        let Change {
            request_id: id,
            request_since: since,
            waits,
        } = change;
        Ok(Self {
            key: RequestKey::new(request_id(id.as_ref())?, *since),
            waits: checked(*waits)?,
            is_compared: false,
        })
    }

    /// A request with a random id.
    pub(super) fn new(waits: Waits) -> Result<Self, Failure> {
        Ok(Self {
            key: RequestKey::new(request_id(None)?, None),
            waits: checked(waits)?,
            is_compared: false,
        })
    }

    /// Sets whether the names of the change are compared without `--wait=answering`, too.
    pub(super) fn comparing(self, is_compared: bool) -> Self {
        Self {
            is_compared,
            ..self
        }
    }

    /// Waits for the publication, if requested, and prints the warnings of the comparison. Returns the commit for the
    /// report, and the result of the wait, which the command returns after the report.
    pub(super) async fn finish(
        self,
        client: &mut Client,
        revision: Option<Revision>,
        output: &Output,
    ) -> Result<(CommitInfo, Result<(), Failure>), Failure> {
        let revision = required(revision)?;
        let is_answering = self.waits.wait == Some(Wait::Answering);
        let mut done = CommitInfo {
            revision: revision.get(),
            request_id: self.key.id.to_string(),
            staged_in: client.session().map(|token| token.session.to_string()),
            asked_resolvers: is_answering,
            failover_warnings: client.take_warnings(),
            warnings: client.take_consequences(),
            ..CommitInfo::default()
        };
        if is_awaited(self.waits) {
            let nodes = match is_answering {
                true => client.wait_answering(revision).await,
                false => client.wait_published(revision).await,
            };
            match nodes {
                Ok(nodes) => done.published = Some(nodes),
                // The change is committed, so the failure is only about its publication.
                Err(Failure { message, .. }) => {
                    let message = format!(
                        "revision {revision} is committed, but it is unknown whether it is published: {message}"
                    );
                    return Ok((done, Err(Failure::of(reasons::NOT_PUBLISHED, message))));
                }
            }
        }
        if (self.is_compared || is_answering) && done.staged_in.is_none() {
            let message = CompareRequest {
                revision: done.revision,
                ..Default::default()
            };
            done.add_comparison(client.compare(message).await);
        }
        let nodes = done.published.as_deref().unwrap_or_default();
        let mut waited = verdict(revision, nodes, self.waits.require_all);
        if is_answering {
            waited = waited.and_then(|()| answering(revision, nodes));
        }
        // Programs read a failure from standard error; the report has the warnings, too.
        if waited.is_ok() || output.format() != Format::Json {
            output.warn(done.warnings());
        }
        Ok((done, waited))
    }
}

/// Prints the warnings of a dry run, and returns them for its report.
pub(super) fn warn_of_trial(client: &mut Client, output: &Output) -> Vec<String> {
    let warnings = [client.take_consequences(), client.take_warnings()].concat();
    output.warn(&warnings);
    warnings
}

/// Whether the command waits for more than the commit.
const fn is_awaited(waits: Waits) -> bool {
    matches!(waits.wait, Some(Wait::Published | Wait::Answering))
}

fn checked(waits: Waits) -> Result<Waits, Failure> {
    match waits.require_all && !is_awaited(waits) {
        true => Err(Failure::usage(
            "a commit needs only a majority: use --require-all with --wait=published or --wait=answering",
        )),
        false => Ok(waits),
    }
}

/// Fails if the resolver of a node is not right, or no node has checked one.
fn answering(revision: Revision, nodes: &[Publication]) -> Result<(), Failure> {
    if nodes.iter().all(|node| node.resolver.is_none()) {
        let message = format!(
            "revision {revision} is committed, but no reachable node reports a check of its resolver"
        );
        let hint = "run `router-hosts dns connect --apply` on the nodes, upgrade those of an earlier version, or use --wait=published";
        return Err(Failure::of(reasons::NOT_ANSWERING, message).hint(hint));
    }
    let wrong = nodes.iter().filter(|node| {
        node.resolver
            .is_some_and(|state| state != ResolverState::Right)
    });
    let wrong: Vec<_> = wrong
        .map(|node| {
            format!(
                "{}: {}",
                node.name,
                node.problem.as_deref().unwrap_or("no right answer yet")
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
            problem: Some("disk full".to_owned()),
        }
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
