//! What carries a call: a connection to a node, or the services of the node in this process.
//!
//! Both have one type, so that the program contains the generated gRPC clients once.

use futures::FutureExt as _;
use futures::future::BoxFuture;
use proto::metadata;
use reports::failure::{Failure, FailureData, Pair};
use std::sync::Arc;
use std::task::{Context, Poll};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::{Channel, Error};
use tonic_types::StatusExt as _;

/// What carries a call.
#[derive(Clone)]
pub enum Transport {
    /// A connection to a node.
    Network(Channel),
    /// The gRPC services of the node in this process, for one caller.
    InProcess(Arc<dyn Fn(Request<Body>) -> BoxFuture<'static, Response<Body>> + Send + Sync>),
}

impl tower::Service<Request<Body>> for Transport {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Response<Body>, Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        match self {
            Self::Network(channel) => channel.poll_ready(context),
            Self::InProcess(_) => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match self {
            Self::Network(channel) => channel.call(request).boxed(),
            Self::InProcess(answer) => answer(request).map(Ok).boxed(),
        }
    }
}

/// The failure for an error status that no further attempt follows.
pub fn failure_of(status: &Status) -> Failure {
    let reason = status
        .get_details_error_info()
        .map(|info| info.reason.as_str().into());
    Failure::answered(status.code(), reason, status.message()).with_data(data_of(status))
}

/// The values that a node has sent with an error.
pub(super) fn data_of(status: &Status) -> FailureData {
    let mut data = FailureData {
        since: metadata::since(status.metadata()),
        ..FailureData::default()
    };
    if let Some(mut info) = status.get_details_error_info() {
        data.name = info.metadata.remove(metadata::TAKEN_NAME);
        data.move_question = info.metadata.remove(metadata::MOVE_QUESTION);
        let read_only = info.metadata.get(metadata::READ_ONLY);
        data.is_read_only = read_only.is_some_and(|value| value == "true");
        let uncalled = info.metadata.get(metadata::LEADER_UNCALLED);
        data.is_leader_uncalled = uncalled.is_some_and(|value| value == "true");
        if let Some(present) = info.metadata.remove(metadata::PRESENT_NODE)
            && let Some(absent) = info.metadata.remove(metadata::ABSENT_NODE)
        {
            data.pair = Some(Pair { present, absent });
        }
    }
    if let Some(request) = status.get_details_bad_request()
        && let Some(violation) = request.field_violations.into_iter().next()
    {
        data.field = Some(violation.field);
        data.detail = Some(violation.description).filter(|text| !text.is_empty());
    }
    data
}
