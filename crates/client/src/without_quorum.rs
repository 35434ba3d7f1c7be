//! What a client offers a person when a call finds no quorum: to continue with one node of a pair, or a local read (ADR 88).
//!
//! A node waits 3 s for a leader, and until the deadline for a change in flight. That carries a script through a restart of
//! the other node. A person should not wait so long, so the client first checks the quorum with a short read.

use crate::calls::{Hosts, Service as _};
use crate::network::CONNECT;
use crate::output::Output;
use crate::signals::Interrupt;
use crate::transport::data_of;
use crate::{Attempt, Call, Client, READ, RequestKey, retry};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use proto::convert::Consistency;
use proto::{Reason, v1};
use reports::continuation::Continuation;
use reports::failure::{Exit, Failure, Pair};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tonic::{Extensions, Request};

/// What a client does without a quorum.
#[derive(Default)]
pub enum WithoutQuorum {
    /// Each call fails.
    #[default]
    Fail,
    /// It asks once whether one node of a pair shall continue, and repeats the call.
    Ask(ConfirmsOffer),
    /// [`Client::default_consistency`] warns, and chooses a local read.
    ReadLocally(Output),
}

/// Asks a person whether a node shall continue alone.
type ConfirmsOffer = fn(&Continuation) -> BoxFuture<'_, Result<bool, Failure>>;

/// The result of the offer to continue with one node.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Offer {
    /// A node continues alone, or the other one has returned.
    Accepted,
    Declined,
    /// No node can continue, the user is no admin, or the client has asked before.
    NotMade,
}

/// A pair that accepts no change until a person confirms the `offer`.
#[derive(Debug)]
pub(crate) struct Pause {
    pub(crate) offer: Continuation,
    /// The failure of a command whose user declines.
    refusal: Failure,
}

impl Client {
    /// Sets what further calls do without a quorum.
    pub fn set_without_quorum(&mut self, behaviour: WithoutQuorum) {
        self.without_quorum = behaviour;
    }

    /// The consistency for all reads of a command whose user has chosen none. [`WithoutQuorum::ReadLocally`] costs a call.
    ///
    /// # Errors
    /// That call has failed for another reason than a missing quorum.
    pub async fn default_consistency(&mut self) -> Result<Consistency, Failure> {
        let output = match &self.without_quorum {
            // Only the leader has an edit session.
            WithoutQuorum::ReadLocally(output) if self.session.is_none() => output.clone(),
            _ => return Ok(Consistency::Linearizable),
        };
        let Err(failure) = self.read_with_quorum().await else {
            return Ok(Consistency::Linearizable);
        };
        if failure.reason != Reason::NoQuorum || failure.data.is_leader_uncalled {
            return Err(failure);
        }

        let warning = match failure.data.pair {
            Some(Pair { present, absent }) => format!(
                "{absent} does not answer; this is the copy on {present}, which may be behind"
            ),
            None => "the cluster has no quorum; this is the copy on one node, which may be behind"
                .to_owned(),
        };
        output.warn([warning]);
        Ok(Consistency::Local)
    }

    /// Makes the smallest read that needs a quorum. Only a pair ends it early: other clusters may be in an election.
    async fn read_with_quorum(&mut self) -> Result<(), Failure> {
        let operation = "read from the cluster";
        if self.check_quorum(operation).await? {
            return Ok(());
        }
        let ignore = |(): &mut (), _| Ok(());
        let read = self.collect(operation, READ, one_host(), Hosts::list_hosts, ignore);
        read.await.map(drop)
    }

    /// Returns whether a node confirms a quorum within [`CHECK_TIME`]; false proves nothing. `operation` is for messages.
    ///
    /// # Errors
    /// No node answers, or each one that does names the absent node of a pair.
    async fn check_quorum(&mut self, operation: &str) -> Result<bool, Failure> {
        let limit = self.limit(READ);
        // A short `--timeout` ends the wait by itself.
        if limit < CONNECT {
            return Ok(false);
        }
        let has_quorum = &AtomicBool::new(false);
        let attempt = move |transport, metadata| {
            let mut request = Request::from_parts(metadata, Extensions::default(), one_host());
            request.set_timeout(CHECK_TIME);
            let check = async move {
                match Hosts::over(transport).list_hosts(request).await {
                    Ok(_) => has_quorum.store(true, Ordering::Relaxed),
                    Err(status) if data_of(&status).pair.is_some() || retry::is_broken(&status) => {
                        return Err(status);
                    }
                    // The next call gives this node its whole time, and reports what fails then.
                    Err(status) => tracing::debug!(%status, "the quorum is not confirmed"),
                }
                Ok(())
            };
            check.boxed()
        };
        self.call_nodes(Call::read(operation, limit), &attempt)
            .await?;
        Ok(has_quorum.load(Ordering::Relaxed))
    }

