//! Answers, forwards or refuses a call by the path of its method. A new method or service needs no line here.

use super::SuspendedNode;
use crate::api::leader_proxy::{add_site, forward_call, unknown_if_repeated};
use crate::api::{auth, metadata};
use cluster::accept::Connection;
use cluster::limits::PEER_MESSAGE_BYTES_MAX;
use hosts::Revision;
use node_config::limits::{IMPORT_TIME, SMALL_REQUEST_BYTES_MAX};
use proto::cluster::cluster_service_server::SERVICE_NAME as CLUSTER;
use proto::join::join_service_server::SERVICE_NAME as JOIN;
use proto::methods::answer;
use proto::peer::peer_service_server::SERVICE_NAME as PEER;
use std::convert::Infallible;
use std::sync::Arc;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tonic::{Code, Status};
use tonic_health::pb::health_server::{HealthServer, SERVICE_NAME as HEALTH};
use tower::{ServiceExt as _, service_fn};

impl SuspendedNode {
    /// Answers any call at the port.
    pub(crate) async fn answer(
        self: Arc<Self>,
        request: Request<Body>,
    ) -> Result<Response<Body>, Infallible> {
        Ok(self.route(request).await.unwrap_or_else(Status::into_http))
    }

    async fn route(self: Arc<Self>, request: Request<Body>) -> Result<Response<Body>, Status> {
        let connection = request.extensions().get::<Connection>().cloned();
        let connection = connection.ok_or_else(auth::no_identity)?;
        let path = request.uri().path().to_owned();
        let names = path.strip_prefix('/').and_then(|it| it.split_once('/'));
        let (service, method) = names.unwrap_or_default();
        if service == PEER {
            // Checked before a message is read: messages of nodes may be long.
            auth::node_of(&connection)?;
        }
        match (service, method) {
            (HEALTH, _) => {
                let health = HealthServer::from_arc(self);
                let health = health.max_decoding_message_size(SMALL_REQUEST_BYTES_MAX);
                let Ok(response) = health.oneshot(request).await;
                Ok(response)
            }
            (CLUSTER, "Status") => {
                let method = service_fn(move |call| Arc::clone(&self).cluster_status(call));
                Ok(answer(method, request, SMALL_REQUEST_BYTES_MAX).await)
            }
            (CLUSTER, "WaitPublished") => {
                let method = service_fn(move |call| Arc::clone(&self).wait_published(call));
                Ok(answer(method, request, SMALL_REQUEST_BYTES_MAX).await)
            }
            (PEER, "Status") => {
                let method = service_fn(move |call| Arc::clone(&self).peer_status(call));
                Ok(answer(method, request, PEER_MESSAGE_BYTES_MAX).await)
            }
            // The caller then knows that this node has an earlier version.
            (CLUSTER | PEER, _) if !self.methods.contains(&path) => Err(Status::unimplemented("")),
            (CLUSTER, _) | (PEER, "KeepAuthority" | "FetchAuthority") => Err(self.refusal()),
            // The code tells the other node that its call has had no effect.
            (PEER, _) => Err(self.refused(Code::FailedPrecondition)),
            _ if service == JOIN || !self.has_service(service) => Err(Status::unimplemented("")),
            _ => {
                let metadata = MetadataMap::from_headers(request.headers().clone());
                let forwarded = match method {
                    // A probe is about this node.
                    "Readiness" | "Health" => Err(self.refusal()),
                    _ => self.forward(request, &connection, &metadata).await,
                };
                forwarded.map_err(|status| unknown_if_repeated(status, &metadata))
            }
        }
    }

    fn has_service(&self, name: &str) -> bool {
        let prefix = format!("/{name}/");
        self.methods.iter().any(|path| path.starts_with(&prefix))
    }

    /// Forwards the call of a client to the leader.
    async fn forward(
        &self,
        mut request: Request<Body>,
        Connection { caller, .. }: &Connection,
        metadata: &MetadataMap,
    ) -> Result<Response<Body>, Status> {
        let leader = self
            .leader_for(caller, metadata.as_ref())?
            .forwarded_streams();
        let deadline = metadata::deadline(metadata, IMPORT_TIME);
        let since = metadata::request_since(metadata)?.unwrap_or(Revision::new(self.last_index));
        add_site(request.headers_mut(), self.site.as_ref());
        let (head, body) = request.into_parts();
        forward_call(leader, caller, since, deadline, head, body).await
    }
}
