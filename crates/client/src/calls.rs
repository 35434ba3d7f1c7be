//! The calls of [`Client`]: a module for each service, or for a part of a large one.
//!
//! Most calls build a message, and pass it with the generated method to `read`, `change` or `collect`.

pub(crate) mod access;
mod alone;
mod backup;
mod certificates;
pub(crate) mod changes;
mod cluster;
mod failover;
pub(crate) mod following;
pub(crate) mod hosts;
pub(crate) mod import;
mod leases;
mod logins;
pub(crate) mod members;
mod plan;
mod records;
pub(crate) mod rotation;
pub(crate) mod routers;
mod session;
mod snapshots;
pub(crate) mod vote_folders;
mod web;

use crate::{Answer, CHANGE, Call, Client, RequestKey, Transport};
use futures::future::BoxFuture;
use proto::convert::InvalidMessage;
use proto::metadata;
use reports::failure::{Exit, Failure, chain, reasons};
pub(crate) use services::Hosts;
use services::{Certificates, Cluster, Failover, History, Leases, Logins, Records, Sessions};
use std::time::Duration;
use tokio::task::coop::consume_budget;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Response, Status, Streaming};

/// A generated client.
pub trait Service: Send + 'static {
    /// The client for calls over `transport`.
    fn over(transport: Transport) -> Self;
}

macro_rules! services {
    ($($name:ident = $($client:ident)::+,)*) => {
        /// The generated clients.
        pub mod services {$(
            #[doc = concat!("The calls of the service `", stringify!($name), "`.")]
            pub type $name = proto::$($client)::+<crate::Transport>;
        )*}

        $(impl Service for services::$name {
            fn over(transport: Transport) -> Self {
                match transport {
                    Transport::Network(_) => Self::new(transport),
                    // The answer is in this process already.
                    Transport::InProcess(_) => Self::new(transport).max_decoding_message_size(usize::MAX),
                }
            }
        })*
    };
}

services! {
    Certificates = certificates::certificate_service_client::CertificateServiceClient,
    Cluster = cluster::cluster_service_client::ClusterServiceClient,
    Failover = failover::failover_service_client::FailoverServiceClient,
    History = history::history_service_client::HistoryServiceClient,
    Hosts = v1::hosts_service_client::HostsServiceClient,
    Leases = leases::lease_service_client::LeaseServiceClient,
    Logins = access::access_service_client::AccessServiceClient,
    Records = records::record_service_client::RecordServiceClient,
    Sessions = session::session_service_client::SessionServiceClient,
}

/// A method of the service `S`, such as `Hosts::add_host`, with the message `M` and the answer `A`.
pub trait Method<S, M, A>: for<'a> MethodOf<'a, S, M, A> + Copy + Send + Sync + 'static {}

impl<S, M, A, F> Method<S, M, A> for F where
    F: for<'a> MethodOf<'a, S, M, A> + Copy + Send + Sync + 'static
{
}

/// A [`Method`] for one borrow of its service. Unlike `AsyncFn`, it can promise that the call is `Send`.
pub trait MethodOf<'a, S, M, A> {
    /// Calls the method.
    fn start(
        self,
        service: &'a mut S,
        request: Request<M>,
    ) -> BoxFuture<'a, Result<Response<A>, Status>>;
}

impl<'a, S: 'a, M, A, F, R> MethodOf<'a, S, M, A> for F
where
    F: FnOnce(&'a mut S, Request<M>) -> R,
    R: Future<Output = Result<Response<A>, Status>> + Send + 'a,
{
    fn start(
        self,
        service: &'a mut S,
        request: Request<M>,
    ) -> BoxFuture<'a, Result<Response<A>, Status>> {
        Box::pin(self(service, request))
    }
}

