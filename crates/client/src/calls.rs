//! The calls of [`Client`]: a module for each service, or for a part of a large one.
//!
//! Most calls build a message, and pass it with the generated method to `read`, `change` or `collect`.

pub(crate) mod access;
mod backup;
mod certificates;
pub(crate) mod changes;
mod cluster;
mod failover;
pub(crate) mod hosts;
pub(crate) mod import;
mod leases;
mod logins;
pub(crate) mod members;
mod records;
pub(crate) mod rotation;
mod session;
mod snapshots;
pub(crate) mod vote_folders;
mod web;

use crate::{Answer, Call, Client, RequestKey};
use proto::convert::InvalidMessage;
use proto::metadata;
use reports::failure::{Exit, Failure, chain, reasons};
use std::time::Duration;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Extensions, Request, Response, Status, Streaming};

/// A generated client.
pub(crate) trait Service {
    fn over(channel: Channel) -> Self;
}

macro_rules! services {
    ($($name:ident = $($client:ident)::+,)*) => {$(
        pub(crate) type $name = proto::$($client)::+<Channel>;

        impl Service for $name {
            fn over(channel: Channel) -> Self {
                Self::new(channel)
            }
        }
    )*};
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
pub(crate) trait Method<S, M, A>:
    AsyncFn(&mut S, Request<M>) -> Result<Response<A>, Status>
{
}

impl<S, M, A, F: AsyncFn(&mut S, Request<M>) -> Result<Response<A>, Status>> Method<S, M, A> for F {}

/// In these methods, `usual` is the time for all attempts if the user sets no `--timeout`.
impl Client {
    /// Reads one answer from the first node that gives one.
    async fn read<S: Service, M: Clone, A>(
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
    fn change<'a, S: Service, M: Clone, A>(
        &'a mut self,
        operation: &'a str,
        key: &'a RequestKey,
        usual: Duration,
        message: M,
        method: impl Method<S, M, A>,
    ) -> impl Future<Output = Result<Answer<A>, Failure>> {
        let call = Call {
            operation,
            key: Some(key),
            limit: Some(self.limit(usual)),
        };
        self.answer(call, message, method)
    }

    /// Reads a stream to its end, and passes each message to `add` at once: messages need several times the memory of
    /// their content. If the stream breaks, the next node begins with a new `T`.
    async fn collect<S: Service, M: Clone, A, T: Default>(
        &mut self,
        operation: &str,
        usual: Duration,
        message: M,
        method: impl Method<S, M, Streaming<A>>,
        add: impl Fn(&mut T, A) -> Result<(), Failure>,
    ) -> Result<Answer<T>, Failure> {
        let attempt = async |channel, metadata| {
            let Answer {
                value: mut stream,
                revision,
            } = send(channel, metadata, message.clone(), &method).await?;
            let (mut value, mut added) = (T::default(), Ok(()));
            while let Some(message) = stream.message().await? {
                added = added.and_then(|()| add(&mut value, message));
            }
            // A revision that is known only at the end comes in the trailers.
            let trailers = stream.trailers().await?;
            let revision = trailers.as_ref().and_then(metadata::revision).or(revision);
            Ok((Answer { value, revision }, added))
        };
        let call = Call::read(operation, self.limit(usual));
        let (answer, added) = self.call(call, attempt).await?;
        added.map(|()| answer)
    }

    /// Sends the same message in each attempt of `call`.
    async fn answer<S: Service, M: Clone, A>(
        &mut self,
        call: Call<'_>,
        message: M,
        method: impl Method<S, M, A>,
    ) -> Result<Answer<A>, Failure> {
        let attempt = async |channel, metadata| {
            let request = Request::from_parts(metadata, Extensions::new(), message.clone());
            method(&mut S::over(channel), request).await
        };
        let (metadata, value, _) = self.call(call, attempt).await?.into_parts();
        self.warnings.extend(metadata::warnings(&metadata));
        self.consequences.extend(metadata::consequences(&metadata));
        let revision = metadata::revision(&metadata);
        Ok(Answer { value, revision })
    }
}

/// Makes one attempt.
pub(crate) async fn send<S: Service, M, A>(
    channel: Channel,
    metadata: MetadataMap,
    message: M,
    method: &impl Method<S, M, A>,
) -> Result<Answer<A>, Status> {
    let request = Request::from_parts(metadata, Extensions::new(), message);
    let (metadata, value, _) = method(&mut S::over(channel), request).await?.into_parts();
    let revision = metadata::revision(&metadata);
    Ok(Answer { value, revision })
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
