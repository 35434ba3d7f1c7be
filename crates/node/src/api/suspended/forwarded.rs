//! Forwards the calls of clients to the leader.

use super::SuspendedNode;
use crate::api::auth::forwarded_caller;
use crate::api::leader_proxy::{add_caller, add_site, forward_call, unknown_if_repeated};
use crate::api::{grpc_status, metadata};
use crate::limits;
use cluster::accept::Connection;
use cluster::peers::Peer;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hosts::Revision;
use identity::uri_name::Caller;
use std::convert::Infallible;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::metadata::MetadataMap;
use tonic::server::NamedService;

/// Takes the place of the service `S` on a suspended node.
#[derive(Debug)]
pub(crate) struct Forwarded<S> {
    node: Arc<SuspendedNode>,
    service: PhantomData<fn() -> S>,
}

impl<S> Forwarded<S> {
    pub(crate) const fn new(node: Arc<SuspendedNode>) -> Self {
        Self {
            node,
            service: PhantomData,
        }
    }
}

impl<S> Clone for Forwarded<S> {
    fn clone(&self) -> Self {
        Self::new(Arc::clone(&self.node))
    }
}

impl<S: NamedService> NamedService for Forwarded<S> {
    const NAME: &'static str = S::NAME;
}

impl<S: 'static> Service<Request<Body>> for Forwarded<S> {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        add_caller(&mut request);
        add_site(request.headers_mut(), self.node.site.as_ref());
        let node = Arc::clone(&self.node);
        async move {
            let metadata = MetadataMap::from_headers(request.headers().clone());
            let answer = forward(&node, request, &metadata).await;
            let answer = answer.map_err(|status| unknown_if_repeated(status, &metadata));
            Ok(answer.unwrap_or_else(Status::into_http))
        }
        .boxed()
    }
}

impl SuspendedNode {
    /// The leader, which answers the calls of clients. A call that was forwarded once is not forwarded again.
    pub(super) fn leader_for(
        &self,
        caller: &Caller,
        headers: &HeaderMap,
    ) -> Result<Arc<Peer>, Status> {
        let was_forwarded = forwarded_caller(caller, headers)?.is_some();
        let leader = self.peers.get(self.leader.load(Ordering::Relaxed));
        leader
            .filter(|_| !was_forwarded)
            .ok_or_else(|| self.refusal())
    }
}

async fn forward(
    node: &SuspendedNode,
    request: Request<Body>,
    metadata: &MetadataMap,
) -> Result<Response<Body>, Status> {
    let (head, body) = request.into_parts();
    let Some(Connection { caller, .. }) = head.extensions.get().cloned() else {
        return Err(grpc_status::internal("the connection has no identity"));
    };
    let (_, method) = head.uri.path().rsplit_once('/').unwrap_or_default();
    if matches!(method, "Readiness" | "Health") {
        // A probe is about this node.
        return Err(node.refusal());
    }
    let leader = node.leader_for(&caller, metadata.as_ref())?;
    let deadline = metadata::deadline(metadata, limits::IMPORT_TIME);
    let since = metadata::request_since(metadata)?.unwrap_or(Revision::new(node.last_index));
    forward_call(
        leader.forwarded_streams(),
        &caller,
        since,
        deadline,
        head,
        body,
    )
    .await
}
