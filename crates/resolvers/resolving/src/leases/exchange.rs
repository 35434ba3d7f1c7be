//! Exchanges lists of leases with the other members, in both directions of `PeerService.ShareLeases`.
//!
//! A node calls each member at its start, after a change of its list or of the members, and once a minute. Each member
//! has its own loop, so a silent one delays no other.

use super::{Leases, State, wire};
use cluster::backoff::Backoff;
use cluster::limits::LEASE_LISTS_MAX;
use cluster::peers::CallError;
use cluster::tasks::PartResult;
use leases::{List, Now, Version};
use proto::concurrent::join_all;
use proto::peer::{LeaseHoldings, ShareLeasesRequest, ShareLeasesResponse};
use std::future::pending;
use std::sync::Weak;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The result of a call that was answered.
enum Answered {
    /// The member has the list of this node.
    Current,
    /// It lacks that list.
    Behind,
    /// It is of an earlier version, or has no table `[leases]`.
    NoPart,
}

/// Why a node does not answer a request to share leases.
#[derive(Debug, thiserror::Error)]
pub enum ShareError {
    /// This node is starting, or does not know the caller with this id as a member yet.
    #[error("this node does not share leases with node {0} yet")]
    NotYet(u64),
    /// The list of the caller is invalid.
    #[error(transparent)]
    Invalid(wire::InvalidList),
}

impl Leases {
    /// Calls the members. Never returns.
    pub(super) async fn exchange(&self) -> PartResult {
        let mut others = self.others.subscribe();
        loop {
            let members = others.borrow_and_update().clone();
            let calls = async {
                let calls = members
                    .iter()
                    .map(|(id, name)| self.keep_calling(*id, name));
                join_all(calls).await;
                pending::<()>().await;
            };
            self.skipped.send_modify(|ids| ids.clear());
            tokio::select! {
                biased;
                changed = others.changed() => changed?,
                () = calls => {}
            }
        }
    }

    async fn keep_calling(&self, id: u64, name: &str) {
        let (mut share, mut skipped) = (self.share.subscribe(), self.skipped.subscribe());
        let (mut theirs, mut retry) = (Vec::new(), Duration::ZERO);
        loop {
            share.mark_unchanged();
            let pause = match self.call(id, name, &mut theirs).await {
                Ok(Answered::Current) => {
                    retry = Duration::ZERO;
                    INTERVAL
                }
                Ok(Answered::NoPart) => {
                    self.lock().await.table.withdraw(name);
                    self.skipped.send_modify(|ids| _ = ids.insert(id));
                    self.changed.notify_one();
                    // After an upgrade or a new configuration, it calls this node.
                    _ = timeout(SKIP_TIME, skipped.wait_for(|ids| !ids.contains(&id))).await;
                    continue;
                }
                failed => {
                    if let Err(error) = failed {
                        tracing::debug!(node = id, %error, "cannot share leases");
                    }
                    retry = RETRY_PAUSES.after(retry);
                    retry
                }
            };
            _ = timeout(pause, share.changed()).await;
        }
    }

    /// Makes one call. `theirs` are the versions in the last answer of the member.
    async fn call(
        &self,
        id: u64,
        name: &str,
        theirs: &mut Vec<Version>,
    ) -> Result<Answered, CallError> {
        let peers = &self.members.peers;
        // A new member would take the lineage of the first caller for that of the cluster.
        if peers.lineage().is_none() {
            return Err(CallError::NotSent("this node has no cluster yet".into()));
        }
        let (list, holdings) = {
            let (state, now) = (self.lock().await, self.now());
            let list = state.unsent(theirs, now);
            (list.map(wire::list_to_wire), state.holdings(now))
        };
        let deadline = Instant::now() + CALL_TIME;
        let Some(answer) = peers.share_leases(id, list, holdings, deadline).await? else {
            return Ok(Answered::NoPart);
        };
        self.find_networks_at_first_contact().await;
        let (mut state, now) = (self.lock().await, self.now());
        self.changed.notify_one();
        for ShareLeasesResponse { list, holdings } in answer {
            match list.map(wire::list_from_wire) {
                Some(Ok(list)) => state.table.receive(list, now),
                Some(Err(error)) => {
                    tracing::warn!(node = %peers.name_of(id), %error, "a list of leases is ignored")
                }
                None => {}
            }
            if let Some(holdings) = holdings {
                *theirs = state.heard(name, holdings, now);
                state.has_answer = true;
                if state.unsent(theirs, now).is_none() {
                    return Ok(Answered::Current);
                }
            }
        }
        Ok(Answered::Behind)
    }

    /// Answers the call of node `id`, whose route is checked.
    ///
    /// # Errors
    /// This node is starting, does not know the caller as a member yet, or finds its list invalid.
    pub async fn answer(
        &self,
        id: u64,
        request: ShareLeasesRequest,
    ) -> Result<Vec<ShareLeasesResponse>, ShareError> {
        let ShareLeasesRequest {
            route: _,
            list,
            holdings,
        } = request;
        self.find_networks_at_first_contact().await;
        let (mut state, now) = (self.lock().await, self.now());
        let name = self.others.borrow().get(&id).cloned();
        let Some(name) = name.filter(|_| state.has_networks) else {
            return Err(ShareError::NotYet(id));
        };
        self.skipped.send_if_modified(|ids| ids.remove(&id));
        self.changed.notify_one();
        if let Some(list) = list {
            let list = wire::list_from_wire(list).map_err(ShareError::Invalid)?;
            state.table.receive(list, now);
        }
        let theirs = state.heard(&name, holdings.unwrap_or_default(), now);
        let lists = state.table.newer_than(&theirs, now).into_iter();
        let lists = lists.map(|list| ShareLeasesResponse {
            list: Some(wire::list_to_wire(list)),
            holdings: None,
        });
        let last = ShareLeasesResponse {
            list: None,
            holdings: Some(state.holdings(now)),
        };
        Ok(lists.chain([last]).collect())
    }
}

impl State {
    /// The next list of this node or of its routers that a member with these versions lacks.
    fn unsent(&self, theirs: &[Version], now: Now) -> Option<List> {
        let routers: Vec<_> = self.routers.iter().filter_map(Weak::upgrade).collect();
        let own = self.table.own_if_newer(theirs, now);
        if own.is_some() || routers.is_empty() {
            return own;
        }
        let mut lists = self.table.newer_than(theirs, now).into_iter();
        lists.find(|list| routers.contains(&list.version.node))
    }

    fn holdings(&self, now: Now) -> LeaseHoldings {
        let versions = self.table.versions(now);
        LeaseHoldings {
            versions: versions.iter().map(wire::version_to_wire).collect(),
        }
    }

    /// Records what the member `name` holds, and returns the versions of its lists.
    fn heard(&mut self, name: &str, holdings: LeaseHoldings, now: Now) -> Vec<Version> {
        let versions = holdings.versions.into_iter().take(LEASE_LISTS_MAX);
        let versions: Vec<_> = versions.map(wire::version_from_wire).collect();
        self.table.heard(name, &versions, now);
        versions
    }
}

/// Time between two calls without a change.
const INTERVAL: Duration = Duration::from_secs(60);

/// The pause after a failed call. It doubles: nodes that start together miss each other only for a moment.
const RETRY_PAUSES: Backoff = Backoff::new(Duration::from_millis(125), Duration::from_secs(2));

/// How long a member that takes no part is not called.
const SKIP_TIME: Duration = Duration::from_secs(60 * 60);

/// Timeout of a call. The full lists of nine nodes take 4 s at 1 Mbit/s.
const CALL_TIME: Duration = Duration::from_secs(10);
