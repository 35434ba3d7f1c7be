//! Waits until the hosts files, and the resolvers behind them, have a revision.

use super::StatusCollector;
use crate::resolver::wait_answering;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use hosts::Revision;
use proto::cluster::{PublishOutcome, publish_outcome};
use tokio::time::Instant;

impl StatusCollector {
    /// Waits until every node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check.
    pub async fn wait_published(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> Vec<PublishOutcome> {
        let members = self.handles.members.nodes();
        let mut answers: FuturesUnordered<_> = members
            .iter()
            .map(|(&id, member)| async move {
                if id == self.handles.id {
                    return self
                        .wait_published_here(revision, answering, deadline)
                        .await;
                }
                match self
                    .handles
                    .peers
                    .wait_published(id, revision, answering, deadline)
                    .await
                {
                    Ok(outcome) => outcome,
                    Err(error) => PublishOutcome {
                        id,
                        name: member.name.clone(),
                        result: publish_outcome::Result::Unreachable.into(),
                        revision: 0,
                        problem: error.to_string(),
                        ..PublishOutcome::default()
                    },
                }
            })
            .collect();
        let mut outcomes = Vec::with_capacity(members.len());
        while let Some(outcome) = answers.next().await {
            outcomes.push(outcome);
        }
        hosts::sort::by_key(&mut outcomes, |outcome| outcome.id);
        outcomes
    }

    /// Waits until this node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check.
    pub async fn wait_published_here(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> PublishOutcome {
        let mut published = self.board.published.clone();
        let outcome =
            publish::wait_published(&mut published, Revision::new(revision), deadline).await;
        let (result, problem) = match outcome {
            publish::Waited::Published => (publish_outcome::Result::Published, String::new()),
            publish::Waited::Failed(error) => (publish_outcome::Result::Failed, error),
            publish::Waited::Pending => (publish_outcome::Result::Pending, String::new()),
        };
        let is_published = result == publish_outcome::Result::Published;
        let (resolver, problem) = match self
            .board
            .resolver
            .as_ref()
            .filter(|_| answering && is_published)
        {
            Some(state) => wait_answering(state.clone(), Revision::new(revision), deadline).await,
            None => (publish_outcome::Resolver::Unspecified, problem),
        };
        PublishOutcome {
            resolver: resolver.into(),
            id: self.handles.id,
            name: self.handles.members.own.name.clone(),
            result: result.into(),
            revision: self.board.published.borrow().revision.get(),
            problem,
        }
    }
}
