//! Makes a call over the network: tries one node after the other, until one answers or the deadline passes.

use crate::connect::connect;
use crate::endpoint::Endpoint;
use crate::lookup::Lookups;
use crate::retry::{self, Attempts, NodeFailure, Verdict};
use crate::settings::Settings;
use crate::signals::Interrupt;
use crate::tls::{Tls, TlsOutcome};
use crate::{Attempt, Call, Transport, load_tls, metadata_of};
use reports::failure::Failure;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The nodes of a cluster, and the connection to one of them.
pub(crate) struct Network {
    pub(crate) settings: Settings,
    /// The configured nodes, then those that were learned.
    pub(crate) endpoints: Vec<Endpoint>,
    pub(crate) tls: Tls,
    lookups: Lookups,
    /// The node that answered last; the next call tries it first.
    pub(crate) connected: Option<Connection>,
    /// The index of the node that a call tries first without a connection.
    first: usize,
}

/// Time for a connection to one node: TCP, TLS and the first HTTP/2 bytes.
pub(crate) const CONNECT: Duration = Duration::from_secs(3);
/// The same, while other nodes are left to try. A paused or unplugged node uses all of this time in every command.
const CONNECT_FIRST: Duration = Duration::from_secs(1);

/// A connection to one node.
pub(crate) struct Connection {
    /// The node's index in [`Network::endpoints`].
    index: usize,
    pub(crate) channel: Transport,
    pub(crate) tls_outcome: Arc<TlsOutcome>,
}

impl Network {
    pub(crate) fn new(settings: &Settings) -> Result<Self, Failure> {
        if settings.server.value.is_empty() {
            return Err(settings.no_server());
        }
        Ok(Self {
            settings: settings.clone(),
            endpoints: settings.server.value.clone(),
            tls: load_tls(settings)?,
            lookups: Lookups::default(),
            connected: None,
            first: 0,
        })
    }

    /// Reads the TLS files again. That can fail, because a pipe can be read only once.
    pub(crate) fn reload_tls(&mut self) {
        match load_tls(&self.settings) {
            Ok(tls) => self.tls = tls,
            Err(failure) => tracing::info!(
                failure = failure.message,
                "only later commands use the new files"
            ),
        }
    }

    /// Lets the next call begin with the node after the one that has answered.
    pub(crate) fn skip_node(&mut self) {
        if let Some(current) = self.connected.take() {
            self.first = current.index + 1;
        }
    }

