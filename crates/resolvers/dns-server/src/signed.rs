//! Answers updates and signed requests (ADR 37).
//!
//! An update is one write through the leader, and is answered when this node has applied it. A signed query or transfer
//! is a linearizable read. Both wait on the runtime of the node, which has the connections to the peers.

use super::exchange::Exchange;
use super::keys::{Key, Keys};
use cluster::forward::{FirstAttempt, Forwarder, WriteError, WriteRequest};
use cluster::reads::Reads;
use dns::tsig::{Signature, Signer, TsigError, Unverified};
use dns::update::{Code, Failure, is_update};
use dns::{Asker, Zones};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hosts::dynamic_update::{NameSet, UpdateFault};
use hosts::error_chain::chain;
use hosts::{Command, Projection, Rejection, RequestId, Revision, Sha256};
use identity::clock::Clock;
use membership::certificates::Authorities;
use monitoring::key_refusals::KeyRefusals;
use parking_lot::Mutex;
use raft_store::Applied;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

/// The handler of the requests that `dns::answer` defers.
pub struct Signed {
    forwarder: Arc<Forwarder>,
    pub(super) reads: Reads,
    keys: Keys,
    clock: Arc<dyn Clock>,
    refusals: Arc<KeyRefusals>,
    runtime: Handle,
    updates: Semaphore,
    key_reads: Semaphore,
    /// Senders without a key have a limit of their own, so they cannot hide the failures of those with one.
    strangers_log: LogLimit,
    failures_log: LogLimit,
}

/// Updates in flight. Further ones wait, as many as the port hands over.
const UPDATES_MAX: usize = 32;

/// Requests with an unknown key or secret that wait for the newest pinned keys; further ones are answered without them.
const KEY_READS_MAX: usize = 4;

/// How long a request waits for the cluster before it gets SERVFAIL: longer than an election.
const ANSWER_TIME: Duration = Duration::from_secs(3);

impl Signed {
    /// Call it on the runtime of the node.
    pub fn new(
        forwarder: Arc<Forwarder>,
        reads: Reads,
        authorities: Arc<Authorities>,
        clock: Arc<dyn Clock>,
        refusals: Arc<KeyRefusals>,
    ) -> Self {
        Self {
            forwarder,
            reads,
            keys: Keys::new(authorities),
            clock,
            refusals,
            runtime: Handle::current(),
            updates: Semaphore::new(UPDATES_MAX),
            key_reads: Semaphore::new(KEY_READS_MAX),
            strangers_log: LogLimit::default(),
            failures_log: LogLimit::default(),
        }
    }

    /// Answers one request.
    pub(super) async fn handle(&self, bytes: &[u8], exchange: &mut Exchange) -> io::Result<()> {
        let deadline = Instant::now() + ANSWER_TIME;
        let signature = match Signature::of(bytes) {
            Ok(Some(signature)) => signature,
            Ok(None) => {
                let reason = "it has no signature: create a key with `router-hosts dns key create`";
                let failure = Failure::new(Code::Refused, reason);
                return self.turn_away(bytes, "", &failure, None, exchange).await;
            }
            Err(error) => {
                let failure = Failure::new(Code::FormErr, error);
                return self.turn_away(bytes, "", &failure, None, exchange).await;
            }
        };
        let (key, mut signer) = match self.verify(&signature, deadline).await {
            Ok(verified) => verified,
            Err(Unverified { error, mut signer }) => {
                let (key, failure) = (signature.key(), Failure::new(Code::NotAuth, error));
                let answered = self.turn_away(bytes, key, &failure, Some(&mut signer), exchange);
                return answered.await;
            }
        };
        let source = exchange.source.ip().to_canonical();
        let result = if is_update(bytes) {
            let zones = exchange.view().zones().clone();
            let update = self.update(bytes, &zones, &signature, &key, source, deadline);
            update.await
        } else if let Err(failure) = self.confirm(&key, deadline).await {
            Err(failure)
        } else {
            let asker = Asker {
                is_allowed: true,
                may_transfer: key.name.overlaps(signature.question()),
                verified: Some(signer.record_len()),
                ..exchange.asker
            };
            let mut sign = |message: &mut Vec<u8>| signer.sign(message, self.clock.now());
            return exchange.answer(bytes, asker, &mut sign).await;
        };
        let code = result.map_or_else(
            |Failure { code, reason }| {
                let key = key.name.as_str();
                if code.is_of_prerequisite() {
                    tracing::debug!(%source, key, ?code, reason, "prerequisite does not hold");
                } else if self.failures_log.permits(Instant::now()) {
                    tracing::warn!(%source, key, ?code, reason, "signed DNS request failed");
                }
                code
            },
            |()| Code::NoError,
        );
        self.reply(bytes, code, Some(&mut signer), exchange).await
    }