/// In these methods, `usual` is the time for all attempts if the user sets no `--timeout`.
impl Client {
    /// Sends a message that only the node checks, or opens a stream. With a `key`, the call is a change.
    pub async fn send<S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &mut self,
        key: Option<&RequestKey>,
        message: M,
        method: impl Method<S, M, A>,
    ) -> Result<A, Failure> {
        let call = Call {
            key,
            ..Call::read("call the cluster", self.limit(CHANGE))
        };
        Ok(self.answer(call, message, method).await?.value)
    }

    /// Reads one answer from the first node that gives one.
    async fn read<S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &mut self,
        operation: &str,
        usual: Duration,
        message: M,
        method: impl Method<S, M, A>,
    ) -> Result<A, Failure> {
        let call = Call::read(operation, self.limit(usual));
        Ok(self.answer(call, message, method).await?.value)
    }

    /// Sends a change, to several nodes if necessary, always with the same request id.
    fn change<'a, S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &'a mut self,
        operation: &'a str,
        key: &'a RequestKey,
        usual: Duration,
        message: M,
        method: impl Method<S, M, A>,
    ) -> BoxFuture<'a, Result<Answer<A>, Failure>> {
        let call = Call {
            operation,
            key: Some(key),
            limit: Some(self.limit(usual)),
            is_status: false,
        };
        self.answer(call, message, method)
    }

    /// Reads a stream to its end, and passes each message to `add` at once: messages need several times the memory of
    /// their content. If the stream breaks, the next node begins with a new `T`.
    pub(crate) fn collect<
        'a,
        S: Service,
        M: Clone + Send + Sync + 'static,
        A: Send + 'static,
        T: Default + Send + 'a,
    >(
        &'a mut self,
        operation: &'a str,
        usual: Duration,
        message: M,
        method: impl Method<S, M, Streaming<A>>,
        add: impl Fn(&mut T, A) -> Result<(), Failure> + Send + Sync + 'a,
    ) -> BoxFuture<'a, Result<Answer<T>, Failure>> {
        let call = Call::read(operation, self.limit(usual));
        self.collect_first(usize::MAX, call, message, method, add)
    }

    /// As [`Self::collect`], but drops the stream after `messages_max`.
    fn collect_first<
        'a,
        S: Service,
        M: Clone + Send + Sync + 'static,
        A: Send + 'static,
        T: Default + Send + 'a,
    >(
        &'a mut self,
        messages_max: usize,
        call: Call<'a>,
        message: M,
        method: impl Method<S, M, Streaming<A>>,
        add: impl Fn(&mut T, A) -> Result<(), Failure> + Send + Sync + 'a,
    ) -> BoxFuture<'a, Result<Answer<T>, Failure>> {
        Box::pin(async move {
            let (message, add) = (&message, &add);
            let attempt = move |transport, metadata| async move {
                let (headers, mut stream, _) = start(transport, metadata, message.clone(), method)
                    .await?
                    .into_parts();
                let (mut value, mut added, mut trailers) = (T::default(), Ok(()), None);
                for _ in 0..messages_max {
                    let Some(message) = stream.message().await? else {
                        trailers = stream.trailers().await?;
                        break;
                    };
                    added = added.and_then(|()| add(&mut value, message));
                    // In a node, the next message is always ready, and other tasks have to run.
                    consume_budget().await;
                }
                Ok((headers, added.map(|()| value), trailers))
            };
            let (headers, value, trailers) = self.call(call, attempt).await?;
            // A revision that is known only at the end comes in the trailers.
            let revision = trailers
                .as_ref()
                .and_then(metadata::revision)
                .or(self.note(headers, false));
            value.map(|value| Answer { value, revision })
        })
    }

    /// Sends the same message in each attempt of `call`.
    fn answer<'a, S: Service, M: Clone + Send + Sync + 'static, A: Send + 'static>(
        &'a mut self,
        call: Call<'a>,
        message: M,
        method: impl Method<S, M, A>,
    ) -> BoxFuture<'a, Result<Answer<A>, Failure>> {
        Box::pin(async move {
            let attempt =
                move |transport, metadata| start(transport, metadata, message.clone(), method);
            let (metadata, value, _) = self.call(call, attempt).await?.into_parts();
            let revision = self.note(metadata, call.key.is_some());
            Ok(Answer { value, revision })
        })
    }

    /// Keeps the warnings of an answer, and returns its revision.
    fn note(&mut self, answer: MetadataMap, is_main: bool) -> Option<::hosts::Revision> {
        self.warnings.extend(metadata::warnings(&answer));
        self.consequences.extend(metadata::consequences(&answer));
        self.should_compare |= answer.contains_key(metadata::COMPARE);
        let revision = metadata::revision(&answer);
        if is_main || metadata::revision(&self.main_answer).is_none() {
            self.main_answer = answer;
        }
        revision
    }
}

/// Makes one attempt.
pub(crate) fn start<S: Service, M: Send + 'static, A: 'static>(
    transport: Transport,
    metadata: MetadataMap,
    message: M,
    method: impl Method<S, M, A>,
) -> BoxFuture<'static, Result<Response<A>, Status>> {
    let request = Request::from_parts(metadata, Extensions::new(), message);
    Box::pin(async move { method.start(&mut S::over(transport), request).await })
}

/// For [`Client::collect`]: adds one element for each message.
fn each<A, T>(
    convert: impl Fn(A) -> Result<T, Failure>,
) -> impl Fn(&mut Vec<T>, A) -> Result<(), Failure> {
    move |all, message| convert(message).map(|element| all.push(element))
}

/// Replaces the hint if the outcome of the change is unknown.
fn if_unknown(failure: Failure, hint: &'static str) -> Failure {
    match failure.exit {
        Exit::OutcomeUnknown => failure.hint(hint),
        _ => failure,
    }
}

/// Converts a message of a node.
fn parsed<T>(message: impl TryInto<T, Error = InvalidMessage>) -> Result<T, Failure> {
    message.try_into().map_err(unreadable)
}

/// The failure for an answer that does not follow the protocol.
fn malformed(problem: &str) -> Failure {
    Failure::of(
        reasons::MALFORMED_ANSWER,
        format!("the answer of the node is not valid: {problem}"),
    )
}

fn unreadable(fault: InvalidMessage) -> Failure {
    malformed(&chain(&fault))
}