    /// Tries every node once. A second round tries all nodes again if the outcome of a change is unknown, because a
    /// repeated request gets its first answer again. Otherwise it tries only nodes that were slow to connect, with more
    /// time, and nodes whose connection broke, which may have been idle for long. The call ends when it has broken the
    /// connections to two nodes.
    ///
    /// An answer that names the absent node of a pair cancels the second round, unless the outcome is unknown. The first
    /// round is completed: the client may reach that node, and it may continue alone already.
    pub(crate) async fn try_nodes(
        &mut self,
        call: Call<'_>,
        attempt: &Attempt<'_>,
    ) -> Result<(), Failure> {
        let Call { operation, key, .. } = call;
        let deadline = call.limit.map(|limit| Instant::now() + limit);
        let nodes = self.endpoints.len();
        let first = self
            .connected
            .as_ref()
            .map_or(self.first, |current| current.index);
        let mut attempts = Attempts::new(operation, key);
        let mut interrupt = Interrupt::watch();
        for turn in 0..2 * nodes {
            let index = (first + turn) % nodes;
            let Some(node) = self.endpoints.get(index).cloned() else {
                break;
            };
            let (again, alone) = (turn >= nodes, nodes == 1);
            let may_answer_now = (!alone && attempts.was_slow(&node)) || attempts.was_lost(&node);
            let is_worth_retry = may_answer_now && !attempts.has_absent_node();
            if again && !is_worth_retry && !attempts.may_be_applied() {
                continue;
            }
            let connect_time = match again || alone {
                true => CONNECT,
                false => CONNECT_FIRST,
            };
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                if !again {
                    attempts.add(&node, NodeFailure::NoTime);
                }
                break;
            }
            let connected = uninterrupted(
                &mut interrupt,
                self.connection(index, &node, connect_time, deadline),
            )
            .await;
            let (channel, tls_outcome) = match connected {
                Some(Ok(connection)) => connection,
                Some(Err(failure)) => {
                    attempts.add(&node, failure);
                    continue;
                }
                None => {
                    attempts.add(&node, NodeFailure::Interrupted);
                    break;
                }
            };
            let left = deadline.map(|at| at.saturating_duration_since(Instant::now()));
            let metadata = metadata_of(left, key, attempts.since());
            let answer = within(deadline, attempt(channel, metadata));
            let Some(answer) = uninterrupted(&mut interrupt, answer).await else {
                attempts.add_interrupted(&node);
                break;
            };
            let is_broken = matches!(&answer, Some(Err(status)) if retry::is_broken(status));
            match retry::classify(answer, &tls_outcome, key.is_some()) {
                Verdict::Answered(()) => {
                    tracing::debug!(%node, operation, "answered");
                    return Ok(());
                }
                // This proves nothing about the earlier attempt: another node may know its outcome.
                Verdict::Refused(failure) if attempts.may_be_applied() => {
                    attempts.add(&node, NodeFailure::Refused(Box::new(failure)));
                }
                Verdict::Settled(failure) | Verdict::Refused(failure) => {
                    tracing::info!(%node, reason = %failure.reason, "refused");
                    return Err(failure);
                }
                Verdict::Elsewhere(failure) => {
                    self.connected = None;
                    // The next call is the confirmation, or reads the copy of this node.
                    if failure.pair().is_some() {
                        self.first = index;
                    }
                    attempts.add(&node, failure);
                    if is_broken && attempts.add_broken(&node) {
                        break;
                    }
                }
            }
        }
        Err(attempts.failure())
    }

    /// The current connection if it is to this node, else a new one.
    async fn connection(
        &mut self,
        index: usize,
        node: &Endpoint,
        connect_time: Duration,
        deadline: Option<Instant>,
    ) -> Result<(Transport, Arc<TlsOutcome>), NodeFailure> {
        if let Some(current) = self.connected.as_ref().filter(|at| at.index == index) {
            return Ok((current.channel.clone(), Arc::clone(&current.tls_outcome)));
        }
        let lookup = self.lookups.find(index, node);
        if connect_time == CONNECT {
            // The only node may use all the time until the deadline for name resolution.
            let alone = self.endpoints.len() == 1;
            let others = (!alone).then(|| Instant::now() + CONNECT);
            let found = lookup.clone();
            match deadline.into_iter().chain(others).min() {
                Some(by) => drop(timeout_at(by, found).await),
                None => drop(found.await),
            }
        }
        let connect_by = Instant::now() + connect_time;
        let by = deadline.map_or(connect_by, |deadline| deadline.min(connect_by));
        let connected = connect(&self.tls, node, lookup.clone(), by).await;
        if lookup.peek().is_some() {
            self.lookups.forget(index);
        }
        let (channel, tls_outcome) = connected?;
        self.connected = Some(Connection {
            index,
            channel: channel.clone(),
            tls_outcome: Arc::clone(&tls_outcome),
        });
        Ok((channel, tls_outcome))
    }
}

async fn within<T>(
    deadline: Option<Instant>,
    call: impl Future<Output = Result<T, tonic::Status>>,
) -> Option<Result<T, tonic::Status>> {
    match deadline {
        None => Some(call.await),
        Some(deadline) => timeout_at(deadline, call).await.ok(),
    }
}

/// The result of `call`, or `None` if Ctrl-C or SIGTERM comes first. The command does not just exit then: the user has
/// to learn whether a change may be applied.
async fn uninterrupted<T>(interrupt: &mut Interrupt, call: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        answer = call => Some(answer),
        () = interrupt.comes() => None,
    }
}