    /// Verifies a signature. A key may be newer than the state of this node, so a failure is checked with the newest.
    async fn verify(
        &self,
        signature: &Signature<'_>,
        deadline: Instant,
    ) -> Result<(Key, Signer), Unverified> {
        let local = self.reads.local();
        let verified = self.verify_in(&local.projection, signature).await;
        drop(local);
        if let Err(Unverified { error, .. }) = &verified
            && matches!(error, TsigError::Key | TsigError::Mac)
            && let Ok(_place) = self.key_reads.try_acquire()
            && let Ok(newest) = self.newest(deadline).await
        {
            return self.verify_in(&newest.projection, signature).await;
        }
        verified
    }

    async fn verify_in(
        &self,
        hosts: &Projection,
        signature: &Signature<'_>,
    ) -> Result<(Key, Signer), Unverified> {
        let key = self.keys.find(hosts, signature.key()).await;
        let key = key.unwrap_or_else(|error| {
            if self.strangers_log.permits(Instant::now()) {
                tracing::error!(
                    error = chain(&error),
                    "cannot derive the secrets of DNS keys"
                );
            }
            None
        });
        let secret = key.as_ref().map(|key| &key.secret);
        let signer = signature.verify(secret, self.clock.now())?;
        Ok((key.expect("only a secret verifies a signature"), signer))
    }

    /// Waits until this node has applied all acknowledged changes, and checks that none has revoked the key.
    async fn confirm(&self, key: &Key, deadline: Instant) -> Result<(), Failure> {
        let newest = self.newest(deadline).await?;
        let pinned_key = newest.projection.pinned_key(&key.name.identity());
        match pinned_key.is_some_and(|pinned_key| pinned_key.permits(&key.salt)) {
            true => Ok(()),
            false => Err(Failure::new(Code::Refused, "the key is revoked")),
        }
    }

    async fn newest(&self, deadline: Instant) -> Result<Arc<Applied>, Failure> {
        let reads = self.reads.clone();
        let read = async move {
            let read = reads.linearizable(deadline).await;
            read.map_err(|error| Failure::new(Code::ServFail, error))
        };
        self.in_node(read.boxed(), deadline).await
    }

    async fn update(
        &self,
        bytes: &[u8],
        zones: &Zones,
        signature: &Signature<'_>,
        key: &Key,
        source: IpAddr,
        deadline: Instant,
    ) -> Result<(), Failure> {
        let Ok(Ok(_place)) = timeout_at(deadline, self.updates.acquire()).await else {
            let reason = format!("{UPDATES_MAX} other updates are in flight on this node");
            return Err(Failure::new(Code::ServFail, reason));
        };
        let update = dns::update::parse(bytes, zones)
            .inspect_err(|failure| self.note_failure(key, failure, Vec::new()))?;
        let command = Arc::new(Command::UpdateNames(update));
        // Never the id of the message: clients use one for different updates.
        let request = RequestId::parse(&format!("tsig-{}", Sha256::of(signature.mac())));
        let write = WriteRequest {
            command: Arc::clone(&command),
            by: key.name.identity(),
            from: Some(source),
            key: Some(key.salt),
            request: request.expect("letters and digits, fewer than 128"),
            since: FirstAttempt::New(Revision::new(self.reads.local().index().unwrap_or(0))),
            fingerprint: None,
        };
        let (forwarder, mut applied) = (Arc::clone(&self.forwarder), self.reads.follow());
        let write = async move {
            let revision = forwarder.write(write, deadline).await?.revision;
            let applied = applied.wait_for(|applied| applied.projection.revision() >= revision);
            applied.await.map(drop).map_err(|_| WriteError::Stopped)
        };
        let written = self.in_node(write.map(Ok).boxed(), deadline).await?;
        written.map_err(|error| {
            let failure = failure_of(&error);
            self.note_failure(key, &failure, sets_not_owned(&command, &error));
            failure
        })
    }

