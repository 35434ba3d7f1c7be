//! The methods of the API by their paths, for code that handles calls without a generated server.

use crate::erased::{self, Codec, Handler, Outgoing};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use prost::Message;
use prost_types::FileDescriptorSet;
use std::collections::BTreeSet;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::server::{Grpc, UnaryService};

/// The paths of all methods, such as `/router_hosts.v1.HostsService/AddHost`.
pub fn paths() -> BTreeSet<String> {
    let api = FileDescriptorSet::decode(crate::DESCRIPTORS);
    let api = api.expect("the build has encoded the descriptors");
    let mut paths = BTreeSet::new();
    for file in &api.file {
        for service in &file.service {
            for method in &service.method {
                let (package, service) = (file.package(), service.name());
                paths.insert(format!("/{package}.{service}/{}", method.name()));
            }
        }
    }
    paths
}

/// Lets `method` answer a request with one message of at most `bytes_max`, as a generated server does.
pub fn answer<M, S>(
    method: S,
    request: Request<Body>,
    bytes_max: usize,
) -> BoxFuture<'static, Response<Body>>
where
    M: Message + Default,
    S: UnaryService<M, Response: Message + 'static, Future: Send + 'static> + Send + 'static,
{
    answer_erased(erased::unary(method), request, bytes_max)
}

fn answer_erased(
    handler: Handler<Outgoing>,
    request: Request<Body>,
    bytes_max: usize,
) -> BoxFuture<'static, Response<Body>> {
    let mut grpc = Grpc::new(Codec).max_decoding_message_size(bytes_max);
    async move { grpc.unary(handler, request).await }.boxed()
}
