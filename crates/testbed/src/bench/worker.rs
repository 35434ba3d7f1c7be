//! Load-test readers and writers, with failover.
//!
//! A worker makes one call at a time, until the run is over. A call that a node does not answer goes to the next node. A
//! write keeps its request id, and each retry names the newest revision from before the first attempt, so that the
//! cluster applies it once.

use super::counters::Kind;
use super::run::Shared;
use client::{Answer, AttemptError, NodeClient, RequestKey};
use hosts::{HostFields, HostId, HostPatch, RequestId, Revision};
use proto::convert::Consistency;
use reports::failure::Failure;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// One reader or writer of a run.
pub(super) struct Worker {
    shared: Arc<Shared>,
    /// Its number among the readers or the writers, from 0.
    number: usize,
}

/// A call, with what every attempt sends.
#[derive(Copy, Clone, Debug)]
enum Call<'a> {
    Add(&'a HostFields, &'a RequestId),
    Update(HostId, &'a HostPatch, &'a RequestId),
    Get(HostId, Consistency),
}

impl Worker {
    pub(super) fn new(shared: &Arc<Shared>, number: usize) -> Self {
        Self {
            shared: Arc::clone(shared),
            number,
        }
    }

    /// Adds hosts until the run is over; once the run has `hosts_max` hosts, changes those that this worker added.
    ///
    /// # Errors
    /// The file of acknowledged writes cannot be written.
    pub(super) async fn write(self) -> Result<(), Failure> {
        let mut own = Vec::new();
        let mut turn = 0;
        while !self.shared.over() {
            let write = self.shared.next.fetch_add(1, Ordering::Relaxed);
            match own.get(turn % own.len().max(1)) {
                Some(&host) if write >= self.shared.hosts_max => {
                    self.update(host, write).await?;
                    turn += 1;
                }
                _ => own.extend(self.add(write).await?),
            }
        }
        Ok(())
    }

    /// Reads one host after the other, from all nodes in turn, until the run is over.
    pub(super) async fn read(self) {
        let Shared {
            targets,
            pool,
            consistency,
            ..
        } = &*self.shared;
        let mut turn = self.number;
        while !self.shared.over() {
            let Some(host) = pool.pick(turn / targets.len()) else {
                tokio::time::sleep(EMPTY_POOL_PAUSE).await;
                continue;
            };
            self.call(turn, Call::Get(host, *consistency)).await;
            turn = turn.wrapping_add(1);
        }
    }

    async fn add(&self, write: u64) -> Result<Option<HostId>, Failure> {
        let Shared {
            targets,
            names,
            ack_log,
            pool,
            ..
        } = &*self.shared;
        let (host, request) = (names.host(write)?, names.request(write)?);
        let call = Call::Add(&host, &request);
        let Some(answer) = self.call(targets.first(self.number), call).await else {
            return Ok(None);
        };
        if let Some(ack_log) = ack_log {
            ack_log.append(&request, &host, &answer)?;
        }
        pool.offer(answer.value, write);
        Ok(Some(answer.value))
    }

    async fn update(&self, host: HostId, write: u64) -> Result<(), Failure> {
        let Shared { targets, names, .. } = &*self.shared;
        let (patch, request) = (names.patch(write)?, names.request(write)?);
        let call = Call::Update(host, &patch, &request);
        self.call(targets.first(self.number), call).await;
        Ok(())
    }

    /// Sends a call to the node at the index `first`, then to those after it, until one answers or the time is up. The
    /// result is counted; `None` if the call was rejected or given up.
    async fn call(&self, first: usize, call: Call<'_>) -> Option<Answer<HostId>> {
        let Shared {
            targets,
            counters,
            limit,
            ..
        } = &*self.shared;
        let kind = call.kind();
        let began = Instant::now();
        let newest = targets.newest();
        for attempt in 0.. {
            let left = limit.saturating_sub(began.elapsed());
            let node = targets.connection(first.wrapping_add(attempt), self.number);
            let Some(node) = node.filter(|_| !left.is_zero()) else {
                break;
            };
            let since = (attempt > 0).then_some(newest);
            match call.send(node, since, left.min(ATTEMPT_LIMIT)).await {
                Ok(answer) => {
                    targets.note_revision(answer.revision);
                    counters.answered(kind, began);
                    return Some(answer);
                }
                Err(AttemptError::Refused(failure)) => {
                    counters.rejected(kind, failure);
                    tokio::time::sleep(PAUSE).await;
                    return None;
                }
                Err(AttemptError::Elsewhere(reason)) => counters.attempt_failed(kind, reason),
            }
            if (attempt + 1) % targets.len() == 0 {
                tokio::time::sleep(PAUSE).await;
            }
        }
        counters.gave_up(kind);
        None
    }
}

impl Call<'_> {
    const fn kind(self) -> Kind {
        match self {
            Self::Add(..) => Kind::Add,
            Self::Update(..) => Kind::Update,
            Self::Get(..) => Kind::Get,
        }
    }

    /// Makes one attempt and returns the id of the host. `since` is the revision before the first attempt, for a retry.
    async fn send(
        self,
        node: &NodeClient,
        since: Option<Revision>,
        limit: Duration,
    ) -> Result<Answer<HostId>, AttemptError> {
        let key = |request: &RequestId| RequestKey::new(request.clone(), since);
        let (id, answer) = match self {
            Self::Add(host, request) => return node.add_host(host, &key(request), limit).await,
            Self::Update(id, patch, request) => {
                let answer = node.update_host(id, patch, &key(request), limit).await?;
                (id, answer)
            }
            Self::Get(id, consistency) => (id, node.get_host(id, consistency, limit).await?),
        };
        Ok(Answer {
            value: id,
            revision: answer.revision,
        })
    }
}

/// For one attempt: a node that hangs is left after it. A write that such a node still applies is not applied twice.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(5);

/// After all nodes failed, or one rejected a call: short compared with an election.
const PAUSE: Duration = Duration::from_millis(20);

/// While there is no host to read yet.
const EMPTY_POOL_PAUSE: Duration = Duration::from_millis(10);