    /// Notes a failed update for the status. Failed prerequisites are normal, and a failing cluster is a problem of its own.
    fn note_failure(&self, key: &Key, failure: &Failure, not_owned: Vec<NameSet>) {
        if failure.code != Code::ServFail && !failure.code.is_of_prerequisite() {
            self.refusals.note(&key.name, &failure.reason, not_owned);
        }
    }

    /// Runs `work` on the runtime of the node, until `deadline` at the latest.
    async fn in_node<T: Send + 'static>(
        &self,
        work: BoxFuture<'static, Result<T, Failure>>,
        deadline: Instant,
    ) -> Result<T, Failure> {
        let work = async move { timeout_at(deadline, work).await };
        let reason = "the cluster has not answered in time, and an update may still take effect: see `router-hosts status`";
        match self.runtime.spawn(work).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(Failure::new(Code::ServFail, reason)),
            Err(error) => Err(Failure::new(Code::ServFail, error)),
        }
    }

    /// Refuses a request without a valid signature. A sender outside `allow` gets no answer.
    async fn turn_away(
        &self,
        bytes: &[u8],
        key: &str,
        Failure { code, reason }: &Failure,
        signer: Option<&mut Signer>,
        exchange: &mut Exchange,
    ) -> io::Result<()> {
        if self.strangers_log.permits(Instant::now()) {
            let source = exchange.source.ip().to_canonical();
            tracing::warn!(%source, key, ?code, reason, "DNS request refused");
        }
        match exchange.asker.is_allowed {
            true => self.reply(bytes, *code, signer, exchange).await,
            false => Ok(()),
        }
    }

    /// Sends an answer without records, and counts it.
    async fn reply(
        &self,
        bytes: &[u8],
        code: Code,
        signer: Option<&mut Signer>,
        exchange: &mut Exchange,
    ) -> io::Result<()> {
        let mut message = Vec::new();
        if !dns::error_reply(bytes, code as u16, &mut message) {
            return Ok(());
        }
        if let Some(signer) = signer {
            signer.sign(&mut message, self.clock.now());
        }
        match is_update(bytes) {
            true => exchange.counts().update(code as u16),
            false => exchange.counts().query(code as u16),
        }
        exchange.send(&message).await
    }
}

/// The sets that `command` changes at the name that its key does not own; none after another `error`.
fn sets_not_owned(command: &Command, error: &WriteError) -> Vec<NameSet> {
    match (command, error) {
        (Command::UpdateNames(update), WriteError::Rejected(Rejection::Update(rejection)))
            if rejection.fault == UpdateFault::NotOwned =>
        {
            update.sets_at(&rejection.name)
        }
        _ => Vec::new(),
    }
}

fn failure_of(error: &WriteError) -> Failure {
    match error {
        WriteError::Rejected(rejection) => rejection.into(),
        WriteError::TooLong(_) | WriteError::MemberTooSmall(_) => {
            Failure::new(Code::Refused, error)
        }
        _ => Failure::new(Code::ServFail, chain(error)),
    }
}

/// Limits the log lines that requests can cause. It permits a few at once, so that a person who tries a client sees each
/// failure, and then one per interval.
#[derive(Default)]
struct LogLimit {
    /// When all [`LINES_AT_ONCE`] are available again.
    full_at: Mutex<Option<Instant>>,
}

const LINES_AT_ONCE: u32 = 10;
const LINE_INTERVAL: Duration = Duration::from_secs(10);

impl LogLimit {
    /// Whether a line may be written `now`. If so, it is counted.
    fn permits(&self, now: Instant) -> bool {
        let mut full_at = self.full_at.lock();
        let later = full_at.map_or(now, |at| at.max(now)) + LINE_INTERVAL;
        let permits = later <= now + LINE_INTERVAL * LINES_AT_ONCE;
        if permits {
            *full_at = Some(later);
        }
        permits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_causes_ten_lines_and_then_one_per_interval() {
        let (limit, start) = (LogLimit::default(), Instant::now());
        let lines = |intervals| {
            let now = start + LINE_INTERVAL * intervals;
            (0..1000).filter(|_| limit.permits(now)).count()
        };
        assert_eq!([0, 0, 1, 3, 100].map(lines), [10, 0, 1, 2, 10]);
    }
}