    /// Makes a call. If one node of a pair lacks a quorum for it, a person may confirm that this node continues.
    pub(crate) async fn call_or_ask(
        &mut self,
        call: Call<'_>,
        attempt: &Attempt<'_>,
    ) -> Result<(), Failure> {
        if !matches!(self.without_quorum, WithoutQuorum::Ask(_)) {
            return self.call_nodes(call, attempt).await;
        }
        let interrupt = Interrupt::watch();
        self.ask_before(call).await?;
        let Err(failure) = self.call_nodes(call, attempt).await else {
            return Ok(());
        };
        // A change that meets the failure of the other node has an unknown outcome.
        let is_unknown = failure.exit == Exit::OutcomeUnknown;
        if interrupt.has_come() || !(is_unknown || failure.data.pair.is_some()) {
            return Err(failure);
        }

        match self.ask_to_continue().await {
            Ok(Offer::Accepted) => {}
            Err(other) if !is_unknown => return Err(other),
            // An unknown outcome matters more than any later failure.
            Ok(Offer::Declined | Offer::NotMade) | Err(_) => return Err(failure),
        }
        let key = call.key.map(|key| RequestKey {
            since: key.since.or(failure.data.since),
            ..key.clone()
        });
        let repeated = Call {
            key: key.as_ref(),
            ..call
        };
        self.call_nodes(repeated, attempt).await
    }

    /// Asks the question before `call` is sent, if a check finds a node of a pair absent. The check precedes the first call
    /// that needs a quorum, and each change: its user may have been in an editor.
    async fn ask_before(&mut self, call: Call<'_>) -> Result<(), Failure> {
        let is_due = match call.key {
            // If an earlier command may have sent the change, a failure must say "outcome unknown".
            Some(key) => key.since.is_none(),
            None => !call.is_status && !self.has_checked_quorum,
        };
        if !is_due {
            return Ok(());
        }
        self.has_checked_quorum = true;
        let Err(failure) = self.check_quorum(call.operation).await else {
            return Ok(());
        };
        if failure.data.pair.is_none() || self.ask_to_continue().await? == Offer::Declined {
            return Err(failure);
        }
        Ok(())
    }

    /// Asks the question, at most once for each client.
    async fn ask_to_continue(&mut self) -> Result<Offer, Failure> {
        let WithoutQuorum::Ask(confirms) = std::mem::take(&mut self.without_quorum) else {
            return Ok(Offer::NotMade);
        };
        let offer = match self.find_survivor().await {
            Ok(offer) => offer,
            Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
            Err(failure) => {
                tracing::info!(failure = failure.message, "no node can continue alone");
                // The other node has answered this time, and may still fail.
                if failure.reason == Reason::NotAbsent {
                    self.without_quorum = WithoutQuorum::Ask(confirms);
                }
                return Ok(Offer::NotMade);
            }
        };
        self.make_offer(&offer, confirms).await
    }

    async fn make_offer(
        &mut self,
        offer: &Continuation,
        confirms: ConfirmsOffer,
    ) -> Result<Offer, Failure> {
        if !offer.was_alone && !self.confirm_move_alone(offer).await? && !confirms(offer).await? {
            return Ok(Offer::Declined);
        }
        self.accept_offer(offer).await?;
        Ok(Offer::Accepted)
    }

    /// Asks the question about a pause that [`Self::find_pause`] has found, and fails after a no.
    pub(crate) async fn ask_to_end(&mut self, pause: Pause) -> Result<(), Failure> {
        let WithoutQuorum::Ask(confirms) = std::mem::take(&mut self.without_quorum) else {
            // A read has asked meanwhile.
            return Ok(());
        };
        if self.make_offer(&pause.offer, confirms).await? == Offer::Declined {
            return Err(pause.refusal);
        }
        Ok(())
    }

    /// The pause about which the next call would ask. After this check, reads are sent without the question.
    pub(crate) async fn find_pause(&mut self) -> Result<Option<Pause>, Failure> {
        // Only the leader has an edit session.
        if !matches!(self.without_quorum, WithoutQuorum::Ask(_)) || self.session.is_some() {
            return Ok(None);
        }
        self.has_checked_quorum = true;
        let refusal = match self.check_quorum("read from the cluster").await {
            Ok(_) => return Ok(None),
            Err(failure) if failure.data.pair.is_none() => return Err(failure),
            Err(failure) => failure,
        };
        match self.find_survivor().await {
            Ok(offer) if offer.was_alone => Ok(None),
            Ok(offer) => Ok(Some(Pause { offer, refusal })),
            Err(failure) if failure.reason == Reason::NotAbsent => Ok(None),
            Err(failure) if failure.exit == Exit::Interrupted => Err(failure),
            Err(failure) => {
                tracing::info!(failure = failure.message, "no node can continue alone");
                Err(refusal)
            }
        }
    }

    /// Lets the node of a confirmed `offer` continue.
    pub(crate) async fn accept_offer(&mut self, offer: &Continuation) -> Result<(), Failure> {
        match self.continue_alone(&offer.absent, false).await {
            // The other node has returned during the question.
            Err(failure) if failure.reason == Reason::NotAbsent => Ok(()),
            continued => continued.map(drop),
        }
    }
}

fn one_host() -> v1::ListHostsRequest {
    v1::ListHostsRequest {
        limit: Some(1),
        ..v1::ListHostsRequest::default()
    }
}

/// The timeout of a check. The node waits for nine tenths of it, which is longer than three round trips of 250 ms.
const CHECK_TIME: Duration = Duration::from_millis(900);
