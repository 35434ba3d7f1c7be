//! Waits until the hosts files, and the resolvers behind them, have a revision.

use super::StatusCollector;
use crate::resolver::wait_answering;
use crate::routers::{self, UNATTENDED};
use findings::connection::ConnectObstacle;
use futures::StreamExt as _;
use futures::future::{BoxFuture, join, ready};
use futures::stream::FuturesUnordered;
use hosts::Revision;
use hosts::trust::Router;
use proto::cluster::{PublishOutcome, VirtualAddress, publish_outcome, virtual_address};
use proto::concurrent::join_all;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long the holder of a virtual address waits for a standby. After 30 s, its file would count as outdated.
const STANDBY_TIME: Duration = Duration::from_secs(20);

/// How long a wait allows for a node to take a router over, as after a restart.
const TAKEOVER_TIME: Duration = Duration::from_secs(6);

/// The pause before the nodes are asked again meanwhile.
const TAKEOVER_PAUSE: Duration = Duration::from_millis(500);

/// The holder of a virtual address writes when the resolver of a standby has read the change. So that standby can take
/// the address while the holder's resolver reads.
impl publish::Turn for StatusCollector {
    fn wait(&self, revision: Revision) -> BoxFuture<'_, ()> {
        let (peers, deadline) = (&self.handles.peers, Instant::now() + STANDBY_TIME);
        let standbys = self.standbys().into_iter();
        let waits = standbys.map(|id| peers.wait_published(id, revision.get(), true, deadline));
        let waits: FuturesUnordered<_> = waits.collect();
        let any = waits.any(|outcome| ready(outcome.is_ok()));
        Box::pin(async { _ = any.await })
    }
}

impl StatusCollector {
    /// The standbys of the addresses that this machine holds. One that holds another address waits itself.
    fn standbys(&self) -> Vec<u64> {
        let own = self.board.vips.borrow().clone().unwrap_or_default();
        let is_for_own = |vip: &VirtualAddress| {
            vip.state() == virtual_address::State::Standby
                && (own.iter()).any(|(it, _)| it.is_here && it.address == vip.address)
        };
        let view = self.board.view.borrow();
        let standbys = view.others.iter().filter(|(_, node)| {
            let mut vips = node.status.iter().flat_map(|it| &it.vips);
            node.is_up && !vips.clone().any(|it| it.is_here) && vips.any(is_for_own)
        });
        standbys.map(|(id, _)| *id).collect()
    }

    /// Waits until every node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check.
    pub async fn wait_published(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> Vec<PublishOutcome> {
        let takeover_end = deadline.min(Instant::now() + TAKEOVER_TIME);
        loop {
            let mut outcomes = self.wait_for_members(revision, answering, deadline).await;
            if !answering {
                return outcomes;
            }

            let missed = self.missed_routers(&outcomes);
            // The next round needs time, too.
            let has_time = Instant::now() + 2 * TAKEOVER_PAUSE < takeover_end;
            if !has_time || missed.iter().all(|router| self.is_unattended(router)) {
                self.add_unattended(&mut outcomes, &missed);
                return outcomes;
            }
            sleep(TAKEOVER_PAUSE).await;
        }
    }

    async fn wait_for_members(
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

    /// The routers for which no node has waited.
    fn missed_routers(&self, outcomes: &[PublishOutcome]) -> Vec<Arc<Router>> {
        let applied = Arc::clone(&self.handles.applied.borrow());
        let mut rows = applied.projection.routers();
        rows.retain(|row| {
            !(outcomes.iter().flat_map(|it| &it.routers)).any(|it| it.name == row.name)
        });
        rows.into_iter().cloned().collect()
    }

    /// Whether no node can look after `router`, by the last poll.
    fn is_unattended(&self, router: &Router) -> bool {
        let report = routers::to_wire(router, &self.polled()).report;
        report.is_some_and(|report| report.is_unattended)
    }

    /// Adds the `missed` routers to the outcome of this node.
    fn add_unattended(&self, outcomes: &mut [PublishOutcome], missed: &[Arc<Router>]) {
        if let Some(own) = outcomes.iter_mut().find(|it| it.id == self.handles.id) {
            own.routers.extend(missed.iter().map(|row| PublishOutcome {
                name: row.name.clone(),
                resolver: publish_outcome::Resolver::Wrong.into(),
                problem: UNATTENDED.to_owned(),
                ..PublishOutcome::default()
            }));
        }
    }

    /// Waits until this node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check, and until the routers do that it looks after.
    pub async fn wait_published_here(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> PublishOutcome {
        let routers = self.board.routers.borrow().clone().into_values();
        let routers = routers.filter(|_| answering);
        let routers = join_all(routers.map(|it| it.wait(Revision::new(revision), deadline)));
        let (mut own, routers) =
            join(self.wait_for_node(revision, answering, deadline), routers).await;
        own.routers.extend(routers.into_iter().flatten());
        own
    }

    async fn wait_for_node(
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
            Some(state) => {
                let revision = Revision::new(revision);
                let outcome = wait_answering(state.clone(), revision, deadline).await;
                let is_reloaded = state.borrow().queried >= Some(revision);
                if is_reloaded {
                    self.board.answered.send_replace(revision);
                }
                outcome
            }
            None if answering && is_published => {
                let obstacle = ConnectObstacle::parse(&self.facts.shell.connect_obstacle);
                let why_unchecked = obstacle.map_or("", ConnectObstacle::fact);
                (
                    publish_outcome::Resolver::Unspecified,
                    why_unchecked.to_owned(),
                )
            }
            None => (publish_outcome::Resolver::Unspecified, problem),
        };
        PublishOutcome {
            resolver: resolver.into(),
            id: self.handles.id,
            name: self.handles.members.own.name.clone(),
            result: result.into(),
            revision: self.board.published.borrow().revision.get(),
            problem,
            routers: Vec::new(),
        }
    }
}
